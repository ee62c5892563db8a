#include "llm/tools/data/styled.h"

#include <ctype.h>

#include "core/utf8.h"
#include "llm/tools/data/labels.h"

enum { SCRIPT_MOST = 48 /* bytes; a longer raised text is no exponent */, FONT_AREA = 0xf000 };

// ---- exponents and indices ----

static const char plain[] = "0123456789+-=()";
static const char *const scripts[][sizeof plain - 1] = {
    {"⁰", "¹", "²", "³", "⁴", "⁵", "⁶", "⁷", "⁸", "⁹", "⁺", "⁻", "⁼", "⁽", "⁾"},
    {"₀", "₁", "₂", "₃", "₄", "₅", "₆", "₇", "₈", "₉", "₊", "₋", "₌", "₍", "₎"}};

// Rewrites the text in Unicode's small digits and signs; false if it has other characters.
static bool write_small(struct text_buffer *b, size_t from, enum look_position position)
{
    const char *small[SCRIPT_MOST];
    size_t count = 0;
    for (struct slice text = text_buffer_from(b, from); text.size > 0;) {
        uint32_t point = text_next_point(&text);
        if (point == 0x2212 || point == 0x2013) point = '-';  // minus, and the dash that people type for it
        const char *at = point > 0 && point < 0x80 ? strchr(plain, (int)point) : NULL;
        if (!at || count == SCRIPT_MOST) return false;
        small[count++] = scripts[position == LOOK_LOWERED][at - plain];
    }
    b->size = from;
    for (size_t i = 0; i < count; i++) text_buffer_add(b, text_slice(small[i]));
    return true;
}

// One number, or letters; with small digits behind them.
static bool is_one_term(struct slice text)
{
    bool digits = false, letters = false;
    if (text.size > 1 && text.data[0] == '(' && memchr(text.data, ')', text.size) == text.data + text.size - 1)
        return true;
    for (size_t count = 0; text.size > 0; count++) {
        const uint32_t point = text_next_point(&text);
        const bool small = point == 0xb2 || point == 0xb3 || point == 0xb9 || (point >= 0x2070 && point < 0x2090);
        if (point < 0x80 && (isdigit((uint8_t)point) || point == '.'))
            digits = true;
        else if (point < 0x80 ? isalpha((uint8_t)point) : point >= 0x370 && point < 0x530)
            letters = true;
        else if (!small && (count > 0 || text.size > 0))
            return false;
    }
    return !(digits && letters);
}

void styled_operand(struct text_buffer *b, size_t from)
{
    if (is_one_term(text_buffer_from(b, from))) return;
    text_buffer_insert(b, from, text_slice("("));
    text_buffer_add(b, text_slice(")"));
}

void styled_script(struct text_buffer *b, size_t from, enum look_position position)
{
    if (write_small(b, from, position)) return;
    styled_operand(b, from);
    text_buffer_insert(b, from, text_slice(position == LOOK_LOWERED ? "_" : "^"));
}

// Raised text that can't be misread in the line: "2nd", "1er", "Mme", "®", "[3]".
static bool is_ending(struct slice text)
{
    if (text.data[0] == '[') return true;
    if (text.size == 1 && isalpha(text.data[0])) return strchr("aeor", text.data[0]) != NULL;
    for (size_t i = 0; i < text.size; i++)
        if (isdigit(text.data[i]) || text.data[i] == '+' || text.data[i] == '-') return false;
    return true;
}

void styled_settle(struct styled *s)
{
    uint8_t spaces[SCRIPT_MOST];
    const enum look_position position = s->position;
    s->position = 0;
    if (position != LOOK_RAISED && position != LOOK_LOWERED) return;
    const struct slice all = text_buffer_from(&s->text, s->from), text = label_trimmed(all);
    if (text.size == 0 || all.size > SCRIPT_MOST || (position == LOOK_RAISED && is_ending(text))) return;
    const size_t from = (size_t)(text.data - s->text.data), behind = s->text.size - from - text.size;
    memcpy(spaces, text.data + text.size, behind);
    s->text.size -= behind;
    styled_script(&s->text, from, position);
    text_buffer_add(&s->text, (struct slice){spaces, behind});
}

// ---- fonts of symbols ----

