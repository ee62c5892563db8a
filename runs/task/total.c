// The total of a reduced task (reduction.h): how the root makes it safe, and how a peer gets it back.
//
//   root      SAVES it --> COPIES: offers it to one peer after another until one has KEPT it --> ANNOUNCES the TOTAL
//   keeper    FETCHES it --> SAVES it --> KEPT
//   a reader  (the task's maker, the next root, a keeper after its restart) LOADS it from its disk, or FETCHES it from
//             the keepers in turn. If they hand out nothing for LOST_MS, it says that the total is lost
//
// The total of a task that names its hosts stays with those and its maker, so it takes this way at any size.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "runs/task/reduction.h"

enum {
    KEEP_MS = 500,      // interval of the offer to a keeper
    KEEPER_MS = 20000,  // one that asks for no piece for so long is passed over
    KEEPER_TRIES = 3,
    ALIVE_MS = 4000,  // interval of the root's sign of life
    LOST_MS = 60000,
};

static void ask_driver(const struct task_job *m, enum task_work_kind what, const struct core_hash *hash,
                       struct outbox *out)
{
    const struct task_work work = {.run = m->job->run, .total = *hash, .decided = m->reduction->total.hash};
    outbox_work(out, what, &work, sizeof work);
}

static struct slice bytes_of(const struct task_job *m, const struct core_hash *hash)
{
    const struct task_reduction *r = m->reduction;
    const struct task_blob *all[] = {&r->gather.out, &r->here, &r->copy};
    for (size_t i = 0; i < sizeof all / sizeof(void *); i++)
        if (task_blob_is_here(all[i]) && hash_equal(&all[i]->hash, hash))
            return (struct slice){all[i]->bytes, all[i]->size};
    return (struct slice){0};
}

// ---- the decided total ----

bool task_total_bytes(const struct task_job *m, struct slice *bytes)
{
    const struct task_reduction *r = m->reduction;
    *bytes = task_step_carries_total(&r->total) ? r->total.bytes : bytes_of(m, &r->total.hash);
    return bytes->size == r->total.size;
}

void task_total_changed(struct task_job *m)
{
    struct task_reduction *r = m->reduction;
    struct task_blob *own = hash_equal(&r->copy.hash, &r->total.hash) ? &r->copy : &r->gather.out;
    task_blob_free(&r->here);
    r->seeking = TOTAL_UNSOUGHT;
    r->lost = false;
    if (task_step_carries_total(&r->total)) return;
    if (!task_blob_is_here(own) || !hash_equal(&own->hash, &r->total.hash)) return;
    r->here = *own;
    *own = (struct task_blob){0};
}

static bool is_keeper(const struct task_job *m, const struct core_id *id)
{
    const struct task_step *total = &m->reduction->total;
    for (uint32_t i = 0; i < total->keeper_count; i++)
        if (id_equal(&total->keepers[i], id)) return true;
    return false;
}

static void seek(struct task_job *m, uint64_t now_ms, struct outbox *out)
{
    struct task_reduction *r = m->reduction;
    struct slice bytes;
    const bool needs = id_equal(&m->spec.creator, task_self_id(m)) || id_equal(&r->cut.root, task_self_id(m));
    if (task_total_bytes(m, &bytes) || (!needs && !is_keeper(m, task_self_id(m)))) {
        if (r->seeking == TOTAL_FETCHES) r->seeking = TOTAL_UNSOUGHT;
        return;
    }
    if (r->seeking == TOTAL_UNSOUGHT) {
        task_blob_free(&r->here);
        ask_driver(m, TASK_WORK_LOAD, &r->total.hash, out);
        r->seeking = TOTAL_LOADS;
    }
    if (r->seeking != TOTAL_FETCHES || !needs || job_ended(m->job)) return;
    // Time without a quorum doesn't count: this peer may be the one that is cut off.
    if (chain_alive(m->job->chain) < chain_quorum(m->job->chain)) r->here.moved_ms = now_ms;
    const struct core_id *keeper = &r->total.keepers[r->source % r->total.keeper_count];
    if (task_blob_is_overdue(&r->here, now_ms) || id_equal(keeper, task_self_id(m)) ||
        chain_gone(m->job->chain, keeper))
        keeper = &r->total.keepers[++r->source % r->total.keeper_count];
    if (!id_equal(keeper, task_self_id(m))) task_blob_pull(m, &r->here, keeper, now_ms, out);
    if (now_ms < r->here.moved_ms + LOST_MS || now_ms < r->lost_ms) return;
    r->lost_ms = now_ms + TASK_SAY_MS;
    task_say(m, TASK_STATEMENT_LOST, (struct slice){r->total.hash.bytes, CORE_HASH_SIZE}, now_ms, out);
}

// ---- at the root ----

// The voters must see that a total is beyond the limits, and such a total has no fields.
static bool goes_into_decision(const struct task_job *m, const struct task_blob *total)
{
    if (total->size > TASK_SMALL_TOTAL) return false;
    if (!m->spec.tail.hosts.size || !total->size) return true;
    return aggregate_read((struct slice){total->bytes, total->size}).too_large;
}

