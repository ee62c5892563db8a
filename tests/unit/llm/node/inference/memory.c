// The budget that all models share, and the rule by which their passes yield to training.
#include "llm/node/inference/memory.h"

#include <stdlib.h>
#include <string.h>

#include "unit_test.h"

#include "node/clock.h"
#include "node/compute/devices.h"
#include "llm/node/inference/yield_rule.h"

enum { GIB = 1 << 30, PASS_US = 20000, HOUR_US = 1000000000 };

static struct devices *new_devices(void)
{
    struct devices *d = calloc(1, sizeof *d);
    assert_non_null(d);
    d->memory_bytes = 16ull * GIB;
    d->limits.memory_bytes = 1;  // the owner has set a limit, so it isn't measured
    d->count = 1;
    memcpy(d->device[DEVICE_CPU].name, "cpu", sizeof "cpu");
    return d;
}

static void own_models_come_first(void **state)
{
    struct devices *d = new_devices();
    struct model_memory all = {.devices = d};
    struct model_use own = {.weights = 6ull * GIB, .place = {.device = "cpu"}};
    struct model_use member = {.weights = 3ull * GIB, .for_member = true, .place = {.device = "cpu"}};
    memory_add(&all, &own);
    memory_add(&all, &member);
    assert_int_equal(memory_used(&all), 12ull * GIB);  // with a quarter for texts
    assert_int_equal(memory_for_own(&all, NULL), 8ull * GIB);
    assert_int_equal(memory_for_own(&all, &own), 16ull * GIB);
    assert_int_equal(memory_for_member(&all, NULL), 4ull * GIB);
    assert_int_equal(memory_for_member(&all, &member), 8ull * GIB);
    struct model_use brief = {.weights = 9ull * GIB, .brief = true, .place = {.device = "cpu"}};
    memory_add(&all, &brief);
    assert_int_equal(memory_used(&all), 12ull * GIB);
    memory_remove(&all, &brief);
    own.weights = 15ull * GIB;
    assert_int_equal(memory_for_member(&all, &member), 0);
    memory_remove(&all, &own);
    assert_int_equal(memory_used(&all), 4ull * GIB);
    free(d);
}

static void answering_is_work(void **state)
{
    struct devices *d = new_devices();
    struct model_memory all = {.devices = d};
    struct model_use own = {.place = {.device = "cpu"}};
    memory_add(&all, &own);
    yield_after_pass(d, &(struct finished_pass){.use = &own, .took_us = PASS_US});
    yield_after_pass(d, &(struct finished_pass){.use = &own, .took_us = PASS_US, .on_gpu = true});
    memory_tell_devices(&all);
    memory_tell_devices(&all);
    assert_int_equal(d->device[DEVICE_CPU].answers_us, 2 * PASS_US);
    free(d);
}

static bool hurried(void *context)
{
    return *(const bool *)context;
}

static void guests_yield_to_training(void **state)
{
    struct devices *d = new_devices();
    bool hurry = false;
    struct finished_pass pass = {.took_us = PASS_US, .guests = true, .hurry = hurried, .context = &hurry};
    atomic_store(&d->trained_us, node_clock_us() + HOUR_US);
    uint64_t began_us = node_clock_us();
    yield_after_pass(d, &pass);
    assert_true(node_clock_us() - began_us >= PASS_US * 3 / 2);
    assert_int_equal(atomic_load(&d->answered_us), 0);  // trainers needn't pause for them
    hurry = true;
    pass.took_us = HOUR_US;
    yield_after_pass(d, &pass);  // or it would be here for long: an owner's request waits
    pass.guests = false;
    began_us = node_clock_us();
    yield_after_pass(d, &pass);
    assert_true(atomic_load(&d->answered_us) >= began_us);
    free(d);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(own_models_come_first),
        cmocka_unit_test(answering_is_work),
        cmocka_unit_test(guests_yield_to_training),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
