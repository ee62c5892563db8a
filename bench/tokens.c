#include "bench/tokens.h"

#include <stdlib.h>
#include <string.h>

#include "bench/base.h"
#include "core/check.h"
#include "gossip/reduce/sparse.h"
#include "llm/jobs/train/model_spec.h"
#include "runs/train/line.h"
#include "runs/train/residuals.h"
#include "runs/train/update_code.h"
#include "runs/train/update/compress.h"
#include "llm/model/outer.h"
#include "runs/train/update/schedule.h"
#include "llm/model/trainer.h"

enum { MEMBERS = 4, SMALL_ROUNDS = 32, HELD_OUT_WINDOWS = 500 };
enum { MEASURING_ROUNDS = 2 };                   // a first run's updates are dense until the bandwidth is measured
enum { PC_STEP_US = 100000, PC_SEND_MS = 400 };  // a sparse round at 20 Mbit/s, with its votes

struct method {
    const char *name;
    uint32_t members, epochs;
    bool sparse;
    bool follows_line;  // sparse rounds are as long as those of PCs; otherwise as long as dense ones
};

struct run {
    struct bench *bench;
    const struct bench_base *base;
    struct method method;
    struct run_spec spec;
    struct work_train work;  // of the present round
    uint32_t windows, read;  // of the whole run, and of the rounds so far
    struct trainer *trainer;
    float *params, *momentum;
    int64_t *sums;
    int8_t *update, *residuals[MEMBERS];
};

static void *allocate(size_t bytes)
{
    void *memory = calloc(1, bytes);
    check(memory);
    return memory;
}

static void describe(struct run *r)
{
    struct run_spec *s = &r->spec;
    const bool is_adapter = r->base->weights != NULL, is_alone = r->method.members == 1;
    s->seed = bench_seed(r->bench) ? bench_seed(r->bench) : 1;
    *spec_model(s) = r->base->config;
    s->elements = tensors_elements(spec_model(s));
    s->tensors = tensors_count(spec_model(s));
    s->hyper = is_adapter ? hyper_of_adapter() : hyper_defaults();
    s->hyper.residual_decay = 0;
    s->hyper.outer_rate = 1;
    s->hyper.outer_momentum = is_alone ? 0 : 0.5f;
    s->hyper.inner_steps = is_alone ? DEFAULT_LESSON_STEPS_ALONE : DEFAULT_LESSON_STEPS;
    if (is_adapter && !is_alone) s->hyper.bits = LINE_FEW_BITS;
    if (is_adapter && is_alone) s->hyper.inner_rate /= 2;  // the best of three rates (bench/methods/training.md)
    r->windows = is_adapter ? r->method.epochs * (uint32_t)data_windows(&r->base->data, spec_model(s))
                            : SMALL_ROUNDS * MEMBERS * DEFAULT_LESSON_STEPS * spec_model(s)->batch;
    const uint32_t round_windows = r->method.members * spec_model(s)->batch * s->hyper.inner_steps;
    s->rounds = (r->windows + round_windows - 1) / round_windows;
    s->may_be_sparse = r->method.sparse;
    s->steps_most = r->method.follows_line ? LINE_STEPS_MOST : 0;
}

static struct round_steps steps_of(const struct run *r)
{
    const uint32_t each = r->method.members * spec_model(&r->spec)->batch;
    struct round_steps steps = {.first = r->read / each, .total = (r->windows + each - 1) / each};
    const struct manifest m = {
        .sparse = r->work.sparse, .step_us = PC_STEP_US, .send_ms = r->work.sparse ? PC_SEND_MS : 0};
    const uint64_t left = steps.total - steps.first;
    steps.count = left ? line_steps(&m, &r->spec, left) : r->spec.hyper.inner_steps;
    return steps;
}

static struct compress_round size_of(const struct run *r)
{
    const struct round_steps steps = steps_of(r);
    return (struct compress_round){steps.count,
                                   schedule_rate(&r->spec.hyper, steps.first + steps.count / 2, steps.total)};
}

// Replaces the update by what the other members would decode.
static enum core_err pass_sparse(struct run *r, uint32_t slot)
{
    struct update_code code = {.update = r->update,
                               .before = r->work.round % RESIDUAL_ROUNDS ? r->residuals[slot] : NULL,
                               .after = allocate(update_residual_bytes(&r->spec)),
                               .shards = {allocate(update_shard_bytes(&r->spec, &r->work, 0))}};
    const enum core_err err = update_encode(&r->spec, &r->work, &code);
    sparse_decode(r->update, code.shards[0], 0, 0, r->spec.elements);
    free(code.shards[0]);
    free(r->residuals[slot]);
    r->residuals[slot] = code.after;
    return err;
}

static enum core_err sum_updates(struct run *r)
{
    const struct round_steps steps = steps_of(r);
    const uint32_t members = r->method.members, batch = spec_model(&r->spec)->batch,
                   whole = members * batch * steps.count;
    const uint32_t dealt = whole < r->windows - r->read ? whole : r->windows - r->read;
    struct hyper_parameters hyper = r->spec.hyper;
    hyper.bits = run_spec_update_bits(&r->spec, r->work.sparse);
    memset(r->sums, 0, r->spec.elements * sizeof *r->sums);
    for (uint32_t slot = 0; slot < members; slot++) {
        const struct epoch_range range = {r->read + dealt * slot / members, r->read + dealt * (slot + 1) / members};
        const struct epoch_share share = {.positions = {1, {range}}};
        const struct train_task task = {.params = r->params,
                                        .data = &r->base->data,
                                        .seed = r->spec.seed,
                                        .steps = steps.count,
                                        .most = (range.end - range.from + batch - 1) / batch,
                                        .first_step = steps.first,
                                        .total_steps = steps.total,
                                        .ramp = schedule_ramp_steps(steps.count),
                                        .hyper = &hyper,
                                        .exponents = r->work.exponents,
                                        .share = &share};
        struct train_result result;
        enum core_err err = trainer_train(r->trainer, &task, NULL, r->update, NULL, &result);
        if (!err && r->work.sparse) err = pass_sparse(r, slot);
        if (err) return err;
        for (uint64_t i = 0; i < r->spec.elements; i++) r->sums[i] += r->update[i];
    }
    r->read += dealt;
    return CORE_ERR_OK;
}

