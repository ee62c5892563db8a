// A run of any kind on one peer: the state and rules common to all jobs, and the interface that a kind implements.
// Pure; one thread; the peer (runs/peer.h) owns its jobs and passes events to them.
//
// Runs go on side by side on a peer and take turns (run_scheduler.h); some wait in a queue (peer_queue.c). A run is
// stuck once a quorum of its members has been missing for JOB_STUCK_MS, and until a quorum has been back for as long.
// On this peer a run also stays stuck if a member gave it up: by a command to cancel that too few members are present
// to decide.
//
// A job consists of a chain of decisions (runs/ledger/chain), the requests of members (runs/run_requests.h: enter,
// leave, pause, resume, cancel) and the state of its kind. job.c passes every event to the chain or to the kind. Then
// the kind does all work that the current state allows (`advance`).
//
// A kind is a row of the table passed to peer_open (struct job_kind). It knows no peer, no other kind, no socket and no
// disk; this file knows nothing about what a kind does.
#ifndef RUNS_JOB_H
#define RUNS_JOB_H

#include "core/event.h"
#include "gossip/gossip.h"
#include "gossip/reduce/reduce.h"
#include "runs/run_scheduler.h"
#include "runs/run_requests.h"
#include "runs/statement.h"
#include "runs/tombstones.h"
#include "runs/ledger/chain/chain.h"

struct job;
struct peer;
struct standings;

// Why a run doesn't go on at this peer.
enum job_hold_cause {
    JOB_GOES_ON,
    JOB_QUEUED,  // other runs go first
    // no memory is left for it beside the runs before it; where other members go on with it, this peer takes no part
    JOB_NO_ROOM,
};

// EFFECT_PERSIST's kind_of: a record in the journal of the run that the payload's first 32 bytes name.
enum run_persist {
    RUN_PERSIST_SPEC = 1,  // run, description
    RUN_PERSIST_DECISION = CHAIN_PERSIST_DECISION,
    RUN_PERSIST_VOTE = CHAIN_PERSIST_VOTE,
    RUN_PERSIST_COMMIT = 4,  // run, what this peer announced in the job
    RUN_PERSIST_EVIDENCE = CHAIN_PERSIST_EVIDENCE,
    RUN_PERSIST_COMMAND = 6,  // run, u64 height, u32 kind, author: a command to cancel, or the command that withdrew it
    RUN_PERSIST_BASE = CHAIN_PERSIST_BASE,
    RUN_PERSIST_FAILURE = 8,   // run, reason for which the job ended
    RUN_PERSIST_LEARNED = 9,   // run: its maker ended it, since the model has learned enough
    RUN_PERSIST_ORDER = 10,    // run, a statement of this peer that waits for a decision; all of them stay
    RUN_PERSIST_CUSTODY = 11,  // run, a change of the results that a task's maker keeps (runs/task/custody.c)
    RUN_PERSIST_TIMES = 12,    // run, times of a task's parts that its decisions lack (runs/task/spans.c)
};

// RESTS: this peer computes for its owner's runs only; PAUSED: not even for those.
enum job_rests { JOB_WORKS, JOB_RESTS, JOB_PAUSED };

// State that a peer announces, so that members can prefer those that will stay.
struct job_availability {
    bool battery, leaving_soon;  // runs on battery; will stop or sleep soon
    uint64_t since_ms;           // up since, by the loop's clock
};

struct job_counts {
    struct chain_counts chain;
    struct reduce_counts data;
};

