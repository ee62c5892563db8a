// Whose part a lent peer runs next: by what members gave and took, and never one of them for ever.
#include "node/task/slot_scheduler.h"

#include <stdlib.h>

#include "unit_test.h"

enum { OWNER = 9 };  // whose peer it is

static struct core_id member(uint8_t number)
{
    return (struct core_id){{number}};
}

static struct slot_scheduler_part part(uint8_t owner, uint64_t since_ms)
{
    return (struct slot_scheduler_part){member(owner), since_ms, owner == OWNER, 0, 0};
}

// 1 gave all operations, which 2 took; 3 gave a quarter of the parts, 2 the others, and 1 took them all.
static struct slot_scheduler counted(void)
{
    struct slot_scheduler t = {0};
    const struct core_id ids[] = {member(1), member(2), member(3)};
    credits_of(&t.credits, &ids[0])->gave[CREDIT_TRAINING] = 1000;
    credits_of(&t.credits, &ids[1])->took[CREDIT_TRAINING] = 1000;
    credits_of(&t.credits, &ids[2])->parts.gave = 5;
    credits_of(&t.credits, &ids[1])->parts.gave = 15;
    credits_of(&t.credits, &ids[0])->parts.took = 20;
    return t;
}

static void members_stand_by_what_they_gave(void **state)
{
    struct slot_scheduler t = counted();
    const struct core_id ids[] = {member(1), member(2), member(3), member(4)};
    const double stands[] = {1 - 1, -1 + 0.75, 0.25, 0};
    for (int i = 0; i < 4; i++) {
        const double off = credits_standing(&t.credits, &ids[i]) - stands[i];
        assert_true(off < 1e-12 && off > -1e-12);
    }
    slot_scheduler_close(&t);
}

static void who_gave_most_goes_first(void **state)
{
    struct slot_scheduler t = counted();
    const struct slot_scheduler_part parts[] = {part(2, 1), part(1, 5), part(3, 9), part(3, 8), part(4, 4)};
    assert_int_equal(slot_scheduler_next(&t, parts, 5, 1000), 3);  // 3 stands highest; of its parts the older
    assert_int_equal(slot_scheduler_next(&t, parts, 2, 1000), 1);
    const struct slot_scheduler_part equals[] = {part(1, 5), part(4, 4)};
    assert_int_equal(slot_scheduler_next(&t, equals, 2, 1000), 1);
    slot_scheduler_close(&t);
}

// Two members' parts wait all the time for four slots. Returns the first one's share of the slots' time.
static double share_of_first(const uint8_t members[2], const uint64_t each_ms[2])
{
    enum { SLOTS = 4, STEP_MS = 1000, END_MS = 8 * 3600 * 1000 };
    struct slot_scheduler t = counted();
    const struct slot_scheduler_part parts[] = {part(members[0], 2), part(members[1], 1)};
    uint64_t end_ms[SLOTS] = {0}, first_ms = 0;
    uint32_t holder[SLOTS] = {0};
    for (uint64_t now = 0; now < END_MS; now += STEP_MS)
        for (uint32_t i = 0; i < SLOTS; i++) {
            if (end_ms[i] <= now) {
                if (end_ms[i]) slot_scheduler_hold(&t, &parts[holder[i]].owner, -1, now);
                holder[i] = slot_scheduler_next(&t, parts, 2, now);
                end_ms[i] = now + each_ms[holder[i]];
                slot_scheduler_hold(&t, &parts[holder[i]].owner, 1, now);
            }
            first_ms += holder[i] ? 0 : STEP_MS;
        }
    slot_scheduler_close(&t);
    return (double)first_ms / END_MS / SLOTS;
}

static void shares_count_slot_time(void **state)
{
    const double short_beside_long = share_of_first((uint8_t[]){4, 5}, (uint64_t[]){1000, 120000});
    assert_true(short_beside_long > 0.45 && short_beside_long < 0.55);
    const double taker = share_of_first((uint8_t[]){2, 4}, (uint64_t[]){1000, 1000});
    assert_true(taker > 0.49 && taker < 0.51);
    // A standing of 0.25 is worth a second share.
    const double giver = share_of_first((uint8_t[]){3, 2}, (uint64_t[]){1000, 1000});
    assert_true(giver > 0.65 && giver < 0.68);
}

