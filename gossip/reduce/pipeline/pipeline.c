#include "gossip/reduce/pipeline/pipeline.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "gossip/reduce/float_pack.h"
#include "gossip/reduce/pipeline/packing_gauge.h"
#include "gossip/reduce/pipeline/segment_task.h"

enum { CAUSE_UNIT = 256 };  // in an END

// The arrivals of one segment. A member sends at most one, since it is either a child or the parent.
struct chunk_arrivals {
    struct chunk_arrival *first;
    uint64_t senders;
};

struct pipeline_chunk {
    uint64_t number;
    struct chunk_call call;                // this member's, once it has begun the chunk ..
    uint8_t own_call[ROUTE_CALL_BYTES];    // .. and as it travels
    uint8_t first_call[ROUTE_CALL_BYTES];  // of any member, with which the others are compared
    bool calls_differ;
    uint64_t callers;          // members whose calls are here
    uint64_t informed;         // members for which this member's call is queued
    uint64_t rising, falling;  // segments that are still to be added here, and to be copied
    uint64_t running;          // segments that have a task
    uint64_t sent_bytes;       // to other hosts
    struct chunk_segment segments[PIPELINE_MEMBERS_MAX];
    struct chunk_arrivals arrivals[PIPELINE_MEMBERS_MAX];
};

struct chunk_pipeline {
    struct pipeline_options options;
    struct pipeline_layout layout, next_layout;
    struct pipeline_state state;
    uint32_t programs;  // of this member
    uint64_t ended;     // members whose END is here; this one, once its own is queued
    uint64_t held_bytes;
    uint32_t tasks;          // that aren't completed
    uint32_t packing_cores;  // 0: it packs nothing
    struct packing_gauge gauge;
    struct pipeline_chunk chunks[CHUNK_SLOTS];
    struct chunk_route routes[PIPELINE_MEMBERS_MAX];
};

static struct pipeline_chunk *chunk_at(struct chunk_pipeline *p, uint64_t number)
{
    struct pipeline_chunk *c = &p->chunks[number % CHUNK_SLOTS];
    check(c->number == number);  // 2
    return c;
}

static void chunk_pipeline_fail(struct chunk_pipeline *p, enum pipeline_cause cause, uint32_t culprit)
{
    chunk_pipeline_stop(p, p->state.finished, cause, culprit);
}

static void drop_arrivals(struct chunk_pipeline *p, struct chunk_arrival **first)
{
    while (*first) {
        struct chunk_arrival *a = *first;
        *first = a->next;
        p->held_bytes -= a->content.data.size;
        p->options.owner.drop(a->content.holder);
        free(a);
    }
}

// Makes the slot free for its next chunk.
static void recycle(struct chunk_pipeline *p, struct pipeline_chunk *c)
{
    check(!c->running);  // 6
    for (uint32_t j = 0; j < p->layout.count; j++) {
        drop_arrivals(p, &c->arrivals[j].first);
        c->arrivals[j].senders = 0;
    }
    c->number += CHUNK_SLOTS;
    c->calls_differ = false;
    c->callers = c->informed = c->rising = c->falling = c->sent_bytes = 0;
}

struct chunk_pipeline *chunk_pipeline_open(const struct pipeline_options *options, const struct pipeline_layout *layout)
{
    check(options->self < layout->count);
    struct chunk_pipeline *p = calloc(1, sizeof *p);
    if (!p) return NULL;
    p->options = *options;
    p->layout = p->next_layout = *layout;
    p->programs = layout->members[options->self].programs;
    p->state.limit = UINT64_MAX;
    for (uint32_t n = 0; n < CHUNK_SLOTS; n++) p->chunks[n].number = n;
    for (uint32_t m = 0; m < layout->count; m++)
        p->routes[m] = (struct chunk_route){.owner = &p->options.owner, .member = m, .is_closed = m == options->self};
    return p;
}

