// Access control of the API. On loopback, programs of this machine may use it under its own host names (against DNS
// rebinding); elsewhere clients need a key. Headers are untrusted. Pure; any thread.
#ifndef LLM_NODE_SERVE_HTTP_ACCESS_H
#define LLM_NODE_SERVE_HTTP_ACCESS_H

#include <stdbool.h>
#include <stdint.h>

#include "core/hash.h"

enum { ACCESS_KEYS_MAX = 64, ACCESS_ORIGINS_MAX = 8, ACCESS_ORIGIN_SIZE = 128, ACCESS_KEY_MIN = 16 };

struct person_keys;

struct access {
    struct person_keys *persons;             // keys of persons (person_keys.h), beside those below; NULL: none
    uint16_t port, second;                   // `second`: 0: none
    struct core_hash keys[ACCESS_KEYS_MAX];  // hashes of the keys; none: every client that reaches the port
    uint32_t key_count;
    char origins[ACCESS_ORIGINS_MAX][ACCESS_ORIGIN_SIZE];  // "https://chat.example.org"; "*": any
    uint32_t origin_count;
};

// Is a Host header (NULL: none) acceptable? With keys any name is, since a client lured here by DNS rebinding has no
// key.
bool access_host(const struct access *a, const char *host);
// Is an Origin header acceptable? Accepts NULL, which programs send, this server's own pages (`host`: the Host header,
// already accepted), and the allowed origins.
bool access_origin(const struct access *a, const char *host, const char *origin);
// The key in an Authorization header ("Bearer KEY"); NULL: none.
const char *access_bearer(const char *authorization);
// Does this key (NULL: none) give access? Takes the same time for wrong and right keys.
bool access_key(const struct access *a, const char *key);
// False: the key is too short to be a secret or has characters that are invalid in headers, or there are too many keys.
bool access_add_key(struct access *a, const char *key);
// False: not an origin (SCHEME://HOST[:PORT]) or "*", or there are too many.
bool access_add_origin(struct access *a, const char *origin);

#endif
