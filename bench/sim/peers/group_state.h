// State of a simulated group: its programs and what the checks remember. For group.c and group_progress.c only.
#ifndef BENCH_SIM_PEERS_GROUP_STATE_H
#define BENCH_SIM_PEERS_GROUP_STATE_H

#include "runs/group/group_job.h"
#include "bench/sim/peers/kind.h"

enum {
    ROUNDS = 1024,  // recent rounds whose members' nodes are known
    RESULTS = 4096,
};

struct programs {
    uint32_t count;
    struct group_program list[GROUP_PROGRAMS_MAX];
    bool called;      // their call is open
    uint64_t serial;  // of that call
    bool closed, waits;
    uint64_t dropped;  // data of rounds before this one is gone, and work on it needn't be done
    uint64_t alone;    // the last round whose vectors the node added up itself
    uint64_t came_us;  // since when they have waited for their ranks; 0: they have them
    uint64_t called_us;
    struct core_id mask_key;
};

// What the first program got; others must get the same.
struct given {
    uint64_t operation, set;
    enum group_error error;
    struct core_hash result;
};

struct group_kept {  // world.kept
    struct programs programs[WORLD_NODES];
    struct round {
        uint64_t round;
        uint8_t node[REDUCE_SLOTS];
    } rounds[ROUNDS];  // a ring
    uint32_t round_count;
    struct given given[RESULTS];
    uint64_t count;  // operations with a result
    enum run_state state;
    uint32_t members;      // nodes with programs
    uint32_t ranks, size;  // of the description; programs of the last epoch
    uint64_t together;     // nodes whose vectors were put together in private sums; 0: none yet
    // ---- group_progress.c ----
    uint64_t quiet_us;  // since when the group has been over its faults; 0: it isn't
    uint32_t changes;   // programs that are still to join, and one that is slow
    uint64_t change;    // the next of these comes with so many results
    uint64_t slow_us;   // when the slow program calls
};

static inline struct group_kept *kept_of(const struct world *w)
{
    return w->kept;
}

// ---- group_progress.c: these do nothing without sim_options.late ----
// Chooses the first members, and returns the group's timeout in ms.
uint32_t group_progress_open(struct world *w, struct rng *rng);
bool group_progress_is_over(const struct world *w);
// An operation has its first result. Returns the node whose programs join now; NULL: none do.
struct node *group_progress_result(struct world *w);
uint64_t group_progress_pause_us(struct node *n);  // before its next call, beside the usual time
void group_progress_ranked(struct node *n);        // its programs have ranks
void group_progress_answered(struct node *n);

#endif
