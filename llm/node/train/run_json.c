// JSON of runs and rounds (docs/reference/json.md), and the reasons for waiting.
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/json_values.h"
#include "llm/hip/device.h"
#include "runs/train/cut.h"
#include "llm/node/train/missed_json.h"
#include "node/clock.h"
#include "node/control/names.h"
#include "llm/node/train/program/order.h"
#include "llm/node/train/run_json.h"
#include "llm/node/train/run_overview.h"
#include "llm/node/train/speedup_json.h"
#include "llm/node/train/train_order.h"
#include "node/net/network.h"
#include "node/compute/devices.h"
#include "node/protocol.h"
#include "llm/node/models/runs.h"
#include "llm/node/models/wrong_work.h"
#include "node/runtime.h"
#include "node/home/self.h"

enum { WAIT_TOLD_MS = 5000, WORK_TOLD_MS = 30000, WAIT_REMEDY = 320 };

const char *run_state_text(const struct run_status *status)
{
    if (!status->head) return "waiting";
    switch (status->head->state) {
    case RUN_DONE: return "done";
    case RUN_CANCELLED: return "cancelled";
    case RUN_PAUSED: return status->given_up ? "given up" : "paused";
    case RUN_RUNNING: break;
    }
    if (status->given_up) return "given up";
    return status->waiting || !status->active ? "waiting" : "running";
}

json_t *baselines_json(const struct local_run *run)
{
    if (!run->has_baselines) return json_null();
    return json_pack("{s:f, s:f, s:f}", "unigram", run->baselines.unigram, "bigram", run->baselines.bigram, "trigram",
                     run->baselines.trigram);
}

static const char *wait_state_cause(const struct runs *runs, const struct wait_entry *w)
{
    if (w->state == GOSSIP_DEAD && w->cause != WAIT_QUORUM && w->cause != WAIT_ALONE)
        return gossip_is_slow(peer_gossip(runs->protocol->peer), &w->peer) ? "is slow" : "is dead";
    return wait_cause_text(w->cause);
}

// Trouble is reported after `after_ms`, work after `work_ms`, and a place in a queue after `queue_ms`.
struct patience {
    uint64_t after_ms, work_ms, queue_ms;
};

static uint64_t patience_with(const struct patience *p, const struct wait_entry *w)
{
    const bool busy = w->cause == WAIT_TRAIN || w->cause == WAIT_COMMIT || w->cause == WAIT_WORK ||
                      w->cause == WAIT_LOSS || w->cause == WAIT_TURN;
    return !wait_is_work(w) ? p->after_ms : busy ? p->work_ms : p->queue_ms;
}

// The remedy. No member can know whether the one that decides alone goes on: a person has to decide that.
static const char *wait_remedy(const struct run_status *status, enum wait_cause cause, char text[WAIT_REMEDY])
{
    char run[9];
    if (cause != WAIT_ALONE) return wait_remedy_text(cause);
    hex_encode(run, status->run.bytes, 4);
    if (run_is_program(status->spec)) {
        snprintf(text, WAIT_REMEDY,
                 "%s. If it is lost, 'mycel model export %s --as safetensors -o DIR' on a member that trains saves the "
                 "parameters",
                 wait_remedy_text(cause), run);
        return text;
    }
    snprintf(text, WAIT_REMEDY,
             "%s. If it is lost, 'mycel train --from %s' continues from here as a new run; if it comes back, both "
             "continue until you end one by 'mycel runs cancel'",
             wait_remedy_text(cause), run);
    return text;
}

static bool is_starved(const struct runs *runs, const struct wait_entry *w)
{
    return runs->devices->starved[0] && !w->err && (w->cause == WAIT_TRAIN || w->cause == WAIT_WORK) &&
           id_equal(&w->peer, &runs->self->key.id);
}

