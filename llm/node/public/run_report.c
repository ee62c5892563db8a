#include "llm/node/public/run_report.h"

#include <math.h>
#include <stdlib.h>
#include <sys/param.h>

#include "core/json_values.h"
#include "llm/jobs/train/model_spec.h"
#include "llm/model/tensors.h"
#include "llm/node/public/steward_part.h"
#include "llm/record/public_plan.h"
#include "node/clock.h"
#include "node/control/names.h"
#include "node/home/self.h"
#include "node/overview/curves.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "runs/train/public/steward.h"

enum { HISTORY_MAX = 1000, PACE_ROUNDS = 5, LOSS_ROUNDS = 64, TOP_GUESTS = 10 };

struct public_view public_view_of(const struct public_runs *all, const struct job *job)
{
    const struct steward_status status = steward_status(job);
    return (struct public_view){all, job->run, status.spec, status.head, steward_history(job), job};
}

static void put(json_t *o, const char *key, json_t *value)
{
    json_object_set_new(o, key, value);
}

static json_t *count_json(uint64_t count)
{
    return json_integer((json_int_t)(count & INT64_MAX));
}

static json_t *loss_json(double loss)
{
    return loss > 0 ? json_number(loss) : json_null();
}

static bool manifest_at(const struct public_view *v, uint64_t round, struct public_manifest *out)
{
    return v->head && round <= v->head->round && v->history.manifest_at(v->history.context, round, out);
}

// ---- rounds ----

// A walk from the latest closed round to earlier ones. The manifest that closes round `number` has that round.
struct round_walk {
    struct public_manifest closing;
    uint64_t number, first_void;
    bool is_void;
};

static struct round_walk walk_from(const struct public_view *v)
{
    return (struct round_walk){.number = v->head ? v->head->round + 1 : 0, .first_void = UINT64_MAX};
}

static bool walk_on(const struct public_view *v, struct round_walk *w)
{
    if (w->number < 2 || !manifest_at(v, --w->number, &w->closing)) return false;
    if (w->closing.back_round != PUBLIC_NO_ROUND) w->first_void = MIN(w->first_void, w->closing.back_round + 1);
    w->is_void = w->number >= w->first_void;
    return true;
}

static json_t *round_json(const struct public_manifest *m, bool is_void)
{
    return json_pack("{s:o, s:i, s:o, s:o, s:i, s:i, s:i, s:b, s:o, s:o}", "round", count_json(m->round), "steps",
                     (int)m->model.trained, "loss", loss_json(public_manifest_loss(m)), "val_loss",
                     loss_json(m->held_out_loss), "counted", __builtin_popcountll(m->counted), "disputed",
                     __builtin_popcountll(m->disputed), "delivered", (int)m->delivered, "void", is_void, "closed",
                     json_time(m->time_ms / 1000), "params_hash", json_hash(&m->model.params));
}

json_t *public_round_details_json(const struct public_view *v, uint64_t number)
{
    struct public_manifest opening, m;
    if (!number || !manifest_at(v, number - 1, &opening) || !manifest_at(v, number, &m)) return NULL;
    json_t *o = round_json(&m, public_round_is_void(&v->history, number - 1, v->head->round)), *units = json_array();
    for (uint32_t u = 0; u < opening.units; u++) {
        const bool is_counted = m.counted >> u & 1;
        const char *state = m.disputed >> u & 1 ? "disputed" : "missing";
        if (is_counted) state = "counted";
        json_array_append_new(units, json_pack("{s:i, s:s, s:o, s:o}", "unit", (int)u, "state", state, "loss",
                                               loss_json(m.results[u].loss), "update_root",
                                               is_counted ? json_hash(&m.results[u].update) : json_null()));
    }
    put(o, "id", json_hash(&v->run));
    put(o, "public", json_pack("{s:o}", "units", units));
    return o;
}

