// Mounted folders of a job (`mycel torchrun --mount`), as far as peers are concerned. The programs are in
// node/job/mount/.
//
//   server <--socket--> the command's peer <--the folder channel--> lender <--two pipes--> client <--FUSE--> ranks
//
//   command                          lender
//   worker_open MOUNTED_RANKS_WORD   the place's worker; its sandbox has the mounts, and starts with the supervisor
//   worker_open FOLDER_WORD          the folder channel: WAITING as long as the worker is, and then RUNNING
//
// Invariants
//   1. A worker with mounts gets one folder channel, from its own member. The end of either ends the other.
//   2. The folder channel has no process, takes no turns, and has a window of WARM_FOLDER_WINDOW at both ends.
//   3. A cache serves one worker at a time, and only those of one member.
//   4. The peer never waits for a client. It enters no mount, and closes a file of one only while the sandbox ends.
//
// Loop's thread, unless a comment names another.
#ifndef NODE_JOB_MOUNTS_H
#define NODE_JOB_MOUNTS_H

#include "node/task/workers/warm_worker.h"

// As RANKS_WORD, with one more word behind the reach: the mount points, joined by newlines.
#define MOUNTED_RANKS_WORD "mycel-mounted-ranks"
#define FOLDER_WORD        "mycel-folder"

#define MOUNT_SUPERVISOR_VERB "folder-supervisor"
#define OWN_MOUNT_VERB        "folder-own"
#define MOUNT_PIPE_IN         "tmp/folder-in"  // to the client
#define MOUNT_PIPE_OUT        "tmp/folder-out"
#define MOUNT_CACHE           "mounted"  // in /task

struct checks;
struct ranks;

struct mount_trial {
    struct worker_job job;
    struct worker thread;  // it runs only during a trial
    struct ranks *all;
    uint64_t began_ms, ended_ms;       // of the latest one; 0: there was none
    char outcome[SANDBOX_WHY_SIZE];    // the thread's
    char obstacle[SANDBOX_WHY_SIZE];   // the latest outcome; "": it has mounted
    bool has_had_overlay;              // the thread's
    bool watches_homes;                // the latest trial has had an overlay
    struct deferred_survey *deferred;  // these wait for the outcome
    bool is_answering;                 // they are being answered
};

struct mount_cache_sweep {
    struct worker_job job;
    const struct tasks *tasks;
    uint64_t due_ms;
    bool runs;
};

// ---- mount_worker.c ----
void mount_worker_adopt(struct warm_channel *worker, struct slice program);  // `program`: as the member sent it
bool mount_worker_prepare(struct warm_channel *worker);                      // False: it can't start
// As script_worker_run, on the worker's thread.
enum core_err mount_worker_run(struct warm_channel *worker, const struct program_order *order, struct sandbox_end *end);
void mount_worker_release(struct warm_channel *worker);
extern const struct warm_role mount_channel_role;
void mount_channel_start(struct warm_channel *worker);  // once both are there, and the worker runs

// ---- mount_supervisor.c ---- the sandbox's program; `words`: the cache's size in bytes, the address of its
// device as a number (0: it has none), and the agent's command
int mount_supervisor_main(char **words);

// ---- mount_own.c ---- the program around the starter's own agent, in a job with frozen code
int own_mount_main(char **words);

// ---- mount_trial.c ----
// The reason why the member's ranks get no mounts here, as it follows this peer's name; "": they do.
const char *mount_trial_obstacle(const struct ranks *all, const struct core_id *member);
// True: the survey waits for a trial, and comes to ranks_survey_asked again.
bool mount_trial_defers(struct ranks *all, const struct core_id *from, const struct message_ranks_survey *survey);
bool mount_trial_examines(void *own, uint64_t since_ms);  // these three are hooks of node/driver.h
void mount_trial_status(void *own, json_t *status);
void mount_trial_findings(void *own, struct checks *c);
void mount_trial_second(struct ranks *all);
void mount_trial_stop(struct ranks *all);

// ---- mount_cache.c ----
// On the worker's thread, before and after its process. The first returns the cache's bytes.
uint64_t mount_cache_lend(const struct warm_channel *worker);
void mount_cache_take_back(const struct warm_channel *worker);
// Removes the caches that are due, and those in the way of `needed` bytes. On any thread that may block.
void mount_cache_evict(const struct tasks *tasks, uint64_t needed);
void mount_cache_second(struct ranks *all);

#endif
