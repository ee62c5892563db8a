#include "llm/node/serve/upstream/upstream_address.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

static bool allowed_v4(uint32_t a)
{
    return a >> 24 == 127 || a >> 24 == 10 || a >> 20 == 0xac1 || a >> 16 == 0xc0a8;
}

// Clouds' services for machines whose addresses lie in the range of private networks.
static bool is_clouds(const struct in6_addr *a)
{
    static const struct {
        size_t size;  // bytes that count
        uint8_t at[16];
    } clouds[] = {
        {4, {0xfd, 0x00, 0x0e, 0xc2}},                                                       // Amazon
        {16, {0xfd, 0x20, 0x00, 0xce, [14] = 0x02, [15] = 0x54}},                            // Google
        {16, {0xfd, 0x00, 0x00, 0xc1, [12] = 0xa9, [13] = 0xfe, [14] = 0xa9, [15] = 0xfe}},  // Oracle
        {16, {0xfd, 0x00, 0x00, 0x42, [15] = 0x42}},                                         // Scaleway
        {16, {0xfd, 0x00, 0xa9, 0xfe, 0xa9, 0xfe, [15] = 0x01}},                             // Akamai
    };
    for (size_t i = 0; i < sizeof clouds / sizeof *clouds; i++)
        if (memcmp(a->s6_addr, clouds[i].at, clouds[i].size) == 0) return true;
    return false;
}

static bool allowed_v6(const struct in6_addr *a)
{
    uint32_t v4;
    if (IN6_IS_ADDR_V4MAPPED(a)) {
        memcpy(&v4, a->s6_addr + 12, sizeof v4);
        return allowed_v4(ntohl(v4));
    }
    return IN6_IS_ADDR_LOOPBACK(a) || ((a->s6_addr[0] & 0xfe) == 0xfc && !is_clouds(a));
}

bool upstream_address_allowed(const struct sockaddr *address)
{
    if (address->sa_family == AF_INET)
        return allowed_v4(ntohl(((const struct sockaddr_in *)(const void *)address)->sin_addr.s_addr));
    return address->sa_family == AF_INET6 &&
           allowed_v6(&((const struct sockaddr_in6 *)(const void *)address)->sin6_addr);
}

// ---- URLs ----

static const char letters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";

// A host that is an address must be an allowed one. Names are checked when they are resolved.
static bool allowed_host(const char *host)
{
    struct sockaddr_in four = {.sin_family = AF_INET};
    struct sockaddr_in6 six = {.sin6_family = AF_INET6};
    if (inet_pton(AF_INET, host, &four.sin_addr) == 1) return upstream_address_allowed((struct sockaddr *)&four);
    if (inet_pton(AF_INET6, host, &six.sin6_addr) == 1) return upstream_address_allowed((struct sockaddr *)&six);
    return !strchr(host, ':');
}

// Reads HOST[:PORT]. False: it isn't that.
static bool read_host(const char *text, size_t size, char host[UPSTREAM_URL_SIZE])
{
    const bool six = text[0] == '[';
    const char *end = six ? memchr(text, ']', size) : NULL;
    const size_t length = six ? (end ? (size_t)(end - text) - 1 : 0) : strspn(text, letters) ? strcspn(text, ":/") : 0;
    const char *rest = text + length + 2 * six;
    if (!length || length >= UPSTREAM_URL_SIZE) return false;
    snprintf(host, UPSTREAM_URL_SIZE, "%.*s", (int)length, text + six);
    for (const char *c = host; *c; c++)
        if (!strchr(letters, *c) && !strchr(six ? ":." : "-._", *c)) return false;
    if (rest == text + size) return true;
    const size_t digits = *rest == ':' ? strspn(rest + 1, "0123456789") : 0;
    uint32_t port = 0;
    for (size_t i = 0; i < digits && i < 6; i++) port = 10 * port + (uint32_t)(rest[1 + i] - '0');
    return digits > 0 && digits < 6 && port > 0 && port < 65536 && rest + 1 + digits == text + size;
}

const char *upstream_url_read(const char *text, char out[UPSTREAM_URL_SIZE])
{
    static const char version[] = "/v1";
    const char *scheme = "http";
    const char *after = strstr(text, "://");
    char host[UPSTREAM_URL_SIZE];
    if (after) {
        if (strncasecmp(text, "https://", 8) == 0)
            scheme = "https";
        else if (strncasecmp(text, "http://", 7) != 0)
            return "must begin with http:// or https://";
        text = after + 3;
    }
    const size_t size = strcspn(text, "/");
    size_t path = strlen(text + size);
    for (const char *c = text; *c; c++)
        if (!strchr(letters, *c) && !strchr("-._~:[]/", *c))
            return "isn't HOST:PORT; a key goes into a file (--from-key)";
    if (!read_host(text, size, host)) return "isn't HOST:PORT, such as http://127.0.0.1:11434";
    if (!allowed_host(host)) return "isn't on this machine or in its private network";
    while (path && text[size + path - 1] == '/') path--;
    if (path >= sizeof version - 1 &&
        memcmp(text + size + path - (sizeof version - 1), version, sizeof version - 1) == 0)
        path -= sizeof version - 1;
    while (path && text[size + path - 1] == '/') path--;
    const int length = snprintf(out, UPSTREAM_URL_SIZE, "%s://%.*s", scheme, (int)(size + path), text);
    return length > 0 && length < UPSTREAM_URL_SIZE ? NULL : "is too long";
}
