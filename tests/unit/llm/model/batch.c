// Questions to a small model, side by side: each gets the text that it gets alone, with little memory and with much,
// with what was kept of earlier ones and without.
#include "llm/model/answer/batch.h"

#include <stdio.h>

#include "unit_test.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "fake/fake.h"
#include "llm/model/files/base.h"
#include "llm/model/text/tokenizer.h"
#include "llm/model/weights_copy.h"
#include "unit/llm/model/asked_batch.h"
#include "unit/llm/model/memory_cache.h"

enum { QUESTIONS = 16, WANTED = 24, LITTLE = 300 * 512, MUCH = 1 << 24 };  // a token takes 512 bytes

// Number `i` has a text and a seed of its own; some have a long one.
static struct question number(const struct fixture *f, uint32_t i)
{
    char text[256];
    int size = snprintf(text, sizeof text, "%u and the ", i * i);
    for (uint32_t k = 0; k < 5 * (i % 4); k++)
        size += snprintf(text + size, sizeof text - (size_t)size, "%u, the ", i + k);
    struct question q = ask(f, text, 100 + i, WANTED);
    if (i % 3 == 0) q.bias = (struct logit_bias){.presence = 0.5f, .frequency = 0.2f, .repeat = 1.1f, .repeat_last = 8};
    if (i % 5 == 0) q.sampling.top_k = 20;
    return q;
}

static void expect_same(const struct question *a, const struct question *b, uint32_t which)
{
    assert_int_not_equal(a->end, QUESTION_GOES_ON);
    assert_int_equal(a->end, b->end);
    if (a->count != b->count || memcmp(a->tokens, b->tokens, a->count * sizeof *a->tokens) ||
        a->output.size != b->output.size || memcmp(a->output.text, b->output.text, a->output.size))
        fail_msg("question %u has another answer", which);
}

// One more joins with every pass.
static void answer_together(struct batch *b, struct question *all, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        batch_add(b, &all[i]);
        batch_pass(b);
    }
    while (batch_pass(b)) continue;
}

static void sixteen_answers_are_those_of_each_alone(void **state)
{
    const struct fixture *f = *state;
    static const uint64_t memories[] = {MUCH, LITTLE};
    struct question alone[QUESTIONS];
    for (uint32_t i = 0; i < QUESTIONS; i++) {
        struct batch *b = open_batch(f, MUCH);
        alone[i] = number(f, i);
        answer_together(b, &alone[i], 1);
        assert_true(alone[i].count > alone[i].prompt);
        batch_close(b);
    }
    for (int m = 0; m < 2; m++) {
        struct question together[QUESTIONS];
        struct batch *b = open_batch(f, memories[m]);
        for (uint32_t i = 0; i < QUESTIONS; i++) together[i] = number(f, i);
        answer_together(b, together, QUESTIONS);
        for (uint32_t i = 0; i < QUESTIONS; i++) {
            expect_same(&together[i], &alone[i], i);
            question_free(&together[i]);
        }
        batch_close(b);
    }
    for (uint32_t i = 0; i < QUESTIONS; i++) question_free(&alone[i]);
}

