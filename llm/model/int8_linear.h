// Products with trained matrices in profile repro-int8 (llm/hip/int8.h). The matrices are rounded once a step, in both
// directions. Results of norms and SwiGLU and SwiGLU's gradient are never stored as floats: the kernel that rounds them
// computes them from what a layer keeps. Models that are trained whole all have the same kind of layer.
#ifndef LLM_MODEL_INT8_LINEAR_H
#define LLM_MODEL_INT8_LINEAR_H

#include "llm/model/linear.h"

// Device memory for rounded operands.
struct int8_operands {
    char *matrices;                   // of each layer, then the head; each by its rows, then by its columns
    void *rows, *gradients, *inputs;  // scratch: any rows of a pass, and the columns of both operands of dW
};

// Takes the memory for passes of `rows` rows, of which the head has `head_rows` at a time.
struct int8_operands int8_operands_take(struct workspace *w, const struct model_config *c, uint32_t rows,
                                        uint32_t head_rows);
// Rounds the pass's matrices; their columns only if `backward`.
void int8_round_matrices(const struct forward *pass, bool backward);

// As linear_forward and linear_backward, but these find x, and the gates' dy, in the layer's activations.
void int8_linear_forward(const struct forward *pass, const struct linear *l);
void int8_linear_backward(const struct backward *back, const struct linear_grad *l);
// From head->x and head->rstd to head->logits, and from the logits' gradient to the head's and to back->dnarrow.
void int8_head_forward(const struct forward *pass, const struct head_activations *head, uint32_t rows);
void int8_head_backward(const struct backward *back, const struct head_activations *head, uint32_t rows,
                        bool accumulate);

#endif
