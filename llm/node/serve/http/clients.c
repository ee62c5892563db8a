// Connections: idle ones cost nothing but an entry, and are closed when entries run short.
//
//   SILENT, or sending a request --it is complete--> ASKED --answered--> SILENT
//                                                   +-- doesn't read its answer (stream_pace.h): SLOW
//
// When entries run short, each new connection closes the one that has been SILENT or SLOW for longest. A client that
// waits for an answer and reads it is never disconnected.
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "node/clock.h"
#include "node/look/socket_owner.h"
#include "llm/node/serve/http/api_parts.h"

// Since when the server has been waiting for the client; UINT64_MAX: it isn't.
static uint64_t waited_for_since(const struct client *c)
{
    if (c->closed) return UINT64_MAX;
    if (!c->asked) return c->since_ms;
    return c->asked->asked && c->asked->pace.slow ? c->asked->pace.took_ms : UINT64_MAX;
}

static void make_place(struct api *a)
{
    struct client *longest = NULL;
    for (struct client *c = a->clients->next; c; c = c->next)  // behind the new one
        if (waited_for_since(c) != UINT64_MAX && (!longest || waited_for_since(c) <= waited_for_since(longest)))
            longest = c;
    if (!longest && a->client_count == API_CONNECTIONS)
        api_refused(a, API_CONNECTIONS, "connections to the API",
                    "send fewer requests at once, or serve the model on another peer, too");
    if (!longest) return;
    longest->closed = true;
    shutdown(longest->fd, SHUT_RDWR);
}

void client_notify(void *api, struct MHD_Connection *connection, void **kept, enum MHD_ConnectionNotificationCode how)
{
    struct api *a = api;
    if (how == MHD_CONNECTION_NOTIFY_CLOSED) {
        struct client **at = &a->clients;
        while (*at && *at != *kept) at = &(*at)->next;
        if (!*at) return;
        *at = (*at)->next;
        a->client_count--;
        free(*kept);
        return;
    }
    const union MHD_ConnectionInfo *info =
        a->library.get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD);
    struct client *c = info ? calloc(1, sizeof *c) : NULL;
    *kept = c;
    if (!c) return;
    *c = (struct client){.next = a->clients, .fd = info->connect_fd, .since_ms = node_clock_ms()};
    a->clients = c;
    if (++a->client_count > API_CONNECTIONS - API_SPARE) make_place(a);
}

struct client *client_of(const struct api *a, struct MHD_Connection *connection)
{
    const union MHD_ConnectionInfo *info =
        a->library.get_connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT);
    return info ? info->socket_context : NULL;
}

void client_asked(struct exchange *x)
{
    if (x->client) x->client->asked = x;
}

void client_answered(struct exchange *x)
{
    if (!x->client) return;
    x->client->asked = NULL;
    x->client->since_ms = node_clock_ms();
}

// Both ends of a connection inside this machine have the same address.
static bool is_here(int fd)
{
    struct sockaddr_storage ends[2];
    const struct sockaddr_in *four[] = {(struct sockaddr_in *)&ends[0], (struct sockaddr_in *)&ends[1]};
    const struct sockaddr_in6 *six[] = {(struct sockaddr_in6 *)&ends[0], (struct sockaddr_in6 *)&ends[1]};
    socklen_t size = sizeof ends[0];
    if (getsockname(fd, (struct sockaddr *)&ends[0], &size)) return false;
    size = sizeof ends[1];
    if (getpeername(fd, (struct sockaddr *)&ends[1], &size)) return false;
    return ends[0].ss_family == AF_INET ? four[0]->sin_addr.s_addr == four[1]->sin_addr.s_addr
                                        : memcmp(&six[0]->sin6_addr, &six[1]->sin6_addr, sizeof six[0]->sin6_addr) == 0;
}

bool client_is_guest(const struct exchange *x)
{
    static const char *const proxies[] = {"Forwarded", "X-Forwarded-For", "X-Real-IP", "Via"};
    if (!x->client) return false;  // the owner repeats an answer
    if (x->person) return true;
    for (size_t i = 0; i < sizeof proxies / sizeof *proxies; i++)
        if (x->api->library.lookup_connection_value(x->connection, MHD_HEADER_KIND, proxies[i])) return true;
    return !is_here(x->client->fd);
}

bool client_is_owner(const struct exchange *x)
{
    const struct http_library *l = &x->api->library;
    struct access own = x->api->access;
    own.origin_count = 0;
    if (client_is_guest(x) || !x->client ||
        !access_origin(&own, l->lookup_connection_value(x->connection, MHD_HEADER_KIND, "Host"),
                       l->lookup_connection_value(x->connection, MHD_HEADER_KIND, "Origin")))
        return false;
    return socket_owner_is_own(x->client->fd);
}
