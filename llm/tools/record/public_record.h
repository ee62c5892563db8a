// `record verify` and `record show` for a public run. They return the exit status, after printing an error. One thread.
#ifndef LLM_TOOLS_RECORD_PUBLIC_RECORD_H
#define LLM_TOOLS_RECORD_PUBLIC_RECORD_H

#include "llm/tools/record/public_log.h"

int public_record_verify(struct call *call, struct record_folder *f, json_t *witnesses);
int public_record_show_folder(struct call *call, struct record_folder *f);
int public_record_show_run(struct public_log *log);
// Takes the folder's whole log with a zeroed reader, but for `skips_rules`. Close the reader in any case.
int public_record_read(struct call *call, struct record_folder *f, struct public_reader *reader);
// Warns that the last rounds can still become void, unless the run has finished.
void public_record_note_unfinished(FILE *to, const struct public_reader *reader);

#endif