static void add_history(const struct public_view *v, json_t *run)
{
    json_t *history = json_array(), *gone_back = json_array();
    for (struct round_walk w = walk_from(v); json_array_size(history) < HISTORY_MAX && walk_on(v, &w);) {
        json_array_insert_new(history, 0, round_json(&w.closing, w.is_void));
        if (w.closing.back_round == PUBLIC_NO_ROUND) continue;
        json_array_insert_new(
            gone_back, 0,
            json_pack("{s:o, s:o}", "first", count_json(w.closing.back_round + 1), "last", count_json(w.number)));
    }
    put(run, "history", history);
    put(json_object_get(run, "public"), "gone_back", gone_back);
}

json_t *public_run_curves_json(const struct public_view *v)
{
    struct curves curves = {0};
    struct round_walk w = walk_from(v);
    for (uint32_t i = 0; i < HISTORY_MAX && walk_on(v, &w); i++) {
        const struct public_manifest *m = &w.closing;
        if (w.is_void || !m->counted) continue;
        curves_add(&curves, "loss", m->model.trained, public_manifest_loss(m));
        if (m->held_out_loss > 0) curves_add(&curves, "held-out loss", m->model.trained, m->held_out_loss);
    }
    return curves_json(&curves);
}

static void add_losses(const struct public_view *v, json_t *run)
{
    double loss = 0, val_loss = 0;
    struct round_walk w = walk_from(v);
    for (uint32_t i = 0; i < LOSS_ROUNDS && val_loss == 0 && walk_on(v, &w); i++) {
        if (w.is_void) continue;
        if (loss == 0) loss = public_manifest_loss(&w.closing);
        val_loss = w.closing.held_out_loss;
    }
    put(run, "loss", loss_json(loss));
    put(run, "val_loss", loss_json(val_loss));
    put(run, "val_round", val_loss > 0 ? count_json(w.number) : json_null());
}

// By the stewards' clocks in the latest manifests. Round 0 is left out, since its time is the description's.
static void add_pace(const struct public_view *v, json_t *run)
{
    const struct public_manifest *head = v->head;
    const uint32_t steps = head ? head->model.trained : 0;
    const uint32_t total = MAX(public_rounds(v->spec, head), steps);  // a vote may have set fewer
    const bool trains = !head || head->stage == PUBLIC_TRAINING;
    const uint64_t round = head ? head->round : 0, since = round > PACE_ROUNDS ? round - PACE_ROUNDS : 1;
    double round_s = NAN, left_s = NAN, tokens_per_s = 0;
    struct public_manifest m;
    if (trains && since < round && manifest_at(v, since, &m) && head->time_ms > m.time_ms) {
        const double seconds = (double)(head->time_ms - m.time_ms) / 1000;
        round_s = seconds / (double)(round - since);
        if (steps > m.model.trained) left_s = seconds * (total - steps) / (steps - m.model.trained);
        if (head->model.units > m.model.units)
            tokens_per_s = (double)((head->model.units - m.model.units) * public_unit_tokens(v->spec)) / seconds;
    }
    put(run, "round", count_json(round));
    put(run, "rounds", count_json(trains ? round + total - steps : round));
    put(run, "progress",
        json_pack("{s:i, s:i, s:f, s:o}", "steps", (int)steps, "total", (int)total, "share",
                  total ? (double)steps / total : 1.0, "left_s", json_number(left_s)));
    put(run, "tokens", count_json(head ? head->model.units * public_unit_tokens(v->spec) : 0));
    put(run, "tokens_per_s", json_number(tokens_per_s));
    put(json_object_get(run, "public"), "round_s", json_number(round_s));
}

// ---- guests ----

static int by_credit(const void *a, const void *b)
{
    const struct public_guest *x = *(const struct public_guest *const *)a, *y = *(const struct public_guest *const *)b;
    if (x->credit != y->credit) return x->credit < y->credit ? 1 : -1;
    return (x > y) - (x < y);
}

