// Resource limits of a lab's peers: they read HOME/lab/mycel.conf instead of /etc/mycel/mycel.conf, and
// HOME/lab/K/mycel.conf is peer K's own file. So `lab restart`, `lab run -- mycel up` and a later `lab up` use the
// settings of the first `lab up`. One thread.
#ifndef TOOLS_LAB_LAB_CONF_H
#define TOOLS_LAB_LAB_CONF_H

#include "tools/cli/call.h"

// Stores the call's --cpus, --memory, --gpus and --share for all peers, and --http PORT as PORT + K - 1 for peer K of
// `count`. Returns an exit status, after printing an error.
int lab_conf_keep(const struct call *call, unsigned count);
// Sets the environment for peers of the lab in `home` that this process starts: they read the lab's file instead of the
// machine's, and ignore all MYCEL_KEY variables except MYCEL_REST, which is the same for all peers on this machine.
void lab_conf_enter(const char *home);
// Whether the lab's file sets a peer's number of CPUs.
bool lab_conf_has_cpus(const char *home);

#endif
