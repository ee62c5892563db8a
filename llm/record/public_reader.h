// Reader of a public run's log, which trusts nobody. It takes the log round by round, checks who signed each entry, and
// derives each manifest by the stewards' own rules (runs/train/public/public_round.h). The log may grow meanwhile. The
// models and the steps between them are public_replay.h's. One thread.
//
// Invariants
//   1. The stewards of the description and of each manifest are a roster that follows from the charter.
//   2. A quorum of the last manifest's stewards has certified each entry.
//   3. Unless `skips_rules`, each manifest has the derived bytes, with its own step, model and held-out loss.
#ifndef LLM_RECORD_PUBLIC_READER_H
#define LLM_RECORD_PUBLIC_READER_H

#include "llm/record/public_credit.h"
#include "runs/ledger/record/folder.h"

// An object's kind says where its parts end.
enum public_object_kind { PUBLIC_OBJECT_BYTES, PUBLIC_OBJECT_PARAMS, PUBLIC_OBJECT_DATA };

// Gets a verified object's parts, one after the other. The caller releases them by record_file_free.
struct public_source {
    enum core_err (*get)(void *context, const struct core_hash *root, enum public_object_kind kind,
                         struct slice *bytes);
    void *context;
};
struct public_source public_source_of_folder(struct record_folder *f);

// The facts of a manifest that reports need for all rounds.
struct public_summary {
    uint64_t back_round;
    double loss, held_out_loss;  // of the round that it closes; 0: none
    bool has_step;
    bool is_full;         // all places are taken in the round that it opens
    bool is_returned_to;  // it is a later manifest's `back_round`
    bool is_void;         // that round is; see public_reader_mark_void
};

struct public_steward_name {
    struct core_id id;
    char name[CHARTER_NAME_MAX + 1];
};

struct public_reader {
    const struct record *record;
    struct public_source source;
    bool skips_rules;  // it then reads no lists, and knows no credit
    char *why;         // RECORD_WHY_SIZE bytes, for the details of an error
    // ---- after public_reader_open ----
    struct public_spec spec;
    struct core_hash run;
    struct public_stewards *rosters;
    uint32_t roster_count, roster_at;  // `roster_at` is that of `head`
    struct public_steward_name *names;
    uint32_t name_count;
    struct public_manifest head;
    struct public_summary *summaries;  // by the manifest's round, up to that of `head`
    struct public_state state;
    struct public_credit credit;
};

// Fill in the first four fields of a zeroed reader. It reads the description and the manifest of round 0. Close it in
// any case. All functions: VERIFY_FAILED, NO_MEMORY, and the source's errors; the reader can then only be closed.
CORE_MUST_USE enum core_err public_reader_open(struct public_reader *r);
void public_reader_close(struct public_reader *r);
// Reads the record's replacements again, after they have grown.
CORE_MUST_USE enum core_err public_reader_take_rosters(struct public_reader *r);
// Has the log a whole round after `head`?
bool public_reader_has_round(const struct public_reader *r);
// Does that round end with stewards that the record's replacements don't lead to?
bool public_reader_lacks_roster(const struct public_reader *r);
CORE_MUST_USE enum core_err public_reader_take_round(struct public_reader *r);
// Takes all rounds, requires that the log ends with the last one, and marks the void ones.
CORE_MUST_USE enum core_err public_reader_take_all(struct public_reader *r);
// Marks the rounds that the model of `head` doesn't descend from.
void public_reader_mark_void(struct public_reader *r);

void public_reader_manifest(const struct public_reader *r, uint64_t round,
                            struct public_manifest *out);  // up to `head`
const char *public_reader_steward_name(const struct public_reader *r,
                                       const struct core_id *id);  // NULL: it never was one
// Writes `why`, and returns VERIFY_FAILED.
__attribute__((format(printf, 2, 3))) enum core_err public_reader_refuse(const struct public_reader *r,
                                                                         const char *format, ...);

#endif
