// Test rows of the verb `train`, from the request to the beginning of the run's test (llm/node/models/run_test.h).
// Loop's thread, except where noted.
#ifndef LLM_NODE_TRAIN_TRAIN_TEST_H
#define LLM_NODE_TRAIN_TRAIN_TEST_H

#include "llm/node/models/runs.h"

struct session;
struct train_file;

struct train_test {
    uint8_t *rows;  // to be freed; NULL: the run has no test
    size_t size;
    json_int_t count, in_data;
};

// Cuts the rows off the end of the request's file, which is closed if it held nothing else. False: the session has
// failed.
bool train_test_take(struct session *s, struct train_file *file, struct train_test *out);
// Counts the rows that are in the training data, if that is a file of documents. For a worker, after train_data_make.
void train_test_compare(struct train_test *t, const struct train_file *file);
void train_test_begin(const struct train_test *t, const struct home *home, struct local_run *run);

#endif
