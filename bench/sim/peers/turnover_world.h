// Internals of the simulation of ephemeral members (turnover.h): turnover.c has the schedule and the checks,
// turnover_peer.c a peer and its jobs, turnover_store.c its store.
#ifndef BENCH_SIM_PEERS_TURNOVER_WORLD_H
#define BENCH_SIM_PEERS_TURNOVER_WORLD_H

#include "gossip/key_map.h"
#include "runs/peer.h"
#include "bench/sim/peers/turnover.h"
#include "bench/sim/world.h"
#include "mesh/store/keep/keep.h"

enum { TURNOVER_LASTING = 5, TURNOVER_JOBS_MAX = 32, TURNOVER_PARTS = 3, TURNOVER_OBJECT_BYTES = 1 << 20 };

enum turnover_event { TURNOVER_ARRIVE = SIM_OWN, TURNOVER_END, TURNOVER_SECOND, TURNOVER_WORK, TURNOVER_COPIED };

struct turnover_peer {
    struct turnover *world;
    uint32_t index;
    struct core_key key;
    struct peer *peer;  // NULL: it isn't running
    struct keep *keep;
    uint64_t began_ms, leaving_ms, gone_ms;  // 0: not yet
    bool stored, safe;                       // it has put its object; a lasting member had it when this peer went
    struct core_hash task;                   // the task that it made; zero: none
    bool counted;                            // a lasting member has seen all parts of that count
};

struct turnover {
    const struct turnover_options *options;
    struct turnover_report *report;
    struct sim_world sim;
    struct turnover_peer *peers;
    uint32_t first, arrived;  // ephemeral peers from `first` to `arrived` may be running
    struct outbox out;
    struct record_pool *pool;
    struct key_map decided;  // by run and height: the first bytes of the value's hash
    struct core_hash council;
};

// The data of TURNOVER_WORK and TURNOVER_COPIED.
struct turnover_work {
    struct core_hash root;  // of the task, or the object
    uint32_t kind, part;
};

static inline uint64_t turnover_ms(const struct turnover *w)
{
    return w->sim.now_us / 1000;
}

// ---- turnover.c ----
__attribute__((format(printf, 2, 3))) void turnover_fail(struct turnover *w, const char *format, ...);

// ---- turnover_peer.c ----
extern const struct sim_rules turnover_rules;
void turnover_boot(struct turnover_peer *n);
void turnover_stop(struct turnover_peer *n);
void turnover_perform(struct turnover_peer *n);  // the effects in the world's outbox
void turnover_work_done(struct turnover_peer *n, const struct turnover_work *work);
void turnover_task_make(struct turnover_peer *n);
void turnover_propose(struct turnover_peer *n);
void turnover_jobs_second(struct turnover_peer *n);  // takes its tasks' results, and forgets spare jobs

// ---- turnover_store.c ----
struct core_hash turnover_object(const struct turnover_peer *owner);
void turnover_store_open(struct turnover_peer *n);
void turnover_store_put(struct turnover_peer *n);
void turnover_store_second(struct turnover_peer *n, uint64_t now_ms);  // as node/store/keeper.c
void turnover_store_copied(struct turnover_peer *n, const struct core_hash *root);

#endif
