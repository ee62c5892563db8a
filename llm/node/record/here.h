// A run's objects on this peer: parameters and own updates in the run's folder, the data and the trained model in the
// store. Any thread except the loop's, since it reads and hashes whole files.
#ifndef LLM_NODE_RECORD_HERE_H
#define LLM_NODE_RECORD_HERE_H

#include "node/store/shared_store.h"
#include "llm/node/models/snapshot.h"
#include "runs/ledger/record/write.h"
#include "llm/record/story.h"

enum record_object_kind { RECORD_PARAMS, RECORD_UPDATE, RECORD_RESIDUAL, RECORD_STORED };

struct record_object {
    struct core_hash root;
    enum record_object_kind kind;
    char file[RUN_FILE_NAME];  // unless it is stored
};

struct record_here {
    const struct home *home;
    struct shared_store *store;
    struct core_hash run;
    struct run_spec spec;
    uint64_t from_round;  // parameters of earlier rounds aren't wanted, ..
    bool no_stored;       // .. nor the data and the model
    struct record_object *objects;
    uint32_t count;
};

// Finds those that the record refers to; own updates and residuals only with `updates`. For runs on private data it
// finds none.
CORE_MUST_USE enum core_err record_here_find(struct record_here *h, const struct record *r, bool updates);
// Skips an object that has been deleted or damaged meanwhile.
CORE_MUST_USE enum core_err record_here_write(const struct record_here *h, uint32_t index, struct record_writer *w);
void record_here_free(struct record_here *h);

#endif
