// The forms of init, invite and join for a public mesh.
#ifndef TOOLS_PUBLIC_MESH_H
#define TOOLS_PUBLIC_MESH_H

#include "node/node.h"
#include "tools/cli/verbs.h"

// `init --public`: prints the steward's card, or with --with founds the mesh.
CORE_MUST_USE enum core_err public_mesh_init(struct call *call, const struct node_init_options *options,
                                             struct node_failure *why);
int public_mesh_invite(struct call *call);
// Makes the home for `join LINK`, and tells the owner what becomes public.
CORE_MUST_USE enum core_err public_mesh_join(struct call *call, const struct node_join_options *options,
                                             struct node_created *created, struct node_failure *why);

#endif
