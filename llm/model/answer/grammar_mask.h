// Token mask for grammar-constrained output (grammar.h): allows the tokens whose bytes lead to a text that can still be
// completed. Limits for work and memory are counts, not times, so that every machine allows the same tokens. One thread
// a state.
#ifndef LLM_MODEL_ANSWER_GRAMMAR_MASK_H
#define LLM_MODEL_ANSWER_GRAMMAR_MASK_H

#include "llm/model/answer/grammar.h"

struct tokenizer;

// A vocabulary sorted by bytes: neighbours share a prefix, which is processed only once.
struct spellings {
    uint32_t count, vocab;  // text tokens; all tokens
    uint32_t *tokens;       // sorted by their bytes
    uint32_t *starts;       // [count + 1]
    uint16_t *common;       // length of the common prefix with the previous token
    uint8_t *bytes;
};

CORE_MUST_USE enum core_err spellings_open(struct spellings *s, const struct tokenizer *t);
void spellings_close(struct spellings *s);

enum { GRAMMAR_MASK_KEPT = 4 };

// Position of a text in its grammar.
struct grammar_state {
    const struct grammar *grammar;
    uint32_t *stacks;  // all parses of the text so far; each is a step, a depth and the return steps
    size_t size;
    // Cached masks of the last states: while a text continues, they often recur.
    struct grammar_mask {
        uint32_t *stacks;
        size_t size;
        uint64_t *bits;
    } kept[GRAMMAR_MASK_KEPT];
    uint32_t next;
};

// Opens a state at the beginning of `grammar`, which must outlive it.
CORE_MUST_USE enum core_err grammar_state_open(struct grammar_state *p, const struct grammar *grammar);
void grammar_state_close(struct grammar_state *p);

// Bit mask of the allowed next tokens, [vocab / 64 + 1], valid until the next call. TOO_LARGE if the grammar allows too
// many parses of a text, NO_MEMORY.
CORE_MUST_USE enum core_err grammar_state_allowed(struct grammar_state *p, const struct spellings *s,
                                                  const uint64_t **bits);
// Advances by these bytes. MALFORMED: they aren't allowed here, and the state is unchanged.
CORE_MUST_USE enum core_err grammar_state_advance(struct grammar_state *p, struct slice bytes);
// Whether the text may end here, and whether it must.
bool grammar_state_may_end(const struct grammar_state *p);
bool grammar_state_must_end(const struct grammar_state *p);

#endif
