// Reads the sheets of an Excel workbook (.xlsx, ECMA-376, part 1, 18.3) as they show: numbers in their formats,
// formulas as their values, without hidden parts. One thread.
#ifndef LLM_TOOLS_DATA_EXCEL_H
#define LLM_TOOLS_DATA_EXCEL_H

#include "llm/tools/data/archive.h"
#include "llm/tools/data/document.h"

// `path`: the workbook's part. The errors of markup_read.
CORE_MUST_USE enum core_err excel_read(struct archive *a, const char *path, const struct document *d);

#endif
