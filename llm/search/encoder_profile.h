// Profiles of the two usual encoders: which one suits a text, how its similarities are put on the scale of ranking.h,
// and how its embedding shows a question's generality. The model answers general questions ("Why is the sky blue?"),
// and documents answer local ones, which are about somebody's own matters ("Where can I park?"). Pure; any thread.
#ifndef LLM_SEARCH_ENCODER_PROFILE_H
#define LLM_SEARCH_ENCODER_PROFILE_H

#include "llm/search/packed_embeddings.h"
#include "llm/search/passages.h"

enum encoder_kind {
    ENCODER_NARROW,  // better and faster in English, German and French, worse in most other languages
    ENCODER_WIDE,    // for some 50 languages
    ENCODER_OTHER,   // any model that a program names; it has no profile
    ENCODER_KINDS,
};
enum { ENCODER_WIDTH = 384, GENERALITY_MAX = 400 };  // a model of another width has no profile either

// NARROW if three of four passages with sentences are English, German or French; else WIDE.
enum encoder_kind encoder_for_passages(const struct passages *p);
// As packed_embeddings_compare, on the scale of ranking.h.
void encoder_compare(enum encoder_kind kind, const struct packed_embeddings *passages,
                     const struct packed_embeddings *question, int16_t *similarity);
// From -GENERALITY_MAX (local) to GENERALITY_MAX, or SIMILARITY_UNKNOWN.
int16_t encoder_generality(enum encoder_kind kind, const struct packed_embeddings *question);

#endif
