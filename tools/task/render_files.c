#include "tools/task/render_files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/task/film/render_places.h"
#include "node/sandbox/folder.h"
#include "tools/cli/input.h"
#include "tools/text/unpack.h"
#include "tools/task/render_list.h"

enum { HEAD = 17, MISSING_NAMED = 10 };

// "BLENDER-v304" up to 4.x, "BLENDER17-01v0500" from 5.0 on.
enum core_err render_blend_version(const char *path, char version[16])
{
    uint8_t head[HEAD + 1] = {0};
    struct unpack *u = NULL;
    size_t used = 0, got = 1;
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return core_error_from_errno(errno);
    enum core_err err = unpack_open(&u, fd, false);
    for (; !err && got && used < HEAD; used += got) err = unpack_read(u, head + used, HEAD - used, &got);
    unpack_close(u);
    close(fd);
    const char *text = (const char *)head, *mark = strpbrk(text + 7, "vV");
    if (err && err != CORE_ERR_TRUNCATED) return err;
    if (strncmp(text, "BLENDER", 7) != 0 || !mark || strspn(mark + 1, "0123456789") < 3) return CORE_ERR_MALFORMED;
    char digits[5];
    snprintf(digits, sizeof digits, "%.*s", mark == text + 8 ? 3 : 4, mark + 1);
    const unsigned long number = strtoul(digits, NULL, 10);
    snprintf(version, 16, "%lu.%lu", number / 100, number % 100);
    return CORE_ERR_OK;
}

__attribute__((format(printf, 3, 4))) static int refuse(struct call *call, enum core_err err, const char *format, ...)
{
    char text[2 * PATH_MAX];
    va_list list;
    va_start(list, format);
    vsnprintf(text, sizeof text, format, list);
    va_end(list);
    output_error(&call->out, core_error_name(err), "%s", text);
    return core_error_exit(err);
}

// ---- the folder ----

// The folder that all of them lie in: `top` is cut until `path` lies below it.
static void widen(char *top, const char *path)
{
    while (strncmp(path, top, strlen(top)) != 0 || (path[strlen(top)] != '/' && *top)) *strrchr(top, '/') = 0;
}

static bool place(const char *from, const char *to)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s", to);
    for (char *at = strchr(path + 1, '/'); at; at = strchr(at + 1, '/')) {
        *at = 0;
        if (mkdir(path, 0700) && errno != EEXIST) return false;
        *at = '/';
    }
    if (linkat(AT_FDCWD, from, AT_FDCWD, to, AT_SYMLINK_FOLLOW) == 0) return access(to, R_OK) == 0;
    const int in = open(from, O_RDONLY | O_CLOEXEC), out = open(to, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    bool good = in >= 0 && out >= 0 && input_copy(in, out);
    if (in >= 0) close(in);
    if (out >= 0 && close(out)) good = false;
    return good;
}

// Checks the files before anything is sent.
static int check_needs(struct call *call, const char *blend, const struct render_list *l, bool *whole)
{
    enum render_needs what;
    size_t missing = 0;
    const char *text;
    for (size_t at = 0; (text = render_list_next(l, &at, &what));) {
        if (what == RENDER_REFUSED) return refuse(call, CORE_ERR_USAGE, "'%s' can't be rendered: %s", blend, text);
        if (what == RENDER_MISSING && missing++ < MISSING_NAMED)
            output_note(&call->out, "'%s' not found: the film is made without it.", text);
        *whole |= what == RENDER_WHOLE;
    }
    if (missing > MISSING_NAMED)
        output_note(&call->out, ".. nor %s %zu more.", missing == MISSING_NAMED + 1 ? "is" : "are",
                    missing - MISSING_NAMED);
    for (size_t at = 0; *whole && (text = render_list_next(l, &at, &what));)
        if (what == RENDER_FILE && !render_place_allowed(text))
            return refuse(call, CORE_ERR_USAGE,
                          "'%s' is in a system folder, which other machines have, too; in Blender: File, External "
                          "Data, Pack Resources",
                          text);
    return 0;
}

// Keeps the files' layout: from the root directory on, if the .blend has absolute paths.
static int fill(struct call *call, const char *blend, const struct render_list *l, struct render_files *r)
{
    char top[PATH_MAX], to[2 * PATH_MAX];
    const char *path, *sent = blend;
    enum render_needs what;
    bool whole = false;
    const int status = check_needs(call, blend, l, &whole);
    if (status) return status;
    snprintf(top, sizeof top, "%s", blend);
    *strrchr(top, '/') = 0;
    for (size_t at = 0; (path = render_list_next(l, &at, &what));) {
        if (what == RENDER_FILE) widen(top, path);
        if (what == RENDER_RATE) snprintf(r->rate, sizeof r->rate, "%s", path);
        if (what == RENDER_STRIPS) r->rows = (uint32_t)strtoul(path, NULL, 10);
        if (what != RENDER_BAKED) continue;
        sent = r->baked;
        snprintf(r->baked_by, sizeof r->baked_by, "%s", path);
    }
    if (whole) top[0] = 0;
    snprintf(r->file, sizeof r->file, "%s%s", whole ? "" : "film", blend + strlen(top));
    if (strstr(r->file, "{}")) return refuse(call, CORE_ERR_USAGE, "'%s': a name with {} can't be sent", blend);
    snprintf(to, sizeof to, "%s%s", r->folder, blend + strlen(top));
    bool good = place(sent, to);
    path = blend;
    for (size_t at = 0; good && (path = render_list_next(l, &at, &what));) {
        if (what != RENDER_FILE || strcmp(path, blend) == 0) continue;
        good = snprintf(to, sizeof to, "%s%s", r->folder, path + strlen(top)) < PATH_MAX && place(path, to);
        if (!good) break;
    }
    return good ? 0 : refuse(call, CORE_ERR_IO, "'%s' cannot be sent: %s", path, strerror(errno));
}

int render_files_list(struct call *call, const char *blend, const char *to, struct render_files *r)
{
    const char *tmp = getenv("TMPDIR");
    char out[PATH_MAX];
    *r = (struct render_files){.rate = "24"};
    if (!realpath(blend, r->blend))
        return refuse(call, CORE_ERR_USAGE, "'%s' cannot be read: %s", blend, strerror(errno));
    if (!realpath(to, out) || snprintf(r->baked, sizeof r->baked, "%s/.baked.blend", out) >= (int)sizeof r->baked)
        return refuse(call, CORE_ERR_USAGE, "'%s' cannot be written to", to);
    const int n = snprintf(r->top, sizeof r->top, "%s/mycel-render-XXXXXX", tmp && *tmp ? tmp : "/var/tmp");
    if (n >= (int)sizeof r->top || !mkdtemp(r->top)) {
        r->top[0] = 0;
        return refuse(call, CORE_ERR_IO, "cannot make a folder in ${TMPDIR:-/var/tmp}: %s", strerror(errno));
    }
    return render_list_ask(call, r->blend, r->top, r->baked, &r->list);
}

int render_files_gather(struct call *call, struct render_files *r)
{
    snprintf(r->folder, sizeof r->folder, "%s/film", r->top);
    snprintf(r->strips, sizeof r->strips, "%s/strips", r->top);
    if (mkdir(r->strips, 0700)) return refuse(call, CORE_ERR_IO, "cannot make '%s': %s", r->strips, strerror(errno));
    return fill(call, r->blend, &r->list, r);
}

void render_files_drop(struct render_files *r)
{
    if (r->top[0]) folder_remove(r->top);
    r->top[0] = 0;
    render_list_free(&r->list);
}
