// Devices, emulated GPUs among them: work moves off one that fails and leaves no trace there, lost ones are tried again
// with growing waits, peers of one host divide them, and every job ends exactly once.
#include "node/compute/devices.h"

#include <poll.h>
#include <sched.h>
#include <semaphore.h>
#include <stdlib.h>
#include <string.h>

#include <zmq.h>

#include "fake/fake.h"
#include "node/clock.h"
#include "node/node.h"
#include "node/runtime.h"
#include "test_folder.h"
#include "unit_test.h"
#include "unit/sched/synthetic.h"
#include "llm/node/models/model_kernels.h"

struct fixture {
    struct runtime rt;
    struct devices *all;
    struct node_options options;
    struct fake_control *fake;
    char folder[64], why[SCHED_WHY_SIZE];
    sem_t gate;  // for work that waits
};

static void open_node(struct fixture *f, const char *gpus)
{
    snprintf(f->folder, sizeof f->folder, "/tmp/mycel-test-devices-XXXXXX");
    assert_non_null(mkdtemp(f->folder));
    f->all = calloc(1, sizeof *f->all);
    assert_non_null(f->all);
    f->options.gpus = gpus;
    f->all->rt = &f->rt;
    f->all->kernels = &model_kernels;
    f->all->options = &f->options;
    f->rt.now_ms = 1000;
    snprintf(f->rt.home.path, sizeof f->rt.home.path, "%s", f->folder);
    f->all->topology = synthetic_machine("package:1 core:2 pu:1");
    assert_int_equal(inbox_open(&f->rt.inbox), CORE_ERR_OK);
    sem_init(&f->gate, 0, 0);
}

// A peer that uses no GPU.
static void open_processor(struct fixture *f)
{
    open_node(f, "none");
    assert_int_equal(devices_open(f->all, f->why), CORE_ERR_OK);
}

static void close_node(struct fixture *f)
{
    devices_stop(f->all);
    inbox_take(&f->rt.inbox);
    devices_close(f->all);
    inbox_close(&f->rt.inbox);
    sched_topology_close(f->all->topology);
    free(f->all);
    sem_destroy(&f->gate);
    assert_int_equal(test_folder_remove(f->folder), 0);
}

// Lets the loop's side go on until `*count` reaches `wanted`.
static void pump(struct fixture *f, const uint32_t *count, uint32_t wanted)
{
    while (*count < wanted) {
        struct pollfd fd = {.fd = f->rt.inbox.fd, .events = POLLIN};
        assert_int_equal(poll(&fd, 1, 60000), 1);
        inbox_take(&f->rt.inbox);
    }
}

static void pump_tries(struct fixture *f)
{
    for (uint32_t i = 0; i < f->all->count; i++) {
        while (f->all->device[i].trying) {
            struct pollfd fd = {.fd = f->rt.inbox.fd, .events = POLLIN};
            assert_int_equal(poll(&fd, 1, 60000), 1);
            inbox_take(&f->rt.inbox);
            i = 0;
        }
    }
}

// ---- a piece of work that needs its device ----

struct work {
    struct device_job device_job;
    float x[4];       // as the device made it
    sem_t *gate;      // waits for it first
    uint32_t undone;  // times
    uint32_t *finished;
    char on[16];        // who made it
    int policy;         // of the thread that did
    enum core_err err;  // how it ended
};

static enum core_err use_device(struct work *w, struct hip_device *d)
{
    const float in[4] = {1, 2, 3, 4};
    struct hip_stream *s;
    void *memory;
    enum core_err err = hip_stream_open(d, &s);
    if (err) return err;
    err = hip_alloc(d, sizeof in, &memory);
    if (!err) {
        hip_upload(s, memory, in, sizeof in);
        hip_scale(s, &(struct hip_scale){.x = memory, .count = 4, .factor = 2});
        hip_download(s, w->x, memory, sizeof in);
        err = hip_stream_wait(s);
        hip_free(d, memory);
    }
    hip_stream_close(s);
    return err;
}

static void work_run(struct device_job *j, struct compute *c)
{
    struct work *w = (struct work *)j;
    struct hip_device *device;
    if (w->gate) sem_wait(w->gate);
    enum core_err err = compute_device(c, HIP_USE_TRAINING, &device);
    if (!err) err = compute_judge(c, use_device(w, device));
    snprintf(w->on, sizeof w->on, "%s", c->name);
    w->policy = sched_getscheduler(0);
    j->job.err = err;
}

