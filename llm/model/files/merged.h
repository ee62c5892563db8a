// Merged weights of a trained model, one row at a time: a base's frozen matrices plus an adapter, or fully trained
// ones. Rows are fp32, in the order that forward passes use. Pure; any thread.
#ifndef LLM_MODEL_FILES_MERGED_H
#define LLM_MODEL_FILES_MERGED_H

#include "llm/model/files/base.h"
#include "llm/model/files/peft.h"
#include "llm/model/files/stream_writer.h"
#include "llm/model/files/tensor_names.h"
#include "llm/model/tensors.h"

struct merged {
    struct model_config config;           // of the whole model, without an adapter; never byte-level
    const struct model_weights *weights;  // weights of the base; NULL: `params` has all
    const struct model_config *trained;   // configuration of `params`; NULL: nothing was trained
    const float *params;                  // tensors_elements(trained) floats
    float *first_factors;                 // frozen first factors of the adapter (tensors_freeze)
    const struct peft *peft;              // an adapter from files that is added to the base; NULL: none
};

// `base` NULL: a run from scratch, whose tokens may be bytes. MALFORMED, with the reason, if an adapter doesn't fit the
// base. All arguments must outlive `out`. NO_MEMORY.
CORE_MUST_USE enum core_err merged_open(struct merged *out, const struct model_base *base,
                                        const struct model_config *trained, const float *params, char *why);

void merged_close(struct merged *m);  // also after merged_open failed

// The other direction: copies a model into the initial vector of a run that trains all parameters (`trained` has no
// adapter). `params`: tensors_elements(trained) floats. MALFORMED, with the reason, if `trained` describes another
// model.
CORE_MUST_USE enum core_err merged_begin(const struct model_base *base, const struct model_config *trained,
                                         float *params, char *why);

// Whether training changed a tensor. If not, the base's bytes are still valid.
bool merged_changed(const struct merged *m, const struct place *place);

void merged_row(const struct merged *m, const struct place *place, uint32_t row, float *out);

// The adapter of one tensor, as a product of two factors: [rank, columns] and [rows, rank]. If a tensor combines
// several matrices, such as Phi's queries, keys and values, their ranks add up: the first factors are stacked, and each
// row of the second one is non-zero only for its own matrix. The second factor is multiplied by the number of matrices,
// because readers divide alpha by the total rank.
uint32_t merged_rank(const struct merged *m, const struct place *place);  // 0: it has none
void merged_first(const struct merged *m, const struct place *place, uint32_t row, float *out);
void merged_second(const struct merged *m, const struct place *place, uint32_t row, float *out);

// Writes all rows in `type`, with interleaved rotary rows if `pairs` is set and the place has such rows. NON_FINITE: a
// value is outside the type's range.
CORE_MUST_USE enum core_err merged_write(const struct merged *m, const struct place *place, enum hip_weight_type type,
                                         bool pairs, stream_writer_write *write, void *context);

#endif