// Options common to all jobs of a peer; they outlive the jobs.
struct job_options {
    const struct core_key *key;
    struct core_hash host;
    uint64_t *line;  // measured throughput of this peer's line in bytes a millisecond, from any run; 0: not measured
    bool dialable;
    bool observe;  // never takes part, never asks to
    uint32_t resend_ms, head_ms, bytes_per_ms;
    uint64_t unix_ms;  // Unix time at 0 of the loop's clock
    uint64_t seed;     // drawn at each start
    // While this peer computes for its owner alone, others' runs get only its votes. Until `gives_until_ms` it may
    // still deliver work in progress.
    enum job_rests rests;
    uint64_t gives_until_ms;
    struct job_availability availability;
    bool copied;  // peer_options.copied
    // Gossip's state of a peer; jobs don't wait for DEAD and LEFT ones.
    enum gossip_state (*state_of)(void *context, const struct core_id *id);
    // This peer's site, and its network coordinates in microseconds of round-trip time.
    void (*place_of)(void *context, uint64_t *site, int32_t at[TREE_AXES]);
    // Does another member relay the traffic between this peer and that member?
    bool (*relayed)(void *context, const struct core_id *id);
    // Is the link to that member pinned (mesh/links.h)? NULL: none is.
    bool (*pinned)(void *context, const struct core_id *id);
    // Is that member only slow (gossip_member), although `state_of` calls it dead? NULL: none is.
    bool (*is_slow)(void *context, const struct core_id *id);
    // A member's last answer in another wire version (gossip_member); 0: none. NULL: no member has given one.
    uint64_t (*other_release_ms)(void *context, const struct core_id *id);
    // Do both members run on one host? NULL: none do.
    bool (*share_host)(void *context, const struct core_id *one, const struct core_id *other);
    // Is the member ephemeral (gossip/members.h)? NULL: none is.
    bool (*ephemeral)(void *context, const struct core_id *id);
    // Can others open a connection to the member, so that it may sum for them? NULL: they can.
    bool (*reached)(void *context, const struct core_id *id);
    // Finds the alive members, this peer included, lasting ones first; returns their number.
    uint32_t (*alive_members)(void *context, struct core_id *ids, uint32_t max);
    // May a member give this command to a run that otherwise accepts commands only from its maker? NULL: no.
    bool (*may_command)(void *context, const struct core_hash *run, const struct core_id *member,
                        enum run_command_kind kind);
    // May a member's certificate let others into the mesh? NULL: no.
    bool (*may_admit)(void *context, const struct core_id *member);
    // As chain_options.stored_decision and base_every.
    bool (*stored_decision)(void *context, const struct core_hash *run, uint64_t height, struct slice *value,
                            struct slice *certificate);
    uint32_t base_every;
    const struct standings *standings;  // of the devices that this peer has had audited; NULL: all are new
    void *context;
    struct event_sink events;
    struct job_counts *counts;
};

// State of any job, for the queue and for a peer that is leaving.
struct job_status {
    enum run_state state;
    uint64_t created_ms;  // older runs go first
    bool ready;           // has everything that it needs to take part
    bool only_keeps;      // its work is done, and it stays only until its maker has fetched the results
    bool in_custody;      // this peer alone keeps its results: it is never forgotten, and counts against no limit
    // For kinds whose runs queue; otherwise zero.
    enum turn_need need;     // its need for a turn
    struct core_id creator;  // its maker
    uint32_t weight;         // share of its maker's turns; 0: as 1
    uint64_t kept_bytes;     // memory that it keeps from round to round
    bool awaited;            // for a job without room: others have done their part and wait for this peer's
    bool rests;              // this peer has no work for it in progress, and will begin none (job_options.rests)
    bool dormant;            // it lacks a program on this peer, so other runs go first
};

// Optional functions are marked: they may be NULL. `own` is the state that `open` stored in job->own: a struct whose
// first field is the struct job *.
struct job_kind {
    const char *name;
    uint16_t number;      // kind number in descriptions (runs/description.h), unique
    uint8_t old_version;  // first byte of the descriptions that members of level 0 can read, too; 0: none
    bool concurrent;      // its runs go on beside all others: the queue skips them
    bool few_voters;      // far more peers work than vote
    uint8_t head_times;   // factor by which members announce its head more rarely; 0: 1
    // For short-lived kinds, whose ended jobs are forgotten (peer_forget.c); otherwise 0. The latest `ended_kept` stay.
    // The others stay for `ended_ms`, for members that missed the end, but no more than `ended_most` of them.
    uint32_t ended_kept, ended_most, ended_ms;
    bool for_maker;  // only its maker can end it, so it is abandoned once that has forgotten it

    // ---- descriptions ----
    size_t spec_size;  // size of a decoded description
    // Decodes a description from an untrusted source. Its maker must have signed it, since changed bytes would be
    // another run. `run` receives the id.
    enum core_err (*read)(struct slice description, void *spec, struct core_hash *run);
    // Can a peer take part? Used where peer_options.accepts is NULL.
    bool (*valid)(const void *spec);
    // Gets the maker and date of a decoded description. Not NULL where `old_version` isn't 0.
    void (*origin)(const void *spec, struct job_origin *origin);
    // For a kind that must always find room, and limits itself: may the peer add this job? NULL: the peer's limits
    // apply.
    bool (*has_place)(const struct peer *peer, struct slice description);

