// Wrong work in a run's parameters: the first round whose parameters can't be trusted, according to the audits
// (audit.h). A summed unit is wrong work if it was found wrong, is disputed, or is a convicted member's and no voter
// has confirmed it. All later parameters descend from it.
//
// Audits know only the last few rounds, while a conviction concerns a member's whole past, also before it left and
// returned. So each trainer has an account of its unconfirmed units, which lasts as long as the run.
//
// Invariants
//   1. The result depends on decided values alone.
//   2. Once there is wrong work, its first round can only become an earlier one.
//   3. A unit enters at most one account, once.
// Pure; one owner.
#ifndef RUNS_TRAIN_TAINT_H
#define RUNS_TRAIN_TAINT_H

#include "runs/train/audit.h"

// These numbers are stored.
enum wrong_cause { WRONG_WORK_FOUND = 1, WRONG_WORK_DISPUTED, WRONG_WORK_UNAUDITED };
const char *wrong_cause_name(enum wrong_cause cause);  // "wrong", "disputed" or "unaudited"

// The earliest unit of wrong work.
struct wrong_work {
    uint64_t round;  // the first round whose parameters hold it, counted from 1; 0: there is none
    enum wrong_cause cause;
    struct core_id trainer;
};

struct taint_account {
    struct core_id trainer;
    bool convicted;
    uint64_t first;         // the round of its first unconfirmed unit, counted from 1; 0: it has none
    uint64_t units, worth;  // the number of those units, and their credit
};

// Zeroed, it is that of a new run.
struct taint {
    struct wrong_work first;
    struct taint_account *accounts;
    uint32_t count, capacity;
    uint64_t booked[AUDIT_LATE + 2];  // as audits.rounds: the units that are in the accounts
    // The credit for each unit, indexed as audits.rounds and by slot. NULL: the owner counts no credits.
    const uint64_t (*worth)[RUN_MEMBERS_MAX];
};

void taint_close(struct taint *t);
// Call them after audits_enter and audits_cut.
void taint_enter(struct taint *t, const struct audits *a);
void taint_cut(struct taint *t, const struct audits *a);
bool taint_has_convicted(const struct taint *t, const struct core_id *id);

// The state at the beginning of a round. A malformed one fails the reader.
size_t taint_size(const struct taint *t);
void taint_write(struct writer *w, const struct taint *t);
void taint_read(struct reader *in, struct taint *t);

#endif