void task_total_made(struct task_job *m, uint64_t now_ms, struct outbox *out)
{
    struct task_gather *g = &m->reduction->gather;
    g->stage = goes_into_decision(m, &g->out) ? GATHER_ANNOUNCES : GATHER_SAVES;
    g->say_ms = now_ms;
    if (g->stage == GATHER_SAVES) ask_driver(m, TASK_WORK_SAVE, &g->out.hash, out);
}

// The next present voter or worker that wasn't tried; false: there is none.
static bool choose_keeper(struct task_job *m, uint64_t now_ms)
{
    struct task_gather *g = &m->reduction->gather;
    uint32_t passed = 0;
    for (uint32_t i = 0; i < m->member_count + m->worker_count && g->keeper_tries < KEEPER_TRIES; i++) {
        const struct core_id *id = i < m->member_count ? &m->members[i] : &m->workers[i - m->member_count].id;
        const bool again = i >= m->member_count && chain_member(m->job->chain, id);
        if (!task_spec_has_reader(&m->spec, id)) continue;
        if (again || id_equal(id, task_self_id(m)) || chain_gone(m->job->chain, id) || passed++ < g->keeper_tries)
            continue;
        g->keeper = *id;
        g->keeper_tries++;
        g->keeper_ms = g->say_ms = now_ms;
        return true;
    }
    g->keeper = (struct core_id){0};
    return false;
}

static void announce(struct task_job *m, uint64_t now_ms, struct outbox *out)
{
    const struct task_gather *g = &m->reduction->gather;
    const bool small = goes_into_decision(m, &g->out);
    const struct task_step step = {.kind = TASK_STEP_TOTAL,
                                   .height = g->cut,
                                   .set = g->set,
                                   .hash = g->out.hash,
                                   .size = g->out.size,
                                   .keeper_count = small ? 0 : 1 + !id_is_zero(&g->keeper),
                                   .keepers = {*task_self_id(m), g->keeper},
                                   .bytes = {g->out.bytes, small ? g->out.size : 0}};
    uint8_t body[TASK_STEP_LIMIT];
    struct writer w = writer_over(body, sizeof body);
    task_step_write(&w, &step);
    check(!w.overflowed);
    task_say(m, TASK_STATEMENT_TOTAL, (struct slice){body, w.size}, now_ms, out);
}

static void lead(struct task_job *m, uint64_t now_ms, struct outbox *out)
{
    struct task_gather *g = &m->reduction->gather;
    const bool lacks =
        id_is_zero(&g->keeper) || now_ms >= g->keeper_ms + KEEPER_MS || chain_gone(m->job->chain, &g->keeper);
    if (g->stage == GATHER_COPIES && lacks && !choose_keeper(m, now_ms)) g->stage = GATHER_ANNOUNCES;
    if (g->stage >= GATHER_COPIES && now_ms >= g->say_ms) {
        g->say_ms = now_ms + (g->stage == GATHER_COPIES ? KEEP_MS : TASK_SAY_MS);
        if (g->stage == GATHER_COPIES)
            task_offer_send(m, &g->keeper, OFFER_KEEP, &g->out, NULL, out);
        else
            announce(m, now_ms, out);
    }
    if (g->stage >= GATHER_COPIES) task_wake(m, g->say_ms);
    if (!g->alive_ms) g->alive_ms = now_ms + ALIVE_MS;
    if (now_ms >= g->alive_ms) {
        g->alive_ms = now_ms + ALIVE_MS;
        task_say(m, TASK_STATEMENT_TOTAL, (struct slice){0}, now_ms, out);
    }
    task_wake(m, g->alive_ms);
}

void task_total_advance(struct task_job *m, uint64_t now_ms, struct outbox *out)
{
    struct task_reduction *r = m->reduction;
    seek(m, now_ms, out);
    if (r->gather.stage && id_equal(&r->cut.root, task_self_id(m))) lead(m, now_ms, out);
    if (r->copying == COPY_FETCHES && task_blob_is_here(&r->copy)) {
        ask_driver(m, TASK_WORK_SAVE, &r->copy.hash, out);
        r->copying = COPY_SAVES;
    }
    task_blob_pull(m, &r->copy, &r->cut.root, now_ms, out);
}

// ---- events ----

void task_total_replied(struct task_job *m, const struct task_reply *reply, uint64_t now_ms, struct outbox *out)
{
    struct task_reduction *r = m->reduction;
    if (reply->what == TASK_SAVED && r->gather.stage == GATHER_SAVES && hash_equal(&reply->object, &r->gather.out.hash))
        r->gather.stage = GATHER_COPIES;
    if (reply->what == TASK_SAVED && r->copying == COPY_SAVES && hash_equal(&reply->object, &r->copy.hash)) {
        r->copying = COPY_KEPT;
        task_offer_send(m, &r->cut.root, OFFER_KEPT, &r->copy, NULL, out);
    }
    if (reply->what != TASK_LOADED || r->seeking != TOTAL_LOADS || !hash_equal(&reply->object, &r->total.hash)) return;
    r->seeking = TOTAL_FETCHES;
    task_blob_want(&r->here, &r->total.hash, r->total.size, now_ms);
    task_blob_take(&r->here, &r->total.hash, 0, reply->value, now_ms);
}

