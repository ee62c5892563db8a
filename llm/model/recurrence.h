// Recurrent layers (the gated delta rule, struct hip_delta) and their state for a text.
//
// Such a state has the size of a few tokens' keys, however long the text is. Unlike a KV cache, it can't be truncated,
// because every token has changed it. So two copies are stored beside it:
//
//   now     state of all layers after the text's last processed row
//   kept    the state before the last span of RECURRENCE_SPAN rows or more: before the end of the last prompt, since
//           output comes in spans of a few rows
//   before  the state before the last shorter span, or the last one that ends with guesses, with the inputs of its rows
//
// To truncate a text to a token within that last span, `before` is updated with the stored inputs of the rows up to
// there, which needs no matrix product. To truncate it further, or twice, the text returns to `kept` or to its
// beginning, and the tokens after that are processed again. The result depends only on the spans, so all peers that
// compute layers of a text reach the same position without communication. A failed pass leaves layers at different
// positions: call recurrence_back. Results never depend on where spans end. Owned by its opener; one thread, the
// stream's.
#ifndef LLM_MODEL_RECURRENCE_H
#define LLM_MODEL_RECURRENCE_H

#include "llm/hip/device.h"
#include "llm/model/config.h"

enum {
    RECURRENCE_SPAN = 8,
    RECURRENCE_ROWS = 16,  // rows that can be replayed
};

struct forward;

struct recurrence {
    const struct forward *by;  // weights and memory of the pass that replays rows; it has no spans
    uint32_t first_layer, every;
    uint64_t each, elements;     // elements for one layer, and for all
    float *memory;               // on the device; NULL: no recurrent layers
    float *now, *kept, *before;  // parts of `memory`
    float *brought;              // RECURRENCE_ROWS rows for each layer: convolved values, write rates and forget rates
    uint32_t kept_at;            // tokens in `kept`; 0: it is empty
    bool holds;                  // `before` is valid for this text, ..
    uint32_t layers, noted;      // .. in its first `noted` layers; for the others it is still in `now`
    uint32_t before_at, rows;    // tokens in `before`, and stored rows after it ..
    uint32_t span;               // .. of which the current pass adds the last `span`
    bool goes_on;                // further single rows are added to them
};

// Memory in bytes for that many layers.
uint64_t recurrence_memory(const struct model_config *config, uint32_t layers);

// Opens the state of an empty text for the part's layers; device and pass must outlive it. NO_MEMORY.
CORE_MUST_USE enum core_err recurrence_open(struct recurrence *r, struct hip_device *device, const struct forward *by,
                                            struct model_part part);
void recurrence_close(struct recurrence *r, struct hip_device *device);

// Prepares for processing `rows` rows after the first `tokens` tokens; `guessed`: the last ones are guesses, and there
// are at most RECURRENCE_ROWS.
void recurrence_go_on(struct recurrence *r, uint32_t tokens, uint32_t rows, bool guessed);
// Marks the position `tokens`: the text can be truncated to any later token that arrives in a single row.
void recurrence_mark(struct recurrence *r, uint32_t tokens);
// Truncates to `tokens` tokens or fewer, whatever `now` contains; returns the new position.
uint32_t recurrence_back(struct recurrence *r, uint32_t tokens);
// Copies `from`, which has processed `read` tokens, into an empty state, truncated to `tokens` or fewer; returns the
// new position.
uint32_t recurrence_copy(struct recurrence *r, const struct recurrence *from, uint32_t read, uint32_t tokens);

// The state of a layer: the matrices of its heads, then the last input rows of its convolution.
float *recurrence_of(const struct recurrence *r, uint32_t layer);

// Computes `attended` from attention_in, for a recurrent layer.
void recurrence_forward(const struct forward *pass, uint32_t layer);

#endif
