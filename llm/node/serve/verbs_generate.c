// The verbs generate and chat: send a model's text while it is written. The model is a run with its latest parameters,
// parameters given by hash, or a pretrained model, with or without an adapter.
#include <stdlib.h>
#include <string.h>

#include "core/bytes.h"
#include "core/check.h"
#include "core/defaults.h"
#include "core/json_values.h"
#include "llm/model/files/json.h"
#include "llm/model/files/sampling_defaults.h"
#include "core/utf8.h"
#include "node/store/catalog.h"
#include "node/clock.h"
#include "llm/node/models/model_choice.h"
#include "node/control/control_server.h"
#include "node/control/digits.h"
#include "llm/node/models/run_names.h"
#include "llm/node/serve/search/answer_way.h"
#include "llm/node/serve/search/document_search.h"
#include "llm/node/serve/search/passage_readers.h"
#include "llm/node/serve/serving.h"
#include "llm/node/serve/verbs.h"
#include "llm/node/models/finished_runs.h"
#include "llm/node/models/models.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "llm/node/models/runs.h"
#include "llm/node/inference/conversation.h"
#include "llm/node/inference/generate.h"
#include "llm/node/models/tensor_files.h"
#include "llm/node/models/wrong_work.h"

enum { PROMPT_MAX = 32768, MESSAGES_MAX = 1 << 20, TOKENS_MAX = 1 << 20 };

struct answer {
    struct serving *all;
    struct session *session;
    struct generation *generation;  // NULL: none is running
    struct core_hash run, params_hash;
    uint64_t round, began_us;
    uint8_t held[4];  // the beginning of an incomplete character
    size_t held_size;
    json_t *found;  // of document_search.h; NULL: nothing was searched
    bool notes;     // the text is a note on a part of a document (answer_way.h), and no answer
};

static void chat(struct serving *all, struct session *s, json_t *found);

void verb_answer_end(struct session *s, const struct verb_answer_end *e)
{
    session_end(s, 0,
                json_pack("{s:o, s:I, s:o, s:I, s:f, s:I, s:s, s:o*, s:o*}", "run",
                          e->run ? json_hash(e->run) : json_null(), "round", (json_int_t)e->round, "params_hash",
                          e->run ? json_hash(e->params) : json_null(), "tokens", (json_int_t)e->tokens, "tokens_per_s",
                          e->seconds > 0 ? (double)e->tokens / e->seconds : 0.0, "left_out", (json_int_t)e->left_out,
                          "end", e->end, "annotations", e->citations, "search", document_search_told(e->found)));
}

// Size of the character that begins with `first`; 0: no character does.
static size_t character_size(uint8_t first)
{
    return first < 0x80                    ? 1
           : first >= 0xc2 && first < 0xe0 ? 2
           : (first & 0xf0) == 0xe0        ? 3
           : first >= 0xf0 && first < 0xf5 ? 4
                                           : 0;
}

// Appends `in` as UTF-8, replacing invalid bytes by U+FFFD. An incomplete character at the end is stored in `held`, or
// dropped if this is the last text.
static size_t to_utf8(struct answer *a, struct slice text, bool last, char *out)
{
    check(text.size <= GENERATE_TEXT);
    uint8_t in[GENERATE_TEXT + sizeof a->held];
    size_t size = a->held_size, used = 0;
    memcpy(in, a->held, a->held_size);
    if (text.size) memcpy(in + size, text.data, text.size);
    size += text.size;
    a->held_size = 0;
    for (size_t i = 0; i < size;) {
        size_t need = character_size(in[i]), have = 1;
        while (need && have < need && i + have < size && (in[i + have] & 0xc0) == 0x80) have++;
        if (need && have < need && i + have == size) {  // incomplete
            a->held_size = last ? 0 : size - i;
            memcpy(a->held, in + i, a->held_size);
            break;
        }
        const bool valid = have == need && in[i] && utf8_good((struct slice){in + i, need}) == need;
        memcpy(out + used, valid ? (const char *)in + i : "\xef\xbf\xbd", valid ? need : 3);
        used += valid ? need : 3;
        i += valid ? need : 1;
    }
    out[used] = 0;
    return used;
}

static bool progress(void *context, struct slice bytes, bool last)
{
    struct answer *a = context;
    char text[3 * (GENERATE_TEXT + sizeof a->held) + 1];
    if (!to_utf8(a, bytes, last, text)) return true;
    if (a->notes)
        answer_way_note(a->found, text);
    else
        session_send(a->session, json_pack("{s:s}", "text", text));
    return true;
}

