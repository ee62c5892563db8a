// Model configuration (struct model_config) and the defaults of its training settings: presets, the text format
// of model files, limits, and the canonical bytes in a run's spec. Pure; any thread.
#ifndef LLM_MODEL_CONFIG_H
#define LLM_MODEL_CONFIG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/bytes.h"
#include "core/error.h"
#include "runs/train/update/hyper.h"
#include "runs/train/update/layout.h"

enum {
    CONFIG_NAME_SIZE = 32,               // with its final NUL
    CONFIG_WHY_SIZE = SETTING_WHY_SIZE,  // room for any message that these functions write
    CONFIG_LINE_SIZE = 201,              // of a model file, with a final NUL
    CONFIG_LAYERS_MAX = 128,
    CONFIG_TENSORS_MAX = TENSORS_MAX,  // trained tensors
    CONFIG_VOCAB = 256,                // vocabulary of byte-level models
    CONFIG_VOCAB_MAX = 524288,
    CONFIG_EXPERTS_MAX = 1024,
    CONFIG_EXPERTS_USED_MAX = 64,
    CONFIG_ENCODED_MAX = 512,  // bytes of config_encode
};

// Model families, which differ in tokens and file formats (llm/model/files/family.h). Only the fields of struct
// model_config describe what the layers compute. Runs identify families by number.
enum model_family {
    FAMILY_BYTES,  // tokens are bytes
    FAMILY_LLAMA,  // Mistral and SmolLM2 too
    FAMILY_QWEN2,
    FAMILY_QWEN3,
    FAMILY_MIXTRAL,
    FAMILY_QWEN3_EXPERTS,
    FAMILY_GPT2,
    FAMILY_SMOLLM3,
    FAMILY_OLMO2,
    FAMILY_GEMMA3,
    FAMILY_GPT_OSS,
    FAMILY_PHI3,  // and Phi 4
    FAMILY_MINISTRAL3,
    FAMILY_OLMO3,
    FAMILY_QWEN35,  // and Qwen 3.6
    FAMILY_QWEN35_EXPERTS,
    FAMILY_GLM4_EXPERTS,
    FAMILY_BERT,
    FAMILY_QWEN3_NEXT,
    FAMILY_GEMMA4,
    FAMILY_GEMMA4_EXPERTS,
    FAMILY_QWEN4,
    FAMILY_COUNT,
};

// The matrices of a layer that an adapter can extend, in this order.
enum projection {
    PROJECTION_Q,
    PROJECTION_K,
    PROJECTION_V,
    PROJECTION_OUT,
    PROJECTION_GATE,
    PROJECTION_UP,
    PROJECTION_DOWN,
    PROJECTIONS,
    PROJECTIONS_ALL = (1 << PROJECTIONS) - 1,
};

// LoRA (arXiv 2106.09685): a frozen matrix W [out, in] becomes W + alpha / rank * B A, with A [rank, in], B [out,
// rank].
struct adapter {
    uint32_t rank;  // 0: none, all parameters are trained; the other fields are 0 then
    float alpha;
    uint32_t targets;   // bit p: enum projection p has an adapter
    bool first_frozen;  // A keeps its random initial values, and only B is trained
};

// Scaling of rotary frequencies for longer texts than in pretraining, as in Llama 3.1: frequencies with a wavelength
// above context / low are divided by `factor`, those below context / high stay, and those in between are interpolated.
struct rope_scaling {
    float factor;  // 0: none, the other fields are 0 then
    float low, high;
    uint32_t context;
};

// Method of struct rope_scaling. YaRN (arXiv 2309.00071): pairs that rotate less than `low` times within `context` are
// divided by `factor`, those that rotate more than `high` times stay, and the pairs in between are interpolated by
// their index.
enum rope_kind {
    ROPE_LLAMA3,
    ROPE_YARN,        // the interpolation starts and ends at whole pair indices
    ROPE_YARN_EXACT,  // it may start and end between two pairs
    ROPE_FACTORS,     // each pair has its own divisor (struct model_weights); `low` and `high` are 0
};

// Activation function of a feed-forward block.
enum activation {
    ACTIVATION_SILU,
    ACTIVATION_GELU,     // tanh approximation
    ACTIVATION_CLAMPED,  // struct hip_activate's
};

enum norms {
    NORMS_BEFORE,  // on the input of attention and feed-forward block (pre-norm)
    NORMS_AFTER,   // on their output, before it is added to the residual stream
    NORMS_AROUND,  // both
    NORMS_JOINED,  // on the residual stream after each addition (post-norm); none after the last layer
};

