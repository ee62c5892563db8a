// A public run as JSON (docs/reference/json.md, "public runs"). It has the fields of any run that apply, so `runs`,
// `status`, `top` and the page list it with the others. Users count rounds from 1. Loop's thread.
#ifndef LLM_NODE_PUBLIC_RUN_REPORT_H
#define LLM_NODE_PUBLIC_RUN_REPORT_H

#include <jansson.h>

#include "llm/node/public/public_runs.h"
#include "runs/train/public/public_state.h"

// A run as a steward or a guest knows it, until the next event.
struct public_view {
    const struct public_runs *all;
    struct core_hash run;
    const struct public_spec *spec;
    const struct public_manifest *head;  // NULL: none yet
    struct public_history history;
    const struct job *job;  // NULL on a guest
};

struct public_view public_view_of(const struct public_runs *all, const struct job *job);

json_t *public_run_row_json(const struct public_view *v);
json_t *public_run_details_json(const struct public_view *v);  // for `runs show`
// A closed round with its units. NULL: this peer doesn't have it.
json_t *public_round_details_json(const struct public_view *v, uint64_t number);
json_t *public_run_curves_json(const struct public_view *v);
// The guests with the most credit, at most `most` of them.
json_t *public_guests_json(const struct public_state *state, uint32_t most);

#endif
