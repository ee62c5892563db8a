// API dialects: the request and response formats of OpenAI, Anthropic and Ollama. Each is a table of functions in its
// own file, which converts between bytes and struct request; only that file knows the format's fields. dialects.c lists
// them: the API finds a dialect by path, receipts by name. Pure; one thread a reply.
#ifndef LLM_API_DIALECT_H
#define LLM_API_DIALECT_H

#include "llm/api/out.h"
#include "llm/api/reply.h"
#include "llm/api/request.h"

enum { DIALECT_PATHS = 3 };

// Functions that return a bool return false without memory; `read` also for an invalid request, with the reason in
// `why`.
struct dialect {
    const char *name;                  // name in receipts
    const char *paths[DIALECT_PATHS];  // paths for POST requests; NULL after the last
    enum request_kind kind;            // kind of most of its requests; `read` may set another one
    const char *prefix;                // prefix of response ids
    const char *stream;                // content type of a stream
    bool first;                        // readable by peers that support only version 1 of receipts

    bool (*read)(struct request *r, struct request_error *why);
    json_t *(*error)(const struct request_error *why);
    // Writes a complete response with all choices; each choice has its whole text.
    bool (*write_response)(struct reply *r, const struct reply_delta *all, uint32_t count, struct text *out);
    // Write a stream: begin, then pieces, then end or fail.
    bool (*begin)(struct reply *r, struct text *out);  // NULL: nothing precedes the first piece
    bool (*write_queue_place)(struct reply *r, uint32_t place,
                              struct text *out);  // place in the queue; 0: the prompt is being processed
    bool (*write_delta)(struct reply *r, const struct reply_delta *delta, struct text *out);
    bool (*end)(struct reply *r, struct text *out);  // NULL: the last piece ends the stream
    bool (*write_failure)(struct reply *r, const struct request_error *why, struct text *out);
};

extern const struct dialect openai_chat, openai_completion, openai_responses, anthropic, ollama_chat, ollama_generate;
// llama.cpp's paths that convert text to tokens and back, without generating any.
extern const struct dialect openai_tokenize, openai_detokenize;

// The dialect number `i`; NULL past the last.
const struct dialect *dialect_at(size_t i);
// NULL if there is none.
const struct dialect *dialect_named(const char *name);
const struct dialect *dialect_of_path(const char *path);

#endif
