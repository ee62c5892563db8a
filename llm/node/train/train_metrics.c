#include "llm/node/train/train_metrics.h"

#include <math.h>
#include <stdlib.h>

#include "node/doctor/checks.h"
#include "node/home/self.h"
#include "node/look/metrics.h"
#include "llm/node/models/runs.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "llm/node/train/run_json.h"

enum { RUN_LABEL_SIZE = 13, WAIT_TOLD_MS = 5000 };

// ---- metrics ----

struct reported_run {
    char id[RUN_LABEL_SIZE];
    const struct local_run *data;
    struct run_status status;
};

static uint32_t list_runs(struct runs *runs, struct reported_run *out)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < peer_run_count(runs->protocol->peer) && count < RUNS_MAX; i++) {
        struct reported_run *r = &out[count];
        peer_run_at(runs->protocol->peer, i, &r->status);
        r->data = runs_find(runs, &r->status.run);
        if (!r->data || !r->data->has_spec) continue;
        hex_encode(r->id, r->status.run.bytes, (RUN_LABEL_SIZE - 1) / 2);
        count++;
    }
    return count;
}

static double value_of(const struct reported_run *r, int what)
{
    const struct manifest *head = r->status.head;
    switch (what) {
    case 0: return head ? (double)head->round : 0;
    case 1: return (double)r->status.rounds;
    case 2: return head && head->round ? head->loss : NAN;
    case 3: return r->status.val_round ? r->status.val_loss : NAN;
    case 4: return head ? (double)head->tokens : 0;
    case 5: return head ? (double)head->member_count : 0;
    default: return r->status.waiting ? 1 : 0;
    }
}

void runs_metrics(struct runs *runs, struct metrics *m)
{
    static const struct {
        const char *name, *type, *help;
    } families[] = {
        {"mycel_round", "gauge", "Closed rounds of the run."},
        {"mycel_rounds_planned", "gauge", "Rounds the run is to have."},
        {"mycel_train_loss", "gauge", "Mean training loss of the newest closed round, nats a token."},
        {"mycel_val_loss", "gauge", "Loss on held-out text when it was last measured, nats a token."},
        {"mycel_tokens_total", "counter", "Tokens the run has been trained on, by all peers."},
        {"mycel_run_members", "gauge", "Members of the run."},
        {"mycel_run_waiting", "gauge", "Whether the run waits for a quorum of its members."},
    };
    struct reported_run *list = calloc(RUNS_MAX, sizeof *list);
    const uint32_t count = list ? list_runs(runs, list) : 0;
    for (int k = 0; k < (int)(sizeof families / sizeof *families); k++) {
        metrics_family(m, families[k].name, families[k].type, families[k].help);
        for (uint32_t i = 0; i < count; i++)
            if (!isnan(value_of(&list[i], k)))
                metrics_with(m, families[k].name, value_of(&list[i], k), {"run", list[i].id});
    }
    metrics_family(m, "mycel_run_state", "gauge", "1 for the state the run is in.");
    for (uint32_t i = 0; i < count; i++)
        metrics_with(m, "mycel_run_state", 1, {"run", list[i].id}, {"state", run_state_text(&list[i].status)});
    free(list);
}

// ---- doctor ----

static void run_waits(struct runs *runs, struct checks *c, const struct local_run *data,
                      const struct run_status *status)
{
    bool over = status->head && (status->head->state == RUN_DONE || status->head->state == RUN_CANCELLED);
    bool wanted = status->head && status->head->state == RUN_PAUSED;
    // While the disk is full, only that is reported, and not its consequences.
    json_t *wait = over || wanted || runs->rt->disk.full ? NULL : run_stalled_json(runs, status, WAIT_TOLD_MS);
    char run[9];
    hex_encode(run, status->run.bytes, 4);
    // The others' rounds close without this peer, so it never waits for long.
    if (!over && data->trouble[0] && data->lacks_shard) {
        checks_add(c, TROUBLE_RUN_STALLED, runs->self->own.name, "run", run, "cause", data->trouble, "remedy",
                   "start the member that has read the data, since only it keeps all shards", NULL);
        return;
    }
    if (!over && data->trouble[0])
        checks_add(c, TROUBLE_RUN_UNFIT, runs->self->own.name, "run", run, "why", data->trouble, NULL);
    if (!wait) return;
    checks_add(c, TROUBLE_RUN_STALLED, json_string_value(json_object_get(wait, "peer")), "run", run, "cause",
               json_string_value(json_object_get(wait, "cause")), "remedy",
               json_string_value(json_object_get(wait, "remedy")), NULL);
    json_decref(wait);
}

void runs_checks(struct runs *runs, struct checks *c)
{
    uint32_t known = runs->finished_count;
    char alone[128] = "", name[64], id[9];
    for (uint32_t i = 0; i < peer_run_count(runs->protocol->peer); i++) {
        struct run_status status;
        peer_run_at(runs->protocol->peer, i, &status);
        struct local_run *run = runs_find(runs, &status.run);
        if (!run || !run->has_spec) continue;
        known++;
        run_waits(runs, c, run, &status);
        const char *decides = run_alone_name(runs, &status, name);
        hex_encode(id, status.run.bytes, 4);
        if (decides) snprintf(alone, sizeof alone, "; %s decides alone in %s, until it goes", decides, id);
    }
    if (!checks_has(c, CHECK_RUNS)) checks_pass(c, CHECK_RUNS, known ? "%u known, none waits%s" : "none", known, alone);
}
