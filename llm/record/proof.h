// A proof that a trainer's part of a round is wrong, as one small file. It has the input of that part, signed by the
// run's voters, and the trainer's signed commit to the result. If the run's members found the error, it also has the
// audits of a quorum. The proof is an accusation: record_verify computes the part again to check it.
// docs/specs/record-format.md has the bytes. Pure; any thread.
#ifndef LLM_RECORD_PROOF_H
#define LLM_RECORD_PROOF_H

#include "llm/record/story.h"

enum { PROOF_LIMIT = 64 << 10 };  // bytes

struct proof {
    struct core_hash run;
    struct charter charter;
    struct record_unit unit;  // its views point into the proof's bytes, or into this struct
    char trainer[CHARTER_NAME_MAX + 1];
    struct core_hash tensors[PROOF_LIMIT / CORE_HASH_SIZE];
    uint32_t judges;  // members that computed the same, but something else than the trainer: a quorum, or 0
};

// Finds the audits of those members in a record; returns their number, 0 without a quorum. `words` has room for
// RUN_MEMBERS_MAX.
uint32_t proof_judges(const struct record *r, const struct record_unit *unit, struct slice *statements);

bool proof_begins(struct slice bytes);  // do the first bytes mark a proof?
// For a unit of a record that record_tell has read. NOT_FOUND: the record lacks the trainer's certificate. TOO_LARGE:
// the run's members changed too often before that round.
CORE_MUST_USE enum core_err proof_write(const struct record *r, const struct record_unit *unit, struct writer *w);
// For untrusted bytes. VERIFY_FAILED, with the first error in `why`.
CORE_MUST_USE enum core_err proof_read(struct slice bytes, struct proof *p, char why[RECORD_WHY_SIZE]);

#endif
