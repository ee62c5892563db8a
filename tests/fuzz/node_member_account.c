// Any bytes as a member's account of its contribution, and as the tree in a saved snapshot.
#include <stdlib.h>

#include "node/atlas/boxes.h"
#include "core/check.h"
#include "fuzz/input.h"
#include "gossip/reduce/aggregate.h"
#include "node/look/member_account.h"

// A valid account of the number 5, which the input spoils.
static size_t spoiled_account(struct reader *in, uint8_t *text, size_t room)
{
    static struct member_account own;
    struct writer w = writer_over(own.subtotal.bytes, sizeof own.subtotal.bytes);
    const struct exact five = exact_of_integer(5);
    aggregate_write_head(&w, 1, 1);
    aggregate_write_field(&w, &(struct aggregate_field){
                                  .form = AGGREGATE_NUMBER, .op = AGGREGATE_SUM, .length = 1, .count = 1, .parts = 1});
    exact_write(&w, &five);
    own.subtotal.parts = own.route_count = 1;
    own.subtotal.size = (uint16_t)w.size;
    json_t *json = member_account_json(&own);
    const size_t size = json_dumpb(json, (char *)text, room, JSON_COMPACT);
    json_decref(json);
    return input_spoil(in, text, size, room);
}

static bool read_account(const uint8_t *text, size_t size)
{
    static struct member_account told;
    json_t *json = json_loadb((const char *)text, size, 0, NULL);
    const bool is_account = member_account_read(json, &told);
    struct subtotal twice = told.subtotal;
    if (is_account) subtotal_add(&twice, 1, subtotal_bytes(&told.subtotal));
    check(!is_account || (twice.size <= SUBTOTAL_BYTES_MAX && told.route_count <= ACCOUNT_ROUTES_MAX));
    struct atlas_boxes boxes = {0};
    atlas_boxes_sum_tree(&boxes, &(struct atlas_snapshot){.total = json}, true);
    atlas_boxes_place(&boxes, 80);
    free(boxes.items);
    json_decref(json);
    return is_account;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    uint8_t text[2048];
    struct reader in = reader_over(data, size);
    const bool is_account = read_account(text, spoiled_account(&in, text, sizeof text));
    check(size > 0 || is_account);
    if (size) (void)read_account(data, size);
    return 0;
}
