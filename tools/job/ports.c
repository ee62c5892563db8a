#include "tools/job/ports.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "node/look/socket_owner.h"
#include "tools/job/stream.h"

enum {
    NEXT_PORTS = 20,    // that are tried after a taken one, before the system chooses
    SYSTEMS_TRIES = 8,  // since its choice for one family may be taken in the other
    ACCEPTS_MAX = 64,   // in one turn
    FIRST_USERS_PORT = 1024,
};

static bool read_port(const char *text, size_t size, uint16_t *port)
{
    char digits[TEXT_SIZE];
    uint64_t number = 0;
    snprintf(digits, sizeof digits, "%.*s", (int)size, text);
    if (size >= sizeof digits || !args_read_number(digits, &number) || number > UINT16_MAX) return false;
    *port = (uint16_t)number;
    return number > 0;
}

enum core_err job_ports_add(struct job_ports *p, const char *text, char error[ARGS_ERROR_SIZE])
{
    struct job_port added = {.listeners = {-1, -1}};
    const char *colon = strchr(text, ':'), *last = colon ? colon + 1 : text;
    if (!read_port(text, strcspn(text, ":"), &added.wanted) || !read_port(last, strlen(last), &added.port))
        return args_refuse(error, "invalid port '%s': expected PORT or LOCAL:PORT, each from 1 to 65535", text);
    if (p->count == PORTS_MAX) return args_refuse(error, "a job has at most %d ports", PORTS_MAX);
    p->of[p->count++] = added;
    return CORE_ERR_OK;
}

// ---- listeners ----

static void close_listeners(struct job_port *port)
{
    for (int *fd = port->listeners; fd < port->listeners + PORT_FAMILIES; fd++) {
        if (*fd >= 0) close(*fd);
        *fd = -1;
    }
}

// -1 with errno.
static int listen_at(const struct job_ports *p, const void *address, socklen_t size)
{
    const int fd = socket(((const struct sockaddr *)address)->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0) return -1;
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    if (!bind(fd, address, size) && !listen(fd, SOMAXCONN) &&
        !epoll_ctl(p->ready, EPOLL_CTL_ADD, fd, &(struct epoll_event){.events = EPOLLIN}))
        return fd;
    const int error = errno;
    close(fd);
    errno = error;
    return -1;
}

// The system chooses in place of the number 0. False with errno.
static bool listen_on_loopback(const struct job_ports *p, struct job_port *port, uint16_t number)
{
    struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_port = htons(number), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    port->listeners[0] = listen_at(p, &v4, sizeof v4);
    if (port->listeners[0] < 0) return false;
    (void)getsockname(port->listeners[0], (struct sockaddr *)&v4, &(socklen_t){sizeof v4});
    const struct sockaddr_in6 v6 = {.sin6_family = AF_INET6, .sin6_port = v4.sin_port, .sin6_addr = in6addr_loopback};
    port->listeners[1] = listen_at(p, &v6, sizeof v6);
    if (port->listeners[1] < 0 && errno == EADDRINUSE) {
        close_listeners(port);
        errno = EADDRINUSE;
        return false;
    }
    port->local = ntohs(v4.sin_port);
    return true;
}

static bool is_jobs_port(const struct job_ports *p, unsigned number)
{
    for (size_t i = 0; i < p->count; i++)
        if (p->of[i].port == number) return true;
    return false;
}

static bool is_reserved(const struct job_ports *p, unsigned number)
{
    for (size_t i = 0; i < p->count; i++)
        if (p->of[i].wanted == number) return true;
    return is_jobs_port(p, number);
}

// False with errno.
static bool listen_on_free_port(const struct job_ports *p, struct job_port *port, bool is_local)
{
    if (!(is_local && is_jobs_port(p, port->wanted)) && listen_on_loopback(p, port, port->wanted)) return true;
    for (unsigned next = port->wanted + 1u; next <= port->wanted + NEXT_PORTS && next <= UINT16_MAX; next++)
        if (!is_reserved(p, next) && listen_on_loopback(p, port, (uint16_t)next)) return true;
    for (int tries = 0; tries < SYSTEMS_TRIES; tries++)
        if (listen_on_loopback(p, port, 0)) return true;
    return false;
}

