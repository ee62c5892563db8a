#include "hip/user/formats/buffers.h"

#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

static uint64_t thread_bytes(const struct kernel_argument *a)
{
    return a->value * kernel_element_size(a);
}

uint64_t kernel_buffer_size(const struct kernel_launch *l, uint32_t argument, uint32_t count)
{
    const struct kernel_argument *a = &l->arguments[argument];
    switch (a->kind) {
    case KERNEL_NUMBER: return 0;
    case KERNEL_INPUT:
    case KERNEL_ARRAY:
    case KERNEL_INOUT: return a->value;
    case KERNEL_FSUM: return 8 * a->value * KERNEL_FSUM_WORDS;
    case KERNEL_HITS: return 8 * (a->value + 2);
    case KERNEL_OUT: return thread_bytes(a) * count * kernel_launch_threads(l);
    case KERNEL_SCATTERED: return thread_bytes(a) * kernel_launch_blocks(l) * kernel_launch_threads(l);
    default: return kernel_element_size(a) * a->value;
    }
}

void kernel_buffer_reset(const struct kernel_launch *l, uint32_t argument, uint32_t count, void *memory)
{
    const struct kernel_argument *a = &l->arguments[argument];
    const uint64_t sign = a->type == KERNEL_I64 ? UINT64_C(1) << 63 : a->type == KERNEL_I32 ? UINT64_C(1) << 31 : 0;
    const uint64_t extreme = a->kind == KERNEL_MIN ? ~sign : sign;
    const size_t size = kernel_element_size(a);
    uint64_t *words = memory;
    if (a->kind <= KERNEL_INPUT || kernel_is_array(a)) return;
    memset(memory, a->kind == KERNEL_HITS ? 0xff : 0, kernel_buffer_size(l, argument, count));
    for (uint64_t i = 0; i < a->value && (a->kind == KERNEL_MIN || a->kind == KERNEL_MAX); i++)
        memcpy((uint8_t *)memory + i * size, &extreme, size);
    if (a->kind != KERNEL_HITS) return;
    words[0] = 0;
    words[1] = a->value;
}

// The kernel steps through exact sums as through floats or doubles, and its atomicAdd multiplies the pointer by the
// ratio of their sizes (device/runtime.inc). So it gets the address divided by that ratio, modulo 2^64.
static uint64_t address_as_reals(uint64_t address, enum kernel_type type)
{
    const uint64_t inverse = UINT64_C(0xf128cfc4a33f128d);
    _Static_assert(KERNEL_FSUM_WORDS * UINT64_C(0xf128cfc4a33f128d) == 1, "it is the inverse");
    return (type == KERNEL_F32 ? address / 2 : address) * inverse;
}

struct kernel_call kernel_call_of(const struct kernel_launch *l, uint32_t first, const uint64_t *addresses)
{
    struct kernel_call call = {.first_block = first, .blocks = kernel_launch_blocks(l), .over = l->over};
    for (uint32_t i = 0; i < l->count; i++) {
        const struct kernel_argument *a = &l->arguments[i];
        call.values[i] = a->kind == KERNEL_NUMBER ? a->value : addresses[i];
        if (a->kind == KERNEL_OUT) call.values[i] -= kernel_buffer_size(l, i, first);
        if (a->kind == KERNEL_FSUM && a->type != KERNEL_FSUM_TYPE)
            call.values[i] = address_as_reals(addresses[i], a->type);
    }
    for (uint32_t axis = 0; axis < 3; axis++) {
        call.grid[axis] = (uint32_t)kernel_launch_blocks_along(l, axis);
        call.axes[axis] = l->axes[axis];
    }
    return call;
}

uint64_t kernel_out_finish(const struct kernel_launch *l, uint32_t argument, uint32_t first, uint32_t count,
                           void *memory)
{
    const struct kernel_argument *a = &l->arguments[argument];
    const uint64_t threads = kernel_launch_threads(l), left = l->over - first * threads;
    const uint64_t size = (left < count * threads ? left : count * threads) * thread_bytes(a);
    kernel_nans_make_canonical(a->type, memory, size);
    return size;
}

bool kernel_nans_make_canonical(enum kernel_type type, void *numbers, uint64_t size)
{
    uint32_t *singles = numbers;
    uint64_t *doubles = numbers, changed = 0;
    uint32_t found = 0;  // a loop that only reads is vectorised
    for (uint64_t i = 0; type == KERNEL_F32 && i < size / 4; i++) found |= singles[i] << 1 > 0xff000000;
    for (uint64_t i = 0; found && i < size / 4; i++)
        if (singles[i] << 1 > 0xff000000) changed |= singles[i] ^ 0x7fc00000, singles[i] = 0x7fc00000;
    for (uint64_t i = 0, nan = UINT64_C(0x7ff8) << 48; type == KERNEL_F64 && i < size / 8; i++)
        if (doubles[i] << 1 > UINT64_C(0xffe) << 52) changed |= doubles[i] ^ nan, doubles[i] = nan;
    return changed;
}

// ---- memory ----

enum { GUARD_BYTES = 16 << 20 };  // addresses cost nothing, and a wrong index is often far off

static uint64_t whole_pages(uint64_t size)
{
    const uint64_t page = (uint64_t)sysconf(_SC_PAGESIZE);
    return (size + page - 1) / page * page;
}

uint64_t kernel_memory_padding(uint64_t size)
{
    return whole_pages(size) - size;
}

void *kernel_memory_map_apart(uint64_t size, uint64_t reach, bool shared)
{
    const uint64_t guard = GUARD_BYTES + whole_pages(reach), inner = whole_pages(size), all = inner + 2 * guard;
    uint8_t *outer = mmap(NULL, all, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (outer == MAP_FAILED) return NULL;
    const int flags = (shared ? MAP_SHARED : MAP_PRIVATE) | MAP_ANONYMOUS | MAP_FIXED;
    if (!inner || mmap(outer + guard, inner, PROT_READ | PROT_WRITE, flags, -1, 0) != MAP_FAILED)
        return outer + guard + kernel_memory_padding(size);
    munmap(outer, all);
    return NULL;
}

void kernel_memory_unmap_apart(void *memory, uint64_t size, uint64_t reach)
{
    const uint64_t guard = GUARD_BYTES + whole_pages(reach);
    if (memory) munmap((uint8_t *)memory - kernel_memory_padding(size) - guard, whole_pages(size) + 2 * guard);
}

void *kernel_memory_map(uint64_t size, bool shared)
{
    return kernel_memory_map_apart(size, 0, shared);
}

void kernel_memory_populate(void *memory, uint64_t size)
{
    enum { POPULATE_WRITE = 23 };  // since Linux 5.14
    (void)madvise((uint8_t *)memory - kernel_memory_padding(size), whole_pages(size), POPULATE_WRITE);
}

bool kernel_memory_seal(void *memory, uint64_t size)
{
    return mprotect((uint8_t *)memory - kernel_memory_padding(size), whole_pages(size), PROT_READ) == 0;
}

void kernel_memory_unmap(void *memory, uint64_t size)
{
    kernel_memory_unmap_apart(memory, size, 0);
}