// From the processor to a GPU and, since that fails, back again, in the middle of all answers.
static void change_device(const struct fixture *f, enum hip_kept kept)
{
    enum { ASKED = 4, BEFORE = 9 };
    struct question alone[ASKED], moved[ASKED];
    struct fake_control *control = fake_use();
    if (!control) skip();
    struct batch *b = open_batch_kept(f, MUCH, kept);
    for (uint32_t i = 0; i < ASKED; i++) {
        alone[i] = number(f, i);
        answer_together(b, &alone[i], 1);
    }
    batch_close(b);
    b = open_batch_kept(f, MUCH, kept);
    for (uint32_t i = 0; i < ASKED; i++) {
        moved[i] = number(f, i);
        batch_add(b, &moved[i]);
    }
    for (uint32_t i = 0; i < BEFORE; i++) assert_true(batch_pass(b));
    struct hip_device *gpu;
    struct weights_copy weights;
    const struct model_weights *mapped = model_base_weights(f->base);
    const struct model_config *config = model_base_config(f->base);
    assert_int_equal(hip_device_open("nvidia", NULL, &gpu), CORE_ERR_OK);
    assert_int_equal(weights_copy_open(&weights, gpu, mapped, config, config_whole(config)), CORE_ERR_OK);
    batch_move(b, &(struct batch_place){gpu, &weights.weights, config_whole(config), MUCH, true});
    const unsigned long graphs = control->graphs;
    while (control->graphs < graphs + 2) assert_true(batch_pass(b));  // it writes there
    assert_int_equal(batch_stuck(b), CORE_ERR_OK);
    control->fail = "launch";
    control->fail_after = 20;
    while (!batch_stuck(b)) assert_true(batch_pass(b));
    for (uint32_t i = 0; i < ASKED; i++) assert_int_equal(moved[i].end, QUESTION_GOES_ON);
    batch_move(b, &(struct batch_place){.device = f->device, .weights = mapped, .memory_bytes = MUCH});
    control->fail = NULL;
    weights_copy_close(&weights);
    hip_device_close(gpu);
    while (batch_pass(b)) continue;
    for (uint32_t i = 0; i < ASKED; i++) {
        expect_same(&moved[i], &alone[i], i);
        question_free(&moved[i]);
        question_free(&alone[i]);
    }
    batch_close(b);
}

static void a_change_of_device_shows_in_no_answer(void **state)
{
    for (enum hip_kept kept = HIP_KEPT_F32; kept <= HIP_KEPT_Q8; kept++) change_device(*state, kept);
}

// A bias that nothing outweighs writes its token alone, until the penalty for each time does.
static void a_penalty_ends_what_a_bias_began(void **state)
{
    const struct fixture *f = *state;
    struct batch *b = open_batch(f, MUCH);
    struct question biased = ask(f, "the", 1, WANTED), punished = ask(f, "the", 1, WANTED);
    uint32_t token = 'x', times = 0;
    biased.bias = punished.bias = (struct logit_bias){.bias_count = 1, .biases = {{token, 100}}};
    punished.bias.frequency = 60;
    answer_together(b, &biased, 1);
    answer_together(b, &punished, 1);
    assert_int_equal(biased.count, biased.prompt + WANTED);
    for (uint32_t i = biased.prompt; i < biased.count; i++) assert_int_equal(biased.tokens[i], token);
    for (uint32_t i = punished.prompt; i < punished.count; i++) times += punished.tokens[i] == token;
    assert_int_equal(times, 2);
    question_free(&biased);
    question_free(&punished);
    batch_close(b);
}

// More than there are places rest; the next one is answered as if it were alone, and then they go on with the same
// tokens, with what was read of them and without.
static void who_rests_takes_nobodys_place(void **state)
{
    const struct fixture *f = *state;
    enum { RESTING = ANSWERS_MAX + 6, FIRST = 3 };
    static const uint64_t memories[] = {MUCH, LITTLE};
    for (int m = 0; m < 2; m++) {
        struct batch *b = open_batch(f, memories[m]);
        static struct question some[RESTING];
        for (uint32_t i = 0; i < RESTING; i++) {
            some[i] = number(f, i);
            some[i].allowance = FIRST;
            batch_add(b, &some[i]);
        }
        while (batch_pass(b)) continue;
        struct question next = ask(f, "the band", 5, WANTED);
        batch_add(b, &next);
        assert_true(batch_pass(b));
        assert_int_equal(batch_place(b, &next), 0);
        assert_int_equal(batch_writing(b), 1);
        while (batch_pass(b)) continue;
        assert_int_not_equal(next.end, QUESTION_GOES_ON);
        for (uint32_t i = 0; i < RESTING; i++) {
            struct question alone = number(f, i);
            struct batch *fresh = open_batch(f, MUCH);
            answer_together(fresh, &alone, 1);
            assert_true(some[i].end != QUESTION_GOES_ON || some[i].count == some[i].prompt + FIRST);
            for (uint32_t allowed = FIRST + 7; some[i].end == QUESTION_GOES_ON; allowed += 7) {
                batch_allow(b, &some[i], allowed);
                while (batch_pass(b)) continue;
            }
            expect_same(&some[i], &alone, i);
            question_free(&some[i]);
            question_free(&alone);
            batch_close(fresh);
        }
        question_free(&next);
        batch_close(b);
    }
}

