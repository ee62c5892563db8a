// Test of a run (`train --test`): how many test rows its model answers rightly before and after the training. Only the
// peer that started the run has it. The verb `train` begins it (llm/node/train/train_test.h), and the driver of tasks
// has the rows scored (llm/node/evaluate/run_scores.h). Loop's thread, except where noted.
//
//   HOME/runs/RUN/test        this state, as JSON
//   HOME/runs/RUN/test-rows   the rows (llm/model/text/test_rows.h), until the test is over
#ifndef LLM_NODE_MODELS_RUN_TEST_H
#define LLM_NODE_MODELS_RUN_TEST_H

#include <jansson.h>

#include "node/home/home.h"

enum { RUN_TEST_BYTES_MOST = 16 << 20, RUN_TEST_UNKNOWN = -1 };

struct run_test {
    enum run_test_stage { RUN_TEST_NONE, RUN_TEST_BEFORE, RUN_TEST_AFTER, RUN_TEST_OVER } stage;
    bool at_home;  // the rows don't leave this peer
    json_int_t rows;
    // ---- each may be RUN_TEST_UNKNOWN ----
    json_int_t in_data;  // rows whose prompt is in the training data, too
    json_int_t before, right;
    json_int_t unfit;  // llm/model/answer/exact_match.h
    json_int_t round;  // whose parameters `right` is of
    // ---- the present stage ----
    json_int_t scored;      // rows so far
    struct core_hash task;  // that scores them; zero: none
    char failure[160];      // "": none
};

static inline bool run_test_pending(const struct run_test *t)
{
    return t->stage == RUN_TEST_BEFORE || t->stage == RUN_TEST_AFTER;
}

// Stores the rows of a new test. Errors of home_write.
CORE_MUST_USE enum core_err run_test_write_rows(const struct home *home, const struct core_hash *run,
                                                struct slice rows);
// The caller frees `*rows`. Errors of home_read. Any thread.
CORE_MUST_USE enum core_err run_test_read_rows(const struct home *home, const struct core_hash *run, uint8_t **rows,
                                               size_t *size);
// Also deletes the rows of a test that is over.
void run_test_save(const struct home *home, const struct core_hash *run, const struct run_test *t);
struct run_test run_test_load(const struct home *home, const struct core_hash *run);  // without a file: NONE
json_t *run_test_json(const struct run_test *t);                                      // as in the JSON; null for NONE

#endif
