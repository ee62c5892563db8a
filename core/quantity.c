#include "core/quantity.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

bool quantity_read(const char *text, const char *const *names, const double *scales, double most, uint64_t *out)
{
    char number[24], *end;
    size_t length = strspn(text, "0123456789.");
    if (length == 0 || length >= sizeof number) return false;
    memcpy(number, text, length);
    number[length] = '\0';
    double value = strtod(number, &end);
    if (*end) return false;
    const char *unit = text + length;
    if (unit[0] == ' ' && unit[1]) unit++;
    for (size_t i = 0; names[i]; i++) {
        if (strcasecmp(unit, names[i]) != 0) continue;
        value = value * scales[i] + 0.5;
        if (value > most + 0.5) return false;
        *out = (uint64_t)value;
        return true;
    }
    return false;
}

bool quantity_read_size(const char *text, uint64_t *bytes)
{
    static const char *const names[] = {"B",   "kB",  "MB", "GB", "TB", "KiB", "MiB",
                                        "GiB", "TiB", "K",  "M",  "G",  "T",   NULL};
    static const double scales[] = {1,      1e3,    1e6,    1e9,    1e12,   0x1p10, 0x1p20,
                                    0x1p30, 0x1p40, 0x1p10, 0x1p20, 0x1p30, 0x1p40};
    return quantity_read(text, names, scales, 0x1p62, bytes) && *bytes > 0;
}
