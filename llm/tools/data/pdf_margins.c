#include "llm/tools/data/pdf_margins.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"

enum {
    SIDES = 2,      // top and bottom
    ROWS = 3,       // of a header or footer
    ROW_CELLS = 6,  // of such a row
    CELL_BYTES = 400,
    CHAPTER_BYTES = 20,
    OUTERMOST = 14,  // the part of a page's height in which no text begins
    SURE = 4,        // matches at a place that are no chance
    NEAR = 2,        // pages: left and right ones may differ
    PLACES = 512     // distances from the edge, in points
};

struct row {
    uint32_t first, count;  // cells; 0: there is no such row
    uint32_t place;         // distance from the edge
    bool apart;             // from the text that follows
    bool numbered, repeated;
};

struct margin {
    struct row rows[SIDES][ROWS];
};

// The rows at each distance from an edge, and those among them that other pages have too.
struct votes {
    uint32_t all[PLACES + 2], matched[PLACES + 2];
};

// ---- rows ----

// The row that follows `*taken` cells, counted from the top or the bottom.
static struct row next_row(const struct pdf_pages *d, const struct pdf_page *p, bool bottom, uint32_t *taken)
{
    const struct pdf_cell *cells = d->cells + p->first;
    while (*taken < p->count && cells[bottom ? p->count - 1 - *taken : *taken].aside) ++*taken;
    const uint32_t from = *taken, outer = bottom ? p->count - 1 - from : from;
    while (*taken < p->count && pdf_cells_level(&cells[outer], &cells[bottom ? p->count - 1 - *taken : *taken]))
        ++*taken;
    return (struct row){.first = p->first + (bottom ? p->count - *taken : from), .count = *taken - from};
}

static float distance(const struct pdf_pages *d, const struct row *a, const struct row *b)
{
    return a->count && b->count ? fabsf(d->cells[a->first].y - d->cells[b->first].y) : PLACES;
}

static void find_rows(const struct pdf_pages *d, const struct pdf_page *p, bool bottom, struct row out[ROWS])
{
    struct row rows[ROWS + 2];
    uint32_t taken = 0;
    for (int i = 0; i < ROWS + 2; i++) rows[i] = next_row(d, p, bottom, &taken);
    for (int i = 0; i < ROWS && rows[i].count && rows[i].count <= ROW_CELLS; i++) {
        const struct pdf_cell *c = &d->cells[rows[i].first];
        const float place = bottom ? p->height - c->y : c->y, gap = distance(d, &rows[i], &rows[i + 1]);
        if (place > p->height / 5 || place >= PLACES) return;
        // The names of a table's columns are repeated too, but are no farther from its rows than these from each other.
        const bool table = rows[i].count > 1 && rows[i + 1].count >= rows[i].count && rows[i + 2].count > 1 &&
                           gap < 1.3f * distance(d, &rows[i + 1], &rows[i + 2]);
        out[i] = rows[i];
        out[i].place = place > 0 ? (uint32_t)place : 0;
        out[i].apart = gap > 1.6f * c->style.size && !table;
    }
}

// ---- comparing pages ----

static int64_t take_number(struct slice text, size_t *at)
{
    int64_t value = 0;
    for (; *at < text.size && pdf_is_digit(text.data[*at]); ++*at)
        if (value < INT32_MAX) value = 10 * value + text.data[*at] - '0';
    return value;
}

// Are two texts equal but for a number that counts the pages? "Invoice 1017" on page 1 doesn't.
static bool counts_pages(struct slice a, struct slice b, int64_t page, int64_t other)
{
    bool counts = false;
    size_t i = 0, k = 0;
    while (i < a.size && k < b.size && i < CELL_BYTES) {
        if (!pdf_is_digit(a.data[i]) || !pdf_is_digit(b.data[k])) {
            if (a.data[i++] != b.data[k++]) return false;
            continue;
        }
        const int64_t one = take_number(a, &i), two = take_number(b, &k);
        if (one != two && (one - two != page - other || one > page + 1 + NEAR)) return false;
        counts |= one != two;
    }
    return counts && i == a.size && k == b.size;
}

// The value of a cell that is only a number, far from the others: that of a footnote or heading is near its text.
static int64_t lone_number(const struct pdf_pages *d, const struct row *r, const struct pdf_cell *c)
{
    for (const struct pdf_cell *o = d->cells + r->first; o < d->cells + r->first + r->count; o++)
        if (o != c && o->left >= c->left && o->left - c->right < 2.5f * c->style.size) return 0;
    return pdf_page_number(pdf_cell_text(d, c));
}

