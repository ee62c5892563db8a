// Links over a third member, over real sockets on loopback: they are as good as any, and the one in between is asked
// for nothing else.
#include "unit/mesh/peers.h"

#include "mesh/links_internal.h"

enum { SIZE = 3000000 };

static void dial_through(int from, int to, const int *by, uint32_t count, enum relay_how how)
{
    struct links_relay ways[LINKS_RELAYS_MAX];
    for (uint32_t i = 0; i < count; i++) ways[i] = (struct links_relay){peers[by[i]].key.id, how};
    assert_int_equal(links_dial_by(peers[from].links, &peers[to].key.id, (struct slice){0}, ways, count, true),
                     CORE_ERR_OK);
}

// Peers 0 and 1 have links to 2 alone, which carries so much for them.
static void open_three(bool no_relay, uint64_t rate)
{
    for (int i = 0; i < 3; i++) {
        struct links_options o = options_of(&peers[i]);
        o.no_relay = i == 2 && no_relay;
        o.relay_rate = rate;
        open_with(i, &o);
    }
    dial(0, 2);
    dial(2, 1);  // whoever dialled
    until(joined(0, 2) && joined(1, 2));
}

static void send_bulk(int from, int to, size_t size)
{
    struct buffer *b = buffer_new(size);
    assert_non_null(b);
    memset(buffer_data(b), 7, size);
    struct message m = {.type = MESSAGE_DATA, .bulk = buffer_slice(b)};
    assert_int_equal(links_send_buffer(peers[from].links, &peers[to].key.id, &m, b), CORE_ERR_OK);
    buffer_drop(b);
}

static struct links_stats stats_of(int i)
{
    struct links_stats s;
    links_stats(peers[i].links, &s);
    return s;
}

static void two_meet_through_a_third(void **state)
{
    for (int first = 0; first < 2; first++) {  // bulk begins with the dialler, and with the other
        open_three(false, 0);
        dial_through(0, 1, (int[]){2}, 1, RELAY_CARRY);
        until(joined(0, 1));
        for (uint64_t i = 0; i < 200; i++) {
            assert_int_equal(send_ping(0, 1, i), CORE_ERR_OK);
            assert_int_equal(send_ping(1, 0, i), CORE_ERR_OK);
        }
        until(peers[0].messages == 200 && peers[1].messages == 200);
        send_bulk(first, !first, SIZE);
        until(peers[!first].bulk_bytes == SIZE);
        send_bulk(!first, first, SIZE);
        until(peers[first].bulk_bytes == SIZE);
        assert_false(peers[0].out_of_order || peers[1].out_of_order);
        for (int i = 0; i < 2; i++) {
            struct link_stats s;
            assert_true(links_stats_of(peers[i].links, &peers[!i].key.id, &s));
            assert_true(s.relayed && id_equal(&s.by, &peers[2].key.id));
            assert_int_equal(s.way, LINK_WAY_SEALED);
            assert_int_equal(stats_of(i).relayed, 1);
            assert_int_equal(stats_of(i).carried, 0);
        }
        assert_int_equal(stats_of(2).carried, 2);  // control, bulk
        assert_true(stats_of(2).carried_bytes > 2 * SIZE);
        assert_int_equal(peers[2].messages, 0);
        assert_int_equal(peers[0].refused + peers[1].refused + peers[2].refused, 0);
        close_peer(2);  // and what it carried ends with it
        until(peers[0].down == 2 && peers[1].down == 2);
        teardown(NULL);
        setup(NULL);
    }
}

// The third only says where they are: links and bulk are their own, and outlive it.
static void two_that_are_introduced_meet(void **state)
{
    open_three(false, 0);
    dial_through(0, 1, (int[]){2}, 1, RELAY_MEET);
    until(joined(0, 1));
    send_bulk(0, 1, SIZE);
    send_bulk(1, 0, SIZE);
    until(peers[0].bulk_bytes == SIZE && peers[1].bulk_bytes == SIZE);
    for (int i = 0; i < 2; i++) {
        struct link_stats s;
        assert_true(links_stats_of(peers[i].links, &peers[!i].key.id, &s));
        assert_true(s.met && !s.relayed && s.way == LINK_WAY_SEALED);
    }
    assert_int_equal(stats_of(2).carried + stats_of(2).carried_bytes, 0);
    close_peer(2);
    until(peers[0].down == 1 && peers[1].down == 1);
    assert_int_equal(send_ping(0, 1, 0), CORE_ERR_OK);
    until(peers[1].messages == 2);
    assert_true(joined(0, 1));
}

