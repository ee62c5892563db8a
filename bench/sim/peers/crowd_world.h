// Internals of the simulation of a public run, for crowd*.c only. It has links of its own on the timeline, since those
// of bench/sim/world.h suit peers with few links, and a steward has thousands.
#ifndef BENCH_SIM_PEERS_CROWD_WORLD_H
#define BENCH_SIM_PEERS_CROWD_WORLD_H

#include "bench/sim/peers/crowd.h"
#include "bench/sim/peers/disk.h"
#include "bench/sim/timeline.h"
#include "bench/sim/wire.h"
#include "runs/train/public/guest.h"
#include "runs/train/public/public_round.h"
#include "runs/train/public/steward.h"

enum {
    CROWD_COPIES = 14,  // of a unit, where a scenario fixes them
    CROWD_STEWARDS = 7,
    CROWD_SEATS = CROWD_STEWARDS + 1,  // the first peers; the last of them waits to replace a steward
    CROWD_PARAMETERS = 135000000,
    CROWD_DEADLINE_MS = 660000,
    CROWD_ROUND_MS = 840000,  // roughly
    CROWD_GUEST_KEEPS = 3,    // models, and as many updates
    CROWD_MOTIONS_MAX = 8,
};
#define CROWD_NOBODY UINT32_MAX

enum crowd_event_kind {
    CROWD_MESSAGE,
    CROWD_CAST,
    CROWD_TICK,
    CROWD_DIAL,
    CROWD_TASK,
    CROWD_CALL,  // of `call`, whatever became of the peer
};

struct crowd;
struct crowd_peer;
typedef void crowd_action(struct crowd *c, struct crowd_peer *p);

struct crowd_event {
    enum crowd_event_kind kind;
    uint32_t peer, other;
    uint32_t number;  // MESSAGE: the link's connection; CAST: the topic; TASK: the task's number
    union {
        struct wire *wire;  // MESSAGE, and CAST with its payload as the bulk
        crowd_action *call;
    };
};

struct crowd_link {
    uint32_t connection;  // 0: it is down
    uint64_t last_ms[2];  // arrival of the last message in each direction, for order
};

enum crowd_role { CROWD_STEWARD, CROWD_GUEST, CROWD_CHEAT };

// What a key has sealed in one round, as the simulator saw it.
struct crowd_copy {
    uint8_t unit;
    bool is_right, is_wrong;         // a cheat may seal both
    bool has_sent_seal, is_counted;  // an honest guest
    // The rest is about a counted, honest guest. Sets of honest stewards that got its seal in time, its opening at any
    // time, and its opening in time for the next decision on openings.
    uint8_t sealed_at, heard_at, due_at;
    bool is_sealed, is_opened;  // at so many of them that each quorum has one
};

struct crowd_task;

struct crowd_peer {
    uint32_t index;
    enum crowd_role role;
    struct core_key key;
    uint32_t block;
    bool is_up, has_left;
    uint64_t tick_ms;                      // of its next tick; 0: none
    struct crowd_link links[CROWD_SEATS];  // to stewards with a lower index
    struct crowd_task *tasks;              // work in progress
    uint64_t line_ms, stewards_line_ms;    // until when it sends objects to guests, and to stewards
    bool has_inputs, was_excluded;
    uint64_t sent_bytes;        // in this round
    struct crowd_copy *copies;  // malloc'd; by round, from `first_round` on
    uint64_t first_round, copy_count;
    // ---- a steward ----
    struct crowd *crowd;  // for its callbacks
    struct job *job;
    struct job_options options;
    struct disk *disk;
    bool is_liar;
    struct core_hash true_list, false_list;  // a liar has forged the latter from the former
    uint64_t down_ms;                        // since when
    // ---- an honest guest ----
    struct guest *guest;
    struct slice stored;                                                     // malloc'd
    struct core_hash models[CROWD_GUEST_KEEPS], updates[CROWD_GUEST_KEEPS];  // the latest first
    uint32_t train_ms;
    uint64_t dropped_round;
    uint64_t shard_from, shard_end;  // the positions of the shards that it has
    bool is_faulty, is_resting;
    bool has_trained, is_measured;  // its first download is over; it has been up since the round began
    uint64_t round_bytes;
    // ---- a cheat ----
    uint64_t withheld_round;  // 1 more than the round whose update it doesn't deliver
    uint64_t late_round;      // in which it opens `late`; 0: none
    struct public_opening opening, late;
    uint32_t trick;
    uint32_t pair;  // of vouched conspirators, from 1; 0: none
};

enum crowd_object_kind { CROWD_BYTES, CROWD_UPDATE, CROWD_STEP, CROWD_MODEL };

