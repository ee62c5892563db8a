#include "bench/step.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "bench/base.h"
#include "bench/step_rivals.h"
#include "bench/usage.h"
#include "core/check.h"
#include "llm/hip/device.h"
#include "llm/model/synthetic.h"
#include "llm/model/trainer.h"

enum {
    TEXT_SIZE = 1 << 16,
    STEPS_MAX = 16,
    TURNS_MAX = 64,
    PROFILES = 3,
    ALL = STEP_RIVALS + PROFILES,
    WINDOWS = 4,  // of a language model's step, so long each:
    WINDOW = 256,
};

// Parameters of matrices that stay as they are.
static double frozen_parameters(const struct model_config *c)
{
    double sum = (double)c->vocab * c->width;
    uint32_t rows, columns;
    for (enum projection p = 0; p < PROJECTIONS; p++) {
        config_projection(c, p, &rows, &columns);
        sum += (double)c->layers * rows * columns;
    }
    return sum;
}

// Work of a step: 6 a learned parameter and token for the linear layers (the embedding's rows are only copied, but a
// tied table is the head, too), 4 a frozen one, 12 a layer, unit of width and visible key for attention. Norms,
// activations and the optimizer count as nothing, though their time counts, and so does what is computed again.
static double step_flops(const struct model_config *c)
{
    double tokens = (double)c->batch * c->context, visible = ((double)c->context + 1) / 2;
    double table = c->tied || c->adapter.rank ? 0 : (double)c->vocab * c->width;
    double frozen = c->adapter.rank ? frozen_parameters(c) : 0;
    double heads = (double)c->heads * config_head_width(c);
    return tokens * (6 * ((double)tensors_parameters(c) - table) + 4 * frozen + 12.0 * c->layers * heads * visible);
}

// Our training, which goes on from turn to turn, and the others'.
struct stand {
    const struct model_config *config;
    const char *file;                    // of the language model that is taught, and ..
    const struct model_weights *frozen;  // .. its weights; or NULL
    uint32_t threads;
    struct dataset data;
    struct hyper_parameters hyper;
    enum hip_profile profiles[PROFILES];  // the default first
    struct trainer *trainers[PROFILES];
    uint32_t profile_count;
    struct inner_state state;
    float *params;
    double *seconds, last;  // of the steps under way
    uint32_t taken;
    struct step_rival rivals[STEP_RIVALS];
    uint32_t rival_count;
    // A step's median in each turn: ours, the others', and ours in further profiles.
    double taken_by[ALL][TURNS_MAX];
    uint32_t turns;
    char *why;  // CONFIG_WHY_SIZE bytes
};

// The hook runs between two steps: it is the stopwatch.
static bool stop_watch(void *context, uint32_t step, uint32_t steps, double loss)
{
    struct stand *s = context;
    (void)step, (void)steps, (void)loss;
    const double now = bench_work_now(s->threads);
    s->seconds[s->taken++] = now - s->last;
    s->last = now;
    return true;
}

static enum core_err run_ours(struct stand *s, uint32_t which, uint32_t steps, double *seconds)
{
    struct train_result result;
    struct train_task task = {.data = &s->data,
                              .seed = 1,
                              .steps = steps,
                              .total_steps = 1500,
                              .hyper = &s->hyper,
                              .hook = stop_watch,
                              .hook_context = s};
    s->seconds = seconds;
    s->taken = 0;
    s->last = bench_work_now(s->threads);
    return trainer_train_local(s->trainers[which], &task, &s->state, s->params, &result);
}

static int ascending(const void *a, const void *b)
{
    double x = *(const double *)a, y = *(const double *)b;
    return (x > y) - (x < y);
}

static uint32_t runners(const struct stand *s)
{
    return s->rival_count + s->profile_count;
}

