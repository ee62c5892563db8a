// The start of a run that the verb `train` has planned: a worker prepares its data and its first parameters, and the
// loop then starts it, proposes it, or only answers with its plan.
#ifndef LLM_NODE_TRAIN_TRAIN_START_H
#define LLM_NODE_TRAIN_TRAIN_START_H

#include "llm/node/train/follow.h"
#include "llm/node/train/run_inputs.h"
#include "llm/node/train/train_data.h"
#include "llm/node/train/train_order.h"
#include "llm/node/train/train_test.h"
#include "node/runtime.h"

struct train_state {
    struct follower follower;  // first
    struct train_request request;
    struct work_parts *work;
    struct progress_questions *asks;
    struct lesson_tests *tests;
    // The stream.
    uint8_t *bytes[2];
    size_t size[2], capacity[2];
    uint32_t parts;
    struct train_file file;   // sent with the request
    struct train_test test;   // the end of that file, ..
    uint8_t *tokenizer;       // .. before a new model's tokenizer, of which `request` has a view
    _Atomic bool *preparing;  // setting it ends the preparation; NULL: none is running
    // While inputs are being fetched, or the model is asked for what it knows.
    struct prepare_job *waiting;
    struct general_answers *asked;
    bool told_asked;
};

struct prepare_job {
    struct worker_job job;
    struct work_parts *work;  // for a worker: store only
    struct control_server *control;
    uint64_t session;
    struct run_spec spec;
    struct run_inputs inputs;
    struct train_data data;
    struct train_test test;
    char data_name[RUN_DATA_NAME], why[CONFIG_WHY_SIZE];
    struct train_plan plan;
    uint64_t memory_bytes;  // this peer's budget
    const struct general_language *language;
    struct writer blank;  // the file of a new model of tokens
    json_t *general;      // answers to general questions; NULL: it wasn't asked
    size_t mixed;         // number of them that are mixed in
};

// The first field of a prepare_job. When it is done, it answers the session and frees the job.
struct worker_job train_start_job(void);
void prepare_free(struct prepare_job *j);

#endif
