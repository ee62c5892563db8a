// Questions about documents as a whole: counts and sums are right or declined, and other questions are left alone. The
// expected numbers are added up by hand.
#include "llm/search/whole_question.h"

#include <stdlib.h>
#include <string.h>

#include "llm/model/text/documents.h"
#include "core/utf8.h"
#include "llm/search/column_sum.h"
#include "unit_test.h"

#define ORDERS                                                                                                       \
    "order\tcustomer\ttown\tamount\tseats\tgrade\n1001\tAdler\tYork\t10.50\t2\tA\n1002\tBrook\tNew York\t4\t1\tA+\n" \
    "1003\tAdler\tLeeds\t-2.25\t\tB\n1004\tCole\tLeeds\t1,000\t4\tA\n"
#define RULES "# Water\n\nHoses may be used before nine.\n\n# Fires\n\nBonfires are allowed in November only.\n"

struct expected {
    const char *question;
    enum whole_kind kind;
    const char *part;  // of the text
};

// `second` may be NULL. Returns the text, to be freed.
static char *ask(const char *first, const char *second, const char *question, enum whole_kind *kind)
{
    static const char *const names[] = {"orders.csv", "rules.md"};
    const char *const texts[] = {first, second};
    uint8_t *files[2] = {0};
    struct passages p = {0};
    struct whole_answer a;
    for (uint32_t i = 0; i < 2 && texts[i]; i++) {
        const size_t size = strlen(texts[i]), all = DOCUMENTS_MAGIC + 2 * DOCUMENT_HEAD + size;
        assert_non_null(files[i] = malloc(all));
        documents_begin(files[i]);
        documents_head(files[i] + DOCUMENTS_MAGIC, DOCUMENT_TEXT, (uint32_t)size);
        memcpy(files[i] + DOCUMENTS_MAGIC + DOCUMENT_HEAD, texts[i], size);
        documents_head(files[i] + all - DOCUMENT_HEAD, DOCUMENT_END, 0);
        assert_int_equal(passages_add(&p, (struct slice){files[i], all}, i, CUTTING_NEWEST), CORE_ERR_OK);
    }
    assert_true(whole_question_answer(question, &p, names, &a));
    passages_free(&p);
    free(files[0]);
    free(files[1]);
    *kind = a.kind;
    return a.text;
}

static void expect_all(const char *first, const char *second, const struct expected *cases, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        enum whole_kind kind;
        char *text = ask(first, second, cases[i].question, &kind);
        if (kind != cases[i].kind || (cases[i].part && !strstr(text, cases[i].part)))
            fail_msg("%s: kind %d, %s", cases[i].question, kind, text ? text : "");
        free(text);
    }
}

static void expect_one(const char *table, const char *question, enum whole_kind kind, const char *part)
{
    expect_all(table, NULL, &(struct expected){question, kind, part}, 1);
}

static void counts_and_sums_are_computed(void **state)
{
    static const struct expected cases[] = {
        {"How many rows does this table have?", WHOLE_COMPUTED, "orders.csv has 4 rows below"},
        {"How many orders are there?", WHOLE_COMPUTED, "has 4 rows."},
        {"how many orders are from leeds", WHOLE_COMPUTED, "has 2 rows with \"Leeds\" in \"town\"."},
        {"How many orders are from New York?", WHOLE_COMPUTED, "has 1 row with \"New York\" in \"town\"."},
        {"How many orders have grade A?", WHOLE_COMPUTED, "has 2 rows with \"A\" in \"grade\"."},
        {"How many orders have an A+?", WHOLE_COMPUTED, "has 1 row with \"A+\" in \"grade\"."},
        {"How many orders have a grade?", WHOLE_COMPUTED, "has 4 rows."},
        {"How many customers do we have?", WHOLE_COMPUTED, "3 different values: \"Adler\" (2), \"Brook\" (1)"},
        {"How many seats are there?", WHOLE_COMPUTED, "is 7, over 3 rows in orders.csv. The cell is empty in 1"},
        {"How many seats does order 1004 have?", WHOLE_COMPUTED, "is 4, over 1 row with \"1004\" in \"order\""},
        {"What is the total amount of all orders?", WHOLE_COMPUTED, "is 1012.25, over 4 rows"},
        {"Add up Adler's amounts, please.", WHOLE_COMPUTED, "is 8.25, over 2 rows"},
        {"Sum of amount for Adler in Leeds", WHOLE_COMPUTED, "is -2.25, over 1 row"},
        {"Wie viele Zeilen hat die Tabelle?", WHOLE_COMPUTED, "has 4 rows"},
        {"Combien de lignes y a-t-il ?", WHOLE_COMPUTED, "has 4 rows"},
    };
    expect_all(ORDERS, RULES, cases, sizeof cases / sizeof *cases);
}

