#include "tools/open/hub_home.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/file.h"

static const char *user(void)
{
    const char *home = getenv("HOME");
    return home ? home : "";
}

bool hub_home_variable(const char *name, char *out, size_t size)
{
    const char *value = getenv(name);
    if (!value || !*value) return false;
    const bool own = value[0] == '~' && (value[1] == '/' || !value[1]);
    return (size_t)snprintf(out, size, "%s%s", own ? user() : "", value + own) < size;
}

bool hub_home_path(const char *file, char *out, size_t size)
{
    char folder[1024];
    const char *inner = "";
    if (!hub_home_variable("HF_HOME", folder, sizeof folder)) {
        inner = "/huggingface";
        if (!hub_home_variable("XDG_CACHE_HOME", folder, sizeof folder) &&
            (size_t)snprintf(folder, sizeof folder, "%s/.cache", user()) >= sizeof folder)
            return false;
    }
    return (size_t)snprintf(out, size, "%s%s/%s", folder, inner, file) < size;
}

bool hub_home_token_path(char *out, size_t size)
{
    return hub_home_variable("HF_TOKEN_PATH", out, size) || hub_home_path("token", out, size);
}

void hub_home_token(char token[HUB_TOKEN_SIZE])
{
    const char *given = getenv("HF_TOKEN");
    char path[1024];
    token[0] = 0;
    if (given && *given) {
        snprintf(token, HUB_TOKEN_SIZE, "%s", given);
    } else if (hub_home_token_path(path, sizeof path)) {
        FILE *file = fopen(path, "re");
        if (file && !fgets(token, HUB_TOKEN_SIZE, file)) token[0] = 0;
        if (file) fclose(file);
    }
    token[strcspn(token, " \t\r\n")] = 0;
}

static bool can_be_token(const char *token)
{
    const size_t size = strnlen(token, HUB_TOKEN_SIZE);
    for (size_t i = 0; i < size; i++)
        if (token[i] <= ' ' || token[i] > '~') return false;
    return size > 0 && size < HUB_TOKEN_SIZE;
}

enum core_err hub_home_token_write(const char *token)
{
    char path[1024], made[sizeof path + 8];
    const char *given = getenv("HF_TOKEN");
    if (!can_be_token(token)) return CORE_ERR_USAGE;
    if (given && *given) return CORE_ERR_EXISTS;
    if (!hub_home_token_path(path, sizeof path)) return CORE_ERR_TOO_LARGE;
    for (char *at = strchr(path + 1, '/'); at; at = strchr(at + 1, '/')) {
        *at = 0;
        const bool made_it = mkdir(path, 0700) == 0 || errno == EEXIST;
        *at = '/';
        if (!made_it) return core_error_from_errno(errno);
    }
    snprintf(made, sizeof made, "%s.mycel", path);
    unlink(made);
    const int fd = open(made, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0) return core_error_from_errno(errno);
    enum core_err err = file_write(fd, (struct slice){(const uint8_t *)token, strlen(token)});
    if (close(fd) && !err) err = core_error_from_errno(errno);
    if (!err && rename(made, path)) err = core_error_from_errno(errno);
    if (err) unlink(made);
    return err;
}
