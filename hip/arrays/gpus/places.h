// Coherence of arrays between this process's memory, which is their home, and its GPUs. A mirror (mirror.h) says who
// has which bytes. Bytes move only when they are needed, and between GPUs by way of the home, unless the driver links
// them and both have whole copies. A GPU has whole copies
// while all arrays fit it, and otherwise memory only for the ranges that its operations reach (places_room.c). One
// thread at a time, but for array_places_are_home.
//
// Invariants
//   1. A GPU that a mirror names has memory for those bytes, and hasn't failed.
//   2. An array without a record has all its bytes at home. A record keeps its array alive.
//   3. The home is written only where a GPU alone had the bytes.
//   4. Blank bytes are zeros at home, and wherever a GPU has memory for them.
//   5. The cores use an array with a unified copy only while nothing is in flight, and its bytes never move.
#ifndef HIP_ARRAYS_GPUS_PLACES_H
#define HIP_ARRAYS_GPUS_PLACES_H

#include <pthread.h>

#include "hip/arrays/gpus/gpu_launch.h"
#include "hip/arrays/gpus/mirror.h"

// The other places are GPUs. The last is none: it marks bytes that nobody has written, and that so needn't move.
enum { PLACE_HOME = ARRAY_GPUS_MAX, PLACE_BLANK };
_Static_assert(PLACE_BLANK < 8 * sizeof(place_set), "each place has a bit");

struct array_record {
    struct array_record *next, *previous;
    struct mycel_array *array;
    struct mirror mirror;
    bool is_wanted;                  // by a GPU, now or earlier
    struct array_gpu_copy copies[];  // one for each GPU
};

// Bytes that an operation may read or write at a place.
struct array_access {
    struct mycel_array *array;
    struct kernel_range range;
    uint32_t place;
    bool writes;
};

// The memory that an operation needs on one GPU: a copy of each array with these ranges, and a launch's room.
struct array_demand {
    uint32_t gpu;
    const struct array_reached *arrays;
    uint32_t array_count;
    const struct array_access *accesses;  // those at other places don't count
    size_t count;
    struct array_gpu_room room;
};

// It starts zeroed, but for the GPUs and the lock.
struct array_places {
    struct array_gpu gpus[ARRAY_GPUS_MAX];
    uint32_t count;
    place_set lost;  // GPUs
    struct array_record *records;
    pthread_mutex_t mirrors;   // is held to change a mirror or an array's `record`, and never while a GPU is awaited
    uint64_t wanted;           // bytes of whole copies of all arrays that are
    uint64_t moved;            // bytes over a bus
    char why[ARRAY_WHY_SIZE];  // of the last error
};

// Selects a GPU. False: it has failed, now or earlier; what only it had is lost.
bool array_places_select(struct array_places *p, uint32_t gpu);
// Gives the array a record, unless it has one. False: no memory.
bool array_places_record(struct array_places *p, struct mycel_array *a, bool is_blank);
// As array_gpu_unify, on the first GPU, which is selected. array_places_forget frees its memory.
bool array_places_unify(struct array_places *p, struct mycel_array *a);
bool array_places_is_unified(const struct array_places *p, const struct mycel_array *a);
// Copies the bytes that the place lacks; a GPU has room for them. FAULT or NO_MEMORY, with `why`, as in the next two.
CORE_MUST_USE int array_places_bring(struct array_places *p, uint32_t place, struct mycel_array *a,
                                     struct kernel_range r);
// The place has written these bytes, or was about to.
CORE_MUST_USE int array_places_note_write(struct array_places *p, uint32_t place, struct mycel_array *a,
                                          struct kernel_range r);
// Takes these bytes from a GPU, and brings home those that only it has.
CORE_MUST_USE int array_places_withdraw(struct array_places *p, uint32_t gpu, struct mycel_array *a,
                                        struct kernel_range r);
// Does the home have all these bytes, and if `alone`, no GPU any of them? Any thread.
bool array_places_are_home(struct array_places *p, const struct mycel_array *a, struct kernel_range r, bool alone);
// The places of the first bytes of a range, and their end.
struct mirror_segment array_places_first(const struct mycel_array *a, struct kernel_range r);
uint64_t array_places_bytes(const struct array_places *p, uint32_t place);  // that it has of all records
void array_places_forget(struct array_places *p, struct mycel_array *a);
// Brings home up to `budget` bytes that only GPUs have. All GPUs then count as lost.
void array_places_leave_gpus(struct array_places *p, uint64_t budget);
void array_places_close(struct array_places *p);

// ---- places_room.c ----
// The bytes of whole copies of the arrays that are wanted, and of the operation's, which may be NULL.
uint64_t array_places_load(const struct array_places *p, const struct array_operation *op);
// Would the demand fit the selected GPU if that gave up all else? It moves nothing.
bool array_places_fit(struct array_places *p, const struct array_demand *demand);
// Gives the selected GPU memory for the demand. If it is full, it gives up other memory, of which the home gets the
// bytes, but only with nothing in flight. False: it is still full, or has failed.
bool array_places_make_room(struct array_places *p, const struct array_demand *demand);

#endif
