#include "runs/ledger/record/checkpoint.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "core/check.h"
#include "core/text.h"

enum {
    KEY_ID_SIZE = 4,
    ED25519 = 1,  // types of keys
    ED25519_COSIGNER = 4,
    SIGNED_SIZE = KEY_ID_SIZE + CORE_SIG_SIZE,
    COSIGNED_SIZE = KEY_ID_SIZE + 8 + CORE_SIG_SIZE,  // with a time
    BASE64_ROOM = 128,
};

static const char DASH[] = "\xe2\x80\x94 ";  // before each signature
enum { DASH_SIZE = sizeof DASH - 1 };

static void key_id(const char *name, uint8_t type, const struct core_id *id, uint8_t out[KEY_ID_SIZE])
{
    uint8_t hash[crypto_hash_sha256_BYTES];
    crypto_hash_sha256_state s;
    crypto_hash_sha256_init(&s);
    crypto_hash_sha256_update(&s, (const uint8_t *)name, strlen(name));
    crypto_hash_sha256_update(&s, (const uint8_t[]){'\n', type}, 2);
    crypto_hash_sha256_update(&s, id->bytes, sizeof id->bytes);
    crypto_hash_sha256_final(&s, hash);
    memcpy(out, hash, KEY_ID_SIZE);
}

static void base64(const void *bytes, size_t size, char out[BASE64_ROOM])
{
    sodium_bin2base64(out, BASE64_ROOM, bytes, size, sodium_base64_VARIANT_ORIGINAL);
}

// Decodes base64 text of `size` bytes. False: there is another length, or not the canonical encoding (libsodium accepts
// some bytes above 127 as letters).
static bool unbase64(struct slice text, void *out, size_t size)
{
    size_t got;
    char again[BASE64_ROOM];
    if (sodium_base642bin(out, size, (const char *)text.data, text.size, NULL, &got, NULL,
                          sodium_base64_VARIANT_ORIGINAL) ||
        got != size)
        return false;
    base64(out, size, again);
    return strlen(again) == text.size && memcmp(again, text.data, text.size) == 0;
}

void checkpoint_key_text(const char *name, const struct core_id *id, char out[CHECKPOINT_KEY_SIZE])
{
    uint8_t number[KEY_ID_SIZE], key[1 + CORE_ID_SIZE] = {ED25519};
    char hex[2 * KEY_ID_SIZE + 1], text[BASE64_ROOM];
    memcpy(key + 1, id->bytes, CORE_ID_SIZE);
    key_id(name, ED25519, id, number);
    hex_encode(hex, number, sizeof number);
    base64(key, sizeof key, text);
    const int n = snprintf(out, CHECKPOINT_KEY_SIZE, "%s+%s+%s", name, hex, text);
    check(n < CHECKPOINT_KEY_SIZE);
}

static size_t write_text(char out[CHECKPOINT_NAME_SIZE + BASE64_ROOM], const struct checkpoint *c)
{
    char root[BASE64_ROOM];
    base64(c->root.bytes, sizeof c->root.bytes, root);
    return (size_t)snprintf(out, CHECKPOINT_NAME_SIZE + BASE64_ROOM, "%s\n%llu\n%s\n", c->name,
                            (unsigned long long)c->size, root);
}

void checkpoint_write(struct writer *w, const struct checkpoint *c, const struct core_key *key)
{
    check(c->name[0] && !strpbrk(c->name, " +\n"));
    char text[CHECKPOINT_NAME_SIZE + BASE64_ROOM], signature[BASE64_ROOM];
    uint8_t signed_by[SIGNED_SIZE];
    const size_t size = write_text(text, c);
    key_id(c->name, ED25519, &key->id, signed_by);
    check(crypto_sign_detached(signed_by + KEY_ID_SIZE, NULL, (const uint8_t *)text, size, key->secret) == 0);
    base64(signed_by, sizeof signed_by, signature);
    write_bytes(w, text, size);
    write_bytes(w, "\n", 1);
    write_bytes(w, DASH, DASH_SIZE);
    write_bytes(w, c->name, strlen(c->name));
    write_bytes(w, " ", 1);
    write_bytes(w, signature, strlen(signature));
    write_bytes(w, "\n", 1);
}

