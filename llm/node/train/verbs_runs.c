// The verbs runs, runs show, runs rm and runs pause|resume|cancel.
#include <stdlib.h>

#include "core/json_values.h"
#include "runs/train/cut.h"
#include "runs/train/pace.h"
#include "node/control/control_server.h"
#include "node/control/names.h"
#include "llm/node/models/run_names.h"
#include "llm/node/train/run_json.h"
#include "llm/node/train/runs_json.h"
#include "llm/node/train/verbs.h"
#include "node/protocol.h"
#include "node/runs/removed_runs.h"
#include "llm/node/models/runs.h"
#include "node/runtime.h"
#include "node/home/self.h"

// Maximum number of rounds in one answer.
enum { HISTORY_MAX = 1000 };

void verb_runs(struct runs *runs, struct session *s)
{
    session_end(s, 0, json_pack("{s:o}", "runs", runs_json(runs, UINT32_MAX)));
}

// The trainer's claims about a text that stays with it; null: all trainers use one dataset.
static json_t *text_json(const struct run_spec *spec, const struct commit *c)
{
    struct commit_text t;
    if (!spec->own_text[0] || !commit_text_get(c, &t)) return json_null();
    return json_pack("{s:o, s:I, s:I, s:I, s:o}", "root", json_hash(&t.root), "tokens", (json_int_t)t.tokens,
                     "measured", (json_int_t)t.measured, "windows", (json_int_t)t.windows, "loss_sum",
                     json_number(t.loss));
}

// The unit of an earlier round that it audited instead of training; null: it trained.
static json_t *checked_json(const struct run_spec *spec, const struct commit *c)
{
    struct audit_unit unit;
    return spec->audit_rate && commit_audited(c, &unit) ? json_integer(unit.slot) : json_null();
}

static json_t *commits_json(struct runs *runs, const struct local_run *run, uint64_t cut_height)
{
    json_t *list = json_array();
    struct slice value, certificate;
    struct cut *cut = malloc(sizeof *cut);
    if (cut && cut_height && peer_run_decision(runs->protocol->peer, &run->id, cut_height, &value, &certificate) &&
        !cut_decode(value, cut)) {
        for (uint32_t i = 0; i < cut->count; i++) {
            struct commit c;
            if (commit_read(cut->commits[i], &c)) continue;
            char name[64];
            json_array_append_new(
                list, json_pack("{s:i, s:s, s:o, s:I, s:I, s:o, s:b, s:o, s:o, s:o, s:o, s:o}", "slot", (int)c.slot,
                                "peer", member_name(runs->protocol->peer, &c.trainer, name), "id", json_id(&c.trainer),
                                "tokens", (json_int_t)c.tokens, "weight", (json_int_t)c.weight, "loss",
                                json_number(c.loss), "fresh", c.fresh, "update_root", json_hash(&c.update_root),
                                "state_in", json_hash(&c.state_in), "state_out", json_hash(&c.state_out), "text",
                                text_json(&run->spec, &c), "checked", checked_json(&run->spec, &c)));
        }
    }
    free(cut);
    return list;
}

// The run whose parameters it started from; null: none.
static json_t *from_json(const struct run_spec *spec)
{
    return spec->continues
               ? json_pack("{s:o, s:I}", "run", json_hash(&spec->from), "round", (json_int_t)spec->from_round)
               : json_null();
}

