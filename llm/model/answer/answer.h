// Text generation with batched forward passes. A reader holds what answers share: a device, the weights, and memory for
// a pass. An answer is one text: you add tokens, passes process them, and then you can sample the next token. The same
// weights, adapter, tokens and sampling settings give the same answer on every machine, alone or in a batch with
// others.
//
//   answer_add(a, prompt) ; while (!answer_ready(a)) answers_read(reader, &a, 1) ; answer_next(a, &token) ; ...
//
// Speculative decoding: guessed tokens can be processed together with the last one (answer_expect). While sampling
// produces the same tokens, the text stays ready without a further pass. A row's result is bit-identical whatever else
// is in the pass, and each position has its own random number, so the text never depends on guesses.
//
// Owners of memory, on a device with its own memory too:
//
//   the caller   matrices, once for each device (llm/model/weights_copy.h)
//   reader       vectors, tables, activations of a pass; adapters, while answers use them
//   answer       keys and values on the device, in chunks; tokens and logits on the host
//   a pass       copies tokens to the device, queues all work, copies the logits of finished texts back, and only then
//                waits
//
// The caller handles requests, the end of an answer, and the conversion of tokens to text. One thread, the device's.
#ifndef LLM_MODEL_ANSWER_ANSWER_H
#define LLM_MODEL_ANSWER_ANSWER_H

#include "llm/hip/device.h"
#include "llm/model/answer/logit_bias.h"
#include "llm/model/answer/sample.h"
#include "llm/model/config.h"
#include "llm/model/weights.h"

struct answer_reader;
struct answer;

enum {
    ANSWERS_MAX = 64,       // answers in one pass
    ANSWER_ROWS = 128,      // default number of tokens in a pass
    PASSED_MOST = 4194304,  // limit for the bytes of rows sent together (core/message.def: LAYERS_ROWS)
    ANSWER_CONTEXT = 8192,  // default limit for the length of a text, if the model's is higher
};

// Rows of a text in a pass through the layers. `number` identifies the text among the reader's open ones, below
// ANSWERS_MAX.
struct answer_rows {
    uint32_t number, first, rows;  // `rows` 0: the text is closed
};

// Division of the layers between peers: the reader has the first `own` ones. Texts that were processed under another
// `number` are processed again.
struct answer_division {
    uint64_t number;
    uint32_t own;
};

// Rows that have left the reader's layers and must pass through the remaining ones on other peers, in place: see
// answers_pass.
struct answer_handoff {
    struct answer_rows texts[ANSWERS_MAX];
    uint32_t count;
    float *x;     // data of these rows (llm/model/inputs.h), beginning with the residual stream
    size_t size;  // bytes of `x`; only the residual stream comes back
    bool ahead;   // sent ahead: further rows follow before these are finished. Their result isn't needed, and a loss
                  // shows with the next rows or another division
};

// Outputs for a given text, filled in while its tokens are processed. The caller owns all buffers.
struct text_outputs {
    const uint32_t *next;  // the next token after each of the text's tokens; NULL: not wanted
    float *losses;         // [tokens], cross-entropy loss in nats; NULL: not wanted
    float *states;         // [tokens, width], final hidden states; NULL: not wanted
    uint32_t second;       // as in struct forward_span
};

struct answer_options {
    const struct model_config *config;    // includes the form of the answers' adapter
    const struct model_weights *weights;  // on the device (llm/model/weights_copy.h); must outlive the reader
    enum hip_profile profile;             // HIP_PROFILE_ANSWER_Q8, or HIP_PROFILE_REPRO_FP32
    uint32_t rows;     // tokens in a pass; 0: ANSWER_ROWS, or the length of one text if that is less. More tokens are
                       // processed faster
    uint32_t context;  // limit for the length of a text; 0: the model's, at most ANSWER_CONTEXT
    enum hip_kept kv_type;   // rounding of keys and values
    struct model_part part;  // part of the model whose matrices `weights` has; zero: the whole model
    bool distributed;        // other peers may have layers: use answers_begin
    // For byte-level models, whose output is fixed permanently:
    bool slides;       // at the end of the context, the later half is processed again as a new beginning, and the text
                       // continues
    bool draws_bytes;  // samples with sample_byte, with one random number for each byte
};

