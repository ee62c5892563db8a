#include "llm/node/train/lesson/progress_questions.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "llm/model/files/sampling_defaults.h"
#include "core/utf8.h"
#include "node/control/control_server.h"
#include "llm/node/models/model_choice.h"
#include "llm/node/inference/conversation.h"
#include "llm/node/inference/generate.h"
#include "llm/node/models/runs.h"
#include "node/parts.h"
#include "node/protocol.h"
#include "node/runtime.h"

enum {
    ASKS_PART = 20,    // part of the run's time
    ANSWER_MOST = 64,  // maximum tokens of an answer
    ANSWER_BYTES = 4 * ANSWER_MOST + GENERATE_TEXT + ANSWER_MOST * 16,
    LOOK_LEAST_MS = 2000,
    ANSWER_LEAST = 48,  // minimum bytes of an answer; a shorter one says nothing
    FILE_MAX = 1 << 20,
};

static const char file_name[] = "asks";  // file in the run's folder with the questions and answers

// State of a run's questions. In one pass, the model answers each question with the same parameters.
struct asking {
    struct asking *next;
    struct progress_questions *all;
    struct local_run *run;  // counts as one of its users
    json_t *questions;
    size_t at;                      // question being answered
    struct generation *generation;  // NULL: none is running
    bool cut;                       // the answer was cut off
    bool hurried;                   // an answer of this pass was cut off for lack of time
    bool looked, over;              // looked: at least one pass has ended; over: one with the run's final parameters
    bool again;                     // the pretrained model is asked again, now that there is time
    uint64_t began_ms, look_ms, spent_ms, last_ms;
    uint64_t most_ms;            // time limit of this pass, after which answers are cut off; 0: none
    struct model_choice choice;  // parameters of this pass, ..
    struct snapshot *state;      // .. held; NULL: they are on disk, or nothing was trained yet
    json_t *answers;
    size_t size;
    char text[ANSWER_BYTES];
};

bool progress_questions_read(struct session *s, const json_t *questions)
{
    const json_t *item;
    size_t i;
    const bool fits = !questions || (json_is_array(questions) && json_array_size(questions) <= PROGRESS_QUESTIONS_MAX);
    bool sound = fits;
    json_array_foreach(questions, i, item)
    {
        const size_t size = json_string_length(item);
        sound = sound && json_is_string(item) && size > 0 && size <= ASK_BYTES;
    }
    if (!sound)
        session_fail(s, CORE_ERR_USAGE, "give at most 8 questions, each of 1 to 2000 bytes", "invalid questions");
    return sound;
}

// ---- saved state ----

// A failing disk is reported where the run's own files are written.
static void save(const struct asking *a)
{
    char name[RUN_FILE_NAME];
    run_file_name(name, &a->run->id, file_name);
    json_t *file = json_pack("{s:O, s:O?, s:b, s:I, s:I, s:I}", "questions", a->questions, "asked", a->run->asked,
                             "hurried", a->hurried, "elapsed_ms", (json_int_t)(a->all->parts->rt->now_ms - a->began_ms),
                             "spent_ms", (json_int_t)a->spent_ms, "last_ms", (json_int_t)a->last_ms);
    char *text = file ? json_dumps(file, JSON_COMPACT) : NULL;
    if (text) (void)home_write(&a->all->parts->rt->home, name, (struct slice){(uint8_t *)text, strlen(text)});
    free(text);
    json_decref(file);
}

static json_t *saved(const struct progress_questions *all, const struct local_run *run)
{
    char name[RUN_FILE_NAME];
    uint8_t *data;
    size_t size;
    run_file_name(name, &run->id, file_name);
    if (home_read(&all->parts->rt->home, name, FILE_MAX, &data, &size)) return NULL;
    json_t *file = json_loadb((const char *)data, size, 0, NULL);
    free(data);
    return file;
}

static void forget(const struct asking *a)
{
    char name[RUN_FILE_NAME];
    run_file_name(name, &a->run->id, file_name);
    home_remove(&a->all->parts->rt->home, name);
}

