#include "llm/tools/data/pdf_fonts.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "llm/tools/data/pdf_markup.h"

enum { ZOOM = 3, FONTS_MOST = 1 << 16, SPANS_MOST = 1 << 16, TRIED_MOST = 256, TITLE_MOST = 1024, NUMBER_MOST = 8 };

static bool has_any(struct slice name, const char *const *parts)
{
    for (; *parts; parts++)
        if (text_holds(name, *parts)) return true;
    return false;
}

// pdftohtml marks a text as bold if its font says so. TeX's fonts say it by their names only.
static void add_font(struct pdf_fonts *f, struct slice line)
{
    static const char *const bold[] = {"CMB", "SFBX", "SFSX", "SSBX", "-Medi", "Demi", "Black", "Heavy", "Bold", NULL};
    static const char *const fixed[] = {"Mono", "MonL", "Courier", "Consol", "CMTT", "SFTT", "SLTT", "Menlo", NULL};
    struct slice name = pdf_markup_value(line, " family=\"");
    if (name.size > 7 && name.data[6] == '+') name = (struct slice){name.data + 7, name.size - 7};  // of a subset
    if (f->font_count == FONTS_MOST || pdf_markup_number(line, " id=\"") != (float)f->font_count) return;
    f->fonts = pdf_pages_grow(f->fonts, &f->font_room, f->font_count + 1, sizeof *f->fonts);
    f->fonts[f->font_count++] =
        (struct pdf_style){pdf_markup_number(line, " size=\"") / ZOOM, has_any(name, bold), has_any(name, fixed)};
}

static void add_span(struct pdf_fonts *f, struct slice line)
{
    const float font = pdf_markup_number(line, " font=\""), left = pdf_markup_number(line, " left=\"") / ZOOM;
    if (font < 0 || font >= (float)f->font_count || f->span_count == SPANS_MOST) return;
    struct pdf_span s = {.left = left,
                         .right = left + pdf_markup_number(line, " width=\"") / ZOOM,
                         .y = (pdf_markup_number(line, " top=\"") + pdf_markup_number(line, " height=\"") / 2) / ZOOM,
                         .order = f->span_count,
                         .style = f->fonts[(uint32_t)font]};
    // Bold words within a span make it no bold one.
    s.style.bold |= text_holds(line, "<b>") && !pdf_markup_content(line).size &&
                    (text_holds(line, "></text>") || text_holds(line, "> </text>"));
    f->spans = pdf_pages_grow(f->spans, &f->span_room, f->span_count + 1, sizeof *f->spans);
    f->spans[f->span_count++] = s;
}

static int by_top(const void *a, const void *b)
{
    const struct pdf_span *one = a, *other = b;
    return one->y != other->y ? (one->y > other->y) - (one->y < other->y) : (int)one->order - (int)other->order;
}

void pdf_fonts_next_page(struct pdf_fonts *f)
{
    struct slice line;
    f->span_count = 0;
    f->width = f->height = 0;
    while (pdf_markup_next(&f->rest, &line) && !text_begins(line, "</page>")) {
        if (text_begins(line, "<text ")) {
            add_span(f, line);
        } else if (text_begins(line, "<fontspec ")) {
            add_font(f, line);
        } else if (text_begins(line, "<page ")) {
            f->width = pdf_markup_number(line, " width=\"") / ZOOM;
            f->height = pdf_markup_number(line, " height=\"") / ZOOM;
        }
    }
    if (f->span_count) qsort(f->spans, f->span_count, sizeof *f->spans, by_top);
}

const struct pdf_style *pdf_fonts_at(const struct pdf_fonts *f, float x, float y, float height)
{
    const struct pdf_span *best = NULL;
    uint32_t first = 0;
    for (uint32_t end = f->span_count; first < end;) {
        const uint32_t middle = first + (end - first) / 2;
        if (f->spans[middle].y < y - height / 2)
            first = middle + 1;
        else
            end = middle;
    }
    for (uint32_t i = first; i < f->span_count && i < first + TRIED_MOST && f->spans[i].y < y + height / 2; i++) {
        const struct pdf_span *s = &f->spans[i];
        if (s->left <= x && x <= s->right && (!best || fabsf(s->y - y) < fabsf(best->y - y))) best = s;
    }
    return best ? &best->style : NULL;
}

void pdf_fonts_end(struct pdf_fonts *f, struct pdf_pages *d)
{
    uint8_t title[PDF_MARKUP_GROWTH * TITLE_MOST];
    uint32_t count = 0;
    for (struct slice line; pdf_markup_next(&f->rest, &line);) {
        if (!text_begins(line, "<item ") || line.size > TITLE_MOST) continue;
        const float page = pdf_markup_number(line, " page=\"");
        const struct slice text = {title, pdf_markup_text(pdf_markup_content(line), title)};
        if (page < 1) continue;
        pdf_pages_note(d, pdf_key(PDF_BOOKMARK + (uint32_t)page - 1, text));
        // Also without a number such as "III-A", which the page may write otherwise.
        size_t word = 0;
        while (word < text.size && word < NUMBER_MOST && title[word] != ' ') word++;
        if (word < NUMBER_MOST && (memchr(title, '-', word) || memchr(title, '.', word)))
            pdf_pages_note(d,
                           pdf_key(PDF_BOOKMARK + (uint32_t)page - 1, (struct slice){title + word, text.size - word}));
        count++;
    }
    d->outlined = count > 2;
    free(f->fonts);
    free(f->spans);
}
