// The crew of a queue on a mesh: the thread that drives its leader (leader.h). Its recruiter (recruiter.h) gets
// holders and keepers as warm workers, and it moves messages through their channels' sockets.
//
// While the leader lacks members, a call waits, and the crew says why on standard error. The variables MYCEL_SPREAD,
// MYCEL_HOLDERS, MYCEL_AUDITS and MYCEL_WAIT are in docs/arrays.md.
#ifndef HIP_ARRAYS_QUEUE_CREW_H
#define HIP_ARRAYS_QUEUE_CREW_H

#include <stdbool.h>

struct mycel_queue;

struct crew *crew_open(struct mycel_queue *q);  // NULL: an invalid variable or no memory, which it has explained
void crew_lead(void *crew);                     // until the queue is closed
bool crew_has_audits(const struct crew *c);     // takes NULL; any thread
void crew_close(struct crew *c);                // takes NULL

#endif
