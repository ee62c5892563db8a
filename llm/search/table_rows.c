#include "llm/search/table_rows.h"

#include <string.h>

#include "core/utf8.h"

// Takes the next cell off a line, without the spaces around it.
static struct slice next_cell(struct slice *line)
{
    if (!line->size) return *line;
    const uint8_t *tab = memchr(line->data, '\t', line->size);
    struct slice cell = {line->data, tab ? (size_t)(tab - line->data) : line->size};
    const size_t taken = cell.size + (tab != NULL);
    *line = (struct slice){line->data + taken, line->size - taken};
    while (cell.size && cell.data[0] == ' ') cell = (struct slice){cell.data + 1, cell.size - 1};
    while (cell.size && strchr(" \r\n", cell.data[cell.size - 1]) && cell.data[cell.size - 1]) cell.size--;
    return cell;
}

bool table_row_begins(struct slice line)
{
    unsigned cells = 0;
    while (line.size && cells < 2) cells += next_cell(&line).size > 0;
    return cells == 2;
}

static size_t digits_of(struct slice text)
{
    size_t count = 0;
    for (size_t i = 0; i < text.size; i++) count += text.data[i] >= '0' && text.data[i] <= '9';
    return count;
}

static bool is_year(struct slice cell)
{
    return cell.size == 4 && digits_of(cell) == 4;
}

// Names have no numbers except years, and the row below has one. Two columns need no names.
bool table_row_names(struct slice line, struct slice next)
{
    unsigned cells = 0;
    while (line.size) {
        const struct slice cell = next_cell(&line);
        if (digits_of(cell) && !is_year(cell)) return false;
        cells++;
    }
    return cells > 2 && table_row_begins(next) && digits_of(next);
}

// Names such as "Q1" and "Price 2026" have numbers, but only a year begins with one.
bool table_row_heads(struct slice line, struct slice header)
{
    int more = 0;
    for (; line.size; more++) {
        const struct slice cell = next_cell(&line);
        if (cell.size && digits_of((struct slice){cell.data, 1}) && !is_year(cell)) return false;
    }
    for (; header.size; more--) next_cell(&header);
    return more > 0;
}

struct slice table_row_first(struct slice line)
{
    return next_cell(&line);
}

struct text {
    uint8_t *out;
    size_t size, room;
};

static void append(struct text *t, struct slice more)
{
    const size_t left = t->room - t->size;
    if (!more.size) return;
    if (more.size > left) {
        more.size = utf8_whole((struct slice){more.data, left});
        t->room = t->size + more.size;  // nothing comes behind a cut
    }
    memcpy(t->out + t->size, more.data, more.size);
    t->size += more.size;
}

size_t table_row_write(struct slice names, struct slice row, uint8_t *out, size_t room)
{
    struct text t = {out, 0, room};
    for (unsigned written = 0; row.size;) {
        const struct slice name = next_cell(&names), cell = next_cell(&row);
        if (!cell.size) continue;
        if (written) append(&t, (struct slice){(const uint8_t *)(written == 1 ? ": " : "; "), 2});
        if (written && name.size) {
            append(&t, name);
            append(&t, (struct slice){(const uint8_t *)" ", 1});
        }
        append(&t, cell);
        written++;
    }
    return t.size;
}

size_t table_row_size(struct slice names, struct slice row)
{
    return names.size + 3 * row.size + 3;  // each cell but the last has a tab, which becomes up to three letters
}
