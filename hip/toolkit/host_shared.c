// Shared memory: pinned, registered and managed blocks, which the host and kernels both reach. On the cores, a block's
// array is the host's view itself. On a mesh or with GPUs it is a mirror, and a twin tells which side changed a byte.
// On one GPU, a large managed block is unified instead: the driver moves its pages, and it has no twin.
//
//   push   before an operation uses a mirror: bytes in which the view differs from the twin go to both others
//   pull   when the program synchronises: bytes in which the mirror differs from the twin go to both others. A
//          snapshot (host_snapshots.c) spares it the pages without any
//
// Invariants
//   1. A pull stores only bytes that the device has changed, so any thread may use the view's other bytes meanwhile.
//   2. While the device may have changed a mirror, a push writes only bytes that the host has changed.
//   3. A block has no array until a kernel may reach it. With mirrors, a kernel that follows stored pointers may reach
//      all managed blocks, and another one once its address has gone to the device, or may lie in a unified block.
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "hip/arrays/gpus/devices.h"
#include "hip/arrays/queue/queue.h"
#include "hip/user/compiler/queued.h"
#include "hip/toolkit/host_memory.h"
#include "hip/toolkit/written_pages.h"

enum {
    WATCHED_LEAST = 64 << 10,  // a smaller block is compared whole
    EXACT_RUNS_MOST = 256,     // of a push; for more it is cheaper to pull first
    PULLED_AT_ONCE = 16 << 20,
    LARGE_COPY = 1 << 20,
    SEARCHED_MOST = 16 << 20,  // bytes of large copies, while no kernel has followed stored pointers
    COSTLY_PULL = 1 << 20,     // bytes of a synchronisation on a mesh ..
    COSTLY_PULLS = 10,         // .. and so many of those that make a loop
};

static struct host_block **listed;  // the blocks that kernels may reach
static uint32_t listed_count, listed_room;
static size_t shared_count, pinned_count;
static uint64_t pinned_begin = UINT64_MAX, pinned_end;  // around all pinned and registered blocks that there have been

static uint64_t uploaded;  // by large copies, while no kernel has followed stored pointers
static bool has_followed;
static uint64_t pulled_managed;  // bytes, by the last synchronisation

// ---- blocks ----

// A GPU's writes would escape written_pages.h, so a block with a mirror isn't pinned. Nor are the pages that registered
// memory shares with other data, since a driver refuses a copy that lies only partly in pinned memory.
void host_pin_for_copy(struct host *h, const void *at, size_t size)
{
    struct host_block *b = h->queue->devices && size >= ARRAY_GPU_OVERLAPPED ? host_find_block((uintptr_t)at) : NULL;
    if (!b || (b->kind != MYCEL_HOST_PINNED && b->kind != MYCEL_HOST_REGISTERED) || b->array) return;
    if (b->pinned_by || b->is_pin_refused || queue_is_inherited(h->queue)) return;
    const uintptr_t page = (uintptr_t)getpagesize(), begin = (uintptr_t)b->bytes;
    b->pinned = b->view.bytes ? b->view.pages : b->bytes + -begin % page;
    b->pinned_end = b->view.bytes ? b->view.end : b->bytes + b->size - (begin + b->size) % page;
    b->is_pin_refused = b->pinned >= b->pinned_end ||
                        !array_devices_pin(h->queue->devices, b->pinned, (size_t)(b->pinned_end - b->pinned));
    if (!b->is_pin_refused) b->pinned_by = h->queue;
}

static void unpin(struct host_block *b)
{
    if (b->pinned_by && !queue_is_inherited(b->pinned_by)) array_devices_unpin(b->pinned_by->devices, b->pinned);
    b->pinned_by = NULL;
}

static int list_block(struct host_block *b)
{
    if (b->listed) return MYCEL_HOST_OK;
    if (listed_count == listed_room) {
        struct host_block **grown = (void *)realloc((void *)listed, (2 * (size_t)listed_room + 16) * sizeof(void *));
        if (!grown) return host_refuse(MYCEL_HOST_FAULT, "out of memory");
        listed = grown;
        listed_room = 2 * listed_room + 16;
    }
    listed[listed_count++] = b;
    b->listed = listed_count;
    return MYCEL_HOST_OK;
}

