// A steward's side of the driver. It carries messages, work and the council's votes into the jobs of public runs, and
// chooses what guests may fetch. Loop's thread.
#ifndef LLM_NODE_PUBLIC_STEWARD_PART_H
#define LLM_NODE_PUBLIC_STEWARD_PART_H

#include "llm/node/public/public_runs.h"
#include "runs/train/public/steward.h"

extern const struct public_role steward_role;  // its state is the struct public_runs

// The run that guests follow: the one in progress, else the latest finished one. NULL: there is none.
const struct job *steward_part_current(const struct public_runs *all);
// Have replacements left the run without a quorum of its stewards? It can never go on then.
bool steward_part_is_stranded(const struct public_runs *all, const struct job *job);
// Is the run finished or stranded, or have the stewards gone on to a later one without this peer seeing its end?
bool steward_part_is_over(const struct public_runs *all, const struct job *job);
// Passes an event to a run's job, and performs the effects.
void steward_part_tell(struct public_runs *all, const struct core_hash *run, const struct steward_event *event);

void steward_part_work(struct public_runs *all, struct slice payload);
// REFUSED: a peer of the sender's role doesn't send this. Errors of the job.
CORE_MUST_USE enum core_err steward_part_message(struct public_runs *all, const struct core_id *from,
                                                 const struct message *m);
void steward_part_guest_gone(struct public_runs *all, const struct core_id *guest);
void steward_part_second(struct public_runs *all);

#endif
