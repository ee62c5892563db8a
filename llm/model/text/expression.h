// Regular expressions for pre-tokenizers, with our own Unicode tables, because a system library's character classes
// change between versions. Supported syntax: literals, [..] with ranges, \p{..} and &&[..] at its end, \s \S \d, groups
// (?:..) and (?i:..), ? * + {n} {m,} {m,n}, (?=..) (?!..), | and $. Repeated groups don't backtrack. The expressions
// are constants in split.c, never from a file. Pure; any thread.
#ifndef LLM_MODEL_TEXT_EXPRESSION_H
#define LLM_MODEL_TEXT_EXPRESSION_H

#include "core/unicode.h"

struct expression;

// NULL without memory.
struct expression *expression_new(const char *text);
void expression_free(struct expression *e);

// End of the next segment of the non-empty text from `at` to `end`: a match, or the text before the first match.
const uint8_t *expression_stretch(const struct expression *e, const struct unicode *u, const uint8_t *at,
                                  const uint8_t *end);

#endif
