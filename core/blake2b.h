// BLAKE2b-256 (RFC 7693) for the code that is part of libmycel, which needs no other library than libc. Everything else
// uses core/hash.h. Any thread.
#ifndef CORE_BLAKE2B_H
#define CORE_BLAKE2B_H

#include <stddef.h>
#include <stdint.h>

struct blake2b {
    uint64_t words[8], counted;
    uint8_t block[128];
    size_t used;
};

struct blake2b blake2b_begin(void);
void blake2b_add(struct blake2b *s, const void *data, size_t size);
void blake2b_end(struct blake2b *s, uint8_t out[32]);
void blake2b_256(uint8_t out[32], const void *data, size_t size);

#endif
