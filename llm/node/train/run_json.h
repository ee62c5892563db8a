// JSON of a run (docs/reference/json.md). Loop's thread.
#ifndef LLM_NODE_TRAIN_RUN_JSON_H
#define LLM_NODE_TRAIN_RUN_JSON_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

struct local_run;
struct run_status;
struct runs;

const char *run_state_text(const struct run_status *status);
// The same for users: a lesson that its maker has ended early is done, although its members have decided to cancel it.
const char *run_state_told(const struct local_run *run, const struct run_status *status);
// The member that decides alone, of several; NULL: none. `name` provides room for it.
const char *run_alone_name(struct runs *runs, const struct run_status *status, char name[64]);
json_t *run_json(struct runs *runs, const struct local_run *run, const struct run_status *status);
// The line of a closed round; NULL: this peer lacks its manifest.
json_t *round_json(struct runs *runs, const struct local_run *run, const struct run_status *status, uint64_t round);
json_t *baselines_json(const struct local_run *run);
// {error, cause, remedy} of the failure of all members for which the run was cancelled; else null.
json_t *run_failure_json(const struct local_run *run, const struct run_status *status);
// {peer, cause, remedy} if the run has been waiting for over `after_ms`; else NULL.
json_t *run_waiting_json(struct runs *runs, const struct run_status *status, uint64_t after_ms);
// The same, but only for trouble, and not for long work.
json_t *run_stalled_json(struct runs *runs, const struct run_status *status, uint64_t after_ms);
// The same for clients that follow the run: trouble after 5 s, work once it takes twice as long as in the last round.
json_t *run_held_up_json(struct runs *runs, const struct local_run *run, const struct run_status *status);

#endif
