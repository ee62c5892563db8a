// One peer's protocol: gossip and the jobs of its runs, composed into one pure state machine. The node drives it with
// sockets, a clock and a disk, the simulator with virtual ones; both reach gossip and jobs only through it. The caller
// passes the table of job kinds.
//
// Events go in; effects come out in the caller's outbox. Perform them in order:
//   EFFECT_SEND     to `to`; dial it first where there is no link. Drop what can't be sent: the protocol repairs
//                   losses.
//                   A MESSAGE_DATA comes without its bulk: add it from the blob store by blob_key_of_data, or drop the
//                   message where the blob is missing
//   EFFECT_DIAL, EFFECT_HANGUP, EFFECT_MEMBER   as gossip.h says
//   EFFECT_DELIVER  a broadcast whose topic isn't this module's (TOPIC_REVOCATION)
//   EFFECT_PERSIST  append (kind_of, payload) to the journal of the run named by the payload's first 32 bytes. A kind
//                   for which peer_persist_lazy is true needs no sync of its own, but must stay in order with the
//                   journal's other records: the next sync covers it
//   EFFECT_WORK     of gossip/reduce/blob.h, or of the run's kind (training: runs/train/work.h)
//   EFFECT_KEEP     an object of a run that this peer has, and how long the mesh's store must keep it
//
// A run has one journal, which is replayed in order after a restart. When you rewrite a journal, you may leave out two
// sorts of records: those of heights below the last RUN_PERSIST_DECISION, other than decisions and the spec; and all
// but the spec before a RUN_PERSIST_BASE, as long as peer_options.decision can read the values up to that height.
//
// One owner, one thread.
#ifndef RUNS_PEER_H
#define RUNS_PEER_H

#include "runs/job.h"

// Minimum capacity of an outbox passed to a peer: more than any one step writes. Add PEER_OUTBOX_JOB_EFFECTS for each
// of peer_options.jobs_max.
enum { PEER_OUTBOX_EFFECTS = 8192, PEER_OUTBOX_JOB_EFFECTS = 96, PEER_OUTBOX_BYTES = 24 << 20 };

// Limits of the table of jobs (peer_table.c).
enum peer_limit {
    PEER_LIMIT_RUNS,     // one maker's unfinished runs of the kinds that queue
    PEER_LIMIT_MAKER,    // one maker's unfinished jobs
    PEER_LIMIT_ALL,      // all makers' unfinished jobs
    PEER_LIMIT_KEEPING,  // jobs that only keep results
};

struct peer;

struct peer_options {
    // As gossip.h says; key, name, certificate, addresses, host, incarnation, seed and events serve the jobs too.
    // callbacks.payload_valid is called only for topics of other modules.
    struct gossip_options gossip;
    // The kinds of jobs that this peer takes part in. The rows must outlive it.
    const struct job_kind *const *kinds;
    uint32_t kind_count;
    // Can this peer take part in the described run? `spec` is the description as its kind decodes it. NULL: the kind
    // decides.
    bool (*accepts)(void *context, const struct job_kind *kind, const void *spec);
    // Replays the journal of a resting run (peer_rest): passes each record to `record`, in order and as it was
    // persisted, until that returns false. With `from` 0 the description and all later records; otherwise only the
    // decisions from that height on. NULL: no run rests.
    void (*journal)(void *context, const struct core_hash *run, uint64_t from,
                    bool (*record)(void *to, uint32_t kind, struct slice payload), void *to);
    // Reads a decided value that peer_decisions_stored has announced. The bytes live until the next call. NULL: all
    // values stay in memory, and no bases are written.
    bool (*decision)(void *context, const struct core_hash *run, uint64_t height, struct slice *value,
                     struct slice *certificate);
    uint32_t base_every;  // heights between two bases; 0: CHAIN_BASE
    // As job_options.may_command says.
    bool (*may_command)(void *context, const struct core_hash *run, const struct core_id *member,
                        enum run_command_kind kind);
    bool (*may_admit)(void *context, const struct core_id *member);  // as job_options.may_admit says
    // As job_options.relayed says. NULL: no member is relayed.
    bool (*relayed)(void *context, const struct core_id *id);
    bool (*pinned)(void *context, const struct core_id *id);               // as job_options.pinned
    void (*refused)(void *context, enum peer_limit limit, uint32_t most);  // a job found no room; may be NULL
    const struct standings *standings;                                     // as in job_options
    void *context;
    struct job_availability availability;  // as peer_availability_set
    bool copied;                           // its disk seems restored from an older copy (runs/ledger/chain/chain.h)
    bool observe;                          // never trains, never asks to take part
    // throughput of this peer's line in bytes a millisecond, as measured before this start; 0: unknown
    uint64_t line;
    uint32_t topics;        // a bit for each topic that is broadcast in this mesh; 0: all
    uint32_t runs_max;      // one maker's unfinished runs of the kinds that queue; 0: 64
    uint32_t jobs_max;      // one maker's unfinished jobs of all kinds; 0: runs_max
    uint32_t resend_ms;     // delay before the first retry of an unanswered message; 0: 500
    uint32_t head_ms;       // interval between announcements of a run's head; 0: 1000
    uint32_t bytes_per_ms;  // bulk rate that retries allow for; 0: 10000
    uint64_t unix_ms;       // Unix time at 0 of the clock behind `now_ms`
};

