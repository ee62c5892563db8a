// Launches of kernels with lists of hits or flags (hip/user/compiler/hit_recorder.h). They use all devices, and have
// the bits of one core. Each function is called with the lock of host.h.
#ifndef HIP_TOOLKIT_HOST_LISTS_H
#define HIP_TOOLKIT_HOST_LISTS_H

#include "hip/toolkit/host.h"

// The recorder of the call's kernel, for host_run_lists; NULL: this launch must run as it is. The call has its arrays.
// `totals` has a bit for each parameter that is to become a total, and loses those that the replay changes.
struct host_lists *host_find_lists(struct host *h, const struct host_unit *u, struct host_kernel *k,
                                   const struct mycel_shape *shape, const struct mycel_call *call, uint32_t *totals);
// Runs the call, whose totals are bound now, and get their results. It waits for the launch.
int host_run_lists(struct host *h, struct host_lists *lists, const struct mycel_call *call);
// Why the kernel's last launch has run as it is, although it shows its order, such as "it follows stored pointers";
// NULL: it hasn't. `line` gets that of the atomic, or 0.
const char *host_lists_refusal(const struct host_kernel *k, uint32_t *line);
void host_close_lists(struct host_kernel *k);

#endif
