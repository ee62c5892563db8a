// Started scripts: a peer that lends tasks to the creator of a run starts that run's Python script in its sandbox
// (docs/together.md). This module has the files, the environment, the card and the reports. A run is
// any work with an id and a creator; its `script_kind` knows the rest. The script is a warm worker
// (node/task/workers/warm_worker.h).
//
//   peer                                          script (start.py)
//   an empty call                        -->      prepares
//                                        <--      its device, a newline, its versions
//   the kind's call (script_connect)     -->      works
//                                        <--      at any time: a NOTE for the creator, in place of the last one
//
// An answer may have a third line. "result RUN" asks for a channel to a finished run, after which the script answers
// again. "out CAUSE" says that it can't do the creator's work.
//
//   VOTES -> NEEDS_PACKAGES -> FETCHES -> WAITS for slots          script_start, from the kind's review, every second
//   WAITS -> STARTS -> TRAINS                                      the worker's turn, and its answer
//   STARTS, TRAINS -> WAITS                                        its process ends by itself, or script_stop
//   STARTS, TRAINS -> STAYS_OUT                                    its answer says so
//   any -> WAITS                                                   script_revise: the creator has other code
//   any -> VOTES, BY_HAND, or FAILED at the third failure          script_supervise
//
// A run names a list of stored folders (node/task/inputs.h), of which the first has start.py. Python and its packages
// are a second list, which the creator stores and signs only once a member needs it. Any member passes that on.
//
//   the verb script_members, or a member that NEEDS_PACKAGES --SCRIPT_ASK--> members --SCRIPT_TELL--> the asker
//   a member with a revision (script_revision.h) --SCRIPT_TELL, SCRIPT_ASK--> each that hasn't reported that revision
//
// Invariants
//   1. A worker works for the run's creator, so the rules of tasks decide by that key.
//   2. A script has a worker only in WAITS, STARTS and TRAINS, and none after its third failure.
//   3. A worker gets one channel to an unfinished run, and the peer chooses that run.
//   4. A list of packages has the creator's signature for this run, and never changes.
//   5. A revision has that signature, too. Its number only grows, and a worker runs the latest one.
//
// Loop's thread.
#ifndef NODE_TASK_SCRIPTS_SCRIPTS_H
#define NODE_TASK_SCRIPTS_SCRIPTS_H

#include "node/parts.h"
#include "node/runs/script_revision.h"
#include "node/task/workers/warm_worker.h"

enum { SCRIPT_FAILURES_MAX = 3, SCRIPT_TEXT = 256, SCRIPT_NOTES = 1024, SCRIPT_ASKED_MAX = 96, SCRIPT_KINDS_MAX = 2 };

// Numbers of SCRIPT_TELL.
enum script_state {
    SCRIPT_VOTES,  // `why` has the reason
    SCRIPT_BY_HAND,
    SCRIPT_NEEDS_PACKAGES,
    SCRIPT_FETCHES,
    SCRIPT_WAITS,
    SCRIPT_STARTS,
    SCRIPT_TRAINS,
    SCRIPT_FAILED,
    SCRIPT_STAYS_OUT,  // `why` has the cause
    SCRIPT_STATES
};

// A member's report. Its texts are plain (core/text.h), apart from the newlines in `lines` and `notes`.
struct script_report {
    enum script_state state;
    uint32_t failures;
    char why[SCRIPT_TEXT];  // continues a sentence that begins with the member's name; may be empty
    char device[SCRIPT_TEXT], versions[SCRIPT_TEXT];
    char lines[WARM_TEXT];     // of its last failure; only the run's creator is told them
    char notes[SCRIPT_NOTES];  // the script's last NOTE; likewise
};

// A worker's answer. Its texts are plain.
struct script_request {
    char device[SCRIPT_TEXT], versions[SCRIPT_TEXT];
    struct core_hash result;  // the finished run that it asks for; zero: none
    char cause[SCRIPT_TEXT];  // why it stays out; empty: it doesn't
};

struct script_answer {
    struct core_id member;
    uint64_t heard_ms;
    uint32_t revision;  // the number that it has
    struct script_report report;
};

struct script;

struct script_order {
    struct core_id creator;
    struct core_hash launch;  // the list of the script's folders; zero: it wasn't sent
};

enum script_demand {
    SCRIPT_WANTED,  // only then is the end of its process a failure
    SCRIPT_PAUSED,
    SCRIPT_RUNS_BY_HAND,  // this peer's owner runs it outside of the sandbox
};

// A kind of run that has a script.
struct script_kind {
    // False: this kind has no such unfinished run. Its script is then stopped and freed within a second.
    bool (*describe)(const struct work_parts *p, const struct core_hash *run, struct script_order *order);
    // Calls script_find for each of its runs. The stored objects of all other runs are released afterwards.
    void (*find_all)(struct scripts *all);
    enum script_demand (*demand)(const struct script *s);
    // Starts or stops the worker, at least every second: script_supervise, or its own rules with script_start.
    void (*review)(struct script *s);
    // The script has answered. Makes the next call, as script_connect does, for its own run or a finished one.
    void (*prepared)(struct script *s, const struct core_hash *run);
    bool (*is_done)(const struct work_parts *p, const struct core_hash *run);  // as far as this peer knows
};

