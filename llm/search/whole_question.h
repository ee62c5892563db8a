// Question about documents as a whole, which no passage answers: a wish for a summary, or for a count or a sum over a
// table (table_question.h). They are recognised in English, German and French. Pure; any thread.
#ifndef LLM_SEARCH_WHOLE_QUESTION_H
#define LLM_SEARCH_WHOLE_QUESTION_H

#include <stdbool.h>

#include "llm/search/passages.h"

enum { WHOLE_SUMMARY_MAX = 1 << 20, WHOLE_TABLES_MAX = 8 << 20 };  // bytes of text

enum whole_kind {
    WHOLE_NONE,      // it is another question; no `text`
    WHOLE_UNNAMED,   // as DECLINED: it names nothing of a table, but the documents are mostly tables
    WHOLE_DECLINED,  // `text`: why nothing was computed. A passage may still state the number
    WHOLE_REFUSED,   // `text`: why there is no summary
    WHOLE_COMPUTED,  // `text`: the answer
    WHOLE_SUMMARY,   // `text`: all that is to be summarised, each file below its name
};

struct whole_answer {
    enum whole_kind kind;
    char *text;  // to be freed; it has the documents' bytes, which may be no UTF-8
    size_t size;
};

// `names`: of the files, by the passages' `source`. False: no memory.
bool whole_question_answer(const char *question, const struct passages *p, const char *const *names,
                           struct whole_answer *out);
// Size of the first part of a text that is read in parts of `most` bytes: they are about equal, and end with a line, a
// sentence or a word where they can.
size_t whole_question_part(struct slice text, size_t most);

#endif
