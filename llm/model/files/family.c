#include "llm/model/files/family.h"

#include <stdio.h>
#include <string.h>

#include "llm/model/weights.h"

static const struct family family_bytes = {.name = "bytes"};

const struct family *const families[FAMILY_COUNT] = {
    [FAMILY_BYTES] = &family_bytes,
    [FAMILY_LLAMA] = &family_llama,
    [FAMILY_QWEN2] = &family_qwen2,
    [FAMILY_QWEN3] = &family_qwen3,
    [FAMILY_MIXTRAL] = &family_mixtral,
    [FAMILY_QWEN3_EXPERTS] = &family_qwen3_experts,
    [FAMILY_GPT2] = &family_gpt2,
    [FAMILY_SMOLLM3] = &family_smollm3,
    [FAMILY_OLMO2] = &family_olmo2,
    [FAMILY_GEMMA3] = &family_gemma3,
    [FAMILY_GPT_OSS] = &family_gpt_oss,
    [FAMILY_PHI3] = &family_phi3,
    [FAMILY_MINISTRAL3] = &family_ministral3,
    [FAMILY_OLMO3] = &family_olmo3,
    [FAMILY_QWEN35] = &family_qwen35,
    [FAMILY_QWEN35_EXPERTS] = &family_qwen35_experts,
    [FAMILY_GLM4_EXPERTS] = &family_glm4_experts,
    [FAMILY_BERT] = &family_bert,
    [FAMILY_QWEN3_NEXT] = &family_qwen3_next,
    [FAMILY_GEMMA4] = &family_gemma4,
    [FAMILY_GEMMA4_EXPERTS] = &family_gemma4_experts,
    [FAMILY_QWEN4] = &family_qwen4,
};

const struct family_key family_usual_keys[FAMILY_USUAL_KEYS] = {
    FAMILY_KEYS("feed_forward_length", "intermediate_size"),
};

#define OF_MODEL(field) offsetof(struct model_weights, field)
const struct family_tensor family_embedding[1] = {
    {FAMILY_TENSOR("token_embd.weight", "model.embed_tokens.weight", OF_MODEL(embedding), COUNT_VOCAB, COUNT_WIDTH,
                   PROJECTIONS)},
};
const struct family_tensor family_last[2] = {
    {FAMILY_TENSOR("output_norm.weight", "model.norm.weight", OF_MODEL(final_norm), COUNT_ONE, COUNT_WIDTH,
                   PROJECTIONS)},
    {FAMILY_TENSOR("output.weight", "lm_head.weight", OF_MODEL(head), COUNT_VOCAB, COUNT_WIDTH, PROJECTIONS),
     .when = WHEN_UNTIED},
};

void family_complete(struct model_config *c)
{
    if (!c->kv_heads) c->kv_heads = c->heads;
    if (!c->head_width && c->heads) c->head_width = c->width / c->heads;
    if (!c->inner) c->inner = 4 * c->width;
    if (families[c->family]->complete) families[c->family]->complete(c);
}

struct family_list family_list(void)
{
    const char *names[FAMILY_COUNT];
    size_t count = 0, size = 0;
    for (uint32_t i = FAMILY_LLAMA; i < FAMILY_COUNT; i++) {
        size_t same = 0;
        while (same < count && strcmp(names[same], families[i]->name) != 0) same++;
        if (same == count) names[count++] = families[i]->name;
    }
    struct family_list list = {""};
    for (size_t i = 0; i < count && size < sizeof list.text; i++) {
        const char *before = i == 0 ? "" : i + 1 == count ? " and " : ", ";
        size += (size_t)snprintf(list.text + size, sizeof list.text - size, "%s%s", before, names[i]);
    }
    return list;
}
