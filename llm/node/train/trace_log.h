// Trace log of one run: a ring of rounds, each with a limited number of spans, and the member that this peer waited for
// longest. Pure: the time is an argument, in microseconds of one clock that shouldn't go back; if it does, no time has
// passed. One thread.
#ifndef LLM_NODE_TRAIN_TRACE_LOG_H
#define LLM_NODE_TRAIN_TRACE_LOG_H

#include <stdbool.h>

#include "node/atlas/trace_spans.h"

enum { TRACE_ROUNDS = 8, TRACE_WAITS_MAX = 64 };

struct trace_round {
    uint64_t round;  // number of the round's initial manifest
    uint32_t count;  // 0: unused
    struct atlas_span spans[ATLAS_SPANS_MAX];
};

struct trace_wait {
    struct core_id peer;
    uint64_t us;  // waiting time for it in the present span
    bool now;     // it is still being waited for
};

struct trace_log {
    struct trace_round rounds[TRACE_ROUNDS];  // a ring
    uint32_t newest;
    bool going;  // the last span of the latest round hasn't ended
    uint64_t seen_us;
    struct trace_wait waits[TRACE_WAITS_MAX];
    uint32_t wait_count;
};

// The run is in `phase` of `round`. True: that is a new span. Spans beyond ATLAS_SPANS_MAX of a round are added to its
// last one.
bool trace_log_at(struct trace_log *log, uint64_t round, enum atlas_phase phase, uint64_t now_us);
// The run has ended, and has no phase any more.
void trace_log_end(struct trace_log *log, uint64_t now_us);
// Sets the members that are being waited for from now on; those beyond TRACE_WAITS_MAX in one span aren't counted.
void trace_log_waits(struct trace_log *log, const struct core_id *peers, uint32_t count);
// The spans of a round, from the last time that the run was in it; NULL: none are kept.
const struct trace_round *trace_log_find(const struct trace_log *log, uint64_t round);

#endif
