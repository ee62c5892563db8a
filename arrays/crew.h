// The crew of a queue on a mesh: the thread that drives its leader (leader.h). It asks members for holders, as warm
// workers of the word ARRAY_HOLDER_WORD, and moves letters through the channels' sockets.
//
// It asks the nearest member first, and the next one when that refuses or has no slot at once. Further members are
// asked only when the leader lacks memory, or could use them. A member that has refused is asked again after a pause.
// MYCEL_SPREAD=N takes N members, whether that pays or not.
#ifndef ARRAYS_CREW_H
#define ARRAYS_CREW_H

void crew_lead(void *queue);  // until the queue is closed

#endif
