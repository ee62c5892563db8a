// Tables and texts of questions and answers in any language, with any header or none, and in Windows-1252.
#include "tsan_start.h"

#include "llm/tools/data/columns.h"
#include "tools/text/kind.h"
#include "tools/text/kind.h"
#include "unit/llm/tools/read_as.h"

static struct source_summary summary;
static char why[SOURCE_WHY];

static void gives(const char *name, const char *text, struct columns_choice choice, const char *expected)
{
    const struct source_options options = {.columns = choice};
    const enum core_err err = read_bytes_as(name, slice_of(text), NULL, &options, &summary, why);
    assert_string_equal(why, "");
    assert_int_equal(err, CORE_ERR_OK);
    assert_string_equal(read_as, expected);
}

static const struct columns_choice none;

static void headers_are_in_any_language(void **state)
{
    static const char *const headers[] = {"Frage,Antwort",  "Question,Réponse", "PREGUNTA,RESPUESTA",
                                          "Вопрос,ОТВЕТ",   "Fråga,Svar",       "質問,回答",
                                          "Otázka,Odpověď", "Soru,Cevap",       "Ερώτηση,Απάντηση"};
    char text[128];
    for (size_t i = 0; i < sizeof headers / sizeof *headers; i++) {
        snprintf(text, sizeof text, "%s\nOffen,Ja\n", headers[i]);
        gives("a.csv", text, none, "user: Offen|assistant: Ja|\n");
        assert_int_equal(summary.broken, 0);
    }
}

static void columns_are_found_by_their_content(void **state)
{
    gives("a.csv", "1;Wann ist offen?;Täglich ab neun.;https://example.org/a/long/address\n2;Wo?;Am See, links.;-\n",
          none, "user: Wann ist offen?|assistant: Täglich ab neun.|\nuser: Wo?|assistant: Am See, links.|\n");
    assert_string_equal(
        summary.rows.taken,
        "by their content, questions from 'B', answers from 'C' (--question and --answer choose others)");
    gives("a.csv", "Nr,Thema,Text dazu\n1,Where?,\"By the lake,\nleft\"\n2,When?,At nine\n", none,
          "user: Where?|assistant: By the lake,\nleft|\nuser: When?|assistant: At nine|\n");
    assert_non_null(strstr(summary.rows.taken, "questions from 'Thema', answers from 'Text dazu'"));
    // Prices are no questions.
    gives("a.csv", "Apfel,2\nBirne,3\n", none, "Apfel\t2\nBirne\t3\n\n");
    gives("a.csv", "sep=;\nObst\n\n;Preis;\"Menge\nim Korb\"\nApfel;1,50;2\nBirne;;3\n", none,
          "Obst\n\tPreis\tMenge im Korb\nApfel\t1,50\t2\nBirne\t\t3\n\n");
    // A quote without an end is a letter there.
    gives("a.csv", "Apfel;2\nFeige;3\n\"Birne;4\nKirsche;5\n", none, "Apfel\t2\nFeige\t3\n\"Birne\t4\nKirsche\t5\n\n");
    assert_int_equal(summary.tables, 1);
}

// What the page offers: each column's name, the word that chooses it, and which two are read.
static void columns_can_be_chosen_from(void **state)
{
    const struct columns_named *c = &summary.rows.columns;
    gives("a.csv", "Frage;A;B\nOffen?;Ja;x\n", (struct columns_choice){.question = "Frage", .answer = "B"},
          "user: Offen?|assistant: x|\n");
    assert_int_equal(c->count, 3);
    assert_string_equal(c->words[0], "Frage");
    assert_string_equal(c->words[1], "A");  // the name, not the letter of the first one
    assert_int_equal(c->question, 0);
    assert_int_equal(c->answer, 2);
    // Without a header, by letters.
    gives("a.csv", "Offen?;Ja, ab neun.\nWo?;Am See.\n", none,
          "user: Offen?|assistant: Ja, ab neun.|\nuser: Wo?|assistant: Am See.|\n");
    assert_string_equal(c->names[1], "Ja, ab neun.");
    assert_string_equal(c->words[1], "B");
    // Of a table that is read as a text, too.
    gives("a.csv", "Liste;\nKunde;Anliegen\nHuber;Torte\n", none, "Liste\nKunde\tAnliegen\nHuber\tTorte\n\n");
    assert_string_equal(c->words[1], "Anliegen");
    assert_int_equal(c->question, -1);
    assert_int_equal(read_bytes_as("a.csv", slice_of("Name,User,Text\nAnna,a1,Hi\n"), NULL, &(struct source_options){0},
                                   &summary, why),
                     CORE_ERR_UNSUPPORTED);
    assert_string_equal(c->words[2], "Text");
    gives("a.txt", "Only a text; with a sign.\n", none, "Only a text; with a sign.\n\n");
    assert_int_equal(c->count, 0);
}

