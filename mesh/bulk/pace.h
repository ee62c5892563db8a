// Delay-based congestion control, so that bulk transfers leave the line usable for others. TCP fills a router's queue,
// which holds half a second in many homes. This keeps the queue short by measuring the delay that it causes, as LEDBAT
// (RFC 6817) does, but sets a rate instead of a window. Pure: times and counts of one connection come in, a rate goes
// out.
//
//   FREE      no limit: lines of data centres and LANs, whose queues stay short at any rate
//     | the round trip grows by PACE_HIGH_US
//     v
//   DRAINING  sends less than recently arrived, until the queue is empty: the delay of the path itself then shows
//     | it is empty, or the delay stays because others cause it
//     v
//   GROWING   from just below the arrival rate: fast up to the line's former rate, then slowly, then ever faster
//             -> DRAINING when the delay returns, -> FREE when the limit has no effect
//
// A group's exchange keeps many connections busy in bursts, and waits for the slowest. Each would take another's burst
// for a slow line. So among PACE_CROWD or more, a connection answers a delay with another state:
//
//   STEADY    a little above the rate that it has sustained lately, and lower in proportion to the delay
//             -> DRAINING when a long queue stays, -> GROWING when there is none for long, or the others have ended
#ifndef MESH_BULK_PACE_H
#define MESH_BULK_PACE_H

#include <stdbool.h>
#include <stdint.h>

enum {
    PACE_STEP_US = 10000,  // interval of steps while sending
    PACE_HIGH_US = 20000,  // delay caused by us that ends a growth
    PACE_CROWD = 3,
    PACE_LATELY_US = 300000,  // for which an idle connection counts among them
    PACE_MARKS = 16,
};
#define PACE_FREE UINT64_MAX

// Current state of one connection, from TCP_INFO.
struct pace_sample {
    uint64_t now_us;
    uint64_t acked;        // total bytes acknowledged
    uint32_t rtt_us;       // smoothed round trip
    uint32_t least_us;     // shortest round trip of the last minutes
    bool waits;            // there is more to send
    bool was_idle;         // nothing was on its way at some time since the last step
    uint32_t connections;  // of this peer that have sent lately, with this one
};

enum pace_state { PACE_STATE_FREE, PACE_STATE_STARTING, PACE_STATE_DRAINING, PACE_STATE_GROWING, PACE_STATE_STEADY };

// All zero at first.
struct pace {
    enum pace_state state;
    uint64_t rate;        // bytes a second, unless FREE
    uint64_t late;        // recent arrival rate, bytes a second
    uint64_t arrived;     // arrival rate when the last draining began
    uint64_t delay_us;    // delay at that time
    uint64_t most;        // highest arrival rate so far, decaying
    uint64_t usual;       // smoothed rate while growing; 0: none yet
    uint64_t since_us;    // start of the current state
    uint64_t stepped_us;  // time of the last step
    uint64_t resumed_us;  // end of the last idle time
    uint64_t others_us;   // delay that others cause
    uint64_t lowest_us;   // lowest delay since our last reduction without effect
    uint64_t crowded_us;  // start of the current delay; 0: none
    struct {
        uint64_t at_us, acked;
    } marks[PACE_MARKS];  // recent steps, a ring
    uint32_t mark_count;
    uint64_t sustained;  // arrival rate of the best recent period; 0: none yet
    struct pace_period {
        uint64_t acked;            // at its beginning
        uint64_t busy_us;          // so far
        bool had_delay, had_room;  // a queue; none, or a short one
    } period;
};

// Returns the new rate in bytes a second, or PACE_FREE.
uint64_t pace_step(struct pace *p, const struct pace_sample *s);

// Divides `budget` (bytes a second) among connections that want `rates[i]` (PACE_FREE: unlimited, 0: nothing now), in
// place. What a connection doesn't need of its equal share goes to the others. An idle connection also gets a share,
// with which it may start.
void pace_share(uint64_t budget, uint64_t *rates, uint32_t count);

#endif
