#include "llm/model/answer/rerank_score.h"

#include <math.h>
#include <stdlib.h>

#include "llm/model/files/gguf.h"
#include "llm/model/files/error_text.h"

enum core_err rerank_score_open(struct rerank_score *v, const struct gguf *file, uint32_t width, bool squashed,
                                char *why)
{
    const struct {
        const char *name;
        uint32_t rows, columns;
    } parts[] = {{"cls.weight", width, width},
                 {"cls.bias", 1, width},
                 {"cls.output.weight", 1, width},
                 {"cls.output.bias", 1, 1}};
    *v =
        (struct rerank_score){malloc(((size_t)width * width + 2 * (size_t)width + 1) * sizeof(float)), width, squashed};
    if (!v->numbers) return CORE_ERR_NO_MEMORY;
    float *at = v->numbers;
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        const struct gguf_tensor *t = gguf_find_tensor(file, parts[i].name);
        if (!t || t->size[0] != parts[i].columns || t->size[1] != parts[i].rows || t->size[2] != 1 || t->size[3] != 1) {
            rerank_score_close(v);
            return error_text_say(why, CORE_ERR_UNSUPPORTED, "its tensor '%s' isn't a valid reranking head",
                                  parts[i].name);
        }
        const size_t size = hip_weight_row_size(t->type, parts[i].columns);
        for (uint32_t row = 0; row < parts[i].rows; row++, at += parts[i].columns)
            hip_weight_unpack(t->type, (const uint8_t *)t->data.data + row * size, 0, parts[i].columns, at);
    }
    return CORE_ERR_OK;
}

void rerank_score_close(struct rerank_score *v)
{
    free(v->numbers);
    *v = (struct rerank_score){0};
}

static double product(const float *a, const float *b, uint32_t width)
{
    double sum = 0;
    for (uint32_t i = 0; i < width; i++) sum += (double)a[i] * (double)b[i];
    return sum;
}

float rerank_score_of(const struct rerank_score *v, const float *state)
{
    const size_t width = v->width;
    const float *bias = v->numbers + width * width, *last = bias + width;
    double sum = (double)last[width];
    for (uint32_t i = 0; i < v->width; i++)
        sum += (double)last[i] * tanh((double)bias[i] + product(v->numbers + i * width, state, v->width));
    return (float)(v->squashed ? 1 / (1 + exp(-sum)) : sum);
}