// One turn of everybody: the median of `steps` steps, after one that finds its caches cold where there are several.
static enum core_err take_turn(struct stand *s, uint32_t steps)
{
    double seconds[STEPS_MAX + 1];
    uint32_t cold = steps > 1 ? 1 : 0;
    for (uint32_t i = 0; i < runners(s); i++) {
        if (i == 0 || i > s->rival_count) {
            enum core_err err = run_ours(s, i ? i - s->rival_count : 0, steps + cold, seconds);
            if (err) return err;
        } else if (!step_rival_run(&s->rivals[i - 1], steps + cold, seconds)) {
            return CORE_ERR_IO;
        }
        qsort(seconds + cold, steps, sizeof *seconds, ascending);
        if (s->turns < TURNS_MAX) s->taken_by[i][s->turns] = seconds[cold + steps / 2];
    }
    s->turns++;
    return CORE_ERR_OK;
}

// The most memory that anybody held during the steps that were measured.
static void report_memory(struct bench *b, const struct stand *s, struct bench_row *row)
{
    row->value = (double)usage_peak(getpid()) * 1e-6, row->unit = "MB", row->spread = 0, row->less_is_better = true;
    for (uint32_t i = 0; i < s->rival_count; i++) {
        row->beside = s->rivals[i].name;
        row->beside_value = (double)usage_peak(s->rivals[i].process.pid) * 1e-6;
        bench_report(b, row);
    }
    if (!s->rival_count) bench_report(b, row);
}

static void report(struct bench *b, struct stand *s)
{
    double *samples[ALL];
    struct bench_time times[ALL];
    const struct model_config *c = s->config;
    for (uint32_t i = 0; i < runners(s); i++) samples[i] = s->taken_by[i];
    bench_summary(samples, runners(s), s->turns, times);
    struct bench_row row = {.value = times[0].median * 1e3, .unit = "ms", .spread = times[0].spread};
    row.less_is_better = true;
    snprintf(row.name, sizeof row.name, "step %s, %u thread%s", c->name, s->threads, s->threads == 1 ? "" : "s");
    for (uint32_t i = 0; i + 1 < runners(s); i++) {
        row.beside = i < s->rival_count ? s->rivals[i].name : hip_profile_name(s->profiles[i + 1 - s->rival_count]);
        row.beside_value = times[i + 1].median * 1e3;
        row.ratio = times[i + 1].ratio, row.ratio_spread = times[i + 1].ratio_spread;
        bench_report(b, &row);
    }
    row.beside = NULL, row.ratio = 0, row.ratio_spread = 0;
    if (runners(s) == 1) bench_report(b, &row);
    row.value = (double)c->batch * c->context / times[0].median, row.unit = "tokens/s", row.less_is_better = false;
    bench_report(b, &row);
    row.value = step_flops(c) / times[0].median * 1e-9, row.unit = "GF/s";
    bench_report(b, &row);
    if (s->file) report_memory(b, s, &row);
}

static void open_rivals(struct bench *b, struct stand *s)
{
    double seconds[STEPS_MAX];
    char why[STEP_WHY_SIZE];
    const struct step_subject subject = {s->config, s->file, s->threads};
    for (uint32_t i = 0; i < step_rivals(&subject); i++) {
        struct step_rival *rival = &s->rivals[s->rival_count];
        if (!step_rival_open(rival, i, &subject, why)) {
            bench_say(b, "%s", why);
            continue;
        }
        bench_say(b, "%s compiles and warms up: %s", rival->name, s->config->name);
        if (step_rival_run(rival, 2, seconds)) {
            s->rival_count++;
        } else {
            bench_say(b, "%s is left out: it ended (step.log beside its installation)", rival->name);
            step_rival_close(rival);
        }
    }
}

// A short step is taken several times a turn; turns until the time is spent, 10 times that of a single kernel.
static enum core_err turns(struct bench *b, struct stand *s)
{
    double first[3];
    enum core_err err = CORE_ERR_OK;
    for (uint32_t i = s->profile_count; i-- > 0 && !err;) err = run_ours(s, i, 1, first);
    if (err) return err;
    bool brief = first[0] < 1;
    if (brief) err = run_ours(s, 0, 3, first);
    if (err) return err;
    if (bench_compare(b)) open_rivals(b, s);
    uint32_t steps = brief ? 10 : 1, least = brief ? 7 : 3;
    usage_peak_again(getpid());
    for (uint32_t i = 0; i < s->rival_count; i++) usage_peak_again(s->rivals[i].process.pid);
    for (double end = bench_now() + 10 * bench_seconds(b) * (s->rival_count + 1);
         !err && s->turns < TURNS_MAX && (s->turns < least || bench_now() < end);)
        err = take_turn(s, steps);
    return err;
}

