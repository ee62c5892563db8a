// Numbers with units, as people write them: "4 GiB", "1.5h". Pure; any thread.
#ifndef CORE_QUANTITY_H
#define CORE_QUANTITY_H

#include <stdbool.h>
#include <stdint.h>

// A number with a unit out of `names` (the last NULL) in any case, times the unit's scale, at most `most`. There may be
// a space between them.
bool quantity_read(const char *text, const char *const *names, const double *scales, double most, uint64_t *out);
bool quantity_read_size(const char *text, uint64_t *bytes);  // more than 0

#endif
