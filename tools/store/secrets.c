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

bool secrets_has(const char *path)
{
    return mycel_secret_describe(path, gunzip_head);
}

bool secrets_leave_out(const char *path)
{
    return report_secret(path, "Left out", "");
}

void secrets_warn_of_named(const char *path)
{
    (void)report_secret(path, "Warning", ". It is included since you named it, so members may read it");
}
