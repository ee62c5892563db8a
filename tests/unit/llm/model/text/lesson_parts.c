// Parts of short texts: each answer stays in the training part, and only its other wordings are held out.
#include "llm/model/text/lesson_parts.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "llm/model/text/documents.h"
#include "unit/llm/model/text/parts.h"

enum { ROOM = 1 << 17, LEAST = 1500 };

static uint8_t file[ROOM];

static void put(struct writer *w, enum document_kind kind, const char *role, const char *text)
{
    uint8_t head[DOCUMENT_HEAD];
    documents_head(head, kind, (uint32_t)(strlen(text) + (role ? 4 + strlen(role) : 0)));
    write_bytes(w, head, sizeof head);
    if (role) write_slice(w, of(role));
    write_bytes(w, text, strlen(text));
    assert_false(w->overflowed);
}

static struct writer begin(void)
{
    struct writer w = writer_over(file, sizeof file);
    uint8_t magic[DOCUMENTS_MAGIC];
    documents_begin(magic);
    write_bytes(&w, magic, sizeof magic);
    return w;
}

static void put_pair(struct writer *w, const char *question, const char *answer)
{
    put(w, DOCUMENT_MESSAGE, "user", question);
    put(w, DOCUMENT_MESSAGE, "assistant", answer);
    put(w, DOCUMENT_END, NULL, "");
}

// How often a text occurs as a whole piece of a part.
static size_t count_of(struct slice part, const char *text)
{
    struct reader r;
    struct document_piece p;
    size_t count = 0;
    assert_int_equal(documents_open(&r, part), CORE_ERR_OK);
    while (documents_next(&r, &p)) count += p.text.size == strlen(text) && memcmp(p.text.data, text, p.text.size) == 0;
    assert_false(r.failed);
    return count;
}

static void other_wordings_are_held_out(void **state)
{
    enum { ANSWERS = 10, WORDINGS = 6 };
    struct writer w = begin();
    char question[64], answer[64];
    for (int i = 0; i < ANSWERS * WORDINGS; i++) {
        snprintf(question, sizeof question, "question %d?", i);
        snprintf(answer, sizeof answer, "answer %d", i % ANSWERS);
        put_pair(&w, question, answer);
    }
    put_pair(&w, "twice?", "answer of its own");
    put_pair(&w, "twice?", "answer of its own");
    struct lesson_parts p;
    assert_int_equal(lesson_parts_make(&p, (struct slice){w.data, w.size}, NULL, LEAST), CORE_ERR_OK);
    assert_false(p.learned);
    assert_in_range(p.test_count, 5, 10);
    for (size_t i = 0; i < p.test_count; i++) {
        snprintf(question, sizeof question, "%.*s", (int)p.tests[i].question.size,
                 (const char *)p.tests[i].question.data);
        snprintf(answer, sizeof answer, "%.*s", (int)p.tests[i].answer.size, (const char *)p.tests[i].answer.data);
        assert_int_equal(count_of(p.train, question), 0);
        assert_true(count_of(p.held_out, question) >= 1);
        assert_true(count_of(p.train, answer) >= WORDINGS / 2);
    }
    assert_int_equal(count_of(p.train, "twice?"), 2);
    assert_true(p.train.size >= LEAST && p.held_out.size >= LEAST);
    free(p.bytes);
}

// A table with one wording for each answer, and a page of rules: all of it is learned.
static void facts_are_all_learned(void **state)
{
    struct lesson_parts p;
    for (int text = 0; text < 2; text++) {
        struct writer w = begin();
        char question[64], answer[64];
        for (int i = 0; i < 60; i++) {
            snprintf(question, sizeof question, "question %d?", i);
            snprintf(answer, sizeof answer, "answer %d", i);
            if (!text)
                put_pair(&w, question, answer);
            else if (i == 0) {
                put(&w, DOCUMENT_TEXT, NULL, "Boats are carried by two.\n");
                put(&w, DOCUMENT_END, NULL, "");
            }
        }
        assert_int_equal(lesson_parts_make(&p, (struct slice){w.data, w.size}, NULL, LEAST), CORE_ERR_OK);
        assert_true(p.learned && p.test_count == 0);
        assert_true(p.train.size >= LEAST && p.held_out.size >= LEAST);
        for (int i = 0; i < 60 && !text; i++) {
            snprintf(answer, sizeof answer, "answer %d", i);
            assert_int_equal(count_of(p.train, answer), 1);
        }
        free(p.bytes);
    }
}

// They stand among the lesson's own questions, each at least once, and never in the held-out part.
static void other_questions_are_mixed_in(void **state)
{
    static uint8_t other[1 << 14];
    char question[64], answer[64];
    struct writer w = begin();
    for (int i = 0; i < 50; i++) {
        snprintf(question, sizeof question, "general %d?", i);
        snprintf(answer, sizeof answer, "known %02d", i);
        put_pair(&w, question, answer);
    }
    memcpy(other, file, w.size);
    const struct lesson_mix mix = {{other, w.size}, 50};
    w = begin();
    for (int i = 0; i < 20; i++) {
        snprintf(question, sizeof question, "question %d?", i);
        snprintf(answer, sizeof answer, "facts %02d", i);
        put_pair(&w, question, answer);
    }
    struct lesson_parts p;
    assert_int_equal(lesson_parts_make(&p, (struct slice){w.data, w.size}, &mix, LEAST), CORE_ERR_OK);
    assert_int_equal(p.turns, 3);
    for (int i = 0; i < 50; i++) {
        snprintf(answer, sizeof answer, "known %02d", i);
        assert_in_range(count_of(p.train, answer), 1, 2);
        assert_int_equal(count_of(p.held_out, answer), 0);
        snprintf(answer, sizeof answer, "facts %02d", i);
        assert_int_equal(count_of(p.train, answer), i < 20 ? 3 : 0);
    }
    free(p.bytes);
}

static void long_texts_are_split_as_usual(void **state)
{
    struct writer w = begin();
    char text[64];
    for (int i = 0; i < 1000; i++) {
        snprintf(text, sizeof text, "a document of some length with the number %d", i);
        put(&w, DOCUMENT_TEXT, NULL, text);
        put(&w, DOCUMENT_END, NULL, "");
    }
    struct lesson_parts p;
    assert_int_equal(lesson_parts_make(&p, (struct slice){w.data, w.size}, NULL, LEAST), CORE_ERR_OK);
    assert_true(!p.bytes && !p.train.size);
    assert_int_equal(lesson_parts_make(&p, (struct slice){w.data, w.size - 3}, NULL, LEAST), CORE_ERR_MALFORMED);
    assert_null(p.bytes);
}

const struct CMUnitTest lesson_tests[] = {
    cmocka_unit_test(other_wordings_are_held_out),
    cmocka_unit_test(facts_are_all_learned),
    cmocka_unit_test(other_questions_are_mixed_in),
    cmocka_unit_test(long_texts_are_split_as_usual),
    {0},
};
