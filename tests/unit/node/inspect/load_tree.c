// Load along a tree: every member counts once, the watcher receives little, and a child can't speak for others.
#include <stdlib.h>
#include <string.h>

#include "node/inspect/load_tree.h"
#include "unit_test.h"

enum { MEMBERS = 10000, SHOWN = 50, ROW = 300 };

static uint64_t silent, silent_piece;  // a member that never answers, and how many members it was to ask for
static size_t received;                // by the watcher

static uint64_t key_at(struct slice list)
{
    struct reader r = reader_over(list.data, list.size);
    return read_u64(&r);
}

// Member k has k CPUs.
static void open_at(struct load_tree *t, struct slice list, uint64_t wait_ms)
{
    const uint64_t sums[LOAD_SUMS] = {[LOAD_ANSWERED] = 1, [LOAD_CPUS] = key_at(list)};
    assert_int_equal(load_tree_open(t, LOAD_LIMITS, list, sums, (struct slice){(uint8_t[ROW]){0}, ROW}, wait_ms, 0),
                     CORE_ERR_OK);
}

static void ask(struct load_tree *t, struct slice list, uint64_t wait_ms)  // NOLINT(misc-no-recursion): four levels
{
    open_at(t, list, wait_ms);
    for (const struct load_child *c = t->children; c < t->children + t->child_count; c++) {
        struct load_tree below;
        if (c->key == silent) silent_piece = c->list.size / LOAD_ENTRY;
        if (c->key == silent) continue;
        ask(&below, c->list, t->child_wait_ms);
        assert_true(below.until_ms < t->until_ms && load_tree_done(&below, below.until_ms));
        const struct slice answer = load_tree_answer(&below);
        received += key_at(list) == 1 ? answer.size : 0;
        assert_int_equal(load_tree_told(t, c->key, answer), CORE_ERR_OK);
        assert_int_equal(load_tree_told(t, c->key, answer), CORE_ERR_OK);  // a repetition
        load_tree_close(&below);
    }
}

static struct slice list_of(uint64_t count, uint64_t shown_every)
{
    static uint8_t bytes[MEMBERS * LOAD_ENTRY];
    struct writer w = writer_over(bytes, sizeof bytes);
    for (uint64_t k = 1; k <= count; k++) {
        write_u64(&w, k);
        write_u8(&w, (uint8_t)((k % shown_every ? 0 : LOAD_SHOWN) | (k % 3 ? 0 : LOAD_REACHED)));
    }
    return (struct slice){bytes, w.size};
}

static void ten_thousand_members_count_once(void **context)
{
    struct load_tree t;
    ask(&t, list_of(MEMBERS, MEMBERS / SHOWN), 4000);
    assert_true(load_tree_done(&t, 0));
    assert_int_equal(t.sums[LOAD_ANSWERED], MEMBERS);
    assert_int_equal(t.sums[LOAD_CPUS], MEMBERS * (MEMBERS + 1) / 2);
    assert_int_equal(load_tree_answer(&t).size, 8 * LOAD_SUMS + SHOWN * (8 + 4 + ROW));
    print_message("the watcher of %d members receives %zu bytes for %d rows\n", MEMBERS, received, SHOWN);
    assert_true(received < 100000);
    for (uint32_t i = 0; i < t.child_count; i++) assert_int_equal(t.children[i].key % 3, 0);
    load_tree_close(&t);
}

static void a_silent_member_costs_its_piece(void **context)
{
    struct load_tree t;
    silent = 3;  // the first one that others can reach
    ask(&t, list_of(1000, 100), 1500);
    silent = 0;
    assert_true(silent_piece > 1 && !load_tree_done(&t, 1499) && load_tree_done(&t, 1500));
    assert_int_equal(t.sums[LOAD_ANSWERED], 1000 - silent_piece);
    load_tree_close(&t);
}

// Of four members the second and the fourth are shown; the second answers.
static enum core_err second_tells(uint64_t answered, uint64_t row_of, int rows)
{
    uint8_t bytes[256];
    struct writer w = writer_over(bytes, sizeof bytes);
    struct load_tree t;
    open_at(&t, list_of(4, 2), 1000);
    for (int i = 0; i < LOAD_SUMS; i++) write_u64(&w, i == LOAD_ANSWERED ? answered : i == LOAD_CPUS ? UINT64_MAX : 0);
    for (int i = 0; i < rows; i++) {
        write_u64(&w, row_of);
        write_u32(&w, 0);
    }
    const enum core_err err = load_tree_told(&t, 2, (struct slice){bytes, w.size});
    assert_true(err ? t.sums[LOAD_CPUS] == 1 : t.sums[LOAD_CPUS] > 1 && t.sums[LOAD_CPUS] <= INT64_MAX);
    load_tree_close(&t);
    return err;
}

static void a_child_speaks_only_for_its_piece(void **context)
{
    assert_int_equal(second_tells(1, 2, 1), CORE_ERR_OK);
    assert_int_equal(second_tells(2, 2, 1), CORE_ERR_MALFORMED);
    assert_int_equal(second_tells(1, 4, 1), CORE_ERR_MALFORMED);
    assert_int_equal(second_tells(1, 2, 2), CORE_ERR_MALFORMED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(ten_thousand_members_count_once),
        cmocka_unit_test(a_silent_member_costs_its_piece),
        cmocka_unit_test(a_child_speaks_only_for_its_piece),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
