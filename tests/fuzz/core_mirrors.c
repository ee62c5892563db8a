// Any bytes as a text of mirrors, also as changes to a valid one: what is read gives that text again, and its own tags
// keep all of it.
#include <stdio.h>

#include "core/check.h"
#include "core/mirrors.h"
#include "fuzz/input.h"

static bool read_text(struct slice text)
{
    struct mirrors mirrors;
    char again[MIRRORS_TEXT_SIZE + 1] = "";
    size_t size = 0;
    if (!mirrors_read(text, &mirrors)) return false;
    const uint32_t count = mirrors.count;
    const struct core_hash tags = mirrors_tags(&mirrors);
    mirrors_keep(&mirrors, &tags);
    check(count <= MIRRORS_MAX && mirrors.count == count && text.size < MIRRORS_TEXT_SIZE);
    for (uint32_t i = 0; i < count; i++) {
        check(!strncmp(mirrors.urls[i], "http://", 7) || !strncmp(mirrors.urls[i], "https://", 8));
        check(!strpbrk(mirrors.urls[i], " @?#\\\r\n\033"));
        size += (size_t)snprintf(again + size, sizeof again - size, "%s ", mirrors.urls[i]);
    }
    check(size - text.size <= 1 && (!size || memcmp(again, text.data, text.size) == 0));
    return true;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    uint8_t text[2 * MIRRORS_TEXT_SIZE] = "https://a.example/run http://[2001:db8::1]:80 http://b";
    struct reader in = reader_over(data, size);
    (void)read_text((struct slice){data, size});
    const bool is_read = read_text((struct slice){text, input_spoil(&in, text, strlen((char *)text), sizeof text)});
    check(is_read || size);
    return 0;
}