// Guests have all places when the owner asks. He gets one at once and a token or more in each pass, they a fifth of all
// rows, and everybody the text that he gets alone.
static void the_owner_comes_before_guests(void **state)
{
    enum { LONG = 200 };
    const struct fixture *f = *state;
    static struct question guests[ANSWERS_MAX];
    struct batch *b = open_batch(f, MUCH), *fresh = open_batch(f, MUCH);
    for (uint32_t i = 0; i < ANSWERS_MAX; i++) {
        guests[i] = ask(f, "and the other one", i, LONG);
        guests[i].guest = true;
        batch_add(b, &guests[i]);
    }
    while (guests[ANSWERS_MAX - 1].count == guests[ANSWERS_MAX - 1].prompt) assert_true(batch_pass(b));
    struct question own = ask(f, "the band", 5, LONG), alone = ask(f, "the band", 5, LONG);
    own.bias = alone.bias = (struct logit_bias){.bias_count = 1, .biases = {{'x', 100}}};  // it doesn't end early
    uint32_t before = 0, after = 0, passes = 0;
    for (uint32_t i = 0; i < ANSWERS_MAX; i++) before += guests[i].count;
    assert_int_equal(batch_writing(b), ANSWERS_MAX);
    batch_add(b, &own);
    for (; own.end == QUESTION_GOES_ON; passes++) {
        assert_true(batch_pass(b));
        assert_int_equal(batch_place(b, &own), 0);
    }
    assert_true(passes <= LONG && own.count == own.prompt + LONG);
    for (uint32_t i = 0; i < ANSWERS_MAX; i++) after += guests[i].count;
    assert_true(after > before && after - before <= own.count / 4 + ANSWERS_MAX);
    assert_true(batch_for_guests(b));
    while (batch_pass(b)) continue;
    answer_together(fresh, &alone, 1);
    expect_same(&own, &alone, ANSWERS_MAX);
    question_free(&own);
    question_free(&alone);
    for (uint32_t i = 0; i < ANSWERS_MAX; i++) {
        alone = ask(f, "and the other one", i, LONG);
        answer_together(fresh, &alone, 1);
        expect_same(&guests[i], &alone, i);
        question_free(&guests[i]);
        question_free(&alone);
    }
    batch_close(b);
    batch_close(fresh);
}

// Many more than there are places want long answers. The next one waits for a turn of each of them, not for their ends,
// and so do they for each other; nobody's text shows it.
static void who_comes_next_waits_for_a_turn(void **state)
{
    enum { MANY = 200, LONG = 230, TURNS = (MANY + ANSWERS_MAX - 1) / ANSWERS_MAX, TURN = 72 };
    const struct fixture *f = *state;
    static struct question many[MANY];
    struct batch *b = open_batch(f, MUCH), *fresh = open_batch(f, MUCH);
    const struct logit_bias endless = {.bias_count = 1, .biases = {{'x', 100}}, .frequency = 1};
    for (uint32_t i = 0; i < MANY; i++) {
        many[i] = ask(f, "and the other one", i, LONG);
        many[i].bias = endless;
        batch_add(b, &many[i]);
    }
    while (many[ANSWERS_MAX - 1].count == many[ANSWERS_MAX - 1].prompt) assert_true(batch_pass(b));
    struct question next = ask(f, "the band", 5, WANTED);
    uint32_t passes = 0, had = 0;
    batch_add(b, &next);
    for (; next.count == next.prompt; passes++) assert_true(batch_pass(b));
    assert_in_range(passes, 1, TURNS * TURN);
    for (uint32_t i = 0; i < MANY; i++) had += many[i].count > many[i].prompt;
    assert_in_range(had, MANY - ANSWERS_MAX, MANY);  // one of the others may wait for a text that is being read
    while (batch_pass(b)) continue;
    for (uint32_t i = 0; i < MANY; i++) {
        if (i % 40 == 0) {
            struct question alone = ask(f, "and the other one", i, LONG);
            alone.bias = endless;
            answer_together(fresh, &alone, 1);
            expect_same(&many[i], &alone, i);
            question_free(&alone);
        }
        question_free(&many[i]);
    }
    question_free(&next);
    batch_close(b);
    batch_close(fresh);
}

