// Who keeps what: machines of several peers that are told the same and must agree without a word.
#include "unit_test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "mesh/store/keep/keep.h"

enum { PEERS = 12, MB = 1000000 };

static struct core_hash hash_of(uint64_t n)
{
    return hash_bytes(&n, sizeof n);
}

static struct core_id id_of(uint64_t n)
{
    struct core_id id;
    const struct core_hash h = hash_of(n + 1000000);
    memcpy(id.bytes, h.bytes, sizeof id.bytes);
    return id;
}

static struct slice text(const char *t)
{
    return (struct slice){(const uint8_t *)t, strlen(t)};
}

struct mesh {
    struct keep *keeps[PEERS];
    uint64_t room[PEERS], used[PEERS];
    bool alive[PEERS];
    uint64_t now;
};

static void say(struct mesh *m, uint32_t who, const struct inventory_record *record)
{
    uint8_t bytes[INVENTORY_RECORD_MAX];
    struct writer w = writer_over(bytes, sizeof bytes);
    if (record) inventory_record_write(&w, record);
    const uint64_t free = m->room[who] > m->used[who] ? m->room[who] - m->used[who] : 0;
    const struct inventory_batch b = {
        .member = id_of(who), .room = m->room[who], .free = free, .records = {bytes, w.size}};
    for (uint32_t i = 0; i < PEERS; i++)
        if (m->keeps[i]) assert_int_equal(keep_told(m->keeps[i], &b, m->now), CORE_ERR_OK);
}

static void show(struct mesh *m, uint32_t who, uint32_t host, uint64_t site, bool alive)
{
    m->alive[who] = alive;
    const struct keep_member told = {.id = id_of(who), .host = hash_of(host), .site = site, .alive = alive};
    for (uint32_t i = 0; i < PEERS; i++)
        if (m->keeps[i]) assert_int_equal(keep_member(m->keeps[i], &told, m->now), CORE_ERR_OK);
}

// Peers of `a_host` a host, four hosts a site.
static struct mesh make(uint32_t a_host)
{
    struct mesh m = {.now = 1000};
    for (uint32_t i = 0; i < PEERS; i++) {
        m.room[i] = 1000 * MB;
        assert_int_equal(keep_open(&m.keeps[i], &(struct keep_options){.self = id_of(i)}), CORE_ERR_OK);
    }
    for (uint32_t i = 0; i < PEERS; i++) {
        show(&m, i, i / a_host, 1 + i / a_host / 4, true);
        say(&m, i, NULL);
    }
    return m;
}

static void end(struct mesh *m)
{
    for (uint32_t i = 0; i < PEERS; i++) keep_close(m->keeps[i]);
}

static void want(struct mesh *m, uint32_t who, uint64_t object, uint64_t size, const char *name)
{
    const struct core_hash root = hash_of(object);
    say(m, who, &(struct inventory_record){.kind = INVENTORY_HOLDS, .root = root, .size = size});
    say(m, who,
        &(struct inventory_record){
            .kind = INVENTORY_WANTS, .root = root, .size = size, .copies = KEEP_COPIES, .name = text(name)});
}

// Does all that is asked for within `ms`; returns how many copies were made.
static uint32_t settle(struct mesh *m, uint64_t ms, uint32_t *removed)
{
    uint32_t copies = 0;
    for (const uint64_t end_ms = m->now + ms; m->now < end_ms; m->now += 500) {
        for (uint32_t i = 0; i < PEERS; i++) {
            struct keep_task task;
            while (m->alive[i] && keep_next(m->keeps[i], m->now, &task)) {
                const bool copy = task.kind == KEEP_COPY;
                copies += copy;
                if (removed) *removed += !copy;
                m->used[i] += copy ? task.size : -task.size;
                say(m, i,
                    &(struct inventory_record){
                        .kind = copy ? INVENTORY_HOLDS : INVENTORY_DROPS, .root = task.root, .size = task.size});
                keep_done(m->keeps[i], &task.root, CORE_ERR_OK, m->now);
            }
        }
    }
    return copies;
}