static void say_address(const struct job_ports *p, const struct job_port *port, bool is_local)
{
    char line[PORT_LINE_SIZE], cause[PORT_LINE_SIZE / 2] = "";
    if (port->local != port->wanted)
        snprintf(cause, sizeof cause, ", since %u is %s", port->wanted,
                 port->wanted < FIRST_USERS_PORT ? "taken or root's" : "taken");
    snprintf(line, sizeof line, "the job's port %u is at http://localhost:%u%s", port->port, port->local, cause);
    p->say(p->context, line);
    if (!is_local) return;
    snprintf(line, sizeof line, "warning: the job runs on this machine, so its other users can reach port %u, too",
             port->port);
    p->say(p->context, line);
}

static bool place(const struct job_ports *p, struct job_port *port, bool is_local)
{
    char line[PORT_LINE_SIZE];
    const uint16_t before = port->local;
    if (is_local && port->wanted == port->port) {
        close_listeners(port);
        port->local = port->port;
    } else if (port->listeners[0] < 0 && !listen_on_free_port(p, port, is_local)) {
        snprintf(line, sizeof line, "warning: can't listen for the job's port %u: %s", port->port, strerror(errno));
        p->say(p->context, line);
        port->local = 0;
        return false;
    }
    if (port->local != before || is_local != p->was_local) say_address(p, port, is_local);
    return true;
}

bool job_ports_place(struct job_ports *p, bool is_local)
{
    bool has_all = true;
    if (p->count && p->ready <= 0) p->ready = epoll_create1(EPOLL_CLOEXEC);
    for (struct job_port *port = p->of; port < p->of + p->count; port++) {
        if (is_local && is_jobs_port(p, port->local)) close_listeners(port);
        has_all &= place(p, port, is_local);
    }
    p->was_local = is_local;
    return has_all;
}

// It connects, since a trial to bind could take the port from the job's server.
void job_ports_warn_of_taken(const struct job_ports *p)
{
    for (const struct job_port *port = p->of; port < p->of + p->count; port++) {
        char line[PORT_LINE_SIZE];
        const struct sockaddr_in address = {
            .sin_family = AF_INET, .sin_port = htons(port->port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
        const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        if (fd < 0) return;
        (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &(struct timeval){.tv_sec = 1}, sizeof(struct timeval));
        const bool is_taken = connect(fd, (const struct sockaddr *)&address, sizeof address) == 0;
        close(fd);
        snprintf(line, sizeof line,
                 "warning: another program has port %u on this machine, so that address isn't the job's", port->port);
        if (is_taken) p->say(p->context, line);
    }
}

bool job_ports_listen(const struct job_ports *p)
{
    for (size_t i = 0; i < p->count; i++)
        if (p->of[i].listeners[0] >= 0) return true;
    return false;
}

json_t *job_ports_json(const struct job_ports *p)
{
    json_t *list = json_array();
    for (const struct job_port *port = p->of; port < p->of + p->count; port++)
        if (port->local) json_array_append_new(list, json_pack("{s:i, s:i}", "port", port->port, "local", port->local));
    return list;
}

// ---- connections ----

static bool admit(struct job_ports *p, const struct job_port *port, int connection)
{
    char line[PORT_LINE_SIZE];
    uid_t user = 0;
    const enum socket_owner owner = socket_owner_find(connection, &user);
    const bool is_known = owner == SOCKET_OWNER_FOUND;
    if (is_known && user == geteuid()) return true;
    if (p->has_refused || owner == SOCKET_OWNER_GONE || owner == SOCKET_OWNER_UNLISTED) return false;
    if (is_known)
        snprintf(line, sizeof line, "note: port %u has refused user %u, since only the job's own user may connect",
                 port->local, user);
    else
        snprintf(line, sizeof line, "warning: port %u refuses all, since this kernel doesn't name a socket's user: %s",
                 port->local, strerror(errno));
    p->say(p->context, line);
    p->has_refused = true;
    return false;
}

static void hand_over(const struct job_port *port, int connection, const char *record, const char *host)
{
    (void)setsockopt(connection, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    json_t *request = json_pack("{s:s, s:i, s:s*}", "open", "port", "port", port->port, "host", host);
    const int attempt = stream_request(record, request, connection);
    if (attempt >= 0) close(attempt);
}

void job_ports_accept(struct job_ports *p, const char *record, const char *host)
{
    for (const struct job_port *port = p->of; port < p->of + p->count; port++) {
        for (const int *listener = port->listeners; listener < port->listeners + PORT_FAMILIES; listener++) {
            for (int turn = 0; turn < ACCEPTS_MAX && *listener >= 0; turn++) {
                const int connection = accept4(*listener, NULL, NULL, SOCK_CLOEXEC);
                if (connection < 0) break;
                if (admit(p, port, connection)) hand_over(port, connection, record, host);
                close(connection);
            }
        }
    }
}
