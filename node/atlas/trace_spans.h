// Trace spans of one peer in one round, and their wire format (docs/specs/wire-format.md, Spans). Times are
// relative to the answer, so that only the asking peer's clock is needed. Pure.
#ifndef NODE_ATLAS_TRACE_SPANS_H
#define NODE_ATLAS_TRACE_SPANS_H

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"
#include "core/error.h"
#include "core/sign.h"

// Permanent numbers: they are sent over the wire.
enum atlas_phase {
    PHASE_OTHER = 0,
    PHASE_QUEUED = 1,    // waits for another run
    PHASE_FETCHING = 2,  // fetching decisions, dataset or parameters
    PHASE_TRAINING = 3,  // its own inner steps
    PHASE_SENDING = 4,   // sending its own update
    PHASE_WAITING = 5,   // for the others' updates, until the cut is decided
    PHASE_SUMMING = 6,   // computing and collecting sums
    PHASE_APPLYING = 7,  // the outer step
    PHASE_AGREEING = 8,  // on the next parameters
    PHASE_PAUSED = 9,
    PHASE_WATCHING = 10,   // takes no part in this round
    PHASE_MEASURING = 11,  // its part of the held-out loss
    PHASES,
};
const char *atlas_phase_name(enum atlas_phase phase);
// Whether the phase is the peer's own work, not waiting for others.
bool atlas_phase_works(enum atlas_phase phase);

enum { ATLAS_SPANS_MAX = 32, ATLAS_SPAN_SIZE = 57 };

struct atlas_span {
    enum atlas_phase phase;
    int64_t begin_us, end_us;
    struct core_id waited_for;  // peer that it waited for longest, zero for none
    uint64_t waited_us;         // time that it waited for that peer
    uint32_t root;  // in a settled trace: index of the peer at the end of the chain of waiting; UINT32_MAX: none
};

// Writes `spans` relative to `now_us`, the time of the answer, on the same clock.
void atlas_spans_write(struct writer *w, const struct atlas_span *spans, uint32_t count, int64_t now_us);
// Reads them as if the answer had been given at `now_us` of the reader's clock. `out` holds ATLAS_SPANS_MAX.
// CORE_ERR_MALFORMED: truncated, unordered, overlapping, older than 30 days, or with a waiting time above their length.
// An unknown phase becomes PHASE_OTHER.
CORE_MUST_USE enum core_err atlas_spans_read(struct slice bytes, int64_t now_us, struct atlas_span *out,
                                             uint32_t *count);

#endif