static struct keep_object look(const struct mesh *m, uint64_t object)
{
    struct keep_object o;
    const struct core_hash root = hash_of(object);
    assert_int_equal(keep_find(m->keeps[0], &root, &o), CORE_ERR_OK);
    return o;
}

static void copies_lie_on_hosts_and_sites_of_their_own(void **state)
{
    struct mesh m = make(2);
    for (uint64_t k = 0; k < 50; k++) want(&m, k % PEERS, k, MB, "x");
    assert_false(look(&m, 3).kept);
    // One copy each, without a word between those who could have made it.
    assert_int_equal(settle(&m, 2000, NULL), 50);
    for (uint64_t k = 0; k < 50; k++) {
        const struct keep_object o = look(&m, k);
        assert_true(o.copies == 2 && o.hosts == 2 && o.sites == 2 && o.kept);
    }
    assert_int_equal(settle(&m, 100000, NULL), 0);
    end(&m);
}

// What is said before an object is known comes true, whatever its hash is; and nobody is named for nothing.
static void who_may_get_a_copy_is_known_before(void **state)
{
    struct mesh m = make(2);
    struct core_id named[PEERS];
    bool came[PEERS] = {false};
    m.room[PEERS - 1] = MB / 2;
    say(&m, PEERS - 1, NULL);
    const uint32_t count = keep_next_copy(m.keeps[0], MB, named, PEERS);
    for (uint64_t k = 0; k < 100; k++) want(&m, 0, k, MB, "x");
    assert_int_equal(settle(&m, 2000, NULL), 100);
    for (uint64_t k = 0; k < 100; k++) {
        const struct core_hash root = hash_of(k);
        const struct core_id own = id_of(0);
        struct keep_claim c;
        for (uint32_t i = 0; keep_claim_at(m.keeps[0], &root, i, &c); i++) {
            uint32_t at = 0;
            if (id_equal(&c.member, &own)) continue;
            while (at < count && !id_equal(&named[at], &c.member)) at++;
            assert_true(at < count);
            came[at] = true;
        }
    }
    for (uint32_t i = 0; i < count; i++) assert_true(came[i]);
    end(&m);
}

static void one_host_is_enough_where_there_is_no_other(void **state)
{
    struct mesh m = make(PEERS);
    want(&m, 0, 1, MB, "x");
    assert_int_equal(settle(&m, 2000, NULL), 1);
    assert_true(look(&m, 1).kept && look(&m, 1).hosts == 1);
    // Another host appears: both copies on one are not enough any more.
    show(&m, 5, 99, 7, true);
    say(&m, 5, &(struct inventory_record){.kind = INVENTORY_DROPS, .root = hash_of(1)});
    assert_false(look(&m, 1).kept);
    want(&m, 0, 1, MB, "x");
    assert_int_equal(settle(&m, 30000, NULL), 1);
    assert_true(look(&m, 1).kept && look(&m, 1).hosts == 2);
    end(&m);
}

// A lab has one host: whoever has a copy already isn't chosen again, however high it ranks.
static void more_copies_than_hosts(void **state)
{
    for (uint32_t a_host = 1; a_host <= PEERS; a_host *= 2) {
        struct mesh m = make(a_host);
        for (uint64_t k = 0; k < 30; k++) {
            struct inventory_record r = {.kind = INVENTORY_HOLDS, .root = hash_of(k), .size = MB, .name = text("x")};
            say(&m, 0, &r);
            r.kind = INVENTORY_WANTS;
            r.copies = (uint8_t)(3 + k % 6);
            say(&m, 0, &r);
        }
        settle(&m, 2000, NULL);
        for (uint64_t k = 0; k < 30; k++) {
            const struct keep_object o = look(&m, k);
            assert_true(o.kept);
            assert_int_equal(o.copies, 3 + k % 6);
        }
        end(&m);
    }
}

