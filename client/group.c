// Functions of client/mycel.h about groups. An operation takes the first way that fits it: the memory of ranks that all
// run on one host (host_sum.h), the pipeline of a group with `ranks` (pipelined.h), or the group's own protocol. For
// that one, a vector that isn't in shared memory is copied into a region of the group's own, and the result out of it.
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "client/connection.h"
#include "client/explain.h"
#include "client/host_sum.h"
#include "client/memory.h"
#include "client/pipelined.h"
#include "gossip/reduce/exchange.h"

enum { SMALL = 4096, ALIGN = 64 };  // up to SMALL bytes a vector goes in the frame

struct mycel_group {
    struct mycel *m;
    uint64_t session, number;  // of the connection; of this program in the group
    pthread_mutex_t lock;
    bool busy, left;
    uint8_t *room;  // of mycel_alloc: the vector, then the result
    size_t room_bytes;
    struct host_sum *host;        // NULL: the peers compute all sums
    struct chunk_window *window;  // NULL: the group has no pipeline
    _Atomic uint64_t pipelined;   // operations that went through it
};

// ---- one operation at a time ----

static int begin(struct mycel_group *g)
{
    pthread_mutex_lock(&g->lock);
    const bool busy = g->busy, left = g->left;
    g->busy = busy || !left;
    pthread_mutex_unlock(&g->lock);
    if (busy) return explain(MYCEL_USAGE, "a group takes one operation at a time, and another thread's is in progress");
    if (left) return explain(MYCEL_CANCELLED, "this program left the group when a call was cancelled; open it again");
    return MYCEL_OK;
}

static int release(struct mycel_group *g, int err)
{
    pthread_mutex_lock(&g->lock);
    g->busy = false;
    g->left |= err == MYCEL_CANCELLED;
    pthread_mutex_unlock(&g->lock);
    return err;
}

static int end(struct mycel_group *g, int err)
{
    if (g->host) host_sum_ended(g->host, err);
    return release(g, err);
}

// Counts an operation that the pipeline has ended.
static int count_pipelined(struct mycel_group *g, int err)
{
    g->pipelined++;
    return err;
}

// ---- open, info, close ----

static void copy_info(const struct frame_group *f, struct mycel_group_info *out)
{
    const struct mycel_group_info info = {.size = out->size,
                                          .rank = f->rank,
                                          .programs = f->programs,
                                          .joined = f->joined,
                                          .epoch = f->epoch,
                                          .operation = f->operation};
    memcpy(out, &info, out->size < sizeof info ? out->size : sizeof info);
}

int mycel_group_open(struct mycel *m, const char *name, const struct mycel_group_options *o, struct mycel_group **out)
{
    struct mycel_group_options all = {.rank = -1};
    if (!m || !name || !out || (o && o->size < sizeof o->size))
        return explain(MYCEL_USAGE, "mycel_group_open needs a connection, a name, a place for the group, and options "
                                    "whose `size` is sizeof the struct, or none");
    *out = NULL;
    if (o) memcpy(&all, o, o->size < sizeof all ? o->size : sizeof all);
    struct mycel_group *g = calloc(1, sizeof *g);
    if (!g) return explain(MYCEL_NO_MEMORY, "out of memory");
    struct answer *a;
    struct client_frame f = {.type = FRAME_GROUP_OPEN,
                             .group_open = {.name = {(const uint8_t *)name, strlen(name)},
                                            .ranks = all.ranks,
                                            .rank = all.rank < 0 ? FRAME_ANY_RANK : (uint32_t)all.rank,
                                            .min_ranks = all.min_ranks,
                                            .timeout_ms = all.timeout_ms}};
    int err;
    do {
        err = connection_ask(m, &f, NO_LIMIT_MS, &a);
    } while (err == MYCEL_RESTARTED);  // the group of that name ended: the next one is new
    if (err) {
        free(g);
        return err;
    }
    *g = (struct mycel_group){.m = m, .session = m->sessions, .number = a->frame.group.group};
    pthread_mutex_init(&g->lock, NULL);
    if (all.ranks) err = chunk_window_open(m, &a->frame.group, &g->window);
    if (all.ranks > 1 && !err && !chunk_window_spans_hosts(g->window))
        g->host = host_sum_open(m, g, name, &a->frame.group, all.ranks, all.timeout_ms);
    answer_free(a);
    if (err)
        mycel_group_close(g);
    else
        *out = g;
    return err;
}

