#include "llm/node/inference/stages.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "core/json_values.h"
#include "llm/model/files/base.h"
#include "llm/node/models/base_models.h"
#include "node/compute/devices.h"
#include "node/control/names.h"
#include "node/net/network.h"
#include "node/protocol.h"
#include "llm/node/models/runs.h"
#include "node/runtime.h"
#include "node/parts.h"
#include "node/home/self.h"
#include "llm/node/models/peer_model_cache.h"
#include "llm/node/inference/stage_memory.h"
#include "llm/node/inference/stage_work.h"
#include "llm/node/inference/pipeline_part.h"
#include "node/store/shared_store.h"
#include "node/store/transfers.h"

enum { TRIES = 8 };

// ---- messages ----

static void send_stage_state(struct stages *all, const struct core_id *to, const struct core_hash *model,
                             const struct stage *stage, enum serve_state state, uint64_t session)
{
    struct message m = {.type = MESSAGE_LAYERS_GPU};
    m.layers_gpu.model = *model;
    if (stages_gpu(all, stage, &m.layers_gpu.memory, &m.layers_gpu.speed)) send_queue_send(all->parts->network, to, &m);
    m = (struct message){.type = MESSAGE_LAYERS_TELL};
    m.layers_tell = (struct message_layers_tell){
        .state = state,
        .session = session,
        .model = *model,
        .busy = stage ? stage->passes : 0,
        .serial = stage ? stage->serial : 0,
        .has = (stage && (stage->state == STAGE_READY || stage->state == STAGE_PREFETCHED)) ||
               shared_store_has(all->parts->store, model),
        .memory = stages_memory(all, stage),
        .speed = (uint64_t)(all->parts->devices->device[DEVICE_CPU].rates.gbytes_per_s * 1000)};
    send_queue_send(all->parts->network, to, &m);
}

static void tell_state(struct stage *s)
{
    static const enum serve_state said[] = {[STAGE_FETCHING] = SERVE_FETCHING,
                                            [STAGE_OPENING] = SERVE_FETCHING,
                                            [STAGE_READY] = SERVE_READY,
                                            [STAGE_PREFETCHED] = SERVE_IDLE,
                                            [STAGE_FAILED] = SERVE_FAILED};
    send_stage_state(s->all, &s->head, &s->model, s, said[s->state], s->session);
}

// ---- jobs that come back ----

bool stages_use(const struct stages *all, const struct core_hash *model)
{
    for (uint32_t i = 0; i < all->count; i++)
        if (hash_equal(&all->items[i]->model, model)) return true;
    return false;
}

// Deletes the model's file, unless another stage uses it.
static void forget(struct stages *all, const struct core_hash *model)
{
    if (!stages_use(all, model)) peer_model_cache_drop(all->parts->peer_model_cache, model);
}

static void free_stage(struct stage *s)
{
    struct stages *all = s->all;
    uint32_t i = 0;
    while (i < all->count && all->items[i] != s) i++;
    check(i < all->count);
    all->items[i] = all->items[--all->count];
    memory_remove(&all->parts->inference->memory, &s->use);
    const struct core_hash model = s->model;
    const bool ended = s->ended;
    free(s);
    if (ended) forget(all, &model);
}

static void done_shut(struct worker_job *job)
{
    struct stage *s = ((struct stage_job *)job)->stage;
    const bool shut_down = job->err == CORE_ERR_INTERRUPTED;  // then stages_close frees it
    free(job);
    s->jobs--;
    if (!shut_down) free_stage(s);
}

static struct stage_job *submit(struct stage *s, struct stage_job *j, const char *name,
                                void (*run)(struct worker_job *, struct worker *), void (*done)(struct worker_job *))
{
    if (!j) return NULL;
    j->stage = s;
    j->job = (struct worker_job){.name = name, .priority = JOB_NORMAL, .run = run, .done = done};
    s->jobs++;
    worker_submit(&s->all->worker, &j->job);
    return j;
}

