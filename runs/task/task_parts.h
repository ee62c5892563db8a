// Internals of a task, for this folder's files only: task_job.c (decisions), heard.c (results that aren't decided yet),
// the scheduler (schedule.h) and workers.c (table of workers).
#ifndef RUNS_TASK_TASK_PARTS_H
#define RUNS_TASK_TASK_PARTS_H

#include "gossip/key_map.h"
#include "runs/task/task_job.h"

enum {
    TASK_WORKERS_MAX = 4096,
    TASK_WAITING_BYTES = 8 << 20,  // size of undecided reports that a peer stores
    // limit of a peer's own results that don't count yet; at the limit it takes no more parts
    TASK_OWN_MOST = 8192,
    TASK_BLOCKS = 4096,      // maximum number of blocks; all parts of a block have the same owner at first
    TASK_NEIGHBOURS = 1024,  // parts without output are run in groups of so many
    TASK_NOBODY = 0xffff,
    TASK_FAILERS = 16,  // far more than a part has tries, since workers that begin together may fail the same one
    TASK_STRIKES_KEPT = 32,
    TASK_LEASES_BYTES = 8192,  // of requests in a value
};

struct task_part_state {
    const uint8_t *report;  // points into the decided value; NULL: no result counts yet
    uint16_t at;            // offset of the result in the report
    uint16_t owner;         // index of a worker, or TASK_NOBODY
    uint16_t helper;        // the worker that announced that it takes the part from its owner; also an index
    uint8_t tried;          // known number of failures
    uint8_t attempts : 7;   // of this peer
    uint8_t ran : 1;        // in a batch of this peer, which hasn't reported it yet
};

// The next two are apart from a part's state, since most stay zero and then take no memory.
struct task_part_claimed {
    uint16_t attempts;  // that other present workers claim
    uint16_t copies;    // speculative ones among these and this peer's
};

struct task_part_failers {
    uint16_t workers[TASK_FAILERS];  // 1 + the index of each worker on which it failed, the latest first; 0: no more
};

struct task_claim {
    uint32_t first, count;
    uint32_t expected_ms;  // of a kernel's batch; 0: unknown
    bool copy;
    bool waits;                   // for a slot, which other work has
    bool is_further;              // it came in FURTHER_ATTEMPTS
    bool is_dropped;              // its worker has stopped announcing it
    uint64_t rank;                // its start by its worker's clock
    uint64_t since_ms, until_ms;  // its start by this peer's, and its expiry
};

// A report that isn't decided yet.
struct task_waiting {
    uint8_t *bytes;  // malloc'd
    uint16_t size;
    uint64_t mark;  // unique number from its signature
    bool own;
    bool checked;       // its signature was checked
    bool retries_only;  // it contains only failures to be retried, so there is nothing to decide
    uint32_t times;     // how often this peer has broadcast it
    uint64_t say_ms;
};

struct task_worker {
    struct core_id id;
    uint32_t slots;
    uint32_t part_ms;     // of a kernel: a part's time on the fastest slot that it has shown; 0: unknown
    float rate;           // of a kernel: its parts a second; 0: unknown
    uint32_t waiting;     // number of its own waiting parts, while this peer looks for some
    uint32_t results;     // that it had reported recently ..
    uint64_t results_ms;  // .. at this time
    uint64_t gained_ms;   // when it last became the owner of a waiting part
    bool alive;
    bool has_returned;          // its offer has shown that, before the next check which workers are present
    bool pauses;                // it has no slots for a moment, after its failures
    bool shares;                // the blocks were distributed to it, too
    bool failing;               // its latest result is a failure
    bool claims_count;          // they are in `claimed`
    struct task_claim *claims;  // malloc'd, the oldest first
    uint32_t claim_count, claim_room;
    uint64_t claims_ms;                  // Unix time in its latest statement of them; 0: it has made none
    struct task_lease_request *request;  // malloc'd; NULL: none
    char *why;                           // malloc'd reason why it can't work; NULL: it can
    // ---- in a queue ----
    char **refusals;  // by part: the reason why it can't run that entry, or NULL; all malloc'd. NULL: it has named none
    uint64_t fits_ms;        // Unix time in its latest statement of them
    uint64_t pushed_height;  // of the last decision that this peer has sent it, or left to another voter
    bool is_excused;         // its present claims are no news to crashes.c: they were counted, or it stops in order
};

