// The client's side of the control socket, and the socket's path.
#include "client/control.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#include "client/home_path.h"
#include "core/blake2b.h"
#include "core/bytes.h"
#include "core/file.h"

// ---- the socket's places ----

static void socket_name(char name[17], const char *home)
{
    uint8_t hash[32];
    blake2b_256(hash, home, strlen(home));
    hex_encode(name, hash, 8);
}

// The folder must belong to this user alone, since any user can create names in /tmp.
static bool temporary_path(char out[CONTROL_PATH_SIZE], const char *home, bool make)
{
    char folder[64], name[17];
    struct stat st;
    socket_name(name, home);
    snprintf(folder, sizeof folder, "/tmp/mycel-%lu", (unsigned long)getuid());
    snprintf(out, CONTROL_PATH_SIZE, "%s/%s.sock", folder, name);
    if (make && mkdir(folder, 0700) && errno != EEXIST) return false;
    return lstat(folder, &st) == 0 && S_ISDIR(st.st_mode) && st.st_uid == getuid() && (st.st_mode & 077) == 0;
}

static bool path_in(char out[CONTROL_PATH_SIZE], const char *folder, const char *home)
{
    char name[17];
    socket_name(name, home);
    int n = snprintf(out, CONTROL_PATH_SIZE, "%s/mycel-%s.sock", folder, name);
    return n > 0 && n < CONTROL_PATH_SIZE;
}

// Batch jobs, su and containers inherit the variable without the folder, or with another user's.
static bool runtime_path(char out[CONTROL_PATH_SIZE], const char *home, bool listens)
{
    const char *machines = machine_runtime(home), *folder = getenv("XDG_RUNTIME_DIR");
    struct stat st;
    if (machines) return path_in(out, machines, home);
    if (!folder || !*folder) return false;
    return (!listens || (stat(folder, &st) == 0 && S_ISDIR(st.st_mode) && st.st_uid == getuid())) &&
           path_in(out, folder, home);
}

static bool home_address(struct control_address *a, const char *home)
{
    if (snprintf(a->path, sizeof a->path, "%s/socket", home) < (int)sizeof a->path) return true;
    a->folder = open(home, O_PATH | O_DIRECTORY | O_CLOEXEC);
    snprintf(a->path, sizeof a->path, "/proc/self/fd/%d/socket", a->folder);
    return a->folder >= 0;
}

bool control_address_open(struct control_address *a, const char *home, enum control_place place, bool listens)
{
    char login[64];
    *a = (struct control_address){.folder = -1};
    if (place == CONTROL_RUNTIME) return runtime_path(a->path, home, listens);
    // Root's commands wouldn't look in the folder of the machine's user.
    if (place == CONTROL_TEMPORARY)
        return !(listens && machine_runtime(home)) && temporary_path(a->path, home, listens);
    if (place == CONTROL_HOME) return home_address(a, home);
    snprintf(login, sizeof login, "/run/user/%lu", (unsigned long)getuid());
    return !listens && path_in(a->path, login, home);
}

void control_address_close(struct control_address *a)
{
    if (a->folder >= 0) close(a->folder);
    a->folder = -1;
}

enum core_err control_path(char out[CONTROL_PATH_SIZE], const char *home)
{
    return runtime_path(out, home, true) || temporary_path(out, home, true) ? CORE_ERR_OK : CORE_ERR_REFUSED;
}

// ---- the client ----

static enum core_err connect_at(struct control_client *c, const char path[CONTROL_PATH_SIZE])
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    memcpy(address.sun_path, path, CONTROL_PATH_SIZE);
    *c = (struct control_client){.fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0)};
    if (c->fd < 0) return core_error_from_errno(errno);
    // A stopped daemon accepts no connections: once its backlog is full, connect would wait until it runs again.
    const struct timeval patience = {.tv_sec = 1}, forever = {0};
    (void)setsockopt(c->fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience);
    if (connect(c->fd, (struct sockaddr *)&address, sizeof address)) {
        const enum core_err err = errno == ENOENT || errno == ECONNREFUSED ? CORE_ERR_NO_DAEMON
                                  : errno == EAGAIN                        ? CORE_ERR_TIMED_OUT
                                                                           : core_error_from_errno(errno);
        control_close(c);
        return err;
    }
    (void)setsockopt(c->fd, SOL_SOCKET, SO_SNDTIMEO, &forever, sizeof forever);
    return CORE_ERR_OK;
}

// The owner of an inherited runtime folder could listen there in the daemon's place. A job's socket is mounted into its
// sandbox, which no stranger can do, and there the peer's user may have no id.
static bool is_trusted(int fd, const char *path, const char *home)
{
    struct ucred other;
    socklen_t size = sizeof other;
    struct stat st;
    if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &other, &size)) return false;
    if (other.uid == getuid() || other.uid == 0) return true;
    return (stat(home, &st) == 0 && st.st_uid == other.uid) || file_is_mounted(path);
}

