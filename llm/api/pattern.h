// Compiles a regular expression (ECMA 262, as in JSON schemas) to grammar steps. Supports characters, classes, groups,
// alternation, quantifiers, and `^` and `$` at the ends; not lookaround, back-references and word boundaries. Patterns
// are untrusted. Pure.
#ifndef LLM_API_PATTERN_H
#define LLM_API_PATTERN_H

#include "llm/model/answer/grammar.h"

enum { PATTERN_MAX = 1024 };  // bytes

// First step for a quoted JSON string that contains a match of the pattern, followed by `next`. If the pattern isn't
// supported: GRAMMAR_NEVER, with the reason in `why`. Otherwise `why` is NULL, also if memory is short, which the
// grammar records.
uint32_t pattern_text(struct grammar *g, const char *pattern, uint32_t next, const char **why);
// The same for a text without quotes that matches the pattern as a whole.
uint32_t pattern_plain(struct grammar *g, const char *pattern, uint32_t next, const char **why);

#endif
