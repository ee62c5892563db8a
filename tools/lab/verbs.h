// Command functions of `mycel lab`, one for each of its rows in the command table. They return the exit status.
#ifndef TOOLS_LAB_VERBS_H
#define TOOLS_LAB_VERBS_H

#include "tools/cli/call.h"

// Runs the function of the call's sub-verb; tools/main passes it to tools_main.
int lab_run_verb(struct call *call);

int command_lab_up(struct call *call);
int command_lab_down(struct call *call);
int command_lab_status(struct call *call);
int command_lab_run(struct call *call);
int command_lab_restart(struct call *call);
int command_lab_unconfine(struct call *call);
int command_lab_public(struct call *call);
int command_lab_kill(struct call *call);
int command_lab_stop(struct call *call);
int command_lab_cont(struct call *call);
int command_lab_split(struct call *call);
int command_lab_heal(struct call *call);
int command_hosts_up(struct call *call);
int command_hosts_down(struct call *call);
int command_hosts_list(struct call *call);
int command_hosts_cut(struct call *call);
int command_hosts_heal(struct call *call);
int command_hosts_delay(struct call *call);
int command_hosts_rate(struct call *call);
int command_hosts_loss(struct call *call);
int command_hosts_exec(struct call *call);

#endif
