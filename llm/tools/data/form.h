// Detects the format of a text from its file name and its beginning, since exported files have no type marker. Pure.
#ifndef LLM_TOOLS_DATA_FORM_H
#define LLM_TOOLS_DATA_FORM_H

#include "tools/text/text_buffer.h"

enum form {
    FORM_TEXT,
    FORM_LINES,     // JSON Lines: one entry a line
    FORM_LIST,      // a JSON list of such entries, or an object with a list of messages
    FORM_TELEGRAM,  // the same as an export from Telegram
    FORM_WHATSAPP,
    FORM_TABLE,     // a header, then messages or questions with answers
    FORM_LABELLED,  // questions and answers behind labels: "Q: .. A: .."
    FORM_PAGE,      // HTML
    FORM_PARQUET,
    FORM_SHEET,  // a workbook of Excel or OpenDocument
    FORMS
};

// `head`: the beginning in UTF-8, up to 64 KiB of it. `earlier`: JSON of unknown fields is a text, as in mycel 1.1.
enum form form_of(const char *name, struct slice head, bool earlier);
// "a Telegram export", "3 Telegram exports"; NULL for plain text.
const char *form_name(enum form form, bool many);
// Whether `name` ends in `ending`, with or without a compression suffix.
bool form_named(const char *name, const char *ending);

#endif
