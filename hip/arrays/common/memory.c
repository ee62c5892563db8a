#include "hip/arrays/common/memory.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <unistd.h>

#include "sched/cgroup.h"

enum { GUARD_SIZE = 16 << 20, PATTERN = 0xa5 };

// ---- regions ----

// Linux maps nothing of its own between 32 and 64 TiB. Each region lies the golden section of that span behind the one
// before, so the first n are spread evenly for any n. The step is no multiple of 4 GiB, where an index that has wrapped
// would land, and its number of pages is odd, so that arrays don't share the sets of the caches.
#define SPAN        (UINT64_C(1) << 45)
#define REGION_STEP (UINT64_C(0x13c6ef371) << 12)

enum {
    // These lie over 100 GiB apart, and an index of 32 bits into elements of 16 bytes reaches 64 GiB.
    REGIONS_LEAST = 232,
    REGIONS_MOST = 1 << 17,
};

static _Atomic bool is_taken[REGIONS_MOST + 1];  // regions count from 1
static _Atomic uint32_t taken_count, cursor;

// Goes round as few regions as the open arrays need. So a freed address isn't used again at once, and a stale
// pointer is found. 0: none is free.
static uint32_t take_region(void)
{
    const uint32_t needed = taken_count + taken_count / 8 + 1, ring = MIN(MAX(needed, REGIONS_LEAST), REGIONS_MOST);
    for (uint32_t tries = 0; tries < ring; tries++) {
        const uint32_t region = cursor % ring + 1;
        cursor = region;
        if (atomic_exchange(&is_taken[region], true)) continue;
        taken_count++;
        return region;
    }
    return 0;
}

static void release_region(uint32_t region)
{
    if (!region) return;
    is_taken[region] = false;
    taken_count--;
}

// The address that is wished for the guard in front. 0: the system chooses.
static uint64_t address_of(uint32_t region)
{
    return region ? SPAN + region * REGION_STEP % SPAN : 0;
}

bool array_memory_lies_apart(uint64_t address)
{
    return address - SPAN < SPAN;
}

uint64_t array_memory_slack(uint64_t address)
{
    return array_memory_lies_apart(address) ? UINT64_C(1) << 32 : GUARD_SIZE;
}

// ---- mapping ----

static bool has_address_limit(void)
{
    struct rlimit limit;
    return !getrlimit(RLIMIT_AS, &limit) && limit.rlim_cur != RLIM_INFINITY;
}

bool array_memory_map(struct array_memory *m, uint64_t size, uint64_t padded, uint64_t address,
                      enum array_memory_use use)
{
    const uint64_t page = (uint64_t)getpagesize(), inner = (padded + page - 1) / page * page;
    const uint32_t region = address ? 0 : take_region();
    const uint64_t wish = address ? address + padded - inner - GUARD_SIZE : address_of(region);
    const bool maps = use != MEMORY_ADDRESS || !region || !has_address_limit();
    const int flags = MAP_PRIVATE | MAP_ANONYMOUS | (use == MEMORY_SPARSE ? MAP_NORESERVE : 0);
    uint8_t *outer = (uint8_t *)(uintptr_t)wish;
    *m = (struct array_memory){0};
    if (maps && (outer = mmap(outer, inner + 2 * (uint64_t)GUARD_SIZE, PROT_NONE, flags, -1, 0)) == MAP_FAILED) {
        release_region(region);
        return false;
    }
    *m = (struct array_memory){
        outer + GUARD_SIZE, outer + GUARD_SIZE + inner - padded, outer + GUARD_SIZE + inner, size, region, maps, false};
    if (use == MEMORY_ADDRESS) return true;
    if (inner >= ARRAY_HUGE_PAGE) (void)madvise(m->pages, inner, use == MEMORY_OPEN ? MADV_HUGEPAGE : MADV_NOHUGEPAGE);
    if (mprotect(m->pages, inner, PROT_READ | PROT_WRITE)) {
        array_memory_unmap(m);
        return false;
    }
    array_memory_mark(m, m->pages, inner, m->pages);
    return true;
}

void array_memory_unmap(struct array_memory *m)
{
    if (m->is_mapped) munmap(m->pages - GUARD_SIZE, (size_t)(m->end - m->pages) + 2 * (size_t)GUARD_SIZE);
    release_region(m->region);
    *m = (struct array_memory){0};
}