static enum core_err train_round(struct run *r)
{
    const struct run_spec *s = &r->spec;
    const struct compress_round size = size_of(r);
    const uint8_t bits = run_spec_update_bits(s, r->work.sparse);
    int8_t *exponents = r->work.exponents;
    int64_t largest[CONFIG_TENSORS_MAX] = {0};
    const struct outer_step step = {.config = spec_model(s),
                                    .rate = s->hyper.outer_rate,
                                    .momentum = s->hyper.outer_momentum,
                                    .weight = r->method.members,
                                    .exponents = exponents};
    enum core_err err = sum_updates(r);
    if (!err) err = outer_apply(&step, r->sums, 0, s->elements, r->params, r->momentum, largest);
    r->work.round++;
    r->work.sparse = r->method.sparse && r->work.round >= MEASURING_ROUNDS;
    compress_next_exponents(tensors_count(spec_model(s)), bits, true, exponents, largest, step.weight, exponents);
    compress_follow_steps(size, size_of(r), exponents, s->tensors);
    compress_follow_bits(bits, run_spec_update_bits(s, r->work.sparse), exponents, s->tensors);
    return err;
}

static enum core_err report_loss(const struct run *r)
{
    struct bench_row row = {.unit = "nats/token"};
    const enum core_err err =
        trainer_evaluate(r->trainer, r->params, &r->base->data, HELD_OUT_WINDOWS, NULL, NULL, &row.value);
    snprintf(row.name, sizeof row.name, "tokens %s, round %u, %u read", r->method.name, (uint32_t)r->work.round,
             r->read * spec_model(&r->spec)->context);
    if (!err) bench_report(r->bench, &row);
    return err;
}

// One trainer's last loss is the goal. Four measure theirs after each of the run's last four ninths.
static bool loss_is_due(const struct run *r, uint32_t read_before)
{
    enum { PARTS = 9, FIRST_MEASURED = 6 };
    const uint32_t part = PARTS * r->read / r->windows;
    return part > PARTS * read_before / r->windows && part >= (r->method.members > 1 ? FIRST_MEASURED : PARTS);
}

static enum core_err train_by(struct run *r)
{
    describe(r);
    const struct run_spec *s = &r->spec;
    r->params = allocate(s->elements * sizeof *r->params);
    r->momentum = allocate(s->elements * sizeof *r->momentum);
    r->sums = allocate(s->elements * sizeof *r->sums);
    r->update = allocate(s->elements);
    r->work.shards = 1;
    tensors_init(spec_model(s), s->seed, r->params);
    compress_first_exponents(tensors_count(spec_model(s)), &s->hyper, steps_of(r).total, r->work.exponents);
    enum core_err err = CORE_ERR_OK;
    while (!err && r->read < r->windows) {
        const uint32_t read_before = r->read;
        err = train_round(r);
        if (!err && loss_is_due(r, read_before)) err = report_loss(r);
    }
    for (uint32_t slot = 0; slot < MEMBERS; slot++) free(r->residuals[slot]);
    free(r->update);
    free(r->sums);
    free(r->momentum);
    free(r->params);
    return err;
}

static bool open_inputs(const struct bench *b, struct bench_base *base)
{
    if (!bench_model(b)) return bench_base_open_small(base);
    if (bench_data(b))
        return bench_base_open_rows(base, bench_model(b), bench_data(b), DEFAULT_TUNING_CONTEXT, DEFAULT_TUNING_BATCH);
    fprintf(stderr, "bench tokens: --model needs rows; `python3 bench/figures lines` makes them\n");
    return false;
}

int bench_tokens(struct bench *b)
{
    static const struct method methods[] = {
        {.name = "one", .members = 1, .epochs = 2},
        {.name = "dense", .members = MEMBERS, .epochs = 2},
        {.name = "sparse", .members = MEMBERS, .epochs = 2, .sparse = true},
        {.name = "longer", .members = MEMBERS, .epochs = 3, .sparse = true, .follows_line = true},
    };
    struct bench_base base;
    struct hip_device *device = NULL;
    struct trainer *trainer = NULL;
    char why[CONFIG_WHY_SIZE] = "";
    if (!open_inputs(b, &base)) return core_error_exit(CORE_ERR_FAILED);
    const struct hip_options options = {.threads = bench_threads(b) ? bench_threads(b) : 1};
    enum core_err err = hip_device_open_told("cpu", &options, &device, why, sizeof why);
    if (!err) err = trainer_open(&trainer, device, &base.config, base.weights, HIP_PROFILE_REPRO_FP32, 0, why);
    if (!err && base.weights) trainer_set_profile(trainer, HIP_PROFILE_LESSON_Q8);
    for (size_t i = 0; !err && i < sizeof methods / sizeof *methods; i++)
        if (bench_wants(b, methods[i].name))
            err = train_by(&(struct run){.bench = b, .base = &base, .method = methods[i], .trainer = trainer});
    if (err) fprintf(stderr, "bench tokens: %s\n", why[0] ? why : core_error_text(err));
    trainer_close(trainer);
    hip_device_close(device);
    bench_base_close(&base);
    return core_error_exit(err);
}
