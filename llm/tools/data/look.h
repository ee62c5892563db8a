// Formatting that changes what a text says, and styles that inherit it: hidden, struck out, raised, lowered, in a font
// of symbols; a paragraph's rank as a heading, and its list. Pure.
#ifndef LLM_TOOLS_DATA_LOOK_H
#define LLM_TOOLS_DATA_LOOK_H

#include <stdbool.h>
#include <stdint.h>

enum look_switch { LOOK_OFF = 1, LOOK_ON };
enum look_position { LOOK_BASE = 1, LOOK_RAISED, LOOK_LOWERED };
enum look_font { LOOK_LETTERS = 1, LOOK_SYMBOL, LOOK_WINGDINGS, LOOK_PICTURES };
enum { LOOK_BODY = 11 /* the rank of a paragraph that is no heading */ };

// A field that is 0 is inherited.
struct look {
    uint8_t hidden, struck, struck_twice;  // enum look_switch
    uint8_t position, font;
    uint8_t rank;   // of a heading, from 1
    uint8_t level;  // in the list, from 1
    struct list_style *list;
};

struct look_style {
    struct look look;
    const struct look_style *parent;
};

// `below` with all that `above` sets.
struct look look_over(struct look below, struct look above);
// The look with what the style inherits, from a limited number of parents, since they may form a circle. `style` may be
// NULL.
struct look look_of_style(const struct look_style *style);
enum look_font look_font_named(const char *name);
// By Office's names: "superscript", "subscript".
enum look_position look_position_named(const char *name);

static inline bool look_is_shown(const struct look *look)
{
    return look->hidden != LOOK_ON && look->struck != LOOK_ON && look->struck_twice != LOOK_ON;
}

#endif