// Do two texts name the same chapter?
static bool begin_alike(struct slice a, struct slice b)
{
    const size_t size = a.size < CHAPTER_BYTES ? a.size : CHAPTER_BYTES;
    return size > CHAPTER_BYTES / 3 && (b.size == size || (b.size > size && size == CHAPTER_BYTES)) &&
           memcmp(a.data, b.data, size) == 0;
}

static void compare(const struct pdf_pages *d, struct row *r, uint32_t page, const struct row *other, uint32_t its)
{
    const bool outermost = (float)r->place < d->pages[page].height / OUTERMOST;
    uint32_t equal = 0;
    bool alike = false;
    for (const struct pdf_cell *c = d->cells + r->first; c < d->cells + r->first + r->count; c++) {
        const struct slice text = pdf_cell_text(d, c);
        const int64_t number = lone_number(d, r, c);
        bool same = false;
        for (const struct pdf_cell *o = d->cells + other->first; o < d->cells + other->first + other->count; o++) {
            const int64_t second = lone_number(d, other, o);
            same |= o->size == c->size && memcmp(d->text + o->at, text.data, text.size) == 0;
            alike |= outermost && begin_alike(text, pdf_cell_text(d, o));
            if (number && second)
                r->numbered |= number - second == (int64_t)page - its;
            else if (!pdf_page_number(text) && c->style.size < PDF_LARGER * d->body.size)
                r->numbered |= counts_pages(text, pdf_cell_text(d, o), page, its);
        }
        equal += same;
    }
    r->repeated |= (equal == r->count || alike) && abs((int)r->place - (int)other->place) <= 1;
}

static void compare_with_near(const struct pdf_pages *d, struct margin *margins, uint32_t page, struct row *r)
{
    r->numbered = r->count == 1 && lone_number(d, r, &d->cells[r->first]) == page + 1;
    for (uint32_t other = page > NEAR ? page - NEAR : 0; other <= page + NEAR && other < d->page_count; other++)
        for (int i = 0; i < SIDES * ROWS && other != page; i++)
            compare(d, r, page, &margins[other].rows[i / ROWS][i % ROWS], other);
}

// A running head names its chapter, and may differ on each page. So its place decides, where most rows are matched.
static bool is_running(const struct pdf_pages *d, const struct votes *v, const struct row *r)
{
    const uint32_t *all = v->all + r->place, *matched = v->matched + r->place;
    const uint32_t count = matched[0] + matched[1] + matched[2];
    if (d->cells[r->first].style.size > 1.3f * d->body.size)
        return r->repeated && 2 * count > d->page_count;  // a title
    return r->numbered || ((count > SURE || 4 * count >= d->page_count) && 2 * count > all[0] + all[1] + all[2]);
}

static uint32_t drop(struct pdf_pages *d, const struct votes *v, const struct row rows[ROWS])
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < ROWS && rows[i].count && is_running(d, v, &rows[i]); i++)
        if (rows[i].apart) count = i + 1;
    for (uint32_t i = 0; i < count; i++)
        for (uint32_t k = 0; k < rows[i].count; k++) d->cells[rows[i].first + k].dropped = true;
    return count;
}

uint32_t pdf_margins_drop(struct pdf_pages *d)
{
    struct margin *margins = calloc(d->page_count + 1, sizeof *margins);
    struct votes votes[SIDES] = {0};
    uint32_t count = 0;
    check(margins);
    for (uint32_t page = 0; page < d->page_count; page++)
        for (int side = 0; side < SIDES && d->pages[page].count; side++)
            find_rows(d, &d->pages[page], side, margins[page].rows[side]);
    for (uint32_t page = 0; page < d->page_count; page++) {
        for (int i = 0; i < SIDES * ROWS; i++) {
            struct row *r = &margins[page].rows[i / ROWS][i % ROWS];
            if (!r->count) continue;
            compare_with_near(d, margins, page, r);
            votes[i / ROWS].all[r->place + 1]++;
            votes[i / ROWS].matched[r->place + 1] += r->numbered || r->repeated;
        }
    }
    for (uint32_t page = 0; page < d->page_count; page++)
        for (int side = 0; side < SIDES; side++) count += drop(d, &votes[side], margins[page].rows[side]);
    free(margins);
    return count;
}
