// Models of other members, for the programs of this machine.
//
//   ask --MODEL_ASK--> a machine that the loop chooses --MODEL_TELL--> the client, until the last piece
//        large bodies follow as the machine grants them
//   LOST: another machine gets the question. A stream goes on at the place up to which the client has it: `pending`
//   holds the bytes behind the last place that a machine told. A machine that would write another text refuses, as its
//   adapter or documents may differ, and the next one is asked.
//   404, 503: another machine may have the run, or the earlier response, that the request names, or time for it. If
//   none has, the client gets the first refusal.
#include "llm/node/serve/remote/remote_api.h"

#include <stdlib.h>
#include <string.h>

#include "core/sign.h"
#include "node/clock.h"

enum { READ_STEP = 8 << 10 };

struct remote_question {
    uint64_t number, path;
    struct given_values given;
    char model[API_NAME_SIZE + API_RUN_SIZE];  // its name on that machine
    struct text body;
    uint64_t body_sent;
    uint8_t place[ANSWER_PLACE_MAX];  // up to which the client has got a stream
    size_t place_size;
    bool comparable;  // .. and it says what the model was asked
    struct text pending;
    uint64_t passed, base;  // bytes of a stream for the client, and those of earlier machines
    uint64_t read;          // .. of this machine that it has read, as told
    uint64_t whole;         // size of a whole reply that comes in parts; 0: none
    struct core_id tried[PARCEL_TRIES];
    uint32_t tried_count;
    struct core_hash text;
    struct text refusal;  // the first machine's reply with an error that others may not have, until one answers
    unsigned refused;     // .. and its status
    bool finished;
};

static struct remote_question *question_of(const struct exchange *x)
{
    return x->answer;
}

static void post(struct exchange *x, const struct message *m)
{
    struct parcel *p = parcel_new(PARCEL_MESSAGE, NULL, m);
    if (p) p->number = question_of(x)->number;
    remote_post(x->api, p);
}

static bool send_question(struct exchange *x)
{
    struct remote_question *q = question_of(x);
    const bool at_once = q->body.size <= REMOTE_PIECE;
    struct message m = {.type = MESSAGE_MODEL_ASK};
    q->number = ++x->api->serial;
    q->body_sent = at_once ? q->body.size : 0;
    m.model_ask = (struct message_model_ask){.number = q->number,
                                             .path = q->path,
                                             .size = q->body.size,
                                             .seed = q->given.seed,
                                             .now = q->given.now_s,
                                             .serial = {q->given.serial, sizeof q->given.serial},
                                             .model = {(const uint8_t *)q->model, strlen(q->model)},
                                             .place = {q->place, q->place_size},
                                             .body = {(const uint8_t *)q->body.data, (size_t)q->body_sent}};
    struct parcel *p = parcel_new(PARCEL_MESSAGE, NULL, &m);
    if (!p) return exchange_no_memory(x);
    p->number = q->number;
    // Machines with the same file may have other runs of that name.
    if (q->place_size && !x->run[0]) p->text = q->text;
    p->comparable = q->comparable;
    p->guest = exchange_is_guest(x);
    memcpy(p->tried, q->tried, sizeof p->tried);
    p->tried_count = q->tried_count;
    snprintf(p->why, sizeof p->why, "%s", x->model->name);
    remote_post(x->api, p);
    return true;
}

static bool ask(struct exchange *x)
{
    const uint32_t path = remote_path_number(x);
    const char *slash = strrchr(x->model->name, '/');
    if (!path)
        return request_refuse(&x->why, 404, "model", "model_not_found",
                              "'%.64s' is on another machine; send this request to that machine directly",
                              x->model->name);
    struct remote_question *q = calloc(1, sizeof *q);
    if (!q) return exchange_no_memory(x);
    q->path = path;
    q->given.now_s = node_wall_s();
    random_bytes(&q->given.seed, sizeof q->given.seed);
    random_bytes(q->given.serial, sizeof q->given.serial);
    snprintf(q->model, sizeof q->model, "%s%s%s", slash ? slash + 1 : x->model->name, x->run[0] ? ":" : "", x->run);
    q->body = x->body;
    x->body = (struct text){0};
    x->answer = q;
    x->pace = stream_pace_new(node_clock_ms());
    x->request.dialect = x->dialect;
    if (x->dialect->prefix) {  // for an error within a stream
        const struct given_values *given = x->given;
        x->given = &q->given;
        exchange_begin_reply(x);
        x->given = given;
    }
    if (send_question(x)) return true;
    remote_answerer.drop(x);
    return false;
}

static void take(struct exchange *x)
{
    (void)x;  // remote_asking_take has done it
}

