#include "tools/task/task_folder.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "core/file.h"
#include "node/sandbox/withheld.h"
#include "node/task/inputs.h"
#include "tools/cli/call.h"
#include "tools/cli/input.h"
#include "tools/store/sent_folder.h"
#include "tools/text/text_buffer.h"

enum { HASHED_BYTES = 64 << 20, READ_SIZE = 1 << 16 };

// Paths inside the folder, each followed by a zero byte.
struct settings {
    const struct args *args;
    struct text_buffer passed, withheld;
};

// ---- .env files ----

static bool is_passed(const struct args *args, const char *name, size_t size)
{
    const char *given;
    for (size_t i = 0; (given = args_nth(args, "env", i)); i++)
        if (strcspn(given, "=") == size && memcmp(given, name, size) == 0) return true;
    return false;
}

// Follows a value's quotes through a line. Returns the quote that is open at its end, or 0.
static char find_open_quote(const char *text, char quote)
{
    for (; *text && (quote || *text != '#'); text++) {
        if (*text == '\\' && text[1] && quote != '\'')
            text++;
        else if (*text == quote)
            quote = 0;
        else if (!quote && strchr("'\"", *text))
            quote = *text;
    }
    return quote;
}

// A line that is neither a comment nor an assignment may set anything, and counts as not passed.
static bool are_all_passed(const struct args *args, const char *path)
{
    FILE *file = fopen(path, "re");
    char *line = NULL, quote = 0;
    size_t room = 0;
    bool are_passed = file;
    while (are_passed && getline(&line, &room, file) > 0) {
        const char *name = line + strspn(line, " \t\r\n");
        if (strncmp(name, "export ", strlen("export ")) == 0) name += strlen("export ");
        if (!quote && *name && *name != '#') are_passed = is_passed(args, name, strcspn(name, " \t="));
        quote = find_open_quote(name, quote);
    }
    free(line);
    if (file) fclose(file);
    return are_passed && !quote;
}

static bool has_settings_name(const char *path)
{
    const char *name = strrchr(path, '/') + 1;
    return strcmp(name, ".env") == 0 || strncmp(name, ".env.", strlen(".env.")) == 0;
}

// Other secrets are credentials, and a service refuses a program that lacks them.
static void note_withheld(void *context, const char *path, const char *inside)
{
    struct settings *s = context;
    struct stat st;
    char real[PATH_MAX];
    const bool has_settings = has_settings_name(path) || (realpath(path, real) && has_settings_name(real));
    if (!has_settings || stat(path, &st) || !S_ISREG(st.st_mode)) return;
    struct text_buffer *list = are_all_passed(s->args, path) ? &s->passed : &s->withheld;
    text_buffer_add(list, (struct slice){(const uint8_t *)inside, strlen(inside) + 1});
}

static enum core_err add_each(struct pack *pack, const struct text_buffer *paths, const char *text)
{
    enum core_err err = CORE_ERR_OK;
    for (size_t at = 0; !err && at < paths->size; at += strlen((const char *)paths->data + at) + 1)
        err = pack_add(pack, (const char *)paths->data + at, text_slice(text));
    return err;
}

static enum core_err add_stand_ins(struct pack *pack, const struct settings *s)
{
    if (s->withheld.size > WITHHELD_LIST_BYTES) return CORE_ERR_TOO_LARGE;
    enum core_err err = add_each(pack, &s->passed, "");
    if (!err) err = add_each(pack, &s->withheld, WITHHELD_TEXT);
    if (!err && s->withheld.size) err = pack_add(pack, WITHHELD_LIST, text_buffer_from(&s->withheld, 0));
    return err;
}

// ---- packing ----

// Reading a large folder once more would slow the command, so its files' names, sizes and times stand for it.
static enum core_err find_version(const struct pack *pack, int fd, struct core_hash *version)
{
    uint8_t buffer[READ_SIZE];
    struct hash_state state;
    enum core_err err = CORE_ERR_OK;
    hash_begin(&state);
    if (pack->size > HASHED_BYTES) {
        pack_hash_listing(pack, &state);
    } else {
        for (uint64_t at = 0; !err && at < pack->size; at += READ_SIZE) {
            const size_t size = pack->size - at < READ_SIZE ? (size_t)(pack->size - at) : READ_SIZE;
            err = file_read_at(fd, buffer, size, at);
            if (!err) hash_add(&state, buffer, size);
        }
    }
    *version = hash_end(&state);
    return err;
}

static int write_pack(const struct call *call, const char *path, struct pack *pack, const struct settings *settings,
                      int *fd, struct core_hash *version)
{
    char trouble[256] = "";
    enum core_err err = add_stand_ins(pack, settings);
    if (!err && (*fd = input_new_file()) < 0) err = core_error_from_errno(errno);
    if (!err) err = pack_write(pack, path, *fd, trouble);
    if (!err && version) err = find_version(pack, *fd, version);
    if (!err) return 0;
    output_safe(trouble);
    const char *why = core_error_text(err);
    if (err == CORE_ERR_VERIFY_FAILED) why = "it changed while it was read";
    if (err == CORE_ERR_NO_SPACE) why = "no space left for a copy of its folder; set TMPDIR";
    output_error(&call->out, core_error_name(err), "'%s' cannot be sent: %s", trouble[0] ? trouble : path, why);
    return core_error_exit(err);
}

int task_folder_pack(const struct call *call, const char *path, int *fd, struct core_hash *version)
{
    const char *sent[INPUTS_SENT_MAX + 1] = {0};
    for (size_t i = 0; i < INPUTS_SENT_MAX; i++) sent[i] = args_nth(&call->args, "send", i);
    struct settings settings = {.args = &call->args};
    struct sent_folder folder = {call, path, sent, note_withheld, &settings};
    struct pack pack;
    int status = sent_folder_list(&folder, &pack);
    if (!status) status = write_pack(call, path, &pack, &settings, fd, version);
    pack_free(&pack);
    text_buffer_free(&settings.passed);
    text_buffer_free(&settings.withheld);
    return status;
}
