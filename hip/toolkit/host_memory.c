// Blocks and their allocations. Each allocation has guards of its own, which cost three of a process's 65,530 mappings.
// On a mesh, a kernel that follows pointers also costs a round trip for each array. So once a program has SEPARATE_MOST
// blocks, small allocations share slabs, and only a slab's ends are guarded.
#include "hip/toolkit/host_memory.h"

#include <search.h>
#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

#include "hip/arrays/queue/queue.h"

enum {
    SEPARATE_MOST = 1024,
    SLOT_SHIFT_MOST = 20,
    SLAB_BYTES_LEAST = 4 << 20,
    SLAB_SLOTS_LEAST = 64,
    UNIFIED_LEAST = 1 << 20,  // bytes; a smaller block is copied sooner than the driver moves its pages
};
#define BYTES_MOST (UINT64_C(1) << 46)

struct host_slab {
    struct host_block *next;  // with free slots of this size and kind
    uint32_t shift, count;
    uint32_t first_free;  // `count`: it is full
    struct host_slot {
        uint32_t size;  // 0: it is free
        uint32_t next_free, flags;
    } slots[];
};

static void *tree;  // of all blocks, by address
static struct host_block *blocks, *roomy_slabs[MYCEL_HOST_MANAGED + 1][SLOT_SHIFT_MOST + 1];
static size_t block_count, shared_count;

// ---- blocks ----

// Blocks that overlap are equal.
static int compare_blocks(const void *first, const void *second)
{
    const struct host_block *a = first, *b = second;
    const uintptr_t x = (uintptr_t)a->bytes, y = (uintptr_t)b->bytes;
    return x < y ? -(y - x >= a->size) : x - y >= b->size;
}

static struct host_block *find_overlap(uint64_t address, size_t size)
{
    const struct host_block key = {.bytes = (uint8_t *)(uintptr_t)address, .size = size};
    struct host_block **found = (struct host_block **)tfind(&key, &tree, compare_blocks);
    return found ? *found : NULL;
}

struct host_block *host_find_block(uint64_t address)
{
    struct host_block *b = find_overlap(address, 1);
    return b || !address ? b : find_overlap(address - 1, 1);
}

struct host_allocation host_find_allocation(uint64_t address)
{
    struct host_block *b = host_find_block(address);
    if (!b) return (struct host_allocation){0};
    if (!b->slab) return (struct host_allocation){b, b->bytes, b->size, b->flags};
    const size_t offset = address - (uintptr_t)b->bytes, index = MIN(offset, b->size - 1) >> b->slab->shift;
    const struct host_slot *slot = &b->slab->slots[index];
    const size_t begin = index << b->slab->shift;
    if (!slot->size || offset - begin > slot->size) return (struct host_allocation){0};
    return (struct host_allocation){b, b->bytes + begin, slot->size, slot->flags};
}

bool host_has_shared_memory(void)
{
    return shared_count;
}

struct host_block *host_first_block(void)
{
    return blocks;
}

static void close_block(struct host_block *b)
{
    (void)tdelete(b, &tree, compare_blocks);
    *(b->previous ? &b->previous->next : &blocks) = b->next;
    if (b->next) b->next->previous = b->previous;
    block_count--;
    shared_count -= b->kind != MYCEL_HOST_ON_THE_DEVICE;
    if (b->kind == MYCEL_HOST_ON_THE_DEVICE)
        mycel_array_close(b->array);
    else
        host_unshare(b);
    array_memory_unmap(&b->view);
    free(b->slab);
    free(b);
}

// Takes over the memory of `like`.
static int add_block(struct host_block like, struct host_block **out)
{
    struct host_block *b = malloc(sizeof *b);
    if (b) *b = like;
    if (!b || !tsearch(b, &tree, compare_blocks)) {
        mycel_array_close(like.array);
        array_memory_unmap(&like.view);
        free(b);
        return host_refuse(MYCEL_HOST_MEMORY, "out of memory");
    }
    if ((b->next = blocks)) blocks->previous = b;
    blocks = b;
    block_count++;
    shared_count += b->kind != MYCEL_HOST_ON_THE_DEVICE;
    const int error = b->kind == MYCEL_HOST_ON_THE_DEVICE ? MYCEL_HOST_OK : host_share(b);
    if (error) close_block(b);
    *out = error ? NULL : b;
    return error;
}

