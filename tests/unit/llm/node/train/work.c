// Work without a session: a trainer's round is replayed to the bits that training made, text is written in pieces, and
// both, as well as measuring, end without another word when they are cancelled.
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "unit_test.h"

#include "llm/jobs/train/model_spec.h"
#include "runs/train/update/compress.h"
#include "llm/model/outer.h"
#include "node/compute/devices.h"
#include "node/node.h"
#include "node/runtime.h"
#include "node/home/self.h"
#include "node/store/transfers.h"
#include "llm/node/models/model_kernels.h"
#include "llm/node/inference/generate.h"
#include "node/parts.h"
#include "llm/node/models/inner_steps.h"
#include "node/compute/measure.h"
#include "llm/node/train/replay.h"
#include "unit/llm/model/tiny_bytes.h"
#include "unit/sched/synthetic.h"

enum { TEXT_SIZE = 4000, SLOT = 3, WANTED = 60 };

struct fixture {
    struct runtime rt;
    struct self self;
    struct node_options options;
    struct devices devices;
    struct shared_store store;
    struct transfers transfers;
    struct runs runs;
    struct work_parts parts;
    struct inference room;
    struct local_run run;
    struct snapshot *state;
    uint8_t text[TEXT_SIZE];
};

static void make_run(struct fixture *f)
{
    struct run_spec *spec = &f->run.spec;
    for (int i = 0; i < TEXT_SIZE; i++) f->text[i] = (uint8_t)('a' + i * i % 23);
    *spec_model(spec) = tiny;
    spec->hyper = hyper_defaults();
    spec->hyper.inner_steps = 2;
    spec->seed = 5;
    spec->rounds = 4;
    spec->kernel_spec = hip_spec_hash(HIP_PROFILE_REPRO_FP32);
    spec->elements = tensors_elements(&tiny);
    spec->tensors = tensors_count(&tiny);
    compress_first_exponents(tensors_count(&tiny), &spec->hyper, 8, spec->exponents);
    f->run.id.bytes[0] = 9;
    f->run.has_spec = true;
    f->run.text.data = data_split(f->text, TEXT_SIZE);
    f->run.text.state = RUN_TEXT_READY;
    assert_int_equal(snapshot_new(&f->state, spec->elements, false), CORE_ERR_OK);
    tensors_init(&tiny, spec->seed, f->state->params);
    f->state->params_hash = tensors_hash(&tiny, f->state->params, NULL);
    f->state->outer_hash = outer_hash(&tiny, 0, NULL);
    assert_int_equal(snapshot_save(&f->rt.home, &f->run.id, f->state), CORE_ERR_OK);
}

static int setup(void **state)
{
    struct fixture *f = *state = calloc(1, sizeof *f);
    char path[HOME_PATH_SIZE + 256], why[SCHED_WHY_SIZE] = "";
    assert_non_null(f);
    snprintf(f->rt.home.path, sizeof f->rt.home.path, "/tmp/mycel-test-work-XXXXXX");
    assert_non_null(mkdtemp(f->rt.home.path));
    f->rt.loop = pthread_self();
    f->options.gpus = "none";
    f->self.options = &f->options;
    f->devices.rt = &f->rt;
    f->devices.options = &f->options;
    f->transfers.rt = f->runs.rt = &f->rt;
    f->parts = (struct work_parts){.rt = &f->rt,
                                   .self = &f->self,
                                   .devices = &f->devices,
                                   .runs = &f->runs,
                                   .store = &f->store,
                                   .transfers = &f->transfers};
    f->room =
        (struct inference){.rt = &f->rt, .self = &f->self, .devices = &f->devices, .memory = {.devices = &f->devices}};
    home_file(&f->rt.home, "store", path);
    pthread_mutex_init(&f->store.mutex, NULL);
    assert_int_equal(store_open(&f->store.store, path, NULL), CORE_ERR_OK);
    f->devices.topology = synthetic_machine("package:1 core:2 pu:1");
    assert_int_equal(inbox_open(&f->rt.inbox), CORE_ERR_OK);
    f->devices.kernels = &model_kernels;
    assert_int_equal(devices_open(&f->devices, why), CORE_ERR_OK);
    make_run(f);
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    char command[64 + HOME_PATH_SIZE];
    generate_stop(&f->room);
    devices_stop(&f->devices);
    inbox_take(&f->rt.inbox);
    devices_close(&f->devices);
    inbox_close(&f->rt.inbox);
    sched_topology_close(f->devices.topology);
    snapshot_release(f->state);
    store_close(f->store.store);
    snprintf(command, sizeof command, "rm -r %s", f->rt.home.path);
    free(f);
    return system(command);
}