// ---- one answer ----

static const json_t *first_answers(const struct asking *a)
{
    const json_t *before = json_object_get(a->run->asked, "before");
    return before ? before : json_object_get(a->run->asked, "answers");
}

static bool any_answer(const json_t *answers, bool missing)
{
    const json_t *item;
    size_t i;
    json_array_foreach(answers, i, item) if (json_is_null(json_object_get(item, "answer")) == missing) return true;
    return false;
}

static void end_look(struct asking *a)
{
    struct local_run *run = a->run;
    const uint64_t now_ms = a->all->parts->rt->now_ms;
    a->last_ms = now_ms - a->look_ms;
    a->spent_ms += a->last_ms;
    a->looked = true;
    if (any_answer(a->answers, false) || a->over) {
        // The first answers stay beside the latest ones.
        json_t *before = a->again && !a->over ? NULL : (json_t *)first_answers(a);
        json_t *asked = json_pack("{s:I, s:O}", "round", (json_int_t)a->choice.round, "answers", a->answers);
        check(asked);
        if (before) json_object_set(asked, "before", before);
        json_decref(run->asked);
        run->asked = asked;
        run->asked_count++;
    }
    snapshot_release(a->state);
    a->state = NULL;
    json_decref(a->answers);
    a->answers = NULL;
    save(a);
}

// Each question has its share of the pass's time, plus the time that earlier ones have left.
static bool late(const struct asking *a)
{
    const uint64_t share_ms = a->most_ms * (a->at + 1) / json_array_size(a->questions);
    return a->most_ms && a->all->parts->rt->now_ms - a->look_ms >= share_ms;
}

static bool progress(void *context, struct slice text, bool last)
{
    struct asking *a = context;
    const size_t room = sizeof a->text - 1 - a->size, size = text.size < room ? text.size : room;
    if (size) memcpy(a->text + a->size, text.data, size);
    a->size += size;
    const bool hurried = !last && late(a) && a->size >= ANSWER_LEAST;
    a->hurried |= hurried;
    a->cut = hurried || (!last && a->size == sizeof a->text - 1);
    return !a->cut;
}

static void add_answer(struct asking *a, bool good)
{
    char text[UTF8_GROWTH * ANSWER_BYTES];
    while (a->size && (a->text[a->size - 1] == '\n' || a->text[a->size - 1] == ' ')) a->size--;
    const struct slice said = {(const uint8_t *)a->text, a->size}, whole = {said.data, utf8_whole(said)};
    json_t *answer = good ? json_stringn(text, utf8_repair(whole, (uint8_t *)text)) : NULL;
    json_array_append_new(a->answers, json_pack("{s:O, s:o, s:b}", "question", json_array_get(a->questions, a->at),
                                                "answer", answer ? answer : json_null(), "cut", a->cut));
    a->at++;
    a->size = 0;
}

static void ask(struct asking *a);

static void ended(void *context, enum core_err err, const char *why, const struct generated *what)
{
    struct asking *a = context;
    (void)why;
    a->generation = NULL;
    if (err == CORE_ERR_INTERRUPTED) return;  // the peer is stopping
    a->cut |= what->tokens >= ANSWER_MOST;
    add_answer(a, !err);
    if (a->at < json_array_size(a->questions))
        ask(a);
    else
        end_look(a);
}

// If loading the model and reading a question already take longer than the pass may, the pass ends with the answers so
// far. Unanswered questions are asked again when the run has ended.
static void hurry(struct asking *a)
{
    generate_cancel(a->generation);
    a->generation = NULL;
    a->hurried = a->cut = true;
    while (a->at < json_array_size(a->questions)) add_answer(a, a->size >= ANSWER_LEAST);
    end_look(a);
}

