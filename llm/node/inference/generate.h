// Text generation for this peer itself: `chat`, `generate`, and training runs that ask their model. The text joins
// those of a served model; a model that isn't served is opened for it, and closed soon after the last text. The same
// task gives the same bytes on every peer and device. Loop's thread.
//
//   generate_start -> waits until a runner is READY -> asked --progress, progress, ..--> ended
//                            ^                           |
//                            +---- the model isn't served any more: the text begins again, and what was passed on is
//                                  left out
#ifndef LLM_NODE_INFERENCE_GENERATE_H
#define LLM_NODE_INFERENCE_GENERATE_H

#include "llm/model/answer/question.h"
#include "llm/node/inference/inference.h"
#include "llm/node/inference/loaded.h"

struct generation;

enum { GENERATE_TEXT = 512 };  // maximum bytes of a piece

// The result.
struct generated {
    uint64_t tokens;        // that were written
    size_t left_out;        // number of messages that exceed the model's context
    enum question_end end;  // GOES_ON: the requester ended it
};

struct generate_task {
    struct inference *room;
    struct model_config config;     // sizes of the model, with the run's adapter
    struct core_hash base;          // the model's file; zero: a model of bytes
    struct trained_params trained;  // `state` is taken over
    struct slice prompt;            // text to continue; with `chat`, messages (conversation_add). It is copied
    bool chat;
    uint64_t max_tokens;
    // missing values (llm/model/files/sampling_defaults.h) come from the model; models of bytes use only temperature
    // and seed
    struct sampling sampling;
    float repeat_penalty;  // 0: the model's (llm/model/answer/logit_bias.h)
    struct stops stops;
    // Receives at most GENERATE_TEXT bytes, valid during the call. False: the text ends here.
    bool (*progress)(void *context, struct slice text, bool last);
    // Called once. `why` has details of the error, or is "".
    void (*ended)(void *context, enum core_err err, const char *why, const struct generated *what);
    void *context;
};

// NO_MEMORY.
CORE_MUST_USE enum core_err generate_start(struct generation **out, const struct generate_task *task);
// Stops the callbacks, also during one of them.
void generate_cancel(struct generation *g);

// ---- for the room's driver and for served models ----
void generate_second(struct inference *room);
// The runner is about to be closed: its texts go on with another one.
void generate_leave(struct inference *room, const struct runner *r);
void generate_stop(struct inference *room);  // ends all with INTERRUPTED

#endif