    // ---- life ----
    // Creates the state for job->description, which `read` accepted; sets job->own and job->model.
    enum core_err (*open)(struct job *job, uint64_t now_ms);
    void (*close)(void *own);
    // Enters height 0, which the description implies: chain_enter, then chain_begin.
    void (*genesis)(void *own, uint64_t now_ms, struct outbox *out);
    // Restores a record of this kind's own from the run's journal (COMMIT, ORDER, CUSTODY, TIMES); may be NULL.
    enum core_err (*restore)(void *own, uint32_t kind, struct slice record);
    void (*started)(void *own, uint64_t now_ms);                      // all records have been restored; may be NULL
    void (*hold_changed)(void *own, uint64_t now_ms);                 // job->held changed; may be NULL
    void (*ask_again)(void *own);                                     // work requests may have been lost; may be NULL
    void (*advance)(void *own, uint64_t now_ms, struct outbox *out);  // does all work that the current state allows
    uint64_t (*next_ms)(const void *own);                             // latest time of the next `advance`
    void (*get_status)(const void *own, struct job_status *status);
    // The maker, if only it may pause, resume or cancel the run (job_obeys). NULL: lasting members may, too.
    const struct core_id *(*maker)(const void *own);
    // For an ended run: does this peer have all of it that it should have, and may its state be freed? May be NULL: a
    // short-lived job may, another one never rests.
    bool (*settled)(const void *own);
    // This peer wants to stop: would a short wait spare the others a delay? May be NULL: never.
    bool (*holds)(const void *own);
    void (*woken)(void *own);  // a resting run's state has been rebuilt; NULL: its runs don't rest

    // ---- events ---- all may be NULL
    // DATA_PULL, DATA_ACK, RUN_COMMIT, RUN_RETAIN. An error counts against the sender.
    enum core_err (*message)(void *own, const struct core_id *from, const struct message *m, uint64_t now_ms,
                             struct outbox *out);
    // A member's statement (runs/statement.h).
    void (*statement)(void *own, const struct statement *statement, uint64_t now_ms, struct outbox *out);
    // Reads a broadcast under TOPIC_COMMIT and gets the run that it names; `check`: verifies the signature, too.
    enum core_err (*cast_read)(struct slice payload, bool check, struct core_hash *run);
    void (*cast_heard)(void *own, struct slice payload, uint64_t now_ms, struct outbox *out);
    enum blob_wanted (*data)(void *own, const struct core_id *from, const struct message_data *m,
                             struct blob_expected *expected, uint64_t now_ms, struct outbox *out);
    void (*stored)(void *own, const struct core_id *from, const struct message_data *m, uint64_t now_ms,
                   struct outbox *out);
    void (*work_done)(void *own, const void *result, uint64_t now_ms, struct outbox *out);

    // Callbacks for its chain (runs/ledger/chain/chain.h); job.c fills in `gone`, `passes` and `job`.
    struct chain_callbacks chain;
};

// Do the first bytes of the description name this kind?
bool job_kind_describes(const struct job_kind *kind, struct slice description);

// Gets the origin of a description that kind->read has accepted. NO_MEMORY.
CORE_MUST_USE enum core_err job_origin_read(const struct job_kind *kind, struct slice description,
                                            struct job_origin *origin);

// Read by kinds, written by job.c alone, except for the fields that `open` sets.
struct job {
    const struct job_kind *kind;
    const struct job_options *options;
    void *own;                      // set by `open`
    enum ledger_fault_model model;  // set by `open`
    struct core_hash run;
    bool outlasts_drops;       // A member isn't gone while its link is pinned. The kind's `open` sets it.
    bool waits_for_slow;       // Nor while it is only slow, since its work can't move. `open` sets it, too.
    bool obeys_only_votes;     // It takes no member's command, as in a public mesh. `open` sets it, too.
    struct slice description;  // malloc'd
    struct job_origin origin;
    struct chain *chain;
    struct run_requests requests;
    bool started, leaving;
    enum job_hold_cause hold;
    struct turn turn;             // a kind begins a unit of work only if the turn is given
    uint32_t concurrent_runs;     // number of other runs that take turns with it here
    uint64_t concurrent_unit_ms;  // duration of the longest of their last units
    uint64_t others_ms;           // total time that this peer worked for other runs and not for this one
    bool unfit;                   // this peer has left the run, or is leaving, since it can't do the work
    uint64_t unfit_ms;            // since when
    bool stuck;                   // lacks a quorum, or has had one again for too short a time
    uint64_t stuck_ms;            // since when the quorum contradicts `stuck`; 0: it doesn't
    uint64_t counted_ms;          // time of the last count of its members
    uint64_t stuck_since_ms;      // when it last became stuck
    uint64_t now_ms;              // time of the current event
    uint32_t wake_repeats;        // remaining announcements that this peer computes again
    // ---- peer_queue.c ----
    uint32_t rank;
    enum job_hold_cause wanted_hold;
    // ---- peer_bequeath.c ----
    uint64_t lasting_height;  // highest head that a lasting member has announced
    uint32_t unanswered;      // requests for such a head since it last rose
    // ---- peer_forget.c ----
    uint64_t ended_ms;                        // when its end was noticed; 0: not yet
    uint64_t forgotten_by, forgotten_height;  // set of the voters of that height that have forgotten it
    uint64_t abandoned_height;                // a height at which the other voters are no quorum; 0: none
};