static json_t *wait_json(struct runs *runs, const struct run_status *status, const struct patience *p)
{
    struct wait_entry entries[8];
    uint32_t count = peer_run_waiting(runs->protocol->peer, &status->run, entries, 8);
    for (uint32_t i = 0; i < count && i < 8; i++) {
        const struct wait_entry *w = &entries[i];
        if (runs->rt->now_ms < w->since_ms || runs->rt->now_ms - w->since_ms < patience_with(p, w)) continue;
        char name[64], cause[256], remedy[WAIT_REMEDY];
        const bool self = id_equal(&w->peer, &runs->self->key.id);
        const char *who = self ? runs->self->own.name : member_name(runs->protocol->peer, &w->peer, name);
        if (member_has_other_release(runs->protocol->peer, &w->peer))
            return json_pack("{s:s, s:s, s:s, s:b}", "peer", who, "cause", OTHER_RELEASE_CAUSE, "remedy",
                             OTHER_RELEASE_REMEDY, "self", false);
        struct local_run *run = runs_find(runs, &status->run);
        const char *more = w->err && run && run->trouble[0] ? run->trouble : w->err ? core_error_text(w->err) : "";
        const bool starved = is_starved(runs, w);
        if (starved) more = runs->devices->starved;
        snprintf(cause, sizeof cause, "%s%s%s (%llu s)",
                 starved ? "gets little processor time" : wait_state_cause(runs, w), *more ? ": " : "", more,
                 (unsigned long long)((runs->rt->now_ms - w->since_ms) / 1000));
        return json_pack("{s:s, s:s, s:s, s:b}", "peer", who, "cause", cause, "remedy",
                         starved ? "stop other programs, or let it compete with them: mycel lend --rest never"
                                 : wait_remedy(status, w->cause, remedy),
                         "self", self);
    }
    return NULL;
}

json_t *run_waiting_json(struct runs *runs, const struct run_status *status, uint64_t after_ms)
{
    return wait_json(runs, status, &(struct patience){after_ms, after_ms, after_ms});
}

json_t *run_stalled_json(struct runs *runs, const struct run_status *status, uint64_t after_ms)
{
    return wait_json(runs, status, &(struct patience){after_ms, UINT64_MAX, UINT64_MAX});
}

json_t *run_held_up_json(struct runs *runs, const struct local_run *run, const struct run_status *status)
{
    uint64_t work_ms = WORK_TOLD_MS;
    if (run->note_count > 1) {
        const struct run_note *last = &run->notes[run->note_count - 1];
        const uint64_t twice_ms = 2 * (last->closed_ms - last[-1].closed_ms);
        if (twice_ms > work_ms) work_ms = twice_ms;
    }
    return wait_json(runs, status, &(struct patience){WAIT_TOLD_MS, work_ms, WAIT_TOLD_MS});
}

json_t *run_failure_json(const struct local_run *run, const struct run_status *status)
{
    const struct run_failure *f = &status->failure;
    if (!f->err) return json_null();
    return json_pack("{s:s, s:s, s:s}", "error", core_error_name(f->err), "cause",
                     f->err == CORE_ERR_NO_MEMORY && run->trouble[0] ? run->trouble : run_failure_text(f), "remedy",
                     run_failure_remedy(f));
}

// Over the recently closed rounds: the present speed of training, not the mean including pauses.
static double tokens_per_s(const struct local_run *run)
{
    if (run->note_count < 2) return 0;
    uint32_t back = run->note_count > 6 ? 5 : run->note_count - 1;
    const struct run_note *a = &run->notes[run->note_count - 1 - back], *b = &run->notes[run->note_count - 1];
    return b->closed_ms > a->closed_ms
               ? (double)(b->tokens - a->tokens) * 1000.0 / (double)(b->closed_ms - a->closed_ms)
               : 0;
}

static double seconds_a_round(const struct local_run *run)
{
    if (run->note_count < 2) return 0;
    uint32_t back = run->note_count > 6 ? 5 : run->note_count - 1;
    const struct run_note *a = &run->notes[run->note_count - 1 - back], *b = &run->notes[run->note_count - 1];
    return (double)(b->closed_ms - a->closed_ms) / 1000.0 / (double)(b->round - a->round ? b->round - a->round : 1);
}

static uint32_t commits_of(struct runs *runs, const struct local_run *run, uint64_t cut_height, struct cut *cut)
{
    struct slice value, certificate;
    if (!cut_height || !peer_run_decision(runs->protocol->peer, &run->id, cut_height, &value, &certificate)) return 0;
    return cut_decode(value, cut) ? 0 : cut->count;
}

