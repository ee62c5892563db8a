// Tables in a PDF: lines below each other whose cells stand in the same columns. A row may have several lines. Pure.
#ifndef LLM_TOOLS_DATA_PDF_TABLES_H
#define LLM_TOOLS_DATA_PDF_TABLES_H

#include "llm/tools/data/pdf_pages.h"

enum { PDF_COLUMNS_MAX = 64 };

struct pdf_table {
    uint32_t first, end;  // lines
    uint32_t count;
    struct pdf_column {
        float left, right;
    } columns[PDF_COLUMNS_MAX];  // from the left
};

// Finds the table that begins with a line; false: there is none.
bool pdf_table_find(const struct pdf_pages *d, uint32_t line, struct pdf_table *t);
// The line behind the row that begins with `line`.
uint32_t pdf_table_row_end(const struct pdf_pages *d, const struct pdf_table *t, uint32_t line);
uint32_t pdf_table_column(const struct pdf_table *t, const struct pdf_cell *c);
// Is the text a list's bullet or number, as "3." or "b)"?
bool pdf_is_list_mark(struct slice text);

#endif