int mycel_group_info(struct mycel_group *g, struct mycel_group_info *out)
{
    if (!g || !out || out->size < sizeof out->size)
        return explain(MYCEL_USAGE, "mycel_group_info needs a group, and a struct whose `size` is set");
    struct answer *a;
    struct client_frame f = {.type = FRAME_GROUP_INFO, .group_info = {.group = g->number}};
    const int err = connection_ask(g->m, &f, NO_LIMIT_MS, &a);
    if (err) return err;
    if (g->host) a->frame.group.operation += host_sum_count(g->host);
    a->frame.group.operation += g->pipelined;
    copy_info(&a->frame.group, out);
    answer_free(a);
    return MYCEL_OK;
}

int mycel_group_exact(struct mycel_group *g, int *exact)
{
    if (!g || !exact) return explain(MYCEL_USAGE, "mycel_group_exact needs a group, and a place for the answer");
    struct answer *a;
    struct client_frame f = {.type = FRAME_GROUP_RULE, .group_rule = {.group = g->number}};
    const int err = connection_ask(g->m, &f, NO_LIMIT_MS, &a);
    *exact = !err && a->frame.group_exact.exact;
    if (!err) answer_free(a);
    return err;
}

int mycel_group_members(struct mycel_group *g, void (*each)(void *context, const struct mycel_group_member *member),
                        void *context)
{
    if (!g || !each) return explain(MYCEL_USAGE, "mycel_group_members needs a group and a function");
    struct call c;
    struct client_frame ask = {.type = FRAME_GROUP_MEMBERS, .group_members = {.group = g->number}};
    int err = call_begin(g->m, &c, &ask, -1);
    for (bool last = false; !err && !last;) {
        struct answer *a;
        err = call_next(g->m, &c, NO_LIMIT_MS, &a);
        if (err) break;
        const struct frame_group_member *f = &a->frame.group_member;
        last = a->frame.type != FRAME_GROUP_MEMBER;
        if (!last) {
            char name[FRAME_TEXT_LIMIT + 1] = "";
            struct mycel_group_member member = {.rank = f->rank, .self = f->self, .name = name};
            memcpy(member.id, f->id.bytes, sizeof member.id);
            memcpy(name, f->name.data, f->name.size);
            each(context, &member);
        }
        answer_free(a);
    }
    call_end(g->m, &c);
    return err;
}

void mycel_group_close(struct mycel_group *g)
{
    if (!g) return;
    struct client_frame f = {.type = FRAME_GROUP_CLOSE, .group_close = {.group = g->number}};
    const int told = connection_tell(g->m, g->session, &f, -1);
    (void)told;  // if not, the session has ended, and the peer knows
    host_sum_close(g->host);
    chunk_window_close(g->window);
    mycel_free(g->room);
    pthread_mutex_destroy(&g->lock);
    free(g);
}

// ---- sums ----

// The group's own room for a vector and a result of this size.
static int make_room(struct mycel_group *g, size_t bytes)
{
    if (g->room_bytes >= bytes) return MYCEL_OK;
    mycel_free(g->room);
    g->room_bytes = 0;
    g->room = mycel_alloc(g->m, 2 * bytes);
    if (!g->room) return MYCEL_NO_MEMORY;
    g->room_bytes = bytes;
    return MYCEL_OK;
}

// Names the places of a large vector and its result. `copied`: where the result will lie, if it isn't in `out`.
static int share(struct mycel_group *g, const struct mycel_operation *o, size_t bytes, struct frame_group_reduce *f,
                 const uint8_t **copied)
{
    const size_t room = (bytes + ALIGN - 1) / ALIGN * ALIGN;
    int err = o->in ? memory_share(g->m, o->in, bytes, &f->in_region, &f->in) : MYCEL_OK;
    if (err == MYCEL_NOT_FOUND) {
        err = make_room(g, room);
        if (err) return err;
        memcpy(g->room, o->in, bytes);
        err = memory_share(g->m, g->room, bytes, &f->in_region, &f->in);
    }
    if (err) return err;
    err = memory_share(g->m, o->out, bytes, &f->out_region, &f->out);
    if (err != MYCEL_NOT_FOUND) return err;
    err = make_room(g, room);
    *copied = g->room + g->room_bytes;
    return err ? err : memory_share(g->m, *copied, bytes, &f->out_region, &f->out);
}

static int reduce_by_peers(struct mycel_group *g, struct mycel_operation *o, size_t bytes)
{
    const uint8_t *copied = NULL;
    struct answer *a;
    struct client_frame f = {.type = FRAME_GROUP_REDUCE,
                             .group_reduce = {.group = g->number,
                                              .type = o->type,
                                              .op = o->op,
                                              .flags = o->flags,
                                              .gives = o->in != NULL,
                                              .count = o->count,
                                              .label = o->label}};
    int err = MYCEL_OK;
    if (bytes > SMALL)
        err = share(g, o, bytes, &f.group_reduce, &copied);
    else if (o->in)
        f.data = (struct slice){o->in, bytes};
    if (!err) err = connection_ask(g->m, &f, NO_LIMIT_MS, &a);
    if (err) return err;
    if (bytes <= SMALL && a->frame.data.size == bytes) memcpy(o->out, a->frame.data.data, bytes);
    if (copied) memcpy(o->out, copied, bytes);
    o->counted = a->frame.group_reduced.counted;
    o->in_time = a->frame.group_reduced.in_time;
    answer_free(a);
    return MYCEL_OK;
}

