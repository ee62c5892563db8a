// Order of the windows in a run with epochs. A position counts windows over all epochs: position p is in epoch p / N,
// N being the number of windows of the training part, and each epoch is another permutation of them.
// runs/train/epochs.h deals the positions to trainers. Pure; any thread.
#ifndef RUNS_TRAIN_UPDATE_EPOCH_ORDER_H
#define RUNS_TRAIN_UPDATE_EPOCH_ORDER_H

#include <stdint.h>

enum { EPOCH_RANGES_MAX = 256 };

// A set of positions: ascending ranges, none empty and no two adjacent.
struct epoch_ranges {
    uint32_t count;
    struct epoch_range {
        uint32_t from, end;
    } range[EPOCH_RANGES_MAX];
};

// A trainer's share of a round.
struct epoch_share {
    struct epoch_ranges positions;     // read in ascending order; may be empty
    uint32_t steps;                    // that it takes to read them; at least 1, except for a program
    uint64_t first_step, total_steps;  // the clock of the rate's schedule
};

uint64_t epoch_ranges_size(const struct epoch_ranges *ranges);
// Appends to `out` the `count` positions of `ranges` that follow its first `skip`, or as many as there are. They must
// lie behind those of `out`. If `out` is full, it loses its first range.
void epoch_ranges_append(struct epoch_ranges *out, const struct epoch_ranges *ranges, uint64_t skip, uint64_t count);

// Number of the window at a position, below `windows`.
uint32_t epoch_window(uint64_t seed, uint32_t windows, uint32_t position);

#endif
