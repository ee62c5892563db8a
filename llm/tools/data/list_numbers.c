#include "llm/tools/data/list_numbers.h"

#include <stdio.h>
#include <string.h>

#include "core/utf8.h"

enum { BASES_MOST = 8, REPEATS_MOST = 8, ROMAN_MOST = 3999 };

void list_text_add(char *out, size_t room, const char *more)
{
    const size_t used = strlen(out);
    const size_t size = utf8_whole((struct slice){(const uint8_t *)more, strnlen(more, room - 1 - used)});
    memcpy(out + used, more, size);
    out[used + size] = 0;
}

static void add_point(char out[LIST_LABEL], uint32_t point)
{
    uint8_t bytes[5] = {0};
    utf8_write(bytes, point);
    list_text_add(out, LIST_LABEL, (const char *)bytes);
}

static void write_letters(char out[LIST_LABEL], uint32_t number, uint32_t first)
{
    if (number > 26) write_letters(out, (number - 1) / 26, first);
    add_point(out, first + (number - 1) % 26);
}

static void write_repeated(char out[LIST_LABEL], uint32_t number, uint32_t letters, uint32_t point)
{
    for (uint32_t i = 0; i <= (number - 1) / letters; i++) add_point(out, point);
}

// Lists skip й, ъ and ь.
static void write_russian(char out[LIST_LABEL], uint32_t number, uint32_t first)
{
    const uint32_t at = (number - 1) % 29;
    write_repeated(out, number, 29, first + at + (at >= 9) + (at >= 25) + (at >= 26));
}

static void write_roman(char out[LIST_LABEL], uint32_t number, bool lower)
{
    static const uint32_t values[] = {1000, 900, 500, 400, 100, 90, 50, 40, 10, 9, 5, 4, 1};
    static const char *const signs[] = {"M", "CM", "D", "CD", "C", "XC", "L", "XL", "X", "IX", "V", "IV", "I"};
    for (size_t i = 0; number > 0; i++)
        for (; number >= values[i]; number -= values[i]) list_text_add(out, LIST_LABEL, signs[i]);
    for (; lower && *out; out++) *out |= 0x20;
}

static void write_chinese(char out[LIST_LABEL], uint32_t number)
{
    static const char *const digits[] = {"", "一", "二", "三", "四", "五", "六", "七", "八", "九"};
    snprintf(out, LIST_LABEL, "%s%s%s", number >= 20 ? digits[number / 10] : "", number >= 10 ? "十" : "",
             digits[number % 10]);
}

void list_number_write(enum list_format format, uint32_t number, char out[LIST_LABEL])
{
    const bool few = number > 0 && number <= 26 * REPEATS_MOST;
    out[0] = 0;
    if (format <= LIST_BULLET) return;
    if (number > 0 && (format == LIST_LOWER || format == LIST_UPPER))
        write_letters(out, number, format == LIST_LOWER ? 'a' : 'A');
    else if (few && (format == LIST_LOWER_REPEATED || format == LIST_UPPER_REPEATED))
        write_repeated(out, number, 26, (format == LIST_LOWER_REPEATED ? 'a' : 'A') + (number - 1) % 26);
    else if (few && (format == LIST_LOWER_RUSSIAN || format == LIST_UPPER_RUSSIAN))
        write_russian(out, number, format == LIST_LOWER_RUSSIAN ? 0x430 : 0x410);
    else if (number > 0 && number <= ROMAN_MOST && (format == LIST_LOWER_ROMAN || format == LIST_UPPER_ROMAN))
        write_roman(out, number, format == LIST_LOWER_ROMAN);
    else if (number > 0 && number <= 20 && format == LIST_CIRCLED)
        add_point(out, 0x2460 + number - 1);
    else if (number > 0 && number < 100 && format == LIST_CHINESE)
        write_chinese(out, number);
    else
        snprintf(out, LIST_LABEL, "%0*u", format == LIST_TWO_DIGITS ? 2 : 1, number);
}

void list_restart(struct list_style *style, unsigned level, uint32_t number)
{
    style->restarts[level] = true;
    style->restart[level] = number;
}

static const struct list_level *level_of(const struct list_style *style, unsigned level)
{
    for (unsigned i = 0; i < BASES_MOST && style->base && !style->levels[level].format; i++) style = style->base;
    return &style->levels[level];
}

// A level above the item's that has had no item counts as its first.
static void count_item(struct list_style *style, struct list_counts *counts, unsigned level)
{
    for (unsigned i = 0; i < LIST_LEVELS; i++) {
        const struct list_level *l = level_of(style, i);
        if (i > level) {
            counts->begun[i] &= l->continues > 0 && level + 1 >= l->continues;
            continue;
        }
        counts->last[i] = style->restarts[i] ? style->restart[i]
                          : counts->begun[i] ? counts->last[i] + (i == level)
                                             : l->start;
        counts->begun[i] = true;
        style->restarts[i] = false;
    }
}

// Only a box says more than any other bullet.
static const char *bullet_of(const char *pattern)
{
    return strcmp(pattern, " ") == 0 ? "" : *pattern && strstr("☐☑☒", pattern) ? pattern : "•";
}

void list_label_next(struct list_style *style, struct list_counts *counts, unsigned level, char out[LIST_LABEL])
{
    struct list_style *root = style;
    const struct list_level *own = level_of(style, level);
    for (unsigned i = 0; i < BASES_MOST && root->base; i++) root = root->base;
    if (!counts) counts = &root->counts;
    count_item(style, counts, level);
    snprintf(out, LIST_LABEL, "%s", own->format == LIST_BULLET ? bullet_of(own->pattern) : "");
    for (const char *at = own->pattern; own->format != LIST_BULLET && *at;) {
        char part[LIST_LABEL];
        const unsigned named = (unsigned)(at[1] - '1');
        const bool number = *at == '%' && named < LIST_LEVELS;
        const size_t size = number ? 2 : 1 + strcspn(at + 1, "%");
        if (number) {
            const struct list_level *l = level_of(style, named);
            const bool decimal = own->legal && l->format > LIST_TWO_DIGITS;
            list_number_write(decimal ? LIST_DECIMAL : l->format, counts->begun[named] ? counts->last[named] : l->start,
                              part);
        } else {
            snprintf(part, sizeof part, "%.*s", (int)size, at);
        }
        list_text_add(out, LIST_LABEL, part);
        at += size;
    }
}
