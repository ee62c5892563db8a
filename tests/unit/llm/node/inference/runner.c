// A runner with requests of each kind: texts come out as alone, whoever else asks, whichever device computes, and when
// it fails.
#include "llm/node/inference/runner.h"

#include <sched.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "unit_test.h"

#include "fake/fake.h"
#include "llm/model/files/base.h"
#include "llm/node/models/base_models.h"
#include "node/compute/devices.h"
#include "llm/node/inference/memory.h"
#include "llm/node/inference/read_requests.h"
#include "llm/node/inference/write_requests.h"
#include "unit/llm/model/tiny.h"

enum { TEXTS = 3, LENGTH = 40, ANSWERS = 4, WANTED = 24, GPU_BYTES = 1 << 28 };

struct fixture {
    struct slice file;
    struct base base;
    struct base_models bases;
    struct devices *devices;
    struct model_use use;
    struct runner *runner;
    sem_t told;
    uint32_t tokens[LENGTH];
};

static void told(void *context)
{
    sem_post(&((struct fixture *)context)->told);
}

static void open_runner(struct fixture *f, enum model_family family, const struct runner_kind *kind, const void *own)
{
    const struct model_config tiny = tiny_config(family);
    char why[CONFIG_WHY_SIZE] = "";
    *f = (struct fixture){.file = tiny_model(&tiny, HIP_WEIGHT_Q8_0, 3), .devices = calloc(1, sizeof *f->devices)};
    assert_non_null(f->devices);
    assert_int_equal(model_base_open(&f->base.model, f->file, why), CORE_ERR_OK);
    f->base.references = 1;  // this test's
    f->base.root.bytes[0] = 1;
    pthread_mutex_init(&f->bases.mutex, NULL);
    f->bases.first = &f->base;
    sem_init(&f->told, 0, 0);
    for (uint32_t i = 0; i < LENGTH; i++) f->tokens[i] = TINY_BYTES + 'a' + i * i % 23;
    const struct runner_options options = {.source = {.bases = &f->bases, .file = f->base.root},
                                           .devices = f->devices,
                                           .use = &f->use,
                                           .own = own,
                                           .told = told,
                                           .context = f};
    assert_int_equal(runner_open(&f->runner, kind, &options), CORE_ERR_OK);
    while (runner_state(f->runner, why) == RUNNER_LOADING) sem_wait(&f->told);
    assert_string_equal(why, "");
    assert_int_equal(runner_state(f->runner, why), RUNNER_READY);
}

static void close_runner(struct fixture *f)
{
    while (!runner_end(f->runner)) sched_yield();
    assert_int_equal(f->base.references, 1);
    runner_close(f->runner);
    tokenizer_close(f->base.tokenizer);
    model_base_close(f->base.model);
    pthread_mutex_destroy(&f->bases.mutex);
    sem_destroy(&f->told);
    free((void *)(uintptr_t)f->file.data);
    free(f->devices);
}

// Waits until it has moved.
static void move_to(struct fixture *f, const char *device, struct model_device *place)
{
    struct model_device to = {.bytes = GPU_BYTES};
    snprintf(to.device, sizeof to.device, "%s", device);
    runner_move(f->runner, &to);
    do runner_place(f->runner, place);
    while (place->moving);
}

// ---- texts that are read ----

static float *vectors(struct fixture *f, uint32_t *count)
{
    struct serve_text texts[TEXTS];
    struct read_result r;
    for (uint32_t i = 0; i < TEXTS; i++) texts[i] = (struct serve_text){f->tokens + i, LENGTH / (i + 1) - i, 0};
    struct read_request *q = read_ask_tokens(f->runner, texts, TEXTS);
    assert_non_null(q);
    while (!read_take(f->runner, q, &r)) sem_wait(&f->told);
    assert_int_equal(r.why.status, 0);
    assert_non_null(r.numbers);
    *count = r.count;
    return r.numbers;
}

static void expect_vectors(struct fixture *f, const float *expected, uint32_t count)
{
    uint32_t again;
    float *numbers = vectors(f, &again);
    assert_int_equal(again, count);
    assert_memory_equal(numbers, expected, count * sizeof *numbers);
    free(numbers);
}

static void a_gpu_reads_as_the_processor_does(void **state)
{
    struct fake_control *control = fake_use();
    if (!control) skip();
    struct fixture f;
    struct model_device place;
    uint32_t count;
    open_runner(&f, FAMILY_BERT, &read_requests, &(struct read_options){0});
    float *expected = vectors(&f, &count);
    assert_int_equal(count, TEXTS * f.runner->model.config.width);
    move_to(&f, "nvidia", &place);
    assert_string_equal(place.device, "nvidia");
    const unsigned long launches = control->launches;
    expect_vectors(&f, expected, count);
    assert_true(control->launches > launches);
    control->fail = "launch";
    control->fail_after = 3;
    expect_vectors(&f, expected, count);
    control->fail = NULL;
    runner_place(f.runner, &place);
    assert_string_equal(place.device, "cpu");
    assert_true(place.failed && place.why[0]);
    free(expected);
    close_runner(&f);
    assert_int_equal(control->live, 0);
}

