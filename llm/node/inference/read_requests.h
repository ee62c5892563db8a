// Requests that read whole texts (READ): embeddings, reranking scores, and the texts of other members. A pass combines
// texts of several requests: first the owner's, then those of the request with the fewest texts left. By the rules of
// `mycel embed`, so that both give the same vectors, also on a GPU.
//
//   asked   read_ask -> on the runner's thread: texts to tokens, passes, the reply's bytes -> read_take
//           read_drop at any time
#ifndef LLM_NODE_INFERENCE_READ_REQUESTS_H
#define LLM_NODE_INFERENCE_READ_REQUESTS_H

#include "llm/api/embeddings.h"
#include "llm/jobs/serve/texts.h"
#include "llm/node/inference/runner.h"

struct read_request;
struct remote_encoders;

extern const struct runner_kind read_requests;

// Options of this kind (struct runner_options.own).
struct read_options {
    struct remote_encoders *remote;  // members that also encode texts; it outlives the runner; NULL: none
    struct runner *counts;           // runner whose counts include these texts; NULL: this one
};

// The result; the caller frees all of it.
struct read_result {
    struct request_error why;  // `status` 0: no error
    struct text reply;
    float *numbers;  // [count]: all vectors, one after the other, or a score for each text
    uint32_t count;
    uint64_t tokens;
};

// Takes over the request, which is empty afterwards. `id`: for the reply. NULL: no memory, and the caller keeps the
// request.
struct read_request *read_ask(struct runner *r, struct request *asked, const char *id, bool guest);
// The same for a member's texts, whose untrusted tokens are copied; there is no reply. NULL: no memory.
struct read_request *read_ask_tokens(struct runner *r, const struct serve_text *texts, uint32_t count);
// False: it hasn't ended. Otherwise it is freed.
bool read_take(struct runner *r, struct read_request *a, struct read_result *out);
void read_drop(struct runner *r, struct read_request *a);

#endif
