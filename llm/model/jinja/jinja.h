// Jinja interpreter for the chat templates in model files (tokenizer_config.json, chat_template.jinja, GGUF's
// tokenizer.chat_template). The output is byte-identical to that of Python's jinja2 with the settings of transformers:
// trim_blocks and lstrip_blocks are on, lists and dicts are immutable, `tojson` is Python's json.dumps, and there are
// `raise_exception`, `strftime_now`, `break`, `continue` and `{% generation %}`.
//
// A template is an untrusted program. It can access only the values that it gets. Its steps, memory and nesting are
// limited, in proportion to these values. Errors name the line. Programs are immutable: any thread. Each run has its
// own memory.
#ifndef LLM_MODEL_JINJA_JINJA_H
#define LLM_MODEL_JINJA_JINJA_H

#include <jansson.h>

#include "core/bytes.h"
#include "core/error.h"

enum { JINJA_SOURCE_MAX = 1 << 20 };

struct jinja;  // a program

// `source` isn't needed afterwards. UNSUPPORTED, MALFORMED with `why` (CONFIG_WHY_SIZE bytes), NO_MEMORY.
CORE_MUST_USE enum core_err jinja_open(struct jinja **out, struct slice source, char *why);
void jinja_close(struct jinja *j);  // NULL is fine

// Whether the program has {% generation %}, which marks an assistant's answers.
bool jinja_marks_answers(const struct jinja *j);

// Origin of each byte of the output.
enum jinja_mark {
    JINJA_GIVEN = 1,   // from `given`, not from the template
    JINJA_ANSWER = 2,  // within {% generation %}
    JINJA_SAID = 4,    // from a message with the role "assistant", unless its "weight" is 0
};

struct jinja_values {
    const json_t *given;  // an object: messages, tools and other untrusted values
    const json_t *own;    // an object with values that count as the template's own, such as bos_token; NULL: none
    uint64_t now_s;       // for strftime_now, since 1970, in UTC
    bool keeps_day;  // `strftime_now is defined` is false, so that a template uses its own fixed date, if it has one
};

struct jinja_text {
    uint8_t *text, *marks;  // `size` of each, to be freed by jinja_text_free
    size_t size;
};

// Never changes `given`. UNSUPPORTED, LIMIT with `why`, also if the template itself refuses (raise_exception);
// NO_MEMORY.
CORE_MUST_USE enum core_err jinja_run(const struct jinja *j, const struct jinja_values *values, struct jinja_text *out,
                                      char *why);
void jinja_text_free(struct jinja_text *t);

#endif