// If there is no memory for the job, this is tried again every second.
static void end_if_over(struct stage *s)
{
    if (s->over && s->jobs == 0) submit(s, calloc(1, sizeof(struct stage_job)), "shut", stage_shut_by_job, done_shut);
}

static void opened(struct stage *s, const struct stage_job *j)
{
    const struct model_config *c = model_base_config(s->adapters.model);
    s->layers = c->layers;
    s->config = *c;
    s->context = stage_context(s);
    s->bytes = s->base ? s->base->bytes.size : s->partial->bytes.size;
    const bool whole = s->base && !model_device_is_gpu(&j->place);
    stage_count_memory(s);
    s->held_from = whole ? 0 : j->from;
    s->held_end = whole ? s->layers : j->end;
    s->held_longest = j->longest;
    s->tries = 0;
    if (s->added_file) peer_model_cache_add(s->all->parts->peer_model_cache, &s->model);
    s->state = s->end > s->layers ? STAGE_FAILED : STAGE_READY;
}

static const struct model_device processor = {.device = "cpu"};

static bool open_at(struct stage *s, const struct model_device *place);
static void open_stage(struct stage *s);
static void plan_stage(struct stage *s);

// The layers aren't requested yet: their chunks are here, and nothing else is needed.
static void set_prefetched(struct stage *s)
{
    s->state = STAGE_PREFETCHED;
    partial_file_close(s->partial);  // closes the file's head
    free(s->partial);
    s->partial = NULL;
    tell_state(s);
}

static void fetched(void *context, enum core_err err)
{
    struct stage *s = context;
    s->jobs--;
    s->state = STAGE_FAILED;
    if (!err) peer_model_cache_add(s->all->parts->peer_model_cache, &s->model);
    if (!err && !s->over && s->end) open_stage(s);
    if (!err && !s->over && !s->end) (s->planned ? set_prefetched : plan_stage)(s);
    if (err) tell_state(s);
    end_if_over(s);
}

static void note_fetching(struct stage *s, enum core_err err)
{
    s->state = err ? STAGE_FAILED : STAGE_FETCHING;
    s->jobs += !err;
}

static void stop_fetching(struct stage *s)
{
    if (s->state != STAGE_FETCHING) return;
    transfers_cancel(s->all->parts->transfers, s);
    s->state = STAGE_FAILED;
    s->jobs--;
}

// Fetches the missing chunks. Chunks damaged on disk may be missing again.
static void fetch_chunks(struct stage *s)
{
    enum core_err err = s->tries++ < TRIES ? CORE_ERR_OK : CORE_ERR_IO;
    if (!err) err = transfers_start_some(s->all->parts->transfers, &s->model, &s->head, &s->partial->wants, fetched, s);
    note_fetching(s, err);
}

static void done_plan(struct worker_job *job)
{
    struct stage *s = ((struct stage_job *)job)->stage;
    const enum core_err err = job->err;
    free(job);
    s->jobs--;
    if (!s->end && !s->over) {  // otherwise its layers were requested meanwhile, or it isn't needed
        s->planned = err == CORE_ERR_OK;
        s->state = STAGE_FAILED;
        if (!err || err == CORE_ERR_NOT_FOUND) fetch_chunks(s);
    }
    end_if_over(s);
}

static void plan_stage(struct stage *s)
{
    struct stage_job *j = calloc(1, sizeof *j);
    if (j) *j = (struct stage_job){.from = s->prefetch_from, .end = s->prefetch_end};
    s->state = submit(s, j, "plan", stage_plan, done_plan) ? STAGE_OPENING : STAGE_FAILED;
}

static bool is_held(const struct stage *s)
{
    return s->from >= s->held_from && s->end <= s->held_end && s->longest <= s->held_longest;
}

