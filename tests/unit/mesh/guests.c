// Links of a public mesh over loopback: every message in every direction, bulk over a guest's link, and a steward's
// room for guests. Peer 0 is a steward.
#include "unit/mesh/peers.h"

#include "mesh/identity/card.h"
#include "mesh/links_internal.h"

enum { STEWARDS = CHARTER_FOUNDERS_MAX, FIRST_GUEST = 20 };

// The permissions as the design states them, apart from the product's table.
#define UPKEEP " refused credit bye ping pong "
static const char from_guests[] = UPKEEP "lane_open chunk_get chunk guest_ask guest_pull guest_seal guest_open ";
static const char to_guests[] = UPKEEP "lane_want lane_ready chunk_get chunk guest_notice guest_text roster ";
static const char among_stewards[] =
    UPKEEP "lane_want lane_open lane_ready chunk_get chunk pieces steward_note roster beat view_join view_forward "
           "view_neighbor view_answer view_disconnect view_shuffle view_shuffled cast cast_have cast_graft cast_prune "
           "cast_bulk cast_recent members_want members_records members_root members_nodes members_watchers probe "
           "probe_answer run_head run_vote run_proposal run_pull run_decision poll_ask poll_tell check_ask check_tell "
           "inspect_ask inspect_tell inspect_fill ";
static const char only_public[] =
    " steward_note roster guest_ask guest_notice guest_pull guest_text guest_seal guest_open ";
static const char kept_by_links[] = UPKEEP "lane_want lane_open lane_ready ";

static bool names(const char *list, const struct message_info *info)
{
    char word[64];
    snprintf(word, sizeof word, " %s ", info->name);
    return strstr(list, word) != NULL;
}

// Gives peer i the key `number`, with a certificate of its own.
static void become(int i, uint32_t number, bool is_steward)
{
    struct peer *p = &peers[i];
    close_peer(i);
    *p = (struct peer){.key = key_of((uint8_t)number)};
    assert_int_equal(certificate_issue_own(&mesh, &p->key, "p", is_steward, 1, p->certificate, &p->certificate_size),
                     CORE_ERR_OK);
}

static void open_steward(int i, uint32_t number, const char *listen, uint32_t max_guests)
{
    become(i, number, true);
    struct links_options o = options_of(&peers[i]);
    o.max_guests = max_guests;
    o.max_links = 2;
    o.penalty_ms = 1;
    assert_int_equal(address_parse(listen, &o.listen), CORE_ERR_OK);
    open_with(i, &o);
}

static void open_guest(int i, uint32_t number)
{
    become(i, number, false);
    struct links_options o = options_of(&peers[i]);
    o.no_listener = true;
    open_with(i, &o);
}

static int setup_public(void **state)
{
    static struct card cards[STEWARDS];
    const struct address_list at = {.items = {{.host = "127.0.0.1", .port = 1}}, .count = 1};
    if (setup(state)) return 1;
    for (uint32_t i = 0; i < STEWARDS; i++) {
        const struct core_key key = key_of((uint8_t)(i + 1));
        if (card_make(&key, "commons", "p", &at, &cards[i])) return 1;
    }
    return charter_create_public(cards, STEWARDS, &mesh) || roster_build(&revoked.roster, &mesh, (struct slice){0});
}

// Sends an empty message on its own channel, past the sender's check of the table.
static void force(int from, int to, const struct message_info *info)
{
    struct links *l = peers[from].links;
    struct link *link = links_find(l, &peers[to].key.id);
    struct frame f;
    assert_int_equal(frame_make(l, &(struct message){.type = info->type}, NULL, &f), CORE_ERR_OK);
    assert_int_equal(channel_send(l, link, links_class_of(info->type), &f), CORE_ERR_OK);
}

// An allowed message reaches the receiver's owner. Any other ends the link unread, and an honest sender keeps it.
static void try_message(int from, int to, const struct message_info *info, bool is_allowed)
{
    const uint32_t messages = peers[to].messages, refused = peers[to].by_reason[LINK_NOT_ALLOWED];
    if (!is_allowed)
        assert_int_equal(links_send(peers[from].links, &peers[to].key.id, &(struct message){.type = info->type}),
                         CORE_ERR_REFUSED);
    force(from, to, info);
    until(peers[to].messages > messages || !links_is_up(peers[to].links, &peers[from].key.id));
    if (peers[to].messages - messages != is_allowed || peers[to].by_reason[LINK_NOT_ALLOWED] - refused == is_allowed)
        fail_msg("%s was %s", info->name, is_allowed ? "refused" : "not refused");
}

