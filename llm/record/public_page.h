// The static page of a public run's record: HTML without scripts and outside resources, in which others' texts stay
// text. Pure; any thread.
#ifndef LLM_RECORD_PUBLIC_PAGE_H
#define LLM_RECORD_PUBLIC_PAGE_H

#include "llm/record/public_reader.h"

enum { PUBLIC_PAGE_CONTRIBUTORS = 100, PUBLIC_PAGE_POINTS = 300 };

// For a reader whose void rounds are marked. `has_model`: the folder has model.gguf. The caller frees the text; NULL:
// no memory.
char *public_page(const struct public_reader *r, bool has_model);

#endif
