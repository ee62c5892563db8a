// Prompt format of version 1 receipts (llm/node/serve/http/receipt.h): hard-coded versions of four template families,
// which are recognised by the contents of their templates. Peers that can't run templates can verify answers to such
// prompts. Only these receipts use it: all other code runs the template (chat.h). Pure; any thread.
#ifndef LLM_MODEL_TEXT_CHAT_V1_H
#define LLM_MODEL_TEXT_CHAT_V1_H

#include "llm/model/files/sampling_defaults.h"
#include "llm/model/text/chat.h"

// Default sampling settings: without limits on the candidates.
extern const struct sampling_defaults chat_v1_usual;

// False: the template belongs to none of these families. It must outlive `c`.
bool chat_v1_open(struct chat_v1 *c, struct slice template, const struct tokenizer *t);
// Appends to `out`. UNSUPPORTED for a role that the family doesn't have, NO_MEMORY.
CORE_MUST_USE enum core_err chat_v1_encode(const struct chat_v1 *c, const struct chat_message *messages, size_t count,
                                           enum chat_answer answer, struct chat_tokens *out);

#endif