// A block of neighbouring parts. Its owner is the worker with the highest score, for all parts that haven't failed.
struct task_block {
    uint64_t score;
    uint16_t owner;  // index of a worker that `shares`, or TASK_NOBODY
};

struct task_attempt {
    uint32_t part, count;        // neighbours that are requested together
    uint32_t slot, expected_ms;  // of a kernel's batch
    uint32_t ahead;              // .. and the waiting parts behind it, with which the slot's next batch probably begins
    uint8_t tried;
    uint64_t since_ms;   // since when it has had a slot
    bool claimed, said;  // it has a slot; the others were told
    bool copy;
    bool started, asked;      // the driver has been told to run it; it has the latest request
    bool began, ran, failed;  // the driver's news
    bool waits;               // between TASK_WAITS and TASK_BEGAN; only reports depend on it
    bool stopped;
};

struct task_range {
    uint32_t first, count;
};

struct task_times {
    uint64_t sum_ms;
    uint32_t count;
};

// This peer's failures since its last success.
struct task_strikes {
    uint32_t count;
    uint32_t refuted;                               // another worker has finished the part
    uint32_t parts[TASK_STRIKES_KEPT], part_count;  // the first ones that aren't refuted
    uint64_t last_ms;
};

struct task_job {
    struct job *job;  // first
    struct task_spec spec;
    enum run_state state;
    uint32_t member_count;  // number of voters
    struct core_id members[TASK_DECIDERS_MAX];
    uint64_t gone_ms[TASK_DECIDERS_MAX];  // since when a voter has been missing; 0: it is present
    uint32_t copy_count;  // task_spec_copies: the size of all arrays by part. The scheduler takes each copy for a part
    struct task_part_state *parts;
    uint16_t *run_by;  // with replicas or audits: index of the worker that ran each part, or TASK_NOBODY; else NULL
    uint32_t counted, failed;  // among the first spec.parts
    uint32_t first_open;
    uint64_t *open_bits;        // bit set of the parts without a result, counted or heard; the lowest bit first
    uint32_t open;              // number of these parts
    uint64_t *part_counted_ms;  // the same for each part without a usage, for spans.h; until then, when it woke
    uint64_t wake_ms;
    struct task_reduction *reduction;  // reduction.h; NULL: the task isn't reduced
    struct task_batches *batches;      // NULL: the task isn't a kernel
    struct task_leases *leases;        // NULL: its parts need none
    struct task_queue *queue;          // queue_parts.h; NULL: the task is no queue
    struct task_verdicts *verdicts;    // verdict_parts.h; NULL: the task isn't arbitrated
    uint64_t active_ms;                // time of the last event that may lead to a decision

    // ---- spans.c ----
    uint64_t last_height;       // of the latest decision, ..
    struct slice last_reports;  // .. and its reports
    uint64_t *restored_ms;      // by part: the Unix time at which it counted before a restart, or 0; NULL: all are 0
    struct task_stop *stops;    // malloc'd
    uint32_t stop_count;

    // ---- heard.c ----
    struct task_part_result
        *done;  // results of this peer that aren't in a report yet, unordered; they own what they carry
    uint32_t done_count, done_room;
    uint64_t done_ms;  // since when
    struct task_waiting *waiting;
    uint32_t waiting_count, waiting_room;
    struct key_map marks;  // marks of the waiting reports
    size_t waiting_bytes;
    uint64_t say_ms;         // earliest time to broadcast one of them
    uint32_t own_undecided;  // number of this peer's results that don't count yet
    uint64_t gather_ms;      // since when results have been waiting for the next decision
    bool taken;
    enum task_custody custody;
    uint64_t taken_ms;  // when TAKEN is broadcast again; 0: not by this peer

    // ---- workers.c ----
    struct task_worker *workers;
    uint32_t worker_count, worker_room;
    struct key_map places;  // index of the workers by the first bytes of their ids
    uint16_t self;          // this peer's index among the workers, or TASK_NOBODY

