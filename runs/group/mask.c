#include "runs/group/mask.h"

#include <sodium.h>
#include <string.h>

#include "core/bytes.h"
#include "core/check.h"

enum { TILE = 512, BLOCKS_OF_TILE = TILE * 8 / 64 };  // ChaCha20 has blocks of 64 bytes

static const char domain[] = "mycel group mask";

void group_mask(uint64_t *numbers, uint64_t count, const uint8_t secret[GROUP_SECRET_SIZE], const struct core_hash *run,
                uint64_t round, bool subtract)
{
    static const uint8_t nonce[crypto_stream_chacha20_ietf_NONCEBYTES], nothing[TILE * 8];
    uint8_t bytes[sizeof domain + GROUP_SECRET_SIZE + CORE_HASH_SIZE + 8], tile[TILE * 8];
    struct writer w = writer_over(bytes, sizeof bytes);
    write_bytes(&w, domain, sizeof domain);
    write_bytes(&w, secret, GROUP_SECRET_SIZE);
    write_bytes(&w, run->bytes, CORE_HASH_SIZE);
    write_u64(&w, round);
    check(!w.overflowed && w.size == sizeof bytes);
    struct core_hash key = hash_bytes(bytes, sizeof bytes);
    _Static_assert(CORE_HASH_SIZE == crypto_stream_chacha20_ietf_KEYBYTES, "the hash is the cipher's key");
    for (uint64_t at = 0, block = 0; at < count; at += TILE, block += BLOCKS_OF_TILE) {
        const uint32_t n = count - at < TILE ? (uint32_t)(count - at) : TILE;
        crypto_stream_chacha20_ietf_xor_ic(tile, nothing, (uint64_t)n * 8, nonce, (uint32_t)block, key.bytes);
        for (uint32_t i = 0; i < n; i++) {
            uint64_t mask;
            memcpy(&mask, tile + 8 * i, sizeof mask);
            numbers[at + i] += subtract ? -mask : mask;
        }
    }
    sodium_memzero(&key, sizeof key);
    sodium_memzero(bytes, sizeof bytes);
    sodium_memzero(tile, sizeof tile);
}
