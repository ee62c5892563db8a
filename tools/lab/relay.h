// Latency simulation for the hosts of a tag (tools/lab/hosts.h), by a relay process, for kernels without netem. It has
// one TUN device, `delay0`, in the router's namespace. Routing sends every packet between hosts through it. Each packet
// waits for the latency between its two hosts in the tag's current state. Segments stay as large as TCP made them
// (offloads stay on).
#ifndef TOOLS_LAB_RELAY_H
#define TOOLS_LAB_RELAY_H

#include "tools/lab/hosts_state.h"

#define RELAY_DEVICE "delay0"

// Starts the relay in the background and returns once its device exists. It ends when the router's namespace is
// removed. The caller must have the tag's `state` open; the relay doesn't inherit its lock.
CORE_MUST_USE enum core_err relay_start(const char *tag, struct hosts_state *state, char why[HOSTS_WHY_SIZE]);
// Whether the tag's relay runs.
bool relay_runs(const char *tag);

#endif
