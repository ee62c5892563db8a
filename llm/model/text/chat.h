// Chat templates: convert messages to tokens in the format that the model was trained on, by the Jinja template in its
// file (llm/model/jinja). User text never becomes a control token, whatever it contains. The template's handling of
// tools, thoughts and end tokens is detected by rendering test messages (chat_habits.h). Pure; any thread.
#ifndef LLM_MODEL_TEXT_CHAT_H
#define LLM_MODEL_TEXT_CHAT_H

#include "llm/model/data.h"
#include "llm/model/jinja/jinja.h"
#include "llm/model/text/tokenizer.h"

enum { CHAT_STOPS = 16, CHAT_SHOWN = 8, CHAT_V1_STOPS = 4 };

struct chat_message {
    struct slice role, content;  // "system", "user", "assistant"
};

// chat_v1.h
struct chat_v1 {
    const struct tokenizer *tokenizer;
    const struct chat_family *family;
    struct slice system;               // the template's default system message; a view of the file's bytes
    uint32_t begin, open, close, end;  // the family's control tokens
    uint32_t stops[CHAT_V1_STOPS];
    bool thinks;  // answers begin with thoughts, unless the request disables them
    bool tools;   // the template lists tools within <tools>, and answers call them within <tool_call>
};

// Format of a model's tool calls.
enum chat_calls {
    CALLS_UNKNOWN,
    CALLS_TAGGED,   // <tool_call>{"name": .., "arguments": {..}}</tool_call>: Qwen, Hermes
    CALLS_NESTED,   // <tool_call><function=name><parameter=key>value</parameter></function></tool_call>: Qwen 3 Coder
    CALLS_PLAIN,    // {"name": .., "parameters": {..}}, which is the whole answer: Llama 3
    CALLS_LISTED,   // [TOOL_CALLS][{"name": .., "arguments": {..}}], or [TOOL_CALLS]name[ARGS]{..}: Mistral
    CALLS_CHANNEL,  // <|channel|>commentary to=functions.name <|constrain|>json<|message|>{..}<|call|>: gpt-oss
    CALLS_BRACED,   // <|tool_call>call:name{key:<|"|>text<|"|>}<tool_call|>: Gemma
};

struct chat_marks {
    const char *open, *close;
};

struct chat_habits {
    bool tools;                         // the template lists the tools that it gets
    bool writes_calls;                  // .. and supports messages with tool calls and results ..
    enum chat_calls calls;              // .. in this format
    const struct chat_marks *thoughts;  // marks around an answer's thoughts; NULL: not supported
    uint32_t shown[CHAT_SHOWN];         // control tokens that mark the parts of an answer; TOKEN_NONE after the last
    bool arguments_text;                // expects a call's arguments as a string, not as an object
    bool content_text;                  // .. and an empty string, not null, as the content beside calls
    bool developer;                     // supports the role "developer"
    bool tools_listed;                  // without tools, expects an empty list
    uint8_t *opens;                     // generation prompt; to be freed
    size_t opens_size, anchor;          // its size in bytes, and the end of its first control token
    uint32_t closes;                    // the control token after an answer; TOKEN_NONE
};

struct chat {
    const struct tokenizer *tokenizer;
    struct jinja *program;
    json_t *own;  // the template's tokens by their names
    uint32_t stops[CHAT_STOPS];
    struct chat_habits habits;
    struct chat_v1 v1;
    bool has_v1;  // version 1 of receipts supports its template
};

struct chat_tokens {
    uint32_t *tokens;  // to be freed; DATA_ONLY_READ on all tokens outside the assistant's answers
    size_t count, capacity;
};
// Appends tokens: as they are if `learned`, else with DATA_ONLY_READ. NO_MEMORY.
CORE_MUST_USE enum core_err chat_tokens_append(struct chat_tokens *out, const uint32_t *tokens, size_t count,
                                               bool learned);

// `name`: a built-in template (chat_names), or NULL for the file's own, whose bytes must outlive the chat. UNSUPPORTED,
// with `why`: there is none, or it can't be run.
CORE_MUST_USE enum core_err chat_open(struct chat *c, const struct gguf *file, const struct tokenizer *t,
                                      const char *name, char *why);
void chat_close(struct chat *c);  // also after chat_open failed
const char *chat_names(void);
// The built-in template of that name, for files without one. NULL: there is none.
const char *chat_template(const char *name);

// Whether the prompt ends with the beginning of an assistant's message for the model to complete, with thoughts or
// without.
enum chat_answer { CHAT_NO_ANSWER, CHAT_ANSWER, CHAT_ANSWER_AT_ONCE };

struct chat_talk {
    const json_t *messages;  // a list, as templates take them
    const json_t *tools;     // tools for the model; NULL: none
    const json_t *options;   // an object with further values for the template; NULL: none
    enum chat_answer answer;
    uint64_t now_s;  // since 1970; 0: a fixed date
};

// Renders the template, with marks. UNSUPPORTED with `why` if the template refuses, NO_MEMORY.
CORE_MUST_USE enum core_err chat_write(const struct chat *c, const struct chat_talk *talk, struct jinja_text *out,
                                       char *why);
// Marks the assistant's answers with JINJA_ANSWER, for templates without {% generation %}: from the end of the
// generation prompt to the token that ends the answer.
void chat_mark_answers(const struct chat *c, struct jinja_text *text);
// Appends the tokens of a text to `out`. `learned`: tokens outside answers get DATA_ONLY_READ; otherwise all tokens do.
CORE_MUST_USE enum core_err chat_tokenise(const struct chat *c, const struct jinja_text *text, bool learned,
                                          struct chat_tokens *out);

// Renders and tokenises messages that contain only text; `why` may be NULL.
CORE_MUST_USE enum core_err chat_encode_why(const struct chat *c, const struct chat_message *messages, size_t count,
                                            enum chat_answer answer, struct chat_tokens *out, char *why);

// True for a token that ends an answer.
bool chat_stops(const struct chat *c, uint32_t token);
// True for a control token that stays in an answer's text, because it marks the beginning or end of a thought, a call
// or a message.
bool chat_shows(const struct chat *c, uint32_t token);

#endif
