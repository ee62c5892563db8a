// Reads office documents and PDF. Text documents become plain text, which the caller reads on as any other; sheets, and
// tables of questions and answers, are written at once. One thread.
#ifndef LLM_TOOLS_DATA_DOCUMENT_H
#define LLM_TOOLS_DATA_DOCUMENT_H

#include "llm/tools/data/labelled.h"
#include "llm/tools/data/sheet.h"

enum { DOCUMENT_WHY = 320 };

struct document {
    struct talks *talks;
    const struct columns_choice *choice;
    struct row_totals *totals;
    struct left_out *left_out;
    int text;                           // file with the plain text, which the caller closes; -1: all is written already
    bool marked;                        // headings are written as Markdown's, by which the search knows them
    bool sheets;                        // it is a spreadsheet
    struct labelled_headings headings;  // of the text, which the caller frees
    char why[DOCUMENT_WHY];
};

// `fd`: an office document or a zip archive, which it takes over. UNSUPPORTED: another kind; TOO_LARGE, TIMED_OUT,
// MALFORMED, with `why`; IO, INTERRUPTED.
CORE_MUST_USE enum core_err document_read(struct document *d, int fd);

#endif
