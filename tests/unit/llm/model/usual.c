// How tokens are drawn where nobody says it: by a file written here, by llama.cpp's usual values, and never by
// nonsense.
#include "llm/model/files/sampling_defaults.h"

#include <string.h>

#include "unit_test.h"
#include "llm/model/files/gguf.h"

enum { ROOM = 1024, UNSIGNED = 4, REAL = 6 };  // GGUF's numbers of kinds of values

static struct gguf *file_with(uint8_t bytes[ROOM], float temperature, float top_p, uint32_t top_k)
{
    struct writer w = writer_over(bytes, ROOM);
    char why[CONFIG_WHY_SIZE];
    struct gguf *g;
    write_bytes(&w, "GGUF", 4);
    write_u32(&w, 3);
    write_u64(&w, 0);
    write_u64(&w, 3);
    const struct {
        const char *name;
        uint32_t kind, bits;
    } keys[] = {{"general.sampling.temp", REAL, 0},
                {"general.sampling.top_p", REAL, 0},
                {"general.sampling.top_k", UNSIGNED, top_k}};
    for (size_t i = 0; i < 3; i++) {
        uint32_t bits = keys[i].bits;
        if (i == 0) memcpy(&bits, &temperature, sizeof bits);
        if (i == 1) memcpy(&bits, &top_p, sizeof bits);
        write_u64(&w, strlen(keys[i].name));
        write_bytes(&w, keys[i].name, strlen(keys[i].name));
        write_u32(&w, keys[i].kind);
        write_u32(&w, bits);
    }
    while (w.size % 32) write_u8(&w, 0);
    assert_int_equal(gguf_open(&g, (struct slice){bytes, w.size}, why), CORE_ERR_OK);
    return g;
}

static const struct sampling unsaid = {SAMPLING_UNSAID, SAMPLING_UNSAID, SAMPLING_UNSAID, 7, SAMPLING_TOP_K_UNSAID};

static void fill(struct sampling *s, const struct gguf *file)
{
    const struct sampling_defaults u = sampling_defaults_of(file);
    struct logit_bias bias = {0}, said = {.repeat = 1};
    sampling_defaults_fill(&u, s, &bias);
    assert_true(bias.repeat == 1);  // these files name no penalty
    sampling_defaults_fill(&(struct sampling_defaults){.repeat = 2}, s, &said);
    assert_true(said.repeat == 1);
}

static void equal(const struct sampling *s, float temperature, float top_p, float min_p, uint32_t top_k)
{
    assert_true(s->temperature == temperature && s->top_p == top_p && s->min_p == min_p);
    assert_int_equal(s->top_k, top_k);
    assert_int_equal(s->seed, 7);
    assert_int_equal(sampling_check(s), CORE_ERR_OK);
}

static void the_makers_values_come_first(void **state)
{
    uint8_t bytes[ROOM];
    struct gguf *g = file_with(bytes, 0.25f, 0.5f, 20);
    struct sampling s = unsaid, said = {0, 1, 0, 7, 0};
    fill(&s, g);
    equal(&s, 0.25f, 0.5f, 0.05f, 20);
    fill(&said, g);  // 0 is a word, too
    equal(&said, 0, 1, 0, 0);
    gguf_close(g);
}

static void without_them_the_usual_ones(void **state)
{
    struct sampling s = unsaid;
    fill(&s, NULL);
    equal(&s, 0.8f, 0.95f, 0.05f, 40);
}

static void nonsense_is_passed_over(void **state)
{
    uint8_t bytes[ROOM];
    struct gguf *g = file_with(bytes, NAN, -1, UINT32_MAX);
    struct sampling s = unsaid;
    fill(&s, g);
    equal(&s, 0.8f, 0.95f, 0.05f, 40);
    gguf_close(g);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_makers_values_come_first),
        cmocka_unit_test(without_them_the_usual_ones),
        cmocka_unit_test(nonsense_is_passed_over),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
