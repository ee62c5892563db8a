// The note of `status` and `doctor` that the peer needs a restart to run a new program. The command finds that out
// itself, so it works for a peer of any release.
#ifndef TOOLS_LOOK_RESTART_NOTE_H
#define TOOLS_LOOK_RESTART_NOTE_H

#include "tools/cli/call.h"

// Prints it if the peer's program file was replaced, or if its `status`, which may be NULL, names an older version.
void restart_note_print(const struct call *call, const json_t *status);

#endif
