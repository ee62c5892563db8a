// Compiler for the parts of a task that runs a program of `mycel cc`. Such a program compiles each kernel at its first
// launch, when the size of its blocks is known. So `task run` sends its compiler along (tools/task/task_compiler.h),
// and the worker adds its own mycel, and a cache that the task's parts share. The compiler runs in the part's sandbox.
//
//   TASK/tools   SANDBOX_TOOLS, read-only: the script `mycel`, this program and its libraries, `zig`, and lib/
//   TASK/cache   SANDBOX_CACHE: compiled kernels. Between tasks it is HOME/tasks/kernels/HASH
//
// Invariants
//   1. A cache holds code, so it serves only tasks with the same owner and the same compiler. HASH is made of both.
//   2. This process follows no link in a cache: it only renames, measures and removes it (node/sandbox/folder.h).
#ifndef NODE_TASK_COMPILER_H
#define NODE_TASK_COMPILER_H

#include <limits.h>

#include "core/sign.h"
#include "node/home/home.h"
#include "node/task/inputs.h"
#include "node/sandbox/sandbox.h"

// Names of sent files. The compiler is Zig's program; or empty, and then the worker needs a Clang under /usr.
#define TASK_COMPILER_FILE ".mycel-compiler"
#define TASK_LIBRARY_FILE  ".mycel-library"  // libmycel.so.1, for a program that loads it
#define TASK_CACHES_FOLDER "kernels"         // in HOME/tasks

// The task, as far as its compiler depends on it.
struct compiling_task {
    const struct home *home;
    const char *folder;
    const struct core_id *owner;
    const struct task_inputs *inputs;
};

struct part_compiler {
    const char **words;  // the caller frees the list
    char program[PATH_MAX], libraries[PATH_MAX];
};

// If the task has a compiler, this creates its two folders unless they exist, and changes the order to use them. The
// order then points into `c`, which is zeroed at first. Worker threads. Errors of the file system; INTERRUPTED.
CORE_MUST_USE enum core_err task_compiler_lend(struct part_compiler *c, const struct compiling_task *t,
                                               struct sandbox_order *order);
// Keeps an ended task's cache for its owner's next one.
void task_compiler_keep_cache(const struct compiling_task *t);

#endif