// CORE_ERR_NO_MEMORY, TOO_LARGE (as gossip_open).
CORE_MUST_USE enum core_err peer_open(struct peer **out, const struct peer_options *options, uint64_t now_ms);
void peer_close(struct peer *p);

// ---- restart: after peer_open, in this order, before any other call ----
// Does this kind of record (runs/job.h) need no sync of its own?
bool peer_persist_lazy(uint32_t kind);
void peer_restore_forgotten(struct peer *p, struct slice notices);  // from gossip_forgotten_save
// Restores a member's entry from gossip_entry_save (peer_gossip).
CORE_MUST_USE enum core_err peer_restore_member(struct peer *p, struct slice entry, uint64_t now_ms);
// The forgotten jobs, to restore them before any journal, and to store them later.
struct tombstones *peer_tombstones(struct peer *p);
// Restores one journal record. An error: this record and those behind it in its journal are damaged.
CORE_MUST_USE enum core_err peer_restore(struct peer *p, uint32_t kind, struct slice payload, uint64_t now_ms);
// The driver can read the run's decided values up to `height` (peer_options.decision): the peer frees most of them.
void peer_decisions_stored(struct peer *p, const struct core_hash *run, uint64_t height);
// Always call it, also at a first start.
void peer_start(struct peer *p, uint64_t now_ms, struct outbox *out);

// ---- events ----
void peer_link_up(struct peer *p, const struct core_id *other, uint64_t now_ms, struct outbox *out);
void peer_link_down(struct peer *p, const struct core_id *other, uint64_t now_ms, struct outbox *out);
void peer_dial_failed(struct peer *p, const struct core_id *other, uint64_t now_ms, struct outbox *out);
void peer_dial_overloaded(struct peer *p, const struct core_id *other, uint64_t now_ms, struct outbox *out);
// As gossip_other_release.
void peer_other_release(struct peer *p, const struct core_id *other, bool is_newer, uint64_t now_ms,
                        struct outbox *out);
// Handles any message from an authenticated member but HELLO, ADMIT*, REFUSED, CREDIT, CHUNK* and DATA. An error counts
// against the sender: MALFORMED, BAD_SIGNATURE, REFUSED; UNKNOWN_TYPE: the message is for another module.
CORE_MUST_USE enum core_err peer_message(struct peer *p, const struct core_id *from, const struct message *m,
                                         uint64_t now_ms, struct outbox *out);
// Any other message arrived: the member is alive.
void peer_heard(struct peer *p, const struct core_id *other, uint64_t now_ms);
// As gossip_measured.
void peer_measured(struct peer *p, const struct core_id *other, uint64_t rtt_us, uint64_t now_ms);
void peer_tick(struct peer *p, uint64_t now_ms, struct outbox *out);
uint64_t peer_next_ms(const struct peer *p);

// For each MESSAGE_DATA that arrives, call peer_data first. When the data is wanted, check its size and hash, store the
// bulk under `key`, and call peer_stored.
enum blob_wanted peer_data(struct peer *p, const struct core_id *from, const struct message_data *m,
                           struct blob_expected *expected, uint64_t now_ms, struct outbox *out);
void peer_stored(struct peer *p, const struct core_id *from, const struct message_data *m, uint64_t now_ms,
                 struct outbox *out);

// `result` points to the result struct of the run's kind.
void peer_work_done(struct peer *p, const struct core_hash *run, const void *result, uint64_t now_ms,
                    struct outbox *out);

// A PERSIST failed. Drop the rest of that outbox, but call this for the failed record and for each later PERSIST of it,
// in order. The runs stop voting and working, while gossip goes on, until you call peer_persist_ok, once there is space
// again. That first writes the records that failed.
void peer_persist_failed(struct peer *p, uint32_t kind, struct slice payload, uint64_t now_ms);
void peer_persist_ok(struct peer *p, uint64_t now_ms, struct outbox *out);
// Another write failed for lack of space (training state, fetched data). The runs halt in the same way until
// peer_persist_ok: other members count this peer as absent, and the round goes on without it.
void peer_disk_full(struct peer *p, uint64_t now_ms);
bool peer_persist_halted(const struct peer *p);

