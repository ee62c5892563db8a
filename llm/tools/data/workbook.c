#include "llm/tools/data/workbook.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "llm/tools/data/markup.h"
#include "llm/tools/data/number_format.h"
#include "llm/tools/data/package.h"

enum {
    SHEETS_MOST = 1 << 12,
    FORMATS_MOST = 1 << 12,
    STYLES_MOST = 1 << 17,
    CODE_MOST = 1 << 10 /* Excel's have 255 characters */,
    STEP = 64,
    WORD = 64
};

struct reading_workbook {
    struct workbook *workbook;
    const struct package_links *links;
    bool formats, fonts, styles, headings;  // elements that are open
    char word[WORD];                        // of the headings
    size_t word_size;
};

static bool is_local(const char *name, const char *local)
{
    return strcmp(markup_local(name), local) == 0;
}

// Room for one more of `size` bytes; too many end the reading.
static void *grown(struct workbook *w, void *all, size_t count, size_t size, size_t most)
{
    if (count >= most) {
        markup_stop(w->archive, CORE_ERR_TOO_LARGE);
        return NULL;
    }
    if (count % STEP > 0) return all;
    void *made = realloc(all, (count + STEP) * size);
    check(made);
    return made;
}

// ---- sheets ----

static void start_workbook(void *context, const char *name, const char **attributes)
{
    const struct reading_workbook *r = context;
    struct workbook *w = r->workbook;
    if (is_local(name, "workbookPr")) w->since_1904 = markup_true(markup_attribute(attributes, "date1904"));
    if (is_local(name, "calcPr")) w->stale = markup_true(markup_attribute(attributes, "fullCalcOnLoad"));
    if (!is_local(name, "sheet")) return;
    const char *id = markup_attribute(attributes, "id"), *called = markup_attribute(attributes, "name");
    const char *state = markup_attribute(attributes, "state");
    const struct package_link *link = id ? package_by_id(r->links, id) : NULL;
    w->charts += link && strcmp(link->type, "chartsheet") == 0;
    if (!link || strcmp(link->type, "worksheet") != 0) return;
    void *room = grown(w, w->sheets, w->sheet_count, sizeof *w->sheets, SHEETS_MOST);
    if (!room) return;
    w->sheets = room;
    w->sheets[w->sheet_count++] = (struct workbook_sheet){package_copy(called ? called : ""), package_copy(link->path),
                                                          state && strcmp(state, "visible") != 0};
}

// ---- texts ----

static void start_strings(void *context, const char *name, const char **attributes)
{
    struct reading_workbook *r = context;
    struct workbook *w = r->workbook;
    excel_text_start(&w->texts, markup_local(name), attributes);
    if (!is_local(name, "si")) return;
    if (w->start_count == w->start_room) {
        w->start_room = 2 * w->start_room + STEP;
        w->starts = realloc(w->starts, w->start_room * sizeof *w->starts);
        check(w->starts);
    }
    w->starts[w->start_count++] = w->texts.stored.size;
}

static void end_strings(void *context, const char *name)
{
    const struct reading_workbook *r = context;
    excel_text_end(&r->workbook->texts, markup_local(name));
}

static void text_strings(void *context, struct slice text)
{
    const struct reading_workbook *r = context;
    excel_text_add(&r->workbook->texts, text);
}

struct slice workbook_text(const struct workbook *w, size_t number)
{
    if (number >= w->start_count) return (struct slice){0};
    struct slice text = text_buffer_from(&w->texts.stored, w->starts[number]);
    if (number + 1 < w->start_count) text.size = w->starts[number + 1] - w->starts[number];
    return text;
}

// ---- formats ----

static void start_styles(void *context, const char *name, const char **attributes)
{
    struct reading_workbook *r = context;
    struct workbook *w = r->workbook;
    const char *id = markup_attribute(attributes, "numFmtId"), *code = markup_attribute(attributes, "formatCode");
    r->formats |= is_local(name, "numFmts");  // conditional formats have codes and fonts, too
    r->fonts |= is_local(name, "fonts");
    r->styles |= is_local(name, "cellXfs");
    if (r->fonts && is_local(name, "font")) {
        void *room = grown(w, w->fonts, w->font_count, sizeof *w->fonts, STYLES_MOST);
        if (!room) return;
        w->fonts = room;
        w->fonts[w->font_count++] = (struct look){0};
    } else if (r->fonts && w->font_count > 0) {
        excel_text_font(&w->fonts[w->font_count - 1], markup_local(name), attributes);
    } else if (r->formats && is_local(name, "numFmt") && id && code && strlen(code) < CODE_MOST) {
        void *room = grown(w, w->formats, w->format_count, sizeof *w->formats, FORMATS_MOST);
        if (!room) return;
        w->formats = room;
        w->formats[w->format_count++] = (struct workbook_format){(unsigned)strtoul(id, NULL, 10), package_copy(code)};
    } else if (is_local(name, "xf") && r->styles) {
        void *room = grown(w, w->styles, w->style_count, sizeof *w->styles, STYLES_MOST);
        if (!room) return;
        w->styles = room;
        const unsigned font = markup_number(markup_attribute(attributes, "fontId"), 0, INT32_MAX);
        w->styles[w->style_count++] =
            (struct workbook_style){.format = markup_number(id, 0, INT32_MAX),
                                    .look = font < w->font_count ? w->fonts[font] : (struct look){0}};
    }
}

