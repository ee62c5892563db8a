// Machine topology, and the part of it that this process may use: packages, cores and their kinds, caches, memory
// nodes, GPUs on the PCI bus, limits of affinity and cgroups. It is read once through hwloc 2 into plain arrays and
// never changes, so any thread may read it. It keeps no open file and no hwloc tree.
#ifndef SCHED_TOPOLOGY_H
#define SCHED_TOPOLOGY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/error.h"

#define SCHED_MAX_CPUS    1024
#define SCHED_MAX_NODES   64
#define SCHED_MAX_PCI     64
#define SCHED_MAX_BRIDGES 8
#define SCHED_MAX_CACHES  8
#define SCHED_MAX_KINDS   8
#define SCHED_MAX_GROUPS  64  // kinds times nodes; a machine with more counts as having one kind
#define SCHED_NO_NODE     UINT32_MAX
#define SCHED_WHY_SIZE    256

// A set of the kernel's cpu numbers.
struct sched_cpus {
    uint64_t bits[SCHED_MAX_CPUS / 64];
};

struct sched_cpu {
    uint32_t os_index;  // the kernel's number
    uint32_t core;      // physical core it belongs to, counted from 0
    uint32_t package;
    uint32_t node;     // index in nodes
    uint32_t kind;     // index in kinds: 0 are the fastest cores
    uint32_t sibling;  // 0: the first thread of its core, 1: the second ...
};

struct sched_node {
    uint32_t os_index;      // the kernel's number
    uint32_t package;       // UINT32_MAX: it belongs to none
    uint32_t cpus;          // usable ones; 0 for memory without cpus
    uint64_t memory_bytes;  // 0: not known
};

struct sched_cache {
    uint32_t level;  // 1 (data), 2, 3
    uint32_t count;
    uint32_t cpus;   // number that share one cache
    uint64_t bytes;  // size of one cache
};

// A kind of cores. A laptop's performance and efficiency cores are two kinds; most machines have one.
struct sched_kind {
    uint32_t cores, cpus;
    // speed of a core in percent of the fastest kind's: from the frequencies if both are known, else estimated
    uint32_t speed;
    char name[32];  // "IntelCore", "IntelAtom", "" where unknown
};

// A GPU, or another processor of AMD's or NVIDIA's, as the PCI bus shows it, with or without a driver.
struct sched_pci {
    char address[16];  // "0000:3b:00.0"
    uint16_t vendor, device, class_id;
    char name[64];                        // "NVIDIA 10de:2335" if no better name is known
    uint64_t nodes;                       // bitmap of the nearest memory nodes; all of them if the machine doesn't say
    struct sched_cpus near;               // nearest usable cpus; all of them if the machine doesn't say
    uint16_t bridges[SCHED_MAX_BRIDGES];  // its way from the host bridge down: each bridge's number from 1, then 0
    uint64_t linked;                      // bitmap of the entries of `pci` that NVLink or XGMI joins it to
};

struct sched_facts {
    char model[96];                          // "Intel(R) Xeon(R) Processor", "" where unknown
    uint32_t packages, cores, cpus, nodes;   // totals of the machine
    uint32_t cpus_usable;                    // after the affinity and the cgroup's cpu set
    uint32_t cores_usable;                   // cores with at least one usable cpu
    uint32_t cpus_quota;                     // cgroup's cpu.max rounded up, 0 for none
    uint64_t l1d_bytes, l2_bytes, l3_bytes;  // size of one cache, 0: none
    uint64_t memory_bytes;                   // total of the machine
    uint64_t memory_limit_bytes;             // cgroup's, 0 for none
};

struct sched_topology {
    struct sched_facts facts;
    uint32_t cpus_count, nodes_count, caches_count, kinds_count, pci_count;
    struct sched_cpu cpus[SCHED_MAX_CPUS];  // usable ones: first one thread of each core, grouped by package and node
    struct sched_node nodes[SCHED_MAX_NODES];
    struct sched_cache caches[SCHED_MAX_CACHES];
    struct sched_kind kinds[SCHED_MAX_KINDS];
    struct sched_pci pci[SCHED_MAX_PCI];
    // cpus nearest to the network cards with the fastest PCI link; empty: unknown, as without a GPU, since the bus
    // isn't read then
    struct sched_cpus near_network;
    // from the firmware, 10: to itself; estimated if it doesn't say
    uint8_t distance[SCHED_MAX_NODES][SCHED_MAX_NODES];
};

// Reads this machine's topology for this process. CORE_ERR_IO: hwloc can't read it. Cpus and nodes beyond the size of
// the arrays above are ignored, also below.
CORE_MUST_USE enum core_err sched_topology_open(struct sched_topology **out);
// Reads hwloc's XML of a machine, `size` bytes: a file of ours or of the machine's owner. hwloc can't handle malicious
// files (found by fuzzing 2.9.0), so never pass it an untrusted one. TOO_SHORT: empty, TRUNCATED, MALFORMED,
// UNKNOWN_VERSION, TOO_LARGE; details are in `why` (SCHED_WHY_SIZE bytes, may be NULL).
CORE_MUST_USE enum core_err sched_topology_open_xml(const char *xml, size_t size, struct sched_topology **out,
                                                    char *why);
// The same for the file at `path`, which `why` names; NOT_FOUND or IO if it can't be read.
CORE_MUST_USE enum core_err sched_topology_open_file(const char *path, struct sched_topology **out, char *why);
void sched_topology_close(struct sched_topology *t);

// The memory available to this process: the machine's, or the cgroup's limit if that is lower.
uint64_t sched_topology_memory(const struct sched_topology *t);
// The PCI device at `address` ("0000:3b:00.0", case ignored); NULL: there is none. Partitions of an MI300 have further
// functions, which the bus doesn't know, and get their card.
const struct sched_pci *sched_topology_pci(const struct sched_topology *t, const char *address);

static inline bool sched_cpus_has(const struct sched_cpus *s, uint32_t cpu)
{
    return cpu < SCHED_MAX_CPUS && (s->bits[cpu / 64] >> (cpu % 64) & 1);
}
static inline void sched_cpus_add(struct sched_cpus *s, uint32_t cpu)
{
    if (cpu < SCHED_MAX_CPUS) s->bits[cpu / 64] |= (uint64_t)1 << (cpu % 64);
}
uint32_t sched_cpus_count(const struct sched_cpus *s);
// The number of the `at`-th cpu of the set, counted from 0 by number; UINT32_MAX: there are fewer.
uint32_t sched_cpus_at(const struct sched_cpus *s, uint32_t at);
// Writes the kernel's list notation, "0-3,8"; cut if it doesn't fit.
void sched_cpus_text(const struct sched_cpus *s, char *out, size_t size);

#endif
