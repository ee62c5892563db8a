// File names of a model in several parts. Pure; any thread.
#ifndef LLM_MODEL_FILES_PART_NAME_H
#define LLM_MODEL_FILES_PART_NAME_H

#include <stddef.h>
#include <stdint.h>

enum { PART_COUNT_MAX = 1024 };

// Position of "-00002-of-00003.gguf" in a file's name or path, and its two numbers; 0: the file isn't a part.
size_t part_name(const char *name, uint32_t *number, uint32_t *count);

#endif
