#include "llm/node/train/runs_json.h"

#include <stdlib.h>

#include "llm/node/train/run_json.h"
#include "llm/node/models/finished_runs.h"
#include "node/protocol.h"

struct listed {
    uint64_t created_ms;
    uint32_t place;  // order in which they became known, for runs of the same second
    json_t *run;
};

static int oldest_first(const void *a, const void *b)
{
    const struct listed *x = a, *y = b;
    if (x->created_ms != y->created_ms) return x->created_ms < y->created_ms ? -1 : 1;
    return x->place < y->place ? -1 : 1;
}

json_t *runs_json(struct runs *runs, uint32_t resting)
{
    const struct peer *peer = runs->protocol->peer;
    const uint32_t finished = runs->finished_count, open = peer_run_count(peer);
    json_t *all = json_array();
    struct listed *list = calloc(finished + open + 1, sizeof *list);
    uint32_t count = 0;
    for (uint32_t i = finished > resting ? finished - resting : 0; list && i < finished; i++)
        if (!runs_find(runs, &runs->finished[i].id))
            list[count++] = (struct listed){runs->finished[i].created_ms, i, finished_runs_json(&runs->finished[i])};
    for (uint32_t i = 0; list && i < open; i++) {
        struct run_status status;
        peer_run_at(peer, i, &status);
        const struct local_run *run = runs_find(runs, &status.run);
        if (run && run->has_spec)
            list[count++] = (struct listed){run->spec.created_ms, finished + i, run_json(runs, run, &status)};
    }
    if (list) qsort(list, count, sizeof *list, oldest_first);
    for (uint32_t i = 0; i < count; i++)
        if (list[i].run) json_array_append_new(all, list[i].run);
    free(list);
    return all;
}