static void put(json_t *o, const char *key, json_t *value)
{
    json_object_set_new(o, key, value);
}

// Members that signed two contradicting statements; null: none.
static json_t *liars_json(struct runs *runs, const struct core_hash *run)
{
    struct chain_liar liar;
    json_t *list = NULL;
    for (uint32_t i = 0; peer_run_liar(runs->protocol->peer, run, i, &liar); i++) {
        char name[64];
        const char *who = id_equal(&liar.id, &runs->self->key.id) ? runs->self->own.name
                                                                  : member_name(runs->protocol->peer, &liar.id, name);
        if (!list) list = json_array();
        json_array_append_new(list, json_pack("{s:s, s:o, s:s, s:I}", "peer", who, "id", json_id(&liar.id), "what",
                                              evidence_kind_text(liar.kind), "at", (json_int_t)liar.at));
    }
    return list ? list : json_null();
}

// The held-out loss in bits a byte of text, by which models with different tokens can be compared.
static json_t *bits_json(const struct run_spec *spec, bool measured, double nats)
{
    const double tokens = spec->held_out.tokens ? (double)spec->held_out.tokens / (double)spec->held_out.bytes : 1;
    return measured ? json_number(nats * tokens / M_LN2) : json_null();
}

// The loss of the pretrained model before training; null: the run has none, or it wasn't measured yet.
static json_t *first_bits_json(struct runs *runs, const struct local_run *run)
{
    double loss = 0;
    const bool measured = run_spec_pretrained(&run->spec) && peer_run_loss(runs->protocol->peer, &run->id, 0, &loss);
    return bits_json(&run->spec, measured, loss);
}

static json_t *names_json(struct runs *runs, const struct core_id *ids, uint32_t count, uint64_t which)
{
    json_t *list = json_array();
    char name[64];
    for (uint32_t i = 0; i < count; i++)
        if (which >> i & 1) json_array_append_new(list, json_string(member_name(runs->protocol->peer, &ids[i], name)));
    return list;
}

// Members that deliver nothing at present, since their owner needs the machine.
static json_t *resting_now(struct runs *runs, const struct core_hash *run)
{
    struct core_id ids[RUN_MEMBERS_MAX];
    const uint32_t count = peer_run_resting(runs->protocol->peer, run, ids);
    return names_json(runs, ids, count, UINT64_MAX);
}

const char *run_state_told(const struct local_run *run, const struct run_status *status)
{
    const bool cancelled = status->head && status->head->state == RUN_CANCELLED;
    return cancelled && (run->learned_enough || status->learned) ? "done" : run_state_text(status);
}

const char *run_alone_name(struct runs *runs, const struct run_status *status, char name[64])
{
    if (!status->decided_alone) return NULL;
    return id_equal(&status->alone, &runs->self->key.id) ? runs->self->own.name
                                                         : member_name(runs->protocol->peer, &status->alone, name);
}

