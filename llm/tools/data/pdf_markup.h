// Scanner for the XML that poppler's programs write: an element on each line. An XML parser would refuse it, since it
// has the control characters and invalid UTF-8 of the PDF. Pure.
#ifndef LLM_TOOLS_DATA_PDF_MARKUP_H
#define LLM_TOOLS_DATA_PDF_MARKUP_H

#include "tools/text/text_buffer.h"

enum { PDF_MARKUP_GROWTH = 3 };

// Takes the next line off `all`, without its indentation; false at the end.
bool pdf_markup_next(struct slice *all, struct slice *line);
// An attribute's value; `name` is as ` top="`. Empty if it is missing.
struct slice pdf_markup_value(struct slice line, const char *name);
// The same as a number, which is finite; 0 if it is missing.
float pdf_markup_number(struct slice line, const char *name);
// The bytes between the element's tags.
struct slice pdf_markup_content(struct slice line);
// Writes them as UTF-8 without control characters, entities and ligatures. `out` holds PDF_MARKUP_GROWTH * size bytes.
size_t pdf_markup_text(struct slice content, uint8_t *out);

#endif
