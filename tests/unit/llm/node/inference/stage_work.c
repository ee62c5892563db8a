// A stage whose layers lie on a GPU: rows leave it as they leave the processor, and where its memory runs out or it
// fails, the text is asked for again and goes on.
#include "llm/node/inference/stage_work.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "unit_test.h"

#include "core/philox.h"
#include "fake/fake.h"
#include "llm/model/files/base.h"
#include "llm/node/models/base_models.h"
#include "node/compute/devices.h"
#include "node/parts.h"
#include "unit/llm/model/tiny.h"

enum { ROWS = 12, FIRST = 5, FROM = 1, END = 2 };

struct fixture {
    struct slice file;
    struct base base;
    struct devices devices;
    struct work_parts parts;
    struct stages all;
    struct stage gpu, processor;
    uint32_t width;
    uint64_t session;
    float *rows, *out, *expected;  // [ROWS, width]
};

static void open_on(struct fixture *f, struct stage *s, const char *device)
{
    struct stage_job j = {.stage = s, .from = FROM, .end = END, .place = {.bytes = 1 << 28}};
    *s = (struct stage){.all = &f->all, .base = &f->base};
    snprintf(j.place.device, sizeof j.place.device, "%s", device);
    stage_open(&j.job, NULL);
    assert_int_equal(j.job.err, CORE_ERR_OK);
    assert_string_equal(j.place.device, device);
}

static void set_up(struct fixture *f)
{
    const struct model_config tiny = tiny_config(FAMILY_LLAMA);
    char why[CONFIG_WHY_SIZE];
    struct rng r = rng_from(8, 0);
    *f = (struct fixture){.file = tiny_model(&tiny, HIP_WEIGHT_Q8_0, 3), .width = tiny.width, .session = 1};
    assert_int_equal(model_base_open(&f->base.model, f->file, why), CORE_ERR_OK);
    f->parts.devices = &f->devices;
    f->all.parts = &f->parts;
    assert_int_equal(hip_device_open("cpu", NULL, &f->all.device), CORE_ERR_OK);
    f->rows = malloc(3 * sizeof(float) * ROWS * f->width);
    assert_non_null(f->rows);
    f->out = f->rows + ROWS * f->width;
    f->expected = f->out + ROWS * f->width;
    for (uint32_t i = 0; i < ROWS * f->width; i++) f->rows[i] = (float)(int32_t)rng_u32(&r) * 0x1p-31f;
    open_on(f, &f->gpu, "nvidia");
    open_on(f, &f->processor, "cpu");
}

static void tear_down(struct fixture *f)
{
    f->gpu.base = f->processor.base = NULL;  // this test's
    stage_shut(&f->gpu);
    stage_shut(&f->processor);
    hip_device_close(f->all.device);
    model_base_close(f->base.model);
    free((void *)(uintptr_t)f->file.data);
    free(f->rows);
}

// Rows `first` to `end` - 1 of a text; what became of them is at their place in `out`. `place`: where the stage went.
static enum core_err pass(const struct fixture *f, struct stage *s, uint8_t text, uint32_t first, uint32_t end,
                          float *out, struct model_device *place)
{
    struct stage_job j = {.stage = s, .session = f->session, .at = 1, .rows = out + first * f->width};
    j.path = (struct pass_path){.count = 2, .parts = {{.end = FROM}, {.from = FROM, .end = END}}};
    j.texts = (struct pass_texts){1, end - first, {{text, first, end - first}}};
    memcpy(j.rows, f->rows + first * f->width, (end - first) * f->width * sizeof *out);
    stage_pass(&j.job, NULL);
    *place = j.place;
    return j.job.err;
}

// A text in two pieces, as it is there and as the processor has it.
static void expect_same(struct fixture *f, uint8_t text)
{
    struct model_device place;
    assert_int_equal(pass(f, &f->gpu, text, 0, FIRST, f->out, &place), CORE_ERR_OK);
    assert_int_equal(pass(f, &f->gpu, text, FIRST, ROWS, f->out, &place), CORE_ERR_OK);
    assert_int_equal(pass(f, &f->processor, text, 0, ROWS, f->expected, &place), CORE_ERR_OK);
    assert_memory_equal(f->out, f->expected, sizeof(float) * ROWS * f->width);
    assert_memory_not_equal(f->out, f->rows, sizeof(float) * ROWS * f->width);
}