json_t *run_json(struct runs *runs, const struct local_run *run, const struct run_status *status)
{
    const struct manifest *head = status->head;
    const struct run_spec *spec = &run->spec;
    json_t *o = json_object();
    struct cut cut;
    struct manifest manifest;
    uint64_t cut_height = 0, round = head ? head->round : 0;
    bool has = peer_run_manifest(runs->protocol->peer, &run->id, round, &manifest, &cut_height);
    uint32_t contributed = has ? commits_of(runs, run, cut_height, &cut) : 0;
    put(o, "id", json_hash(&run->id));
    put(o, "name", run->name[0] ? json_string(run->name) : json_null());
    put(o, "state", json_string(run_state_told(run, status)));
    json_t *waiting = run_waiting_json(runs, status, WAIT_TOLD_MS);
    put(o, "waiting", waiting ? waiting : json_null());
    put(o, "failure", run_failure_json(run, status));
    char name[64];
    const char *alone = run_alone_name(runs, status, name);
    put(o, "decides", alone ? json_string(alone) : json_null());
    put(o, "round", json_integer((json_int_t)round));
    put(o, "rounds", json_integer((json_int_t)status->rounds));
    put(o, "progress", run_progress_json(runs, run, status));
    put(o, "loss", head && manifest_has_loss(head, spec) ? json_number(head->loss) : json_null());
    put(o, "val_loss", status->val_round ? json_number(status->val_loss) : json_null());
    put(o, "val_round", status->val_round ? json_integer((json_int_t)status->val_round) : json_null());
    put(o, "val_bits", bits_json(spec, status->val_round > 0, status->val_loss));
    put(o, "first_bits", first_bits_json(runs, run));
    put(o, "tokens", json_integer(head ? (json_int_t)head->tokens : 0));
    put(o, "tokens_per_s", json_number(tokens_per_s(run)));
    put(o, "peers", json_integer(contributed ? contributed : head ? head->member_count : 0));
    put(o, "params_hash", head ? json_hash(&head->params) : json_null());
    put(o, "bytes_sent", json_integer((json_int_t)run->sent_bytes));
    put(o, "model", json_string(spec_model(spec)->name));
    put(o, "base", spec->has_base ? json_hash(&spec->base) : json_null());
    enum hip_profile profile;
    put(o, "profile",
        hip_profile_of(&spec->kernel_spec, &profile) ? json_string(hip_profile_name(profile)) : json_null());
    put(o, "retention", json_boolean(spec_retention(spec)->general));
    put(o, "parameters", json_integer((json_int_t)tensors_parameters(spec_model(spec))));
    put(o, "data", spec->own_text[0] ? json_null() : json_hash(&spec->dataset));
    put(o, "private", spec->own_text[0] ? json_string(spec->own_text) : json_null());
    put(o, "documents", hash_is_zero(&spec->documents) ? json_null() : json_hash(&spec->documents));
    put(o, "creator", json_id(&spec->creator));
    put(o, "created", json_time(spec->created_ms / 1000));
    uint64_t now_s = node_wall_s(), created_s = spec->created_ms / 1000;
    put(o, "age_s", json_integer(now_s > created_s ? (json_int_t)(now_s - created_s) : 0));
    put(o, "expected_s", json_number(train_order_expected_s(runs->devices, spec)));
    put(o, "stage", json_string(round_stage_name(status->stage)));
    put(o, "baselines", baselines_json(run));
    put(o, "learned", run->learned ? json_incref(run->learned) : json_null());
    put(o, "asked", run->asked ? json_incref(run->asked) : json_null());
    put(o, "tested", run->tested ? json_incref(run->tested) : json_null());
    put(o, "test", run_test_json(&run->test));
    put(o, "resting", resting_now(runs, &run->id));
    put(o, "liars", liars_json(runs, &run->id));
    json_t *wrong_work = wrong_work_json(runs, status);
    put(o, "wrong_work", wrong_work ? wrong_work : json_null());
    put(o, "disputes", json_integer((json_int_t)status->disputes));
    put(o, "sparse", json_boolean(head && head->sparse));
    put(o, "speedup", speedup_json(runs, run, round));
    program_order_show(o, spec, head);
    return o;
}

static json_t *round_loss(struct runs *runs, const struct local_run *run, const struct run_status *status,
                          uint64_t round)
{
    double loss;
    if (round && status->val_round == round) return json_number(status->val_loss);
    const uint32_t every = run->spec.val_every;
    const bool due = every && (round == 0 ? run->spec.has_base : round % every == 0 || round >= status->rounds);
    return due && peer_run_loss(runs->protocol->peer, &run->id, round, &loss) ? json_number(loss) : json_null();
}

// Members without an update when the round closed, although they are alive and weren't resting.
static json_t *late_json(struct runs *runs, const struct local_run *run, uint64_t round, const struct cut *cut,
                         uint64_t rested)
{
    struct manifest before;
    uint64_t cut_height;
    const struct peer *peer = runs->protocol->peer;
    json_t *list = json_array();
    if (!round || !peer_run_manifest(peer, &run->id, round - 1, &before, &cut_height)) return list;
    for (uint32_t i = 0; i < before.member_count; i++) {
        const struct run_member *m = &before.members[i];
        const bool self = id_equal(&m->id, &runs->self->key.id);
        char name[64];
        if (runs_rested(run, rested, &m->id)) continue;
        if (cut->slots >> m->slot & 1 || (!self && gossip_state_of(peer_gossip(peer), &m->id) != GOSSIP_ALIVE))
            continue;
        json_array_append_new(list, json_string(self ? runs->self->own.name : member_name(peer, &m->id, name)));
    }
    return list;
}

