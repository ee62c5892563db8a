// `record export`: a run's record as a folder, written once (export.c) or kept up with the run (follow.c). One thread.
#ifndef LLM_TOOLS_RECORD_EXPORT_H
#define LLM_TOOLS_RECORD_EXPORT_H

#include "tools/record/witnesses.h"

// Lists the data that will become public, before a file is written.
void record_export_announce(const struct record_draft *d, const json_t *about);
// Returns the exit status, after printing an error.
int record_export_follow(struct call *call, const char *folder, struct witnesses *witnesses);

#endif