// Moves the layers to another device, if there is a better one. Passes that arrive meanwhile wait.
static bool change_place(struct stage *s)
{
    struct model_device to;
    memory_tell_devices(&s->all->parts->inference->memory);  // its own memory there counts as free
    return !s->use.place.moving && stage_choose_place(s, &to) && open_at(s, &to);
}

static void done_open(struct worker_job *job)
{
    struct stage_job *j = (struct stage_job *)job;
    struct stage *s = j->stage;
    s->jobs--;
    s->state = STAGE_FAILED;
    s->use.place = job->err ? processor : j->place;
    if (!job->err) opened(s, j);
    if (job->err == CORE_ERR_NOT_FOUND && s->partial && !s->over) fetch_chunks(s);
    if (s->state == STAGE_READY && !s->over && !is_held(s)) open_stage(s);  // other layers were requested meanwhile
    if (s->state == STAGE_READY && !s->over && change_place(s)) s->state = STAGE_OPENING;
    if (!s->over && job->err != CORE_ERR_INTERRUPTED) tell_state(s);
    free(job);
    end_if_over(s);
}

static bool open_at(struct stage *s, const struct model_device *place)
{
    struct stage_job *j = calloc(1, sizeof *j);
    if (j) *j = (struct stage_job){.from = s->from, .end = s->end, .longest = s->longest, .place = *place};
    s->use.place.moving = submit(s, j, "open", stage_open, done_open);
    return s->use.place.moving;
}

// Opens it on the processor first, which determines the memory that the layers need.
static void open_stage(struct stage *s)
{
    s->choice.gpu[0] = 0;
    s->state = open_at(s, &processor) ? STAGE_OPENING : STAGE_FAILED;
}

static void done_pass(struct worker_job *job)
{
    struct stage_job *j = (struct stage_job *)job;
    struct stage *s = j->stage;
    s->jobs--;
    s->passes--;
    if (j->place.device[0] && !s->use.place.moving) s->use.place = j->place;
    const uint32_t next = (j->at + 1) % j->path.count;
    const struct message_layers_rows of = {.session = j->session, .serial = j->serial, .model = s->model};
    if (job->err == CORE_ERR_NOT_FOUND) s->adapter = (struct core_hash){0};  // the store may have deleted it
    if (!job->err)
        pipeline_pass_on(s->all->parts->network, &of, &j->path, &j->texts, next, j->rows,
                         stage_rows_size(s, j->texts.rows, j->path.parts[j->at].end));
    else if (job->err != CORE_ERR_INTERRUPTED)
        send_stage_state(s->all, &s->head, &s->model, s, job->err == CORE_ERR_NOT_FOUND ? SERVE_LOST : SERVE_FAILED,
                         j->session);
    free(j->rows);
    free(j);
    end_if_over(s);
}

// ---- passes that wait for an adapter ----

static void drop_waiting(struct stage *s)
{
    if (s->fetching) {
        transfers_cancel(s->all->parts->transfers, s);
        s->fetching = false;
        s->jobs--;
    }
    for (struct stage_job *j; (j = s->first);) {
        s->first = j->next;
        s->passes--;
        free(j->rows);
        free(j);
    }
}

// Keeps the latest few.
static void hold_adapter(struct stage *s, const struct core_hash *params)
{
    struct core_hash *place = &s->fetched[s->fetched_next++ % ADAPTER_CACHE_MAX];
    peer_model_cache_drop(s->all->parts->peer_model_cache, place);
    peer_model_cache_add(s->all->parts->peer_model_cache, params);
    *place = *params;
}

static void go_on(struct stage *s);

static void adapter_fetched(void *context, enum core_err err)
{
    struct stage *s = context;
    s->fetching = false;
    s->jobs--;
    if (err) {
        const uint64_t session = s->first->session;
        drop_waiting(s);
        send_stage_state(s->all, &s->head, &s->model, s, SERVE_FAILED, session);
    } else {
        hold_adapter(s, &s->first->path.adapter.params);
        go_on(s);
    }
    end_if_over(s);
}

