// `record verify` and `record show` for training runs, their exported models and their proofs. One thread.
#ifndef LLM_TOOLS_RECORD_RECORD_H
#define LLM_TOOLS_RECORD_RECORD_H

#include "tools/application.h"

extern const struct application_records run_records;

int record_credits(struct call *call, struct record_folder *f);
void record_print_claims(const json_t *story);  // the creator's description of the data, marked as such

#endif
