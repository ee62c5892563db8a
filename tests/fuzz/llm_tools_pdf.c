// PDF: the output of poppler's programs, as any bytes and as pages of words at any places. What is read is UTF-8, and
// its pages begin in order.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "core/utf8.h"
#include "llm/tools/data/pdf_text.h"

enum { WORD = 4 /* bytes of the input */, WORDS_MOST = 2000, LINE_MOST = 400 };

static void read_text(struct slice words, struct slice fonts)
{
    struct pdf_text t;
    struct left_out left_out = {0};
    check(pdf_text_make(words, fonts, &t, &left_out) == CORE_ERR_OK);
    check(!t.size || utf8_good((struct slice){t.bytes, t.size}) == t.size);
    for (uint32_t i = 0; i < t.pages; i++) check(t.starts[i] <= (i + 1 < t.pages ? t.starts[i + 1] : t.size));
    free(t.bytes);
    free(t.starts);
}

// Four bytes are a word: its text, its place, and its font or what ends before it.
static void read_pages(struct slice in)
{
    static const char *const texts[32] = {
        "1",     "2",      "3",       "iv",   "2.4",  "10-",    "mem-",   "bers",   "Boat",    "members",      "Why?",
        "end.",  "......", ". . . 2", "A:",   "#",    "-",      "\u2022", "\u00ad", "a\u00ad", "\u05d0\u05d1", "\u65e5",
        "&amp;", "\ufb01", "\x01",    "\xff", "a/b.", "Page 1", "Page 2", "1.",     " ",       "\u22123"};
    static const char head[] = "<page width=\"1785\" height=\"2526\">\n"
                               "<fontspec id=\"0\" size=\"30\" family=\"Times\"/>\n"
                               "<fontspec id=\"1\" size=\"30\" family=\"Bold\"/>\n"
                               "<fontspec id=\"2\" size=\"45\" family=\"Bold\"/>\n"
                               "<fontspec id=\"3\" size=\"21\" family=\"Mono\"/>\n";
    static char words[WORDS_MOST * LINE_MOST], fonts[WORDS_MOST * LINE_MOST];
    static const int heights[] = {10, 10, 15, 7};
    char *w = words, *f = stpcpy(fonts, head);
    for (size_t i = 0; i + WORD <= in.size && i < WORD * (WORDS_MOST - 2); i += WORD) {
        const uint8_t *b = in.data + i;
        const int font = b[3] & 3, x = 2 * b[1], y = 3 * b[2], width = 5 << (b[0] >> 5), height = heights[font];
        if (b[3] >= 0xf0) w = stpcpy(w, "</page>\n"), f = stpcpy(stpcpy(f, "</page>\n"), head);
        if (b[3] & 12) w = stpcpy(w, "<line >\n");
        w += snprintf(w, LINE_MOST / 4, "<word xMin=\"%d\" yMin=\"%d\" xMax=\"%d\" yMax=\"%d\">%s</word>\n", x, y,
                      x + width, y + height, texts[b[0] & 31]);
        f +=
            snprintf(f, LINE_MOST / 4, "<text top=\"%d\" left=\"%d\" width=\"%d\" height=\"%d\" font=\"%d\">a</text>\n",
                     3 * y, 3 * x, 3 * width, 3 * height, font);
    }
    w = stpcpy(w, "</page>\n");
    f = stpcpy(f, "</page>\n");
    for (size_t i = 0; i < (in.size & 3); i++) f = stpcpy(f, "<item page=\"1\">Boat</item>\n");
    read_text((struct slice){(uint8_t *)words, (size_t)(w - words)},
              (struct slice){(uint8_t *)fonts, (size_t)(f - fonts)});
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct slice all = {data, size};
    const uint8_t *middle = size ? memchr(data, 0, size) : NULL;
    const size_t words = middle ? (size_t)(middle - data) : size;
    read_text((struct slice){data, words}, middle ? (struct slice){middle, size - words} : all);
    read_pages(all);
    return 0;
}
