#include "mesh/identity/charter.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "mesh/identity/card.h"

static const char domain[] = "mycel charter v1";

static bool name_byte(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' || c == '_' ||
           c == '-';
}

bool charter_name_valid(const char *name)
{
    size_t length = strnlen(name, CHARTER_NAME_MAX + 1);
    if (length == 0 || length > CHARTER_NAME_MAX || strchr("._-", name[0])) return false;
    for (size_t i = 0; i < length; i++)
        if (!name_byte(name[i])) return false;
    return true;
}

void charter_name_write(struct writer *w, const char *name)
{
    const size_t length = strlen(name);
    write_u8(w, (uint8_t)length);
    write_bytes(w, name, length);
}

bool charter_name_read(struct reader *r, char out[CHARTER_NAME_MAX + 1])
{
    const uint32_t length = read_u8(r);
    memset(out, 0, CHARTER_NAME_MAX + 1);
    if (length > CHARTER_NAME_MAX) return false;
    read_bytes(r, out, length);
    return !r->failed && strlen(out) == length && charter_name_valid(out);
}

static uint8_t version_of(const struct charter *c)
{
    if (charter_is_public(c)) return CHARTER_PUBLIC_VERSION;
    return charter_is_cluster(c) ? CHARTER_CLUSTER_VERSION : CHARTER_VERSION;
}

static void write_body(struct writer *w, const struct charter *c)
{
    write_u8(w, version_of(c));
    write_u8(w, (uint8_t)c->fault_model);
    write_u8(w, (uint8_t)c->policy);
    write_u16(w, c->protocol);
    write_u64(w, c->created_s);
    write_bytes(w, c->nonce, sizeof c->nonce);
    charter_name_write(w, c->name);
    write_u8(w, (uint8_t)c->founder_count);
    for (uint32_t i = 0; i < c->founder_count; i++) write_bytes(w, c->founders[i].bytes, CORE_ID_SIZE);
    write_bytes(w, c->cards, c->cards_size);
}

static enum core_err create(const struct core_key *founder, const char *name, enum charter_fault_model model,
                            enum charter_policy policy, uint64_t created_s, const uint8_t nonce[CHARTER_NONCE_SIZE],
                            struct charter *out)
{
    if (!charter_name_valid(name)) return CORE_ERR_USAGE;
    check(model == FAULT_TRUSTED || model == FAULT_BYZANTINE);
    *out = (struct charter){.fault_model = model,
                            .policy = policy,
                            .protocol = CHARTER_PROTOCOL,
                            .created_s = created_s,
                            .founders = {founder->id},
                            .founder_count = 1};
    memcpy(out->name, name, strlen(name));
    memcpy(out->nonce, nonce, CHARTER_NONCE_SIZE);
    uint8_t body[CHARTER_MAX];
    struct writer w = writer_over(body, sizeof body);
    write_body(&w, out);
    check(!w.overflowed);
    out->id = hash_bytes(body, w.size);
    out->signatures[0] = sign_make(founder, domain, body, w.size);
    return CORE_ERR_OK;
}

enum core_err charter_create(const struct core_key *founder, const char *name, enum charter_fault_model model,
                             uint64_t created_s, const uint8_t nonce[CHARTER_NONCE_SIZE], struct charter *out)
{
    return create(founder, name, model, POLICY_INVITATION, created_s, nonce, out);
}

enum core_err charter_create_cluster(const struct core_key *founder, const char *name, uint64_t created_s,
                                     const uint8_t nonce[CHARTER_NONCE_SIZE], struct charter *out)
{
    return create(founder, name, FAULT_TRUSTED, POLICY_ENROLMENT, created_s, nonce, out);
}

static int by_key(const void *a, const void *b)
{
    return id_compare(&((const struct card *)a)->key, &((const struct card *)b)->key);
}

enum core_err charter_create_public(struct card *cards, uint32_t count, struct charter *out)
{
    if (count < CHARTER_STEWARDS_LEAST || count > CHARTER_FOUNDERS_MAX) return CORE_ERR_USAGE;
    qsort(cards, count, sizeof *cards, by_key);
    *out = (struct charter){
        .fault_model = FAULT_BYZANTINE, .policy = POLICY_PUBLIC, .protocol = CHARTER_PROTOCOL, .founder_count = count};
    memcpy(out->name, cards[0].mesh_name, sizeof out->name);
    struct writer w = writer_over(out->cards, sizeof out->cards);
    for (uint32_t i = 0; i < count; i++) {
        if (strcmp(cards[i].mesh_name, out->name) != 0) return CORE_ERR_WRONG_MESH;
        if (i > 0 && id_equal(&cards[i - 1].key, &cards[i].key)) return CORE_ERR_EXISTS;
        out->founders[i] = cards[i].key;
        out->signatures[i] = cards[i].signature;
        charter_name_write(&w, cards[i].name);
        card_addresses_write(&w, &cards[i].addresses);
    }
    check(!w.overflowed);
    out->cards_size = (uint32_t)w.size;
    uint8_t bytes[CHARTER_MAX];
    out->id = hash_bytes(bytes, charter_encode(out, bytes) - (size_t)count * CORE_SIG_SIZE);
    return CORE_ERR_OK;
}

