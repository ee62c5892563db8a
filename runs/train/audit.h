// Audits: at times a member repeats another member's part of the last round instead of training; if its result has
// other bits, all members repeat that part. This file computes the audits and their consequences from a run's decided
// cuts; run.c and history.c share it, so that members and outside readers reach the same result. Pure; one owner.
//
// Selection. Each member has a chain of secrets, each being the hash of the next round's, and its commits reveal one
// after the other. So nobody knows a secret before its round, and its owner can't choose another one (except for the
// first of AUDIT_CHAIN rounds). Secrets are derived from the member's key: restored from a backup, it has the same. The
// secret and the last cut's hash determine whether the member audits in a round, and which of the cut's trainers.
// Voters check that: the commit of a member that should have audited, or audited another trainer, doesn't count.
//
// Result of an audit. The auditor's commit has no update, but the repeated unit's results: the root of the update, the
// loss, and the trace, which is a hash of all steps' losses. The trainer's commit holds only the hash of the trace, so
// an auditor that hasn't computed can't know it. These three make a claim; a false loss is as wrong as a false update.
// An auditor that no longer has the unit's input skips the audit.
//
// A newcomer's first commit is always an audit: so a member that doesn't compute is found before the run sums anything
// of it.
//
// An audit that contradicts its trainer's commit and misses its cut is announced again in the next rounds, in place of
// an update, until a cut contains it. The present secret leads back to the one that selected the unit, so an auditor
// can't accuse a member that it didn't have to audit, nor accuse it twice.
//
// Judgement. If a claim differs from its trainer's, the cut is void, and the round collects again: this time every
// member's own claim about that unit, and no updates. Equal claims of a quorum of that round's members decide. Every
// member with another claim is removed by the next manifest: the trainer, or an auditor that invented a result. Without
// such a quorum the unit is disputed, and nobody is removed. Then the round collects updates, without audits.
//
//   cut 0 (updates and audits) --all agree--> summed
//                              '--one differs--> cut 1 (audits of that unit alone) --> cut 2 (updates) --> summed
//
// Shards. In runs that may be sparse an auditor also encodes the update, and reports the digest of its
// shards and residuals (commit.h). That is a second claim, judged like the first. For a sparse unit the auditor needs
// its trainer's residual (residuals.h); if it doesn't get that, it reports no digest, and all members try. If no digest
// has a quorum then, but a quorum doesn't confirm the trainer's, the residual counts as withheld. The next manifest
// removes its trainer, but nobody calls it a liar: it may have been switched off.
//
// Invariants: 1. The consequences of a cut depend on decided values alone. 2. Fewer members than a quorum can't remove
// anybody. 3. A member that reports what it computed is called a liar only if a quorum computed something else. 4.
// Audits add at most two cuts to a round.
#ifndef RUNS_TRAIN_AUDIT_H
#define RUNS_TRAIN_AUDIT_H

#include "runs/train/cut.h"

enum {
    AUDIT_CHAIN = 1024,  // rounds, after which a new chain of secrets begins
    AUDIT_LATE = 4,      // rounds by which an audit may be late: members keep the parameters for so long
};

// ---- secrets ----

struct core_hash audit_secret(const struct core_key *key, const struct core_hash *run, uint64_t round);
// Can `secret` be the member's secret of `round`, if `known` was the one of `known_round`?
bool audit_secret_holds(const struct core_hash *known, uint64_t known_round, const struct core_hash *secret,
                        uint64_t round);
// Selects by a member's secret, the last cut's hash and the `slots` whose updates that cut summed: does the member
// audit, and which slot?
bool audit_drawn(const struct core_hash *secret, const struct core_hash *cut, uint64_t slots, uint32_t own,
                 uint32_t rate, uint32_t *slot);

// ---- verdict on one unit ----

enum audit_verdict { AUDIT_OPEN, AUDIT_RIGHT, AUDIT_WRONG, AUDIT_DISPUTED };

// Sets contain slots.
struct audit_case {
    enum audit_verdict verdict;
    uint32_t trainer, quorum;
    uint64_t members, claimed;
    struct core_hash claims[RUN_MEMBERS_MAX];
};

void audit_begin(struct audit_case *c, uint32_t trainer, const struct core_hash *committed, uint64_t members,
                 uint32_t quorum);