// Reads the text up to the end of the next line; the reader fails at the end of the note.
static struct slice next_line(struct reader *r)
{
    const uint8_t *from = r->data + r->at, *end = r->failed ? NULL : memchr(from, '\n', r->size - r->at);
    if (!end) {
        r->failed = true;
        return (struct slice){0};
    }
    r->at = (size_t)(end - r->data) + 1;
    return (struct slice){from, (size_t)(end - from)};
}

// Reads the three lines of text and the empty one behind them; the signatures follow.
static bool read_text(struct reader *r, struct checkpoint *c)
{
    *c = (struct checkpoint){0};
    const struct slice name = next_line(r), size = next_line(r), root = next_line(r), empty = next_line(r);
    if (r->failed || name.size == 0 || name.size >= sizeof c->name || size.size == 0 || size.size > 19 || empty.size)
        return false;
    memcpy(c->name, name.data, name.size);
    for (size_t i = 0; i < size.size; i++) c->size = 10 * c->size + (uint64_t)(size.data[i] - '0');
    if (strlen(c->name) != name.size || strpbrk(c->name, " +") || !unbase64(root, c->root.bytes, sizeof c->root.bytes))
        return false;
    char again[CHECKPOINT_NAME_SIZE + BASE64_ROOM];  // finds other characters than digits, and leading zeros
    return write_text(again, c) + 1 == r->at && memcmp(again, r->data, r->at - 1) == 0;
}

// Reads a signature line. False: it isn't one.
static bool read_signature(struct reader *r, struct slice *name, struct slice *signature)
{
    const struct slice line = next_line(r);
    if (r->failed || line.size < DASH_SIZE || memcmp(line.data, DASH, DASH_SIZE) != 0) return false;
    *name = (struct slice){line.data + DASH_SIZE, line.size - DASH_SIZE};
    const uint8_t *space = memchr(name->data, ' ', name->size);
    if (!space || space == name->data) return false;
    *signature = (struct slice){space + 1, (size_t)(line.data + line.size - space) - 1};
    name->size = (size_t)(space - name->data);
    return signature->size > 0;
}

enum core_err checkpoint_read(struct slice note, struct checkpoint *c)
{
    struct reader r = reader_over(note.data, note.size);
    struct slice name, signature;
    if (note.size > CHECKPOINT_MAX) return CORE_ERR_TOO_LARGE;
    if (!read_text(&r, c) || r.at == r.size) return CORE_ERR_MALFORMED;
    while (r.at < r.size)
        if (!read_signature(&r, &name, &signature)) return CORE_ERR_MALFORMED;
    return CORE_ERR_OK;
}

enum core_err checkpoint_signed_by(struct slice note, const struct core_id *id)
{
    struct checkpoint c;
    struct reader r = reader_over(note.data, note.size);
    struct slice name, signature;
    uint8_t own[KEY_ID_SIZE], bytes[SIGNED_SIZE];
    if (note.size > CHECKPOINT_MAX || !read_text(&r, &c)) return CORE_ERR_MALFORMED;
    const size_t text = r.at - 1;
    key_id(c.name, ED25519, id, own);
    while (r.at < r.size && read_signature(&r, &name, &signature)) {
        // a witness's signature
        if (name.size != strlen(c.name) || memcmp(name.data, c.name, name.size) != 0) continue;
        if (!unbase64(signature, bytes, sizeof bytes) || memcmp(bytes, own, sizeof own) != 0) continue;
        const bool good = crypto_sign_verify_detached(bytes + KEY_ID_SIZE, note.data, text, id->bytes) == 0;
        return good ? CORE_ERR_OK : CORE_ERR_BAD_SIGNATURE;
    }
    return CORE_ERR_NOT_FOUND;
}

// ---- witnesses ----

