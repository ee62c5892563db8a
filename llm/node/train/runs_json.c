#include "llm/node/train/runs_json.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "llm/jobs/train/model_spec.h"
#include "runs/train/cut.h"
#include "llm/node/train/run_json.h"
#include "llm/node/train/run_overview.h"
#include "llm/node/models/finished_runs.h"
#include "node/look/work_list.h"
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
    if (runs->public_runs) runs->public_runs->list(runs->public_own, all);
    return all;
}

// ---- in the list of work ----

enum { WAIT_TOLD_MS = 5000 };

// Its hosts are the members whose updates made the latest round, or in the first round all members.
static void list_hosts(struct runs *runs, const struct run_status *status, struct work_list *l)
{
    struct manifest manifest;
    struct slice value, certificate;
    struct cut cut;
    uint64_t height = 0;
    const struct peer *peer = runs->protocol->peer;
    const bool has_cut = peer_run_manifest(peer, &status->run, status->head->round, &manifest, &height) && height &&
                         peer_run_decision(peer, &status->run, height, &value, &certificate) &&
                         !cut_decode(value, &cut);
    for (const struct run_member *m = status->head->members; m < status->head->members + status->head->member_count;
         m++)
        if (!has_cut || cut.slots >> m->slot & 1) work_list_host(l, &m->id, 1);
}

static void list_run(struct runs *runs, const struct local_run *run, const struct run_status *status,
                     struct work_list *l)
{
    char cause[512] = "it is queued behind other runs, or waits for its members", title[WORK_TITLE_SIZE];
    const char *told = run_state_text(status);
    const bool is_paused = strcmp(told, "paused") == 0;
    if (!is_paused && strcmp(told, "running") != 0 && strcmp(told, "waiting") != 0) return;
    const bool is_active = strcmp(told, "running") == 0;
    json_t *wait = is_paused   ? NULL
                   : is_active ? run_stalled_json(runs, status, WAIT_TOLD_MS)
                               : run_waiting_json(runs, status, 0);
    if (wait)
        snprintf(cause, sizeof cause, "%s: %s", json_string_value(json_object_get(wait, "peer")),
                 json_string_value(json_object_get(wait, "cause")));
    snprintf(title, sizeof title, "%s%s%s", run->name, run->name[0] ? ": " : "", spec_model(&run->spec)->name);
    json_t *progress = run_progress_json(runs, run, status);
    work_list_add(l, &(struct work_item){.kind = WORK_OF_RUN,
                                         .id = {run->id.bytes, CORE_HASH_SIZE},
                                         .owner = &run->spec.creator,
                                         .title = title,
                                         .state = is_paused            ? WORK_PAUSED
                                                  : is_active && !wait ? WORK_RUNNING
                                                                       : WORK_WAITING,
                                         .created_s = run->spec.created_ms / 1000,
                                         .done = status->head ? status->head->round : 0,
                                         .total = status->rounds,
                                         .left_s = json_number_value(json_object_get(progress, "left_s")),
                                         .progress = progress,
                                         .cause = is_paused ? "a member has paused it" : cause,
                                         .remedy = is_paused ? "'mycel runs resume' continues it"
                                                             : json_string_value(json_object_get(wait, "remedy")),
                                         .cancel_verb = "runs_cancel",
                                         .cancel_field = "run"});
    if (is_active && !wait) list_hosts(runs, status, l);
    json_decref(progress);
    json_decref(wait);
}

void runs_list_work(struct runs *runs, struct work_list *l)
{
    for (uint32_t i = 0; i < peer_run_count(runs->protocol->peer); i++) {
        struct run_status status;
        peer_run_at(runs->protocol->peer, i, &status);
        const struct local_run *run = runs_find(runs, &status.run);
        if (run && run->has_spec) list_run(runs, run, &status, l);
    }
}
