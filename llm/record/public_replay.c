#include "llm/record/public_replay.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/json_values.h"
#include "llm/record/public_step.h"
#include "llm/record/public_unit.h"
#include "llm/record/recompute.h"
#include "llm/record/record_export.h"

// ---- models ----

static size_t weights_size(const struct public_reader *r)
{
    return 2 * r->spec.training.elements * sizeof(float);
}

static enum core_err allocate_weights(const struct public_reader *r, struct public_weights *w)
{
    if (!w->params) w->params = malloc(weights_size(r));
    if (!w->params) return CORE_ERR_NO_MEMORY;
    w->momentum = w->params + r->spec.training.elements;
    return CORE_ERR_OK;
}

static enum core_err load_first_model(struct public_reader *r, struct public_weights *w)
{
    const struct run_spec *training = &r->spec.training;
    struct slice bytes;
    enum core_err err = r->source.get(r->source.context, &training->params, PUBLIC_OBJECT_PARAMS, &bytes);
    if (err) return err;
    free(w->params);
    *w = (struct public_weights){0};
    // The description alone mustn't make this allocate much.
    err = record_params_fit(training, bytes) ? allocate_weights(r, w) : CORE_ERR_VERIFY_FAILED;
    if (!err) memset(w->params, 0, weights_size(r));
    if (!err) err = record_params_read(training, &training->params, bytes, w->params);
    record_file_free(bytes);
    return err == CORE_ERR_VERIFY_FAILED ? public_reader_refuse(r, "the first parameters don't fit the model") : err;
}

static bool models_equal(const struct public_model *a, const struct public_model *b)
{
    const bool counts_equal = a->trained == b->trained && a->units == b->units && a->tensors == b->tensors;
    return counts_equal && hash_equal(&a->params, &b->params) && hash_equal(&a->outer, &b->outer) &&
           memcmp(a->exponents, b->exponents, a->tensors) == 0;
}

// From the model of the manifest before that of `round`.
static enum core_err take_step(struct public_reader *r, struct public_weights *w, uint64_t round)
{
    struct public_manifest before, after;
    struct slice step;
    public_reader_manifest(r, round - 1, &before);
    public_reader_manifest(r, round, &after);
    enum core_err err = r->source.get(r->source.context, &after.step, PUBLIC_OBJECT_BYTES, &step);
    if (err) return err;
    err = public_step_apply(&r->spec.training, step, &before.model, w->params, w->momentum, NULL);
    record_file_free(step);
    if (err == CORE_ERR_NO_MEMORY || (!err && models_equal(&before.model, &after.model))) return err;
    return public_reader_refuse(r, "round %llu: its step doesn't lead to the model that the stewards signed",
                                (unsigned long long)round);
}

static bool is_wanted_again(const struct public_reader *r, uint64_t round, uint64_t after)
{
    for (uint64_t later = after + 1; later <= r->head.round; later++)
        if (r->summaries[later].back_round == round) return true;
    return false;
}

// Without a spare, going back costs all steps from round 0 on.
static void keep_spare(struct public_models *models, const struct public_reader *r)
{
    const uint64_t round = models->present.round;
    if (!r->summaries[round].is_returned_to || !is_wanted_again(r, round, round)) return;
    for (struct public_weights *w = models->spares; w < models->spares + PUBLIC_SPARE_MODELS; w++) {
        if (w->params && w->round != round && is_wanted_again(r, w->round, round)) continue;
        if (allocate_weights(r, w)) return;
        memcpy(w->params, models->present.params, weights_size(r));
        w->round = round;
        return;
    }
}

static const struct public_weights *find_weights(const struct public_models *models, uint64_t round)
{
    if (models->present.params && models->present.round == round) return &models->present;
    for (const struct public_weights *w = models->spares; w < models->spares + PUBLIC_SPARE_MODELS; w++)
        if (w->params && w->round == round) return w;
    return NULL;
}

