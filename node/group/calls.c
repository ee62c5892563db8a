// Operations of this peer's programs: they call, the machine is told once, and all get the result.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "node/clock.h"
#include "node/compute/devices.h"
#include "node/control/app.h"
#include "node/group/groups.h"
#include "node/parts.h"
#include "node/protocol.h"
#include "node/runtime.h"

_Static_assert((int)MYCEL_NOT_FINITE == (int)GROUP_NOT_FINITE && (int)MYCEL_LIMIT == (int)GROUP_LIMIT &&
                   (int)MYCEL_RESTARTED == (int)GROUP_RESTARTED && (int)MYCEL_UNREACHABLE == (int)GROUP_UNREACHABLE,
               "a group's errors are the library's");

enum { GATHER_WHOLE = 4096 };

// ---- a program's call ----

void calls_clear(struct program *p)
{
    for (uint32_t i = 0; i < 2; i++)
        if (p->holds[i]) app_memory_release(p->holds[i]);
    blob_release(p->part);
    p->holds[0] = p->holds[1] = NULL;
    p->part = NULL;
    p->in = p->out = NULL;
    p->call = p->has = 0;
    p->told = false;
}

static void forget_late(struct late_result *r)
{
    group_pieces_release(&r->pieces);
    *r = (struct late_result){0};
}

void calls_forget(struct group *g)
{
    for (uint32_t i = 0; i < GROUP_LATE_MAX; i++) forget_late(&g->late[i]);
}

// The program of a frame, if it may call now.
static struct program *caller(struct groups *all, struct app *app, const struct client_frame *f, uint64_t number,
                              struct group **g)
{
    struct program *p = groups_program(all, app, f->call, number, g);
    if (!p || !p->call) return p;
    app_fail(app, f->call, MYCEL_USAGE, "a group takes one operation at a time: wait for the one in progress");
    return NULL;
}

static bool place(struct app *app, uint64_t region, uint64_t offset, uint64_t bytes, uint32_t align, uint8_t **data,
                  struct app_memory **hold)
{
    *hold = app_memory(app, region, offset, bytes, data);
    return *hold && (uintptr_t)*data % align == 0;
}

// What a private sum lacks; NULL: nothing. Other members would see the same, but only when they have the masked
// vectors.
static const char *lacks_privacy(const struct groups *all, const struct group *g, const struct frame_group_reduce *r)
{
    struct group_look look;
    struct group_member_look m;
    uint32_t members = 0;
    const struct job *job = r->flags & GROUP_PRIVATE ? groups_job(all, g) : NULL;
    if (!job) return NULL;
    group_look(job, &look);
    for (uint32_t i = 0; group_member_at(job, i, &m); i++) members += m.programs > 0;
    if (!look.spec->ranks) return "a private sum needs a group with `ranks`, since every program must take part";
    if (!r->gives) return "every program must give a vector to a private sum";
    return members < GROUP_PRIVATE_LEAST
               ? "a private sum needs programs on three members: of two, each could subtract its own numbers"
               : NULL;
}

static const char *take_vector(struct groups *all, struct app *app, const struct client_frame *f, struct program *p)
{
    const struct frame_group_reduce *r = &f->group_reduce;
    const struct group_call call = {
        .type = (uint8_t)r->type, .op = (uint8_t)r->op, .flags = (uint8_t)r->flags, .count = r->count};
    struct all_reduce x;
    if (r->type > UINT8_MAX || r->op > UINT8_MAX || r->flags >= GROUP_EXACT || !group_form(&call, 1, &x))
        return "invalid vector: type, op and flags must be those of mycel.h, and it has 1 GiB at most";
    const uint32_t size = exchange_element_bytes(x.type);
    const uint64_t bytes = x.count * size;
    if (bytes <= EXCHANGE_SMALL) {
        if (f->data.size != (r->gives ? bytes : 0)) return "the vector's size doesn't match its count";
        if (r->gives) memcpy(p->small, f->data.data, bytes);
    } else if (bytes > all->parts->blobs->limit / GROUP_COPIES) {
        return NULL;
    } else if ((r->gives && !place(app, r->in_region, r->in, bytes, size, &p->in, &p->holds[0])) ||
               !place(app, r->out_region, r->out, bytes, size, &p->out, &p->holds[1])) {
        return "a vector above 4 KiB must be in memory from mycel_alloc, aligned to its type";
    }
    p->asks = call;
    p->asks.what = GROUP_REDUCE;
    p->asks.programs = r->gives != 0;
    p->asks.whole = bytes <= EXCHANGE_SMALL;
    p->asks.label = r->label;
    p->call = f->call;
    return NULL;
}

