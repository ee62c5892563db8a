// Passes as graphs, with the fake driver: their results are those of plain launches, whatever the driver can't do.
#include "hip/check_log.h"
#include "hip/gpu/driver.h"
#include "unit/llm/hip/naive.h"

enum { COUNT = 300, PASSES = 4, KERNELS = 4 };

static struct fake_control *control, fresh;

struct counter {
    struct hip_device *device;
    struct hip_stream *stream;
    float *x;  // [3, COUNT]: what is uploaded, a copy, and the sum of all passes
    float sum;
};

static struct counter counter_open(const char *name, int version)
{
    struct counter c = {0};
    void *x;
    if (!control) skip();
    *control = fresh;
    control->late = control->guard = true;
    control->version = version;
    hip_checks_assume_tested(true);
    assert_int_equal(hip_device_open(name, NULL, &c.device), CORE_ERR_OK);
    assert_int_equal(hip_stream_open(c.device, &c.stream), CORE_ERR_OK);
    assert_int_equal(hip_alloc(c.device, 3 * COUNT * sizeof *c.x, &x), CORE_ERR_OK);
    c.x = x;
    control->launches = 0;
    return c;
}

static void counter_close(struct counter *c)
{
    control->fail = NULL;
    hip_free(c->device, c->x);
    hip_stream_close(c->stream);
    hip_device_close(c->device);
    assert_int_equal(control->graphs_live, 0);
    assert_int_equal(control->live, 0);
}

// Adds value * factor to the sum, in KERNELS steps. `between`: the value is uploaded after the first of them.
static enum core_err pass(struct counter *c, float value, float factor, bool between)
{
    float given[COUNT], sums[COUNT], *copy = c->x + COUNT, *sum = copy + COUNT;
    for (size_t i = 0; i < COUNT; i++) given[i] = value;
    if (!between) hip_upload(c->stream, c->x, given, sizeof given);
    hip_stream_record(c->stream);
    hip_zero(c->stream, copy, sizeof given);
    if (between) hip_upload(c->stream, c->x, given, sizeof given);
    hip_axpy(c->stream, &(struct hip_axpy){c->x, copy, COUNT, factor});
    hip_copy(c->stream, c->x, copy, sizeof given);
    hip_axpy(c->stream, &(struct hip_axpy){c->x, sum, COUNT, 1});
    hip_download(c->stream, sums, sum, sizeof sums);
    const enum core_err err = hip_stream_wait(c->stream);
    c->sum += value * factor;
    for (size_t i = 0; i < COUNT && !err; i++) assert_true(sums[i] == c->sum);
    return err;
}

static void passes(struct counter *c, float factor, bool between)
{
    for (int i = 0; i < PASSES; i++) assert_int_equal(pass(c, (float)i + 1, factor, between), CORE_ERR_OK);
}

static void a_pass_that_comes_again_is_a_graph(void **state)
{
    for (int amd = 0; amd < 2; amd++) {
        struct counter c = counter_open(amd ? "amd" : "nvidia", fresh.version);
        passes(&c, 2, false);
        assert_int_equal(control->graphs, PASSES - 1);
        assert_int_equal(control->launches - control->graph_launches, KERNELS);
        passes(&c, 3, false);  // other arguments: another graph
        passes(&c, 2, false);
        assert_int_equal(control->graphs_made, 2);
        passes(&c, 2, true);
        counter_close(&c);
    }
}

static void old_graphs_make_room(void **state)
{
    enum { KINDS = 40 };
    struct counter c = counter_open("nvidia", fresh.version);
    for (int i = 0; i < KINDS; i++) passes(&c, (float)i, false);
    assert_int_equal(control->graphs_made, KINDS);
    assert_true(control->graphs_live < KINDS);  // each has two parts
    counter_close(&c);
}

static void without_graphs_kernels_are_launched_one_by_one(void **state)
{
    static const char *const calls[] = {NULL, "capture_begin", "capture", "capture_end", "graph_ready"};
    for (size_t i = 0; i < sizeof calls / sizeof *calls; i++) {
        struct counter c = counter_open("nvidia", calls[i] ? fresh.version : 11030);
        control->fail = calls[i];
        control->fail_after = i == 2;
        passes(&c, 2, false);
        assert_int_equal(control->graphs, 0);
        counter_close(&c);
    }
}

static void a_graph_that_fails_is_the_streams_error(void **state)
{
    char why[HIP_WHY_SIZE];
    struct counter c = counter_open("amd", fresh.version);
    passes(&c, 2, false);
    control->fail = "graph_launch";
    assert_int_equal(pass(&c, 1, 2, false), CORE_ERR_IO);
    hip_device_why(c.device, why, sizeof why);
    assert_non_null(strstr(why, "launch of a graph"));
    counter_close(&c);
}

static void an_untested_amd_card_gets_no_graphs(void **state)
{
    for (int amd = 0; amd < 2; amd++) {
        struct counter c = counter_open(amd ? "amd" : "nvidia", fresh.version);
        hip_checks_assume_tested(false);
        control->stale_graphs = amd;
        passes(&c, 2, false);
        assert_int_equal(control->graphs, amd ? 0 : PASSES - 1);
        counter_close(&c);
    }
}

// Else the tests above would pass with code that a real driver refuses.
static void the_fake_refuses_to_wait_during_a_capture(void **state)
{
    struct counter c = counter_open("amd", fresh.version);
    struct gpu_driver d;
    void *stream, *graph, *memory;
    assert_int_equal(driver_open(true, &d, NULL, 0), CORE_ERR_OK);
    assert_int_equal(d.stream_open(&stream, 1), 0);
    assert_int_equal(d.capture_begin(NULL, 1), 900);
    assert_int_equal(d.capture_end(stream, &graph), 401);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(d.capture_begin(stream, 1), 0);
        assert_int_equal(d.capture_begin(stream, 1), 401);
        assert_int_equal(i ? d.alloc(&memory, 1) : d.stream_wait(stream), 900);
        assert_int_equal(d.capture_end(stream, &graph), 901);
        assert_null(graph);
    }
    assert_int_equal(d.stream_close(stream), 0);
    driver_close(&d);
    counter_close(&c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_pass_that_comes_again_is_a_graph),
        cmocka_unit_test(old_graphs_make_room),
        cmocka_unit_test(without_graphs_kernels_are_launched_one_by_one),
        cmocka_unit_test(a_graph_that_fails_is_the_streams_error),
        cmocka_unit_test(an_untested_amd_card_gets_no_graphs),
        cmocka_unit_test(the_fake_refuses_to_wait_during_a_capture),
    };
    control = fake_use();
    if (control) fresh = *control;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