// Allocates a job. kind->read has accepted `run` and `description`.
CORE_MUST_USE enum core_err job_open(struct job **out, const struct job_kind *kind, const struct job_options *options,
                                     const struct core_hash *run, struct slice description, uint64_t now_ms);
void job_close(struct job *j);

// Restores one journal record, without the run's hash.
CORE_MUST_USE enum core_err job_restore(struct job *j, uint32_t kind, struct slice payload, uint64_t now_ms);
// The job begins to act.
void job_start(struct job *j, enum chain_origin origin, uint64_t now_ms, struct outbox *out);

void job_link_up(struct job *j, const struct core_id *other, struct outbox *out);
void job_members_changed(struct job *j, uint64_t now_ms, struct outbox *out);
CORE_MUST_USE enum core_err job_message(struct job *j, const struct core_id *from, const struct message *m,
                                        uint64_t now_ms, struct outbox *out);
// Broadcasts with checked signatures.
void job_cast_heard(struct job *j, struct slice payload, uint64_t now_ms, struct outbox *out);
void job_statement_heard(struct job *j, const struct statement *statement, uint64_t now_ms, struct outbox *out);
void job_command_heard(struct job *j, const struct run_command *command, uint64_t now_ms, struct outbox *out);
enum blob_wanted job_data(struct job *j, const struct core_id *from, const struct message_data *m,
                          struct blob_expected *expected, uint64_t now_ms, struct outbox *out);
void job_stored(struct job *j, const struct core_id *from, const struct message_data *m, uint64_t now_ms,
                struct outbox *out);
void job_work_done(struct job *j, const void *result, uint64_t now_ms, struct outbox *out);
void job_tick(struct job *j, uint64_t now_ms, struct outbox *out);
uint64_t job_next_ms(const struct job *j);

// Tells the job whether other runs go first; then it does no work.
void job_hold(struct job *j, enum job_hold_cause hold, uint64_t now_ms, struct outbox *out);
// The job was given its turn (run_scheduler.h).
void job_turn(struct job *j, uint64_t now_ms, struct outbox *out);
void job_leave(struct job *j, uint64_t now_ms, struct outbox *out);
// Called by a kind: this peer can't do the work. The others are told, and don't wait for it. That lasts until the next
// start, or until job_fit: then the peer asks to take part again.
void job_unfit(struct job *j, uint64_t now_ms, struct outbox *out);
void job_fit(struct job *j);
// Called by a kind whose job_status.ready or rests has changed: the others are told at once.
void job_announce(struct job *j, struct outbox *out);
// job_options.rests has changed.
void job_rested(struct job *j, uint64_t now_ms, struct outbox *out);
// Space is free again after chain_freeze.
void job_thaw(struct job *j, uint64_t now_ms, struct outbox *out);

// Does the job accept this command from the member? All members ignore a command that it doesn't accept.
bool job_obeys(const struct job *j, const struct core_id *member, enum run_command_kind kind);
// So many voters have forgotten the job that it can't be decided any more.
bool job_abandoned(const struct job *j);
// A member has cancelled the run, but too few members are present to decide that; or it is abandoned.
bool job_given_up(const struct job *j);
// Counts its living members, at most once in JOB_COUNT_MS, and sets `stuck`.
void job_count(struct job *j, uint64_t now_ms);
enum { JOB_STUCK_MS = 15000, JOB_COUNT_MS = 500 };

// An ephemeral member decides only where no lasting one can: it may vanish together with all others of its batch job.
bool job_ephemeral(const struct job *j, const struct core_id *member);
// Does the member run another release? It is expected back, so nothing is given up for its absence.
bool job_has_other_release(const struct job *j, const struct core_id *member);
bool job_member(const struct job *j);  // this peer is in the electorate
struct job_status job_status(const struct job *j);
bool job_ended(const struct job *j);
// The job's state can be freed: later queries are answered from the journal.
bool job_settled(const struct job *j);
// In place of job_start, for a run that was settled before.
void job_wake(struct job *j, uint64_t now_ms);

#endif