// ---- requests ----
// The date for a new job of this peer: `unix_ms`, unless the clock is behind its forgotten jobs.
uint64_t peer_job_time(const struct peer *p, const struct job_kind *kind, uint64_t unix_ms);
// Starts a run from an encoded description, and broadcasts it. EXISTS (also: it is forgotten), LIMIT, MALFORMED,
// BAD_SIGNATURE, UNKNOWN_VERSION (no such kind), REFUSED (accepts), NO_SPACE.
CORE_MUST_USE enum core_err peer_run_start(struct peer *p, struct slice description, uint64_t now_ms,
                                           struct outbox *out);
// NOT_FOUND; REFUSED: the run has ended, is in that state already, or doesn't accept this peer's commands (job_obeys).
CORE_MUST_USE enum core_err peer_run_command(struct peer *p, const struct core_hash *run, enum run_command_kind kind,
                                             uint64_t now_ms, struct outbox *out);
// Makes a signed statement of this peer to a job (runs/statement.h); `said` receives its hash. NOT_FOUND; TOO_LARGE;
// NO_SPACE.
CORE_MUST_USE enum core_err peer_say(struct peer *p, const struct core_hash *run, uint64_t place, uint16_t what,
                                     struct slice body, uint64_t now_ms, struct outbox *out, struct core_hash *said);
// Joins a run that others may know already, as if a member had announced it. Errors as peer_run_start.
CORE_MUST_USE enum core_err peer_run_join(struct peer *p, struct slice description, uint64_t now_ms,
                                          struct outbox *out);
// To leave the mesh: peer_leave asks every run to drop this peer with its next manifest. peer_left is true once no run
// counts it as a member; some may be unable to decide that, so wait for some seconds only. Then peer_goodbye announces
// through gossip that this peer leaves for good.
void peer_leave(struct peer *p, uint64_t now_ms, struct outbox *out);
bool peer_left(const struct peer *p);
void peer_goodbye(struct peer *p, uint64_t now_ms, struct outbox *out);
// This peer starts or stops computing for its owner alone. While it does, others' runs get only its votes, and until
// `gives_until_ms` the results of work in progress; 0: none.
void peer_rests_set(struct peer *p, enum job_rests rests, uint64_t gives_until_ms, uint64_t now_ms, struct outbox *out);
// Sets the state that this peer announces, at first and whenever it changes. Before the peer stops or sleeps, set
// `going` and wait until peer_may_go, for some seconds at most: meanwhile it hands over runs that it decides alone.
void peer_availability_set(struct peer *p, const struct job_availability *availability, uint64_t now_ms,
                           struct outbox *out);
bool peer_may_go(const struct peer *p);
// After a restart: some job doesn't know yet what this peer had signed before.
bool peer_recalls(const struct peer *p);
// As gossip_addresses_set, gossip_certificate_set, gossip_recheck, gossip_cast (for topics of other modules).
CORE_MUST_USE enum core_err peer_addresses_set(struct peer *p, struct slice addresses, uint64_t now_ms,
                                               struct outbox *out);
CORE_MUST_USE enum core_err peer_certificate_set(struct peer *p, struct slice name, struct slice certificate,
                                                 uint64_t now_ms, struct outbox *out);
void peer_recheck(struct peer *p, uint64_t now_ms, struct outbox *out);
// As gossip_forget, for at most PEER_FORGET_MAX members.
enum { PEER_FORGET_MAX = 100 };
uint32_t peer_members_forget(struct peer *p, const struct core_id *ids, uint32_t count, uint64_t now_ms,
                             struct outbox *out);
// As gossip_hidden_set. Runs that this peer enters later don't ask it to sum in its first round.
void peer_hidden_set(struct peer *p, bool hidden, uint64_t now_ms, struct outbox *out);
void peer_dormant_set(struct peer *p, bool dormant, uint64_t now_ms, struct outbox *out);  // as gossip_dormant_set
// Limits the memory that runs side by side may keep together; 0, the default: no limit. The first run always goes on.
void peer_memory_limit_set(struct peer *p, uint64_t bytes);
CORE_MUST_USE enum core_err peer_cast(struct peer *p, enum cast_topic topic, struct slice payload, uint64_t now_ms,
                                      struct outbox *out);

