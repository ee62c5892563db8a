// Coherence of arrays between this process's memory, which is their home, and its GPUs. Each GPU that has needed an
// array has room for all of it, and a mirror (mirror.h) says who has which bytes. Bytes move only when they are needed,
// and between GPUs by way of the home. One thread at a time.
//
// Invariants
//   1. A GPU that a mirror names has a copy of the array, and hasn't failed.
//   2. An array without a record has all its bytes at home. A record keeps its array alive.
#ifndef ARRAYS_PLACES_H
#define ARRAYS_PLACES_H

#include "arrays/gpu.h"
#include "arrays/mirror.h"

enum { PLACE_HOME = ARRAY_GPUS_MAX };  // the other places are GPUs

struct array_record {
    struct array_record *next, *previous;
    struct mycel_array *array;
    struct mirror mirror;
    struct array_gpu_copy copies[ARRAY_GPUS_MAX];
};

// It starts zeroed, but for the GPUs.
struct array_places {
    struct array_gpu gpus[ARRAY_GPUS_MAX];
    uint32_t count;
    uint32_t lost;  // mask of GPUs
    struct array_record *records;
    uint64_t moved;            // bytes over a bus
    char why[ARRAY_WHY_SIZE];  // of the last error
};

// Selects a GPU. False: it has failed, now or earlier; what only it had is lost.
bool array_places_select(struct array_places *p, uint32_t gpu);
// Gives the selected GPU room for the array. NULL: it is full, or has failed.
const struct array_gpu_copy *array_places_allocate(struct array_places *p, uint32_t gpu, struct mycel_array *a);
// Copies the bytes that the place lacks; a GPU has room for them. FAULT or NO_MEMORY, with `why`, as in the next two.
CORE_MUST_USE int array_places_bring(struct array_places *p, uint32_t place, struct mycel_array *a,
                                     struct kernel_range r);
// The place has written these bytes, or was about to.
CORE_MUST_USE int array_places_note_write(struct array_places *p, uint32_t place, struct mycel_array *a,
                                          struct kernel_range r);
// The places of the first bytes of a range, and their end.
struct mirror_segment array_places_first(const struct mycel_array *a, struct kernel_range r);
uint64_t array_places_bytes(const struct array_places *p, uint32_t place);  // that it has of all records
void array_places_forget(struct array_places *p, struct mycel_array *a);
void array_places_close(struct array_places *p);

#endif
