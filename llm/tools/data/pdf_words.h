// Reader of the words of a PDF with their boxes, as `pdftotext -bbox-layout` writes them. It joins them to cells, turns
// pages that are printed sideways, and puts text that runs from the right into its logical order. Pure.
#ifndef LLM_TOOLS_DATA_PDF_WORDS_H
#define LLM_TOOLS_DATA_PDF_WORDS_H

#include "core/error.h"
#include "llm/tools/data/pdf_pages.h"

// Fills the pages, cells and body font of `d`. `fonts` is the input of pdf_fonts.h; without it, the boxes give the
// sizes. Both are untrusted. TOO_LARGE.
CORE_MUST_USE enum core_err pdf_words_read(struct pdf_pages *d, struct slice words, struct slice fonts);

#endif
