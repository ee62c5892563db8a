// Automatic numbers of lists and headings, which documents don't store: counts the items, and writes "2.", "b)" or
// "§ 3.1" as the list's style says. Pure.
#ifndef LLM_TOOLS_DATA_LIST_NUMBERS_H
#define LLM_TOOLS_DATA_LIST_NUMBERS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { LIST_LEVELS = 10, LIST_PATTERN = 64, LIST_LABEL = 128 };

enum list_format {
    LIST_UNDEFINED,
    LIST_NONE,
    LIST_BULLET,
    LIST_DECIMAL,
    LIST_TWO_DIGITS,
    LIST_LOWER,  // y, z, aa, ab
    LIST_UPPER,
    LIST_LOWER_REPEATED,  // y, z, aa, bb
    LIST_UPPER_REPEATED,
    LIST_LOWER_ROMAN,
    LIST_UPPER_ROMAN,
    LIST_LOWER_RUSSIAN,
    LIST_UPPER_RUSSIAN,
    LIST_CIRCLED,
    LIST_CHINESE
};

struct list_level {
    enum list_format format;
    uint32_t start;
    uint8_t continues;           // items of the levels from this one on, counted from 1, don't restart it; 0: all do
    bool legal;                  // all numbers of its label are decimal
    char pattern[LIST_PATTERN];  // "%1.%2)", where %1 is the number of the first level and %: that of the tenth
};

struct list_counts {
    uint32_t last[LIST_LEVELS];
    bool begun[LIST_LEVELS];
};

struct list_style {
    struct list_level levels[LIST_LEVELS];
    struct list_style *base;  // has the levels that this one doesn't define, and the counts
    struct list_counts counts;
    bool restarts[LIST_LEVELS];  // the level's next item has its number in `restart`
    uint32_t restart[LIST_LEVELS];
};

// Counts an item of a level, from 0, and writes its label, which may be empty. `counts` NULL: those of the style.
void list_label_next(struct list_style *style, struct list_counts *counts, unsigned level, char out[LIST_LABEL]);
// The next item of the level has this number.
void list_restart(struct list_style *style, unsigned level, uint32_t number);
void list_number_write(enum list_format format, uint32_t number, char out[LIST_LABEL]);
// Appends to a pattern or label of `room` bytes the characters that fit.
void list_text_add(char *out, size_t room, const char *more);

#endif
