#include "bench/learn.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "bench/base.h"
#include "gossip/reduce/sum.h"
#include "gossip/reduce/tree.h"
#include "llm/hip/device.h"
#include "runs/train/line.h"
#include "runs/train/update/compress.h"
#include "llm/model/ngram.h"
#include "llm/model/outer.h"
#include "runs/train/update/schedule.h"
#include "llm/model/trainer.h"

enum { PEERS = 4, SEEDS_MAX = 3, HELD_OUT_WINDOWS = 1000, BASE_WINDOWS = 16 };

static const float sync_rates[] = {1e-3f, 2e-3f, 4e-3f};
// What the sweep of seed 1 finds best: a later seed by itself need not sweep again.
#define SYNC_BEST 2e-3f
enum { RATES = sizeof sync_rates / sizeof sync_rates[0] };

struct contest {
    struct bench *bench;
    struct model_config config;
    struct hyper_parameters hyper;
    struct dataset data;
    uint8_t *texts[2];
    struct bench_base base;              // with --model
    const struct model_weights *frozen;  // its weights, or NULL
    struct hip_device *device;
    struct hip_stream *stream;
    enum hip_profile profile;  // of the mesh
    uint32_t rounds;
    uint64_t elements;
};

static uint8_t *read_text(const char *path, uint64_t *size)
{
    FILE *file = fopen(path, "rb");
    if (!file) return NULL;
    uint8_t *text = NULL;
    long length = fseek(file, 0, SEEK_END) == 0 ? ftell(file) : -1;
    if (length > 0 && fseek(file, 0, SEEK_SET) == 0) text = malloc((size_t)length);
    if (text && fread(text, 1, (size_t)length, file) != (size_t)length) {
        free(text);
        text = NULL;
    }
    fclose(file);
    *size = text ? (uint64_t)length : 0;
    return text;
}

// The quick start's plays, or the file named by --data with its last tenth held out.
static bool read_data(struct contest *c, const char *path)
{
    if (path) {
        uint64_t size;
        c->texts[0] = read_text(path, &size);
        if (c->texts[0])
            c->data = data_split(c->texts[0], size);
        else
            fprintf(stderr, "bench learn: cannot read %s\n", path);
        return c->texts[0] != NULL;
    }
    c->texts[0] = read_text(".cache/data/plays-train.txt", &c->data.train_size);
    c->texts[1] = read_text(".cache/data/plays-held-out.txt", &c->data.held_out_size);
    c->data.train = c->texts[0];
    c->data.held_out = c->texts[1];
    if (!c->texts[0] || !c->texts[1])
        fprintf(stderr, "bench learn: no text: ./quickstart --build-only, or --data FILE\n");
    return c->texts[0] && c->texts[1];
}

// Of the held-out text. A model that exists takes a thousand times longer for each.
static uint64_t windows_of(const struct contest *c)
{
    return c->frozen ? BASE_WINDOWS : HELD_OUT_WINDOWS;
}

static struct train_task task_of(const struct contest *c, uint64_t seed, const struct hyper_parameters *hyper)
{
    return (struct train_task){
        .data = &c->data,
        .seed = seed,
        .steps = hyper->inner_steps,
        .hyper = hyper,
        .total_steps = (uint64_t)c->rounds * hyper->inner_steps,
    };
}

static bool say_error(const char *what, enum core_err err, const char *why)
{
    if (err) fprintf(stderr, "bench learn: %s: %s%s%s\n", what, core_error_text(err), *why ? ": " : "", why);
    return err == CORE_ERR_OK;
}

// --- One peer, or one large batch: `batch` sequences a step, the same number of steps ---

