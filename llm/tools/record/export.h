// `record export`: a run's record as a folder, written once (export.c) or kept up with the run (follow.c);
// public_export.c does both for a public run. One thread.
#ifndef LLM_TOOLS_RECORD_EXPORT_H
#define LLM_TOOLS_RECORD_EXPORT_H

#include "tools/record/witnesses.h"

struct public_log;

// Lists the data that will become public, before a file is written.
void record_export_announce(const struct record_draft *d, const json_t *about);
// Returns the exit status, after printing an error.
int record_export_follow(struct call *call, const char *folder, struct witnesses *witnesses);
int record_export_public(struct public_log *log, const char *folder, struct witnesses *witnesses);  // the same

// ---- for followers of both kinds of run ----
// Checks the flags, and completes a change that was interrupted, which needs no peer. Returns an exit status.
int record_follow_prepare(struct call *call, const char *folder);
// Locks a folder that is empty, or a record of this run. Returns an exit status.
int record_follow_open(struct record_draft *d, struct call *call, const char *folder, const char *run);
// Prints the record's final size. `stored`: its bytes beside the rounds; `kept`: those that the folder has already.
void record_follow_note_disk(const struct record_draft *d, double rounds, double round_bytes, double stored,
                             double kept);
void record_follow_pause(double seconds);  // an interrupt ends it

#endif