int host_share(struct host_block *b)
{
    shared_count++;
    if (b->kind == MYCEL_HOST_MANAGED) return list_block(b);
    pinned_count++;
    pinned_begin = MIN(pinned_begin, (uintptr_t)b->bytes);
    pinned_end = MAX(pinned_end, (uintptr_t)b->bytes + b->size);
    return MYCEL_HOST_OK;
}

void host_unshare(struct host_block *b)
{
    shared_count--;
    pinned_count -= b->kind != MYCEL_HOST_MANAGED;
    if (b->listed) {
        listed[b->listed - 1] = listed[--listed_count];
        listed[b->listed - 1]->listed = b->listed;
    }
    unpin(b);
    mycel_array_close(b->array);
    mycel_array_close(b->in_place);
    host_drop_snapshot(b);
    free(b->twin);
    b->array = b->in_place = NULL;
    b->twin = NULL;
    b->listed = b->lead = 0;
}

static bool has_mirrors(const struct host *h)
{
    return h->mesh || h->queue->devices;
}

static void list_named_blocks(const struct host *h, const void *bytes, size_t size)
{
    if (!pinned_count || !has_mirrors(h)) return;
    for (size_t at = 0; at + sizeof(uint64_t) <= size; at += sizeof(uint64_t)) {
        uint64_t word;
        memcpy(&word, (const uint8_t *)bytes + at, sizeof word);
        struct host_block *b = word - pinned_begin <= pinned_end - pinned_begin ? host_find_block(word) : NULL;
        if (b && (b->kind == MYCEL_HOST_PINNED || (b->kind == MYCEL_HOST_REGISTERED && !h->mesh))) (void)list_block(b);
    }
}

void host_note_pointers(struct host *h, const void *bytes, size_t size)
{
    host_expose_addresses(h, bytes, size);
    list_named_blocks(h, bytes, size);
}

// The search takes ten times as long as the bus, and most programs never need it.
void host_note_upload(struct host *h, const void *bytes, size_t size)
{
    const bool may_wait = h->queue->devices && pinned_count && !has_followed && size >= LARGE_COPY;
    host_expose_addresses(h, bytes, size);
    if (!may_wait || (uploaded += size) <= SEARCHED_MOST) list_named_blocks(h, bytes, size);
}

// Makes up for the searches that were left out. Kernels and copies may have moved those bytes to any array.
static int search_arrays(struct host *h)
{
    const bool has_skipped = !has_followed && uploaded > SEARCHED_MOST && pinned_count;
    has_followed = true;
    if (!has_skipped) return MYCEL_HOST_OK;
    uint8_t *piece = malloc(PULLED_AT_ONCE);
    int error = piece ? MYCEL_HOST_OK : host_refuse(MYCEL_HOST_FAULT, "out of memory");
    for (struct mycel_array *a = h->queue->arrays; a && piece; a = a->next) {
        for (size_t at = 0, size; at < mycel_array_bytes(a) && !error; at += size) {
            size = MIN(mycel_array_bytes(a) - at, PULLED_AT_ONCE);
            if (!(error = host_check(mycel_array_read(a, at, piece, size)))) list_named_blocks(h, piece, size);
        }
    }
    free(piece);
    return error;
}

// Registered memory has neither margins nor guards.
static int adopt_view(struct host *h, const struct host_block *b, struct mycel_array **out)
{
    const struct array_memory bare = {.pages = b->bytes, .bytes = b->bytes, .end = b->bytes + b->size, .size = b->size};
    return host_check(queue_adopt(h->queue, b->view.bytes ? &b->view : &bare, out));
}

// One buffer may be registered in pieces, but their mirrors lie apart.
static void warn_of_pieces(const struct host_block *b)
{
    static bool has_warned;
    for (int is_behind = 0; is_behind < 2 && b->kind == MYCEL_HOST_REGISTERED && !has_warned; is_behind++) {
        const struct host_block *other = host_find_block((uintptr_t)(is_behind ? b->bytes + b->size : b->bytes - 1));
        has_warned =
            other && other != b && (other->bytes == b->bytes + b->size || other->bytes + other->size == b->bytes);
        if (has_warned)
            (void)host_refuse(MYCEL_HOST_OK,
                              "warning: two ranges of HostRegister adjoin. On GPUs and on a mesh, a kernel that steps "
                              "from one into the other reads zeros there: register them as one");
    }
}