void chunk_pipeline_close(struct chunk_pipeline *p)
{
    if (!p) return;
    for (uint32_t n = 0; n < CHUNK_SLOTS; n++) recycle(p, &p->chunks[n]);
    for (uint32_t m = 0; m < p->layout.count; m++) chunk_route_close(&p->routes[m]);
    check(p->held_bytes == 0);
    free(p);
}

void chunk_pipeline_set_layout(struct chunk_pipeline *p, const struct pipeline_layout *layout)
{
    bool is_alike = layout->count == p->layout.count;
    for (uint32_t m = 0; m < layout->count && is_alike; m++)
        is_alike = layout->members[m].programs == p->layout.members[m].programs;
    if (is_alike)
        p->next_layout = *layout;
    else
        chunk_pipeline_fail(p, PIPELINE_LOST, p->options.self);
}

void chunk_pipeline_set_packing(struct chunk_pipeline *p, uint32_t cores)
{
    p->packing_cores = cores;
}

// ---- the end ----

void chunk_pipeline_stop(struct chunk_pipeline *p, uint64_t limit, enum pipeline_cause cause, uint32_t culprit)
{
    struct pipeline_state *s = &p->state;
    if (limit < s->finished) limit = s->finished;
    if (limit > s->begun) limit = s->begun;
    if (limit < s->limit) s->limit = limit;
    if (s->cause != PIPELINE_LOST) return;  // any other cause leads to losses, which may be heard of first
    s->cause = cause;
    s->culprit = culprit;
}

void chunk_pipeline_link_down(struct chunk_pipeline *p, uint32_t member)
{
    chunk_route_rewind(&p->routes[member]);
}

void chunk_pipeline_lose_member(struct chunk_pipeline *p, uint32_t member)
{
    chunk_route_close(&p->routes[member]);
    if (!(p->ended & PIPELINE_MEMBER(member))) chunk_pipeline_fail(p, PIPELINE_LOST, member);
}

static void take_end(struct chunk_pipeline *p, uint32_t from, const struct message_group_chunk *m)
{
    const uint64_t cause = m->segment / CAUSE_UNIT, culprit = m->segment % CAUSE_UNIT;
    p->ended |= PIPELINE_MEMBER(from);
    if (cause < PIPELINE_CAUSES && culprit < p->layout.count)
        chunk_pipeline_stop(p, m->chunk, (enum pipeline_cause)cause, (uint32_t)culprit);
    else
        chunk_pipeline_fail(p, PIPELINE_MALFORMED, from);
}

static void queue_end(struct chunk_pipeline *p)
{
    const struct pipeline_state *s = &p->state;
    const struct chunk_message end = {
        .what = ROUTE_END, .chunk = s->finished, .segment = s->cause * CAUSE_UNIT + s->culprit};
    p->ended |= PIPELINE_MEMBER(p->options.self);
    for (uint32_t m = 0; m < p->layout.count; m++)
        if (!chunk_route_queue(&p->routes[m], &end)) chunk_route_close(&p->routes[m]);
}

// ---- sending ----

// Queues `what`, `segment`, `data` and `holder` of `m` for a set of members.
static void chunk_pipeline_send(struct chunk_pipeline *p, struct pipeline_chunk *c, uint64_t members,
                                struct chunk_message m)
{
    check(!(p->ended & PIPELINE_MEMBER(p->options.self)));  // 4
    m.chunk = c->number;
    memcpy(m.call, c->own_call, sizeof m.call);
    c->informed |= members;
    c->sent_bytes += m.data.size * (size_t)__builtin_popcountll(members & ~p->layout.members[p->options.self].host);
    for (; members; members &= members - 1)
        if (!chunk_route_queue(&p->routes[__builtin_ctzll(members)], &m))
            chunk_pipeline_fail(p, PIPELINE_NO_MEMORY, p->options.self);
}

