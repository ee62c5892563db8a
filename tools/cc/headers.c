#include "tools/cc/headers.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/file.h"
#include "hip/user/device/headers.h"
#include "tools/cc/cc.h"

extern const char toolkit_headers[];

static bool has_bytes(const char *path, struct slice bytes)
{
    struct slice old = {0};
    const bool has = cc_read(path, &old) && old.size == bytes.size && !memcmp(old.data, bytes.data, bytes.size);
    cc_release(&old);
    return has;
}

bool cc_put_file(const char *folder, const char *name, struct slice bytes, bool is_executable)
{
    char path[PATH_MAX], draft[PATH_MAX + 32];
    snprintf(path, sizeof path, "%s/%s", folder, name);
    if (has_bytes(path, bytes)) return true;
    for (char *slash = path; (slash = strchr(slash + 1, '/')); *slash = '/') {
        *slash = 0;
        (void)mkdir(path, 0755);
    }
    snprintf(draft, sizeof draft, "%s.XXXXXX", path);
    const int fd = mkostemp(draft, O_CLOEXEC);
    if (fd < 0) return false;
    const bool written = !file_write(fd, bytes) && !fchmod(fd, is_executable ? 0755 : 0644);
    if (!close(fd) && written && !rename(draft, path)) return true;
    (void)unlink(draft);
    return false;
}

// GCC knows only its own spelling of this pragma, which Clang takes, too.
static bool put_header(const char *folder, const char *place, const char *name, const char *text)
{
    char path[PATH_MAX], *copy = strdup(text);
    for (char *at = copy; at && (at = strstr(at, "clang system_header"));) at = mempcpy(at, "GCC  ", strlen("clang"));
    snprintf(path, sizeof path, "%s%s", place, name);
    const bool put = copy && cc_put_file(folder, path, (struct slice){(const uint8_t *)copy, strlen(copy)}, false);
    free(copy);
    return put;
}

// Writes the embedded files whose names begin with `from`, with `to` in its place.
static bool put_embedded(const char *folder, const char *from, const char *to)
{
    for (const char *name = toolkit_headers, *text; *name; name = text + strlen(text) + 1) {
        text = name + strlen(name) + 1;
        if (strncmp(name, from, strlen(from)) == 0 && !put_header(folder, to, name + strlen(from), text)) return false;
    }
    return true;
}

static bool is_embedded_header(const char *header)
{
    for (const char *name = toolkit_headers, *text; *name; name = text + strlen(text) + 1) {
        text = name + strlen(name) + 1;
        if (cc_fits(name, "include/*") && strcmp(name + strlen("include/"), header) == 0) return true;
    }
    return false;
}

bool cc_headers_name_tools(const char *folder, const char *place, const char *program, const char *compiler)
{
    char *text = NULL;
    size_t size = 0;
    FILE *to = open_memstream(&text, &size);
    if (!to) return false;
    fputs("#define MYCEL_TOOLS \"", to);
    for (const char *at = program; *at; at++) fprintf(to, "\\%03o", (unsigned char)*at);
    fputs("\", \"", to);
    for (const char *at = compiler; *at; at++) fprintf(to, "\\%03o", (unsigned char)*at);
    fputs("\"\n", to);
    const bool put = !fclose(to) && put_header(folder, place, "mycel_tools.h", text);
    free(text);
    return put;
}

bool cc_headers_write(const char *folder)
{
    return put_embedded(folder, "include/", "") && put_embedded(folder, "openmp/", "openmp/") &&
           put_embedded(folder, "fallback/", "fallback/");
}

bool cc_headers_install(const char *toolkit)
{
    for (const struct kernel_header *h = kernel_headers; h->name; h++) {
        const bool is_wanted = (!*h->folder || strcmp(h->folder, "sdk/") == 0) && !is_embedded_header(h->name);
        if (is_wanted && !put_header(toolkit, "include/", h->name, h->text)) return false;
    }
    return put_embedded(toolkit, "include/", "include/") && put_embedded(toolkit, "fallback/", "include/") &&
           put_embedded(toolkit, "cmake/", "lib/cmake/");
}
