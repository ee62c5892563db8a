#include "llm/node/public/guest_report.h"

#include <stdio.h>
#include <string.h>

#include "core/json_values.h"
#include "llm/jobs/train/model_spec.h"
#include "llm/model/tensors.h"
#include "llm/node/models/model_kernels.h"
#include "llm/node/public/task.h"
#include "llm/record/public_plan.h"
#include "llm/record/public_step.h"
#include "node/doctor/checks.h"
#include "node/home/self.h"
#include "node/runtime.h"

enum { SENTENCE_SIZE = 512, AMOUNT_SIZE = 24, PROGRESS_MS = 30000, MISSED_TOLD = 2 };

// What a guest reports. A writer leaves "" if there is nothing to say.
typedef void sentence_writer(const struct guest_part *g, const struct guest_status *s, char out[SENTENCE_SIZE]);

static const char *amount(char out[AMOUNT_SIZE], uint64_t value, const char *unit)
{
    static const char *const prefixes[] = {"", "k", "M", "G", "T"};
    double scaled = (double)value;
    uint32_t power = 0;
    for (; scaled >= 999.5 && power < 4; power++) scaled /= 1000;
    snprintf(out, AMOUNT_SIZE, "%.3g%s%s%s", scaled, unit[0] ? " " : "", prefixes[power], unit);
    return out;
}

static const struct public_run *run_of(const struct guest_part *g, const struct guest_status *s)
{
    return s->spec ? public_runs_find(g->runs, &s->run) : NULL;
}

// ---- the plan ----

static void write_computes(const struct guest_part *g, const struct guest_status *s, char out[SENTENCE_SIZE])
{
    (void)g;
    char id[9], a[AMOUNT_SIZE], b[AMOUNT_SIZE];
    if (!s->spec) return;
    const struct run_spec *t = &s->spec->training;
    hex_encode(id, s->run.bytes, 4);
    snprintf(out, SENTENCE_SIZE,
             "for run %s%s%s, one unit a round: %u training steps on %s tokens of the model %s, which has %s trained "
             "parameters",
             id, t->name[0] ? " " : "", t->name, t->hyper.inner_steps, amount(a, public_unit_tokens(s->spec), ""),
             spec_model(t)->name, amount(b, tensors_parameters(spec_model(t)), ""));
}

// The data's size is known only from its index.
static void write_downloads(const struct guest_part *g, const struct guest_status *s, char out[SENTENCE_SIZE])
{
    char a[AMOUNT_SIZE], b[AMOUNT_SIZE], c[AMOUNT_SIZE];
    const struct public_run *run = run_of(g, s);
    if (!run || !run->input_bytes) return;
    const struct run_spec *t = &s->spec->training;
    const uint64_t first_shards = (uint64_t)(spec_shards(t)->width + !!spec_shards(t)->count) * DATA_SHARD_BYTES;
    snprintf(out, SENTENCE_SIZE, "%s once, and then %s a round; it sends up to %s a round",
             amount(a, run->input_bytes + first_shards + public_model_bytes(t), "B"),
             amount(b, public_step_size(t) + data_shards_round_bytes(spec_shards(t)), "B"),
             amount(c, g->stewards.count * tensors_parameters(spec_model(t)), "B"));
}

static void write_needs(const struct guest_part *g, const struct guest_status *s, char out[SENTENCE_SIZE])
{
    char a[AMOUNT_SIZE], b[AMOUNT_SIZE], c[AMOUNT_SIZE];
    const struct public_run *run = run_of(g, s);
    if (!run || !run->input_bytes) return;
    const struct run_spec *t = &s->spec->training;
    const double operations = 1e9 * compute_gflop(spec_model(t), t->hyper.inner_steps),
                 seconds = public_deadline_ms(s->spec, s->head) / 1e3;
    snprintf(out, SENTENCE_SIZE, "%s of memory, %s of disk, and a unit within %g s, which takes at least %s",
             amount(a, public_memory_bytes(t, false), "B"), amount(b, run->input_bytes + public_disk_bytes(t), "B"),
             seconds, amount(c, seconds > 0 ? (uint64_t)(operations / seconds) : 0, "FLOP/s"));
}

// ---- progress ----

// ", 3 MB of 20 MB" or ", step 3 of 50"; "" without such work.
static void write_share(const struct guest_part *g, const struct guest_status *s, char out[3 * AMOUNT_SIZE])
{
    const struct public_run *run = run_of(g, s);
    char a[AMOUNT_SIZE], b[AMOUNT_SIZE];
    struct fetch_progress f;
    out[0] = 0;
    for (const struct public_task *t = run ? run->tasks : NULL; t; t = t->next) {
        const uint32_t taken = atomic_load(&t->steps_taken);
        if (t->is_dropped) continue;
        if (transfers_progress(g->runs->parts->transfers, t, &f) && f.bytes)
            snprintf(out, 3 * AMOUNT_SIZE, ", %s of %s", amount(a, f.bytes_done, "B"), amount(b, f.bytes, "B"));
        else if (taken)
            snprintf(out, 3 * AMOUNT_SIZE, ", step %u of %u", taken, s->spec->training.hyper.inner_steps);
    }
}