// Tries every message over a new link between peers 1 and 0, which `open` gives peer 1.
static void try_all(int from, int to, const char *allowed, void (*open)(uint32_t index))
{
    const struct message_info *info;
    for (uint32_t i = 0; (info = message_info_at(i)) != NULL; i++) {
        if (names(allowed, info) && names(kept_by_links, info)) continue;
        open(i);
        dial(1, 0);
        until(joined(0, 1));
        try_message(from, to, info, names(allowed, info));
        close_peer(1);
        until(!links_is_up(peers[0].links, &peers[1].key.id));
    }
}

static void next_guest(uint32_t index)
{
    open_guest(1, FIRST_GUEST + index);
}

static void next_steward(uint32_t index)
{
    open_steward(1, 2 + index % (STEWARDS - 1), "127.0.0.1:0", 0);
}

static void a_steward_takes_only_the_tables_messages_from_a_guest(void **state)
{
    open_steward(0, 1, "127.0.0.1:0", 4);
    try_all(1, 0, from_guests, next_guest);
}

static void a_guest_takes_only_the_tables_messages_from_a_steward(void **state)
{
    open_steward(0, 1, "127.0.0.1:0", 4);
    try_all(0, 1, to_guests, next_guest);
}

static void a_steward_takes_only_the_tables_messages_from_another(void **state)
{
    open_steward(0, 1, "127.0.0.1:0", 4);
    try_all(1, 0, among_stewards, next_steward);
}

static void a_private_mesh_refuses_the_messages_of_public_ones(void **state)
{
    const struct message_info *info;
    for (uint32_t i = 0; (info = message_info_at(i)) != NULL; i++)
        assert_int_equal(link_rules_allow(LINK_PRIVATE, info->type), !names(only_public, info));
    open_peer(0);
    open_peer(1);
    dial(1, 0);
    until(joined(0, 1));
    try_message(1, 0, message_info(MESSAGE_GUEST_SEAL), false);
}

// More than a window of credit goes each way, and the steward begins, so it has to ask the guest for the channel.
static void bulk_goes_both_ways_over_a_guests_link(void **state)
{
    enum { CHUNKS = 40 };
    static uint8_t bytes[1 << 20];
    open_steward(0, 1, "127.0.0.1:0", 4);
    open_guest(1, FIRST_GUEST);
    dial(1, 0);
    until(joined(0, 1));
    for (int from = 0; from < 2; from++) {
        for (uint8_t i = 0; i < (uint8_t)CHUNKS; i++) {
            const struct message m = {.type = MESSAGE_CHUNK, .chunk.hash = {{i}}, .bulk = {bytes, sizeof bytes}};
            assert_int_equal(links_send(peers[from].links, &peers[!from].key.id, &m), CORE_ERR_OK);
        }
        until(peers[!from].chunks == CHUNKS);
    }
    struct link_stats stats;
    assert_true(links_stats_of(peers[0].links, &peers[1].key.id, &stats));
    assert_int_equal(stats.way, LINK_WAY_SEALED);
    assert_false(links_stats_at(peers[0].links, 0, &stats));
}

// Links guests until the steward refuses one for want of room, and returns their number. They stay in `kept`.
static uint32_t fill_with_guests(struct peer *kept, uint32_t room)
{
    for (uint32_t count = 0; count < room; count++) {
        become(1, FIRST_GUEST + count, false);
        kept[count] = peers[1];
        struct links_options o = options_of(&kept[count]);
        o.no_listener = true;
        open_with(1, &o);
        dial(1, 0);
        until(joined(0, 1) || peers[1].dial_failed);
        if (peers[1].dial_failed) {
            assert_int_equal(peers[1].last_failed, LINK_LIMIT);
            close_peer(1);
            return count;
        }
        kept[count].links = peers[1].links;
        peers[1].links = NULL;
    }
    return room;
}