static void tokens_that_the_model_lacks_are_refused(void **state)
{
    struct fixture f;
    struct read_result r;
    open_runner(&f, FAMILY_BERT, &read_requests, &(struct read_options){0});
    f.tokens[3] = TINY_VOCAB;
    struct read_request *q = read_ask_tokens(f.runner, &(struct serve_text){f.tokens, LENGTH, 0}, 1);
    while (!read_take(f.runner, q, &r)) sem_wait(&f.told);
    assert_int_equal(r.why.status, 400);
    free(r.numbers);
    close_runner(&f);
}

static void only_texts_of_the_owner_hold_up_training(void **state)
{
    struct fixture f;
    struct read_result r;
    open_runner(&f, FAMILY_BERT, &read_requests, &(struct read_options){0});
    for (int owner = 0; owner < 2; owner++) {
        json_t *texts = json_pack("[s, s]", "abc", "cab");
        struct request asked = {.kind = REQUEST_EMBEDDINGS, .body = texts, .texts = texts, .model = ""};
        struct read_request *q = read_ask(f.runner, &asked, "", !owner);
        assert_non_null(q);
        while (!read_take(f.runner, q, &r)) sem_wait(&f.told);
        assert_int_equal(r.why.status, 0);
        free(r.numbers);
        free(r.reply.data);
        while (!runner_is_idle(f.runner)) sched_yield();
        assert_int_equal(atomic_load(&f.devices->answered_us) != 0, owner);
    }
    close_runner(&f);
}

// ---- texts that are written ----

static struct write_request *ask(struct fixture *f, uint32_t seed)
{
    struct write_request *q = calloc(1, sizeof *q);
    uint32_t *tokens = malloc((LENGTH + WANTED) * sizeof *tokens);
    assert_true(q && tokens);
    memcpy(tokens, f->tokens, LENGTH * sizeof *tokens);
    q->question = (struct question){.tokens = tokens,
                                    .prompt = LENGTH - seed,
                                    .max_tokens = WANTED,
                                    .allowance = WANTED,
                                    .ignore_end = true,
                                    .allow_repetition = true,
                                    .sampling = {.temperature = 1, .top_p = 1, .seed = seed}};
    write_ask(f->runner, q);
    return q;
}

static void take(struct fixture *f, struct write_request *q, uint32_t out[WANTED])
{
    struct write_news news = {0};
    while (!news.end)
        if (!write_take(f->runner, q, &news)) sem_wait(&f->told);
    assert_int_equal(news.end, QUESTION_CUT);
    assert_int_equal(news.tokens, WANTED);
    memcpy(out, q->question.tokens + q->question.prompt, WANTED * sizeof *out);
    output_text_free(&news.written);
    write_drop(f->runner, q);
}

static void answers_are_those_of_one_alone(void **state)
{
    struct fake_control *control = fake_use();
    struct fixture f;
    struct model_device place;
    uint32_t alone[ANSWERS][WANTED], out[WANTED];
    struct write_request *all[ANSWERS];
    open_runner(&f, FAMILY_LLAMA, &write_requests, &(struct write_options){.memory_bytes = GPU_BYTES});
    for (uint32_t i = 0; i < ANSWERS; i++) take(&f, ask(&f, i), alone[i]);
    for (int turn = 0; turn < (control ? 3 : 1); turn++) {
        if (turn == 1) move_to(&f, "nvidia", &place);
        for (uint32_t i = 0; i < ANSWERS; i++) all[i] = ask(&f, i);
        write_drop(f.runner, ask(&f, ANSWERS));  // its asker has gone
        if (turn == 2) control->fail = "launch", control->fail_after = 50;
        for (uint32_t i = 0; i < ANSWERS; i++) {
            take(&f, all[i], out);
            assert_memory_equal(out, alone[i], sizeof out);
        }
    }
    if (control) control->fail = NULL;
    runner_place(f.runner, &place);
    assert_string_equal(place.device, "cpu");
    assert_int_equal(runner_counts(f.runner).questions, (control ? 4 : 2) * ANSWERS + (control ? 3 : 1));
    close_runner(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_gpu_reads_as_the_processor_does),
        cmocka_unit_test(tokens_that_the_model_lacks_are_refused),
        cmocka_unit_test(only_texts_of_the_owner_hold_up_training),
        cmocka_unit_test(answers_are_those_of_one_alone),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
