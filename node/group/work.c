// EFFECT_WORK of groups: gathers what a piece of work needs, has it computed, and tells the machine. Small vectors are
// computed at once, large ones by the worker for sums, behind training's.
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "core/check.h"
#include "node/compute/devices.h"
#include "node/control/app.h"
#include "node/group/groups.h"
#include "node/home/self.h"
#include "node/net/network.h"
#include "node/parts.h"
#include "node/protocol.h"
#include "node/runtime.h"

static void note_decoded(struct groups *all, const struct group_compute *c);
static enum core_err note_masked(struct groups *all, const struct group_compute *c);

// MYCEL_FAULT=sum: the result that this peer gets out of others' sums is false.
static void falsify(struct group_compute *c)
{
    const bool sums = c->what == GROUP_WORK_DECODE && c->work.call.flags & GROUP_CHECKED && !c->work.attempt;
    if (!c->all->parts->self->fault_sum || !sums || !c->output_count) return;
    c->outputs[0].blob->data[0] ^= 1;
    c->told.hash.bytes[0] ^= 1;
}

static void finish(struct group_compute *c)
{
    struct groups *all = c->all;
    falsify(c);
    enum core_err err = c->job.err ? c->job.err : note_masked(all, c);
    for (uint32_t i = 0; i < c->output_count; i++) {
        const enum core_err put =
            err ? CORE_ERR_OK : blobs_put(all->parts->blobs, &c->outputs[i].key, c->outputs[i].blob);
        if (err) blob_release(c->outputs[i].blob);
        c->outputs[i].blob = NULL;
        if (put) err = put;
    }
    for (uint32_t i = 0; i < c->hold_count; i++) app_memory_release(c->holds[i]);
    struct group_told told = c->told;
    const struct core_hash run = c->work.run;
    const uint64_t round = c->work.round;
    const uint32_t what = c->what;
    struct group *g = groups_find(all, &run);
    if (g) g->cpu_us += c->cpu_us;
    if (g && !err) g->full_ms = 0;
    if (c->direct && !err) note_decoded(all, c);
    if (err && err != CORE_ERR_INTERRUPTED)
        event_emit(&all->parts->rt->events, "problem.group_work", EV_HASH("group", &run), EV_U64("what", c->what),
                   EV_TEXT("why", core_error_text(err)));
    group_compute_release(c);
    free(c);
    if (err && what == GROUP_WORK_CHECK) {  // a result that isn't whole is false: another member has it
        told = (struct group_told){.what = GROUP_TOLD_CHECKED, .round = round, .error = GROUP_MISMATCH};
        err = CORE_ERR_OK;
    }
    if (!err)
        groups_tell(all, &run, &told);
    else if (g && (err == CORE_ERR_NO_MEMORY || err == CORE_ERR_LIMIT))
        calls_end(all, g, GROUP_LIMIT);  // the others go on without them
    else if (g && err == CORE_ERR_REFUSED)
        calls_end(all, g, GROUP_RESTARTED);
}

static uint64_t thread_us(void)
{
    struct timespec t;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (uint64_t)t.tv_sec * 1000000 + (uint64_t)t.tv_nsec / 1000;
}

static void run(struct worker_job *job, struct worker *w)
{
    struct group_compute *c = (struct group_compute *)job;
    const uint64_t since_us = thread_us();
    (void)w;
    job->err = group_compute(c);
    c->cpu_us = thread_us() - since_us;
}

static void done(struct worker_job *job)
{
    finish((struct group_compute *)job);
}

// ---- inputs ----

static bool take(struct group_compute *c, uint32_t index, const struct blob_key *key)
{
    struct blob *b = blobs_find(c->all->parts->blobs, key);
    if (!b) return false;
    c->inputs[index] = blob_hold(b);
    return true;
}

static struct blob_key key_of(const struct group_work *w, enum blob_kind kind, uint32_t slot, uint32_t shard)
{
    return (struct blob_key){.run = w->run, .round = w->round, .kind = kind, .slot = slot, .shard = shard};
}

// False also where another program has come in place of one whose vector was announced.
static bool take_vectors(struct group_compute *c)
{
    const struct group_call *call = &c->work.call;
    uint64_t bytes = 0;
    struct group *g = groups_find(c->all, &c->work.run);
    const struct job *job = g ? groups_job(c->all, g) : NULL;
    for (uint32_t i = 0; job && i < g->count; i++) {
        struct program *p = &g->programs[i];
        if (!p->call || !p->told || !p->asks.programs) continue;
        if (!call->differs && !group_calls_alike(&p->asks, call)) return false;
        bytes += p->asks.bytes;
        // The program's entry may move, but small vectors are computed at once.
        c->vectors[c->vector_count++] = (struct group_vector){.in = p->in ? p->in : p->small,
                                                              .part = p->part ? blob_hold(p->part) : NULL,
                                                              .rank = group_rank(job, p->number)};
        if (!p->holds[0]) continue;
        app_memory_hold(p->holds[0]);
        c->holds[c->hold_count++] = p->holds[0];
    }
    return c->vector_count == call->programs && bytes == call->bytes;
}

