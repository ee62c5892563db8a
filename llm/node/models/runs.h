// Local data of each training run beside its journal (node/runs/run_folders.h): training states, the mapped
// dataset, pending results, and notes about each closed round. Loop's thread; workers hold counted references.
#ifndef LLM_NODE_MODELS_RUNS_H
#define LLM_NODE_MODELS_RUNS_H

#include <stdbool.h>
#include <stdint.h>

#include <jansson.h>

#include "runs/train/runs.h"
#include "llm/jobs/train/model_spec.h"
#include "runs/train/work.h"
#include "llm/model/data.h"
#include "llm/model/ngram.h"
#include "llm/node/models/best_round.h"
#include "node/runs/run_folders.h"
#include "node/protocol.h"
#include "llm/node/models/run_test.h"
#include "llm/node/models/run_text.h"
#include "node/store/shared_store.h"
#include "llm/node/models/snapshot.h"

struct program_seat;
struct session;
struct trace_kept;

enum {
    RUN_STATES = 2,         // training states in memory: the present one, and the one that the next round writes
    RUN_RETAIN_ROUNDS = 6,  // rounds kept on disk for verification and late peers ..
    RUN_RETAIN_LEAST = 2,   // .. or at least this many, if space is short
    RUN_SAVED_MAX = 8,
    RUN_DATA_NAME = 64,
    RUN_NOTES = 2048,  // notes kept of the last rounds; at least half of them
};
#define RUNS_ANY_ROUND UINT64_MAX

// Noted when a round closed while this peer was running.
struct run_note {
    uint64_t round;
    uint64_t closed_ms;   // by the loop's clock
    uint64_t closed_s;    // Unix time
    uint64_t tokens;      // trained on so far
    uint64_t sent_bytes;  // sent for this run by this peer since its start
    uint64_t rested;      // members that rested meanwhile: a set of local_run.resters
};

struct local_run {
    struct core_hash id;
    bool has_spec;
    struct run_spec spec;
    struct core_hash certified;  // hash of the members whose certificates were kept last (run_certificates.h)
    struct run_text text;

    struct snapshot *states[RUN_STATES];  // newest first
    // Result of this peer's training in `pending_round`: its inner state waits for the round's outcome.
    struct run_inner *pending;
    uint64_t pending_round;
    struct core_hash saved_inner[RUN_SAVED_MAX];  // durable inner states; a ring
    uint32_t saved_next;
    struct worker_job *saving;    // writes `pending`
    struct worker_job *training;  // runs on a device
    const struct device *device;  // device of the last training; NULL: none yet
    struct worker_job *applied;   // done, but `pending` isn't durable yet
    bool trained;                 // `train_result` can answer the same request again
    struct work_train train_asked;
    struct work_result train_result;
    struct program_seat *seat;  // llm/node/train/program/channel.c; one allocation
    bool program_by_hand;       // a program that its user has started is attached

    struct run_note *notes;
    uint32_t note_count, note_capacity;
    uint64_t sent_bytes;  // in messages about this run, since this peer's start
    uint64_t seen_round;
    // members that rested at some time while this peer was running; if there are more, those count as late instead
    struct core_id resters[64];
    uint32_t rester_count;
    uint64_t rested;  // subset of them since the latest round closed
    enum run_state seen_state;
    uint64_t seen_wrong_round;  // wrong_work.h

    void *learned_from;      // initial loss of the held-out answers (llm/node/train/learning_summary.h); NULL: unknown
    json_t *learned;         // comparison with the present loss; NULL: unknown yet
    uint32_t learned_count;  // number of updates of that
    void *fetching;          // transfer of its text or model (llm/node/train/fetch.c); NULL: none
    void *fetching_params;   // transfer and saving of its parameters; NULL: none
    // the model's answers during the training (llm/node/train/lesson/progress_questions.h); NULL: there are no
    // questions
    json_t *asked;
    uint32_t asked_count;  // number of times that it was asked
    bool asks;             // it will be asked again
    // the share of test questions that it answers rightly (llm/node/train/lesson/lesson_tests.h); NULL: unknown yet
    json_t *tested;
    uint32_t tested_count;  // number of updates of that
    bool tests;             // there will be another one
    bool learned_enough;    // this peer, its creator, has ended it, since it didn't help any more
    struct run_test test;

    struct best_round best;
    bool fetches_ahead;  // data shards
    bool has_baselines, baselines_asked;
    struct ngram_losses baselines;
    char data_name[RUN_DATA_NAME];
    char name[RUN_NAME_SIZE];       // from its description, or known only here; "": none
    struct trace_kept *trace;       // this peer's spans in the last rounds (llm/node/train/trace.c); one allocation
    char trouble[CONFIG_WHY_SIZE];  // why this peer can't take part; "": it can
    bool lacks_shard;               // that is the trouble

    uint32_t users;              // number of sessions and jobs with a pointer to this, or that write in its folder
    uint64_t used_ms;            // time of the last request about it
    struct worker_job *resting;  // writes the remaining data when the run is put to rest
};

enum public_verb { PUBLIC_VERB_SHOW, PUBLIC_VERB_VERIFY, PUBLIC_VERB_REMOVE, PUBLIC_VERB_STEER };

