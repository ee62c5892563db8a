// Prometheus counters of served models, in the metrics of the API and of the peer. Any thread.
#ifndef LLM_NODE_SERVE_COUNTERS_H
#define LLM_NODE_SERVE_COUNTERS_H

#include "node/look/metrics.h"
#include "llm/node/inference/write_requests.h"

enum { COUNTERS_CODES = 4 };  // status classes of HTTP responses: 2xx to 5xx

struct counters {
    const char *model;
    struct runner_counts counts;
};

void counters_metrics(struct metrics *m, const struct counters *models, uint32_t count,
                      const uint64_t responses[COUNTERS_CODES]);

#endif
