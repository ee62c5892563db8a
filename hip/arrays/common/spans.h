// Arithmetic of spans (hip/user/formats/reach.h), and layouts, which give each byte of an array to one holder. Messages
// carry the bytes that two spans have in common *packed*: in ascending order, without addresses. Pure; any thread.
//
// A byte's owner follows from four numbers, the array's layout, and not from who wrote it last. So no map of ranges
// grows, a trap finds the owner by arithmetic, and a kernel of one block that sets the walls of a plate takes nothing
// away from the other holders. The price is that a write to another holder's byte travels both ways.
#ifndef HIP_ARRAYS_COMMON_SPANS_H
#define HIP_ARRAYS_COMMON_SPANS_H

#include "hip/user/formats/reach.h"
#include "sched/spread.h"

enum { ARRAY_PAGE = 4096, ARRAY_SHARE_BITS = 30 };
#define ARRAY_BYTES_MAX (UINT64_C(1) << 46)

struct kernel_span span_solid(uint64_t begin, uint64_t end);
bool span_is_valid(const struct kernel_span *s, uint64_t array_size);  // all others take valid ones
struct kernel_span span_clip(struct kernel_span s, struct kernel_range r);
uint64_t span_size(const struct kernel_span *s);
uint64_t span_size_below(const struct kernel_span *s, uint64_t offset);
uint64_t span_offset_of(const struct kernel_span *s, uint64_t packed);  // of its byte number `packed`, or its end
// The first run of bytes from the offset on; empty: there is none.
struct kernel_range span_run_from(const struct kernel_span *s, uint64_t offset);
uint64_t span_common_size(const struct kernel_span *a, const struct kernel_span *b);
uint64_t span_resident_size(const struct kernel_span *s);  // of the pages that it touches, on average

// A cursor over the bytes that two spans have in common.
struct span_walk {
    struct kernel_span a, b;
    uint64_t at;
};

struct kernel_range span_walk_next(struct span_walk *w, uint64_t most);  // empty: the end

// The holders' shares of any row of equal things. A holder's index here is its *place*.
struct array_shares {
    uint32_t count;
    uint32_t ends[ARRAY_HOLDERS_MAX];  // ascending; the last is 2^ARRAY_SHARE_BITS
};

// The first of so many things that belongs to a place; `things` for the place behind the last one.
uint64_t array_shares_cut(const struct array_shares *s, uint64_t things, uint32_t place);

// From `origin` on, an array has `units` slices of `unit` bytes, which are shared as the blocks along a grid's axis
// are. With a period, that repeats. Bytes outside of the slices go to the first or the last place.
struct array_layout {
    int64_t origin;  // with a period, from 0 up to that
    uint64_t unit, units, period;
};

struct array_layout array_layout_plain(uint64_t array_size);  // one range for each place
bool array_layout_is_valid(const struct array_layout *l);
struct kernel_span array_layout_part(const struct array_layout *l, uint64_t array_size, const struct array_shares *s,
                                     uint32_t place);

// Widens a range, which may be empty, so that it includes another.
struct kernel_range array_range_join(struct kernel_range a, struct kernel_range b);

#endif
