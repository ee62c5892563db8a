// World of the simulator: peers, virtual time, links and messages. All randomness comes from one stream.
#ifndef BENCH_SIM_PEERS_WORLD_H
#define BENCH_SIM_PEERS_WORLD_H

#include "runs/peer.h"
#include "bench/sim/world.h"
#include "bench/sim/peers/disk.h"
#include "bench/sim/peers/sim.h"

enum { WORLD_NODES = 64, WORLD_WAITING = 64, WORLD_HEARD = 64, WORLD_DESCRIPTION = 16 * 1024, WORLD_RUNS = 2 };
#define WORLD_FOR_EVER UINT32_MAX  // of down_ms

// Events besides those of bench/sim/world.h.
enum world_event_kind {
    WORLD_BOOT = SIM_OWN,
    WORLD_LOOK,      // a peer with few links dials
    WORLD_FAULT,     // the next fault
    WORLD_HEAL,      // a partition ends
    WORLD_SPACE,     // a disk has free space again
    WORLD_WAKE,      // a peer stops resting
    WORLD_START,     // the run starts
    WORLD_COMMAND,   // a pause, resume or leave command
    WORLD_MISCHIEF,  // a hostile peer acts
    WORLD_WORK,
    WORLD_NIGHT,  // a peer's machine goes to sleep for the night
    WORLD_STOP,   // .. or is stopped permanently
};

struct world;
struct watch;
struct traitor;

struct node {
    struct world *world;
    struct sim_peer *sim;  // its state and its links
    uint32_t index;
    struct core_key key;
    struct core_hash host;
    struct peer *peer;
    uint32_t slowness;  // its training takes that many times as long
    uint32_t crash_in;  // effects until it crashes; 0: never
    uint32_t down_ms;   // downtime after that crash
    uint64_t woken_ms;
    uint64_t going_ms;        // since when it has wanted to go to sleep; 0: it doesn't
    bool copied;              // its disk is an older copy, and it hasn't received all missing data yet
    uint64_t ahead_ms;        // how far its clock is ahead of the world's
    bool hostile;             // its messages aren't checked: a hostile outsider or member
    struct traitor *traitor;  // NULL: an honest member
    enum sim_cheat cheat;
    bool ephemeral;
    bool comes_later;     // it is no first member, and boots when its kind says so
    bool untold;          // it has lost data, and is still asking the others for it
    bool stale, empty;    // it restarts with an older or empty disk, if the others can return the lost data
    bool persist_broken;  // a persist effect of this outbox failed
    bool rests;           // it only votes
    uint64_t works_us;    // since when it has been working again (nights.c)
    uint64_t sends_until_us, receives_until_us;  // its line is busy until then (lines.h)
    struct disk disk;
};

// State of one run. That of the selected run is in struct world itself.
struct world_run {
    struct core_hash run;
    void *kept;
    struct watch *watch;
    bool running;
};

struct world {
    struct sim_options options;
    struct sim_report *report;
    struct sim_world sim;
    struct node nodes[WORLD_NODES];
    bool blocked[WORLD_NODES][WORLD_NODES];  // messages from, to
    bool apart[WORLD_NODES][WORLD_NODES];    // they can never connect to each other
    struct outbox out;
    struct hash_state trace;
    struct watch *watch;

    // The run, from its kind's open (bench/sim/peers/kind.h), and its first members in the order of their slots.
    struct core_id members[LEDGER_MEMBERS_MAX];
    uint32_t member_count;
    uint8_t description[WORLD_DESCRIPTION];
    size_t description_size;
    struct core_hash run;
    enum ledger_fault_model model;
    void *kept;    // the kind's
    bool running;  // the run was started
    // All runs: more than one with options.beside. The first one is selected, except temporarily (world_look).
    struct world_run runs[WORLD_RUNS];
    uint32_t run_count, looked_at;
    uint8_t descriptions[WORLD_RUNS][WORLD_DESCRIPTION];
    size_t description_sizes[WORLD_RUNS];
    bool calm;  // faults are over
    uint64_t calm_us;
    bool cancelled;              // the run was cancelled by a command
    uint32_t removed;            // the node that removed the finished run, or UINT32_MAX
    struct tombstone tombstone;  // of that run
    uint64_t removed_us;
    uint64_t night_height, night_idle_ms;      // nights.c
    uint64_t night_round, night_us;            // the newest round, and when it closed (nights.c)
    uint32_t joiner, leaver, victim, hostile;  // node, or UINT32_MAX
    uint32_t last;                             // the node that stays when all others are stopped, or UINT32_MAX
    uint32_t liars;                            // number of hostile members
    bool forked;                      // too many liars split the run: every honest peer must detect it and stop
    struct wire *heard[WORLD_HEARD];  // some messages of all peers, for the hostile one
    uint32_t heard_count;
};

