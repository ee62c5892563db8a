// Text of a PDF from poppler's output (pdf_pages.h names the steps): a line for each paragraph and each row of a table,
// with tabs between its cells, and headings as in Markdown. Pure.
#ifndef LLM_TOOLS_DATA_PDF_TEXT_H
#define LLM_TOOLS_DATA_PDF_TEXT_H

#include "core/bytes.h"
#include "core/error.h"
#include "llm/tools/data/left_out.h"

struct pdf_text {
    uint8_t *bytes;    // UTF-8
    uint32_t *starts;  // of each page in them, rising
    uint32_t size, pages;
};

// `words` and `fonts` as for pdf_words_read. The caller frees both arrays, also after an error. TOO_LARGE.
CORE_MUST_USE enum core_err pdf_text_make(struct slice words, struct slice fonts, struct pdf_text *out,
                                          struct left_out *left_out);

#endif
