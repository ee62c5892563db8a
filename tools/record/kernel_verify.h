// `record verify` and `record show` for a kernel's record. Each returns an exit status, after printing an error. One
// thread.
#ifndef TOOLS_RECORD_KERNEL_VERIFY_H
#define TOOLS_RECORD_KERNEL_VERIFY_H

#include "runs/ledger/record/folder.h"
#include "tools/cli/call.h"

int kernel_record_verify(struct call *call, struct record_folder *f, json_t *witnesses);  // the list is for --json
int kernel_record_show(struct call *call, struct record_folder *f);

#endif
