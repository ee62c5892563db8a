// Counts of the parts of files that readers leave out, by kind, and the words that tell them. Pure.
#ifndef LLM_TOOLS_DATA_LEFT_OUT_H
#define LLM_TOOLS_DATA_LEFT_OUT_H

#include <stddef.h>
#include <stdint.h>

// Each kind has its words in left_out.c. They are told in this order.
enum left_out_kind {
    LEFT_OUT_HIDDEN_SHEET,
    LEFT_OUT_HIDDEN_ROW,
    LEFT_OUT_HIDDEN_COLUMN,
    LEFT_OUT_HIDDEN_TEXT,
    LEFT_OUT_FORMULA,
    LEFT_OUT_ERROR,
    LEFT_OUT_DELETED_TEXT,
    LEFT_OUT_COMMENT,
    LEFT_OUT_PICTURE,
    LEFT_OUT_SYMBOL,
    LEFT_OUT_HEADER,
    LEFT_OUT_CONTENTS,
    LEFT_OUT_EMPTY_PAGE,
    LEFT_OUT_IGNORED,
    LEFT_OUT_KINDS
};

struct left_out {
    uint64_t counts[LEFT_OUT_KINDS];
};

// Writes "2 hidden rows, 1 comment": the counts of `now` beyond those of `before`, which may be NULL. Empty without
// any.
void left_out_tell(const struct left_out *now, const struct left_out *before, char *out, size_t size);

#endif
