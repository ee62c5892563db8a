// Option parsing for the simulator's command lines: numbers in a range, and sets of names. Pure, any thread.
#ifndef BENCH_SIM_PEERS_PARSE_H
#define BENCH_SIM_PEERS_PARSE_H

#include <stdbool.h>
#include <stdint.h>

// A decimal integer from `low` to `high`. False for anything else.
bool sim_parse_number(const char *text, uint64_t low, uint64_t high, uint64_t *value);
// "all" (the set `all`), "none", or names with commas: name i is bit i. False for an unknown name or none at all.
bool sim_parse_set(const char *text, const char *const *names, uint32_t count, uint32_t all, uint32_t *set);

struct sim_flag {
    const char *name;
    uint64_t low, high, *to;
};
// Reads flags that each take a number; `flags` ends with a row without a name. Returns the first wrong flag, or NULL.
const char *sim_parse_flags(int argc, char **argv, const struct sim_flag *flags);

#endif
