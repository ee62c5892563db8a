// Judgement of the audits in a decided cut: the accused units, their verdicts, and the convicted members. audit.h has
// the rules and the state, and only audit.c calls these functions. Pure; one owner.
#ifndef RUNS_TRAIN_JUDGEMENT_H
#define RUNS_TRAIN_JUDGEMENT_H

#include "runs/train/audit.h"

// Judges `a->reports`. `m` is the last manifest, with the present votes.
void judgement_hear(struct audits *a, const struct manifest *m);
// Are these the claims of the trainer on `slot` in the round `e`?
bool judgement_confirms(const struct audited_round *e, uint32_t slot, const struct core_hash *claim,
                        const struct core_hash *digest);
// Does a slot refer to the same member in the round `e` and in the present one?
bool judgement_was_member(const struct audits *a, const struct audited_round *e, uint32_t slot);

#endif
