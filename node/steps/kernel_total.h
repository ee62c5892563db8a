// Totals of kernels' steps. A launcher's aggregate (hip/user/formats/results.h) gets one more field on its peer, which
// says how much its device has done. The leader takes these out again, and rounds the rest for libmycel. Pure; any
// thread.
//
//   field   key: u8 0 | member's name | u8 0 | device's name; the sums of blocks, microseconds, and bytes uploaded
//   total   slice devices, as `kernel run --json` has them | with LAUNCHER_RAW_TOTAL the aggregate; else for each
//           result its head (kernel_result_head), and the values of a total
#ifndef NODE_STEPS_KERNEL_TOTAL_H
#define NODE_STEPS_KERNEL_TOTAL_H

#include "hip/launcher/step.h"

struct kernel_effort {
    const char *member, *device;
    uint64_t blocks, took_us, uploaded;
};

// Copies a valid aggregate, with the field, to memory that the caller frees. NO_MEMORY.
CORE_MUST_USE enum core_err kernel_total_sign(struct slice aggregate, const struct kernel_effort *e, struct slice *out);
// As step_kind.total. MALFORMED: the fields aren't those of the launch; NO_MEMORY.
CORE_MUST_USE enum core_err kernel_total_make(struct slice arguments, struct slice aggregate, struct slice *data);

#endif
