// Description of a group: programs on several peers that sum vectors and exchange bytes (group_job.h). The group's id
// is the hash of this description (runs/description.h). Pure; any thread.
//
//   1 name   2 u64 ranks   3 u64 least programs   4 u64 timeout in ms   5 ids of the first deciders
//   6 ids of the hosts of a closed group
//
// Fields whose number is 0 are left out.
#ifndef RUNS_GROUP_GROUP_H
#define RUNS_GROUP_GROUP_H

#include "runs/description.h"

enum {
    GROUP_KIND = 6,        // kind number in runs/description.h
    GROUP_NAME_MAX = 128,  // bytes of UTF-8
    GROUP_DECIDERS_MAX = 7,
    GROUP_PROGRAMS_MAX = 16,  // programs of one peer
    GROUP_RANKS_MAX = 1024,
    GROUP_TIMEOUT_MAX = 24 * 3600 * 1000,
};

struct group_spec {
    struct core_id creator;
    uint64_t created_ms;
    struct slice name;    // a view into the description's bytes
    uint32_t ranks;       // exactly so many programs: the group is over once one is lost; 0: programs come and go
    uint32_t least;       // operations wait until so many programs are there
    uint32_t timeout_ms;  // for a slow program; 0: no limit
    struct slice hosts;   // a view as well: only these members enter, decide or get data; empty: the group is open
    uint32_t decider_count;
    struct core_id deciders[GROUP_DECIDERS_MAX];
};

void group_spec_encode(struct writer *w, const struct group_spec *spec, const struct core_key *creator,
                       struct core_hash *run);
// For untrusted bytes. Errors as description_read, and MALFORMED, UNKNOWN_VERSION.
CORE_MUST_USE enum core_err group_spec_decode(struct slice bytes, struct group_spec *spec, struct core_hash *run);

bool group_spec_admits(const struct group_spec *spec, const struct core_id *member);

// True if an operation that `called` programs have called waits for the others without limit: the group has no timeout,
// or going on would leave it with fewer than `least` programs.
bool group_spec_waits(const struct group_spec *spec, uint32_t called);

// Of two groups with one name, made at once by peers that didn't know of each other, the older one keeps the name.
// True: `a` does. The driver of a peer that knows both tells the other one GROUP_TOLD_YIELDS.
bool group_spec_older(const struct group_spec *a, const struct core_hash *run_a, const struct group_spec *b,
                      const struct core_hash *run_b);

#endif
