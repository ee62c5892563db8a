// Excel workbook (.xlsx): what its sheets share, which is their names, the table of texts, and number formats. One
// thread.
#ifndef LLM_TOOLS_DATA_WORKBOOK_H
#define LLM_TOOLS_DATA_WORKBOOK_H

#include "llm/tools/data/archive.h"
#include "llm/tools/data/excel_text.h"
#include "llm/tools/data/region.h"

struct workbook {
    struct archive *archive;
    bool since_1904;
    bool stale;                   // its formulas are to be computed when it is opened
    const struct region *region;  // NULL: unknown
    struct workbook_sheet {
        char *name, *path;
        bool hidden;
    } * sheets;
    size_t sheet_count, charts;  // `charts`: sheets that are one
    // Texts, one after the other; a text's end is where the next one starts.
    struct excel_text texts;
    size_t *starts, start_count, start_room;
    // Formats by their number in the file, and a cell's style to one of them.
    struct workbook_format {
        unsigned id;
        char *code;
    } * formats;
    size_t format_count;
    struct look *fonts;
    size_t font_count;
    struct workbook_style {
        unsigned format;
        const char *code;  // of that format; NULL: none
        struct look look;
    } * styles;
    size_t style_count;
    char date[32], moment[48];  // formats of short dates
};

// `path`: the workbook's part. The errors of markup_read.
CORE_MUST_USE enum core_err workbook_open(struct workbook *w, struct archive *a, const char *path);
void workbook_close(struct workbook *w);
// A stored text (excel_text.h); empty if there is none of that number.
struct slice workbook_text(const struct workbook *w, size_t number);
const struct workbook_style *workbook_style(const struct workbook *w, size_t number);

#endif
