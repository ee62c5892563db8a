// Folders of runs: the journal of each job of any kind, in HOME/runs/RUN. The protocol persists its records here, and
// gets them back at a restart. Loop's thread.
//
//   no folder --first record--> unmade --a sync--> open <--idle for 2 s / a record--> parked --removed_runs.h--> none
//
// Invariants: a folder is in the table at most once; a record that isn't lazy is durable, with its folder, when
// run_folders_persist returns; a folder with users is not removed.
#ifndef NODE_RUNS_RUN_FOLDERS_H
#define NODE_RUNS_RUN_FOLDERS_H

#include "core/effect.h"
#include "node/home/journal.h"
#include "node/home/old_decisions.h"

struct tombstone;

struct run_folder {
    struct core_hash id;
    struct journal journal;
    bool unmade;          // new, and not durable yet
    bool parked;          // the journal is whole, but closed, since a peer may hold more jobs than it may open files
    uint64_t written_ms;  // time of the journal's last record
    uint32_t users;       // number of jobs on other threads that use files of the folder
};

// Functions of a driver that keeps more than a journal in its runs' folders, and puts ended runs to rest (peer_rest).
// Each is called for the runs of all kinds, and ignores those of other drivers.
struct run_folder_hooks {
    // ---- at the start ----
    bool (*restore_resting)(void *own, const struct core_hash *run);  // true: it rests, and its journal isn't read
    void (*restored)(void *own, const struct core_hash *run, uint32_t records);
    void (*all_restored)(void *own);
    // ---- records; `payload` as in runs/job.h ----
    enum core_err (*wake)(void *own, const struct core_hash *run);  // it rests, and a record is about to be written
    enum core_err (*described)(void *own, const struct core_hash *run, struct slice payload);  // written, or restored
    void (*decided)(void *own, const struct core_hash *run, struct slice payload);             // written
    bool (*keeps_open)(void *own, const struct core_hash *run);                                // it is never parked
    // ---- removal ----
    bool (*is_busy)(void *own, const struct tombstone *run);  // it can't be removed now
    void (*removed)(void *own, const struct core_hash *run);  // the protocol has forgotten it
    // ---- as in struct driver_runs ----
    void (*keep)(void *own, const struct keep_request *request);
    uint64_t (*decisions)(const void *own);
    void (*sent)(void *own, const struct core_hash *run, uint64_t bytes);
    void (*watch)(void *own);
};

struct run_folders {
    struct runtime *rt;
    struct protocol *protocol;
    struct catalog *catalog;
    struct blobs *blobs;
    const struct drivers *drivers;
    const struct run_folder_hooks *hooks;  // NULL: no driver has any
    void *own;
    struct run_folder **items;  // of the jobs that don't rest
    uint32_t count, capacity;
    struct {  // where the last reading of a journal ended
        struct core_hash run;
        uint64_t height, at;
    } read;
    struct old_decisions old;  // the block read last
    uint64_t tombstone_bytes;  // size of the journal of removed_runs.c
};

// Call it after peer_open: restores all runs from the home.
void run_folders_restore(struct run_folders *all);
void run_folders_close(struct run_folders *all);
// Makes new runs durable in which nothing was signed yet, and parks journals.
void run_folders_second(struct run_folders *all);

struct run_folder *run_folders_find(const struct run_folders *all, const struct core_hash *run);
// Finds or creates the run's folder, and opens its journal.
CORE_MUST_USE enum core_err run_folders_make(struct run_folders *all, const struct core_hash *run);
// EFFECT_PERSIST.
CORE_MUST_USE enum core_err run_folders_persist(struct run_folders *all, uint32_t kind, struct slice payload);
// Takes the run out of the table, if it is there; its files stay.
void run_folders_forget(struct run_folders *all, const struct core_hash *run);
// Deletes all files of its folder, and the folder.
void run_folders_delete(struct run_folders *all, const struct core_hash *run);
// The ids of all known runs, resting or not; the caller frees them. NULL: no memory.
struct core_hash *run_folders_ids(const struct run_folders *all, uint32_t *count);

// ---- journal_replay.c ----
// Whether a resting run's journal keeps the record; a filter for journal_rewrite. Any thread.
bool run_record_lasts(void *unused, uint32_t kind, struct slice payload);
// For peer_options.journal.
void run_folders_replay(struct run_folders *all, const struct core_hash *run, uint64_t from,
                        bool (*record)(void *to, uint32_t kind, struct slice payload), void *to);

#endif
