// The differences of a traced image (races.h), for which the driver defines MYCEL_TRACES_THREADS. The reports of its
// accesses are added to the optimised module.

#ifdef MYCEL_TRACES_THREADS
#include "mycel_operations.h"

extern "C" void mycel_trace(const void *at, unsigned long size, unsigned kind);
#define MYCEL_TRACE(kind, size) mycel_trace(nullptr, size, MYCEL_TRACE_##kind)
#define MYCEL_SHARED_SECTION    __attribute__((section(".bss.shared")))  // races.c knows the variables by it
// An atomic on a CPU. `value` may read `*at`.
#define MYCEL_PLAIN_CHANGE(at, value)                 \
    ({                                                \
        MYCEL_TRACE(ATOMIC, 0);                       \
        volatile auto *const changed = at;            \
        { auto *const at = changed; *at = value; }    \
    })
#else
#define MYCEL_TRACE(kind, size) (void)0
#define MYCEL_SHARED_SECTION
#define MYCEL_PLAIN_CHANGE(at, value) *at = value
#endif