// What a device has done is still its job until the loop has taken it back.
static bool busy(const struct fixture *f)
{
    return f->devices.aside.current || f->devices.device[DEVICE_CPU].current;
}

static void turn_once(struct fixture *f)
{
    struct pollfd fd = {.fd = f->rt.inbox.fd, .events = POLLIN};
    assert_int_equal(poll(&fd, 1, 60000), 1);
    inbox_take(&f->rt.inbox);
}

// The loop's side, until `*ended` or, where that is NULL, until no device has a job.
static void turn(struct fixture *f, const bool *ended)
{
    while (ended ? !*ended : busy(f)) turn_once(f);
}

// ---- replaying ----

struct replayed {
    bool ended;
    struct replay_result result;
    uint32_t stages;  // told, a bit each
};

static void replay_progress(void *context, enum replay_stage stage, enum replay_source source)
{
    struct replayed *r = context;
    assert_true(source == (stage == REPLAY_STATE ? REPLAY_FRESH : REPLAY_HERE));
    r->stages |= 1u << stage;
}

static void replay_ended(void *context, const struct replay_result *result)
{
    struct replayed *r = context;
    assert_false(r->ended);
    r->ended = true;
    r->result = *result;
}

// What the trainer of round 0 in SLOT commits to.
static struct core_hash train(struct fixture *f, uint32_t windows)
{
    const struct run_spec *spec = &f->run.spec;
    struct compute compute;
    struct inner_state inner;
    struct train_result result;
    const _Atomic bool cancelled = false;
    int8_t *update = malloc(spec->elements);
    compute_open(&compute, "cpu", f->devices.topology, &(struct sched_lane){.threads = 1, .duty_percent = 100});
    compute_begin(&compute);
    assert_int_equal(inner_state_open(&inner, &tiny), CORE_ERR_OK);
    inner_state_reset(&inner);
    struct inner_steps steps = {.spec = spec,
                                .data = &f->run.text.data,
                                .steps = manifest_steps(&(struct manifest){0}, spec),
                                .slot = SLOT,
                                .windows = windows,
                                .params = f->state->params,
                                .exponents = spec->exponents,
                                .state = &inner,
                                .update = update,
                                .cancelled = &cancelled};
    assert_int_equal(inner_steps_take(&steps, &compute, &result), CORE_ERR_OK);
    struct core_hash root = tensors_hash_update(&tiny, update, NULL);
    compute_close(&compute);
    inner_state_close(&inner);
    free(update);
    return root;
}

static struct replay_task task_of(struct fixture *f, struct replayed *r)
{
    struct replay_task task = {.run = &f->run, .progress = replay_progress, .ended = replay_ended, .context = r};
    task.manifest.params = f->state->params_hash;
    memcpy(task.manifest.exponents, f->run.spec.exponents, sizeof task.manifest.exponents);
    task.commit.slot = SLOT;
    task.commit.fresh = true;
    return task;
}

// Of a batch, and of as many windows as the round's manifest gave the trainer.
static void the_same_steps_give_the_same_bits(void **state)
{
    struct fixture *f = *state;
    const struct core_hash batch = train(f, 0), more = train(f, 5);
    assert_false(hash_equal(&batch, &more));
    for (uint16_t windows = 0; windows <= 5; windows += 5) {
        struct replayed r = {0};
        struct replay *replay;
        struct replay_task task = task_of(f, &r);
        task.manifest.windows[SLOT] = windows;
        task.commit.update_root = windows ? more : batch;
        assert_int_equal(replay_start(&replay, &f->parts, &task), CORE_ERR_OK);
        turn(f, &r.ended);
        assert_int_equal(r.result.trouble, REPLAY_DONE);
        assert_true(r.result.equal);
        assert_int_equal(r.stages, 1u << REPLAY_PARAMS | 1u << REPLAY_STATE | 1u << REPLAY_TEXT | 1u << REPLAY_STEPS);
    }
}

