#include "tools/text/cells.h"

#include <string.h>

static bool ends_cell(struct slice record, uint8_t delimiter, size_t at)
{
    while (at < record.size && record.data[at] == ' ') at++;
    return at == record.size || record.data[at] == delimiter;
}

// Looks from *at on, inside a quoted cell, for the mark that closes it. *at is behind it then, or the record's end.
static enum cells find_close(struct slice record, uint8_t delimiter, size_t *at)
{
    while (*at < record.size) {
        const uint8_t *mark = memchr(record.data + *at, '"', record.size - *at);
        if (!mark) break;
        *at = (size_t)(mark - record.data) + 1;
        if (*at == record.size || record.data[*at] != '"')
            return ends_cell(record, delimiter, *at) ? CELLS_WHOLE : CELLS_WRONG;
        ++*at;  // two of them stand for one
    }
    *at = record.size;
    return CELLS_OPEN;
}

// Whether a quoted cell begins at `at`, and ends; *end is behind its closing mark then.
static enum cells quoted_cell(struct slice record, uint8_t delimiter, size_t at, size_t *end)
{
    *end = at;
    if (at >= record.size || record.data[at] != '"' || delimiter == ' ') return CELLS_WRONG;
    ++*end;
    const enum cells found = find_close(record, delimiter, end);
    // Between commas a text may go on behind a mark, and the commas before that are the text's.
    return found == CELLS_WRONG && delimiter != '\t' ? CELLS_WHOLE : found;
}

enum cells cells_look(struct slice record, uint8_t delimiter, bool open, size_t *at)
{
    const uint8_t *next;
    if (open) {
        const enum cells found = find_close(record, delimiter, at);
        if (found != CELLS_WHOLE) return found;
    }
    for (;; *at = (size_t)(next - record.data) + 1, open = false) {
        size_t end = *at;
        const enum cells found = open ? CELLS_WRONG : quoted_cell(record, delimiter, *at, &end);
        if (found != CELLS_WRONG) *at = end;
        if (found == CELLS_OPEN) return found;
        next = *at < record.size ? memchr(record.data + *at, delimiter, record.size - *at) : NULL;
        if (!next) return CELLS_WHOLE;
    }
}

bool cells_hide_delimiter(struct slice record, uint8_t delimiter)
{
    for (size_t at = 0, end; at < record.size;) {
        const uint8_t *next = memchr(record.data + at, delimiter, record.size - at);
        if (!next) return false;
        const size_t between = (size_t)(next - record.data);
        if (quoted_cell(record, delimiter, at, &end) == CELLS_WHOLE && end > between) return true;
        at = between + 1;
    }
    return false;
}

bool cells_next(struct slice *record, uint8_t delimiter, struct slice *cell)
{
    if (!record->data) return false;
    uint8_t *to = (uint8_t *)record->data;
    size_t size = 0, end;
    bool quoted = quoted_cell(*record, delimiter, 0, &end) == CELLS_WHOLE;
    size_t at = quoted;
    for (; at < record->size; at++) {
        const uint8_t byte = record->data[at];
        if (quoted && byte == '"') {
            if (at + 1 < record->size && record->data[at + 1] == '"')
                at++;
            else {
                quoted = false;
                continue;
            }
        } else if (!quoted && byte == delimiter) {
            break;
        }
        to[size++] = byte;
    }
    *cell = (struct slice){to, size};
    *record = at < record->size ? (struct slice){record->data + at + 1, record->size - at - 1} : (struct slice){0};
    return true;
}
