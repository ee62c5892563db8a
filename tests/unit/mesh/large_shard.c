// A large model's shard over a private link: it is larger than the bulk queue and the receiver's window.
#include "unit/mesh/peers.h"

#include "mesh/buffer.h"

static void shard_arrives(enum link_way way)
{
    enum { SIZE = 200 << 20 };
    struct buffer *shard = buffer_new(SIZE);
    struct link_stats s;
    assert_non_null(shard);
    memset(buffer_data(shard), 1, SIZE);
    for (int i = 0; i < 2; i++) {
        struct links_options o = options_of(&peers[i]);
        o.bulk_ways = 1u << LINK_WAY_CURVE | 1u << way;
        o.host.bytes[0] = 1;
        open_with(i, &o);
    }
    dial(0, 1);
    until(joined(0, 1));
    // The first bulk opens the channel, and waits for that. The queue takes one such shard.
    const struct message m = {.type = MESSAGE_DATA, .bulk = buffer_slice(shard)};
    assert_int_equal(links_send_buffer(peers[0].links, &peers[1].key.id, &m, shard), CORE_ERR_OK);
    assert_int_equal(links_send_buffer(peers[0].links, &peers[1].key.id, &m, shard), CORE_ERR_WOULD_BLOCK);
    assert_true(links_stats_of(peers[0].links, &peers[1].key.id, &s) && s.waiting[LINK_CLASS_BULK] == 1);
    until(peers[1].bulk_bytes == SIZE || peers[0].down || peers[1].down);
    // The sender's credit comes back.
    const struct message small = {.type = MESSAGE_DATA, .bulk = {buffer_data(shard), 100}};
    assert_int_equal(links_send(peers[0].links, &peers[1].key.id, &small), CORE_ERR_OK);
    until(peers[1].bulk_bytes == SIZE + 100 || peers[0].down || peers[1].down);
    assert_int_equal(peers[0].down + peers[1].down, 0);
    assert_true(links_stats_of(peers[0].links, &peers[1].key.id, &s) && s.way == way);
    buffer_drop(shard);
}

static void it_passes_a_sealed_channel(void **state)
{
    shard_arrives(LINK_WAY_SEALED);
}

static void it_passes_shared_memory(void **state)
{
    shard_arrives(LINK_WAY_SHARED);
}

static void it_passes_libzmq(void **state)
{
    shard_arrives(LINK_WAY_CURVE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(it_passes_a_sealed_channel, setup, teardown),
        cmocka_unit_test_setup_teardown(it_passes_shared_memory, setup, teardown),
        cmocka_unit_test_setup_teardown(it_passes_libzmq, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
