// Continuous batching for one model. Requests join and leave between any two passes. Each pass processes some tokens of
// every text, and samples a token for each text that is fully processed. An answer depends only on its own request: not
// on other requests, on cached prefixes, or on preemption.
//
//   question   WAITING in order of arrival -> with a slot -> ended, by itself or by batch_remove
//                 ^                                 |
//                 +------ the caches are full ------+   the youngest is preempted; its text is processed again
//                 |                                 |
//                 +-- allowed more -- RESTING <-----+   it has written all that is allowed, which may be nothing, and
//                                                       holds no slot
//
// Fair sharing: a waiting request gets a turn. Of the running requests, the one that has received the most yields its
// slot once it has written TURN tokens plus a quarter of its text; its text is processed again at its next turn. The
// queue is ordered by how much each request has received. A new request starts with the amount of the last one that
// started, so it waits for at most one turn of those before it, and a stream of new requests can't starve them.
//
// Guests share by asker: each further request of an asker who already has some starts with the amount of a turn more.
// So one who asks a hundred things at once waits behind another one's first question.
//
// The owner's requests have priority over guests': they come first in the queue; without a free slot, the youngest
// guest yields its own; and while an owner's request is running, guests get a fifth of the rows.
//
// Prefix cache: a slot keeps its processed text after the request ends, for the next request with the same prefix, such
// as the next turn of a chat. When memory is needed, the least recently used text is dropped; when a slot is needed,
// short texts go before long ones. A shared prefix, such as a common system prompt, is copied from the other text, even
// while that one is being written.
//
// Speculative decoding: a pass can write several tokens (prompt_lookup.h, draft_model.h).
//
// All computation is in answers_read, on the device that the batch was opened with or moved to. If a device that may
// fail can't finish a pass, no request ends: the batch is stuck until you move it, and then processes all texts again.
//
// One thread, the devices'.
#ifndef LLM_MODEL_ANSWER_BATCH_H
#define LLM_MODEL_ANSWER_BATCH_H

#include "llm/model/answer/answer.h"
#include "llm/model/answer/question.h"

struct batch;

// External prompt cache, in chunks of HIP_CHUNK tokens. A chunk's key is its own tokens and all tokens before it.
// Chunks are loaded and saved between two passes.
struct batch_cache {
    // Finds the chunk after the first `before` tokens with the longest common prefix with the following text, up to
    // `count`. Returns the length of that prefix, and the chunk's length in `*tokens`; 0: there is none.
    uint32_t (*find)(void *context, const struct core_hash *adapter, const uint32_t *text, uint32_t before,
                     uint32_t count, uint32_t *tokens);
    // Loads the chunk that was found last. False: it isn't available, and won't be found again.
    bool (*load)(void *context, uint8_t *out, size_t size);
    // Whether to save a chunk that ends with token `count`: it is wanted and not stored yet.
    bool (*wants)(void *context, const struct core_hash *adapter, const uint32_t *text, uint32_t before, uint32_t count,
                  size_t size);
    void (*save)(void *context, const uint8_t *bytes, size_t size);  // saves the chunk of the last `wants`
    void *context;
};

struct batch_options {
    struct answer_options reader;       // options of the reader; the data that it points to must outlive the batch, ..
    const struct tokenizer *tokenizer;  // .. and so must this; NULL: tokens are bytes
    uint64_t memory_bytes;              // memory for the state of all texts; one always fits
    const struct batch_cache *prompt_cache;  // NULL: texts that aren't in memory are processed again
    bool plain;                              // one token a pass, without speculative decoding (prompt_lookup.h)
    struct answer_options draft;             // draft model (draft_model.h); `config` NULL: none
};

// Length limit of a text, prompt and answer together.
uint32_t batch_context(const struct batch_options *options);

CORE_MUST_USE enum core_err batch_open(struct batch **out, struct hip_device *device,
                                       const struct batch_options *options);
// All requests must have ended or been removed. NULL is fine.
void batch_close(struct batch *b);

// A device for a batch to compute on; it must outlive its use.
struct batch_place {
    struct hip_device *device;
    const struct model_weights *weights;  // matrices that the device can read
    struct model_part part;               // part that it has; zero: the whole model
    uint64_t memory_bytes;                // memory for the state of all texts
    bool may_fail;                        // the batch can move to another device after a failure
};
void batch_move(struct batch *b, const struct batch_place *place);
// Why the batch is stuck: the device's error, NO_MEMORY, or NOT_FOUND if it lacks layers that it should compute.
enum core_err batch_stuck(const struct batch *b);

// Adds a request, which must stay at its address until its `end` is set, or it is removed. A request for no tokens is
// only processed, and fills in question.outputs.
void batch_add(struct batch *b, struct question *q);
void batch_remove(struct batch *b, struct question *q);
// Allows a request to write that many tokens before it rests. A rested one comes before later requests.
void batch_allow(struct batch *b, struct question *q, uint32_t tokens);
// Runs one pass. False: there is nothing to do.
bool batch_pass(struct batch *b);
// Tells how long the last pass took, from which the batch learns how much of a long prompt may come between others'
// tokens (batch_pace.c). Results don't depend on it.
void batch_took(struct batch *b, uint64_t us);

// ---- where layers lie elsewhere (answers_begin) ----

// Whether a pass has something to do.
bool batch_asked(const struct batch *b);
// Sets the division of layers for the following passes. `err`: there is none, and running requests fail with it.
void batch_divide(struct batch *b, const struct answer_division *division, enum core_err err);

struct batch_handoff {
    const struct answer_handoff *rows;
    uint64_t division;
    const struct core_hash *params;  // hash of the adapter that all of these texts use
    const struct adapter *form;      // its form; rank 0: none
};
// The pass waits for these rows: return them with batch_back. False: the pass is finished.
bool batch_left(const struct batch *b, struct batch_handoff *out);
void batch_back(struct batch *b, enum core_err err);

// Requests before it in the queue; 0 if it is running.
uint32_t batch_place(const struct batch *b, const struct question *q);
uint32_t batch_writing(const struct batch *b);
// Whether all running requests are guests'.
bool batch_for_guests(const struct batch *b);

#endif