// Holders map a mirror at the view's address, so stored pointers hold there. They can't do so for registered memory.
static int open_array(struct host *h, struct host_block *b)
{
    const int error = list_block(b);
    if (error || !has_mirrors(h)) return error ? error : adopt_view(h, b, &b->array);
    warn_of_pieces(b);
    host_make_room(h, b->size);
    unpin(b);
    if (!b->twin && !(b->twin = calloc(b->size, 1)))
        return host_refuse(MYCEL_HOST_FAULT, "out of memory for a copy of %zu bytes of shared memory", b->size);
    if (h->mesh && b->view.bytes) return adopt_view(h, b, &b->array);
    b->lead = (uintptr_t)b->bytes % HOST_ALIGNMENT;
    const int failure = mycel_array_open(h->queue, b->lead + b->size, HOST_ALIGNMENT, &b->array);
    if (!failure && !h->mesh)
        b->array->view = (__typeof__(b->array->view)){(uintptr_t)b->bytes, b->size, !b->view.bytes};
    return host_check(failure);
}

// ---- pulling ----

static bool is_ahead(const struct host_block *b)
{
    return b->twin && b->array && b->array->changed_end;
}

static void take_changes(uint8_t *view, uint8_t *twin, const uint8_t *now, size_t size)
{
    const uint64_t ones = UINT64_MAX / 255;
    size_t at = 0;
    for (uint64_t word, old; at + sizeof word <= size; at += sizeof word) {
        memcpy(&word, now + at, sizeof word);
        memcpy(&old, twin + at, sizeof old);
        const uint64_t difference = word ^ old;
        if (!difference) continue;
        if ((difference - ones) & ~difference & ones << 7) {  // one of its bytes is 0
            for (size_t k = at; k < at + sizeof word; k++)
                if (now[k] != twin[k]) ((volatile uint8_t *)view)[k] = now[k];
        } else {
            memcpy(view + at, &word, sizeof word);
        }
        memcpy(twin + at, &word, sizeof word);
    }
    for (; at < size; at++)
        if (now[at] != twin[at]) ((volatile uint8_t *)view)[at] = twin[at] = now[at];
}

struct pull {
    struct host_block *block;
    uint8_t *marks, *fetched;
    size_t pulled, changed;  // bytes; the latter in whole pages
};

// The next run of marked pages from `at` on, within the mirror's offsets up to `end`. It may be empty.
static struct kernel_range find_run(const struct pull *p, size_t at, size_t end)
{
    if (!p->marks) return (struct kernel_range){at, end};
    while (at < end && !p->marks[at / HOST_PAGE]) at = MIN(roundup(at + 1, HOST_PAGE), end);
    size_t stop = at;
    while (stop < end && p->marks[stop / HOST_PAGE]) stop = MIN(roundup(stop + 1, HOST_PAGE), end);
    return (struct kernel_range){at, stop};
}

static void take_run(struct pull *p, struct kernel_range run, const uint8_t *now)
{
    const struct host_block *b = p->block;
    for (size_t at = run.begin - b->lead, size; at < run.end - b->lead; at += size, now += size) {
        size = MIN(run.end - b->lead - at, HOST_PAGE);
        p->pulled += size;
        if (memcmp(now, b->twin + at, size) == 0) continue;
        p->changed += size;
        take_changes(b->bytes + at, b->twin + at, now, size);
    }
}

// All runs of a window share one wait.
static int pull_window(struct host *h, struct pull *p, size_t begin, size_t end)
{
    int failure = MYCEL_OK;
    for (struct kernel_range r = find_run(p, begin, end); r.begin < end && !failure; r = find_run(p, r.end, end)) {
        uint8_t *to = p->fetched + (r.begin - begin);
        failure = p->marks ? queue_transfer_later(ARRAY_READ, p->block->array, r.begin, to, r.end - r.begin)
                           : mycel_array_read(p->block->array, r.begin, to, r.end - r.begin);
    }
    const int later_failure = p->marks ? mycel_queue_wait(h->queue) : MYCEL_OK;
    if (failure || later_failure) return host_check(failure ? failure : later_failure);
    for (struct kernel_range r = find_run(p, begin, end); r.begin < end; r = find_run(p, r.end, end))
        take_run(p, r, p->fetched + (r.begin - begin));
    return host_check(MYCEL_OK);
}

