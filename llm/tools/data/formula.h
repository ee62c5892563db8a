// A typeset formula as one line, "x = (a+b)/2", from the elements of Word's (ECMA-376, part 1, 22.1) or of MathML. A
// zeroed one is ready. One thread.
#ifndef LLM_TOOLS_DATA_FORMULA_H
#define LLM_TOOLS_DATA_FORMULA_H

#include "tools/text/text_buffer.h"

enum { FORMULA_DEPTH = 64, FORMULA_NAME = 16, FORMULA_SIGN = 8 };

struct formula {
    struct text_buffer text;
    unsigned depth;  // of open elements, also beyond FORMULA_DEPTH
    struct formula_element {
        char name[FORMULA_NAME];
        char open[FORMULA_SIGN], between[FORMULA_SIGN], close[FORMULA_SIGN];  // its brackets or operator
        unsigned parts;                                                       // so far
        unsigned role;
        size_t from;  // in `text`
    } elements[FORMULA_DEPTH];
};

// `name`: without its prefix. `attributes`: as in markup.h.
void formula_start(struct formula *f, const char *name, const char **attributes);
void formula_text(struct formula *f, struct slice text);
void formula_end(struct formula *f);
// The line so far, valid until the next call; the next formula begins anew.
struct slice formula_take(struct formula *f);

#endif
