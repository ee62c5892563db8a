// Proof that a member of a run signed two contradicting statements for one place: two votes or proposals for one
// (height, round, step), or two statements of the run's job that its kind finds contradictory (training: two commits
// for one (round, attempt)). Both have the liar's own signature, so any peer can deliver the proof. Pure; any thread.
// docs/specs/run-format.md has the bytes.
#ifndef RUNS_LEDGER_CHAIN_EVIDENCE_H
#define RUNS_LEDGER_CHAIN_EVIDENCE_H

#include "runs/ledger/vote.h"

enum {
    EVIDENCE_STATEMENT_LIMIT = 800,  // bytes of one signed statement
    EVIDENCE_LIMIT = 2 + 2 * (4 + EVIDENCE_STATEMENT_LIMIT),
};

enum evidence_kind {
    EVIDENCE_VOTES = 1,
    EVIDENCE_COMMITS = 2,
    EVIDENCE_WORK = 3,  // not a pair of statements: the job's own decisions prove it (chain_convict)
};

struct evidence {
    enum evidence_kind kind;
    struct core_hash run;
    struct core_id liar;
    uint64_t at;  // height of the votes, round of the commits
    struct slice first, second;
};

// Checks the form and signatures of `first` and `second`, and that they contradict each other; fills in run, liar and
// `at`. MALFORMED, UNKNOWN_VERSION, TRUNCATED, BAD_SIGNATURE.
typedef enum core_err evidence_judge(struct evidence *e);

// Writes a pair of contradicting votes, whose signatures were checked. The same pair gives the same bytes on every
// peer.
void evidence_of_votes(struct writer *w, const struct ledger_vote *a, const struct ledger_vote *b);
void evidence_of_words(struct writer *w, struct slice a, struct slice b);
// Checks the form, both signatures, and that the statements contradict each other; `words` checks those of the job.
// MALFORMED, UNKNOWN_VERSION, TRUNCATED, BAD_SIGNATURE; TOO_LARGE.
CORE_MUST_USE enum core_err evidence_decode(struct slice bytes, evidence_judge *words, struct evidence *e);
const char *evidence_kind_text(enum evidence_kind kind);  // "voted twice", "committed twice", ..

#endif
