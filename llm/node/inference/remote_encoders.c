#include "llm/node/inference/remote_encoders.h"

#include <math.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "llm/jobs/serve/route.h"
#include "node/control/names.h"
#include "node/net/network.h"
#include "node/protocol.h"
#include "node/runtime.h"

enum { AGAIN_MS = 60000, SOON_MS = 1000 };

struct portion {
    enum { PORTION_NONE, PORTION_WANTED, PORTION_SENT, PORTION_BACK } state;
    uint64_t serial;
    uint8_t *bytes;  // data to send
    size_t size;
    float *numbers;  // result
    size_t count;
};

struct remote_encoder {
    struct core_id id;
    bool ready;
    uint64_t ask_ms;  // time of the next question whether it is ready
    struct portion portions[ENCODER_PORTIONS];
};

struct remote_encoders {
    struct remote_encoders_options o;
    struct pipeline_request wish;
    pthread_mutex_t mutex;  // protects all following fields
    struct remote_encoder items[REMOTE_ENCODERS_MAX];
    uint32_t count;
};

// ---- on the loop ----

enum core_err remote_encoders_open(struct remote_encoders **out, const struct remote_encoders_options *options)
{
    struct remote_encoders *h = *out = calloc(1, sizeof *h);
    if (!h) return CORE_ERR_NO_MEMORY;
    h->o = *options;
    h->wish = *options->wish;
    pthread_mutex_init(&h->mutex, NULL);
    remote_encoders_second(h);
    return CORE_ERR_OK;
}

static void portion_free(struct portion *p)
{
    free(p->bytes);
    free(p->numbers);
    *p = (struct portion){0};
}

void remote_encoders_close(struct remote_encoders *h, bool for_good)
{
    if (!h) return;
    struct message m = {.type = MESSAGE_LAYERS_ASK};
    m.layers_ask = (struct message_layers_ask){.want = SERVE_WANT_END, .model = h->o.model};
    for (struct remote_encoder *i = h->items; i < h->items + h->count; i++) {
        if (for_good) send_queue_send(h->o.network, &i->id, &m);
        for (int k = 0; k < ENCODER_PORTIONS; k++) portion_free(&i->portions[k]);
    }
    pthread_mutex_destroy(&h->mutex);
    free(h);
}

static void send_texts(struct remote_encoders *h, const struct core_id *to, uint64_t serial, struct slice texts)
{
    struct message m = {.type = MESSAGE_TEXTS_READ, .bulk = texts};
    m.texts_read = (struct message_texts_read){serial, h->o.model};
    send_queue_send(h->o.network, to, &m);
}

void remote_encoders_send(struct remote_encoders *h)
{
    if (!h) return;
    pthread_mutex_lock(&h->mutex);
    for (struct remote_encoder *i = h->items; i < h->items + h->count; i++)
        for (struct portion *p = i->portions; p < i->portions + ENCODER_PORTIONS; p++) {
            if (p->state != PORTION_WANTED) continue;
            send_texts(h, &i->id, p->serial, (struct slice){p->bytes, p->size});
            free(p->bytes);
            p->bytes = NULL;
            p->state = PORTION_SENT;
        }
    pthread_mutex_unlock(&h->mutex);
}

static struct remote_encoder *find_encoder(struct remote_encoders *h, const struct core_id *id)
{
    for (struct remote_encoder *i = h->items; i < h->items + h->count; i++)
        if (id_equal(&i->id, id)) return i;
    return NULL;
}

// Its texts come back without results. Call it under the mutex.
static void take_away(struct remote_encoder *i)
{
    for (struct portion *p = i->portions; p < i->portions + ENCODER_PORTIONS; p++)
        if (p->state == PORTION_WANTED || p->state == PORTION_SENT) p->state = PORTION_BACK;
}

// The bytes are untrusted: results with numbers that aren't finite are dropped.
static void keep_numbers(struct portion *p, struct slice bytes)
{
    struct reader r = reader_over(bytes.data, bytes.size);
    const size_t count = bytes.size / sizeof *p->numbers;
    bool good = count > 0 && bytes.size % sizeof *p->numbers == 0;
    p->numbers = good ? malloc(count * sizeof *p->numbers) : NULL;
    for (size_t i = 0; p->numbers && i < count; i++) {
        p->numbers[i] = read_f32(&r);
        good = good && isfinite(p->numbers[i]);
    }
    if (!good) free(p->numbers);
    if (!good) p->numbers = NULL;
    p->count = count;
    p->state = PORTION_BACK;
}

static bool is_permitted(const struct remote_encoders *h, const struct core_id *id)
{
    struct gossip_member m;
    return gossip_member_find(peer_gossip(h->o.protocol->peer), id, &m) &&
           pipeline_request_permits(&h->wish, h->o.self, h->o.own, &m);
}

void remote_encoders_answer(struct remote_encoders *h, const struct core_id *from, const struct message *m)
{
    const struct message_texts_made *t = &m->texts_made;
    if (!h || !hash_equal(&t->model, &h->o.model)) return;
    pthread_mutex_lock(&h->mutex);
    struct remote_encoder *i = find_encoder(h, from);
    for (struct portion *p = i ? i->portions : NULL; i && t->serial && p < i->portions + ENCODER_PORTIONS; p++)
        if (p->state == PORTION_SENT && p->serial == t->serial) keep_numbers(p, m->bulk);
    if (i) i->ready = t->state == SERVE_READY && is_permitted(h, from);
    if (i && !i->ready) i->ask_ms = h->o.rt->now_ms + (t->state == SERVE_FETCHING ? SOON_MS : AGAIN_MS);
    if (i && !i->ready) take_away(i);
    pthread_mutex_unlock(&h->mutex);
}

