// Verification of an accusation (`record verify PROOF`): prints it and, with --replay, checks whether it is true. One
// thread.
#ifndef LLM_TOOLS_RECORD_RECORD_PROOF_H
#define LLM_TOOLS_RECORD_RECORD_PROOF_H

#include "tools/cli/call.h"

// Verifies the file in the call's first word. Returns an exit status, after printing an error.
int record_verify_accusation(struct call *call);
// The path of --proof for a new proof. It must not exist, and requires --replay. NULL with *status 0: not given.
const char *record_proof_path(struct call *call, int *status);

#endif