uint64_t array_memory_available(void)
{
    static const int limits[] = {RLIMIT_AS, RLIMIT_DATA};
    uint64_t bytes = (uint64_t)sysconf(_SC_AVPHYS_PAGES) * (uint64_t)getpagesize();
    struct sched_cgroup group;
    struct rlimit limit;
    char line[128];
    FILE *file = fopen("/proc/meminfo", "re");
    while (file && fgets(line, sizeof line, file))
        if (strncmp(line, "MemAvailable:", 13) == 0) bytes = strtoull(line + 13, NULL, 10) << 10;
    if (file) fclose(file);
    sched_cgroup_read("", &group);
    if (group.memory_bytes) bytes = MIN(bytes, group.memory_bytes);
    for (size_t k = 0; k < sizeof limits / sizeof *limits; k++)
        if (!getrlimit(limits[k], &limit)) bytes = MIN(bytes, limit.rlim_cur);
    return bytes;
}

// ---- sparse memory ----

// For the whole pages of that size between two offsets.
static void advise_pages(const struct array_memory *m, uint64_t begin, uint64_t end, uintptr_t page, int advice)
{
    const uintptr_t first = ((uintptr_t)m->bytes + begin + page - 1) & -page,
                    last = ((uintptr_t)m->bytes + end) & -page;
    if (first < last) (void)madvise((void *)first, last - first, advice);
}

void array_memory_release(const struct array_memory *m, uint64_t begin, uint64_t end)
{
    advise_pages(m, begin, end, (uintptr_t)getpagesize(), MADV_DONTNEED);
}

void array_memory_advise(const struct array_memory *m, uint64_t begin, uint64_t end, bool wants_huge_pages)
{
    advise_pages(m, begin, end, ARRAY_HUGE_PAGE, wants_huge_pages ? MADV_HUGEPAGE : MADV_NOHUGEPAGE);
}

bool array_memory_renew(const struct array_memory *m, uint8_t *begin, uint8_t *end, bool opens)
{
    const size_t size = (size_t)(end - begin);
    const int flags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | MAP_FIXED;
    if (mmap(begin, size, opens ? PROT_READ | PROT_WRITE : PROT_NONE, flags, -1, 0) == MAP_FAILED) return false;
    if (!opens) return true;
    if (m->end - m->pages >= ARRAY_HUGE_PAGE) (void)madvise(begin, size, MADV_NOHUGEPAGE);
    array_memory_mark(m, begin, size, begin);
    return true;
}

// ---- margins ----

static uint8_t pattern_of(const struct array_memory *m)
{
    return m->forgives ? 0 : PATTERN;
}

void array_memory_mark_side(const struct array_memory *m, bool is_behind)
{
    uint8_t *begin = is_behind ? m->bytes + m->size : m->pages, *end = is_behind ? m->end : m->bytes;
    memset(begin, pattern_of(m), (size_t)(end - begin));
}

void array_memory_mark(const struct array_memory *m, const uint8_t *begin, uint64_t pages, uint8_t *copy)
{
    const uint8_t *behind = m->bytes + m->size;
    if (begin == m->pages) memset(copy, pattern_of(m), (size_t)(m->bytes - m->pages));
    if (begin + pages == m->end) memset(copy + (behind - begin), pattern_of(m), (size_t)(m->end - behind));
}

const uint8_t *array_memory_stray(const struct array_memory *m, bool is_behind)
{
    const uint8_t *begin = is_behind ? m->bytes + m->size : m->pages, *end = is_behind ? m->end : m->bytes;
    if (begin == end || (*begin == pattern_of(m) && memcmp(begin, begin + 1, (size_t)(end - begin) - 1) == 0))
        return NULL;
    while (*begin == pattern_of(m)) begin++;
    return begin;
}

// ---- forgiving ----

void array_memory_forgive(struct array_memory *m, bool is_accessible)
{
    m->forgives = true;
    for (int side = 0; side < 2 && is_accessible; side++) array_memory_mark_side(m, side);
}

bool array_memory_is_near(const struct array_memory *m, uintptr_t address)
{
    const uintptr_t offset = address - (uintptr_t)m->bytes;
    return m->forgives && offset >= m->size && offset + ARRAY_FORGIVEN < m->size + 2 * (uint64_t)ARRAY_FORGIVEN;
}

bool array_memory_open_guard(const struct array_memory *m, uintptr_t address)
{
    const uintptr_t page = (uintptr_t)getpagesize();
    const bool is_in_guard = address < (uintptr_t)m->pages || address >= (uintptr_t)m->end;
    return m->is_mapped && is_in_guard && !mprotect((void *)(address & -page), page, PROT_READ);
}
