#include "hip/toolkit/hit_pace.h"

#include <sys/param.h>

#include "hip/toolkit/hit_table.h"

enum {
    FIRST_THREADS = 1 << 16,  // of an unknown kernel's first range ..
    FIRST_THIRD = 1 << 13,    // .. and its table, at least; few cores get larger ones
    FIRST_THIRDS = 1 << 17,
    RESTARTS_MAX = 4,  // of a kernel: its launches with new numbers that are taken for unknown
    STEERED_GROWTH = 4,
    STEERED_BLOCKS_LEAST = 16,
    GROWTH = 16,
    THIRD_LEAST = 128,
    THIRD_NS = 2000,  // of a range for which a core may clear and merge three more cells, in about 30 ns
    RECORD_NS = 300,  // in which the host finds, sorts and replays one
    FAILURES_MAX = 4,
    DOUBLINGS_MAX = 9,
};
#define SHORT_RANGE_NS 1e7  // one that is run in vain costs little
#define LONG_RANGE_NS  1e9  // idle devices at its end cost little
#define COSTLY_NS      2e5

// A program may warm up with a short launch. And once a flag is set, blocks end at once, unlike the next launch's.
void hit_pace_begin_launch(struct hit_pace *p, bool is_like_last)
{
    if (!is_like_last && p->restarts < RESTARTS_MAX) *p = (struct hit_pace){.restarts = p->restarts + 1};
    if (p->uncut_block_ns > 0)
        *p = (struct hit_pace){
            .block_ns = p->uncut_block_ns, .block_records = p->uncut_records, .restarts = p->restarts};
    if (!is_like_last) p->ordered_blocks = 0;
}

static double choose_steered_blocks(const struct hit_pace *p, const struct hit_demand *d)
{
    const double least = MAX(STEERED_BLOCKS_LEAST, d->cores), quiet = (double)p->quiet_blocks;
    if (!(p->block_ns > 0)) return least;
    const double short_blocks = MIN(SHORT_RANGE_NS / p->block_ns, STEERED_GROWTH * MAX(quiet, least));
    const double doubled = MIN(quiet, MAX(LONG_RANGE_NS / p->block_ns, quiet / 4));
    return MAX(least, MAX(short_blocks, doubled));
}

static uint32_t choose_third(const struct hit_pace *p, const struct hit_demand *d, uint32_t blocks)
{
    if (!(p->block_ns > 0)) return MIN(MAX(FIRST_THIRD, FIRST_THIRDS / d->cores), d->third_max);
    const double by_records = 1.5 * p->block_records * blocks, by_time = p->block_ns * blocks / THIRD_NS / d->cores;
    const double third = MAX(THIRD_LEAST, MAX(by_records, by_time)) * (1 << p->failures);
    return (uint32_t)MIN(third, d->third_max);
}

static struct hit_range choose_ordered(const struct hit_pace *p, const struct hit_demand *d)
{
    const double blocks = p->ordered_blocks ? MIN(p->credit_ns / p->ordered_block_ns + 1, 8.0 * p->ordered_blocks) : 1;
    return (struct hit_range){.blocks = (uint32_t)MIN(blocks, d->left)};
}

struct hit_range hit_pace_choose(const struct hit_pace *p, const struct hit_demand *d)
{
    if (p->credit_ns > 0) return choose_ordered(p, d);
    const double unsteered = MAX((double)FIRST_THREADS / d->threads, GROWTH * (double)p->quiet_blocks);
    double blocks = d->steers ? choose_steered_blocks(p, d) : unsteered;
    if (1.25 * blocks >= d->left) blocks = d->left;
    const double capacity = (double)hit_table_capacity(d->third_max);
    if (p->block_records * blocks > capacity / 2) blocks = MAX(capacity / 2 / p->block_records, 1);
    return (struct hit_range){(uint32_t)blocks, choose_third(p, d, (uint32_t)blocks)};
}

static void give_credit(struct hit_pace *p)
{
    p->credit_ns = p->rival_ns * (1 << MIN(3 * p->wins, DOUBLINGS_MAX));
}

void hit_pace_note_recorded(struct hit_pace *p, struct hit_range range, const struct hit_outcome *o)
{
    const double serial_ns = (double)o->records * RECORD_NS + (double)o->repair_ns;
    const bool is_hopeless = range.blocks == 1 || p->failures == FAILURES_MAX;
    p->block_ns = (double)(o->recorder_ns + 1) / range.blocks;
    p->block_records = (double)o->records / range.blocks;
    if (o->is_cut && !(p->uncut_block_ns > 0)) {
        p->uncut_block_ns = p->block_ns;
        p->uncut_records = p->block_records;
    }
    p->failures = o->is_read ? 0 : MIN(p->failures + 1, FAILURES_MAX);
    p->quiet_blocks = o->is_cut ? o->done / 2 : p->quiet_blocks + o->done;
    if (!o->is_read && (!is_hopeless || p->failures == 1)) return;
    p->rival_ns = (double)o->recorder_ns + serial_ns;
    p->rival_block_ns = p->rival_ns / (o->done + 1e-3);
    const double wasted_ns = p->block_ns * (range.blocks - o->done);
    if (o->is_read && serial_ns + wasted_ns < MAX(p->rival_ns / 4, COSTLY_NS)) return;
    if (o->is_read && p->pause) {
        p->pause--;
        return;
    }
    give_credit(p);
}

void hit_pace_note_ordered(struct hit_pace *p, struct hit_range range, uint64_t took_ns)
{
    p->ordered_blocks = range.blocks;
    p->ordered_block_ns = (double)(took_ns + 1) / range.blocks;
    p->credit_ns -= (double)took_ns;
    if (p->credit_ns > 0) return;
    const bool has_won = p->ordered_block_ns < p->rival_block_ns;
    p->wins = has_won ? MIN(p->wins + 1, DOUBLINGS_MAX) : 0;
    p->losses = has_won ? 0 : MIN(p->losses + 1, DOUBLINGS_MAX);
    p->pause = (1u << p->losses) - 1;
}
