// Elements of an HTML page as lines (lines.h): paragraphs, headings, lists with their numbers, tables and formulas.
// Ends the elements whose end tags a page may omit. One thread.
#ifndef LLM_TOOLS_DATA_HTML_H
#define LLM_TOOLS_DATA_HTML_H

#include "llm/tools/data/document.h"

struct html;

// Writes to the file of the document's talks.
struct html *html_open(const struct document *d);
void html_close(struct html *h);
// Names are in small letters. `attributes`: as in markup.h.
void html_start(struct html *h, const char *name, const char **attributes);
void html_end(struct html *h, const char *name);
void html_text(struct html *h, struct slice text);
void html_style(struct html *h, const char *sheet);

#endif
