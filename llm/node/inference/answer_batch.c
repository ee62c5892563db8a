// start -> up to TOGETHER questions are asked; each that ends makes room for the next -> ended
//       -> out of time: those under way are cancelled, the rest isn't asked -> ended
#include "llm/node/inference/answer_batch.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "llm/model/files/sampling_defaults.h"
#include "core/utf8.h"
#include "llm/node/inference/conversation.h"
#include "llm/node/inference/generate.h"
#include "node/runtime.h"

enum { TOGETHER = 16, ANSWER_BYTES = 1024, QUESTION_BYTES = 2000 };

struct one_answer {
    struct answer_batch *batch;
    size_t number;
    struct generation *generation;  // NULL: this place is free
    size_t size, needed;
    char text[ANSWER_BYTES];
};

struct answer_batch {
    struct answer_batch_task task;
    json_t *questions, *answers;
    size_t needed[ANSWER_BATCH_MAX];
    size_t asked, answered;
    uint64_t began_ms;
    bool over;
    struct one_answer places[TOGETHER];
};

// ---- sentences ----

// A full stop after a number at the start ("1. Wash it"), or after a single letter ("J. S. Bach"), ends nothing.
static bool ends_sentence(const char *text, size_t at)
{
    if (text[at] != '.') return text[at] == '!' || text[at] == '?';
    size_t begin = at;
    while (begin > 0 && isalnum((unsigned char)text[begin - 1])) begin--;
    const bool letter = at - begin == 1 && isupper((unsigned char)text[begin]);
    return !letter && (begin > 0 || !isdigit((unsigned char)text[0]));
}

size_t answer_batch_sentence(const char *text, size_t size)
{
    size_t begin = 0;
    while (begin < size && isspace((unsigned char)text[begin])) begin++;
    for (size_t i = begin; i + 1 < size; i++) {
        if (text[i] == '\n') return ANSWER_BATCH_NONE;
        if (i > begin && isspace((unsigned char)text[i + 1]) && ends_sentence(text + begin, i - begin)) return i + 1;
    }
    return 0;
}

// ---- asking ----

static void finish(struct answer_batch *b)
{
    json_t *answers = b->answers;
    const struct answer_batch_task task = b->task;
    b->answers = NULL;
    answer_batch_cancel(b);
    task.ended(task.context, answers);
}

static bool progress(void *context, struct slice text, bool last)
{
    struct one_answer *a = context;
    const size_t room = sizeof a->text - a->size, size = text.size < room ? text.size : room;
    if (size) memcpy(a->text + a->size, text.data, size);
    a->size += size;
    return !last && a->size < sizeof a->text &&
           (a->needed ? a->size < a->needed : !answer_batch_sentence(a->text, a->size));
}

// An answer, or its first sentence.
static json_t *text_of(struct one_answer *a, enum question_end end)
{
    char repaired[UTF8_GROWTH * ANSWER_BYTES];
    const size_t sentence = a->needed ? 0 : answer_batch_sentence(a->text, a->size);
    if (sentence == ANSWER_BATCH_NONE || (!a->needed && !sentence && end != QUESTION_STOPPED)) return json_string("");
    struct slice text = {(const uint8_t *)a->text, sentence ? sentence : a->size};
    while (text.size && isspace(text.data[0])) text = (struct slice){text.data + 1, text.size - 1};
    while (text.size && isspace(text.data[text.size - 1])) text.size--;
    text.size = utf8_whole(text);
    return json_stringn(repaired, utf8_repair(text, (uint8_t *)repaired));
}

static void ask_next(struct one_answer *a);

static void ended(void *context, enum core_err err, const char *why, const struct generated *what)
{
    struct one_answer *a = context;
    struct answer_batch *b = a->batch;
    (void)why;
    a->generation = NULL;
    if (err == CORE_ERR_INTERRUPTED) return;  // the peer is stopping
    if (!err) json_array_set_new(b->answers, a->number, text_of(a, what->end));
    b->answered++;
    ask_next(a);
    if (b->answered == json_array_size(b->questions)) finish(b);
}

// False: no memory.
static bool ask(struct one_answer *a, const json_t *question)
{
    const struct answer_batch_task *t = &a->batch->task;
    const struct slice asked = {(const uint8_t *)json_string_value(question), json_string_length(question)};
    uint8_t bytes[QUESTION_BYTES + 64];
    struct writer w = writer_over(bytes, sizeof bytes);
    conversation_add(&w, (struct slice){(const uint8_t *)"user", 4}, asked);
    struct generate_task task = {
        .room = t->room,
        .config = t->choice.config,
        .base = t->choice.base,
        .prompt = {bytes, w.size},
        .chat = true,
        .max_tokens = a->needed > ANSWER_BATCH_TOKENS ? a->needed : ANSWER_BATCH_TOKENS,  // each has a byte or more
        .sampling = {.top_k = SAMPLING_TOP_K_UNSAID, .top_p = SAMPLING_UNSAID, .min_p = SAMPLING_UNSAID, .seed = 1},
        .progress = progress,
        .ended = ended,
        .context = a};
    if (w.overflowed) return false;
    if (t->choice.run) {
        task.trained = (struct trained_params){
            .home = &t->rt->home, .run = t->choice.run->id, .state = t->state ? snapshot_hold(t->state) : NULL};
        memcpy(task.trained.name, t->choice.params_name, sizeof task.trained.name);
    }
    a->size = 0;
    return generate_start(&a->generation, &task) == CORE_ERR_OK;
}

// Questions that can't be asked count as answered; answer_batch_second ends the batch if none is left.
static void ask_next(struct one_answer *a)
{
    struct answer_batch *b = a->batch;
    while (!a->generation && b->asked < json_array_size(b->questions)) {
        a->number = b->asked++;
        a->needed = b->needed[a->number];
        if (!ask(a, json_array_get(b->questions, a->number))) b->answered++;
    }
}

struct answer_batch *answer_batch_start(const struct answer_batch_task *task)
{
    struct answer_batch *b = task->count && task->count <= ANSWER_BATCH_MAX ? calloc(1, sizeof *b) : NULL;
    if (!b) return NULL;
    b->task = *task;
    b->task.questions = NULL;
    b->task.needed = NULL;
    if (task->needed) memcpy(b->needed, task->needed, task->count * sizeof *task->needed);
    if (task->state) snapshot_hold(task->state);
    b->began_ms = task->rt->now_ms;
    b->questions = json_array();
    b->answers = json_array();
    check(b->questions && b->answers);
    for (size_t i = 0; i < task->count; i++) {
        check(json_array_append_new(b->questions, json_string(task->questions[i])) == 0);
        check(json_array_append_new(b->answers, json_null()) == 0);
    }
    for (size_t i = 0; i < TOGETHER && b->asked < task->count; i++) {
        b->places[i].batch = b;
        ask_next(&b->places[i]);
    }
    return b;
}

void answer_batch_second(struct answer_batch *b)
{
    const bool late = b->task.most_ms && b->task.rt->now_ms - b->began_ms >= b->task.most_ms;
    if (late || b->answered == json_array_size(b->questions)) finish(b);
}

void answer_batch_cancel(struct answer_batch *b)
{
    for (size_t i = 0; i < TOGETHER; i++)
        if (b->places[i].generation) generate_cancel(b->places[i].generation);
    snapshot_release(b->task.state);
    json_decref(b->questions);
    json_decref(b->answers);
    free(b);
}