static bool train_alone(const struct contest *c, uint64_t seed, uint32_t batch, float rate, enum hip_profile profile,
                        double *loss)
{
    struct model_config config = c->config;
    struct hyper_parameters hyper = c->hyper;
    struct inner_state state = {0};
    struct trainer *trainer = NULL;
    struct train_result result;
    char why[CONFIG_WHY_SIZE] = "";
    float *params = malloc(c->elements * sizeof *params);
    config.batch = batch;
    hyper.inner_rate = rate;
    enum core_err err = params ? inner_state_open(&state, &config) : CORE_ERR_NO_MEMORY;
    if (!err) err = trainer_open(&trainer, c->device, &config, c->frozen, HIP_PROFILE_REPRO_FP32, 0, why);
    struct train_task task = task_of(c, seed, &hyper);
    if (!err) tensors_init(&config, seed, params);
    if (!err) trainer_set_profile(trainer, profile);
    for (uint32_t round = 0; !err && round < c->rounds; round++) {
        task.round = round + 1;
        task.first_step = (uint64_t)round * hyper.inner_steps;
        err = trainer_train_local(trainer, &task, &state, params, &result);
    }
    if (!err) trainer_set_profile(trainer, HIP_PROFILE_REPRO_FP32);
    if (!err) err = trainer_evaluate(trainer, params, &c->data, windows_of(c), NULL, NULL, loss);
    trainer_close(trainer);
    inner_state_close(&state);
    free(params);
    return say_error("training", err, why);
}

// --- The mesh ---

struct mesh {
    struct trainer *trainer;
    struct inner_state states[PEERS];
    float *params, *momentum;
    int8_t *update;
    int64_t *sums;
    int8_t exponents[CONFIG_TENSORS_MAX];
};

static enum core_err mesh_open(struct mesh *m, const struct contest *c, char *why)
{
    m->params = malloc(c->elements * sizeof *m->params);
    m->momentum = calloc(c->elements, sizeof *m->momentum);
    m->update = malloc(c->elements);
    m->sums = malloc(c->elements * sizeof *m->sums);
    if (!m->params || !m->momentum || !m->update || !m->sums) return CORE_ERR_NO_MEMORY;
    enum core_err err = CORE_ERR_OK;
    for (uint32_t i = 0; !err && i < PEERS; i++) err = inner_state_open(&m->states[i], &c->config);
    return err ? err : trainer_open(&m->trainer, c->device, &c->config, c->frozen, HIP_PROFILE_REPRO_FP32, 0, why);
}

static void mesh_close(struct mesh *m)
{
    trainer_close(m->trainer);
    for (uint32_t i = 0; i < PEERS; i++) inner_state_close(&m->states[i]);
    free(m->sums);
    free(m->update);
    free(m->momentum);
    free(m->params);
}

static enum core_err mesh_round(struct mesh *m, const struct contest *c, struct train_task *task)
{
    int64_t largest[CONFIG_TENSORS_MAX] = {0};
    struct train_result result;
    memset(m->sums, 0, c->elements * sizeof *m->sums);
    for (uint32_t slot = 0; slot < PEERS; slot++) {
        task->slot = slot;
        if (!task->hyper->carry_state) inner_state_reset_moments(&m->states[slot]);
        enum core_err err = trainer_train(m->trainer, task, &m->states[slot], m->update, NULL, &result);
        if (err) return err;
        for (uint64_t i = 0; i < c->elements; i++) m->sums[i] += m->update[i];
    }
    const struct hyper_parameters *hyper = task->hyper;
    const struct outer_step step = {.config = &c->config,
                                    .rate = hyper->outer_rate,
                                    .momentum = hyper->outer_momentum,
                                    .weight = PEERS,
                                    .exponents = m->exponents};
    enum core_err err = outer_apply(&step, m->sums, 0, c->elements, m->params, m->momentum, largest);
    const bool packed = hyper->bits == LINE_FEW_BITS;
    const uint32_t steps = task->steps;
    const uint64_t middle = task->first_step + steps / 2;
    compress_next_exponents(tensors_count(&c->config), hyper->bits, packed, m->exponents, largest, PEERS, m->exponents);
    if (packed)
        compress_follow_steps((struct compress_round){steps, schedule_rate(hyper, middle, task->total_steps)},
                              (struct compress_round){steps, schedule_rate(hyper, middle + steps, task->total_steps)},
                              m->exponents, tensors_count(&c->config));
    return err;
}