enum core_err control_connect(struct control_client *c, const char *home)
{
    enum core_err reason = CORE_ERR_NO_DAEMON;
    *c = (struct control_client){.fd = -1};
    for (enum control_place place = 0; place < CONTROL_PLACES; place++) {
        struct control_address a;
        if (!control_address_open(&a, home, place, false)) continue;
        const enum core_err err = connect_at(c, a.path);
        const int number = errno;
        control_address_close(&a);
        if (!err && is_trusted(c->fd, a.path, home)) return CORE_ERR_OK;
        if (err == CORE_ERR_TIMED_OUT) return err;
        control_close(c);
        // A folder that can't be entered says nothing about the daemon, unless it is that of the machine's peer.
        const bool closed = number == EACCES || number == EPERM || number == ENOTDIR || number == ELOOP;
        if (err && err != CORE_ERR_NO_DAEMON && (!closed || (place == CONTROL_RUNTIME && machine_runtime(home))))
            reason = err;
    }
    return reason;
}

static enum core_err send_all(struct control_client *c, const void *data, size_t size)
{
    const uint8_t *p = data;
    while (size) {
        ssize_t n = send(c->fd, p, size, MSG_NOSIGNAL);
        if (n < 0 && errno == EINTR) continue;
        if (n < 0) return errno == EPIPE || errno == ECONNRESET ? CORE_ERR_NO_DAEMON : core_error_from_errno(errno);
        p += n;
        size -= (size_t)n;
    }
    return CORE_ERR_OK;
}

enum core_err control_request(struct control_client *c, const char *json)
{
    size_t size = strlen(json);
    if (size >= CONTROL_REQUEST_LIMIT) return CORE_ERR_TOO_LARGE;
    enum core_err err = send_all(c, json, size);
    return err ? err : send_all(c, "\n", 1);
}

enum core_err control_request_file(struct control_client *c, const char *json, int file)
{
    if (!*json) return CORE_ERR_USAGE;
    union {
        struct cmsghdr head;
        char room[CMSG_SPACE(sizeof file)];
    } passed = {0};
    struct iovec first = {(void *)(uintptr_t)json, 1};
    struct msghdr m = {
        .msg_iov = &first, .msg_iovlen = 1, .msg_control = passed.room, .msg_controllen = sizeof passed.room};
    passed.head = (struct cmsghdr){CMSG_LEN(sizeof file), SOL_SOCKET, SCM_RIGHTS};
    memcpy(CMSG_DATA(&passed.head), &file, sizeof file);
    ssize_t n;
    do n = sendmsg(c->fd, &m, MSG_NOSIGNAL);
    while (n < 0 && errno == EINTR);
    if (n != 1) return errno == EPIPE || errno == ECONNRESET ? CORE_ERR_NO_DAEMON : core_error_from_errno(errno);
    return control_request(c, json + 1);
}

// Reads once into the buffer, which grows up to the maximum size of a line.
static enum core_err receive(struct control_client *c, int timeout_ms)
{
    if (c->used + 4096 > c->capacity) {
        size_t capacity = c->capacity ? 2 * c->capacity : 64 << 10;
        if (capacity > 2 * CONTROL_LINE_LIMIT) return CORE_ERR_TOO_LARGE;
        char *grown = realloc(c->buffer, capacity);
        if (!grown) return CORE_ERR_NO_MEMORY;
        c->buffer = grown;
        c->capacity = capacity;
    }
    struct pollfd p[] = {{.fd = c->fd, .events = POLLIN}, {.fd = c->wake, .events = POLLIN}};
    int ready = poll(p, c->wake ? 2 : 1, timeout_ms);
    if (ready < 0) return errno == EINTR ? CORE_ERR_INTERRUPTED : core_error_from_errno(errno);
    if (ready == 0) return CORE_ERR_TIMED_OUT;
    if (p[1].revents) return CORE_ERR_INTERRUPTED;
    ssize_t n = recv(c->fd, c->buffer + c->used, c->capacity - c->used, 0);
    if (n < 0 && errno == EINTR) return CORE_ERR_INTERRUPTED;
    if (n <= 0) return CORE_ERR_NO_DAEMON;
    c->used += (size_t)n;
    return CORE_ERR_OK;
}

enum core_err control_next_line(struct control_client *c, int timeout_ms, const char **line)
{
    if (c->given) {
        memmove(c->buffer, c->buffer + c->given, c->used - c->given);
        c->used -= c->given;
        c->given = 0;
    }
    for (size_t seen = 0;;) {
        char *end = c->used > seen ? memchr(c->buffer + seen, '\n', c->used - seen) : NULL;
        if (end) {
            *end = 0;
            c->given = (size_t)(end - c->buffer) + 1;
            *line = c->buffer;
            return CORE_ERR_OK;
        }
        seen = c->used;
        enum core_err err = receive(c, timeout_ms);
        if (err) return err;
    }
}

void control_close(struct control_client *c)
{
    if (c->fd >= 0) close(c->fd);
    free(c->buffer);
    *c = (struct control_client){.fd = -1};
}
