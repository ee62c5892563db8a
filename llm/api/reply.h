// Reply data that all dialects share (dialect.h): the request, the text since the last piece, and token counts. One
// thread.
#ifndef LLM_API_REPLY_H
#define LLM_API_REPLY_H

#include "llm/api/output_items.h"
#include "llm/api/out.h"
#include "llm/api/output_parser.h"
#include "llm/api/request.h"
#include "llm/model/answer/output_text.h"

struct dialect;
struct tokenizer;

enum { REPLY_SERIAL_SIZE = 12, REPLY_ID_SIZE = 48 };

// State of one choice of a response.
struct reply_choice {
    uint32_t index;
    bool begun;
    struct {
        size_t letters;  // characters of the text before the next token
        uint8_t held[4];
        size_t held_size;         // bytes of an incomplete character
    } offset;                     // for the text offsets of completions' log-probabilities
    struct output_parser parser;  // to be freed
};

// New output of a choice since the last call, and whether it has ended.
struct reply_delta {
    struct reply_choice *choice;
    const struct output_text *output;
    enum question_end end;
    struct slice stop;  // stop string of the request that ended it; empty: none
    // Output that a server has separated already (upstream.h), in the form of reply_hear; the calls have no ids yet.
    // NULL: `output` is the model's own.
    const json_t *parsed;
};

struct usage {
    uint32_t prompt, cached, output;    // tokens; `kept`: prompt tokens from the prefix cache
    uint64_t total_us, first_token_us;  // total time, and time to the first token
};

struct reply {
    const struct dialect *dialect;
    enum request_kind kind;
    char id[REPLY_ID_SIZE];
    const char *serial;  // the id without its prefix
    uint64_t created;    // s since 1970
    const char *model;   // name in the request
    char fingerprint[24];
    const struct tokenizer *tokenizer;
    const struct request *request;  // without its texts; it outlives the reply
    struct usage usage;             // so far
    struct output_items items;      // for dialects whose responses are lists of items
    uint32_t events;                // number of stream events so far
    struct text stored_state;       // after a complete response: data to store for later requests; empty: none
    json_t *citations;              // list of reply_citation for the answer's text, owned; NULL: none
};

// Initialises a reply for the model with the file `root`. `serial` must be unique.
void reply_begin(struct reply *out, const struct request *r, const struct core_hash *root,
                 const uint8_t serial[REPLY_SERIAL_SIZE]);
void reply_free(struct reply *r);

// The passage of a document from which an answer comes. Its texts are a stranger's: repaired UTF-8, nothing else.
struct reply_passage {
    uint32_t number;             // among the answer's passages, from 0
    const char *file, *heading;  // the document's name, never a path; its heading or question, NULL: none
    uint32_t same;               // documents of that name before it
    uint32_t row;                // in a table, from 1; 0: it has no rows
    const char *text;
    uint32_t page;  // of a PDF, from 1; 0: none
};

// A citation as clients show it, with the fields of docs/api.md: a new reference.
json_t *reply_citation(const struct reply_passage *p);

// Adds new output to `to`, as "reasoning_content", "content" and "tool_calls" (output_parser.h). False: no memory.
bool reply_hear(const struct reply *r, const struct reply_delta *delta, json_t *to);
// A token's text and, if wanted, its bytes: new references.
json_t *reply_token(const struct reply *r, uint32_t token, json_t **bytes);
// [{"token", "logprob", "bytes", "top_logprobs": [..]}], as in chat responses.
json_t *reply_likelihoods(const struct reply *r, const struct output_text *w);

#endif
