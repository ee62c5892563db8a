// Arrays on emulated GPUs that are too small for them, beside a twin with the right bytes.
#include "hip/arrays/gpus/places.h"

#include <string.h>
#include <sys/mman.h>

#include "hip/arrays/gpus/devices.h"
#include "core/philox.h"
#include "fake/fake.h"
#include "unit_test.h"

enum { CARD = 256 << 10, GPUS = 2, ARRAYS = 4, RANGE_MOST = 24 << 10, PAGE_MOST = 64 << 10, ROUNDS = 2000 };
static const uint64_t sizes[ARRAYS] = {100, 150001, 4 * CARD, 70000};

static struct fake_control *control;

struct world {
    struct array_places places;
    struct mycel_array *arrays[ARRAYS];
    uint8_t *twins[ARRAYS];
    struct rng rng;
};

static void world_open(struct world *w)
{
    *w = (struct world){.places = {.count = GPUS, .mirrors = PTHREAD_MUTEX_INITIALIZER}};
    for (uint32_t gpu = 0; gpu < GPUS; gpu++) {
        snprintf(w->places.gpus[gpu].name, sizeof w->places.gpus[gpu].name, "nvidia:%u", gpu);
        snprintf(w->places.gpus[gpu].pci, sizeof w->places.gpus[gpu].pci, "0000:%02x:00.0", 0xa + gpu);
    }
    for (uint32_t i = 0; i < ARRAYS; i++) {
        assert_non_null(w->arrays[i] = array_new(sizes[i], sizes[i], 0, true));
        assert_non_null(w->twins[i] = calloc(1, sizes[i]));
    }
}

static void world_close(struct world *w)
{
    array_places_close(&w->places);
    for (uint32_t i = 0; i < ARRAYS; i++) {
        array_release(w->arrays[i]);
        free(w->twins[i]);
    }
}

// Reads one range and fills another on a GPU, as a launch would. Both lie in the first `part` of their arrays.
static void use_gpu(struct world *w, uint32_t gpu, uint64_t part)
{
    struct array_places *p = &w->places;
    struct gpu_session *session = &p->gpus[gpu].session;
    struct array_reached arrays[2];
    struct array_access accesses[2];
    uint8_t *twins[2], *copies[2], seen[RANGE_MOST];
    const uint8_t byte = (uint8_t)rng_below(&w->rng, 256);
    for (uint32_t i = 0; i < 2; i++) {
        const uint64_t k = rng_below(&w->rng, ARRAYS), size = sizes[k] / part, begin = rng_below(&w->rng, size);
        const uint64_t end = begin + 1 + rng_below(&w->rng, size - begin < RANGE_MOST ? size - begin : RANGE_MOST);
        arrays[i] = (struct array_reached){.array = w->arrays[k]};
        accesses[i] = (struct array_access){w->arrays[k], {begin, end}, gpu, i};
        twins[i] = w->twins[k] + begin;
    }
    const struct array_demand demand = {gpu, arrays, arrays[0].array == arrays[1].array ? 1 : 2, accesses, 2, {0}};
    const struct kernel_range read = accesses[0].range, written = accesses[1].range;
    assert_true(array_places_select(p, gpu) && array_places_fit(p, &demand) && array_places_make_room(p, &demand));
    assert_int_equal(array_places_bring(p, gpu, accesses[0].array, read), MYCEL_OK);
    assert_true(array_places_select(p, gpu));
    for (uint32_t i = 0; i < 2; i++) copies[i] = accesses[i].array->record->copies[gpu].bytes + accesses[i].range.begin;
    gpu_stream_download(session->streams, seen, copies[0], read.end - read.begin);
    assert_true(gpu_stream_wait(session->streams));
    assert_memory_equal(seen, twins[0], read.end - read.begin);
    gpu_stream_fill(session->streams, copies[1], byte, written.end - written.begin);
    assert_int_equal(session->device.error, 0);
    assert_int_equal(array_places_note_write(p, gpu, accesses[1].array, written), MYCEL_OK);
    memset(twins[1], byte, written.end - written.begin);
}

