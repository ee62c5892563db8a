#include "mesh/identity/invitation.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "core/check.h"
#include "mesh/identity/token_text.h"

// The token's body: mesh, sponsor, secret, u64 expiry, u8 uses, address list.
enum { BODY_MAX = 32 + 32 + INVITATION_SECRET_SIZE + 8 + 1 + ADDRESS_LIST_BYTES };

enum { EPHEMERAL = 128 };  // added to the uses

static const struct token_form form = {.prefix = "mycel1", .noun = "token", .body_max = BODY_MAX};

_Static_assert(TOKEN_TEXT_SIZE(BODY_MAX) <= INVITATION_TEXT_MAX, "token text");
_Static_assert((int)TOKEN_WHY_MAX == INVITATION_WHY_MAX, "a token's error");

// ---- the token ----

// `domain` with its NUL.
static struct core_hash of_secret(struct slice domain, const uint8_t secret[INVITATION_SECRET_SIZE])
{
    struct hash_state s;
    hash_begin(&s);
    hash_add(&s, domain.data, domain.size);
    hash_add(&s, secret, INVITATION_SECRET_SIZE);
    return hash_end(&s);
}

struct core_hash invitation_pass(const uint8_t secret[INVITATION_SECRET_SIZE])
{
    static const char domain[] = "mycel join pass v1";
    return of_secret((struct slice){(const uint8_t *)domain, sizeof domain}, secret);
}

struct core_hash invitation_id(const uint8_t secret[INVITATION_SECRET_SIZE])
{
    static const char domain[] = "mycel invitation v1";
    return of_secret((struct slice){(const uint8_t *)domain, sizeof domain}, secret);
}

size_t invitation_encode(const struct invitation *in, char out[INVITATION_TEXT_MAX])
{
    uint8_t raw[BODY_MAX], list[ADDRESS_LIST_BYTES];
    check(in->uses > 0 && in->uses <= INVITATION_USES_MAX);
    size_t list_size = address_long_list_encode(&in->addresses, list);
    struct writer w = writer_over(raw, sizeof raw);
    write_bytes(&w, in->mesh.bytes, CORE_HASH_SIZE);
    write_bytes(&w, in->sponsor.bytes, CORE_ID_SIZE);
    write_bytes(&w, in->secret, INVITATION_SECRET_SIZE);
    write_u64(&w, in->expires_s);
    write_u8(&w, (uint8_t)(in->uses | (in->ephemeral ? EPHEMERAL : 0)));
    write_bytes(&w, list, list_size);
    check(!w.overflowed);
    const size_t length = token_text_encode(&form, (struct slice){raw, w.size}, out);
    sodium_memzero(raw, sizeof raw);
    return length;
}

#define BECAUSE(err, ...) (snprintf(why, INVITATION_WHY_MAX, __VA_ARGS__), (err))

static enum core_err read_raw(const uint8_t *raw, size_t size, struct invitation *out)
{
    struct reader r = reader_over(raw, size);
    read_bytes(&r, out->mesh.bytes, CORE_HASH_SIZE);
    read_bytes(&r, out->sponsor.bytes, CORE_ID_SIZE);
    read_bytes(&r, out->secret, INVITATION_SECRET_SIZE);
    out->expires_s = read_u64(&r);
    const uint8_t uses = read_u8(&r);
    out->uses = uses & (EPHEMERAL - 1);
    out->ephemeral = uses & EPHEMERAL;
    struct slice list = {raw + r.at, r.size - r.at};
    if (r.failed || out->uses == 0 || out->uses > INVITATION_USES_MAX) return CORE_ERR_MALFORMED;
    return address_long_list_decode(list, &out->addresses);
}

enum core_err invitation_decode(const char *text, struct invitation *out, char why[INVITATION_WHY_MAX])
{
    uint8_t raw[BODY_MAX];
    size_t size;
    *out = (struct invitation){0};
    enum core_err err = token_text_decode(&form, text, raw, &size, why);
    if (err) return err;
    err = read_raw(raw, size, out);
    sodium_memzero(raw, sizeof raw);
    return err ? BECAUSE(err, "the token is malformed") : CORE_ERR_OK;
}

enum core_err invitation_check(const struct invitation *in, uint64_t now_s, const struct core_hash *mesh,
                               char why[INVITATION_WHY_MAX])
{
    why[0] = '\0';
    if (mesh && !hash_equal(mesh, &in->mesh)) {
        char ours[2 * CORE_HASH_SIZE + 1], theirs[2 * CORE_HASH_SIZE + 1];
        hex_encode(ours, mesh->bytes, CORE_HASH_SIZE);
        hex_encode(theirs, in->mesh.bytes, CORE_HASH_SIZE);
        return BECAUSE(CORE_ERR_WRONG_MESH, "the token is for mesh %.8s; this home belongs to mesh %.8s", theirs, ours);
    }
    if (now_s >= in->expires_s) {
        const unsigned long long ago_s = now_s - in->expires_s;
        static const struct {
            unsigned long long seconds;
            const char *name;
        } units[] = {{86400, "day"}, {3600, "hour"}, {60, "minute"}, {1, "second"}};
        size_t unit = 0;
        while (unit < 3 && ago_s < units[unit].seconds) unit++;
        const unsigned long long count = ago_s / units[unit].seconds;
        return BECAUSE(CORE_ERR_EXPIRED, "the token expired %llu %s%s ago", count, units[unit].name,
                       count == 1 ? "" : "s");
    }
    return CORE_ERR_OK;
}

