// Internals of a peer, for peer*.c only: peer.c handles events, peer_table.c keeps the table of jobs, peer_jobs.c reads
// their descriptions and answers their callbacks, peer_queue.c chooses the active ones, peer_rest.c keeps the table of
// resting runs, peer_forget.c frees jobs for good, peer_step.c passes on the effects that the inner state machines
// wrote in one step.
#ifndef RUNS_PEER_PARTS_H
#define RUNS_PEER_PARTS_H

#include "runs/description.h"
#include "runs/peer.h"

enum {
    PEER_RUNS = 64,
    PEER_CONCURRENT = 2,       // runs of one maker that are active side by side
    PEER_JOBS_ASSURED = 16,    // unfinished jobs that a member may have when others have crowded the table
    PEER_ENDED_SLACK = 512,    // ended jobs of one maker beyond its limit: then the driver fails to forget them
    PEER_RESTING_TIMES = 8,    // other members' resting runs, in multiples of jobs_max
    PEER_TOMBSTONE_TIMES = 4,  // tombstones, the same
    PEER_MISSED = 16,          // runs that others began while this peer's disk was full
    PEER_KEEPING_TIMES =
        4,  // one maker's jobs that only keep results, in multiples of jobs_max; all makers: twice that
    PEER_STATES = 256,
    PEER_INDEX = 8192,
    PEER_PLACE_US = 1000,
    PEER_STRANGER_MS = 10000,
    PEER_TOLD = 64,         // number of resting runs, the latest ones, that are announced on a new link
    PEER_RETOLD = 512,      // decisions of resting runs sent a second, at most
    PEER_ASK_MS = 1000,     // interval between requests for descriptions of runs that other members mention
    PEER_DOUBT_MS = 10000,  // interval between checks of resting runs for which a member reports a different end
};

struct dormant_run {
    struct peer_resting run;
    uint64_t serial;  // order in which they came to rest
};

struct failed_record {
    uint32_t kind;
    struct slice payload;  // malloc'd
};

struct peer {
    struct peer_options options;
    struct core_key key;
    struct gossip *gossip;
    struct gossip_callbacks callbacks;  // the caller's
    struct job_options shared;          // passed to every job
    uint64_t line;                      // as job_options.line says
    uint32_t line_class;                // the class that gossip advertises
    struct job **jobs;                  // by kind; within a kind oldest first, by their makers' clocks
    struct job *index[PEER_INDEX];      // the latest job whose id begins with these bits, or NULL
    uint32_t job_count, job_capacity;   // the capacity is also that of `active` and `turns`
    uint32_t jobs_max, runs_max;        // as in peer_options
    uint64_t bequeath_ms;               // earliest time to ask lasting members again (peer_bequeath.c)
    struct tombstones tombstones;
    struct job **active;  // active jobs, in the order of peer_queue.c
    struct turn **turns;  // turns of these, and of others that are still working
    uint32_t active_count, turn_count;
    uint64_t memory_limit;        // memory that they may keep, in bytes; 0: no limit
    uint64_t served, turns_ms;    // for run_scheduler.h: the common share of time; when to choose the next turn
    uint64_t worked_ms;           // time up to which job.others_ms is counted
    struct dormant_run *resting;  // ascending by run
    uint32_t resting_count, resting_capacity;
    uint64_t resting_serial, retold_ms, doubt_ms;
    uint32_t retold;  // since retold_ms
    struct outbox
        step_outbox;  // effects of one step, before gossip has sent broadcasts and jobs have received deliveries
    bool started, halted, leaving;
    struct failed_record *failed;
    uint32_t failed_count;
    struct slice missed[PEER_MISSED];  // their descriptions, malloc'd
    uint32_t missed_count;
    uint64_t opened_ms, now_ms, asked_ms;
    struct job_counts counts;
    uint64_t refused;
    // Cache of gossip's states for one step, since jobs ask for every member again and again.
    struct {
        struct core_id id;
        uint64_t step;
        enum gossip_state state;
    } states[PEER_STATES];
    uint64_t step;
};

// ---- peer_table.c ----
struct job *peer_find(const struct peer *p, const struct core_hash *run);  // NULL: not known
// Errors of peer_description_read; EXISTS; EXPIRED: it is forgotten; LIMIT.
enum core_err peer_job_add(struct peer *p, struct slice bytes, enum chain_origin how, uint64_t now_ms,
                           struct job **out);
