// The job history of a cluster's host: a line for each place that was used (history_log.h). Every member may read it,
// by the verb member. Loop's thread.
//
//   the supervisor       its peer                        each host
//                                                        a place gets its socket: the line is RUNNING
//                                                        the place ends: the line is LOST, and its time stands
//   {state, status} -->  --RANKS_ASK, to leave-->        the line has that state, and is final
//
// Without that message, the line becomes final when the place's lease is over.
#ifndef NODE_JOB_HISTORY_H
#define NODE_JOB_HISTORY_H

#include <jansson.h>

#include "node/job/history_log.h"

struct ranks;
struct ranks_place;
struct session;

// ---- on a host ----
void ranks_history_begin(struct ranks *all, struct ranks_place *p, uint64_t cards);
void ranks_history_stop(struct ranks *all, struct ranks_place *p);
void ranks_history_conclude(struct ranks *all, struct ranks_place *p, const struct history_claim *told);  // NULL: lost
void ranks_history_second(struct ranks *all);
json_t *ranks_history_page_json(void *own, uint64_t since_s, uint64_t position);  // the hook `history` of node/driver.h

// ---- on the starter, for a session of ranks_place ----
struct history_claim history_claim_of(const struct session *s);
// Reads the supervisor's lines, and returns the number of bytes that it has used.
size_t history_claim_hear(struct history_claim *claim, const uint8_t *data, size_t size);

#endif
