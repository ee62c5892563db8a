// Public-key encryption for one peer, whose messages anyone may forward: libsodium's sealed boxes for the peer's X25519
// key (mesh/identity/identity.h). They don't reveal the sender. Any thread.
#ifndef MESH_IDENTITY_SEALED_BOX_H
#define MESH_IDENTITY_SEALED_BOX_H

#include "core/bytes.h"
#include "core/error.h"
#include "core/hash.h"
#include "core/sign.h"

enum { SEALED_BOX_MORE = 48 };  // bytes that a box adds to its content

// `out` has room for size + SEALED_BOX_MORE. MALFORMED: `to` isn't a valid key.
CORE_MUST_USE enum core_err sealed_box_make(const struct core_id *to, const void *bytes, size_t size, uint8_t *out);
// `out` has room for sealed.size - SEALED_BOX_MORE. VERIFY_FAILED: it isn't for this key, or was changed.
CORE_MUST_USE enum core_err sealed_box_open(const struct core_key *key, struct slice sealed, void *out);
// Encrypts or decrypts in place, for all who have the key (XChaCha20). `nonce` must differ whenever the plain bytes do.
// Nothing is authenticated, so compare the result with a hash.
void sealed_box_mask(const struct core_hash *key, const struct core_hash *nonce, uint8_t *bytes, size_t size);

#endif
