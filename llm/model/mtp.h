// Multi-token prediction (MTP): a one-layer draft model on top of a larger model. The layer's input combines a token's
// embedding with the larger model's hidden state of the previous token: both are normed, concatenated, and multiplied
// by one matrix (struct model_weights: join). One thread, the stream's.
#ifndef LLM_MODEL_MTP_H
#define LLM_MODEL_MTP_H

#include "llm/model/forward.h"

// Hidden states that a span's rows follow: [rows, width], the last layer's output before its norm.
struct followed {
    const float *rows;
    bool own;  // these are this model's own, for positions that the larger one hasn't processed
};

// Replaces the tokens' embeddings in layers[0].x by the layer's input. `of`: one for each span; `joined`: scratch
// memory for [rows, 2 width].
void mtp_enter(const struct forward *pass, const struct followed *of, float *joined);

#endif
