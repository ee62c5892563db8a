#include "hip/user/formats/box.h"

#include <sys/param.h>

uint64_t kernel_box_blocks(const struct kernel_box *b)
{
    return (uint64_t)(b->end[0] - b->begin[0]) * (b->end[1] - b->begin[1]) * (b->end[2] - b->begin[2]);
}

struct kernel_box kernel_box_cut(const uint32_t grid[3], uint64_t first, uint64_t most)
{
    struct kernel_box box;
    for (uint32_t axis = 0; axis < 3; first /= grid[axis++]) {
        box.begin[axis] = (uint32_t)(first % grid[axis]);
        const uint32_t count = (uint32_t)MIN(grid[axis] - box.begin[axis], most);
        box.end[axis] = box.begin[axis] + count;
        most = count == grid[axis] ? most / count : 1;
    }
    return box;
}

uint32_t kernel_box_cut_near(const uint32_t grid[3], uint64_t first, uint32_t left, uint32_t wanted,
                             uint32_t slice_most)
{
    const struct kernel_box largest = kernel_box_cut(grid, first, MAX(slice_most, 1));
    uint64_t slice = 1;
    uint32_t axis = 0;
    while (axis < 2 && largest.end[axis] - largest.begin[axis] == grid[axis]) slice *= grid[axis++];
    const uint64_t slices = MIN(MAX((wanted + slice / 2) / slice, 1), grid[axis] - largest.begin[axis]);
    return (uint32_t)(MIN(slices, left / slice) * slice);
}
