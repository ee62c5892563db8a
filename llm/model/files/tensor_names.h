// Tensor names and sizes, in GGUF files and in Hugging Face's: one table for reading and writing both. Pure; any
// thread.
#ifndef LLM_MODEL_FILES_TENSOR_NAMES_H
#define LLM_MODEL_FILES_TENSOR_NAMES_H

#include "core/bytes.h"
#include "llm/model/config.h"
#include "llm/model/weights.h"

// Layout of a tensor's values in Hugging Face's files, where one tensor can contain several. For experts, the layout of
// each one.
struct place_spread {
    uint32_t rows, columns;
    uint32_t parts;        // number of places that it contains; the others follow this one
    uint32_t first, step;  // row r, or element r of a vector, is number first + r * step there
    bool turned;           // transposed
    bool thin;             // its shape has a 1 before the last number
    bool in_config;        // stored in config.json, with this name
    // Order of heads: rows (or columns, with `columns_apart`) from `apart_from` on belong to heads of `apart_width`
    // each, of which `apart_each` share one of `apart_keys` keys and are adjacent there. 0: the same order.
    uint32_t apart_from, apart_width, apart_keys, apart_each;
    bool columns_apart;
    bool stacked;  // one tensor has all experts
    // Rows grouped by `keys` key heads: the place has first the rows from runs[0].at on of each head, then those from
    // runs[1].at on .. 0: the same order.
    uint32_t keys;
    struct {
        uint32_t at, rows;
    } runs[3];
};

struct place {
    char gguf[64];  // "blk.0.attn_q.weight"
    char hf[80];    // "model.layers.0.self_attn.q_proj.weight"; "*" is an expert's number (place_hf)
    uint32_t rows, columns;
    uint32_t experts;  // number of experts, whose rows are concatenated; 0: one matrix
    uint32_t joined;   // number of consecutive weights that it contains, from `offset` on: queries, keys and values; or
                       // gates and up projections. 0: one
    bool vector;       // one row, or one for each expert: a norm or a bias
    bool exact;        // F32 in GGUF files
    float more;        // to be added to Hugging Face's values
    bool decays;       // these are -e^x of Hugging Face's values
    bool positions;    // learned positions, one row each
    bool kinds;        // token types, one row each; a file may have only the first
    struct place_spread spread;  // in Hugging Face's files
    char other_hf[80];           // "", or the name in files with all experts in one tensor, whose layout is `other`
    struct place_spread other;
    uint32_t pairs;              // as in struct hip_weight, for GGUF files
    uint32_t layer;              // UINT32_MAX: none
    enum projection projection;  // PROJECTIONS: no adapter extends it
    size_t offset;  // of its struct hip_weight in struct model_weights, or in the layer's struct layer_weights
};

// The tensors of a model in the order of written files. Not for byte-level models.
uint32_t tensor_names_count(const struct model_config *config);
struct place tensor_names_at(const struct model_config *config, uint32_t index);

// Whether the name, in either kind of file, is a key or value tensor of a layer that borrows its keys. Some files
// contain them, but they are unused.
bool tensor_names_borrowed(const struct model_config *config, const char *name);

// The row, in the order that forward passes use, that is row `row` in a GGUF file: the inverse of hip_weight_row.
uint32_t place_row(const struct place *place, uint32_t row);

// Whether a peer that computes only layers `from` to `end` - 1, without embedding and output head, needs this tensor of
// a GGUF file.
bool tensor_names_needed(struct slice gguf, uint32_t from, uint32_t end);

// Its name in Hugging Face's files, if each expert has its own tensor.
struct place_name {
    char text[96];
};
struct place_name place_hf(const struct place *place, uint32_t expert);

// Index of element [row, column], of an expert or of the whole tensor, in the values there.
size_t place_spread_at(const struct place *place, uint32_t row, uint32_t column);

// Convert values from Hugging Face's files, and back.
void place_from_hf(const struct place *place, float *numbers, size_t count);
void place_to_hf(const struct place *place, float *numbers, size_t count);

// The tensor of a model whose weights have the layout of its file.
struct hip_weight place_weight(const struct model_weights *weights, const struct place *place);

#endif