static void end_styles(void *context, const char *name)
{
    struct reading_workbook *r = context;
    r->formats &= !is_local(name, "numFmts");
    r->fonts &= !is_local(name, "fonts");
    r->styles &= !is_local(name, "cellXfs");
}

static const char *code_of(const struct workbook *w, unsigned id)
{
    for (size_t i = 0; i < w->format_count; i++)
        if (w->formats[i].id == id) return w->formats[i].code;
    // Those of East Asia and Thailand are dates, too.
    if (id == 14 || (id >= 27 && id <= 31) || id == 36 || (id >= 50 && id <= 58) || id == 71 || id == 72)
        return w->date;
    return id == 22 || id == 78 ? w->moment : number_format_code(id);
}

// Once for each style, since a sheet may have millions of cells.
static void find_codes(struct workbook *w)
{
    for (size_t i = 0; i < w->style_count; i++) w->styles[i].code = code_of(w, w->styles[i].format);
}

const struct workbook_style *workbook_style(const struct workbook *w, size_t number)
{
    static const struct workbook_style none;
    return number < w->style_count ? &w->styles[number] : &none;
}

// ---- the program's language ----

static void start_headings(void *context, const char *name, const char **attributes)
{
    struct reading_workbook *r = context;
    (void)attributes;
    if (is_local(name, "HeadingPairs")) r->headings = true;
    r->word_size = 0;
}

static void end_headings(void *context, const char *name)
{
    struct reading_workbook *r = context;
    if (r->headings && !r->workbook->region)
        r->workbook->region = region_of_sheets((struct slice){(const uint8_t *)r->word, r->word_size});
    if (is_local(name, "HeadingPairs")) r->headings = false;
    r->word_size = 0;
}

static void text_headings(void *context, struct slice text)
{
    struct reading_workbook *r = context;
    if (!r->headings || r->word_size + text.size > WORD) return;
    memcpy(r->word + r->word_size, text.data, text.size);
    r->word_size += text.size;
}

// ---- the whole ----

enum core_err workbook_open(struct workbook *w, struct archive *a, const char *path)
{
    static const struct markup_reader sheets = {.start = start_workbook};
    static const struct markup_reader strings = {start_strings, end_strings, text_strings};
    static const struct markup_reader styles = {.start = start_styles, .end = end_styles};
    static const struct markup_reader headings = {start_headings, end_headings, text_headings};
    struct package_links links;
    struct reading_workbook r = {.workbook = w, .links = &links};
    *w = (struct workbook){.archive = a};
    enum core_err err = package_read(a, path, &links);
    if (!err) err = markup_read(a, path, &sheets, &r);
    if (!err) err = markup_read_optional(a, package_by_type(&links, "sharedStrings"), &strings, &r);
    if (!err) err = markup_read_optional(a, package_by_type(&links, "styles"), &styles, &r);
    if (!err) err = markup_read_optional(a, "docProps/app.xml", &headings, &r);
    const struct region *region = w->region ? w->region : region_unknown();
    snprintf(w->date, sizeof w->date, "%s", region->date);
    snprintf(w->moment, sizeof w->moment, "%s hh:mm", region->date);
    find_codes(w);
    package_close(&links);
    return err;
}

void workbook_close(struct workbook *w)
{
    for (size_t i = 0; i < w->sheet_count; i++) {
        free(w->sheets[i].name);
        free(w->sheets[i].path);
    }
    for (size_t i = 0; i < w->format_count; i++) free(w->formats[i].code);
    free(w->sheets);
    text_buffer_free(&w->texts.stored);
    free(w->starts);
    free(w->formats);
    free(w->styles);
    free(w->fonts);
    *w = (struct workbook){0};
}
