#include "tools/store/secrets.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "client/secret_files.h"
#include "tools/cli/output.h"
#include "tools/text/unpack.h"

static size_t gunzip_head(int fd, char *out, size_t capacity)
{
    struct unpack *stream = NULL;
    size_t size = 0, got = 1;
    enum core_err err = unpack_open(&stream, fd, false);
    while (!err && got && size < capacity) {
        err = unpack_read(stream, (uint8_t *)out + size, capacity - size, &got);
        if (!err) size += got;
    }
    unpack_close(stream);
    return size;
}

static bool report_secret(const char *path, const char *label, const char *ending)
{
    char shown[PATH_MAX];
    const char *description = mycel_secret_describe(path, gunzip_head);
    if (!description) return false;
    snprintf(shown, sizeof shown, "%s", path);
    output_line(shown);
    fprintf(stderr, "%s: '%s' holds %s%s.\n", label, shown, description, ending);
    return true;
}

bool secrets_leave_out(const char *path)
{
    return report_secret(path, "Left out", "");
}

bool secrets_leave_out_of(const char *folder, const char *inside)
{
    char path[2 * PATH_MAX];
    const bool has_slash = folder[0] && folder[strlen(folder) - 1] == '/';
    snprintf(path, sizeof path, "%s%s%s", folder, has_slash ? "" : "/", inside);
    return secrets_leave_out(path);
}

void secrets_warn_of_named(const char *path)
{
    (void)report_secret(path, "Warning", ". It is included since you named it, so members may read it");
}
