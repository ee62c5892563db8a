#include "llm/node/inference/encoder_slots.h"

#include <stdlib.h>

#include "llm/jobs/serve/route.h"
#include "llm/node/models/base_models.h"
#include "node/compute/devices.h"
#include "node/home/self.h"
#include "llm/node/inference/loop_call.h"
#include "llm/node/models/peer_model_cache.h"
#include "node/net/network.h"
#include "node/parts.h"
#include "node/runtime.h"
#include "node/store/shared_store.h"
#include "node/store/transfers.h"

static void send_encoder_answer(const struct encoder_slots *all, const struct core_id *to, uint64_t serial,
                                const struct core_hash *model, enum serve_state state, struct slice numbers)
{
    struct message m = {.type = MESSAGE_TEXTS_MADE, .bulk = numbers};
    m.texts_made = (struct message_texts_made){serial, *model, state};
    send_queue_send(all->parts->network, to, &m);
}

// ---- results ----

static void forget_job(struct encoder_slots *all, uint32_t i)
{
    all->jobs[i].at->jobs--;
    all->jobs[i] = all->jobs[--all->job_count];
}

static void take_results(void *context)
{
    struct encoder_slots *all = context;
    for (uint32_t i = all->job_count; i-- > 0;) {
        const struct encoder_job *j = &all->jobs[i];
        struct read_result r;
        if (!read_take(j->at->runner, j->request, &r)) continue;
        // A model that writes would read its texts in pieces, with other results.
        const bool good = !r.why.status && j->at->runner->model.config.form.reads;
        const struct slice numbers = {(const uint8_t *)r.numbers, good ? r.count * sizeof *r.numbers : 0};
        send_encoder_answer(all, &j->from, j->serial, &j->at->model, good ? SERVE_READY : SERVE_FAILED, numbers);
        free(r.numbers);
        forget_job(all, i);
    }
}

static void told(void *context)
{
    struct encoder_slots *all = context;
    loop_call(all->parts->rt, take_results, all);
}

// ---- slots ----

static enum core_err open_slot(struct encoder_slot *s)
{
    const struct work_parts *parts = s->all->parts;
    if (s->runner) return CORE_ERR_OK;
    s->use = (struct model_use){
        .weights = base_models_size(parts->bases, &s->model), .brief = true, .place = {.device = "cpu"}};
    const struct runner_options options = {.source = {.bases = parts->bases, .file = s->model},
                                           .devices = parts->devices,
                                           .use = &s->use,
                                           .lane = devices_cpu_lane(parts->devices),
                                           .rank = RUN_LAST,
                                           .own = &(struct read_options){0},
                                           .told = told,
                                           .context = s->all};
    const enum core_err err = runner_open(&s->runner, &read_requests, &options);
    if (!err) memory_add(&parts->inference->memory, &s->use);
    return err;
}

static void close_slot(struct encoder_slot *s)
{
    struct encoder_slots *all = s->all;
    for (uint32_t i = all->job_count; i-- > 0;) {
        if (all->jobs[i].at != s) continue;
        read_drop(s->runner, all->jobs[i].request);
        forget_job(all, i);
    }
    runner_close(s->runner);
    memory_remove(&all->parts->inference->memory, &s->use);
    transfers_cancel(all->parts->transfers, s);
    *s = (struct encoder_slot){0};
}

// Its slot, or a free one; NULL: there is none.
static struct encoder_slot *find_slot(struct encoder_slots *all, const struct core_hash *model)
{
    struct encoder_slot *free = NULL;
    for (struct encoder_slot *s = all->items; s < all->items + ENCODER_SLOTS_MAX; s++) {
        if (s->all && hash_equal(&s->model, model)) return s;
        if (!s->all && !free) free = s;
    }
    if (free) *free = (struct encoder_slot){.all = all, .model = *model};
    return free;
}

static void fetched(void *context, enum core_err err)
{
    struct encoder_slot *s = context;
    s->fetching = false;
    if (!err) peer_model_cache_add(s->all->parts->peer_model_cache, &s->model);
}

// ---- requests ----

static bool has_room(const struct encoder_slots *all, const struct core_id *id)
{
    uint32_t own = 0;
    for (uint32_t i = 0; i < all->job_count; i++) own += id_equal(&all->jobs[i].from, id);
    return all->job_count < ENCODER_SLOTS_JOBS_MAX && own < ENCODER_SLOTS_OF_ONE;
}

static enum core_err take_texts(struct encoder_slot *s, const struct core_id *from, const struct message *m)
{
    struct encoder_slots *all = s->all;
    struct serve_text texts[TEXTS_MAX];
    uint32_t count;
    uint32_t *tokens = malloc(TEXTS_TOKENS_MAX * sizeof *tokens);
    enum core_err err = tokens ? texts_read(m->bulk, texts, &count, tokens) : CORE_ERR_NO_MEMORY;
    const bool room = !err && has_room(all, from) && !open_slot(s);
    struct read_request *request = room ? read_ask_tokens(s->runner, texts, count) : NULL;
    free(tokens);
    if (request) {
        all->jobs[all->job_count++] = (struct encoder_job){s, *from, m->texts_read.serial, request};
        s->jobs++;
    } else if (err != CORE_ERR_MALFORMED) {
        send_encoder_answer(all, from, m->texts_read.serial, &s->model, SERVE_LOST, (struct slice){0});
    }
    return err == CORE_ERR_MALFORMED ? err : CORE_ERR_OK;
}

enum core_err encoder_slots_asked(struct encoder_slots *all, const struct core_id *from, const struct message *m)
{
    const struct message_texts_read *t = &m->texts_read;
    const bool willing = !all->parts->self->options->no_models && !all->parts->devices->rests[0];
    struct encoder_slot *s = willing ? find_slot(all, &t->model) : NULL;
    if (s) s->used_ms = all->parts->rt->now_ms;
    const bool ends = s && s->ends;  // the member asks again soon
    if (s && !ends && shared_store_has(all->parts->store, &t->model)) {
        peer_model_cache_use(all->parts->peer_model_cache, &t->model);
        return take_texts(s, from, m);
    }
    if (s && !ends && !s->fetching) s->fetching = !transfers_start(all->parts->transfers, &s->model, from, fetched, s);
    send_encoder_answer(all, from, t->serial, &t->model, ends || (s && s->fetching) ? SERVE_FETCHING : SERVE_FAILED,
                        (struct slice){0});
    return CORE_ERR_OK;
}

// A model that failed to open is closed at once, so that the next request tries again.
static bool is_over(const struct encoder_slot *s, uint64_t now_ms)
{
    if (!s->all || s->jobs || s->fetching) return false;
    return now_ms - s->used_ms >= ENCODER_SLOTS_IDLE_MS ||
           (s->runner && runner_state(s->runner, NULL) == RUNNER_FAILED);
}

void encoder_slots_second(struct encoder_slots *all)
{
    take_results(all);
    for (struct encoder_slot *s = all->items; s < all->items + ENCODER_SLOTS_MAX; s++) {
        s->ends |= is_over(s, all->parts->rt->now_ms);
        if (s->ends && (!s->runner || runner_end(s->runner)))
            close_slot(s);
        else if (s->runner && !s->ends)
            runner_choose_place(s->runner, &s->choice, "texts");
    }
}

void encoder_slots_close(struct encoder_slots *all)
{
    for (struct encoder_slot *s = all->items; s < all->items + ENCODER_SLOTS_MAX; s++)
        if (s->all) close_slot(s);
}
