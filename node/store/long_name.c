#include "node/store/long_name.h"

#include <pthread.h>
#include <string.h>

#include "core/check.h"
#include "core/hash.h"
#include "core/text.h"
#include "core/unicode.h"
#include "core/utf8.h"
#include "mesh/store/keep/inventory.h"

_Static_assert((int)LONG_NAME_MOST == (int)INVENTORY_NAME_MAX, "what fits a message");
enum { MARK = 1 + 8, ENDING_PARTS = 2, ENDING_PART = 9, JOINER = 0x200d, KOREAN_VOWELS = 0x1160, KOREAN_END = 0x1200 };

static struct unicode *unicode;

static void make_unicode(void)
{
    unicode = unicode_new();
    check(unicode);
}

bool long_name_is(const char *name)
{
    return strlen(name) > LONG_NAME_MOST;
}

// Position of the extension, such as ".txt" or ".tar.gz", by which programs choose.
static size_t ending_of(const char *name, size_t size)
{
    size_t end = size;
    for (int part = 0; part < ENDING_PARTS; part++) {
        size_t at = end;
        while (at > 0 && ((name[at - 1] >= '0' && name[at - 1] <= '9') ||
                          (name[at - 1] >= 'a' && name[at - 1] <= 'z') || (name[at - 1] >= 'A' && name[at - 1] <= 'Z')))
            at--;
        if (at < 2 || name[at - 1] != '.' || at == end || end - at + 1 > ENDING_PART) break;
        end = at - 1;
    }
    return end;
}

// Does a reader see this code point as a part of the character before it?
static bool goes_on(uint32_t before, uint32_t point)
{
    return (unicode->classes[point] & UNICODE_CLASS) == UNICODE_MARK || point == JOINER || before == JOINER ||
           (point >= KOREAN_VOWELS && point < KOREAN_END) || (point >= 0x1f3fb && point <= 0x1f3ff);
}

// Size of at most `most` bytes of well-formed text that ends after a complete character.
static size_t cut(const char *name, size_t most)
{
    size_t whole = 0;
    uint32_t before = 0;
    for (size_t at = 0; at <= most;) {
        uint32_t size;
        const uint32_t point = utf8_point((const uint8_t *)name + at, &size);
        if (!goes_on(before, point)) whole = at;
        before = point;
        at += size;
    }
    return whole;
}

bool long_name_short(const char *name, char out[LONG_NAME_SHORT])
{
    static const char digits[] = "abcdefghijkmnpqrstuvwxyz23456789";
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    const size_t size = strlen(name);
    if (size <= LONG_NAME_MOST) {
        memcpy(out, name, size + 1);
        return inventory_name_valid(out, size);
    }
    if (size >= LONG_NAME_SIZE || strchr(name, '/') || !text_is_plain(name, size)) return false;
    pthread_once(&once, make_unicode);
    const size_t ending = ending_of(name, size);
    size_t used = cut(name, LONG_NAME_MOST - MARK - (size - ending));
    memcpy(out, name, used);
    // Other names with the same beginning get other digits.
    const struct core_hash hash = hash_bytes(name, size);
    out[used++] = '~';
    for (int i = 0; i < MARK - 1; i++) out[used++] = digits[hash.bytes[i] % 32];
    memcpy(out + used, name + ending, size - ending + 1);
    return inventory_name_valid(out, strlen(out));
}
