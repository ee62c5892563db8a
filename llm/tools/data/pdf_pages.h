// Model of a PDF's pages: the text with its positions and fonts. It is filled and read in this order:
//
//   pdf_words.h     poppler's output -> cells, from the top of each page
//   pdf_margins.h   drops running heads and page numbers
//   pdf_lines.h     cells -> lines in reading order, column by column
//   pdf_contents.h  drops tables of contents
//   pdf_text.h      lines -> headings, paragraphs and rows of tables (pdf_tables.h)
//
// Lengths are points, from the top left corner. Each step takes a time that grows as n log n with the cells. Pure.
#ifndef LLM_TOOLS_DATA_PDF_PAGES_H
#define LLM_TOOLS_DATA_PDF_PAGES_H

#include <stdbool.h>

#include "core/bytes.h"

enum { PDF_CELLS_MAX = 1 << 22, PDF_PAGES_MAX = 1 << 20, PDF_TEXT_MAX = 200 << 20 };
#define PDF_LARGER 1.12f  // a font that is so many times the body's is a heading's

struct pdf_style {
    float size;
    bool bold, fixed;  // fixed: of fixed width, as code
};

// Words of a line without a wide gap between them.
struct pdf_cell {
    float left, right, y;  // y: the middle of the letters
    float first;           // width of the first word
    struct pdf_style style;
    bool aside;  // written in another direction than the page
    bool dropped;
    uint32_t at, size;  // in `text`: UTF-8 without control characters, never empty
};

struct pdf_page {
    float width, height;
    uint32_t first, count;  // cells
};

// Cells beside each other in one column, from the left.
struct pdf_line {
    uint32_t first, count;
    uint32_t page, column;  // from 0; columns are counted through the document
    float left, right, y;
    float begin, edge;  // left and right end of the column's text
    bool narrow;        // the page has several columns here
    struct pdf_style style;
};

struct pdf_pages {
    uint8_t *text;
    struct pdf_cell *cells;
    struct pdf_page *pages;
    struct pdf_line *lines;
    uint32_t text_size, cell_count, page_count, line_count;
    uint32_t text_room, cell_room, page_room;
    struct pdf_style body;  // of most of the text
    bool outlined;          // the file has bookmarks
    uint8_t *seen;          // Bloom filter, see pdf_pages_note
};

// The kinds of text that the filter holds. A bookmark's kind is PDF_BOOKMARK plus its page.
enum { PDF_WORD, PDF_LINE_END, PDF_BOOKMARK };

void pdf_pages_open(struct pdf_pages *d);
void pdf_pages_close(struct pdf_pages *d);
// Returns `items` with room for `count` of them.
void *pdf_pages_grow(void *items, uint32_t *room, size_t count, size_t item_size);
struct slice pdf_cell_text(const struct pdf_pages *d, const struct pdf_cell *c);
struct slice pdf_last_cell(const struct pdf_pages *d, const struct pdf_line *l);
// Sorts cells from the top, or from the left.
void pdf_cells_sort(struct pdf_cell *cells, uint32_t count, bool from_left);
// Are two cells on one line?
bool pdf_cells_level(const struct pdf_cell *a, const struct pdf_cell *b);

// Adds a text's letters to a key, which begins as its kind. The case of ASCII letters doesn't count.
uint64_t pdf_key(uint64_t key, struct slice text);
void pdf_pages_note(struct pdf_pages *d, uint64_t key);
bool pdf_pages_noted(const struct pdf_pages *d, uint64_t key);

// Code points of UTF-8 that isn't empty.
uint32_t pdf_first_point(struct slice text);
uint32_t pdf_last_point(struct slice text);
bool pdf_is_digit(uint32_t point);
bool pdf_is_letter(uint32_t point);
bool pdf_is_lower(uint32_t point);
// The value of a page number in Arabic or Roman digits; 0: the text is none.
uint32_t pdf_page_number(struct slice text);

#endif