static void a_second_turn_reads_only_what_is_new(void **state)
{
    const struct fixture *f = *state;
    static const char first[] = "and then the band, and then", second[] = "and then the band, and then the other one";
    struct batch *fresh = open_batch(f, MUCH), *used = open_batch(f, MUCH);
    struct question a = ask(f, first, 1, 4), b = ask(f, second, 2, WANTED), c = ask(f, second, 2, WANTED);
    answer_together(used, &a, 1);
    answer_together(used, &b, 1);
    answer_together(fresh, &c, 1);
    expect_same(&b, &c, 1);
    assert_true(b.cached > 10);
    assert_int_equal(c.cached, 0);
    question_free(&a);
    question_free(&b);
    question_free(&c);
    batch_close(fresh);
    batch_close(used);
}

// A question goes in the middle of its prompt and comes again: what had been read by then is told, and no more.
static void half_a_text_is_kept_as_half(void **state)
{
    const struct fixture *f = *state;
    char text[512];
    int size = 0;
    for (uint32_t k = 0; k < 50; k++) size += snprintf(text + size, sizeof text - (size_t)size, "%u the ", k);
    struct batch *b = open_batch(f, MUCH), *fresh = open_batch(f, MUCH);
    struct question gone = ask(f, text, 1, WANTED), again = ask(f, text, 1, WANTED), alone = ask(f, text, 1, WANTED);
    assert_true(alone.prompt > ANSWER_ROWS + 1);
    batch_add(b, &gone);
    assert_true(batch_pass(b));
    batch_remove(b, &gone);
    answer_together(b, &again, 1);
    answer_together(fresh, &alone, 1);
    assert_int_equal(again.cached, ANSWER_ROWS);
    expect_same(&again, &alone, 0);
    question_free(&gone);
    question_free(&again);
    question_free(&alone);
    batch_close(fresh);
    batch_close(b);
}

// While one user's long prompt is read, another gets a token in every second pass at least, however long passes take;
// both get the texts that they get alone.
static void tokens_come_while_a_long_prompt_is_read(void **state)
{
    enum { LONG = 1100, CONTEXT = 4096 };
    static const uint64_t times_us[] = {0, 1, 20000, 10000000};
    struct fixture f = *(struct fixture *)*state;
    struct model_config config = *model_base_config(f.base);
    struct question alone[2], both[2];
    char text[CONTEXT];
    int size = 0;
    for (uint32_t k = 0; k < 350; k++) size += snprintf(text + size, sizeof text - (size_t)size, "%u the ", k);
    config.context = CONTEXT;
    const struct batch_options options = {
        .reader = {.config = &config, .weights = model_base_weights(f.base), .profile = HIP_PROFILE_ANSWER_Q8},
        .tokenizer = f.tokenizer,
        .memory_bytes = MUCH};
    struct batch *b;
    alone[0] = ask(&f, "band", 1, 200), alone[1] = ask(&f, text, 2, 8);
    assert_true(alone[1].prompt > LONG);
    assert_int_equal(batch_open(&b, f.device, &options), CORE_ERR_OK);
    for (int i = 0; i < 2; i++) answer_together(b, &alone[i], 1);
    batch_close(b);
    for (uint32_t t = 0; t < sizeof times_us / sizeof *times_us; t++) {
        uint32_t passes = 0, waited = 0;
        both[0] = ask(&f, "band", 1, 200), both[1] = ask(&f, text, 2, 8);
        assert_int_equal(batch_open(&b, f.device, &options), CORE_ERR_OK);
        batch_add(b, &both[0]);
        assert_true(batch_pass(b));
        batch_add(b, &both[1]);
        while (both[1].count == both[1].prompt) {
            const uint32_t count = both[0].count;
            assert_true(batch_pass(b) && ++passes < 10000);
            batch_took(b, times_us[t]);
            waited = both[0].count > count ? 0 : waited + 1;
            assert_true(waited < 2 || both[0].end != QUESTION_GOES_ON);
        }
        while (batch_pass(b)) continue;
        for (uint32_t i = 0; i < 2; i++) expect_same(&both[i], &alone[i], i), question_free(&both[i]);
        batch_close(b);
    }
    for (int i = 0; i < 2; i++) question_free(&alone[i]);
}