// Is the adapter for this pass here? If not, fetches it.
static bool has_adapter(struct stage *s, const struct stage_job *j)
{
    const struct core_hash *params = &j->path.adapter.params;
    if (!j->path.adapter.rank || hash_equal(&s->adapter, params)) return true;
    if (shared_store_has(s->all->parts->store, params)) {
        s->adapter = *params;
        peer_model_cache_use(s->all->parts->peer_model_cache, params);
        return true;
    }
    s->fetching = transfers_start(s->all->parts->transfers, params, &s->head, adapter_fetched, s) == CORE_ERR_OK;
    s->jobs += s->fetching;
    return false;
}

// Submits passes to the worker in the order of arrival.
static void go_on(struct stage *s)
{
    while (s->first && !s->fetching) {
        struct stage_job *j = s->first;
        if (has_adapter(s, j)) {
            s->first = j->next;
            submit(s, j, "layers", stage_pass, done_pass);
        } else if (!s->fetching) {
            const uint64_t session = j->session;
            drop_waiting(s);
            send_stage_state(s->all, &s->head, &s->model, s, SERVE_FAILED, session);
        }
    }
}

static void add_pass(struct stage *s, struct stage_job *j)
{
    struct stage_job **end = &s->first;
    while (*end) end = &(*end)->next;
    *end = j;
    s->passes++;
    go_on(s);
}

// ---- stages ----

static struct stage *find_stage(struct stages *all, const struct core_id *head, const struct core_hash *model)
{
    for (uint32_t i = 0; i < all->count; i++)
        if (!all->items[i]->over && id_equal(&all->items[i]->head, head) && hash_equal(&all->items[i]->model, model))
            return all->items[i];
    return NULL;
}

static struct stage *new_stage(struct stages *all, const struct core_id *head, const struct core_hash *model)
{
    uint32_t of_one = 0;
    for (uint32_t i = 0; i < all->count; i++) of_one += id_equal(&all->items[i]->head, head);
    if (all->parts->devices->rests[0] || all->parts->self->options->no_models) return NULL;
    if (all->count == STAGES_MAX || of_one == STAGES_OF_ONE) {
        const bool one = of_one == STAGES_OF_ONE;
        runtime_refused(all->parts->rt, one ? STAGES_OF_ONE : STAGES_MAX,
                        one ? "models of one member whose layers it computes"
                            : "models of members whose layers it computes",
                        "members should serve fewer models with --spread");
        return NULL;
    }
    struct stage *s = stages_start(all) ? calloc(1, sizeof *s) : NULL;
    if (!s) return NULL;
    *s = (struct stage){
        .all = all, .head = *head, .model = *model, .state = STAGE_FAILED, .used_ms = all->parts->rt->now_ms};
    s->use = (struct model_use){.for_member = true, .place = processor};
    memory_add(&all->parts->inference->memory, &s->use);
    s->added_file = !shared_store_has(all->parts->store, model);
    return all->items[all->count++] = s;
}

static void end_stage(struct stage *s)
{
    s->over = true;
    drop_waiting(s);
    stop_fetching(s);
    end_if_over(s);
}

// Fetches the chunks for these layers, for later use.
static void prefetch(struct stages *all, const struct core_id *from, const struct message_layers_ask *a)
{
    const bool fits = a->from < a->end && a->end <= SERVE_LAYERS_MAX && !shared_store_has(all->parts->store, &a->model);
    struct stage *s = fits ? new_stage(all, from, &a->model) : NULL;
    if (!s) return;
    s->prefetch_from = (uint32_t)a->from;
    s->prefetch_end = (uint32_t)a->end;
    plan_stage(s);
}

