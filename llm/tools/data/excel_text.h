// Text of an Excel cell, whose runs may have fonts of their own (ECMA-376, part 1, 18.4). Many cells can show one
// stored text, each in its font, so the runs' fonts are kept in the text, as marks that XML can't contain. One thread.
#ifndef LLM_TOOLS_DATA_EXCEL_TEXT_H
#define LLM_TOOLS_DATA_EXCEL_TEXT_H

#include "llm/tools/data/styled.h"

struct excel_text {
    struct text_buffer stored;
    bool within, phonetic;  // elements that are open
    struct look run;
};

// These take the elements within a stored text; `name` has no prefix.
void excel_text_start(struct excel_text *t, const char *name, const char **attributes);
void excel_text_end(struct excel_text *t, const char *name);
void excel_text_add(struct excel_text *t, struct slice text);
// Sets what an element of a font says.
void excel_text_font(struct look *look, const char *name, const char **attributes);
// Adds a stored text as a cell of that look shows it.
void excel_text_show(struct slice stored, const struct look *cell, struct styled *out, struct left_out *left_out);

#endif
