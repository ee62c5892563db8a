#include "llm/tools/data/pdf_words.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "core/utf8.h"
#include "llm/tools/data/pdf_fonts.h"
#include "llm/tools/data/pdf_markup.h"

enum { PAGE_WORDS_MOST = 1 << 20, PLACES = 4096 /* half points */, SIZES = 512, SIZE_STEPS = 3 /* in a point */ };
enum direction { RIGHT, DOWN, UP, DIRECTIONS };
// Gaps between cells, in font sizes. A space of fixed width has 0.6, and one in justified text may have as much.
#define CELL_GAP  0.8f
#define TIGHT_GAP 0.4f

struct word {
    float left, right, top, bottom;
    struct slice content;
    bool begins;  // one of poppler's lines
    enum direction direction;
};

struct reading {
    struct pdf_pages *d;
    struct pdf_fonts fonts;
    struct word *words;  // of the page
    uint32_t count, room;
    uint8_t starts[PLACES];              // lines of the page that begin at each distance from its left edge, up to 2
    uint64_t sizes[SIZES], bold, fixed;  // bytes of text in such fonts
};

// ---- directions ----

static enum direction direction_of(const struct word *first, const struct word *last)
{
    if (fabsf(last->top - first->top) > fabsf(last->left - first->left) + 1 && fabsf(last->left - first->left) < 1)
        return last->top > first->top ? DOWN : UP;
    const bool tall = first == last && first->content.size > 3 && first->content.data[0] != '&' &&
                      first->content.data[0] < 0x80 && first->bottom - first->top > 2 * (first->right - first->left);
    return tall ? UP : RIGHT;
}

// Gives each word its line's direction, and returns that of most words.
static enum direction find_directions(struct reading *r)
{
    uint32_t counts[DIRECTIONS] = {0};
    for (uint32_t first = 0, end; first < r->count; first = end) {
        for (end = first + 1; end < r->count && !r->words[end].begins;) end++;
        const enum direction direction = direction_of(&r->words[first], &r->words[end - 1]);
        if (end - first > 1) counts[direction] += end - first;
        for (uint32_t i = first; i < end; i++) r->words[i].direction = direction;
    }
    const enum direction most = counts[DOWN] > counts[UP] ? DOWN : UP;
    return counts[most] > counts[RIGHT] ? most : RIGHT;
}

static struct word turned(struct word w, enum direction direction, const struct pdf_page *p)
{
    if (direction == DOWN)
        return (struct word){w.top, w.bottom, p->width - w.right, p->width - w.left, w.content, w.begins, RIGHT};
    if (direction == UP)
        return (struct word){p->height - w.bottom, p->height - w.top, w.left, w.right, w.content, w.begins, RIGHT};
    return w;
}

static bool from_right(uint32_t point)
{
    const bool digit = (point >= 0x660 && point <= 0x66c) || (point >= 0x6f0 && point <= 0x6f9);
    return !digit && ((point >= 0x590 && point < 0x900) || (point >= 0xfb1d && point < 0xfe00) ||
                      (point >= 0xfe70 && point < 0xfeff));
}

static bool from_left(uint32_t point)
{
    return !from_right(point) && (pdf_is_letter(point) || pdf_is_digit(point));
}

static void reverse_bytes(uint8_t *text, size_t size)
{
    for (size_t i = 0; i < size / 2; i++) {
        const uint8_t byte = text[i];
        text[i] = text[size - 1 - i];
        text[size - 1 - i] = byte;
    }
}

static void reverse(uint8_t *text, uint32_t size)
{
    for (uint32_t at = 0, step; at < size; at += step) {
        utf8_point(text + at, &step);
        reverse_bytes(text + at, step);
    }
    reverse_bytes(text, size);
}

// Words come as they stand on the page. In Hebrew or Arabic all is reversed, and then each run of other letters and
// digits again; in other text only their runs are.
static void put_in_order(uint8_t *text, uint32_t size)
{
    uint32_t right = 0, left = 0, step;
    for (uint32_t at = 0; at < size; at += step) {
        const uint32_t point = utf8_point(text + at, &step);
        right += from_right(point);
        left += from_left(point) && !pdf_is_digit(point);
    }
    if (!right) return;
    bool (*const inner)(uint32_t) = right > left ? from_left : from_right;
    if (right > left) reverse(text, size);
    for (uint32_t at = 0, begin = 0, end = 0; at <= size; at += step) {
        const uint32_t point = at < size ? utf8_point(text + at, &step) : 0;
        if (inner(point)) {
            if (begin == end) begin = at;
            end = at + step;
        } else if (at == size || from_left(point) || from_right(point)) {
            reverse(text + begin, end - begin);
            begin = end;
        }
    }
}

// ---- cells ----

