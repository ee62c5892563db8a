// Splits HTML into tags and text, piece by piece, for html.h: drops comments and scripts, and decodes entities. One
// thread.
#ifndef LLM_TOOLS_DATA_PAGE_H
#define LLM_TOOLS_DATA_PAGE_H

#include "llm/tools/data/html.h"
#include "tools/text/text_buffer.h"

enum { PAGE_WORD = 40, PAGE_ATTRIBUTES = 1 << 11 };

struct page {
    struct html *html;  // from html_open; NULL: closed
    enum { PAGE_TEXT, PAGE_TAG, PAGE_COMMENT, PAGE_ENTITY } state;
    char word[PAGE_WORD];  // name of the tag or entity
    size_t size;
    bool named;       // the tag's name has ended
    uint8_t quote;    // open quotation mark in a tag
    uint8_t last;     // byte of the tag
    char skip[10];    // the element whose text is skipped
    unsigned dashes;  // at a comment's end
    size_t used;
    char attributes[PAGE_ATTRIBUTES];  // their beginning
    struct text_buffer style;
};

// True if `head`, a file's beginning, is HTML.
bool page_begins(struct slice head);
void page_read(struct page *p, struct slice text);
// Writes the rest and closes it; a closed one stays so.
void page_end(struct page *p);

#endif
