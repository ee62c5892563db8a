// All decided values of a run, for reports and exports of its record. They are in an unnamed, mapped file, so a long
// run needs memory only for two views of each. Any thread.
#ifndef LLM_NODE_RECORD_DECISIONS_H
#define LLM_NODE_RECORD_DECISIONS_H

#include "node/home/home.h"
#include "runs/ledger/record/record.h"

struct record_decisions {
    uint8_t *map;
    size_t size;
};

// Adds the description, which must outlive the record, and the run's values and certificates; the record's lists are
// malloc'd. NO_SPACE, NO_MEMORY, TOO_LARGE, and errors of run_decisions_each (node/home/run_journal.h).
CORE_MUST_USE enum core_err record_decisions_open(struct record_decisions *d, const struct home *home,
                                                  const struct core_hash *run, struct slice description,
                                                  struct record *r);
void record_decisions_close(struct record_decisions *d);

#endif
