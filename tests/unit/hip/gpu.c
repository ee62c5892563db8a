// The objects of the device layer on the emulated driver.
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fake/fake.h"
#include "hip/gpu/gpu_memory.h"
#include "hip/gpu/gpu_module.h"
#include "test_folder.h"
#include "unit_test.h"

enum { CARD = 1 << 20, SIZE = 4096 };

static struct fake_control *control, fresh;

struct rig {
    struct gpu_device device;
    struct gpu_stream stream;
    struct gpu_pool pool;
};

static void reset_driver(void)
{
    if (!control) skip();
    *control = fresh;
    control->memory = CARD;
}

static void rig_open(struct rig *r, bool amd)
{
    struct gpu_refusal refusal;
    *r = (struct rig){.pool.stream = &r->stream};
    assert_int_equal(gpu_device_open(&r->device, (struct gpu_request){.amd = amd}, &refusal), CORE_ERR_OK);
    assert_true(gpu_stream_open(&r->stream, &r->device));
}

static void rig_close(struct rig *r)
{
    assert_true(gpu_stream_wait(&r->stream));
    gpu_pool_free_spares(&r->pool);
    gpu_stream_close(&r->stream);
    gpu_device_close(&r->device);
    assert_int_equal(control->live, 0);
}

static void check_bytes(struct rig *r, const void *at, uint8_t expected)
{
    uint8_t bytes[SIZE];
    gpu_stream_download(&r->stream, bytes, at, SIZE);
    assert_true(gpu_stream_wait(&r->stream));
    for (size_t i = 0; i < SIZE; i++) assert_int_equal(bytes[i], expected);
}

static void both_vendors_tell_their_multiprocessors(void **state)
{
    reset_driver();
    setenv("MYCEL_FAKE_UNITS", "304", 1);
    for (int amd = 0; amd < 2; amd++) {
        struct rig r;
        rig_open(&r, amd);
        assert_int_equal(r.device.facts.units, 304);
        rig_close(&r);
    }
    unsetenv("MYCEL_FAKE_UNITS");
}

static void the_first_error_stops_all_calls_until_it_is_taken(void **state)
{
    struct rig r;
    struct gpu_module module = {0};
    char text[GPU_ERROR_NAME_SIZE];
    reset_driver();
    rig_open(&r, false);
    const struct gpu_block block = gpu_pool_allocate(&r.pool, SIZE);
    control->fail = "set";
    control->fail_once = true;
    gpu_stream_fill(&r.stream, block.at, 1, SIZE);

    const unsigned long calls = control->calls;
    gpu_stream_fill(&r.stream, block.at, 2, SIZE);
    gpu_stream_upload(&r.stream, block.at, "3", 1);
    gpu_pool_find_granule(&r.pool);
    gpu_device_fail(&r.device, GPU_ERROR_ENDED);
    assert_null(gpu_pool_allocate(&r.pool, SIZE).at);
    assert_null(gpu_pinned_allocate(&r.device, SIZE));
    assert_null(gpu_event_open(&r.device, GPU_EVENT_TIMED));
    assert_false(gpu_module_open(&module, &r.device, (struct slice){(const uint8_t *)"x", 1}));
    assert_false(gpu_stream_begin_capture(&r.stream));
    assert_false(gpu_stream_wait(&r.stream));
    assert_int_equal(control->calls, calls);

    assert_string_equal(gpu_error_name(&r.device, gpu_device_take_error(&r.device), text), "FAKE_ERROR_BROKEN");
    check_bytes(&r, block.at, 0);
    gpu_pool_free(&r.pool, block);
    rig_close(&r);
}

static void a_full_gpu_is_no_error_and_spares_make_room(void **state)
{
    struct rig r;
    reset_driver();
    rig_open(&r, true);
    const struct gpu_block first = gpu_pool_allocate(&r.pool, CARD / 2);
    gpu_stream_fill(&r.stream, first.at, 1, SIZE);
    assert_null(gpu_pool_allocate(&r.pool, CARD / 4 * 3).at);
    assert_int_equal(r.device.error, 0);
    gpu_pool_free(&r.pool, first);
    assert_int_equal(gpu_pool_memory_left(&r.pool), CARD);

    const struct gpu_block again = gpu_pool_allocate(&r.pool, CARD / 2);
    assert_ptr_equal(again.at, first.at);
    check_bytes(&r, again.at, 0);
    gpu_pool_free(&r.pool, again);

    const struct gpu_block larger = gpu_pool_allocate(&r.pool, CARD / 4 * 3);
    assert_non_null(larger.at);
    gpu_pool_free(&r.pool, larger);
    rig_close(&r);
}

// Gives the GPU up once the other thread has asked for it more often than an opening without a wait does.
static void *release_later(void *lock)
{
    enum { OPENING_CALLS = 5 };  // count, get, context_flags, and two of context_hold
    while (__atomic_load_n(&control->calls, __ATOMIC_RELAXED) < OPENING_CALLS) sched_yield();
    flock(*(int *)lock, LOCK_UN);
    return NULL;
}

