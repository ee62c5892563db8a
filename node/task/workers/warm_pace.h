// A window that follows a channel's rate, for one direction of a job's mounts while somebody types in that job.
// Keystrokes share the link, and would wait behind the channel's whole window: 8 MiB take 0.7 s at 100 Mbit/s.
//
// The window is the bytes of one round trip and of WARM_PACE_QUEUE_MS, at the rate of the latest samples. While the
// window limits the rate, each sample therefore widens it, and once the line does, no more than that time queues up.
// Only the asker's peer paces, by leaving credit unused or ungranted, so the lender may be of any release. Pure.
#ifndef NODE_TASK_WORKERS_WARM_PACE_H
#define NODE_TASK_WORKERS_WARM_PACE_H

#include <stdint.h>

enum { WARM_PACE_QUEUE_MS = 20, WARM_PACE_SAMPLE_MS = 100 };

// It starts zeroed.
struct warm_pace {
    uint64_t since_ms, bytes;  // of the present sample
    uint64_t rates[2];         // of the two before, in bytes a second
};

// Counts bytes that have arrived. Returns the window beyond the bytes that wait for their acknowledgement.
uint64_t warm_pace_count(struct warm_pace *p, uint64_t bytes, uint64_t round_trip_ms, uint64_t now_ms);

#endif
