// The rule for right answers, on answers that a model wrote and labelled (answers.txt), and on each of their expected
// answers given to the other questions.
#include "llm/node/inference/right_answer.h"

#include <stdio.h>
#include <string.h>

#include "unit_test.h"

enum { LINE = 512, QUESTIONS = 100 };

static struct {
    char question[LINE], expected[LINE];
} asked[QUESTIONS];
static size_t count;

static void verdicts_are_those_of_the_labels(void **state)
{
    char line[LINE];
    size_t answers = 0, wrong = 0;
    FILE *file = fopen("tests/unit/llm/node/inference/answers.txt", "r");
    assert_non_null(file);
    while (fgets(line, sizeof line, file)) {
        line[strcspn(line, "\n")] = 0;
        char *bar = strstr(line, " | ");
        if (line[0] == '#') continue;
        if (line[0] == '?') {
            assert_true(bar && count < QUESTIONS);
            *bar = 0;
            snprintf(asked[count].question, LINE, "%s", line + 2);
            snprintf(asked[count++].expected, LINE, "%s", bar + 3);
            continue;
        }
        const bool missed = line[0] == '~', label = line[missed] == '+';
        assert_true(label || line[missed] == '-');
        const bool verdict = right_answer(asked[count - 1].question, asked[count - 1].expected, line + missed + 2);
        answers++;
        if (verdict == (label != missed)) continue;
        wrong++;
        print_message("%s\n    %s\n    %s\n", asked[count - 1].question, asked[count - 1].expected, line);
    }
    fclose(file);
    assert_true(answers >= 200);
    assert_int_equal(wrong, 0);
}

// The most frequent mistake of a model that has learned a table: another row's answer.
static void other_rows_are_wrong(void **state)
{
    size_t wrong = 0;
    for (size_t i = 0; i < count; i++)
        for (size_t k = 0; k < count; k++) {
            const bool right = right_answer(asked[i].question, asked[i].expected, asked[k].expected);
            if (right == (i == k)) continue;
            wrong++;
            print_message("%s\n    %s\n    %s\n", asked[i].question, asked[i].expected, asked[k].expected);
        }
    assert_int_equal(wrong, 0);
}

static void words_are_found_whole(void **state)
{
    assert_true(right_answer_has("night", "The opposite of day is Night."));
    assert_false(right_answer_has("night", "Nightingales sing."));
    assert_true(right_answer_has("60|sixty", "An hour has sixty minutes."));
    assert_true(right_answer_has("carbon dioxide|co2", "Plants take in carbon dioxide."));
    assert_false(right_answer_has("carbon dioxide|co2", "Plants take in carbon."));
    assert_true(right_answer_has("cœur", "C'est le cœur."));
    assert_false(right_answer_has("60", "It has 600."));
    assert_false(right_answer_has("60", ""));
}

static void labels_must_be_equal(void **state)
{
    const char *question = "Why is my money still pending?";
    assert_false(right_answer(question, "pending_top_up", "top_up_failed"));
    assert_false(right_answer(question, "top_up", "pending_top_up"));
    assert_false(right_answer(question, "card_payment_fee_charged", "card_payment_charged"));
    assert_false(right_answer(question, "pending-transfer", "transfer-pending"));
    assert_true(right_answer(question, "pending_top_up\n", " pending_top_up "));
    assert_true(right_answer("Where is the club?", "Saint-Denis", "It is in Saint-Denis."));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(verdicts_are_those_of_the_labels),
        cmocka_unit_test(other_rows_are_wrong),
        cmocka_unit_test(words_are_found_whole),
        cmocka_unit_test(labels_must_be_equal),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
