// Rounds of a followed run: the parameters that each one ended with, and whether the record has them. Round r is
// replayed from those of round r - 1. One thread.
#ifndef LLM_TOOLS_RECORD_ROUNDS_H
#define LLM_TOOLS_RECORD_ROUNDS_H

#include "llm/jobs/train/model_spec.h"
#include "tools/record/draft.h"

enum { ROUND_TRIES = 3 };

struct followed_rounds {
    struct run_spec spec;
    struct followed_round {
        struct core_hash params;
        bool is_kept;
        uint8_t tries;  // to get them; at ROUND_TRIES they are given up
    } * of;
    uint32_t count;    // the closed rounds, and round 0
    uint32_t entries;  // of the log that were read
    bool has_ended, has_data, has_base;
};

// Reads the entries that are new, and notes which objects the folder lists. MALFORMED, NO_MEMORY.
CORE_MUST_USE enum core_err followed_rounds_read(struct followed_rounds *r, const struct record_folder *f);
// Notes the rounds whose parameters the folder has.
void followed_rounds_note_kept(struct followed_rounds *r, const struct record_folder *f);
// The first round whose parameters are still wanted; `count` if the record has all that it can get.
uint32_t followed_rounds_first_wanted(const struct followed_rounds *r);
// Asks the other members for the wanted parameters, which this peer lacks since it was offline, and adds them to the
// draft. Returns an exit status, after printing an error.
int followed_rounds_fetch(struct followed_rounds *r, struct record_draft *d);
// Lists the rounds that can't be replayed, as pairs of the first and the last. `*count` receives their number.
json_t *followed_rounds_missed(const struct followed_rounds *r, uint32_t *count);

// Gets an object into a file as `store get` does, but silently: that no member has it is no error here.
bool record_fetch_object(const char *home, const struct core_hash *root, int file);

#endif