static int open_block(struct host *h, enum mycel_host_memory kind, size_t bytes, struct host_block **out)
{
    struct host_block b = {.kind = kind, .size = bytes};
    if (kind == MYCEL_HOST_ON_THE_DEVICE) {
        const int fault = host_check(queue_await_room(h->queue));
        if (fault) return fault;
        host_make_room(h, bytes);
        const int failure = mycel_array_open(h->queue, bytes, HOST_ALIGNMENT, &b.array);
        if (failure == MYCEL_LIMIT || failure == MYCEL_NO_MEMORY)
            return host_refuse(MYCEL_HOST_MEMORY, "%s", mycel_explain());
        if (failure) return host_check(failure);
        b.bytes = (uint8_t *)(uintptr_t)mycel_array_address(b.array);
    } else {
        const size_t alignment = kind == MYCEL_HOST_PINNED ? 4096 : HOST_ALIGNMENT;
        if (bytes > BYTES_MOST || !array_memory_map(&b.view, bytes, roundup(bytes, alignment), 0, MEMORY_OPEN))
            return host_refuse(MYCEL_HOST_MEMORY, "out of memory for %zu bytes of the host", bytes);
        b.bytes = b.view.bytes;
    }
    return add_block(b, out);
}

// ---- slabs ----

static int open_slab(struct host *h, enum mycel_host_memory kind, uint32_t shift)
{
    const uint32_t count = MAX(SLAB_BYTES_LEAST >> shift, SLAB_SLOTS_LEAST);
    struct host_slab *s = malloc(sizeof *s + count * sizeof *s->slots);
    struct host_block *b = NULL;
    if (!s) return host_refuse(MYCEL_HOST_MEMORY, "out of memory");
    const int error = open_block(h, kind, (size_t)count << shift, &b);
    if (!b) return free(s), error;
    *s = (struct host_slab){.shift = shift, .count = count};
    for (uint32_t k = 0; k < count; k++) s->slots[k] = (struct host_slot){.next_free = k + 1};
    b->slab = s;
    roomy_slabs[kind][shift] = b;
    return MYCEL_HOST_OK;
}

static int take_slot(struct host *h, enum mycel_host_memory kind, size_t bytes, unsigned flags, void **at)
{
    const uint32_t shift = 64 - (uint32_t)__builtin_clzll(MAX(bytes, HOST_ALIGNMENT) - 1);
    const int error = roomy_slabs[kind][shift] ? MYCEL_HOST_OK : open_slab(h, kind, shift);
    const struct host_block *b = roomy_slabs[kind][shift];
    if (!b) return error;
    struct host_slab *s = b->slab;
    struct host_slot *slot = &s->slots[s->first_free];
    *at = b->bytes + ((size_t)s->first_free << shift);
    slot->size = (uint32_t)bytes;
    slot->flags = flags;
    if ((s->first_free = slot->next_free) == s->count) roomy_slabs[kind][shift] = s->next;
    return MYCEL_HOST_OK;
}

static void release_slot(struct host_block *b, const uint8_t *at)
{
    struct host_slab *s = b->slab;
    const uint32_t index = (uint32_t)((size_t)(at - b->bytes) >> s->shift);
    if (s->first_free == s->count) s->next = roomy_slabs[b->kind][s->shift], roomy_slabs[b->kind][s->shift] = b;
    s->slots[index] = (struct host_slot){.next_free = s->first_free};
    s->first_free = index;
}

// ---- allocations ----

static bool may_be_unified(int kind, size_t bytes)
{
    return kind == MYCEL_HOST_MANAGED && bytes >= UNIFIED_LEAST && bytes <= BYTES_MOST && !host_has_failed();
}

// As open_block, but with the driver's memory where that can be had.
static int open_allocation(struct host *h, enum mycel_host_memory kind, size_t bytes, struct host_block **out)
{
    struct mycel_array *a = h->queue && may_be_unified(kind, bytes) ? queue_open_unified(h->queue, bytes) : NULL;
    if (!a) return open_block(h, kind, bytes, out);
    h->has_unsearched_memory = true;
    return add_block(
        (struct host_block){.kind = kind, .bytes = a->memory.bytes, .size = bytes, .array = a, .is_unified = true},
        out);
}

int host_allocate(struct host *h, enum mycel_host_memory kind, size_t bytes, unsigned flags, void **at)
{
    struct host_block *b = NULL;
    if (!at) return host_refuse(MYCEL_HOST_VALUE, "Malloc needs a place for the pointer");
    *at = NULL;
    if (!bytes) return MYCEL_HOST_OK;
    if (block_count >= SEPARATE_MOST && bytes <= 1 << SLOT_SHIFT_MOST) return take_slot(h, kind, bytes, flags, at);
    const int error = open_allocation(h, kind, bytes, &b);
    if (b) b->flags = flags, *at = b->bytes;
    return error;
}