// Instructions that all questions begin with are read for the first one alone, though all come at once.
static void a_common_beginning_is_read_once(void **state)
{
    const struct fixture *f = *state;
    struct question some[4], alone[4];
    struct batch *b = open_batch(f, MUCH);
    for (uint32_t i = 0; i < 4; i++) {
        char text[512];
        int size = 0;
        for (uint32_t k = 0; k < 40; k++) size += snprintf(text + size, sizeof text - (size_t)size, "%u the ", k);
        snprintf(text + size, sizeof text - (size_t)size, "and %u band", i);
        some[i] = ask(f, text, i, WANTED);
        alone[i] = ask(f, text, i, WANTED);
        batch_add(b, &some[i]);
    }
    struct question other = ask(f, "band", 9, WANTED);
    batch_add(b, &other);
    assert_true(batch_pass(b));
    assert_int_equal(batch_place(b, &some[1]), 1);  // it waits for that
    assert_int_equal(batch_place(b, &other), 0);    // and who came later doesn't
    while (batch_pass(b)) continue;
    question_free(&other);
    for (uint32_t i = 0; i < 4; i++) {
        struct batch *fresh = open_batch(f, MUCH);
        answer_together(fresh, &alone[i], 1);
        expect_same(&some[i], &alone[i], i);
        assert_true(i ? some[i].cached >= 80 && some[i].cached < some[i].prompt : some[i].cached == 0);
        question_free(&some[i]);
        question_free(&alone[i]);
        batch_close(fresh);
    }
    batch_close(b);
}

// Another batch, as after a restart, goes on from what the first one read, with the same answer.
static void what_was_read_comes_from_the_cache(void **state)
{
    const struct fixture *f = *state;
    struct memory_cache held = {.chunks = 0};
    const struct batch_cache cache = {memory_cache_find, memory_cache_load, memory_cache_wants, memory_cache_save,
                                      &held};
    struct model_config config = *model_base_config(f->base);
    config.context = 2048;
    struct batch_options options = {
        .reader = {.config = &config, .weights = model_base_weights(f->base), .profile = HIP_PROFILE_ANSWER_Q8},
        .tokenizer = f->tokenizer,
        .memory_bytes = MUCH,
        .prompt_cache = &cache};
    char text[1500];
    struct question all[3];
    for (size_t i = 0; i < sizeof text; i++) text[i] = (char)('a' + i * i % 23);
    text[sizeof text - 1] = 0;
    for (int i = 0; i < 3; i++) {
        struct batch *b;
        if (i == 2) options.prompt_cache = NULL;
        if (i == 1) memcpy(text + sizeof text - 20, "another end", 11);
        assert_int_equal(batch_open(&b, f->device, &options), CORE_ERR_OK);
        all[i] = ask(f, text, 5, WANTED);
        answer_together(b, &all[i], 1);
        batch_close(b);
    }
    assert_true(all[0].prompt > 2 * HIP_CHUNK + 100 && all[0].cached == 0);
    assert_int_equal(held.loads, all[0].prompt / HIP_CHUNK + 1);
    assert_in_range(all[1].cached, all[1].prompt - 30, all[1].prompt - 9);
    assert_int_equal(all[2].cached, 0);
    expect_same(&all[1], &all[2], 1);
    for (int i = 0; i < 3; i++) question_free(&all[i]);
    for (int i = 0; i < 4; i++) free(held.places[i].bytes);
}