static void work_undo(struct device_job *j)
{
    struct work *w = (struct work *)j;
    w->undone++;
    memset(w->x, 0, sizeof w->x);
}

static void work_finished(struct worker_job *job)
{
    struct work *w = (struct work *)job;
    w->err = job->err;
    ++*w->finished;
}

static struct work work_new(uint32_t *finished, sem_t *gate)
{
    return (struct work){.device_job = {.job = {.name = "work"},
                                        .kind = SCHED_CLASS_TRAINING,
                                        .gflop = 1,
                                        .run = work_run,
                                        .undo = work_undo,
                                        .finished = work_finished},
                         .gate = gate,
                         .finished = finished};
}

static void check_made(const struct work *w, const char *on)
{
    const float wanted[4] = {2, 4, 6, 8};
    assert_int_equal(w->err, CORE_ERR_OK);
    assert_string_equal(w->on, on);
    assert_memory_equal(w->x, wanted, sizeof wanted);
}

// Submits it alone.
static void expect_made(struct fixture *f, struct work *w, const char *on)
{
    devices_submit(f->all, &w->device_job);
    pump(f, w->finished, *w->finished + 1);
    check_made(w, on);
}

// ---- cases ----

static void the_cpu_alone(void **state)
{
    struct fixture f = {0};
    uint32_t finished = 0;
    open_processor(&f);
    assert_int_equal(f.all->count, 1);
    struct work a = work_new(&finished, NULL), b = work_new(&finished, NULL), c = work_new(&finished, NULL);
    b.device_job.kind = SCHED_CLASS_OTHER;
    c.device_job.aside = true;
    devices_submit(f.all, &a.device_job);
    devices_submit(f.all, &b.device_job);
    devices_submit(f.all, &c.device_job);
    pump(&f, &finished, 3);
    check_made(&a, "cpu");
    check_made(&b, "cpu");
    check_made(&c, "cpu");
    assert_ptr_equal(c.device_job.device, &f.all->aside);
    close_node(&f);
}

// A thread can't come first again by itself, so each has its own.
static void others_work_comes_last(void **state)
{
    struct fixture f = {0};
    uint32_t finished = 0;
    open_processor(&f);
    struct work a[4];
    for (uint32_t i = 0; i < 4; i++) {
        a[i] = work_new(&finished, NULL);
        a[i].device_job.subject.bytes[0] = 1;
        a[i].device_job.for_others = i % 2 == 0;
        devices_submit(f.all, &a[i].device_job);
    }
    pump(&f, &finished, 4);
    for (uint32_t i = 0; i < 4; i++) {
        check_made(&a[i], "cpu");
        assert_int_equal(a[i].policy, i % 2 == 0 ? SCHED_IDLE : SCHED_OTHER);
    }
    close_node(&f);
}

static void others_work_stands_still_and_makes_way(void **state)
{
    struct fixture f = {0};
    uint32_t finished = 0, own = 0;
    open_processor(&f);
    atomic_store(&f.all->throttles.suspended, true);
    struct work a = work_new(&finished, NULL), b = work_new(&own, NULL);
    a.device_job.subject.bytes[0] = b.device_job.subject.bytes[0] = 1;
    a.device_job.for_others = true;
    devices_submit(f.all, &a.device_job);
    assert_true(devices_lent(f.all));
    assert_int_equal(poll(&(struct pollfd){.fd = f.rt.inbox.fd, .events = POLLIN}, 1, 200), 0);
    devices_submit(f.all, &b.device_job);
    assert_true(a.device_job.called_off);
    pump(&f, &own, 1);
    assert_int_equal(finished, 1);
    check_made(&b, "cpu");
    close_node(&f);
}

static void what_waits_at_the_end_is_interrupted(void **state)
{
    struct fixture f = {0};
    uint32_t finished = 0;
    open_processor(&f);
    struct work a = work_new(&finished, &f.gate), b = work_new(&finished, NULL);
    devices_submit(f.all, &a.device_job);
    devices_submit(f.all, &b.device_job);
    sem_post(&f.gate);
    close_node(&f);
    assert_int_equal(finished, 2);
    assert_int_equal(b.err, CORE_ERR_INTERRUPTED);
}

