// The verbs chat and generate with a model that is on another machine: a question to this peer's own API, in Ollama's
// dialect, whose lines become the verb's. It waits where the API isn't open yet, as in a peer's first seconds.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "llm/api/out.h"
#include "core/defaults.h"
#include "core/sign.h"
#include "llm/model/files/json.h"
#include "node/clock.h"
#include "node/control/control_server.h"
#include "node/home/self.h"
#include "node/runtime.h"
#include "llm/node/serve/http/api.h"
#include "llm/node/serve/remote/remote_questions.h"
#include "llm/node/serve/search/passage_readers.h"
#include "llm/node/serve/verbs.h"

enum { PATH_CHAT = 5, PATH_GENERATE = 6, SERIAL_SIZE = 12, API_WAIT_MS = 15000 };
enum { READ_STEP = 8 << 10, LINE_BYTES = 4 << 20 };

struct remote_talk {
    struct remote_talk *next;
    struct remote_questions *all;
    struct session *session;
    uint64_t number, came, read;
    struct text line;  // until its end
    json_t *question;  // as the API gets it
    json_t *found;     // in documents of this peer; NULL: nothing was searched
    size_t left_out;   // messages
    bool chats, thinks, over;
    bool waits;  // to be asked, for the API or after it was shortened
    uint64_t since_ms;
};

static void post(struct remote_talk *t, const struct message *m)
{
    struct parcel *p = parcel_new(PARCEL_MESSAGE, &t->all->self->key.id, m);
    if (p) p->number = t->number;
    remote_to_api(t->all, p);
}

static void closed(struct session *s)
{
    struct remote_talk *t = s->state, **at = &t->all->talks;
    post(t, &(struct message){.type = MESSAGE_MODEL_READ,
                              .model_read = {.number = t->number, .asks = 1, .bytes = UINT64_MAX}});
    while (*at != t) at = &(*at)->next;
    *at = t->next;
    free(t->line.data);
    json_decref(t->question);
    json_decref(t->found);
    free(t);
}

static void fail(struct remote_talk *t, const char *why)
{
    t->over = true;
    session_fail(t->session, CORE_ERR_UNREACHABLE, "`mycel serve ls` shows where models are", "%s", why);
}

// ---- asking ----

static void ask(struct remote_talk *t)
{
    const char *model = session_text(t->session, "model");
    char *question = json_dumps(t->question, JSON_COMPACT);
    uint8_t serial[SERIAL_SIZE];
    struct message m = {.type = MESSAGE_MODEL_ASK};
    t->waits = false;
    t->number = ++t->all->talk_count;
    t->came = t->read = t->line.size = 0;
    if (!question) {
        fail(t, "out of memory");
        return;
    }
    remote_models_second(t->all);  // the API may not have the model's name yet
    random_bytes(serial, sizeof serial);
    m.model_ask = (struct message_model_ask){.number = t->number,
                                             .path = t->chats ? PATH_CHAT : PATH_GENERATE,
                                             .size = strlen(question),
                                             .now = node_wall_s(),
                                             .serial = {serial, sizeof serial},
                                             .model = {(const uint8_t *)model, strlen(model)},
                                             .body = {(const uint8_t *)question, strlen(question)}};
    remote_ask_here(t->all, &m);  // which may end the session
    free(question);
}

// ---- the answer ----

// Models can write NUL, which texts here can't have: the replacement character takes its place, as in local answers.
static void replace_nul(char *json, size_t size)
{
    for (size_t i = 0; i + 6 <= size; i++)
        if (json[i] == '\\' && memcmp(json + ++i, "u0000", 5) == 0) memcpy(json + i, "ufffd", 5);
}

static bool is_from(const json_t *message, const char *role)
{
    return json_is(json_object_get(message, "role"), role);
}

// Leaves out about a quarter of a conversation that is too long, as local chats do: the oldest questions, with their
// answers. False: only one is left.
static bool shorten(struct remote_talk *t)
{
    json_t *messages = json_object_get(t->question, "messages");
    const size_t first = is_from(json_array_get(messages, 0), "system"), before = json_array_size(messages);
    size_t count = 0;
    while (first + 1 < json_array_size(messages) &&
           (count <= before / 4 || !is_from(json_array_get(messages, first), "user"))) {
        json_array_remove(messages, first);
        count++;
    }
    t->left_out += count;
    return count > 0;
}

// Thoughts stand in the text, as in local answers.
static void say(struct remote_talk *t, const char *text, bool thinks)
{
    if (!text || !text[0]) return;
    if (thinks != t->thinks)
        session_send(t->session, json_pack("{s:s}", "text", thinks ? "<think>\n" : "\n</think>\n\n"));
    t->thinks = thinks;
    session_send(t->session, json_pack("{s:s}", "text", text));
}

