// A history of replacements that the input changes, while every signature is valid: the roster stays a sorted set of
// as many stewards, or the history is refused and changes nothing.
#include "core/check.h"
#include "fuzz/any_signature.h"
#include "fuzz/input.h"
#include "mesh/identity/roster.h"

enum { STEWARDS = 4, REPLACED = 3, ROOM = 4096 };

static struct charter charter;
static uint8_t history[ROOM];
static size_t history_size;

static void prepare(void)
{
    static const struct address_list addresses = {.count = 1, .items = {{.host = "steward.example", .port = 1}}};
    static const struct core_sig signatures[STEWARDS];
    static struct card cards[STEWARDS + REPLACED];
    static struct roster roster;
    uint8_t card[CARD_MAX];
    struct writer w = writer_over(history, sizeof history);
    check(sign_start() == CORE_ERR_OK);
    for (uint8_t i = 0; i < (uint8_t)(STEWARDS + REPLACED); i++) {
        const struct core_key key = sign_key_from_seed((uint8_t[CORE_SEED_SIZE]){i});
        check(card_make(&key, "fuzz", "steward", &addresses, &cards[i]) == CORE_ERR_OK);
    }
    check(!charter_create_public(cards, STEWARDS, &charter) && !roster_build(&roster, &charter, (struct slice){0}));
    for (uint32_t i = 0; i < REPLACED; i++) {
        const struct replacement r = {1 + i, cards[i].key, {card, card_encode(&cards[STEWARDS + i], card)}};
        check(replacement_write(&w, &r, &charter.id, &roster, 0xf, signatures));
    }
    history_size = w.size;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct roster roster;
    uint8_t bytes[ROOM];
    struct reader in = reader_over(data, size);
    if (!history_size) prepare();
    const uint32_t known = read_u8(&in) % REPLACED;
    check(!roster_build(&roster, &charter, roster_history_prefix((struct slice){history, history_size}, known)));
    memcpy(bytes, history, sizeof bytes);
    const struct slice spoilt = {bytes, input_spoil(&in, bytes, history_size, sizeof bytes)};
    const enum core_err err = roster_apply(&roster, &charter, spoilt);
    check(size > 1 || (!err && roster.serial == REPLACED));
    check(err ? roster.serial == known : roster_history_prefix(spoilt, roster.serial).size == spoilt.size);
    check(roster.count == STEWARDS);
    for (uint32_t i = 1; i < STEWARDS; i++) check(id_compare(&roster.stewards[i - 1].id, &roster.stewards[i].id) < 0);
    return 0;
}
