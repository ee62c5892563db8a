// The hosts of one call of `cluster up`, `upgrade` or `down`, and the steps that run on all of them at a time. A host
// that has failed is left out of later steps. The caller's thread owns the fleet between steps.
#ifndef TOOLS_CLUSTER_FLEET_H
#define TOOLS_CLUSTER_FLEET_H

#include <stdatomic.h>

#include "tools/cluster/file.h"
#include "tools/cluster/host_list.h"
#include "tools/cluster/remote.h"

struct fleet {
    struct call *call;
    struct host_list named, known, administrators;
    bool all_known;  // the call named no hosts
    struct cluster_file file;
    char text[CLUSTER_TEXT_MAX];  // the file's
    char folder[CHARTER_NAME_MAX + 16];
    struct cluster_paths paths;  // empty: no file is written
    struct remote_plan plan;
    struct remote *hosts;    // as in `named`
    bool changed;            // the administrator's home
    bool has_new_settings;   // so running peers restart
    bool drains;             // the hosts that stop begin no further parts
    atomic_uint running;     // parts on the hosts that stop
    json_t *ids;             // of the started peers, as keys
    json_t *other_releases;  // the members that remain on another release
    uint64_t end_ms;
    void (*step)(struct fleet *f, struct remote *host);
    atomic_size_t next;
};

// Runs the step for each host on several threads, and returns when all are done.
void fleet_on_all(struct fleet *f, void step(struct fleet *f, struct remote *host));
// Waits until the hosts' running peers see each other. A host that doesn't by the plan's timeout has failed.
void fleet_await_all(struct fleet *f);

#endif
