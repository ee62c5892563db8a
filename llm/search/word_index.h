// Word index of passages: which passages contain a question's words, ranked by BM25F (Robertson and Zaragoza, 2009) in
// whole numbers. Its fields are a passage's title (its question or heading), its text, the names of its columns, and
// those of its file and folders. Words are compared by their stems (languages.h). A word also finds, with less weight,
// words that contain it or that it contains: "Beitrag" finds "Mitgliedsbeitrag". Pure; once it is open, any thread may
// search in it.
#ifndef LLM_SEARCH_WORD_INDEX_H
#define LLM_SEARCH_WORD_INDEX_H

#include "llm/search/passages.h"

struct word_index;

enum { WORD_SCORE = 1000 };  // score of a passage that is about nothing but the question's words

// A passage's match with a question.
struct word_match {
    uint16_t score;  // 0 to WORD_SCORE. Words that no passage has make all scores lower; function words alone give none
    uint16_t title;  // the part of their words that the question and the title share, up to WORD_SCORE
    bool key;        // it alone has a number of the question, or it is a table's only row with one of its words
    bool named;      // the name of its file or folder has one of the words
};

// The question's properties.
struct word_question {
    uint32_t weight;  // of all its words, in thousandths of a word that one passage has
    bool personal;    // it has "my", "your" or the like
};

// NO_MEMORY. It keeps no reference to `p` or `names`. `names`: of each source, with folders; NULL: they have none.
// `seed`: any random number, which no score depends on. Whoever knows it can choose words that take very long.
CORE_MUST_USE enum core_err word_index_open(struct word_index **out, const struct passages *p,
                                            const struct slice *names, uint64_t seed);
void word_index_close(struct word_index *w);  // accepts NULL
// Writes a match for each passage. NO_MEMORY.
CORE_MUST_USE enum core_err word_index_search(const struct word_index *w, struct slice question,
                                              struct word_match *matches, struct word_question *about);

#endif
