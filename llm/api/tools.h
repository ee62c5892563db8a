// Tool calling in the format of ChatML templates with <tools> and <tool_call> (Qwen's): the system message lists the
// tools, and an answer can end with calls, whose arguments fit their schemas. Also used for models whose own template
// doesn't support tools. Pure; any thread.
#ifndef LLM_API_TOOLS_H
#define LLM_API_TOOLS_H

#include "llm/api/request.h"

enum { TOOLS_MAX = 512, TOOLS_NAME_MAX = 256 };  // `TOOLS_NAME_MAX`: bytes

// A request's tool settings, common to all dialects.
struct tools_settings {
    const json_t *tools;        // [{"type": "function", "function": {"name", "description", "parameters", "strict"}}]
    bool text, calls, several;  // allowed contents of an answer: text, calls, several calls
    const char *only;           // tool that must be called; NULL: any
    const char *name, *form;    // paths of a tool's name and schema in the request's list
    const uint16_t *places;     // index of each tool in that list; NULL: the same indices
};

// Sets r->tools and r->grammar. Call it after reading the other fields. The list must live as long as the request's
// texts.
bool tools_take(struct request *r, const struct tools_settings *w, struct request_error *why);
// The same for a chat's `tools`, `tool_choice` and `parallel_tool_calls`.
bool tools_read(struct request *r, struct request_error *why);
// The same for dialects with another format.
struct tools_form {
    const char *schema;                       // path of a tool's schema
    json_t *(*function)(const json_t *tool);  // to OpenAI's format: a new reference, or NULL to ignore it
    bool (*choice)(const json_t *choice, struct tools_settings *w, struct request_error *why);  // reads `tool_choice`
};
bool tools_read_as(struct request *r, const struct tools_form *form, struct request_error *why);
// The system message: `system`, followed by the request's tools; to be freed. NULL: no memory.
char *tools_tell(const struct request *r, struct slice system, size_t *size);

// ---- answers ----

// Separates calls from text while it is being written.
struct calls {
    char *text;
    size_t size, capacity, done;  // `done` bytes have been passed on
    size_t arguments;             // start of the last call's arguments
    uint32_t count;               // number of calls so far
    enum { CALLS_TEXT, CALLS_NAME, CALLS_ARGUMENTS, CALLS_BETWEEN } state;
};

// Parses new output; `last`: there is no more. Adds the parts that are complete enough to `delta`, as "content" and
// "tool_calls" of a stream's piece. `id` is the answer's. False: no memory.
bool calls_read(struct calls *c, const char *id, struct slice text, bool last, json_t *delta);
void calls_free(struct calls *c);
// The list of calls in a stream's piece; creates it if missing.
json_t *calls_list(json_t *delta);
// Appends `more` to a malloc'd text. False: no memory.
bool calls_hear(char **text, size_t *size, size_t *capacity, struct slice more);

bool tools_have_strict(const json_t *tools);  // as request.tools

#endif