// The script of an unfinished run.
struct script {
    struct script *next;
    const struct script_kind *kind;
    const struct work_parts *parts;
    struct core_hash run, launch;
    struct core_id creator;
    struct script_revision revision;
    struct core_hash wanted_result;  // the run that the worker's last answer named; zero: none
    struct core_hash packages;       // zero: not known yet
    struct core_sig signature;
    struct task_inputs folders, package_folders;  // both lists; empty: not read yet
    struct script_report own;
    struct warm_channel *worker;    // NULL: none
    struct core_hash setup;         // of the worker's Python and device
    uint64_t start_ms;              // no worker starts before
    uint32_t crowd;                 // it lacked memory beside so many scripts, and waits for fewer; 0: it doesn't
    uint32_t asks;                  // for the packages
    struct script_answer *answers;  // malloc'd, at most SCRIPT_ASKED_MAX
    uint32_t answer_count;
};

struct scripts {
    const struct work_parts *parts;
    const struct script_kind *kinds[SCRIPT_KINDS_MAX];
    uint32_t kind_count;
    struct script *first;
    uint64_t release_ms;  // the next look at the inventory, while there is no script
};

// ---- driver.c ----
void scripts_add_kind(struct scripts *all, const struct script_kind *kind);  // in a driver's `start`
// Finds or adds the run's script. NULL: no kind has such an unfinished run.
struct script *script_find(struct scripts *all, const struct core_hash *run);
bool script_is_own(const struct script *s);  // this peer is its creator
// Takes a signed revision with a higher number: it ends the worker, and forgets the old code's failures.
void script_revise(struct script *s, const struct script_revision *revision);

// ---- script_worker.c ----
enum { SCRIPT_AGAIN_MS = 2000 };  // between a worker's end and the next one's start
// An order for the script's worker that is valid for warm_worker_count. The caller adds processors and cards.
struct warm_order script_worker_order(const struct script *s);
// Takes the next step towards a worker: asks for packages, fetches files, or queues for slots. Repeat it until
// `s->worker` is set. `note` becomes the report's `why`.
void script_start(struct script *s, struct warm_order order, const char *note);
// Passes the script a connection to this peer, whose only request is `request`. Takes that reference.
void script_connect(struct script *s, json_t *request);
void script_stop(struct script *s);
// Runs a worker's process with its cards and the lent environment, as warm_user.run. On the worker's thread.
CORE_MUST_USE enum core_err script_worker_run(struct warm_channel *c, const struct program_order *given,
                                              struct sandbox_end *end);

// ---- script_output.c ----
// Adds a worker's new lines to the logbook of that run or job. `c` may be NULL.
void script_output_collect(const struct work_parts *p, const struct core_hash *training, struct warm_channel *c);

// ---- script_supervisor.c ----
// Keeps the script running on one lent card while its kind wants it and the owner's rules allow it.
void script_supervise(struct script *s);

// ---- script_objects.c ----
struct script_folders {
    struct core_hash list[INPUTS_SENT_MAX];
    uint32_t count;
    uint32_t own_count;  // the others are Python, and then its packages
};
// The words of a worker with these folders. `reach` is as in warm_reach.h, or empty. `python` is NULL if the folders
// have one.
void script_write_words(struct writer *words, const char *reach, const struct script_folders *folders,
                        const char *python);
// Has the mesh keep all that the run names. The creator calls it.
void script_objects_keep(struct script *s);
// Fetches the folders of a worker. False: they aren't all here, and the state says why.
bool script_objects_fetch(struct script *s, bool with_packages, bool has_gpu, struct script_folders *out);
void script_objects_release(struct scripts *all);  // those of ended runs, and of replaced revisions
// False: the signature is wrong.
bool script_packages_take(struct script *s, const struct core_hash *packages, const struct core_sig *signature);
void script_packages_sign(struct script *s, const struct core_hash *packages);
void script_packages_restore(struct script *s);

// ---- script_reports.c ----
void script_set_state(struct script *s, enum script_state state, const char *why);
// Copies as much of a hostile text as fits, and replaces all that isn't plain.
void script_text_copy(char *out, size_t size, struct slice text, bool has_lines);
// False: the message is malformed. The revision's signature isn't checked.
bool script_report_read(struct script_report *report, struct script_revision *revision,
                        const struct message_script_tell *tell);
bool script_request_read(struct script_request *request, struct slice answer);  // false: it is malformed
void script_spread_revision(const struct script *s);
void script_ask_for_packages(struct script *s);
CORE_MUST_USE enum core_err script_message(void *own, const struct core_id *from, const struct message *m);
void script_add_part(void *own, const uint8_t *key, json_t *part);  // the hook `training_part`
void verb_script_members(void *own, struct session *session);
void verb_script_revise(void *own, struct session *session);

#endif
