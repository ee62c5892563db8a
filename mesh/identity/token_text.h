// The text form of tokens, stewards' cards and public links: a prefix that ends with its version, then base32 (RFC
// 4648, lower case, no padding) of a u16 size of all bytes, the body, and 4 bytes of their hash. The size tells a text
// that was cut short from one that was mistyped. Pure; any thread.
#ifndef MESH_IDENTITY_TOKEN_TEXT_H
#define MESH_IDENTITY_TOKEN_TEXT_H

#include "core/bytes.h"
#include "core/error.h"

enum { TOKEN_FRAME_SIZE = 2 + 4, TOKEN_PREFIX_MAX = 15, TOKEN_BODY_MAX = 5632, TOKEN_WHY_MAX = 160 };
// Room for the text of a body, with NUL.
#define TOKEN_TEXT_SIZE(body) (TOKEN_PREFIX_MAX + 1 + (((body) + TOKEN_FRAME_SIZE) * 8 + 4) / 5)

struct token_form {
    const char *prefix;  // "mycel1"
    const char *noun;    // "token", for messages
    size_t body_max;
};

// Writes the text with NUL, and returns its length.
size_t token_text_encode(const struct token_form *form, struct slice body, char *out);
// The text may contain more, as pasted from a mail: line breaks, quotes, a full stop, the command before it. `body` has
// room for `body_max` bytes. MALFORMED, TRUNCATED, UNKNOWN_VERSION; `why` then gets a sentence without the text.
CORE_MUST_USE enum core_err token_text_decode(const struct token_form *form, const char *text, uint8_t *body,
                                              size_t *size, char why[TOKEN_WHY_MAX]);

#endif