enum core_err public_models_reach(struct public_models *models, struct public_reader *r, uint64_t round)
{
    struct public_weights *present = &models->present;
    const struct public_weights *start;
    uint64_t *steps = malloc((round + 1) * sizeof *steps), count = 0, at = round;
    if (!steps) return CORE_ERR_NO_MEMORY;
    while (!(start = find_weights(models, at)) && at > 0) {
        const struct public_summary *s = &r->summaries[at];
        if (s->has_step) steps[count++] = at;
        at = s->back_round == PUBLIC_NO_ROUND ? at - 1 : s->back_round;
    }
    enum core_err err = start ? CORE_ERR_OK : load_first_model(r, present);
    if (start && start != present) memcpy(present->params, start->params, weights_size(r));
    while (count && !err) err = take_step(r, present, steps[--count]);
    free(steps);
    present->round = round;
    if (!err) keep_spare(models, r);
    return err;
}

void public_models_free(struct public_models *models)
{
    free(models->present.params);
    for (uint32_t i = 0; i < PUBLIC_SPARE_MODELS; i++) free(models->spares[i].params);
    *models = (struct public_models){0};
}

// ---- choosing units ----

static bool read_number(const char **text, uint64_t *number)
{
    const char *first = *text;
    for (*number = 0; **text >= '0' && **text <= '9' && *number < UINT32_MAX; ++*text)
        *number = 10 * *number + (uint64_t)(**text - '0');
    return *text > first;
}

static bool read_order(const char *text, struct public_replay_order *order)
{
    uint64_t unit;
    if (!read_number(&text, &order->first) || !order->first) return false;
    order->last = order->first;
    if (!*text) return true;
    if (*text++ == '-') return read_number(&text, &order->last) && !*text && order->last >= order->first;
    if (text[-1] != '/' || !read_number(&text, &unit) || *text || unit >= PUBLIC_UNITS_MAX) return false;
    order->unit = (uint32_t)unit;
    return true;
}

static uint64_t counted_units(const struct public_reader *r, uint64_t round)
{
    struct public_manifest closer;
    public_reader_manifest(r, round, &closer);
    return closer.counted;
}

enum core_err public_replay_choose(const struct public_reader *r, const char *text, struct public_replay_order *order)
{
    order->first = 1;
    order->last = r->head.round;
    order->unit = PUBLIC_ALL_UNITS;
    if (!text) {
        while (order->last && (r->summaries[order->last].is_void || !counted_units(r, order->last))) order->last--;
        order->first = order->last;
        if (order->last) order->unit = 63 - (uint32_t)__builtin_clzll(counted_units(r, order->last));
    } else if (strcmp(text, "all") != 0 && !read_order(text, order)) {
        snprintf(r->why, RECORD_WHY_SIZE, "invalid part '%s': expected ROUND/UNIT, ROUND, FIRST-LAST or all", text);
        return CORE_ERR_USAGE;
    }
    if (order->last > r->head.round) {
        snprintf(r->why, RECORD_WHY_SIZE, "it ends after round %llu", (unsigned long long)r->head.round);
        return CORE_ERR_NOT_FOUND;
    }
    for (uint64_t round = order->first; round && round <= order->last; round++) {
        const uint64_t counted = counted_units(r, round);
        if (order->unit == PUBLIC_ALL_UNITS ? counted : counted >> order->unit & 1) return CORE_ERR_OK;
    }
    snprintf(r->why, RECORD_WHY_SIZE, "it has no counted unit to replay%s%s", text ? " in " : "", text ? text : "");
    return CORE_ERR_NOT_FOUND;
}

// ---- replaying ----

struct replay {
    struct public_reader *reader;
    const struct public_replay_order *order;
    struct public_models models;
    struct record_bench bench;
    uint64_t units, steps, wrong_round;
    json_t *wrong;
};

