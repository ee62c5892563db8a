// BERT and sentence-transformers models based on it: bidirectional attention, post-norm, and embeddings as the only
// output.
#include "llm/model/files/family_usual.h"

static const struct family_tensor layer[] = {
    {FAMILY_TENSOR("attn_q.weight", "attention.self.query.weight", OF_LAYER(q), COUNT_QUERIES, COUNT_WIDTH,
                   PROJECTION_Q)},
    {FAMILY_TENSOR("attn_q.bias", "attention.self.query.bias", OF_LAYER(q_bias), COUNT_ONE, COUNT_QUERIES,
                   PROJECTIONS)},
    {FAMILY_TENSOR("attn_k.weight", "attention.self.key.weight", OF_LAYER(k), COUNT_KEYS, COUNT_WIDTH, PROJECTION_K)},
    {FAMILY_TENSOR("attn_k.bias", "attention.self.key.bias", OF_LAYER(k_bias), COUNT_ONE, COUNT_KEYS, PROJECTIONS)},
    {FAMILY_TENSOR("attn_v.weight", "attention.self.value.weight", OF_LAYER(v), COUNT_KEYS, COUNT_WIDTH, PROJECTION_V)},
    {FAMILY_TENSOR("attn_v.bias", "attention.self.value.bias", OF_LAYER(v_bias), COUNT_ONE, COUNT_KEYS, PROJECTIONS)},
    {FAMILY_TENSOR("attn_output.weight", "attention.output.dense.weight", OF_LAYER(out), COUNT_WIDTH, COUNT_QUERIES,
                   PROJECTION_OUT)},
    {FAMILY_TENSOR("attn_output.bias", "attention.output.dense.bias", OF_LAYER(out_bias), COUNT_ONE, COUNT_WIDTH,
                   PROJECTIONS)},
    {FAMILY_TENSOR("attn_output_norm.weight", "attention.output.LayerNorm.weight", OF_LAYER(attention_norm), COUNT_ONE,
                   COUNT_WIDTH, PROJECTIONS)},
    {FAMILY_TENSOR("attn_output_norm.bias", "attention.output.LayerNorm.bias", OF_LAYER(attention_norm_bias), COUNT_ONE,
                   COUNT_WIDTH, PROJECTIONS)},
    {FAMILY_TENSOR("ffn_up.weight", "intermediate.dense.weight", OF_LAYER(up), COUNT_INNER, COUNT_WIDTH,
                   PROJECTION_UP)},
    {FAMILY_TENSOR("ffn_up.bias", "intermediate.dense.bias", OF_LAYER(up_bias), COUNT_ONE, COUNT_INNER, PROJECTIONS)},
    {FAMILY_TENSOR("ffn_down.weight", "output.dense.weight", OF_LAYER(down), COUNT_WIDTH, COUNT_INNER,
                   PROJECTION_DOWN)},
    {FAMILY_TENSOR("ffn_down.bias", "output.dense.bias", OF_LAYER(down_bias), COUNT_ONE, COUNT_WIDTH, PROJECTIONS)},
    {FAMILY_TENSOR("layer_output_norm.weight", "output.LayerNorm.weight", OF_LAYER(feed_norm), COUNT_ONE, COUNT_WIDTH,
                   PROJECTIONS)},
    {FAMILY_TENSOR("layer_output_norm.bias", "output.LayerNorm.bias", OF_LAYER(feed_norm_bias), COUNT_ONE, COUNT_WIDTH,
                   PROJECTIONS)},
};

#define OF_MODEL(field) offsetof(struct model_weights, field)
#define EMBEDDINGS      "bert.embeddings."
static const struct family_tensor before[] = {
    {FAMILY_TENSOR("token_embd.weight", EMBEDDINGS "word_embeddings.weight", OF_MODEL(embedding), COUNT_VOCAB,
                   COUNT_WIDTH, PROJECTIONS)},
    {FAMILY_TENSOR("position_embd.weight", EMBEDDINGS "position_embeddings.weight", OF_MODEL(positions), COUNT_CONTEXT,
                   COUNT_WIDTH, PROJECTIONS)},
    {FAMILY_TENSOR("token_types.weight", EMBEDDINGS "token_type_embeddings.weight", OF_MODEL(kinds), COUNT_KINDS,
                   COUNT_WIDTH, PROJECTIONS)},
    {FAMILY_TENSOR("token_embd_norm.weight", EMBEDDINGS "LayerNorm.weight", OF_MODEL(first_norm), COUNT_ONE,
                   COUNT_WIDTH, PROJECTIONS)},
    {FAMILY_TENSOR("token_embd_norm.bias", EMBEDDINGS "LayerNorm.bias", OF_MODEL(first_norm_bias), COUNT_ONE,
                   COUNT_WIDTH, PROJECTIONS)},
};

const struct family family_bert = {
    .name = "bert",
    .hf = {{"bert", "BertModel"}, {"xlm-roberta", "XLMRobertaModel"}},
    .has = {.biases = true,
            .form = {.means = true,
                     .positions = true,
                     .plain = true,
                     .all_biases = true,
                     .activation = ACTIVATION_GELU,
                     .norms = NORMS_JOINED,
                     .reads = true}},
    .keys = family_usual_keys,
    .key_count = FAMILY_USUAL_KEYS,
    .before = FAMILY_TENSORS(before),
    .of_layer = FAMILY_TENSORS(layer),
    .hf_layers = "bert.encoder.layer.",
    .hf_prefixes = {"bert.", "roberta."},
    .hf_padded = "xlm-roberta",
    .hf_unused = {".position_ids", "pooler.dense.weight", "pooler.dense.bias"},
    .hf_only = {{"position_embedding_type", "\"absolute\"", false}, {"is_decoder", "false", false}},
};
