// Reads the sheets of an OpenDocument spreadsheet (.ods, OASIS OpenDocument 1.3, part 3). Its cells hold the text that
// they show. One thread.
#ifndef LLM_TOOLS_DATA_OPEN_SHEET_H
#define LLM_TOOLS_DATA_OPEN_SHEET_H

#include "llm/tools/data/archive.h"
#include "llm/tools/data/document.h"

// The errors of markup_read.
CORE_MUST_USE enum core_err open_sheet_read(struct archive *a, const struct document *d);

#endif
