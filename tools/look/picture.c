#include "tools/look/picture.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/text.h"
#include "tools/cli/input.h"
#include "tools/cli/output_path.h"

enum { HEAD = 512, PNG_SECOND = 37, PNG_THIRD = 55 };  // where a PNG file's chunks after the first two have their names

// NULL: standard output.
static const char *path_of(const struct call *call)
{
    const char *path = args_text(&call->args, "output", NULL);
    return path && strcmp(path, "-") == 0 ? NULL : path;
}

size_t picture_form(const struct call *call, const char *const *forms, size_t count, size_t json)
{
    const char *path = path_of(call), *as = args_text(&call->args, "as", NULL);
    const char *end = path ? strrchr(path, '.') : NULL;
    if (call->out.json) return json;
    if (!as && end) as = end + 1;
    for (size_t k = 0; as && k < count; k++)
        if (strcmp(as, forms[k]) == 0) return k;
    return 0;
}

uint32_t picture_columns(const struct call *call)
{
    return path_of(call) ? OUTPUT_WIDTH : output_columns();
}

// Recognises pictures made by these verbs by the beginning of each format. They can be drawn again, so a newer one of
// the same name replaces them.
static bool is_drawn(const char *path)
{
    static const struct {
        size_t at;
        const char *text;
    } forms[] = {{0, "<svg xmlns=\"http://www.w3.org/2000/svg\" role=\"img\" width="},
                 {0, "aggregation tree of "},
                 {0, "graph mesh {\nlabel="},
                 {0, "{\"schema\":1,\"mesh\":"},
                 {0, "{\"displayTimeUnit\":\"ms\",\"traceEvents\":[{\"ph\":\"M\",\"name\":\"process_name\""},
                 {PNG_SECOND, "bKGD"}};
    char head[HEAD + 1] = "";
    FILE *file = fopen(path, "re");
    const size_t size = file ? fread(head, 1, HEAD, file) : 0;
    if (file) fclose(file);
    for (size_t i = 0; i < sizeof forms / sizeof *forms; i++) {
        const size_t length = strlen(forms[i].text);
        if (forms[i].at + length <= size && memcmp(head + forms[i].at, forms[i].text, length) == 0)
            return forms[i].at == 0 || memcmp(head + PNG_THIRD, "IDAT", 4) == 0;
    }
    const char *line = strchr(head, '\n'), *peers = strstr(head, " peer"), *mesh = strstr(head, "mesh ");
    const bool map = line && peers && peers < line && strstr(peers, " alive");
    return map || (mesh && strstr(mesh, ", run ") && strstr(mesh, ", round "));
}

FILE *picture_open(struct call *call)
{
    const char *path = path_of(call);
    if (path && !output_path_is_free(call, path) && !is_drawn(path)) {
        (void)output_path_refuse(call, path, " and isn't a picture made by mycel");
        return NULL;
    }
    // A file keeps its old content until the new picture is complete.
    struct stat st;
    const bool there = path && stat(path, &st) == 0 && S_ISREG(st.st_mode) && access(path, W_OK) == 0;
    const int beside = there ? input_new_file() : -1;
    FILE *out = beside >= 0 ? fdopen(beside, "w+") : path ? fopen(path, "we") : stdout;
    if (!out)
        output_error(&call->out, "IO", "cannot write %s: %s; give -o a file that can be written", path,
                     strerror(errno));
    return out;
}

// Replaces the file by the new one, which was drawn next to it. False with errno.
static bool put_in_place(FILE *out, const char *path)
{
    struct stat st;
    if (fflush(out) || fstat(fileno(out), &st)) return false;
    if (!S_ISREG(st.st_mode) || st.st_nlink > 0) return true;
    const int to = open(path, O_WRONLY | O_TRUNC | O_CLOEXEC);
    const bool whole = to >= 0 && lseek(fileno(out), 0, SEEK_SET) == 0 && input_copy(fileno(out), to);
    return to >= 0 && close(to) == 0 && whole;
}

int picture_close(struct call *call, FILE *out, enum core_err err, const char *what, const char *why)
{
    const char *path = path_of(call);
    struct stat st;
    const bool beside = path && fstat(fileno(out), &st) == 0 && st.st_nlink == 0;
    bool failed = ferror(out) || (path && !err && !put_in_place(out, path));
    failed = (path ? fclose(out) : fflush(out)) || failed;
    if (!err && !failed) return 0;
    const int number = errno;
    if (path && !beside && !output_path_is_device(path)) unlink(path);
    if (why[0])
        output_error(&call->out, core_error_name(err), "%s", why);
    else
        output_error(&call->out, core_error_name(err ? err : CORE_ERR_IO),
                     "cannot write %s: %s; free some space, or give -o", path ? path : what,
                     err ? core_error_text(err) : strerror(number));
    return err == CORE_ERR_UNSUPPORTED || err == CORE_ERR_LIMIT ? PICTURE_EXIT_BAD : 1;
}

enum core_err picture_dump(json_t *json, FILE *out)
{
    enum core_err err = json ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
    if (!err && json_dumpf(json, out, JSON_COMPACT)) err = CORE_ERR_IO;
    if (!err) fputc('\n', out);
    json_decref(json);
    return err;
}

enum core_err picture_keep(json_t *fields, FILE *out)
{
    json_t *o = json_pack("{s:i}", "schema", ATLAS_JSON_SCHEMA);
    const bool whole = o && fields && json_object_update(o, fields) == 0;
    json_decref(fields);
    if (whole) return picture_dump(o, out);
    json_decref(o);
    return CORE_ERR_NO_MEMORY;
}

json_t *picture_load(const char *path, char why[ATLAS_WHY_SIZE])
{
    json_error_t where;
    FILE *file = strcmp(path, "-") == 0 ? stdin : fopen(path, "re");
    if (!file) {
        snprintf(why, ATLAS_WHY_SIZE, "it can't be read: %s", strerror(errno));
        return NULL;
    }
    char mark[3];
    size_t size = fread(mark, 1, sizeof mark, file);
    if (!text_mark(mark, size))  // the bytes just read can be given back
        while (size > 0) ungetc(mark[--size], file);
    json_t *json = json_loadf(file, 0, &where);
    if (file != stdin) fclose(file);
    if (!json) snprintf(why, ATLAS_WHY_SIZE, "%s, line %d", where.text, where.line);
    return json;
}