static enum core_err replay_unit(struct replay *p, const struct public_manifest *opener,
                                 const struct public_manifest *closer, uint32_t number, bool *is_equal)
{
    const struct public_unit unit = {.spec = &p->reader->spec,
                                     .model = &opener->model,
                                     .rounds = public_rounds(&p->reader->spec, opener),
                                     .round = opener->round,
                                     .unit = number,
                                     .params = p->models.present.params,
                                     .data = &p->bench.data,
                                     .update = p->bench.update};
    const struct inner_steps steps = public_unit_steps(&unit);
    struct train_result trained;
    if (p->order->computing) p->order->computing(p->order->context, closer->round, number);
    const enum core_err err = inner_steps_by(&steps, p->bench.trainer, NULL, NULL, &trained);
    if (err && err != CORE_ERR_NON_FINITE) return err;
    const struct public_result result = err ? (struct public_result){0} : public_unit_result(&unit, &trained);
    const bool is_void = p->reader->summaries[closer->round].is_void;
    p->units++;
    *is_equal = !err && public_result_equal(&result, &closer->results[number]);
    if (*is_equal) return CORE_ERR_OK;
    if (!is_void) p->wrong_round = closer->round;
    json_array_append_new(p->wrong,
                          json_pack("{s:I, s:i, s:b, s:o, s:o}", "round", (json_int_t)closer->round, "unit",
                                    (int)number, "void", is_void, "counted", json_hash(&closer->results[number].update),
                                    "computed", json_hash(&result.update)));
    return CORE_ERR_OK;
}

static enum core_err check_sum(struct replay *p, const struct public_sum *sum, const struct public_manifest *closer)
{
    const size_t size = public_step_size(sum->training);
    uint8_t *step = malloc(size);
    if (!step) return CORE_ERR_NO_MEMORY;
    public_step_make(sum, step);
    const struct core_hash root = public_step_root((struct slice){step, size});
    free(step);
    p->steps++;
    if (hash_equal(&root, &closer->step)) return CORE_ERR_OK;
    return public_reader_refuse(p->reader, "round %llu: its units are right, but the stewards' step isn't their sum",
                                (unsigned long long)closer->round);
}

// `present` is the model that the round began with.
static enum core_err replay_round(struct replay *p, struct record_folder *f, uint64_t round)
{
    struct public_manifest opener, closer;
    struct public_sum sum = {0};
    public_reader_manifest(p->reader, round - 1, &opener);
    public_reader_manifest(p->reader, round, &closer);
    const bool is_whole = p->order->unit == PUBLIC_ALL_UNITS;
    bool sums = is_whole && public_manifest_steps(&closer);
    enum core_err err = sums ? public_sum_open(&sum, &p->reader->spec.training) : CORE_ERR_OK;
    if (!err && closer.counted) err = record_bench_enter_round(&p->bench, f, &p->reader->spec.training, opener.round);
    for (uint32_t unit = 0; unit < PUBLIC_UNITS_MAX && !err && !p->wrong_round; unit++) {
        bool is_equal = false;
        if (!(closer.counted >> unit & 1) || (!is_whole && unit != p->order->unit)) continue;
        err = replay_unit(p, &opener, &closer, unit, &is_equal);
        sums &= is_equal;
        if (sums) err = public_sum_add(&sum, p->bench.update);
    }
    if (sums && !err) err = check_sum(p, &sum, &closer);
    public_sum_close(&sum);
    return err;
}

static enum core_err begin_compared(void *context, const char *name)
{
    (void)context;
    (void)name;
    return CORE_ERR_OK;
}

static enum core_err compare_bytes(void *context, const void *bytes, size_t size)
{
    struct slice *rest = context;
    if (size > rest->size || (size && memcmp(rest->data, bytes, size) != 0)) return CORE_ERR_VERIFY_FAILED;
    *rest = (struct slice){rest->data + size, rest->size - size};
    return CORE_ERR_OK;
}