// Rewrites the digits and signs that begin a raised or lowered word, so that 10 to the 6 isn't 106.
static size_t write_script(struct slice *word, bool raised, uint8_t *out)
{
    static const uint32_t high[] = {0x2070, 0xb9, 0xb2, 0xb3, 0x2074, 0x2075, 0x2076, 0x2077, 0x2078, 0x2079};
    size_t size = 0;
    while (word->size) {
        const uint8_t c = word->data[0];
        const size_t step = text_begins(*word, "\u2212") ? 3 : 1;
        if (pdf_is_digit(c))
            size += utf8_write(out + size, raised ? high[c - '0'] : 0x2080u + c - '0');
        else if (c == '-' || step > 1)
            size += utf8_write(out + size, raised ? 0x207b : 0x208b);
        else
            break;
        *word = (struct slice){word->data + step, word->size - step};
    }
    return size;
}

// Appends a word to the text; `last` is the word before it in its cell, or NULL.
static void write_word(struct pdf_pages *d, const struct word *w, const struct word *last)
{
    struct slice content = w->content;
    d->text = pdf_pages_grow(d->text, &d->text_room, d->text_size + PDF_MARKUP_GROWTH * content.size + 1, 1);
    uint8_t *const begin = d->text + d->text_size, *out = begin;
    if (last) {
        const float height = last->bottom - last->top;
        const bool smaller = w->bottom - w->top < 0.9f * height, same = fabsf(w->bottom - w->top - height) < 0.05f;
        const bool near = w->left - last->right < (same ? 0.03f : 0.1f) * height;
        const bool raised = smaller && w->bottom < last->bottom - 0.25f * height && w->top < last->top + 0.05f * height;
        const bool lowered = smaller && w->top > last->top + 0.3f * height && w->bottom > last->bottom;
        const bool digit = pdf_is_digit(out[-1]);
        if (!near) *out++ = ' ';
        if (raised || (lowered && digit)) out += write_script(&content, raised, out);
        if (out == begin && digit && fabsf(w->bottom - last->bottom) > 0.2f * height && pdf_is_digit(content.data[0]))
            *out++ = ' ';  // behind the number of a footnote
    }
    out += pdf_markup_text(content, out);
    d->text_size += (uint32_t)(out - begin);
}

static struct pdf_style style_of(const struct reading *r, const struct word *on_page, const struct word *upright)
{
    const float height = upright->bottom - upright->top > 1 ? upright->bottom - upright->top : 1;
    const struct pdf_style *font =
        pdf_fonts_at(&r->fonts, (on_page->left + on_page->right) / 2, (on_page->top + on_page->bottom) / 2, height);
    const bool fits = font && font->size > height / 3 && font->size < 2 * height;
    return fits ? *font : (struct pdf_style){.size = height};
}

static void count_style(struct reading *r, struct pdf_style style, size_t bytes)
{
    const float step = style.size * SIZE_STEPS + 0.5f;
    r->sizes[step < SIZES ? (uint32_t)step : SIZES - 1] += bytes;
    r->bold += style.bold ? bytes : 0;
    r->fixed += style.fixed ? bytes : 0;
}

static uint32_t place_of(const struct word *w)
{
    return w->left > 0 && 2 * w->left < PLACES ? (uint32_t)(2 * w->left) : 0;
}

static float gap_before(const struct reading *r, uint32_t i)
{
    if (i == 0 || i == r->count || r->words[i].begins) return 0;
    const struct word *w = &r->words[i];
    return w->direction == RIGHT  ? w->left - w[-1].right
           : w->direction == DOWN ? w->top - w[-1].bottom
                                  : w[-1].top - w->bottom;
}

// The spaces of a justified line are equal, except behind punctuation and beside code. Where other lines begin, a
// slightly wider one is a gap.
static bool begins_cell(const struct reading *r, uint32_t i, float size, bool fixed)
{
    const float gap = gap_before(r, i);
    const struct slice last = r->words[i - 1].content;
    const float wider = gap - gap_before(r, i - 1);
    if (gap > CELL_GAP * size) return true;
    if (r->starts[place_of(&r->words[i])] > 1 && !fixed && wider > 0.03f * size && wider < gap &&
        gap - gap_before(r, i + 1) > 0.03f * size)
        return true;
    return gap > TIGHT_GAP * size && !fixed && !strchr(".,;:!?", last.data[last.size - 1]) && wider > 0.1f * size &&
           fabsf(gap - gap_before(r, i + 1)) > 0.02f * size;
}