// Adobe's Symbol encoding from 0x20 to 0x7e, and from 0xa0 to 0xf2.
static const char *const symbol[] = {
    " !∀#∃%&∋()∗+,−./0123456789:;<=>?≅ΑΒΧΔΕΦΓΗΙϑΚΛΜΝΟΠΘΡΣΤΥςΩΞΨΖ[∴]⊥_‾αβχδεφγηιϕκλµνοπθρστυϖωξψζ{|}∼",
    "€ϒ′≤⁄∞ƒ♣♦♥♠↔←↑→↓°±″≥×∝∂•÷≠≡≈…⏐⎯↵ℵℑℜ℘⊗⊕∅∩∪⊃⊇⊄⊂⊆∈∉∠∇®©™∏√⋅¬∧∨⇔⇐⇑⇒⇓◊⟨®©™∑⎛⎜⎝⎡⎢⎣⎧⎨⎩⎪\ufffd⟩∫"};

// Those of Wingdings that Word's autocorrection and forms use.
static const uint16_t wingdings[][2] = {
    {0x20, ' '},    {0x28, 0x260e}, {0x2a, 0x2709}, {0x4a, 0x263a}, {0x4c, 0x2639}, {0x6c, 0x25cf}, {0x6e, 0x25a0},
    {0x6f, 0x2610}, {0x71, 0x2610}, {0x72, 0x2610}, {0x78, 0x2612}, {0x9f, 0x2022}, {0xa7, 0x25aa}, {0xa8, 0x2610},
    {0xab, 0x2605}, {0xd8, 0x27a2}, {0xdf, 0x2190}, {0xe0, 0x2192}, {0xe7, 0x2190}, {0xe8, 0x2192}, {0xf0, 0x21e8},
    {0xf3, 0x21d4}, {0xfb, 0x2717}, {0xfc, 0x2713}, {0xfd, 0x2612}, {0xfe, 0x2611}};

// The character that a font shows for a code below 256; UTF8_REPLACEMENT: unknown.
static uint32_t shown_by(enum look_font font, uint32_t code)
{
    if (font == LOOK_SYMBOL && (code < 0x7f || code >= 0xa0)) {
        struct slice row = text_slice(symbol[code >= 0xa0]);
        for (uint32_t at = code >= 0xa0 ? 0xa0 : 0x20; row.size > 0; at++) {
            const uint32_t point = text_next_point(&row);
            if (at == code) return point;
        }
    }
    for (size_t i = 0; font == LOOK_WINGDINGS && i < sizeof wingdings / sizeof *wingdings; i++)
        if (wingdings[i][0] == code) return wingdings[i][1];
    return UTF8_REPLACEMENT;
}

// Documents have a symbol's code as it is, or in the private area. An unknown one keeps its place, so that the letters
// around it don't become another word or unit.
static void add_symbols(struct styled *s, enum look_font font, struct slice text, struct left_out *left_out)
{
    while (text.size > 0) {
        uint8_t bytes[4];
        uint32_t point = text_next_point(&text);
        if (point >= FONT_AREA + 0x20 && point <= FONT_AREA + 0xff) point -= FONT_AREA;
        if (point > 0x20 && point <= 0xff) point = shown_by(font, point);
        left_out->counts[LEFT_OUT_SYMBOL] += point == UTF8_REPLACEMENT;
        text_buffer_add(&s->text, (struct slice){bytes, utf8_write(bytes, point)});
    }
}

// ---- the text ----

bool styled_skips(struct styled *s, const struct look *look, struct slice text, struct left_out *left_out)
{
    const bool skips = !look_is_shown(look);
    if (label_trimmed(text).size == 0) return skips;
    left_out->counts[look->hidden == LOOK_ON ? LEFT_OUT_HIDDEN_TEXT : LEFT_OUT_DELETED_TEXT] += skips && !s->skipping;
    s->skipping = skips;
    return skips;
}

void styled_add(struct styled *s, const struct look *look, struct slice text, struct left_out *left_out)
{
    if (text.size == 0 || styled_skips(s, look, text, left_out)) return;
    if (look->position != s->position) {
        styled_settle(s);
        s->position = look->position;
        s->from = s->text.size;
    }
    if (look->font > LOOK_LETTERS)
        add_symbols(s, look->font, text, left_out);
    else
        text_buffer_add(&s->text, text);
}

void styled_put(struct styled *s, struct slice text)
{
    styled_settle(s);
    text_buffer_add(&s->text, text);
}