uint64_t chunk_pipeline_flush(struct chunk_pipeline *p, uint64_t now_ms)
{
    const bool has_ended = p->state.finished == p->state.limit;
    const bool drains = !has_ended && p->state.limit != UINT64_MAX;
    uint64_t next_ms = UINT64_MAX;
    packing_gauge_note_time(&p->gauge, p->state.finished < p->state.begun, now_ms);
    if (has_ended && !(p->ended & PIPELINE_MEMBER(p->options.self))) queue_end(p);
    // Members begin with different neighbours, so that not all send to the same one first.
    for (uint32_t step = 1; step < p->layout.count; step++) {
        const uint64_t due_ms =
            chunk_route_flush(&p->routes[(p->options.self + step) % p->layout.count], drains, now_ms);
        if (due_ms < next_ms) next_ms = due_ms;
    }
    return next_ms;
}

// ---- calls and data ----

static void note_call(struct pipeline_chunk *c, uint32_t member, const uint8_t *call)
{
    if (!c->callers) memcpy(c->first_call, call, sizeof c->first_call);
    c->calls_differ |= memcmp(c->first_call, call, sizeof c->first_call) != 0;
    c->callers |= PIPELINE_MEMBER(member);
}

static void encode_call(const struct chunk_call *call, uint64_t version, uint8_t out[ROUTE_CALL_BYTES])
{
    const uint32_t narrow[] = {call->kind, call->type, call->op, call->flags, call->root, call->bytes};
    const uint64_t wide[] = {call->total, call->index, call->label, version};
    struct writer w = writer_over(out, ROUTE_CALL_BYTES);
    for (size_t i = 0; i < sizeof narrow / sizeof *narrow; i++) write_u32(&w, narrow[i]);
    for (size_t i = 0; i < sizeof wide / sizeof *wide; i++) write_u64(&w, wide[i]);
    check(w.size == ROUTE_CALL_BYTES && !w.overflowed);
}

void chunk_pipeline_begin(struct chunk_pipeline *p, const struct chunk_call *call)
{
    check(p->state.begun < p->state.finished + CHUNK_WINDOW && p->state.begun < p->state.limit);  // 1
    struct pipeline_chunk *c = chunk_at(p, p->state.begun++);
    if (call->index == 0 && p->layout.version != p->next_layout.version) p->layout = p->next_layout;
    c->call = *call;
    c->informed = PIPELINE_MEMBER(p->options.self);
    encode_call(call, p->layout.version, c->own_call);
    note_call(c, p->options.self, c->own_call);
    c->calls_differ |= !chunk_call_is_valid(&p->layout, call);
    if (c->calls_differ) return;
    const uint64_t used = chunk_segments_make(&p->layout, call, p->options.self, c->segments);
    const bool only_rises = call->kind == CHUNK_REDUCE || call->kind == CHUNK_REDUCE_SCATTER;
    if (only_rises || call->kind == CHUNK_ALL_REDUCE) c->rising = used;
    if (!only_rises) c->falling = used;
}

static void keep_arrival(struct chunk_pipeline *p, struct chunk_arrivals *list, struct chunk_arrival arrival)
{
    if (list->senders & PIPELINE_MEMBER(arrival.from) || !arrival.content.data.size) {
        chunk_pipeline_fail(p, PIPELINE_MALFORMED, arrival.from);
        return;
    }
    struct chunk_arrival *kept = p->held_bytes <= p->options.held_limit ? malloc(sizeof *kept) : NULL;
    if (!kept) {
        chunk_pipeline_fail(p, PIPELINE_NO_MEMORY, p->options.self);
        return;
    }
    *kept = arrival;
    kept->next = list->first;
    list->first = kept;
    list->senders |= PIPELINE_MEMBER(arrival.from);
    p->held_bytes += arrival.content.data.size;
    p->options.owner.keep(arrival.content.holder);
}

// By 2 and 3, a member runs only so far ahead of this one, and of the messages that it has confirmed.
static bool is_plausible(const struct chunk_pipeline *p, uint32_t from, const struct message_group_chunk *m)
{
    const struct chunk_message *unconfirmed = p->routes[from].first;
    if (unconfirmed && m->chunk >= unconfirmed->chunk + CHUNK_SLOTS) return false;
    return m->chunk < p->state.begun + CHUNK_WINDOW && m->call.size == ROUTE_CALL_BYTES && m->segment < p->layout.count;
}

