// Voters of a run whose members come and go (run_spec.h: yields). Every member trains, and the present ones vote; if
// only two are present, one of them decides alone. So a member that disappears stops the run only if it decided alone
// and gave no notice.
//
// States of a run by its voters, and the decisions that change them. Each of these is a manifest of the round in
// progress with other votes (run_offer_voters), or the next round's manifest:
//
//   three or more, all present ones --one leaves, or is found dead--> the others; of two the one that stays
//   one alone --it gives notice--> another member that can go on (has what the round needs); no change where none can
//   one alone --three are present and know the last decision--> all of them
//
// A leaving member waits until all present ones have confirmed its notice (leave_notice.h), and then hands its vote to
// one of them. Otherwise, when several members stop at once, each could hand its vote to one that is stopping, too.
//
// Ephemeral members vote only while no lasting member works in the run. Lasting voters never hand their votes to them:
// if all lasting members stop, the run waits for one.
//
// A newcomer gets its vote when it has passed its first audit (audit.h), or when no admitted member works. Otherwise
// keys that compute nothing could outvote the others in the judgement of that very audit.
//
// Not all members can reach each other. Several members vote only if one of them, which proposes this, hears from all.
// "The one that stays" is a member on mains power rather than on battery, then the one with the longest uptime (struct
// job_availability). The proposer chooses; only the decision counts.
//
// Why a run's id can't get two histories:
//   1. The values up to h - 1 define the voters at height h (run_members_voters): all that have these values agree on
//      them.
//   2. The run's description, which the id identifies, names the voters at height 1.
//   3. With one set of voters at h, two values would need two quorums. These share a member, and no member signs
//      two values for one height and round, nor a later one against its lock (runs/ledger/consensus).
//   4. So all members with a value at h have the same one, and by 1 the same voters at h + 1. By induction there is one
//      chain.
//   5. A single voter is a quorum by itself, and so is its successor. The handover is decided by the one that could
//      decide alone until then; from the next height on it can't, whatever it misses or sleeps through. None of this
//      depends on time or on suspected deaths: those only determine when a change is proposed.
//   6. A member that lost some of its own votes (an older disk) first asks the others for them
//      (runs/ledger/chain/recall.c).
//      One that decided alone waits for all others if its home is known to be a copy (node/home/clone_check.h).
//
// If the member that decides alone is lost without notice, the others wait, since they can't know whether it goes on. A
// person can continue with another id, from the parameters that they have (`train --from`).
#ifndef RUNS_TRAIN_VOTERS_H
#define RUNS_TRAIN_VOTERS_H

#include "runs/train/run_parts.h"

// Are the votes in `m` possible? At least one member votes, and all do where the description doesn't say otherwise.
bool run_voters_sound(const struct run_spec *spec, const struct manifest *m);
// The member that decides alone at present, of several; NULL: none.
const struct core_id *run_alone(const struct run *r);
// This peer decides alone, and no other member has a link to it: it waits for none of their data.
bool run_cut_off(const struct run *r);
// Sets the votes of the next round's members.
void run_voters_next(const struct run *r, struct manifest *m);
// Should the voters change, and can that be decided now? Then `m` is proposed before any other value.
bool run_voters_wanted(struct run *r, struct manifest *m);

// Handles a member's announcement about itself (RUN_STATEMENT_AVAILABILITY).
void run_availability_heard(struct run *r, const struct statement *statement);
// The state that this peer keeps of another member; created if it doesn't exist.
struct member_availability *run_availability_make(struct run *r, const struct core_id *id);
void run_availability_reached(struct run *r, const struct core_id *id);
// A member, or this peer, is about to stop or sleep.
bool run_somebody_goes(const struct run *r);
void run_availability_tell(struct run *r, uint64_t now_ms, struct outbox *out);
// This peer wants to stop: would a short wait let the others go on sooner?
bool run_holds(const void *own);

#endif
