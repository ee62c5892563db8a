// Trace of one round of a run: a common time line of all its peers, to find the one that slows the others down. Plain
// values, collected from the peers (llm/node/train/trace.c) or read from a file; the same values give the same
// pictures, byte for byte. Texts are untrusted: pass them through atlas_label before drawing.
//
// Times are microseconds. A peer's times are converted to the asking peer's clock, using the round trip of the request,
// so their error is at most half of it (`error_us`). In a settled trace, the time line begins at 0.
#ifndef NODE_ATLAS_TRACE_H
#define NODE_ATLAS_TRACE_H

#include <stdbool.h>
#include <stdint.h>

#include "node/atlas/snapshot.h"
#include "node/atlas/trace_spans.h"

enum { ATLAS_TRACE_PEERS_MAX = 256, ATLAS_RUN_MAX = 64 };

struct atlas_trace_peer {
    struct core_id id;
    char name[ATLAS_NAME_MAX + 1];
    char site[ATLAS_SITE_MAX + 1];  // "" for none
    bool self;                      // the asking peer
    bool answered;                  // it answered in time
    bool cut;                       // its spans were cut, because they exceed the others' time range
    uint64_t error_us;              // largest error of its times
    struct atlas_span *spans;       // ascending, without overlap; empty if it has no trace of the round
    uint32_t span_count;
};

struct atlas_trace {
    char mesh[ATLAS_NAME_MAX + 1];
    char run[ATLAS_RUN_MAX + 1];  // hex
    uint64_t round;               // as in `runs show`: the round that it closes
    bool open;                    // not closed yet
    uint64_t taken_s;             // since 1970
    int64_t length_us;            // settled: from the first begin to the last end
    struct atlas_trace_peer *peers;
    uint32_t peer_count;
};

void atlas_trace_free(struct atlas_trace *t);
// Sorts peers by site, name and id. Cuts spans to the range of the median peer, extended by its length (at least a
// second) on each side, so that no single peer can stretch the time line. Makes times relative to the first begin.
void atlas_trace_settle(struct atlas_trace *t);

// Why a peer slows the others down.
enum atlas_blame {
    BLAME_NOBODY,  // not enough data
    BLAME_LONGER,  // its `phase` took `took_us`, which is `more_us` above the others' median
    BLAME_WAITED,  // more than half of the others waited for it for at least `more_us`, mostly in their `phase`, and
                   // all together for `took_us`. Peers that don't answer count as one
};

struct atlas_verdict {
    enum atlas_blame blame;
    uint32_t peer;  // its index in `peers`
    enum atlas_phase phase;
    int64_t took_us, more_us;
    bool matters;  // it stands out (docs/inspect.md); otherwise all peers are about equally fast
};

// Finds the slowest peer of a settled trace. A peer's own work counts if it takes longer than the others' median for
// the same work. Waiting times count by the others' median, and are attributed to the end of the chain: if A waits for
// B, and B waits for C, to C. So among at least four peers that answer, a single liar can't hide or accuse any peer but
// itself.
struct atlas_verdict atlas_trace_judge(const struct atlas_trace *t);

#endif
