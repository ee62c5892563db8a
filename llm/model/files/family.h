// Supported model families, each defined in its own file (family_*.c): its names in model files, its keys, its tensors,
// and the options of its layers. Forward passes use only struct model_config, never the family. Pure; any thread.
//
// These steps add a family of models whose layers are a transformer's (llm/model/config.h lists the possible
// differences).
// 1. Add its value to enum model_family (llm/model/config.h), after the last: runs name families by number.
// 2. Add its row in a file llm/model/files/family_NAME.c: its name and keys in GGUF and config.json, the parts of its
//    layers, and its tensors by GGUF's and Hugging Face's names. Add its line to llm/model/files/family.h and family.c,
//    and the defaults of its config.json to llm/model/files/hf_defaults.c (tests/fixtures/families/defaults.py).
// 3. For a computation that no other family has, add a field to struct model_form, at the end of form_fields
//    (llm/model/config_fields.c), and its code to llm/model/forward.c. Files and passes know fields, never names of
//    families.
// 4. Tests: add its row to tests/fixtures/families/make.py, which asks transformers, and to convert.py beside it, which
//    asks llama.cpp's converter, and its name to tests/unit/llm/model/families.c. export.c and score.c beside it run
//    over all families.
// 5. Add it to the table of families in docs/models.md.
#ifndef LLM_MODEL_FILES_FAMILY_H
#define LLM_MODEL_FILES_FAMILY_H

#include <stdbool.h>
#include <stddef.h>

#include "llm/model/config.h"

enum { FAMILY_TYPES = 2, FAMILY_TRAITS = 5, FAMILY_UNUSED = 3, FAMILY_PREFIXES = 2 };

// Keys of model files for a count in struct model_config.
struct family_key {
    size_t field;               // of struct model_config, a uint32_t
    const char *gguf;           // after "ARCHITECTURE."; NULL: derived from the tensors
    const char *hf, *hf_older;  // in config.json; the older name may be NULL
    uint32_t low, high;
    bool optional;  // family_complete computes the default
};

enum tensor_size {
    COUNT_ONE,
    COUNT_WIDTH,
    COUNT_QUERIES,
    COUNT_KEYS,
    COUNT_HEAD,
    COUNT_HEADS,
    COUNT_INNER,
    COUNT_DENSE_INNER,
    COUNT_VOCAB,
    COUNT_KINDS,
    COUNT_CONTEXT,
    COUNT_EXPERTS,
    COUNT_SHARED,
    COUNT_HALF_TURNED,
    COUNT_GATED_QUERIES,
    COUNT_STATE_MIXED,
    COUNT_STATE_VALUES,
    COUNT_STATE_HEADS,
    COUNT_STATE_RATES,
    COUNT_STATE_WIDTH,
    COUNT_STATE_PAST,
    COUNT_INPUTS,
    COUNT_ALL_INPUTS,  // of all layers
    COUNT_LANES,
    COUNT_ALL_LANES,  // for all streams
    COUNT_LANES_RANK,
    // These contain several consecutive weights:
    COUNT_QUERIES_KEYS_VALUES,
    COUNT_GATE_UP
};
enum tensor_when {
    WHEN_ALWAYS,
    WHEN_BIASES,
    WHEN_HEAD_NORMS,
    WHEN_UNTIED,
    WHEN_FACTORS,  // with ROPE_FACTORS
    WHEN_ATTENDS,  // for layers with attention
    WHEN_RECURS,   // of the others
    WHEN_DENSE,    // for layers without experts
    WHEN_EXPERTS,  // of the others
    WHEN_INPUTS,   // with form.inputs
    WHEN_KEYS,     // for layers with keys and values of their own ..
    WHEN_VALUES,   // .. whose values differ from the keys
    WHEN_LAST      // for the last layer; in Hugging Face's files, it is outside the layers
};
// Rows of Hugging Face's tensor, or elements of a vector, that a tensor consists of.
enum tensor_part { PART_ALL, PART_EVEN, PART_ODD, PART_FIRST, PART_SECOND };
// Order of a recurrence's heads that share keys. GGUF files first have one head for each key, then the next one; in
// Hugging Face's files, heads with the same key are adjacent.
enum tensor_order {
    ORDER_SAME,
    ORDER_HEADS,    // one row, or element of a vector, for each head
    ORDER_VALUES,   // rows of their values
    ORDER_MIXED,    // the same, after those of queries and keys
    ORDER_COLUMNS,  // columns of their values
    // For `state_beside`: queries, keys, values and gates are grouped by key; this tensor has all but the gates, or
    // only the gates
    ORDER_BY_KEY,
    ORDER_GATES_BY_KEY
};
enum tensor_numbers {
    NUMBERS_USUAL,
    NUMBERS_EXACT,  // F32 in GGUF, and not a norm stored without its 1
    NUMBERS_DECAYS  // F32 in GGUF: -e^x of the value in Hugging Face's files
};