static void keep_pace(struct exchange *x)
{
    struct remote_question *q = question_of(x);
    const uint64_t now_ms = node_clock_ms(), waiting = x->out.size - x->sent, unread = x->from->unread(x);
    if (!stream_pace_due(&x->pace, 0, now_ms)) return;
    if (!stream_pace_look(&x->pace, x->passed + waiting, waiting + unread, now_ms)) {
        x->gone = stream_pace_gone(&x->pace, now_ms);
        if (x->gone) exchange_drop(x);
        return;
    }
    const uint64_t read = x->passed > unread ? x->passed - unread : 0, here = read > q->base ? read - q->base : 0;
    if (here < q->read + READ_STEP) return;
    q->read = here;
    post(x,
         &(struct message){.type = MESSAGE_MODEL_READ, .model_read = {.number = q->number, .asks = 1, .bytes = here}});
}

static void drop(struct exchange *x)
{
    struct remote_question *q = question_of(x);
    if (!q->finished)
        post(x, &(struct message){.type = MESSAGE_MODEL_READ,
                                  .model_read = {.number = q->number, .asks = 1, .bytes = UINT64_MAX}});
    struct parcel *p = parcel_new(PARCEL_DONE, NULL, NULL);
    if (p) p->number = q->number;
    remote_post(x->api, p);
    x->api->bodies -= q->body.size;
    free(q->body.data);
    free(q->pending.data);
    free(q->refusal.data);
    free(q);
    x->answer = NULL;
}

const struct answerer remote_answerer = {
    .forwards = true, .ask = ask, .take = take, .keep_pace = keep_pace, .drop = drop};

// ---- what comes from the machine ----

static void fail(struct exchange *x)
{
    if (x->begun && !x->reply.dialect->write_failure(&x->reply, &x->why, &x->out)) x->gone = true;
    x->over = true;
}

static void nobody(struct exchange *x, const char *why)
{
    request_refuse(&x->why, 503, "model", "model_not_found", "%s", why);
    question_of(x)->finished = true;
    if (!x->begun) x->out.size = 0;  // part of a whole reply
    fail(x);
}

// No other machine is left.
static void end_search(struct exchange *x, const char *why)
{
    struct remote_question *q = question_of(x);
    if (!q->refusal.size) {
        nobody(x, why);
        return;
    }
    free(x->out.data);
    x->out = q->refusal;
    q->refusal = (struct text){0};
    x->status = q->refused;
    x->over = q->finished = true;
}

// The machine has gone, or can't answer: another one gets the question.
static void lose(struct exchange *x, const struct parcel *p)
{
    struct remote_question *q = question_of(x);
    const bool wrote = q->passed > q->base;
    q->pending.size = 0;
    q->whole = q->read = 0;
    q->base = q->passed;
    if (!x->begun && !q->place_size) x->out.size = 0;
    if (wrote) q->text = p->text;
    const bool again = q->tried_count < PARCEL_TRIES;
    if (again) q->tried[q->tried_count++] = wrote ? q->tried[0] : p->peer;
    if (again && wrote) q->tried[0] = p->peer;
    struct parcel *done = p->kind == PARCEL_LOST ? NULL : parcel_new(PARCEL_DONE, NULL, NULL);
    if (done) done->number = q->number;
    if (done) remote_post(x->api, done);
    if (!again)
        end_search(x, p->why[0] ? p->why : "the answering machine disconnected");
    else if (!send_question(x))
        fail(x);
}

static void keep_receipt(struct api *a, struct slice text)
{
    json_t *receipt = text.size ? json_loadb((const char *)text.data, text.size, 0, NULL) : NULL;
    const char *id = json_string_value(json_object_get(receipt, "id"));
    if (id && strlen(id) < RECEIPT_ID_SIZE && receipt_is_signed(receipt))
        receipts_add(&a->receipts, id, receipt);
    else
        json_decref(receipt);
}

static bool add(struct text *to, struct slice bytes)
{
    return !bytes.size || text_add(to, (const char *)bytes.data, bytes.size);
}

// What has been used so far counts for the person who asked. False: it is no place, and the answer ends.
static bool take_place(struct exchange *x, struct slice bytes)
{
    struct remote_question *q = question_of(x);
    struct answer_place place;
    if (answer_place_read(bytes, &place)) {
        nobody(x, "invalid response from the answering machine; compare the versions in `mycel peers --json`");
        return false;
    }
    q->refusal.size = 0;
    q->comparable = !hash_is_zero(&place.question);
    x->reply.events = place.events;
    if (bytes.size) x->reply.usage = (struct usage){place.prompt, place.cached, place.written, 0, 0};
    q->place_size = bytes.size;
    if (bytes.size) memcpy(q->place, bytes.data, bytes.size);
    return true;
}

