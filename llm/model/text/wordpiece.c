#include "llm/model/text/wordpiece.h"

#include <string.h>

#include "core/utf8.h"

enum { LETTERS_MAX = 100 };  // of a word; a longer one is unknown

// Ranges stand in their order.
static bool lies_in(const uint32_t (*ranges)[2], size_t count, uint32_t point)
{
    for (size_t i = 0; i < count && point >= ranges[i][0]; i++)
        if (point <= ranges[i][1]) return true;
    return false;
}

// Accents, punctuation and composed letters that are younger than the reference's tables (Unicode 8), for which they
// are letters like any other. What stands between them in a range is neither.
static bool is_newer(uint32_t point)
{
    static const uint32_t ranges[][2] = {
        {0x61d, 0x61d},     {0x7fd, 0x7fd},     {0x897, 0x8e1},     {0x9fd, 0x9fe},     {0xa76, 0xa76},
        {0xafa, 0xaff},     {0xb55, 0xb55},     {0xc04, 0xc3c},     {0xc77, 0xc77},     {0xc84, 0xc84},
        {0xd00, 0xd00},     {0xd3b, 0xd3c},     {0xd81, 0xd81},     {0xeba, 0xeba},     {0xece, 0xece},
        {0x180f, 0x1886},   {0x1abf, 0x1ace},   {0x1b4e, 0x1b4f},   {0x1b7d, 0x1b7f},   {0x1df6, 0x1dfb},
        {0x2e43, 0x2e5d},   {0xa82c, 0xa82c},   {0xa8c5, 0xa8c5},   {0xa8ff, 0xa8ff},   {0xa9bd, 0xa9bd},
        {0x105c9, 0x105e4}, {0x10d24, 0x10f89}, {0x11070, 0x11074}, {0x110c2, 0x110c2}, {0x111cf, 0x111cf},
        {0x1123e, 0x11241}, {0x1133b, 0x1133b}, {0x11383, 0x1145e}, {0x11660, 0x1166c}, {0x116b9, 0x116b9},
        {0x1182f, 0x11fff}, {0x12ff1, 0x1612f}, {0x16d68, 0x16f4f}, {0x16fe2, 0x16fe4}, {0x1cf00, 0x1cf46},
        {0x1e000, 0x1e5ff}, {0x1e944, 0x1e95f}};
    return lies_in(ranges, sizeof ranges / sizeof ranges[0], point);
}

static bool is_space(const struct unicode *u, uint32_t point)
{
    const bool control = point < 0x20 || point == 0x85;
    return control ? point == '\t' || point == '\n' || point == '\r'
                   : (u->classes[point] & UNICODE_CLASS) == UNICODE_SPACE;
}

// Characters that are words by themselves, in Chinese, Japanese and old Korean texts.
static bool is_word(uint32_t point)
{
    static const uint32_t ranges[][2] = {{0x3400, 0x4dbf},   {0x4e00, 0x9fff},   {0xf900, 0xfaff},
                                         {0x20000, 0x2a6df}, {0x2a700, 0x2b73f}, {0x2b740, 0x2b81f},
                                         {0x2b920, 0x2ceaf}, {0x2f800, 0x2fa1f}};
    return lies_in(ranges, sizeof ranges / sizeof ranges[0], point);
}

// Removed: control, format and private-use characters of Unicode 8. Unassigned ones stay, as an unknown word.
static bool is_control(uint32_t point)
{
    static const uint32_t ranges[][2] = {
        {0, 0x1f},          {0x7f, 0x9f},        {0xad, 0xad},       {0x600, 0x605},     {0x61c, 0x61c},
        {0x6dd, 0x6dd},     {0x70f, 0x70f},      {0x180e, 0x180e},   {0x200b, 0x200f},   {0x202a, 0x202e},
        {0x2060, 0x2064},   {0x2066, 0x206f},    {0xe000, 0xf8ff},   {0xfeff, 0xfeff},   {0xfff9, 0xfffb},
        {0x110bd, 0x110bd}, {0x1bca0, 0x1bca3},  {0x1d173, 0x1d17a}, {0xe0001, 0xe0001}, {0xe0020, 0xe007f},
        {0xf0000, 0xffffd}, {0x100000, 0x10fffd}};
    return lies_in(ranges, sizeof ranges / sizeof ranges[0], point);
}

static bool is_punctuation(const struct unicode *u, uint32_t point)
{
    const uint32_t class = u->classes[point] & UNICODE_CLASS;
    if (point == 0x166d || point == 0x111c9) return true;  // as it was then
    return class == UNICODE_PUNCTUATION || (class == UNICODE_SYMBOL && point < 0x80);
}

static bool is_accent(const struct unicode *u, uint32_t point)
{
    return point == 0x1734 || point == 0x1171e || unicode_is_accent(u, point);
}

size_t wordpiece_words(const struct unicode *u, struct slice text, uint8_t *out)
{
    size_t size = 0;
    bool anew = true;  // the next letter begins a word
    for (size_t at = 0; at < text.size;) {
        uint32_t step, parts[UNICODE_PARTS];
        const uint32_t point = parts[0] = utf8_point(text.data + at, &step);
        const bool space = is_space(u, point), alone = is_word(point), newer = is_newer(point);
        at += step;
        anew |= space || alone;
        if (space || point == UTF8_REPLACEMENT || is_control(point)) continue;
        const uint32_t count = newer ? 1 : unicode_apart(u, point, parts);
        for (uint32_t i = 0; i < count; i++) {
            const bool mark = !newer && is_punctuation(u, parts[i]);
            if (!newer && !mark && is_accent(u, parts[i])) continue;
            if (anew || mark) out[size++] = ' ';
            size += utf8_write(out + size, unicode_lower(parts[i]));
            anew = mark;
        }
        anew |= alone;
    }
    return size;
}

size_t wordpiece_next(const uint8_t *at, const uint8_t *end)
{
    const uint8_t *space = memchr(at + 1, ' ', (size_t)(end - at) - 1);
    return (size_t)((space ? space : end) - at);
}

static bool is_long(struct slice word)
{
    size_t letters = 0;
    for (size_t i = 1; i < word.size; i++) letters += (word.data[i] & 0xc0) != 0x80;
    return letters > LETTERS_MAX;
}

// The longest token that `text` begins with, of at least `least` bytes; TOKEN_NONE.
static uint32_t longest(const struct vocabulary *v, struct slice text, size_t least, size_t *size)
{
    for (*size = text.size; *size >= least; --*size) {
        if (*size < text.size && (text.data[*size] & 0xc0) == 0x80) continue;
        const uint32_t token = vocabulary_find(v, (struct slice){text.data, *size});
        if (token != TOKEN_NONE && v->types[token] == TOKEN_NORMAL) return token;
    }
    return TOKEN_NONE;
}

size_t wordpiece_cut(const struct vocabulary *v, struct slice word, uint32_t *out)
{
    size_t count = 0, size;
    for (size_t at = 0; at < word.size; at += size) {
        const struct slice rest = {word.data + at, word.size - at};
        const uint32_t token = at == 0 && is_long(word) ? TOKEN_NONE : longest(v, rest, at ? 1 : 2, &size);
        if (token == TOKEN_NONE) {
            out[0] = v->unknown;
            return v->unknown == TOKEN_NONE ? 0 : 1;
        }
        out[count++] = token;
    }
    return count;
}
