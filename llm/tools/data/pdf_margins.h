// Running heads, footers and page numbers of a PDF: lines at the top or bottom of a page that stand apart from its
// text, and either count the pages or are repeated on them. Pure.
#ifndef LLM_TOOLS_DATA_PDF_MARGINS_H
#define LLM_TOOLS_DATA_PDF_MARGINS_H

#include "llm/tools/data/pdf_pages.h"

// Marks their cells as dropped, and returns the number of their lines.
uint32_t pdf_margins_drop(struct pdf_pages *d);

#endif
