// Tokens that are guessed and read together show in no answer, however keys and values are kept: models of several
// families answer each question alone, a token a pass, and then side by side with guesses. All 1,000 answers with
// MYCEL_FULL=1.
#include "llm/model/answer/prompt_lookup.h"

#include <stdio.h>

#include "unit_test.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "llm/model/answer/batch.h"
#include "llm/model/answer/draft_model.h"
#include "llm/model/files/base.h"
#include "llm/model/text/tokenizer.h"
#include "unit/llm/model/tiny.h"

enum { WANTED = 60, TOGETHER = 9, MEMORY = 1 << 24 };

struct fixture {
    struct slice file;
    struct model_base *base;
    struct tokenizer *tokenizer;
    struct hip_device *device;
};

// `small`: a sixth of the others' size.
static void fixture_open(struct fixture *f, enum model_family family, bool small)
{
    struct model_config tiny = tiny_config(family);
    char why[CONFIG_WHY_SIZE];
    if (small)
        tiny.layers = 1, tiny.width = tiny.inner = 32, tiny.heads = 2, tiny.kv_heads = 1;
    else if (!tiny.form.attend_every)
        tiny.layers = 4;
    f->file = tiny_model_with(&tiny, HIP_WEIGHT_Q8_0, 3, draft_layer_count(&tiny) > 0);
    assert_int_equal(model_base_open(&f->base, f->file, why), CORE_ERR_OK);
    assert_int_equal(tokenizer_open(&f->tokenizer, model_base_file(f->base), why), CORE_ERR_OK);
    assert_int_equal(hip_device_open("cpu", NULL, &f->device), CORE_ERR_OK);
}

static void fixture_close(struct fixture *f)
{
    hip_device_close(f->device);
    tokenizer_close(f->tokenizer);
    model_base_close(f->base);
    free((void *)(uintptr_t)f->file.data);
}

// `scout`: whose model writes ahead, or NULL; its own is the layer that it brings.
static struct batch *open_batch(const struct fixture *f, bool plain, const struct fixture *draft, enum hip_kept kept)
{
    struct batch *b;
    struct answer_options smaller = {.config = NULL};
    if (draft == f)
        smaller = (struct answer_options){.config = &model_base_next(f->base)->config,
                                          .weights = &model_base_next(f->base)->weights,
                                          .profile = HIP_PROFILE_ANSWER_Q8};
    else if (draft)
        smaller = (struct answer_options){.config = model_base_config(draft->base),
                                          .weights = model_base_weights(draft->base),
                                          .profile = HIP_PROFILE_ANSWER_Q8};
    const struct batch_options options = {.reader = {.config = model_base_config(f->base),
                                                     .weights = model_base_weights(f->base),
                                                     .profile = HIP_PROFILE_ANSWER_Q8,
                                                     .kv_type = kept},
                                          .tokenizer = f->tokenizer,
                                          .memory_bytes = MEMORY,
                                          .plain = plain,
                                          .draft = smaller};
    assert_int_equal(batch_open(&b, f->device, &options), CORE_ERR_OK);
    return b;
}

// ["ab", "ab", ..], with as many of them as one likes, and digits among them.
static struct grammar *list(void)
{
    struct grammar *g = grammar_new();
    uint32_t rule;
    assert_non_null(g);
    const uint32_t loop = grammar_loop(g, grammar_text(g, "]", GRAMMAR_RETURN));
    const uint32_t word = grammar_either(g, grammar_text(g, "\"and the\"", loop), grammar_byte(g, '0', '9', loop));
    grammar_join(g, loop, grammar_text(g, ", ", word));
    assert_int_equal(grammar_finish(g, grammar_text(g, "[", word), &rule), CORE_ERR_OK);
    return g;
}

