// Stray reads of one launch, near arrays that forgive them (memory.h). Any core may note one, also in a signal's
// handler.
#ifndef HIP_ARRAYS_CORES_STRAY_READS_H
#define HIP_ARRAYS_CORES_STRAY_READS_H

#include "hip/arrays/cores/engine.h"

struct stray_reads {
    const struct array_operation *op;
    const struct array_engine_hooks *hooks;
    _Atomic uintptr_t address;  // of one of them; 0: there is none
};

bool stray_reads_forgive(struct stray_reads *s, uintptr_t address);  // as a job's `forgive`
void stray_reads_warn(struct stray_reads *s);                        // if there is one, which it then forgets

#endif
