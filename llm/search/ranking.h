// Ranking of passages by their words and their meaning, and the decision what they are good for. A cross-encoder may
// then read the best of them, and order them anew. The limits were chosen on questions that docs/data.md doesn't
// count (bench/figures/documents.py). Pure; any thread.
#ifndef LLM_SEARCH_RANKING_H
#define LLM_SEARCH_RANKING_H

#include "llm/search/word_index.h"

enum { RANKING_MAX = 3, RANKING_CANDIDATES = 8 };  // shown; for a cross-encoder

enum ranking_fit {
    RANKING_NONE,    // the question has nothing to do with the documents
    RANKING_NEAR,    // they are about its subject, but may not answer it
    RANKING_ANSWER,  // the first passage answers it
};

struct ranking {
    enum ranking_fit fit;
    uint32_t count;                         // how many are worth showing, RANKING_MAX at most
    uint32_t candidates;                    // how many follow here, with these
    uint32_t passages[RANKING_CANDIDATES];  // the best first; of equal ones the lower number
    int32_t scores[RANKING_CANDIDATES];     // in thousandths
    bool named[RANKING_CANDIDATES];         // before ranking_rerank: the question has a word of its file's name
};

// What is known about a question. `words` and `question`: of word_index_search. `similarity`: of
// encoder_compare; NULL: only the words count, as for a passage with an unknown one. `generality`: of
// encoder_generality.
struct ranking_scores {
    const struct word_match *words;
    const int16_t *similarity;
    uint32_t count;
    int16_t generality;
    const struct passage *passages;  // those that say the same count once; NULL: all differ
    struct word_question question;
};
void ranking_make(const struct ranking_scores *s, struct ranking *out);
// Adds a cross-encoder's scores (logits) of the candidates of a ranking by meaning, and decides again: a question
// that looked general is none if one of them fits it well.
void ranking_rerank(struct ranking *r, const float *scores);

#endif
