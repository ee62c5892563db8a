// Pre-tokenizer: cuts text into words before bytes are merged. A GGUF file only names its rule. The expressions for
// these names are from the models' tokenizer.json: common ones are implemented as small state machines, the others are
// interpreted (expression.h). Pure.
#ifndef LLM_MODEL_TEXT_SPLIT_H
#define LLM_MODEL_TEXT_SPLIT_H

#include "core/unicode.h"

enum split_form {
    // 's|'t|'re|'ve|'m|'ll|'d| ?\p{L}+| ?\p{N}+| ?[^\s\p{L}\p{N}]+|\s+(?!\S)|\s+
    SPLIT_GPT2,
    // (?i:'s|..)|[^\r\n\p{L}\p{N}]?\p{L}+|\p{N}{1,D}| ?[^\s\p{L}\p{N}]+[\r\n]*|\s*[\r\n]+|\s+(?!\S)|\s+
    SPLIT_LLAMA3,
    // The same with [\r\n/]* and, for letters, [^\r\n\p{L}\p{N}]?U*W+E?|[^\r\n\p{L}\p{N}]?U+W*E? where U is upper
    // case, W lower case (both with marks and letters that have no case), E the endings (?i:'s|..) where `endings`.
    SPLIT_CASE,
    // Several expressions, each applied to the segments of the previous one: matches, and the text between them.
    SPLIT_EXPRESSIONS,
};

enum { SPLIT_STEPS = 5 };

struct split_rule {
    const char *names;  // its names in tokenizer.ggml.pre, separated by spaces
    enum split_form form;
    uint8_t digits;    // D: longest group of digits; for GPT-2's form: 1 first isolates each digit, 0 doesn't
    bool endings;      // see SPLIT_CASE
    bool composed;     // normalises text to NFC first
    bool whole_words;  // a word that is a token needs no merges
    bool begins;       // texts start with the begin token, unless the file says otherwise
    bool spaced;       // words may contain spaces
    const char *steps[SPLIT_STEPS];
};

// The rule of that name; NULL if there is none.
const struct split_rule *split_find(struct slice name);

// Pre-tokenizer of one tokenizer. Immutable; any thread.
struct splitter {
    const struct split_rule *rule;
    const struct unicode *unicode;
    struct expression *steps[SPLIT_STEPS];
    enum { SPLIT_NO_THREES, SPLIT_DIGITS, SPLIT_NUMBERS } threes;  // split so that the rest has a multiple of 3 digits
};
CORE_MUST_USE enum core_err splitter_open(struct splitter *s, const struct split_rule *rule, const struct unicode *u);
void splitter_close(struct splitter *s);

// Progress of the steps within one text; zeroed at first.
struct split_walk {
    const uint8_t *ends[SPLIT_STEPS];
    const uint8_t *number;  // end of the current number
    size_t left;            // its remaining digits
};

// Length of the first word of the non-empty, well-formed text between `at` and `end`.
size_t split_next(const struct splitter *s, struct split_walk *walk, const uint8_t *at, const uint8_t *end);

// The last position at which `text` can be split without changing its words; 0: none.
size_t split_cut(const struct splitter *s, struct slice text);

#endif
