// Adapters of a served model, for requests that name "MODEL:RUN": the loop finds the run and its best round, a worker
// reads the parameters, and the API goes on. The last ones stay in memory.
#ifndef LLM_NODE_SERVE_ADAPTERS_H
#define LLM_NODE_SERVE_ADAPTERS_H

#include <stdbool.h>
#include <stdint.h>

struct api;
struct core_hash;
struct control_server;
struct runs;
struct snapshot;

enum { ADAPTERS_KEPT = 4 };

struct adapters {
    // May the runs of that served model answer with wrong work?
    bool (*allows_wrong_work)(void *context, const char *model);
    void *context;
    struct runs *runs;
    struct control_server *control;
    struct api **api;                      // points to NULL: the API is closed
    struct snapshot *kept[ADAPTERS_KEPT];  // the latest first
};

// On the API's thread: starts the search; api_adapter will get the result for `exchange`. For the arguments see struct
// api_adapters.
void adapters_find(void *adapters, uint64_t exchange, const char *model, const char *run,
                   const struct core_hash *params);
void adapters_close(struct adapters *all);

#endif
