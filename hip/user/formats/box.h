// Boxes of a grid. A launch is cut into ranges of consecutive blocks that form boxes, since GPUs, the proofs of reach
// and the holders of arrays take only those. Pure; any thread.
//
// A box's *slices* are its blocks if it lies within a row, its rows if it lies within a plane, and else its planes.
#ifndef HIP_USER_FORMATS_BOX_H
#define HIP_USER_FORMATS_BOX_H

#include <stdint.h>

// The blocks of a grid from `begin` up to `end`, along x, y and z.
struct kernel_box {
    uint32_t begin[3], end[3];
};

uint64_t kernel_box_blocks(const struct kernel_box *box);

// The largest box that begins at block `first`, and has at most `most` blocks, which is at least 1.
struct kernel_box kernel_box_cut(const uint32_t grid[3], uint64_t first, uint64_t most);

// The blocks of a box that begins at block `first`, and has as nearly `wanted` of them as its slices allow. A slice has
// at most `slice_most` blocks, or one. The box has at most `left`, which is at least 1 and `slice_most`.
uint32_t kernel_box_cut_near(const uint32_t grid[3], uint64_t first, uint32_t left, uint32_t wanted,
                             uint32_t slice_most);

#endif