// Architecture options. All 0: full attention with rotary positions, a gated feed-forward block with SiLU, and RMSNorm
// before each.
struct model_form {
    uint32_t experts;       // feed-forward experts of a layer, `inner` wide each; 0: one dense block
    uint32_t experts_used;  // experts for each token
    bool means;             // LayerNorm instead of RMSNorm: subtracts the mean and adds a bias
    bool positions;         // learned positions, added to the embedding, instead of rotary ones
    bool plain;             // feed-forward blocks without a gate
    bool all_biases;        // biases for the other matrices of a layer, too
    enum activation activation;
    enum norms norms;
    bool wide_norms;           // head norms cover all queries of a row together, and all its keys
    uint32_t rotate_every;     // layers whose number (from 1) is a multiple of it have no rotary positions; 0: all have
    uint32_t window;           // sliding window in tokens, including the current one; 0: full attention
    uint32_t window_every;     // layers whose number (from 1) is a multiple of it have full attention
    uint32_t window_rope;      // rotary base of layers with a window, which are never scaled; 0: as the other layers
    uint32_t rope_divisor;     // divisor of the other layers' rotary frequencies; 0: 1
    bool scaled_embedding;     // the embedding is multiplied by the square root of the width
    uint32_t attention_width;  // attention scores are divided by its square root; 0: by that of the head width
    bool sinks;                // attention sinks: each head has a learned score for attending to nothing
    enum rope_kind rope;       // method of rope_scaling
    float rope_magnitude;      // factor for rotated values with rope_scaling; 0: 1
    uint32_t turned;           // rotated dimensions of a head, the first ones; 0: all
    bool gated;                // gated attention: queries include gates for the heads' outputs
    uint32_t attend_every;  // layers whose number (from 1) isn't a multiple of it have a recurrence (struct hip_delta)
                            // instead of attention; 0: none
    uint32_t state_heads, state_keys;  // recurrence: number of heads, and of key heads
    uint32_t state_width;              // recurrence: head width
    uint32_t state_past;               // recurrence: tokens in its convolution
    uint32_t shared;                   // width of the shared expert, which every token uses; 0: none
    uint32_t dense;                    // number of first layers with a dense block instead of experts
    uint32_t dense_inner;              // width of these dense blocks
    bool routes_apart;  // experts are selected and weighted by a sigmoid of each route instead of a softmax
    float route_scale;  // factor for these weights
    bool reads;         // encoder: every token attends to the whole text, and the model generates none
    bool state_beside;  // recurrence: heads that share keys are adjacent, and so are their write and forget rates
    // Of layers with full attention, if others have a window:
    uint32_t whole_width;   // head width; 0: as the others'
    uint32_t whole_keys;    // key heads; 0: as the others'
    uint32_t whole_turned;  // rotated dimensions of a head, with the pairs of the full width; 0: all
    bool keys_as_values;    // values are the keys before their norm
    bool normed_values;     // RMSNorm without weights on each head's values
    uint32_t borrow;  // number of last layers without keys and values of their own: they use those of the last earlier
                      // layer with the same kind of attention
    uint32_t borrow_inner;  // width of their feed-forward blocks; 0: as the others'
    uint32_t inputs;        // per-layer input: values for each token and layer, beside the residual stream; 0: none
    float cap;              // softcap of logits: cap * tanh(logit / cap); 0: none
    bool normed_apart;      // the shared expert and the other experts have separate norms
    uint32_t lanes;         // residual streams of each row (llm/model/hyper_connections.h); 0: one
    uint32_t lanes_rank;    // rank of the matrices that compute how the streams are mixed
};

struct model_config {
    char name[CONFIG_NAME_SIZE];
    uint32_t layers;
    uint32_t width;      // multiple of 2 * heads in byte-level models
    uint32_t heads;      // query heads
    uint32_t inner;      // width of the gated feed-forward layer
    uint32_t vocab;      // CONFIG_VOCAB in byte-level models
    uint32_t context;    // tokens a sequence
    uint32_t batch;      // sequences for each step and trainer
    bool tied;           // output head and embedding share their weights
    float rope_base;     // 10000
    float norm_epsilon;  // 1e-5

    // 0 in byte-level models.
    enum model_family family;
    uint32_t kv_heads;    // ask config_kv_heads
    uint32_t head_width;  // ask config_head_width
    struct rope_scaling rope_scaling;
    bool biases;      // biases for queries, keys and values (Qwen 2)
    bool head_norms;  // norms of queries and keys, for each head (Qwen 3)
    struct adapter adapter;
    struct model_form form;
    // Elements of a program's model (runs/train/program/program.h), which is one tensor here and has no layers; else 0.
    uint64_t flat;
};