// All but the first columns are left out, and their rows are none that are wrong.
static void tables_may_be_wide(void **state)
{
    enum { COLUMNS_MORE = 100 };
    char text[2048] = "";
    size_t size = 0;
    for (int row = 0; row < 3; row++) {
        size += (size_t)snprintf(text + size, sizeof text - size, "Why %d?,So it is.", row);
        for (int i = 0; i < COLUMNS_MORE; i++) size += (size_t)snprintf(text + size, sizeof text - size, ",%d", i);
        size += (size_t)snprintf(text + size, sizeof text - size, "\n");
    }
    gives("a.csv", text, none,
          "user: Why 0?|assistant: So it is.|\nuser: Why 1?|assistant: So it is.|\nuser: Why 2?|assistant: So it "
          "is.|\n");
}

static void columns_are_chosen(void **state)
{
    static const char table[] = "Nr;Stichwort;Kurz;Lang\n1;Bad;ja;Das Bad hat offen\n2;See;nein;Der See ist zu\n";
    static const char expected[] = "user: Bad|assistant: ja|\nuser: See|assistant: nein|\n";
    gives("a.csv", table, (struct columns_choice){.question = "Stichwort", .answer = "Kurz"}, expected);
    gives("a.csv", table, (struct columns_choice){.question = "stichwort", .answer = "c"}, expected);
    gives("a.txt", table, (struct columns_choice){.question = "STICHWORT", .answer = "kurz"}, expected);
    gives("a.csv", "Bad;ja\nSee;nein\n", (struct columns_choice){.question = "A", .answer = "B"}, expected);
    gives("a.csv", "Was;Dann\nWo?;Hier\nWann?;Jetzt\n", (struct columns_choice){.question = "B", .answer = "A"},
          "user: Hier|assistant: Wo?|\nuser: Jetzt|assistant: Wann?|\n");
    // One of them is enough where the other is plain.
    gives("a.csv", table, (struct columns_choice){.question = "Stichwort", .answer = NULL},
          "user: Bad|assistant: Das Bad hat offen|\nuser: See|assistant: Der See ist zu|\n");
    // Where two columns could be meant.
    gives("a.csv", "Frage,Antwort,Question,Answer\nWo?,Hier,Where?,Here\n",
          (struct columns_choice){.question = "Question", .answer = "Answer"}, "user: Where?|assistant: Here|\n");
    const struct source_options options = {.columns = {.question = "Frage", .answer = "Kurz"}};
    assert_int_equal(read_bytes_as("a.csv", slice_of(table), NULL, &options, &summary, why), CORE_ERR_UNSUPPORTED);
    assert_string_equal(why, "it has no column 'Frage'; its columns: A 'Nr', B 'Stichwort', C 'Kurz', D 'Lang'");
}

static void labels_make_conversations(void **state)
{
    static const char expected[] = "user: Open?|assistant: Until six.\nBy the lake.|\nuser: Dogs?|assistant: Yes.|\n";
    gives("a.txt", "Q: Open?\nA: Until six.\nBy the lake.\n\nQ: Dogs?\nA: Yes.\n", none, expected);
    gives("a.md",
          "**Question 1:** Open?\r\n**Answer:** Until six.\r\nBy the lake.\r\n\r\n**Question 2:** Dogs?\r\n**Answer:** "
          "Yes.",
          none, expected);
    gives("a.txt", "1. Frage: Open?\nAntwort: Until six.\nBy the lake.\n2. Frage: Dogs?\nAntwort: Yes.\n", none,
          expected);
    gives("a.txt", "F: Open?\nA: Until six.\nBy the lake.\nF: Dogs?\nA: Yes.\n", none, expected);
    gives("a.txt", "Question : Open?\nRéponse : Until six.\nBy the lake.\nQuestion : Dogs?\nRéponse : Yes.\n", none,
          expected);
    gives("a.txt", "Q. Open?\nR. Until six.\nBy the lake.\nQ. Dogs?\nR. Yes.\n", none, expected);
    gives("a.txt", "问：Open?\n答：Until six.\nBy the lake.\n问：Dogs?\n答：Yes.\n", none, expected);
    // What stands before is a text of its own, and a question without an answer is told.
    gives("a.txt", "Our pool\n\nQ: Open?\nA: Yes.\nQ: Why?\nQ: Dogs?\nA: Yes.\nQ: Cats?\nA: No.\n", none,
          "Our pool\nuser: Open?|assistant: Yes.|\nuser: Dogs?|assistant: Yes.|\nuser: Cats?|assistant: No.|\n");
    assert_true(summary.broken == 1 && strstr(summary.first, "line 5 of a.txt: a question without an answer"));
    // Two people who talk, and a text that mentions a question.
    gives("a.txt", "F: Hello.\nA: Good day.\nF: Nice here.\nA: Yes.\n", none,
          "F: Hello.\nA: Good day.\nF: Nice here.\nA: Yes.\n\n");
    gives("a.txt", "The question: why?\n", none, "The question: why?\n\n");
}