// NO_MEMORY, and the device's errors.
CORE_MUST_USE enum core_err answer_reader_open(struct answer_reader **out, struct hip_device *device,
                                               const struct answer_options *options);
// All its answers must be closed.
void answer_reader_close(struct answer_reader *reader);
// Memory in bytes of a reader without the weights, and of an answer of maximum length.
uint64_t answer_reader_memory(const struct answer_options *options);
uint64_t answer_memory(const struct answer_options *options);

// `adapter`: parameters (flat vector) for the adapter in the reader's config, which must outlive the answer; NULL: the
// base model.
CORE_MUST_USE enum core_err answer_open(struct answer **out, struct answer_reader *reader, const float *adapter);
void answer_close(struct answer *answer);

// Sets the sampling of further tokens, after `drawn` sampled ones. Default: greedy. USAGE as sampling_check.
CORE_MUST_USE enum core_err answer_sample_by(struct answer *answer, const struct sampling *sampling, uint32_t drawn);

// Appends tokens to the text. LIMIT if it would exceed the reader's context, and then nothing is added; MALFORMED for a
// token outside the vocabulary.
CORE_MUST_USE enum core_err answer_add(struct answer *answer, const uint32_t *tokens, size_t count);
// Requests outputs for a text that isn't continued. Call it while the text is empty. You can't sample from it, and the
// reader must have all layers.
void answer_guess(struct answer *answer, const struct text_outputs *outputs);
// Number of tokens in the text, and of those that were processed.
uint32_t answer_length(const struct answer *answer);
uint32_t answer_read(const struct answer *answer);
// Sets the guessed continuation of the text, replacing earlier guesses. The next pass processes it together with the
// last token. Returns the number of accepted tokens: none if the text slides or has other unprocessed tokens, and few
// with recurrences. The answers of a pass may have at most ANSWERS_MAX guesses and sampling positions together.
uint32_t answer_expect(struct answer *answer, const uint32_t *tokens, uint32_t count);
// Marks a position: up to RECURRENCE_ROWS tokens after it can be removed without processing others again.
void answer_mark(struct answer *answer);
// Removes all tokens after the first `tokens` ones, and all guesses: the next request then starts with the common
// prefix.
void answer_keep(struct answer *answer, uint32_t tokens);
// Sets the text to these tokens. The common prefix with the old text isn't processed again. LIMIT, and MALFORMED as
// answer_add; the text is then empty.
CORE_MUST_USE enum core_err answer_become(struct answer *answer, const uint32_t *tokens, uint32_t count);
// Copies the first `tokens` tokens of another text of the same reader and adapter, with their state, into an empty one.
// The reader must have all layers. NO_MEMORY: it stays empty.
CORE_MUST_USE enum core_err answer_begin_as(struct answer *answer, const struct answer *other, uint32_t tokens);
// Whether the processed state of a reader's texts can be saved as bytes, in chunks of HIP_CHUNK tokens. Not if layers
// have recurrences, or other peers have some of them.
bool answers_last(const struct answer_reader *reader);
size_t answer_chunk_size(const struct answer *answer, uint32_t tokens);
// Saves the state of the first `tokens` tokens of a chunk, which must be processed.
CORE_MUST_USE enum core_err answer_save(const struct answer *answer, uint32_t chunk, uint32_t tokens, uint8_t *out);
// Loads the saved state of a text with the same first tokens, which must be processed up to that chunk. The first
// `known` tokens of the chunk then needn't be processed.
CORE_MUST_USE enum core_err answer_load(struct answer *answer, uint32_t chunk, uint32_t tokens, uint32_t known,
                                        const uint8_t *bytes);
const uint32_t *answer_text(const struct answer *answer);
// Length of the common prefix of its text and these tokens.
uint32_t answer_common(const struct answer *answer, const uint32_t *tokens, size_t count);

