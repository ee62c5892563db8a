// Reading order of a PDF's pages: from the top, and where running text stands in columns, one column after the other.
// Pure.
#ifndef LLM_TOOLS_DATA_PDF_LINES_H
#define LLM_TOOLS_DATA_PDF_LINES_H

#include "llm/tools/data/pdf_pages.h"

// Makes the lines of `d`, without dropped cells. It reorders the cells of each page, and counts them anew.
void pdf_lines_make(struct pdf_pages *d);

#endif