static void who_gives_more_room_keeps_more(void **state)
{
    struct mesh m = make(1);
    m.room[4] = 9000 * (uint64_t)MB;
    for (uint32_t i = 0; i < PEERS; i++) say(&m, i, NULL);
    for (uint64_t k = 0; k < 600; k++) want(&m, 0, k, MB, "x");
    settle(&m, 2000, NULL);
    uint64_t others = 0;
    for (uint32_t i = 1; i < PEERS; i++) others += i == 4 ? 0 : m.used[i];
    // Of the eight hosts on other sites than the first one's, it gives 9 parts of 16.
    const double share = (double)m.used[4] / (double)(m.used[4] + others);
    assert_true(share > 0.48 && share < 0.62);
    // Who has no room is asked for none.
    m.room[4] = 0;
    say(&m, 4, NULL);
    const uint64_t before = m.used[4];
    for (uint64_t k = 1000; k < 1100; k++) want(&m, 0, k, MB, "x");
    assert_int_equal(settle(&m, 2000, NULL), 100);
    assert_int_equal(m.used[4], before);
    end(&m);
}

static void a_lost_holder_is_replaced_in_time(void **state)
{
    struct mesh m = make(1);
    for (uint64_t k = 0; k < 40; k++) want(&m, k % PEERS, k, 100 * MB, "x");
    settle(&m, 5000, NULL);
    uint32_t held = 0;
    for (uint64_t k = 0; k < 40; k++) {
        const struct core_hash root = hash_of(k);
        struct keep_object o;
        assert_int_equal(keep_find(m.keeps[7], &root, &o), CORE_ERR_OK);
        held += o.here;
    }
    assert_true(held > 2);
    show(&m, 7, 7, 2, false);
    // A tenth of 20 s is waited for beside the 15 s: it might come back.
    assert_int_equal(settle(&m, 16000, NULL), 0);
    show(&m, 7, 7, 2, true);
    assert_int_equal(settle(&m, 30000, NULL), 0);
    show(&m, 7, 7, 2, false);
    assert_int_equal(settle(&m, 25000, NULL), held);
    for (uint64_t k = 0; k < 40; k++) assert_true(look(&m, k).kept);
    // It comes back: spare copies stay until room is needed, and then only one of the three gives way.
    show(&m, 7, 7, 2, true);
    uint32_t removed = 0;
    assert_int_equal(settle(&m, 60000, &removed), 0);
    assert_int_equal(removed, 0);
    struct keep_task task;
    for (uint32_t i = 0; i < PEERS; i++) {
        while (keep_make_room(m.keeps[i], m.now, &task)) {
            say(&m, i, &(struct inventory_record){.kind = INVENTORY_DROPS, .root = task.root});
            keep_done(m.keeps[i], &task.root, CORE_ERR_OK, m.now);
            removed++;
        }
    }
    assert_int_equal(removed, held);
    for (uint64_t k = 0; k < 40; k++) assert_true(look(&m, k).copies == 2 && look(&m, k).kept);
    end(&m);
}

// What is being copied already takes of the room that is left.
static void copies_under_way_take_room(void **state)
{
    struct mesh m = make(1);
    struct keep_task task;
    uint64_t own, others;
    for (uint32_t i = 0; i < PEERS; i++) {
        m.room[i] = i == 1 ? 15 * MB : 0;
        say(&m, i, NULL);
    }
    for (uint64_t k = 0; k < 3; k++) want(&m, 0, k, 10 * MB, "x");
    assert_true(keep_next(m.keeps[1], m.now, &task));
    assert_false(keep_next(m.keeps[1], m.now, &task));
    keep_used(m.keeps[1], &own, &others);
    assert_true(own == 0 && others == 10 * MB);
    end(&m);
}

// Others pinned it: whoever keeps it for them alone may give it up, though it ranks highest; who pinned it never does.
static void a_pin_frees_those_who_keep_it_for_others(void **state)
{
    struct mesh m = make(1);
    for (uint64_t k = 0; k < 20; k++) {
        want(&m, 0, k, MB, "x");
        settle(&m, 2000, NULL);
        uint32_t keeper = 1;
        while (!m.used[keeper]) keeper++;
        const uint32_t pins = keeper == 1 ? 2 : 1;
        say(&m, pins, &(struct inventory_record){.kind = INVENTORY_WANTS, .root = hash_of(k), .size = MB, .copies = 1});
        assert_int_equal(settle(&m, 2000, NULL), 1);
        struct keep_task task;
        assert_int_equal(look(&m, k).copies, 3);
        assert_false(keep_make_room(m.keeps[pins], m.now, &task));
        assert_false(keep_make_room(m.keeps[0], m.now, &task));  // its owner goes later than the keeper
        assert_true(keep_make_room(m.keeps[keeper], m.now, &task));
        say(&m, keeper, &(struct inventory_record){.kind = INVENTORY_DROPS, .root = task.root});
        keep_done(m.keeps[keeper], &task.root, CORE_ERR_OK, m.now);
        assert_true(look(&m, k).copies == 2 && look(&m, k).kept);
        m.used[keeper] = m.used[pins] = 0;
    }
    end(&m);
}