    // ---- schedule.c ----
    struct task_attempt *attempts;  // malloc'd, as `said`, for `attempt_room`
    uint32_t attempt_room, attempt_count, ran_count;
    bool asked;             // the driver was asked how much this peer lends ..
    uint32_t slots, ahead;  // .. and this is the answer
    bool defers;            // .. it takes no part for now, since earlier tasks go first
    bool would_take;        // but for that, it takes parts
    struct slot_set usable;
    char why[TASK_WHY_SIZE];
    uint64_t alive_ms;                // time of the next check which workers are present
    uint64_t offer_ms, offer_gap_ms;  // time of the next offer, and the interval
    uint64_t offered_ms;              // time of the last offer
    uint64_t begin_ms;                // this peer takes parts from then on
    bool knows_workers;               // their offers have had the time to arrive
    uint64_t lost_ms;                 // until then this peer takes no parts
    uint64_t seek_ms;                 // until then this peer doesn't search all parts again
    uint64_t copy_yields_ms;          // when a copy gives way to a waiting part; 0: none waits

    // ---- claims.c ----
    struct task_part_claimed *claimed;
    struct task_range *said;  // in this peer's last statement
    uint32_t said_count;
    uint64_t claims_said_ms;
    uint64_t expiry_ms;                      // of the next claim
    uint64_t late_ms;                        // since when this peer could copy a part
    struct task_times own_times, all_times;  // of parts that have succeeded
    bool is_late;  // this peer has restarted or joined long after the task began, and hasn't asked for news yet

    // ---- owners.c ----
    struct task_block *blocks;
    uint32_t block_count;
    bool unshared;       // the distribution of blocks is out of date
    uint32_t own_from;   // this peer has no waiting parts of its own below this number
    uint64_t idle_ms;    // since when a slot could steal a part; 0: none can
    uint64_t helped_ms;  // when this peer last stole

    // ---- failures.c ----
    struct task_part_failers *failers;
    struct task_strikes strikes;
    bool has_failed;
};

enum task_statement {
    TASK_STATEMENT_RESULTS = 1,
    TASK_STATEMENT_OFFER,
    TASK_STATEMENT_HELPS,
    TASK_STATEMENT_TAKEN,
    // Of a reduced task:
    TASK_STATEMENT_RESIGNS,  // a holder lacks values: u32 height of its last VOID
    TASK_STATEMENT_HURRIES,  // it is about to stop, and asks for a cut: the same
    TASK_STATEMENT_TOTAL,    // the root's step; empty while it works
    TASK_STATEMENT_LOST,     // the root or the task's maker can't get the total: its hash
    // Of any task. Number 9 is unused.
    TASK_STATEMENT_ATTEMPTS = 10,     // claims.c
    TASK_STATEMENT_LEASE,             // leases.c
    TASK_STATEMENT_FURTHER_ATTEMPTS,  // claims.c
    // In a mixed queue:
    TASK_STATEMENT_FITS,  // fits.c
    // In an arbitrated task:
    TASK_STATEMENT_DRAW,  // draws.c
    // From 32 on: enum task_queue_order
};

static inline void task_wake(struct task_job *m, uint64_t when_ms)
{
    if (when_ms < m->wake_ms) m->wake_ms = when_ms;
}

static inline void task_times_add(struct task_times *t, uint64_t ms)
{
    t->sum_ms += ms;
    t->count++;
}

static inline uint64_t task_times_mean(const struct task_times *t)
{
    return t->count ? t->sum_ms / t->count : 0;
}

static inline uint32_t task_block_of(const struct task_job *m, uint32_t part)
{
    return part / (1 + (m->spec.parts - 1) / TASK_BLOCKS);
}

// The next copy of the same part, in a circle: `copy` itself if there is no other.
static inline uint32_t task_next_copy(const struct task_job *m, uint32_t copy)
{
    if (!m->run_by) return copy;
    const uint32_t next = copy + task_spec_distinct(&m->spec);
    return next < m->copy_count ? next : next - m->copy_count;
}

static inline bool task_worker_refuses(const struct task_worker *w, uint32_t part)
{
    return w->refusals && w->refusals[part];
}

// This peer's entry among the workers; NULL: it has never lent anything.
static inline struct task_worker *task_self(const struct task_job *m)
{
    return m->self == TASK_NOBODY ? NULL : &m->workers[m->self];
}

