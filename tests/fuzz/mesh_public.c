// Any bytes as a card, a charter, a guest's certificate and a public link, with every signature valid; also as changes
// to a valid charter and to a link's mirrors. What decodes is encoded again to the same bytes.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "fuzz/any_signature.h"
#include "fuzz/input.h"
#include "mesh/address_block.h"
#include "mesh/identity/certificate.h"
#include "mesh/identity/public_link.h"

static struct charter valid;

static void make_valid(void)
{
    const struct address_list at = {.items = {{.host = "example.org", .port = 1}}, .count = 1};
    struct card cards[CHARTER_STEWARDS_LEAST];
    check(sign_start() == CORE_ERR_OK);
    for (uint8_t i = 0; i < (uint8_t)CHARTER_STEWARDS_LEAST; i++) {
        const struct core_key key = sign_key_from_seed((uint8_t[CORE_SEED_SIZE]){i});
        check(card_make(&key, "fuzz", "s", &at, &cards[i]) == CORE_ERR_OK);
    }
    check(charter_create_public(cards, CHARTER_STEWARDS_LEAST, &valid) == CORE_ERR_OK);
}

static void as_text(const char *text)
{
    static struct public_link link;
    struct card card;
    char why[TOKEN_WHY_MAX], again[PUBLIC_LINK_TEXT_MAX];
    uint8_t block[ADDRESS_BLOCK_SIZE];
    (void)address_block_of(text, block);
    (void)!card_text_decode(text, &card, why);
    if (public_link_decode(text, &link, why)) return;
    const struct slice mirrors = {(const uint8_t *)link.mirrors, strnlen(link.mirrors, sizeof link.mirrors)};
    check(mirrors_read(mirrors, &(struct mirrors){0}));
    public_link_encode(&link.mesh, &link.roster, mirrors, again);
    check(public_link_decode(again, &link, why) == CORE_ERR_OK);
}

static void as_charter(struct slice bytes)
{
    static struct charter charter;
    static struct roster roster;
    uint8_t again[CHARTER_MAX];
    char link[PUBLIC_LINK_TEXT_MAX];
    if (charter_decode(bytes, &charter)) return;
    check(charter_encode(&charter, again) == bytes.size && memcmp(again, bytes.data, bytes.size) == 0);
    check(roster_build(&roster, &charter, (struct slice){0}) == CORE_ERR_OK);
    public_link_encode(&charter.id, &roster, (struct slice){(const uint8_t *)"https://example.org/run", 23}, link);
    as_text(link);
}

// The fuzzer can't guess a checksum, so this makes the frame.
static void as_link_body(struct slice bytes)
{
    const struct token_form form = {.prefix = "mycelpublic1", .noun = "link", .body_max = PUBLIC_LINK_MAX};
    char text[PUBLIC_LINK_TEXT_MAX];
    if (bytes.size > PUBLIC_LINK_MAX) return;
    token_text_encode(&form, bytes, text);
    as_text(text);
}

static void as_mirrors_of_link(struct slice bytes)
{
    static struct roster roster;
    static struct public_link link;
    char text[PUBLIC_LINK_TEXT_MAX], why[TOKEN_WHY_MAX];
    uint8_t mirrors[2 * MIRRORS_TEXT_SIZE] = "https://a.example/run http://b.example";
    struct reader in = reader_over(bytes.data, bytes.size);
    const struct slice changed = {mirrors, input_spoil(&in, mirrors, strlen((char *)mirrors), sizeof mirrors)};
    check(roster.count || roster_build(&roster, &valid, (struct slice){0}) == CORE_ERR_OK);
    public_link_encode(&valid.id, &roster, changed, text);
    const bool is_read = public_link_decode(text, &link, why) == CORE_ERR_OK;
    check(is_read == mirrors_read(changed, &(struct mirrors){0}));
    check(!is_read || (strlen(link.mirrors) == changed.size && memcmp(link.mirrors, mirrors, changed.size) == 0));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct slice bytes = {data, size};
    struct card card;
    struct certificate certificate;
    uint8_t again[CHARTER_MAX];
    if (!valid.founder_count) make_valid();
    if (card_decode(bytes, &card) == CORE_ERR_OK)
        check(card_encode(&card, again) == size && memcmp(again, data, size) == 0);
    if (certificate_verify_guest(bytes, &valid, &certificate) == CORE_ERR_OK)
        check(certificate_verify(bytes, &valid, NULL, 0, &certificate) != CORE_ERR_OK);
    as_charter(bytes);
    as_link_body(bytes);
    as_mirrors_of_link(bytes);
    const size_t whole = charter_encode(&valid, again);
    for (size_t i = 0; i + 3 <= size; i += 3) again[(size_t)(data[i] << 8 | data[i + 1]) % whole] = data[i + 2];
    as_charter((struct slice){again, whole});
    char *text = calloc(size + 1, 1);
    if (text && size) as_text(memcpy(text, data, size));
    free(text);
    return 0;
}