static bool take_begins(struct group_compute *c)
{
    for (uint32_t slot = 0; slot < REDUCE_SLOTS; slot++) {
        const struct blob_key key = key_of(&c->work, BLOB_BEGIN, slot, 0);
        if (c->work.set >> slot & 1 && !take(c, slot, &key)) return false;
    }
    return true;
}

static bool take_grid(struct group_compute *c)
{
    const struct blob_key key = key_of(&c->work, BLOB_GRID, 0, 0);
    struct blob *b = blobs_find(c->all->parts->blobs, &key);
    if (b) c->grid = blob_hold(b);
    return b != NULL;
}

// The result goes right into the programs' memory if all of them wait for it, and nobody needs it as a blob: none is
// late, none may have to give its vector again from the same place, and it is neither hashed nor fetched.
// An exact sum in place is deferred: its sums are the result, and are copied over the vector when that counts.
static bool take_outs(struct group_compute *c)
{
    struct group *g = groups_find(c->all, &c->work.run);
    const uint64_t bytes = c->work.call.count * exchange_element_bytes(c->work.call.type);
    bool in_place = false;
    if (!g || c->work.hashed || c->work.fetched) return false;
    for (uint32_t i = 0; i < g->count; i++) {
        const struct program *p = &g->programs[i];
        if (p->opening) continue;
        if (!p->call || p->next || !p->out || p->asks.count != c->work.call.count || p->asks.type != c->work.call.type)
            return false;
        in_place |= p->in && p->in < p->out + bytes && p->out < p->in + bytes;
    }
    struct all_reduce x;
    c->deferred = in_place && group_form(&c->work.call, 1, &x) && exchange_sums_exactly(&x);
    if (in_place) return c->deferred;
    for (uint32_t i = 0; i < g->count; i++) {
        struct program *p = &g->programs[i];
        if (p->opening) continue;
        c->vectors[c->vector_count++].out = p->out;
        app_memory_hold(p->holds[1]);
        c->holds[c->hold_count++] = p->holds[1];
        p->has = 0;
    }
    return c->vector_count > 0;
}

static void note_decoded(struct groups *all, const struct group_compute *c)
{
    struct group *g = groups_find(all, &c->work.run);
    for (uint32_t i = 0; g && i < g->count; i++)
        for (uint32_t k = 0; k < c->vector_count; k++)
            if (g->programs[i].out == c->vectors[k].out) g->programs[i].has = c->work.round;
    if (g && c->deferred && !c->told.error) g->deferred = c->work;
    all->decoded[all->decoded_next++ % GROUP_DECODED] = c->work;
}

static bool take_sums(struct group_compute *c)
{
    for (uint32_t shard = 0; shard < c->work.shards; shard++) {
        struct blob_key key = key_of(&c->work, BLOB_PARTIAL, 0, shard);
        uint64_t first;
        key.level = c->work.level;
        key.attempt = c->work.attempt;
        if (tree_shard_range(c->work.call.count, c->work.shards, shard, &first) && !take(c, shard, &key)) return false;
    }
    return true;
}

static bool take_parts(struct group_compute *c)
{
    for (uint32_t slot = 0; slot < REDUCE_SLOTS; slot++)
        for (uint32_t i = 0; c->work.set >> slot & 1 && i < group_pieces_count(c->work.bytes[slot]); i++) {
            const struct blob_key key = key_of(&c->work, BLOB_PART, slot, i);
            if (i >= TREE_SHARD_MAX || !take(c, slot * TREE_SHARD_MAX + i, &key)) return false;
        }
    return true;
}

// The other members, with whom this peer's vector is masked: all of them, whatever the machine says.
static bool take_partners(struct group_compute *c)
{
    const struct job *job = peer_job_find(c->all->parts->protocol->peer, &c->work.run, &group_kind);
    struct group_member_look m;
    if (!(c->work.call.flags & GROUP_PRIVATE)) return true;
    const struct group *g = groups_find(c->all, &c->work.run);
    if (!g) return false;
    c->key = &c->all->parts->self->key;
    c->mask_key = g->mask_key;
    for (uint32_t i = 0; job && group_member_at(job, i, &m); i++)
        if (m.programs && m.slot != c->work.slot)
            c->partners[c->partner_count++] = (struct group_partner){m.id, m.mask_key};
    return c->partner_count + 1 >= GROUP_PRIVATE_LEAST &&
           c->partner_count + 1 == (uint32_t)__builtin_popcountll(c->work.set);
}

