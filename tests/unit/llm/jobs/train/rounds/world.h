// Several peers in virtual time, each with what lies on it: faults can be put at one exact place.
#ifndef TESTS_UNIT_LLM_JOBS_TRAIN_ROUNDS_WORLD_H
#define TESTS_UNIT_LLM_JOBS_TRAIN_ROUNDS_WORLD_H

#include "unit_test.h"
#include "runs/train/runs.h"
#include "bench/sim/world.h"

enum { PEERS_MAX = 5, ELEMENTS = 1280, BLOBS = 4096, LINK_MS = 1, REDUCE_MS = 40 };

struct blob {
    struct blob_key key;
    uint8_t *data;
    size_t size;
};

// One peer, and what lies on it.
struct node {
    struct core_key key;
    struct peer *peer;
    bool dead, full;
    uint32_t reducing;                 // sums it was asked for that are not done
    uint32_t training, most_training;  // units that it trains, and has trained at a time
    struct blob blobs[BLOBS];
    uint32_t blob_count;
};

struct world {
    struct sim_world sim;
    struct node nodes[PEERS_MAX];
    uint32_t count;
    uint64_t now_ms;
    uint64_t train_ms[PEERS_MAX], measure_ms[PEERS_MAX], fetch_ms[PEERS_MAX];
    struct outbox out;
    struct core_hash run;      // that is looked at
    struct slice description;  // its own
    uint64_t runs;
    uint32_t ways_told;  // commits that came and tell to how many members there is no direct way
};

extern struct world world;

// What the parameters after a round are here: the hash of the sums of the slots in `set`, each with weight 1, ..
struct core_hash params_of(uint64_t set);
// .. or with these.
struct core_hash weighted_params_of(const uint32_t weights[PEERS_MAX]);
// Whatever is due, and then a millisecond.
void step(void);
void kill_node(uint32_t index);
// As a machine that slept: it knows what it knew.
void wake_node(uint32_t index);
// What the next runs are beside that: of level 1 where they measure held-out loss, or go by time.
struct more {
    uint32_t val_every;
    uint64_t time_ms;
    uint32_t windows_most;           // who is faster gets more to train
    uint32_t weight;                 // of its maker's turns
    bool hurries;                    // who is slow gives the steps that it has
    uint32_t epoch_windows;          // one epoch of so many windows
    uint32_t level;                  // in place of 0 or 1
    uint64_t hidden;                 // peers that nobody reaches from outside, ..
    uint64_t apart;                  // .. and of them those to whom others of them have no link of their own
    enum core_err fails[PEERS_MAX];  // what comes of their training
    bool lost;                       // nobody has the text any more
};
extern struct more more;
// A part of the held-out loss as node `index` measures it.
double loss_of(uint32_t index);

// A run of the peers in `set`, told to the first of them. It is looked at from now on.
void begin_run(uint64_t set, uint32_t rounds, uint32_t deadline_ms);
void pass(uint64_t ms);
struct run_status status_of(uint32_t index);
// Performs what a step of node `index` wrote.
void perform(uint32_t index);
// That many peers, linked, and a run of them all that has just begun.
void open_world(uint32_t count, uint32_t deadline_ms);
void close_world(void);
// Until node `index` has decided round `round`, `limit_ms` at most; how long it took.
uint64_t run_to(uint32_t index, uint64_t round, uint64_t limit_ms);
// The manifest of a round, and whose contributions are in it.
void cut_of(uint32_t index, uint64_t round, struct manifest *m, uint64_t *slots);

// ---- hurry.c ----
void who_is_slow_gives_the_steps_that_it_has(void **state);
void an_epoch_is_read_whoever_is_slow_or_dies(void **state);
void a_round_that_is_longer_than_the_run_ends_with_it(void **state);
void time_counts_from_when_most_can_begin(void **state);
// ---- ways.c ----
void those_sum_whom_all_reach(void **state);
void the_first_round_goes_by_its_makers_links(void **state);
// ---- failures.c ----
void work_that_fails_everywhere_ends_the_run(void **state);
void work_that_somebody_can_do_goes_on(void **state);
void who_is_away_may_have_what_the_others_lack(void **state);
void a_lost_text_is_waited_for(void **state);
// ---- rest.c ----
void who_rests_gives_what_it_has_and_then_its_vote(void **state);
void who_rests_at_once_holds_up_nobody(void **state);
void its_owners_runs_go_on_while_a_peer_rests(void **state);

#endif
