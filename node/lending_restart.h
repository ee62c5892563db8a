// Restart rules for the lending settings (node/lending.h): which earlier values override those that a start is given.
// Each setting is decided by itself.
//
// 1. A change by `lend` stays until a start names another value for the same setting.
// 2. Access widens only by a flag, or by a new value in a file. Leaving a restriction out doesn't lift it, nor does a
//    file's value that a flag had hidden: the last value is kept.
// 3. Access that a flag or a file has granted ends with that flag or line.
//
// The state is an object of objects, each by the settings' names:
//
//   said     values that override the given ones
//   kept     the part of `said` that comes from rule 2, and not from `lend`
//   flags    values that the last start got by flags or the environment
//   files    .. and by files
//   named    the latest value that any start got in either way
//   lent     values in force
//
// Pure functions.
#ifndef NODE_LENDING_RESTART_H
#define NODE_LENDING_RESTART_H

#include <jansson.h>
#include <stdbool.h>

// Updates the state, except `lent`, for a start. `given` has all settings; `flags` and `files` have the named ones.
void lending_restart(json_t *state, json_t *given, json_t *flags, json_t *files);
// Call it first for a state of 1.2 or earlier, which has only `said`. `is_same`: its start was given the same values.
void lending_restart_upgrade(json_t *state, json_t *given, bool is_same);
// The arguments of `mycel lend` that set `values` wherever `wide` gives more access than `narrow`, each after a space.
// The caller frees the text.
char *lending_restart_arguments(json_t *values, const json_t *wide, const json_t *narrow);

#endif
