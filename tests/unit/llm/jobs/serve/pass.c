// A pass's way and texts as bytes: they come back, and what no peer may send is refused.
#include "llm/jobs/serve/pass.h"

#include <math.h>
#include <string.h>

#include "unit_test.h"

static enum core_err path_of(const struct pass_path *path, struct pass_path *out)
{
    uint8_t bytes[PASS_PATH_SIZE];
    struct writer w = writer_over(bytes, sizeof bytes);
    pass_write_path(&w, path);
    assert_false(w.overflowed);
    return pass_read_path(out, (struct slice){bytes, w.size});
}

static enum core_err texts_of(const struct pass_texts *texts, struct pass_texts *out)
{
    uint8_t bytes[PASS_TEXTS_SIZE];
    struct writer w = writer_over(bytes, sizeof bytes);
    pass_write_texts(&w, texts);
    assert_false(w.overflowed);
    return pass_read_texts(out, (struct slice){bytes, w.size});
}

static void a_path_holds_every_layer_once(void **state)
{
    struct pass_path out, path = {.count = SERVE_PARTS_MAX};
    for (uint32_t i = 0; i < SERVE_PARTS_MAX; i++)
        path.parts[i] = (struct pass_part){{{(uint8_t)(i + 1)}}, (uint16_t)i, (uint16_t)(i + 1)};
    assert_int_equal(path_of(&path, &out), CORE_ERR_OK);
    assert_int_equal(out.count, path.count);
    assert_true(id_equal(&out.parts[31].peer, &path.parts[31].peer) && out.parts[31].end == 32);
    path.parts[5].from = 4;
    assert_int_equal(path_of(&path, &out), CORE_ERR_MALFORMED);
    path = (struct pass_path){.count = 2, .parts = {{{{1}}, 0, 0}, {{{2}}, 0, 3}}};
    assert_int_equal(path_of(&path, &out), CORE_ERR_OK);  // who answers may compute none
    path.adapter = (struct pass_adapter){{{9}}, 8, 16, 3, true};
    assert_int_equal(path_of(&path, &out), CORE_ERR_OK);
    assert_true(hash_equal(&out.adapter.params, &path.adapter.params) && out.adapter.rank == 8 &&
                out.adapter.alpha == 16);
    assert_true(out.adapter.targets == 3 && out.adapter.first_frozen);
    path.adapter.alpha = INFINITY;
    assert_int_equal(path_of(&path, &out), CORE_ERR_MALFORMED);
    path.adapter = (struct pass_adapter){0};
    path.parts[1].end = 0;
    assert_int_equal(path_of(&path, &out), CORE_ERR_MALFORMED);
    path.parts[1].end = SERVE_LAYERS_MAX + 1;
    assert_int_equal(path_of(&path, &out), CORE_ERR_MALFORMED);
    assert_int_equal(pass_read_path(&out, (struct slice){0}), CORE_ERR_MALFORMED);
    assert_int_equal(pass_read_path(&out, (struct slice){(const uint8_t *)"short", 5}), CORE_ERR_MALFORMED);
}

static void texts_are_counted(void **state)
{
    struct pass_texts out, texts = {.count = 3, .texts = {{63, 7, 2}, {0, 0, 5}, {9, 0, 0}}};
    assert_int_equal(texts_of(&texts, &out), CORE_ERR_OK);
    assert_true(out.count == 3 && out.rows == 7 && out.texts[0].first == 7 && out.texts[2].number == 9);
    texts.texts[2].number = 63;
    assert_int_equal(texts_of(&texts, &out), CORE_ERR_MALFORMED);  // twice
    texts.texts[2] = (struct pass_text){9, UINT32_MAX, UINT32_MAX};
    assert_int_equal(texts_of(&texts, &out), CORE_ERR_MALFORMED);
    texts = (struct pass_texts){.count = 1, .texts = {{1, 0, 0}}};
    assert_int_equal(texts_of(&texts, &out), CORE_ERR_MALFORMED);  // no rows at all
    assert_int_equal(pass_read_texts(&out, (struct slice){(const uint8_t *)"short", 5}), CORE_ERR_MALFORMED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_path_holds_every_layer_once),
        cmocka_unit_test(texts_are_counted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