// Adds a member's claim. Only its first claim counts; the trainer's claim is its commit.
void audit_say(struct audit_case *c, uint32_t slot, const struct core_hash *claim);
void audit_end(struct audit_case *c);  // no more claims are waited for
uint64_t audit_leavers(const struct audit_case *c);

// ---- audits of a run ----

// The audits in a cut.
struct audit_reports {
    uint64_t auditors;                         // slots of the auditors, ..
    struct audit_unit units[RUN_MEMBERS_MAX];  // .. the units that they audited, ..
    struct core_hash claims[RUN_MEMBERS_MAX], digests[RUN_MEMBERS_MAX];
};

// A round, as it was summed.
struct audited_round {
    bool here;
    uint64_t round;
    uint64_t members, trained;  // slots
    struct core_id ids[RUN_MEMBERS_MAX];
    struct core_hash claims[RUN_MEMBERS_MAX], digests[RUN_MEMBERS_MAX];
    // The selection in this round: its input, the possible auditors, and the units of the round before to choose from.
    struct core_hash cut;
    uint64_t able, drawable;
    uint64_t first;  // members that had no commit in any earlier cut
    // Auditors whose audits this round's cuts have settled, and how many rounds earlier these were selected.
    uint64_t settled;
    uint32_t late[RUN_MEMBERS_MAX];
};

struct audits {
    uint32_t rate;  // audits in RUN_AUDIT_UNIT rounds; 0: none, and all updates of a cut are summed
    enum ledger_fault_model model;
    bool covers_shards;                           // else all digests are zero
    uint64_t round;                               // round in progress
    struct audited_round rounds[AUDIT_LATE + 2];  // indexed by round
    struct audit_reports reports;                 // of the last cut
    bool judging;                                 // all members repeat one unit
    struct audit_unit judged_unit;                // the last unit judged in this round
    struct audit_case judged, judged_digest;
    uint64_t unserved;                      // slots that didn't get that unit's residual
    bool withheld;                          // in this round a quorum didn't, ..
    struct core_id withholder;              // .. from this trainer
    uint32_t found_count;                   // members whose claim contradicts a quorum's, ..
    struct core_id found[RUN_MEMBERS_MAX];  // .. in this round: the next manifest removes them
    struct {
        struct core_id id;
        uint64_t round;
        struct core_hash secret;
    } shown[RUN_MEMBERS_MAX];  // by slot; a zero secret: none revealed yet
};

void audits_open(struct audits *a, const struct run_spec *spec);
// Applies the first manifest of a round.
void audits_enter(struct audits *a, const struct manifest *m);
// Applies a decided cut of the round that `m` opened. Returns the slots whose updates are summed; none: the round
// collects again.
uint64_t audits_cut(struct audits *a, const struct manifest *m, const struct cut *cut);
bool audits_found(const struct audits *a, const struct core_id *id);
bool audits_unit_is_wrong(const struct audits *a);  // the last judged one
// Must the next manifest remove that member?
bool audits_remove(const struct audits *a, const struct core_id *id);
// Saves the state after all cuts before the round that has just begun, at most AUDITS_LIMIT bytes; audits_read restores
// it after audits_open. MALFORMED.
enum { AUDITS_LIMIT = (AUDIT_LATE + 2) * (128 + RUN_MEMBERS_MAX * 97) + RUN_MEMBERS_MAX * 72 + 16 };
void audits_write(struct writer *w, const struct audits *a);
CORE_MUST_USE enum core_err audits_read(struct reader *r, struct audits *a);
// NULL: it is too old.
const struct audited_round *audits_round(const struct audits *a, uint64_t round);
// The round of the unit that an audit in the present round refers to.
const struct audited_round *audits_round_of(const struct audits *a, const struct audit_unit *unit);

// Must the member on `slot` audit in that attempt of the round, and which unit?
bool audits_due(const struct audits *a, const struct manifest *m, uint32_t attempt, uint32_t slot,
                const struct core_hash *secret, struct audit_unit *unit);
// Is this commit valid for the round's present attempt? It must reveal the right secret, and be an audit where one is
// due, or a late one.
bool audits_allow(const struct audits *a, const struct manifest *m, const struct commit *c);

#endif