// Those that the third carried meet after all, while they talk: nobody hears of a loss, nothing is missed or overtaken.
static void two_that_are_carried_meet_later(void **state)
{
    enum { PINGS = 2000, BULKS = 40 };
    open_three(false, 0);
    dial_through(0, 1, (int[]){2}, 1, RELAY_CARRY);
    until(joined(0, 1));
    send_bulk(0, 1, SIZE);
    until(peers[1].bulk_bytes == SIZE);
    assert_int_equal(stats_of(2).carried, 2);
    uint64_t sent = 0, bulks = 1;
    bool asked = false;
    until(({
        for (int i = 0; i < 10 && sent < PINGS; i++, sent++)
            assert_int_equal(send_ping(0, 1, sent) | send_ping(1, 0, sent), CORE_ERR_OK);
        if (bulks < BULKS && sent * BULKS >= bulks * PINGS) {
            send_bulk(0, 1, SIZE / 10);
            send_bulk(1, 0, SIZE / 10);
            bulks++;
        }
        if (!asked && sent > PINGS / 4) {
            assert_int_equal(links_meet(peers[0].links, &peers[1].key.id, RELAY_MEET), CORE_ERR_OK);
            asked = true;
        }
        sent == PINGS &&bulks == BULKS &&peers[0].bulk_bytes == (BULKS - 1) * (SIZE / 10) &&
            peers[1].bulk_bytes == SIZE + (BULKS - 1) * (SIZE / 10) && stats_of(2).carried == 0;
    }));
    until(peers[0].messages == PINGS + BULKS - 1 && peers[1].messages == PINGS + BULKS);
    assert_false(peers[0].out_of_order || peers[1].out_of_order);
    assert_int_equal(peers[0].down + peers[1].down + peers[2].down, 0);
    for (int i = 0; i < 2; i++) {
        struct link_stats s;
        assert_true(links_stats_of(peers[i].links, &peers[!i].key.id, &s) && s.met && !s.relayed);
    }
    assert_int_equal(links_meet(peers[0].links, &peers[1].key.id, RELAY_MEET), CORE_ERR_NOT_FOUND);
    const uint64_t before = stats_of(2).carried_bytes;
    close_peer(2);
    until(peers[0].down == 1 && peers[1].down == 1);
    send_bulk(1, 0, SIZE);
    until(peers[0].bulk_bytes == SIZE + (BULKS - 1) * (SIZE / 10));
    assert_true(before > SIZE && joined(0, 1));
}

// Nobody helps: each knows where the other one's connections begin.
static void two_that_knock_meet(void **state)
{
    enum { PORT = 19000 };
    for (int i = 0; i < 2; i++) open_peer(i);
    for (int i = 0; i < 2; i++) {
        const struct address at = {.host = "127.0.0.1", .port = (uint16_t)(PORT + !i)};
        assert_int_equal(links_knock(peers[i].links, &peers[!i].key.id, &at, (uint16_t)(PORT + i)), CORE_ERR_OK);
        assert_int_equal(links_knock(peers[i].links, &peers[!i].key.id, &at, (uint16_t)(PORT + i)), CORE_ERR_EXISTS);
    }
    until(joined(0, 1));
    send_bulk(0, 1, SIZE);
    send_bulk(1, 0, SIZE);
    until(peers[0].bulk_bytes == SIZE && peers[1].bulk_bytes == SIZE);
    for (int i = 0; i < 2; i++) {
        struct link_stats s;
        assert_true(links_stats_of(peers[i].links, &peers[!i].key.id, &s));
        assert_true(s.met && !s.relayed && s.way == LINK_WAY_SEALED);
    }
    assert_int_equal(peers[0].refused + peers[1].refused + peers[0].down + peers[1].down, 0);
}