static json_t *spec_json(const struct local_run *run)
{
    const struct run_spec *spec = &run->spec;
    const struct hyper_parameters *h = &spec->hyper;
    json_t *o = json_pack("{s:s, s:i, s:i, s:i, s:i, s:i, s:i, s:b}", "name", spec_model(spec)->name, "layers",
                          (int)spec_model(spec)->layers, "width", (int)spec_model(spec)->width, "heads",
                          (int)spec_model(spec)->heads, "inner_width", (int)spec_model(spec)->inner, "context",
                          (int)spec_model(spec)->context, "batch", (int)spec_model(spec)->batch, "tied",
                          spec_model(spec)->tied);
    return json_pack("{s:o, s:I, s:i, s:i, s:i, s:f, s:i, s:f, s:f, s:f, s:i, s:f, s:i, s:o, s:o, s:o, s:i, s:o, s:b}",
                     "model", o, "seed", (json_int_t)spec->seed, "rounds", (int)spec->rounds, "inner_steps",
                     (int)h->inner_steps, "val_every", (int)spec->val_every, "deadline_s", spec->deadline_ms / 1000.0,
                     "bits", (int)h->bits, "inner_rate", (double)h->inner_rate, "outer_rate", (double)h->outer_rate,
                     "outer_momentum", (double)h->outer_momentum, "warmup_steps", (int)h->warmup_steps,
                     "residual_decay", (double)h->residual_decay, "members", (int)spec->member_count, "kernel_spec",
                     json_hash(&spec->kernel_spec), "time_s",
                     spec->time_ms ? json_number((double)spec->time_ms / 1000) : json_null(), "from", from_json(spec),
                     "weight", (int)(spec->weight ? spec->weight : 1), "epochs",
                     spec->epochs.count ? json_integer(spec->epochs.count) : json_null(), "packed", spec->packed);
}

// `windows`: texts a step, which in some runs follow the trainer's speed.
static json_t *slots_json(struct runs *runs, const struct run_status *status)
{
    json_t *list = json_array();
    struct core_id resting[RUN_MEMBERS_MAX];
    const uint32_t resting_count = peer_run_resting(runs->protocol->peer, &status->run, resting);
    for (uint32_t i = 0; status->head && i < status->head->member_count; i++) {
        const struct run_member *m = &status->head->members[i];
        char name[64];
        bool rests = false;
        for (uint32_t k = 0; k < resting_count; k++) rests |= id_equal(&resting[k], &m->id);
        const char *state = id_equal(&m->id, &runs->self->key.id)
                                ? "alive"
                                : gossip_state_name(gossip_state_of(peer_gossip(runs->protocol->peer), &m->id));
        const bool slow = gossip_is_slow(peer_gossip(runs->protocol->peer), &m->id);
        json_array_append_new(list, json_pack("{s:i, s:s, s:o, s:s, s:b, s:b, s:b, s:i, s:i}", "slot", (int)m->slot,
                                              "peer", member_name(runs->protocol->peer, &m->id, name), "id",
                                              json_id(&m->id), "state", state, "slow", slow, "rests", rests, "fresh",
                                              m->fresh, "absent", (int)m->absent, "windows",
                                              (int)pace_windows(status->head, status->spec, m->slot)));
    }
    return list;
}

// Names of the members that own a shard in the present round.
static json_t *owners_json(struct runs *runs, const struct run_status *status)
{
    json_t *list = json_array();
    for (uint32_t i = 0; status->head && i < status->head->member_count; i++) {
        const struct run_member *m = &status->head->members[i];
        char name[64];
        if (status->owners >> m->slot & 1)
            json_array_append_new(list, json_string(member_name(runs->protocol->peer, &m->id, name)));
    }
    return list;
}

json_t *run_with_slots_json(struct runs *runs, const struct local_run *run, const struct run_status *status)
{
    json_t *o = run_json(runs, run, status);
    json_object_set_new(o, "level", json_integer(run->spec.level));
    json_object_set_new(o, "slots", slots_json(runs, status));
    return o;
}