// ---- the sponsor's ledger ----

bool invitation_is_open(const struct invitation_entry *e, uint64_t now_s)
{
    return !e->revoked && e->used < e->uses && now_s < e->expires_s;
}

enum core_err invitations_add(struct invitations *ledger, const uint8_t secret[INVITATION_SECRET_SIZE], uint64_t now_s,
                              uint64_t ttl_s, uint32_t uses, uint32_t roles)
{
    if (uses == 0 || uses > INVITATION_USES_MAX || ttl_s == 0) return CORE_ERR_USAGE;
    uint32_t place = ledger->count;
    if (place == INVITATIONS_MAX) {
        for (place = 0; place < INVITATIONS_MAX && invitation_is_open(&ledger->entries[place], now_s); place++) {}
        if (place == INVITATIONS_MAX) return CORE_ERR_LIMIT;
        memmove(&ledger->entries[place], &ledger->entries[place + 1],
                (INVITATIONS_MAX - 1 - place) * sizeof ledger->entries[0]);
        place = --ledger->count;
    }
    struct invitation_entry *e = &ledger->entries[place];
    *e = (struct invitation_entry){
        .id = invitation_id(secret), .created_s = now_s, .expires_s = now_s + ttl_s, .uses = uses, .roles = roles};
    memcpy(e->secret, secret, sizeof e->secret);
    ledger->count++;
    return CORE_ERR_OK;
}

bool invitations_open(const struct invitations *ledger, uint64_t now_s)
{
    for (uint32_t i = 0; i < ledger->count; i++)
        if (invitation_is_open(&ledger->entries[i], now_s)) return true;
    return false;
}

struct invitation_entry *invitations_find(struct invitations *ledger, const struct core_hash *id)
{
    for (uint32_t i = 0; i < ledger->count; i++)
        if (hash_equal(&ledger->entries[i].id, id)) return &ledger->entries[i];
    return NULL;
}

enum core_err invitations_use(struct invitations *ledger, const struct core_hash *id, const struct core_id *joiner,
                              uint64_t now_s)
{
    struct invitation_entry *e = invitations_find(ledger, id);
    if (!e) return CORE_ERR_NOT_FOUND;
    if (e->revoked) return CORE_ERR_REVOKED;
    if (now_s >= e->expires_s) return CORE_ERR_EXPIRED;
    for (uint32_t i = 0; i < e->used; i++)
        if (id_equal(&e->joined[i], joiner)) return CORE_ERR_OK;
    if (e->used >= e->uses) return CORE_ERR_USED_UP;
    e->joined[e->used++] = *joiner;
    return CORE_ERR_OK;
}

enum { LEDGER_VERSION = 1 };

size_t invitations_encode(const struct invitations *ledger, uint8_t out[INVITATIONS_BYTES])
{
    struct writer w = writer_over(out, INVITATIONS_BYTES);
    write_u8(&w, LEDGER_VERSION);
    write_u32(&w, ledger->count);
    for (uint32_t i = 0; i < ledger->count; i++) {
        const struct invitation_entry *e = &ledger->entries[i];
        write_bytes(&w, e->secret, sizeof e->secret);
        write_u64(&w, e->created_s);
        write_u64(&w, e->expires_s);
        write_u32(&w, e->uses);
        write_u32(&w, e->used);
        write_u32(&w, e->roles);
        write_u8(&w, e->revoked);
        for (uint32_t j = 0; j < e->used; j++) write_bytes(&w, e->joined[j].bytes, CORE_ID_SIZE);
    }
    check(!w.overflowed);
    return w.size;
}

enum core_err invitations_decode(struct slice bytes, struct invitations *out)
{
    *out = (struct invitations){0};
    struct reader r = reader_over(bytes.data, bytes.size);
    if (read_u8(&r) != LEDGER_VERSION) return CORE_ERR_UNKNOWN_VERSION;
    uint32_t count = read_u32(&r);
    if (count > INVITATIONS_MAX) return CORE_ERR_MALFORMED;
    for (; out->count < count; out->count++) {
        struct invitation_entry *e = &out->entries[out->count];
        read_bytes(&r, e->secret, sizeof e->secret);
        e->created_s = read_u64(&r);
        e->expires_s = read_u64(&r);
        e->uses = read_u32(&r);
        e->used = read_u32(&r);
        e->roles = read_u32(&r);
        uint8_t revoked = read_u8(&r);
        if (r.failed || e->uses > INVITATION_USES_MAX || e->used > e->uses || revoked > 1) return CORE_ERR_MALFORMED;
        e->revoked = revoked;
        for (uint32_t j = 0; j < e->used; j++) read_bytes(&r, e->joined[j].bytes, CORE_ID_SIZE);
        e->id = invitation_id(e->secret);
    }
    return reader_finished(&r) ? CORE_ERR_OK : CORE_ERR_MALFORMED;
}