static void windows_1252_is_converted(void **state)
{
    gives("a.txt", "Frisches M\xfcsli f\xfcr 3 \x80 \x96 \x84t\xe4glich\x93\n", none,
          "Frisches Müsli für 3 € – „täglich“\n\n");
    assert_int_equal(summary.western, 1);
    gives("a.csv",
          "Frage;Antwort\r\nGe\xf6"
          "ffnet?;T\xe4glich\r\n",
          none, "user: Geöffnet?|assistant: Täglich|\n");
    gives("a.txt", "It\x92s caf\xe9", none, "It’s café\n");
    gives("a.jsonl", "{\"text\": \"\xfc\"}\n", none, "ü\n");
    // Other encodings of accents aren't taken for it.
    static const struct {
        const char *text, *encoding;
    } others[] = {
        {"Pan by\xb3 wczoraj w domu, ale ksi\xb9\xbfka wr\xf3"
         "ci\xb3"
         "a p\xf3\x9fniej",
         "WINDOWS-1250"},
        {"P\xf8\xedli\x9a \x9elu\x9dou\xe8k\xfd k\xf9\xf2 \xfap\xecl \xef\xe1"
         "belsk\xe9 \xf3"
         "dy",
         "WINDOWS-1250"},
        {"\xc1rv\xedzt\xfbr\xf5 t\xfck\xf6rf\xfar\xf3g\xe9p", "WINDOWS-1250"},
        {"G\xfcne\xfe do\xf0"
         "du, \xe7ok \xfd\xfe\xfdk var",
         "WINDOWS-1254"},
        {"M\x81ller mahlt t\x84glich sch\x94n", "CP850"},
        {"M\x9fller mahlt t\x8aglich sch\x9an", "MACINTOSH"},
        {"\xcc\xe0\xec\xe0 \xec\xfb\xeb \xf0\xe0\xec\xf3", "WINDOWS-1251"},
    };
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        assert_string_equal(kind_old_encoding(slice_of(others[i].text)).name, others[i].encoding);
        assert_false(kind_is_western(slice_of(others[i].text)));
    }
}

// The first letter beyond ASCII may come late, and at a block's end.
static void windows_1252_may_begin_anywhere(void **state)
{
    enum { BLOCK = 1 << 16 };
    static char text[2 * BLOCK];
    for (size_t at = BLOCK - 3; at < BLOCK + 3; at++) {
        memset(text, 'a', sizeof text - 1);
        text[at] = '\xe9';
        text[at + 9] = '\xe8';
        assert_int_equal(read_bytes_as("a.txt", slice_of(text), NULL, &(struct source_options){0}, &summary, why),
                         CORE_ERR_OK);
        assert_int_equal(strlen(read_as), sizeof text + 2);
        assert_memory_equal(read_as + at, "éaaaaaaaaè", 12);
        // The same place in UTF-8.
        memcpy(text + at, "é", 2);
        memcpy(text + at + 9, "è", 2);
        assert_int_equal(read_bytes_as("a.txt", slice_of(text), NULL, &(struct source_options){0}, &summary, why),
                         CORE_ERR_OK);
        assert_int_equal(summary.western, 0);
        assert_memory_equal(read_as, text, sizeof text - 1);
    }
    // A long line between the first letter and the next one.
    static char line[2 * BLOCK + 100];
    for (size_t at = BLOCK - 1; at < BLOCK + 1; at++) {
        memset(line, 'a', sizeof line - 1);
        memcpy(line, "Frage,Antwort\nOffen?,", 21);
        line[at] = '\xe9';
        line[2 * BLOCK + 9] = '\xe8';
        assert_int_equal(read_bytes_as("a.csv", slice_of(line), NULL, &(struct source_options){0}, &summary, why),
                         CORE_ERR_OK);
        assert_int_equal(summary.western, 1);
        assert_non_null(strstr(read_as, "aéaaaa"));
        assert_non_null(strstr(read_as, "aèaaaa"));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(headers_are_in_any_language), cmocka_unit_test(columns_are_found_by_their_content),
        cmocka_unit_test(columns_can_be_chosen_from),  cmocka_unit_test(tables_may_be_wide),
        cmocka_unit_test(columns_are_chosen),          cmocka_unit_test(labels_make_conversations),
        cmocka_unit_test(windows_1252_is_converted),   cmocka_unit_test(windows_1252_may_begin_anywhere),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
