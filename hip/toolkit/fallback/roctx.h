// ROCTX: markers for a profiler. They do nothing.
#pragma once
#pragma clang system_header
#include <stdint.h>

typedef uint64_t roctx_range_id_t;

static inline void roctxMarkA(const char *text) {}
static inline int roctxRangePushA(const char *text) { return 0; }
static inline int roctxRangePop(void) { return 0; }
static inline roctx_range_id_t roctxRangeStartA(const char *text) { return 0; }
static inline void roctxRangeStop(roctx_range_id_t range) {}

#define roctxMark       roctxMarkA
#define roctxRangePush  roctxRangePushA
#define roctxRangeStart roctxRangeStartA
