// mycel's own code as parts: who asks for it, what a result says, and sums whose bits the parts' numbers alone decide.
#include "unit_test.h"

#include <stdlib.h>
#include <string.h>

#include "runs/task/builtin.h"

enum { MOST = 70 };

static const struct slice hashes = {(const uint8_t *)"mycel:hash\0{}", 14},
                          evaluates = {(const uint8_t *)"mycel:evaluate\0letters\0{}", 26};

static void only_its_own_words_ask_for_it(void **state)
{
    static const char *const others[] = {"mycel", "mycel:", "mycel:hashes", "hash", "sh"};
    assert_int_equal(task_builtin_of(hashes), TASK_BUILTIN_HASH);
    assert_int_equal(task_builtin_of(evaluates), TASK_BUILTIN_EVALUATE);
    assert_int_equal(task_builtin_of((struct slice){hashes.data, 10}), TASK_BUILTIN_NONE);  // no word ends there
    for (size_t i = 0; i < sizeof others / sizeof *others; i++)
        assert_int_equal(task_builtin_of((struct slice){(const uint8_t *)others[i], strlen(others[i]) + 1}),
                         TASK_BUILTIN_NONE);
    assert_int_equal(task_builtin_named("evaluate"), TASK_BUILTIN_EVALUATE);
    assert_int_equal(task_builtin_named("mycel:evaluate"), TASK_BUILTIN_NONE);
}

static struct task_sum part(uint32_t number)
{
    struct task_sum sum = {.parts = 1, .size = number + 1, .loss = 1.0 / (number + 3)};
    sum.hash = hash_bytes(&number, sizeof number);
    return sum;
}

static void a_result_says_it(void **state)
{
    for (int what = TASK_BUILTIN_HASH; what <= TASK_BUILTIN_EVALUATE; what++) {
        const struct task_sum sum = part(4);
        struct task_part_result r = {.part = 4,
                                     .outcome = TASK_PART_DONE,
                                     .size = sum.size,
                                     .object = task_sum_object((enum task_builtin)what, &sum)};
        const struct task_sum read = task_sum_read((enum task_builtin)what, &r);
        assert_int_equal(read.parts, 1);
        assert_int_equal(read.size, 5);
        if (what == TASK_BUILTIN_HASH)
            assert_true(hash_equal(&read.hash, &sum.hash));
        else
            assert_memory_equal(&read.loss, &sum.loss, sizeof sum.loss);
        r.outcome = TASK_PART_FAILED;
        assert_int_equal(task_sum_read((enum task_builtin)what, &r).parts, 0);
    }
}

// Each tenth part has failed.
static struct task_sum at(const void *context, uint32_t number)
{
    (void)context;
    return number % 10 == 3 ? (struct task_sum){0} : part(number);
}

// The same tree from below: neighbours join, and one without a neighbour goes up as it is.
static struct task_sum from_below(uint32_t count)
{
    struct task_sum row[MOST];
    for (uint32_t i = 0; i < count; i++) row[i] = at(NULL, i);
    for (; count > 1; count = (count + 1) / 2)
        for (uint32_t i = 0; i < count; i += 2) {
            struct task_sum a = row[i], b = i + 1 < count ? row[i + 1] : (struct task_sum){0};
            if (a.parts && b.parts) {
                a.hash = hash_node(&a.hash, &b.hash);
                a.loss += b.loss;
                a.size += b.size;
                a.parts += b.parts;
            }
            row[i / 2] = a.parts ? a : b;
        }
    return row[0];
}

static void sums_have_one_order(void **state)
{
    bool differs = false;
    for (uint32_t count = 1; count <= MOST; count++) {
        const struct task_sum wanted = from_below(count), hash = task_sum_tree(TASK_BUILTIN_HASH, 0, count, at, NULL),
                              loss = task_sum_tree(TASK_BUILTIN_EVALUATE, 0, count, at, NULL);
        assert_true(hash_equal(&hash.hash, &wanted.hash));
        assert_memory_equal(&loss.loss, &wanted.loss, sizeof loss.loss);
        assert_int_equal(loss.size, wanted.size);
        assert_int_equal(loss.parts, wanted.parts);
        double in_a_row = 0;
        for (uint32_t i = 0; i < count; i++) in_a_row += at(NULL, i).loss;
        differs |= in_a_row < loss.loss || in_a_row > loss.loss;
    }
    assert_true(differs);  // else any order would do, and this would test nothing
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_its_own_words_ask_for_it),
        cmocka_unit_test(a_result_says_it),
        cmocka_unit_test(sums_have_one_order),
    };
    if (sign_start() != CORE_ERR_OK) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
