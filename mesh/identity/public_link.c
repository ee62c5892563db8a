#include "mesh/identity/public_link.h"

#include <stdio.h>
#include <string.h>

#include "core/check.h"

#define PREFIX "mycelpublic"

static const struct token_form form = {.prefix = PREFIX "1", .noun = "link", .body_max = PUBLIC_LINK_MAX};

size_t public_link_encode(const struct core_hash *mesh, const struct roster *roster, struct slice mirrors,
                          char out[PUBLIC_LINK_TEXT_MAX])
{
    uint8_t body[PUBLIC_LINK_MAX];
    struct writer w = writer_over(body, sizeof body);
    write_bytes(&w, mesh->bytes, CORE_HASH_SIZE);
    write_u32(&w, roster->serial);
    write_u8(&w, (uint8_t)roster->count);
    for (uint32_t i = 0; i < roster->count; i++) {
        write_bytes(&w, roster->stewards[i].id.bytes, CORE_ID_SIZE);
        card_addresses_write(&w, &roster->stewards[i].addresses);
    }
    if (mirrors.size) write_bytes(&w, mirrors.data, mirrors.size);
    check(!w.overflowed);
    return token_text_encode(&form, (struct slice){body, w.size}, out);
}

bool public_link_is_in(const char *text)
{
    return strstr(text, PREFIX) != NULL;
}

static bool read_body(struct reader *r, struct public_link *out)
{
    struct roster *roster = &out->roster;
    read_bytes(r, out->mesh.bytes, CORE_HASH_SIZE);
    roster->serial = read_u32(r);
    const uint32_t count = read_u8(r);
    if (count < CHARTER_STEWARDS_LEAST || count > CHARTER_FOUNDERS_MAX) return false;
    for (; roster->count < count; roster->count++) {
        struct roster_steward *s = &roster->stewards[roster->count];
        read_bytes(r, s->id.bytes, CORE_ID_SIZE);
        if (!card_addresses_read(r, &s->addresses)) return false;
        if (roster->count && id_compare(&s[-1].id, &s->id) >= 0) return false;
    }
    struct mirrors mirrors;
    const struct slice rest = {r->data + r->at, r->size - r->at};
    if (r->failed || !mirrors_read(rest, &mirrors)) return false;
    memcpy(out->mirrors, rest.data, rest.size);
    return true;
}

enum core_err public_link_decode(const char *text, struct public_link *out, char why[TOKEN_WHY_MAX])
{
    uint8_t body[PUBLIC_LINK_MAX];
    size_t size;
    *out = (struct public_link){0};
    const enum core_err err = token_text_decode(&form, text, body, &size, why);
    if (err) return err;
    struct reader r = reader_over(body, size);
    if (read_body(&r, out)) return CORE_ERR_OK;
    snprintf(why, TOKEN_WHY_MAX, "the link is malformed");
    return CORE_ERR_MALFORMED;
}
