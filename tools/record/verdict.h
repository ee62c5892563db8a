// Verdicts about a record, in the words that all its kinds share. One thread.
#ifndef TOOLS_RECORD_VERDICT_H
#define TOOLS_RECORD_VERDICT_H

#include "tools/cli/call.h"

// Prints why the record at `path` is refused, and returns the exit status. `why` may hold a stranger's text; "": the
// error's own.
int record_refuse(const struct call *call, const char *path, enum core_err err, const char *why);
// The `name` of a member in a report, or words that stand for it.
const char *record_member_name(const json_t *member);

#endif