static bool only_waits(enum guest_activity activity)
{
    return activity == GUEST_WAITS_FOR_RUN || activity == GUEST_WAITS_FOR_ROUND || activity == GUEST_HAS_SEALED ||
           activity == GUEST_RUN_HAS_ENDED;
}

static const char *const delays[PUBLIC_DELAYS] = {
    [PUBLIC_LACKS_INPUTS] = "waiting for the stewards, who have adopted a run and still lack its data",
    [PUBLIC_LACKS_QUORUM] = "waiting for the stewards, of whom too few are online to decide",
    [PUBLIC_WORK_FAILS] = "waiting for the stewards, whose own work for the run keeps failing"};

static const char *cause_of_pause(const struct guest_status *s)
{
    if (s->head && s->head->stage == PUBLIC_SETTLING)
        return "the training is over, and the stewards check its last rounds";
    return s->missed ? "waiting for the next round, since this one's deadline has passed"
                     : "waiting for the next round";
}

static void write_activity(const struct guest_part *g, const struct guest_status *s, char out[SENTENCE_SIZE])
{
    const struct public_run *run = run_of(g, s);
    const unsigned long long number = s->head ? s->head->round + 1 : 1;
    char share[3 * AMOUNT_SIZE];
    write_share(g, s, share);
    if (public_error_is_refusal(s->err) && s->activity == GUEST_FETCHES_INPUTS && !share[0]) {
        snprintf(out, SENTENCE_SIZE, "waiting until this machine can do the run's work");
        return;
    }
    if (s->delay && only_waits(s->activity)) {
        (void)snprintf(out, SENTENCE_SIZE, "%s", delays[s->delay]);
        return;
    }
    switch (s->activity) {
    case GUEST_SEEKS_STEWARDS:
        snprintf(out, SENTENCE_SIZE, "connecting to the stewards: %u of %u answer, and it needs %u", s->linked,
                 g->stewards.count, public_witnesses(&g->stewards));
        break;
    case GUEST_WAITS_FOR_RUN: snprintf(out, SENTENCE_SIZE, "waiting for the stewards to start a run"); break;
    case GUEST_FETCHES_INPUTS: snprintf(out, SENTENCE_SIZE, "downloading the run's data%s", share); break;
    case GUEST_FETCHES_MODEL:
        snprintf(out, SENTENCE_SIZE, "round %llu: downloading the model%s%s", number,
                 spec_shards(&s->spec->training)->count ? " and the round's shards" : "", share);
        break;
    case GUEST_TRAINS: snprintf(out, SENTENCE_SIZE, "round %llu: training%s", number, share); break;
    case GUEST_HAS_SEALED:
        if (run && run->unit_us)
            snprintf(out, SENTENCE_SIZE, "round %llu: its result is sealed; the unit took %.2f s on %s", number,
                     (double)run->unit_us / 1e6, run->device->name);
        else
            snprintf(out, SENTENCE_SIZE, "round %llu: its result is sealed", number);
        break;
    case GUEST_WAITS_FOR_ROUND: snprintf(out, SENTENCE_SIZE, "%s", cause_of_pause(s)); break;
    case GUEST_RESTS: snprintf(out, SENTENCE_SIZE, "resting: %s", g->runs->parts->devices->rests); break;
    case GUEST_IS_EXCLUDED:
        snprintf(out, SENTENCE_SIZE, "excluded, since the stewards' replay differs from a result of this peer");
        break;
    case GUEST_RUN_HAS_ENDED: snprintf(out, SENTENCE_SIZE, "the run has ended; waiting for the next one"); break;
    }
}

static void write_result(const struct guest_part *g, const struct guest_status *s, char out[SENTENCE_SIZE])
{
    (void)g;
    static const char *const outcomes[PUBLIC_OUTCOMES] = {
        [PUBLIC_CONFIRMED] = "is confirmed",
        [PUBLIC_DIFFERS] = "differs from the stewards' own, and doesn't count",
        [PUBLIC_DISPUTED] = "differs from another guest's, so the stewards replay its unit",
        [PUBLIC_UNCONFIRMED] = "is unconfirmed: it came late, or its unit had too few copies",
        [PUBLIC_NO_PLACE] = "is right, but the run has no place now for another guest from this address block"};
    static const char *const standings[PUBLIC_STANDINGS] = {"on trial", "counted", "excluded"};
    char a[AMOUNT_SIZE];
    if (!s->outcome) return;
    snprintf(out, SENTENCE_SIZE, "round %llu: its result %s; this guest is %s, with a credit of %s tokens",
             (unsigned long long)s->outcome_round + 1, outcomes[s->outcome], standings[s->standing],
             amount(a, s->credit, ""));
}

// ---- problems ----

static bool computes_wrongly(const struct guest_status *s)
{
    return s->outcome == PUBLIC_DIFFERS || s->standing == PUBLIC_EXCLUDED;
}

static const char *cause_of(const struct guest_status *s)
{
    return s->why && s->why[0] ? s->why : core_error_text(s->err);
}