// The steps of the round that `m` closes and of the next one, and the times that set the latter.
static void put_steps(json_t *o, const struct runs *runs, const struct local_run *run, const struct manifest *m)
{
    struct manifest opened;
    uint64_t height;
    const bool known = m->round && peer_run_manifest(runs->protocol->peer, &run->id, m->round - 1, &opened, &height);
    const bool goes_on = m->round < manifest_rounds(m, &run->spec);
    put(o, "steps", known ? json_integer(manifest_steps(&opened, &run->spec).count) : json_null());
    put(o, "next_steps", goes_on ? json_integer(manifest_steps(m, &run->spec).count) : json_null());
    put(o, "sparse", json_boolean(known && opened.sparse));
    put(o, "next_sparse", json_boolean(goes_on && m->sparse));
    put(o, "speedup", speedup_json(runs, run, m->round));
    put(o, "send_s", m->send_ms ? json_number(m->send_ms / 1e3) : json_null());
    put(o, "step_s", m->step_us ? json_number(m->step_us / 1e6) : json_null());
}

json_t *round_json(struct runs *runs, const struct local_run *run, const struct run_status *status, uint64_t round)
{
    struct manifest m;
    uint64_t cut_height = 0;
    struct cut cut;
    if (!peer_run_manifest(runs->protocol->peer, &run->id, round, &m, &cut_height)) return NULL;
    uint32_t contributed = commits_of(runs, run, cut_height, &cut);
    const struct run_note *note = runs_note(run, round), *before = round ? runs_note(run, round - 1) : NULL;
    struct core_hash hash = manifest_hash(&m);
    json_t *o = json_object();
    put(o, "run", json_hash(&run->id));
    put(o, "round", json_integer((json_int_t)round));
    put(o, "attempt", json_integer(m.attempt));
    put(o, "loss", manifest_has_loss(&m, &run->spec) ? json_number(m.loss) : json_null());
    if (run_is_program(&run->spec)) put(o, "program", json_pack("{s:I}", "step", (json_int_t)m.first_step));
    json_t *val_loss = round_loss(runs, run, status, round);
    put(o, "val_bits", bits_json(&run->spec, json_is_number(val_loss), json_number_value(val_loss)));
    put(o, "val_loss", val_loss);
    if (run_spec_pretrained(&run->spec)) put(o, "first_bits", first_bits_json(runs, run));
    put(o, "tokens", json_integer((json_int_t)m.tokens));
    double seconds = note && before ? (double)(note->closed_ms - before->closed_ms) / 1000.0 : 0;
    put(o, "tokens_per_s", seconds > 0 ? json_number((double)(note->tokens - before->tokens) / seconds) : json_null());
    put(o, "peers", json_integer(contributed));
    put_steps(o, runs, run, &m);
    const uint64_t rested = note ? note->rested : 0;
    put(o, "late", contributed ? late_json(runs, run, round, &cut, rested) : json_array());
    put(o, "missed", contributed ? missed_json(runs, run, round, cut.slots) : json_array());
    put(o, "resting", names_json(runs, run->resters, run->rester_count, rested));
    put(o, "bytes_sent", json_integer(note ? (json_int_t)note->sent_bytes : 0));
    put(o, "round_bytes",
        note && before ? json_integer((json_int_t)(note->sent_bytes - before->sent_bytes)) : json_null());
    put(o, "params_hash", json_hash(&m.params));
    put(o, "manifest", json_hash(&hash));
    put(o, "state", json_string(run_state_told(run, status)));
    put(o, "seconds", seconds > 0 ? json_number(seconds) : json_null());
    double pace = seconds_a_round(run);
    uint64_t left = status->rounds > round ? status->rounds - round : 0;
    // Earlier rounds may have had fewer steps.
    const double next_s = (m.send_ms + manifest_steps(&m, &run->spec).count * (m.step_us / 1e3)) / 1e3;
    if (next_s > pace) pace = next_s;
    put(o, "eta_s", pace > 0 || left == 0 ? json_number(pace * (double)left) : json_null());
    put(o, "rounds", json_integer((json_int_t)status->rounds));
    return o;
}
