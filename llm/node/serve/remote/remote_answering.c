// Members that ask this peer's models: each question is an exchange whose requester is here.
//
//   MODEL_ASK: the whole request, or MODEL_READ grants its parts
//     --> an exchange --> pieces of a stream, or a whole reply
//   MODEL_READ: the member has read so much; all ones, or GONE: it needs nothing more
//     ended --remote_reap--> DONE
#include "llm/node/serve/remote/remote_api.h"

#include <stdlib.h>
#include <string.h>

#include "node/clock.h"

enum { PATIENCE_MS = 60000 };  // for a member that sends a request's body, or takes a reply's

struct member_question {
    struct member_question *next;
    struct core_id peer;
    uint64_t number;
    bool own, here, guest;
    char model[API_NAME_SIZE + API_RUN_SIZE];
    const char *path;
    struct given_values given;
    struct text body;  // until it is complete
    uint64_t size;
    struct exchange *x;  // NULL: not yet
    struct text out;     // pieces to be sent, or a whole reply that goes in parts
    uint64_t sent, read;
    uint64_t moved_ms;  // last time that a part of a body went either way
    bool streams, over;
};

const char *member_question_model(const struct member_question *q)
{
    return q->model;
}

static void post(struct api *a, const struct member_question *q, const struct message *m)
{
    struct parcel *p = parcel_new(PARCEL_MESSAGE, &q->peer, m);
    if (p) p->number = q->number;
    remote_post(a, p);
}

static void refuse(struct api *a, struct member_question *q, unsigned status)
{
    struct message m = {.type = MESSAGE_MODEL_TELL};
    m.model_tell = (struct message_model_tell){.number = q->number, .status = status};
    post(a, q, &m);
    q->over = true;
}

// ---- the requester ----

// Passes on the signed receipt of the answer, which the member's programs ask their own peer for.
static char *receipt_text(const struct exchange *x)
{
    json_t *receipt = receipts_find(&x->api->receipts, x->reply.id);
    char *text = receipt ? json_dumps(receipt, JSON_COMPACT) : NULL;
    json_decref(receipt);
    if (text && strlen(text) <= REMOTE_RECEIPT_MAX) return text;
    free(text);
    return NULL;
}

static struct slice slice_of(const char *text)
{
    return (struct slice){(const uint8_t *)text, text ? strlen(text) : 0};
}

static struct slice place_of(const struct exchange *x, uint8_t out[ANSWER_PLACE_MAX])
{
    const struct usage u = exchange_cost(x);
    struct answer_place p = {.events = x->reply.events,
                             .count = x->count,
                             .question = x->inquiry,
                             .prompt = u.prompt,
                             .cached = u.cached,
                             .written = u.output};
    for (uint32_t i = 0; i < x->count; i++)
        p.tokens[i] = x->choices[i].told.tokens | (x->choices[i].told.end ? ANSWER_PLACE_ENDED : 0);
    return (struct slice){out, answer_place_write(&p, out)};
}

static bool respond(struct exchange *x, unsigned status, const char *type, struct slice body)
{
    struct member_question *q = x->member;
    (void)type;
    char *receipt = status == 200 ? receipt_text(x) : NULL;
    const bool at_once = body.size <= REMOTE_PIECE;
    struct message m = {.type = MESSAGE_MODEL_TELL};
    m.model_tell = (struct message_model_tell){
        .number = q->number, .status = status, .size = body.size, .receipt = slice_of(receipt)};
    if (at_once) m.model_tell.text = body;
    uint8_t place[ANSWER_PLACE_MAX];
    if (status == 200) m.model_tell.place = place_of(x, place);
    q->moved_ms = node_clock_ms();
    q->over = at_once || !text_add(&q->out, (const char *)body.data, body.size);
    post(x->api, q, &m);
    free(receipt);
    return true;
}

static bool stream(struct exchange *x, const char *type)
{
    (void)type;
    x->member->streams = true;
    return true;
}

