// The holder: a warm worker (node/task/workers/warm.h) that keeps one queue's arrays in a member's memory, and runs its
// operations on the cores that the member lends. It speaks only with its leader, by letters (letters.h). A kernel can
// overwrite all of its memory, so the leader checks whatever it says.
//
//   note   for its lender: u32 arrays | u64 bytes of the chunks that it has
//
// Two threads take turns. The one that reads a RUN runs it. If other holders take part, the second thread reads
// meanwhile: chunks that the run waits for, and requests for this holder's own.
#ifndef ARRAYS_HOLDER_H
#define ARRAYS_HOLDER_H

#include <stdint.h>

// The process: runs until `calls` closes, and returns its exit status. `memory`: the bytes that it may use. `device`
// and `pci` are those of launcher_main: with a GPU, launches run there (devices.h).
int array_holder_main(uint64_t memory, const char *device, const char *pci, const char *calls, const char *answers);

#endif
