// Order of the training data: the windows of text that a trainer gets are a pure function of (seed, round, step, slot,
// index), so anyone can replay it. Pure; any thread.
#ifndef LLM_MODEL_DATA_H
#define LLM_MODEL_DATA_H

#include "llm/model/config.h"
#include "llm/model/text_index.h"
#include "runs/train/update/epoch_order.h"

// Size of a stored token: 1 byte for byte-level models; else 4 bytes, little-endian, whose highest bit marks a context
// token, which isn't trained on.
#define DATA_ONLY_READ (1u << 31)
uint32_t data_token_size(const struct model_config *config);
// Token number `index`, including its marks.
uint32_t data_token(const struct model_config *config, const uint8_t *tokens, uint64_t index);

// A packed part (llm/model/text/row_packer.h) is a list of windows of context + 1 tokens. A window has an opening, then
// rows; each row is read as if it alone followed the opening (llm/model/row_tree.h). Only such parts have these marks:
#define DATA_ROW    (1u << 30)         // on a row's first token, which is never trained on
#define DATA_WINDOW (1u << 29)         // on a window's first token
#define DATA_ID     (DATA_WINDOW - 1)  // the bits that are no marks

// A row of a packed window: the `opening` first tokens, then those from `from` to before `end`.
struct data_row {
    uint32_t opening, from, end;
};
// Finds the next row with a trained token, up to its last one. `row` is zero at first. `size`: the window's tokens.
bool data_row_next(const uint8_t *window, uint32_t size, struct data_row *row);

// Views of the caller's tokens, which must outlive their use.
struct dataset {
    const uint8_t *train;
    uint64_t train_size;  // bytes
    const uint8_t *held_out;
    uint64_t held_out_size;
    // For tokens of 4 bytes, indices of the two parts; NULL: not made yet.
    const struct text_index *train_index, *held_out_index;
    // Windows are chosen by their number of trained tokens (docs/specs/numerics.md), which needs an index of both
    // parts. Otherwise, in a packed part, and if no tokens are trained on, all windows are equally likely.
    bool by_learned;
    // The list of a dataset with shards (data_shards.h), whose `train` is the held-out part again, so that it passes
    // data_check. Nothing may train on that. Empty for any other dataset, and for the text of a round.
    struct slice list;
};

// Splits a text: its last tenth is held out.
struct dataset data_split(const uint8_t *text, uint64_t size);

// Turns a dataset whose training part is a list of shards into the form with `list`.
void data_take_list(struct dataset *data);

// Tokens of each window if the training part is packed, else 0.
uint64_t data_packed(const struct dataset *data, const struct model_config *config);

// TOO_SHORT, with numbers in `why` (CONFIG_WHY_SIZE bytes), unless each part holds a window of context + 1 tokens.
// MALFORMED for a token outside the vocabulary, or windows of another context. Without an index, it reads all tokens.
CORE_MUST_USE enum core_err data_check(const struct dataset *data, const struct model_config *config, char *why);
// The same text with `by_learned` set if `wanted`; in a text of bytes all tokens are trained on.
struct dataset data_by_learned(const struct dataset *data, const struct model_config *config, bool wanted);

// Windows that cover the training part once: the packed ones, or consecutive ones, of which the last may overlap.
uint64_t data_windows(const struct dataset *data, const struct model_config *config);
// First token of one of them.
uint64_t data_window_start(const struct dataset *data, const struct model_config *config, uint64_t index);

// One step's batch: `tokens` receives [batch, context + 1] tokens; position t predicts t + 1.
void data_batch(const struct dataset *data, const struct model_config *config, uint64_t seed, uint32_t round,
                uint32_t step, uint32_t slot, uint8_t *tokens);

// Number of windows for an evaluation over the held-out part: `wanted` evenly spaced ones, fewer if the part is short;
// `wanted` 0: all of them, one after another (a rest shorter than a window is skipped).
uint64_t data_held_out_windows(const struct dataset *data, const struct model_config *config, uint64_t wanted);
// First token of window `index` of `windows` in the held-out part; a window has context + 1 tokens.
uint64_t data_held_out_start(const struct dataset *data, const struct model_config *config, uint64_t windows,
                             uint64_t index);

// The batch of a share's step, as data_batch gives it. Returns its number of windows, which is below config->batch if
// the share ends.
uint32_t epoch_batch(const struct epoch_share *share, const struct dataset *data, const struct model_config *config,
                     uint64_t seed, uint32_t step, uint8_t *tokens);

#endif