// As NVIDIA's driver alone.
static struct fake_control *use_nvidia(void)
{
    struct fake_control *fake = fake_use();
    unsetenv("MYCEL_HIP_LIBRARY");
    return fake;
}

// The first GPU is by far the fastest, as far as is known.
static void set_rates(struct fixture *f)
{
    for (uint32_t i = 0; i < 3; i++) {
        uint32_t number = f->all->device[i].number;
        if (number != SCHED_NO_LANE) f->all->load.lanes[number].rate = i == 0 ? 1 : i == 1 ? 1e9 : 1e6;
    }
}

// Two emulated GPUs, measured, the first by far the fastest.
static bool open_gpus(struct fixture *f)
{
    f->fake = use_nvidia();
    if (!f->fake) return false;
    open_node(f, "nvidia:0,nvidia:1");
    assert_int_equal(devices_open(f->all, f->why), CORE_ERR_OK);
    assert_int_equal(f->all->count, 3);
    pump_tries(f);
    for (uint32_t i = 0; i < 3; i++) {
        struct device *l = &f->all->device[i];
        assert_true(l->rates.gflops > 0 && l->rates.gbytes_per_s > 0);
    }
    f->fake->fail_once = false;
    set_rates(f);
    return true;
}

static bool first_is_drawn_with(void *context, const struct device *d, bool strictly)
{
    return d == &((struct fixture *)context)->all->device[1];
}

static void who_draws_has_the_gpu_for_himself(void **state)
{
    struct fixture f = {0};
    uint32_t finished = 0;
    if (!open_gpus(&f)) return;
    f.all->drawn_with = first_is_drawn_with;
    f.all->drawn_context = &f;
    struct work others = work_new(&finished, NULL), own = work_new(&finished, NULL);
    others.device_job.for_others = true;
    expect_made(&f, &others, "nvidia:1");
    expect_made(&f, &own, "nvidia:0");
    close_node(&f);
}

static void what_devices_hold_is_given_back(void **state)
{
    struct fixture f = {0};
    uint32_t finished = 0;
    open_processor(&f);
    struct work a = work_new(&finished, &f.gate), b = work_new(&finished, NULL);
    devices_submit(f.all, &a.device_job);
    assert_false(devices_shut(f.all));  // it is at work
    sem_post(&f.gate);
    pump(&f, &finished, 1);
    assert_true(devices_shut(f.all));
    while (f.all->device[DEVICE_CPU].current) {
        assert_int_equal(poll(&(struct pollfd){.fd = f.rt.inbox.fd, .events = POLLIN}, 1, 60000), 1);
        inbox_take(&f.rt.inbox);
    }
    assert_null(f.all->device[DEVICE_CPU].compute.device);
    devices_submit(f.all, &b.device_job);  // opened again
    pump(&f, &finished, 2);
    check_made(&b, "cpu");
    close_node(&f);
}

static void moves_off_what_fails(void **state)
{
    struct fixture f = {0};
    uint32_t finished = 0;
    if (!open_gpus(&f)) return;
    struct work a = work_new(&finished, NULL);
    expect_made(&f, &a, "nvidia:0");
    assert_int_equal(a.undone, 0);
    // One failure: the next device does it. Failures for ever: the CPU.
    f.fake->fail = "launch";
    f.fake->fail_after = 0;
    f.fake->fail_once = true;
    struct work b = work_new(&finished, NULL);
    set_rates(&f);
    expect_made(&f, &b, "nvidia:1");
    assert_int_equal(b.undone, 1);
    assert_int_equal(device_state(f.all, &f.all->device[1]), DEVICE_LOST);
    assert_true(f.all->device[1].why[0] != 0);
    f.fake->fail = "alloc";
    f.fake->fail_once = false;
    struct work c = work_new(&finished, NULL);
    expect_made(&f, &c, "cpu");
    assert_int_equal(device_state(f.all, &f.all->device[2]), DEVICE_LOST);
    f.fake->fail = NULL;
    close_node(&f);
}

static void what_waited_on_it_moves_too(void **state)
{
    struct fixture f = {0};
    uint32_t finished = 0;
    if (!open_gpus(&f)) return;
    struct work a[3] = {work_new(&finished, &f.gate), work_new(&finished, NULL), work_new(&finished, NULL)};
    for (int i = 0; i < 3; i++) {
        a[i].device_job.gflop = 0;  // so that all prefer the first
        devices_submit(f.all, &a[i].device_job);
        assert_ptr_equal(a[i].device_job.device, &f.all->device[1]);
    }
    f.fake->fail = "launch";
    f.fake->fail_once = true;
    sem_post(&f.gate);
    sem_post(&f.gate);  // it comes here twice
    pump(&f, &finished, 3);
    for (int i = 0; i < 3; i++) check_made(&a[i], "nvidia:1");
    assert_int_equal(a[0].undone, 1);
    assert_int_equal(a[1].undone, 0);
    close_node(&f);
}