json_t *public_guests_json(const struct public_state *state, uint32_t most)
{
    json_t *list = json_array();
    const struct public_guest **sorted = state ? calloc(state->guest_count + 1, sizeof(void *)) : NULL;
    if (!sorted) return list;
    for (uint32_t i = 0; i < state->guest_count; i++) sorted[i] = &state->guests[i];
    qsort(sorted, state->guest_count, sizeof(void *), by_credit);
    for (uint32_t i = 0; i < MIN(most, state->guest_count); i++) {
        const struct public_guest *g = sorted[i];
        json_array_append_new(list, json_pack("{s:o, s:s, s:s, s:s?, s:o}", "id", json_id(&g->id), "name", g->name,
                                              "standing", public_standing_name(g->standing), "outcome",
                                              public_outcome_name(g->outcome), "credit", count_json(g->credit)));
    }
    free(sorted);
    return list;
}

static json_t *guest_counts_json(const struct public_view *v)
{
    json_t *o = json_pack("{s:i, s:i}", "counted", v->head ? (int)v->head->guests : 0, "delivered",
                          v->head ? (int)v->head->delivered : 0);
    if (!v->job) return o;
    const struct steward_status status = steward_status(v->job);
    int excluded = 0;
    for (uint32_t i = 0; status.state && i < status.state->guest_count; i++)
        excluded += status.state->guests[i].standing == PUBLIC_EXCLUDED;
    json_object_update_new(o, json_pack("{s:i, s:i, s:i}", "excluded", excluded, "linked", (int)status.linked, "sealed",
                                        (int)status.sealed));
    return o;
}

static json_t *summary_json(const json_t *guests, uint32_t units)
{
    const int counted = (int)json_integer_value(json_object_get(guests, "counted"));
    char more[96] = "";
    if (json_object_get(guests, "linked"))
        snprintf(more, sizeof more, ", %d excluded, %d linked to this steward",
                 (int)json_integer_value(json_object_get(guests, "excluded")),
                 (int)json_integer_value(json_object_get(guests, "linked")));
    if (!units) return json_sprintf("%d counted guest%s%s", counted, counted == 1 ? "" : "s", more);
    return json_sprintf("%u unit%s; %d counted guest%s%s", units, units == 1 ? "" : "s", counted,
                        counted == 1 ? "" : "s", more);
}

// ---- state ----

static const char *stage_text(const struct public_view *v)
{
    static const char *const waits[] = {[STEWARD_WAITS_FOR_VOTE] = "waiting for its turn",
                                        [STEWARD_WAITS_FOR_INPUTS] = "fetching its data",
                                        [STEWARD_CATCHES_UP] = "catching up",
                                        [STEWARD_WAITS_FOR_SEALS] = "waiting for the guests' seals",
                                        [STEWARD_WAITS_FOR_OPENINGS] = "waiting for the guests' openings",
                                        [STEWARD_WAITS_FOR_UPDATES] = "fetching the updates",
                                        [STEWARD_WAITS_FOR_OWN_UNIT] = "training the stewards' unit",
                                        [STEWARD_SUMS] = "summing",
                                        [STEWARD_COMPUTES_AGAIN] = "computing a unit again on the processor",
                                        [STEWARD_WAITS_FOR_STEWARDS] = "waiting for the other stewards",
                                        [STEWARD_IS_IDLE] = "finished"};
    if (v->job) return waits[steward_status(v->job).wait];
    return v->head ? public_stage_name(v->head->stage) : "starting";
}

static json_t *wait_json(const struct public_view *v, bool is_own, const char *cause, const char *remedy)
{
    return json_pack("{s:s, s:b, s:o, s:s}", "peer", is_own ? v->all->parts->self->own.name : "", "self", is_own,
                     "cause", json_path(cause), "remedy", remedy);
}

