#include "mesh/identity/roster.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "core/signed.h"

static const char domain[] = "mycel replacement v1";

enum { SIGNED_MAX = CORE_HASH_SIZE + REPLACEMENT_MAX };

const struct roster_steward *roster_find(const struct roster *roster, const struct core_id *id)
{
    for (uint32_t i = 0; i < roster->count; i++)
        if (id_equal(&roster->stewards[i].id, id)) return &roster->stewards[i];
    return NULL;
}

bool roster_has(const struct roster *roster, const struct core_id *id)
{
    return roster_find(roster, id);
}

uint32_t roster_quorum(const struct roster *roster)
{
    return 1 + 2 * roster->count / 3;
}

// ---- one replacement ----

static void write_body(struct writer *w, const struct replacement *r)
{
    write_u8(w, REPLACEMENT_VERSION);
    write_u32(w, r->serial);
    write_id(w, &r->leaves);
    write_slice(w, r->card);
}

static size_t signed_bytes(const struct replacement *r, const struct core_hash *mesh, uint8_t out[SIGNED_MAX])
{
    struct writer w = writer_over(out, SIGNED_MAX);
    write_hash(&w, mesh);
    write_body(&w, r);
    check(!w.overflowed);
    return w.size;
}

struct core_sig replacement_sign(const struct replacement *r, const struct core_hash *mesh, const struct core_key *key)
{
    uint8_t bytes[SIGNED_MAX];
    const size_t size = signed_bytes(r, mesh, bytes);
    return sign_make(key, domain, bytes, size);
}

static bool is_signed(const struct replacement *r, const struct core_hash *mesh, const struct core_id *signer,
                      const struct core_sig *signature)
{
    uint8_t bytes[SIGNED_MAX];
    const size_t size = signed_bytes(r, mesh, bytes);
    return sign_valid(signer, domain, bytes, size, signature);
}

bool replacement_write(struct writer *w, const struct replacement *r, const struct core_hash *mesh,
                       const struct roster *roster, uint32_t signers, const struct core_sig *signatures)
{
    uint32_t valid = 0, missing = roster_quorum(roster);
    for (uint32_t i = 0; i < roster->count && missing; i++) {
        if (!(signers >> i & 1) || !is_signed(r, mesh, &roster->stewards[i].id, &signatures[i])) continue;
        valid |= 1u << i;
        missing--;
    }
    if (missing) return false;
    uint8_t bytes[REPLACEMENT_MAX];
    struct writer one = writer_over(bytes, sizeof bytes);
    write_body(&one, r);
    write_u16(&one, (uint16_t)valid);
    for (uint32_t i = 0; i < roster->count; i++)
        if (valid >> i & 1) write_bytes(&one, signatures[i].bytes, CORE_SIG_SIZE);
    check(!one.overflowed);
    write_slice(w, (struct slice){bytes, one.size});
    return true;
}

// It has exactly a quorum of signatures, which bounds its size.
static enum core_err replacement_verify(struct slice bytes, const struct core_hash *mesh, const struct roster *roster,
                                        struct replacement *r)
{
    struct core_sig signatures[CHARTER_FOUNDERS_MAX];
    struct reader in = reader_over(bytes.data, bytes.size);
    if (read_u8(&in) != REPLACEMENT_VERSION) return in.failed ? CORE_ERR_MALFORMED : CORE_ERR_UNKNOWN_VERSION;
    r->serial = read_u32(&in);
    r->leaves = read_id(&in);
    r->card = read_slice(&in, CARD_MAX);
    const uint32_t signers = read_u16(&in), count = (uint32_t)__builtin_popcount(signers);
    for (uint32_t i = 0; i < roster->count; i++)
        if (signers >> i & 1) read_bytes(&in, signatures[i].bytes, CORE_SIG_SIZE);
    if (!reader_finished(&in) || signers >> roster->count || count > roster_quorum(roster)) return CORE_ERR_MALFORMED;
    if (r->serial != roster->serial + 1 || count < roster_quorum(roster)) return CORE_ERR_BAD_SIGNATURE;
    for (uint32_t i = 0; i < roster->count; i++)
        if (signers >> i & 1 && !is_signed(r, mesh, &roster->stewards[i].id, &signatures[i]))
            return CORE_ERR_BAD_SIGNATURE;
    return CORE_ERR_OK;
}

// ---- histories ----

static int by_id(const void *a, const void *b)
{
    return id_compare(&((const struct roster_steward *)a)->id, &((const struct roster_steward *)b)->id);
}

static void seat(struct roster_steward *steward, const struct card *card)
{
    *steward = (struct roster_steward){.id = card->key, .addresses = card->addresses};
    memcpy(steward->name, card->name, sizeof steward->name);
}

static enum core_err apply_one(struct roster *roster, const struct charter *charter, struct slice bytes)
{
    struct replacement r;
    struct card card;
    if (roster->serial == ROSTER_REPLACEMENTS_MAX) return CORE_ERR_LIMIT;
    enum core_err err = replacement_verify(bytes, &charter->id, roster, &r);
    if (!err) err = card_decode(r.card, &card);
    if (err) return err;
    if (strcmp(card.mesh_name, charter->name) != 0) return CORE_ERR_WRONG_MESH;
    const struct roster_steward *leaves = roster_find(roster, &r.leaves);
    if (!leaves || roster_has(roster, &card.key)) return CORE_ERR_REFUSED;
    seat(&roster->stewards[leaves - roster->stewards], &card);
    qsort(roster->stewards, roster->count, sizeof *roster->stewards, by_id);
    roster->serial++;
    return CORE_ERR_OK;
}

enum core_err roster_apply(struct roster *roster, const struct charter *charter, struct slice history)
{
    struct roster next = *roster;
    struct reader in = reader_over(history.data, history.size);
    for (uint32_t index = 0; in.at < in.size; index++) {
        const struct slice bytes = read_slice(&in, REPLACEMENT_MAX - 4);
        if (in.failed) return CORE_ERR_MALFORMED;
        const enum core_err err = index < roster->serial ? CORE_ERR_OK : apply_one(&next, charter, bytes);
        if (err) return err;
    }
    *roster = next;
    return CORE_ERR_OK;
}

enum core_err roster_build(struct roster *out, const struct charter *charter, struct slice history)
{
    struct card card;
    *out = (struct roster){.count = charter_is_public(charter) ? charter->founder_count : 0};
    for (uint32_t i = 0; i < out->count; i++) {
        charter_card(charter, i, &card);
        seat(&out->stewards[i], &card);
    }
    qsort(out->stewards, out->count, sizeof *out->stewards, by_id);
    return roster_apply(out, charter, history);
}

struct slice roster_history_prefix(struct slice history, uint32_t count)
{
    struct reader in = reader_over(history.data, history.size);
    size_t size = 0;
    for (uint32_t i = 0; i < count && in.at < in.size; i++) {
        (void)read_slice(&in, REPLACEMENT_MAX - 4);
        if (in.failed) break;
        size = in.at;
    }
    return (struct slice){history.data, size};
}