static void bulk_that_is_passed_on_has_a_limit(void **state)
{
    open_three(false, SIZE);
    dial_through(0, 1, (int[]){2}, 1, RELAY_CARRY);
    until(joined(0, 1));
    send_bulk(0, 1, SIZE);
    until(peers[1].bulk_bytes == SIZE);
    const uint64_t begin_ms = mono_ms();
    send_bulk(0, 1, SIZE);
    until(peers[1].bulk_bytes == 2 * SIZE);
    assert_true(mono_ms() - begin_ms >= 800);  // a second's, but for what may go at once
}

static void who_passes_nothing_on_says_so(void **state)
{
    open_three(true, 0);
    dial_through(0, 1, (int[]){2}, 1, RELAY_CARRY);
    until(peers[0].dial_failed == 1);
    assert_int_equal(peers[0].last_failed, LINK_NOT_ALLOWED);
    assert_int_equal(peers[1].up, 1);
    assert_int_equal(peers[0].down, 0);
}

static void the_next_one_is_asked(void **state)
{
    open_three(false, 0);
    open_peer(3);  // reaches 0 alone, and has no link yet
    dial(0, 3);
    dial_through(0, 1, (int[]){3, 2}, 2, RELAY_CARRY);
    until(joined(0, 1));
    struct link_stats s;
    assert_true(links_stats_of(peers[0].links, &peers[1].key.id, &s) && id_equal(&s.by, &peers[2].key.id));
    assert_int_equal(peers[0].address_failed, 1);
}

// A relay whose own link doesn't come about is waited for so long, once.
static void a_relay_that_is_not_reached_is_given_up(void **state)
{
    open_three(false, 0);
    // Takes connections and says nothing.
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof at;
    const int mute = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(mute, (struct sockaddr *)&at, size) | listen(mute, 64), 0);
    assert_int_equal(getsockname(mute, (struct sockaddr *)&at, &size), 0);
    dial_port(0, 3, ntohs(at.sin_port));
    until(!links_find(peers[0].links, &peers[3].key.id)->waiting);
    // Only the wait for that one is short: a busy machine needs longer for the dials that succeed.
    int *timeout_ms = &peers[0].links->options.dial_timeout_ms;
    const int usual_ms = *timeout_ms;
    *timeout_ms = 300;
    dial_through(0, 1, (int[]){3, 2}, 2, RELAY_CARRY);
    until(!links_find(peers[0].links, &peers[1].key.id)->waiting);
    *timeout_ms = usual_ms;
    until(joined(0, 1));
    assert_in_range(peers[0].address_failed, 0, 3);
    assert_int_equal(peers[0].dial_failed, 0);  // the mute one is still being dialled
    close(mute);
}

// Who is called dials the asker, and the link is a direct one.
static void who_can_be_dialled_is_dialled_back(void **state)
{
    for (int asker = 0; asker < 2; asker++) {  // the lower id, and the higher
        open_three(false, 0);
        dial_through(asker, !asker, (int[]){2}, 1, RELAY_BACK);
        until(peers[!asker].called == 1);
        assert_true(id_equal(&peers[!asker].last_called, &peers[asker].key.id));
        dial(!asker, asker);
        until(joined(0, 1));
        assert_int_equal(stats_of(asker).relayed + stats_of(2).carried, 0);
        assert_int_equal(peers[asker].dial_failed, 0);
        teardown(NULL);
        setup(NULL);
    }
}

// ---- what opens ----

static void put_pass(uint8_t pass[RELAY_PASS_SIZE], const struct core_hash *ticket, const struct core_hash *key)
{
    memcpy(pass, ticket->bytes, CORE_HASH_SIZE);
    memcpy(pass + CORE_HASH_SIZE, key->bytes, CORE_HASH_SIZE);
}

static int one_end(void)
{
    return socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
}

