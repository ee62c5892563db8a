// Metrics and findings of training runs, for Prometheus and `doctor`. Loop's thread.
#ifndef LLM_NODE_TRAIN_TRAIN_METRICS_H
#define LLM_NODE_TRAIN_TRAIN_METRICS_H

struct checks;
struct metrics;
struct runs;

void runs_metrics(struct runs *runs, struct metrics *m);
void runs_checks(struct runs *runs, struct checks *c);

#endif