static int reduce(struct mycel_group *g, struct mycel_operation *o, size_t bytes)
{
    int err;
    if (g->host && host_sum_try(g->host, bytes > SMALL ? o : NULL, &err)) return err;
    if (pipelined_all_reduce(g->window, o, &err)) return count_pipelined(g, err);
    err = chunk_window_divert(g->window);
    return err ? err : chunk_window_return(g->window, reduce_by_peers(g, o, bytes));
}

int mycel_all_reduce(struct mycel_group *g, struct mycel_operation *o)
{
    if (!g || !o || o->size < sizeof *o)
        return explain(MYCEL_USAGE,
                       "mycel_all_reduce needs a group, and an operation whose `size` is sizeof the struct");
    const size_t bytes = exchange_element_bytes(o->type);
    if (!bytes || !o->count || o->count > ((size_t)1 << 30) / bytes || !o->out)
        return explain(MYCEL_USAGE, "invalid vector: it needs a type of mycel.h, 1 element or more, 1 GiB at most, and "
                                    "a buffer `out` for the result");
    const int err = begin(g);
    return err ? err : end(g, reduce(g, o, o->count * bytes));
}

// ---- gather ----

static int gather_by_peers(struct mycel_group *g, const void *data, size_t bytes,
                           void (*each)(void *context, uint32_t rank, const void *data, size_t bytes), void *context)
{
    struct call c;
    struct client_frame f = {
        .type = FRAME_GROUP_GATHER, .group_gather = {.group = g->number}, .data = {bytes ? data : NULL, bytes}};
    int err = call_begin(g->m, &c, &f, -1);
    if (err) return err;
    for (bool last = false; !err && !last;) {
        struct answer *a;
        err = call_next(g->m, &c, NO_LIMIT_MS, &a);
        if (err) break;
        last = a->frame.type != FRAME_GROUP_PART;
        if (!last) each(context, a->frame.group_part.rank, a->frame.data.data, a->frame.data.size);
        answer_free(a);
    }
    call_end(g->m, &c);
    return err;
}

static int gather(struct mycel_group *g, const void *data, size_t bytes,
                  void (*each)(void *context, uint32_t rank, const void *data, size_t bytes), void *context)
{
    int err;
    if (g->host && host_sum_try(g->host, NULL, &err)) return err;
    if (pipelined_all_gather(g->window, (struct slice){data, bytes}, each, context, &err))
        return count_pipelined(g, err);
    err = chunk_window_divert(g->window);
    return err ? err : chunk_window_return(g->window, gather_by_peers(g, data, bytes, each, context));
}

int mycel_all_gather(struct mycel_group *g, const void *data, size_t bytes,
                     void (*each)(void *context, uint32_t rank, const void *data, size_t bytes), void *context)
{
    if (!g || !each || (bytes && !data) || bytes > (size_t)1 << 30)
        return explain(MYCEL_USAGE, "mycel_all_gather needs a group, a function, and 1 GiB of data at most");
    const int err = begin(g);
    return err ? err : end(g, gather(g, data, bytes, each, context));
}

// ---- for PyTorch's backend ----

int mycel_host_exchange(struct mycel_group *g, struct mycel_exchange *x)
{
    if (!g || !x || !x->sent || !x->received)
        return explain(MYCEL_USAGE, "mycel_host_exchange needs a group, and pieces to send and to receive");
    int err = begin(g);
    if (err) return err;
    x->done = false;
    const bool has_run = g->host && host_sum_try_exchange(g->host, x, &err);
    return has_run ? end(g, err) : release(g, MYCEL_OK);
}

int mycel_collective(struct mycel_group *g, struct mycel_collective *c)
{
    if (!g || !c || !c->sent || !c->received)
        return explain(MYCEL_USAGE, "mycel_collective needs a group, and pieces to send and to receive");
    int err = begin(g);
    if (err) return err;
    const bool is_host_sum = c->kind < MYCEL_BROADCAST && g->host && host_sum_has_memory(g->host);
    c->done = false;
    if (is_host_sum || !chunk_window_is_ready(g->window)) return release(g, MYCEL_OK);
    if (g->host && host_sum_try(g->host, NULL, &err)) return end(g, err);
    c->done = pipelined_collective(g->window, c, &err);
    if (c->done) return end(g, count_pipelined(g, err));
    if (g->host) host_sum_keep_diverted(g->host);
    return release(g, MYCEL_OK);
}