static inline bool task_open(const struct task_job *m, uint32_t part)
{
    return m->open_bits[part / 64] >> part % 64 & 1;
}

// The first open part at or after `part`; copy_count: none. This must be fast: near the end of a task with very many
// parts, every idle peer searches again and again.
static inline uint32_t task_next_open(const struct task_job *m, uint32_t part)
{
    if (part >= m->copy_count) return m->copy_count;
    const uint32_t words = (m->copy_count + 63) / 64;
    uint32_t at = part / 64;
    uint64_t bits = m->open_bits[at] & UINT64_MAX << part % 64;
    while (!bits && ++at < words) bits = m->open_bits[at];
    return bits ? 64 * at + (uint32_t)__builtin_ctzll(bits) : m->copy_count;
}

static inline void task_set_open(struct task_job *m, uint32_t part, bool open)
{
    if (task_open(m, part) == open) return;
    m->open_bits[part / 64] ^= UINT64_C(1) << part % 64;
    m->open += open ? 1 : UINT32_MAX;
}

// ---- task_job.c ----
bool task_is_too_large(const struct task_job *m);  // as in task_status
bool task_may_be_taken(const struct task_job *m);  // no more results will come

// ---- counting.c ----
// Does a result of this worker count for another copy of the part?
bool task_has_other_copy(const struct task_job *m, uint32_t copy, const struct core_id *worker);
// Counts those results of a report that can count, in their order, and returns their number. A result can't count if
// its part has one already, or if two peers must run the part and this worker ran another copy.
uint32_t task_count(struct task_job *m, const struct task_report *report);
void task_uncount(struct task_job *m, const struct task_report *report);              // reverts task_count
bool task_report_counts(const struct task_job *m, const struct task_report *report);  // could any of its results count?

// ---- holders.c, fold.c: for any task ----
bool task_is_complete(const struct task_job *m);  // as task_status.complete
// The report's result of the part can't count, since its worker may have dropped the value.
bool task_is_stale(const struct task_job *m, const struct task_report *report, uint32_t part);
bool task_fold_takes_parts(const struct task_job *m);

// ---- heard.c ----
// Offers, claims and fits are repeated while nothing happens.
static inline bool task_statement_is_routine(uint32_t what)
{
    const bool is_claim = what == TASK_STATEMENT_ATTEMPTS || what == TASK_STATEMENT_FURTHER_ATTEMPTS;
    return is_claim || what == TASK_STATEMENT_OFFER || what == TASK_STATEMENT_FITS;
}
void task_broadcast(struct task_job *m, enum task_statement what, struct slice body, struct outbox *out);
// A part has ended on this peer.
void task_result_own(struct task_job *m, const struct task_part_result *r, struct slice value, uint64_t now_ms);
void task_results_withdraw(struct task_job *m);  // those of this peer that aren't in a report yet
void task_results_word(struct task_job *m, const struct core_id *author, struct slice body, uint64_t now_ms);
// Maximum time that results of a busy peer wait for more, to be sent together.
uint64_t task_results_gap_ms(const struct task_job *m);
void task_results_say(struct task_job *m, uint64_t now_ms, struct outbox *out);
void task_results_repeat(struct task_job *m, uint64_t when_ms);  // this peer's own, by then
// After results were counted: removes waiting reports with nothing more to count.
void task_results_settle(struct task_job *m);
// Writes as many reports as fit into `w`, and returns their number. `parts` receives the number of results that would
// count.
uint32_t task_results_batch(struct task_job *m, struct writer *w, uint32_t *parts);
// Is this report waiting on this peer, with a checked signature?
bool task_report_known(const struct task_job *m, const struct task_report *report);
void task_results_free(struct task_job *m);

// ---- spans.c ----
// Call it once a decision has been applied, and before the attempts that it cancels are removed.
void task_spans_decided(struct task_job *m, uint64_t height, const struct task_value *v, uint64_t now_ms,
                        struct outbox *out);
void task_spans_cancel_heard(struct task_job *m, uint64_t now_ms, struct outbox *out);  // of a queue's entries
void task_spans_restore(struct task_job *m, struct slice record);
void task_spans_close(struct task_job *m);