struct family_tensor {
    const char *gguf;  // for a layer: after "blk.N."
    const char *hf;  // for a layer: after the family's `hf_layers` and "N."; "*" is an expert's number; without it, one
                     // tensor has all experts
    size_t offset;   // of its struct hip_weight
    enum tensor_size rows, columns;
    enum projection projection;  // PROJECTIONS: no adapter extends it; the first one, if it contains several
    enum tensor_when when;
    bool experts;            // one for each expert, concatenated; a third dimension in GGUF
    bool turned;             // transposed in Hugging Face's files
    const char *hf_stacked;  // alternative name of one tensor with all experts, of which this is `part`
    enum tensor_part part;   // an odd or second one comes after its even or first one
    enum tensor_order order;
    enum tensor_numbers numbers;
    bool thin;       // Hugging Face's shape has a 1 before its last number
    bool in_config;  // from Hugging Face's config.json, among the rope parameters
};

#define FAMILY_TENSOR(GGUF, HF, OFFSET, ROWS, COLUMNS, PROJECTION) \
    .gguf = (GGUF), .hf = (HF), .offset = (OFFSET), .rows = (ROWS), .columns = (COLUMNS), .projection = (PROJECTION)

struct family_tensors {
    const struct family_tensor *rows;
    uint32_t count;
};
#define FAMILY_TENSORS(table)                   \
    {                                           \
        table, sizeof(table) / sizeof(table)[0] \
    }

struct family {
    const char *name;  // in GGUF (general.architecture) and for people
    struct {
        const char *type, *class;  // in config.json: model_type, architectures; exports use the first one
    } hf[FAMILY_TYPES];
    const char *hf_experts;   // config.json's key that tells it from another family of its type; NULL: none
    struct model_config has;  // options of all its models: biases, head_norms, form. Experts: any number but 0
    bool some_norm_heads;     // `head_norms` differs between its models
    bool by_layer;            // single layers differ (llm/model/files/layers.h)
    bool pairs;               // in GGUF, the two halves of each head's queries and keys are interleaved in pairs
    const struct family_key *keys;
    uint32_t key_count;
    struct family_tensors before, of_layer, after;
    bool hf_norms_from_0;                      // Hugging Face's files store norm weights minus 1
    void (*complete)(struct model_config *c);  // sets fields that follow from the counts; NULL: none
    const char *hf_layers;                     // "model.layers."
    // Draft layer (llm/model/files/draft_layer.h): prefix of its names; "" if it is numbered after the other layers;
    // NULL: there is none. And its tensors outside the layer.
    const char *hf_draft, *hf_draft_own[4];
    const char *hf_padded;  // the model_type whose positions start after the padding token's, and which uses one
                            // token type; NULL: none
    const char *hf_prefixes[FAMILY_PREFIXES];  // prefix of names that some files omit, and another one in its place
    const char *hf_unused[FAMILY_UNUSED];      // suffixes of unused tensors: tables that can be computed
    // Keys of config.json for which only one value is supported, as JSON with numbers as reals.
    struct {
        const char *key, *value;
        bool needed;  // the default differs from that value, so it must be there
    } hf_only[FAMILY_TRAITS];
};

extern const struct family *const families[FAMILY_COUNT];
extern const struct family family_llama, family_mixtral, family_qwen2, family_qwen3, family_qwen3_experts, family_gpt2,
    family_smollm3, family_olmo2, family_gemma3, family_gpt_oss, family_phi3, family_ministral3, family_olmo3,
    family_qwen35, family_qwen35_experts, family_glm4_experts, family_bert, family_qwen3_next, family_gemma4,
    family_gemma4_experts, family_qwen4;

// Keys that most families share.
#define FAMILY_KEY(FIELD) offsetof(struct model_config, FIELD)
#define FAMILY_KEYS(INNER_GGUF, INNER_HF)                                                                 \
    {FAMILY_KEY(layers), "block_count", "num_hidden_layers", NULL, 1, CONFIG_LAYERS_MAX, false},          \
        {FAMILY_KEY(context), "context_length", "max_position_embeddings", NULL, 2, 1 << 20, false},      \
        {FAMILY_KEY(width), "embedding_length", "hidden_size", NULL, 2, 1 << 16, false},                  \
        {FAMILY_KEY(inner), INNER_GGUF, INNER_HF, NULL, 1, 1 << 20, false},                               \
        {FAMILY_KEY(heads), "attention.head_count", "num_attention_heads", NULL, 1, 1 << 10, false},      \
        {FAMILY_KEY(kv_heads), "attention.head_count_kv", "num_key_value_heads", NULL, 1, 1 << 10, true}, \
        {FAMILY_KEY(head_width), "attention.key_length", "head_dim", NULL, 1, 1 << 10, true},             \
    {                                                                                                     \
        FAMILY_KEY(vocab), NULL, "vocab_size", NULL, 2, CONFIG_VOCAB_MAX, false                           \
    }
enum { FAMILY_USUAL_KEYS = 8 };
extern const struct family_key family_usual_keys[FAMILY_USUAL_KEYS];
extern const struct family_tensor family_embedding[1], family_last[2];

// Defaults for missing keys: as many key heads as query heads, and a head width of width / heads.
void family_complete(struct model_config *config);

// List of the supported families for a message: "llama, qwen2 and qwen3".
struct family_list {
    char text[256];
};
struct family_list family_list(void);

#endif
