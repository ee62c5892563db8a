// Joins the parts of a split GGUF file. The first part has all keys; each part has some of the tensors. Also separates
// tensors that llama.cpp fuses (unfuse.h); for that, a file may be the only part. Pure; any thread.
#ifndef LLM_MODEL_FILES_JOIN_H
#define LLM_MODEL_FILES_JOIN_H

#include "llm/model/files/gguf.h"
#include "llm/model/files/stream_writer.h"

// `parts`: all parts in order. The errors of gguf_open, and MALFORMED if they don't belong together.
CORE_MUST_USE enum core_err gguf_join(const struct slice *parts, uint32_t count, stream_writer_write *write,
                                      void *context, char *why);

#endif