static void called(struct groups *all, struct group *g, struct program *p);

void calls_reduce(struct groups *all, struct app *app, const struct client_frame *f)
{
    struct group *g;
    struct program *p = caller(all, app, f, f->group_reduce.group, &g);
    if (!p) return;
    const char *wrong = lacks_privacy(all, g, &f->group_reduce);
    if (!wrong) wrong = take_vector(all, app, f, p);
    if (p->call) {
        if (f->group_reduce.flags & GROUP_PRIVATE) groups_name_members(all, g);
        called(all, g, p);
        return;
    }
    calls_clear(p);
    if (wrong)
        app_fail(app, f->call, MYCEL_USAGE, "%s", wrong);
    else
        app_fail(app, f->call, MYCEL_LIMIT,
                 "the peer keeps %llu MB for sums, a quarter of it for one vector: sum it in pieces, or start the peer "
                 "with more --memory",
                 (unsigned long long)(all->parts->blobs->limit >> 20));
}

void calls_gather(struct groups *all, struct app *app, const struct client_frame *f)
{
    struct group *g;
    struct program *p = caller(all, app, f, f->group_gather.group, &g);
    if (!p) return;
    const uint64_t size = GROUP_PART_HEAD + f->data.size;
    uint64_t bytes = size;  // other members refuse more than GROUP_BYTES_MAX from one peer
    for (uint32_t i = 0; i < g->count; i++) bytes += g->programs[i].part ? g->programs[i].part->size : 0;
    p->part = size <= all->parts->blobs->limit / GROUP_COPIES && bytes <= GROUP_BYTES_MAX ? blob_new(size, NULL) : NULL;
    if (!p->part) {
        calls_clear(p);
        app_fail(
            app, f->call, MYCEL_LIMIT,
            "too large: a peer's programs give 1 GiB at most together, within its memory; give fewer bytes at a time");
        return;
    }
    struct writer w = writer_over(p->part->data, size);
    write_u32(&w, 0);  // its rank in the round: take_vectors
    write_u64(&w, f->data.size);
    write_bytes(&w, f->data.data, f->data.size);
    p->asks = (struct group_call){.what = GROUP_GATHER, .programs = 1, .whole = size <= GATHER_WHOLE, .bytes = size};
    p->call = f->call;
    called(all, g, p);
}

// ---- telling the machine ----

// The calls of this peer's programs as one.
static struct group_call join_calls(struct group *g)
{
    struct group_call all = {0};
    for (uint32_t i = 0; i < g->count; i++) {
        struct program *p = &g->programs[i];
        if (!p->call || p->next) continue;
        const struct group_call *one = &p->asks;
        if (!all.what) {
            all = *one;
            all.programs = 0;
            all.bytes = 0;
        }
        if (!group_calls_alike(&all, one)) all.differs = true;
        if (one->programs && !all.programs) all.label = one->label;
        all.programs = (uint8_t)(all.programs + one->programs);
        all.bytes += one->bytes;
        p->told = true;
    }
    if (all.what == GROUP_GATHER) all.whole = all.bytes <= GATHER_WHOLE;
    return all;
}

// When the programs that haven't called are late; 0: nobody has called, or everybody, or the group is over.
static uint64_t due_ms(const struct group *g, const struct group_look *look)
{
    uint64_t first_ms = UINT64_MAX;
    uint32_t missing = 0;
    for (uint32_t i = 0; i < g->count; i++) {
        const struct program *p = &g->programs[i];
        if ((p->opening && look->calls) || p->next) continue;
        missing += !p->call;
        if (p->call && p->since_ms < first_ms) first_ms = p->since_ms;
    }
    if (!missing || first_ms == UINT64_MAX || look->state != RUN_RUNNING) return 0;
    if (first_ms < g->few_ms) first_ms = g->few_ms;
    const uint32_t others = look->size > missing ? look->size - missing : 0;
    return group_spec_waits(look->spec, others) ? UINT64_MAX : first_ms + look->timeout_ms;
}

static bool any_called(const struct group *g)
{
    for (uint32_t i = 0; i < g->count; i++)
        if (g->programs[i].call && !g->programs[i].next) return true;
    return false;
}