// Only what keeps the run from going on: the waits of every round are its stage.
static json_t *waiting_json(const struct public_view *v)
{
    char cause[PUBLIC_WHY_SIZE + 64];
    if (!v->job) return json_null();
    const struct steward_status status = steward_status(v->job);
    if (v->all->parts->rt->disk.full) return wait_json(v, true, "can't write to its disk", "free some space");
    if (status.err) {
        snprintf(cause, sizeof cause, "can't do its work: %s",
                 status.why && status.why[0] ? status.why : core_error_text(status.err));
        return wait_json(v, true, cause, "it keeps trying");
    }
    if (status.wait == STEWARD_IS_IDLE) return json_null();
    if (self_is_replaced(v->all->parts->self))
        return wait_json(v, true, "was replaced by the stewards' vote", "the run goes on at the others");
    if (steward_part_is_stranded(v->all, v->job))
        return wait_json(v, false, "too many of its stewards were replaced",
                         "`mycel runs rm RUN` removes it; propose it again");
    if (v->job->stuck)
        return wait_json(v, false, "too few stewards are online to decide", "`mycel peers` shows who is away");
    if (status.wait != STEWARD_WAITS_FOR_VOTE) return json_null();
    return wait_json(v, false, "an earlier public run goes first, or its adoption hasn't arrived here",
                     "`mycel council ls` shows the votes");
}

static const char *state_text(const struct public_view *v, bool waits)
{
    if (v->head && v->head->stage == PUBLIC_FINISHED) return v->head->ending == PUBLIC_COMPLETE ? "done" : "cancelled";
    if (v->job && steward_part_is_stranded(v->all, v->job)) return "void";
    return waits || !v->head ? "waiting" : "running";
}

static json_t *failure_json(const struct public_view *v)
{
    if (!v->head || v->head->ending != PUBLIC_DIVERGED) return json_null();
    return json_pack("{s:s, s:s, s:s}", "error", core_error_name(CORE_ERR_NON_FINITE), "cause",
                     "the loss isn't finite any more", "remedy", "propose a run with a lower learning rate");
}

static json_t *wrong_work_json(const struct public_view *v)
{
    char id[9];
    if (!v->head) return json_null();
    if (v->head->wrong_round == PUBLIC_NO_ROUND) return public_unchecked_json(v->head);
    const unsigned long long number = v->head->wrong_round + 1;
    hex_encode(id, v->run.bytes, 4);
    return json_pack(
        "{s:o, s:o, s:o, s:s, s:o, s:o, s:o}", "first_round", count_json(number), "run", json_hash(&v->run), "round",
        count_json(number), "cause", "wrong", "clean_round", count_json(number - 1), "message",
        json_sprintf("run %s holds wrong work from round %llu on: the stewards' replay differs from a summed unit", id,
                     number),
        "remedy", json_sprintf("the stewards can vote to go back: 'mycel council propose back %s %llu'", id, number));
}

// The guests that delivered in the last round bound the honest ones, too.
static json_t *public_json(const struct public_view *v)
{
    const struct public_manifest *head = v->head;
    const uint32_t honest = head ? head->honest : v->spec->honest, units = head ? head->units : 0;
    const uint32_t ready = head && head->rules ? head->ready : MIN(honest, head ? head->delivered : 0);
    const double chance = units && !head->is_vouched_only ? public_wrong_chance(units, ready) : 0;
    json_t *guests = guest_counts_json(v);
    put(guests, "ready", count_json(ready));
    put(guests, "vouched", count_json(head ? head->vouched : 0));
    return json_pack("{s:b, s:b, s:s?, s:s?, s:i, s:i, s:o, s:b, s:i, s:o, s:o}", "vouched_only",
                     head && head->is_vouched_only, "warms_up", head && head->warm_up, "stage",
                     head ? public_stage_name(head->stage) : NULL, "ending",
                     head && head->stage != PUBLIC_TRAINING ? public_ending_name(head->ending) : NULL, "honest",
                     (int)honest, "units", (int)units, "wrong_chance", json_number(MIN(chance, 1)), "places_full",
                     head && head->guests >= PUBLIC_PLACES, "cases", head ? (int)head->cases : 0, "summary",
                     summary_json(guests, units), "guests", guests);
}