// As on a holder, the home of the large array's second half mustn't be touched.
static void full_gpus_give_up_memory_and_lose_nothing(void **state)
{
    if (!control) skip();
    static struct world w;
    world_open(&w);
    uint8_t *unused = w.arrays[2]->memory.pages + sizes[2] / 2 + PAGE_MOST;
    assert_int_equal(mprotect(unused, sizes[2] / 2 - PAGE_MOST, PROT_NONE), 0);
    for (int round = 0; round < ROUNDS; round++) use_gpu(&w, (uint32_t)rng_below(&w.rng, GPUS), 2);
    assert_int_equal(mprotect(unused, sizes[2] / 2 - PAGE_MOST, PROT_READ | PROT_WRITE), 0);
    for (int round = 0; round < ROUNDS; round++) use_gpu(&w, (uint32_t)rng_below(&w.rng, GPUS), 1);
    for (uint32_t i = 0; i < ARRAYS; i++) {
        const struct kernel_range all = {0, sizes[i]};
        assert_int_equal(array_places_bring(&w.places, PLACE_HOME, w.arrays[i], all), MYCEL_OK);
        assert_memory_equal(w.arrays[i]->memory.bytes, w.twins[i], sizes[i]);
    }
    world_close(&w);
    assert_int_equal(control->live, 0);
}

static void a_lent_gpu_offers_its_free_memory_less_a_margin(void **state)
{
    if (!control) skip();
    struct gpu_session other = {0};
    struct array_devices *d;
    char why[ARRAY_WHY_SIZE];
    assert_true(gpu_session_open(&other, "amd:1", "0000:0b:00.0", why));
    const struct gpu_block taken = gpu_pool_allocate(&other.pool, CARD / 4);
    assert_int_equal(
        array_devices_open((struct array_devices_order){.device = "amd:1", .pci = "0000:0b:00.0"}, &d, why), MYCEL_OK);
    assert_int_equal(array_devices_memory(d), CARD / 4 * 3 / 16 * 15);
    array_devices_close(d);
    gpu_pool_free(&other.pool, taken);
    gpu_session_close(&other);
}

// Takes every other byte from the home, but none of the first hundred.
static void *change_mirror(void *world)
{
    struct world *w = world;
    bool goes_on = array_places_record(&w->places, w->arrays[1], false);
    for (uint64_t at = 100; at < ROUNDS && goes_on; at += 2)
        goes_on = !array_places_note_write(&w->places, 0, w->arrays[1], (struct kernel_range){at, at + 1});
    return NULL;
}

static void another_thread_may_ask_for_the_home(void **state)
{
    static struct world w;
    pthread_t thread;
    world_open(&w);
    assert_int_equal(pthread_create(&thread, NULL, change_mirror, &w), 0);
    for (int round = 0; round < ROUNDS; round++)
        assert_true(array_places_are_home(&w.places, w.arrays[1], (struct kernel_range){0, 100}, round % 2));
    pthread_join(thread, NULL);
    assert_false(array_places_are_home(&w.places, w.arrays[1], (struct kernel_range){0, 101}, false));
    assert_true(mirror_change(&w.arrays[1]->record->mirror, (struct kernel_range){100, 101}, 1, place_bit(PLACE_HOME)));
    assert_true(array_places_are_home(&w.places, w.arrays[1], (struct kernel_range){0, 102}, false));
    assert_false(array_places_are_home(&w.places, w.arrays[1], (struct kernel_range){0, 102}, true));
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(full_gpus_give_up_memory_and_lose_nothing),
                                       cmocka_unit_test(a_lent_gpu_offers_its_free_memory_less_a_margin),
                                       cmocka_unit_test(another_thread_may_ask_for_the_home)};
    if ((control = fake_use())) {
        control->memory = CARD;
        control->late = true;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
