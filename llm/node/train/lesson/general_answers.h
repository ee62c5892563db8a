// A pretrained model's own answers to general questions, from before it is taught: the peer that starts a run mixes
// them into the run's data, so that the model keeps what it knew, and all members train on the same bytes. The home
// keeps them for the next run with this model (HOME/general/MODEL). Loop's thread.
//
//   start -> all answers are in the home -> ended, at once
//         -> the others are asked (answer_batch.h) -> written to the home -> ended
#ifndef LLM_NODE_TRAIN_LESSON_GENERAL_ANSWERS_H
#define LLM_NODE_TRAIN_LESSON_GENERAL_ANSWERS_H

#include <jansson.h>

#include "core/hash.h"
#include "llm/model/config.h"
#include "llm/node/train/lesson/general_questions.h"

struct inference;
struct runtime;

struct general_answers_task {
    struct inference *room;
    const struct runtime *rt;
    struct core_hash base;  // the model
    const struct model_config *config;
    const struct general_language *language;
    uint64_t most_ms;  // time limit; then only those answered by then are there
    // Called once. `answers`: an object with an answer for each question, "" for one that can't be used. The callee
    // releases it.
    void (*ended)(void *context, json_t *answers);
    void *context;
};

struct general_answers;

// `ended` may be called before this returns; then, and without memory, `*out` is NULL. False: no memory.
bool general_answers_start(struct general_answers **out, const struct general_answers_task *task);
void general_answers_second(struct general_answers *g);
void general_answers_cancel(struct general_answers *g);  // `ended` isn't called

// The questions to mix in with their answers, as documents (llm/model/text/documents.h), in malloc'd memory; their
// number in `count`. Empty: there are none, or no memory.
struct slice general_answers_documents(const json_t *answers, const struct general_language *language, size_t *count);

#endif
