#include "llm/node/train/train_order.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/defaults.h"
#include "runs/train/wire_limit.h"
#include "llm/hip/device.h"
#include "llm/model/files/blank.h"
#include "llm/node/train/train_public.h"
#include "node/compute/devices.h"
#include "llm/node/models/model_choice.h"
#include "node/control/control_server.h"
#include "node/control/names.h"
#include "llm/node/models/run_names.h"
#include "llm/node/models/held_out.h"
#include "llm/node/train/train_adapter.h"
#include "llm/node/models/models.h"
#include "node/protocol.h"
#include "llm/node/models/runs.h"
#include "node/home/self.h"
#include "node/parts.h"
#include "llm/node/models/model_kernels.h"
#include "llm/node/models/wrong_work.h"

enum { DAY_S = 86400 };
enum { RANK_TOLD = 8, CONTEXT_TOLD = 32 };  // suggested values if memory is short

#define SLOW_GFLOPS    10.0  // an old core, or one of several peers on a laptop
#define USUAL_GFLOPS   50.0  // assumed without a measurement
#define USUAL_SHARE    0.7   // part of a device's rate for matrix products that training reaches
#define BESIDE_STEPS_S 0.2   // time of a round beside its steps

// The base's root follows when it is stored.
static bool read_blank(struct session *s, const struct train_request *r, struct run_spec *spec)
{
    char why[CONFIG_WHY_SIZE] = "";
    struct writer blank = {0};
    const enum core_err err = blank_make(r->tokenizer, spec_model(spec), &blank, why);
    free(blank.data);
    if (err) {
        session_fail(s, err, "name another tokenizer in the model file", "the tokenizer can't be used: %s",
                     why[0] ? why : core_error_text(err));
        return false;
    }
    spec->has_base = model_spec_of(spec)->is_blank = true;
    return train_adapter_goes_on(s, r, spec);
}

static bool read_model(struct work_parts *p, struct session *s, const struct train_request *r, struct run_spec *spec,
                       char *why)
{
    const char *text = r->model_text, *name = r->model;
    if (text) {
        char tokenizer[CONFIG_LINE_SIZE];
        if (config_parse(text, strlen(text), spec_model(spec), tokenizer, why)) {
            session_fail(s, CORE_ERR_USAGE, "correct the model file", "%s", why);
            return false;
        }
        if (tokenizer[0]) return read_blank(s, r, spec);
    } else {
        const struct model_config *preset = config_preset(name ? name : "small");
        if (preset && preset->family != FAMILY_BYTES) preset = NULL;  // the command sends those with their tokenizer
        const struct model_entry *model = preset ? NULL : models_find(p->models, name);
        struct model_choice other;
        if (model) return train_adapter_read(s, r, model, spec);
        if (model_choice_of_others_named(p->runs, name, &other)) {
            struct model_entry theirs = {.root = other.base, .config = other.config};
            // the exact limit is in the model's file, which is read with the text
            theirs.config.context = TRAIN_CONTEXT_MOST;
            return train_adapter_read(s, r, &theirs, spec);
        }
        if (!preset) {
            session_fail(s, CORE_ERR_USAGE,
                         "give small, baby, 135m, 360m, 1b, a model file, or a model of `mycel model ls`",
                         "model '%s' not found", name);
            return false;
        }
        *spec_model(spec) = *preset;
    }
    if (config_check(spec_model(spec), why)) {
        session_fail(s, CORE_ERR_USAGE, "correct the model", "%s", why);
        return false;
    }
    return train_adapter_none(s, r);
}

// Memory for the trainer and the data beside it: parameters, momentum, two inner states, update and sums.
static uint64_t memory_of(const struct model_config *model, enum hip_profile profile)
{
    if (model_is_large(model)) return work_whole_memory(model, profile);
    return trainer_memory(model, profile) + 12 * tensors_elements(model) * sizeof(float);
}