static void a_word_that_is_not_understood_declines(void **state)
{
    static const struct expected cases[] = {
        {"How many orders are not from Leeds?", WHOLE_DECLINED, "\"not\" is neither"},
        {"How many orders aren't from Leeds?", WHOLE_DECLINED, NULL},
        {"How many orders are from Leeds or York?", WHOLE_DECLINED, "\"or\""},
        {"How many orders are from Leeds and York?", WHOLE_DECLINED, "several ways"},
        {"How many orders have amount > 4?", WHOLE_DECLINED, "\">\""},
        {"How many orders have amount >4?", WHOLE_DECLINED, "\">4\""},
        {"How many orders are from Hull?", WHOLE_DECLINED, "\"hull\""},
        {"How many orders have 4?", WHOLE_DECLINED, "\"4\""},
        {"Total amount by town", WHOLE_DECLINED, "several ways"},
        {"What is the average amount?", WHOLE_DECLINED, "\"average\""},
        {"What is the total of customer?", WHOLE_DECLINED, "can't be added: \"Adler\""},
        {"How many people are there?", WHOLE_UNNAMED, "\"people\""},
        {"What is the total?", WHOLE_UNNAMED, "name a column"},
        {"Who placed order 1002?", WHOLE_NONE, NULL},
        {"What is the phone number of Adler?", WHOLE_NONE, NULL},
    };
    expect_all(ORDERS, NULL, cases, sizeof cases / sizeof *cases);
    expect_one(RULES, "How many hoses may I use?", WHOLE_NONE, NULL);
    expect_one(RULES, "How many rows are there?", WHOLE_DECLINED, "no table");
}

static void odd_tables_give_no_wrong_sum(void **state)
{
    const char *const sum = "What is the total rent?";
    expect_one("plot\trent\na\t10\nb\t20\nTotal:\t30\n", sum, WHOLE_COMPUTED, "is 30, over 2 rows");
    expect_one("plot\trent\na\t10\nb\t20\nc\t5\nYear\t35\n", sum, WHOLE_COMPUTED, "may be a total itself");
    expect_one("plot\trent\na\t10\nb\t20\n\nPage 2.\n\nc\t5\nd\t6\n", sum, WHOLE_DECLINED, "interrupts");
    expect_one("plot\trent\na\t10\nb\t20\n\nplot\trent\nc\t5\n", sum, WHOLE_COMPUTED, "orders.csv.\nThe sum of");
    expect_one("plot\trent\na\t10\nb\t20\nSold.\n", sum, WHOLE_COMPUTED, "ends before the line \"Sold.\"");
    expect_one("plot\trent\na\t10\nb\t2\t50\n", sum, WHOLE_DECLINED, "don't fit its header");
    expect_one("plot\trent\na\t10\nb\tfree\n", sum, WHOLE_DECLINED, "\"free\"");
    expect_one("plot\tRent (EUR)\n\t10\nb\t20\n", "How many rows?", WHOLE_COMPUTED, "has 2 rows");
    expect_one("plot\tRent (EUR)\na\t10\nb\t20\n", sum, WHOLE_COMPUTED, "is 30,");
    expect_one("name\tmail\nA\ta@x\nB\nC\tc@x\nD\td@x\n", "How many rows?", WHOLE_DECLINED, "interrupts");
    expect_one("a\t10\nb\t20\n", "How many rows?", WHOLE_COMPUTED, "has 2 rows.");
}