// With `carry` trainers keep moments and residuals from round to round; without, a round starts from nothing but the
// mesh's parameters.
static bool train_mesh(const struct contest *c, uint64_t seed, bool carry, double *loss)
{
    struct mesh m = {0};
    char why[CONFIG_WHY_SIZE] = "";
    struct hyper_parameters hyper = c->hyper;
    hyper.carry_state = carry;
    if (!carry) hyper.residual_decay = 0;
    if (!carry) hyper_outer_carries(&hyper);
    struct train_task task = task_of(c, seed, &hyper);
    enum core_err err = mesh_open(&m, c, why);
    if (!err) {
        trainer_set_profile(m.trainer, c->profile);
        tensors_init(&c->config, seed, m.params);
        compress_first_exponents(tensors_count(&c->config), &c->hyper, task.total_steps, m.exponents);
        task.ramp = carry ? 0 : schedule_ramp_steps(hyper.inner_steps);
        task.params = m.params;
        task.exponents = m.exponents;
    }
    for (uint32_t round = 0; !err && round < c->rounds; round++) {
        task.round = round + 1;
        task.first_step = (uint64_t)round * c->hyper.inner_steps;
        err = mesh_round(&m, c, &task);
    }
    if (!err) err = trainer_evaluate(m.trainer, m.params, &c->data, windows_of(c), NULL, NULL, loss);
    mesh_close(&m);
    return say_error("the mesh", err, why);
}

// --- Bytes ---

// What the busiest of the peers sends in one round by the aggregation plan, payload alone: its contribution to the
// owners (and to a second holder where it owns), its shard of the sum to everyone else.
static bool bytes_per_round(const struct contest *c, uint64_t *most, uint64_t *mean)
{
    struct tree_plan plan;
    struct tree_member members[PEERS];
    struct core_hash run = hash_bytes("bench learn", 11);
    uint64_t sent[PEERS] = {0}, first;
    for (uint32_t i = 0; i < PEERS; i++)
        members[i] = (struct tree_member){.slot = i, .host = run, .weight = 1, .reachable = true};
    if (tree_plan_open(&plan, PEERS)) return false;
    bool made = tree_plan_make(&plan, members, PEERS, 0, &run, 1, 0) == CORE_ERR_OK;
    for (uint32_t shard = 0; made && shard < plan.shards; shard++) {
        uint32_t slots[TREE_CANDIDATE_MAX];
        uint64_t elements = tree_shard_range(c->elements, plan.shards, shard, &first);
        tree_plan_candidates(&plan, 0, 0, shard, slots);
        for (uint32_t i = 0; i < PEERS; i++) sent[i] += (elements * c->hyper.bits + 7) / 8;
        sent[slots[0]] += (PEERS - 1) * sum_bytes(sum_bits(PEERS), elements);
    }
    *most = *mean = 0;
    for (uint32_t i = 0; i < PEERS; i++) {
        *mean += sent[i] / PEERS;
        if (sent[i] > *most) *most = sent[i];
    }
    tree_plan_close(&plan);
    return made;
}

// --- The contest ---

static void report(const struct contest *c, const char *who, uint32_t seed, double loss, double sync)
{
    struct bench_row row = {.value = loss, .unit = c->frozen ? "nats/token" : "nats/byte"};
    if (seed)
        snprintf(row.name, sizeof row.name, "learn %s, seed %u", who, seed);
    else
        snprintf(row.name, sizeof row.name, "learn %s, mean", who);
    if (sync > 0) {
        row.beside = "synchronous";
        row.beside_value = sync;
    }
    bench_report(c->bench, &row);
}

// The first seed finds the rate that serves the larger batch best; the others use it.
static bool train_synchronous(const struct contest *c, uint64_t seed, float *rate, double *loss)
{
    uint32_t batch = PEERS * c->config.batch;
    if (*rate > 0) return train_alone(c, seed, batch, *rate, HIP_PROFILE_REPRO_FP32, loss);
    for (uint32_t i = 0; i < RATES; i++) {
        double one;
        if (!train_alone(c, seed, batch, sync_rates[i], HIP_PROFILE_REPRO_FP32, &one)) return false;
        bench_say(c->bench, "  synchronous, batch of %u, rate %g: %.4f", batch, (double)sync_rates[i], one);
        if (*rate > 0 && one >= *loss) continue;
        *rate = sync_rates[i];
        *loss = one;
    }
    return true;
}

