// Fonts and bookmarks of a PDF, from the output of `pdftohtml -xml`. Its text isn't used: that of pdftotext is better.
// Pure.
#ifndef LLM_TOOLS_DATA_PDF_FONTS_H
#define LLM_TOOLS_DATA_PDF_FONTS_H

#include "llm/tools/data/pdf_pages.h"

#define PDF_FONTS_ZOOM "3"  // pdftohtml rounds to whole pixels

struct pdf_span {
    float left, right, y;
    uint32_t order;
    struct pdf_style style;
};

struct pdf_fonts {
    struct slice rest;  // the output behind the present page
    struct pdf_style *fonts;
    struct pdf_span *spans;  // of the page, from the top
    uint32_t font_count, font_room, span_count, span_room;
    float width, height;  // of the page as it is shown; 0: unknown
};

void pdf_fonts_next_page(struct pdf_fonts *f);
// The font of the text at a point of the page, in a line of that height; NULL: unknown.
const struct pdf_style *pdf_fonts_at(const struct pdf_fonts *f, float x, float y, float height);
// Notes the bookmarks, which follow the last page, in the filter of `d`, and frees `f`.
void pdf_fonts_end(struct pdf_fonts *f, struct pdf_pages *d);

#endif
