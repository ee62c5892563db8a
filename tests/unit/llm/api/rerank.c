// Texts ranked by how well they answer a question: what Jina's and Cohere's clients send is understood, errors name the
// field, and the best text comes first.
#include "llm/api/rerank.h"
#include "llm/api/read.h"

#include <stdlib.h>
#include <string.h>

#include "unit_test.h"

#define ASK "\"model\":\"m\",\"query\":\"q\",\"documents\":[\"a\",{\"text\":\"b\",\"id\":7},\"c\"]"

static bool read_text(struct request *r, const char *text, struct request_error *why)
{
    return request_read(r, &ranks, (struct slice){(const uint8_t *)text, strlen(text)}, why);
}

static void what_is_wrong_is_named(void **state)
{
    static const char *const cases[][2] = {
        {"{\"documents\":[\"a\"]}", "query"},
        {"{\"query\":\"q\"}", "documents"},
        {"{\"query\":7,\"documents\":[\"a\"]}", "query"},
        {"{\"query\":\"q\",\"documents\":[]}", "documents"},
        {"{\"query\":\"q\",\"documents\":\"a\"}", "documents"},
        {"{\"query\":\"q\",\"documents\":[\"a\",7]}", "documents[1]"},
        {"{\"query\":\"q\",\"documents\":[{\"title\":\"a\"}]}", "documents[0].text"},
        {"{" ASK ",\"top_n\":0}", "top_n"},
        {"{" ASK ",\"colour\":1}", "colour"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct request r;
        struct request_error why = {0};
        if (read_text(&r, cases[i][0], &why)) fail_msg("%s was read", cases[i][0]);
        assert_string_equal(why.field, cases[i][1]);
    }
}

static void assert_reply(const char *asked, const char *results)
{
    static const float scores[] = {-1.5f, 8.25f, -1.5f};
    struct request r;
    struct request_error why;
    struct text out = {0};
    if (!read_text(&r, asked, &why)) fail_msg("%s: %s", asked, why.message);
    assert_true(rerank_write(&r, &(struct embeddings_made){"rerank-1", scores, 3, 1, 9, 0}, &out) &&
                text_add(&out, "", 1));
    json_t *said = json_loads(out.data, 0, NULL), *wanted = json_loads(results, 0, NULL);
    assert_true(wanted && json_equal(json_object_get(said, "results"), wanted));
    assert_int_equal(json_integer_value(json_object_get(json_object_get(said, "usage"), "total_tokens")), 9);
    json_decref(wanted);
    json_decref(said);
    free(out.data);
    request_free(&r);
}

static void the_best_text_comes_first(void **state)
{
    assert_reply("{" ASK ",\"max_tokens_per_doc\":4096}",
                 "[{\"index\":1,\"relevance_score\":8.25},{\"index\":0,\"relevance_score\":-1.5},"
                 "{\"index\":2,\"relevance_score\":-1.5}]");
    assert_reply("{" ASK ",\"top_n\":1,\"return_documents\":true}",
                 "[{\"index\":1,\"relevance_score\":8.25,\"document\":{\"text\":\"b\"}}]");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_wrong_is_named),
        cmocka_unit_test(the_best_text_comes_first),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