static void use_layers(struct stage *s, const struct message_layers_ask *a, uint32_t longest)
{
    const bool first = s->end == 0;
    s->session = a->session;
    s->from = (uint32_t)a->from;
    s->end = (uint32_t)a->end;
    s->longest = longest;
    stage_count_memory(s);
    s->used_ms = s->all->parts->rt->now_ms;
    peer_model_cache_use(s->all->parts->peer_model_cache, &s->model);
    if (first) stop_fetching(s);  // chunks fetched before stay in the store
    const bool others = s->state == STAGE_READY && !is_held(s);
    if (others && s->use.place.moving) s->state = STAGE_OPENING;  // after that they are opened
    if (first || (others && !s->use.place.moving)) open_stage(s);
    tell_state(s);
}

static void ask_for_layers(struct stages *all, const struct core_id *from, const struct message_layers_ask *a,
                           uint32_t longest)
{
    struct stage *s = find_stage(all, from, &a->model);
    if (s && s->state == STAGE_FAILED && s->session != a->session) {  // a new attempt
        end_stage(s);
        s = NULL;
    }
    const bool fits = a->from < a->end && a->end <= SERVE_LAYERS_MAX && (!s || !s->layers || a->end <= s->layers);
    if (!s && fits) s = new_stage(all, from, &a->model);
    if (s && fits)
        use_layers(s, a, longest);
    else
        send_stage_state(all, from, &a->model, NULL, SERVE_FAILED, a->session);
}

void stages_asked(struct stages *all, const struct core_id *from, const struct message *m)
{
    const struct message_layers_ask *a = &m->layers_ask;
    const struct message_layers_long *l = &m->layers_long;
    if (m->type == MESSAGE_LAYERS_LONG) {
        const struct message_layers_ask layers = {SERVE_WANT_LAYERS, l->session, l->model, l->from, l->end};
        ask_for_layers(all, from, &layers, l->context < UINT32_MAX ? (uint32_t)l->context : UINT32_MAX);
        return;
    }
    struct stage *s = find_stage(all, from, &a->model);
    if (a->want == SERVE_WANT_MEMORY) send_stage_state(all, from, &a->model, s, SERVE_IDLE, 0);
    if (a->want == SERVE_WANT_END && !s) forget(all, &a->model);
    if (a->want == SERVE_WANT_END && s) s->ended = true;
    if (a->want == SERVE_WANT_FILE && s) s->used_ms = all->parts->rt->now_ms;
    if (a->want == SERVE_WANT_FILE && !s) prefetch(all, from, a);
    if ((a->want == SERVE_WANT_NOTHING || a->want == SERVE_WANT_END) && s) end_stage(s);
    if (a->want == SERVE_WANT_LAYERS) ask_for_layers(all, from, a, 0);
}

// ---- passes ----

// Is this peer the next part after the sender?
static bool is_next(const struct stages *all, const struct core_id *from, const struct pass_path *path, uint64_t at)
{
    return at > 0 && at < path->count && id_equal(&path->parts[at].peer, &all->parts->self->key.id) &&
           id_equal(&path->parts[at - 1].peer, from);
}

static bool fits(const struct stage *s, const struct stage_job *j, struct slice rows)
{
    for (uint32_t i = 0; i < j->texts.count; i++)
        if (j->texts.texts[i].first + j->texts.texts[i].rows > s->context) return false;
    return j->texts.rows <= ANSWER_ROWS && rows.size == stage_rows_size(s, j->texts.rows, j->path.parts[j->at].from);
}

