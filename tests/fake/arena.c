#include "tests/fake/arena.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "tests/fake/mapping.h"
#include "tests/fake/own_kernel.h"
#include "tests/fake/system.h"

enum { PAGE = 4096, PAGES = 2 << 20 };
// Larger allocations take the host's memory only where they are used, so that a test can fill a card.
enum { LARGE = 32 << 20, LARGE_SPOILED = 1 << 20 };

struct block {
    char *at;
    size_t size;
    int device;
    struct block *next;
};

struct arena arena;
static const size_t arena_size = (size_t)PAGES * PAGE;
static uint8_t owners[PAGES];  // of each page: 1 more than its device, or 0

static size_t taken[DEVICES_MAX];

size_t arena_memory_left(int device)
{
    const size_t used = taken[device];
    return used < fake_control.memory ? fake_control.memory - used : 0;
}

bool driver_take_memory(int device, ptrdiff_t bytes)
{
    if (bytes > 0 && (size_t)bytes > arena_memory_left(device)) return false;
    taken[device] += (size_t)bytes;
    fake_control.live += (size_t)bytes;
    return true;
}

static void arena_open(void)
{
    if (arena.base) return;
    arena.base = mmap(NULL, arena_size, PROT_NONE, MAP_SHARED | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (arena.base == MAP_FAILED) abort();
}

void arena_guard(bool on)
{
    if (!fake_control.guard || !arena.used) return;
    if (mprotect(arena.base, arena.used, on ? PROT_NONE : PROT_READ | PROT_WRITE)) abort();
}

static void set_owner(const struct block *b, int device)
{
    memset(owners + (b->at - arena.base) / PAGE, device + 1, b->size / PAGE);
}

int arena_device_at(uint64_t address)
{
    const uint64_t offset = address - (uintptr_t)arena.base;
    return offset < arena.used ? owners[offset / PAGE] - 1 : -1;
}

static void block_remove(struct block **b)
{
    struct block *found = *b;
    *b = found->next;
    (void)driver_take_memory(found->device, -(ptrdiff_t)found->size);
    set_owner(found, -1);
    free(found);
    if (arena.blocks) return;
    arena_guard(false);
    arena.used = 0;
}

bool arena_allows(const void *p, size_t size)
{
    const char *c = p;
    if (!arena.base || c < arena.base || c >= arena.base + arena_size) return mapping_allows(p, size);
    for (const struct block *b = arena.blocks; b; b = b->next) {
        if (c >= b->at && c + size <= b->at + b->size) return true;
    }
    return false;
}

void *arena_allocate(int device, size_t size)
{
    arena_open();
    const size_t whole = (size + PAGE - 1) / PAGE * PAGE;
    if (!size || whole > arena_memory_left(device) || arena.used + whole > arena_size) return NULL;
    struct block *b = malloc(sizeof *b);
    if (!b) return NULL;
    *b = (struct block){arena.base + arena.used, whole, device, arena.blocks};
    arena.blocks = b;
    set_owner(b, device);
    arena.used += whole;
    (void)driver_take_memory(device, (ptrdiff_t)whole);
    if (mprotect(b->at, whole, PROT_READ | PROT_WRITE)) abort();
    memset(b->at, 0xa5, whole > LARGE ? LARGE_SPOILED : whole);  // nobody may count on zeros
    arena_guard(true);
    return b->at;
}

void arena_set(void *to, unsigned char value, size_t size)
{
    const size_t pages = size / PAGE * PAGE;
    const bool is_cleared = !value && size > LARGE && !madvise(to, pages, MADV_REMOVE);
    const size_t done = is_cleared ? pages : 0;
    memset((char *)to + done, value, size - done);
}

bool arena_free(const void *address)
{
    struct block **b = &arena.blocks;
    while (*b && (*b)->at != address) b = &(*b)->next;
    const bool is_found = *b;
    if (is_found) block_remove(b);
    return is_found;
}

void arena_free_all(int device)
{
    for (struct block **b = &arena.blocks; *b;) {
        if ((*b)->device == device)
            block_remove(b);
        else
            b = &(*b)->next;
    }
}

void arena_spoil_changes(void (*launch)(const void *context), const void *context)
{
    char *before = malloc(arena.used + 1);
    if (!before) abort();
    for (const struct block *b = arena.blocks; b; b = b->next) memcpy(before + (b->at - arena.base), b->at, b->size);
    launch(context);
    for (const struct block *b = arena.blocks; b; b = b->next) {
        const char *old = before + (b->at - arena.base);
        size_t at = 0;
        while (at < b->size && b->at[at] == old[at]) at++;
        if (at < b->size) b->at[at / sizeof(float) * sizeof(float) + 2] ^= 1;  // no rounding of a float hides this bit
    }
    free(before);
}
