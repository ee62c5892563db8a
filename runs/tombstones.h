// Tombstones: a bounded set of the jobs that a peer has forgotten. Other members may still announce such a job, and the
// peer must never run it or vote in it again.
//
// The latest jobs are stored by id. When there are too many, the oldest one of the series with the most is folded into
// that series' watermark; a series is one maker's jobs of one kind. A job counts as forgotten if it is dated before its
// series' watermark. So a maker's clock, and the number of its jobs, affect only that maker. When there are too many
// series, the lowest watermark is folded into a floor for all, which stays a day behind the present.
//
// Invariant: a job that was added stays covered, also through tombstones_write and tombstones_read. The exception needs
// more series within one day than the set has room for.
//
//   row   hash run | id maker | u16 kind | u64 time in Unix ms | u8 flags      little-endian
//         a watermark has a zero run; the floor also a zero maker
//
// Pure; one thread.
#ifndef RUNS_TOMBSTONES_H
#define RUNS_TOMBSTONES_H

#include "core/signed.h"

// Maker, kind and date of a job, from its description.
struct job_origin {
    struct core_id maker;
    uint16_t kind;
    uint64_t created_ms;
};

struct tombstone {
    struct core_hash run;
    struct job_origin origin;
};

enum { TOMBSTONE_SIZE = CORE_HASH_SIZE + CORE_ID_SIZE + 2 + 8 + 1 };

struct tombstone_series;

struct tombstones {
    uint32_t max;  // ids; there is room for twice as many series
    struct tombstone *rows;
    struct tombstone_series *series;
    uint32_t count, series_count;
    uint64_t floor_ms;
    struct core_hash *undated;  // ascending
    uint32_t undated_count;
};

CORE_MUST_USE enum core_err tombstones_open(struct tombstones *t, uint32_t max);  // NO_MEMORY
void tombstones_close(struct tombstones *t);

void tombstones_add(struct tombstones *t, const struct tombstone *row, uint64_t unix_ms);
// Copies the ids that version 1.0 and earlier have removed. They have no origin, so they stay. Call it once. NO_MEMORY.
CORE_MUST_USE enum core_err tombstones_add_undated(struct tombstones *t, struct slice ids);

bool tombstones_has(const struct tombstones *t, const struct core_hash *run);
// Is the job dated before its series' watermark?
bool tombstones_cover(const struct tombstones *t, const struct job_origin *origin);
// A date later than all of the series' forgotten jobs.
uint64_t tombstones_after(const struct tombstones *t, const struct job_origin *series);

void tombstone_write(struct writer *w, const struct tombstone *row);
// Writes the whole set, without the undated ids: tombstones_size bytes.
void tombstones_write(const struct tombstones *t, struct writer *w);
size_t tombstones_size(const struct tombstones *t);
// Adds rows that the functions above wrote. MALFORMED.
CORE_MUST_USE enum core_err tombstones_read(struct tombstones *t, struct slice rows, uint64_t unix_ms);

#endif