// Part of a model: layers `from` to `end` - 1 and, with `ends`, the embedding and the output head.
struct model_part {
    uint32_t from, end;
    bool ends;
};
// Properties of one layer.
struct model_layer {
    bool attends;    // attention; else a recurrence
    bool experts;    // experts; else a dense feed-forward block
    uint32_t inner;  // width of the block or of each expert
    bool rotated;
    uint32_t window;                // 0: none
    uint32_t head_width, kv_heads;  // as config_head_width and config_kv_heads, unless the layer has its own
    uint32_t keys_of;               // layer whose keys and values it uses: itself, or an earlier one
};
struct model_layer config_layer(const struct model_config *config, uint32_t layer);

struct model_part config_whole(const struct model_config *config);

// Heads of keys and values, each shared by heads / config_kv_heads query heads; and the width of every head.
uint32_t config_kv_heads(const struct model_config *config);
uint32_t config_head_width(const struct model_config *config);
// Width of queries, keys and values side by side, and of queries alone, in the widest layer.
uint32_t config_qkv_width(const struct model_config *config);
uint32_t config_queries(const struct model_config *config);
// Values in a row that is sent to layer `layer` on another peer: the residual stream and, if that layer or a later one
// needs them, shared keys and values from earlier layers, and the per-layer inputs.
uint32_t config_row(const struct model_config *config, uint32_t layer);
// The layer that lends its keys: the last one before the borrowing layers with a window or, for `whole`, with full
// attention.
uint32_t config_lender(const struct model_config *config, bool whole);
// Rotated dimensions of a head.
uint32_t config_turned(const struct model_config *config);
// Layers with attention among `from` to `end` - 1.
uint32_t config_attending(const struct model_config *config, uint32_t from, uint32_t end);
// Width of a recurrence's queries, keys and values side by side, and number of elements in its state.
uint32_t config_state_mixed(const struct model_config *config);
uint64_t config_state_elements(const struct model_config *config);
// Fraction of a model's parameters that one token uses: of experts the selected ones, of per-layer inputs the token's
// own row.
double config_read_part(const struct model_config *config, uint64_t parameters);
// Bit mask of the matrices that an adapter can extend: only attention's if the model has experts.
uint32_t config_targets(const struct model_config *config);
// Rows (out) and columns (in) of a layer's matrix.
void config_projection(const struct model_config *config, enum projection which, uint32_t *rows, uint32_t *columns);

// "small" or "baby", or for tokens "135m", "360m" or "1b"; NULL for any other name.
const struct model_config *config_preset(const char *name);

// The defaults, as measured by bench/learn.c.
struct hyper_parameters hyper_defaults(void);

// Defaults for adapter runs, whose trainers keep no state between rounds; measured with `mycel bench learn --model
// FILE`.
struct hyper_parameters hyper_of_adapter(void);

// Defaults for runs from nothing with Muon, and their outer step for so many trainers. `mycel bench optimizers`
// measures them with one trainer and with eight.
struct hyper_parameters hyper_of_muon(const struct model_config *config);
void hyper_outer_of_muon(struct hyper_parameters *hyper, uint32_t trainers);

// Sets the outer step for runs whose trainers keep no moments: outer momentum replaces them, with the same gain.
void hyper_outer_carries(struct hyper_parameters *hyper);

// CORE_ERR_OK, or USAGE with the reason in `why` (CONFIG_WHY_SIZE bytes): which field, its value, its limits.
CORE_MUST_USE enum core_err config_check(const struct model_config *config, char *why);

// A model file: `key = value` lines, `#` and `;` comments; keys are the fields of struct model_config (`tied` is yes or
// no), `tokenizer`, and `preset`, which must come first, to start from. `tokenizer` receives a path or a name on
// Hugging Face, or "" for a model of bytes; the caller then sets `vocab`. USAGE with the line's number and reason in
// `why`.
CORE_MUST_USE enum core_err config_parse(const char *text, size_t size, struct model_config *config,
                                         char tokenizer[CONFIG_LINE_SIZE], char *why);

bool config_same_form(const struct model_config *a, const struct model_config *b);
// Whether such a model can be trained, by an adapter or `whole`; `why` gets the reason if not.
bool config_learns(const struct model_config *config, bool whole, char *why);

// Canonical bytes: u8 version, then the fields in the order of the struct; the name is a slice, a float its IEEE bits.
// Version 1 is for byte-level models without an adapter, and ends before `family`; version 2 is for models whose form
// is all 0. Version 3 adds the form's non-zero fields: u8 number, from 1, and u32 value (a float's bits), ascending; u8
// 0 ends them.
void config_encode(struct writer *w, const struct model_config *config);
// For bytes from anyone: UNKNOWN_VERSION, TRUNCATED, or MALFORMED where config_check would refuse.
CORE_MUST_USE enum core_err config_decode(struct reader *r, struct model_config *config);

#endif