// The pretrained model is asked while this peer has no trained parameters, and later if that was skipped.
static bool parameters_of(const struct asking *a, const struct run_status *status, bool untaught,
                          struct model_choice *out)
{
    const struct run_spec *spec = &a->run->spec;
    const bool taught = !untaught && model_choice_round(a->all->parts->runs, a->run, status, false, out);
    if (taught && (out->round > 0 || !run_spec_pretrained(spec) || spec->continues)) return true;
    *out = (struct model_choice){.base = spec->base, .config = *spec_model(spec)};
    out->config.adapter = (struct adapter){0};
    return run_spec_pretrained(spec) && !spec->continues;
}

static void ask(struct asking *a)
{
    const struct work_parts *p = a->all->parts;
    const struct model_choice *choice = &a->choice;
    const char *question = json_string_value(json_array_get(a->questions, a->at));
    const struct slice asked = {(const uint8_t *)question, strlen(question)};
    uint8_t bytes[ASK_BYTES + 64];
    struct writer w = writer_over(bytes, sizeof bytes);
    const bool chat = run_spec_pretrained(&a->run->spec);
    if (chat) conversation_add(&w, (struct slice){(const uint8_t *)"user", 4}, asked);
    // Always takes the most probable token, so that changes are due to the run.
    struct generate_task task = {
        .room = p->inference,
        .config = choice->config,
        .base = choice->base,
        .prompt = chat ? (struct slice){bytes, w.size} : asked,
        .chat = chat,
        .max_tokens = ANSWER_MOST,
        .sampling = {.top_k = SAMPLING_TOP_K_UNSAID, .top_p = SAMPLING_UNSAID, .min_p = SAMPLING_UNSAID, .seed = 1},
        .progress = progress,
        .ended = ended,
        .context = a};
    if (choice->run) {
        task.trained = (struct trained_params){
            .home = &p->rt->home, .run = a->run->id, .state = a->state ? snapshot_hold(a->state) : NULL};
        memcpy(task.trained.name, choice->params_name, sizeof task.trained.name);
    }
    a->size = 0;
    a->cut = false;
    if (generate_start(&a->generation, &task)) ended(a, CORE_ERR_NO_MEMORY, "", &(struct generated){0});
}

// ---- scheduling ----

// Time limit for a pass; 0: none.
static uint64_t part_ms_of(const struct asking *a)
{
    const uint64_t due_ms = (a->all->parts->rt->now_ms - a->began_ms) / ASKS_PART;
    if (!a->looked) return a->run->spec.time_ms / ASKS_PART;
    return due_ms > a->spent_ms ? due_ms - a->spent_ms : 1;
}

// False: there are no parameters yet. `untaught`: the run has ended, and the pretrained model is asked.
static bool begin_look(struct asking *a, const struct run_status *status, bool untaught)
{
    const uint64_t part_ms = part_ms_of(a);
    if (!parameters_of(a, status, untaught, &a->choice)) return false;
    const struct model_choice *choice = &a->choice;
    struct snapshot *state = choice->run ? runs_snapshot(a->run, choice->round, &choice->params) : NULL;
    if (state) a->state = snapshot_hold(state);
    a->most_ms = !part_ms || a->over || untaught ? 0 : part_ms < LOOK_LEAST_MS ? LOOK_LEAST_MS : part_ms;
    a->at = 0;
    a->hurried = false;
    a->look_ms = a->all->parts->rt->now_ms;
    a->answers = json_array();
    check(a->answers);
    ask(a);
    return true;
}

// The first pass starts at once; the next ones when all passes together, including the next one, take a twentieth of
// the time. At the end there is another one, unless the last answers have the final parameters already.
static bool is_due(const struct asking *a, const struct run_status *status, bool over)
{
    const uint64_t now_ms = a->all->parts->rt->now_ms, elapsed_ms = now_ms - a->began_ms;
    if (!a->looked) return true;
    if (over) return status->head->round > a->choice.round || a->hurried;
    return status->head->round > a->choice.round && ASKS_PART * (a->spent_ms + a->last_ms) <= elapsed_ms;
}

