#include "mesh/identity/card.h"

#include <stdio.h>
#include <string.h>

#include "core/check.h"

static const char domain[] = "mycel card v1";
static const struct token_form form = {.prefix = "mycelcard1", .noun = "card", .body_max = CARD_MAX};

static bool can_be_dialled(const struct address *a)
{
    return a->port && !address_is_any(a);
}

void card_addresses_write(struct writer *w, const struct address_list *addresses)
{
    uint8_t list[ADDRESS_LIST_BYTES];
    const size_t size = address_list_encode(addresses, list);
    check(size <= CARD_ADDRESS_BYTES);
    write_u8(w, (uint8_t)size);
    write_bytes(w, list, size);
}

bool card_addresses_read(struct reader *r, struct address_list *out)
{
    uint8_t list[CARD_ADDRESS_BYTES], again[ADDRESS_LIST_BYTES];
    const size_t size = read_u8(r);
    read_bytes(r, list, size);
    if (r->failed || address_list_decode((struct slice){list, size}, out)) return false;
    if (out->count == 0 || out->count > CARD_ADDRESSES_MAX) return false;
    for (uint32_t i = 0; i < out->count; i++)
        if (!can_be_dialled(&out->items[i])) return false;
    // A list has one encoding, so that a decoded card encodes to the bytes that were signed.
    return address_list_encode(out, again) == size && memcmp(list, again, size) == 0;
}

static void write_body(struct writer *w, const struct card *card)
{
    write_u8(w, CARD_VERSION);
    write_bytes(w, card->key.bytes, CORE_ID_SIZE);
    charter_name_write(w, card->mesh_name);
    charter_name_write(w, card->name);
    card_addresses_write(w, &card->addresses);
}

enum core_err card_make(const struct core_key *key, const char *mesh_name, const char *name,
                        const struct address_list *addresses, struct card *out)
{
    if (!charter_name_valid(mesh_name) || !charter_name_valid(name)) return CORE_ERR_USAGE;
    *out = (struct card){.key = key->id};
    snprintf(out->mesh_name, sizeof out->mesh_name, "%s", mesh_name);
    snprintf(out->name, sizeof out->name, "%s", name);
    struct address_list *own = &out->addresses;
    for (uint32_t i = 0; i < addresses->count && own->count < CARD_ADDRESSES_MAX; i++) {
        uint8_t list[ADDRESS_LIST_BYTES];
        if (!can_be_dialled(&addresses->items[i]) || address_list_has(own, &addresses->items[i])) continue;
        own->items[own->count++] = addresses->items[i];
        if (address_list_encode(own, list) > CARD_ADDRESS_BYTES) own->count--;
    }
    if (!own->count) return CORE_ERR_USAGE;
    uint8_t body[CARD_MAX];
    struct writer w = writer_over(body, sizeof body);
    write_body(&w, out);
    check(!w.overflowed);
    out->signature = sign_make(key, domain, body, w.size);
    return CORE_ERR_OK;
}

size_t card_encode(const struct card *card, uint8_t out[CARD_MAX])
{
    struct writer w = writer_over(out, CARD_MAX);
    write_body(&w, card);
    write_bytes(&w, card->signature.bytes, CORE_SIG_SIZE);
    check(!w.overflowed);
    return w.size;
}

enum core_err card_decode(struct slice bytes, struct card *out)
{
    *out = (struct card){0};
    if (bytes.size == 0 || bytes.size > CARD_MAX) return CORE_ERR_MALFORMED;
    struct reader r = reader_over(bytes.data, bytes.size);
    if (read_u8(&r) != CARD_VERSION) return CORE_ERR_UNKNOWN_VERSION;
    read_bytes(&r, out->key.bytes, CORE_ID_SIZE);
    if (!charter_name_read(&r, out->mesh_name) || !charter_name_read(&r, out->name) ||
        !card_addresses_read(&r, &out->addresses))
        return CORE_ERR_MALFORMED;
    const size_t body = r.at;
    read_bytes(&r, out->signature.bytes, CORE_SIG_SIZE);
    if (!reader_finished(&r)) return CORE_ERR_MALFORMED;
    return sign_valid(&out->key, domain, bytes.data, body, &out->signature) ? CORE_ERR_OK : CORE_ERR_BAD_SIGNATURE;
}

size_t card_text_encode(const struct card *card, char out[CARD_TEXT_MAX])
{
    uint8_t bytes[CARD_MAX];
    const size_t size = card_encode(card, bytes);
    return token_text_encode(&form, (struct slice){bytes, size}, out);
}

enum core_err card_text_decode(const char *text, struct card *out, char why[TOKEN_WHY_MAX])
{
    uint8_t bytes[CARD_MAX];
    size_t size;
    *out = (struct card){0};
    enum core_err err = token_text_decode(&form, text, bytes, &size, why);
    if (err) return err;
    err = card_decode((struct slice){bytes, size}, out);
    if (err) snprintf(why, TOKEN_WHY_MAX, "the card is invalid: %s", core_error_text(err));
    return err;
}
