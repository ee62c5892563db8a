#include "tests/fake/mapping.h"

#include <string.h>
#include <sys/mman.h>

#include "hip/gpu/driver.h"
#include "tests/fake/graph.h"
#include "tests/fake/system.h"

enum { INVALID = 1, OUT_OF_MEMORY = 2, GRANULE = 16 << 10, ANONYMOUS = MAP_SHARED | MAP_ANONYMOUS | MAP_NORESERVE };

// The memory behind a handle. The handle is one user, and its mapping another.
struct memory {
    size_t size;
    int device, users;
    char *at;  // NULL: it isn't mapped
};

struct granule {
    struct memory *memory;
    bool is_usable;
    bool is_fresh;  // nobody has waited since it became usable
};

static struct reservation {
    struct reservation *next;
    char *at;
    size_t size;
    struct granule granules[];
} * reservations;

#define CALL(name)                         \
    const int broken_ = driver_call(name); \
    if (broken_) return broken_;           \
    DRIVER_LOCK()

static struct reservation *reservation_at(const char *at)
{
    struct reservation *r = reservations;
    while (r && (at < r->at || at >= r->at + r->size)) r = r->next;
    return r;
}

// The first granule of a range. NULL: the range doesn't consist of granules of one reservation.
static struct granule *granules_at(const char *at, size_t size)
{
    struct reservation *r = reservation_at(at);
    if (!r || !size || size % GRANULE || (at - r->at) % GRANULE || at + size > r->at + r->size) return NULL;
    return r->granules + (at - r->at) / GRANULE;
}

bool mapping_allows(const void *address, size_t size)
{
    const struct reservation *r = reservation_at(address);
    const size_t begin = r ? (size_t)((const char *)address - r->at) : 0;
    for (size_t k = begin / GRANULE; r && k * GRANULE < begin + size; k++)
        if (k * GRANULE >= r->size || !r->granules[k].is_usable) return false;
    return true;
}

int mapping_device_at(uint64_t address)
{
    const struct reservation *r = reservation_at((const char *)(uintptr_t)address);
    const struct granule *g = r ? &r->granules[(address - (uintptr_t)r->at) / GRANULE] : NULL;
    return g && g->is_usable ? g->memory->device : -1;
}

void mapping_settle(int device, bool loses_stores)
{
    for (struct reservation *r = reservations; r; r = r->next) {
        for (size_t k = 0; k < r->size / GRANULE; k++) {
            struct granule *g = &r->granules[k];
            if (!g->is_fresh || g->memory->device != device) continue;
            if (loses_stores) memset(r->at + k * GRANULE, 0, GRANULE);
            g->is_fresh = false;
        }
    }
}

static bool is_valid(const struct driver_memory_kind *kind)
{
    static const uint8_t none[sizeof kind->flags];
    return kind->type == DRIVER_PINNED && !kind->handle_types && kind->location == DRIVER_ON_DEVICE &&
           kind->device >= 0 && kind->device < fake_control.devices && !kind->windows &&
           !memcmp(kind->flags, none, sizeof none);
}

static void release(struct memory *m)
{
    if (--m->users) return;
    (void)driver_take_memory(m->device, -(ptrdiff_t)m->size);
    free(m);
}

static int fake_granularity(size_t *size, const struct driver_memory_kind *kind, int option)
{
    CALL("granularity");
    *size = GRANULE;
    return is_valid(kind) && option <= DRIVER_RECOMMENDED ? 0 : INVALID;
}

static int fake_reserve(void **address, size_t size, size_t alignment, void *wish, unsigned long long flags)
{
    CALL("reserve");
    if (!size || size % GRANULE || alignment || wish || flags) return INVALID;
    struct reservation *r = calloc(1, sizeof *r + size / GRANULE * sizeof *r->granules);
    if (!r || (r->at = mmap(NULL, size, PROT_NONE, ANONYMOUS, -1, 0)) == MAP_FAILED) return free(r), OUT_OF_MEMORY;
    r->size = size;
    r->next = reservations;
    reservations = r;
    *address = r->at;
    return 0;
}

static int fake_unreserve(void *address, size_t size)
{
    CALL("unreserve");
    struct reservation *r = reservation_at(address), **link = &reservations;
    if (!r || r->at != address || r->size != size) return INVALID;
    for (size_t k = 0; k < size / GRANULE; k++)
        if (r->granules[k].memory) return INVALID;
    while (*link != r) link = &(*link)->next;
    *link = r->next;
    munmap(address, size);
    free(r);
    return 0;
}

static int fake_create(void **handle, size_t size, const struct driver_memory_kind *kind, unsigned long long flags)
{
    CALL("create");
    if (!size || size % GRANULE || !is_valid(kind) || flags) return INVALID;
    struct memory *m = malloc(sizeof *m);
    if (!m || !driver_take_memory(kind->device, (ptrdiff_t)size)) return free(m), OUT_OF_MEMORY;
    *m = (struct memory){size, kind->device, 1, NULL};
    *handle = m;
    return 0;
}

static int fake_release(void *handle)
{
    CALL("release");
    release(handle);
    return 0;
}

static int fake_map(void *address, size_t size, size_t offset, void *handle, unsigned long long flags)
{
    CALL("map");
    struct memory *m = handle;
    struct granule *g = granules_at(address, size);
    if (!g || offset || flags || size != m->size || m->at) return INVALID;
    for (size_t k = 0; k < size / GRANULE; k++)
        if (g[k].memory) return INVALID;
    for (size_t k = 0; k < size / GRANULE; k++) g[k].memory = m;
    m->at = address;
    m->users++;
    system_trace(m->device, "map", size);
    return 0;
}

static int fake_unmap(void *address, size_t size)
{
    CALL("unmap");
    struct granule *g = granules_at(address, size);
    struct memory *m = g ? g->memory : NULL;
    if (!m || m->at != address || m->size != size) return INVALID;
    if (mmap(address, size, PROT_NONE, ANONYMOUS | MAP_FIXED, -1, 0) == MAP_FAILED) abort();
    memset(g, 0, size / GRANULE * sizeof *g);
    system_trace(m->device, "unmap", size);
    m->at = NULL;
    release(m);
    return 0;
}

static int fake_permit(void *address, size_t size, const struct driver_access *accesses, size_t count)
{
    CALL("permit");
    struct granule *g = granules_at(address, size);
    if (!g || count != 1 || accesses->location != DRIVER_ON_DEVICE || accesses->rights != DRIVER_READ_WRITE)
        return INVALID;
    for (size_t k = 0; k < size / GRANULE; k++)
        if (!g[k].memory || g[k].memory->device != accesses->device) return INVALID;
    if (mprotect(address, size, PROT_READ | PROT_WRITE)) abort();
    for (size_t k = 0; k < size / GRANULE; k++) {
        if (!g[k].is_usable) memset((char *)address + k * GRANULE, 0xa5, GRANULE);  // nobody may count on zeros
        g[k].is_usable = g[k].is_fresh = true;
    }
    return 0;
}

#define EXPORT(field, nvidia, amd, arguments)                    \
    int nvidia arguments __attribute__((alias("fake_" #field))); \
    int amd arguments __attribute__((alias("fake_" #field)));
DRIVER_CALLS_MAPPING(EXPORT)