void task_total_again(struct task_job *m)
{
    struct task_reduction *r = m->reduction;
    if (r->seeking == TOTAL_LOADS) r->seeking = TOTAL_UNSOUGHT;
    if (r->copying == COPY_SAVES) r->copying = COPY_FETCHES;
    if (r->gather.stage == GATHER_SAVES) r->gather.stage = GATHER_COPIES;  // another keeper has it on disk
}

static void offered(struct task_job *m, const struct core_id *from, const struct message_aggregate_offer *offer,
                    uint64_t now_ms, struct outbox *out)
{
    struct task_reduction *r = m->reduction;
    struct task_gather *g = &r->gather;
    if (offer->cut > chain_count(m->job->chain)) chain_pull(m->job->chain, from, now_ms, out);
    if (!r->cut.height || offer->cut != r->cut.height || offer->size > AGGREGATE_BYTES_MAX) return;
    if (offer->stage == OFFER_KEEP && id_equal(from, &r->cut.root)) {
        if (!hash_equal(&r->copy.hash, &offer->hash)) r->copying = COPY_FETCHES;
        task_blob_want(&r->copy, &offer->hash, offer->size, now_ms);
        if (r->copying == COPY_KEPT) task_offer_send(m, from, OFFER_KEPT, &r->copy, NULL, out);
    } else if (offer->stage == OFFER_KEPT) {
        if (g->stage != GATHER_COPIES || !id_equal(from, &g->keeper) || !hash_equal(&offer->hash, &g->out.hash)) return;
        g->stage = GATHER_ANNOUNCES;
        g->say_ms = now_ms;
    } else {
        task_gather_offered(m, from, offer, now_ms);
    }
}

static void pulled(struct task_job *m, const struct core_id *from, const struct message_aggregate_pull *pull,
                   uint64_t now_ms, struct outbox *out)
{
    const struct slice bytes = bytes_of(m, &pull->hash);
    struct message piece = {.type = MESSAGE_AGGREGATE_PIECE};
    if (pull->offset >= bytes.size || !task_spec_has_reader(&m->spec, from)) return;
    if (id_equal(from, &m->reduction->gather.keeper)) m->reduction->gather.keeper_ms = now_ms;
    piece.aggregate_piece =
        (struct message_aggregate_piece){.run = pull->run, .hash = pull->hash, .offset = pull->offset};
    piece.bulk = (struct slice){bytes.data + pull->offset, bytes.size - pull->offset};
    if (piece.bulk.size > TASK_PIECE) piece.bulk.size = TASK_PIECE;
    outbox_send(out, from, &piece);
}

enum core_err task_reduction_message(struct task_job *m, const struct core_id *from, const struct message *message,
                                     uint64_t now_ms, struct outbox *out)
{
    struct task_reduction *r = m->reduction;
    const struct message_aggregate_piece *piece = &message->aggregate_piece;
    switch (r ? message->type : MESSAGE_PING) {
    case MESSAGE_AGGREGATE_OFFER: offered(m, from, &message->aggregate_offer, now_ms, out); break;
    case MESSAGE_AGGREGATE_PULL: pulled(m, from, &message->aggregate_pull, now_ms, out); break;
    case MESSAGE_AGGREGATE_PIECE:
        if (is_keeper(m, from)) task_blob_take(&r->here, &piece->hash, piece->offset, message->bulk, now_ms);
        if (id_equal(from, &r->cut.root)) task_blob_take(&r->copy, &piece->hash, piece->offset, message->bulk, now_ms);
        for (uint32_t i = 0; i < r->gather.child_count; i++)
            if (id_equal(from, &r->gather.children[i].id))
                task_blob_take(&r->gather.children[i].sum, &piece->hash, piece->offset, message->bulk, now_ms);
        break;
    default: return CORE_ERR_UNKNOWN_TYPE;
    }
    return CORE_ERR_OK;
}

// ---- reports ----

bool task_total_of(const struct job *job, struct task_total *total)
{
    const struct task_job *m = job->own;
    if (!m->reduction) return false;
    *total = (struct task_total){
        .parts = m->reduction->summed, .size = m->reduction->total.size, .hash = m->reduction->total.hash};
    total->here = task_total_bytes(m, &total->bytes);
    return true;
}

struct slice task_total_named(const struct job *job, const struct core_hash *hash)
{
    const struct task_job *m = job->own;
    return m->reduction ? bytes_of(m, hash) : (struct slice){0};
}