// Number `i` has a way of its own to be asked. The tiny model writes noise: where few tokens are likely, or one must
// follow, what it wrote comes again, and guesses are right for a while.
static struct question number(const struct fixture *f, uint32_t i)
{
    static const float temperatures[] = {0, 0.3f, 0.7f, 1, 1.5f};
    const struct sampling sampling = {.temperature = temperatures[i % 5], .top_p = i % 3 ? 1 : 0.9f, .seed = i};
    struct question q = {
        .max_tokens = WANTED - i % 7, .allowance = WANTED, .sampling = sampling, .ignore_end = i % 4 != 0};
    char text[256];
    int size = snprintf(text, sizeof text, "%u and the band, ", i / 3 * 7);  // three have the same question
    for (uint32_t k = 0; k < i / 3 % 5; k++)
        size += snprintf(text + size, sizeof text - (size_t)size, "and the %u, ", i / 3);
    size_t count;
    assert_int_equal(
        tokenizer_encode(f->tokenizer, (struct slice){(const uint8_t *)text, (size_t)size}, false, &q.tokens, &count),
        CORE_ERR_OK);
    q.prompt = (uint32_t)count;
    q.tokens = realloc(q.tokens, (count + WANTED) * sizeof *q.tokens);
    assert_non_null(q.tokens);
    if (i % 2) q.bias = (struct logit_bias){.bias_count = 3, .biases = {{'a', 9}, {'b', 9}, {'c', 8.5f}}};
    if (i % 6 == 1) q.bias.presence = 0.5f, q.bias.frequency = 0.1f, q.bias.repeat = 1.1f, q.bias.repeat_last = 20;
    if (i % 8 == 2) q.grammar = list();
    if (i % 9 == 4) assert_true(stops_add(&q.stops, (struct slice){(const uint8_t *)"cab", 3}));
    q.logprobs = i % 5 == 3;
    q.top_logprobs = i % 4;
    return q;
}

static void expect_same(const struct question *a, const struct question *b, uint32_t which)
{
    const size_t tokens = a->output.count * sizeof *a->output.tokens;
    assert_int_not_equal(a->end, QUESTION_GOES_ON);
    if (a->end != b->end || a->count != b->count || memcmp(a->tokens, b->tokens, a->count * sizeof *a->tokens) ||
        a->output.size != b->output.size || memcmp(a->output.text, b->output.text, a->output.size) ||
        a->output.count != b->output.count || (tokens && memcmp(a->output.tokens, b->output.tokens, tokens)))
        fail_msg("answer %u is another", which);
}

// Answers [from, from + TOGETHER), some of which rest now and then; returns how many passes they took.
static uint32_t compare(const struct fixture *f, struct batch *plain, struct batch *ahead, uint32_t from)
{
    struct question alone[TOGETHER], together[TOGETHER];
    uint32_t passes = 0, going = TOGETHER;
    for (uint32_t i = 0; i < TOGETHER; i++) {
        alone[i] = number(f, from + i);
        batch_add(plain, &alone[i]);
        while (batch_pass(plain)) continue;
        together[i] = number(f, from + i);
        if (i % 4 == 3) together[i].allowance = 5;
        batch_add(ahead, &together[i]);
        passes += batch_pass(ahead);
    }
    while (going) {
        while (batch_pass(ahead)) passes++;
        going = 0;
        for (uint32_t i = 0; i < TOGETHER; i++) {
            if (together[i].end != QUESTION_GOES_ON) continue;
            batch_allow(ahead, &together[i], together[i].allowance + 11);
            going++;
        }
    }
    for (uint32_t i = 0; i < TOGETHER; i++) {
        expect_same(&together[i], &alone[i], from + i);
        question_free(&alone[i]);
        question_free(&together[i]);
    }
    return passes;
}

static void no_answer_shows_what_was_guessed(void **state)
{
    static const enum model_family some[] = {FAMILY_LLAMA, FAMILY_GEMMA3, FAMILY_QWEN35, FAMILY_GPT_OSS, FAMILY_GPT2};
    const uint32_t families_count = sizeof some / sizeof *some;
    const uint32_t groups = (getenv("MYCEL_FULL") ? 1000 : 90) / families_count / TOGETHER + 1;
    for (uint32_t k = 0; k < families_count; k++) {
        struct fixture f, draft;
        fixture_open(&f, some[k], false);
        fixture_open(&draft, k % 4 == 3 ? FAMILY_QWEN35 : FAMILY_LLAMA, true);
        struct batch *plain = open_batch(&f, true, NULL, k % 3);
        const struct fixture *own = model_base_next(f.base) ? &f : NULL;
        struct batch *ahead = open_batch(&f, false, k % 2 ? &draft : own, k % 3);
        for (uint32_t i = 0; i < groups; i++) (void)compare(&f, plain, ahead, i * TOGETHER);
        batch_close(plain);
        batch_close(ahead);
        fixture_close(&draft);
        fixture_close(&f);
    }
}

