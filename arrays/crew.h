// The crew of a queue on a mesh: the thread that drives its leader (leader.h). It asks members for holders and keepers,
// as warm workers, and moves letters through the channels' sockets.
//
// It asks the nearest member for a holder first, and the next one when that refuses or has no slot at once. Further
// members are asked only when the leader lacks memory or auditors, or could use them. A member that has refused is
// asked again after a pause. Keepers are on the holders' members, and on one more if those are all on one host.
//
// While the leader lacks members, a call waits, and the crew says why on standard error. The variables MYCEL_SPREAD,
// MYCEL_HOLDERS, MYCEL_AUDITS and MYCEL_WAIT are in docs/arrays.md.
#ifndef ARRAYS_CREW_H
#define ARRAYS_CREW_H

#include <stdbool.h>

struct mycel_queue;

struct crew *crew_open(struct mycel_queue *q);  // NULL: an invalid variable or no memory, which it has explained
void crew_lead(void *crew);                     // until the queue is closed
bool crew_has_audits(const struct crew *c);     // takes NULL; any thread
void crew_close(struct crew *c);                // takes NULL

#endif
