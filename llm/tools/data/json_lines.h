// Reads a record of a JSON file (a line of a .jsonl, or an item of a list). Its fields are the columns of a row
// (rows.h), unless they hold messages: in the formats of OpenAI, ShareGPT, TRL and Telegram's exports. One thread.
#ifndef LLM_TOOLS_DATA_JSON_LINES_H
#define LLM_TOOLS_DATA_JSON_LINES_H

#include "llm/tools/data/document.h"

enum { JSON_WHY = COLUMNS_WHY, JSON_LINE_MAX = 256 << 20 };

enum json_line { JSON_LINE_READ, JSON_LINE_EMPTY, JSON_LINE_BROKEN, JSON_LINE_WITHOUT /* text or messages */ };

// Writes the entry as a document, if it may be a `record`; `why` gets the reason if it is broken. With `telegram`, it
// may also be one message of a longer conversation, and that is set if it is from a Telegram export.
enum json_line json_line_read(struct slice line, const struct document *d, bool record, bool *telegram,
                              char why[JSON_WHY]);
// True if the first line of `head`, a file's beginning, is such an entry.
bool json_line_begins(struct slice head);

#endif
