// The runtime of whole programs with several threads and host functions, but without kernels.
#include "unit_test.h"

#include <pthread.h>
#include <sys/mman.h>
#include <unistd.h>

#include "hip/user/device/host_calls.h"
#include "hip/toolkit/written_pages.h"

enum { THREADS = 4, TURNS = 50, PAGES = 600 };

struct worker {
    pthread_mutex_t lock;
    int *pinned, errors, seen;
};

static void count_turn(void *context)
{
    struct worker *w = context;
    pthread_mutex_lock(&w->lock);
    w->pinned[0] = ++w->seen;
    pthread_mutex_unlock(&w->lock);
}

// The function can't run before the copies behind it are queued, and they carry its number to the device and back.
static void *work(void *context)
{
    struct worker *w = context;
    w->errors += !!mycel_host_allocate_shared((void **)&w->pinned, 8, MYCEL_HOST_PINNED, 0);
    for (int turn = 1; turn <= TURNS && !w->errors; turn++) {
        void *device;
        double ms = -1;
        unsigned long long ticket;
        pthread_mutex_lock(&w->lock);
        w->errors += mycel_host_allocate(&device, 4) || mycel_host_enqueue(count_turn, w) ||
                     mycel_host_copy_async(device, 4, w->pinned, 4, 4, 1, MYCEL_HOST_TO_DEVICE) ||
                     mycel_host_copy_async(w->pinned + 1, 4, device, 4, 4, 1, MYCEL_HOST_FROM_DEVICE) ||
                     mycel_host_free_async(device) || mycel_host_record(&ms, &ticket) ||
                     mycel_host_await(ticket, 0) != MYCEL_HOST_NOT_READY;
        pthread_mutex_unlock(&w->lock);
        w->errors += w->errors || mycel_host_await(ticket, 1) || w->pinned[1] != turn || ms < 0;
    }
    w->errors += !!mycel_host_free_pinned(w->pinned);
    return NULL;
}

static void calls_wait_behind_host_functions(void **state)
{
    pthread_t threads[THREADS];
    struct worker workers[THREADS];
    (void)state;
    for (int k = 0; k < THREADS; k++) {
        workers[k] = (struct worker){.lock = PTHREAD_MUTEX_INITIALIZER};
        assert_int_equal(pthread_create(&threads[k], NULL, work, &workers[k]), 0);
    }
    for (int k = 0; k < THREADS; k++) pthread_join(threads[k], NULL);
    for (int k = 0; k < THREADS; k++) assert_true(!workers[k].errors && workers[k].seen == TURNS);
}

static size_t count_written(const uint8_t *pages, size_t size)
{
    struct written_pages w = {.next = (uintptr_t)pages, .end = (uintptr_t)pages + size};
    size_t bytes = 0;
    while (w.next < w.end) {
        written_pages_scan(&w);
        for (uint32_t k = 0; k < w.count; k++) bytes += w.runs[k].end - w.runs[k].begin;
    }
    return bytes / (size_t)getpagesize();
}

// There are more runs than one scan takes. Where the system can't watch pages, all count as written.
static void a_written_page_is_found_once(void **state)
{
    const size_t page = (size_t)getpagesize(), size = PAGES * page;
    uint8_t *pages = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    (void)state;
    assert_true(pages != MAP_FAILED);
    (void)madvise(pages, size, MADV_NOHUGEPAGE);
    const bool is_watched = written_pages_watch(pages, pages + size);
    (void)count_written(pages, size);
    for (size_t k = 0; k < PAGES; k += 2) pages[k * page] = 1;
    assert_int_equal(count_written(pages, size), is_watched ? PAGES / 2 : PAGES);
    assert_int_equal(count_written(pages, size), is_watched ? 0 : PAGES);
    munmap(pages, size);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(calls_wait_behind_host_functions),
        cmocka_unit_test(a_written_page_is_found_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
