// Formatted text as plain text that says the same: 10⁶ and H₂O by Unicode's digits, other exponents as 2^(n-k), and
// the letters of the font Symbol as the Greek ones that it shows. Hidden and struck-out text is left out and counted.
// One thread.
#ifndef LLM_TOOLS_DATA_STYLED_H
#define LLM_TOOLS_DATA_STYLED_H

#include "llm/tools/data/left_out.h"
#include "llm/tools/data/look.h"
#include "tools/text/text_buffer.h"

struct styled {
    struct text_buffer text;
    uint8_t position;  // of the text from `from` on, which isn't converted yet
    size_t from;
    bool skipping;  // the last text was left out: its continuation doesn't count again
};

// True if the look leaves the text out.
bool styled_skips(struct styled *s, const struct look *look, struct slice text, struct left_out *left_out);
void styled_add(struct styled *s, const struct look *look, struct slice text, struct left_out *left_out);
// Adds a text without a look.
void styled_put(struct styled *s, struct slice text);
// Converts raised or lowered text at the end. Call it before you read or shorten `text`.
void styled_settle(struct styled *s);

// These rewrite a formula's part, which is the text from `from` on: as an exponent or index; in brackets unless it is
// one number or name.
void styled_script(struct text_buffer *b, size_t from, enum look_position position);
void styled_operand(struct text_buffer *b, size_t from);

#endif
