#include "llm/model/mtp.h"

#include "llm/model/linear.h"

static void put(const struct forward *pass, const float *x, uint32_t rows, float *y)
{
    const uint32_t width = pass->config->width;
    hip_pick(pass->stream, &(struct hip_pick){.x = x,
                                              .ldx = width,
                                              .stride = width,
                                              .y = y,
                                              .ldy = 2 * (size_t)width,
                                              .rows = rows,
                                              .heads = 1,
                                              .width = width});
}

static void norm(const struct forward *pass, float *x, uint32_t rows, const struct hip_weight *weight)
{
    const uint32_t width = pass->config->width;
    hip_head_norm(pass->stream, &(struct hip_head_norm){.x = x,
                                                        .ld = 2 * (size_t)width,
                                                        .weight = weight->data,
                                                        .rows = rows,
                                                        .heads = 1,
                                                        .head_dim = width,
                                                        .eps = pass->config->norm_epsilon});
}

void mtp_enter(const struct forward *pass, const struct followed *of, float *joined)
{
    const struct model_weights *w = pass->weights;
    const uint32_t width = pass->config->width, rows = forward_rows(pass);
    float *x = pass->layers[0].x, *row = joined + width;
    put(pass, x, rows, joined);
    for (const struct forward_span *s = pass->spans; s < pass->spans + pass->span_count; s++, of++) {
        put(pass, of->rows, s->rows, row);
        norm(pass, row, s->rows, of->own ? &w->final_norm : &w->followed_norm);
        row += 2 * (size_t)s->rows * width;
    }
    norm(pass, joined, rows, &w->token_norm);
    norm(pass, joined + width, rows, &w->row_norm);
    linear_product(pass->stream, &w->join, rows, joined, NULL, x, width);
}