// ---- world.c: time, runs, what links do to peers ----
extern const struct sim_rules world_rules;
uint64_t world_ms(const struct world *w);
uint64_t node_ms(const struct node *n);  // time on its own clock
void world_fail(struct world *w, const char *format, ...) __attribute__((format(printf, 2, 3)));
// Selects another run, and returns the index of the previous one, to go back to it. Does nothing for an unknown id.
uint32_t world_look(struct world *w, const struct core_hash *run);
uint32_t world_look_at(struct world *w, uint32_t index);
const struct core_hash *message_run(const struct message *m);  // NULL: not about a run

// ---- reach.c: who can make a link to whom ----
void reach_begin(struct world *w);  // call it after the hostile, leaving and dying members are chosen
// Whether members know that all can connect to the node, and ask it to compute sums.
bool reach_is_told(const struct world *w, uint32_t node);
// Whether the peers are connected now, directly or through a relay.
bool reach_has_way(const struct world *w, uint32_t from, uint32_t to);
// The node is down: closes the links that it relayed.
void reach_gone(struct world *w, uint32_t node);

// ---- node.c: one peer's life ----
void node_boot(struct node *n);
void node_crash(struct node *n);
void node_finish(struct node *n);  // performs the effects of the peer's last step
void node_message(struct node *n, uint32_t from, const struct message *m);
void node_tick(struct node *n);
void node_space(struct node *n);
// The peer starts to rest: it only votes in others' runs, and finishes current work for up to `gives_ms`. Or it works
// again.
void node_rests(struct node *n, bool rests, uint64_t gives_ms);
const struct job *node_job(const struct node *n);  // its job for the run; NULL: it is down, or doesn't know the run

// ---- nights.c: peers that go and come back ----
bool nights_alone(const struct world *w);  // without other faults
void nights_begin(struct world *w);
void nights_event(struct world *w, const struct sim_event *e);
void nights_watch(struct world *w);                         // after each event
struct job_availability nights_here(const struct node *n);  // its announcement about itself

// ---- stops.c: all but one are stopped at once ----
void stops_begin(struct world *w);
void stops_event(struct node *n);
void stops_watch(struct world *w);           // after each event
void stops_kill_ephemeral(struct world *w);  // the same

// ---- train_cheats.c ----
void cheats_begin(struct world *w);  // chooses the cheats' behaviour, before the nodes boot

// ---- faults.c ----
void faults_begin(struct world *w);
void faults_next(struct world *w);
void faults_heal(struct world *w);
void faults_end(struct world *w);
void faults_command(struct world *w, uint32_t which);
void faults_at_crash(struct node *n);
void faults_at_boot(struct node *n);

// ---- traitor.c: members of the run that lie ----
void traitor_begin(struct world *w, uint32_t node);
void traitor_end(struct world *w);
bool traitor_tells(const struct node *n, enum traitor_lie lie);  // whether it uses this attack now
void traitor_send(struct node *n, uint32_t to, const struct message *m);
void traitor_act(struct node *n);

// ---- hostile.c: a member outside the run ----
void hostile_begin(struct world *w);
void hostile_hears(struct world *w, struct wire *wire);
void hostile_act(struct world *w);
// Changes some numbers and bytes of a message; `body` has HOSTILE_BODY bytes for them.
enum { HOSTILE_BODY = 16384 };
void hostile_change(struct world *w, struct message *m, uint8_t *body);
void hostile_end(struct world *w);

#endif
