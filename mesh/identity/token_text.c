#include "mesh/identity/token_text.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "core/check.h"
#include "core/hash.h"

enum { CHECKSUM = 4, RAW_MAX = TOKEN_BODY_MAX + TOKEN_FRAME_SIZE };

static const char alphabet[] = "abcdefghijklmnopqrstuvwxyz234567";

// ---- base32 (RFC 4648, lower case, no padding) ----

static size_t base32_encode(char *out, const uint8_t *data, size_t size)
{
    uint32_t bits = 0, held = 0;
    size_t at = 0;
    for (size_t i = 0; i < size; i++) {
        held = held << 8 | data[i];
        for (bits += 8; bits >= 5; bits -= 5) out[at++] = alphabet[held >> (bits - 5) & 31];
    }
    if (bits) out[at++] = alphabet[held << (5 - bits) & 31];
    out[at] = '\0';
    return at;
}

static int base32_value(char c)
{
    if (c >= 'a' && c <= 'z') return c - 'a';
    if (c >= 'A' && c <= 'Z') return c - 'A';  // a QR reader or a caps lock
    if (c >= '2' && c <= '7') return 26 + c - '2';
    return -1;
}

// Returns the number of whole bytes; `bad` is the index of the first wrong character, or `length`.
static size_t base32_decode(uint8_t *out, const char *text, size_t length, size_t *bad)
{
    uint32_t bits = 0, held = 0;
    size_t at = 0;
    for (*bad = 0; *bad < length; ++*bad) {
        int value = base32_value(text[*bad]);
        if (value < 0) break;
        held = (held << 5 | (uint32_t)value) & 0xfff;
        bits += 5;
        if (bits < 8) continue;
        bits -= 8;
        out[at++] = (uint8_t)(held >> bits);
    }
    return at;
}

// ---- the text ----

size_t token_text_encode(const struct token_form *form, struct slice body, char *out)
{
    uint8_t raw[RAW_MAX];
    const size_t head = strlen(form->prefix);
    check(head <= TOKEN_PREFIX_MAX && body.size <= form->body_max);
    struct writer w = writer_over(raw, sizeof raw);
    write_u16(&w, (uint16_t)(body.size + TOKEN_FRAME_SIZE));
    write_bytes(&w, body.data, body.size);
    const struct core_hash sum = hash_bytes(raw, w.size);
    write_bytes(&w, sum.bytes, CHECKSUM);
    check(!w.overflowed);
    memcpy(out, form->prefix, head + 1);
    const size_t length = head + base32_encode(out + head, raw, w.size);
    sodium_memzero(raw, sizeof raw);
    return length;
}

#define BECAUSE(err, ...) (snprintf(why, TOKEN_WHY_MAX, __VA_ARGS__), (err))

// `text` follows the prefix. On success `raw` holds `*whole` bytes, with their frame.
static enum core_err decode_frame(const struct token_form *form, const char *text, size_t length, uint8_t *raw,
                                  size_t *whole, char why[TOKEN_WHY_MAX])
{
    const size_t skipped = strlen(form->prefix), most = form->body_max + TOKEN_FRAME_SIZE;
    const char *noun = form->noun;
    size_t bad;
    if (length > (most * 8 + 4) / 5)
        return BECAUSE(CORE_ERR_MALFORMED, "the %s is too long (%zu characters)", noun, length);
    const size_t size = base32_decode(raw, text, length, &bad);
    if (bad < length)
        return BECAUSE(CORE_ERR_MALFORMED, "invalid character in the %s at position %zu: expected letters and 2 to 7",
                       noun, skipped + bad + 1);
    // A wrong character among the first four also ends here: the size is then out of bounds, or the checksum is wrong.
    if (size < 2) return BECAUSE(CORE_ERR_TRUNCATED, "the %s is truncated", noun);
    *whole = (size_t)(raw[0] | raw[1] << 8);
    const size_t characters = (*whole * 8 + 4) / 5;
    if (*whole < TOKEN_FRAME_SIZE || *whole > most)
        return BECAUSE(CORE_ERR_MALFORMED, "the %s is corrupt: its checksum is wrong", noun);
    if (length < characters)
        return BECAUSE(CORE_ERR_TRUNCATED, "the %s is truncated: %zu of %zu characters", noun, skipped + length,
                       skipped + characters);
    if (length > characters)
        return BECAUSE(CORE_ERR_MALFORMED, "the %s has %zu characters too many", noun, length - characters);
    const struct core_hash sum = hash_bytes(raw, *whole - CHECKSUM);
    if (memcmp(sum.bytes, raw + *whole - CHECKSUM, CHECKSUM) != 0)
        return BECAUSE(CORE_ERR_MALFORMED, "the %s is corrupt: its checksum is wrong", noun);
    return CORE_ERR_OK;
}