json_t *public_run_row_json(const struct public_view *v)
{
    const struct run_spec *t = &v->spec->training;
    const uint64_t now_ms = node_wall_ms();
    char name[64];
    json_t *waiting = waiting_json(v);
    json_t *o = json_pack("{s:o, s:s?, s:s, s:s, s:o, s:o, s:o, s:o}", "id", json_hash(&v->run), "name",
                          t->name[0] ? t->name : NULL, "state", state_text(v, json_is_object(waiting)), "stage",
                          stage_text(v), "waiting", waiting, "failure", failure_json(v), "wrong_work",
                          wrong_work_json(v), "public", public_json(v));
    add_pace(v, o);
    add_losses(v, o);
    put(o, "peers", count_json(v->head ? v->head->delivered : 0));
    put(o, "resting", json_array());
    put(o, "params_hash", json_hash(v->head ? &v->head->model.params : &t->params));
    put(o, "model", json_path(spec_model(t)->name));
    put(o, "base", t->has_base ? json_hash(&t->base) : json_null());
    put(o, "parameters", count_json(tensors_parameters(spec_model(t))));
    put(o, "data", json_hash(&t->dataset));
    put(o, "creator", json_string(member_name(v->all->parts->protocol->peer, &t->creator, name)));
    put(o, "created", json_time(t->created_ms / 1000));
    put(o, "age_s", count_json(now_ms > t->created_ms ? (now_ms - t->created_ms) / 1000 : 0));
    return o;
}

static json_t *difference_json(const struct public_view *v, size_t steward)
{
    const struct steward_difference *d = v->job && v->head ? &steward_status(v->job).differences[steward] : NULL;
    return d && d->round ? json_pack("{s:o, s:i}", "round", count_json(d->round), "unit", (int)d->unit) : json_null();
}

static json_t *stewards_json(const struct public_view *v)
{
    const struct work_parts *p = v->all->parts;
    const struct public_stewards *stewards = v->head ? &v->head->stewards : &v->spec->stewards;
    json_t *list = json_array();
    for (const struct core_id *id = stewards->ids; id < stewards->ids + stewards->count; id++) {
        char name[64];
        const char *state = id_equal(id, &p->self->key.id)
                                ? "alive"
                                : gossip_state_name(gossip_state_of(peer_gossip(p->protocol->peer), id));
        json_array_append_new(list, json_pack("{s:s, s:o, s:s?, s:o}", "peer", member_name(p->protocol->peer, id, name),
                                              "id", json_id(id), "state", v->job ? state : NULL, "differs",
                                              difference_json(v, (size_t)(id - stewards->ids))));
    }
    return list;
}

json_t *public_run_details_json(const struct public_view *v)
{
    json_t *o = public_run_row_json(v), *public = json_object_get(o, "public");
    const struct public_run *run = public_runs_find(v->all, &v->run);
    put(public, "plan", public_plan_json(v->spec, v->head, v->head ? v->head->vouched : 0));
    put(public, "stewards", stewards_json(v));
    add_history(v, o);
    if (!v->job) return o;
    const struct steward_status status = steward_status(v->job);
    const uint64_t now_ms = v->all->parts->rt->now_ms, held = run ? run->archive.held : 0;
    put(public, "top_guests", public_guests_json(status.state, TOP_GUESTS));
    put(public, "wait_s",
        status.until_ms > now_ms ? json_number((double)(status.until_ms - now_ms) / 1000) : json_null());
    put(public, "replays", json_boolean(status.is_replaying));
    put(public, "archived_round", count_json(held ? public_round_of(held) : 0));
    return o;
}