// Sends the new bytes of a stream; the last message has the place up to which they go.
static void send_pieces(struct exchange *x, bool failed)
{
    struct member_question *q = x->member;
    uint8_t place[ANSWER_PLACE_MAX];
    char *receipt = q->over && !failed ? receipt_text(x) : NULL;
    size_t at = 0;
    do {
        const size_t left = q->out.size - at, size = left < REMOTE_PIECE ? left : REMOTE_PIECE;
        const bool last = size == left;
        struct message m = {.type = MESSAGE_MODEL_TELL};
        m.model_tell = (struct message_model_tell){.number = q->number,
                                                   .status = last && q->over ? (failed ? 503 : 1) : 0,
                                                   .text = {(const uint8_t *)q->out.data + at, size}};
        if (last) m.model_tell.place = place_of(x, place);
        if (last) m.model_tell.receipt = slice_of(receipt);
        post(x->api, q, &m);
        at += size;
    } while (at < q->out.size);
    q->sent += q->out.size;
    q->out.size = 0;
    free(receipt);
}

static void pump(struct exchange *x)
{
    struct member_question *q = x->member;
    char bytes[REMOTE_PIECE];
    ssize_t size;
    while ((size = exchange_read(x, bytes, sizeof bytes)) > 0)
        if (!text_add(&q->out, bytes, (size_t)size)) x->gone = true;
    q->over = size < 0;
    if (q->out.size || q->over) send_pieces(x, size == EXCHANGE_FAILED);
}

// Another machine can answer what this one can't go on with.
static void go_on(struct exchange *x)
{
    struct member_question *q = x->member;
    if (x->api->closing || q->over) return;
    if (x->gone || (!q->streams && !exchange_answer(x)))
        refuse(x->api, q, REMOTE_FORGOTTEN);
    else if (!q->over && q->streams)
        pump(x);
}

static void suspend(struct exchange *x)
{
    (void)x;  // exchange_resume goes on
}

static uint64_t unread(const struct exchange *x)
{
    const uint64_t away = x->member->sent + x->member->out.size - x->member->read;
    return away > REMOTE_WINDOW ? away - REMOTE_WINDOW : 0;
}

static bool is_guest(const struct exchange *x)
{
    return !x->member->own || x->member->guest;
}

static const struct requester member_requester = {.respond = respond,
                                                  .stream = stream,
                                                  .suspend = suspend,
                                                  .resume = go_on,
                                                  .unread = unread,
                                                  .is_guest = is_guest,
                                                  .asks_others = true};
// This peer's user, whose questions may go on to other machines.
static const struct requester own_requester = {.respond = respond,
                                               .stream = stream,
                                               .suspend = suspend,
                                               .resume = go_on,
                                               .unread = unread,
                                               .is_guest = is_guest,
                                               .forwards = true};

// ---- requests ----

// Is there room for the question's body? Members that aren't the owner's take at most half of it together.
static bool has_room(const struct api *a, const struct member_question *q)
{
    uint64_t others = 0;
    for (const struct member_question *m = a->members; m; m = m->next)
        if (!m->own && !m->x) others += m->size;
    return a->bodies + q->size <= API_BODIES_MAX && (q->own || others <= API_BODIES_MAX / 2);
}

static void begin(struct api *a, struct member_question *q)
{
    struct exchange *x = q->x = calloc(1, sizeof *x);
    if (!x) {
        refuse(a, q, 503);
        return;
    }
    *x = (struct exchange){.next = a->first,
                           .api = a,
                           .from = q->here ? &own_requester : &member_requester,
                           .fd = -1,
                           .serial = ++a->serial,
                           .asker = hash_bytes(q->peer.bytes, CORE_ID_SIZE),
                           .body = q->body,
                           .member = q,
                           .given = &q->given};
    a->first = x;
    q->body = (struct text){0};
    x->route = exchange_route(x, q->path, "POST");
    go_on(x);
}

