// Internals of the simulation of a long life (life.h): life.c has the schedule and the checks, life_peer.c a peer's
// disk and effects, life_jobs.c the users who make and end jobs.
#ifndef BENCH_SIM_PEERS_LIFE_WORLD_H
#define BENCH_SIM_PEERS_LIFE_WORLD_H

#include "gossip/key_map.h"
#include "runs/peer.h"
#include "bench/sim/peers/disk.h"
#include "bench/sim/peers/life.h"
#include "bench/sim/world.h"

// Limits are small, so that a short life reaches them.
enum { LIFE_PEERS = 4, LIFE_JOBS_MAX = 16, LIFE_RUNS_MAX = 8 };

enum life_event { LIFE_BOOT = SIM_OWN, LIFE_SECOND, LIFE_WORK, LIFE_MAKE, LIFE_CRASH };

// A run's folder.
struct life_folder {
    struct core_hash run;
    struct disk journal;
    bool rests;
    struct peer_resting resting;
    struct life_folder *next;
};

struct life_peer {
    struct life *world;
    uint32_t index;
    struct core_key key;
    struct peer *peer;  // NULL: it is down
    uint64_t unix_ms;   // its clock at the world's time 0
    uint64_t booted_ms;
    struct life_folder *folders;
    struct slice tombstones;  // on disk; malloc'd
    struct key_map forgot;    // the checker's: all that it has ever forgotten
};

struct life {
    const struct life_options *options;
    struct life_report *report;
    struct sim_world sim;
    struct life_peer peers[LIFE_PEERS];
    struct outbox out;
    struct key_map flood;  // jobs of the flood
    struct core_hash council;
    uint64_t made;
};

// An answer that a driver gives a job later: the data of LIFE_WORK.
struct life_work {
    struct core_hash run;
    uint32_t kind, part;  // EFFECT_WORK's kind; 0: a program leaves its group
};

static inline uint64_t life_ms(const struct life *w)
{
    return w->sim.now_us / 1000;
}

// ---- life.c ----
__attribute__((format(printf, 2, 3))) void life_fail(struct life *w, const char *format, ...);
bool life_has(const struct key_map *set, const struct core_hash *run);
void life_put(struct key_map *set, const struct core_hash *run);

// ---- life_peer.c ----
extern const struct sim_rules life_rules;
void life_boot(struct life_peer *n);
void life_crash(struct life_peer *n);
void life_close(struct life_peer *n);
void life_perform(struct life_peer *n);  // the effects in the world's outbox
void life_forget(struct life_peer *n, const struct tombstone *t);
void life_sweep(struct life_peer *n);  // a driver's work of each second: rests runs, and forgets spare jobs
struct life_state life_state_of(const struct life_peer *n);

// ---- life_jobs.c ----
extern const struct job_kind *const life_kinds[4];
void life_make(struct life_peer *n);  // a job, unless the peer has many unfinished ones
void life_flood(struct life_peer *n);
void life_propose(struct life_peer *n);
void life_work_asked(struct life_peer *n, uint32_t kind, struct slice payload);
void life_work_done(struct life_peer *n, const struct life_work *work);
void life_use(struct life_peer *n);  // its user, once a second: takes results, cancels and removes runs
uint32_t life_unfinished(const struct life_peer *n, const struct core_id *maker);  // honest jobs; NULL: of all makers
uint32_t life_proposals_closed(const struct life_peer *n);

#endif