static bool is_space(char c)
{
    return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

// Characters that end a token in a pasted sentence.
static bool is_around(char c)
{
    return (signed char)c <= ' ' || strchr("\"'`.,;:()<>[]*_", c) != NULL;
}

// Where the text goes on behind an end of a line and the marks of a quoted answer; NULL: it doesn't.
static const char *next_line(const char *at)
{
    at += strspn(at, " \t");
    if (*at != '\r' && *at != '\n') return NULL;
    at += strspn(at, "\r\n> \t");
    return is_around(*at) ? NULL : at;
}

// A token somewhere in a text, on as many lines as a mail program made of it.
static enum core_err decode_pasted(const struct token_form *form, const char *from, uint8_t *body, size_t *size,
                                   char why[TOKEN_WHY_MAX])
{
    char token[TOKEN_TEXT_SIZE(TOKEN_BODY_MAX)];
    uint8_t raw[RAW_MAX + 1];
    const size_t head = strlen(form->prefix);
    size_t length = 0, whole = 0;
    enum core_err err = CORE_ERR_TRUNCATED;
    while (from && err == CORE_ERR_TRUNCATED) {
        for (; !is_around(*from) && length < sizeof token; from++) token[length++] = *from;
        err = length == sizeof token ? BECAUSE(CORE_ERR_MALFORMED, "the %s is too long", form->noun)
                                     : decode_frame(form, token + head, length - head, raw, &whole, why);
        from = next_line(from);
    }
    if (!err) {
        *size = whole - TOKEN_FRAME_SIZE;
        memcpy(body, raw + 2, *size);
    }
    sodium_memzero(token, sizeof token);
    sodium_memzero(raw, sizeof raw);
    return err;
}

enum core_err token_text_decode(const struct token_form *form, const char *text, uint8_t *body, size_t *size,
                                char why[TOKEN_WHY_MAX])
{
    const char *prefix = form->prefix, *noun = form->noun;
    check(form->body_max <= TOKEN_BODY_MAX);
    why[0] = '\0';
    const char *pasted = strstr(text, prefix);
    if (pasted) return decode_pasted(form, pasted, body, size, why);
    while (is_space(*text)) text++;
    size_t length = strlen(text);
    while (length > 0 && is_space(text[length - 1])) length--;
    if (length == 0) return BECAUSE(CORE_ERR_TRUNCATED, "the %s is empty", noun);
    const size_t head = strlen(prefix);
    if (length < head && strncmp(text, prefix, length) == 0)
        return BECAUSE(CORE_ERR_TRUNCATED, "the %s is truncated", noun);
    // The prefix with another digit is a later version.
    if (length >= head && strncmp(text, prefix, head - 1) == 0 && text[head - 1] >= '0' && text[head - 1] <= '9')
        return BECAUSE(CORE_ERR_UNKNOWN_VERSION, "unsupported %s version %c; this mycel reads version %c", noun,
                       text[head - 1], prefix[head - 1]);
    return BECAUSE(CORE_ERR_MALFORMED, "invalid %s: a %s starts with \"%s\"", noun, noun, prefix);
}
