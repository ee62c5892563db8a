// Reader state of a text: the layers' keys and values, and their recurrent states. It can be truncated and copied, and
// then reports its position, since models with recurrences can't restore their state at every token (recurrence.h). Its
// memory is on the device; one thread, the stream's.
#ifndef LLM_MODEL_ANSWER_STATE_H
#define LLM_MODEL_ANSWER_STATE_H

#include "llm/model/kv_cache.h"
#include "llm/model/recurrence.h"

struct answer_state {
    struct kv_cache cache;
    struct recurrence past;
    uint32_t read;  // tokens
};

// Memory in bytes for a text with that many tokens and layers.
uint64_t answer_state_size(const struct model_config *config, uint32_t layers, uint32_t tokens, enum hip_kept kv_type);

// kv_cache_open's errors.
CORE_MUST_USE enum core_err answer_state_open(struct answer_state *s, struct hip_device *device,
                                              const struct forward *by, struct model_part part, enum hip_kept kv_type);
void answer_state_close(struct answer_state *s, struct hip_device *device);
// Prepares for processing `rows` more rows; `guessed`: the last ones are guesses.
void answer_state_go_on(struct answer_state *s, uint32_t rows, bool guessed);
// Handles a pass that failed: sets `read` to the token from which processing must resume, at most `tokens`, where the
// pass began.
void answer_state_break(struct answer_state *s, uint32_t tokens);
// Truncates the state to the first `tokens` tokens, or to fewer if it can't be restored there: see `read`.
void answer_state_cut(struct answer_state *s, uint32_t tokens);
// Copies `from`, truncated to `tokens`, into an empty state. NO_MEMORY: it is still empty.
CORE_MUST_USE enum core_err answer_state_copy(struct answer_state *s, const struct answer_state *from, uint32_t tokens);

#endif
