// Guests who share a model: the order in which their questions wait.
#include "llm/model/answer/batch.h"

#include <stdlib.h>
#include <string.h>

#include "unit_test.h"

#include "unit/llm/model/asked_batch.h"

enum { WANTED = 24, MUCH = 1 << 24 };

// A guest who asks much at once waits for his own questions, and others don't.
static void guests_share_by_asker(void **state)
{
    enum { MANY = 2 * ANSWERS_MAX, LONG = 100 };
    const struct fixture *f = *state;
    static struct question many[MANY];
    struct batch *b = open_batch(f, MUCH);
    for (uint32_t i = 0; i < MANY; i++) {
        many[i] = ask(f, "and the other one", i, LONG);
        many[i].guest = true;
        many[i].asker = 1;
        batch_add(b, &many[i]);
    }
    assert_true(batch_pass(b));
    struct question other = ask(f, "the band", 5, WANTED), again = ask(f, "the band", 6, WANTED);
    other.guest = again.guest = true;
    other.asker = again.asker = 2;
    batch_add(b, &other);
    batch_add(b, &again);
    assert_int_equal(batch_place(b, &other), 1);
    assert_int_equal(batch_place(b, &again), 3);  // the two take turns
    batch_remove(b, &other);
    batch_remove(b, &again);
    question_free(&other);
    question_free(&again);
    for (uint32_t i = 0; i < MANY; i++) {
        batch_remove(b, &many[i]);
        question_free(&many[i]);
    }
    batch_close(b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(guests_share_by_asker, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
