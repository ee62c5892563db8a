// Reads the text of a Word document (.docx, ECMA-376, part 1, 17) as its pages show it, into lines (lines.h). One
// thread.
#ifndef TOOLS_DATA_DOCX_H
#define TOOLS_DATA_DOCX_H

#include "tools/data/archive.h"
#include "tools/data/lines.h"

// `path`: the document's part. The errors of markup_read.
CORE_MUST_USE enum core_err docx_read(struct archive *a, const char *path, struct lines *lines,
                                      struct left_out *left_out);

#endif
