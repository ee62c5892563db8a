// Reports on all runs, including resting ones. Loop's thread.
#ifndef LLM_NODE_TRAIN_RUNS_JSON_H
#define LLM_NODE_TRAIN_RUNS_JSON_H

#include <jansson.h>
#include <stdint.h>

struct runs;

// Sorted, the latest last; of the resting ones only the last `resting`.
json_t *runs_json(struct runs *runs, uint32_t resting);
struct work_list;
void runs_list_work(struct runs *runs, struct work_list *l);  // the runs that haven't ended

#endif
