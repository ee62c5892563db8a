// Copies and fills. Shared memory that no kernel may reach yet counts as the host's, so it costs the device nothing.
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "hip/arrays/queue/queue.h"
#include "hip/toolkit/host_memory.h"

// One side of a copy.
struct rows {
    uint8_t *address;
    size_t pitch;
    struct mycel_array *array;  // NULL: they are the host's
    size_t offset, span;        // the latter from the first byte to the last
    enum mycel_host_memory kind;
};

struct transfer {
    struct rows to, from;  // the latter only of a copy
    size_t width, height;
    bool is_fill;
    int direction, byte;
    uint8_t staged[];  // in the backlog: the source, if that is ordinary memory
};

// ---- checking ----

static int check_rows(struct host *h, struct rows *r, const struct transfer *t, bool is_on_device)
{
    const bool wraps = __builtin_mul_overflow(r->pitch, t->height - 1, &r->span) ||
                       __builtin_add_overflow(r->span, t->width, &r->span);
    if (wraps || (t->height > 1 && r->pitch < t->width))
        return host_refuse(MYCEL_HOST_VALUE, "rows of %zu bytes don't fit a pitch of %zu", t->width, r->pitch);
    const struct host_allocation a = host_find_allocation((uintptr_t)r->address);
    const bool is_freed = !a.block && host_find_block((uintptr_t)r->address);
    size_t offset = a.block ? (size_t)(r->address - a.bytes) : 0;
    const struct mycel_array *other =
        a.block || is_freed ? NULL : mycel_array_at(h->queue, (uintptr_t)r->address, &offset);
    const size_t size = other ? mycel_array_bytes(other) : a.size;
    r->kind = a.block ? a.block->kind : other ? MYCEL_HOST_ON_THE_DEVICE : MYCEL_HOST_ORDINARY;
    // Ordinary memory may lie right behind registered memory.
    if (r->kind == MYCEL_HOST_REGISTERED && r->span > size - offset) r->kind = MYCEL_HOST_ORDINARY;
    if (!r->kind && (is_on_device || is_freed || !r->address))
        return host_refuse(MYCEL_HOST_VALUE, "a copy or Memset names %p, which isn't %s", (void *)r->address,
                           r->address ? "in memory of Malloc" : "memory");
    if (!r->kind || r->span <= size - offset) return MYCEL_HOST_OK;
    return host_refuse(MYCEL_HOST_VALUE,
                       "a copy or Memset of %zu bytes from offset %zu on leaves an array of %zu bytes", r->span, offset,
                       size);
}

// As with both vendors, the addresses decide the direction.
static int check_transfer(struct host *h, struct transfer *t)
{
    int error = check_rows(h, &t->to, t, t->is_fill);
    if (error || t->is_fill) return error;
    error = check_rows(h, &t->from, t, false);
    const bool names_device = t->direction >= MYCEL_HOST_TO_DEVICE && t->direction <= MYCEL_HOST_ON_DEVICE;
    if (error || !names_device || t->to.kind || t->from.kind) return error;
    return check_rows(h, t->direction == MYCEL_HOST_TO_DEVICE ? &t->to : &t->from, t, true);
}

// ---- running ----

// On this machine, a kernel that follows pointers reaches a view without an array.
static int reach_rows(struct host *h, struct rows *r)
{
    const struct host_block *b = host_find_block((uintptr_t)r->address);
    if (r->kind == MYCEL_HOST_ON_THE_DEVICE || (r->kind && b->array))
        return (r->array = host_reach(h, (uintptr_t)r->address, &r->offset)) ? MYCEL_HOST_OK : MYCEL_HOST_FAULT;
    return b && (b->array || h->has_follower) ? host_settle(h) : MYCEL_HOST_OK;
}

