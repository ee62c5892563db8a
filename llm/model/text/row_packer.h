// Packs rows into windows (llm/model/data.h): the tokens that a window's rows begin with, such as the template's system
// text, are stored once. A row is a conversation or a text; one that is longer than a window is cut into pieces, which
// overlap by context tokens, so that each trained token is trained in one piece. Rows are shuffled first, since tables
// are often sorted by their answers. Memory use is constant. Pure: the same rows give the same bytes. One thread.
#ifndef LLM_MODEL_TEXT_ROW_PACKER_H
#define LLM_MODEL_TEXT_ROW_PACKER_H

#include "llm/model/text/corpus.h"

struct row_packer;

// Windows of context + 1 tokens go to `out`, which must outlive the packer. NULL: out of memory.
struct row_packer *row_packer_new(uint32_t context, const struct corpus_sink *out);
void row_packer_free(struct row_packer *packer);
// The sink for the rows' tokens.
struct corpus_sink row_packer_sink(struct row_packer *packer);
// Adds the rows of a part that is packed into windows of `window` tokens.
CORE_MUST_USE enum core_err row_packer_add_packed(struct row_packer *packer, uint32_t part, struct slice packed,
                                                  uint32_t window);
// Writes the remaining windows. These functions return NO_MEMORY, or an error of `out`.
CORE_MUST_USE enum core_err row_packer_end(struct row_packer *packer);

#endif
