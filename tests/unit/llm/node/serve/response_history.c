// What was asked before is found by who asked it, for an hour, and never takes more than its room.
#include "llm/node/serve/http/response_history.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "unit_test.h"

static bool is_there(const struct response_history *all, const char *id, const struct core_hash *asker, uint64_t now_ms)
{
    json_t *found = response_history_find(all, id, asker, now_ms);
    json_decref(found);
    return found != NULL;
}

static void it_is_found_by_who_asked(void **state)
{
    static struct response_history all;
    const struct core_hash me = {{1}}, other = {{2}};
    response_history_add(&all, "resp_1", &me, 10, (struct slice){(const uint8_t *)"[1]", 3});
    assert_true(is_there(&all, "resp_1", &me, 11) && is_there(&all, "resp_1", NULL, 11));
    assert_false(is_there(&all, "resp_1", &other, 11) || is_there(&all, "resp_2", &me, 11) ||
                 is_there(&all, "", &me, 11));
    assert_true(is_there(&all, "resp_1", &me, 9 + RESPONSE_HISTORY_MS));
    assert_false(is_there(&all, "resp_1", &me, 10 + RESPONSE_HISTORY_MS));
    response_history_forget(&all, 10 + RESPONSE_HISTORY_MS);
    assert_int_equal(all.bytes, 0);
}

static void it_has_limits(void **state)
{
    enum { SIZE = 20 << 20 };
    static struct response_history all;
    const struct core_hash me = {{1}};
    char id[16], *text = malloc(SIZE);
    assert_non_null(text);
    memset(text, ' ', SIZE);
    text[0] = '[';
    text[SIZE - 1] = ']';
    for (int i = 0; i < 5; i++) {
        snprintf(id, sizeof id, "long_%d", i);
        response_history_add(&all, id, &me, 0, (struct slice){(const uint8_t *)text, SIZE});
        assert_true(all.bytes <= RESPONSE_HISTORY_BYTES_MAX);
    }
    assert_true(is_there(&all, "long_4", &me, 0) && is_there(&all, "long_2", &me, 0) &&
                !is_there(&all, "long_1", &me, 0));
    for (int i = 0; i < RESPONSE_HISTORY_KEPT; i++) {
        snprintf(id, sizeof id, "short_%d", i);
        response_history_add(&all, id, &me, 0, (struct slice){(const uint8_t *)"[]", 2});
    }
    assert_true(is_there(&all, "short_0", &me, 0) && !is_there(&all, "long_4", &me, 0));
    assert_int_equal(all.bytes, 2 * RESPONSE_HISTORY_KEPT);
    response_history_clear(&all);
    assert_int_equal(all.bytes, 0);
    free(text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_is_found_by_who_asked),
        cmocka_unit_test(it_has_limits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
