// Answers of one model to many questions, several at a time, each the most probable one: the same parameters and
// questions give the same answers on every peer. Loop's thread.
#ifndef LLM_NODE_INFERENCE_ANSWER_BATCH_H
#define LLM_NODE_INFERENCE_ANSWER_BATCH_H

#include <jansson.h>

#include "llm/node/models/model_choice.h"

struct inference;
struct runtime;
struct snapshot;

enum { ANSWER_BATCH_MAX = 160, ANSWER_BATCH_TOKENS = 48 };  // questions; maximum tokens of a first sentence

struct answer_batch_task {
    struct inference *room;
    const struct runtime *rt;
    struct model_choice choice;    // the model; without a run its file's parameters
    struct snapshot *state;        // the run's parameters, held during the batch; NULL: they are on disk
    const char *const *questions;  // copied
    size_t count;
    // For each question, the bytes of its answer that are needed, or 0 for its first sentence; copied. NULL: all first
    // sentences.
    const size_t *needed;
    uint64_t most_ms;  // time limit, after which the other questions stay without an answer; 0: none
    // Called once. `answers`: a text for each question, in order; null: the time was over, or the model failed. With
    // `sentence`, "" is an answer whose first sentence didn't end. The callee releases them.
    void (*ended)(void *context, json_t *answers);
    void *context;
};

struct answer_batch;

// NULL: no memory, or no questions; `ended` isn't called.
struct answer_batch *answer_batch_start(const struct answer_batch_task *task);
// Call it about once a second: ends a batch that is out of time.
void answer_batch_second(struct answer_batch *b);
void answer_batch_cancel(struct answer_batch *b);  // `ended` isn't called

// Size of the text up to the end of its first sentence; 0: that may follow; ANSWER_BATCH_NONE: the line ends without
// one, as before a list. Pure.
#define ANSWER_BATCH_NONE SIZE_MAX
size_t answer_batch_sentence(const char *text, size_t size);

#endif
