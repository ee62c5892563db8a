// General questions: the language of a text, lists without repetitions, and the first sentence of an answer.
#include "llm/node/train/lesson/general_questions.h"

#include <string.h>

#include "unit_test.h"

#include "llm/node/inference/answer_batch.h"

static struct slice of(const char *text)
{
    return (struct slice){(const uint8_t *)text, strlen(text)};
}

static void a_text_has_the_language_of_its_words(void **state)
{
    static const char *const texts[][2] = {
        {"English", "Where is the boathouse? The boathouse is at 9 Heron Lane, behind the old mill."},
        {"German", "Wo ist die Halle? Die Halle steht in der Ziegelgasse, und der Eingang ist neben der Feuerwehr."},
        {"French", "Où est le club ? Le club est sur le quai des Sternes, près du phare, et le bar est dans la cour."},
        {"Spanish", "¿Dónde está el club? El club está en la calle del puerto, y los barcos se guardan en el muelle."},
        {"Italian", "Dove si trova il circolo? Il circolo è sul lago, e le barche sono nella rimessa della darsena."},
        {"Portuguese", "Onde fica o clube? O clube não fica no porto, fica em Belém, com os barcos em uma doca."},
        {"Dutch", "Waar is de club? De club is aan het water, en de boten zijn niet in het huis maar op een rek."},
        {"English", "Где находится клуб?"},
        {"English", ""},
    };
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        assert_string_equal(general_language_of(of(texts[i][1]))->name, texts[i][0]);
}

static void no_question_is_asked_twice(void **state)
{
    static const char *const texts[] = {"the", "der und die", "le les", "el los", "il gli", "os uma", "het een"};
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        const struct general_language *language = general_language_of(of(texts[i]));
        const char *all[GENERAL_MIXED_MAX + GENERAL_TESTS_MAX];
        struct general_test tests[GENERAL_TESTS_MAX];
        size_t count = general_mixed(language, all);
        const size_t test_count = general_tests(language, tests);
        assert_in_range(count, 70, GENERAL_MIXED_MAX);
        assert_in_range(test_count, 20, GENERAL_TESTS_MAX);
        for (size_t k = 0; k < test_count; k++) all[count++] = tests[k].question;
        for (size_t k = 0; k < count; k++)
            for (size_t m = 0; m < k; m++) assert_string_not_equal(all[k], all[m]);
    }
}

static void first_sentences_end_where_people_see_it(void **state)
{
    static const struct {
        const char *text, *sentence;  // NULL: it has no end yet
    } cases[] = {
        {"The capital is Rome. It lies", "The capital is Rome."},
        {" Hello! How", " Hello!"},
        {"It was J. S. Bach. He", "It was J. S. Bach."},
        {"J. S. Bach. He", "J. S. Bach."},
        {"The answer is 4. That", "The answer is 4."},
        {"About 3.14 of them. So", "About 3.14 of them."},
        {"1. Wash it. 2. Cook it", "1. Wash it."},
        {"The capital is Rome.", NULL},
        {"The capital", NULL},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const size_t size = answer_batch_sentence(cases[i].text, strlen(cases[i].text));
        assert_int_equal(size, cases[i].sentence ? strlen(cases[i].sentence) : 0);
    }
    assert_true(answer_batch_sentence("Three fruits:\nApples.", 21) == ANSWER_BATCH_NONE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_text_has_the_language_of_its_words),
        cmocka_unit_test(no_question_is_asked_twice),
        cmocka_unit_test(first_sentences_end_where_people_see_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
