// Verifies a run's exported record without a daemon, a home or a network. Any thread.
#ifndef LLM_RECORD_VERIFY_H
#define LLM_RECORD_VERIFY_H

#include <jansson.h>
#include <stdbool.h>

#include "runs/ledger/record/folder.h"

struct record_order {
    const char *folder;  // only for a proof: the record with its objects
    bool replay;         // repeat one unit
    const char *unit;    // "ROUND/SLOT", "ROUND"; NULL: the newest replayable one
    const char *proof;   // where to write a proof if that unit is wrong (llm/record/proof.h); NULL: nowhere
    void (*computing)(void *context, const json_t *unit);  // called when the computation begins; may be NULL
    void *context;
};

// Reports the record in an open folder (docs/reference/json.md, *record show*), with `replay` if that was requested.
// VERIFY_FAILED, with the first error in the folder's `why`: an entry, a height; if a replay differs, there is a
// report, too. NOT_FOUND: no such unit. USAGE, NO_MEMORY, IO.
CORE_MUST_USE enum core_err record_verify(struct record_folder *f, const struct record_order *order, json_t **story);

bool record_is_proof(const char *path);  // do the file's first bytes mark a proof?
// The same for a proof file. Its unit is computed with the objects of the record at order->folder; NULL: there is none.
// The report says which trainer the proof accuses, and of what. VERIFY_FAILED with a report: that part is indeed wrong.
CORE_MUST_USE enum core_err record_verify_proof(const struct record_order *order, const char *path, json_t **story,
                                                char why[RECORD_WHY_SIZE]);

#endif