static void what_nobody_wants_goes(void **state)
{
    struct mesh m = make(1);
    want(&m, 1, 1, MB, "letters");
    want(&m, 2, 1, MB, "letters");
    const struct core_hash root = hash_of(1);
    settle(&m, 2000, NULL);
    say(&m, 3, &(struct inventory_record){.kind = INVENTORY_WANTS, .root = root, .size = MB, .copies = 1});
    assert_int_equal(settle(&m, 2000, NULL), 1);  // a pin: here, whoever else has it
    say(&m, 1, &(struct inventory_record){.kind = INVENTORY_LETS_GO, .root = root, .name = text("letters")});
    uint32_t removed = 0;
    settle(&m, 20000, &removed);
    assert_int_equal(removed, 0);
    uint32_t at = 0;
    struct core_hash found;
    struct keep_claim claim;
    const struct core_id first = id_of(1), second = id_of(2);
    assert_true(keep_named(m.keeps[0], text("letters"), NULL, &at, &found, &claim));
    assert_true(hash_equal(&found, &root) && id_equal(&claim.member, &second));
    at = 0;
    assert_false(keep_named(m.keeps[0], text("letters"), &first, &at, &found, &claim));
    say(&m, 2, &(struct inventory_record){.kind = INVENTORY_LETS_GO, .root = root, .name = text("letters")});
    settle(&m, 20000, &removed);
    assert_int_equal(removed, 0);
    struct keep_task task;
    assert_false(keep_make_room(m.keeps[3], m.now, &task));  // pinned
    say(&m, 3, &(struct inventory_record){.kind = INVENTORY_LETS_GO, .root = root});
    settle(&m, 20000, &removed);
    assert_int_equal(removed, 3);
    assert_int_equal(keep_count(m.keeps[0]), 0);
    // A shelf that begins anew says nothing of what it said before.
    want(&m, 5, 9, MB, "a");
    want(&m, 5, 10, MB, "b");
    const struct core_id fifth = id_of(5);
    for (uint32_t i = 0; i < PEERS; i++) keep_forget_older(m.keeps[i], &fifth, m.now);
    for (uint32_t i = 0; i < PEERS; i++) keep_renew(m.keeps[i], &fifth);
    want(&m, 5, 10, MB, "b");
    assert_int_equal(keep_count(m.keeps[0]), 2);  // until all of the new one is here
    assert_int_equal(keep_member_claims(m.keeps[5], &fifth), 4);
    for (uint32_t i = 0; i < PEERS; i++) keep_forget_older(m.keeps[i], &fifth, m.now);
    assert_int_equal(keep_count(m.keeps[0]), 1);
    assert_int_equal(keep_member_claims(m.keeps[5], &fifth), 2);
    end(&m);
}