// Loading is slow here, and tells nothing about how much of a prompt fits between another's tokens.
static void loading_a_prompt_leaves_its_passes_short(void **state)
{
    const struct fixture *f = *state;
    struct memory_cache held = {.chunks = 0};
    const struct batch_cache cache = {memory_cache_find, memory_cache_load, memory_cache_wants, memory_cache_save,
                                      &held};
    struct model_config config = *model_base_config(f->base);
    config.context = 2048;
    const struct batch_options options = {
        .reader = {.config = &config, .weights = model_base_weights(f->base), .profile = HIP_PROFILE_ANSWER_Q8},
        .tokenizer = f->tokenizer,
        .memory_bytes = MUCH,
        .prompt_cache = &cache};
    char text[1500];
    struct batch *b;
    uint32_t passes = 0;
    for (size_t i = 0; i < sizeof text; i++) text[i] = (char)('a' + i * i % 23);
    text[sizeof text - 1] = 0;
    struct question first = ask(f, text, 5, 1), writer = ask(f, "band", 1, 1000);
    for (size_t i = 1200; i + 1 < sizeof text; i++) text[i] = (char)('a' + i % 23);
    struct question second = ask(f, text, 5, 1);
    assert_int_equal(batch_open(&b, f->device, &options), CORE_ERR_OK);
    answer_together(b, &first, 1);
    batch_close(b);
    assert_int_equal(batch_open(&b, f->device, &options), CORE_ERR_OK);
    batch_add(b, &writer);
    assert_true(batch_pass(b));
    batch_add(b, &second);
    while (second.end == QUESTION_GOES_ON) {
        const uint32_t written = writer.count;
        const int loads = (int)held.loads;
        assert_true(batch_pass(b) && ++passes < 10000);
        batch_took(b, (int)held.loads > loads ? 100000000 : writer.count > written ? 10000 : 300000);
    }
    assert_in_range(second.cached, 1000, second.prompt - 100);
    assert_true(passes > 20);
    batch_remove(b, &writer);
    question_free(&first), question_free(&second), question_free(&writer);
    batch_close(b);
    for (int i = 0; i < 4; i++) free(held.places[i].bytes);
}

static void who_goes_away_is_answered_no_longer(void **state)
{
    const struct fixture *f = *state;
    struct batch *b = open_batch(f, LITTLE / 2);
    struct question some[3] = {ask(f, "one", 1, 200), ask(f, "two", 2, 200), ask(f, "three", 3, 200)};
    for (int i = 0; i < 3; i++) batch_add(b, &some[i]);
    assert_int_equal(batch_place(b, &some[1]), 2);
    assert_true(batch_pass(b));
    assert_int_equal(batch_place(b, &some[0]), 0);
    batch_remove(b, &some[0]);
    const uint32_t count = some[0].count;
    assert_true(batch_pass(b));
    assert_int_equal(some[0].count, count);
    batch_remove(b, &some[1]);
    batch_remove(b, &some[2]);
    assert_false(batch_pass(b));
    for (int i = 0; i < 3; i++) question_free(&some[i]);
    batch_close(b);
}

static void a_stop_ends_the_text_and_likelihoods_sum_up(void **state)
{
    const struct fixture *f = *state;
    struct batch *b = open_batch(f, MUCH);
    struct question whole = ask(f, "the", 7, 60), cut = ask(f, "the", 7, 60);
    answer_together(b, &whole, 1);
    const uint8_t *text = whole.output.text;
    size_t at = 3;
    while (at < whole.output.size && (text[at] < ' ' || text[at] > '~')) at++;
    assert_true(at < whole.output.size);
    assert_true(stops_add(&cut.stops, (struct slice){text + at, 1}));
    cut.logprobs = true;
    cut.top_logprobs = 5;
    answer_together(b, &cut, 1);
    const size_t first = (size_t)((const uint8_t *)memchr(text, text[at], whole.output.size) - text);
    assert_int_equal(cut.end, QUESTION_STOPPED);
    assert_int_equal(cut.output.size, first);
    assert_memory_equal(cut.output.text, text, first);
    assert_int_equal(cut.output.count, cut.count - cut.prompt);
    for (size_t i = 0; i < cut.output.count; i++) {
        const struct output_text_token *t = &cut.output.tokens[i];
        assert_int_equal(t->count, 5);
        assert_true(t->alternatives[0].logprob <= 0 && t->alternatives[0].logprob >= t->alternatives[4].logprob);
        assert_true(t->logprob <= t->alternatives[0].logprob);
    }
    question_free(&whole);
    question_free(&cut);
    batch_close(b);
}