void verb_runs_show(struct runs *runs, struct session *s)
{
    struct local_run *run;
    struct run_status status;
    if (run_answered_as_public(runs, s, PUBLIC_VERB_SHOW) || !run_resolve(runs, s, &run, &status)) return;
    double asked = session_number(s, "round", -1);
    if (asked >= 0) {
        uint64_t round = (uint64_t)asked, cut_height = 0;
        struct manifest m;
        json_t *o = round_json(runs, run, &status, round);
        if (!o) {
            session_fail(s, CORE_ERR_NOT_FOUND, "give a closed round",
                         "round %llu not found: the newest closed is %llu", (unsigned long long)round,
                         (unsigned long long)(status.head ? status.head->round : 0));
            return;
        }
        json_object_set_new(o, "id", json_hash(&run->id));
        if (peer_run_manifest(runs->protocol->peer, &run->id, round, &m, &cut_height))
            json_object_set_new(o, "commits", commits_json(runs, run, cut_height));
        session_end(s, 0, o);
        return;
    }
    json_t *o = run_with_slots_json(runs, run, &status), *history = json_array();
    uint64_t newest = status.head ? status.head->round : 0, first = newest > HISTORY_MAX ? newest - HISTORY_MAX + 1 : 1;
    for (uint64_t r = first; r <= newest; r++) {
        json_t *line = round_json(runs, run, &status, r);
        if (line) json_array_append_new(history, line);
    }
    json_object_set_new(o, "spec", spec_json(run));
    char name[64];
    bool ended = !status.head || status.head->state == RUN_DONE || status.head->state == RUN_CANCELLED;
    json_object_set_new(o, "proposer",
                        ended ? json_null() : json_string(member_name(runs->protocol->peer, &status.proposer, name)));
    json_object_set_new(o, "owners", owners_json(runs, &status));
    json_object_set_new(o, "history", history);
    session_end(s, 0, o);
}

// ---- removing ----

enum {
    READER_PATIENCE_MS = 8000,  // for somebody who follows or verifies the run
    WORK_PATIENCE_MS = 60000,   // for its last jobs, which take a while on a busy machine
};

struct removal {
    struct runs *runs;
    struct core_hash run;
    uint64_t since_ms;
};

// A run that has just ended is still being written: tries again.
static void remove_it(struct session *s, uint64_t now_ms)
{
    const struct removal *r = s->state;
    enum core_err err = removed_runs_add(r->runs->folders, &r->run);
    const struct local_run *data = runs_find(r->runs, &r->run);
    const uint64_t patience_ms = data && data->users ? READER_PATIENCE_MS : WORK_PATIENCE_MS;
    if (err == CORE_ERR_IN_USE && now_ms < r->since_ms + patience_ms) return;
    if (!err)
        session_end(s, 0, json_pack("{s:o, s:s}", "id", json_hash(&r->run), "state", "removed"));
    else if (err == CORE_ERR_REFUSED)
        session_fail(s, err, "cancel it first: `mycel runs cancel ID`", "the run is in progress");
    else if (err == CORE_ERR_IN_USE)
        session_fail(s, err, "try again when no command follows or verifies it", "the run is being read");
    else
        session_fail(s, err, "look at the daemon's log", "the run cannot be removed: %s", core_error_text(err));
}

static void removal_closed(struct session *s)
{
    free(s->state);
}

void verb_runs_remove(struct runs *runs, struct session *s)
{
    struct core_hash run;
    if (run_answered_as_public(runs, s, PUBLIC_VERB_REMOVE)) return;
    if (!run_named(runs, s, session_text(s, "run"), &run)) return;
    struct removal *r = calloc(1, sizeof *r);
    if (!r) {
        session_fail(s, CORE_ERR_NO_MEMORY, "free some memory", "the run cannot be removed");
        return;
    }
    *r = (struct removal){runs, run, runs->rt->now_ms};
    s->state = r;
    s->hooks = (struct session_hooks){.tick = remove_it, .closed = removal_closed};
    remove_it(s, runs->rt->now_ms);
}

// ---- commands ----

static bool command(struct runs *runs, struct session *s, const struct local_run *run, const struct run_status *status,
                    enum run_command_kind kind)
{
    if (!job_obeys(peer_job_find(runs->protocol->peer, &run->id, &train_kind), &runs->self->key.id, kind)) {
        session_fail(s, CORE_ERR_REFUSED, "give the command on a lasting member",
                     "this peer is ephemeral, so it can't pause, resume or cancel another member's run");
        return false;
    }
    enum core_err err = peer_run_command(runs->protocol->peer, &run->id, kind, runs->rt->now_ms, &runs->protocol->out);
    if (err) {
        session_fail(s, err, "`mycel runs` shows its state", "the run is %s", run_state_told(run, status));
        return false;
    }
    protocol_perform(runs->protocol);
    return true;
}