// Suggests settings with which the same model would fit.
static void tell_what_fits(const struct run_spec *spec, uint64_t budget, char out[CONFIG_WHY_SIZE])
{
    struct model_config c = *spec_model(spec);
    const enum hip_profile profile = spec_profile(spec);
    snprintf(out, CONFIG_WHY_SIZE, "take a smaller model, or run the peers with more --memory");
    if (memory_of(&c, HIP_PROFILE_REPRO_INT8) <= budget) {
        (void)snprintf(out, CONFIG_WHY_SIZE, "--profile repro-int8 would fit, or run the peers with more --memory");
        return;
    }
    while (c.batch > 1 && memory_of(&c, profile) > budget) c.batch /= 2;
    const bool shorter = spec->has_base && memory_of(&c, profile) > budget;
    while (shorter && c.context > CONTEXT_TOLD && memory_of(&c, profile) > budget) c.context /= 2;
    if (memory_of(&c, profile) <= budget) {
        char context[32] = "";
        if (shorter) snprintf(context, sizeof context, " and a context of %u", c.context);
        snprintf(out, CONFIG_WHY_SIZE, "a batch of %u%s would fit, or run the peers with more --memory", c.batch,
                 context);
    } else if (run_spec_whole(spec) && run_spec_pretrained(spec)) {
        c.adapter = (struct adapter){.rank = RANK_TOLD, .alpha = RANK_TOLD, .targets = PROJECTIONS_ALL};
        if (memory_of(&c, profile) <= budget)
            snprintf(out, CONFIG_WHY_SIZE, "an adapter fits: leave --full out%s",
                     spec_model(spec)->batch > 1 ? ", and --batch" : "");
    }
}

static bool fits_memory(const struct work_parts *p, struct session *s, const struct run_spec *spec)
{
    char fits[CONFIG_WHY_SIZE];
    const uint64_t need = memory_of(spec_model(spec), spec_profile(spec));
    if (need <= p->devices->memory_bytes) return true;
    tell_what_fits(spec, p->devices->memory_bytes, fits);
    session_fail(s, CORE_ERR_NO_MEMORY, fits,
                 "the model needs %.0f MB of memory, %.0f MB more than this peer's budget of %.0f MB",
                 (double)need / 1e6, (double)(need - p->devices->memory_bytes) / 1e6,
                 (double)p->devices->memory_bytes / 1e6);
    return false;
}

static bool read_hyper(struct session *s, const struct train_request *r, bool brief, struct run_spec *spec)
{
    char why[CONFIG_WHY_SIZE] = "";
    struct hyper_parameters h = train_plan_hyper(r, spec, brief);
    h.inner_steps = train_count(r->inner_steps, h.inner_steps);
    h.warmup_steps = train_count(r->warmup_steps, h.warmup_steps);
    h.inner_rate = (float)train_number(r->inner_rate, (double)h.inner_rate);
    h.outer_rate = (float)train_number(r->outer_rate, (double)h.outer_rate);
    h.outer_momentum = (float)train_number(r->outer_momentum, (double)h.outer_momentum);
    const uint32_t bits = train_count(r->bits, h.bits);
    h.bits = bits < UINT8_MAX ? (uint8_t)bits : UINT8_MAX;
    if (hyper_check(&h, why)) {
        session_fail(s, CORE_ERR_USAGE, "correct the number", "%s", why);
        return false;
    }
    spec->hyper = h;
    return true;
}

// Acceptable duration of a round on the slowest machine suitable for training.
static double patience_s(const struct run_spec *spec)
{
    double gflop = compute_gflop(spec_model(spec), spec->hyper.inner_steps);
    // One member may have to measure the whole held-out text.
    if (spec->has_base) gflop += compute_gflop(spec_model(spec), TRAIN_BASE_VAL_WINDOWS) / spec_model(spec)->batch;
    const double seconds = gflop / SLOW_GFLOPS;
    return seconds < RUN_DEADLINE_MS / 1000.0 ? RUN_DEADLINE_MS / 1000.0 : seconds < DAY_S ? ceil(seconds) : DAY_S;
}

// Expected duration of a round on this peer, by the rates of its devices.
static double round_s(const struct devices *all, const struct run_spec *spec)
{
    double gflops = 0;
    for (uint32_t i = 0; i < all->count; i++)
        if (all->device[i].rates.gflops > gflops) gflops = all->device[i].rates.gflops;
    const double steps_s =
        compute_gflop(spec_model(spec), spec->hyper.inner_steps) / (gflops > 0 ? gflops : USUAL_GFLOPS);
    return steps_s / USUAL_SHARE + BESIDE_STEPS_S;
}

double train_order_step_s(const struct devices *devices, const struct run_spec *spec)
{
    return (round_s(devices, spec) - BESIDE_STEPS_S) / spec->hyper.inner_steps;
}

static double rounds_in(const struct devices *all, const struct run_spec *spec, double seconds)
{
    const double rounds = floor(seconds / round_s(all, spec));
    return rounds < 1 ? 1 : rounds < 1e6 ? rounds : 1e6;
}

