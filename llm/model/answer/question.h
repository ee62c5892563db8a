// A request to a model: the prompt's tokens, the settings, and the output so far. The output is UTF-8, ends before a
// stop string, and doesn't depend on how the work was split into passes. batch.h answers it. One thread.
#ifndef LLM_MODEL_ANSWER_QUESTION_H
#define LLM_MODEL_ANSWER_QUESTION_H

#include "llm/model/answer/adapter.h"
#include "llm/model/answer/prompt_lookup.h"
#include "llm/model/answer/grammar_mask.h"
#include "llm/model/answer/answer.h"
#include "llm/model/answer/end_tokens.h"
#include "llm/model/answer/stops.h"
#include "llm/model/answer/output_text.h"
#include "llm/model/text/chat.h"

struct question {
    // ---- set by the caller ----
    uint32_t *tokens;     // tokens of the text, with room for `prompt` + `max_tokens`; freed by question_free
    uint32_t prompt;      // number of prompt tokens
    uint32_t max_tokens;  // maximum number of output tokens
    uint32_t allowance;   // output tokens allowed for now; then it rests
    bool guest;           // from another user than the owner, whose requests come first (batch.h)
    uint64_t asker;       // identifies a guest, for fair shares; 0: nobody in particular
    struct sampling sampling;
    struct logit_bias bias;
    struct stops stops;
    struct answer_ends ends;
    bool raw;                 // `output` gets the tokens' raw bytes, not whole characters
    bool ignore_end;          // ignore end tokens
    bool allow_repetition;    // don't stop endless repetition
    bool logprobs;            // report each token's log-probability
    uint32_t top_logprobs;    // number of alternatives to report
    struct grammar *grammar;  // grammar of the output, held; NULL: any text
    const struct chat *chat;  // chat template, whose marks end the answer; NULL: not a chat
    // keep the marks of thoughts, calls and messages in the text (llm/api/output_parser.h)
    bool marks;
    struct answer_adapter adapter;  // held
    struct text_outputs outputs;    // outputs for the prompt, if `max_tokens` is 0
    // ---- result ----
    uint32_t count;   // tokens of prompt and output
    uint32_t cached;  // prompt tokens that were in the prefix cache
    struct output_text output;
    enum question_end end;
    enum core_err err;
    // ---- internal ----
    uint32_t start;                      // first token that is still in the context
    struct grammar_state state;          // position in the grammar
    struct prompt_lookup prompt_lookup;  // guesses for speculative decoding
    uint8_t partial_character[4];        // first bytes of an incomplete character
    size_t partial_size;
    bool paused;             // it has written all allowed tokens
    struct question *next;   // next in the queue
    uint64_t serial;         // number in order of arrival
    uint64_t served_tokens;  // tokens of its completed turns, plus its starting amount (batch.h)
    uint32_t turn;           // `count` at the start of its turn; 0: it hasn't had one
};

void question_free(struct question *q);  // frees its contents, not the struct
// Whether it may write more tokens, or only processes its prompt.
bool question_may_write(const struct question *q);
// Order of the queue: the owner's requests before guests', then those that have received less, then earlier ones.
bool question_comes_before(const struct question *a, const struct question *b);
// The queue, in that order. Removing a request that isn't in it is fine.
void question_join(struct question **first, struct question *q);
void question_leave(struct question **first, struct question *q);

// Sets the `bits` of allowed next tokens, [vocab / 64 + 1], which must be all 0. Only for requests with a grammar.
CORE_MUST_USE enum core_err question_allow(struct question *q, const struct spellings *s, const struct tokenizer *t,
                                           uint64_t *bits);
// Appends a token. `logits`, [vocab], are those that it was sampled from. Sets `end` if it ends the answer. Without a
// tokenizer, tokens are bytes.
void question_write(struct question *q, const struct tokenizer *t, uint32_t token, const float *logits, uint32_t vocab);
// Ends a request; text that was held back becomes part of the output.
void question_finish(struct question *q, enum question_end end, enum core_err err);

#endif
