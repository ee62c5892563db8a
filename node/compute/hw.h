// Hardware report as JSON (docs/reference/json.md, hw), with or without a daemon.
#ifndef NODE_COMPUTE_HW_H
#define NODE_COMPUTE_HW_H

#include <jansson.h>
#include <stdbool.h>

#include "node/node.h"

struct device_kernels;
struct devices;
struct gpu_reading;
struct hip_facts;
struct hip_found;
struct home;
struct rates;
struct sched_topology;

// Without a daemon: reads the topology and opens every device, which is slow. With `measure` it times each one for
// about a second; otherwise the report has the rates stored in the home. Blocks; CORE_ERR_IO: the machine can't be
// read.
CORE_MUST_USE enum core_err node_hw(const char *home, const struct device_kernels *measure, json_t **out,
                                    struct node_failure *why);
// The same with a test of each device (hw_test.c), whose verdict on GPUs is stored in the home. It takes less than two
// minutes, and forks: the process must have one thread.
CORE_MUST_USE enum core_err node_hw_test(const char *home, const struct device_kernels *kernels, json_t **out,
                                         struct node_failure *why);
// Report for the machine described by the file at `path` (hwloc's XML), and for each of `peers` on it; its GPUs are
// assumed to work. USAGE: no machine has that many peers; errors of reading the file (sched_topology_open_file).
CORE_MUST_USE enum core_err node_hw_plan(const char *path, uint64_t peers, json_t **out, struct node_failure *why);

// ---- within node/ ----
// Makes HOME/checks the folder of this process's check logs (hip/check_log.h).
void hw_keep_checks(const struct home *home);
// Begins a report without a daemon: the home may be missing.
CORE_MUST_USE enum core_err hw_begin(const char *home, struct sched_topology **topology, struct node_failure *why);
// The CPU, as a peer alone on this machine would use it.
void hw_find_cpu(const struct sched_topology *t, struct hip_found *cpu);
json_t *hw_device_json(const char *name, const struct hip_facts *f, const struct rates *rates);
json_t *hw_unusable_json(const struct hip_found *f);
json_t *hw_reading_json(const struct gpu_reading *r);
json_t *hw_machine_json(const struct sched_topology *t);
// The detected devices, and how this peer uses them.
json_t *hw_devices_json(const struct devices *all);
json_t *hw_peer_devices_json(struct devices *all);
json_t *hw_peer_json(struct devices *all, const char *name);

#endif
