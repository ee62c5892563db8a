#include "tests/fake/reach.h"

#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "tests/fake/arena.h"
#include "tests/fake/mapping.h"
#include "tests/fake/own_kernel.h"

struct locked {
    struct locked *next;
    void *at;
    size_t size;
};

static struct locked *all_locked;
static int selected;

void *reach_allocate_locked(size_t size)
{
    struct locked *l = malloc(sizeof *l);
    void *at = l ? aligned_alloc(4096, (size + 4095) / 4096 * 4096) : NULL;
    if (!at) {
        free(l);
        return NULL;
    }
    *l = (struct locked){all_locked, at, size};
    all_locked = l;
    return at;
}

bool reach_free_locked(void *address)
{
    struct locked **link = &all_locked;
    while (*link && (*link)->at != address) link = &(*link)->next;
    struct locked *found = *link;
    if (!found) return false;
    *link = found->next;
    free(address);
    free(found);
    return true;
}

void reach_select(int device)
{
    selected = device;
}

bool reach_allows(uint64_t address)
{
    if (fake_control.reaches_host) return true;
    if (arena_device_at(address) == selected || mapping_device_at(address) == selected) return true;
    for (const struct locked *l = all_locked; l; l = l->next)
        if (address - (uintptr_t)l->at < l->size) return true;
    return false;
}

bool reach_is_hosts(uint64_t address)
{
    const bool is_devices = address - (uintptr_t)arena.base <= arena.used || reach_allows(address);
    void *page = (void *)(uintptr_t)(address - address % (uint64_t)getpagesize());
    unsigned char is_resident = 0;
    return !is_devices && !mincore(page, 1, &is_resident) && is_resident & 1;
}
