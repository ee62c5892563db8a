// Sandboxes for a recorded kernel, which may be a stranger's: one compiles its source, and others run its parts. They
// see this program, the system's folders and the record's files; the first one also the compiler's. Nothing is compiled
// or run outside of them. A child process runs each, so that several can run at once. One thread.
//
//   TOP/all/sent   program/ (node/task/kernel/kernel_command.h), recipe, source/, and the launcher's files
//   TOP/all/N      the folder of slot N (node/sandbox/sandbox.h)
#ifndef TOOLS_RECORD_REPLAY_SANDBOX_H
#define TOOLS_RECORD_REPLAY_SANDBOX_H

#include <sys/types.h>

#include "node/task/kernel/kernel_command.h"
#include "node/sandbox/sandbox.h"
#include "tools/cli/call.h"
#include "tools/record/kernel_contents.h"

enum { REPLAY_SLOTS_MAX = 256, REPLAY_WHY_SIZE = KERNEL_LOG_SIZE + 256 };

struct replay_sandbox {
    const struct call *call;
    char top[PATH_MAX - 2 * KERNEL_RECIPE_PATH_MAX], sent[PATH_MAX - KERNEL_RECIPE_PATH_MAX - 64];
    struct kernel_command command;  // the launcher's
    pid_t pids[REPLAY_SLOTS_MAX];   // 0: the slot is free
    struct replay_ends *ends;       // shared with the children
    char why[REPLAY_WHY_SIZE];      // of any error; it may hold the stranger's text
};

// REFUSED: this machine has no sandbox. Errors of the file system. Close it in any case.
CORE_MUST_USE enum core_err replay_sandbox_open(struct replay_sandbox *s, const struct call *call);
void replay_sandbox_close(struct replay_sandbox *s);
// Compiles for this machine's processor. The bundle is untrusted, and the caller frees it. FAILED: the source doesn't
// compile; UNSUPPORTED: there is no compiler; INTERRUPTED.
CORE_MUST_USE enum core_err replay_sandbox_compile(struct replay_sandbox *s, const struct kernel_sources *sources,
                                                   struct slice *bundle);
// Adds a file that the launchers see.
CORE_MUST_USE enum core_err replay_sandbox_put(struct replay_sandbox *s, const char *name, struct slice bytes);

// Starts a launcher for one call in a free slot. `*answers` is the file of its answer, which the caller closes.
CORE_MUST_USE enum core_err replay_sandbox_launch(struct replay_sandbox *s, uint32_t slot,
                                                  const struct kernel_launch *launch, struct slice call,
                                                  struct sandbox_limits limits, int *answers);
// Waits until a slot's sandbox has ended, and frees the slot. INTERRUPTED, and errors of sandbox_run.
CORE_MUST_USE enum core_err replay_sandbox_wait(struct replay_sandbox *s, uint32_t *slot, struct sandbox_end *end);
void replay_sandbox_last_words(const struct replay_sandbox *s, uint32_t slot, char text[LAUNCHER_WORDS_SIZE]);
uint64_t replay_sandbox_memory(void);  // bytes that all sandboxes together may use

#endif
