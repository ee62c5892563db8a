#include "llm/tools/data/pdf_contents.h"

#include <string.h>

#include "core/utf8.h"

enum {
    DOTS_LEAST = 5,
    END_LETTERS = 8,  // of a title: it wraps at other words in the text
    ENTRIES_LEAST = 3,
    SURE = 12,         // titles that are found: the file may be an excerpt
    BETWEEN_MOST = 3,  // lines without a number between two entries
    TITLE_BYTES = 40,  // of "Table of contents"
};

size_t pdf_leader_size(struct slice text)
{
    uint32_t at = 0, dots = 0;
    for (uint32_t size; at < text.size; at += size) {
        const uint32_t point = utf8_point(text.data + at, &size);
        if (point != ' ' && point != '.' && point != 0xb7 && point != 0x2026) break;
        dots += point == 0x2026 ? 3 : point != ' ';
    }
    return dots >= DOTS_LEAST ? at : 0;
}

static bool ends_with_dot(struct slice text)
{
    const uint32_t point = text.size ? pdf_last_point(text) : 0;
    return point == '.' || point == 0xb7 || point == 0x2026;
}

// The page number that ends an entry, behind a leader or a gap; 0: the line is no entry. *size: the number's bytes.
static uint32_t entry_page(const struct pdf_pages *d, const struct pdf_line *l, size_t *size)
{
    const struct slice text = pdf_last_cell(d, l);
    struct slice before = text;
    while (before.size && (pdf_is_digit(before.data[before.size - 1]) || strchr("ivx", before.data[before.size - 1])))
        before.size--;
    const struct slice number = {text.data + before.size, text.size - before.size};
    if (before.size && before.data[before.size - 1] == ' ') before.size--;
    // "2.1" is no leader.
    const bool leader = before.size > 1 && ends_with_dot(before) && !pdf_is_digit(before.data[before.size - 2]);
    const uint32_t page = leader || (!before.size && l->count > 1) ? pdf_page_number(number) : 0;
    *size = page ? number.size : 0;
    return page;
}

// The key of a line's last letters, before its last `skipped` bytes; PDF_LINE_END if it has none.
static uint64_t end_key(const struct pdf_pages *d, const struct pdf_line *l, size_t skipped)
{
    uint64_t key = PDF_LINE_END;
    for (uint32_t i = l->count, letters = 0; i-- > 0; skipped = 0) {
        struct slice text = pdf_cell_text(d, &d->cells[l->first + i]);
        for (text.size -= skipped; text.size && letters < END_LETTERS;) {
            const size_t end = text.size;
            letters += pdf_is_letter(pdf_last_point(text));
            do text.size--;
            while ((text.data[text.size] & 0xc0) == 0x80);
            key = pdf_key(key, (struct slice){text.data + text.size, end - text.size});
        }
    }
    return key;
}

// Returns the line behind the entries that begin at `first`. *contents: they are a table of contents.
static uint32_t find_entries(const struct pdf_pages *d, uint32_t first, bool *contents)
{
    uint32_t end = first + 1, entries = 0, found = 0, falls = 0, last = 0;
    for (uint32_t i = first; i < d->line_count && i <= end + BETWEEN_MOST; i++) {
        size_t size;
        const uint32_t page = entry_page(d, &d->lines[i], &size);
        if (!page && !entries) break;
        if (!page) continue;
        const uint64_t key = end_key(d, &d->lines[i], size);
        entries++;
        found += key != PDF_LINE_END && pdf_pages_noted(d, key);
        falls += page < last;
        last = page;
        end = i + 1;
    }
    *contents = entries >= ENTRIES_LEAST && (2 * found > entries || found > SURE) && 8 * falls < entries &&
                last > d->lines[first].page / 2 + 1;
    return end;
}

static bool is_title(const struct pdf_pages *d, const struct pdf_line *l, const struct pdf_line *entry)
{
    const struct slice text = pdf_last_cell(d, l);
    return l->page == entry->page && l->count == 1 && text.size < TITLE_BYTES && pdf_is_letter(pdf_last_point(text));
}

uint32_t pdf_contents_drop(struct pdf_pages *d)
{
    uint32_t kept = 0, tables = 0;
    size_t size;
    for (uint32_t i = 0; i < d->line_count; i++)
        if (!entry_page(d, &d->lines[i], &size)) pdf_pages_note(d, end_key(d, &d->lines[i], 0));
    for (uint32_t first = 0, end; first < d->line_count; first = end) {
        bool contents;
        end = find_entries(d, first, &contents);
        if (contents && kept && is_title(d, &d->lines[kept - 1], &d->lines[first])) kept--;
        tables += contents;
        for (uint32_t i = first; i < end && !contents; i++) d->lines[kept++] = d->lines[i];
    }
    d->line_count = kept;
    return tables;
}