uint64_t calls_next_ms(const struct groups *all, const struct group *g)
{
    struct group_look look;
    const struct job *job = g->called || !any_called(g) ? NULL : groups_job(all, g);
    if (!job) return UINT64_MAX;
    group_look(job, &look);
    const uint64_t due = due_ms(g, &look), turn = g->turn_ms > all->parts->rt->now_ms ? g->turn_ms : 0;
    const uint64_t next = due > turn ? due : turn;
    return next ? next : UINT64_MAX;
}

void calls_tell(struct groups *all, struct group *g)
{
    struct group_look look;
    const struct job *job = g->called || !any_called(g) ? NULL : groups_job(all, g);
    if (!job) return;
    group_look(job, &look);
    const uint64_t now_ms = all->parts->rt->now_ms;
    if (due_ms(g, &look) > now_ms) return;
    if (!g->turn_ms) g->turn_ms = look.spec->ranks ? now_ms : operation_turn(&all->turns, now_ms);
    if (g->turn_ms > now_ms) return;
    struct group_told told = {.what = GROUP_TOLD_CALLED, .call = join_calls(g), .serial = ++all->serial};
    for (uint32_t i = 0; i < g->count; i++) {
        struct program *p = &g->programs[i];
        if (p->opening || p->call || p->next) continue;
        p->next = look.operation;
        told.late = true;
    }
    g->called = true;
    g->serial = told.serial;
    groups_tell(all, &g->run, &told);
}

// ---- answers ----

// The programs have lost their ranks.
static bool is_end(enum group_error error)
{
    return error == GROUP_REFUSED || error == GROUP_UNREACHABLE || error == GROUP_TIMED_OUT;
}

struct part {
    uint32_t rank;
    uint64_t at, bytes;
};

static int by_rank(const void *a, const void *b)
{
    const uint32_t x = ((const struct part *)a)->rank, y = ((const struct part *)b)->rank;
    return x < y ? -1 : x > y;
}

static void copy_out(const struct group_pieces *p, uint64_t at, void *out, uint64_t size)
{
    for (uint64_t done = 0, there; done < size; done += there) {
        const uint8_t *from = group_pieces_at(p, at + done, size - done, &there);
        memcpy((uint8_t *)out + done, from, there);
    }
}

// Others' bytes: a false size ends the list, and a part with a rank that no program has is left out.
static uint32_t find_parts(const struct group_pieces *p, struct part *parts)
{
    uint32_t count = 0;
    for (uint64_t at = 0; at + GROUP_PART_HEAD <= p->bytes && count < EXCHANGE_PROGRAMS_MAX;) {
        uint8_t head[GROUP_PART_HEAD];
        copy_out(p, at, head, sizeof head);
        struct reader r = reader_over(head, sizeof head);
        const struct part part = {.rank = read_u32(&r), .bytes = read_u64(&r), .at = at + GROUP_PART_HEAD};
        if (part.bytes > p->bytes - part.at) break;
        if (part.rank < GROUP_RANKS_MAX) parts[count++] = part;
        at = part.at + part.bytes;
    }
    qsort(parts, count, sizeof *parts, by_rank);
    return count;
}

static void send_parts(struct app *app, uint64_t call, const struct group_pieces *p)
{
    struct part *parts = malloc(EXCHANGE_PROGRAMS_MAX * sizeof *parts);
    const uint32_t count = parts ? find_parts(p, parts) : 0;
    bool sent = parts != NULL;
    for (uint32_t i = 0; i < count && sent; i++) {
        uint64_t there = 0;
        const uint8_t *data = parts[i].bytes ? group_pieces_at(p, parts[i].at, parts[i].bytes, &there) : NULL;
        uint8_t *copy = there < parts[i].bytes ? malloc(parts[i].bytes) : NULL;
        if (copy) copy_out(p, parts[i].at, copy, parts[i].bytes);
        struct client_frame f = {.type = FRAME_GROUP_PART,
                                 .error = FRAME_MORE,
                                 .call = call,
                                 .data = {copy ? copy : data, parts[i].bytes},
                                 .group_part = {.rank = parts[i].rank}};
        sent = copy || there == parts[i].bytes;
        if (sent) app_send(app, &f);
        free(copy);
    }
    if (sent)
        app_done(app, call);
    else
        app_fail(app, call, MYCEL_NO_MEMORY, "the peer is out of memory for the answer");
    free(parts);
}

