// Closed lab: the peers of `mycel.local`, and those of the tour of ./quickstart on a system that allows no
// sandbox. They run each other's programs unconfined (node/sandbox/unconfined.h). That is safe because the secret key
// of every member lies in a home of this user: whoever can sign with one can run programs as this user already.
//
// 1. The members are the keys of LAB/1, LAB/2 .. at the peer's start, and the peer is one of them.
// 2. The peer listens on loopback only, and announces itself nowhere.
// 3. It opens no invitation, admits nobody, and has links to these members only.
// 4. It runs programs of these members only, whoever passes their task on.
// 5. Nothing of this is stored: the next start is an ordinary one. No flag, setting or message closes a lab; only
//    `lab unconfine` does, in a child of its own process (tools/lab/lab_verbs.c).
//
// Main thread.
#ifndef NODE_CLOSED_LAB_H
#define NODE_CLOSED_LAB_H

#include <stddef.h>

#include "node/node.h"

struct self;

// Makes the peer that this process is going to run a member of the closed lab with its homes in `folder`.
void closed_lab_enter(const char *folder);
bool closed_lab_entered(void);
// Applies 1 and 2, and switches the sandbox off. Does nothing in an ordinary peer. REFUSED: they don't hold.
CORE_MUST_USE enum core_err closed_lab_open(const struct self *self, struct node_options *options,
                                            struct node_failure *why);
// Is the id outside this closed lab? Always false in an ordinary peer.
bool closed_lab_excludes(const struct core_id *id);

// Can this user's programs be sandboxed? Tries one in the lab's folder. `why` gets the reason against it.
bool closed_lab_has_sandbox(const char *folder, char *why, size_t size);

#endif