void chunk_pipeline_receive(struct chunk_pipeline *p, uint32_t from, const struct message *m, void *holder)
{
    const struct message_group_chunk *head = &m->group_chunk;
    check(from < p->layout.count);
    if (!chunk_route_receive(&p->routes[from], head)) return;
    if (head->what == ROUTE_END) {
        take_end(p, from, head);
        return;
    }
    if (!is_plausible(p, from, head)) chunk_pipeline_fail(p, PIPELINE_MALFORMED, from);
    // A chunk without a result finishes before its data has arrived.
    if (head->chunk < p->state.finished || head->chunk >= p->state.limit) return;
    struct pipeline_chunk *c = chunk_at(p, head->chunk);
    note_call(c, from, head->call.data);
    if (head->what == ROUTE_CALL || c->calls_differ) return;
    keep_arrival(p, &c->arrivals[head->segment],
                 (struct chunk_arrival){.from = from, .content = {head->what, m->bulk, holder}});
}

// ---- work ----

// The task takes over the segment's arrivals. NULL: no memory.
static struct segment_task *make_task(struct chunk_pipeline *p, struct pipeline_chunk *c, uint32_t j)
{
    const uint64_t bit = PIPELINE_MEMBER(j);
    const bool rises = c->rising & bit, is_top = c->segments[j].parent == p->options.self;
    const bool may_pack = p->packing_cores && !p->options.memory[CHUNK_PLAIN_AT];
    struct segment_task *t = malloc(sizeof *t);
    if (!t) return NULL;
    *t = (struct segment_task){.options = &p->options,
                               .layout = p->layout,
                               .call = c->call,
                               .chunk = c->number,
                               .programs = p->programs,
                               .number = j,
                               .segment = c->segments[j],
                               .arrivals = c->arrivals[j].first,
                               .rises = rises,
                               .falls = c->falling & bit && (is_top || !rises),
                               .packs_vectors =
                                   may_pack && packing_gauge_pays(&p->gauge, c->call.index, p->packing_cores),
                               .packs_partial_sums = may_pack};
    c->arrivals[j].first = NULL;
    c->running |= bit;
    p->tasks++;
    return t;
}

// Bytes that a task reads, about.
static uint64_t cost_of(const struct segment_task *t)
{
    const bool only_sends = !t->arrivals && t->programs == 1 && !t->packs_vectors;
    uint64_t bytes = 0;
    for (const struct chunk_arrival *a = t->arrivals; a; a = a->next)
        bytes += a->content.what >= ROUTE_PACKED_ADDEND ? float_unpacked_size(a->content.data) : a->content.data.size;
    if (only_sends || (t->arrivals && !t->rises)) return bytes;
    if (t->call.kind != CHUNK_EXCHANGE) return bytes + (uint64_t)t->programs * t->segment.bytes;
    // The cells of an exchange have room for the largest size.
    for (size_t position = 0; position < t->layout.positions; position++) {
        struct reader cell = reader_over(segment_input(t, 0) + position * t->call.bytes, t->call.bytes);
        bytes += (uint64_t)t->programs * read_u32(&cell);
    }
    return bytes;
}

void chunk_pipeline_complete(struct chunk_pipeline *p, struct segment_task *t)
{
    struct pipeline_chunk *c = chunk_at(p, t->chunk);
    const uint64_t bit = PIPELINE_MEMBER(t->number);
    check(c->running & bit);  // 6
    c->running &= ~bit;
    p->tasks--;
    if (t->rises) c->rising &= ~bit;
    if (t->falls) c->falling &= ~bit;
    if (t->has_failed) chunk_pipeline_fail(p, t->cause, t->culprit);
    if (t->plain_bytes) packing_gauge_note_saving(&p->gauge, t->plain_bytes, t->packed_bytes);
    for (uint32_t i = 0; i < t->sent_count; i++) {
        const struct segment_data *d = &t->sent[i].content;
        const struct chunk_message m = {.what = d->what, .segment = t->number, .data = d->data, .holder = d->holder};
        if (t->chunk < p->state.limit) chunk_pipeline_send(p, c, t->sent[i].members, m);
        p->options.owner.drop(d->holder);
    }
    drop_arrivals(p, &t->arrivals);
    free(t);
}

