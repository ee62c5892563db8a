// Requests to another server and its replies, for models that this peer lends from it (`serve --from`). A parsed
// request is written anew, in OpenAI's format or Ollama's: texts, pictures, tools, an output format and sampling
// settings. Nothing else of the asker's JSON gets through. The server's stream is parsed into text, reasoning and tool
// calls, which any dialect can write (struct reply_delta.parsed). Replies are untrusted. Pure; any thread.
//
// Differences between the references and the servers:
// - LM Studio refuses the output format "json_object", so any object is requested by a schema.
// - LM Studio refuses a `tool_choice` that names a tool, and llama.cpp ignores it: the server gets only that tool.
// - Ollama's /v1 replaces the model's temperature and drops top_k, so Ollama is asked by its own API.
// - Servers refuse settings that this peer's own models cut to size: see upstream_cut.
// - Ollama loses the calls of a message whose content is an empty text: it gets null.
// - Ollama numbers several calls of an answer all 0: a new id begins a new call.
// - Reasoning is called `reasoning_content`, `reasoning` or `thinking`.
#ifndef LLM_API_UPSTREAM_H
#define LLM_API_UPSTREAM_H

#include "llm/api/embeddings.h"
#include "llm/api/out.h"
#include "llm/api/reply.h"
#include "llm/api/request.h"

enum upstream_format { UPSTREAM_OPENAI, UPSTREAM_OLLAMA };

enum {
    UPSTREAM_NAME_SIZE = 128,
    UPSTREAM_MODELS_MAX = 64,
    UPSTREAM_LINE_MAX = 4 << 20,
    UPSTREAM_TEXT_MAX = 16 << 20,  // limit for all texts of an answer
    UPSTREAM_CALLS_MAX = 128,
    UPSTREAM_WIDTH_MAX = 1 << 16,  // numbers of an embedding
};

// ---- models ----

// A model that the server offers.
struct upstream_model {
    char id[UPSTREAM_NAME_SIZE];  // its name there
    uint32_t context;             // length limit of a text; 0: not known
    bool embeds;                  // by its name
    bool batches;                 // the server answers many questions side by side: it is vLLM
    bool cloud;                   // Ollama passes its questions on to a server on the internet
};

// The program that a list of models comes from, as far as the list tells.
enum upstream_program { UPSTREAM_IS_OTHER, UPSTREAM_IS_OLLAMA, UPSTREAM_IS_MYCEL };

const char *upstream_models_path(enum upstream_format format);
// Reads the server's list; models whose names are too long are left out. False: it is no such list.
bool upstream_models_read(enum upstream_format format, struct slice body,
                          struct upstream_model out[UPSTREAM_MODELS_MAX], uint32_t *count,
                          enum upstream_program *program);

// ---- requests ----

const char *upstream_path(enum upstream_format format, enum request_kind kind);
// Writes the request for answer number `choice` to the present prompt; the server knows the model as `id`. Settings
// that it ignores are added to r->ignored. False, with `why`: the server can't answer such a request.
bool upstream_write(struct request *r, enum upstream_format format, const char *id, uint32_t choice, struct text *out,
                    struct request_error *why);

// Cuts a request that the server has refused with `status` and `reply` to what it can take: an effort that the model
// lacks, or more tokens than its context has left. `context` is the model's; 0: not known. Each cut takes something
// away, so a request is cut four times at most. False: the refusal has another cause, and `request` is unchanged.
bool upstream_cut(struct text *request, uint32_t context, unsigned status, struct slice reply);

// ---- replies ----

struct upstream_reply {
    struct text line;             // an incomplete line
    struct text thoughts, words;  // since the last upstream_take
    struct text arguments;        // .. of the last call
    json_t *calls;                // other new parts of calls
    uint32_t call_count;
    char call_id[64];  // of the last call, as the server has it
    json_int_t call_index;
    bool call_empty;  // it has no arguments yet
    size_t size;      // bytes of all texts
    uint32_t pieces;  // number of pieces with text: about as many tokens
    bool counted;     // the server has reported `usage`
    struct usage usage;
    enum question_end end;
    json_t *stop;  // the stop string that ended the answer, if the server tells
    bool over;     // nothing more follows
};

// Parses new bytes of a stream; starts with a zeroed struct. False, with `why`: the server reported an error, or sends
// something else than an answer.
bool upstream_hear(struct upstream_reply *u, struct slice bytes, struct request_error *why);
// The stream has ended. False, with `why`: in the middle of the answer.
bool upstream_finish(struct upstream_reply *u, struct request_error *why);
// The output since the last call, for reply_delta.parsed: a new reference. NULL: no memory.
json_t *upstream_take(struct upstream_reply *u);
void upstream_reply_free(struct upstream_reply *u);

// A count in a server's JSON; 0: there is none.
uint32_t upstream_count(const json_t *object, const char *name);

// The text in any server's form of an error; NULL: there is none.
const char *upstream_message(const json_t *reply);
// Explains a reply with an error status. Returns false.
bool upstream_refused(unsigned status, struct slice body, struct request_error *why);

// Reads `count` embeddings; free out->numbers. False, with `why`.
bool upstream_embeddings(enum upstream_format format, struct slice body, uint32_t count, struct embeddings_made *out,
                         struct request_error *why);

#endif