static void a_replay_that_is_cancelled_says_nothing(void **state)
{
    struct fixture *f = *state;
    struct replayed r = {0};
    struct replay *replay;
    struct replay_task task = task_of(f, &r);
    assert_int_equal(replay_start(&replay, &f->parts, &task), CORE_ERR_OK);
    assert_false(replay_waits(replay));
    replay_cancel(replay);
    turn(f, NULL);
    assert_false(r.ended);
}

// ---- generating ----

struct heard {
    bool ended, last;
    enum core_err err;
    uint8_t text[WANTED];
    size_t size;
    struct generation *cancel;  // at the first piece
    bool cancelled;
};

static bool text_came(void *context, struct slice text, bool last)
{
    struct heard *w = context;
    assert_true(!w->last && text.size <= GENERATE_TEXT && w->size + text.size <= WANTED);
    memcpy(w->text + w->size, text.data, text.size);
    w->size += text.size;
    w->last = last;
    if (w->cancel) generate_cancel(w->cancel);
    w->cancelled = w->cancel;
    return true;
}

static void text_ended(void *context, enum core_err err, const char *why, const struct generated *what)
{
    struct heard *w = context;
    assert_true(!w->ended && what->tokens == w->size && !why[0] && what->left_out == 0);
    w->ended = true;
    w->err = err;
}

static struct generation *generate(struct fixture *f, struct heard *w, bool in_memory)
{
    struct generation *g;
    struct generate_task task = {
        .room = &f->room,
        .config = tiny,
        .prompt = {(const uint8_t *)"abc", 3},
        .max_tokens = WANTED,
        .sampling = {.temperature = 1, .top_p = 1, .seed = 7},
        .trained = {.home = &f->rt.home, .run = f->run.id, .state = in_memory ? snapshot_hold(f->state) : NULL},
        .progress = text_came,
        .ended = text_ended,
        .context = w};
    if (!in_memory) run_params_name(task.trained.name, &f->run.id, 0, 0);
    assert_int_equal(generate_start(&g, &task), CORE_ERR_OK);
    return g;
}

static void text_comes_in_pieces(void **state)
{
    struct fixture *f = *state;
    struct heard a = {0}, b = {0};
    generate(f, &a, true);
    turn(f, &a.ended);
    generate(f, &b, false);  // the same parameters out of their file
    turn(f, &b.ended);
    assert_int_equal(a.err, CORE_ERR_OK);
    assert_int_equal(b.err, CORE_ERR_OK);
    assert_true(a.last && b.last);
    assert_int_equal(a.size, WANTED);
    assert_memory_equal(a.text, b.text, WANTED);
}

static void text_that_is_cancelled_stops(void **state)
{
    struct fixture *f = *state;
    struct heard w = {0};
    w.cancel = generate(f, &w, true);
    turn(f, &w.cancelled);
    const size_t size = w.size;
    turn_once(f);
    generate_stop(&f->room);
    assert_true(size > 0 && w.size == size && !w.ended);
}

// ---- measuring ----

static void measured(void *context)
{
    *(bool *)context = true;
}

static void devices_are_measured(void **state)
{
    struct fixture *f = *state;
    struct measuring *m, *other;
    bool ended = false, cancelled = false;
    assert_int_equal(measure_start(&m, &f->devices, measured, &ended), CORE_ERR_OK);
    assert_int_equal(measure_start(&other, &f->devices, measured, &cancelled), CORE_ERR_OK);
    assert_string_equal(measure_waits_for(m), "cpu");
    measure_cancel(other);
    turn(f, &ended);
    assert_false(cancelled);
    assert_true(f->devices.device[DEVICE_CPU].rates.gflops > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_same_steps_give_the_same_bits, setup, teardown),
        cmocka_unit_test_setup_teardown(a_replay_that_is_cancelled_says_nothing, setup, teardown),
        cmocka_unit_test_setup_teardown(text_comes_in_pieces, setup, teardown),
        cmocka_unit_test_setup_teardown(text_that_is_cancelled_stops, setup, teardown),
        cmocka_unit_test_setup_teardown(devices_are_measured, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
