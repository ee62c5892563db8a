// Counts of the GPU kernels for a layer with the shapes of Llama 8B in Q4_K (gpu.sh). The fake driver runs one block of
// each launch as PTX, counts the instructions and loads of its threads, and multiplies by the number of blocks. Loads
// are those from global memory, whichever cache would serve them; an instruction counts once for each thread.
#include <string.h>

#include "core/check.h"
#include "fake/fake.h"
#include "hip/check_log.h"
#include "llm/hip/gpu/gpu_args.h"
#include "llm/model/answer/answer.h"
#include "llm/model/model.h"
#include "llm/model/synthetic.h"
#include "llm/model/views.h"
#include "llm/model/weights_copy.h"

enum {
    PROMPT = 512,
    VOCAB = 32,  // so that the head hardly counts
    WARM_UP = 3,
    FEW_ROWS = 64,
};

static struct fake_control *control;
static struct hip_device *device;
static struct model_config config;
static struct weights_copy copy;
static double weights;  // of the layer
static bool verbose, above;

static void must(enum core_err err)
{
    if (err) fprintf(stderr, "counts: %s\n", core_error_text(err));
    check(!err);
}

static void begin(void)
{
    for (struct fake_kernel *k = control->kernels; k->name; k++) *k = (struct fake_kernel){.name = k->name};
    control->waits = control->graphs = 0;
}

// All kernels since begin(); `each` is what -v divides by.
static struct fake_kernel total(const char *what, double each)
{
    struct fake_kernel sum = {0};
    printf("%s\n", what);
    for (const struct fake_kernel *k = control->kernels; k->name; k++) {
        sum.launches += k->launches, sum.instructions += k->instructions;
        sum.loads += k->loads, sum.bytes += k->bytes, sum.shared_loads += k->shared_loads;
        if (verbose && k->launches)
            printf("    %-20s %4llu launches %8.4f instructions %8.4f loads %8.4f bytes %8.4f shared loads\n", k->name,
                   (unsigned long long)k->launches, (double)k->instructions / each, (double)k->loads / each,
                   (double)k->bytes / each, (double)k->shared_loads / each);
    }
    return sum;
}

// `most` 0: it has no limit.
static void figure(double value, const char *unit, double most)
{
    const bool wrong = most > 0 && (value > most || value <= 0);
    printf("  %8.4g %s", value, unit);
    if (most > 0) printf(" (%s %g)", wrong ? "FAILED: the limit is" : "at most", most);
    printf("\n");
    above = above || wrong;
}

static void for_each_multiply_add(const char *what, bool limited)
{
    const struct fake_kernel sum = total(what, weights * PROMPT);
    figure((double)sum.bytes / (weights * PROMPT), "loaded bytes for each multiply-add", limited ? 0.05 : 0);
    figure((double)sum.instructions / (weights * PROMPT), "instructions for each multiply-add", limited ? 0.6 : 0);
}

// ---- products, with the quantising and transposing that they need ----

static void multiply(struct hip_stream *s, struct hip_weight w, float *x, uint32_t rows, bool back)
{
    hip_zero(s, x, sizeof *x);  // each product has rows of its own to quantise
    hip_frozen(s, &(struct hip_frozen){.weight = w,
                                       .x = x,
                                       .y = x + (size_t)PROMPT * config.inner,
                                       .ldx = back ? w.rows : w.columns,
                                       .ldy = back ? w.columns : w.rows,
                                       .rows = rows,
                                       .back = back});
    must(hip_stream_wait(s));
}

static void products(const char *what, enum hip_profile profile, bool back, bool limited)
{
    struct hip_stream *s;
    void *x;
    must(hip_stream_open(device, &s));
    must(hip_alloc(device, 2 * sizeof(float) * PROMPT * config.inner, &x));
    hip_stream_profile(s, profile);
    // A check at first use must see all its blocks.
    struct hip_weight small = copy.weights.layers->q;
    small.rows = small.columns = 256;
    control->sample = false;
    multiply(s, small, x, FEW_ROWS, back);
    control->sample = true;
    begin();
    for (enum projection p = 0; p < PROJECTIONS; p++)
        multiply(s, *model_views_matrix(copy.weights.layers, p), x, PROMPT, back);
    for_each_multiply_add(what, limited);
    hip_free(device, x);
    hip_stream_close(s);
}

// ---- a training step in repro-int8 ----

