// A run's record: its description, every decided value with its certificate, the mesh's charter, the members'
// certificates, and the objects needed for a replay. It is read from a running peer (llm/node/record/verbs_record.c) or
// from
// an exported folder (folder.c). story.c checks it and reports its content. docs/reference/record-format.md has the
// folder's files. One thread at a time.
#ifndef LLM_RECORD_RECORD_H
#define LLM_RECORD_RECORD_H

#include <jansson.h>

#include "llm/jobs/train/history.h"
#include "mesh/identity/certificate.h"
#include "llm/record/sizes.h"

struct record_member {
    struct core_id id;
    struct slice certificate;
};

struct record {
    uint32_t count;        // number of entries: the description, then the value of each height
    struct slice *values;  // indexed by height; 0: the description
    struct slice *certificates;
    struct charter charter;
    struct record_member *members;  // ascending by id
    uint32_t member_count;
    struct core_hash *objects;  // objects that are available
    uint32_t object_count;
    struct slice council;   // the members' decisions on it (decided.h); empty: there were none
    struct core_id signer;  // the checkpoint's signer, or the peer that reports the record
    uint32_t newest;        // report the latest so many rounds, or up to twice as many; 0: all
};

bool record_has(const struct record *r, const struct core_hash *object);
// Gets the name in a member's certificate; false: there is none.
bool record_name(const struct record *r, const struct core_id *id, char out[CHARTER_NAME_MAX + 1]);
// "mycel/RUN": the name of the log and of its key.
void record_log_name(const struct core_hash *run, char out[RECORD_LOG_NAME]);

// Checks all entries in order and reports them (docs/reference/json.md). VERIFY_FAILED, with the first error and its
// height in `why`; NO_MEMORY.
CORE_MUST_USE enum core_err record_tell(const struct record *r, json_t **story, char why[RECORD_WHY_SIZE]);

// One trainer's part of a round, as it stands in the record.
struct record_unit {
    struct run_spec spec;
    struct manifest manifest;  // the manifest that the round started from
    struct commit commit;
    struct slice signed_commit;       // the trainer's signed commit; lives as long as the record
    const struct core_hash *tensors;  // roots of the committed update's tensors, ..
    uint32_t tensor_count;            // .. 0: not known
};
// Finds the unit of round `round` (from 1 on) and of a slot; -1: the first that can be replayed. NOT_FOUND.
CORE_MUST_USE enum core_err record_unit_find(const struct record *r, uint64_t round, int slot,
                                             struct record_unit *unit);
// NULL: the unit can be replayed with the available objects; else the reason why not.
const char *record_unit_lacks(const struct record *r, const struct run_spec *spec, const struct core_hash *params,
                              const struct commit *commit);

#endif
