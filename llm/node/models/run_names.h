// Lookup of runs, data and models in requests, by name, id or the first digits of one. Loop's thread.
#ifndef LLM_NODE_MODELS_RUN_NAMES_H
#define LLM_NODE_MODELS_RUN_NAMES_H

#include "core/hash.h"
#include "llm/node/models/runs.h"
#include "node/control/control_server.h"

struct digits_list;
struct model_entry;
struct models;

// Datasets on which runs here were trained, by the first digits of their hashes (DIGITS_LEAST or more): each
// once; `root` receives the last one.
void data_begin(const struct runs *runs, const char *text, struct digits_list *list, struct core_hash *root);
// Finds the requested one; fails the session otherwise.
bool data_named(const struct runs *runs, struct session *s, const char *text, struct core_hash *root);
// Would run_named find one or more candidates?
bool run_fits(struct runs *runs, const char *text);
// The run that a script of this name joins: the oldest of programs that wasn't cancelled. NULL: there is none.
struct local_run *run_of_programs(struct runs *runs, const char *name, struct run_status *status);
// Finds the run with that name or id, or the only one whose id begins with it; NULL: the only run of this peer. Fails
// the session otherwise.
bool run_named(struct runs *runs, struct session *s, const char *text, struct core_hash *run);
// Lets the driver of public runs answer, if the request's `run` names one.
bool run_answered_as_public(struct runs *runs, struct session *s, enum public_verb verb);
// Gets all data of a run, which is read back if it rests. Fails the session otherwise.
bool run_read(struct runs *runs, struct session *s, const struct core_hash *id, struct local_run **run,
              struct run_status *status);
// Both, for the request's field `run`.
bool run_resolve(struct runs *runs, struct session *s, struct local_run **run, struct run_status *status);
// Can mycel compute the run's model? Fails the session for a run of programs.
bool run_has_model(struct session *s, const struct local_run *run);

#endif