// One layer of the model of 100M. The multiply-adds are those of its matrices: three for each weight and token.
// Blocks of attention and of the embedding's gradient differ in their work, so -v overstates these kernels.
static void training_step(const char *what, double most)
{
    struct model_config c = synthetic_100m();
    struct hip_stream *s;
    struct model model;
    void *vectors;
    c.layers = 1;
    const size_t rows = (size_t)c.batch * c.context;
    const double each = 3 * (double)tensors_parameters(&c) * (double)rows;
    float *losses = calloc(2 * rows, sizeof *losses);  // the tokens lie behind them
    check(losses);
    must(hip_stream_open(device, &s));
    hip_stream_profile(s, HIP_PROFILE_REPRO_INT8);
    must(hip_alloc(device, 2 * tensors_elements(&c) * sizeof(float), &vectors));
    must(model_open(&model, device, s, &c, NULL, (struct model_plan){MODEL_PASS_ROWS_GPU, KEEPS_ALL, true}));
    // A check at first use must see all its blocks.
    const struct hip_int8 tile = {vectors, 1, 1, true};
    control->sample = false;
    hip_int8_gemm(s, &(struct hip_int8_gemm){tile, tile, NULL, model.dx, 1});
    must(hip_stream_wait(s));
    control->sample = true;
    begin();
    must(model_gradient(&model, vectors, (uint8_t *)(losses + rows), c.batch, (float *)vectors + tensors_elements(&c),
                        losses));
    (void)total(what, each);
    const struct fake_kernel *k = control->kernels;
    const uint64_t products = k[GPU_int8_matrix].instructions + k[GPU_int8_dots].instructions;
    figure((double)products / each, "instructions of the products for each multiply-add", most);
    figure((double)k[GPU_int8_round].instructions / each, "instructions of rounding for each multiply-add", 0);
    model_close(&model);
    hip_free(device, vectors);
    hip_stream_close(s);
    free(losses);
}

// ---- passes of an answer, with all their kernels ----

static void pass(struct answer_reader *reader, struct answer *a, uint32_t count)
{
    static const uint32_t tokens[PROMPT];
    must(answer_add(a, tokens, count));
    must(answers_read(reader, &a, 1));
}

static void passes(void)
{
    struct answer_reader *reader;
    struct answer *a;
    const struct answer_options options = {
        .config = &config, .weights = &copy.weights, .profile = HIP_PROFILE_ANSWER_Q8, .rows = PROMPT};
    must(answer_reader_open(&reader, device, &options));
    must(answer_open(&a, reader, NULL));
    begin();
    pass(reader, a, PROMPT);
    for_each_multiply_add("the whole pass of that prompt, with attention", false);
    answer_keep(a, 0);
    for (int i = 0; i < WARM_UP; i++) pass(reader, a, 1);
    begin();
    pass(reader, a, 1);
    const struct fake_kernel sum = total("a written token of a short text: its whole pass", weights / 32);
    figure((double)sum.loads / (weights / 32), "loads for 32 weights", 4);
    figure((double)sum.shared_loads / (weights / 32), "loads from shared memory for 32 weights", 0);
    figure((double)sum.instructions / (weights / 32), "instructions for 32 weights", 0);
    figure((double)sum.launches, "kernels", 0);
    figure((double)control->graphs, "launches of a graph", 1);
    figure((double)control->waits, "waits", 1);
    answer_close(a);
    answer_reader_close(reader);
}

static void open_device(const struct synthetic_model *m, bool tested)
{
    hip_checks_assume_tested(tested);
    must(hip_device_open("nvidia", NULL, &device));
    must(weights_copy_open(&copy, device, &m->weights, &config, config_whole(&config)));
}

static void close_device(void)
{
    weights_copy_close(&copy);
    hip_device_close(device);
}

// gpu-counts FAKE_DRIVER [-v]
int main(int argc, char **argv)
{
    struct synthetic_model m;
    if (argc < 2 || setenv("MYCEL_FAKE_DRIVER", argv[1], 1) || !(control = fake_use())) return 2;
    verbose = argc > 2 && !strcmp(argv[2], "-v");
    config = synthetic_llama_8b(1, VOCAB);
    must(synthetic_open(&m, &config, HIP_WEIGHT_Q4_K));
    for (enum projection p = 0; p < PROJECTIONS; p++) {
        const struct hip_weight *w = model_views_matrix(m.weights.layers, p);
        weights += (double)w->rows * w->columns;
    }
    open_device(&m, false);
    products("lesson-q8 forward, before `hw --test` has passed", HIP_PROFILE_LESSON_Q8, false, true);
    products("lesson-q8 backward, before `hw --test` has passed", HIP_PROFILE_LESSON_Q8, true, true);
    training_step("a step of repro-int8, before `hw --test` has passed", 0.4);
    close_device();
    open_device(&m, true);
    products("lesson-q8 forward", HIP_PROFILE_LESSON_Q8, false, true);
    products("lesson-q8 backward", HIP_PROFILE_LESSON_Q8, true, true);
    products("the products of a prompt of 512 tokens", HIP_PROFILE_ANSWER_Q8, false, true);
    passes();
    training_step("a step of repro-int8", 0.1);
    close_device();
    synthetic_close(&m);
    return above;
}
