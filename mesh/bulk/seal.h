// Keys of a bulk channel and the AEAD that seals its records. Pure; a `struct seal` belongs to one thread.
//
// The keys: both sides send 32 random bytes over the CURVE control link, which authenticates both ends.
//   secret   = BLAKE2b-256("mycel bulk lane v1", cipher, mesh, dialler's id, listener's id, ticket, dialler's bytes,
//              listener's bytes)
//   each key = BLAKE2b-256 keyed with `secret` over a label of its own: two directions, two proofs
//   after SEAL_RECORDS_MAX records a direction's key becomes BLAKE2b-256 keyed with itself over "mycel bulk rekey v1",
//   and its counter 0; both sides count records, so no message is needed
//
// A record: u32 size n of the encrypted bytes (little-endian; authenticated), n bytes, 16 bytes of tag. The nonce is
// four zero bytes and the record's number under its key (u64, little-endian): never used twice, and a missing,
// repeated, reordered or cut record fails to open. AES-256-GCM if both sides have it in hardware, else
// ChaCha20-Poly1305; by libcrypto or mesh/bulk/seal_wide.h, with the same result.
//
// Why it is sound: the random bytes cross only the CURVE link, under its short-term keys. So only its two ends know the
// keys, and a stolen long-term key opens no recorded traffic. The derivation binds a channel to one link and direction.
// A key seals at most 2^31 records of 128 KiB, where NIST SP 800-38D allows 2^32. There is no padding, no renegotiation
// and no choice of suites, which broke other protocols.
#ifndef MESH_BULK_SEAL_H
#define MESH_BULK_SEAL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/bytes.h"
#include "core/error.h"
#include "core/hash.h"
#include "core/sign.h"

enum {
    SEAL_KEY_SIZE = 32,
    SEAL_TAG_SIZE = 16,
    SEAL_SIZE_SIZE = 4,
    SEAL_OVERHEAD = SEAL_SIZE_SIZE + SEAL_TAG_SIZE,
};
// Far below AES-GCM's 2^32 for one key.
#define SEAL_RECORDS_MAX ((uint64_t)1 << 31)

enum seal_cipher { SEAL_AES_256_GCM = 1, SEAL_CHACHA20_POLY1305 = 2 };

// Whether this machine has AES-GCM in hardware.
bool seal_has_aes(void);

// The values that a channel's keys are derived from.
struct seal_binding {
    enum seal_cipher cipher;
    struct core_hash mesh;
    struct core_id dialler, listener;
    struct core_hash ticket, dialler_bytes, listener_bytes;
};
struct seal_keys {
    struct core_hash to_listener, to_dialler;        // one for each direction
    struct core_hash dialler_proof, listener_proof;  // sent once, to prove possession of the other keys
};
void seal_derive(const struct seal_binding *binding, struct seal_keys *out);

struct seal;
// A cipher for one direction. `records_a_key` is SEAL_RECORDS_MAX except in tests. NULL without memory.
CORE_MUST_USE struct seal *seal_new(enum seal_cipher cipher, const struct core_hash *key, uint64_t records_a_key,
                                    bool opens);
// The same by libcrypto alone: for tests and measurements.
CORE_MUST_USE struct seal *seal_new_libcrypto(enum seal_cipher cipher, const struct core_hash *key,
                                              uint64_t records_a_key, bool opens);
void seal_free(struct seal *s);  // forgets the key; NULL is fine
// Moves the next record of `from` to `*to`, so that another thread can seal or open it: `from` skips that nonce, and
// `*to` has no other. If `*to` is NULL, it makes a new one. False: no memory, and nothing has moved.
CORE_MUST_USE bool seal_delegate(struct seal *from, struct seal **to);

// Seals `count` parts as one record: writes their size + SEAL_OVERHEAD bytes to `out`, which must not overlap a part.
void seal_record(struct seal *s, const struct slice *parts, size_t count, uint8_t *out);
// The size in a record's first SEAL_SIZE_SIZE bytes.
uint32_t seal_size(const uint8_t record[SEAL_SIZE_SIZE]);
// Opens a record in three pieces: its size, the encrypted bytes (which may be `out`), its tag. After
// CORE_ERR_VERIFY_FAILED, don't use `out`; no later record opens.
CORE_MUST_USE enum core_err seal_open_parts(struct seal *s, const uint8_t size[SEAL_SIZE_SIZE], const uint8_t *sealed,
                                            const uint8_t tag[SEAL_TAG_SIZE], uint8_t *out);

#endif