// The same as finish_reason in the API, except for repetition.
static const char *name_of(enum question_end end)
{
    return end == QUESTION_REPEATS ? "repetition" : end == QUESTION_CUT ? "length" : "stop";
}

static void read_on(struct answer *a)
{
    const struct answer was = *a;
    was.session->state = NULL;
    was.session->hooks = (struct session_hooks){0};
    free(a);
    chat(was.all, was.session, was.found);
}

static void ended(void *context, enum core_err err, const char *why, const struct generated *what)
{
    struct answer *a = context;
    a->generation = NULL;
    if (err == CORE_ERR_INTERRUPTED) return;  // the peer is stopping
    if (err) {
        session_fail(a->session, err,
                     err == CORE_ERR_TOO_LARGE     ? "shorten the conversation"
                     : err == CORE_ERR_UNSUPPORTED ? "use `mycel generate` for text completion"
                                                   : "try again when the run has closed a round",
                     "no text can be generated: %s", why[0] ? why : core_error_text(err));
        return;
    }
    if (a->notes) {
        read_on(a);
        return;
    }
    const struct verb_answer_end end = {.run = hash_is_zero(&a->run) ? NULL : &a->run,
                                        .params = &a->params_hash,
                                        .round = a->round,
                                        .tokens = what->tokens,
                                        .left_out = what->left_out,
                                        .seconds = (double)(node_clock_us() - a->began_us) / 1e6,
                                        .end = name_of(what->end),
                                        .found = a->found,
                                        .citations = a->found ? document_search_citations(a->found, true) : NULL};
    a->found = NULL;
    verb_answer_end(a->session, &end);
}

static void closed(struct session *s)
{
    struct answer *a = s->state;
    if (a->generation) generate_cancel(a->generation);
    json_decref(a->found);
    free(a);
}

// ---- choosing the model ----

// Finds a checkpoint of any run by the first digits of its hash.
static bool find_checkpoint(struct runs *runs, struct session *s, const char *checkpoint, struct model_choice *out)
{
    const struct catalog_object *found = NULL;
    struct digits_list list = {0};
    for (uint32_t i = 0; i < runs->catalog->count; i++) {
        const struct catalog_object *o = runs->catalog->objects[i];
        if (tensor_file_of(o)->kind != CATALOG_PARAMS || !digits_begin(checkpoint, o->root.bytes, CORE_HASH_SIZE))
            continue;
        found = o;
        digits_add(&list, strlen(checkpoint), o->root.bytes, CORE_HASH_SIZE, NULL);
    }
    if (list.count > 1) {
        session_fail(s, CORE_ERR_USAGE, "give more of its hash", "ambiguous prefix: %zu parameters begin with '%s': %s",
                     list.count, checkpoint, digits_listed(&list));
        return false;
    }
    if (found) {
        out->round = tensor_file_of(found)->round;
        out->params = found->root;
        memcpy(out->params_name, found->name, sizeof out->params_name);
        const struct core_hash run = found->run;
        out->run = finished_runs_wake(runs, &run, &(enum core_err){0});
    }
    if (!out->run) {
        session_fail(s, CORE_ERR_NOT_FOUND, "give --run ID", "no parameters here have the hash %s", checkpoint);
        return false;
    }
    out->config = *spec_model(&out->run->spec);
    out->base = out->run->spec.base;
    return run_has_model(s, out->run);
}

static bool find_model(struct runs *runs, struct session *s, struct model_choice *out)
{
    const char *checkpoint = session_text(s, "checkpoint"), *model = session_text(s, "model");
    struct local_run *run;
    struct run_status status;
    *out = (struct model_choice){0};
    if (checkpoint) return find_checkpoint(runs, s, checkpoint, out);
    if (model) return model_choice_read(runs, s, model, out);
    if (!run_resolve(runs, s, &run, &status) || !run_has_model(s, run)) return false;
    if (model_choice_round(runs, run, &status, false, out)) return true;
    session_fail(s, CORE_ERR_NOT_FOUND, "wait until this peer has caught up (`mycel runs`)",
                 "this peer holds no parameters of the run yet");
    return false;
}

static bool find_author(struct runs *runs, struct session *s, struct model_choice *out)
{
    return find_model(runs, s, out) && wrong_work_check(runs, s, out->run, out->round, "--allow-wrong-work");
}

