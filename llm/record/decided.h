// Council decisions in a run's record: those to begin, end or change the run, with the voters, the proposals and the
// signed votes. The reader checks them and trusts nobody.
//
//   the council's description, then (value, certificate) of its decisions in order, all slices: those about voters up
//   to the last relevant decision, and those that opened and closed each relevant proposal
#ifndef LLM_RECORD_DECIDED_H
#define LLM_RECORD_DECIDED_H

#include "runs/peer.h"
#include "llm/record/story.h"

// `bytes` is malloc'd; NULL and empty if no council decided on the run. `council` may be NULL. NO_MEMORY.
CORE_MUST_USE enum core_err record_decided_gather(const struct peer *peer, const struct job *council,
                                                  const struct run_spec *spec, const struct core_hash *run,
                                                  uint8_t **bytes, size_t *size);
// Reports the proposals as a list, in the form of `council ls` (docs/reference/json.md). VERIFY_FAILED with `why`,
// NO_MEMORY.
CORE_MUST_USE enum core_err record_decided_tell(const struct record *r, const struct run_spec *spec,
                                                const struct core_hash *run, json_t **list, char why[RECORD_WHY_SIZE]);
// Calls `each` for all members that proposed or voted.
void record_decided_people(struct slice bytes, void (*each)(void *context, const struct core_id *id), void *context);

#endif
