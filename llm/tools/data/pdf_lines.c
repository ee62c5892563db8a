#include "llm/tools/data/pdf_lines.h"

#include <math.h>

#include "core/check.h"

enum {
    DEPTH_MOST = 4,     // of splits within splits
    GUTTERS_MOST = 24,  // places that are tried
    WIDE = 9,           // font sizes: a line of running text
    GUTTER_MOST = 7,    // font sizes
};

struct ordering {
    struct pdf_pages *d;
    uint32_t page, column, room;
};

// ---- lines ----

static struct pdf_line line_of(const struct pdf_pages *d, uint32_t first, uint32_t count)
{
    const struct pdf_cell *cells = d->cells + first, *most = cells;
    struct pdf_line l = {.first = first, .count = count, .left = cells->left, .right = cells->right};
    bool bold = true;
    for (const struct pdf_cell *c = cells; c < cells + count; c++) {
        if (c->style.fixed == most->style.fixed ? c->size > most->size : !c->style.fixed && c->size > 3) most = c;
        if (c->right > l.right) l.right = c->right;
        bold &= c->style.bold || c->style.fixed;
    }
    l.y = most->y;
    l.style = most->style;
    l.style.bold &= bold;
    return l;
}

// The cells are sorted from the top.
static void add_column(struct ordering *o, uint32_t first, uint32_t count, bool narrow)
{
    struct pdf_pages *d = o->d;
    const uint32_t before = d->line_count;
    float begin = INFINITY, edge = -INFINITY;
    for (uint32_t end, at = first; at < first + count; at = end) {
        const struct pdf_cell *most = &d->cells[at];  // the first one may be a raised number
        for (end = at + 1; end < first + count && pdf_cells_level(most, &d->cells[end]); end++)
            if (d->cells[end].style.size > 1.2f * most->style.size) most = &d->cells[end];
        pdf_cells_sort(d->cells + at, end - at, true);
        struct pdf_line l = line_of(d, at, end - at);
        l.page = o->page;
        l.column = o->column;
        l.narrow = narrow;
        if (l.left < begin) begin = l.left;
        if (l.right > edge) edge = l.right;
        d->lines = pdf_pages_grow(d->lines, &o->room, d->line_count + 1, sizeof *d->lines);
        d->lines[d->line_count++] = l;
    }
    // One line that is too long doesn't move the edge that many others end at.
    float second = -INFINITY;
    uint32_t flush = 0;
    for (uint32_t i = before; i < d->line_count; i++)
        if (d->lines[i].right < edge - 1 && d->lines[i].right > second) second = d->lines[i].right;
    for (uint32_t i = before; i < d->line_count; i++) flush += fabsf(d->lines[i].right - second) < 1;
    for (uint32_t i = before; i < d->line_count; i++) {
        d->lines[i].begin = begin;
        d->lines[i].edge = flush > 3 && edge - second < (edge - begin) / 5 ? second : edge;
    }
    o->column++;
}

// ---- columns ----

static bool is_wide(const struct pdf_cell *c)
{
    return c->right - c->left > WIDE * c->style.size;
}

// The end of the band that begins with `first`: the cells down to the next one that crosses the gutter before `x`.
static uint32_t band_end(const struct pdf_cell *cells, uint32_t first, uint32_t count, float x)
{
    uint32_t end = first;
    while (end < count && !(cells[end].left < x && cells[end].right > x)) end++;
    return end;
}

// In a table the rows are farther apart than the lines of a cell, on both sides at the same heights.
static bool has_rows(const struct pdf_cell *cells, uint32_t count, float x)
{
    float least = INFINITY;
    uint32_t gaps = 0, shared = 0;
    for (int pass = 0; pass < 2; pass++) {
        const struct pdf_cell *last[2] = {0}, *begun[2] = {0};
        for (const struct pdf_cell *c = cells; c < cells + count; c++) {
            const bool right = c->left >= x;
            const float step = last[right] ? c->y - last[right]->y : 0;
            last[right] = c;
            if (step > c->style.size && step < least) least = step;
            if (!pass || step < least + 0.15f * c->style.size) continue;
            begun[right] = c;
            gaps++;
            shared += begun[!right] && c->y - begun[!right]->y < 0.5f;
        }
    }
    return 8 * shared > 3 * gaps;
}

