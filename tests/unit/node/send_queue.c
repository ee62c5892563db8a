// Messages for peers without a link: whoever waits for an answer hears that its question was dropped.
#include "unit/mesh/peers.h"

#include "node/home/self.h"
#include "node/net/network.h"
#include "node/runtime.h"

static void a_message_dropped_after_a_failed_dial_is_told(void **state)
{
    struct runtime *rt = calloc(1, sizeof *rt);
    struct network *net = calloc(1, sizeof *net);
    static struct self self;
    const struct core_key lost = key_of(9), other = key_of(8);
    const struct message m = {.type = MESSAGE_PING};
    struct core_id missed;
    assert_true(rt && net);
    open_peer(0);
    rt->now_ms = 5000;
    net->rt = rt;
    net->self = &self;
    net->links = peers[0].links;
    send_queue_dial_failed(net, &lost.id);
    send_queue_dial_failed(net, &other.id);
    assert_false(send_queue_missed(&net->outbound, &missed));
    send_queue_send(net, &lost.id, &m);
    send_queue_send(net, &lost.id, &m);
    assert_true(send_queue_missed(&net->outbound, &missed) && id_equal(&missed, &lost.id));
    assert_false(send_queue_missed(&net->outbound, &missed));
    free(net);
    free(rt);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_message_dropped_after_a_failed_dial_is_told, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
