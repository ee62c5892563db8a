// What mesh/store/keep finds without looking at all objects, against a look at all of them: sums, names, hashes' first
// bytes, what may be given up, who is due; and that one object more costs the same among many as among few.
#include "unit_test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/philox.h"
#include "mesh/store/keep/keep_parts.h"

enum { MEMBERS = 5, OBJECTS = 60, NAMES = 6, STEPS = 30000, UNDER_WAY = 64 };

static const char *const names[NAMES] = {"letters", "model", "a", "b", "verses.data", "data set"};

// Few first bytes, so that some begin alike.
static struct core_hash hash_of(uint64_t n)
{
    struct core_hash h = hash_bytes(&n, sizeof n);
    h.bytes[0] %= 4;
    h.bytes[1] = 7;
    return h;
}

static struct core_id id_of(uint64_t n)
{
    struct core_id id;
    const struct core_hash h = hash_of(n + 1000000);
    memcpy(id.bytes, h.bytes, sizeof id.bytes);
    return id;
}

static void tell(struct keep *k, uint32_t who, const struct inventory_record *record, uint64_t now_ms)
{
    uint8_t bytes[INVENTORY_RECORD_MAX];
    struct writer w = writer_over(bytes, sizeof bytes);
    inventory_record_write(&w, record);
    const struct inventory_batch b = {
        .member = id_of(who), .room = 1 << 30, .free = 1 << 30, .records = {bytes, w.size}};
    assert_int_equal(keep_told(k, &b, now_ms), CORE_ERR_OK);
}

// ---- what a look at all objects says ----

static void sums_are_right(const struct keep *k)
{
    const struct core_id self = id_of(0);
    uint64_t own = 0, others = 0, own_told, others_told;
    uint32_t spares = 0;
    for (uint32_t i = 0; i < keep_count(k); i++) {
        struct keep_object o;
        struct keep_claim c;
        bool wanted = false;
        uint32_t elsewhere = 0;
        keep_at(k, i, &o);
        struct keep_claim all[MEMBERS * (NAMES + 2)];
        const uint32_t count = keep_claims(k, &o.root, all, sizeof all / sizeof *all);
        assert_false(keep_claim_at(k, &o.root, count, &c));
        for (uint32_t n = 0; keep_claim_at(k, &o.root, n, &c); n++) {
            assert_true(id_equal(&all[n].member, &c.member) && all[n].name.data == c.name.data);
            const bool its = id_equal(&c.member, &self);
            wanted |= its && !c.holds;
            elsewhere += !its && c.holds && c.alive;
        }
        if (o.here || o.copying) *(wanted ? &own : &others) += o.size;
        const bool spare = o.here && !o.pinned && elsewhere >= o.wanted;
        assert_int_equal(spare, k->objects[i].spare_at != 0);
        if (spare) assert_int_equal(k->spares[k->objects[i].spare_at - 1], i);
        spares += spare;
    }
    keep_used(k, &own_told, &others_told);
    assert_int_equal(own_told, own);
    assert_int_equal(others_told, others);
    assert_int_equal(k->spare_count, spares);
}

static void the_first_is_due(const struct keep *k)
{
    uint64_t next_ms = UINT64_MAX;
    for (uint32_t i = 0; i < keep_count(k); i++) {
        const struct object *o = &k->objects[i];
        if (o->state != OBJECT_IDLE) assert_int_equal(o->queue_at, 0);
        if (o->state == OBJECT_IDLE && o->due_ms < next_ms) next_ms = o->due_ms;
    }
    assert_int_equal(k->queued ? k->objects[k->queue[0]].due_ms : UINT64_MAX, next_ms);
}

// Whether somebody, or this member, calls the object so.
static bool is_called(const struct keep *k, const struct core_hash *root, const char *name,
                      const struct core_id *member)
{
    struct keep_claim c;
    for (uint32_t n = 0; keep_claim_at(k, root, n, &c); n++)
        if (c.name.size == strlen(name) && memcmp(c.name.data, name, c.name.size) == 0 &&
            (!member || id_equal(member, &c.member)))
            return true;
    return false;
}