double train_order_expected_s(const struct devices *devices, const struct run_spec *spec)
{
    if (run_is_program(spec)) return 0;
    const double each = (double)spec->member_count * spec_model(spec)->batch * spec->hyper.inner_steps;
    const double rounds =
        spec->epochs.windows ? (double)spec->epochs.count * spec->epochs.windows / each : spec->rounds;
    return spec->time_ms ? (double)spec->time_ms / 1000 : rounds * round_s(devices, spec);
}

static bool read_epochs(struct session *s, const struct train_request *r, struct run_spec *spec)
{
    if (!train_given(r->epochs)) return true;
    if (train_given(r->rounds) || train_given(r->for_s)) {
        session_fail(s, CORE_ERR_USAGE, "give one of them", "--epochs, --rounds and --for are mutually exclusive");
        return false;
    }
    if (r->epochs < 1 || r->epochs > RUN_EPOCHS_MAX || r->epochs != floor(r->epochs)) {
        session_fail(s, CORE_ERR_USAGE, "give 1 to 1000", "the number of epochs is out of range");
        return false;
    }
    spec->epochs.count = (uint32_t)r->epochs;
    return true;
}

static bool read_length(struct work_parts *p, struct session *s, const struct train_request *r, struct run_spec *spec)
{
    const double time_s = train_number(r->for_s, 0);
    if (r->for_s < 1 || time_s > 365 * DAY_S) {
        session_fail(s, CORE_ERR_USAGE, "1s to 365d", "the time to train is out of range");
        return false;
    }
    spec->time_ms = (uint64_t)(time_s * 1000);
    double rounds = time_s > 0
                        ? rounds_in(p->devices, spec, time_s)
                        : train_number(r->rounds, run_spec_pretrained(spec) ? DEFAULT_TUNING_ROUNDS : DEFAULT_ROUNDS),
           deadline_s = train_number(r->deadline_s, patience_s(spec));
    if (rounds < 1 || rounds > 1e6 || deadline_s < 0 || deadline_s > 86400) {
        session_fail(s, CORE_ERR_USAGE, "give 1 to 1000000 rounds, and a deadline of 0 to 86400 s",
                     "rounds or deadline are out of range");
        return false;
    }
    const double weight = train_number(r->weight, DEFAULT_RUN_WEIGHT);
    if (weight < 1 || weight > RUN_WEIGHT_MAX || weight != floor(weight)) {
        session_fail(s, CORE_ERR_USAGE, "1 to 16", "the weight is out of range");
        return false;
    }
    spec->weight = (uint32_t)weight;
    spec->rounds = (uint32_t)rounds;
    spec->deadline_ms = (uint32_t)(deadline_s * 1000);
    return true;
}

// ---- continuing another run ----

// The requested round, or the latest one whose parameters this peer has; if it has none, the last one, whose parameters
// run_inputs.h then fetches. False: no such round is known.
static bool find_round(struct work_parts *p, const struct local_run *run, const struct run_status *status, double asked,
                       struct manifest *m)
{
    const uint64_t head = status->head->round, first = asked >= 0 ? (uint64_t)asked : head;
    uint64_t cut;
    for (uint64_t round = first;; round--) {
        char name[RUN_FILE_NAME];
        const bool decided = round <= head && peer_run_manifest(p->protocol->peer, &run->id, round, m, &cut);
        if (decided && (asked >= 0 || runs_snapshot_file(p->runs, &run->id, round, &m->params, name))) return true;
        if (asked >= 0) return false;
        if (round == 0 || round + RUN_RETAIN_ROUNDS < head) break;
    }
    return peer_run_manifest(p->protocol->peer, &run->id, head, m, &cut);
}

// `spec` has its `from`, `from_round` and `params`.
static bool inherit(struct session *s, const struct train_request *r, const struct run_spec *parent,
                    struct run_spec *spec)
{
    spec->continues = true;
    *model_spec_of(spec) = *model_spec_of(parent);
    spec->dataset = parent->dataset;
    spec->has_base = parent->has_base;
    spec->base = parent->base;
    spec->held_out = parent->held_out;
    spec->claims = parent->claims;
    spec->searched = parent->searched;
    spec->documents = parent->documents;
    memcpy(spec->own_text, parent->own_text, sizeof spec->own_text);
    return train_adapter_goes_on(s, r, spec);
}