static void a_key_opens_once_and_nothing_else_does(void **state)
{
    const struct relay_options options = {.connect_ms = GUARD_MS};
    const struct core_hash ticket = hash_bytes("t", 1), other = hash_bytes("o", 1), zero = {{0}},
                           keys[2] = {hash_bytes("a", 1), hash_bytes("b", 1)};
    struct relay *r;
    uint8_t pass[RELAY_PASS_SIZE] = {0};
    assert_int_equal(relay_open(&options, &r), CORE_ERR_OK);
    assert_false(relay_take(r, pass, 0));
    assert_int_equal(relay_expect(r, &peers[0].key.id, &ticket, keys, RELAY_LINK, RELAY_CARRY), CORE_ERR_OK);
    const struct {
        const struct core_hash *ticket, *key;
    } wrong[] = {{&ticket, &zero}, {&zero, &keys[0]}, {&ticket, &ticket}, {&other, &keys[1]}, {&zero, &zero}};
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        put_pass(pass, wrong[i].ticket, wrong[i].key);
        assert_false(relay_take(r, pass, 0));
    }
    put_pass(pass, &ticket, &keys[1]);
    assert_true(relay_take(r, pass, one_end()));
    assert_false(relay_take(r, pass, 0));
    relay_close(r);
}

// What one inviter's newcomers show leads to it alone; what it has told beyond its share is forgotten.
static void newcomers_come_in_by_their_ticket(void **state)
{
    const struct relay_options options = {.connect_ms = GUARD_MS};
    struct relay *r;
    struct relay_event e;
    uint8_t pass[RELAY_PASS_SIZE] = {0};
    assert_int_equal(relay_open(&options, &r), CORE_ERR_OK);
    for (uint32_t i = 0; i <= RELAY_INVITES; i++) {
        const struct core_hash ticket = {{(uint8_t)(i + 1)}};
        relay_let_in(r, &peers[0].key.id, &ticket);
        usleep(2000);  // the oldest is known by a clock of milliseconds
    }
    const struct core_hash other = {{100}};
    relay_let_in(r, &peers[1].key.id, &other);
    assert_false(relay_take(r, pass, 0));
    pass[0] = 1;
    assert_false(relay_take(r, pass, 0));
    for (int i = 0; i < 2; i++) {
        pass[0] = i ? 100 : 2;
        const int fd = one_end();
        assert_true(relay_take(r, pass, fd));
        assert_true(relay_next(r, &e));
        assert_true(e.kind == RELAY_NEWCOMER && e.fd == fd && id_equal(&e.by, &peers[i].key.id));
        close(fd);
    }
    relay_close(r);
}

static int connected_end(int *other)
{
    int pair[2];
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, pair), 0);
    *other = pair[1];
    return pair[0];
}

// As much as joining needs passes, and no more.
static void a_newcomer_is_passed_on_so_far(void **state)
{
    enum { MOST = 65536 };
    const struct relay_options options = {.connect_ms = GUARD_MS};
    const struct core_hash ticket = hash_bytes("t", 1), keys[2] = {hash_bytes("a", 1), hash_bytes("b", 1)};
    struct relay *r;
    uint8_t pass[RELAY_PASS_SIZE] = {0}, bytes[1024] = {0};
    int ends[2];
    assert_int_equal(relay_open(&options, &r), CORE_ERR_OK);
    assert_int_equal(relay_expect(r, &peers[0].key.id, &ticket, keys, RELAY_JOIN, RELAY_CARRY), CORE_ERR_OK);
    for (int i = 0; i < 2; i++) {
        put_pass(pass, &ticket, &keys[i]);
        assert_true(relay_take(r, pass, connected_end(&ends[i])));
    }
    size_t came = 0;
    ssize_t got = -1;
    const uint64_t end_ms = mono_ms() + GUARD_MS;
    while (got != 0 && mono_ms() < end_ms) {
        (void)!send(ends[0], bytes, sizeof bytes, MSG_NOSIGNAL);
        got = recv(ends[1], bytes, sizeof bytes, 0);
        if (got > 0) came += (size_t)got;
    }
    assert_int_equal(got, 0);
    assert_in_range(came, MOST, 2 * MOST);
    close(ends[0]);
    close(ends[1]);
    relay_close(r);
}

static void one_member_has_its_share_of_places(void **state)
{
    const struct relay_options options = {.connect_ms = GUARD_MS};
    struct relay *r;
    assert_int_equal(relay_open(&options, &r), CORE_ERR_OK);
    uint32_t had = 0;
    for (uint32_t i = 0; i < 2 * RELAY_PLACES_OF_ONE; i++) {
        const struct core_hash ticket = hash_bytes(&i, sizeof i), keys[2] = {ticket, ticket};
        had += relay_expect(r, &peers[0].key.id, &ticket, keys, RELAY_BULK, RELAY_CARRY) == CORE_ERR_OK;
    }
    assert_int_equal(had, RELAY_PLACES_OF_ONE);
    const struct core_hash ticket = hash_bytes("t", 1), keys[2] = {ticket, ticket};
    assert_int_equal(relay_expect(r, &peers[1].key.id, &ticket, keys, RELAY_LINK, RELAY_CARRY), CORE_ERR_OK);
    relay_close(r);
}

