// Engine that runs operations on this machine's cores, in place: for a queue without a peer, and for a holder. Each
// core has its own copy of a kernel's image, and its own totals. One thread of threads.h at a time.
//
// Before the 1st, 2nd, 4th, 8th .. launch of a kernel, some of its blocks run traced, and are undone: for about 10 ms
// at first, and then for 1 ms or a few per cent of its work since the last search. MYCEL_RACES=all traces all blocks of
// every launch, and MYCEL_RACES=none none.
#ifndef HIP_ARRAYS_CORES_ENGINE_H
#define HIP_ARRAYS_CORES_ENGINE_H

#include "hip/arrays/common/operation.h"
#include "hip/arrays/cores/cores.h"

struct array_engine;

// `count` blocks from `first` on. With a `length`, they are rows of so many, which begin `period` blocks apart.
struct array_blocks {
    uint32_t first, count, length, period;
};

uint32_t array_block_at(const struct array_blocks *b, uint32_t index);

enum polled_writer {
    POLLED_WRITER_HOST = 1,    // a thread of the program, at any time
    POLLED_WRITER_QUEUED = 2,  // an operation behind the running one
};

// Each may be NULL. The first two are for arrays that this process has only in part.
struct array_engine_hooks {
    array_trap *trap;
    bool (*has)(void *context, const struct mycel_array *a, uint64_t offset);  // a page that it may have written
    void *context;
    struct mycel_array *(*near)(void *context, uintptr_t address);  // any array that forgives a read there, or NULL
    // Gets "SUBJECT: DETAILS" about a program's launch that goes on. A failed assert of a kernel that prints is such a
    // text, since a fault would take the output with it.
    void (*warn)(void *context, enum array_warning kind, const char *text);
    uint64_t spare_bytes;  // for private copies of arrays (private_copies.h); 0: by the machine's free memory
    // Returns each enum polled_writer that may change these bytes, which the running launch polls (poll_watch.h).
    unsigned (*writers)(void *context, const struct array_operation *running, const uint8_t *at, uint64_t size);
};

enum array_trap_answer { TRAP_REPEAT, TRAP_WAIT, TRAP_STRAY };  // the access may happen; not yet; never

// A thread's next access. Only a memcpy has both addresses; the other one is NULL.
struct element_access {
    const uint8_t *read, *written;
    uint64_t size;
    uint32_t waits;  // of this thread so far
    bool is_trial;   // its bytes must stay in their place until `undo`
};

// The source of single elements of arrays that this process has only in part.
struct element_source {
    bool (*lacks)(void *context, const struct element_access *access);  // false: it needs no `touch`
    // Puts the bytes in their place, where they stay until its next call; or notes that they are wanted.
    enum array_trap_answer (*touch)(void *context, const struct element_access *access);
    bool (*fetch)(void *context);  // waits for all that is wanted. False: it won't come
    void (*undo)(void *context);   // forgets the writes of a trial
    void *context;
};

// Some blocks of a holder's share.
struct array_slice {
    struct array_blocks blocks;
    struct array_blocks searched;           // for races
    const struct element_source *elements;  // NULL: the blocks run as usual; otherwise as fibers (fibers.h)
};

struct array_outcome {
    struct slice totals;  // of these blocks (totals.h); valid until the next run
    struct writer tally;  // of a tallied launch: the caller zeroes and frees it (hip/arrays/common/tally.h)
    uint64_t took_ns;     // without the search for races
    uint64_t kernel_ns;   // beside GPUs: of a launch's slowest device, without the copies
    bool has_used_gpu;    // the caller clears it
    uint64_t accesses;    // of fibers
    char why[ARRAY_WHY_SIZE];
};

struct array_engine *array_engine_open(struct array_engine_hooks hooks);  // NULL: no memory
struct array_cores *array_engine_cores(const struct array_engine *e);
void array_engine_warn(const struct array_engine *e, enum array_warning kind, const char *text);
void array_engine_close(struct array_engine *e);

// Runs `count` blocks from `first` on. FAULT, CANCELLED, NO_MEMORY or UNSUPPORTED, with `why`.
CORE_MUST_USE int array_engine_run(struct array_engine *e, const struct array_operation *op, uint32_t first,
                                   uint32_t count, struct array_outcome *out);
CORE_MUST_USE int array_engine_run_slice(struct array_engine *e, const struct array_operation *op,
                                         struct array_slice slice, struct array_outcome *out);
// Only seeks races in them, as before a launch that runs elsewhere. The same errors.
CORE_MUST_USE int array_engine_try(struct array_engine *e, const struct array_operation *op, uint32_t first,
                                   uint32_t count, struct array_outcome *out);

#endif