enum core_err checkpoint_witness_read(const char *text, struct checkpoint_witness *witness, const char **rest)
{
    static const char letters[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/=";
    uint8_t number[KEY_ID_SIZE], key[1 + CORE_ID_SIZE];
    char hex[2 * KEY_ID_SIZE + 1];
    const size_t size = strcspn(text, "+ ");
    *witness = (struct checkpoint_witness){0};
    if (!size || size >= sizeof witness->name || text[size] != '+' || !text_is_plain(text, size))
        return CORE_ERR_MALFORMED;
    memcpy(witness->name, text, size);
    const char *id = text + size + 1;
    if (strcspn(id, "+") != 2 * KEY_ID_SIZE || !id[2 * KEY_ID_SIZE]) return CORE_ERR_MALFORMED;
    const char *encoded = id + sizeof hex;
    *rest = encoded + strspn(encoded, letters);
    const struct slice all = {(const uint8_t *)encoded, (size_t)(*rest - encoded)};
    if (all.size < 4 || !unbase64((struct slice){all.data, 4}, key, 3)) return CORE_ERR_MALFORMED;
    if (key[0] != ED25519_COSIGNER) return CORE_ERR_UNSUPPORTED;
    if (!unbase64(all, key, sizeof key)) return CORE_ERR_MALFORMED;
    memcpy(witness->key.bytes, key + 1, CORE_ID_SIZE);
    key_id(witness->name, ED25519_COSIGNER, &witness->key, number);
    hex_encode(hex, number, sizeof number);
    return strncmp(hex, id, sizeof hex - 1) == 0 ? CORE_ERR_OK : CORE_ERR_MALFORMED;
}

// `cosignature`: the key's id, the time in big-endian order, and the signature.
static bool cosignature_holds(const struct checkpoint *c, const struct core_id *key,
                              const uint8_t cosignature[COSIGNED_SIZE], uint64_t *time_s)
{
    char message[64 + CHECKPOINT_NAME_SIZE + BASE64_ROOM];
    *time_s = 0;
    for (int i = 0; i < 8; i++) *time_s = *time_s << 8 | cosignature[KEY_ID_SIZE + i];
    size_t size = (size_t)snprintf(message, sizeof message, "cosignature/v1\ntime %llu\n", (unsigned long long)*time_s);
    size += write_text(message + size, c);
    return *time_s <= INT64_MAX &&
           crypto_sign_verify_detached(cosignature + KEY_ID_SIZE + 8, (const uint8_t *)message, size, key->bytes) == 0;
}

enum core_err checkpoint_cosigned_by(struct slice note, const struct checkpoint_witness *witness, uint64_t *time_s,
                                     struct slice *line)
{
    struct checkpoint c;
    struct reader r = reader_over(note.data, note.size);
    struct slice name, signature;
    uint8_t own[KEY_ID_SIZE], bytes[COSIGNED_SIZE];
    if (!read_text(&r, &c)) return CORE_ERR_MALFORMED;
    key_id(witness->name, ED25519_COSIGNER, &witness->key, own);
    for (size_t from = r.at; r.at < r.size && read_signature(&r, &name, &signature); from = r.at) {
        if (name.size != strlen(witness->name) || memcmp(name.data, witness->name, name.size) != 0) continue;
        if (!unbase64(signature, bytes, sizeof bytes) || memcmp(bytes, own, sizeof own) != 0) continue;
        *line = (struct slice){note.data + from, r.at - from};
        return cosignature_holds(&c, &witness->key, bytes, time_s) ? CORE_ERR_OK : CORE_ERR_BAD_SIGNATURE;
    }
    return CORE_ERR_NOT_FOUND;
}

void checkpoint_request_write(struct writer *w, struct slice note, const struct tlog_hash *leaves, uint64_t old,
                              uint64_t count)
{
    struct tlog_hash proof[TLOG_PROOF_MAX];
    char line[BASE64_ROOM];
    const uint32_t hashes = tlog_consistency(leaves, old, count, proof);
    write_bytes(w, line, (size_t)snprintf(line, sizeof line, "old %llu\n", (unsigned long long)old));
    for (uint32_t i = 0; i < hashes; i++) {
        base64(proof[i].bytes, sizeof proof[i].bytes, line);
        write_bytes(w, line, strlen(line));
        write_u8(w, '\n');
    }
    write_u8(w, '\n');
    write_bytes(w, note.data, note.size);
}

bool checkpoint_conflict_read(struct slice body, uint64_t *size)
{
    if (body.size < 2 || body.size > 20 || body.data[body.size - 1] != '\n') return false;
    *size = 0;
    for (size_t i = 0; i + 1 < body.size; i++) {
        if (body.data[i] < '0' || body.data[i] > '9') return false;
        *size = 10 * *size + (uint64_t)(body.data[i] - '0');
    }
    return true;
}