static void priority_orders_a_members_own_parts(void **state)
{
    struct slot_scheduler t = {0};
    struct slot_scheduler_part parts[] = {part(4, 5), part(5, 3), part(4, 1)};
    parts[0].priority = 1;
    assert_int_equal(slot_scheduler_next(&t, parts, 3, 1000), 0);
    slot_scheduler_hold(&t, &parts[0].owner, 1, 1000);
    assert_int_equal(slot_scheduler_next(&t, parts, 3, 2000), 1);  // it gains nothing against others
}

// A peer with so many places, whose owner's parts of 1 s and others' of `each_ms` wait all the time. What part of the
// places' time others' got; `most` gets how many of them ran at once.
static double lent_beside_own(uint32_t places, uint64_t each_ms, uint32_t *most)
{
    enum { PLACES_MAX = 32, OWN_MS = 1000 };
    const uint64_t end_ms = 400 * (each_ms + SLOT_SCHEDULER_TAKES_MS);
    struct slot_scheduler t = {0};
    struct {
        uint64_t since_ms, end_ms;
        bool own;
    } place[PLACES_MAX] = {{0}};
    double others = 0;
    *most = 0;
    slot_scheduler_wait(&t, true, places, 0);
    for (uint64_t now = 0; now < end_ms; now += 100) {
        for (uint32_t i = 0; i < places; i++) {
            if (place[i].end_ms > now) continue;
            if (place[i].end_ms) slot_scheduler_end(&t, place[i].own, places, now - place[i].since_ms, now);
            const struct slot_scheduler_part parts[] = {part(2, 0), part(OWNER, now)};
            place[i].own = parts[slot_scheduler_next(&t, parts, 2, now)].own;
            place[i].since_ms = now;
            place[i].end_ms = now + (place[i].own ? OWN_MS : each_ms);
            slot_scheduler_begin(&t, place[i].own);
            if (!place[i].own) others += (double)each_ms;
            if (t.others > *most) *most = t.others;
        }
    }
    return others / (double)(end_ms * places);
}

static void the_owners_parts_go_first(void **state)
{
    static const struct {
        uint32_t places;
        uint64_t each_ms;
    } peers[] = {{1, 1000}, {1, 60000}, {2, 200}, {4, 30000}, {16, 5000}};
    for (size_t i = 0; i < sizeof peers / sizeof *peers; i++) {
        uint32_t most;
        const double part = lent_beside_own(peers[i].places, peers[i].each_ms, &most);
        assert_int_equal(most, 1);
        assert_true(part > 0.02 && part < 0.06);
    }
}

// He comes to a peer that has worked for others alone.
static void his_first_part_takes_the_next_place(void **state)
{
    struct slot_scheduler t = counted();
    const struct slot_scheduler_part parts[] = {part(1, 1), part(3, 2), part(OWNER, 900), part(OWNER, 800)};
    slot_scheduler_wait(&t, true, 2, 900);  // nothing of others' runs, or has for long
    assert_int_equal(slot_scheduler_next(&t, parts, 4, 1000), 3);
    t.owner_ms = 0;
    slot_scheduler_begin(&t, false);
    assert_int_equal(slot_scheduler_next(&t, parts, 2, 1000), 1);
    slot_scheduler_wait(&t, true, 2, 900);
    assert_int_equal(slot_scheduler_next(&t, parts, 4, 1000), 3);
    slot_scheduler_end(&t, false, 2, 1000, 1000);
    assert_int_equal(slot_scheduler_next(&t, parts, 4, 1000), 3);
    slot_scheduler_begin(&t, true);
    assert_int_equal(slot_scheduler_next(&t, parts, 3, 9000), 2);
    assert_int_equal(slot_scheduler_next(&t, parts, 3, 11000), 1);  // others' turn: behind 9 times theirs
    slot_scheduler_close(&t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(members_stand_by_what_they_gave), cmocka_unit_test(who_gave_most_goes_first),
        cmocka_unit_test(shares_count_slot_time),          cmocka_unit_test(priority_orders_a_members_own_parts),
        cmocka_unit_test(the_owners_parts_go_first),       cmocka_unit_test(his_first_part_takes_the_next_place),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
