// Reads the text of a Word document (.docx, ECMA-376, part 1, 17) as its pages show it, into lines (lines.h). One
// thread.
#ifndef LLM_TOOLS_DATA_DOCX_H
#define LLM_TOOLS_DATA_DOCX_H

#include "llm/tools/data/archive.h"
#include "llm/tools/data/lines.h"

// `path`: the document's part. The errors of markup_read.
CORE_MUST_USE enum core_err docx_read(struct archive *a, const char *path, struct lines *lines,
                                      struct left_out *left_out);

#endif
