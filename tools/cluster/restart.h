// Restarts of a cluster's running peers, and the wait for their work. A new program is on all hosts before any restart.
//
// A program with the running peers' protocol (MESSAGE_VERSION) restarts them host by host, so that runs keep their
// quorum. It stops at the first host that doesn't come back.
//
// A program with another protocol can't link to those peers, so each restarted host would be alone. Instead:
//   1. `upgrade` restarts nothing if a host is unreachable or lacks the program, unless the hosts are split already.
//   2. All hosts are drained. Until here, Ctrl-C leaves them as they were.
//   3. All peers stop, and then all start. Ctrl-C is ignored from here on, and a failed host doesn't stop the others.
//   4. An upgraded peer lists the members that remain on another release: hosts, and people's own peers.
#ifndef TOOLS_CLUSTER_RESTART_H
#define TOOLS_CLUSTER_RESTART_H

#include "tools/cluster/fleet.h"

// Before all hosts' peers stop or restart: says what that ends, or with --drain waits for it.
void restart_finish_all_parts(struct fleet *f);
// Restarts the peers of the hosts that remote_prepare has given a new program.
void restart_with_new_program(struct fleet *f);
// Returns a list of {id, name, version}, which the caller releases. It is empty if no host runs this protocol.
json_t *restart_list_other_releases(struct fleet *f);
// Names the members in `other_releases`, with the remedies.
void restart_print_other_releases(const struct fleet *f);

#endif