enum core_err peer_job_insert(struct peer *p, struct job *j);  // takes it over. NO_MEMORY
void peer_job_remove(struct peer *p, const struct job *j);     // and closes it; between two steps
bool peer_is_stranger(const struct peer *p, const struct core_id *id);
bool peer_has_custody(const struct job *j);  // as in job_status

// A maker's part of the table.
struct peer_share {
    uint32_t open, queued, ended;   // its unfinished jobs; those of them that queue; its ended ones
    uint32_t most;                  // limit of `open`
    uint32_t all;                   // unfinished jobs of all makers
    uint32_t keeping, all_keeping;  // jobs that only keep results, which count for none of the above
};
struct peer_share peer_share_of(const struct peer *p, const struct core_id *maker);

// ---- peer_jobs.c ----
// Reads a description of any kind that this peer takes part in, and its run's id. UNKNOWN_VERSION, REFUSED, errors of
// the kind.
enum core_err peer_description_read(const struct peer *p, struct slice bytes, const struct job_kind **kind,
                                    struct core_hash *run);
// A valid description, but of a kind that this build lacks, as one without llm/ lacks training.
bool peer_job_too_new(const struct peer *p, struct slice bytes);
// Finds the run that a broadcast under TOPIC_COMMIT or TOPIC_EVIDENCE names, by the first kind that can read it;
// `check`: checks signatures, too.
enum core_err peer_cast_read(const struct peer *p, struct slice payload, bool check, struct core_hash *run);
enum core_err peer_evidence_read(const struct peer *p, struct slice payload, struct core_hash *run);
// Callbacks for jobs (runs/job.h); `context` is the peer.
enum gossip_state peer_state_of(void *context, const struct core_id *id);
void peer_place_of(void *context, uint64_t *site, int32_t at[TREE_AXES]);
bool peer_pinned(void *context, const struct core_id *id);
struct connection peer_connection(void *context, const struct core_id *id);
bool peer_is_slow(void *context, const struct core_id *id);
bool peer_relayed(void *context, const struct core_id *id);
bool peer_may_admit(void *context, const struct core_id *member);
bool peer_may_command(void *context, const struct core_hash *run, const struct core_id *member,
                      enum run_command_kind kind);
bool peer_stored_decision(void *context, const struct core_hash *run, uint64_t height, struct slice *value,
                          struct slice *certificate);
bool peer_share_host(void *context, const struct core_id *one, const struct core_id *other);
bool peer_ephemeral(void *context, const struct core_id *id);
uint32_t peer_alive_members(void *context, struct core_id *ids, uint32_t max);
uint64_t peer_other_release_ms(void *context, const struct core_id *id);
bool peer_reached(void *context, const struct core_id *id);

const struct job_kind *peer_kind_of(const struct peer *p, struct slice description);

// ---- peer_queue.c ----
void peer_jobs_queue(struct peer *p, uint64_t now_ms);

// ---- peer_rest.c ----
// Handles messages about a resting run. True: it was one, and was answered.
bool peer_resting_message(struct peer *p, const struct core_id *from, const struct core_hash *run,
                          const struct message *m, uint64_t now_ms);
void peer_resting_link_up(struct peer *p, const struct core_id *other);
void peer_resting_remove(struct peer *p, const struct core_hash *run);  // if it rests

// ---- peer_forget.c ----
void peer_forgotten_tell(struct peer *p, const struct core_id *to, const struct core_hash *run);
void peer_forgotten_heard(struct job *j, const struct core_id *from);

// ---- peer_step.c ----
// Outbox for the inner state machines during a step; peer_step_finish moves the remaining effects to the caller's.
struct outbox *peer_step_begin(struct peer *p, uint64_t now_ms);
void peer_step_finish(struct peer *p, uint64_t now_ms, struct outbox *out);
bool peer_has_topic(const struct peer *p, uint32_t topic);  // by peer_options.topics
// Adds a run that another member began; later, if the disk is full.
void peer_job_heard(struct peer *p, struct slice bytes, uint64_t now_ms);
// Adds a new run. `mine`: this peer created it and announces it to all. Errors as peer_job_add.
enum core_err peer_job_begin(struct peer *p, struct slice bytes, bool mine, uint64_t now_ms);

// ---- peer_bequeath.c ----
void peer_head_heard(struct job *j, const struct core_id *from, uint64_t height);

#endif