// ---- sampling options ----

static bool read_stops(struct session *s, struct stops *stops)
{
    const json_t *list = json_object_get(s->request, "stop"), *item;
    size_t i;
    json_array_foreach(list, i, item)
    {
        const char *text = json_is_string(item) ? json_string_value(item) : "";
        if (stops_add(stops, (struct slice){(const uint8_t *)text, strlen(text)})) continue;
        session_fail(s, CORE_ERR_USAGE, "give at most 8, each of 1 to 128 bytes", "invalid stop sequence");
        return false;
    }
    return true;
}

static bool read_numbers(struct session *s, struct generate_task *task)
{
    const double wanted = session_number(s, "max_tokens", task->chat ? DEFAULT_CHAT_TOKENS : GENERATE_TOKENS_DEFAULT);
    const double top_k = session_number(s, "top_k", SAMPLING_TOP_K_UNSAID),
                 penalty = session_number(s, "repeat_penalty", 0);
    task->sampling = (struct sampling){.temperature = (float)session_number(s, "temperature", SAMPLING_UNSAID),
                                       .top_p = (float)session_number(s, "top_p", SAMPLING_UNSAID),
                                       .min_p = (float)session_number(s, "min_p", SAMPLING_UNSAID),
                                       .top_k = top_k >= 0 && top_k <= SAMPLING_TOP_K_UNSAID ? (uint32_t)top_k : 0,
                                       .seed = (uint64_t)session_number(s, "seed", DEFAULT_SEED)};
    struct sampling said = task->sampling;
    const struct sampling_defaults usual = sampling_defaults_of(NULL);
    sampling_defaults_fill(&usual, &said, &(struct logit_bias){0});
    task->repeat_penalty = (float)penalty;
    if (penalty != 0 && !(penalty >= 0.1 && penalty <= 10)) {
        session_fail(s, CORE_ERR_USAGE, "give 0.1 to 10; 1 is none", "the repeat penalty is out of range");
        return false;
    }
    if (wanted >= 0 && wanted <= TOKENS_MAX && said.temperature <= 100 && !sampling_check(&said)) {
        task->max_tokens = (uint64_t)wanted;
        return true;
    }
    session_fail(s, CORE_ERR_USAGE,
                 "give at most 1048576 tokens, a temperature of 0 to 100, and probabilities of 0 to 1",
                 "a number is out of range");
    return false;
}

static bool find_partner(const struct serving *all, struct session *s, struct model_choice *out)
{
    if (!find_author(all->runs, s, out)) return false;
    if (!hash_is_zero(&out->base)) return true;
    session_fail(s, CORE_ERR_UNSUPPORTED, "use `mycel generate --run RUN` for text completion",
                 "that run trained a byte-level model, which doesn't support chat");
    return false;
}

// `found`: the result of a search, or NULL; taken over.
static void start(struct serving *all, struct session *s, const struct model_choice *choice, struct generate_task *task,
                  json_t *found, bool notes)
{
    struct answer *a = calloc(1, sizeof *a);
    if (!a) {
        json_decref(found);
        return;
    }
    *a = (struct answer){.all = all, .found = found, .notes = notes};
    task->config = choice->config;
    task->base = choice->base;
    if (choice->run) {
        struct snapshot *state = runs_snapshot(choice->run, choice->round, &choice->params);
        task->trained = (struct trained_params){.home = &all->rt->home, .run = choice->run->id};
        if (state) task->trained.state = snapshot_hold(state);
        memcpy(task->trained.name, choice->params_name, sizeof task->trained.name);
        a->run = choice->run->id;
        if (run_spec_classifies(&choice->run->spec) && isnan(task->sampling.temperature)) {
            task->sampling.temperature = 0;
            if (task->repeat_penalty == 0) task->repeat_penalty = 1;
        }
    }
    a->session = s;
    a->round = choice->round;
    a->params_hash = choice->params;
    a->began_us = node_clock_us();
    task->room = all->room;
    task->progress = progress;
    task->ended = ended;
    task->context = a;
    s->state = a;
    s->hooks = (struct session_hooks){.closed = closed};
    json_t *lacks = serving_lacks(all, &choice->base);
    const struct served *spread = passage_readers_find(all, &choice->base);
    json_t *readers = spread ? passage_readers_json(all, spread) : NULL;
    if (lacks || readers)
        session_send(s, json_pack("{s:s, s:o*, s:o*}", "text", "", "memory", lacks, "readers", readers));
    if (generate_start(&a->generation, task))
        session_fail(s, CORE_ERR_NO_MEMORY, "free some memory", "generation can't start");
}