static void names_are_found(const struct keep *k, const char *name, const struct core_id *member)
{
    struct core_hash root, seen[OBJECTS];
    struct keep_claim c;
    uint32_t at = 0, found = 0, all = 0;
    while (keep_named(k, (struct slice){(const uint8_t *)name, strlen(name)}, member, &at, &root, &c)) {
        assert_true(is_called(k, &root, name, member));
        for (uint32_t i = 0; i < found; i++) assert_false(hash_equal(&seen[i], &root));
        assert_true(found < OBJECTS);
        seen[found++] = root;
    }
    for (uint32_t i = 0; i < keep_count(k); i++) all += is_called(k, &k->objects[i].root, name, member);
    assert_int_equal(found, all);
}

static void kinds_are_found(const struct keep *k)
{
    const struct core_id self = id_of(0);
    for (int what = 0; what < INVENTORY_WHATS; what++) {
        struct core_hash root;
        struct keep_claim c;
        uint32_t at = 0, found = 0, all = 0;
        while (keep_wanted_as(k, (enum inventory_what)what, &at, &root, &c)) {
            assert_true(c.what == what && id_equal(&c.member, &self) && !c.holds && c.name.size);
            found++;
        }
        for (uint32_t i = 0; i < keep_count(k); i++)
            for (uint32_t n = 0; keep_claim_at(k, &k->objects[i].root, n, &c); n++)
                all += !c.holds && c.name.size && c.what == what && id_equal(&c.member, &self);
        assert_int_equal(found, all);
    }
}

static void first_bytes_are_found(const struct keep *k)
{
    uint32_t found = 0;
    for (uint8_t first = 0; first < 4; first++) {
        const uint8_t two[2] = {first, 7};
        struct core_hash root;
        for (uint64_t at = 0; keep_begins(k, two, &at, &root); found++) assert_memory_equal(root.bytes, two, 2);
    }
    assert_int_equal(found, keep_count(k));
}

// ---- at random ----

static void say_something(struct keep *k, struct rng *rng, uint64_t now_ms)
{
    const char *name = names[rng_below(rng, NAMES)];
    const bool pin = rng_below(rng, 4) == 0;
    tell(k, (uint32_t)rng_below(rng, MEMBERS),
         &(struct inventory_record){.kind = (enum inventory_kind)(INVENTORY_HOLDS + rng_below(rng, 4)),
                                    .root = hash_of(rng_below(rng, OBJECTS)),
                                    .size = rng_below(rng, 3) * 1000,
                                    .copies = (uint8_t)(1 + rng_below(rng, 3)),
                                    .what = (uint8_t)rng_below(rng, INVENTORY_WHATS + 1),
                                    .name = {(const uint8_t *)name, pin ? 0 : strlen(name)}},
         now_ms);
}

static void begin_anew(struct keep *k, struct rng *rng, uint64_t now_ms)
{
    const struct core_id id = id_of(rng_below(rng, MEMBERS));
    keep_renew(k, &id);
    for (int i = 0; i < 20; i++) say_something(k, rng, now_ms);
    keep_forget_older(k, &id, now_ms);
}