void remote_encoders_member_lost(struct remote_encoders *h, const struct core_id *peer)
{
    if (!h) return;
    pthread_mutex_lock(&h->mutex);
    struct remote_encoder *i = find_encoder(h, peer);
    if (i) i->ready = false;
    if (i) i->ask_ms = h->o.rt->now_ms + SOON_MS;
    if (i) take_away(i);
    pthread_mutex_unlock(&h->mutex);
}

static bool is_free(const struct remote_encoder *i)
{
    bool is = true;
    for (int p = 0; p < ENCODER_PORTIONS; p++) is = is && i->portions[p].state == PORTION_NONE;
    return is;
}

// Chooses permitted members, as many as requested; a member that can't do it is replaced by the next one. Call it under
// the mutex.
static void look_around(struct remote_encoders *h)
{
    const struct gossip *g = peer_gossip(h->o.protocol->peer);
    const uint32_t most = h->wish.members ? h->wish.members - 1 : REMOTE_ENCODERS_MAX;
    for (uint32_t k = 0; k < gossip_member_count(g); k++) {
        struct gossip_member m;
        gossip_member_at(g, k, &m);
        const bool is_candidate = !m.self && !m.helper && m.state == GOSSIP_ALIVE;
        if (!is_candidate || !is_permitted(h, &m.id) || find_encoder(h, &m.id)) continue;
        struct remote_encoder *place = h->count < most && h->count < REMOTE_ENCODERS_MAX ? &h->items[h->count++] : NULL;
        for (struct remote_encoder *i = h->items; i < h->items + h->count && !place; i++)
            if (!i->ready && i->ask_ms > h->o.rt->now_ms + SOON_MS && is_free(i)) place = i;
        if (!place) return;
        *place = (struct remote_encoder){.id = m.id};
    }
}

void remote_encoders_second(struct remote_encoders *h)
{
    static const uint8_t none[4];
    if (!h) return;
    pthread_mutex_lock(&h->mutex);
    look_around(h);
    for (struct remote_encoder *i = h->items; i < h->items + h->count; i++) {
        if (i->ready && !is_permitted(h, &i->id)) {  // after `mine rm`
            i->ready = false;
            take_away(i);
        }
        if (i->ready || h->o.rt->now_ms < i->ask_ms) continue;
        i->ask_ms = h->o.rt->now_ms + SOON_MS;
        send_texts(h, &i->id, 0, (struct slice){none, sizeof none});
    }
    pthread_mutex_unlock(&h->mutex);
    remote_encoders_send(h);
}

json_t *remote_encoders_json(const struct remote_encoders *h)
{
    json_t *list = json_array();
    char name[64];
    for (uint32_t i = 0; h && i < h->count; i++)
        if (h->items[i].ready)
            json_array_append_new(list, json_string(member_name(h->o.protocol->peer, &h->items[i].id, name)));
    return list;
}

// ---- for any thread ----

uint32_t remote_encoders_free(struct remote_encoders *h)
{
    uint32_t count = 0;
    if (!h) return 0;
    pthread_mutex_lock(&h->mutex);
    for (const struct remote_encoder *i = h->items; i < h->items + h->count; i++)
        for (int p = 0; p < ENCODER_PORTIONS; p++) count += i->ready && i->portions[p].state == PORTION_NONE;
    pthread_mutex_unlock(&h->mutex);
    return count;
}

// The member with the least work.
static struct portion *free_portion(struct remote_encoders *h)
{
    struct portion *best = NULL;
    int least = ENCODER_PORTIONS;
    for (struct remote_encoder *i = h->items; i < h->items + h->count; i++) {
        struct portion *place = NULL;
        int has = 0;
        for (struct portion *p = i->portions; p < i->portions + ENCODER_PORTIONS; p++) {
            has += p->state != PORTION_NONE;
            if (p->state == PORTION_NONE) place = p;
        }
        if (!i->ready || has >= least) continue;
        least = has;
        best = place;
    }
    return best;
}

bool remote_encoders_give(struct remote_encoders *h, uint64_t serial, uint8_t *bytes, size_t size)
{
    pthread_mutex_lock(&h->mutex);
    struct portion *p = free_portion(h);
    if (p) *p = (struct portion){.state = PORTION_WANTED, .serial = serial, .bytes = bytes, .size = size};
    pthread_mutex_unlock(&h->mutex);
    if (p) h->o.wake(h->o.context);
    return p;
}

bool remote_encoders_take(struct remote_encoders *h, struct encoder_result *out)
{
    bool found = false;
    if (!h) return false;
    pthread_mutex_lock(&h->mutex);
    for (struct remote_encoder *i = h->items; i < h->items + h->count && !found; i++)
        for (struct portion *p = i->portions; p < i->portions + ENCODER_PORTIONS && !found; p++) {
            found = p->state == PORTION_BACK;
            if (!found) continue;
            *out = (struct encoder_result){p->serial, p->numbers, p->count};
            p->numbers = NULL;
            portion_free(p);
        }
    pthread_mutex_unlock(&h->mutex);
    return found;
}