// Seeds `first` to `first + seeds - 1`.
static bool run_seeds(const struct contest *c, uint32_t first, uint32_t seeds)
{
    double mesh_sum = 0, carried_sum = 0, sync_sum = 0, alone_sum = 0;
    float rate = first == 1 ? 0 : SYNC_BEST;
    for (uint32_t seed = first; seed < first + seeds; seed++) {
        double mesh = 0, carried = 0, sync = 0, alone = 0;
        if (!train_mesh(c, seed, false, &mesh) || !train_mesh(c, seed, true, &carried)) return false;
        bench_say(c->bench, "  seed %u: mesh of 4 %.4f, with moments carried %.4f", seed, mesh, carried);
        if (!train_alone(c, seed, c->config.batch, c->hyper.inner_rate, HIP_PROFILE_REPRO_FP32, &alone)) return false;
        if (!train_synchronous(c, seed, &rate, &sync)) return false;
        report(c, "synchronous, 4 x batch", seed, sync, 0);
        report(c, "mesh of 4", seed, mesh, sync);
        report(c, "mesh of 4, moments carried", seed, carried, sync);
        report(c, "one peer alone", seed, alone, sync);
        mesh_sum += mesh / seeds;
        carried_sum += carried / seeds;
        sync_sum += sync / seeds;
        alone_sum += alone / seeds;
    }
    report(c, "synchronous, 4 x batch", 0, sync_sum, 0);
    report(c, "mesh of 4", 0, mesh_sum, sync_sum);
    report(c, "mesh of 4, moments carried", 0, carried_sum, sync_sum);
    report(c, "one peer alone", 0, alone_sum, sync_sum);
    bench_say(c->bench,
              "  the mesh is %+.1f %% of synchronous training's loss (at its best rate, %g), one alone %+.1f %%",
              100 * (mesh_sum / sync_sum - 1), (double)rate, 100 * (alone_sum / sync_sum - 1));
    return true;
}

static bool report_bytes(const struct contest *c)
{
    uint64_t most, mean;
    if (!bytes_per_round(c, &most, &mean)) return false;
    // The same plan with fp32 both ways: each contribution and each shard of the sum in four bytes an element.
    double full = 4.0 * (double)c->elements * (1 + (PEERS - 1) / (double)PEERS);
    bench_report(c->bench, &(struct bench_row){.name = "learn bytes sent a peer and round, mean",
                                               .value = (double)mean * 1e-6,
                                               .unit = "MB",
                                               .beside = "fp32",
                                               .beside_value = full * 1e-6});
    bench_report(c->bench, &(struct bench_row){.name = "learn bytes sent a round, busiest peer",
                                               .value = (double)most * 1e-6,
                                               .unit = "MB",
                                               .beside = "fp32",
                                               .beside_value = full * 1e-6});
    return true;
}

static bool run_contest(const struct contest *c, uint32_t first, uint32_t seeds)
{
    char why[CONFIG_WHY_SIZE] = "";
    struct ngram_losses grams;
    if (!say_error("the text", data_check(&c->data, &c->config, why), why)) return false;
    if (!say_error("n-grams", ngram_measure(&c->data, &grams), "")) return false;
    bench_say(c->bench, "  model %s, %u peers, %u rounds of %u steps, %u bits, outer rate %g, outer momentum %g",
              c->config.name, PEERS, c->rounds, c->hyper.inner_steps, c->hyper.bits, (double)c->hyper.outer_rate,
              (double)c->hyper.outer_momentum);
    bench_say(c->bench, "  held-out loss in nats a byte; counting alone: unigram %.2f, bigram %.2f, trigram %.2f",
              grams.unigram, grams.bigram, grams.trigram);
    return run_seeds(c, first, seeds) && report_bytes(c);
}