static int pull(struct host *h, struct host_block *b)
{
    const size_t begin = MAX(b->array->changed_begin, b->lead), end = b->array->changed_end;
    struct pull p = {b, .fetched = malloc(MIN(b->size, PULLED_AT_ONCE))};
    int error = p.fetched ? MYCEL_HOST_OK : host_refuse(MYCEL_HOST_FAULT, "out of memory");
    if (!error && begin < end) error = host_mark_changes(h, b, begin, end, &p.marks);
    for (size_t at = begin; p.fetched && at < end && !error; at += PULLED_AT_ONCE)
        error = pull_window(h, &p, at, MIN(at + PULLED_AT_ONCE, end));
    free(p.marks);
    free(p.fetched);
    b->array->changed_end = 0;
    if (b->kind == MYCEL_HOST_MANAGED) pulled_managed += p.pulled;
    return error ? error : host_review_snapshot(h, b, p.pulled, p.changed);
}

// Nothing tells which bytes the host will read, so a synchronisation fetches all that kernels have changed.
static void warn_of_costly_pulls(uint64_t bytes)
{
    static uint64_t count;
    if (bytes < COSTLY_PULL || ++count != COSTLY_PULLS) return;
    (void)host_refuse(
        MYCEL_HOST_OK,
        "warning: each synchronisation fetches all managed memory that kernels have changed from the mesh, %llu "
        "MiB this time. Synchronise less often, or use Malloc for arrays that the host doesn't read",
        (unsigned long long)(bytes >> 20));
}

int host_settle(struct host *h)
{
    if (!h->is_unsettled) return MYCEL_HOST_OK;
    int error = host_has_failed() ? MYCEL_HOST_FAULT : host_check(mycel_queue_wait(h->queue));
    pulled_managed = 0;
    for (uint32_t i = 0; i < listed_count && !error; i++)
        if (is_ahead(listed[i])) error = pull(h, listed[i]);
    if (h->mesh && !error) warn_of_costly_pulls(pulled_managed);
    if (!error) h->is_unsettled = h->has_follower = false, h->settlements++;
    return error;
}

static bool is_pending(const struct host *h, const struct host_due *due)
{
    return due->end && due->settlements == h->settlements;
}

void host_expect_bytes(struct host *h, struct host_block *b, const uint8_t *bytes, size_t size, bool writes)
{
    struct host_due *due = writes ? &b->written : &b->read;
    const bool has_others = is_pending(h, due);
    due->begin = has_others ? MIN(due->begin, bytes) : bytes;
    due->end = has_others ? MAX(due->end, bytes + size) : bytes + size;
    due->settlements = h->settlements;
    h->is_unsettled = true;
}

static bool is_due(const struct host *h, const struct host_due *due, const uint8_t *bytes, size_t size)
{
    return is_pending(h, due) && bytes < due->end && due->begin < bytes + size;
}

int host_await_bytes(struct host *h, const struct host_block *b, const uint8_t *bytes, size_t size, bool writes)
{
    const bool must_wait = is_due(h, &b->written, bytes, size) || (writes && is_due(h, &b->read, bytes, size));
    return must_wait ? host_settle(h) : MYCEL_HOST_OK;
}

// ---- pushing ----

static size_t first_change(const struct host_block *b, size_t at, size_t end)
{
    while (at < end && memcmp(b->bytes + at, b->twin + at, MIN(HOST_PAGE, end - at)) == 0)
        at += MIN(HOST_PAGE, end - at);
    while (at < end && b->bytes[at] == b->twin[at]) at++;
    return at;
}