static void an_idle_device_takes_over(void **state)
{
    struct fixture f = {0};
    uint32_t finished = 0;
    if (!open_gpus(&f)) return;
    // All go where the rate is said to be the highest; the first that ends elsewhere shows that it isn't.
    struct work a = work_new(&finished, &f.gate), b = work_new(&finished, NULL), c = work_new(&finished, NULL);
    c.device_job.stay = true;
    c.device_job.device = &f.all->device[2];
    devices_submit(f.all, &a.device_job);
    devices_submit(f.all, &b.device_job);
    assert_ptr_equal(b.device_job.device, &f.all->device[1]);
    f.all->load.lanes[f.all->device[1].number].rate = 1e-6;
    devices_submit(f.all, &c.device_job);
    pump(&f, &finished, 2);
    check_made(&c, "nvidia:1");
    check_made(&b, "nvidia:1");
    sem_post(&f.gate);
    pump(&f, &finished, 3);
    check_made(&a, "nvidia:0");
    for (uint32_t i = 0; i < 3; i++) assert_true(f.all->load.lanes[i].queued < 1e-9);
    close_node(&f);
}

static void is_tried_again(void **state)
{
    struct fixture f = {0};
    uint32_t finished = 0;
    if (!open_gpus(&f)) return;
    struct device *l = &f.all->device[1];
    f.fake->fail = "launch";
    struct work a = work_new(&finished, NULL);
    expect_made(&f, &a, "cpu");
    assert_int_equal(device_retry_s(f.all, l), 60);
    f.rt.now_ms += 59999;
    devices_tick(f.all);
    assert_int_equal(device_state(f.all, l), DEVICE_LOST);
    f.rt.now_ms += 1;
    devices_tick(f.all);
    assert_int_equal(device_state(f.all, l), DEVICE_PROBING);
    pump_tries(&f);  // both devices, and both still fail
    assert_int_equal(device_state(f.all, l), DEVICE_LOST);
    assert_int_equal(device_retry_s(f.all, l), 120);
    f.fake->fail = NULL;
    f.rt.now_ms += 120000;
    devices_tick(f.all);
    pump_tries(&f);
    assert_int_equal(device_state(f.all, l), DEVICE_UP);
    assert_int_equal(device_state(f.all, &f.all->device[2]), DEVICE_UP);
    assert_int_equal(l->losses, 2);
    assert_string_equal(l->why, "");
    struct work b = work_new(&finished, NULL);
    b.device_job.stay = true;
    b.device_job.device = l;
    expect_made(&f, &b, "nvidia:0");
    close_node(&f);
}

static void peers_divide_the_devices(void **state)
{
    struct fixture f = {0};
    uint32_t finished = 0;
    if (!open_gpus(&f)) return;
    close_node(&f);
    // Named devices are this peer's whoever else is there; otherwise each has its part.
    f.options = (struct node_options){0};
    open_node(&f, "2");
    assert_int_equal(devices_open(f.all, f.why), CORE_ERR_OK);
    pump_tries(&f);
    devices_share(f.all, &(struct host_peers){.index = 1, .count = 2, .ids = {{{1}}}});
    assert_int_equal(device_state(f.all, &f.all->device[1]), DEVICE_ELSEWHERE);
    assert_int_equal(device_state(f.all, &f.all->device[2]), DEVICE_UP);
    f.all->load.lanes[f.all->device[2].number].rate = 1e9;
    struct work a = work_new(&finished, NULL);
    expect_made(&f, &a, "nvidia:1");
    devices_share(f.all, &(struct host_peers){.count = 1});
    assert_int_equal(device_state(f.all, &f.all->device[1]), DEVICE_UP);
    close_node(&f);
}

static void what_does_not_fit_goes_by(void **state)
{
    struct fixture f = {0};
    uint32_t finished = 0;
    if (!open_gpus(&f)) return;
    struct work a = work_new(&finished, NULL);
    a.device_job.memory_bytes = UINT64_MAX / 2;
    expect_made(&f, &a, "cpu");
    assert_int_equal(f.all->device[1].losses, 0);
    close_node(&f);
}

