// A holder's copies of arrays and kernels: letters come in, letters go out, and the rights of pages follow the chunks'
// states. A kernel's access that the rights forbid is a trap. The leader's half is directory.h.
//
//   state     others have it  rights   a trap                        the run's end         others' differences
//   ABSENT                    none     asks for it, and waits: IDLE
//   OWN       no              all
//   IDLE      yes             none     SHARED                        UNUSED, after two     applied
//   SHARED    yes             read     keeps a twin: TWINNED                               applied: IDLE
//   TWINNED   yes             all                                    DIFF: SHARED
//
// So a chunk that one holder uses costs nothing, one that two use is kept up to date without being asked for, and one
// that is no longer used is given up (TreadMarks' twins, with the competitive update of Karlin et al.).
//
// Invariants
//   1. Between runs, all copies of a chunk are equal, and none is TWINNED.
//   2. Each write of a run is in the bytes that a later holder gets, or in a DIFF: an OWN chunk loses its right to be
//      written before it is copied.
//   3. No thread of a run sees a chunk before all its bytes are there.
//   4. After BORDERS no chunk changes its state until the run ends: letters wait, and no trap is expected.
//   5. Between runs, only bytes of OWN chunks may be newer on a GPU than in this process's memory.
//
// One thread at a time.
#ifndef ARRAYS_COPIES_H
#define ARRAYS_COPIES_H

#include "arrays/chunks.h"
#include "arrays/devices.h"
#include "arrays/letters.h"

enum array_chunk_state { CHUNK_ABSENT, CHUNK_OWN, CHUNK_IDLE, CHUNK_SHARED, CHUNK_TWINNED };

struct chunk_copy {
    uint8_t state;
    uint8_t updates;  // runs of others that have changed it since it was last used
    bool is_wanted;
    uint16_t ahead;        // chunks to ask for at a trap here, if that continues a row of them
    uint32_t updated_run;  // the last of these, as this holder counts
    uint8_t *twin;
};

struct array_copy {
    struct mycel_array *array;  // NULL: the number is free
    struct array_chunks chunks;
    struct chunk_copy *of;
    bool needs_look;  // at the run's end
};

// It starts zeroed, but for `devices`.
struct array_copies {
    struct array_devices *devices;  // NULL: it has no GPU
    struct array_stream out;
    struct array_copy *arrays;  // by number, as the next one
    struct mycel_code **codes;
    uint32_t array_room, code_room;
    uint32_t runs;
    uint64_t bytes;  // of the chunks that it has
    // ---- of a RUN, until array_copies_end_run ----
    struct array_operation *run;
    uint32_t first, count;
    enum array_company company;
    bool has_sent_borders;
    const char *failure;  // the first; the holder must end
};

// Takes any letter for a holder. A RESET mustn't come during a run, and nothing between its BORDERS and its end.
void array_copies_take(struct array_copies *c, const struct array_letter *letter);

enum array_trap_answer { TRAP_REPEAT, TRAP_WAIT, TRAP_STRAY };  // WAIT: ask again after the next letter
enum array_trap_answer array_copies_trap(struct array_copies *c, uintptr_t address);
// For a GPU, which can't trap. The first traps as a read of each chunk would, and advances `r` past those that are
// there. The second fetches what the GPU has written in chunks that others have, too; false: a failure.
enum array_trap_answer array_copies_obtain(struct array_copies *c, const struct mycel_array *a, struct kernel_range *r);
bool array_copies_publish(struct array_copies *c, struct mycel_array *a, struct kernel_range r);
enum array_chunk_state array_copies_state(const struct array_copies *c, const struct mycel_array *a, uint64_t offset);

// Can a kernel read or write these bytes without a trap, also after BORDERS?
bool array_copies_allow(const struct array_copies *c, const struct mycel_array *a, struct kernel_range r, bool writes);
// Call it only if all accesses of the remaining blocks are allowed so, and while no block runs.
void array_copies_send_borders(struct array_copies *c);
// `fault` NULL: it has run.
void array_copies_end_run(struct array_copies *c, uint64_t took_ns, struct slice totals, const char *fault);
void array_copies_free(struct array_copies *c);

#endif
