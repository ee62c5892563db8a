// Readiness of a cluster for work: each host's GPUs and what it still lacks, and the commands that follow `cluster up`.
// A host's readiness belongs to the thread that has that host; the main thread prints.
#ifndef TOOLS_CLUSTER_READINESS_H
#define TOOLS_CLUSTER_READINESS_H

#include "tools/cli/call.h"
#include "tools/cluster/remote.h"

// Asks the host's running peers, and fills its `gpus` and `lacks`.
void readiness_examine(struct remote *host);
// Prints the table of hosts on stderr, since scripts expect one line for each host on stdout.
void readiness_print_table(const struct call *call, const struct remote *hosts, size_t count);
// `host` is one that works. `file_path` is that of the written cluster file, or "".
void readiness_print_next(const struct call *call, const struct remote *host, const char *file_path);

#endif