// An object in stewards' stores. Only lists and states have bytes.
struct crowd_object {
    struct core_hash root;
    enum crowd_object_kind kind;
    uint64_t round;  // the last one that needs it
    bool is_kept;    // for good
    uint8_t holders;
    uint8_t refused;     // the set of stewards to which liars don't deliver it
    struct slice bytes;  // malloc'd
};

// What the checker knows of a round.
struct crowd_round {
    uint64_t began_ms, sealed_ms;  // when its manifest and its seals were decided
    struct public_manifest manifest;
    struct core_hash honest_model;  // of a replay of the same units
    uint64_t first_wrong;           // the earliest round with a wrong unit in its model; PUBLIC_NO_ROUND: none
    uint64_t shown;                 // sets of units: counted, honest guests have sent an opening, ..
    uint64_t protected, refuted;    // .. in time, or within PUBLIC_LATE_ROUNDS
    uint64_t wrong;                 // summed with a wrong result
    uint64_t judged, paid_wrong;    // has a verdict; a wrong result has credit for it
    bool is_void;
    uint32_t punctual;  // honest, counted copies
    uint64_t credit[PUBLIC_UNITS_MAX], cheats_credit[PUBLIC_UNITS_MAX];
};

struct crowd_watch {
    uint64_t height;              // the last decided one
    uint64_t decided_ms;          // when
    struct core_hash *values;     // malloc'd; by height
    struct crowd_round **rounds;  // malloc'd, as each of them
    uint64_t round;               // the latest; there is none while `height` is 0
    struct public_state state;
    struct public_round reader;
    struct public_manifest next;  // as the reader has computed it
};

// An open-addressed table of indexes by the first bytes of a hash or a key.
struct crowd_table {
    uint32_t *places;  // index + 1
    uint32_t mask;
};

struct crowd {
    struct crowd_options options;
    struct crowd_report *report;
    struct timeline timeline;
    struct rng rng;
    uint64_t now_ms;
    struct outbox out;
    struct public_spec spec;
    struct core_hash run;
    uint8_t description[DESCRIPTION_LIMIT];
    size_t description_size;
    struct job_counts counts;
    uint64_t line;

    struct crowd_peer **peers;
    uint32_t peer_count;
    struct crowd_object **objects;
    uint32_t object_count;
    struct crowd_table peer_table, object_table;
    struct crowd_object *last_put;
    uint32_t connections, task_numbers, blocks;

    struct public_motion motions[CROWD_MOTIONS_MAX];  // that the council has adopted
    uint32_t motion_count;
    bool is_approved;
    uint64_t disturbed_ms;            // when a steward last crashed or started
    uint32_t lies, tricks, boldness;  // by the seed: crowd_liars.c, crowd_cheats.c
    struct public_seal stolen_seal;
    struct public_opening stolen_opening;
    bool attack_has_ended;
    struct crowd_watch watch;
    // ---- the scenario's ----
    uint32_t act;
    uint64_t marked_round, count;
    bool is_unfinished;  // a finished run doesn't end the simulation yet
};

enum crowd_attack { CROWD_ALL_TRICKS, CROWD_COLLUDES, CROWD_TAKES_PLACES };

struct crowd_scenario {
    const char *name;
    uint32_t liars, guests, cheats, rounds, copies;  // unless the command line has others
    enum crowd_attack attack;
    bool has_faults;    // lost messages, broken links, crashes of stewards, and guests that sleep or restart
    bool has_turnover;  // a tenth of the honest guests are replaced each hour
    bool has_rules_of_2_0;
    bool has_slow_lines;  // three in four honest guests need some rounds for a whole model
    // Guests fetch from a mirror, which stalls every so many of them; 1: none. 0: there is no mirror.
    uint32_t mirror;
    bool has_shards;  // its corpus has 2 TB
    uint32_t pairs;   // the stewards vouch for all honest guests, and for so many pairs of false keys; 0: for nobody
    // These may be NULL.
    void (*round_began)(struct crowd *c, const struct public_manifest *m);
    crowd_action *sealed;  // an honest guest has sent its seal
    void (*ended)(struct crowd *c);
};
extern const struct crowd_scenario crowd_scenarios[];  // the last has no name

// ---- crowd.c: time, peers and links ----
__attribute__((format(printf, 2, 3))) void crowd_fail(struct crowd *c, const char *format, ...);
__attribute__((format(printf, 2, 3))) void crowd_log(const struct crowd *c, const char *format, ...);
uint32_t crowd_chance(struct crowd *c, uint32_t below);
struct core_hash crowd_hash(const char *domain, const struct core_hash *of, uint64_t a, uint64_t b);
// Makes room for one more in an array of `count`, whose capacity is a power of two.
void *crowd_grow(void *array, size_t count, size_t size);
void crowd_call(struct crowd *c, crowd_action *call, const struct crowd_peer *p, uint64_t in_ms);
struct crowd_peer *crowd_peer_add(struct crowd *c, enum crowd_role role, uint32_t block);
struct crowd_peer *crowd_peer_find(const struct crowd *c, const struct core_id *id);  // NULL: none
struct crowd_object *crowd_object_find(const struct crowd *c, const struct core_hash *root);
struct crowd_object *crowd_object_add(struct crowd *c, const struct core_hash *root, enum crowd_object_kind kind,
                                      uint64_t round);  // or finds it
