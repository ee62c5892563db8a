// Search by words: a word meets its other forms in each language, names of columns and files count, a section is found
// at its beginning, and a follow-up question keeps its subject.
#include <libstemmer.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "unit_test.h"

#include "llm/model/text/documents.h"
#include "llm/search/encoder_profile.h"
#include "llm/search/follow_up.h"
#include "llm/search/languages.h"
#include "llm/search/ranking.h"

enum { FILES = 4, MOST = 64 };

static struct slice of(const char *text)
{
    return (struct slice){(const uint8_t *)text, strlen(text)};
}

static void assert_words(const struct unicode *u, const char *text, const char *expected)
{
    struct word_reader r = {.unicode = u, .text = of(text)};
    char all[512] = "";
    size_t used = 0;
    for (struct word word; word_next(&r, &word);)
        used += (size_t)snprintf(all + used, sizeof all - used, "%s ", word.folded.text);
    assert_string_equal(all, expected);
}

static void a_word_is_the_same_in_all_spellings(void **state)
{
    struct unicode *u = unicode_new();
    assert_non_null(u);
    assert_words(u, "Öffnung oeffnung O\u0308FFNUNG Offnung", "offnung offnung offnung offnung ");
    assert_words(u, "Straße STRASSE question", "strasse strasse question ");
    assert_words(u, "l'entraîneur, d’un entraineur", "entraineur un entraineur ");
    assert_words(u, "don't pay \xff 42\xc3", "don pay 42 ");
    assert_words(u, "会费是5元", "会 费 会费 是 费是 5 元 ");
    assert_words(u, "काम कम", "काम कम ");  // a vowel sign is no accent
    unicode_free(u);
}

static void other_releases_are_known_by_their_stems(void **state)
{
    struct sb_stemmer *newer = sb_stemmer_new("estonian", "UTF_8");  // came with Snowball 3
    if (newer) printf("SKIPPED: this system has Snowball 3, so the usual stems were NOT tested\n");
    assert_true(stemmers_are_usual() == !newer);
    sb_stemmer_delete(newer);
}

// ---- an index of a few files ----

struct library {
    uint8_t bytes[FILES][4096];
    struct slice names[FILES];
    uint32_t files;
    struct passages passages;
    struct word_index *index;
    struct word_match matches[MOST];
    struct ranking ranking;
};

static int open_library(void **state)
{
    return (*state = calloc(1, sizeof(struct library))) == NULL;
}

static int close_library(void **state)
{
    struct library *l = *state;
    word_index_close(l->index);
    passages_free(&l->passages);
    free(l);
    return 0;
}

static void add_file(struct library *l, const char *name, const char *text)
{
    uint8_t *bytes = l->bytes[l->files];
    const size_t size = strlen(text);
    assert_true(l->files < FILES && DOCUMENT_HEAD + size < sizeof *l->bytes);
    documents_head(bytes, DOCUMENT_TEXT, (uint32_t)size);
    memcpy(bytes + DOCUMENT_HEAD, text, size + 1);
    l->names[l->files] = of(name);
    const struct slice file = {bytes, DOCUMENT_HEAD + size};
    assert_int_equal(passages_add(&l->passages, file, l->files++, CUTTING_NEWEST), CORE_ERR_OK);
    assert_true(l->passages.count <= MOST);
    word_index_close(l->index);
    assert_int_equal(word_index_open(&l->index, &l->passages, l->names, l->files), CORE_ERR_OK);
}

// Does the first passage have this text? `similarity`: of each, or NULL.
static bool ranks(struct library *l, const char *question, const int16_t *similarity, const char *text)
{
    struct ranking_scores s = {l->matches, similarity, l->passages.count, 0, l->passages.items, {0}};
    assert_int_equal(word_index_search(l->index, of(question), l->matches, &s.question), CORE_ERR_OK);
    ranking_make(&s, &l->ranking);
    const struct slice first = l->passages.items[l->ranking.passages[0]].text;
    return l->ranking.count && memmem(first.data, first.size, text, strlen(text));
}

static bool finds(struct library *l, const char *question, const char *text)
{
    return ranks(l, question, NULL, text);
}

static void a_word_finds_its_other_forms(void **state)
{
    static const char *const forms[][3] = {
        {"Ask for the boats, and what it is that costs so much.", "boat", "cost"},
        {"Tickets are in the gardens.", "ticket", "garden"},
        {"Die Häuser sind an den Öffnungszeiten zu.", "Haus", "oeffnungszeit"},
        {"Les chevaux sont dans les écuries pour des années.", "cheval", "annee"},
        {"Los niños que cantaban en las calles del pueblo.", "niño", "cantar"},
        {"Ключи от лодок лежат в столе.", "ключ", "стол"},
        {"会员每年一月缴纳会费。", "会费多少", "会员"},
    };
    for (size_t i = 0; i < sizeof forms / sizeof *forms; i++) {
        assert_int_equal(close_library(state) + open_library(state), 0);
        add_file(*state, "",
                 "This is the text of an English file, which has more of its words than the other one has.");
        add_file(*state, "", forms[i][0]);
        for (size_t k = 1; k < 3; k++)
            if (!finds(*state, forms[i][k], forms[i][0])) fail_msg("'%s' isn't found", forms[i][k]);
    }
}