// Four trainers teach an adapter of a model that exists, by rounds, beside one process with their batches together and
// the same number of steps.
static bool run_base(struct contest *c)
{
    double before = 0, mesh = 0, sync = 0, lesson = 0;
    const uint64_t seed = bench_seed(c->bench) ? bench_seed(c->bench) : 1;
    char why[CONFIG_WHY_SIZE] = "";
    struct trainer *trainer = NULL;
    float *params = calloc(c->elements, sizeof *params);
    enum core_err err = params
                            ? trainer_open(&trainer, c->device, &c->config, c->frozen, HIP_PROFILE_REPRO_FP32, 0, why)
                            : CORE_ERR_NO_MEMORY;
    if (!err) err = trainer_evaluate(trainer, params, &c->data, BASE_WINDOWS, NULL, NULL, &before);
    trainer_close(trainer);
    free(params);
    if (!say_error("the model", err, why)) return false;
    bench_say(c->bench, "  %s: %u rounds of %u steps, %u sequences of %u tokens, rate %g; before it %.4f nats a token",
              c->config.name, c->rounds, c->hyper.inner_steps, c->config.batch, c->config.context,
              (double)c->hyper.inner_rate, before);
    const uint32_t batch = PEERS * c->config.batch;
    if (!train_alone(c, seed, batch, c->hyper.inner_rate, HIP_PROFILE_REPRO_FP32, &sync)) return false;
    report(c, "synchronous, 4 x batch", (uint32_t)seed, sync, 0);
    if (!train_alone(c, seed, batch, c->hyper.inner_rate, HIP_PROFILE_LESSON_Q8, &lesson)) return false;
    report(c, "the same by lesson-q8", (uint32_t)seed, lesson, sync);
    if (!train_mesh(c, seed, false, &mesh)) return false;
    report(c, "mesh of 4", (uint32_t)seed, mesh, sync);
    if (!report_bytes(c)) return false;
    c->config.adapter.first_frozen = !c->config.adapter.first_frozen;
    c->elements = tensors_elements(&c->config);
    if (!train_mesh(c, seed, false, &mesh)) return false;
    report(c, c->config.adapter.first_frozen ? "mesh of 4, first factors frozen" : "mesh of 4, both factors learned",
           (uint32_t)seed, mesh, sync);
    return report_bytes(c);
}

// Four trainers teach an adapter twice, from the same windows: with updates of 8 bits, and of 4.
static bool run_bits(struct contest *c)
{
    const uint64_t seed = bench_seed(c->bench) ? bench_seed(c->bench) : 1;
    double eight = 0, four = 0;
    c->rounds = 5;
    c->hyper.inner_steps = bench_full(c->bench) ? 36 : 12;
    c->profile = HIP_PROFILE_LESSON_Q8;
    if (!train_mesh(c, seed, false, &eight)) return false;
    report(c, "mesh of 4, updates of 8 bits", (uint32_t)seed, eight, 0);
    c->hyper.bits = LINE_FEW_BITS;
    if (!train_mesh(c, seed, false, &four)) return false;
    report(c, "mesh of 4, updates of 4 bits", (uint32_t)seed, four, 0);
    return true;
}

int bench_learn(struct bench *b)
{
    struct contest c = {.bench = b, .config = *config_preset("small"), .hyper = hyper_defaults()};
    c.rounds = bench_full(b) ? 150 : 15;
    // A short run warms up in proportion.
    if (!bench_full(b)) c.hyper.warmup_steps = 15;
    const bool exists = bench_model(b) != NULL;
    bool fine =
        exists ? bench_base_open(&c.base, bench_model(b), bench_full(b) ? 256 : 64, 1) : read_data(&c, bench_data(b));
    if (fine && exists) {
        c.config = c.base.config;
        c.data = c.base.data;
        c.frozen = c.base.weights;
        c.hyper = hyper_of_adapter();
        c.rounds = bench_full(b) ? 10 : 2;
    }
    c.elements = tensors_elements(&c.config);
    if (fine) {
        bench_device(bench_threads(b) ? bench_threads(b) : 2, &c.device, &c.stream);
        uint32_t seed = bench_seed(b);
        if (exists)
            fine = bench_compare(b) ? run_bits(&c) : run_base(&c);
        else
            fine = run_contest(&c, seed ? seed : 1, bench_full(b) && !seed ? SEEDS_MAX : 1);
        hip_stream_close(c.stream);
        hip_device_close(c.device);
    }
    bench_base_close(&c.base);
    free(c.texts[1]);
    free(c.texts[0]);
    return fine ? 0 : core_error_exit(CORE_ERR_FAILED);
}