static void numbers_are_read_as_they_are_written(void **state)
{
    static const char *const cases[][3] = {
        {"0.1", "0.2", "0.3"},
        {"1.234,50 €", "0,5 €", "1235,00 €"},
        {"$1,234.50", "-$34.50", "$1200.00"},
        {"1 200",
         "\xe2\x88\x92"
         "1 201",
         "-1"},
        {"0,250", "1,500", "1,750"},
        {"1,200", "950", "2150 with a decimal point, or 951,200 with a decimal comma"},
        {"9007199254740993", "1", "9007199254740994"},
        {"9223372036854775807", "1", NULL},
        {"1.5", "1,5", NULL},
        {"5 kg", "5 g", NULL},
        {"5", "(5)", NULL},
        {".5", ".5", NULL},
        {"2024-05-01", "2024-05-02", NULL},
        {"01.05.2024", "02.05.2024", NULL},
        {"1:30", "0:45", NULL},
        {"A7", "A8", NULL},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct column_sum s = {0};
        char text[100] = "";
        bool good = true;
        for (size_t k = 0; k < 2 && good; k++)
            good = column_sum_add(&s, (struct slice){(const uint8_t *)cases[i][k], strlen(cases[i][k])});
        FILE *out = fmemopen(text, sizeof text, "w");
        if (good) column_sum_print(&s, out);
        fclose(out);
        assert_string_equal(text, cases[i][2] ? cases[i][2] : "");
    }
}

static void summaries_get_the_whole_text(void **state)
{
    static const struct expected cases[] = {
        {"Summarise this", WHOLE_SUMMARY, "1004\tCole"},
        {"Can you summarize this contract in three sentences?", WHOLE_SUMMARY, "Fires\n\nBonfires are allowed"},
        {"What’s this document about?", WHOLE_SUMMARY, "rules.md:\nWater\n\nHoses"},
        {"Fasse das kurz zusammen!", WHOLE_SUMMARY, NULL},
        {"Résume ce document", WHOLE_SUMMARY, NULL},
        {"Summarise what it says on hoses", WHOLE_NONE, NULL},
        {"Summarise this: the cat sat on the mat.", WHOLE_NONE, NULL},
        {"What about this?", WHOLE_NONE, NULL},
        {"What is Hamlet about?", WHOLE_NONE, NULL},
    };
    enum whole_kind kind;
    expect_all(ORDERS, RULES, cases, sizeof cases / sizeof *cases);
    char *text = ask(ORDERS, RULES, "Summarise rules.md.", &kind);
    assert_true(kind == WHOLE_SUMMARY && strstr(text, "November") && !strstr(text, "Adler"));
    free(text);
    assert_non_null(text = calloc(2, WHOLE_SUMMARY_MAX));
    memset(text, 'a', WHOLE_SUMMARY_MAX + 1);
    expect_one(text, "Summarise this", WHOLE_REFUSED, "the limit is 1 MB");
    free(text);
}

static void parts_cover_the_text_and_cut_no_character(void **state)
{
    static const char *const units[] = {"One sentence. ", "\xe6\x97\xa5", "word "};
    for (size_t k = 0; k < 3; k++) {
        char text[5000];
        size_t size = 0;
        for (const size_t unit = strlen(units[k]); size + unit <= sizeof text; size += unit)
            memcpy(text + size, units[k], unit);
        for (size_t at = 0, part; at < size; at += part) {
            part = whole_question_part((struct slice){(const uint8_t *)text + at, size - at}, 401);
            assert_in_range(part, 100, 401);
            assert_int_equal(utf8_good((struct slice){(const uint8_t *)text + at, part}), part);
            if (!k && at + part < size) assert_int_equal(text[at + part - 1], '.');
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(counts_and_sums_are_computed), cmocka_unit_test(a_word_that_is_not_understood_declines),
        cmocka_unit_test(odd_tables_give_no_wrong_sum), cmocka_unit_test(numbers_are_read_as_they_are_written),
        cmocka_unit_test(summaries_get_the_whole_text), cmocka_unit_test(parts_cover_the_text_and_cut_no_character),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
