// Loops of steps, for the list of work and the browser page: the recent past of each connection whose steps this peer
// leads. Only the leader knows a loop, and only in memory, until LOOPS_KEPT newer ones have ended.
// Loop's thread.
#ifndef NODE_STEPS_LOOPS_H
#define NODE_STEPS_LOOPS_H

#include "sched/steps/steps.h"

struct app;
struct atlas_snapshot;
struct map_runs;
struct map_total;
struct session;
struct stepping;
struct work_list;

enum { LOOPS_KEPT = 16 };

// A step begins. False: the owner has cancelled the connection's loop.
bool loops_begin(struct stepping *all, uint64_t connection, const struct app *app);
void loops_timed(void *stepping, uint64_t connection, const struct core_id *member, uint32_t shards, uint64_t us);
void loops_done(struct stepping *all, const struct steps_effect *e);
void loops_detach(struct stepping *all, uint64_t connection);
void loops_close(struct stepping *all);

void loops_list(void *stepping, struct work_list *list);  // its own loops, and those whose shards it holds
void verb_loops(void *stepping, struct session *s);
void verb_loop_cancel(void *stepping, struct session *s);

// Aggregation tree of a loop's latest total, for the map: hooks of node/driver.h.
bool loops_find_tree(void *stepping, struct session *s, struct map_runs *found);
CORE_MUST_USE enum core_err loops_flows(void *stepping, const struct map_runs *found, struct atlas_snapshot *s);
CORE_MUST_USE enum core_err loops_total(void *stepping, const struct map_runs *found, struct map_total *t);

#endif
