#include "node/control/digits.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "core/bytes.h"
#include "core/check.h"

enum { HEX_SIZE = 2 * CORE_HASH_SIZE + 1, SHOWN = 8, MORE = 4 };

bool digits_begin(const char *text, const void *hash, size_t size)
{
    // Callers try every job of their queues, so this ends at the first digit that differs.
    const uint8_t *bytes = hash;
    size_t at = 0;
    for (; text[at] && at < 2 * size; at++) {
        const int digit = at % 2 ? bytes[at / 2] & 15 : bytes[at / 2] >> 4;
        if (tolower((unsigned char)text[at]) != "0123456789abcdef"[digit]) return false;
    }
    return at > 0 && !text[at];
}

void digits_add(struct digits_list *list, size_t typed, const void *hash, size_t size, const char *name)
{
    char hex[HEX_SIZE];
    check(size <= CORE_HASH_SIZE);
    for (size_t i = 0; i < list->count && i < DIGITS_NAMED; i++)
        if (memcmp(list->hashes[i], hash, size) == 0) return;
    if (list->count >= DIGITS_NAMED) {
        list->count++;
        return;
    }
    memcpy(list->hashes[list->count++], hash, size);
    hex_encode(hex, hash, size);
    const size_t shown = typed + MORE > SHOWN ? typed + MORE : SHOWN;
    const bool named = name && *name;
    const int n =
        snprintf(list->text + list->used, sizeof list->text - list->used, "%s%.*s%s%.64s%s", list->used ? ", " : "",
                 (int)shown, hex, named ? " (" : "", named ? name : "", named ? ")" : "");
    if (n > 0 && (size_t)n < sizeof list->text - list->used)
        list->used += (size_t)n;
    else
        list->text[list->used] = '\0';
}

const char *digits_listed(struct digits_list *list)
{
    if (list->count > DIGITS_NAMED)
        snprintf(list->text + list->used, sizeof list->text - list->used, " and %zu more", list->count - DIGITS_NAMED);
    return list->text;
}
