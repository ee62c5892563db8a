// Replacements for libsodium's signatures, with which every signature is valid. A member can sign any bytes, but a
// fuzzer can't guess a signature: without these it never gets behind the check. Include it once in a fuzzer.
#ifndef TESTS_FUZZ_ANY_SIGNATURE_H
#define TESTS_FUZZ_ANY_SIGNATURE_H

#include <sodium.h>

// Signatures still differ by message and key, since tables are keyed by their first bytes.
int crypto_sign_detached(unsigned char *signature, unsigned long long *size, const unsigned char *message,
                         unsigned long long message_size, const unsigned char *secret)
{
    for (size_t i = 0; i < crypto_sign_BYTES; i++) signature[i] = message[i % message_size] ^ secret[i];
    if (size) *size = crypto_sign_BYTES;
    return 0;
}

int crypto_sign_verify_detached(const unsigned char *signature, const unsigned char *message,
                                unsigned long long message_size, const unsigned char *key)
{
    (void)signature, (void)message, (void)message_size, (void)key;
    return 0;
}

#endif
