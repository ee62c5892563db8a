// Strided interval, the piece of which reach.h builds its strided sets. It has the numbers from `low` to `low + extent`
// that lie in a run of each of its strides. It keeps several strides, since an index into a volume has one for each
// axis, and only the last addition shows which of them has gaps. Each result holds at least the true numbers. Pure; any
// thread.
#ifndef HIP_USER_FORMATS_REACH_PIECE_H
#define HIP_USER_FORMATS_REACH_PIECE_H

#include <stdbool.h>
#include <stdint.h>

enum { REACH_STRIDES_MAX = 3 };
#define REACH_PERIOD_MAX (UINT64_C(1) << 62)

// Its runs have those x for which (x - low + skew) mod period < width. So they move with `low`.
struct reach_stride {
    uint64_t period, width, skew;
};

struct reach_piece {
    int64_t low;
    uint64_t extent;
    uint32_t count;                                  // 0: it is solid
    struct reach_stride strides[REACH_STRIDES_MAX];  // their periods differ, and exceed their widths and skews
};

static inline struct reach_piece reach_piece_between(int64_t low, int64_t high)
{
    return (struct reach_piece){.low = low, .extent = (uint64_t)high - (uint64_t)low};
}

static inline int64_t reach_piece_high(const struct reach_piece *p)
{
    return (int64_t)((uint64_t)p->low + p->extent);
}

// Returns the narrowest run with this period that holds the piece. Its width is the period if there is none.
struct reach_stride reach_piece_window(const struct reach_piece *p, uint64_t period);
// Adds a stride. If there are too many, the one with the shortest period goes.
void reach_piece_constrain(struct reach_piece *p, struct reach_stride s);
// Cuts it to these bounds and to its runs. False: nothing is left. With one stride, both ends then belong to it.
bool reach_piece_clip(struct reach_piece *p, __int128 low, __int128 high);
bool reach_piece_intersect(struct reach_piece *p, const struct reach_piece *other);       // false: nothing is left
bool reach_piece_contains(const struct reach_piece *p, const struct reach_piece *inner);  // false if in doubt
struct reach_piece reach_piece_join(const struct reach_piece *a, const struct reach_piece *b);
// Counts the numbers in the runs of one stride, or of the sparsest.
__int128 reach_piece_size_by(const struct reach_piece *p, struct reach_stride s);
__int128 reach_piece_size(const struct reach_piece *p);

// In these results `low` wraps, an extent that overflows is UINT64_MAX, and `low + extent` may exceed INT64_MAX.
struct reach_piece reach_piece_sum(const struct reach_piece *a, const struct reach_piece *b);
struct reach_piece reach_piece_product(const struct reach_piece *p, int64_t factor);
// Rounds down. The divisor is positive.
struct reach_piece reach_piece_quotient(const struct reach_piece *p, int64_t divisor);

#endif
