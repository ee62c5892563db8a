// Batch job around `cluster run`: this task's rank and the job's size, name and folders, from flags, mpirun or Slurm.
#ifndef TOOLS_CLUSTER_BATCH_H
#define TOOLS_CLUSTER_BATCH_H

#include "tools/cli/call.h"

enum { BATCH_NAME_MAX = 24, BATCH_RANKS_MAX = 16384 };

struct batch {
    uint32_t rank, size, local_rank;
    uint32_t local_size;            // ranks on this node; 0: the launcher doesn't say
    uint32_t wanted;                // peers that rank 0 waits for, itself included
    char name[BATCH_NAME_MAX + 1];  // the same on all ranks: Slurm's JOB.STEP
    const char *folder;             // the submit folder, which all ranks share
    const char *local;              // a folder on this node's own disk
};

// Prints an error, and returns its exit status.
int batch_read(const struct call *call, struct batch *out);

#endif
