// Room in which this peer runs models, for whoever asks: programs of the API, `chat` and `generate`, training runs that
// ask their model, tasks, and other members of the mesh.
//
// Requests have a kind, and somebody whom they are for:
//
//   WRITE    continue a text: one batch with all other texts of the model    owner, guests
//   READ     turn texts into vectors or scores, as many texts as fit a pass  owner, guests, members
//   LAYERS   compute some layers for rows of a member's texts                members
//
//   asked --the model's thread, between two passes--> in its passes --> ended, with a result or an error --> dropped
//   dropped at any time by whoever asked: after the present pass nothing more is computed for it
//
// Owners. A request belongs to its asker until it is asked, then to the model's thread; the asker takes copies of the
// results, and says when it needs nothing more. A model's file (base_models.h) is mapped once for all; each thread has
// its own readers, one for each profile and adapter, since the bits depend on them. The loop knows all open models
// (memory.h), and chooses their devices; a thread moves between two passes.
//
// Threads. Each open model has its own, and on the processor a pool: the system then divides the processor within a
// pass, which a common queue couldn't. Passes are short, so that a long text doesn't hold up the others.
//
// Who yields to whom:
//   in a batch       guests to the owner, then by what each has received, the most first (llm/model/answer/batch.h)
//   between models   members' requests have threads of the lowest priority
//   training         yields to answers for the owner, and answers for guests yield to training (yield_rule.h)
//   memory           a member's layers yield to this peer's own models, and all models to the owner's programs
//
// Messages, where several peers compute one model (docs/specs/messages.md):
//
//   the answering peer                                        a member
//   LAYERS_ASK: how much memory?                        -->
//                                                       <--   LAYERS_GPU, LAYERS_TELL: memory, speed, state
//   LAYERS_ASK or LAYERS_LONG: these layers, a session  -->   fetches and opens them
//                                                       <--   LAYERS_TELL: READY
//   LAYERS_ROWS                                         -->   the first member --> .. --> the last one
//                                                       <--   LAYERS_ROWS, in the order of sending
//   a member is silent or fails: another path, a new session, and all texts are read again
//
//   TEXTS_READ                                          -->   fetches and opens the model, encodes the texts
//                                                       <--   TEXTS_MADE; if there is none, the asker encodes them
#ifndef LLM_NODE_INFERENCE_INFERENCE_H
#define LLM_NODE_INFERENCE_INFERENCE_H

#include "llm/node/inference/memory.h"

struct base_models;
struct generation;
struct own_model;
struct runtime;
struct self;

// Loop's thread.
struct inference {
    struct runtime *rt;
    const struct self *self;
    struct devices *devices;
    struct base_models *bases;
    struct model_memory memory;
    // generate.h
    struct generation *generations;
    struct own_model *own_models;
};

#endif
