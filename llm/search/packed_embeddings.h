// Embeddings of passages in 8 bits a number, all of which are compared with a question's: no approximate index, so that
// the same texts give the same order everywhere. Pure; one thread writes, then any thread may compare.
#ifndef LLM_SEARCH_PACKED_EMBEDDINGS_H
#define LLM_SEARCH_PACKED_EMBEDDINGS_H

#include "core/bytes.h"
#include "core/error.h"
#include "core/hash.h"

enum { EMBEDDING_WIDTH_MAX = 4096, SIMILARITY_UNKNOWN = INT16_MIN };

struct packed_embeddings {
    uint32_t count, width;
    int8_t *numbers;    // [count][width]
    uint32_t *lengths;  // 256 times the Euclidean length; 0: there is no embedding yet
};

// All unknown. NO_MEMORY.
CORE_MUST_USE enum core_err packed_embeddings_open(struct packed_embeddings *e, uint32_t count, uint32_t width);
void packed_embeddings_close(struct packed_embeddings *e);  // accepts a zeroed one
void packed_embeddings_set(struct packed_embeddings *e, uint32_t i, const float *embedding);
// Writes the cosine similarity of each to the question's, in thousandths, or SIMILARITY_UNKNOWN. `question`: an
// embedding packed by itself, of the same width.
void packed_embeddings_compare(const struct packed_embeddings *e, const struct packed_embeddings *question,
                               int16_t *similarity);

// ---- as a file ----
//
//   "myclsrch", u32 version (2), the hash of the documents, the hash of the encoder's file, u32 count, u32 width,
//   the numbers, and the hash of all bytes before it
//
// A reader refuses everything else: MALFORMED, or NOT_FOUND for other documents or another encoder.
struct embeddings_origin {
    struct core_hash documents, encoder;
};
enum { EMBEDDINGS_HEAD = 8 + 4 + 2 * CORE_HASH_SIZE + 4 + 4 };
size_t packed_embeddings_size(const struct packed_embeddings *e);
void packed_embeddings_write(const struct packed_embeddings *e, const struct embeddings_origin *of, struct writer *w);
CORE_MUST_USE enum core_err packed_embeddings_read(struct packed_embeddings *e, const struct embeddings_origin *of,
                                                   struct slice file);

#endif