// What runs want kept lies with their members, beside their stores: those whose turn it is copy it from there.
static void who_has_it_for_a_run_gives_it(void **state)
{
    struct mesh m = make(1);
    struct inventory_record r = {
        .kind = INVENTORY_WANTS, .root = hash_of(1), .copies = KEEP_COPIES, .name = text("letters")};
    for (r.what = INVENTORY_FILE; r.what <= INVENTORY_DATA; r.what += INVENTORY_DATA) {
        for (uint32_t i = 3; i < 6; i++) say(&m, i, &r);
        assert_int_equal(settle(&m, 2000, NULL), r.what == INVENTORY_DATA ? 2 : 0);  // a file is nowhere
        assert_int_equal(look(&m, 1).copies, r.what == INVENTORY_DATA ? 2 : 0);
    }
    struct core_hash root;
    struct keep_claim claim;
    uint32_t at = 0;
    assert_true(keep_wanted_as(m.keeps[4], INVENTORY_DATA, &at, &root, &claim));
    assert_false(keep_wanted_as(m.keeps[4], INVENTORY_DATA, &at, &root, &claim));
    at = 0;
    assert_false(keep_wanted_as(m.keeps[7], INVENTORY_DATA, &at, &root, &claim));
    uint32_t removed = 0;
    for (uint32_t i = 3; i < 6; i++)
        say(&m, i, &(struct inventory_record){.kind = INVENTORY_LETS_GO, .root = hash_of(1), .name = text("letters")});
    settle(&m, 20000, &removed);
    assert_int_equal(removed, 2);
    end(&m);
}

static void a_full_disk_only_removes(void **state)
{
    struct mesh m = make(1);
    uint32_t removed = 0;
    want(&m, 3, 1, MB, "kept");
    want(&m, 4, 2, MB, "gone");
    settle(&m, 2000, NULL);
    for (uint32_t i = 0; i < PEERS; i++) keep_full(m.keeps[i], true);
    want(&m, 5, 3, MB, "new");
    say(&m, 4, &(struct inventory_record){.kind = INVENTORY_LETS_GO, .root = hash_of(2), .name = text("gone")});
    assert_int_equal(settle(&m, 20000, &removed), 0);
    assert_int_equal(removed, 2);
    for (uint32_t i = 0; i < PEERS; i++) keep_full(m.keeps[i], false);
    assert_int_equal(settle(&m, 10000, &removed), 1);
    end(&m);
}

// While copies are at their limit the look at all objects rests in their middle; what changes before that isn't missed.
static void nothing_is_passed_over(void **state)
{
    struct mesh m = make(1);
    struct keep *k;
    struct keep_task task;
    assert_int_equal(keep_open(&k, &(struct keep_options){.self = id_of(0), .copying = 1}), CORE_ERR_OK);
    keep_close(m.keeps[0]);
    m.keeps[0] = k;
    for (uint32_t i = 0; i < 2; i++) {
        show(&m, i, i, 1, true);
        say(&m, i, NULL);
    }
    want(&m, 0, 1, 2 * MB, "mine");
    want(&m, 1, 2, 2 * MB, "other");
    assert_true(keep_next(k, m.now, &task));
    assert_true(task.kind == KEEP_COPY);
    assert_false(keep_next(k, m.now, &task));
    say(&m, 0, &(struct inventory_record){.kind = INVENTORY_LETS_GO, .root = hash_of(1), .name = text("mine")});
    const struct core_hash copied = hash_of(2);
    say(&m, 0, &(struct inventory_record){.kind = INVENTORY_HOLDS, .root = copied, .size = 2 * MB});
    keep_done(k, &copied, CORE_ERR_OK, m.now);
    const uint64_t gone_ms = m.now + 10000;
    while (!keep_next(k, m.now, &task)) {
        assert_true(keep_next_ms(k) <= gone_ms);
        if (keep_next_ms(k) > m.now) m.now = keep_next_ms(k);
    }
    assert_int_equal(task.kind, KEEP_REMOVE);
    end(&m);
}

static void small_ones_are_copied_together(void **state)
{
    struct mesh m = make(1);
    struct keep_task task;
    keep_close(m.keeps[0]);
    assert_int_equal(keep_open(&m.keeps[0], &(struct keep_options){.self = id_of(0), .copying = 2}), CORE_ERR_OK);
    for (uint32_t i = 0; i < 2; i++) {
        show(&m, i, i, 1, true);
        say(&m, i, NULL);
    }
    for (uint32_t i = 0; i < 3 * KEEP_SMALL; i++) want(&m, 1, 1 + i, 500, "small");
    uint32_t begun = 0;
    while (keep_next(m.keeps[0], m.now, &task)) begun++;
    assert_int_equal(begun, 2 * KEEP_SMALL);
    // Each that is over makes room for one.
    keep_done(m.keeps[0], &task.root, CORE_ERR_NO_SPACE, m.now);
    assert_true(keep_next(m.keeps[0], m.now, &task));
    assert_false(keep_next(m.keeps[0], m.now, &task));
    // .. and so does one that waits for the disk alone, once.
    const struct core_hash waits = task.root;
    keep_arrived(m.keeps[0], &waits);
    keep_arrived(m.keeps[0], &waits);
    assert_true(keep_next(m.keeps[0], m.now, &task) && !hash_equal(&task.root, &waits));
    assert_false(keep_next(m.keeps[0], m.now, &task));
    keep_done(m.keeps[0], &waits, CORE_ERR_NO_SPACE, m.now);
    assert_false(keep_next(m.keeps[0], m.now, &task));
    end(&m);
}

