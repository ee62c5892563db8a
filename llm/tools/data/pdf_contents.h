// Tables of contents in a PDF: lines that end with rising page numbers, and whose titles stand in the text again. A
// price list with dotted leaders is none. Pure.
#ifndef LLM_TOOLS_DATA_PDF_CONTENTS_H
#define LLM_TOOLS_DATA_PDF_CONTENTS_H

#include "llm/tools/data/pdf_pages.h"

// Removes their lines, and returns the number of the tables.
uint32_t pdf_contents_drop(struct pdf_pages *d);
// The size of the dotted leader that begins a text, with its spaces; 0: there is none.
size_t pdf_leader_size(struct slice text);

#endif