static void send_sum(struct app *app, uint64_t call, const struct group_work *work, bool in_time,
                     const struct group_pieces *p)
{
    struct client_frame f = {
        .type = FRAME_GROUP_REDUCED, .call = call, .group_reduced = {.counted = work->counted, .in_time = in_time}};
    if (p) f.data = (struct slice){p->piece[0]->data, p->bytes};
    app_send(app, &f);
}

// ---- large results: copied on another thread ----

struct copying {
    struct group_compute compute;  // first
    uint64_t app, call;
    bool in_time;
};

static void copy_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    job->err = group_compute((struct group_compute *)job);
}

static void copy_done(struct worker_job *job)
{
    struct copying *c = (struct copying *)job;
    struct groups *all = c->compute.all;
    struct app *app = job->err == CORE_ERR_INTERRUPTED ? NULL : app_find(all->parts->control, c->app);
    if (app && job->err)
        app_fail(app, c->call, MYCEL_RESTARTED, "the peer has lost the result: %s", core_error_text(job->err));
    else if (app)
        send_sum(app, c->call, &c->compute.work, c->in_time, NULL);
    app_memory_release(c->compute.holds[0]);
    group_compute_release(&c->compute);
    free(c);
}

// Without pieces the result was deferred.
static void copy_later(struct groups *all, const struct group *g, struct program *p, const struct group_work *work,
                       bool in_time, const struct group_pieces *result)
{
    struct copying *c = calloc(1, sizeof *c);
    check(c);
    c->compute =
        (struct group_compute){.job = {.name = "group", .priority = JOB_NORMAL, .run = copy_run, .done = copy_done},
                               .all = all,
                               .what = GROUP_WORK_GIVE,
                               .work = *work,
                               .vectors = {{.out = p->out}},
                               .vector_count = 1,
                               .holds = {p->holds[1]},
                               .result = *result};
    for (uint32_t i = 0; i < TREE_SHARD_MAX; i++)
        if (result->piece[i]) blob_hold(result->piece[i]);
    p->holds[1] = NULL;
    c->app = p->app;
    c->call = p->call;
    c->in_time = in_time;
    if (result->piece[0] || groups_take_deferred(&c->compute, g, work->round)) {
        worker_submit(&all->parts->rt->sums, &c->compute.job);
        return;
    }
    c->compute.job.err = CORE_ERR_NOT_FOUND;
    copy_done(&c->compute.job);
}

// ---- giving ----

// A program that was too slow, or is new, may have asked for something else than the result that there is: it has no
// room for that.
static void answer(struct groups *all, struct group *g, struct program *p, const struct group_work *work, bool in_time,
                   const struct group_pieces *result)
{
    struct app *app = app_find(all->parts->control, p->app);
    const struct group_work other = {.error = GROUP_MISMATCH};
    if (app && work->error)
        reasons_fail(all, g, app, p->call, work);
    else if (app && !group_calls_alike(&work->call, &p->asks))
        reasons_fail(all, g, app, p->call, &other);
    else if (app && work->call.what == GROUP_GATHER)
        send_parts(app, p->call, result);
    else if (app && p->has == work->round)
        send_sum(app, p->call, work, in_time, NULL);
    else if (app && p->out)
        copy_later(all, g, p, work, in_time, result);
    else if (app)
        send_sum(app, p->call, work, in_time, result);
    calls_clear(p);
}

static bool find_result(struct groups *all, const struct group_work *work, struct group_pieces *p)
{
    const bool sum = work->call.what == GROUP_REDUCE;
    *p = (struct group_pieces){.bytes =
                                   sum ? work->call.count * exchange_element_bytes(work->call.type) : work->call.bytes};
    struct blob_key key = {.run = work->run, .round = work->round, .kind = BLOB_RESULT};
    for (; key.shard < group_pieces_count(p->bytes) && key.shard < TREE_SHARD_MAX; key.shard++) {
        struct blob *b = groups_result(all, &key);
        if (!b || b->size != group_piece_bytes(p->bytes, key.shard)) return false;
        p->piece[key.shard] = b;
    }
    return true;
}

static void keep_late(struct group *g, const struct group_work *work, const struct group_pieces *result)
{
    struct late_result *r = &g->late[work->operation % GROUP_LATE_MAX];
    forget_late(r);
    *r = (struct late_result){.operation = work->operation, .work = *work, .pieces = *result};
    for (uint32_t i = 0; i < TREE_SHARD_MAX; i++)
        if (r->pieces.piece[i]) blob_hold(r->pieces.piece[i]);
}

