// The partition of a launch, a fill or a copy: each holder's blocks, and the bytes that must travel for them. It
// follows from the kernel's footprint (hip/user/formats/reach.h) and the arrays' layouts (spans.h). Pure, but for
// memory; any thread.
//
// A grid is partitioned along the axis that costs least. Its slices are shared as the plan says, or as the layout of an
// array that it writes is, whichever costs less. If the copies don't fit, each holder runs its blocks in several
// passes, by rows or by columns of the grid, whichever moves less.
//
// An array is trapped, so that nothing of it is planned, if its accesses aren't proven, if the proof is loose, or if a
// holder may need all of it. In the last case, one that doesn't fit is streamed if each pass needs only a part.
//
// The leader plans all transfers. If each holder derived them, it would have to compute the reach of all others' blocks
// for each new launch. The leader does that once, caches the partition, and sends some hundred bytes to each holder. A
// holder then also knows exactly which bytes to accept from whom.
#ifndef HIP_ARRAYS_LEADER_PARTITION_H
#define HIP_ARRAYS_LEADER_PARTITION_H

#include "hip/arrays/common/operation.h"
#include "hip/arrays/common/spans.h"

enum { PARTITION_PASSES_MAX = 1 << 14 };

struct partition_choice {
    bool is_made;
    uint8_t axis;
};

// The blocks of each place: consecutive slices of the grid.
struct partition_division {
    uint32_t axis;
    uint32_t ends[];  // by place
};

struct partition_order {
    const struct array_operation *op;
    const struct array_shares *shares;
    struct array_layout layouts[KERNEL_PARAMETERS_MAX];  // by operand
    uint64_t spare;                                      // bytes that each holder has for copies
    uint32_t passes;                                     // at least, if it traps
    bool needs_ranges;                                   // each holder's blocks must follow each other, as for a GPU
    bool has_elements;                                   // the holders can fetch single elements for this launch
    double block_bytes;                                  // that a link moves in the time of one block; 0: unknown
    struct partition_choice choice;                      // of an earlier partition, to save the search
    const struct partition_division
        *division;  // of a range, or of an earlier partition with these shares, which it must have, too; NULL: any
};

// A holder's part in a pass, as the fields of a RUN.
struct partition_share {
    uint64_t first, count;
    uint32_t length, period, inner, inner_count;
};

// The bytes of the span that `owner` has. `user` gets them before the pass, or with `is_patch` may change them in it.
struct partition_transfer {
    struct kernel_span span;
    uint32_t pass;
    uint16_t user, owner;
    uint8_t operand;
    bool is_patch, is_contested;  // the latter: another holder may write some of them, too
};

struct partition_operand {
    bool is_trapped, writes_remotely;
    bool is_steady;               // all passes have the same transfers, so its copies stay
    uint8_t granule;              // of its writes
    uint64_t digest;              // of its transfers in the last pass, other than patches; 0: it has none
    uint64_t resident;            // the most memory that its copies take on a holder
    struct kernel_range written;  // by all holders
    struct array_layout wish;     // the layout with which least would travel; `unit` 0: none is known
    uint64_t waste, move;         // bytes that it would save each time, and that would travel to get there
    uint64_t striped_bytes;  // that travel for a grid-stride loop, if a thread for each iteration needs far fewer; or 0
};

struct array_partition {
    struct partition_choice choice;
    uint32_t passes, transfer_count, transfer_room;
    bool is_whole, has_ranges;  // one place has all blocks; each place's blocks follow each other
    bool is_loose;              // it traps an array of which the proof gives far more than the threads can touch
    struct partition_division *division;   // of a launch
    uint64_t need;                         // of `spare`
    struct partition_share *shares;        // by pass, and then by place
    struct partition_transfer *transfers;  // in the order of their passes
    struct partition_operand operands[KERNEL_PARAMETERS_MAX];
};

static inline size_t partition_division_size(const struct array_shares *shares)
{
    return sizeof(struct partition_division) + shares->count * sizeof(uint32_t);
}

struct kernel_box partition_box_of(const struct array_operation *op);  // of a launch, or of a range (ranges.h)
struct array_partition *array_partition_make(const struct partition_order *order);  // NULL: no memory
void array_partition_free(struct array_partition *partition);

#endif
