// The parts of this program: each file's tests, ended by an empty one.
#ifndef TESTS_UNIT_LLM_MODEL_TEXT_PARTS_H
#define TESTS_UNIT_LLM_MODEL_TEXT_PARTS_H

#include "unit_test.h"
#include "llm/model/files/gguf.h"
#include "llm/model/text/tokenizer.h"

extern const struct CMUnitTest split_tests[], unicode_tests[], tokenizer_tests[], chat_tests[], corpus_tests[],
    lesson_tests[], window_tests[], packer_tests[];

// made.c: what several of them need.
struct slice of(const char *text);
// A GGUF file with these keys, a tokenizer of `kind` and a chat template ("": none), written to `bytes`.
struct gguf *file_of(const struct tokenizer_keys *keys, const char *kind, const char *template, uint8_t *bytes,
                     size_t capacity);
// A model's file whose tokenizer has a token for each byte, which are its number, and the control tokens of all
// families of templates. Both live until the next call.
struct gguf *byte_model(const char *template, struct tokenizer **tokenizer);

#endif