// All programs have the result in their memory already, or wait for the deferred one: none needs its pieces.
static bool need_no_pieces(const struct group *g, uint64_t round)
{
    for (uint32_t i = 0; i < g->count; i++) {
        const struct program *p = &g->programs[i];
        const bool waits = g->deferred.round == round && p->call && !p->next && p->out;
        if (!p->opening && p->has != round && !waits) return false;
    }
    return true;
}

// While this peer trains, its groups take a twentieth of a processor: the next operation begins later, but soon enough
// that the others don't take this member for slow.
static void give_way(struct groups *all, struct group *g)
{
    enum { TIMES = 19, OTHER_US = 200 };  // what the loop and the links take besides
    struct group_look look;
    const uint64_t pause_us = TIMES * (g->cpu_us + OTHER_US);
    g->cpu_us = 0;
    if (node_clock_us() >= atomic_load(&all->parts->devices->trained_us)) return;
    const struct job *job = groups_job(all, g);
    if (!job) return;
    group_look(job, &look);
    if (look.spec->ranks) return;  // it is often a training itself
    const uint64_t most_us = (uint64_t)look.timeout_ms * 1000 / 4;
    operation_turns_pause(&all->turns, all->parts->rt->now_ms, pause_us < most_us ? pause_us : most_us);
}

void calls_give(struct groups *all, const struct group_work *work)
{
    struct group *g = groups_find(all, &work->run);
    struct group_pieces result = {0};
    struct group_work given = *work;
    if (!g || work->serial != g->serial) return;  // after a full disk an answer may come twice
    g->serial = 0;
    if (!work->error && !need_no_pieces(g, work->round) && !find_result(all, work, &result)) {
        event_emit(&all->parts->rt->events, "problem.group_result", EV_HASH("group", &work->run),
                   EV_U64("operation", work->operation));
        given.error = GROUP_RESTARTED;
    }
    if (given.error == GROUP_MEMBER_LOST) {
        calls_end(all, g, given.error);
        return;
    }
    bool late = false, behind = false;
    g->called = false;
    g->turn_ms = 0;
    give_way(all, g);
    for (uint32_t i = 0; i < g->count; i++) {
        struct program *p = &g->programs[i];
        const bool mine = !p->next || p->next == work->operation;
        if (p->call && mine) {
            answer(all, g, p, &given, work->in_time && p->told, &result);
            p->next = 0;
        }
        late |= p->next == work->operation;
        behind |= p->next > 0;
    }
    if (late) keep_late(g, &given, &result);
    if (!behind) calls_forget(g);
    if (is_end(given.error)) calls_end(all, g, given.error);
}

void calls_end(struct groups *all, struct group *g, enum group_error error)
{
    const struct core_hash run = g->run;
    const struct group_work work = {.run = run, .error = error};
    if (error == GROUP_MEMBER_LOST) {
        reasons_note_end(all, g);
        g->over = true;
    }
    for (uint32_t i = 0; i < g->count; i++) {
        struct program *p = &g->programs[i];
        p->leaves = p->call || (!p->opening && !g->over);
        if (p->call) answer(all, g, p, &work, false, NULL);
    }
    for (uint32_t i = g->count; i-- > 0 && g->used && hash_equal(&g->run, &run);)
        if (i < g->count && g->programs[i].leaves) groups_remove(all, g, &g->programs[i]);
}

// A program that others didn't wait for gets what is kept, one result after another.
static void catch_up(struct groups *all, struct group *g, struct program *p)
{
    struct group_look look;
    group_look(groups_job(all, g), &look);
    const struct late_result *r = &g->late[p->next % GROUP_LATE_MAX];
    if (p->next >= look.operation) return;  // it is open: its result comes
    const uint64_t next = p->next + 1;
    if (r->operation != p->next) {
        const struct group_work lost = {.error = GROUP_TIMED_OUT};
        answer(all, g, p, &lost, false, NULL);
        groups_remove(all, g, p);
        return;
    }
    answer(all, g, p, &r->work, false, &r->pieces);
    p->next = next < look.operation || g->called ? next : 0;
}

static void called(struct groups *all, struct group *g, struct program *p)
{
    p->since_ms = all->parts->rt->now_ms;
    if (g->over || !groups_job(all, g))  // without a job it ended long ago
        calls_end(all, g, GROUP_MEMBER_LOST);
    else if (p->next)
        catch_up(all, g, p);
    else
        calls_tell(all, g);
}