// ---- finished runs (peer_rest.c) ----
// An ended run needs no state machine. Once its driver lets it rest, memory holds only this struct; members that missed
// decisions are answered from its journal.
struct peer_resting {
    struct core_hash run, last;  // last: hash of the last decided value
    uint64_t decisions;
    struct job_origin origin;
};

// The run has ended, and this peer has all of it that it should have.
bool peer_run_settled(const struct peer *p, const struct core_hash *run);
// Frees the state of an ended run. The functions below then find nothing of it. NO_MEMORY.
CORE_MUST_USE enum core_err peer_rest(struct peer *p, const struct core_hash *run, struct peer_resting *kept);
// Notes a resting run read from disk. NO_MEMORY.
CORE_MUST_USE enum core_err peer_rest_note(struct peer *p, const struct peer_resting *resting);
const struct peer_resting *peer_resting_at(const struct peer *p, uint32_t index);  // NULL: there are fewer
const struct peer_resting *peer_resting_find(const struct peer *p,
                                             const struct core_hash *run);  // NULL: it doesn't rest
// Rebuilds a resting run's state from its journal, so that all functions find it, until it may rest again. NOT_FOUND;
// errors of reading the journal.
CORE_MUST_USE enum core_err peer_wake(struct peer *p, const struct core_hash *run, uint64_t now_ms);

// ---- an ephemeral peer's finished runs (peer_bequeath.c) ----
// Number of those whose end no lasting member has confirmed, while one is alive.
uint32_t peer_runs_unheard(const struct peer *p);
// Call it once a second, or more often: asks lasting members to confirm them.
void peer_runs_bequeath(struct peer *p, uint64_t now_ms, struct outbox *out);

// ---- forgetting (peer_forget.c) ----
// Call it once a second: gets tombstones for the jobs that this peer has no more use or room for. Returns their number.
uint32_t peer_jobs_spare(struct peer *p, uint64_t now_ms, struct tombstone *spare, uint32_t max);
// Gets the tombstone for any job or resting run. False: there is no such run.
bool peer_tombstone_of(const struct peer *p, const struct core_hash *run, struct tombstone *out);
// Frees a job for good. Make its tombstone durable before, and delete its journal afterwards.
void peer_forget(struct peer *p, const struct tombstone *t);

// ---- queries ----
const struct gossip *peer_gossip(const struct peer *p);
// Measured throughput of this peer's line in bytes a millisecond; 0: unknown.
uint64_t peer_line(const struct peer *p);
// Picks the electorate for a new run: this peer and every alive member that isn't a helper.
// Slots count from 0, this peer first, then lasting members, then ephemeral ones, each ascending by id. Returns their
// number (at most RUN_MEMBERS_MAX).
uint32_t peer_electorate(const struct peer *p, struct run_member *members);
// Picks the first deciders of a task or group among the alive members of at least `level`: an odd number, this peer
// first, on other hosts if possible. Ephemeral members are picked only if there is no lasting one. Returns their
// number.
uint32_t peer_deciders(const struct peer *p, struct core_id *ids, uint32_t max);
// Chooses which of the electorate sum in the first round, from what this peer knows. Members behind home routers may
// sum, too, if they reach each other.
void peer_electorate_ways(const struct peer *p, struct run_member *members, uint32_t count);

// The run's job, if this peer knows it and it is of `kind` (NULL: any); else NULL. For code that reads a kind's own
// state, between two events.
const struct job *peer_job_find(const struct peer *p, const struct core_hash *run, const struct job_kind *kind);
// The index-th run of `kind` (NULL: any, kind after kind), oldest first, by time of creation and then by id. NULL:
// there are fewer.
const struct job *peer_job_at(const struct peer *p, uint32_t index, const struct job_kind *kind);

// Reads a decided value: the bytes live until the next call of any function here. Heights start at 1. False: this peer
// doesn't have it (yet).
bool peer_run_decision(const struct peer *p, const struct core_hash *run, uint64_t height, struct slice *value,
                       struct slice *certificate);
// The index-th member that signed two contradicting statements in this run, with the proof. False: there are fewer.
bool peer_run_liar(const struct peer *p, const struct core_hash *run, uint32_t index, struct chain_liar *liar);

struct peer_counts {
    uint64_t refused;  // malformed, badly signed or false messages
    uint64_t pulls_sent, pulls_answered, data_sent, data_stored, resent;
    uint64_t decisions_sent, decisions_adopted;
    uint64_t limited;  // requests over the rate limit
};
void peer_counts_get(const struct peer *p, struct peer_counts *out);

#endif
