// Access of root to the machine's own peer (client/home_path.h), whose home belongs to another user, and the
// batch job on this machine. One thread.
#ifndef NODE_MACHINE_H
#define NODE_MACHINE_H

#include <stdbool.h>
#include <stdint.h>

#include "client/home_path.h"
#include "core/error.h"

// Lets root act as the owner of the machine's `home`, so that new files belong to the peer: until machine_as_root, or
// for good. For other users and homes nothing happens. CORE_ERR_REFUSED.
CORE_MUST_USE enum core_err machine_as_owner(const char *home, bool for_good);
CORE_MUST_USE enum core_err machine_as_root(void);

// The number of a batch job's tasks on this machine (sched/allocation.h); 0: unknown.
uint32_t machine_job_tasks(void);

#endif