// The lines of running text in a band, if it has two columns of them; else 0. Unlike the cells of a table, such lines
// are equally wide on both sides, and those on the left reach the gutter.
static uint32_t prose_lines(const struct pdf_cell *cells, uint32_t count, float x)
{
    uint32_t wide[2] = {0}, all[2] = {0}, full = 0;
    float widest[2] = {0};
    for (const struct pdf_cell *c = cells; c < cells + count; c++) {
        const bool right = c->left >= x;
        if (right && c->left > x + 3 * c->style.size) continue;  // a further column, or a formula
        all[right]++;
        if (!is_wide(c)) continue;
        wide[right]++;
        full += !right && x - c->right < GUTTER_MOST * c->style.size;
        if (c->right - c->left > widest[right]) widest[right] = c->right - c->left;
    }
    const bool alike = widest[0] < 1.25f * widest[1] && widest[1] < 1.25f * widest[0];
    const bool prose = alike && full > 2 && wide[1] > 1 && 2 * full > wide[0] && 4 * wide[0] > all[0];
    return prose && !has_rows(cells, count, x) ? wide[0] + wide[1] : 0;
}

// The place just before the second column; NAN: there is none.
static float find_gutter(const struct pdf_cell *cells, uint32_t count)
{
    float tried[GUTTERS_MOST], best = NAN, begin = INFINITY;
    uint32_t tries = 0, most = 0;
    for (uint32_t i = 0; i < count; i++)
        if (cells[i].left < begin) begin = cells[i].left;
    for (uint32_t i = 0; i < count && tries < GUTTERS_MOST; i++) {
        const float x = cells[i].left - 2;
        uint32_t k = 0, lines = 0;
        while (k < tries && fabsf(tried[k] - x) > 1) k++;
        if (k < tries || !is_wide(&cells[i]) || x < begin + WIDE * cells[i].style.size) continue;
        tried[tries++] = x;
        for (uint32_t first = 0, end; first < count; first = end + 1) {
            end = band_end(cells, first, count, x);
            lines += prose_lines(cells + first, end - first, x);
        }
        if (lines > most) most = lines, best = x;
    }
    return best;
}

static void add_region(struct ordering *o, uint32_t first, uint32_t count, unsigned depth, bool narrow)
{
    struct pdf_cell *cells = o->d->cells + first;
    pdf_cells_sort(cells, count, false);
    const float x = depth < DEPTH_MOST ? find_gutter(cells, count) : NAN;
    if (isnan(x)) {
        add_column(o, first, count, narrow);
        return;
    }
    uint32_t done = 0;
    for (uint32_t band = 0, end; band < count; band = end + 1) {
        end = band_end(cells, band, count, x);
        if (!prose_lines(cells + band, end - band, x)) continue;
        add_region(o, first + done, band - done, depth + 1, narrow);
        pdf_cells_sort(cells + band, end - band, true);
        uint32_t right = band;
        while (cells[right].left < x) right++;
        add_region(o, first + band, right - band, depth + 1, true);
        add_region(o, first + right, end - right, depth + 1, true);
        done = end;
    }
    add_region(o, first + done, count - done, depth + 1, narrow);
}

// Moves the cells that are kept, and with `aside` are written sideways, to the front. Returns their number.
static uint32_t gather(struct pdf_cell *cells, uint32_t count, bool aside)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct pdf_cell c = cells[i];
        if (c.dropped || c.aside != aside) continue;
        cells[i] = cells[kept];
        cells[kept++] = c;
    }
    return kept;
}

void pdf_lines_make(struct pdf_pages *d)
{
    struct ordering o = {.d = d};
    check(!d->lines);
    for (; o.page < d->page_count; o.page++) {
        struct pdf_page *p = &d->pages[o.page];
        if (!p->count) continue;
        const uint32_t upright = gather(d->cells + p->first, p->count, false);
        const uint32_t aside = gather(d->cells + p->first + upright, p->count - upright, true);
        add_region(&o, p->first, upright, 0, false);
        add_region(&o, p->first + upright, aside, DEPTH_MOST, false);
        p->count = upright + aside;
    }
}
