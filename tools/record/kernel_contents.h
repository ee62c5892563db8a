// Contents of a kernel's record: its log, and the objects that the log names, each checked. One thread.
#ifndef TOOLS_RECORD_KERNEL_CONTENTS_H
#define TOOLS_RECORD_KERNEL_CONTENTS_H

#include "runs/ledger/record/folder.h"
#include "node/task/kernel/kernel_log.h"
#include "node/task/kernel/kernel_recipe.h"

struct kernel_sources {
    struct slice encoded;  // the recipe's bytes
    struct kernel_recipe recipe;
    struct slice texts[KERNEL_RECIPE_FILES_MAX];  // by file
};

// All slices belong to the folder. It is too large for a stack.
struct kernel_contents {
    struct kernel_log log;
    struct kernel_sources sources;
    struct slice inputs[KERNEL_PARAMETERS_MAX];  // by argument, if that is sent
    struct core_hash input_objects[KERNEL_PARAMETERS_MAX];
};

// VERIFY_FAILED and UNSUPPORTED, with the folder's `why`; NO_MEMORY. Free its log in any case.
CORE_MUST_USE enum core_err kernel_contents_read(struct kernel_contents *k, struct record_folder *f);

#endif
