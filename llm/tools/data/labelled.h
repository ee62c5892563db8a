// Reads a text of labelled questions and answers, "Q: .. A: ..", "Frage: .. Antwort: ..": a conversation for each
// question. Numbers and Markdown around the labels are allowed. A heading or a form feed ends an answer. One
// line at a time. One thread.
#ifndef LLM_TOOLS_DATA_LABELLED_H
#define LLM_TOOLS_DATA_LABELLED_H

#include "llm/tools/data/labels.h"
#include "llm/tools/data/talk.h"
#include "tools/text/text_buffer.h"

// The lines of a document's text that are headings, in order.
struct labelled_headings {
    struct labelled_heading {
        uint32_t line, rank;  // both from 1
    } * all;
    size_t count;
};

struct labelled {
    enum label at;      // the part that the next line continues
    uint8_t letter[4];  // the question's label, if it is a letter
    size_t letter_size;
    uint64_t line, began;
    struct labelled_headings headings;  // labelled_close frees them
    size_t headings_passed;
    unsigned rank;  // of the question, if it is a heading
    bool code;      // within Markdown's fences
    struct text_buffer before, question, answer;
    uint64_t broken, broken_line;  // questions without an answer, and the line of the first one
};

void labelled_headings_add(struct labelled_headings *h, uint64_t line, unsigned rank);
// True if most of `head`, a file's beginning, are such questions and answers.
bool labelled_begins(struct slice head);
void labelled_line(struct labelled *l, struct slice line, struct talks *talks);
void labelled_end(struct labelled *l, struct talks *talks);
void labelled_close(struct labelled *l);

#endif
