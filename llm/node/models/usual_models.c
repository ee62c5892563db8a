#include "llm/node/models/usual_models.h"

const struct usual_model usual_models[USUAL_MODELS] = {
    [USUAL_NARROW_ENCODER] = {"hf:ibm-granite/granite-embedding-107m-multilingual:Q8_0", "granite-embedding-107m", 220},
    [USUAL_WIDE_ENCODER] = {"hf:sentence-transformers/paraphrase-multilingual-MiniLM-L12-v2:Q8_0",
                            "paraphrase-multilingual", 480},
    [USUAL_RERANKER] = {"hf:cross-encoder/mmarco-mMiniLMv2-L12-H384-v1:Q8_0", "mmarco-mminilmv2-l12-h384-v1", 490},
};
