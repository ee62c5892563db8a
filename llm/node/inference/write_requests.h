// Requests to continue a text (WRITE): one batch (llm/model/answer/batch.h) with all other texts of the model. If other
// peers compute some of its layers (pipeline.h), there are several batches, the micro-batches of the pipeline: while
// the rows of one are with other peers, this peer computes another.
//
//   asked   write_ask -> in a batch --write_take--> its `end` is told -> write_drop
//           write_allow: it pauses after so many tokens, until it may write more
//           write_drop at any time: after the present pass nothing more is computed for it
//
// When the device changes, answers continue on the new one: their text is read again, which clients don't notice.
#ifndef LLM_NODE_INFERENCE_WRITE_REQUESTS_H
#define LLM_NODE_INFERENCE_WRITE_REQUESTS_H

#include "llm/hip/kept.h"
#include "llm/model/answer/batch.h"
#include "llm/node/inference/pipeline_part.h"
#include "llm/node/inference/prompt_cache.h"
#include "llm/node/inference/runner.h"

extern const struct runner_kind write_requests;

// Options of this kind (struct runner_options.own).
struct write_options {
    struct core_hash draft;             // file of its draft model (llm/model/answer/draft_model.h); zero: none
    uint64_t memory_bytes;              // for keys and values; a text of maximum length always has room
    enum hip_kept kept;                 // type of keys and values; for a model on several peers they are F32
    struct prompt_cache_options cache;  // on disk; `most` 0: none
    // maximum tokens of a text; 0: the model's context, if one such text fits into that memory
    uint32_t longest;
    struct pipeline *pipeline;  // layers on other peers; it outlives the runner; NULL: all are here
};

// State of a request, as its asker gets it.
struct write_news {
    struct output_text written;  // new text; free it, or pass it in again
    uint32_t place;
    enum question_end end;  // once it is set, there is nothing more to take
    enum core_err err;
    uint32_t tokens, kept;  // tokens written so far; prompt tokens read for an earlier question
    uint32_t stop;          // number of the question's stop text that ended it, from 1; 0: none
};

struct write_request {
    struct runner_request request;  // first
    struct question question;       // set by the asker; belongs to the runner after write_ask
    // Completes the question on the runner's thread, before it joins the others; NULL: it is complete. After an error,
    // the request fails with it.
    enum core_err (*prepare)(struct write_request *q, const struct runner *r);
    void (*release)(struct write_request *q);  // frees what follows this struct; may be NULL
    void (*told)(void *context);  // there is news, instead of the runner's `told`; it mustn't call the runner
    void *context;
    // ---- set by the runner ----
    uint32_t batch;          // index of its batch
    struct write_news news;  // `written`: text that wasn't taken yet
    uint32_t allowed;        // as in the question
    bool joined;
};

// Takes a complete request from calloc, and frees it after write_drop.
void write_ask(struct runner *r, struct write_request *q);
// False: there is nothing new. `out->written` may have memory from an earlier call.
bool write_take(struct runner *r, struct write_request *q, struct write_news *out);
// Sets how many tokens the answer may write before it pauses.
void write_allow(struct runner *r, struct write_request *q, uint32_t tokens);
void write_drop(struct runner *r, struct write_request *q);

// ---- of a READY runner ----
const struct prompt_cache *write_cache(const struct runner *r);  // NULL: there is none
// The peers' parts of the layers; returns their number, 0: all layers are computed here.
uint32_t write_parts(const struct runner *r, struct pipeline_part *out, uint32_t most);

#endif