static void take_piece(struct exchange *x, const struct message_model_tell *m)
{
    struct remote_question *q = question_of(x);
    x->request.stream = true;
    if (q->pending.size + m->text.size > REMOTE_PENDING_MAX || !add(&q->pending, m->text)) {
        exchange_no_memory(x);
        fail(x);
        return;
    }
    if (!m->place.size && !m->status) return;
    if (q->pending.size && !text_add(&x->out, q->pending.data, q->pending.size)) {
        exchange_no_memory(x);
        fail(x);
        return;
    }
    q->passed += q->pending.size;
    q->pending.size = 0;
    if (!take_place(x, m->place)) return;
    x->over = q->finished = m->status != 0;
}

// Members that may not ask, or ask too much, get no text.
static void keep_refusal(struct exchange *x, const struct message_model_tell *m)
{
    struct remote_question *q = question_of(x);
    struct request_error why;
    if (q->refusal.size) return;
    q->refused = m->text.size ? (unsigned)m->status : 503;
    if (m->text.size) {
        (void)add(&q->refusal, m->text);
        return;
    }
    request_refuse(&why, 503, "model", "model_not_found",
                   m->status == 503 ? "too many requests for '%.64s'; try again in a moment"
                                    : "permission denied: '%.64s' doesn't answer this peer; ask its owner",
                   x->model->name);
    (void)text_add_json(&q->refusal, "", x->dialect->error(&why), "\n");
}

static void take_whole(struct exchange *x, const struct parcel *p)
{
    const struct message_model_tell *m = &p->message.model_tell;
    struct remote_question *q = question_of(x);
    if (m->status == 404 || m->status == 503 || !m->size || m->size > REMOTE_REPLY_MAX) {
        keep_refusal(x, m);
        lose(x, p);
        return;
    }
    x->request.stream = false;
    if (!take_place(x, m->place)) return;
    q->place_size = 0;  // if it is lost, another machine begins anew
    x->status = m->status == 200 ? 0 : m->status >= 400 && m->status < 600 ? (unsigned)m->status : 502;
    if (m->size == m->text.size) {
        if (!add(&x->out, m->text)) exchange_no_memory(x);
        x->over = q->finished = true;
        return;
    }
    q->whole = m->size;
    post(x, &(struct message){.type = MESSAGE_MODEL_READ,
                              .model_read = {.number = q->number, .asks = 1, .bytes = m->size}});
}

static void take_part(struct exchange *x, const struct message *m)
{
    struct remote_question *q = question_of(x);
    if (!q->whole || m->model_part.at != x->out.size || m->bulk.size > q->whole - x->out.size || !add(&x->out, m->bulk))
        return;
    x->over = q->finished = x->out.size == q->whole;
}

// The machine takes more of the request's body.
static void send_parts(struct exchange *x, uint64_t granted)
{
    struct remote_question *q = question_of(x);
    if (granted > q->body.size) granted = q->body.size;
    while (q->body_sent < granted) {
        const uint64_t left = granted - q->body_sent, size = left < REMOTE_PART ? left : REMOTE_PART;
        struct message m = {.type = MESSAGE_MODEL_PART,
                            .bulk = {(const uint8_t *)q->body.data + q->body_sent, (size_t)size}};
        m.model_part = (struct message_model_part){.number = q->number, .asks = 1, .at = q->body_sent};
        post(x, &m);
        q->body_sent += size;
    }
}

static struct exchange *find(struct api *a, uint64_t number)
{
    struct exchange *x = a->first;
    while (x && !(x->away && x->model->answerer == &remote_answerer && question_of(x)->number == number)) x = x->next;
    return x;
}

void remote_asking_take(struct api *a, const struct parcel *p)
{
    const struct message *m = &p->message;
    struct exchange *x = find(a, p->number);
    if (!x || x->over || x->gone) return;
    if (p->kind == PARCEL_LOST) {
        lose(x, p);
    } else if (p->kind == PARCEL_NOBODY) {
        end_search(x, p->why);
    } else if (m->type == MESSAGE_MODEL_TELL) {
        keep_receipt(a, m->model_tell.receipt);
        if (m->model_tell.status < 100)
            take_piece(x, &m->model_tell);
        else if (!x->begun && !question_of(x)->place_size)
            take_whole(x, p);
        else
            lose(x, p);
    } else if (m->type == MESSAGE_MODEL_PART) {
        take_part(x, m);
    } else if (m->type == MESSAGE_MODEL_READ) {
        send_parts(x, m->model_read.bytes);
    }
}
