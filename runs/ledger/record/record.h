// The record of a run or a task: a log whose first entry is the job's description, the mesh's charter, the signers'
// certificates, and the objects needed for a replay. It comes from a running peer, or from an exported folder
// (folder.h). The job's kind gives the other entries their meaning: llm/record/story.h for a training run,
// node/task/kernel/kernel_log.h for a kernel. One thread at a time.
#ifndef RUNS_LEDGER_RECORD_RECORD_H
#define RUNS_LEDGER_RECORD_RECORD_H

#include "mesh/identity/certificate.h"

enum { RECORD_WHY_SIZE = 512, RECORD_LOG_NAME = 6 + 64 + 1 };

struct record_member {
    struct core_id id;
    struct slice certificate;
};

struct record {
    uint32_t count;              // number of entries
    struct slice *values;        // the entries; 0: the description. In a run's log, the value decided at each height
    struct slice *certificates;  // by entry: the votes that decided it; empty if it is no decision
    struct charter charter;
    struct record_member *members;  // ascending by id
    uint32_t member_count;
    struct core_hash *objects;  // objects that are available, ascending
    uint32_t object_count;
    struct slice council;       // the members' decisions on the job (llm/record/decided.h); empty: there were none
    struct slice replacements;  // of a public mesh's stewards (mesh/identity/roster.h): slices
    struct core_id signer;      // the checkpoint's signer, or the peer that reports the record
    uint32_t newest;            // report the latest so many rounds, or up to twice as many; 0: all
};

bool record_has(const struct record *r, const struct core_hash *object);
// Gets the name in a member's certificate; false: there is none.
bool record_name(const struct record *r, const struct core_id *id, char out[CHARTER_NAME_MAX + 1]);
void record_sort(struct record *r);  // sorts the members and the objects
// The id of the job that entry 0 describes. That entry must be longer than a signature.
struct core_hash record_job(const struct record *r);
// "mycel/ID": the name of the log and of its key. Witnesses call it the origin.
void record_log_name(const struct core_hash *job, char out[RECORD_LOG_NAME]);

#endif
