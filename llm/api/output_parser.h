// Streaming parser of a model's output: separates reasoning, text and tool calls in the model's own format (enum
// chat_calls). Text that can't be parsed as a call stays text. One thread.
#ifndef LLM_API_OUTPUT_PARSER_H
#define LLM_API_OUTPUT_PARSER_H

#include "llm/api/tools.h"
#include "llm/model/text/chat.h"

struct output_parser {
    char *text;
    size_t size, capacity, done;  // `done` bytes were output
    enum {
        OUTPUT_PARSER_BEGINS,
        OUTPUT_PARSER_THOUGHT,
        OUTPUT_PARSER_GAP,
        OUTPUT_PARSER_TEXT,
        OUTPUT_PARSER_CALLS,
        OUTPUT_PARSER_HEAD,
        OUTPUT_PARSER_BODY
    } state;
    size_t body;  // start of a channel's message, and its destination
    enum { TO_THOUGHTS, TO_TEXT, TO_TOOL } to;
    char tool[TOOLS_NAME_MAX + 1];
    uint32_t count;      // number of calls
    struct calls calls;  // for calls within <tool_call>, whose form a grammar enforces
};

// Parses new output; `last`: there is no more. Adds the parts that are complete enough to `delta`, as
// "reasoning_content", "content" and "tool_calls" of a stream's piece. `id` is the answer's. False: no memory.
bool output_parser_add(struct output_parser *r, const struct answer_form *form, const char *id, struct slice text,
                       bool last, json_t *delta);
void output_parser_free(struct output_parser *r);
// Whether an answer may contain more than text.
bool output_parser_needed(const struct answer_form *form);

// ---- calls.c ----
// Parses a text that consists only of calls, in the form of "tool_calls", numbered from `number`; NULL: it has other
// text, too.
json_t *calls_parse(enum chat_calls form, const json_t *tools, struct slice text, const char *id, uint32_t number);
// One call, with its arguments as a string.
json_t *call_json(const char *id, uint32_t number, struct slice name, struct slice arguments);

#endif
