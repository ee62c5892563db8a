// Conversation as a prompt: messages become tokens by the model's chat template, and the first ones are left out if all
// of them exceed its context. Pure; any thread.
#ifndef LLM_NODE_INFERENCE_CONVERSATION_H
#define LLM_NODE_INFERENCE_CONVERSATION_H

#include "llm/node/inference/loaded.h"

// Appends a message to a conversation.
void conversation_add(struct writer *w, struct slice role, struct slice content);

struct conversation_prompt {
    uint32_t *tokens;  // to be freed, also after an error
    size_t count;
    size_t left_out;  // number of messages: the first ones, except for system messages
};

// Leaves room for an answer of `max_tokens`, or for a quarter of `context`. TOO_LARGE: there are too many messages;
// errors of the template, with `why` (CONFIG_WHY_SIZE bytes).
CORE_MUST_USE enum core_err conversation_encode(const struct loaded_model *m, struct slice conversation,
                                                uint32_t context, uint64_t max_tokens, struct conversation_prompt *out,
                                                char *why);

#endif
