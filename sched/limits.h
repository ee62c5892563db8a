// Parser for the owner's limits, which also checks them against the machine.
#ifndef SCHED_LIMITS_H
#define SCHED_LIMITS_H

#include "sched/placement.h"

// `--gpus`: "all", "none", a count, or names from `devices` with commas ("nvidia:0,amd:1"). USAGE, with a sentence in
// `why` (SCHED_WHY_SIZE bytes) that lists the existing devices.
CORE_MUST_USE enum core_err sched_limits_gpus(const char *text, const struct sched_device *devices, uint32_t count,
                                              struct sched_limits *limits, char *why);
// Does the machine have that many cpus, and that much memory and share (0: not limited)? USAGE and a sentence
// otherwise.
CORE_MUST_USE enum core_err sched_limits_check(const struct sched_limits *limits, const struct sched_topology *t,
                                               char *why);
// The demand of a peer that has these limits, and sees so many GPUs.
struct sched_gpu_demand sched_limits_demand(const struct sched_limits *limits, uint32_t gpus);

#endif