// Two vectors with the same masks would tell their difference: a round takes one. REFUSED: this is another one.
// INTERRUPTED: nothing tells that any more, since a later round has begun or the programs have left.
static enum core_err note_masked(struct groups *all, const struct group_compute *c)
{
    if (!c->masked || (c->what == GROUP_WORK_MEASURE && !c->work.call.whole)) return CORE_ERR_OK;
    struct group *g = groups_find(all, &c->work.run);
    if (!g || c->work.round < g->masked_round) return CORE_ERR_INTERRUPTED;
    if (c->work.round == g->masked_round && !hash_equal(&g->masked, &c->given)) return CORE_ERR_REFUSED;
    g->masked_round = c->work.round;
    g->masked = c->given;
    return CORE_ERR_OK;
}

static bool take_result(struct group_compute *c)
{
    const struct group_call *call = &c->work.call;
    const uint64_t bytes = call->what == GROUP_REDUCE ? call->count * exchange_element_bytes(call->type) : call->bytes;
    c->result.bytes = bytes;
    for (uint32_t i = 0; i < group_pieces_count(bytes) && i < TREE_SHARD_MAX; i++) {
        const struct blob_key key = key_of(&c->work, BLOB_RESULT, 0, i);
        struct blob *b = blobs_find(c->all->parts->blobs, &key);
        if (!b) return false;
        c->result.piece[i] = blob_hold(b);
    }
    return true;
}

static bool take_inputs(struct group_compute *c)
{
    const bool gather = c->work.call.what == GROUP_GATHER;
    switch (c->what) {
    case GROUP_WORK_CHECK: return take_result(c);
    case GROUP_WORK_MEASURE: return take_vectors(c) && take_partners(c);
    case GROUP_WORK_JOIN: return take_begins(c);
    case GROUP_WORK_ENCODE: return take_vectors(c) && take_partners(c) && (gather || take_grid(c));
    case GROUP_WORK_DECODE: return gather ? take_parts(c) : take_sums(c) && take_grid(c);
    default:
        for (uint32_t i = 0; i < c->add.sum.count; i++)
            if (!take(c, i, &c->add.sum.inputs[i].key)) return false;
        return true;
    }
}

// ---- starting ----

// An operation takes memory for several copies of its vectors. Where there is too little, the data goes of groups that
// no program of this peer is in any more: other members may fetch its results for a minute, but mostly have them.
static void make_room(struct groups *all, const struct group_call *call)
{
    struct blobs *blobs = all->parts->blobs;
    const uint64_t sums = call->count * exchange_element_bytes(call->type);
    const uint64_t bytes = GROUP_COPIES * (call->what == GROUP_REDUCE ? sums : call->bytes);
    const struct job *job;
    for (uint32_t i = 0; blobs->bytes + bytes > blobs->limit; i++) {
        if (!(job = peer_job_at(all->parts->protocol->peer, i, &group_kind))) return;
        if (!groups_find(all, &job->run)) blobs_drop(blobs, &job->run, UINT64_MAX);
    }
}

void groups_full(void *own, const struct core_hash *run)
{
    struct groups *all = own;
    struct group *g = groups_find(all, run);
    const struct job *job = g && g->called ? groups_job(all, g) : NULL;
    const uint64_t now_ms = all->parts->rt->now_ms;
    struct group_look look;
    if (!job) return;
    group_look(job, &look);
    if (!g->full_ms) g->full_ms = now_ms;
    if (now_ms >= g->full_ms + look.timeout_ms) calls_end(all, g, GROUP_LIMIT);
}

static struct group_compute *new_compute(struct groups *all, uint32_t what)
{
    struct group_compute *c = calloc(1, sizeof *c);
    struct blob **inputs = calloc((size_t)REDUCE_SLOTS * TREE_SHARD_MAX, sizeof(struct blob *));
    check(c && inputs);
    *c = (struct group_compute){.job = {.name = "group", .priority = JOB_NORMAL, .run = run, .done = done},
                                .all = all,
                                .what = what,
                                .inputs = inputs,
                                .input_count = REDUCE_SLOTS * TREE_SHARD_MAX,
                                .slabs = all->parts->devices->peers > 1 ? blobs_slabs(all->parts->blobs) : NULL};
    return c;
}

