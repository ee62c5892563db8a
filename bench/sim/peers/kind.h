// Simulator interface of a kind of job: makes its description, simulates its work, checks its invariants, and generates
// a hostile member's false messages. One struct for each kind; sim_options selects it.
#ifndef BENCH_SIM_PEERS_KIND_H
#define BENCH_SIM_PEERS_KIND_H

#include "bench/sim/peers/world.h"

enum { SIM_PLAIN_MEMBER = 1 };  // not a founder: may only control jobs of its own, if the kind has that rule

struct sim_kind {
    const struct job_kind *job;
    bool trusts;  // its runs aren't made for members that lie, nor by the rules of 0.1: sim_vary draws none
    bool sited;   // with every other seed, its peers' hosts lie at two sites

    // Makes a run for w->members: fills in w->description, w->run and w->model, and stores the checkers' state in
    // w->kept.
    void (*open)(struct world *w);
    void (*close)(struct world *w);
    // A peer is the first to decide `value` at that height: checks it against the observed messages.
    void (*decided)(struct world *w, uint64_t height, struct slice value);
    uint64_t (*round)(const struct world *w);  // last decided round, of options.rounds
    enum run_state (*state)(const struct world *w);

    // ---- one peer's life ----
    void (*booted)(struct node *n);    // before its journal is read
    void (*restored)(struct node *n);  // after
    void (*event)(struct node *n, const struct event *event);
    const char *(*stage)(const struct node *n);  // for people

    // ---- work ----
    void (*work)(struct node *n, uint32_t kind, struct slice work);
    void (*work_due)(struct node *n, uint32_t kind, const void *work);
    void (*keep)(struct node *n, const struct keep_request *request);  // may be NULL

    // ---- checkers ----
    void (*sent)(struct node *n, const struct message *m);  // before a message leaves
    void (*stored)(struct node *n, const struct blob_key *key);
    bool first_stays;                     // of two blobs with one key, as on real peers
    bool (*spoke)(const struct node *n);  // it has sent a statement that it couldn't repeat with an empty disk
    // Whether a peer in `who` can return the statement in `record` (RUN_PERSIST_COMMIT) to it, or no peer has received
    // it.
    bool (*told)(const struct node *n, struct slice record, uint64_t who);
    void (*end)(struct world *w);

    // ---- false messages; size 0 if there is none ----
    size_t (*other_value)(struct world *w, struct slice value, uint8_t *out, size_t room);
    bool (*own_statement)(const struct node *n, struct slice statement);
    size_t (*other_statement)(struct node *n, struct slice statement, uint8_t *out, bool final);
};

extern const struct sim_kind sim_train;

#endif