static void guests_never_take_a_stewards_place(void **state)
{
    struct peer kept[8];
    uint8_t first[ADDRESS_BLOCK_SIZE], second[ADDRESS_BLOCK_SIZE];
    open_steward(0, 1, "127.0.0.1:0", 3);
    assert_int_equal(fill_with_guests(kept, 8), 3);
    for (int i = 2; i < 4; i++) {
        open_steward(i, (uint32_t)i, "127.0.0.1:0", 0);
        dial(i, 0);
        until(joined(0, i));
    }
    // On a steward that listens on loopback alone, each guest is a block.
    assert_true(links_guest_block(peers[0].links, &kept[0].key.id, first));
    assert_true(links_guest_block(peers[0].links, &kept[1].key.id, second));
    assert_memory_not_equal(first, second, sizeof first);
    assert_false(links_guest_block(peers[0].links, &peers[2].key.id, first));
    for (int i = 0; i < 3; i++) links_close(kept[i].links);
}

static void one_address_block_gets_sixteen_links(void **state)
{
    struct peer kept[20];
    uint8_t block[ADDRESS_BLOCK_SIZE];
    open_steward(0, 1, "127.0.0.1:0", 100);
    assert_int_equal(address_parse("0.0.0.0:0", &peers[0].links->options.listen), CORE_ERR_OK);  // as if it listened so
    assert_int_equal(fill_with_guests(kept, 20), 16);
    assert_true(links_guest_block(peers[0].links, &kept[3].key.id, block));
    assert_memory_equal(block, ((uint8_t[ADDRESS_BLOCK_SIZE]){4, 127, 0, 0}), sizeof block);
    for (int i = 0; i < 16; i++) links_close(kept[i].links);
}

static void a_role_follows_from_the_roster(void **state)
{
    open_steward(0, 1, "127.0.0.1:0", 4);
    open_steward(1, FIRST_GUEST, "127.0.0.1:0", 0);  // a stranger that calls itself a steward
    dial(1, 0);
    until(peers[1].dial_failed);
    assert_int_equal(peers[1].last_failed, LINK_REVOKED);
    open_guest(1, 2);  // a steward that calls itself a guest
    dial(1, 0);
    until(peers[1].dial_failed);
    assert_int_equal(peers[1].last_failed, LINK_NOT_ALLOWED);
    assert_int_equal(peers[0].up, 0);
}

// The test moves the links' times back, in place of waiting.
static void an_idle_guest_stays_and_a_silent_one_goes(void **state)
{
    open_steward(0, 1, "127.0.0.1:0", 4);
    open_guest(1, FIRST_GUEST);
    dial(1, 0);
    until(joined(0, 1));
    struct link *at_steward = links_find(peers[0].links, &peers[1].key.id);
    struct link *at_guest = links_find(peers[1].links, &peers[0].key.id);
    const uint64_t begun_ms = mono_ms() + 1;
    until(mono_ms() > begun_ms);
    at_guest->pinged_ms -= 30000;
    until(at_steward->heard_ms >= begun_ms && at_guest->heard_ms >= begun_ms);
    assert_int_equal(peers[0].messages + peers[1].messages, 0);
    at_steward->heard_ms -= 100000;
    until(peers[0].down);
    assert_int_equal(peers[0].last_down, LINK_SILENT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_steward_takes_only_the_tables_messages_from_a_guest, setup_public, teardown),
        cmocka_unit_test_setup_teardown(a_guest_takes_only_the_tables_messages_from_a_steward, setup_public, teardown),
        cmocka_unit_test_setup_teardown(a_steward_takes_only_the_tables_messages_from_another, setup_public, teardown),
        cmocka_unit_test_setup_teardown(a_private_mesh_refuses_the_messages_of_public_ones, setup, teardown),
        cmocka_unit_test_setup_teardown(bulk_goes_both_ways_over_a_guests_link, setup_public, teardown),
        cmocka_unit_test_setup_teardown(guests_never_take_a_stewards_place, setup_public, teardown),
        cmocka_unit_test_setup_teardown(one_address_block_gets_sixteen_links, setup_public, teardown),
        cmocka_unit_test_setup_teardown(a_role_follows_from_the_roster, setup_public, teardown),
        cmocka_unit_test_setup_teardown(an_idle_guest_stays_and_a_silent_one_goes, setup_public, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
