// Readers that are other programs, where they are installed: poppler's for PDF, and Python with pyarrow for Parquet
// (parquet.py). They run without network, and poppler with limits on time, memory and output. One thread.
#ifndef LLM_TOOLS_DATA_PROGRAMS_H
#define LLM_TOOLS_DATA_PROGRAMS_H

#include "llm/tools/data/pdf_text.h"

enum { PDF_WHY = 320 };

// `fd` stays the caller's, who frees the arrays of `text`, also after an error. UNSUPPORTED: no pdftotext, a password,
// or only pictures; MALFORMED, TIMED_OUT, TOO_LARGE, with `why`; IO, INTERRUPTED.
CORE_MUST_USE enum core_err pdf_read(int fd, struct pdf_text *text, struct left_out *left_out, char why[PDF_WHY]);
// Takes `fd` over; *lines gets an unnamed file with the rows as JSON lines. Errors as above.
CORE_MUST_USE enum core_err parquet_read(int fd, int *lines, char why[PDF_WHY]);

#endif
