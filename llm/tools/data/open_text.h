// Reads an OpenDocument text (.odt, OASIS OpenDocument 1.3, part 3) as its pages show it, into lines (lines.h). One
// thread.
#ifndef LLM_TOOLS_DATA_OPEN_TEXT_H
#define LLM_TOOLS_DATA_OPEN_TEXT_H

#include "llm/tools/data/archive.h"
#include "llm/tools/data/lines.h"

// The errors of markup_read.
CORE_MUST_USE enum core_err open_text_read(struct archive *a, struct lines *lines, struct left_out *left_out);

#endif
