// The holder: a warm worker (node/task/workers/warm.h) that keeps its part of one queue's arrays in a member's memory,
// and runs its share of each launch on the cores or the GPU that the member lends. It is the process around a holding
// (holding.h). A kernel can overwrite all of its memory, so the leader and the other holders check whatever it says.
//
//   note   for its lender: u32 arrays | u64 their bytes that it has
//
// One thread reads messages and never stops doing so, since the peers pass them on without flow control. Another one
// does the work. Either sends what it has caused, as far as the pipe takes it at once.
#ifndef HIP_ARRAYS_HOLDER_HOLDER_H
#define HIP_ARRAYS_HOLDER_HOLDER_H

#include <stdint.h>

// The process: runs until `calls` closes, and returns its exit status. `memory`: the bytes that it may use. `device`
// and `pci` are those of launcher_main: with a GPU, launches run there (devices.h).
int array_holder_main(uint64_t memory, const char *device, const char *pci, const char *calls, const char *answers);

#endif
