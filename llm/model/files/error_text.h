// Error text about a model file, as one sentence that a terminal can show. Pure; any thread.
#ifndef LLM_MODEL_FILES_ERROR_TEXT_H
#define LLM_MODEL_FILES_ERROR_TEXT_H

#include "core/bytes.h"
#include "core/error.h"

// Writes the sentence into `why` (CONFIG_WHY_SIZE bytes) and returns `err`.
__attribute__((format(printf, 3, 4))) enum core_err error_text_say(char *why, enum core_err err, const char *format,
                                                                   ...);

// A name from a file, made safe for a message: without control characters, and cut if it is long.
struct error_text_name {
    char text[80];
};
struct error_text_name error_text_name(struct slice name);

#endif
