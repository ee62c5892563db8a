// Draft of a record: a hidden folder that collects its files (runs/ledger/record/folder.h), and becomes the record or a
// change of it when all are there. Functions that return an exit status have printed the error if it isn't 0. One
// thread.
//
//   a new record   DIR.part-XXXXXX --rename--> DIR
//   a change       DIR/.draft --sync, rename--> DIR/.commit --its files move into DIR, SHA256SUMS last--> gone
//
// Invariants
//   1. DIR is a whole record, unless it has a .commit. The next change first completes that, and needs no peer for it.
//   2. One command at a time changes DIR: it holds a flock on DIR/tile. Files move under a flock on DIR.
#ifndef TOOLS_RECORD_DRAFT_H
#define TOOLS_RECORD_DRAFT_H

#include <jansson.h>
#include <limits.h>

#include "runs/ledger/record/write.h"
#include "tools/cli/call.h"

struct record_draft {
    struct call *call;
    char folder[PATH_MAX - 256];  // the record
    char path[PATH_MAX - 128];    // the draft; "": there is none
    int lock;                     // of a record that is changed; else -1
    double log_s;                 // time that the daemon took for the last log, without the objects
};

// Whose record lies in the folder, by its checkpoint: the job's id in hex. False where it holds none.
bool record_folder_job(const char *folder, char id[2 * CORE_HASH_SIZE + 1]);

// ---- a new record; with --replace it takes another record's place. `flag` names the folder in errors: "-o" ----
int record_draft_open(struct record_draft *d, struct call *call, const char *folder, const char *flag);
int record_draft_publish(struct record_draft *d);

// ---- changes of a record, or of an empty folder ----
int record_draft_lock(struct record_draft *d, struct call *call, const char *folder);
bool record_draft_is_pending(const char *folder);  // it has a .commit, which record_draft_lock completes
int record_draft_begin(struct record_draft *d);
int record_draft_commit(struct record_draft *d);  // its SHA256SUMS must list all files of the changed record

// ---- both ----
void record_draft_close(struct record_draft *d);  // removes an unfinished draft; call it in any case

// Asks the daemon for the files. Takes `fields`. `report` (or NULL) gets what the daemon says before the first file.
int record_draft_receive(struct record_draft *d, const char *verb, json_t *fields,
                         void (*report)(const struct record_draft *d, const json_t *about), json_t **answer);
// A sink for files that the command makes itself. Lines of SHA256SUMS are added to those that the draft has.
struct record_draft_sink {
    struct record_sink sink;
    const struct record_draft *draft;
    int file;
};
void record_draft_sink_open(struct record_draft_sink *s, const struct record_draft *d);
void record_draft_sink_close(struct record_draft_sink *s);
// Adds an object and its lines in SHA256SUMS, unless the draft has it. Call it after record_draft_receive.
int record_draft_add_object(struct record_draft *d, const struct core_hash *root, const struct slice *parts,
                            uint32_t count);
// Lists those files of `old` in SHA256SUMS whose names begin with `prefix`, unless `own` (the draft; or NULL) has them.
int record_draft_keep_files(struct record_draft *d, const struct record_folder *old, const char *prefix,
                            const struct record_folder *own);
// Replaces the checkpoint, and its line in SHA256SUMS.
int record_draft_set_checkpoint(struct record_draft *d, struct slice note);

#endif
