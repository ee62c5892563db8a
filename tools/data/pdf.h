// Extracts the text of a PDF with poppler's programs, where they are installed: processes of their own with limits on
// time, memory and output, and without network. One thread.
#ifndef TOOLS_DATA_PDF_H
#define TOOLS_DATA_PDF_H

#include "tools/data/pdf_text.h"

enum { PDF_WHY = 320 };

// `fd` stays the caller's, who frees the arrays of `text`, also after an error. UNSUPPORTED: no pdftotext, a password,
// or only pictures; MALFORMED, TIMED_OUT, TOO_LARGE, with `why`; IO, INTERRUPTED.
CORE_MUST_USE enum core_err pdf_read(int fd, struct pdf_text *text, struct left_out *left_out, char why[PDF_WHY]);

#endif
