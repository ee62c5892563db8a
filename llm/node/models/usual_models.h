// Usual models of a search in documents: two encoders, of which a text's language chooses one
// (llm/search/encoder_profile.h), and the reranker that reads the best passages with the question.
#ifndef LLM_NODE_MODELS_USUAL_MODELS_H
#define LLM_NODE_MODELS_USUAL_MODELS_H

enum { USUAL_NARROW_ENCODER, USUAL_WIDE_ENCODER, USUAL_RERANKER, USUAL_MODELS };

struct usual_model {
    const char *source;  // for `model add`
    const char *name;    // on a peer; the one that llm/tools/hub gives it
    unsigned download_mb;
};
extern const struct usual_model usual_models[USUAL_MODELS];

#endif
