// Runs that any member may describe, with a text that any member may give: what a peer makes of them. It refuses, or it
// trains and measures; no check trips. The description's model and numbers come from the input, and its sizes follow
// from them, as whoever signs one would have it.
#include "unit/llm/model/tiny.h"

#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#include "llm/jobs/train/model_spec.h"
#include "llm/model/data.h"
#include "llm/model/tensors.h"
#include "llm/node/models/base_models.h"
#include "node/compute/compute.h"
#include "node/store/shared_files.h"
#include "llm/node/models/inner_steps.h"
#include "llm/node/models/held_out.h"
#include "unit/sched/synthetic.h"

enum { BASES = 3, STEPS_MAX = 2, ROWS_MAX = 512, TEXT_MAX = 4096, MEMORY = 96 << 20 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct rig {
    struct core_key key;
    struct shared_store store;
    struct base_models bases, *shared_bases;
    struct sched_topology *topology;
    struct compute compute;
    struct core_hash roots[BASES];
    struct model_config configs[BASES];
    char folder[32];
};

static struct rig *opened;

static void end(void)
{
    char command[64];
    compute_close(&opened->compute);
    base_models_close(&opened->bases);
    snprintf(command, sizeof command, "rm -r %s", opened->folder);
    if (system(command)) abort();
}

static void add_base(struct rig *r, uint32_t which)
{
    static const enum model_family base_families[BASES] = {FAMILY_LLAMA, FAMILY_QWEN2, FAMILY_QWEN3};
    r->configs[which] = tiny_config(base_families[which]);
    const struct slice file = tiny_model(&r->configs[which], HIP_WEIGHT_Q8_0, 1);
    const int fd = memfd_create("model", 0);
    check(fd >= 0 && write(fd, file.data, file.size) == (ssize_t)file.size);
    check(!shared_store_put_file(&r->store, fd, NULL, &r->roots[which]));
    close(fd);
    free((void *)(uintptr_t)file.data);
}

static struct rig *rig(void)
{
    if (opened) return opened;
    struct rig *r = opened = calloc(1, sizeof *r);
    const struct sched_lane lane = {.threads = 1, .memory_bytes = MEMORY, .duty_percent = 100};
    const uint8_t seed[CORE_SEED_SIZE] = {1};
    check(r && !sign_start());
    r->key = sign_key_from_seed(seed);
    snprintf(r->folder, sizeof r->folder, "/tmp/mycel-fuzz-XXXXXX");
    check(mkdtemp(r->folder));
    snprintf(r->store.path, sizeof r->store.path, "%s", r->folder);
    pthread_mutex_init(&r->store.mutex, NULL);
    check(!store_open(&r->store.store, r->folder, NULL));
    base_models_open(&r->bases, &r->store);
    for (uint32_t i = 0; i < BASES; i++) add_base(r, i);
    r->topology = synthetic_machine("package:1 core:1 pu:1");
    compute_open(&r->compute, "cpu", r->topology, &lane);
    r->shared_bases = &r->bases;
    r->compute.bases = &r->shared_bases;
    compute_begin(&r->compute);
    atexit(end);
    return r;
}

// What the encoded numbers are with some bytes changed: u8 place, u8 value each.
static void change(struct reader *in, struct writer *w)
{
    for (uint32_t edits = read_u8(in) % 4; edits > 0; edits--) {
        const uint8_t at = read_u8(in), value = read_u8(in);
        if (!in->failed) w->data[at % w->size] = value;
    }
}

static bool describe(const struct rig *r, struct reader *in, struct run_spec *s)
{
    uint8_t bytes[CONFIG_ENCODED_MAX + CONFIG_NAME_SIZE + HYPER_ENCODED_MAX];
    const uint8_t kind = read_u8(in);
    struct model_config config = *config_preset("small");
    s->has_base = kind % 4 < BASES;
    if (s->has_base) {
        s->base = r->roots[kind % 4];
        config = r->configs[(kind & 64 ? kind + 1 : kind) % 4 % BASES];
        config.adapter = (struct adapter){.rank = 2, .alpha = 4, .targets = PROJECTIONS_ALL};
    }
    config.batch = 2;
    config.context = 8;
    struct writer w = writer_over(bytes, sizeof bytes);
    config_encode(&w, &config);
    change(in, &w);
    struct reader back = reader_over(bytes, w.size);
    if (config_decode(&back, spec_model(s))) return false;
    struct hyper_parameters hyper = hyper_of_adapter();
    hyper.inner_steps = STEPS_MAX;
    w = writer_over(bytes, sizeof bytes);
    hyper_encode(&w, &hyper);
    change(in, &w);
    back = reader_over(bytes, w.size);
    if (hyper_decode(&back, &s->hyper)) return false;
    const uint8_t exponent = read_u8(in);
    s->elements = tensors_elements(spec_model(s));
    s->tensors = tensors_count(spec_model(s));
    for (uint32_t i = 0; i < s->tensors; i++) s->exponents[i] = (int8_t)(exponent ? exponent : -16);
    s->ramp = read_u8(in) % 4;
    s->val_windows = read_u8(in);
    s->rounds = 1 + read_u8(in);
    s->kernel_spec = hip_spec_hash(read_u8(in) % HIP_PROFILE_COUNT);
    uint8_t numbers[5] = {0};
    if (kind & 128) read_bytes(in, numbers, sizeof numbers);
    *spec_retention(s) = (struct retention){numbers[0], numbers[1] % 4, numbers[2], numbers[3] % 6, numbers[4]};
    s->level = LEVEL_NOW;
    s->member_count = 1;
    s->members[0] = (struct run_member){.id = r->key.id, .fresh = true};
    return !in->failed;
}

// Tokens from the input, or plain letters; either part may be too short or another model's.
static struct dataset text_of(struct reader *in, uint32_t context, uint8_t room[2 * TEXT_MAX])
{
    const uint8_t how = read_u8(in);
    const bool given = how & 1, whole_windows = how & 2;
    const size_t left = in->size - in->at, size = given && left < TEXT_MAX ? left : TEXT_MAX;
    if (given) memcpy(room, in->data + in->at, size);
    for (size_t i = given ? size : 0; i < 2 * TEXT_MAX; i++) room[i] = i % 4 ? 0 : (uint8_t)(i / 4 % 200);
    struct dataset data = data_split(room, given ? size : 2 * TEXT_MAX);
    if (whole_windows) data.train_size -= data.train_size % (((uint64_t)context + 1) * sizeof(uint32_t));
    return data;
}

static void train(struct rig *r, const struct run_spec *s, const struct dataset *data)
{
    static uint8_t update[MEMORY / 24];
    static float params[MEMORY / 24];
    const _Atomic bool cancelled = s->hyper.inner_steps > STEPS_MAX;
    struct train_result result;
    struct inner_steps steps = {.spec = s,
                                .data = data,
                                .steps = manifest_steps(&(struct manifest){0}, s),
                                .params = params,
                                .exponents = s->exponents,
                                .update = (int8_t *)update,
                                .cancelled = &cancelled};
    const struct held_out held_out = {
        .params = params, .data = data, .part = {.windows = s->val_windows, .stride = 1}, .cancelled = &cancelled};
    uint64_t read;
    double loss;
    // Time alone: neither is read past, nor is more of it anything new.
    if (s->elements > sizeof update || (uint64_t)spec_model(s)->batch * spec_model(s)->context > ROWS_MAX) return;
    tensors_init(spec_model(s), s->seed, params);
    (void)!inner_steps_take(&steps, &r->compute, &result);
    (void)!work_held_out_loss(&r->compute, s, &held_out, &read, &loss);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct run_spec made, spec;
    static uint8_t bytes[RUN_SPEC_LIMIT], text[2 * TEXT_MAX];
    struct rig *r = rig();
    struct reader in = reader_over(data, size);
    struct core_hash run;
    memset(&made, 0, sizeof made);
    if (!describe(r, &in, &made)) return 0;
    const struct dataset tokens = text_of(&in, spec_model(&made)->context, text);
    struct writer w = writer_over(bytes, sizeof bytes);
    run_spec_encode(&w, &made, &r->key, &run);
    if (run_spec_decode((struct slice){bytes, w.size}, &spec, &run) || !train_kind.valid(&spec)) return 0;
    train(r, &spec, &tokens);
    return 0;
}