static bool read_from(struct work_parts *p, struct session *s, const struct train_request *r, struct run_spec *spec)
{
    struct core_hash id;
    struct local_run *run;
    struct run_status status;
    struct manifest m;
    if (r->model || r->model_text) {
        session_fail(s, CORE_ERR_USAGE, "leave --model out", "a run that continues another one has the same model");
        return false;
    }
    if (charter_is_public(&p->self->charter)) {
        const struct run_spec *parent = train_public_parent(p, s, r, spec);
        return parent && inherit(s, r, parent, spec);
    }
    if (!run_named(p->runs, s, r->from, &id) || !run_read(p->runs, s, &id, &run, &status) || !run_has_model(s, run))
        return false;
    const double asked = train_number(r->from_round, -1);
    if (!status.head || !find_round(p, run, &status, asked, &m)) {
        if (asked >= 0)
            session_fail(s, CORE_ERR_NOT_FOUND, "leave the round out for the newest", "that run has no round %.0f yet",
                         asked);
        else
            session_fail(s, CORE_ERR_NOT_FOUND, "wait until this peer has caught up (`mycel runs`)",
                         "no round of that run is known here");
        return false;
    }
    if (!wrong_work_check(p->runs, s, run, m.round, "--allow-wrong-work")) return false;
    spec->from = id;
    spec->from_round = m.round;
    spec->params = m.params;
    return inherit(s, r, &run->spec, spec);
}

// ---- reading the order ----

bool train_order_claims(struct session *s, const struct train_request *r, struct run_claims *claims)
{
    const struct {
        const char *field, *text;
        char *to;
    } said[] = {{"source", r->source, claims->source},
                {"licence", r->licence, claims->licence},
                {"bringer", r->brought_by, claims->brought_by}};
    *claims = (struct run_claims){0};
    for (size_t i = 0; i < sizeof said / sizeof *said; i++) {
        const char *text = said[i].text;
        if (text && !run_claim_valid(text)) {
            session_fail(s, CORE_ERR_USAGE, "give a line of text, at most 255 bytes", "invalid %s of the data",
                         said[i].field);
            return false;
        }
        if (text) snprintf(said[i].to, RUN_CLAIM_SIZE, "%s", text);
    }
    return true;
}

static bool members_can_send(const struct work_parts *p, struct session *s, const struct train_request *r,
                             struct run_spec *spec)
{
    char why[CONFIG_WHY_SIZE];
    spec->fault_model = p->self->charter.fault_model == FAULT_BYZANTINE ? LEDGER_BYZANTINE : LEDGER_TRUSTED;
    // The plan isn't made yet. Rounds that may follow the line count with their packed sums; the start checks again.
    const uint32_t planned = spec->steps_most;
    const uint8_t bits = spec->hyper.bits;
    spec->hyper.bits = train_count(r->bits, 8) == 4 ? 4 : 8;
    spec->steps_most = !r->seed_given && !train_given(r->rounds) && !train_given(r->inner_steps);
    enum core_err err = train_order_members(p, spec, why);
    spec->steps_most = planned;
    spec->hyper.bits = bits;
    if (err) session_fail(s, err, TRAIN_ORDER_LESS, "the run cannot start: %s", why);
    return !err;
}

static bool read_profile(struct session *s, const struct train_request *r, struct run_spec *spec)
{
    enum hip_profile profile = train_plan_profile(r, spec);
    if (r->profile && (!hip_profile_named(r->profile, &profile) || !hip_profile_trains(profile))) {
        session_fail(s, CORE_ERR_USAGE, "give repro-int8, repro-fp32, lesson-q8 or fast-bf16", "unknown profile '%s'",
                     r->profile);
        return false;
    }
    spec->kernel_spec = hip_spec_hash(profile);
    if (!r->optimizer || strcmp(r->optimizer, "adamw") == 0 || train_plan_has_muon(r, spec)) return true;
    if (strcmp(r->optimizer, "muon") != 0)
        session_fail(s, CORE_ERR_USAGE, "give muon or adamw", "unknown optimizer");
    else if (run_spec_pretrained(spec))
        session_fail(s, CORE_ERR_USAGE, "leave --optimizer out", "Muon trains only new models");
    else
        session_fail(s, CORE_ERR_USAGE, "give --profile repro-int8, or --optimizer adamw",
                     "Muon needs the profile repro-int8, and %s chooses another", r->profile ? "--profile" : "--seed");
    return false;
}