// ---- answers from documents ----

// Sends the answer that stands in the documents, or was computed from them. False: there is none, and the model writes.
static bool answer_from_documents(struct session *s, json_t *found, enum answer_way way)
{
    const bool quotes = json_is(json_object_get(s->request, "way"), "quote");
    char *text = way == ANSWER_WAY_COMPUTED || way == ANSWER_WAY_DECLINED   ? answer_way_text(found)
                 : way == ANSWER_WAY_PASSAGES || (!way && found && !quotes) ? document_search_answer(found)
                                                                            : NULL;
    if (!text) return false;
    session_send(s, json_pack("{s:s}", "text", text));
    verb_answer_end(s, &(struct verb_answer_end){
                           .end = "stop", .found = found, .citations = document_search_citations(found, false)});
    free(text);
    return true;
}

// ---- the verbs ----

// Is the model only on another machine? Runs and models of this peer come first.
static bool is_elsewhere(const struct serving *all, const struct session *s)
{
    const char *model = session_text(s, "model");
    const struct runs *runs = all->runs;
    if (!model || models_find(all->models, model)) return false;
    for (uint32_t i = 0; i < runs->count; i++)
        if (strcmp(runs->items[i]->name, model) == 0) return false;
    for (uint32_t i = 0; i < runs->finished_count; i++)
        if (strcmp(runs->finished[i].name, model) == 0) return false;
    return remote_models_has(&all->remote, model);
}

// Then that one answers, and gets no passages: documents stay here. `found`: the result of a search, or NULL; taken
// over if true.
static bool ask_elsewhere(struct serving *all, struct session *s, json_t *found)
{
    if (!is_elsewhere(all, s)) return false;
    remote_session_start(&all->remote, s, found);
    return true;
}

static void add_message(struct writer *w, const char *role, const char *content)
{
    conversation_add(w, (struct slice){(const uint8_t *)role, strlen(role)},
                     (struct slice){(const uint8_t *)content, strlen(content)});
}

static const char *text_at(const json_t *message, const char *key)
{
    return json_string_value(json_object_get(message, key));
}

// Passages stand in the user's last message, as that user's text, or `asked` replaces it. False: the session has
// failed.
static bool write_messages(struct session *s, json_t *found, const char *asked, struct writer *w)
{
    json_t *all = json_object_get(s->request, "messages"), *item;
    const json_t *last = json_array_get(all, json_array_size(all) - 1);
    size_t i;
    json_array_foreach(all, i, item)
    {
        const char *role = text_at(item, "role"), *content = text_at(item, "content");
        char *quoted = NULL;
        if (item == last && asked) content = asked;
        if (item == last && content && !asked) passage_readers_quote(found, content, &quoted);
        if (!role || !content) w->overflowed = true;
        if (role && content) add_message(w, role, quoted ? quoted : content);
        free(quoted);
    }
    if (!w->overflowed && w->size) return true;
    session_fail(s, CORE_ERR_USAGE, "give messages of role and content, at most 1 MB in all", "there is no question");
    return false;
}

// The model's prompt, to be freed; NULL: the session has failed.
static uint8_t *write_prompt(struct session *s, json_t *found, const struct answer_way_prompt *asked,
                             struct generate_task *task)
{
    const char *prompt = session_text(s, "prompt") ? session_text(s, "prompt") : "";
    char *text = NULL;
    if (task->chat)
        text = malloc(MESSAGES_MAX);
    else if (!passage_readers_quote(found, prompt, &text))
        text = strdup(prompt);
    if (!text) {
        session_fail(s, CORE_ERR_NO_MEMORY, "free some memory", "the question cannot be read");
        return NULL;
    }
    struct writer w = writer_over((uint8_t *)text, MESSAGES_MAX);
    if (asked->part) {
        add_message(&w, "user", asked->text);
    } else if (task->chat && !write_messages(s, found, asked->text, &w)) {
        free(text);
        return NULL;
    }
    task->prompt = (struct slice){(const uint8_t *)text, task->chat ? w.size : strlen(text)};
    return (uint8_t *)text;
}

static const char *question_of(const struct session *s)
{
    const json_t *list = json_object_get(s->request, "messages");
    return text_at(json_array_get(list, json_array_size(list) - 1), "content");
}

