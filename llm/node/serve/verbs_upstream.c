// The verb serve with `from`: lends the models of another program's server (llm/node/serve/upstream/upstreams.h).
#include <stdlib.h>
#include <string.h>

#include "node/control/control_server.h"
#include "node/home/settings.h"
#include "node/node.h"
#include "node/runtime.h"
#include "llm/node/serve/serving.h"
#include "llm/node/serve/upstream/upstreams.h"
#include "llm/node/serve/verbs.h"

enum { PATIENCE_MS = 8000 };  // less than that of commands

struct waiter {
    struct serving *all;
    char url[UPSTREAM_URL_SIZE];
    uint64_t until_ms, announced_ms;
    bool fresh;  // it isn't lent any more if it doesn't answer now
};

static void tick(struct session *s, uint64_t now_ms)
{
    struct waiter *w = s->state;
    struct serving *all = w->all;
    struct upstream_server *server = upstreams_find(&all->upstreams, w->url);
    (void)now_ms;
    upstreams_look(&all->upstreams, all->rt->now_ms, &all->rt->events);
    json_t *told = server ? upstream_json(server) : NULL;
    const char *state = json_string_value(json_object_get(told, "state")),
               *why = json_string_value(json_object_get(told, "why"));
    if (state && strcmp(state, "new") == 0) {
        if (all->rt->now_ms < w->until_ms) {
            json_decref(told);
            return;
        }
        why = "timed out";
    }
    if (state && strcmp(state, "ready") == 0) {
        json_object_set_new(told, "address", serving_address(all));
        if (remote_models_announce(&all->remote, &w->announced_ms))
            session_end(s, 0, told);
        else
            json_decref(told);
        return;
    }
    session_fail(s, CORE_ERR_UNREACHABLE, "start the server, or give its address: HOST:PORT", "%s can't be lent: %s",
                 w->url, why ? why : "it is no longer lent");
    if (server && w->fresh) serving_return(all, server);
    json_decref(told);
}

static void closed(struct session *s)
{
    free(s->state);
}

void verb_serve_from(struct serving *all, struct session *s, const struct serve_request *wish)
{
    const char *url = session_text(s, "from"), *key_file = session_text(s, "from_key");
    struct node_failure why;
    struct waiter *w = calloc(1, sizeof *w);
    const struct upstream_server *known = upstreams_find(&all->upstreams, url);
    const bool fresh = !known;
    char kept[HOME_PATH_SIZE] = "";
    if (known) memcpy(kept, known->key_file, sizeof kept);
    const enum core_err err = w ? serving_lend(all, url, key_file ? key_file : kept, wish, &why)
                                : node_fail(&why, CORE_ERR_NO_MEMORY, "the server", "free some memory");
    if (err) {
        free(w);
        session_fail(s, err, why.remedy, "%s", why.what);
        return;
    }
    *w = (struct waiter){.all = all, .until_ms = all->rt->now_ms + PATIENCE_MS, .fresh = fresh};
    memcpy(w->url, upstreams_find(&all->upstreams, url)->url, sizeof w->url);
    s->state = w;
    s->hooks = (struct session_hooks){.tick = tick, .closed = closed};
    tick(s, 0);
}
