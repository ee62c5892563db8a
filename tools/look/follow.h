// Live output of a run for `train` and `runs watch`: the plan, then one line for each finished round.
#ifndef TOOLS_LOOK_FOLLOW_H
#define TOOLS_LOOK_FOLLOW_H

#include "tools/cli/client.h"

// Prints the answers to `train` or `attach` until the last one. `run` (65 bytes) gets the run's id as soon as it is
// known. Returns the exit status; after an interrupt 130, and prints how to watch the run again.
int follow_run(struct client *c, bool detach, char run[65]);
void follow_print_plan(const struct output *out, const json_t *plan);
// Should the request ask for the progress within a round? Only a terminal gets the bar.
bool follow_shows_bar(const struct output *out);
// The result of a run's `test` (docs/reference/json.md) so far, as a sentence; false: there is nothing to say.
bool follow_describe_test(char *text, size_t size, const json_t *test);
// The same for the measured speed-up of a run or a round.
bool follow_describe_speedup(char *text, size_t size, const json_t *run);
// Prints the `wrong_work` of a run or its record, with the remedy. False: it has none.
bool follow_print_wrong_work(FILE *to, const char *lead, const json_t *report);

#endif