// One token is always the likeliest, so that all guesses are right: with them a pass writes several, also where layers
// have recurrences.
static void what_comes_again_takes_fewer_passes(void **state)
{
    for (int recurrent = 0; recurrent < 2; recurrent++) {
        struct fixture f;
        fixture_open(&f, recurrent ? FAMILY_QWEN35 : FAMILY_LLAMA, false);
        struct batch *b = open_batch(&f, false, NULL, HIP_KEPT_F32);
        struct question q = number(&f, 0);
        uint32_t passes = 0;
        q.ignore_end = true;
        q.bias = (struct logit_bias){.bias_count = 1, .biases = {{'x', 100}}};
        batch_add(b, &q);
        while (batch_pass(b)) passes++;
        assert_int_equal(q.count, q.prompt + WANTED);
        assert_true(passes < WANTED / 3);
        question_free(&q);
        batch_close(b);
        fixture_close(&f);
    }
}

// ---- the layer that a model brings ----

static void fill(const struct hip_weight *w, float number)
{
    float *numbers = (float *)(uintptr_t)w->data;
    for (size_t i = 0; i < (size_t)w->rows * w->columns; i++) numbers[i] = number;
}

// Layers that give nothing: what follows depends on the last token alone.
static void empty_layers(struct fixture *f)
{
    const struct model_config *c = model_base_config(f->base);
    const struct draft_layer *next = model_base_next(f->base);
    const struct layer_weights *layers = model_base_weights(f->base)->layers;
    const struct hip_weight *norms[] = {&next->weights.token_norm, &next->weights.final_norm,
                                        &model_base_weights(f->base)->final_norm, &next->weights.row_norm};
    for (uint32_t i = 0; i <= c->layers; i++) {
        const struct layer_weights *l = i < c->layers ? &layers[i] : &next->layer;
        fill(&l->out, 0);
        fill(&l->down, 0);
        if (l->shared_down.data) fill(&l->shared_down, 0);
    }
    for (size_t i = 0; i < sizeof norms / sizeof norms[0]; i++) fill(norms[i], 1);
}

// Its matrix passes on the token, and what it guesses is what the model writes; or the row before the token, and it is
// what the model wrote last, and wrong. Where rows have experts of their own it seldom pays.
static void a_model_brings_a_layer_that_writes_ahead(void **state)
{
    static const enum model_family some[] = {FAMILY_QWEN35, FAMILY_QWEN35_EXPERTS, FAMILY_GLM4_EXPERTS};
    for (size_t i = 0; i < 2 * sizeof some / sizeof *some; i++) {
        struct model_config tiny = tiny_config(some[i / 2]);
        struct fixture f = {.file = {0}};
        struct question alone, without, ahead;
        char why[CONFIG_WHY_SIZE];
        uint32_t passes = 0, more = 0;
        tiny.layers = 24;
        f.file = tiny_model_with(&tiny, HIP_WEIGHT_F32, 5, true);
        assert_int_equal(model_base_open(&f.base, f.file, why), CORE_ERR_OK);
        assert_int_equal(tokenizer_open(&f.tokenizer, model_base_file(f.base), why), CORE_ERR_OK);
        assert_int_equal(hip_device_open("cpu", NULL, &f.device), CORE_ERR_OK);
        empty_layers(&f);
        const struct hip_weight *join = &model_base_next(f.base)->weights.join;
        fill(join, 0);
        for (uint32_t k = 0; k < tiny.width; k++)
            ((float *)(uintptr_t)join->data)[(size_t)k * join->columns + i % 2 * tiny.width + k] = 1;
        struct batch *plain = open_batch(&f, true, NULL, HIP_KEPT_F32), *b = open_batch(&f, false, &f, HIP_KEPT_F32),
                     *c = open_batch(&f, false, NULL, HIP_KEPT_F32);
        alone = number(&f, 4);
        without = number(&f, 4);
        ahead = number(&f, 4);
        alone.ignore_end = without.ignore_end = ahead.ignore_end = true;
        batch_add(plain, &alone);
        while (batch_pass(plain)) continue;
        batch_add(b, &ahead);
        while (batch_pass(b)) passes++;
        batch_add(c, &without);
        while (batch_pass(c)) more++;
        expect_same(&ahead, &alone, (uint32_t)i);
        if (i == 0 && 2 * passes >= more) fail_msg("%u passes, else %u", passes, more);
        question_free(&alone);
        question_free(&without);
        question_free(&ahead);
        batch_close(plain);
        batch_close(b);
        batch_close(c);
        fixture_close(&f);
    }
}