// Reads the parts of a card that follow the founders' keys.
static bool read_card(struct reader *r, struct card *out)
{
    return charter_name_read(r, out->name) && card_addresses_read(r, &out->addresses);
}

void charter_card(const struct charter *charter, uint32_t index, struct card *out)
{
    check(charter_is_public(charter) && index < charter->founder_count);
    struct reader r = reader_over(charter->cards, charter->cards_size);
    *out = (struct card){.key = charter->founders[index], .signature = charter->signatures[index]};
    memcpy(out->mesh_name, charter->name, sizeof out->mesh_name);
    for (uint32_t i = 0; i <= index; i++) {
        const bool is_read = read_card(&r, out);
        check(is_read);
    }
}

size_t charter_encode(const struct charter *charter, uint8_t out[CHARTER_MAX])
{
    struct writer w = writer_over(out, CHARTER_MAX);
    write_body(&w, charter);
    for (uint32_t i = 0; i < charter->founder_count; i++) write_bytes(&w, charter->signatures[i].bytes, CORE_SIG_SIZE);
    check(!w.overflowed);
    return w.size;
}

// A public charter has no field that the cards don't determine.
static bool read_cards(struct reader *r, struct charter *c)
{
    static const uint8_t zeros[CHARTER_NONCE_SIZE];
    struct reader again = *r;
    struct card card;
    for (uint32_t i = 0; i < c->founder_count; i++)
        if (!read_card(r, &card)) return false;
    c->cards_size = (uint32_t)(r->at - again.at);
    read_bytes(&again, c->cards, c->cards_size);
    if (c->created_s || memcmp(c->nonce, zeros, sizeof zeros) != 0) return false;
    return c->fault_model == FAULT_BYZANTINE && charter_is_public(c) && c->founder_count >= CHARTER_STEWARDS_LEAST;
}

static bool has_signed(const struct charter *c, uint32_t index, struct slice body)
{
    if (!charter_is_public(c))
        return sign_valid(&c->founders[index], domain, body.data, body.size, &c->signatures[index]);
    struct card card;
    uint8_t bytes[CARD_MAX];
    charter_card(c, index, &card);
    const size_t size = card_encode(&card, bytes);
    return card_decode((struct slice){bytes, size}, &card) == CORE_ERR_OK;
}

// Reads the body; false where it is not one that `write_body` would have written.
static bool read_body(struct reader *r, uint8_t version, struct charter *c)
{
    c->fault_model = read_u8(r);
    c->policy = read_u8(r);
    c->protocol = read_u16(r);
    c->created_s = read_u64(r);
    read_bytes(r, c->nonce, sizeof c->nonce);
    if (!charter_name_read(r, c->name)) return false;
    c->founder_count = read_u8(r);
    if (c->founder_count == 0 || c->founder_count > CHARTER_FOUNDERS_MAX) return false;
    for (uint32_t i = 0; i < c->founder_count; i++) {
        read_bytes(r, c->founders[i].bytes, CORE_ID_SIZE);
        if (i > 0 && id_compare(&c->founders[i - 1], &c->founders[i]) >= 0) return false;  // sorted, no one twice
    }
    if (r->failed) return false;
    if (version == CHARTER_PUBLIC_VERSION) return read_cards(r, c);
    if (version == CHARTER_CLUSTER_VERSION) return c->fault_model == FAULT_TRUSTED && c->policy == POLICY_ENROLMENT;
    return (c->fault_model == FAULT_TRUSTED || c->fault_model == FAULT_BYZANTINE) && c->policy == POLICY_INVITATION;
}

enum core_err charter_decode(struct slice bytes, struct charter *out)
{
    *out = (struct charter){0};
    if (bytes.size == 0 || bytes.size > CHARTER_MAX) return CORE_ERR_MALFORMED;
    struct reader r = reader_over(bytes.data, bytes.size);
    const uint8_t version = read_u8(&r);
    if (version < CHARTER_VERSION || version > CHARTER_PUBLIC_VERSION) return CORE_ERR_UNKNOWN_VERSION;
    if (!read_body(&r, version, out)) return CORE_ERR_MALFORMED;
    size_t body = r.at;
    for (uint32_t i = 0; i < out->founder_count; i++) read_bytes(&r, out->signatures[i].bytes, CORE_SIG_SIZE);
    if (!reader_finished(&r)) return CORE_ERR_MALFORMED;
    if (out->protocol != CHARTER_PROTOCOL) return CORE_ERR_UNKNOWN_VERSION;
    for (uint32_t i = 0; i < out->founder_count; i++)
        if (!has_signed(out, i, (struct slice){bytes.data, body})) return CORE_ERR_BAD_SIGNATURE;
    out->id = hash_bytes(bytes.data, body);
    return CORE_ERR_OK;
}

bool charter_is_cluster(const struct charter *charter)
{
    return charter->policy == POLICY_ENROLMENT;
}

bool charter_is_public(const struct charter *charter)
{
    return charter->policy == POLICY_PUBLIC;
}

bool charter_is_founder(const struct charter *charter, const struct core_id *id)
{
    if (charter_is_public(charter)) return false;
    for (uint32_t i = 0; i < charter->founder_count; i++)
        if (id_equal(&charter->founders[i], id)) return true;
    return false;
}

const char *charter_fault_model_name(enum charter_fault_model model)
{
    return model == FAULT_BYZANTINE ? "byzantine" : "trusted";
}
