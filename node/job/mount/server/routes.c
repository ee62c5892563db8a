// Routes: the paths by which a job's programs reach a mounted folder. One is the mount's own path, and others have
// links, such as `current -> v1`. The user may make a route lead elsewhere while the job runs, and hosts would go on
// reading the old folder. No watch covers the folders above a mount, so the server polls the routes.
//
//   TRUE --another folder has the mount's path--> TRUE: the mount adopts that folder (roots.c)
//   TRUE --it leads to any other folder--> MISLEADING: the hosts' listings expire, so their next use is a request
//   MISLEADING --a request names a path in the old folder--> USED: NOTICE_SUPPLANTED forbids the status 0
//
// The mount that holds the working folder adopts nothing. At home, relative paths would stay in the old folder, and
// absolute ones lead into the new folder. Requests don't tell which kind a program has used.
//
// A check precedes the updates for each change on this machine, each of its fences, and each request. So a program that
// hears of the replacement through a mount or a collective finds it done.
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "core/path.h"
#include "node/job/mount/server/state.h"

enum { CHECK_MS = 250 };

struct folder_route {
    char *path;
    char *target;  // the folder's path in requests
    enum { ROUTE_TRUE, ROUTE_MISLEADING, ROUTE_USED } state;
    STAILQ_ENTRY(folder_route) link;
};

void folder_server_guard_route(struct folder_server *s, const char *path, const char *target)
{
    struct folder_route *route = folder_allocate(sizeof *route);
    *route = (struct folder_route){.path = folder_copy_text(path), .target = folder_copy_text(target)};
    STAILQ_INSERT_TAIL(&s->routes, route, link);
}

void folder_routes_free(struct folder_server *s)
{
    for (struct folder_route *route; (route = STAILQ_FIRST(&s->routes));) {
        STAILQ_REMOVE_HEAD(&s->routes, link);
        free(route->path);
        free(route->target);
        free(route);
    }
}

// A route that leads nowhere misleads nobody: the job goes on in the moved folder.
static bool leads_elsewhere(struct folder_server *s, const struct folder_route *route, const struct folder_root *root)
{
    char located[JOINED_SIZE];
    const uint64_t id = folder_id_of(AT_FDCWD, route->path, 0);
    if (!id) return false;
    if (strcmp(route->target, root->path) == 0) return id != root->id;
    return id != folder_id_of(AT_FDCWD, folder_locate(s, route->target, located), 0);
}

static void check_route(struct folder_server *s, struct folder_route *route)
{
    struct folder_root *root = folder_root_find(s, route->target);
    if (route->state != ROUTE_TRUE || !root || !leads_elsewhere(s, route, root)) return;
    const bool may_adopt = !path_is_within(s->options.base, root->path);
    const bool is_replaced = folder_id_of(AT_FDCWD, root->path, AT_SYMLINK_NOFOLLOW) != root->id;
    if (is_replaced && !(may_adopt && folder_root_adopt(s, root))) (void)folder_root_follow(s, root);
    if (!leads_elsewhere(s, route, root)) return;
    route->state = ROUTE_MISLEADING;
    folder_watches_expire(s, route->target);
}

void folder_routes_check(struct folder_server *s)
{
    s->routes_due_ms = s->now_ms + CHECK_MS;
    for (struct folder_route *route = STAILQ_FIRST(&s->routes); route; route = STAILQ_NEXT(route, link))
        check_route(s, route);
}

void folder_routes_check_if_due(struct folder_server *s)
{
    if (s->now_ms >= s->routes_due_ms) folder_routes_check(s);
}

void folder_routes_expire_again(struct folder_server *s, const char *path)
{
    for (const struct folder_route *route = STAILQ_FIRST(&s->routes); route; route = STAILQ_NEXT(route, link)) {
        const bool overlaps = path_is_within(route->target, path) || path_is_within(path, route->target);
        if (route->state == ROUTE_MISLEADING && overlaps) folder_watches_expire(s, route->target);
    }
}

// The route may have been put right meanwhile. In either case, the hosts get listings that last again.
static void use_misleading_route(struct folder_server *s, const struct folder_request *r, struct folder_route *route)
{
    char located[JOINED_SIZE];
    const struct folder_root *root = folder_root_find(s, route->target);
    route->state = leads_elsewhere(s, route, root) ? ROUTE_USED : ROUTE_TRUE;
    if (route->state == ROUTE_USED) {
        const char *old = folder_root_is_deleted(root) ? NULL : folder_locate(s, route->target, located);
        folder_server_tell(s, r->host, NOTICE_SUPPLANTED, route->path, old, 0);
    }
    folder_watches_list_again(s, route->target);
}

// A file that is open stays the same one at home, too.
void folder_routes_check_request(struct folder_server *s, const struct folder_request *r)
{
    if (r->handle || r->message->type == FOLDER_SPACE) return;
    for (struct folder_route *route = STAILQ_FIRST(&s->routes); route; route = STAILQ_NEXT(route, link)) {
        if (r->path[0] != '/' || !path_is_within(r->path, route->target)) continue;
        check_route(s, route);
        if (route->state == ROUTE_MISLEADING) use_misleading_route(s, r, route);
    }
}
