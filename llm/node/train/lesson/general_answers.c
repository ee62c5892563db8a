#include "llm/node/train/lesson/general_answers.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/bytes.h"
#include "llm/model/text/documents.h"
#include "node/runtime.h"
#include "llm/node/inference/answer_batch.h"

enum {
    FILE_MAX = 1 << 20,
    FILE_NAME = 64,
    NAME_DIGITS = 16,
};

struct general_answers {
    struct general_answers_task task;
    struct answer_batch *batch;
    json_t *answers;
    const char *asked[ANSWER_BATCH_MAX];  // without an answer yet
    size_t count;
};

static void file_name(char out[FILE_NAME], const struct core_hash *base)
{
    char hex[2 * CORE_HASH_SIZE + 1];
    hex_encode(hex, base->bytes, CORE_HASH_SIZE);
    snprintf(out, FILE_NAME, "general/%.*s", NAME_DIGITS, hex);
}

// Answers from earlier runs; a file that can't be read counts as none.
static json_t *read_answers(const struct general_answers_task *task)
{
    char name[FILE_NAME];
    uint8_t *data;
    size_t size;
    file_name(name, &task->base);
    json_t *answers = NULL;
    if (!home_read(&task->rt->home, name, FILE_MAX, &data, &size)) {
        answers = json_loadb((const char *)data, size, 0, NULL);
        free(data);
    }
    if (json_is_object(answers)) return answers;
    json_decref(answers);
    return json_object();
}

// Without room on the disk they are asked for again next time.
static void write_answers(const struct general_answers *g)
{
    char name[FILE_NAME];
    file_name(name, &g->task.base);
    char *text = json_dumps(g->answers, JSON_COMPACT);
    if (text) (void)home_write(&g->task.rt->home, name, (struct slice){(uint8_t *)text, strlen(text)});
    free(text);
}

static void answered(void *context, json_t *answers)
{
    struct general_answers *g = context;
    const struct general_answers_task task = g->task;
    g->batch = NULL;
    for (size_t i = 0; i < g->count; i++) {
        json_t *answer = json_array_get(answers, i);
        if (json_is_string(answer)) json_object_set(g->answers, g->asked[i], answer);
    }
    json_decref(answers);
    write_answers(g);
    json_t *all = json_incref(g->answers);
    general_answers_cancel(g);
    task.ended(task.context, all);
}

static void want(struct general_answers *g, const char *question)
{
    if (!json_is_string(json_object_get(g->answers, question))) g->asked[g->count++] = question;
}

bool general_answers_start(struct general_answers **out, const struct general_answers_task *task)
{
    const char *mixed[GENERAL_MIXED_MAX];
    struct general_test tests[GENERAL_TESTS_MAX];
    _Static_assert(GENERAL_MIXED_MAX + GENERAL_TESTS_MAX <= ANSWER_BATCH_MAX, "they are asked at once");
    struct general_answers *g = *out = calloc(1, sizeof *g);
    if (!g) return false;
    g->task = *task;
    g->answers = read_answers(task);
    const size_t mixed_count = general_mixed(task->language, mixed), test_count = general_tests(task->language, tests);
    for (size_t i = 0; i < test_count; i++) want(g, tests[i].question);
    for (size_t i = 0; i < mixed_count; i++) want(g, mixed[i]);
    const struct answer_batch_task batch = {.room = task->room,
                                            .rt = task->rt,
                                            .choice = {.base = task->base, .config = *task->config},
                                            .questions = g->asked,
                                            .count = g->count,
                                            .most_ms = task->most_ms,
                                            .ended = answered,
                                            .context = g};
    if (g->count) {
        g->batch = answer_batch_start(&batch);
        if (g->batch) return true;
    }
    json_t *all = json_incref(g->answers);
    const bool known = !g->count;
    general_answers_cancel(g);
    *out = NULL;
    if (known)
        task->ended(task->context, all);
    else
        json_decref(all);
    return known;
}

void general_answers_second(struct general_answers *g)
{
    answer_batch_second(g->batch);
}

void general_answers_cancel(struct general_answers *g)
{
    if (g->batch) answer_batch_cancel(g->batch);
    json_decref(g->answers);
    free(g);
}

// ---- documents ----

static void put_record(struct writer *w, enum document_kind kind, const char *role, const char *text)
{
    uint8_t head[DOCUMENT_HEAD];
    const struct slice said = {(const uint8_t *)text, strlen(text)}, by = {(const uint8_t *)role, strlen(role)};
    documents_head(head, kind, kind == DOCUMENT_END ? 0 : (uint32_t)(4 + by.size + said.size));
    write_bytes(w, head, sizeof head);
    if (kind == DOCUMENT_END) return;
    write_slice(w, by);
    write_bytes(w, said.data, said.size);
}

struct slice general_answers_documents(const json_t *answers, const struct general_language *language, size_t *count)
{
    const char *mixed[GENERAL_MIXED_MAX];
    const size_t questions = general_mixed(language, mixed);
    uint8_t *bytes = malloc(FILE_MAX), magic[DOCUMENTS_MAGIC];
    struct writer w = writer_over(bytes, bytes ? FILE_MAX : 0);
    *count = 0;
    documents_begin(magic);
    write_bytes(&w, magic, sizeof magic);
    for (size_t i = 0; i < questions; i++) {
        const char *answer = json_string_value(json_object_get(answers, mixed[i]));
        if (!answer || !*answer) continue;
        put_record(&w, DOCUMENT_MESSAGE, "user", mixed[i]);
        put_record(&w, DOCUMENT_MESSAGE, "assistant", answer);
        put_record(&w, DOCUMENT_END, "", "");
        ++*count;
    }
    if (*count && !w.overflowed) return (struct slice){bytes, w.size};
    free(bytes);
    *count = 0;
    return (struct slice){0};
}
