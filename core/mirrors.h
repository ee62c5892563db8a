// Mirrors of a public mesh: the addresses of web servers that hold a followed record. A vote, the public link and a
// guest's home have them as one text, separated by spaces. Pure; any thread.
#ifndef CORE_MIRRORS_H
#define CORE_MIRRORS_H

#include "core/bytes.h"
#include "core/hash.h"

enum { MIRRORS_MAX = 4, MIRROR_SIZE = 128, MIRRORS_TEXT_SIZE = MIRRORS_MAX * MIRROR_SIZE };  // with the final NUL

struct mirrors {
    uint32_t count;
    char urls[MIRRORS_MAX][MIRROR_SIZE];
};

// An address begins with http:// or https://, and has only letters, digits and "-._~:/%[]". False: the text is invalid.
bool mirrors_read(struct slice text, struct mirrors *out);
// A tag of 8 bytes for each mirror, and then zeros.
struct core_hash mirrors_tags(const struct mirrors *mirrors);
// Removes the mirrors whose tag isn't among `tags`.
void mirrors_keep(struct mirrors *mirrors, const struct core_hash *tags);

#endif