static void other_subjects_find_nothing(void **state)
{
    struct library *l = *state;
    struct word_match before[MOST];
    add_file(l, "",
             "# How much is the yearly fee?\n186 pounds.\n# Wie hoch ist der Mitgliedsbeitrag?\n132 Euro.\n"
             "# Who is the coach?\nAnn.\n");
    assert_true(finds(l, "the YEARLY fees", "186"));
    assert_int_equal(l->ranking.fit, RANKING_ANSWER);
    assert_true(finds(l, "Was kostet der Beitrag?", "132"));  // a part of a German word
    memcpy(before, l->matches, sizeof before);
    word_index_close(l->index);
    assert_int_equal(word_index_open(&l->index, &l->passages, NULL, 99), CORE_ERR_OK);
    assert_true(finds(l, "Was kostet der Beitrag?", "132"));
    assert_memory_equal(before, l->matches, sizeof before);  // with any seed
    assert_false(finds(l, "What is the capital of France?", "") || finds(l, "Who is the?", "") || finds(l, "", ""));
    assert_int_equal(l->ranking.fit, RANKING_NONE);
}

static void columns_count_and_an_exact_word_wins(void **state)
{
    struct library *l = *state;
    add_file(l, "",
             "order\tcustomer\tamount\n10170\tAndreas\t5\n1017\tAndrea\t7\n101701\tJonasson\t9\n1018\tJonas\t4\n");
    assert_true(finds(l, "Who placed order 1017?", "Andrea\t"));
    assert_true(finds(l, "Which customer has the order 10170?", "Andreas"));
    assert_true(finds(l, "the amount of Andrea", "1017\t") && finds(l, "the amount of Andreas", "10170\t"));
    assert_true(finds(l, "Jonas", "1018"));
    // An encoder sees little in a number.
    assert_true(ranks(l, "Who placed order 1017?", (const int16_t[]){450, 250, 400, 300}, "Andrea\t"));
    add_file(l, "", "office\tperson\nChair\tAnn\nTreasurer\tBo\n");  // nothing proves that these are names
    assert_true(finds(l, "Which person holds the office of treasurer?", "Bo"));
    assert_true(finds(l, "office person", "office"));
    assert_int_equal(l->ranking.count, 3);
}

static void names_of_files_and_folders_count(void **state)
{
    struct library *l = *state;
    add_file(l, "people/Jonas", "Allergic to wasps.");
    add_file(l, "people/marta_lind", "Allergic to peanuts.");
    add_file(l, "bills/2024/invoice", "The window cleaning costs 120 euros.");
    add_file(l, "bills/2025/invoice", "The window cleaning costs 155 euros.");
    assert_true(finds(l, "What is Marta allergic to?", "peanuts"));
    assert_true(l->ranking.named[0] && !l->ranking.named[1]);
    assert_true(finds(l, "window cleaning in 2025", "155") && finds(l, "window cleaning in 2024", "120"));
    assert_true(finds(l, "window cleaning", "120"));
    assert_int_equal(l->ranking.fit, RANKING_NEAR);
}

static void a_section_is_found_at_its_beginning(void **state)
{
    struct library *l = *state;
    char text[1024] =
        "# Who has a key?\n\nThe caretaker.\n\n# 2.4 How do I reserve the kitchen?\n\nWrite in the green book.";
    for (size_t i = 0; i < 11; i++)
        snprintf(text + strlen(text), sizeof text - strlen(text), " Add the hours and the many guests.");
    snprintf(text + strlen(text), sizeof text - strlen(text), "\n\nYou can reserve the kitchen with a deposit.");
    add_file(l, "", text);
    assert_int_equal(l->passages.count, 3);
    assert_true(finds(l, "How do I reserve the kitchen?", "green book"));
    assert_int_equal(l->ranking.fit, RANKING_ANSWER);
    assert_true(finds(l, "Can you reserve it?", "green book"));
    assert_true(ranks(l, "How can I reserve the kitchen?", (const int16_t[]){100, 500, 900}, "green book"));
    assert_true(finds(l, "Is there a deposit for the kitchen?", "deposit"));
}