// People download these files, so a record vouches for them.
static enum core_err check_latest(struct replay *p, struct record_folder *f)
{
    struct public_reader *r = p->reader;
    struct record_model model = {&r->spec.training, &r->run, r->head.round, p->models.present.params, {0}};
    struct slice rest;
    enum core_err err = record_folder_latest(f, RECORD_LATEST, &r->head.model.params, &rest);
    if (!err && record_folder_lists(f, RECORD_OUTER))
        err = record_folder_latest(f, RECORD_OUTER, &r->head.model.outer, &rest);
    if (err || !record_folder_lists(f, RECORD_MODEL)) return err;
    err = record_folder_file(f, RECORD_MODEL, &rest);
    if (!err && model.spec->has_base) err = record_folder_take_object(f, &model.spec->base, &model.base);
    if (err) return err;
    const struct export_sink sink = {begin_compared, compare_bytes, &rest};
    err = record_model_export(&model, EXPORT_GGUF, HIP_WEIGHT_TYPES, &sink, r->why);
    record_file_free(model.base);
    if (err == CORE_ERR_NO_MEMORY || (!err && !rest.size)) return err;
    return public_reader_refuse(r, RECORD_MODEL ": it isn't the export of the run's latest model");
}

static enum core_err replay_all(struct replay *p, struct record_folder *f)
{
    struct public_reader *r = p->reader;
    const struct run_spec *training = &r->spec.training;
    char why[CONFIG_WHY_SIZE] = "";
    if (!record_has(&f->record, &training->dataset)) return public_reader_refuse(r, "the run's data are missing");
    if (training->has_base && !record_has(&f->record, &training->base))
        return public_reader_refuse(r, "the pretrained model is missing");
    enum core_err err = public_models_reach(&p->models, r, 0);
    if (!err && p->order->first) err = record_bench_open(&p->bench, f, training, why);
    if (err && !r->why[0])
        snprintf(r->why, RECORD_WHY_SIZE, "it can't be replayed: %s", *why ? why : core_error_text(err));
    for (uint64_t round = 1; round <= r->head.round && !err && !p->wrong_round; round++) {
        if (round >= p->order->first && round <= p->order->last) err = replay_round(p, f, round);
        if (!err) err = public_models_reach(&p->models, r, round);
    }
    return err || p->wrong_round ? err : check_latest(p, f);
}

// The page links to this file, so a stranger mustn't hide it from the check. A follower removes it only just after it
// has published a wrong round.
static bool hides_model(const struct public_reader *r, const struct record_folder *f)
{
    char path[PATH_MAX];
    if (record_folder_lists(f, RECORD_MODEL) || !public_manifest_is_result(&r->head)) return false;
    return snprintf(path, sizeof path, "%s/" RECORD_MODEL, f->path) < PATH_MAX && access(path, F_OK) == 0;
}

enum core_err public_replay(struct public_reader *r, struct record_folder *f, const struct public_replay_order *order,
                            json_t *report, uint64_t *wrong_round)
{
    const bool has_models = record_folder_lists(f, RECORD_LATEST) || record_folder_lists(f, RECORD_MODEL) ||
                            record_has(&f->record, &r->spec.training.params);
    *wrong_round = 0;
    if (hides_model(r, f)) return public_reader_refuse(r, RECORD_MODEL ": " RECORD_SUMS " doesn't name it");
    json_object_set_new(report, "steps_checked", json_boolean(has_models));
    if (!has_models && !order->first) return CORE_ERR_OK;
    const char *lacks = has_models ? record_run_lacks(&r->spec.training) : "it was exported with --no-objects";
    if (lacks && order->first) {
        snprintf(r->why, RECORD_WHY_SIZE, "it can't be replayed: %s", lacks);
        return CORE_ERR_NOT_FOUND;
    }
    struct replay p = {.reader = r, .order = order, .wrong = json_array()};
    const enum core_err err = replay_all(&p, f);
    const bool is_all = order->first == 1 && order->last == r->head.round && order->unit == PUBLIC_ALL_UNITS;
    if (order->first)
        json_object_set_new(report, "replay",
                            json_pack("{s:b, s:b, s:I, s:I, s:I, s:I, s:O}", "equal", !p.wrong_round, "all", is_all,
                                      "first_round", (json_int_t)order->first, "last_round", (json_int_t)order->last,
                                      "units", (json_int_t)p.units, "steps", (json_int_t)p.steps, "wrong", p.wrong));
    *wrong_round = p.wrong_round;
    json_decref(p.wrong);
    record_bench_close(&p.bench);
    public_models_free(&p.models);
    return err;
}
