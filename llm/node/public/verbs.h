// The verbs and reports that list runs or name one, as far as they concern public runs. `all` is the driver's state.
// Loop's thread.
#ifndef LLM_NODE_PUBLIC_VERBS_H
#define LLM_NODE_PUBLIC_VERBS_H

#include <jansson.h>

#include "llm/node/models/runs.h"
#include "llm/node/public/public_runs.h"

struct checks;
struct work_list;

extern const struct public_run_hooks public_run_hooks;

// As the hooks of struct driver.
void public_list_work(struct public_runs *all, struct work_list *l);
void public_checks(struct public_runs *all, struct checks *c);
void public_add_credits(struct public_runs *all, json_t *credits);
json_t *public_training(struct public_runs *all, struct session *s);

// ---- verb_verify.c ----
void public_verb_verify(struct public_runs *all, struct session *s, const struct job *job);

#endif