bool train_order_read(struct work_parts *p, struct session *s, const struct train_request *r, bool brief,
                      struct run_spec *spec)
{
    char why[CONFIG_WHY_SIZE] = "";
    const char *name = r->name;
    if (name && !run_name_valid(name)) {
        session_fail(s, CORE_ERR_USAGE, "give a line of text, at most 63 bytes", "invalid run name");
        return false;
    }
    if (name) snprintf(spec->name, sizeof spec->name, "%s", name);
    struct run_claims claims;
    if (!train_order_claims(s, r, &claims)) return false;
    const bool good = r->from ? read_from(p, s, r, spec) : read_model(p, s, r, spec, why);
    if (!good || !read_profile(s, r, spec)) return false;
    if (!members_can_send(p, s, r, spec) || !fits_memory(p, s, spec)) return false;
    if (!read_hyper(s, r, brief, spec) || !read_epochs(s, r, spec) || !read_length(p, s, r, spec)) return false;
    if (run_claims_any(&claims)) spec->claims = claims;
    if (r->seed_wrong) {
        session_fail(s, CORE_ERR_USAGE, "give a whole number below 2^63", "invalid seed");
        return false;
    }
    // Rounds count from 0 again, so the same seed would draw the parent's windows again.
    struct reader parent = reader_over(spec->from.bytes, sizeof spec->from.bytes);
    spec->seed = r->seed_given || run_spec_pretrained(spec) ? r->seed : r->seed ^ read_u64(&parent) >> 1;
    return true;
}

// ---- participants ----

// Sums needn't travel if this peer trains alone, as it does among members that lack the memory. Their budgets aren't
// known, so such a run begins with this peer, admits only as many as fit, and says so in its plan.
static enum core_err check_wire_limit(const struct work_parts *p, struct run_spec *spec, char *why)
{
    const uint64_t most = wire_limit_elements(spec, spec->member_count);
    if (spec->elements <= most) return CORE_ERR_OK;
    if (!run_is_program(spec) && memory_of(spec_model(spec), spec_profile(spec)) <= p->devices->memory_bytes) {
        spec->member_count = 1;
        return CORE_ERR_OK;
    }
    snprintf(why, CONFIG_WHY_SIZE, "it trains %.0f million parameters, and %u peers can exchange at most %.0f million",
             ceil((double)spec->elements / 1e6), spec->member_count, floor((double)most / 1e6));
    return CORE_ERR_TOO_LARGE;
}

// Ephemeral members begin without a vote if a lasting one is there, since they could otherwise refuse to hand it over.
static void silence_ephemeral(const struct peer *peer, struct run_spec *spec)
{
    bool one_lasts = false;
    for (uint32_t i = 0; i < spec->member_count; i++)
        one_lasts |= !gossip_is_ephemeral(peer_gossip(peer), &spec->members[i].id);
    for (uint32_t i = 1; i < spec->member_count; i++)  // the first is the run's maker
        spec->members[i].silent = one_lasts && gossip_is_ephemeral(peer_gossip(peer), &spec->members[i].id);
}

enum core_err train_order_members(const struct work_parts *p, struct run_spec *spec, char *why)
{
    const struct peer *peer = p->protocol->peer;
    spec->member_count = peer_electorate(peer, spec->members);
    peer_electorate_ways(peer, spec->members, spec->member_count);
    // Programs enter one by one, as long as the limits leave a place.
    if (run_is_program(spec) && spec->member_count > 2) spec->member_count = 2;
    if (spec->yields && spec->judged_by_voters) silence_ephemeral(peer, spec);
    spec->elements = tensors_elements(spec_model(spec));
    if (charter_is_public(&p->self->charter)) {  // guests train, and its updates are objects
        spec->member_count = 1;
        return CORE_ERR_OK;
    }
    if (spec->fault_model != LEDGER_BYZANTINE) return check_wire_limit(p, spec, why);
    // The updates of two rounds fit into half of the memory.
    const uint64_t held = p->devices->memory_bytes / 8, most = held < RUN_ROUND_BYTES ? held : RUN_ROUND_BYTES,
                   sent = run_spec_sent(spec, spec->member_count);
    if (sent <= most) return CORE_ERR_OK;
    snprintf(
        why, CONFIG_WHY_SIZE,
        "in this mesh, members may lie, so each of the %u would send %.0f MB to the others in a round, and receive "
        "as much; the limit is %.0f MB",
        spec->member_count, (double)sent / 1e6, (double)most / 1e6);
    return CORE_ERR_TOO_LARGE;
}

bool train_order_plan(struct session *s, const struct train_request *r, bool has_file, struct run_spec *spec,
                      struct train_plan *plan)
{
    const enum core_err err = train_plan_make(plan, r, has_file, spec);
    if (!err) return true;
    session_fail(s, err, plan->remedy, "the run cannot start: %s", plan->why);
    return false;
}