// What a text needs again is said, and then it goes on; who answers begins a new session.
static void expect_lost(struct fixture *f, uint8_t text, uint32_t first, struct model_device *place)
{
    assert_int_equal(pass(f, &f->gpu, text, first, ROWS, f->out, place), CORE_ERR_NOT_FOUND);
    f->session++;
}

static void a_gpu_that_fails_is_left(void **state)
{
    struct fake_control *control = fake_use();
    if (!control) skip();
    struct fixture f;
    struct model_device place;
    control->late = control->guard = true;
    set_up(&f);
    expect_same(&f, 0);
    assert_int_equal(pass(&f, &f.gpu, 1, 0, FIRST, f.out, &place), CORE_ERR_OK);
    assert_string_equal(place.device, "");
    control->fail = "launch";
    control->fail_after = 3;
    expect_lost(&f, 1, FIRST, &place);
    control->fail = NULL;
    assert_string_equal(place.device, "cpu");
    assert_true(place.failed && place.why[0]);
    assert_int_equal(control->live, 0);
    expect_lost(&f, 0, FIRST, &place);  // the other one, too
    assert_string_equal(place.device, "");
    expect_same(&f, 1);
    tear_down(&f);
}

// Texts that are there give way once to those that come; when that isn't enough, the processor goes on.
static void a_gpu_that_is_full_lets_go_of_texts(void **state)
{
    struct fake_control *control = fake_use();
    if (!control) skip();
    struct fixture f;
    struct model_device place;
    const size_t memory = control->memory;
    set_up(&f);
    expect_same(&f, 0);
    control->memory = control->live;
    expect_lost(&f, 1, 0, &place);
    assert_string_equal(place.device, "");
    expect_same(&f, 1);
    assert_true(control->live > 0);
    expect_lost(&f, 2, 0, &place);
    assert_string_equal(place.device, "cpu");
    assert_true(!place.failed && place.why[0]);
    expect_same(&f, 2);
    tear_down(&f);
    assert_int_equal(control->live, 0);
    control->memory = memory;
}

// A pass that waited while other layers were opened asks for what isn't there.
static void layers_that_are_not_there_are_not_computed(void **state)
{
    struct fake_control *control = fake_use();
    if (!control) skip();
    struct fixture f;
    struct model_device place;
    set_up(&f);
    struct stage_job j = {.stage = &f.gpu, .from = 0, .end = FROM, .place = {.device = "nvidia", .bytes = 1 << 28}};
    stage_open(&j.job, NULL);
    assert_int_equal(j.job.err, CORE_ERR_OK);
    assert_int_equal(pass(&f, &f.gpu, 0, 0, ROWS, f.out, &place), CORE_ERR_NOT_FOUND);
    assert_string_equal(place.device, "");
    tear_down(&f);
}

// .. or for longer texts than the layers were opened for.
static void texts_that_are_too_long_are_not_computed(void **state)
{
    if (!fake_use()) skip();
    struct fixture f;
    struct model_device place;
    set_up(&f);
    struct stage_job j = {.stage = &f.processor, .from = FROM, .end = END, .longest = ROWS - 1};
    snprintf(j.place.device, sizeof j.place.device, "cpu");
    stage_open(&j.job, NULL);
    assert_int_equal(j.job.err, CORE_ERR_OK);
    assert_int_equal(pass(&f, &f.processor, 0, 0, ROWS - 1, f.out, &place), CORE_ERR_OK);
    assert_int_equal(pass(&f, &f.processor, 0, ROWS - 1, ROWS, f.out, &place), CORE_ERR_NOT_FOUND);
    tear_down(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_gpu_that_fails_is_left),
        cmocka_unit_test(a_gpu_that_is_full_lets_go_of_texts),
        cmocka_unit_test(layers_that_are_not_there_are_not_computed),
        cmocka_unit_test(texts_that_are_too_long_are_not_computed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
