// A steward's signed report for one height, and the decided value that a quorum of reports make. No proposer chooses
// what counts, since any quorum has more than a third of the stewards who are honest. Pure; any thread.
#ifndef RUNS_TRAIN_PUBLIC_PUBLIC_REPORT_H
#define RUNS_TRAIN_PUBLIC_PUBLIC_REPORT_H

#include "runs/train/public/public_manifest.h"

enum { PUBLIC_REPORT_LIMIT = 3712, PUBLIC_REPORTS_LIMIT = 3 + PUBLIC_STEWARDS_MAX * (4 + PUBLIC_REPORT_LIMIT) };

struct public_report {
    struct core_hash run;
    struct core_id steward;
    uint64_t height;
    struct core_hash list;  // SEALS, OPENINGS: root of the object with its list (public_seal.h); else zero
    // These count only in a CUT. In other reports they tell the stewards what waits for a decision.
    uint64_t held;     // the set of units whose agreed update it holds
    uint64_t time_ms;  // its clock
    struct public_motion motion;
    enum public_rules rules;
    uint32_t waiting;  // since 2.1: its linked guests without a seal in this round, unless idle or excluded
    uint32_t result_count;
    struct public_verdict results[PUBLIC_VERDICTS_MAX];  // that it has computed itself, ascending by round and unit
    struct slice bytes;                                  // after decoding: a view of all its bytes
};

void public_report_encode(struct writer *w, struct public_report *report, const struct core_key *steward);
bool public_motion_equal(const struct public_motion *a, const struct public_motion *b);
// Checks form and signature. UNKNOWN_VERSION, TRUNCATED, MALFORMED, BAD_SIGNATURE.
CORE_MUST_USE enum core_err public_report_decode(struct slice bytes, struct public_report *report);

// The value of a height that is no manifest's: exactly a quorum of reports, ascending by steward.
struct public_reports {
    uint32_t count;
    struct public_report items[PUBLIC_STEWARDS_MAX];
    struct core_hash hash;  // after decoding: of the value's bytes
};
// Writes the `bytes` of each report.
void public_reports_encode(struct writer *w, const struct public_reports *reports);
// Checks that a quorum of the stewards of `opener`, the round's manifest, signed them for this height. Errors as above.
CORE_MUST_USE enum core_err public_reports_decode(struct slice value, const struct public_manifest *opener,
                                                  uint64_t height, struct public_reports *reports);

// The objects that a decided value adds to the run's record: its lists, or its step. Returns their number.
uint32_t public_value_objects(struct slice value, uint64_t height, struct core_hash roots[PUBLIC_STEWARDS_MAX]);

#endif