static void write_problem(const struct guest_part *g, const struct guest_status *s, char out[SENTENCE_SIZE])
{
    (void)g;
    if (s->err && s->err != CORE_ERR_INTERRUPTED)
        snprintf(out, SENTENCE_SIZE, "it can't do its work, and keeps trying: %s", cause_of(s));
    else if (computes_wrongly(s))
        snprintf(out, SENTENCE_SIZE, "this machine's device computes wrongly; run `mycel hw --test`");
    else if (s->missed >= MISSED_TOLD && s->spec)
        snprintf(out, SENTENCE_SIZE,
                 "this machine keeps missing the run's deadline of %g s, so its results don't count; it needs a faster "
                 "device or line, or more of them by `mycel lend`",
                 public_deadline_ms(s->spec, s->head) / 1e3);
}

void guest_report_checks(const struct guest_part *g, struct checks *c)
{
    if (!g->guest) return;
    const struct guest_status s = guest_status(g->guest);
    const char *name = g->runs->parts->self->own.name;
    if (public_error_is_refusal(s.err))
        checks_add(c, TROUBLE_PUBLIC_UNFIT, name, "why", cause_of(&s), NULL);
    else if (computes_wrongly(&s))
        checks_add(c, TROUBLE_GUEST_WRONG, name, NULL);
}

// ---- all of them ----

static const struct {
    const char *name, *event;
    sentence_writer *write;
} sentences[GUEST_SENTENCES] = {
    {"computes", "guest.computes", write_computes}, {"fetches", "guest.fetches", write_downloads},
    {"needs", "guest.needs", write_needs},          {"result", "guest.result", write_result},
    {"problem", "guest.problem", write_problem},    {"now", "guest.now", write_activity},
};

void guest_report_changes(struct guest_part *g)
{
    const struct guest_status s = guest_status(g->guest);
    struct runtime *rt = g->runs->parts->rt;
    const uint64_t round = s.head ? s.head->round : 0;
    // Steps and bytes change all the time.
    const bool goes_on = s.activity == g->told.activity && s.delay == g->told.delay && round == g->told.round &&
                         rt->now_ms < g->told.next_ms;
    const bool is_quiet = goes_on || (s.activity == GUEST_WAITS_FOR_ROUND && !s.head);
    for (uint32_t i = 0; i < GUEST_SENTENCES; i++) {
        char text[SENTENCE_SIZE] = "";
        if (is_quiet && sentences[i].write == write_activity) continue;
        sentences[i].write(g, &s, text);
        const struct core_hash hash = hash_bytes(text, strlen(text));
        if (text[0] && !hash_equal(&hash, &g->told.sentences[i]))
            event_emit(&rt->events, sentences[i].event, EV_TEXT("text", text));
        g->told.sentences[i] = hash;
    }
    if (is_quiet) return;
    g->told.activity = s.activity;
    g->told.delay = s.delay;
    g->told.round = round;
    g->told.next_ms = rt->now_ms + PROGRESS_MS;
}

json_t *guest_report_json(const struct guest_part *g)
{
    static const char *const activities[] = {[GUEST_SEEKS_STEWARDS] = "seeks_stewards",
                                             [GUEST_WAITS_FOR_RUN] = "waits_for_run",
                                             [GUEST_FETCHES_INPUTS] = "fetches_data",
                                             [GUEST_FETCHES_MODEL] = "fetches_model",
                                             [GUEST_TRAINS] = "trains",
                                             [GUEST_HAS_SEALED] = "has_sealed",
                                             [GUEST_WAITS_FOR_ROUND] = "waits_for_round",
                                             [GUEST_RESTS] = "rests",
                                             [GUEST_IS_EXCLUDED] = "excluded",
                                             [GUEST_RUN_HAS_ENDED] = "run_has_ended"};
    if (!g->guest) return json_null();
    const struct guest_status s = guest_status(g->guest);
    const struct public_run *run = run_of(g, &s);
    json_t *texts = json_object();
    for (uint32_t i = 0; i < GUEST_SENTENCES; i++) {
        char text[SENTENCE_SIZE] = "";
        sentences[i].write(g, &s, text);
        if (text[0]) json_object_set_new(texts, sentences[i].name, json_path(text));
    }
    static const char *const causes[PUBLIC_DELAYS] = {NULL, "lacks_data", "lacks_quorum", "work_fails"};
    return json_pack("{s:s?, s:s, s:i, s:i, s:o, s:s, s:s?, s:o, s:I, s:i, s:o, s:o}", "delay", causes[s.delay],
                     "activity", activities[s.activity], "stewards", (int)g->stewards.count, "linked", (int)s.linked,
                     "run", s.spec ? json_hash(&s.run) : json_null(), "standing", public_standing_name(s.standing),
                     "outcome", public_outcome_name(s.outcome), "outcome_round",
                     s.outcome ? json_integer((json_int_t)((s.outcome_round + 1) & INT64_MAX)) : json_null(), "credit",
                     (json_int_t)(s.credit & INT64_MAX), "missed", (int)s.missed, "unit_s",
                     run && run->unit_us ? json_number((double)run->unit_us / 1e6) : json_null(), "texts", texts);
}
