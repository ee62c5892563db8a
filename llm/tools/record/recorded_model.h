// The latest model of a record's folder, or of a public run on this home's steward, for `model export`. Its parameters
// are those that the run's voters have certified. One thread.
#ifndef LLM_TOOLS_RECORD_RECORDED_MODEL_H
#define LLM_TOOLS_RECORD_RECORDED_MODEL_H

#include "llm/record/record_export.h"
#include "tools/cli/call.h"

struct recorded_model {
    struct run_spec spec;
    struct core_hash run;
    float *params;  // NULL: the word names neither, so it is for the peer to resolve
    struct record_model model;
};

// Returns an exit status, after printing an error; wrong work is one without --allow-wrong-work. Free it in any case.
int recorded_model_load(struct recorded_model *m, struct call *call, const char *word);
void recorded_model_free(struct recorded_model *m);

#endif