// `who` wants the object on the members of this set.
static void confine(struct mesh *m, uint32_t who, uint64_t object, uint8_t copies, uint32_t keepers)
{
    struct inventory_record r = {
        .kind = INVENTORY_WANTS, .root = hash_of(object), .size = MB, .copies = copies, .name = text("x")};
    for (uint32_t i = 0; i < PEERS; i++) {
        const struct core_id id = id_of(i);
        if (keepers >> i & 1) inventory_keepers_add(&r.keepers, &id);
    }
    say(m, who, &r);
}

static uint32_t holders_of(const struct mesh *m, uint64_t object)
{
    const struct core_hash root = hash_of(object);
    struct keep_object o;
    uint32_t set = 0;
    for (uint32_t i = 0; i < PEERS; i++) set |= (uint32_t)(!keep_find(m->keeps[i], &root, &o) && o.here) << i;
    return set;
}

static void only_its_keepers_store_a_confined_object(void **state)
{
    struct mesh m = make(2);
    say(&m, 0, &(struct inventory_record){.kind = INVENTORY_HOLDS, .root = hash_of(1), .size = MB});
    confine(&m, 0, 1, KEEP_COPIES, 1 << 0 | 1 << 1);  // of one host
    (void)settle(&m, 60000, NULL);
    assert_int_equal(holders_of(&m, 1), 1 << 0 | 1 << 1);
    assert_true(look(&m, 1).kept);
    show(&m, 1, 0, 1, false);
    assert_int_equal(settle(&m, 300000, NULL), 0);
    end(&m);
}

static void holders_drop_their_copies_once_the_keeper_has_one(void **state)
{
    struct mesh m = make(2);
    want(&m, 3, 1, MB, "x");
    (void)settle(&m, 2000, NULL);
    const uint32_t before = holders_of(&m, 1), keeper = before & 1 ? 1 : 0;
    keep_full(m.keeps[keeper], true);
    confine(&m, keeper, 1, 1, 1 << keeper);
    say(&m, 3, &(struct inventory_record){.kind = INVENTORY_LETS_GO, .root = hash_of(1), .name = text("x")});
    (void)settle(&m, 60000, NULL);
    assert_int_equal(holders_of(&m, 1), before);
    keep_full(m.keeps[keeper], false);
    (void)settle(&m, 60000, NULL);
    assert_int_equal(holders_of(&m, 1), 1 << keeper);
    end(&m);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(copies_lie_on_hosts_and_sites_of_their_own),
        cmocka_unit_test(who_may_get_a_copy_is_known_before),
        cmocka_unit_test(one_host_is_enough_where_there_is_no_other),
        cmocka_unit_test(more_copies_than_hosts),
        cmocka_unit_test(who_gives_more_room_keeps_more),
        cmocka_unit_test(a_lost_holder_is_replaced_in_time),
        cmocka_unit_test(copies_under_way_take_room),
        cmocka_unit_test(a_pin_frees_those_who_keep_it_for_others),
        cmocka_unit_test(what_nobody_wants_goes),
        cmocka_unit_test(only_its_keepers_store_a_confined_object),
        cmocka_unit_test(holders_drop_their_copies_once_the_keeper_has_one),
        cmocka_unit_test(who_has_it_for_a_run_gives_it),
        cmocka_unit_test(a_full_disk_only_removes),
        cmocka_unit_test(nothing_is_passed_over),
        cmocka_unit_test(small_ones_are_copied_together),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
