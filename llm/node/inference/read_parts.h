// Internals of reading, for read_requests.c (texts encoded here) and read_remote.c (texts encoded by other members).
#ifndef LLM_NODE_INFERENCE_READ_PARTS_H
#define LLM_NODE_INFERENCE_READ_PARTS_H

#include "llm/node/inference/read_requests.h"
#include "llm/node/inference/remote_encoders.h"

// Where a text is: waiting, at a member, being encoded here, or done.
enum { TEXT_WAITS, TEXT_THERE, TEXT_HERE, TEXT_MADE };

struct read_task;

struct read_request {
    struct runner_request request;  // first
    const struct read_task *task;
    struct request asked;
    char id[REPLY_ID_SIZE];
    bool begun, over;  // `over` is protected by the mutex
    uint64_t asked_us, tokens;
    struct embedding *texts;  // in the order of the request
    uint8_t *whose;           // one for each text
    uint32_t count, left;     // number of texts, and of those that aren't done
    float *numbers;           // [count, width], or a score for each
    uint32_t *query;          // tokens of the query for reranking
    size_t query_size;
    struct text out;
    struct request_error why;
};

struct reading {
    struct runner runner;  // first
    struct read_options options;
    struct text_encoder encoder;
    const struct read_request *current;  // the request whose text is encoded, if a pass has only one
    bool news;                           // a request has ended; under the mutex
    struct given {
        struct read_request *of;  // NULL: unused, or the request was dropped
        uint64_t serial;
        uint32_t first, end;  // range of texts
    } given[REMOTE_ENCODERS_MAX * ENCODER_PORTIONS];
    uint64_t serial;
};

// ---- read_requests.c ----
// All of its texts are done, or there is a `why`.
void read_finish(struct reading *w, struct read_request *a);

// ---- read_remote.c ----
// The next waiting text, or, for `others`, the last one that a member has; `count`: there is none.
uint32_t read_next(const struct read_request *a, bool others);
// Takes results of members, and gives them more texts. True: a request has ended.
bool read_share(struct reading *w);
// The request was dropped.
void read_forget(struct reading *w, const struct read_request *a);

#endif
