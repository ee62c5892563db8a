// Routes between the workers of one loop over arrays. Each holder and keeper is a rank, and its lender forwards its
// ROUTED frames (core/warm_frames.h) to the lender of another rank, without understanding them.
//
//   worker --ROUTED--> its lender --WORKER_ROUTED, or a call within one peer--> the other lender --ROUTED--> worker
//
// A route is one channel's end of the way to one rank, in both directions, for one epoch:
//
//   UNUSED   --a frame, and there is no link yet---------------------------------> WAITING  its frames are kept
//   UNUSED, WAITING   --a message is sent or received----------------------------> USED
//   USED     --the link's queue is full------------------------------------------> USED     its frames are kept
//   any      --a gap, a failed dial, or an empty rank----------------------------> BROKEN
//   USED     --the link ends, or the receiving worker leaves too much unread-----> BROKEN
//   any      --a roster of another epoch-----------------------------------------> UNUSED
//
// Invariants
//   1. A route's frames arrive in order and once, until it breaks. Then its worker gets one empty frame, and the route
//      carries nothing more. A receiver that breaks a route tells the sender.
//   2. A message reaches only the channel of its owner, epoch and rank, and only from the key that this channel's
//      roster has for the sending rank. Others are dropped without a strike, since rosters arrive at different times.
//   3. An empty message follows a route's last frames within a second, so that a gap at the end shows, too.
//   4. Routed bytes are no calls, take nothing of the channel's window, and never travel to the program.
//   5. A worker isn't read while WARM_KEPT_MAX bytes of its frames are kept. No timer delays any other frame.
//
// The routes of a job's network (node/job/network/job_network.h) are *lossy*. Their roster is the job's hosts, their
// messages count from WARM_SERIAL_LOSSY on, and only lossy routes take these. Invariants 2 and 4 hold, and
//   6. A lossy route never breaks. It keeps up to WARM_LOSSY_BYTES while its link is full or down, and drops the rest.
//      A receiver drops what exceeds as many unread bytes. Its worker is always read.
//   7. Its frames let the link's other bulk go first, and stay below the link's limit of messages a second.
//
// Loop's thread.
#ifndef NODE_TASK_WORKERS_WARM_ROUTES_H
#define NODE_TASK_WORKERS_WARM_ROUTES_H

#include "node/task/workers/warm.h"

enum {
    WARM_KEPT_MAX = 1 << 20,
    WARM_UNREAD_BASE = 40 << 20,     // routed bytes that may wait for one worker, ..
    WARM_UNREAD_PER_RANK = 2 << 20,  // .. and so many more for each rank
    WARM_UNREAD_ALL = 256 << 20,     // for all workers together, or half of the lent memory if that is more
    WARM_LOSSY_BYTES = 8 << 20,      // two TCP connections' largest windows
    WARM_LOSSY_ALL = 64 << 20,       // for all routes of a channel. A route with less than WARM_READ_MAX may exceed it
};
#define WARM_SERIAL_LOSSY (UINT64_C(1) << 63)

// Takes a ROSTER frame's bytes. MALFORMED, NO_MEMORY.
CORE_MUST_USE enum core_err warm_routes_roster(struct warm_channel *c, struct slice roster);
// Gives a new channel lossy routes to these ids. Its own frames have the epoch 0. MALFORMED, NO_MEMORY.
CORE_MUST_USE enum core_err warm_routes_open_lossy(struct warm_channel *c, uint64_t epoch, uint32_t rank,
                                                   struct slice ids);
// Forwards the ROUTED ones among frames that warm_stream_read has returned, and leaves the others. MALFORMED.
CORE_MUST_USE enum core_err warm_routes_forward(struct warm_channel *c, struct slice *frames);
// A WORKER_ROUTED. MALFORMED.
CORE_MUST_USE enum core_err warm_routes_message(struct tasks *all, const struct core_id *from, const struct message *m);
// As warm.carry, over this peer's links.
CORE_MUST_USE enum core_err warm_routes_carry(struct tasks *all, const struct core_id *to, const struct message *m,
                                              bool may_dial, uint64_t waited_ms);

size_t warm_routes_kept(const struct warm_channel *c);  // bytes that wait for a link
void warm_routes_tick(struct warm_channel *c);          // sends those
uint64_t warm_routes_next_ms(const struct warm_channel *c);
bool warm_routes_are_full(const struct warm_channel *c);  // Its worker mustn't be read.
// For each rank of a channel with lossy routes: "sent_bytes", "dropped_bytes", and "unlinked_s", the time for which its
// frames have been waiting without a link.
json_t *warm_routes_traffic_json(const struct warm_channel *c);
void warm_routes_gone(struct tasks *all, const struct core_id *peer);
void warm_routes_second(struct tasks *all);
void warm_routes_free(struct warm_channel *c);
// As a driver's `exchanges`: the bytes that the present channels have sent to other members, in all their epochs.
void warm_routes_exchanges(const void *own, const struct core_id *only, struct writer *list);

#endif
