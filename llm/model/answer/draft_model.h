// Draft model for speculative decoding: a smaller model with the same vocabulary guesses the larger one's next tokens,
// by sampling with the same random numbers. The number of guesses depends on their cost and on how often they were
// right recently. If guessing doesn't pay, the draft model pauses for longer and longer times. It processes a long text
// in pieces, one with each pass of the larger model, and makes no guesses until then.
//
// Alternatively, a model's own draft layer (llm/model/mtp.h). It needs the larger model's hidden state of each token,
// which is valid only until the next pass. So call it after each pass, even if you don't need guesses; if it missed
// one, its text restarts after the gap. One thread, the device's.
#ifndef LLM_MODEL_ANSWER_DRAFT_MODEL_H
#define LLM_MODEL_ANSWER_DRAFT_MODEL_H

#include "llm/model/answer/prompt_lookup.h"
#include "llm/model/answer/answer.h"

enum { DRAFT_MODEL_MOST = 8 };  // guesses at once

struct draft_model;

struct draft_model_text {
    uint32_t number;         // identifies the text, below ANSWERS_MAX
    const uint32_t *tokens;  // tokens so far
    uint32_t count, prompt;  // those from `prompt` on were generated
    const struct sampling *sampling;
    const struct logit_bias *bias;
    struct answer_states last_states;  // for a draft layer, which follows the larger model
    uint32_t most;                     // maximum number of guesses
    uint32_t guesses, guess[DRAFT_MODEL_MOST];
};

// Whether two models have the same vocabulary.
struct tokenizer;
bool draft_model_fits(const struct tokenizer *draft, const struct tokenizer *larger);

// `options`: the smaller model's; `larger` is the model that it drafts for.
CORE_MUST_USE enum core_err draft_model_open(struct draft_model **out, struct hip_device *device,
                                             const struct answer_options *options, const struct model_config *larger);
void draft_model_close(struct draft_model *s);  // NULL is fine

// Makes guesses for texts of which only the last token is unprocessed. `others`: further rows in the same pass. `room`:
// limit for all guesses together.
void draft_model_look(struct draft_model *s, const struct prompt_lookup_cost *cost, struct draft_model_text *texts,
                      uint32_t count, uint32_t others, uint32_t room);
// Reports whether a guess was right. Don't report guesses after a wrong one.
void draft_model_learn(struct draft_model *s, bool right);
// The text is closed.
void draft_model_forget(struct draft_model *s, uint32_t number);

#endif