static void only_work_waits_for_an_exclusive_gpu(void **state)
{
    char path[] = "/tmp/mycel-exclusive-XXXXXX";
    struct gpu_device d = {0};
    struct gpu_refusal refusal;
    struct gpu_listing listing;
    pthread_t thread;
    reset_driver();
    int lock = mkstemp(path);
    assert_int_equal(flock(lock, LOCK_EX), 0);
    setenv("MYCEL_FAKE_EXCLUSIVE", path, 1);
    assert_int_equal(gpu_device_list(false, &listing), CORE_ERR_OK);
    assert_string_equal(listing.of[0].error, "");
    assert_int_equal(gpu_device_open(&d, (struct gpu_request){0}, &refusal), CORE_ERR_IO);
    assert_int_equal(refusal.error, GPU_ERROR_UNAVAILABLE);

    control->calls = 0;
    assert_int_equal(pthread_create(&thread, NULL, release_later, &lock), 0);
    assert_int_equal(gpu_device_open(&d, (struct gpu_request){.waits = true}, &refusal), CORE_ERR_OK);
    pthread_join(thread, NULL);
    assert_true(d.facts.exclusive);
    gpu_device_close(&d);
    unsetenv("MYCEL_FAKE_EXCLUSIVE");
    close(lock);
    unlink(path);
}

static void an_id_finds_a_gpu_at_any_index(void **state)
{
    struct gpu_device d = {0};
    struct gpu_refusal refusal;
    reset_driver();
    assert_int_equal(gpu_device_open(&d, (struct gpu_request){.index = 5, .id = "0000:0b:00.0"}, &refusal), 0);
    assert_int_equal(d.number, 1);
    gpu_device_close(&d);
    assert_int_equal(gpu_device_open(&d, (struct gpu_request){.id = "0000:0c:00.0"}, &refusal), CORE_ERR_NOT_FOUND);
    assert_int_equal(refusal.cause, GPU_NOT_SHOWN);
    assert_false(gpu_device_is_open(&d));
}

// As arrays do, it maps memory where the pool can, and allocates it otherwise.
static void stores_to_new_memory_stay_on_every_amd_card(void **state)
{
    static const struct {
        const char *processor;
        bool can_map;
    } cards[] = {{"gfx1100", true}, {"gfx942", true}, {"gfx1200", false}, {"gfx1201", false}};
    reset_driver();
    for (size_t i = 0; i < sizeof cards / sizeof *cards; i++) {
        struct rig r;
        setenv("MYCEL_FAKE_PROCESSOR", cards[i].processor, 1);
        rig_open(&r, true);
        gpu_pool_find_granule(&r.pool);
        const struct gpu_block block = r.pool.can_map ? gpu_pool_reserve(&r.pool, 1) : gpu_pool_allocate(&r.pool, SIZE);
        if (r.pool.can_map) assert_true(gpu_pool_map(&r.pool, block.at));
        gpu_stream_fill(&r.stream, block.at, 7, SIZE);
        assert_true(gpu_stream_wait(&r.stream));
        check_bytes(&r, block.at, 7);
        assert_int_equal(r.pool.can_map, cards[i].can_map);
        if (r.pool.can_map) {
            gpu_pool_unmap(&r.pool, block.at);
            gpu_pool_unreserve(&r.pool, block);
        } else {
            gpu_pool_free(&r.pool, block);
        }
        rig_close(&r);
    }
    unsetenv("MYCEL_FAKE_PROCESSOR");
}

static uint64_t memory_left_beside(const char *root, const char *meminfo, bool is_integrated)
{
    struct rig r;
    char path[256];
    snprintf(path, sizeof path, "%s/proc", root);
    (void)mkdir(path, 0700);
    snprintf(path, sizeof path, "%s/proc/meminfo", root);
    FILE *file = fopen(path, "we");
    assert_non_null(file);
    fputs(meminfo, file);
    fclose(file);
    control->shares = is_integrated;
    rig_open(&r, false);
    const uint64_t left = gpu_memory_left(&r.device);
    rig_close(&r);
    return left;
}

static void an_integrated_gpu_has_the_memory_that_linux_has_available(void **state)
{
    static const char cached[] = "MemTotal: 1024 kB\nMemFree: 64 kB\nMemAvailable:     900 kB\n";
    char root[] = "/tmp/mycel-system-XXXXXX";
    reset_driver();
    assert_non_null(mkdtemp(root));
    setenv("MYCEL_SYSTEM", root, 1);
    control->page_cache = CARD - (64 << 10);
    assert_int_equal(memory_left_beside(root, cached, true), 900 << 10);
    assert_int_equal(memory_left_beside(root, cached, false), 64 << 10);
    assert_int_equal(memory_left_beside(root, "MemAvailable: 5000 kB\n", true), CARD);
    assert_int_equal(memory_left_beside(root, "MemTotal: 1024 kB\n", true), 64 << 10);
    unsetenv("MYCEL_SYSTEM");
    assert_int_equal(test_folder_remove(root), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(both_vendors_tell_their_multiprocessors),
        cmocka_unit_test(the_first_error_stops_all_calls_until_it_is_taken),
        cmocka_unit_test(a_full_gpu_is_no_error_and_spares_make_room),
        cmocka_unit_test(only_work_waits_for_an_exclusive_gpu),
        cmocka_unit_test(an_id_finds_a_gpu_at_any_index),
        cmocka_unit_test(stores_to_new_memory_stay_on_every_amd_card),
        cmocka_unit_test(an_integrated_gpu_has_the_memory_that_linux_has_available),
    };
    control = fake_use();
    if (control) fresh = *control;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