static void a_piece_has_the_subject_of_the_one_before(void **state)
{
    struct library *l = *state;
    char text[1024] = "# Boats\n\nIt was sold.\n\n# Fleet\n\nThe Heron is our oldest.";
    for (size_t i = 0; i < 11; i++)
        snprintf(text + strlen(text), sizeof text - strlen(text), " Many crews have rowed in her here.");
    snprintf(text + strlen(text), sizeof text - strlen(text), " In the end it was sold to Odile.");
    add_file(l, "", text);
    assert_int_equal(l->passages.count, 3);
    (void)finds(l, "Was the Heron sold?", "");
    assert_true(l->matches[2].score > l->matches[0].score);
}

static void a_question_with_a_passages_words_is_no_general_one(void **state)
{
    struct library *l = *state;
    struct ranking_scores s = {l->matches, (const int16_t[]){400, 100}, 2, GENERALITY_MAX, NULL, {0}};
    add_file(l, "", "Shorter harvest cycles are associated with smaller herds.");
    add_file(l, "", "The guild kept its recipes secret.");
    static const char *const questions[] = {"Why is the sky blue?", "What are shorter harvest cycles associated with?"};
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(word_index_search(l->index, of(questions[i]), l->matches, &s.question), CORE_ERR_OK);
        ranking_make(&s, &l->ranking);
        assert_int_equal(l->ranking.fit != RANKING_NONE, i);
    }
}

// ---- follow-up questions ----

static void short_questions_and_those_with_and_may_follow_up(void **state)
{
    static const char *const follow[] = {" And on Sundays?", "Et le dimanche ?", "А в воскресенье?",
                                         "und was kostet das für Kinder?", "how much?"};
    static const char *const stand[] = {"When do you open on Sundays?",
                                        "Name a planet.",
                                        "Thank you",
                                        "En quelle année le club a-t-il été fondé ?",
                                        "Y a-t-il un parking ?",
                                        "Andrea has lost her key, what now?",
                                        "What is new?你你你你你",
                                        "",
                                        "?"};
    for (size_t i = 0; i < sizeof follow / sizeof *follow; i++) {
        assert_true(follow_up_is(of(follow[i])));
        assert_int_equal(follow_up_is_fragment(of(follow[i])), i < 3);
    }
    for (size_t i = 0; i < sizeof stand / sizeof *stand; i++) assert_false(follow_up_is(of(stand[i])));
}

// Returns whether the first passage only repeats the last answer.
static bool assert_follows(struct library *l, const char *before, const char *question, const char *text)
{
    struct follow_up f;
    assert_int_equal(follow_up_join(l->index, l->passages.count, before, question, &f), CORE_ERR_OK);
    if (!finds(l, f.text, text)) fail_msg("'%s' doesn't find '%s'", f.text, text);
    free(f.text);
    return f.repeated == l->ranking.passages[0];
}

static void a_follow_up_keeps_its_subject(void **state)
{
    static const char asked[] = "How much is a tyre change for the Lumen?";
    struct library *l = *state;
    add_file(l, "",
             "# Corvo tyre change\nIt costs 60.\n# Corvo service\nIt costs 210.\n# Lumen tyre change\nIt costs 85.\n"
             "# Lumen service\nIt costs 340.\n# Parking\nBehind the house, and free on Sundays.\n");
    assert_false(assert_follows(l, asked, "What about a service?", "340"));
    assert_false(assert_follows(l, asked, "And the Corvo?", "60"));
    assert_false(
        assert_follows(l, "How much is a tyre change for the Lumen?\nAnd a service?", "And the Corvo?", "210"));
    assert_false(assert_follows(l, asked, "And where can I park?", "Behind"));
    assert_true(assert_follows(l, asked, "And on Sundays?", "85"));  // not parking
    assert_true(assert_follows(l, asked, "And in winter?", "85"));
    assert_false(assert_follows(l, "Why is the sky blue?", "And parking?", "Behind"));
}

#define WITH_LIBRARY(test) cmocka_unit_test_setup_teardown(test, open_library, close_library)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_word_is_the_same_in_all_spellings),
        cmocka_unit_test(other_releases_are_known_by_their_stems),
        WITH_LIBRARY(a_word_finds_its_other_forms),
        WITH_LIBRARY(other_subjects_find_nothing),
        WITH_LIBRARY(columns_count_and_an_exact_word_wins),
        WITH_LIBRARY(names_of_files_and_folders_count),
        WITH_LIBRARY(a_section_is_found_at_its_beginning),
        WITH_LIBRARY(a_piece_has_the_subject_of_the_one_before),
        WITH_LIBRARY(a_question_with_a_passages_words_is_no_general_one),
        cmocka_unit_test(short_questions_and_those_with_and_may_follow_up),
        WITH_LIBRARY(a_follow_up_keeps_its_subject),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