// One read, since each waits.
static int read_rows(const struct rows *to, const struct rows *from, size_t width, size_t height)
{
    uint8_t *all = malloc(from->span);
    if (!all) return host_refuse(MYCEL_HOST_MEMORY, "out of memory for a copy of %zu bytes", from->span);
    const int error = host_check(mycel_array_read(from->array, from->offset, all, from->span));
    for (size_t row = 0; row < height && !error; row++)
        memcpy(to->address + row * to->pitch, all + row * from->pitch, width);
    free(all);
    return error;
}

static int copy_rows(struct host *h, const struct rows *to, const struct rows *from, size_t width, size_t height)
{
    if (from->array && !to->array && height > 1) return read_rows(to, from, width, height);
    int failure = MYCEL_OK;
    for (size_t row = 0; row < height && !failure; row++) {
        const size_t at = row * to->pitch, from_at = row * from->pitch;
        const size_t unaligned = MIN(-(to->offset + at) % sizeof(uint64_t), width);  // bytes in front of a whole word
        if (to->array && !from->array) host_note_upload(h, from->address + from_at + unaligned, width - unaligned);
        if (to->array && from->array)
            failure = mycel_array_copy(to->array, to->offset + at, from->array, from->offset + from_at, width);
        else if (to->array)
            failure = mycel_array_write(to->array, to->offset + at, from->address + from_at, width);
        else if (from->array)
            failure = mycel_array_read(from->array, from->offset + from_at, to->address + at, width);
        else
            memmove(to->address + at, from->address + from_at, width);
    }
    return host_check(failure);
}

static int fill_rows(const struct rows *to, int byte, size_t width, size_t height)
{
    int failure = MYCEL_OK;
    if (to->pitch == width) width *= height, height = 1;
    for (size_t row = 0; row < height && !failure; row++) {
        if (to->array)
            failure = mycel_array_fill(to->array, to->offset + row * to->pitch, byte, width);
        else
            memset(to->address + row * to->pitch, byte, width);
    }
    return host_check(failure);
}

// The host is about to use these rows itself.
static int await_rows(struct host *h, const struct rows *r, bool writes)
{
    const struct host_block *b = r->array || !r->span ? NULL : host_find_block((uintptr_t)r->address);
    return b ? host_await_bytes(h, b, r->address, r->span, writes) : MYCEL_HOST_OK;
}

// Queues a copy between an array and one row of a block that has none. The parts outside its pinned pages go apart.
static int copy_later(struct host *h, struct host_block *b, const struct transfer *t)
{
    const bool is_read = t->from.array;
    const struct rows *device = is_read ? &t->from : &t->to;
    uint8_t *const begin = is_read ? t->to.address : t->from.address, *const end = begin + t->width;
    const size_t unaligned = MIN(-device->offset % sizeof(uint64_t), t->width);
    int failure = MYCEL_OK;
    if (!is_read) host_note_upload(h, begin + unaligned, t->width - unaligned);
    host_expect_bytes(h, b, begin, t->width, is_read);
    for (uint8_t *at = begin, *stop; at < end && !failure; at = stop) {
        const size_t offset = device->offset + (size_t)(at - begin);
        stop = b->pinned_by && at < b->pinned_end ? MIN(at < b->pinned ? b->pinned : b->pinned_end, end) : end;
        failure =
            queue_transfer_later(is_read ? ARRAY_READ : ARRAY_WRITE, device->array, offset, at, (size_t)(stop - at));
    }
    return host_check(failure);
}

// The block of the host's side, if the queue may use it after the call; else NULL. A GPU copies pinned pages itself,
// and a call that synchronises then waits for all of the queue.
static struct host_block *find_late_block(struct host *h, const struct transfer *t, bool synchronises)
{
    const struct rows *side = t->to.array ? &t->from : &t->to;
    if (t->is_fill || !t->from.array == !t->to.array || !side->kind || t->height > 1) return NULL;
    struct host_block *b = host_find_block((uintptr_t)side->address);
    host_pin_for_copy(h, side->address, t->width);
    if (b->pinned_by && t->width > ARRAY_PIECE) return b;
    return t->from.array && !synchronises && (h->queue->devices || queue_defers_results(h->queue)) ? b : NULL;
}