// ---- schedule.c ----
// Makes room for the attempts of a peer that takes `slots` parts at a time. False: no memory; the room stays.
bool task_attempts_reserve(struct task_job *m, uint32_t slots);
void task_offer_word(struct task_job *m, const struct core_id *author, struct slice body, uint64_t now_ms);
// Offers what this peer lends, and takes, starts and stops parts.
void task_schedule(struct task_job *m, uint64_t now_ms, struct outbox *out);
// Stops the parts whose lease has ended. Call it also while this peer is behind the chain.
void task_schedule_fence(struct task_job *m, uint64_t now_ms, struct outbox *out);
void task_work_replied(struct task_job *m, const struct task_reply *reply, uint64_t now_ms);
void task_work_again(struct task_job *m);

// ---- claims.c, owners.c, pace.c ----
void task_attempts_word(struct task_job *m, const struct core_id *author, struct slice body, bool is_further,
                        uint64_t now_ms);
void task_helps_word(struct task_job *m, const struct core_id *author, struct slice body, uint64_t now_ms);
void task_claims_free(struct task_job *m, struct task_worker *w);
// Notes the worker of a part, so that others run its other copies.
void task_note_worker(struct task_job *m, uint32_t part, const struct core_id *worker);
void task_worker_reported(struct task_job *m, struct task_worker *w, uint32_t results, uint64_t now_ms);
// The part has failed `tried` times, or was lost: it gets a new owner.
void task_reassign(struct task_job *m, uint32_t part, uint8_t tried);
CORE_MUST_USE enum core_err task_batches_open(struct task_job *m);  // NO_MEMORY

// ---- failures.c ----
// Can the task have such a result? Only those of a measured task have a usage.
bool task_result_fits(const struct task_job *m, const struct task_part_result *r);
bool task_is_tried_again(const struct task_job *m, const struct task_part_result *r);
// For a failure that is tried again, of an open part.
bool task_failure_is_news(const struct task_job *m, const struct task_part_result *r);
void task_failure_note(struct task_job *m, const struct task_part_result *r);
void task_own_outcome(struct task_job *m, const struct task_part_result *r, uint64_t now_ms);
void task_others_outcome(struct task_job *m, const struct task_part_result *r);
bool task_is_left_out(const struct task_job *m);  // as in task_status
bool task_is_halted(const struct task_job *m);    // the same

// ---- custody.c ----
CORE_MUST_USE enum core_err task_custody_restore(struct task_job *m, struct slice record);  // MALFORMED
void task_custody_cancelled(struct task_job *m, struct outbox *out);  // a decision has just cancelled the task
void task_custody_replied(struct task_job *m, const struct task_reply *reply, struct outbox *out);
void task_custody_advance(struct task_job *m, uint64_t now_ms);

// ---- leases.c: all but the first also for a task without leases ----
CORE_MUST_USE enum core_err task_leases_open(struct task_job *m);  // NO_MEMORY
void task_leases_close(struct task_job *m);
void task_lease_word(struct task_job *m, const struct core_id *author, struct slice body);
// Writes the requests for this voter's next value.
void task_leases_plan(struct task_job *m, struct writer *w, uint64_t now_ms);
enum consensus_validity task_leases_judge(const struct task_job *m, struct slice requests);
void task_leases_decided(struct task_job *m, struct slice requests, uint64_t now_ms);
bool task_lease_covers(const struct task_job *m, const struct task_part_result *r);  // so the result may count
void task_lease_release(struct task_job *m, uint32_t part);
uint64_t task_lease_until_ms(const struct task_job *m);  // as in task_status

// ---- workers.c ----
// A worker that could vote in place of one of `members`; NULL: none.
const struct core_id *task_substitute(const struct task_job *m, const struct core_id *members, uint32_t count);
struct task_worker *task_worker_find(const struct task_job *m,
                                     const struct core_id *id);                // NULL: it has never offered to work
bool task_worker_is_here(const struct task_job *m, const struct core_id *id);  // it is alive, according to gossip
// Is it a present member, or has it offered to work?
bool task_knows(const struct task_job *m, const struct core_id *id);
const char *task_worker_why(const struct task_worker *w);
// Notes what a worker lends. True: the worker is new.
bool task_worker_note(struct task_job *m, const struct core_id *id, uint32_t slots, const char *why);
void task_workers_open(struct task_job *m);
void task_workers_free(struct task_job *m);

#endif
