#include "arrays/memory.h"

#include <stdatomic.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

enum { GUARD_SIZE = 16 << 20, HUGE_PAGE = 2 << 20, PATTERN = 0xa5, PLACES = 2048 };

// Linux maps nothing of its own between 32 and 64 TiB. No index of 32 bits gets from one place to the next.
#define FIRST_PLACE (UINT64_C(1) << 45)
#define PLACE_SIZE  (UINT64_C(1) << 34)

// Arrays that a loop reads side by side would otherwise share the sets of the caches.
static uint64_t next_place(void)
{
    static _Atomic uint32_t count;
    const uint64_t place = count++ % PLACES;
    return FIRST_PLACE + place * PLACE_SIZE + place % 15 * 17 * (uint64_t)getpagesize();
}

bool array_memory_map(struct array_memory *m, uint64_t size, uint64_t padded, uint64_t address, bool is_open)
{
    const uint64_t page = (uint64_t)getpagesize(), inner = (padded + page - 1) / page * page;
    const uint64_t wish = (address ? address + padded - inner : next_place()) - GUARD_SIZE;
    *m = (struct array_memory){0};
    uint8_t *outer =
        mmap((void *)(uintptr_t)wish, inner + 2 * (uint64_t)GUARD_SIZE, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (outer == MAP_FAILED) return false;
    *m = (struct array_memory){outer + GUARD_SIZE, outer + GUARD_SIZE + inner - padded, outer + GUARD_SIZE + inner,
                               size};
    if (inner >= HUGE_PAGE) (void)madvise(m->pages, inner, MADV_HUGEPAGE);  // only faster
    if (!is_open) return true;
    if (mprotect(m->pages, inner, PROT_READ | PROT_WRITE)) {
        array_memory_unmap(m);
        return false;
    }
    array_memory_mark(m, m->pages, inner, m->pages);
    return true;
}

void array_memory_join_pages(uint8_t *begin, uint64_t size)
{
    enum { COLLAPSE = 25 };  // MADV_COLLAPSE, of Linux 6.1
    const uintptr_t first = (uintptr_t)begin / HUGE_PAGE, end = ((uintptr_t)begin + size) / HUGE_PAGE;
    if (end > first) (void)madvise((void *)(first * HUGE_PAGE), (end - first) * HUGE_PAGE, COLLAPSE);
}

void array_memory_unmap(struct array_memory *m)
{
    if (m->bytes) munmap(m->pages - GUARD_SIZE, (size_t)(m->end - m->pages) + 2 * (size_t)GUARD_SIZE);
    *m = (struct array_memory){0};
}

void array_memory_replace(struct array_memory *m, struct array_memory *next)
{
    const size_t size = (size_t)(m->end - m->pages);
    if (mremap(next->pages, size, size, MREMAP_MAYMOVE | MREMAP_FIXED, m->pages) == MAP_FAILED) {
        memcpy(m->pages, next->pages, size);
        array_memory_unmap(next);
        return;
    }
    // Another thread may have mapped something between the guards by now.
    munmap(next->pages - GUARD_SIZE, GUARD_SIZE);
    munmap(next->end, GUARD_SIZE);
    *next = (struct array_memory){0};
}

void array_memory_mark(const struct array_memory *m, const uint8_t *begin, uint64_t pages, uint8_t *copy)
{
    const uint8_t *behind = m->bytes + m->size;
    if (begin == m->pages) memset(copy, PATTERN, (size_t)(m->bytes - m->pages));
    if (begin + pages == m->end) memset(copy + (behind - begin), PATTERN, (size_t)(m->end - behind));
}

const uint8_t *array_memory_stray(const struct array_memory *m, bool is_behind)
{
    const uint8_t *begin = is_behind ? m->bytes + m->size : m->pages, *end = is_behind ? m->end : m->bytes;
    if (begin == end || (*begin == PATTERN && memcmp(begin, begin + 1, (size_t)(end - begin) - 1) == 0)) return NULL;
    while (*begin == PATTERN) begin++;
    return begin;
}
