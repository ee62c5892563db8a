#include "core/mirrors.h"

#include <string.h>

enum { TAG_SIZE = CORE_HASH_SIZE / MIRRORS_MAX };

static bool is_url(const char *text, size_t size)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._~:/%[]";
    const size_t scheme = strlen(strncmp(text, "https", 5) == 0 ? "https" : "http");
    const bool has_scheme = strncmp(text, "http", 4) == 0 && strncmp(text + scheme, "://", 3) == 0;
    return has_scheme && size > scheme + 3 && text[scheme + 3] != '/' && strspn(text, plain) == size;
}

bool mirrors_read(struct slice text, struct mirrors *out)
{
    *out = (struct mirrors){0};
    for (size_t at = 0; at < text.size; out->count++) {
        const uint8_t *space = memchr(text.data + at, ' ', text.size - at);
        const size_t size = space ? (size_t)(space - text.data) - at : text.size - at;
        if (out->count == MIRRORS_MAX || size >= MIRROR_SIZE) return false;
        memcpy(out->urls[out->count], text.data + at, size);
        if (!is_url(out->urls[out->count], size)) return false;
        at += size + 1;
    }
    return text.size < MIRRORS_TEXT_SIZE;
}

struct core_hash mirrors_tags(const struct mirrors *mirrors)
{
    struct core_hash tags = {0};
    for (size_t i = 0; i < mirrors->count; i++)
        memcpy(tags.bytes + i * TAG_SIZE, hash_bytes(mirrors->urls[i], strlen(mirrors->urls[i])).bytes, TAG_SIZE);
    return tags;
}

void mirrors_keep(struct mirrors *mirrors, const struct core_hash *tags)
{
    const struct core_hash own = mirrors_tags(mirrors);
    uint32_t kept = 0;
    for (size_t i = 0; i < mirrors->count; i++) {
        bool is_listed = false;
        for (size_t k = 0; k < MIRRORS_MAX; k++)
            is_listed |= memcmp(own.bytes + i * TAG_SIZE, tags->bytes + k * TAG_SIZE, TAG_SIZE) == 0;
        if (is_listed) memmove(mirrors->urls[kept++], mirrors->urls[i], MIRROR_SIZE);
    }
    mirrors->count = kept;
}
