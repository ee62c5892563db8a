// Linear projections of a layer and their gradients, for trained matrices and for frozen ones with an adapter. The
// order of operations: the matrix, then the adapter, then a bias. An adapter adds ((x A^T) * (alpha / rank)) B^T. For
// frozen matrices with the same input, its gradient is q's, plus k's, plus v's, and then the adapters' in the same
// order. For trained ones, which are contiguous, it is one contraction.
#ifndef LLM_MODEL_LINEAR_H
#define LLM_MODEL_LINEAR_H

#include "llm/model/backward.h"

// Matrices `from` to `end` - 1 have the same input, and their results are side by side.
struct linear {
    uint32_t layer;
    enum projection from, end;
    const float *x;    // [rows, columns]
    const float *add;  // added to y, in the same layout; or NULL
    float *y;          // [rows, all their rows at ldy]
    uint32_t ldy;
};
void linear_forward(const struct forward *pass, const struct linear *l);

struct linear_grad {
    uint32_t layer;
    enum projection from, end;
    const float *x;   // as above
    const float *dy;  // at lddy
    uint32_t lddy;
    float *dx;  // [rows, columns], written; NULL: not wanted
};
void linear_backward(const struct backward *back, const struct linear_grad *l);

// y = add + x W^T on `rows` rows, for a matrix that belongs to no layer: the head.
void linear_product(struct hip_stream *stream, const struct hip_weight *w, uint32_t rows, const float *x,
                    const float *add, float *y, uint32_t ldy);
// dx = add + dy W.
void linear_product_back(struct hip_stream *stream, const struct hip_weight *w, uint32_t rows, const float *dy,
                         uint32_t lddy, const float *add, float *dx);
// dW = dy^T x, added to the existing values if `accumulate`.
void linear_weight_grad(struct hip_stream *stream, uint32_t rows, const float *dy, uint32_t lddy, uint32_t out,
                        const float *x, uint32_t in, float *dw, bool accumulate);

#endif
