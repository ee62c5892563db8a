// Internals of the lab's verbs. One thread.
#ifndef TOOLS_LAB_HOSTS_VERBS_H
#define TOOLS_LAB_HOSTS_VERBS_H

#include "tools/cli/call.h"
#include "tools/lab/hosts.h"

// The value of --tag, or a default for the home.
char *hosts_tag_of(const struct call *call, char out[HOSTS_TAG_SIZE]);
// --rate, --delay and --loss.
struct hosts_options hosts_limits_of(const struct call *call, unsigned count);
// Prints the error, if there is one; returns the exit status.
int hosts_failed(const struct call *call, enum core_err err, const char *why);

#endif