static void say(int from, int to, const struct message *m)
{
    assert_int_equal(links_send(peers[from].links, &peers[to].key.id, m), CORE_ERR_OK);
}

// A relay that makes things up: who is called comes to the host of that very link, shows what it was told, and lets in
// whoever is a member alone. What was never asked for is passed over.
static void who_is_called_goes_nowhere_else(void **state)
{
    open_three(false, 0);
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof at;
    const int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    assert_int_equal(bind(listener, (struct sockaddr *)&at, size) | listen(listener, 4), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&at, &size), 0);
    const struct core_hash ticket = hash_bytes("t", 1), key = hash_bytes("k", 1);
    struct message call = {.type = MESSAGE_RELAY_CALL}, tell = {.type = MESSAGE_RELAY_TELL};
    call.relay_call =
        (struct message_relay_call){.ticket = ticket, .from = founder.id, .key = key, .port = ntohs(at.sin_port)};
    tell.relay_tell = (struct message_relay_tell){.ticket = ticket, .key = key, .port = ntohs(at.sin_port)};
    say(2, 0, &tell);
    say(2, 1, &call);
    int came = -1;
    until((came = accept(listener, NULL, NULL)) >= 0);
    uint8_t shown[RELAY_PASS_SIZE + 1], pass[RELAY_PASS_SIZE];
    put_pass(pass, &ticket, &key);
    until(recv(came, shown, sizeof shown, MSG_PEEK | MSG_DONTWAIT) >= RELAY_PASS_SIZE);
    assert_memory_equal(shown, pass, sizeof pass);
    assert_int_equal(recv(came, pass, sizeof pass, 0), sizeof pass);
    assert_int_equal(send(came, "GET / HTTP/1.1\r\n\r\n", 18, MSG_NOSIGNAL), 18);
    until(peers[1].refused == 1);  // the listener's own doing: it knows by whom that came
    assert_int_equal(peers[1].last_refused, LINK_HANDSHAKE);
    call.relay_call.port = 0;
    say(2, 1, &call);
    call.relay_call = (struct message_relay_call){.how = 77, .purpose = 77, .port = UINT64_MAX};
    say(2, 1, &call);
    assert_int_equal(send_ping(2, 1, 0), CORE_ERR_OK);
    until(peers[1].messages == 1);
    assert_int_equal(accept(listener, NULL, NULL), -1);
    assert_true(joined(0, 2) && joined(1, 2));
    close(came);
    close(listener);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(two_meet_through_a_third, setup, teardown),
        cmocka_unit_test_setup_teardown(two_that_are_introduced_meet, setup, teardown),
        cmocka_unit_test_setup_teardown(two_that_are_carried_meet_later, setup, teardown),
        cmocka_unit_test_setup_teardown(two_that_knock_meet, setup, teardown),
        cmocka_unit_test_setup_teardown(bulk_that_is_passed_on_has_a_limit, setup, teardown),
        cmocka_unit_test_setup_teardown(who_passes_nothing_on_says_so, setup, teardown),
        cmocka_unit_test_setup_teardown(the_next_one_is_asked, setup, teardown),
        cmocka_unit_test_setup_teardown(a_relay_that_is_not_reached_is_given_up, setup, teardown),
        cmocka_unit_test_setup_teardown(who_can_be_dialled_is_dialled_back, setup, teardown),
        cmocka_unit_test_setup_teardown(who_is_called_goes_nowhere_else, setup, teardown),
        cmocka_unit_test_setup_teardown(a_key_opens_once_and_nothing_else_does, setup, teardown),
        cmocka_unit_test_setup_teardown(newcomers_come_in_by_their_ticket, setup, teardown),
        cmocka_unit_test_setup_teardown(a_newcomer_is_passed_on_so_far, setup, teardown),
        cmocka_unit_test_setup_teardown(one_member_has_its_share_of_places, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
