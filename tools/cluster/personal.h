// Personal peers (`up --cluster --personal`): a person's own member of a cluster, which starts work and lends nothing.
// The line `lend = none` in its mycel.conf overrides the cluster's settings at each start. Functions that return an
// exit status have printed the error if it isn't 0. One thread.
#ifndef TOOLS_CLUSTER_PERSONAL_H
#define TOOLS_CLUSTER_PERSONAL_H

#include "mesh/identity/charter.h"
#include "tools/cli/call.h"

// Writes USER-HOST, since people share hosts and have several machines. Returns `out`.
const char *personal_name(char out[CHARTER_NAME_MAX + 1]);
// Refuses a home whose peer isn't a personal one, such as that of a host.
int personal_check_home(const struct call *call);
// Adds the line to the mycel.conf of an enrolled home, unless it is there, and marks the home as personal.
int personal_store_setting(const struct call *call);

#endif
