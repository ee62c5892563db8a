// Refusals in the words that the program of release 1.2 sends.
#include "client/refusal.h"

#include "unit_test.h"

static void the_words_of_1_2_have_numbers(void **state)
{
    static const struct {
        const char *why;
        enum task_refusal refusal;
    } sent[] = {
        {"lends nothing to tasks", REFUSAL_LENDS_NOTHING},
        {"lends nothing to tasks today", REFUSAL_OTHER},
        {"lends nothing to kernels", REFUSAL_OTHER},
        {"lends itself to others", REFUSAL_LENDS_TO_OTHERS},
        {"has changed its files since it offered them", REFUSAL_OFFER_CHANGED},
        {"doesn't answer: it has left", REFUSAL_SILENT},
        {"can't fetch what part 3 needs: not found", REFUSAL_CANT_FETCH},
        {"has no 'mycel:kernel'", REFUSAL_TOO_OLD},
        {"has no 'gzip'", REFUSAL_OTHER},
        {"is trying its sandbox", REFUSAL_STARTING},
        {"has no 'python3.11'", REFUSAL_LACKS_PYTHON},
        {"can't start your Python: no module named math", REFUSAL_BROKEN_PYTHON},
        {"the total has more than 1,048,576 keys or 2,097,152 numbers", REFUSAL_TOTAL_TOO_LARGE},
        {"no program gave a vector: at least one must, and all in a private sum", REFUSAL_NO_VECTOR},
        {"", REFUSAL_OTHER},
    };
    for (size_t i = 0; i < sizeof sent / sizeof *sent; i++) assert_int_equal(refusal_of(sent[i].why), sent[i].refusal);
    for (enum task_refusal r = REFUSAL_OTHER + 1; r < REFUSALS; r++) assert_int_equal(refusal_of(refusal_words(r)), r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_words_of_1_2_have_numbers)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