// {"the": "and" or "band", "n": one or two digits}
static struct grammar *object_of_a_word_and_a_number(void)
{
    struct grammar *g = grammar_new();
    uint32_t rule;
    assert_non_null(g);
    const uint32_t end = grammar_byte(g, '}', '}', GRAMMAR_RETURN);
    const uint32_t digits = grammar_byte(g, '1', '9', grammar_either(g, end, grammar_byte(g, '0', '9', end)));
    const uint32_t number = grammar_text(g, "\", \"n\": ", digits);
    const uint32_t word = grammar_either(g, grammar_text(g, "and", number), grammar_text(g, "band", number));
    assert_int_equal(grammar_finish(g, grammar_text(g, "{\"the\": \"", word), &rule), CORE_ERR_OK);
    return g;
}

// The tiny model writes noise; with a grammar it is JSON, the same alone and beside others.
static void an_answer_fits_its_grammar(void **state)
{
    const struct fixture *f = *state;
    struct question some[4];
    for (uint32_t i = 0; i < 4; i++) {
        some[i] = ask(f, "the", i / 2, 100);
        some[i].grammar = object_of_a_word_and_a_number();
    }
    struct batch *b = open_batch(f, MUCH), *alone = open_batch(f, MUCH);
    answer_together(b, some, 3);
    answer_together(alone, &some[3], 1);
    expect_same(&some[2], &some[3], 2);
    for (int i = 0; i < 4; i++) {
        assert_int_equal(some[i].end, QUESTION_STOPPED);
        json_t *read = json_loadb((const char *)some[i].output.text, some[i].output.size, 0, NULL);
        const char *word = json_string_value(json_object_get(read, "the"));
        if (!word || !json_is_integer(json_object_get(read, "n")) || !strstr("band", word))
            fail_msg("%.*s", (int)some[i].output.size, (const char *)some[i].output.text);
        json_decref(read);
        question_free(&some[i]);
    }
    batch_close(b);
    batch_close(alone);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(sixteen_answers_are_those_of_each_alone, setup, teardown),
        cmocka_unit_test_setup_teardown(a_change_of_device_shows_in_no_answer, setup, teardown),
        cmocka_unit_test_setup_teardown(a_penalty_ends_what_a_bias_began, setup, teardown),
        cmocka_unit_test_setup_teardown(who_rests_takes_nobodys_place, setup, teardown),
        cmocka_unit_test_setup_teardown(the_owner_comes_before_guests, setup, teardown),
        cmocka_unit_test_setup_teardown(who_comes_next_waits_for_a_turn, setup, teardown),
        cmocka_unit_test_setup_teardown(a_second_turn_reads_only_what_is_new, setup, teardown),
        cmocka_unit_test_setup_teardown(half_a_text_is_kept_as_half, setup, teardown),
        cmocka_unit_test_setup_teardown(tokens_come_while_a_long_prompt_is_read, setup, teardown),
        cmocka_unit_test_setup_teardown(a_common_beginning_is_read_once, setup, teardown),
        cmocka_unit_test_setup_teardown(what_was_read_comes_from_the_cache, setup, teardown),
        cmocka_unit_test_setup_teardown(loading_a_prompt_leaves_its_passes_short, setup, teardown),
        cmocka_unit_test_setup_teardown(who_goes_away_is_answered_no_longer, setup, teardown),
        cmocka_unit_test_setup_teardown(a_stop_ends_the_text_and_likelihoods_sum_up, setup, teardown),
        cmocka_unit_test_setup_teardown(an_answer_fits_its_grammar, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