static void what_is_remembered_is_what_there_is(void **state)
{
    struct keep *k;
    struct rng rng = rng_from(13, 1);
    struct keep_task task, under_way[UNDER_WAY];
    uint32_t count = 0, begun = 0;
    uint64_t now_ms = 1000;
    assert_int_equal(keep_open(&k, &(struct keep_options){.self = id_of(0)}), CORE_ERR_OK);
    for (int step = 0; step < STEPS; step++) {
        const uint64_t what = rng_below(&rng, 100);
        if (what < 60) {
            say_something(k, &rng, now_ms);
        } else if (what < 70) {
            const uint64_t who = rng_below(&rng, MEMBERS);
            const struct keep_member m = {
                .id = id_of(who), .host = hash_of(rng_below(&rng, 3)), .alive = who == 0 || rng_below(&rng, 2)};
            assert_int_equal(keep_member(k, &m, now_ms), CORE_ERR_OK);
        } else if (what < 90) {
            const bool room = what < 75;
            if (count < UNDER_WAY && (room ? keep_make_room(k, now_ms, &task) : keep_next(k, now_ms, &task))) {
                under_way[count++] = task;
                begun++;
            }
        } else if (what < 97 && count) {
            const uint32_t which = (uint32_t)rng_below(&rng, count);
            keep_done(k, &under_way[which].root, rng_below(&rng, 2) ? CORE_ERR_OK : CORE_ERR_UNREACHABLE, now_ms);
            under_way[which] = under_way[--count];
        } else if (what == 99) {
            begin_anew(k, &rng, now_ms);
        }
        now_ms += rng_below(&rng, 2000);
        sums_are_right(k);
        the_first_is_due(k);
        if (step % 16) continue;
        const struct core_id member = id_of(rng_below(&rng, MEMBERS));
        for (int i = 0; i < NAMES; i++) {
            names_are_found(k, names[i], NULL);
            names_are_found(k, names[i], &member);
        }
        kinds_are_found(k);
        first_bytes_are_found(k);
    }
    assert_true(begun > STEPS / 100);
    keep_close(k);
}

// ---- one more ----

// How many objects are judged until one more is settled among so many.
static uint64_t steps_among(uint64_t objects)
{
    struct keep *k;
    struct keep_task task;
    uint64_t now_ms = 1000;
    assert_int_equal(keep_open(&k, &(struct keep_options){.self = id_of(0)}), CORE_ERR_OK);
    for (uint32_t i = 0; i < 2; i++)
        assert_int_equal(keep_member(k, &(struct keep_member){.id = id_of(i), .alive = true}, now_ms), CORE_ERR_OK);
    for (uint64_t n = 0; n <= objects; n++) {
        const uint64_t before = k->judged;
        struct inventory_record r = {.kind = INVENTORY_HOLDS, .root = hash_bytes(&n, sizeof n), .size = 500};
        tell(k, 0, &r, now_ms);
        tell(k, 1, &r, now_ms);
        r.kind = INVENTORY_WANTS;
        r.copies = 2;
        char name[32];
        r.name = (struct slice){(const uint8_t *)name, (size_t)snprintf(name, sizeof name, "small %u", (unsigned)n)};
        tell(k, 0, &r, now_ms);
        assert_false(keep_next(k, now_ms, &task));
        assert_false(keep_make_room(k, now_ms, &task));
        now_ms += 10;
        if (n < objects) continue;
        const uint64_t steps = k->judged - before;
        keep_close(k);
        return steps;
    }
    return 0;
}

static void one_more_costs_the_same_among_many(void **state)
{
    const uint64_t few = steps_among(100);
    assert_in_range(few, 1, 3);
    assert_int_equal(steps_among(100000), few);
}

// Names are told apart by their buckets: none has more than a few.
static void names_spread_over_their_buckets(void **state)
{
    enum { MANY = 50000, LONGEST = 16 };
    struct keep *k;
    assert_int_equal(keep_open(&k, &(struct keep_options){.self = id_of(0)}), CORE_ERR_OK);
    for (uint32_t n = 0; n < MANY; n++) {
        char name[32];
        const int size = snprintf(name, sizeof name, "small %u", n);
        tell(k, 0,
             &(struct inventory_record){.kind = INVENTORY_WANTS,
                                        .root = hash_bytes(&n, sizeof n),
                                        .size = 500,
                                        .copies = 2,
                                        .name = {(const uint8_t *)name, (size_t)size}},
             1000);
    }
    for (uint32_t i = 0; i < k->named_size; i++) {
        uint32_t length = 0;
        for (uint32_t at = k->named[i]; at; at = k->claims[at].name->same.after) length++;
        assert_in_range(length, 0, LONGEST);
    }
    keep_close(k);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_remembered_is_what_there_is),
        cmocka_unit_test(one_more_costs_the_same_among_many),
        cmocka_unit_test(names_spread_over_their_buckets),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