static void take_ask(struct api *a, const struct parcel *p)
{
    const struct message_model_ask *m = &p->message.model_ask;
    struct member_question *q = calloc(1, sizeof *q);
    if (!q) return;
    *q = (struct member_question){.next = a->members,
                                  .peer = p->peer,
                                  .number = m->number,
                                  .own = p->own,
                                  .here = p->here,
                                  .guest = m->path & REMOTE_GUEST,
                                  .path = remote_path(m->path & ~(uint64_t)REMOTE_GUEST),
                                  .given = {.seed = m->seed, .now_s = m->now},
                                  .size = m->size,
                                  .moved_ms = node_clock_ms()};
    a->members = q;
    memcpy(q->given.serial, m->serial.data, sizeof q->given.serial);
    snprintf(q->model, sizeof q->model, "%.*s", (int)m->model.size, (const char *)m->model.data);
    if (!q->path || answer_place_read(m->place, &q->given.known)) {
        refuse(a, q, 404);
    } else if (!has_room(a, q) || (m->body.size && !text_add(&q->body, (const char *)m->body.data, m->body.size))) {
        refuse(a, q, 503);
    } else {
        a->bodies += q->body.size;
        if (q->body.size == q->size)
            begin(a, q);
        else
            post(a, q,
                 &(struct message){.type = MESSAGE_MODEL_READ, .model_read = {.number = q->number, .bytes = q->size}});
    }
}

static void take_part(struct api *a, struct member_question *q, const struct message *m)
{
    if (q->x || q->over || m->model_part.at != q->body.size || m->bulk.size > q->size - q->body.size) return;
    if (a->bodies + m->bulk.size > API_BODIES_MAX) api_bodies_refused(a);
    if (a->bodies + m->bulk.size > API_BODIES_MAX || !text_add(&q->body, (const char *)m->bulk.data, m->bulk.size)) {
        refuse(a, q, 503);
        return;
    }
    a->bodies += m->bulk.size;
    if (m->bulk.size) q->moved_ms = node_clock_ms();
    if (q->body.size == q->size) begin(a, q);
}

// Sends as much of a whole reply as the member takes.
static void send_parts(struct api *a, struct member_question *q, uint64_t granted)
{
    if (granted > q->out.size) granted = q->out.size;
    while (q->sent < granted) {
        const uint64_t left = granted - q->sent, size = left < REMOTE_PART ? left : REMOTE_PART;
        struct message m = {.type = MESSAGE_MODEL_PART, .bulk = {(const uint8_t *)q->out.data + q->sent, (size_t)size}};
        m.model_part = (struct message_model_part){.number = q->number, .at = q->sent};
        post(a, q, &m);
        q->sent += size;
        q->moved_ms = node_clock_ms();
    }
    q->over = q->sent == q->out.size;
}

void remote_answering_take(struct api *a, const struct parcel *p)
{
    const struct message *m = &p->message;
    if (p->kind == PARCEL_MESSAGE && m->type == MESSAGE_MODEL_ASK) {
        take_ask(a, p);
        return;
    }
    for (struct member_question *q = a->members; q; q = q->next) {
        if (!id_equal(&q->peer, &p->peer) || (p->kind != PARCEL_GONE && q->number != p->number)) continue;
        if (p->kind == PARCEL_GONE || (m->type == MESSAGE_MODEL_READ && m->model_read.bytes == UINT64_MAX))
            q->over = true;
        else if (m->type == MESSAGE_MODEL_PART)
            take_part(a, q, m);
        else if (q->streams)
            q->read = m->model_read.bytes < q->sent ? m->model_read.bytes : q->sent;
        else if (!q->over && q->out.size)
            send_parts(a, q, m->model_read.bytes);
    }
}

static void free_question(struct api *a, struct member_question *q)
{
    a->bodies -= q->body.size;
    if (q->x) exchange_free(q->x);
    free(q->body.data);
    free(q->out.data);
    free(q);
}

// Does it wait for its member, which does nothing?
static bool is_left(const struct member_question *q, uint64_t now_ms)
{
    const bool waits = !q->x || (!q->streams && q->out.size);
    return !q->over && waits && now_ms > q->moved_ms + PATIENCE_MS;
}

void remote_reap(struct api *a)
{
    const uint64_t now_ms = node_clock_ms();
    for (struct member_question **at = &a->members, *q; (q = *at);) {
        if (is_left(q, now_ms)) refuse(a, q, REMOTE_FORGOTTEN);
        if (!q->over) {
            at = &q->next;
            continue;
        }
        struct parcel *done = parcel_new(PARCEL_DONE, &q->peer, NULL);
        if (done) done->number = q->number;
        remote_post(a, done);
        *at = q->next;
        free_question(a, q);
    }
}

void remote_close(struct api *a)
{
    while (a->members) {
        struct member_question *q = a->members;
        a->members = q->next;
        free_question(a, q);
    }
}
