// Aggregation tree of a reduced task for the map: find_flows, flows, total and account of node/driver.h. Loop's
// thread.
#ifndef NODE_TASK_TOTAL_MAP_TREE_H
#define NODE_TASK_TOTAL_MAP_TREE_H

#include "node/look/member_account.h"
#include "node/look/map.h"
#include "node/look/map_total.h"

bool map_tree_find(void *tasks, struct session *s, struct map_runs *found);
CORE_MUST_USE enum core_err map_tree_flows(void *tasks, const struct map_runs *found, struct atlas_snapshot *s);
CORE_MUST_USE enum core_err map_tree_total(void *tasks, const struct map_runs *found, struct map_total *t);
void map_tree_account(void *tasks, const struct account_question *q, struct member_account *c);

#endif
