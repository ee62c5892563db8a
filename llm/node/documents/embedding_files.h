// Embeddings on disk, so that large documents aren't encoded again after a restart: HOME/documents/HASH, by the hash of
// the texts. They have numbers alone, no texts, and are deleted when nobody has used them for 30 days. Any thread.
#ifndef LLM_NODE_DOCUMENTS_EMBEDDING_FILES_H
#define LLM_NODE_DOCUMENTS_EMBEDDING_FILES_H

#include "node/home/home.h"
#include "llm/search/packed_embeddings.h"

// False: there are none, or not for `count` passages.
bool embedding_files_read(const struct home *home, const struct embeddings_origin *of, uint32_t count,
                          struct packed_embeddings *out);
// Without space or memory none are written. Deletes old files.
void embedding_files_write(const struct home *home, const struct embeddings_origin *of,
                           const struct packed_embeddings *e);

#endif