// ---- a smaller model ----

// What it guesses is what it would write itself, with the same random numbers. Where that is never right it rests, and
// where it costs as much as the larger one it doesn't begin.
static void says_what_it_would_write(enum model_family family)
{
    struct fixture f;
    struct draft_model *draft, *large;
    fixture_open(&f, family, true);
    const struct answer_options options = {
        .config = model_base_config(f.base), .weights = model_base_weights(f.base), .profile = HIP_PROFILE_ANSWER_Q8};
    struct model_config larger = *options.config;
    const struct prompt_lookup_cost cost = {0.75f, 0.25f};
    larger.layers = 60;
    assert_int_equal(draft_model_open(&draft, f.device, &options, &larger), CORE_ERR_OK);
    assert_int_equal(draft_model_open(&large, f.device, &options, options.config), CORE_ERR_OK);
    assert_true(draft_model_fits(f.tokenizer, f.tokenizer));
    struct question q = number(&f, 7);
    struct batch *b = open_batch(&f, true, NULL, HIP_KEPT_F32);
    batch_add(b, &q);
    while (batch_pass(b)) continue;
    for (uint32_t count = q.prompt; count + DRAFT_MODEL_MOST < q.count; count += 5) {
        struct draft_model_text text = {.tokens = q.tokens,
                                        .count = count,
                                        .prompt = q.prompt,
                                        .sampling = &q.sampling,
                                        .bias = &q.bias,
                                        .most = 9};
        draft_model_look(large, &cost, &text, 1, 0, 60);
        assert_int_equal(text.guesses, 0);
        draft_model_look(draft, &cost, &text, 1, 0, 60);
        assert_true(text.guesses > 1);
        assert_memory_equal(text.guess, q.tokens + count, text.guesses * sizeof *text.guess);
    }
    struct draft_model_text text = {
        .tokens = q.tokens, .count = q.prompt, .prompt = q.prompt, .sampling = &q.sampling, .bias = &q.bias, .most = 9};
    uint32_t asked = 0;
    for (int i = 0; i < 1000; i++) {
        draft_model_look(draft, &cost, &text, 1, 0, 60);
        if (text.guesses) draft_model_learn(draft, false);
        asked += text.guesses > 0;
    }
    assert_true(asked > 2 && asked < 30);
    draft_model_close(draft);
    draft_model_close(large);
    question_free(&q);
    batch_close(b);
    fixture_close(&f);
}

static void a_scout_says_what_it_would_write(void **state)
{
    says_what_it_would_write(FAMILY_LLAMA);
    says_what_it_would_write(FAMILY_QWEN35);
}

// ---- what is guessed, of a text that is there ----

static float chance_behind(struct prompt_lookup *a, const uint32_t *tokens, uint32_t from, uint32_t count)
{
    for (uint32_t i = from; i < count; i++) prompt_lookup_follow(a, tokens, i + 1);
    return prompt_lookup_chance(a, 0);
}