static size_t end_of_change(const struct host_block *b, size_t at, size_t end)
{
    if (is_ahead(b)) {
        while (++at < end && b->bytes[at] != b->twin[at]) continue;
        return at;
    }
    size_t stop = MIN(at + HOST_PAGE, end);
    while (stop < end && memcmp(b->bytes + stop, b->twin + stop, MIN(HOST_PAGE, end - stop)) != 0)
        stop += MIN(HOST_PAGE, end - stop);
    while (stop > at + 1 && b->bytes[stop - 1] == b->twin[stop - 1]) stop--;
    return stop;
}

// `runs` counts those of the whole push.
static int push_range(struct host *h, struct host_block *b, size_t at, size_t end, uint32_t *runs)
{
    int error = MYCEL_HOST_OK;
    while (!error && (at = first_change(b, at, end)) < end) {
        if (is_ahead(b) && ++*runs > EXACT_RUNS_MOST && (error = pull(h, b))) break;
        const size_t stop = end_of_change(b, at, end), word = at & -sizeof(uint64_t);
        const uint64_t changed_begin = b->array->changed_begin, changed_end = b->array->changed_end;
        memcpy(b->twin + at, b->bytes + at, stop - at);
        host_note_pointers(h, b->twin + word, MIN(stop + sizeof(uint64_t) - 1, b->size) - word);
        error = host_check(mycel_array_write(b->array, b->lead + at, b->twin + at, stop - at));
        if (!error) error = host_update_snapshot(b, b->lead + at, stop - at);
        b->array->changed_begin = changed_begin, b->array->changed_end = changed_end;  // the twin has these bytes
        at = stop;
    }
    return error;
}

// Registered memory isn't watched: its pages may belong to other blocks, or to other processes.
static int push(struct host *h, struct host_block *b, bool is_new)
{
    const uintptr_t first = (uintptr_t)b->bytes;
    struct written_pages w;
    uint32_t runs = 0;
    int error = MYCEL_HOST_OK;
    if (is_new && b->view.bytes && b->size >= WATCHED_LEAST)
        b->is_watched = written_pages_watch(b->view.pages, b->view.end);
    w.next = (uintptr_t)b->view.pages, w.end = (uintptr_t)b->view.end;
    while (b->is_watched && w.next < w.end && !error) {
        written_pages_scan(&w);
        for (const struct written_run *r = w.runs; r < w.runs + w.count && !is_new && !error; r++)
            error = push_range(h, b, MAX(r->begin, first) - first, MIN(r->end - first, b->size), &runs);
    }
    return b->is_watched && !is_new ? error : push_range(h, b, 0, b->size, &runs);
}

// ---- launches ----

static int reach_block(struct host *h, struct host_block *b)
{
    const bool is_new = !b->array;
    int error = host_await_bytes(h, b, b->bytes, b->size, true);
    if (!error && is_new) error = open_array(h, b);
    h->is_unsettled = true;
    return error || !b->twin ? error : push(h, b, is_new);
}

static struct host_block *block_of_mirror(const struct mycel_array *a)
{
    for (uint32_t i = 0; a && i < listed_count; i++)
        if (listed[i]->array == a) return listed[i];
    return NULL;
}

const struct host_block *host_find_shared(const struct mycel_array *a)
{
    return block_of_mirror(a);
}

struct mycel_array *host_reach(struct host *h, uint64_t address, size_t *offset)
{
    struct host_block *b = host_find_block(address);
    if (!b) {
        struct mycel_array *a = mycel_array_at(h->queue, address, offset);
        return (b = block_of_mirror(a)) && reach_block(h, b) ? NULL : a;
    }
    if (b->kind != MYCEL_HOST_ON_THE_DEVICE && reach_block(h, b)) return NULL;
    *offset = b->lead + (address - (uintptr_t)b->bytes);
    return b->array;
}

static int reach_all(struct host *h, bool opens)
{
    int error = MYCEL_HOST_OK;
    const bool lists_all = opens && h->has_unsearched_memory && listed_count < shared_count;
    for (struct host_block *b = lists_all ? host_first_block() : NULL; b && !error; b = b->next)
        if (b->kind != MYCEL_HOST_ON_THE_DEVICE) error = list_block(b);
    for (uint32_t i = 0; i < listed_count && !error; i++)  // a push may list further ones
        if (opens || listed[i]->array) error = reach_block(h, listed[i]);
    return error;
}

