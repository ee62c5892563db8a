// A cut decides which acknowledged commits of a round count. It holds the signed commits themselves, so any peer with a
// decided cut can check, pull and sum everything in it. Pure; any thread.
#ifndef RUNS_TRAIN_CUT_H
#define RUNS_TRAIN_CUT_H

#include "runs/train/commit.h"
#include "runs/train/manifest.h"

struct cut {
    struct core_hash run;
    uint64_t height;
    uint64_t round;
    // starts at 0; increases when a listed shard is lost with all its holders, or when no member can commit
    uint32_t attempt;
    struct core_hash manifest;  // the head that the cut continues
    uint32_t count;             // number of commits, ascending by slot; 0: the round collects again, for attempt + 1
    struct slice commits[RUN_MEMBERS_MAX];  // signed bytes: views into the encoded or decoded data
    uint64_t slots;                         // set when decoded: the commits' slots
};

void cut_encode(struct writer *w, const struct cut *c);
// Checks the form only: reads no more of the commits than the order of slots, and checks no signatures (commits.c does,
// for those that it hasn't seen). UNKNOWN_VERSION, TRUNCATED, MALFORMED.
CORE_MUST_USE enum core_err cut_decode(struct slice bytes, struct cut *c);
// VALUE_CUT, VALUE_MANIFEST, or 0: neither.
enum value_kind value_kind_of(struct slice value);
uint64_t value_round_of(struct slice value);  // the round of either kind

#endif
