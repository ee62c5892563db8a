// Compiling in the background, for the final images that replace interim ones (interim.h). The process may outlive its
// program, so that a program whose runs are short gets them, too.
//
//   WAITING -its place is free-> COMPILING -the images are cached, or it fails-> ENDED
//   WAITING -its program has ended-> ENDED
//
// A *place* is a lock in the cache. There is one for each core, and a kernel's source chooses among them. Beside each
// final image, the cache has a *mark* that tells whether such a process has begun to compile it.
//
// Invariants
//   1. Only a process with a place outlives its program, so they can't pile up.
//   2. An image that was begun and never arrived is compiled in the foreground. So a container that kills the process,
//      a full disk or an error delays the final image by one run at most.
#ifndef HIP_USER_COMPILER_BACKGROUND_H
#define HIP_USER_COMPILER_BACKGROUND_H

#include <sys/types.h>

#include "hip/user/compiler/compile.h"

// Whether such a process can be expected to deliver the image with this key, which the cache lacks.
bool kernel_background_may_deliver(const struct kernel_request *r, const struct core_hash *key);
// Takes a request that has been compiled, and does nothing unless that has interim images. `program` is the process
// that launches the kernel.
void kernel_background_begin(const struct kernel_request *r, pid_t program);

#endif