static void take_line(struct remote_talk *t, char *text, size_t size)
{
    replace_nul(text, size);
    json_t *line = json_loadb(text, size, 0, NULL);
    const json_t *message = json_object_get(line, "message"), *error = json_object_get(line, "error"),
                 *said = message ? message : line;
    if (json_is(json_object_get(line, "code"), "context_length_exceeded") && shorten(t)) {
        t->waits = true;
    } else if (error || !line) {
        fail(t, json_is_string(error) ? json_string_value(error) : "the answering machine sent an invalid answer");
    } else {
        say(t, json_string_value(json_object_get(said, "thinking")), true);
        say(t, json_string_value(json_object_get(said, message ? "content" : "response")), false);
        if (json_is_true(json_object_get(line, "done"))) {
            const json_int_t tokens = json_integer_value(json_object_get(line, "eval_count")),
                             took_ns = json_integer_value(json_object_get(line, "eval_duration"));
            const char *end = json_string_value(json_object_get(line, "done_reason"));
            t->over = true;
            const struct verb_answer_end last = {.tokens = (uint64_t)tokens,
                                                 .left_out = t->left_out,
                                                 .seconds = (double)took_ns / 1e9,
                                                 .end = end ? end : "stop",
                                                 .found = t->found,
                                                 .citations = t->found ? json_array() : NULL};
            t->found = NULL;
            verb_answer_end(t->session, &last);
        }
    }
    json_decref(line);
}

void remote_session_take(struct remote_questions *all, uint64_t number, const struct message *m)
{
    struct remote_talk *t = all->talks;
    while (t && t->number != number) t = t->next;
    if (!t || t->over || m->type != MESSAGE_MODEL_TELL) return;
    const struct slice text = m->model_tell.text;
    t->came += text.size;
    if (t->line.size + text.size > LINE_BYTES)
        fail(t, "the answering machine sent an invalid answer");
    else if (text.size && !text_add(&t->line, (const char *)text.data, text.size))
        fail(t, "out of memory");
    size_t at = 0;
    while (!t->over && !t->waits && at < t->line.size) {
        const char *end = memchr(t->line.data + at, '\n', t->line.size - at);
        if (!end) break;
        const size_t size = (size_t)(end - t->line.data) - at;
        if (size) take_line(t, t->line.data + at, size);
        at += size + 1;
    }
    if (at) memmove(t->line.data, t->line.data + at, t->line.size - at);
    t->line.size -= at;
    if (!t->over && !t->waits && m->model_tell.status && t->line.size)
        take_line(t, t->line.data, t->line.size);  // an error
    if (t->waits) {
        ask(t);
        return;
    }
    if (!t->over && m->model_tell.status) fail(t, "the answer is incomplete");
    if (t->over || t->came < t->read + READ_STEP) return;
    t->read = t->came;
    post(t, &(struct message){.type = MESSAGE_MODEL_READ,
                              .model_read = {.number = t->number, .asks = 1, .bytes = t->came}});
}

// ---- the question ----

static json_t *options_of(const struct session *s)
{
    static const char *const names[][2] = {{"max_tokens", "num_predict"},
                                           {"temperature", "temperature"},
                                           {"top_p", "top_p"},
                                           {"top_k", "top_k"},
                                           {"min_p", "min_p"},
                                           {"seed", "seed"},
                                           {"repeat_penalty", "repeat_penalty"},
                                           {"stop", "stop"}};
    json_t *options =
        json_pack("{s:i, s:i}", "seed", DEFAULT_SEED, "num_predict",
                  json_object_get(s->request, "messages") ? DEFAULT_CHAT_TOKENS : GENERATE_TOKENS_DEFAULT);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (json_object_get(s->request, names[i][0]))
            json_object_set(options, names[i][1], json_object_get(s->request, names[i][0]));
    return options;
}

void remote_session_second(struct remote_questions *all)
{
    for (struct remote_talk *t = all->talks, *next; t; t = next) {
        next = t->next;
        if (!t->waits || t->over) continue;
        if (*all->api)
            ask(t);
        else if (all->rt->now_ms > t->since_ms + API_WAIT_MS)
            fail(t, "this peer's API, which passes questions on, can't be opened");
    }
}

void remote_session_start(struct remote_questions *all, struct session *s, json_t *found)
{
    const char *model = session_text(s, "model");
    json_t *messages = json_object_get(s->request, "messages"), *prompt = json_object_get(s->request, "prompt");
    if (messages && !json_array_size(messages)) {  // only whether there is such a model
        json_decref(found);
        session_end(s, 0, json_object());
        return;
    }
    if (found && session_text(s, "way") && strcmp(session_text(s, "way"), "quote") == 0) {
        json_decref(found);
        session_fail(s, CORE_ERR_UNSUPPORTED, "ask without quoting them, or a model of this machine",
                     "'%.64s' is on another machine, which gets no documents of yours", model);
        return;
    }
    struct remote_talk *t = calloc(1, sizeof *t);
    json_t *body = json_pack("{s:s, s:b, s:o}", "model", model, "stream", 1, "options", options_of(s));
    if (messages) json_object_set_new(body, "messages", passage_readers_messages(messages));
    if (!messages) json_object_set_new(body, "raw", json_true());
    if (!messages && prompt) json_object_set(body, "prompt", prompt);
    if (!t || !body) {
        json_decref(found);
        json_decref(body);
        free(t);
        session_fail(s, CORE_ERR_NO_MEMORY, "free some memory", "the request can't be sent");
        return;
    }
    *t = (struct remote_talk){.next = all->talks,
                              .all = all,
                              .session = s,
                              .question = body,
                              .found = found,
                              .chats = messages != NULL,
                              .waits = true,
                              .since_ms = all->rt->now_ms};
    all->talks = t;
    s->state = t;
    s->hooks = (struct session_hooks){.closed = closed};
    if (*all->api) ask(t);
}
