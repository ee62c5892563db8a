// Path of a token through the peers that compute a served model, for the peers of a snapshot.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/control/control_server.h"
#include "node/look/map.h"
#include "llm/node/serve/map_paths.h"
#include "llm/node/serve/serving.h"

// Index of a peer in the snapshot; UINT32_MAX: it isn't there.
static uint32_t place_of(const struct atlas_snapshot *s, const struct core_id *id)
{
    for (uint32_t i = 0; i < s->peer_count; i++)
        if (id_equal(&s->peers[i].id, id)) return i;
    return UINT32_MAX;
}

static void find_paths(const struct serving *serving, const char *name, struct map_runs *runs)
{
    struct pipeline_part parts[PIPELINE_PARTS_MAX];
    for (uint32_t i = 0; i < serving->count && runs->count < MAP_RUNS_MAX + MAP_SERVED_MAX; i++) {
        const struct served *m = serving->items[i];
        if (!m->spread || (name && strcmp(m->name, name) != 0) ||
            pipeline_path(m->spread, parts, PIPELINE_PARTS_MAX) < 2)
            continue;
        runs->run[runs->count] = m->use.model;
        snprintf(runs->served[runs->count++], sizeof runs->served[0], "%s", m->name);
    }
}

bool map_paths_find(const struct serving *serving, struct session *s, struct map_runs *found)
{
    const char *name = s ? session_text(s, "serve") : NULL;
    if (s && !name) return true;
    if (name && !serving_find(serving, name)) {
        session_fail(s, CORE_ERR_NOT_FOUND, "`mycel serve ls` lists the served models",
                     "no model '%.64s' is served here", name);
        return false;
    }
    find_paths(serving, name, found);
    if (!s || found->count) return true;
    session_fail(s, CORE_ERR_REFUSED, "`mycel serve NAME --spread 2` puts a model on two peers",
                 "a token has no path through the mesh: this peer alone computes '%.64s'", name);
    return false;
}

// From the answering peer through all the others, and back.
static enum core_err add_path(struct pipeline *spread, uint32_t number, struct atlas_snapshot *s)
{
    struct pipeline_part parts[PIPELINE_PARTS_MAX];
    const uint32_t count = pipeline_path(spread, parts, PIPELINE_PARTS_MAX);
    struct atlas_flow *larger = realloc(s->flows, (s->flow_count + count + 1) * sizeof *larger);
    if (!larger) return CORE_ERR_NO_MEMORY;
    s->flows = larger;
    for (uint32_t i = 0; i < count && count > 1; i++) {
        const uint32_t from = place_of(s, &parts[i].peer), to = place_of(s, &parts[(i + 1) % count].peer);
        if (from == UINT32_MAX || to == UINT32_MAX) continue;
        s->flows[s->flow_count++] = (struct atlas_flow){from, to, i, number, 0};
    }
    return CORE_ERR_OK;
}

enum core_err map_paths(const struct serving *serving, const struct map_runs *runs, struct atlas_snapshot *s)
{
    enum core_err err = CORE_ERR_OK;
    for (uint32_t i = 0; i < runs->count && !err; i++) {
        const struct served *m = runs->served[i][0] ? serving_find(serving, runs->served[i]) : NULL;
        if (m && m->spread) err = add_path(m->spread, i, s);
    }
    return err;
}
