// Profiler of a process's kernels and copies (MYCEL_PROFILE). It prints its table to the error output at the exit, and
// names the kernels' code for `perf`. A forked child begins with empty counts. Any thread.
//
// libmycel exports the functions `mycel_profiler_*` for the Python package; they may change with each release.
#ifndef CLIENT_PROFILER_H
#define CLIENT_PROFILER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum profiler_traffic {
    PROFILER_TO_DEVICE,
    PROFILER_TO_HOST,
    PROFILER_ON_DEVICE,
    PROFILER_FILLED,
    PROFILER_BUS,        // between this machine's memory and its GPUs
    PROFILER_EXCHANGED,  // between members
    PROFILER_TRAFFICS,
};

// All kernels of one name, with any size of blocks. It lasts as long as the process.
struct profiler_row;

bool profiler_is_on(void);
struct profiler_row *mycel_profiler_row(const char *name);  // NULL: the profiler is off, or has no memory

// These do nothing without a row. A place is a device or a member, and may be a stranger's text.
void mycel_profiler_add_launch(struct profiler_row *row, uint64_t took_ns);
void profiler_add_time(struct profiler_row *row, uint64_t took_ns);  // of a launch that is counted already
void mycel_profiler_add_place(struct profiler_row *row, const char *place);
void mycel_profiler_add_compiling(struct profiler_row *row, uint64_t took_ns);
void profiler_add_race_check(struct profiler_row *row, uint64_t took_ns);
void profiler_name_code(const struct profiler_row *row, const void *code, size_t size);  // in /tmp/perf-PID.map

void mycel_profiler_add_traffic(enum profiler_traffic kind, uint64_t bytes, uint64_t took_ns);  // 0: it wasn't timed
void profiler_print(void);  // for a process that ends without its destructors

#endif
