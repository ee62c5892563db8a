// Receipts: whoever has the request and the answer's tokens can check one, and nothing in it can be changed.
#include "llm/node/serve/http/receipt.h"

#include <stdio.h>
#include <string.h>

#include "unit_test.h"

#include "llm/api/request.h"

static const uint32_t tokens[] = {7, 300, 49151};

static json_t *make(const json_t *request, const char *id, uint32_t version)
{
    static const uint8_t seed[CORE_SEED_SIZE] = {1};
    const struct core_key key = sign_key_from_seed(seed);
    const struct receipt_facts facts = {
        .version = version,
        .id = id,
        .kind = "chat",
        .model = "m",
        .peer = "anna",
        .object = hash_bytes("m", 1),
        .request = request_hash(request),
        .tokens = tokens,
        .count = 3,
        .prompt = 9,
        .layers = 2,
        .seed = UINT64_MAX,
        .created_s = 1,
        .sampling_used = {.temperature = 0.7f, .top_p = 1, .repeat = 1.1f, .top_k = 20}};
    json_t *receipt = receipt_make(&facts, &key);
    assert_non_null(receipt);
    return receipt;
}

static void nothing_in_a_receipt_can_be_changed(void **state)
{
    json_t *request = json_loads("{\"b\": 0.5, \"a\": [1]}", 0, NULL),
           *same = json_loads("{\"a\":[1],\"b\":5e-1}", 0, NULL);
    json_t *receipt = make(request, "x", 1), *value;
    const char *key;
    struct core_hash hash = request_hash(same);
    assert_true(receipt_is_signed(receipt) && receipt_is_of(receipt, &hash));
    assert_string_equal(json_string_value(json_object_get(receipt, "seed")), "18446744073709551615");
    json_object_set_new(same, "b", json_real(0.25));
    hash = request_hash(same);
    assert_false(receipt_is_of(receipt, &hash));
    assert_true(receipt_has(receipt, tokens, 3));
    assert_false(receipt_has(receipt, tokens, 2) || receipt_has(receipt, (const uint32_t[]){7, 301, 49151}, 3));
    json_object_foreach(receipt, key, value)
    {
        json_t *changed = json_deep_copy(receipt);
        json_object_set_new(changed, key, json_string("other"));
        if (receipt_is_signed(changed)) fail_msg("%s can be changed", key);
        json_decref(changed);
    }
    assert_false(receipt_is_signed(NULL) || receipt_is_signed(request));
    json_decref(receipt);
    json_decref(request);
    json_decref(same);
}

// Peers that run no templates take those of version 2 for none.
static void versions_are_signed_apart(void **state)
{
    json_t *request = json_object(), *first = make(request, "x", 1), *second = make(request, "x", 2);
    assert_true(receipt_is_signed(first) && receipt_is_signed(second));
    assert_null(json_object_get(first, "now"));
    assert_int_equal(json_integer_value(json_object_get(second, "now")), 1);
    struct sampling_defaults first_drawn, drawn;
    assert_true(receipt_drawn(first, &first_drawn) && receipt_drawn(second, &drawn));
    assert_true(first_drawn.temperature == 1 && first_drawn.top_p == 1 && first_drawn.min_p == 0);
    assert_int_equal(first_drawn.top_k, 0);
    assert_true(drawn.temperature == 0.7f && drawn.top_p == 1 && drawn.min_p == 0 && drawn.repeat == 1.1f);
    assert_int_equal(drawn.top_k, 20);
    json_object_set_new(second, "receipt", json_integer(1));
    assert_false(receipt_is_signed(second));
    json_object_set_new(second, "receipt", json_integer(3));
    assert_false(receipt_is_signed(second));
    json_t *fourth = make(request, "x", 4);
    assert_true(receipt_is_signed(fourth) && json_object_get(fourth, "drawn"));
    json_decref(fourth);
    json_object_set_new(json_object_get(second, "drawn"), "top_p", json_integer(7));
    assert_false(receipt_drawn(second, &drawn));
    json_decref(request);
    json_decref(first);
    json_decref(second);
}

// Short texts could be guessed from hashes without salt.
static void documents_are_salted(void **state)
{
    static const uint8_t seed[CORE_SEED_SIZE] = {1};
    static const char said[] = "At five.";
    const struct core_key key = sign_key_from_seed(seed);
    const struct core_hash root = hash_bytes("texts", 5), other = hash_bytes("other", 5);
    char hex[2 * CORE_HASH_SIZE + 1];
    hex_encode(hex, root.bytes, CORE_HASH_SIZE);
    json_t *documents = json_pack("{s:s, s:[{s:i, s:s}]}", "root", hex, "passages", "number", 3, "hash", hex);
    const struct receipt_facts facts = {.version = 1,
                                        .id = "x",
                                        .kind = "chat",
                                        .model = "m",
                                        .peer = "anna",
                                        .documents = documents,
                                        .text = {(const uint8_t *)said, strlen(said)}};
    json_t *receipt = receipt_make(&facts, &key);
    const json_t *told = json_object_get(receipt, "documents"),
                 *passage = json_array_get(json_object_get(told, "passages"), 0);
    assert_int_equal(json_integer_value(json_object_get(receipt, "receipt")), 5);
    assert_true(receipt_is_signed(receipt));
    assert_string_not_equal(json_string_value(json_object_get(told, "root")), hex);
    assert_string_not_equal(json_string_value(json_object_get(passage, "hash")), hex);
    assert_true(receipt_salted(receipt, json_object_get(told, "root"), &root));
    assert_true(receipt_salted(receipt, json_object_get(passage, "hash"), &root));
    assert_false(receipt_salted(receipt, json_object_get(told, "root"), &other));
    assert_true(receipt_has_text(receipt, facts.text));
    assert_false(receipt_has_text(receipt, (struct slice){facts.text.data, 7}));
    json_decref(documents);
    json_decref(receipt);
}

static void the_last_ones_are_kept(void **state)
{
    static struct receipts all;
    json_t *found;
    char id[RECEIPT_ID_SIZE];
    for (int i = 0; i <= RECEIPTS_KEPT; i++) {
        snprintf(id, sizeof id, "chatcmpl-%d", i);
        receipts_add(&all, id, json_pack("{s:i}", "n", i));
    }
    assert_null(receipts_find(&all, "chatcmpl-0"));
    assert_null(receipts_find(&all, ""));
    found = receipts_find(&all, id);
    assert_int_equal(json_integer_value(json_object_get(found, "n")), RECEIPTS_KEPT);
    json_decref(found);
    receipts_clear(&all);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nothing_in_a_receipt_can_be_changed),
        cmocka_unit_test(versions_are_signed_apart),
        cmocka_unit_test(documents_are_salted),
        cmocka_unit_test(the_last_ones_are_kept),
    };
    return sign_start() ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
