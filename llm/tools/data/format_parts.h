// Parts of a number format's code: digits, names of dates' parts, and literal text. Pure.
#ifndef LLM_TOOLS_DATA_FORMAT_PARTS_H
#define LLM_TOOLS_DATA_FORMAT_PARTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "llm/tools/data/region.h"

enum { FORMAT_PARTS = 96, FORMAT_SECTIONS = 4, NUMBER_TEXT = 256 };

enum format_part_kind {
    PART_TEXT,
    PART_DIGIT,  // `letter` says what stands for a missing one: 0, # or ?
    PART_POINT,
    PART_COMMA,
    PART_PERCENT,
    PART_EXPONENT,
    PART_SLASH,  // of a fraction
    PART_GENERAL,
    PART_CELL_TEXT,  // @
    PART_HALF,       // AM/PM
    PART_DATE,       // `letter`: y m d h s; i for minutes, a for the weekday, e and g for year and name of an era,
                     // b for the Buddhist year, q for the quarter, w for the week
    PART_ELAPSED,    // [h] [m] [s]
    PART_SUBSECOND   // digits behind seconds
};

struct format_part {
    enum format_part_kind kind;
    char letter;
    uint8_t count;     // of letters
    const char *text;  // of the code
    size_t size;
};

struct format_section {
    struct format_part parts[FORMAT_PARTS];
    size_t count;
    bool date, text;  // `text`: it has a place for a cell's text
    char compares;    // '<', '>', '=', 'l' and 'g' with equality, '!' for unequal; 0: no condition
    double with;
    bool pointed;                   // its country writes a decimal point, whatever its language
    const struct region *language;  // NULL: none, or an unknown one
    enum { SYSTEM_NONE, SYSTEM_LONG_DATE, SYSTEM_TIME } system;  // the system's format takes the place of its parts
    enum { CALENDAR_GREGORIAN, CALENDAR_JAPAN, CALENDAR_TAIWAN, CALENDAR_BUDDHIST } calendar;
};

// Reads the next section and its semicolon. False at the end, or if it has too many parts.
bool format_section_next(const char **code, struct format_section *s);
bool format_has_digits(const struct format_section *s);

// What a cell shows so far: a text of NUMBER_TEXT bytes at most, with its zero.
struct formatted {
    char *text;
    size_t size;
};

void formatted_put(struct formatted *o, const void *text, size_t size);
void formatted_text(struct formatted *o, const char *text);

#endif