static enum core_err take_rows(struct stages *all, const struct core_id *from, const struct message *m,
                               struct stage_job *j)
{
    const struct message_layers_rows *r = &m->layers_rows;
    enum core_err err = pass_read_path(&j->path, r->path);
    if (!err) err = pass_read_texts(&j->texts, r->texts);
    if (err || !is_next(all, from, &j->path, r->at)) return CORE_ERR_MALFORMED;
    const struct core_id *head = &j->path.parts[0].peer;
    struct stage *s = find_stage(all, head, &r->model);
    const struct pass_part *part = &j->path.parts[r->at];
    if (!s || s->state != STAGE_READY || s->session != r->session || s->from != part->from || s->end != part->end ||
        s->passes == STAGE_PASSES_MAX) {
        send_stage_state(all, head, &r->model, s, SERVE_LOST, r->session);
        return CORE_ERR_NOT_FOUND;
    }
    j->at = (uint32_t)r->at;
    if (!fits(s, j, m->bulk)) return CORE_ERR_MALFORMED;
    const size_t leaves = stage_rows_size(s, j->texts.rows, part->end);
    j->rows = malloc(leaves > m->bulk.size ? leaves : m->bulk.size);
    if (!j->rows) return CORE_ERR_NO_MEMORY;
    memcpy(j->rows, m->bulk.data, m->bulk.size);
    j->session = r->session;
    j->serial = r->serial;
    s->used_ms = all->parts->rt->now_ms;
    s->serial = r->serial;
    add_pass(s, j);
    return CORE_ERR_OK;
}

enum core_err stages_rows(struct stages *all, const struct core_id *from, const struct message *m)
{
    struct stage_job *j = calloc(1, sizeof *j);
    const enum core_err err = j ? take_rows(all, from, m, j) : CORE_ERR_NO_MEMORY;
    if (err) free(j);
    return err == CORE_ERR_MALFORMED ? err : CORE_ERR_OK;
}

// ---- reports and shutdown ----

json_t *stages_json(const struct stages *all)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < all->count; i++) {
        const struct stage *s = all->items[i];
        struct pipeline_part part = {.peer = s->head, .from = s->from, .end = s->end};
        char name[64];
        if (s->over || s->state != STAGE_READY) continue;
        snprintf(part.name, sizeof part.name, "%s", member_name(all->parts->protocol->peer, &s->head, name));
        json_t *stage = pipeline_part_json(&part);
        json_object_set_new(stage, "object", json_hash(&s->model));
        json_object_set_new(stage, "bytes", json_integer((json_int_t)s->use.weights));
        json_object_set_new(stage, "device", json_string(s->use.place.device));
        json_object_set_new(stage, "no_gpu", s->use.place.why[0] ? json_string(s->use.place.why) : json_null());
        json_array_append_new(list, stage);
    }
    return list;
}

// If the owner's programs need the memory of layers, or this peer rests, gives up the latest stage: the answering peer
// finds another member.
static void make_room(struct stages *all)
{
    const bool rests = all->parts->devices->rests[0];
    if (!rests && memory_for_weights(memory_used(&all->parts->inference->memory)) <= devices_lend(all->parts->devices))
        return;
    for (uint32_t i = all->count; i-- > 0;) {
        struct stage *s = all->items[i];
        if (s->over || s->state != STAGE_READY) continue;
        event_emit(&all->parts->rt->events, "seat.left", EV_HASH("model", &s->model),
                   EV_TEXT("why", rests ? all->parts->devices->rests : "the memory is needed"));
        s->state = STAGE_FAILED;
        tell_state(s);
        end_stage(s);
        if (!rests) return;
    }
}

void stages_second(struct stages *all)
{
    for (uint32_t i = all->count; i-- > 0;) {
        struct stage *s = all->items[i];
        if (s->over)
            end_if_over(s);
        else if (all->parts->rt->now_ms - s->used_ms >= STAGE_IDLE_MS)
            end_stage(s);
        else if (s->state == STAGE_READY)
            (void)change_place(s);
    }
    make_room(all);
}

void stages_stop(struct stages *all)
{
    worker_stop(&all->worker);
}

void stages_close(struct stages *all)
{
    while (all->count) {
        struct stage *s = all->items[--all->count];
        memory_remove(&all->parts->inference->memory, &s->use);
        drop_waiting(s);
        transfers_cancel(all->parts->transfers, s);
        stage_shut(s);
        free(s);
    }
    hip_device_close(all->device);
}
