// Numbers on which a whole file's module, link.inc and the host's runtime agree. C and C++.
#ifndef HIP_USER_DEVICE_OPERATIONS_INC
#define HIP_USER_DEVICE_OPERATIONS_INC

#ifndef __cplusplus
#include <stdbool.h>
#endif

enum {
    MYCEL_ATOMIC_ADD,
    MYCEL_ATOMIC_MIN,
    MYCEL_ATOMIC_UNSIGNED_MIN,
    MYCEL_ATOMIC_MAX,
    MYCEL_ATOMIC_UNSIGNED_MAX,
    MYCEL_ATOMIC_AND,
    MYCEL_ATOMIC_OR,
    MYCEL_ATOMIC_XOR,
    MYCEL_ATOMIC_SWAP,
    MYCEL_ATOMIC_SWAP_IF,
};

// A GPU's own functions (native.inc). Those of doubles are only RSQRT and the last two.
enum {
    MYCEL_NATIVE_EXP2,
    MYCEL_NATIVE_LOG2,
    MYCEL_NATIVE_SIN,
    MYCEL_NATIVE_COS,
    MYCEL_NATIVE_SQRT,
    MYCEL_NATIVE_RSQRT,
    MYCEL_NATIVE_RECIPROCAL,  // it may take subnormal numbers for zeros
    MYCEL_NATIVE_QUOTIENT,
    MYCEL_NATIVE_MIN,
    MYCEL_NATIVE_MAX,
};

// The last argument of a traced image's call.
enum {
    MYCEL_TRACE_READ,
    MYCEL_TRACE_WRITE,
    MYCEL_TRACE_VOLATILE,     // is added to those for an access that is volatile or atomic; a fence reads no bytes
    MYCEL_TRACE_THREAD = 4,   // the thread whose number is the size goes on
    MYCEL_TRACE_BARRIER,      // all threads have met
    MYCEL_TRACE_WARP,         // those of this thread's warp have met
    MYCEL_TRACE_SHARED,       // these bytes are shared memory
    MYCEL_TRACE_ATOMIC,       // the thread's volatile accesses, up to its next write, are those of an atomic
    MYCEL_TRACE_PRINT,        // the size is a digest of the values of a printf
};

// The beginning of a CPU image's stacks. Only an image whose threads may wait in loops uses the turns.
struct mycel_block_turn {
    unsigned block;
    unsigned is_waiting;      // the call has returned within this block, and the next one goes on there
    unsigned has_progressed;  // a thread has ended, has changed what others may poll, or waits for the clock
    unsigned is_impatient;    // threads of this launch have waited, so a few idle polls end a turn
    unsigned locks_atomics;   // only for an image with MYCEL_LOCKS: other cores change the same arrays now
    // ---- 1.4 neither sets nor reads these ----
    unsigned reports_polls;   // the image reports each poll as a READ, and each fence as one of no bytes
    unsigned is_steady;       // it sets this if only a change of what it polls can end its loops (steady_loops.h)
    unsigned only_thread;     // unless 0, a traced image without `yield` runs only the thread with this number less 1
    void (*yield)(void);      // a traced image whose threads take turns sets it; the tracer may call it
    unsigned counts_totals;  // a traced image runs for its results, and not in a trial
    // ---- 1.5 neither sets nor reads it ----
    unsigned signals;  // a traced image sets it to one of the following
    // ---- 1.8 neither sets nor reads these ----
    unsigned expects_waves;      // a traced image sets it if its source is HIP, which may count on waves of 64 threads
    unsigned keeps_warps_apart;  // in a traced image, a warp's shuffles and steps don't let other warps run
    // A running_sums_adder (hip/arrays/cores/running_sums.h), and its first argument; or null.
    bool (*add_lanes)(void *sums, void *const *elements, const double *terms, unsigned lanes, unsigned size,
                      unsigned block);
    void *sums;
    void (*lack_memory)(void);  // ends the launch
};

// A signal is a volatile or atomic write, by which a thread may tell another one that its earlier accesses are done.
enum {
    MYCEL_SIGNALS_UNKNOWN,  // and the image doesn't report where a warp keeps step
    MYCEL_SIGNALS_UNREAD,   // it has no fence and no volatile access, and uses no atomic's old value
    MYCEL_SIGNALS_READ,
};

// What a launch prints, in words of 64 bits. A text ends with a NUL, and is padded to whole words.
//
//   buffer  the words that records have asked for, also those that didn't fit | records
//   record  its words << 32 | the number of values | the block << 32 | the thread | a bit for each value that is a
//           string | the values | the format | each of those strings
enum { MYCEL_PRINTED_BYTES = 8 << 20, MYCEL_PRINTED_HEAD = 3, MYCEL_PRINTED_TEXT_MAX = 4095 };

#endif
