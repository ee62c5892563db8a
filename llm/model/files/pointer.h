// Git LFS pointer files: a clone without LFS has a few lines of text in place of a large file. Pure; any thread.
#ifndef LLM_MODEL_FILES_POINTER_H
#define LLM_MODEL_FILES_POINTER_H

#include <stdbool.h>

#include "core/bytes.h"

// Whether `file` is such a pointer. If so, `why` (CONFIG_WHY_SIZE bytes) explains how to get the real file `name`.
bool pointer_told(struct slice file, const char *name, char *why);

#endif