bool crowd_is_linked(const struct crowd_peer *a, const struct crowd_peer *b);
void crowd_link(struct crowd *c, struct crowd_peer *a, struct crowd_peer *b);
void crowd_unlink(struct crowd *c, struct crowd_peer *a, struct crowd_peer *b);  // they dial again
void crowd_set_up(struct crowd *c, struct crowd_peer *p, bool is_up);            // with its links
void crowd_send(struct crowd *c, struct crowd_peer *from, struct crowd_peer *to, const struct message *m);
// Performs the effects of the peer's machine, and schedules its tick.
void crowd_perform(struct crowd *c, struct crowd_peer *p);

// ---- crowd_peers.c: the product's machines ----
void crowd_steward_start(struct crowd *c, struct crowd_peer *p);
void crowd_steward_crash(struct crowd *c, struct crowd_peer *p);
void crowd_steward_event(struct crowd *c, struct crowd_peer *p, const struct steward_event *event);
void crowd_steward_cast(struct crowd *c, struct crowd_peer *p, uint32_t topic, struct slice payload);
void crowd_council_tell(struct crowd *c, struct crowd_peer *p);
void crowd_council_adopt(struct crowd *c, struct public_motion motion);
void crowd_council_vouch(struct crowd *c);
void crowd_guest_join(struct crowd *c);
void crowd_guest_restart(struct crowd *c, struct crowd_peer *p);
void crowd_peer_leave(struct crowd *c, struct crowd_peer *p);
void crowd_peer_close(struct crowd_peer *p);
void crowd_peer_linked(struct crowd *c, struct crowd_peer *p, struct crowd_peer *other, bool is_up);
void crowd_peer_message(struct crowd *c, struct crowd_peer *p, struct crowd_peer *from, const struct message *m);
void crowd_peer_persist(struct crowd *c, struct crowd_peer *p, const struct effect *e);
void crowd_peer_sealed(struct crowd *c, struct crowd_peer *p);
void crowd_faults_start(struct crowd *c);
void crowd_faults_decided(struct crowd *c);

// ---- crowd_driver.c: the toy trainer, and the store ----
struct public_result crowd_true_result(const struct public_manifest *opener, uint32_t unit);
struct public_result crowd_wrong_result(uint64_t round, uint32_t unit);  // on which all cheats agree
struct core_hash crowd_step(const struct core_hash *updates, uint32_t count);
struct core_hash crowd_stepped(const struct core_hash *part,
                               const struct core_hash *step);  // parameters or outer state
struct crowd_object *crowd_put(struct crowd *c, const struct crowd_peer *p, struct slice bytes, uint64_t round);
void crowd_work(struct crowd *c, struct crowd_peer *p, struct slice request);
void crowd_task_due(struct crowd *c, struct crowd_peer *p, uint32_t number);
void crowd_tasks_cancel(struct crowd_peer *p);

// ---- crowd_cheats.c: false keys ----
void crowd_cheats_start(struct crowd *c);
void crowd_cheats_decided(struct crowd *c, enum public_phase phase);
void crowd_cheat_linked(struct crowd *c, struct crowd_peer *p, struct crowd_peer *steward);
bool crowd_cheat_delivers(const struct crowd_peer *p, const struct public_work *update);

// ---- crowd_liars.c: stewards that lie ----
void crowd_liars_start(struct crowd *c);
void crowd_liar_send(struct crowd *c, struct crowd_peer *p, struct crowd_peer *to, const struct message *m);
// False: the liar ignores the guest's message. It may change the block.
bool crowd_liar_hears(struct crowd *c, const struct crowd_peer *from, const struct message *m, uint32_t *block);
bool crowd_liars_deliver(const struct crowd *c);

// ---- crowd_watch.c: the checker ----
const struct public_manifest *crowd_head(const struct crowd *c);
struct crowd_copy *crowd_copy_of(struct crowd_peer *p, uint64_t round);  // adds an empty one if there is none
void crowd_watch_decision(struct crowd *c, const struct crowd_peer *p, uint64_t height, struct slice value);
void crowd_watch_sent(struct crowd *c, struct crowd_peer *guest, const struct message *m);
void crowd_watch_arrival(struct crowd *c, const struct crowd_peer *steward, struct crowd_peer *guest,
                         const struct message *m);
void crowd_watch_crash(struct crowd *c, const struct crowd_peer *steward);
void crowd_watch_end(struct crowd *c);
void crowd_watch_close(struct crowd_watch *w);

#endif
