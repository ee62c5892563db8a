// Range sizes for a long launch, by guided self-scheduling (Polychronopoulos and Kuck, 1987): the part of spread.h that
// decides within a launch. A *range* is consecutive blocks of the grid, and each holder of the plan runs a *part* of
// it. A *wave* is the blocks that a holder runs at once.
//
// Ranges grow from one wave of each holder to about a second, and shrink towards the launch's end. The parts of a range
// are chosen so that all holders end it together, whatever they still have to do of earlier ones. Neighbouring blocks
// are taken to cost the same. So a range shows the holders' speeds, and the cost of the blocks that follow it.
// Pure.
#ifndef SCHED_SPREAD_RANGES_H
#define SCHED_SPREAD_RANGES_H

#include "sched/spread.h"

enum { SPREAD_TALLY_COPIES = 2 };  // the memory that a holder needs for a copy of a tally, and for its list

// The progress of a launch that runs in ranges.
struct spread_pace {
    uint32_t block_threads;
    uint32_t blocks, left;  // the latter are in no range yet
    uint32_t measured;      // blocks whose time is known
    double block_ns;        // of the last of these, at a speed of 1; 0: unknown
    double work_ns;         // of all of these, likewise
    double age_ns;          // that they have taken
    double tally_bytes;     // of which each holder needs a copy
    bool needs_cores;       // on several holders, a GPU would leave its blocks to its cores
    double fixed_ns;        // that each range costs a holder beside its blocks
    double bytes;           // that may travel if the holders share the blocks without regard to the arrays' owners
};

// There is one for each place of the plan.
struct spread_part {
    uint32_t blocks;
    double backlog_ns;  // of earlier ranges, when this one is sent
    double took_ns;
};

double spread_plan_speed(const struct spread *s);
double spread_round_trip_ns(const struct spread *s);                               // to the plan's farthest holder
double spread_traffic_ns(const struct spread *s, const struct spread_pace *pace);  // of its bytes on the plan's links
// True: the launch has enough waves to be cut at all.
bool spread_has_waves(const struct spread *s, const struct spread_pace *pace);
// True: ranges cost the launch little beside its blocks' time, both in round trips and in bytes.
bool spread_pays_ranges(const struct spread *s, const struct spread_pace *pace);
bool spread_fits_one_range(const struct spread *s, const struct spread_pace *pace);  // the launch, on the plan
// False: the next range should wait for the times of those in flight.
bool spread_knows_pace(const struct spread *s, const struct spread_pace *pace);
// The blocks of the next range, from 1 to `pace->left`.
uint32_t spread_next_range(const struct spread *s, const struct spread_pace *pace);
// Gives each part its blocks: whole slices of `slice_blocks`, and `slices` of these in all.
void spread_divide_range(const struct spread *s, const struct spread_pace *pace, uint32_t slices, uint32_t slice_blocks,
                         struct spread_part *parts);
// Learns the speeds and the pace from the parts' times. Returns the range's time at a speed of 1.
double spread_measure_range(struct spread *s, struct spread_pace *pace, const struct spread_part *parts);
// True: `plan` has further holders, which would end the launch so much sooner that it should replace the present one.
bool spread_review_launch(const struct spread *s, const struct spread_pace *pace, struct spread_load load,
                          struct spread_plan *plan);
// As spread_reach_ns, for that review.
double spread_launch_reach_ns(const struct spread *s, const struct spread_pace *pace);

#endif