// Makes a cell of the words from `first` on, and returns the word behind it. Its size is that of its longest word, of
// those that aren't code; it is bold if all of these are.
static uint32_t add_cell(struct reading *r, uint32_t first, enum direction page)
{
    struct pdf_pages *d = r->d;
    const enum direction own = r->words[first].direction;
    const bool alone = r->words[first].begins && (first + 1 == r->count || r->words[first + 1].begins);
    struct pdf_cell c = {.at = d->text_size, .aside = own != page && !(alone && page != RIGHT)};
    struct word last = {0};
    size_t longest = 0;
    bool bold = true, fixed = false;
    uint32_t i = first;
    for (; i < r->count && (i == first || !r->words[i].begins); i++) {
        const struct word w = turned(r->words[i], c.aside ? own : page, &d->pages[d->page_count - 1]);
        const struct pdf_style style = style_of(r, &r->words[i], &w);
        if (i > first && begins_cell(r, i, style.size > c.style.size ? style.size : c.style.size, fixed || style.fixed))
            break;
        fixed = style.fixed;
        write_word(d, &w, d->text_size > c.at ? &last : NULL);
        count_style(r, style, w.content.size);
        if (i == first) c.left = w.left, c.first = w.right - w.left;
        const bool letters = w.content.size > 1;
        const size_t weight = w.content.size + (!style.fixed && letters ? PDF_TEXT_MAX : 0);
        if (weight > longest) {
            const float height = w.bottom - w.top;  // boxes of mathematical fonts reach far down
            longest = weight;
            c.style = style;
            c.y = w.top + (height < 1.5f * style.size ? height : style.size) / 2;
        }
        bold &= style.bold || style.fixed || !letters;
        c.right = w.right;
        last = w;
    }
    c.style.bold &= bold;
    c.size = d->text_size - c.at;
    const uint32_t point = c.size ? pdf_first_point(pdf_cell_text(d, &c)) : 0;
    if (!c.size || (c.size == 2 && point >= 0x300 && point < 0x370)) return i;  // or an accent without a letter
    put_in_order(d->text + c.at, c.size);
    d->cells = pdf_pages_grow(d->cells, &d->cell_room, d->cell_count + 1, sizeof *d->cells);
    d->cells[d->cell_count++] = c;
    return i;
}

static enum core_err end_page(struct reading *r, struct slice element)
{
    struct pdf_pages *d = r->d;
    if (d->page_count == PDF_PAGES_MAX || d->cell_count + r->count > PDF_CELLS_MAX) return CORE_ERR_TOO_LARGE;
    pdf_fonts_next_page(&r->fonts);
    d->pages = pdf_pages_grow(d->pages, &d->page_room, d->page_count + 1, sizeof *d->pages);
    struct pdf_page *p = &d->pages[d->page_count++];
    *p = (struct pdf_page){r->fonts.width, r->fonts.height, d->cell_count, 0};
    if (p->height <= 0) p->width = pdf_markup_number(element, " width=\"");
    if (p->height <= 0) p->height = pdf_markup_number(element, " height=\"");
    const enum direction direction = find_directions(r);
    memset(r->starts, 0, sizeof r->starts);
    for (const struct word *w = r->words; r->count && w < r->words + r->count; w++)
        if (w->begins && r->starts[place_of(w)] < 2) r->starts[place_of(w)]++;
    for (uint32_t i = 0; i < r->count;) i = add_cell(r, i, direction);
    if (direction != RIGHT) *p = (struct pdf_page){p->height, p->width, p->first, 0};
    p->count = d->cell_count - p->first;
    if (p->count) pdf_cells_sort(d->cells + p->first, p->count, false);
    r->count = 0;
    return CORE_ERR_OK;
}

static void find_body(const struct reading *r)
{
    uint64_t all = 0;
    uint32_t most = 0;
    for (uint32_t i = 0; i < SIZES; i++) all += r->sizes[i];
    // The largest size that is common: tables, code and notes may have more text than the body.
    for (uint32_t i = 0; i < SIZES; i++)
        if (r->sizes[i] > r->sizes[most] || (r->sizes[i] > 2000 && 4 * r->sizes[i] > all)) most = i;
    r->d->body = (struct pdf_style){(float)most / SIZE_STEPS, 2 * r->bold > all, 4 * r->fixed > 3 * all};
}

enum core_err pdf_words_read(struct pdf_pages *d, struct slice words, struct slice fonts)
{
    struct reading r = {.d = d, .fonts = {.rest = fonts}};
    struct slice line, page = {(const uint8_t *)"", 0};
    enum core_err err = CORE_ERR_OK;
    size_t bytes = 0;
    for (bool begins = true; !err && pdf_markup_next(&words, &line);) {
        if (text_begins(line, "<page ")) page = line;
        if (text_begins(line, "</page>")) err = end_page(&r, page);
        if (text_begins(line, "<line ")) begins = true;
        if (!text_begins(line, "<word ")) continue;
        const struct word w = {pdf_markup_number(line, " xMin=\""),
                               pdf_markup_number(line, " xMax=\""),
                               pdf_markup_number(line, " yMin=\""),
                               pdf_markup_number(line, " yMax=\""),
                               pdf_markup_content(line),
                               begins,
                               RIGHT};
        bytes += w.content.size + 1;
        if (r.count == PAGE_WORDS_MOST || bytes > PDF_TEXT_MAX) err = CORE_ERR_TOO_LARGE;
        if (err || !w.content.size) continue;
        r.words = pdf_pages_grow(r.words, &r.room, r.count + 1, sizeof *r.words);
        r.words[r.count++] = w;
        begins = false;
    }
    pdf_fonts_end(&r.fonts, d);
    find_body(&r);
    free(r.words);
    return err;
}
