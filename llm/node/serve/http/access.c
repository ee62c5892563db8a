#include "llm/node/serve/http/access.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "node/look/http_guard.h"

static bool is_own(const struct access *a, const char *host)
{
    return http_host_allowed(host, a->port) || (a->second && http_host_allowed(host, a->second));
}

bool access_host(const struct access *a, const char *host)
{
    return a->key_count > 0 || is_own(a, host);
}

bool access_origin(const struct access *a, const char *host, const char *origin)
{
    const char *from = origin ? strstr(origin, "://") : NULL;
    if (!origin || (from && host && strcasecmp(from + 3, host) == 0)) return true;
    if (strncmp(origin, "http://", 7) == 0 && is_own(a, origin + 7)) return true;
    for (uint32_t i = 0; i < a->origin_count; i++)
        if (strcmp(a->origins[i], "*") == 0 || strcasecmp(a->origins[i], origin) == 0) return true;
    return false;
}

const char *access_bearer(const char *authorization)
{
    static const char scheme[] = "Bearer ";
    const bool has = authorization && strncasecmp(authorization, scheme, sizeof scheme - 1) == 0;
    return has ? authorization + sizeof scheme - 1 : NULL;
}

bool access_key(const struct access *a, const char *key)
{
    if (a->key_count == 0) return true;
    if (!key) return false;
    const struct core_hash hash = hash_bytes(key, strlen(key));
    uint32_t equal = 0;
    for (uint32_t i = 0; i < a->key_count; i++)
        equal += sodium_memcmp(hash.bytes, a->keys[i].bytes, CORE_HASH_SIZE) == 0;
    return equal > 0;
}

bool access_add_key(struct access *a, const char *key)
{
    const size_t size = strlen(key);
    if (size < ACCESS_KEY_MIN || a->key_count == ACCESS_KEYS_MAX) return false;
    for (size_t i = 0; i < size; i++)
        if (key[i] <= ' ' || key[i] > '~') return false;
    a->keys[a->key_count++] = hash_bytes(key, size);
    return true;
}

bool access_add_origin(struct access *a, const char *origin)
{
    const char *host = strstr(origin, "://");
    const bool good = strcmp(origin, "*") == 0 || (host && host > origin && host[3] && !strpbrk(host + 3, "/ ?#@"));
    if (!good || strlen(origin) >= ACCESS_ORIGIN_SIZE || a->origin_count == ACCESS_ORIGINS_MAX) return false;
    snprintf(a->origins[a->origin_count++], ACCESS_ORIGIN_SIZE, "%s", origin);
    return true;
}