int host_free(struct host *h, void *at, unsigned kinds)
{
    const struct host_allocation a = host_find_allocation((uintptr_t)at);
    if (!a.block || a.bytes != at || !(kinds >> a.block->kind & 1) || a.block->variable_of) {
        if (kinds == 1u << MYCEL_HOST_REGISTERED)
            return host_refuse(MYCEL_HOST_UNREGISTERED, "HostUnregister takes a pointer of HostRegister, not %p", at);
        return host_refuse(MYCEL_HOST_VALUE, "%s, once, and %p is none",
                           kinds == 1u << MYCEL_HOST_PINNED ? "FreeHost takes a pointer of MallocHost"
                                                            : "Free takes a pointer of Malloc",
                           at);
    }
    // After a failure, the cores may not have left the view yet.
    const int error = a.block->kind == MYCEL_HOST_ON_THE_DEVICE ? MYCEL_HOST_OK : host_settle(h);
    if (error) return error;
    if (a.block->slab)
        release_slot(a.block, at);
    else
        close_block(a.block);
    return MYCEL_HOST_OK;
}

int host_allocate_variable(struct host *h, const struct host_unit *u, size_t bytes, void **at)
{
    struct host_block *b = NULL;
    const int error = open_block(h, MYCEL_HOST_MANAGED, bytes, &b);
    if (!b) return error;
    b->variable_of = u;
    *at = b->bytes;
    return MYCEL_HOST_OK;
}

void host_free_variables(const struct host_unit *u)
{
    for (struct host_block *b = blocks, *next; b; b = next) {
        next = b->next;
        if (b->variable_of == u) close_block(b);
    }
}

void host_free_all(void)
{
    for (struct host_block *b = blocks, *next; b; b = next) {
        next = b->next;
        if (b->kind == MYCEL_HOST_PINNED || b->variable_of) {
            host_unshare(b);
            (void)host_share(b);
            continue;
        }
        if (b->slab) roomy_slabs[b->kind][b->slab->shift] = NULL;
        close_block(b);
    }
}

int mycel_host_allocate(void **at, size_t bytes)
{
    struct host *h;
    const int error = host_enter_early(&h);
    if (error && at) *at = NULL;
    return host_leave(error ? error : host_allocate(h, MYCEL_HOST_ON_THE_DEVICE, bytes, 0, at));
}

int mycel_host_allocate_shared(void **at, size_t bytes, int kind, unsigned flags)
{
    struct host *h;
    int error = may_be_unified(kind, bytes) ? host_enter_early(&h) : host_enter_closed(&h);
    if (!error && kind != MYCEL_HOST_PINNED && kind != MYCEL_HOST_MANAGED)
        error = host_refuse(MYCEL_HOST_VALUE, "shared memory is pinned or managed");
    return host_leave(error ? error : host_allocate(h, (enum mycel_host_memory)kind, bytes, flags, at));
}

int mycel_host_register_memory(void *at, size_t bytes, unsigned flags)
{
    struct host *h;
    struct host_block *b;
    const int error = host_enter_closed(&h);
    if (error) return host_leave(error);
    if (!at || !bytes || bytes > BYTES_MOST)
        return host_leave(host_refuse(MYCEL_HOST_VALUE, "HostRegister can't take %zu bytes at %p", bytes, at));
    if ((b = find_overlap((uintptr_t)at, bytes)))
        return host_leave(host_refuse(b->kind == MYCEL_HOST_REGISTERED ? MYCEL_HOST_REGISTERED_TWICE : MYCEL_HOST_VALUE,
                                      "HostRegister takes only ordinary memory of the host, and %p is none", at));
    return host_leave(
        add_block((struct host_block){.kind = MYCEL_HOST_REGISTERED, .bytes = at, .size = bytes, .flags = flags}, &b));
}

int mycel_host_describe(const void *at, struct mycel_host_pointer *out)
{
    struct host *h;
    size_t offset;
    const int error = host_enter_closed(&h);
    *out = (struct mycel_host_pointer){0};
    if (error) return host_leave(error);
    const struct host_allocation a = host_find_allocation((uintptr_t)at);
    const struct mycel_array *other =
        h->queue && !host_find_block((uintptr_t)at) ? mycel_array_at(h->queue, (uintptr_t)at, &offset) : NULL;
    if (a.block && (size_t)((const uint8_t *)at - a.bytes) < a.size)
        *out = (struct mycel_host_pointer){(int)a.block->kind, a.flags, a.bytes, a.size};
    if (other && offset < mycel_array_bytes(other))
        *out = (struct mycel_host_pointer){MYCEL_HOST_ON_THE_DEVICE, 0, (void *)(uintptr_t)mycel_array_address(other),
                                           mycel_array_bytes(other)};
    return host_leave(MYCEL_HOST_OK);
}
