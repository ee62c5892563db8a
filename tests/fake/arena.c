#include "tests/fake/arena.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "tests/fake/mapping.h"
#include "tests/fake/own_kernel.h"
#include "tests/fake/system.h"

struct block {
    char *at;
    size_t size;
    int device;
    struct block *next;
};

struct arena arena;
static const size_t arena_size = (size_t)8 << 30;

static size_t taken[DEVICES_MAX];

size_t arena_memory_left(int device)
{
    const size_t used = fake_control.memory_is_each ? taken[device] : fake_control.live;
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

static void block_remove(struct block **b)
{
    struct block *found = *b;
    *b = found->next;
    (void)driver_take_memory(found->device, -(ptrdiff_t)found->size);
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
    const size_t whole = (size + 4095) / 4096 * 4096;
    if (!size || whole > arena_memory_left(device) || arena.used + whole > arena_size) return NULL;
    struct block *b = malloc(sizeof *b);
    if (!b) return NULL;
    *b = (struct block){arena.base + arena.used, whole, device, arena.blocks};
    arena.blocks = b;
    arena.used += whole;
    (void)driver_take_memory(device, (ptrdiff_t)whole);
    if (mprotect(b->at, whole, PROT_READ | PROT_WRITE)) abort();
    memset(b->at, 0xa5, whole);  // nobody may count on zeros
    arena_guard(true);
    return b->at;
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
