// A lease's timer: it ends programs in time even if their peer is stopped or hangs, so that another machine may run
// them again. The timer is the kernel's. Each sandbox under it has a watchdog (runner/watchdog.c), a process between
// the peer and bubblewrap, or between the peer and an unconfined program. Any thread.
//
//   the timer    expired --lease_timer_set--> running --its time comes--> expired
//   a watchdog   watching --the timer expires, or the program or the peer ends--> killing --nothing is left--> ended
//
//   time   the lease ends    the peer kills its programs, if it can act (runs/task/leases.c)
//          + LEASE_GRACE_MS  the timer expires, and the watchdogs kill them
//          + 10 s            the voters may give the parts to another worker
//
// Invariants
//   1. Neither the expiry nor the killing needs a thread of the peer. No sandbox starts under an expired timer.
//   2. The timer follows the lease, and no heartbeat: a peer that is merely slow loses nothing while its lease lasts.
//   3. The timer counts a machine's sleep. A program then runs on only from the waking until its watchdog is scheduled.
//   4. A program in a sandbox reaches neither timer nor watchdog, and ends if its watchdog is killed.
#ifndef NODE_SANDBOX_LEASE_H
#define NODE_SANDBOX_LEASE_H

#include <stdint.h>

enum { LEASE_GRACE_MS = 3000 };  // a peer passes a renewal on within a second

int lease_timer_open(void);                          // the caller closes it; -1 and errno
void lease_timer_set(int timer, uint64_t until_ms);  // the lease's end, by CLOCK_BOOTTIME
// The watchdog's program as a file in memory, for fexecve. The caller closes it; -1 and errno.
int lease_watchdog_open(void);

#endif
