// Keepers of checkpoints (hip/arrays/keeper/keeper_files.h) as warm workers. A keeper is a thread of the lender behind
// a socket: it needs no slot or turn, is never frozen, and never ends as idle. Its folder outlives its channel and the
// peer.
//
//   HOME/checkpoints/OWNER-HASH   the folder of one loop; the hash is that of the owner's key and its connection
//
//   (none), LEFT   --a channel opens--------------------------------------------------------------> OPEN
//   OPEN   --a further channel opens, and the older one ends--------------------------------------> OPEN
//   OPEN   --the channel is lost, or this peer restarts-------------------------------------------> LEFT
//   OPEN, LEFT   --the program has closed it or ended, or this peer no longer lends to the owner--> DOOMED
//   LEFT   --the owner's peer was alive for WARM_KEEP_ALIVE_S, or WARM_KEEP_S have passed---------> DOOMED
//   DOOMED   --its last keeper has returned-------------------------------------------------------> (none)
//
// Invariants
//   1. A folder has one thread, so its keepers run one after the other.
//   2. All folders together take at most half of the disk that tasks could have without them, as all parts do.
//   3. The asker's peer remembers each keeper that it has opened. Once the program has closed the channel or ended, it
//      sends a WORKER_STATE closed whose text is the connection, as soon as the lender can be reached.
//
// Loop's thread, except for the keepers' claims.
#ifndef NODE_TASK_WORKERS_WARM_KEEPER_H
#define NODE_TASK_WORKERS_WARM_KEEPER_H

#include "node/task/workers/warm.h"

enum {
    WARM_KEEP_ALIVE_S = 3600,
    WARM_KEEP_S = 24 * 3600,
    WARM_MEMBER_FOLDERS_MAX = 64,
    WARM_FOLDERS_MAX = 1024,
};

// ---- warm_keeper.c: at the lender ----
void warm_keepers_open(struct tasks *all);  // finds the folders of earlier runs of this peer
// The owner's program needs the folder no more. `connection`: untrusted hex digits.
void warm_keeper_release(struct tasks *all, const struct core_id *owner, struct slice connection);
void warm_keepers_review(struct tasks *all);  // applies the owner's rules
void warm_keepers_second(struct tasks *all);
void warm_keepers_stop(struct tasks *all);  // after their channels have ended
void warm_keepers_close(struct tasks *all);
json_t *warm_keepers_json(void *own, const struct core_id *only);  // as a driver's `checkpoints`
// As array_keeper_order.claim, for a channel's `keeps`. Any thread.
bool warm_keeper_claim(void *folder, int64_t bytes);

// ---- warm_deposits.c: at the asker ----
void warm_deposit_opened(const struct warm_channel *c, const struct session *s);
void warm_deposit_ended(const struct warm_channel *c);
void warm_deposits_second(struct tasks *all);
void warm_deposits_close(struct tasks *all);

#endif
