// Who is next at a server with few places: nobody waits behind everything that another one has asked.
#include "llm/node/serve/http/fair_share.h"

#include <string.h>

#include "unit_test.h"

enum { MOST = 64 };

static struct fair_question questions[MOST];

// One for each letter, in order of arrival; "-": the owner's.
static struct fair_question *asked(const char *letters)
{
    const size_t count = strlen(letters);
    for (size_t i = 0; i < count; i++) {
        questions[i] =
            (struct fair_question){.next = i + 1 < count ? &questions[i + 1] : NULL, .guest = letters[i] != '-'};
        questions[i].asker.bytes[0] = (uint8_t)letters[i];
    }
    return questions;
}

// Starts questions while there are places, and returns their numbers.
static uint32_t start(struct fair_question *first, uint32_t places, const struct fair_use *u, size_t out[MOST])
{
    uint32_t count = 0;
    for (struct fair_question *q; (q = fair_next(first, places, u)); count++) {
        q->running = true;
        out[count] = (size_t)(q - questions);
    }
    return count;
}

static void others_find_a_free_place(void **state)
{
    const struct fair_use none = {0};
    size_t at[MOST];
    struct fair_question *first = asked("aaaaaaaab");
    assert_int_equal(start(first, 4, &none, at), 3);
    assert_int_equal(at[0], 0);
    assert_int_equal(at[1], 8);  // b's only one, before a's second
    assert_int_equal(at[2], 1);  // one place stays free for a third asker
    // Alone, an asker leaves one place of several free, and takes the only one.
    assert_int_equal(start(asked("aaaaaaaa"), 4, &none, at), 3);
    assert_int_equal(start(asked("aaaaaaaa"), 1, &none, at), 1);
    // The owner may take them all.
    assert_int_equal(start(asked("--------"), 4, &none, at), 4);
}

static void the_owner_comes_first(void **state)
{
    const struct fair_use none = {0};
    size_t at[MOST];
    assert_int_equal(start(asked("abc--"), 2, &none, at), 2);
    assert_int_equal(at[0], 3);
    assert_int_equal(at[1], 4);
    assert_int_equal(fair_before(questions, &questions[2]), 0);
}

static void who_had_little_comes_before_who_had_much(void **state)
{
    struct fair_use u = {0};
    const struct core_hash a = {{'a'}}, b = {{'b'}};
    size_t at[MOST];
    fair_use_add(&u, &a, 5000, 1000);
    fair_use_add(&u, &b, 10, 1000);
    assert_int_equal(start(asked("ab"), 1, &u, at), 1);
    assert_int_equal(at[0], 1);
    // It is forgotten after a while.
    fair_use_add(&u, &b, 10, 1000 + 20ull * FAIR_HALF_LIFE_MS);
    assert_int_equal(start(asked("ab"), 1, &u, at), 1);
    assert_int_equal(at[0], 0);
    // More askers than there is room for.
    for (int i = 0; i < 3 * FAIR_ASKERS; i++)
        fair_use_add(&u, &(struct core_hash){{(uint8_t)i, 1}}, 100, 1000 + 20ull * FAIR_HALF_LIFE_MS);
    fair_use_add(&u, &a, 100000, 1000 + 20ull * FAIR_HALF_LIFE_MS);
    assert_int_equal(start(asked("ab"), 1, &u, at), 1);
    assert_int_equal(at[0], 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(others_find_a_free_place),
        cmocka_unit_test(the_owner_comes_first),
        cmocka_unit_test(who_had_little_comes_before_who_had_much),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