// False: the session has failed.
static bool choose_way(struct serving *all, struct session *s, json_t *found, enum answer_way *way)
{
    bool may_read = false;
    struct model_choice choice;
    if (found && answer_way_needs_model(found, s->request) && !is_elsewhere(all, s)) {
        if (!find_partner(all, s, &choice)) return false;
        may_read = true;
    }
    *way = answer_way_choose(found, s->request, may_read);
    return true;
}

// What the model reads of the documents. It writes its most probable words, unless the request has a temperature.
static bool ask_about_documents(const struct serving *all, struct session *s, json_t *found, struct generate_task *task,
                                struct answer_way_prompt *asked)
{
    const struct served *served = session_text(s, "model") ? serving_find(all, session_text(s, "model")) : NULL;
    *asked = answer_way_prompt(found, question_of(s), served ? served->context : 0);
    if (!asked->text) {
        session_fail(s, CORE_ERR_NO_MEMORY, "free some memory", "the documents can't be read");
        return false;
    }
    if (!json_object_get(s->request, "temperature")) task->sampling.temperature = 0;
    if (!asked->part) return true;
    task->max_tokens = asked->note_tokens;
    task->stops = (struct stops){0};
    session_send(s, json_pack("{s:s, s:{s:i, s:i}}", "text", "", "reading", "part", (int)asked->part, "parts",
                              (int)asked->parts));
    return true;
}

// The documents answer, or another machine, or a model here. `found`: the result of a search, or NULL; taken over.
static void answer_question(struct serving *all, struct session *s, json_t *found, bool chats)
{
    struct generate_task task = {.chat = chats};
    struct answer_way_prompt asked = {0};
    enum answer_way way = ANSWER_WAY_NONE;
    struct model_choice choice;
    bool good = !chats || choose_way(all, s, found, &way);
    if (good && (answer_from_documents(s, found, way) || ask_elsewhere(all, s, found))) return;
    good = good && read_numbers(s, &task) && read_stops(s, &task.stops) &&
           (chats ? find_partner(all, s, &choice) : find_author(all->runs, s, &choice));
    if (good && (way == ANSWER_WAY_WRITTEN || way == ANSWER_WAY_SUMMARY))
        good = ask_about_documents(all, s, found, &task, &asked);
    uint8_t *prompt = good ? write_prompt(s, found, &asked, &task) : NULL;
    if (prompt)
        start(all, s, &choice, &task, found, asked.part > 0);
    else
        json_decref(found);
    free(prompt);
    free(asked.text);
}

static void generate(struct serving *all, struct session *s, json_t *found)
{
    answer_question(all, s, found, false);
}

static void chat(struct serving *all, struct session *s, json_t *found)
{
    answer_question(all, s, found, true);
}

void verb_generate(struct serving *all, struct session *s)
{
    if (!json_object_get(s->request, "documents") && ask_elsewhere(all, s, NULL)) return;
    const char *prompt = session_text(s, "prompt");
    if (prompt && strlen(prompt) > PROMPT_MAX)
        session_fail(s, CORE_ERR_USAGE, "give a prompt of at most 32 kB", "the prompt is too long");
    else if (!prompt || !document_search_start(all, s, prompt, generate))
        generate(all, s, NULL);
}

static void end_reading(struct serving *all, struct session *s, json_t *found)
{
    (void)all;
    session_end(s, 0, json_pack("{s:o*}", "search", document_search_told(found)));
}

void verb_chat(struct serving *all, struct session *s)
{
    if (!json_object_get(s->request, "documents") && ask_elsewhere(all, s, NULL)) return;
    const json_t *list = json_object_get(s->request, "messages");
    const size_t count = json_array_size(list);
    const char *question = question_of(s);
    if (!answer_way_is_valid(s->request)) {
        session_fail(s, CORE_ERR_USAGE, "give passages or model", "invalid `answer_by`");
    } else if (json_is_array(list) && !count) {  // there must be messages
        struct model_choice choice = {0};
        if (!is_elsewhere(all, s) && !find_partner(all, s, &choice)) return;
        const struct served *spread = passage_readers_find(all, &choice.base);
        if (!document_search_start(all, s, "", end_reading))
            session_end(s, 0, json_pack("{s:o*}", "readers", spread ? passage_readers_json(all, spread) : NULL));
    } else if (!question || !document_search_start(all, s, question, chat)) {
        chat(all, s, NULL);
    }
}
