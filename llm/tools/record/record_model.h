// Verification of an exported model (`record verify FILE.gguf`): the file names its run; a peer that knows the run
// exports it again, and all bytes are compared. One thread.
#ifndef LLM_TOOLS_RECORD_RECORD_MODEL_H
#define LLM_TOOLS_RECORD_RECORD_MODEL_H

#include "tools/cli/call.h"

bool record_is_model(const char *path);  // by its first bytes
// Verifies the file in the call's first word. Returns an exit status, after printing an error.
int record_verify_model(struct call *call);

#endif