static void start(struct groups *all, uint32_t what, struct slice payload)
{
    struct group_compute *c = new_compute(all, what);
    if (what == GROUP_WORK_ADD) {
        memcpy(&c->add, payload.data, sizeof c->add);
        c->work = (struct group_work){.run = c->add.sum.key.run, .round = c->add.sum.key.round, .call = c->add.call};
    } else {
        memcpy(&c->work, payload.data, sizeof c->work);
    }
    if (what == GROUP_WORK_MEASURE) make_room(all, &c->work.call);
    if (!take_inputs(c)) {
        c->job.err = CORE_ERR_NOT_FOUND;  // a program left, or the round was dropped
        finish(c);
        return;
    }
    if (what == GROUP_WORK_DECODE && c->work.call.what == GROUP_REDUCE) c->direct = take_outs(c);
    if (c->work.call.whole) {
        c->job.err = group_compute(c);
        finish(c);
    } else {
        worker_submit(&all->parts->rt->sums, &c->job);
    }
}

// ---- results that are only in programs' memory ----

static void put_outputs(struct groups *all, struct group_compute *c)
{
    for (uint32_t k = 0; k < c->output_count; k++) {
        const enum core_err err = blobs_put(all->parts->blobs, &c->outputs[k].key, c->outputs[k].blob);
        if (err) all->parts->network->dropped.blobs++;
        c->outputs[k].blob = NULL;
    }
}

static void made(struct worker_job *job)
{
    struct group_compute *c = (struct group_compute *)job;
    struct groups *all = c->all;
    all->makes = false;
    if (!job->err) put_outputs(all, c);
    group_compute_release(c);
    free(c);
}

static const struct group_work *find_decoded(struct groups *all, const struct blob_key *key)
{
    const struct group *g = key->kind == BLOB_RESULT ? groups_find(all, &key->run) : NULL;
    if (g && key->round && g->deferred.round == key->round) return &g->deferred;
    for (uint32_t i = 0; i < GROUP_DECODED && key->kind == BLOB_RESULT; i++)
        if (all->decoded[i].round == key->round && hash_equal(&all->decoded[i].run, &key->run)) return &all->decoded[i];
    return NULL;
}

bool groups_take_deferred(struct group_compute *c, const struct group *g, uint64_t round)
{
    if (!round || g->deferred.round != round) return false;
    c->what = GROUP_WORK_DECODE;
    c->work = g->deferred;
    c->direct = true;
    c->inputs = calloc(TREE_SHARD_MAX, sizeof(struct blob *));
    check(c->inputs);
    c->input_count = TREE_SHARD_MAX;
    return take_inputs(c);
}

struct blob *groups_sent_result(void *own, const struct blob_key *key)
{
    struct groups *all = own;
    const struct group_work *work = all->makes ? NULL : find_decoded(all, key);
    struct group_compute *c = work ? new_compute(all, GROUP_WORK_DECODE) : NULL;
    if (!c) return NULL;
    c->work = *work;
    c->job.done = made;
    all->makes = take_inputs(c);
    if (all->makes) {
        worker_submit(&all->parts->rt->sums, &c->job);
    } else {
        group_compute_release(c);
        free(c);
    }
    return NULL;
}

struct blob *groups_result(struct groups *all, const struct blob_key *key)
{
    struct blob *found = blobs_find(all->parts->blobs, key);
    const struct group_work *work = found ? NULL : find_decoded(all, key);
    struct group_compute *c = work ? new_compute(all, GROUP_WORK_DECODE) : NULL;
    if (!c) return found;
    c->work = *work;
    if (take_inputs(c) && !group_compute(c)) put_outputs(all, c);
    group_compute_release(c);
    free(c);
    return blobs_find(all->parts->blobs, key);
}

void groups_work(struct groups *all, uint32_t what, struct slice payload)
{
    // What a result can be made of stays as long as the result.
    const uint32_t kept = 1u << BLOB_RESULT | 1u << BLOB_PARTIAL | 1u << BLOB_GRID;
    const struct group_work *work = (const void *)payload.data;  // of ADD only the run is read
    struct group *g;
    const struct core_hash run = work->run;
    struct group_told none = {.what = GROUP_TOLD_PROGRAMS};
    if (what == GROUP_WORK_JOIN && all->parts->self->fault_begun) kill(getpid(), SIGKILL);
    switch (what) {
    case GROUP_WORK_PROGRAMS:
        // The machine may have missed that the last one left, while the disk was full.
        if ((g = groups_find(all, &work->run)))
            groups_tell_programs(all, g);
        else
            groups_tell(all, &run, &none);
        break;
    case GROUP_WORK_GIVE: calls_give(all, work); break;
    case GROUP_WORK_DROP: blobs_drop_kept(all->parts->blobs, &work->run, work->round, kept, work->kept); break;
    case GROUP_WORK_FORGET: {
        const struct group_forget *f = (const void *)payload.data;
        blobs_forget(all->parts->blobs, &f->run, f->round, f->kinds, f->shard, f->but);
        break;
    }
    default: start(all, what, payload);
    }
}
