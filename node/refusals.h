// Log of requests that this peer refused because a limit was reached. `status` and `doctor` show each limit as a
// problem until REFUSALS_SHOWN_MS after its last refusal; docs/limits.md lists the limits. Starts zeroed. Any
// thread.
#ifndef NODE_REFUSALS_H
#define NODE_REFUSALS_H

#include <pthread.h>
#include <stdint.h>

enum { REFUSALS_MAX = 32, REFUSALS_SHOWN_MS = 600000 };

struct refusal {
    const char *what, *remedy;  // string literals: "programs connected at a time", "close some of them"
    uint64_t most;              // the limit that applied
    uint64_t count, last_ms;    // refusals since the limit was last shown without a break, and the time of the last
};

struct refusals {
    pthread_mutex_t lock;
    struct refusal rows[REFUSALS_MAX];  // one for each `what`; a new one replaces the oldest
};

// Counts one refusal at `now_ms` (node_clock_ms). The problem reads "at most `most` `what`".
void refusals_add(struct refusals *r, uint64_t now_ms, uint64_t most, const char *what, const char *remedy);
// Copies the limits that are still shown, and returns their number.
uint32_t refusals_recent(struct refusals *r, uint64_t now_ms, struct refusal out[REFUSALS_MAX]);

#endif