static void training_and_answers_avoid_a_booked_gpu(void **state)
{
    struct fixture f = {0};
    uint32_t finished = 0;
    if (!open_gpus(&f)) return;
    setenv("MYCEL_SYSTEM", f.folder, 1);  // Other tests mustn't see the bookings.
    for (uint32_t i = 0; i < f.all->count; i++) f.all->device[i].rates.gbytes_per_s = 1 + i;
    for (uint32_t booked = 0; booked < 2; booked++) {
        struct gpu_holder programs[SCHED_MAX_DEVICES] = {0};
        struct work w = work_new(&finished, NULL);
        const char *other = booked ? "nvidia:0" : "nvidia:1";
        programs[booked].booking = SCHED_BOOKED_ALONE;
        gpu_bookings_set_programs(f.all, programs);
        expect_made(&f, &w, other);
        assert_string_equal(devices_answer_on(f.all, 0)->name, other);
    }
    unsetenv("MYCEL_SYSTEM");
    close_node(&f);
}

// A quarter of the device's time: after a step as long a pause as three such steps.
static void the_owners_share_is_kept(void **state)
{
    enum { STEP_US = 5000, HOUR_US = 1000000000 };
    struct compute c = {.place = {.gpu = true, .duty_percent = 25}};
    _Atomic bool cancelled = false;
    uint64_t begin = node_clock_us();
    c.step_end_us = begin - STEP_US;
    compute_pace(&c, &cancelled);
    assert_true(node_clock_us() - begin >= 3 * STEP_US);
    assert_true(c.step_end_us >= begin + 3 * STEP_US);
    cancelled = true;
    c.step_end_us = node_clock_us() - HOUR_US;
    compute_pace(&c, &cancelled);  // or it would be here for hours
    c.place.duty_percent = 100;
    cancelled = false;
    c.step_end_us = node_clock_us() - HOUR_US;
    compute_pace(&c, &cancelled);  // all of its time is to be had: no pause after the longest step
}

// A processor that is answering people: a trainer lets some steps pass for each that it takes, while they read.
static void who_answers_comes_first(void **state)
{
    enum { STEP_US = 5000, HOUR_US = 1000000000 };
    _Atomic uint64_t answered = node_clock_us() + HOUR_US;
    _Atomic bool cancelled = false;
    _Atomic uint64_t trained = 0;
    struct compute c = {.answered_us = &answered, .trained_us = &trained};
    uint64_t begin = node_clock_us();
    c.step_end_us = begin - STEP_US;
    compute_pace(&c, &cancelled);
    assert_true(node_clock_us() - begin >= 4 * STEP_US);
    assert_true(trained > c.step_end_us + STEP_US);  // who answers others knows of the next step
    answered = 0;
    c.step_end_us = node_clock_us() - HOUR_US;
    compute_pace(&c, &cancelled);  // nobody has been answered for long
}

static void names_that_are_not_there(void **state)
{
    struct fixture f = {.fake = use_nvidia()};
    if (!f.fake) return;
    open_node(&f, "nvidia:5");
    assert_int_equal(devices_open(f.all, f.why), CORE_ERR_USAGE);
    assert_non_null(strstr(f.why, "nvidia:0, nvidia:1"));
    close_node(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_cpu_alone),
        cmocka_unit_test(others_work_comes_last),
        cmocka_unit_test(others_work_stands_still_and_makes_way),
        cmocka_unit_test(what_waits_at_the_end_is_interrupted),
        cmocka_unit_test(what_devices_hold_is_given_back),
        cmocka_unit_test(who_draws_has_the_gpu_for_himself),
        cmocka_unit_test(moves_off_what_fails),
        cmocka_unit_test(what_waited_on_it_moves_too),
        cmocka_unit_test(an_idle_device_takes_over),
        cmocka_unit_test(is_tried_again),
        cmocka_unit_test(peers_divide_the_devices),
        cmocka_unit_test(what_does_not_fit_goes_by),
        cmocka_unit_test(training_and_answers_avoid_a_booked_gpu),
        cmocka_unit_test(the_owners_share_is_kept),
        cmocka_unit_test(who_answers_comes_first),
        cmocka_unit_test(names_that_are_not_there),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