// Processes unprocessed tokens of one text, a few layers at a time (layered prefill), so that passes for other texts
// can come between: as much as about `work` rows of a layer, at least one layer. `*done`: how much it was. answer_read
// only grows with the last layer. Not with recurrences or layers of other peers. Errors as answers_read.
CORE_MUST_USE enum core_err answer_read_layers(struct answer *answer, uint64_t work, uint64_t *done);
// Whether some tokens have passed through some layers, but not all. Changing the text discards that.
bool answer_is_between_layers(const struct answer *answer);

// Limits the rows of the next passes for texts with several unprocessed tokens, so that the passes are short; 0: no
// limit. The results don't depend on it.
void answers_limit_prompts(struct answer_reader *reader, uint32_t rows);

// Runs one pass over unprocessed tokens of these answers. Each gets a share of the pass's rows. At most ANSWERS_MAX
// answers, and no more than a pass has rows. NO_MEMORY: they are unchanged. Other errors are the device's, and lose the
// state there.
CORE_MUST_USE enum core_err answers_read(struct answer_reader *reader, struct answer *const *answers, uint32_t count);

// The same if other peers have layers: the pass stops while `*leave` is set, until its rows are back.
//
//   answers_begin -> *leave --the caller has others compute--> answers_back -> *leave -> .. -> NULL: it is over
//
// NOT_FOUND: the division gives the reader layers that aren't in its part.
CORE_MUST_USE enum core_err answers_begin(struct answer_reader *reader, const struct answer_division *division,
                                          struct answer *const *answers, uint32_t count,
                                          const struct answer_handoff **handoff);
// `err`: the result for these rows. WOULD_BLOCK: the division has ended; the next pass starts again, under a new one.
CORE_MUST_USE enum core_err answers_back(struct answer_reader *reader, enum core_err err,
                                         const struct answer_handoff **handoff);

// Computes layers for another peer: passes received rows through layers `from` to `end` - 1 of this reader's part, in
// place. `texts` are that peer's answers by number; this function opens them, with `adapter`, and closes them. `x` has
// room for config_row's values for both `from` and `end`, and holds the latter afterwards. NOT_FOUND: earlier rows of a
// text are missing here; NO_MEMORY, and the device's errors.
CORE_MUST_USE enum core_err answers_pass(struct answer_reader *reader, const float *adapter, struct answer **texts,
                                         const struct answer_rows *rows, uint32_t count, uint32_t from, uint32_t end,
                                         float *x);

// ---- a model that follows another (llm/model/mtp.h) ----

// Final hidden states of the text's tokens `from` to `end` - 1 from the last pass: [.., width], on the device.
struct answer_states {
    const float *rows;
    uint32_t from, end;
};
// Valid until the next pass of the reader; `end` 0: none.
struct answer_states answer_last_states(const struct answer *answer);
// Sets the larger model's hidden states for the next tokens, one row each, which must stay valid until they are
// processed; tokens sampled after them use this model's own. `before`: number of tokens that precede this text in a
// longer one.
void answer_follow(struct answer *answer, const float *rows, uint32_t before);

// Whether all tokens are processed, so that the next one can be sampled.
bool answer_ready(const struct answer *answer);
// Applies `bias` to the logits for the next token; tokens from `written` on count as generated.
void answer_bias(struct answer *answer, const struct logit_bias *bias, uint32_t written);
// Sets the tokens allowed for the next one, as a bit mask `bits` [vocab / 64 + 1]; at least one is.
void answer_allow(struct answer *answer, const uint64_t *bits);
// Samples the next token and appends it; the next pass processes it, unless it was guessed. LIMIT at the end of the
// context, unless the text slides; NON_FINITE if the model's output isn't finite.
CORE_MUST_USE enum core_err answer_next(struct answer *answer, uint32_t *token);
// Logits [vocab] for the next token, or for the last one if none can be sampled. Valid until the next pass of this
// answer, or of the reader if tokens were guessed.
const float *answer_logits(const struct answer *answer);

#endif
