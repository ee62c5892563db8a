// Scoring of runs' test rows (llm/node/models/run_test.h), by `mycel score` in a task, so that the members share it.
// This peer scores them alone, without a task or the store, if they must stay at home or nobody else can take part.
// Loop's thread.
#ifndef LLM_NODE_EVALUATE_RUN_SCORES_H
#define LLM_NODE_EVALUATE_RUN_SCORES_H

struct evaluations;
struct tasks;

void run_scores_second(struct tasks *all);
void run_scores_close(struct evaluations *all);  // call it after the devices have stopped

#endif