static void an_edited_text_goes_on_behind_the_edit(void **state)
{
    enum { LENGTH = 100, EDIT = 40 };
    uint32_t tokens[2 * LENGTH];
    struct prompt_lookup a = {0};
    for (uint32_t i = 0; i < LENGTH; i++) tokens[i] = tokens[LENGTH + i] = i % 7 == 3 ? 5 : 1000 + i;
    tokens[LENGTH + EDIT] = 7;  // another word
    assert_true(chance_behind(&a, tokens, LENGTH, LENGTH + EDIT) > 0.9f);
    assert_int_equal(a.from, EDIT);
    (void)chance_behind(&a, tokens, LENGTH + EDIT, LENGTH + EDIT + 1);
    assert_int_equal(a.from, 0);
    // The token behind it stands at many places; the nearest is meant.
    tokens[LENGTH + EDIT + 1] = tokens[EDIT + 1] = 5;
    assert_true(chance_behind(&a, tokens, LENGTH + EDIT + 1, LENGTH + EDIT + 2) > 0.2f);
    assert_int_equal(a.from, EDIT + 2);
}

static void guesses_rest_where_they_are_wrong(void **state)
{
    enum { LENGTH = 400 };
    uint32_t tokens[LENGTH];
    struct prompt_lookup a = {0};
    const struct prompt_lookup_cost cost = {0.75f, 0.25f};
    // A word that is there again and again, with something else behind it each time.
    for (uint32_t i = 0; i < LENGTH; i++) tokens[i] = i % 2 ? 5 : 1000 + i;
    (void)chance_behind(&a, tokens, 0, LENGTH);
    struct prompt_lookup_text text = {&a, PROMPT_LOOKUP_MOST, 1};
    prompt_lookup_plan(&cost, &text, 1, 0, PROMPT_LOOKUP_MOST);
    assert_int_equal(text.guesses, 0);
    // The same over and over, alone and beside others.
    for (uint32_t i = 0; i < LENGTH; i++) tokens[i] = i % 20;
    a = (struct prompt_lookup){0};
    (void)chance_behind(&a, tokens, 0, LENGTH);
    prompt_lookup_plan(&cost, &text, 1, 0, PROMPT_LOOKUP_MOST);
    assert_true(text.guesses > 8);
    struct prompt_lookup_text two[] = {text, text};
    prompt_lookup_plan(&cost, two, 2, 0, 10);
    assert_int_equal(two[0].guesses + two[1].guesses, 10);
}

// By what passes cost, a text of frequent and rare words in no order takes hardly longer than without guesses.
static void guesses_cost_little_where_nothing_comes_again(void **state)
{
    enum { LENGTH = 1500, PROMPT = 300 };
    uint32_t tokens[LENGTH], at = PROMPT;
    struct rng r = rng_from(5, 0);
    struct prompt_lookup a = {0};
    const struct prompt_lookup_cost cost = {0.75f, 0.25f};
    float spent = 0;
    for (uint32_t i = 0; i < LENGTH; i++) {
        const uint32_t word = rng_u32(&r) % 1000;
        tokens[i] = word * word / 1000;
    }
    while (at < LENGTH) {
        struct prompt_lookup_text text = {&a, PROMPT_LOOKUP_MOST, 0};
        uint32_t guesses[PROMPT_LOOKUP_MOST], right = 0;
        if (a.from) prompt_lookup_plan(&cost, &text, 1, 0, PROMPT_LOOKUP_MOST);
        prompt_lookup_guess(&a, tokens, at, text.guesses, guesses);
        spent += prompt_lookup_cost_of(&cost, text.guesses + 1);
        while (right < text.guesses && at + right < LENGTH && guesses[right] == tokens[at + right]) right++;
        for (uint32_t end = at + right + 1; at < end && at < LENGTH;) prompt_lookup_follow(&a, tokens, ++at);
    }
    assert_true(spent < (LENGTH - PROMPT) / 0.97f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_answer_shows_what_was_guessed),
        cmocka_unit_test(what_comes_again_takes_fewer_passes),
        cmocka_unit_test(a_model_brings_a_layer_that_writes_ahead),
        cmocka_unit_test(a_scout_says_what_it_would_write),
        cmocka_unit_test(an_edited_text_goes_on_behind_the_edit),
        cmocka_unit_test(guesses_cost_little_where_nothing_comes_again),
        cmocka_unit_test(guesses_rest_where_they_are_wrong),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
