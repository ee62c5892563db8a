// Grammar rules for JSON itself: strings in valid UTF-8, numbers that other parsers can read, arrays, objects. As in
// grammar.h, each function takes the next step and returns the first one. Pure.
#ifndef LLM_API_JSON_RULES_H
#define LLM_API_JSON_RULES_H

#include "llm/model/answer/grammar.h"

struct json_rules {
    struct grammar *g;
    uint32_t string, character, any, object;  // rules: a quoted string, one of its characters, any value, any object
};

void json_rules_define(struct json_rules *r, struct grammar *g);

uint32_t json_space(struct grammar *g, uint32_t next);  // an optional space
uint32_t json_positive(struct grammar *g, uint32_t next);
uint32_t json_between(struct grammar *g, uint64_t low, uint64_t high,
                      uint32_t next);                      // an integer, limits included
uint32_t json_fraction(struct grammar *g, uint32_t next);  // a decimal point and digits
uint32_t json_unsigned_whole(struct grammar *g, uint32_t next);
uint32_t json_unsigned_number(struct grammar *g, uint32_t next);
uint32_t json_with_sign(struct grammar *g, uint32_t number);
// Complete values that end their rule, with `least` to `most` members or items (UINT32_MAX: any number). An object's
// names match the rule `name`, and its values the rule `value`. An array's first items can have rules of their own.
uint32_t json_object_of(struct json_rules *r, uint32_t name, uint32_t value, uint32_t least, uint32_t most);
uint32_t json_array_of(struct json_rules *r, const uint32_t *first, uint32_t first_count, uint32_t value,
                       uint32_t least, uint32_t most);

#endif
