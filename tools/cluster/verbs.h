// Command functions of `mycel cluster`, one for each row of tools/cli/commands_cluster.h. They return the exit status.
#ifndef TOOLS_CLUSTER_VERBS_H
#define TOOLS_CLUSTER_VERBS_H

#include "tools/cli/call.h"

int command_cluster_ls(struct call *call);
int command_cluster_new(struct call *call);
int command_cluster_rotate(struct call *call);
int command_cluster_admin(struct call *call);
int command_cluster_up(struct call *call);
int command_cluster_upgrade(struct call *call);
int command_cluster_down(struct call *call);
int command_cluster_run(struct call *call);

#endif
