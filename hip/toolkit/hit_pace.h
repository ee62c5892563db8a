// Sizes of the ranges in which a kernel with lists of hits runs (host_lists.c), and of their tables. They change no
// result, only the time. Pure; any thread.
//
// A range is as large as its table allows, since devices idle at its end. But it is run in vain if its table overflows,
// or from the block on whose hit steers the later ones. So ranges grow with the blocks that have gone well: quickly,
// or by doubling where hits steer.
//
// Where most threads have hits, the host takes longer for their records than one core for the kernel itself. That is
// tried for as long as the last range has taken, and then for longer and longer while it is faster.
#ifndef HIP_TOOLKIT_HIT_PACE_H
#define HIP_TOOLKIT_HIT_PACE_H

#include <stdbool.h>
#include <stdint.h>

// It lasts from launch to launch, and begins as zeros.
struct hit_pace {
    uint64_t quiet_blocks;  // that were recorded since the last one that had to run in order
    double block_ns;        // of the recorder's launch, on all its devices; 0: unknown
    double block_records;
    uint32_t failures;  // tables in a row that couldn't be read
    uint32_t restarts;
    double uncut_block_ns, uncut_records;  // of a block at the launch's first cut; zeros: it has had none
    // ---- running in order, because that may be faster ----
    double rival_block_ns;  // of the last recorded range, with its replay
    double rival_ns, credit_ns;
    double ordered_block_ns;
    uint32_t ordered_blocks;  // of the last such range; 0: there is none yet
    uint32_t wins, losses, pause;
};

struct hit_demand {
    uint32_t left;     // blocks
    uint32_t threads;  // of a block
    uint32_t cores;    // that have a table each
    uint32_t third_max;
    bool steers;
};

struct hit_range {
    uint32_t blocks;
    uint32_t third;  // of its table's cells; 0: it runs in order
};

struct hit_outcome {
    uint64_t records;
    bool is_read;          // its table was
    uint32_t done;         // blocks, with those that have run in order
    bool is_cut;           // the others must run again
    uint64_t recorder_ns;  // of its first launch
    uint64_t repair_ns;    // of all launches behind that
};

// `is_like_last`: it has the last launch's grid and numbers.
void hit_pace_begin_launch(struct hit_pace *p, bool is_like_last);
struct hit_range hit_pace_choose(const struct hit_pace *p, const struct hit_demand *d);
void hit_pace_note_recorded(struct hit_pace *p, struct hit_range range, const struct hit_outcome *o);
void hit_pace_note_ordered(struct hit_pace *p, struct hit_range range, uint64_t took_ns);

#endif