// Beside GPUs and on a mesh, a copy to pinned memory needn't wait. A later read of the queue comes after it anyway.
static int run_transfer(struct host *h, struct transfer *t, bool synchronises)
{
    int error = reach_rows(h, &t->to);
    if (!error && !t->is_fill) error = reach_rows(h, &t->from);
    if (!error && !t->from.array) error = await_rows(h, &t->to, true);
    if (!error) error = await_rows(h, &t->from, false);
    // The second side may have settled what the first has reached.
    if (t->to.array && t->to.kind != MYCEL_HOST_ON_THE_DEVICE) h->is_unsettled = true;
    if (error) return error;
    if (t->to.pitch == t->width && t->from.pitch == t->width) {
        t->width *= t->height;
        t->height = 1;
    }
    struct host_block *late = find_late_block(h, t, synchronises);
    if (late) return copy_later(h, late, t);
    return t->is_fill ? fill_rows(&t->to, t->byte, t->width, t->height)
                      : copy_rows(h, &t->to, &t->from, t->width, t->height);
}

static int transfer(struct transfer t, bool is_async);

static void transfer_later(void *context)
{
    (void)transfer(*(struct transfer *)context, true);
    free(context);
}

static int postpone_transfer(const struct transfer *t)
{
    const size_t staged = t->is_fill || t->from.kind ? 0 : t->from.span;
    struct transfer *later = malloc(sizeof *later + staged);
    if (later) *later = *t;
    if (later && staged) later->from.address = memcpy(later->staged, t->from.address, staged);
    return host_postpone(transfer_later, later);
}

// CUDA synchronises a call without Async unless it stays on the device, and any copy to ordinary memory.
static int transfer(struct transfer t, bool is_async)
{
    struct host *h;
    int error = host_enter_early(&h);
    if (error || !t.width || !t.height || (error = check_transfer(h, &t))) return host_leave(error);
    const bool stays = t.to.kind == MYCEL_HOST_ON_THE_DEVICE && (t.is_fill || t.from.kind == MYCEL_HOST_ON_THE_DEVICE);
    const bool synchronises = !t.to.kind || (!is_async && !stays);
    if (host_has_backlog()) {
        if (!synchronises) return host_leave(postpone_transfer(&t));
        host_await_backlog();
        error = host_has_failed() ? MYCEL_HOST_FAULT : check_transfer(h, &t);
    }
    if (!error) error = run_transfer(h, &t, synchronises);
    return host_leave(error || !synchronises ? error : host_settle(h));
}

static struct transfer copy_of(void *to, size_t to_pitch, const void *from, size_t from_pitch, size_t width,
                               size_t height, int direction)
{
    return (struct transfer){.to = {.address = to, .pitch = to_pitch},
                             .from = {.address = (void *)(uintptr_t)from, .pitch = from_pitch},
                             .width = width,
                             .height = height,
                             .direction = direction};
}

static struct transfer fill_of(void *to, size_t pitch, int byte, size_t width, size_t height)
{
    return (struct transfer){
        .to = {.address = to, .pitch = pitch}, .width = width, .height = height, .is_fill = true, .byte = byte};
}

int mycel_host_copy(void *to, size_t to_pitch, const void *from, size_t from_pitch, size_t width, size_t height,
                    int direction)
{
    return transfer(copy_of(to, to_pitch, from, from_pitch, width, height, direction), false);
}

int mycel_host_copy_async(void *to, size_t to_pitch, const void *from, size_t from_pitch, size_t width, size_t height,
                          int direction)
{
    return transfer(copy_of(to, to_pitch, from, from_pitch, width, height, direction), true);
}

int mycel_host_fill(void *to, size_t pitch, int byte, size_t width, size_t height)
{
    return transfer(fill_of(to, pitch, byte, width, height), false);
}

int mycel_host_fill_async(void *to, size_t pitch, int byte, size_t width, size_t height)
{
    return transfer(fill_of(to, pitch, byte, width, height), true);
}
