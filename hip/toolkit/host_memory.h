// Allocations of a whole program. A block is one allocation, or a slab of many small ones. Device memory is an array.
// Pinned, registered and managed memory are shared: the host has a view of them, and kernels reach them through an
// array (host_shared.c). Each function is called with the lock of host.h.
#ifndef HIP_TOOLKIT_HOST_MEMORY_H
#define HIP_TOOLKIT_HOST_MEMORY_H

#include "hip/arrays/common/memory.h"
#include "hip/toolkit/host.h"

enum {
    HOST_ALIGNMENT = 256,  // as both vendors promise
    HOST_PAGE = 4096,      // bytes of a mirror that are compared at once
};

struct host_block {
    struct host_block *next, *previous;
    enum mycel_host_memory kind;
    uint8_t *bytes;  // the program's pointer
    size_t size;
    unsigned flags;
    const struct host_unit *variable_of;  // NULL: it is no __managed__ variable
    struct mycel_array *array;            // of shared memory: NULL until a kernel may reach it
    struct host_slab *slab;               // NULL: it is one allocation
    // ---- of shared memory ----
    struct array_memory view;
    uint32_t listed;               // 1 more than its index among the blocks that kernels may reach; 0: it isn't there
    uint32_t lead;                 // bytes of `array` in front of the block's
    uint8_t *twin;                 // if `array` is a mirror: the bytes on which it and the view last agreed
    struct mycel_array *in_place;  // beside a mirror: the view as an array, for the cores; or NULL
    struct mycel_array *snapshot, *marks;  // host_snapshots.c; the latter has a byte for each page. NULL: it has none
    struct host_due {                      // around the bytes for which queued copies are due, ..
        const uint8_t *begin, *end;
        uint64_t settlements;  // .. unless the host's have grown since
    } written, read;
    bool is_watched;                // by written_pages.h
    struct mycel_queue *pinned_by;  // whose GPU copies straight from and to the view, which then has no mirror; or NULL
    uint8_t *pinned, *pinned_end;   // the pages of that
    bool is_pin_refused;
    bool is_unified;  // `array` is the driver's managed memory, and there is no view
};

struct host_allocation {
    struct host_block *block;  // NULL: there is none
    uint8_t *bytes;
    size_t size;
    unsigned flags;
};

// ---- host_memory.c ----

struct host_block *host_find_block(uint64_t address);  // that contains the address, or else ends at it; or NULL
struct host_allocation host_find_allocation(uint64_t address);  // in the same way
bool host_has_shared_memory(void);
struct host_block *host_first_block(void);
int host_allocate(struct host *h, enum mycel_host_memory kind, size_t bytes, unsigned flags, void **at);
// `kinds` has a bit for each enum mycel_host_memory that the caller may free.
int host_free(struct host *h, void *at, unsigned kinds);
int host_allocate_variable(struct host *h, const struct host_unit *u, size_t bytes, void **at);  // never in a slab
void host_free_variables(const struct host_unit *u);  // no queued operation may use them
void host_free_all(void);                             // but pinned memory and variables, which only lose their arrays

// ---- host_snapshots.c; offsets are those of the mirror ----

// After a pull, while the mirror has the twin's bytes: opens the block's snapshot, or drops it.
int host_review_snapshot(struct host *h, struct host_block *b, size_t pulled, size_t changed);
void host_drop_snapshot(struct host_block *b);
void host_make_room(struct host *h, size_t bytes);  // for a further array: drops all snapshots if they crowd it
int host_update_snapshot(struct host_block *b, size_t offset, size_t size);  // behind a push of these bytes
// Waits. `marks`, of malloc, has a byte for each page, which is 0 if the mirror has the twin's bytes there. Only those
// between the offsets are set, and the caller must pull the marked ones. NULL: all count as marked.
int host_mark_changes(struct host *h, struct host_block *b, size_t begin, size_t end, uint8_t **marks);

// ---- host_shared.c ----

int host_share(struct host_block *b);     // a new block of shared memory
void host_unshare(struct host_block *b);  // closes its arrays; no queued operation may use them
const struct host_block *host_find_shared(const struct mycel_array *a);  // whose array it is; NULL: none
// Bytes that go to the device may have pointers, by which kernels then reach pinned memory.
void host_note_pointers(struct host *h, const void *bytes, size_t size);
// The same for a copy to an array. Large ones may be searched only when a kernel follows stored pointers.
void host_note_upload(struct host *h, const void *bytes, size_t size);
// Before a copy of so many bytes between an array and the host's memory at `at`.
void host_pin_for_copy(struct host *h, const void *at, size_t size);
// A queued copy will write these bytes of the view, or read them. The other one settles if the host mustn't do so yet.
void host_expect_bytes(struct host *h, struct host_block *b, const uint8_t *bytes, size_t size, bool writes);
int host_await_bytes(struct host *h, const struct host_block *b, const uint8_t *bytes, size_t size, bool writes);
// Waits, and shows the host what kernels have written to shared memory. It does nothing unless `is_unsettled`.
int host_settle(struct host *h);

#endif