// Functions of the driver of public runs, which users name and list as they do these.
struct public_run_hooks {
    bool (*fits)(void *own, const char *text);                            // as run_fits, if the text fits no other run
    void (*answer)(void *own, struct session *s, enum public_verb verb);  // for a request whose `run` fits
    void (*list)(void *own, json_t *runs);
    bool (*is_leased)(void *own, const struct core_hash *object);                            // a public run uses it
    bool (*prepare)(void *own, struct session *s, struct slice description, bool is_first);  // as in node/voted_runs.h
};

// A data shard that the store has only for some rounds of a run (llm/node/train/shard_fetch.h).
struct fetched_shard {
    struct core_hash run, root;
};

struct runs {
    struct fetched_shard *shards;  // malloc'd
    uint32_t shard_count;
    struct runtime *rt;
    const struct self *self;
    struct protocol *protocol;
    struct network *network;
    const struct devices *devices;
    struct shared_store *store;
    const struct models *models;
    struct catalog *catalog;
    struct blobs *blobs;
    struct run_folders *folders;
    void (*changed)(void *context, struct local_run *run);  // a round closed, or the state has changed; may be NULL
    // called with the present status
    void (*looked)(void *context, struct local_run *run, const struct run_status *status);
    // Makes the report about a run, which remains when it rests.
    json_t *(*tell)(struct runs *runs, const struct local_run *run, const struct run_status *status);
    void *context;
    const struct public_run_hooks *public_runs;  // NULL: the mesh isn't public
    void *public_own;
    struct local_run **items;  // the runs that don't rest
    uint32_t count, capacity;
    uint32_t preparing;  // runs whose text is being stored, which aren't in `items` yet
    struct {             // the text whose tokens were counted last
        struct core_hash dataset;
        struct ngram_losses losses;
    } counted;
    // ---- llm/node/models/finished_runs.c ----
    struct finished_runs_run *finished;  // resting runs, in the order in which they came to rest
    uint32_t finished_count, finished_capacity;
};

struct local_run *runs_find(struct runs *runs, const struct core_hash *run);
// Finds or creates a run, its folder and journal. NULL: failed, `err` has the reason.
struct local_run *runs_get(struct runs *runs, const struct core_hash *run, enum core_err *err);
void runs_close(struct runs *runs);
uint64_t runs_decisions(const struct runs *runs);  // of all training runs
// Functions for llm/node/models/finished_runs.c and run_objects.c, which free and rebuild runs.
struct local_run *runs_add(struct runs *runs, const struct core_hash *run);  // NULL: no memory
void runs_forget(struct runs *runs, struct local_run *run);
bool runs_idle(const struct local_run *run);  // true: nothing reads or writes its data
void runs_restore_baselines(struct runs *runs, struct local_run *run);
// Offers the content of a params- file, and the inner state that belongs to it, so that others can fetch them by hash.
// False: it is another file; a residual is offered, too.
bool runs_serve_file(struct runs *runs, const struct core_hash *run, const struct model_config *config,
                     const char *name, const char *kind, uint64_t round, struct snapshot_head *head);
// Finds another run's opened text that equals this one's; false: there is none.
bool runs_text_share(struct runs *runs, const struct run_spec *spec, struct run_text *text);

// As in struct run_folder_hooks.
CORE_MUST_USE enum core_err runs_described(struct runs *runs, const struct core_hash *run, struct slice payload);
void runs_decided(struct runs *runs, const struct core_hash *run, struct slice payload);
void runs_restored(struct runs *runs, const struct core_hash *id, uint32_t records);
// Looks for rounds that have closed since the last call; cheap.
void runs_watch(struct runs *runs);

// The state at `round` with these parameters, if it is in memory; else NULL. Valid until the states change.
struct snapshot *runs_snapshot(const struct local_run *run, uint64_t round, const struct core_hash *params_hash);
// Gets the name of its file, if there is one on disk; with RUNS_ANY_ROUND for any round with these parameters.
bool runs_snapshot_file(struct runs *runs, const struct core_hash *run, uint64_t round,
                        const struct core_hash *params_hash, char name[RUN_FILE_NAME]);
// Takes over the reference; drops the oldest state in memory.
void runs_snapshot_add(struct runs *runs, struct local_run *run, struct snapshot *state);
// Takes out the oldest state in memory, so that the next one can be written over it: allocating new memory costs more
// than the step. NULL: it is being read, or it is `from`.
struct snapshot *runs_snapshot_spare(struct local_run *run, const struct snapshot *from);
// Releases all states in memory; their files stay.
void runs_snapshots_release(struct local_run *run);
void runs_inner_saved(struct local_run *run, const struct core_hash *hash);
bool runs_inner_is_saved(const struct local_run *run, const struct core_hash *hash);
// Deletes the data needed only by rounds below `drop->before_round`, and files older than the retention.
void runs_drop(struct runs *runs, struct local_run *run, const struct work_drop *drop);
// `old`: their parameters may be kept as old rounds (old_rounds.h). Those from the round `followed` on are kept so in
// any case (followers.h).
void runs_drop_files(struct runs *runs, const struct core_hash *run, uint64_t before_round, bool old,
                     uint64_t followed);
// Offers the parameters in a kept- file, for members whose followers lack them.
void runs_serve_old_file(struct runs *runs, const struct local_run *run, const char *name);
// The first round that the run's followers lack, or FOLLOWERS_NO_ROUND.
uint64_t runs_followed_round(const struct runs *runs, const struct core_hash *run);
const struct run_note *runs_note(const struct local_run *run, uint64_t round);
// did the member rest, according to run_note.rested?
bool runs_rested(const struct local_run *run, uint64_t rested, const struct core_id *id);

#endif
