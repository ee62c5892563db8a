// Shortens a run's journal (its records: runs/job.h). Decisions before the last base move to the old decisions
// (old_decisions.h), other records before it are deleted, and so are votes for decided heights and statements that
// later ones replace. The owner of the run's journal calls this.
#ifndef NODE_HOME_RUN_JOURNAL_H
#define NODE_HOME_RUN_JOURNAL_H

#include "core/hash.h"
#include "node/home/home.h"
#include "node/home/journal.h"

// OK: the journal is short. On an error it is complete, and `*usable` says whether you may append more.
CORE_MUST_USE enum core_err run_journal_shorten(struct journal *j, const struct home *home, const struct core_hash *run,
                                                bool *usable);

// Passes every decided value on disk, from height `from` on, to `each`, until that returns false; also works while
// another thread shortens the journal. Any thread. NOT_FOUND: there is no journal; TRUNCATED: some heights are missing;
// IO, NO_MEMORY.
CORE_MUST_USE enum core_err run_decisions_each(const struct home *home, const struct core_hash *run, uint64_t from,
                                               bool (*each)(void *context, uint64_t height, struct slice value,
                                                            struct slice certificate),
                                               void *context);

#endif
