#include "mesh/identity/sealed_box.h"

#include <sodium.h>

#include "mesh/identity/identity.h"

_Static_assert(SEALED_BOX_MORE == crypto_box_SEALBYTES, "libsodium's sealed boxes have another size");

enum core_err sealed_box_make(const struct core_id *to, const void *bytes, size_t size, uint8_t *out)
{
    uint8_t public_key[IDENTITY_CURVE_SIZE];
    const enum core_err err = identity_curve_public(to, public_key);
    if (err) return err;
    return crypto_box_seal(out, bytes, size, public_key) == 0 ? CORE_ERR_OK : CORE_ERR_MALFORMED;
}

enum core_err sealed_box_open(const struct core_key *key, struct slice sealed, void *out)
{
    struct identity_curve own;
    if (sealed.size < SEALED_BOX_MORE || identity_curve_pair(key, &own)) return CORE_ERR_VERIFY_FAILED;
    const int failed = crypto_box_seal_open(out, sealed.data, sealed.size, own.public_key, own.secret_key);
    identity_forget(&own, sizeof own);
    return failed ? CORE_ERR_VERIFY_FAILED : CORE_ERR_OK;
}

void sealed_box_mask(const struct core_hash *key, const struct core_hash *nonce, uint8_t *bytes, size_t size)
{
    _Static_assert(sizeof key->bytes == crypto_stream_xchacha20_KEYBYTES, "a hash is a key");
    (void)crypto_stream_xchacha20_xor(bytes, bytes, size, nonce->bytes, key->bytes);
}
