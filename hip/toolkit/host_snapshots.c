// Snapshots of mirrors (host_memory.h). A snapshot is an array beside a mirror, on GPUs or on a mesh, with the twin's
// bytes. A kernel compares the two, so that a pull fetches only the pages that the device has changed. That takes
// memory and a launch, so a block gets one only after a pull that was mostly in vain.
//
// Invariants
//   1. In the queue's order, a snapshot has the bytes of its block's twin, but for a last page that isn't whole.
#include <stdlib.h>
#include <unistd.h>

#include "hip/arrays/gpus/devices.h"
#include "hip/arrays/queue/queue.h"
#include "core/check.h"
#include "hip/toolkit/host_memory.h"

enum { THREADS = 128, PULLED_LEAST = 64 << 10 };  // the latter: bytes, below which a launch costs more than the bus
#define BYTES_MOST (UINT64_C(1) << 36)            // for fewer than 2^32 threads

static const char source[] =
    "__global__ void find_changed_pages(const unsigned long long *now, unsigned long long *before, char *marks)\n"
    "{\n"
    "    for (unsigned k = 0; k < 4; k++) {\n"
    "        const unsigned long long at = blockIdx.x * 512ull + k * 128 + threadIdx.x;\n"
    "        if (now[at] != before[at]) before[at] = now[at], marks[blockIdx.x] = 1;\n"
    "    }\n"
    "}\n";
_Static_assert(HOST_PAGE == 512 * 8 && THREADS == 128, "as in the source");

static size_t snapshot_count;

// NULL: it can't be compiled, and pulls stay whole.
static struct mycel_code *find_code(const struct host *h)
{
    static struct mycel_code *code;
    static bool was_tried;
    const struct host_unit *u = h->units;
    struct mycel_kernel *k = NULL;
    if (was_tried || !u) return code;
    was_tried = true;
    int failure = mycel_kernel_open(NULL, source, NULL, &k);
    if (!failure)
        failure = mycel_kernel_tools(k, access(u->program, X_OK) ? NULL : u->program,
                                     access(u->compiler, X_OK) ? NULL : u->compiler);
    if (!failure) failure = mycel_kernel_option(k, "-DMYCEL_UNTRACED");
    if (failure || mycel_kernel_code(h->queue, k, &(struct mycel_shape){1, {THREADS, 1, 1}, 0}, &code)) code = NULL;
    mycel_kernel_close(k);
    return code;
}

void host_drop_snapshot(struct host_block *b)
{
    snapshot_count -= b->snapshot != NULL;
    mycel_array_close(b->snapshot);
    mycel_array_close(b->marks);
    b->snapshot = b->marks = NULL;
}

// The program's own arrays mustn't lack room because of them.
static bool has_room(const struct host *h, size_t bytes)
{
    const uint64_t memory = h->queue->devices ? array_devices_total_memory(h->queue->devices) : h->queue->capacity;
    return h->queue->bytes + bytes <= memory / 2;
}

void host_make_room(struct host *h, size_t bytes)
{
    if (!snapshot_count || has_room(h, bytes)) return;
    for (struct host_block *b = host_first_block(); b; b = b->next) host_drop_snapshot(b);
}

int host_review_snapshot(struct host *h, struct host_block *b, size_t pulled, size_t changed)
{
    const size_t size = mycel_array_bytes(b->array);
    host_make_room(h, 0);
    const bool pays = pulled >= PULLED_LEAST && changed < pulled / 2 && size < BYTES_MOST;
    if (b->snapshot || !pays || !has_room(h, size)) return MYCEL_HOST_OK;
    if (mycel_array_open(h->queue, size, HOST_ALIGNMENT, &b->snapshot)) return MYCEL_HOST_OK;
    snapshot_count++;
    if (!mycel_array_open(h->queue, size / HOST_PAGE, 0, &b->marks)) return host_update_snapshot(b, 0, size);
    host_drop_snapshot(b);
    return MYCEL_HOST_OK;
}

int host_update_snapshot(struct host_block *b, size_t offset, size_t size)
{
    return b->snapshot ? host_check(mycel_array_copy(b->snapshot, offset, b->array, offset, size)) : MYCEL_HOST_OK;
}

int host_mark_changes(struct host *h, struct host_block *b, size_t begin, size_t end, uint8_t **marks)
{
    *marks = NULL;
    if (!b->snapshot) return MYCEL_HOST_OK;
    const size_t pages = mycel_array_bytes(b->marks), first = begin / HOST_PAGE, wanted = (end - 1) / HOST_PAGE + 1;
    const size_t count = (wanted < pages ? wanted : pages) - first;
    struct mycel_code *code = find_code(h);
    check(begin < end && first <= pages);
    if (!code || !(*marks = malloc(pages + 1))) {
        host_drop_snapshot(b);  // invariant 1
        return MYCEL_HOST_OK;
    }
    (*marks)[pages] = 1;
    if (!count) return MYCEL_HOST_OK;
    // The kernel goes to the bytes.
    const bool is_spread = h->mesh || array_devices_have_spread(h->queue->devices, b->array);
    const struct mycel_call call = {code,
                                    {count * THREADS, 1, 1},
                                    MYCEL_CALL_UNTRACED | (is_spread ? 0 : MYCEL_CALL_ONE_HOST),
                                    3,
                                    {{MYCEL_VALUE_ARRAY, first * HOST_PAGE, b->array},
                                     {MYCEL_VALUE_ARRAY, first * HOST_PAGE, b->snapshot},
                                     {MYCEL_VALUE_ARRAY, first, b->marks}}};
    int failure = mycel_array_fill(b->marks, first, 0, count);
    if (!failure) failure = mycel_queue_call(h->queue, &call);
    return host_check(failure ? failure : mycel_array_read(b->marks, first, *marks + first, count));
}