// `s` says what is trained, and on what.
static enum core_err measure(struct bench *b, struct stand *s)
{
    struct hip_device *device;
    struct hip_stream *stream;
    bench_device(s->threads, &device, &stream);
    s->hyper = s->frozen ? hyper_of_adapter() : hyper_defaults();
    s->params = malloc(tensors_elements(s->config) * sizeof *s->params);
    enum core_err err = s->params ? inner_state_open(&s->state, s->config) : CORE_ERR_NO_MEMORY;
    if (s->frozen) s->profiles[s->profile_count++] = HIP_PROFILE_LESSON_Q8;
    s->profiles[s->profile_count++] = HIP_PROFILE_REPRO_INT8;
    s->profiles[s->profile_count++] = HIP_PROFILE_REPRO_FP32;
    for (uint32_t i = 0; i < s->profile_count && !err; i++)
        err = trainer_open(&s->trainers[i], device, s->config, s->frozen, s->profiles[i], 0, s->why);
    if (!err) {
        tensors_init(s->config, 1, s->params);
        err = turns(b, s);
    }
    if (!err) report(b, s);
    for (uint32_t i = 0; i < s->rival_count; i++) step_rival_close(&s->rivals[i]);
    for (uint32_t i = 0; i < s->profile_count; i++) trainer_close(s->trainers[i]);
    inner_state_close(&s->state);
    free(s->params);
    hip_stream_close(stream);
    hip_device_close(device);
    return err;
}

static int finish(enum core_err err, const char *why)
{
    if (err) fprintf(stderr, "bench step: %s%s%s\n", core_error_text(err), *why ? ": " : "", why);
    return err ? core_error_exit(err) : 0;
}

static int presets(struct bench *b, uint32_t from, uint32_t many)
{
    static const char *const names[] = {"small", "baby", "100m"};
    struct model_config large = synthetic_100m();
    if (!bench_full(b)) large.batch = 2;
    char why[CONFIG_WHY_SIZE] = "";
    enum core_err err = CORE_ERR_OK;
    uint8_t *text = malloc(TEXT_SIZE);
    if (!text) err = CORE_ERR_NO_MEMORY;
    for (uint32_t i = 0; text && i < TEXT_SIZE; i++)
        text[i] = (uint8_t)("the quick brown fox jumps "[i % 26] + i % 11 / 10);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        const struct model_config *preset = config_preset(names[i]);
        if (preset ? !bench_wants(b, names[i]) : !bench_is_named(b, names[i])) continue;
        for (uint32_t threads = from; !err && threads <= many; threads += many > from ? many - from : 1) {
            struct stand s = {.config = preset ? preset : &large, .threads = threads, .why = why};
            s.data = data_split(text, TEXT_SIZE);
            err = measure(b, &s);
        }
    }
    free(text);
    return finish(err, why);
}

// An adapter of a language model on the plays.
static int adapter(struct bench *b, uint32_t from, uint32_t many)
{
    struct bench_base base;
    char why[CONFIG_WHY_SIZE] = "", file[RIVALS_PATH_MAX];
    enum core_err err = CORE_ERR_OK;
    if (!bench_base_open(&base, bench_model(b), WINDOW, WINDOWS)) return core_error_exit(CORE_ERR_FAILED);
    for (uint32_t threads = from; !err && threads <= many; threads += many > from ? many - from : 1) {
        struct stand s = {.config = &base.config, .frozen = base.weights, .threads = threads, .why = why};
        s.file = realpath(bench_model(b), file);
        s.data = base.data;
        err = measure(b, &s);
    }
    bench_base_close(&base);
    return finish(err, why);
}

int bench_step(struct bench *b)
{
    const uint32_t many = bench_threads(b) ? bench_threads(b) : 2, from = bench_compare(b) ? many : 1;
    return bench_model(b) ? adapter(b, from, many) : presets(b, from, many);
}
