#include "mesh/address_block.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

enum { V4_PREFIX = 3, V6_PREFIX = 6 };

// The IPv4 address inside a mapped address (RFC 4291) or one of 6to4 (RFC 3056), which would turn a /24 into 256
// blocks; NULL for any other.
static const uint8_t *inner_v4(const uint8_t v6[16])
{
    static const uint8_t mapped[12] = {[10] = 0xff, 0xff};
    if (memcmp(v6, mapped, sizeof mapped) == 0) return v6 + sizeof mapped;
    return v6[0] == 0x20 && v6[1] == 0x02 ? v6 + 2 : NULL;
}

bool address_block_of(const char *host, uint8_t out[ADDRESS_BLOCK_SIZE])
{
    char text[INET6_ADDRSTRLEN];
    uint8_t bytes[16];
    snprintf(text, sizeof text, "%.*s", (int)strcspn(host, "%"), host);  // without a zone
    memset(out, 0, ADDRESS_BLOCK_SIZE);
    const bool is_v4 = inet_pton(AF_INET, text, bytes) == 1;
    if (!is_v4 && inet_pton(AF_INET6, text, bytes) != 1) return false;
    const uint8_t *v4 = is_v4 ? bytes : inner_v4(bytes);
    out[0] = v4 ? 4 : 6;
    memcpy(out + 1, v4 ? v4 : bytes, v4 ? V4_PREFIX : V6_PREFIX);
    return true;
}
