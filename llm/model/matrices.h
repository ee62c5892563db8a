// Matrix shapes of a single layer. Layers can differ: one may have wider heads, or use an earlier one's keys and
// values. Pure; any thread.
#ifndef LLM_MODEL_MATRICES_H
#define LLM_MODEL_MATRICES_H

#include "llm/model/config.h"

// Rows (out) and columns (in) of a layer's matrix. False: the layer has no such matrix.
bool matrices_has(const struct model_config *config, uint32_t layer, enum projection which, uint32_t *rows,
                  uint32_t *columns);
// One past the last of the projections Q, K and V that the layer has.
enum projection matrices_end(const struct model_config *config, uint32_t layer);
// Whether all layers have the same shapes.
bool matrices_alike(const struct model_config *config);

#endif