// Beside GPUs, the cores run a kernel that follows or stores pointers in the views, whose addresses these are.
static int call_in_views(struct host *h, struct mycel_call call)
{
    int error = host_settle(h);
    for (struct mycel_value *v = call.values; v < call.values + call.count && !error; v++) {
        struct host_block *b = v->kind == MYCEL_VALUE_ARRAY ? block_of_mirror(v->pointer) : NULL;
        if (!b || b->is_unified) continue;
        if (!b->in_place) error = adopt_view(h, b, &b->in_place);
        v->pointer = b->in_place;
        v->number -= b->lead;
    }
    call.flags |= MYCEL_CALL_STORED_POINTERS | ARRAY_CORES_ONLY;
    if (!error) error = host_check(mycel_queue_call(h->queue, &call));
    h->is_unsettled = h->has_follower = true;
    if (!error) error = host_settle(h);
    return error ? error : reach_all(h, false);
}

int host_call(struct host *h, struct mycel_call *call, const struct mycel_value *targets)
{
    const bool follows = shared_count && call->flags & MYCEL_CALL_STORED_POINTERS;
    const bool stores = listed_count && call->code->traits & KERNEL_TRAIT_STORES_POINTERS;
    const bool knows_views = h->queue->devices && (follows || stores);
    bool needs_cores = false;
    if (host_has_failed()) return MYCEL_HOST_FAULT;
    for (const struct mycel_value *v = call->values; v < call->values + call->count; v++)
        if (v->kind == MYCEL_VALUE_NUMBER) host_note_pointers(h, &v->number, sizeof v->number);
    if (follows && !has_mirrors(h)) h->is_unsettled = h->has_follower = true;
    // The trial before its first launch follows pointers into the views.
    int error = follows && h->queue->devices && !call->code->queued ? host_settle(h) : MYCEL_HOST_OK;
    if (!error && follows) error = search_arrays(h);
    if (!error && follows && has_mirrors(h)) error = reach_all(h, true);
    const bool may_write_all =
        follows && has_mirrors(h) && (h->mesh || call->code->traits & KERNEL_TRAIT_WRITES_ANYWHERE);
    for (uint32_t i = 0; may_write_all && !error && i < listed_count; i++)
        listed[i]->array->changed_begin = 0, listed[i]->array->changed_end = mycel_array_bytes(listed[i]->array);
    call->flags |= host_note_exposure(h, call);
    if (!error) error = host_check(queue_call(h->queue, call, targets, knows_views ? &needs_cores : NULL));
    return !error && needs_cores ? call_in_views(h, *call) : error;
}

int mycel_host_device_pointer(void **on_device, void *at)
{
    struct host *h;
    size_t offset;
    int error = host_enter_early(&h);
    const struct host_block *b = error ? NULL : host_find_allocation((uintptr_t)at).block;
    if (error) return host_leave(error);
    if (!on_device || !b || b->kind == MYCEL_HOST_ON_THE_DEVICE)
        return host_leave(host_refuse(
            MYCEL_HOST_VALUE, "HostGetDevicePointer takes memory of MallocHost or HostRegister, and %p is none", at));
    *on_device = at;
    if (!h->mesh || b->kind != MYCEL_HOST_REGISTERED) return host_leave(MYCEL_HOST_OK);
    const struct mycel_array *a = host_reach(h, (uintptr_t)at, &offset);
    if (a) *on_device = (void *)(uintptr_t)(mycel_array_address(a) + offset);
    return host_leave(a ? MYCEL_HOST_OK : MYCEL_HOST_FAULT);
}

// ---- pointers that no kernel can use ----

// An empty array isn't null, and each access to it faults.
struct mycel_array *host_reach_nothing(struct host *h, bool is_higher)
{
    for (int k = 0; k < 2; k++)
        if (!h->nothing[k] && host_check(mycel_array_open(h->queue, 0, 0, &h->nothing[k]))) return NULL;
    return h->nothing[is_higher == (mycel_array_address(h->nothing[1]) > mycel_array_address(h->nothing[0]))];
}