// Has the run ended, while the pretrained model hasn't answered all questions for lack of time?
static bool lacks_first(const struct asking *a)
{
    const struct run_spec *spec = &a->run->spec;
    const bool is_first_tuning = run_spec_pretrained(spec) && !spec->continues;
    return is_first_tuning && a->looked && (!a->run->asked || any_answer(first_answers(a), true));
}

static void drop(struct asking **at)
{
    struct asking *a = *at;
    if (a->generation) generate_cancel(a->generation);
    *at = a->next;
    a->run->users--;
    a->run->asks = false;
    json_decref(a->questions);
    json_decref(a->answers);
    snapshot_release(a->state);
    free(a);
}

// Creates the state, without a pass yet. NULL: no memory.
static struct asking *add(struct progress_questions *all, struct local_run *run, const json_t *questions)
{
    struct asking *a = calloc(1, sizeof *a);
    if (!a) return NULL;
    a->all = all;
    a->run = run;
    a->questions = json_deep_copy(questions);
    check(a->questions);
    a->began_ms = all->parts->rt->now_ms;
    a->next = all->first;
    all->first = a;
    run->users++;
    run->asks = true;
    return a;
}

static uint64_t time_of(const json_t *file, const char *key)
{
    const json_int_t ms = json_integer_value(json_object_get(file, key));
    return ms > 0 ? (uint64_t)ms : 0;
}

// Continues questions from before this peer's restart.
static void resume(struct progress_questions *all)
{
    const struct runs *runs = all->parts->runs;
    for (uint32_t i = 0; i < runs->count; i++) {
        struct local_run *run = runs->items[i];
        json_t *file = run->asks ? NULL : saved(all, run), *asked = json_object_get(file, "asked");
        const json_t *questions = json_object_get(file, "questions");
        struct asking *a = json_array_size(questions) && run->has_spec ? add(all, run, questions) : NULL;
        const uint64_t elapsed_ms = time_of(file, "elapsed_ms");
        if (a) a->began_ms -= elapsed_ms < a->began_ms ? elapsed_ms : a->began_ms;
        if (a && json_is_object(asked)) {
            run->asked = json_incref(asked);
            run->asked_count++;
            a->looked = true;
            a->hurried = json_is_true(json_object_get(file, "hurried"));
            a->choice.round = time_of(asked, "round");
            a->spent_ms = time_of(file, "spent_ms");
            a->last_ms = time_of(file, "last_ms");
        }
        json_decref(file);
    }
}

void progress_questions_second(struct progress_questions *all)
{
    if (!all->resumed) resume(all);
    all->resumed = true;
    for (struct asking **at = &all->first; *at;) {
        struct asking *a = *at;
        struct run_status status;
        const bool known = peer_run_find(all->parts->protocol->peer, &a->run->id, &status) && status.head;
        const bool cancelled = known && status.head->state == RUN_CANCELLED,
                   over = known && (status.head->state == RUN_DONE || (cancelled && a->run->learned_enough));
        if (!a->generation && (!known || a->over || (cancelled && !over))) {
            forget(a);
            drop(at);
            continue;
        }
        if (a->generation && a->most_ms && all->parts->rt->now_ms - a->look_ms >= a->most_ms) hurry(a);
        if (!a->generation && over && !a->again && lacks_first(a)) {
            a->again = true;
            if (begin_look(a, &status, true)) continue;
        }
        const bool due = !a->generation && known && is_due(a, &status, over);
        if (!a->generation) a->over = over;
        if (due) (void)begin_look(a, &status, false);
        at = &a->next;
    }
}

void progress_questions_begin(struct progress_questions *all, struct local_run *run, const json_t *questions)
{
    struct asking *a = json_array_size(questions) ? add(all, run, questions) : NULL;
    struct run_status status;
    if (!a) return;
    save(a);
    if (peer_run_find(all->parts->protocol->peer, &run->id, &status)) (void)begin_look(a, &status, false);
}

void progress_questions_close(struct progress_questions *all)
{
    while (all->first) drop(&all->first);
}