// ---- pause, resume, cancel: they count once the members have decided them ----

enum { CANCEL_PATIENCE_MS = 5000, STEER_PATIENCE_MS = 500, STEER_MOST_MS = 8000, COMMAND_AGAIN_MS = 500 };

struct steering {
    struct runs *runs;
    struct core_hash run;
    enum run_command_kind kind;
    uint64_t round, given_ms;  // when the command was last sent
};

static bool steered(const struct run_status *status, enum run_command_kind kind)
{
    const enum run_state state = status->head ? status->head->state : RUN_RUNNING;
    return state == RUN_DONE || state == RUN_CANCELLED || (kind == RUN_PAUSE && state == RUN_PAUSED) ||
           (kind == RUN_RESUME && state == RUN_RUNNING);
}

static const char *steered_to(const struct run_status *status, enum run_command_kind kind)
{
    const bool ended = status->head && (status->head->state == RUN_DONE || status->head->state == RUN_CANCELLED);
    return ended || kind == RUN_CANCEL ? run_state_text(status) : kind == RUN_PAUSE ? "paused" : "running";
}

// A command is void after a few decisions, and short rounds make many in a second: so it is repeated while the run goes
// on.
static void steer_tick(struct session *s, uint64_t now_ms)
{
    struct steering *t = s->state;
    struct protocol *protocol = t->runs->protocol;
    struct run_status status;
    const bool here = peer_run_find(protocol->peer, &t->run, &status);
    const uint64_t round = here && status.head ? status.head->round : 0;
    const uint64_t patience_ms = round != t->round       ? STEER_MOST_MS
                                 : t->kind == RUN_CANCEL ? CANCEL_PATIENCE_MS
                                                         : STEER_PATIENCE_MS;
    if (!here || steered(&status, t->kind) || status.waiting || now_ms >= s->started_ms + patience_ms) {
        session_end(s, 0,
                    json_pack("{s:o, s:s}", "id", json_hash(&t->run), "state",
                              here ? steered_to(&status, t->kind) : "cancelled"));
        return;
    }
    if (round == t->round || now_ms < t->given_ms + COMMAND_AGAIN_MS) return;
    t->round = round;
    t->given_ms = now_ms;
    if (!peer_run_command(protocol->peer, &t->run, t->kind, now_ms, &protocol->out)) protocol_perform(protocol);
}

static void steer_closed(struct session *s)
{
    free(s->state);
}

static void steer(struct runs *runs, struct session *s, enum run_command_kind kind)
{
    struct local_run *run;
    struct run_status status;
    if (run_answered_as_public(runs, s, PUBLIC_VERB_STEER)) return;
    if (!run_resolve(runs, s, &run, &status) || !command(runs, s, run, &status, kind)) return;
    struct steering *t = calloc(1, sizeof *t);
    if (!t) {
        session_fail(s, CORE_ERR_NO_MEMORY, "`mycel runs` shows its state", "out of memory for the answer");
        return;
    }
    *t = (struct steering){runs, run->id, kind, status.head ? status.head->round : 0, runs->rt->now_ms};
    s->state = t;
    s->hooks = (struct session_hooks){.tick = steer_tick, .closed = steer_closed};
    steer_tick(s, runs->rt->now_ms);
}

void verb_runs_pause(struct runs *runs, struct session *s)
{
    steer(runs, s, RUN_PAUSE);
}

void verb_runs_resume(struct runs *runs, struct session *s)
{
    steer(runs, s, RUN_RESUME);
}

void verb_runs_cancel(struct runs *runs, struct session *s)
{
    steer(runs, s, RUN_CANCEL);
}