static bool work_on_segment(struct chunk_pipeline *p, struct pipeline_chunk *c, uint32_t j)
{
    const struct chunk_segment *s = &c->segments[j];
    const uint64_t bit = PIPELINE_MEMBER(j);
    const bool rises = c->rising & bit;
    const uint64_t needed = rises ? s->children : PIPELINE_MEMBER(s->parent) & ~PIPELINE_MEMBER(p->options.self);
    if (needed & ~c->arrivals[j].senders) return false;
    for (const struct chunk_arrival *a = c->arrivals[j].first; a; a = a->next) {
        const bool is_result = a->content.what == ROUTE_RESULT || a->content.what == ROUTE_PACKED_RESULT;
        if (needed & PIPELINE_MEMBER(a->from) && rises != is_result) continue;
        chunk_pipeline_fail(p, PIPELINE_MALFORMED, a->from);
        return true;
    }
    struct segment_task *t = make_task(p, c, j);
    if (!t) {
        chunk_pipeline_fail(p, PIPELINE_NO_MEMORY, p->options.self);
    } else if (!p->options.offload || !p->options.offload(p->options.owner.context, t, cost_of(t))) {
        segment_task_run(t);
        chunk_pipeline_complete(p, t);
    }
    return true;
}

static bool work_on_chunk(struct chunk_pipeline *p, struct pipeline_chunk *c)
{
    const uint64_t open = c->calls_differ ? 0 : (c->rising | c->falling) & ~c->running;
    for (uint32_t step = 1; open && step <= p->layout.count; step++) {
        const uint32_t j = (p->options.self + step) % p->layout.count;
        if (open & PIPELINE_MEMBER(j) && work_on_segment(p, c, j)) return true;
    }
    if (c->informed == p->layout.all || c->running) return false;  // a task's messages have the call, too
    chunk_pipeline_send(p, c, p->layout.all & ~c->informed, (struct chunk_message){.what = ROUTE_CALL});
    return true;
}

bool chunk_pipeline_work(struct chunk_pipeline *p)
{
    for (uint64_t n = p->state.finished; n < p->state.begun && n < p->state.limit; n++)
        if (work_on_chunk(p, chunk_at(p, n))) return true;
    return false;
}

bool chunk_pipeline_finish(struct chunk_pipeline *p, bool *has_result)
{
    struct pipeline_chunk *c = chunk_at(p, p->state.finished);
    if (c->number == p->state.limit || (c->callers & c->informed) != p->layout.all) return false;
    if (c->running || (!c->calls_differ && (c->rising | c->falling))) return false;
    check(c->number < p->state.begun);  // 1
    uint8_t *output = p->options.memory + chunk_output_at(p->programs, c->number, 0);
    *has_result = !c->calls_differ &&
                  (c->call.kind != CHUNK_SMALL_REDUCE || pipeline_add_cells(&c->call, p->layout.positions, output));
    p->gauge.sent_bytes += c->sent_bytes;
    recycle(p, c);
    p->state.finished++;
    return true;
}

// ---- state ----

const struct pipeline_state *chunk_pipeline_state(const struct chunk_pipeline *p)
{
    return &p->state;
}

uint64_t chunk_pipeline_callers(const struct chunk_pipeline *p)
{
    return p->chunks[p->state.finished % CHUNK_SLOTS].callers;
}

bool chunk_pipeline_has_unconfirmed(const struct chunk_pipeline *p)
{
    for (uint32_t m = 0; m < p->layout.count; m++)
        if (p->routes[m].first && !(p->ended & PIPELINE_MEMBER(m))) return true;
    return false;
}

bool chunk_pipeline_is_over(const struct chunk_pipeline *p)
{
    return p->ended & PIPELINE_MEMBER(p->options.self) && !p->tasks && !chunk_pipeline_has_unconfirmed(p);
}
