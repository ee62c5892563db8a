// Lines of a text document, whichever format it has: one for each paragraph, headings between empty ones, and one for
// each row of a table, with tabs between its cells; then the notes. The rows of a table whose header names questions
// and answers become conversations. One thread.
//
// Text goes to the innermost flow: the document, a table's cell, a text box or a note. A flow that ends becomes a part
// of the one around it. Calls may come in any order, as broken files have it.
#ifndef LLM_TOOLS_DATA_LINES_H
#define LLM_TOOLS_DATA_LINES_H

#include "llm/tools/data/document.h"
#include "llm/tools/data/look.h"

enum { LINES_ROWS_OPEN = 0 /* a merged cell whose continuations say so themselves */ };

struct lines;

// Text goes to `out`, conversations to the document's talks, which may write to the same file. If they don't, the
// document gets the lines of its headings.
struct lines *lines_open(struct document *d, struct written *out);
// Writes the rest and the notes.
void lines_close(struct lines *l);

// `look` NULL: none.
void lines_text(struct lines *l, const struct look *look, struct slice text);
// The same for a format in which any run of white space is one space.
void lines_words(struct lines *l, const struct look *look, struct slice text);
// The paragraph is a heading of that rank; it has a list's label before its text.
void lines_heading(struct lines *l, unsigned rank);
void lines_label(struct lines *l, const char *label);
// At least so many line ends come before the next text.
void lines_break(struct lines *l, unsigned count);
// Ends the paragraph.
void lines_end(struct lines *l);
// Takes the paragraph's text back.
void lines_hide(struct lines *l);

// A text box, which follows its paragraph; or a note, which follows the document.
void lines_aside(struct lines *l);
void lines_aside_end(struct lines *l, bool note);

// A cell ends the open one, a row its cell, and a table its row. `times`: the file repeats it.
void lines_table(struct lines *l);
void lines_table_end(struct lines *l);
// Declares the table's next column.
void lines_column(struct lines *l, bool narrow);
void lines_cell(struct lines *l);
void lines_cell_end(struct lines *l, unsigned times);
void lines_row_end(struct lines *l, unsigned times);
// The open cell is merged with those to its right; with those below it; it continues the cell above it.
void lines_cell_columns(struct lines *l, unsigned columns);
void lines_cell_rows(struct lines *l, unsigned rows);
void lines_cell_continues(struct lines *l);

#endif
