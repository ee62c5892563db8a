// Messages between holders. Both ends of a transfer know its bytes from their instructions, so its messages have only
// the packed values.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "hip/arrays/common/digest.h"
#include "hip/arrays/holder/holding_parts.h"
#include "hip/arrays/holder/patches.h"
#include "core/check.h"
#include "hip/user/cpu/race_detector.h"

enum {
    WINDOWS = 8 << 20,  // bytes that all others may have under way to one holder
    WINDOW_LEAST = 64 << 10,
    WINDOW_MOST = 1 << 20,
    MESSAGE_WEIGHT = 128,  // beside its bytes
    WANTS_MAX = 1 << 16,
    WANTED_BYTES_MAX = 4 << 20,
};

// ---- lists of transfers ----

struct held_transfer *holding_add_transfer(struct array_holding *h, struct held_transfers *all, struct held_array *a,
                                           struct kernel_span span, uint32_t owner)
{
    struct held_transfer *t = malloc(sizeof *t);
    if (!t) {
        (void)holding_fail(h, HOLDING_NO_MEMORY);
        return NULL;
    }
    *t = (struct held_transfer){.array = a, .walk = {span, holding_part(h, a, owner), 0}};
    t->size = span_common_size(&t->walk.a, &t->walk.b);
    *(all->first ? &all->last->next : &all->first) = t;
    return all->last = t;
}

void holding_drop_transfer(struct held_transfers *all)
{
    struct held_transfer *t = all->first;
    all->first = t->next;
    if (t->request) holding_drop_request(t->request);
    free(t->twin);
    free(t);
}

void holding_free_neighbour(struct neighbour *n)
{
    while (n->sends.first) holding_drop_transfer(&n->sends);
    while (n->takes.first) holding_drop_transfer(&n->takes);
    while (n->patches.first) holding_drop_transfer(&n->patches);
    while (n->asked.first) holding_drop_transfer(&n->asked);
    array_messages_clear(&n->planned);
    array_messages_clear(&n->wants);
    array_messages_clear(&n->picks);
    array_messages_clear(&n->stores);
    free(n->totals.data);
    free(n->tally.data);
}

void holding_expect(struct array_holding *h, struct neighbour *n)
{
    h->awaited += !n->is_awaited;
    n->is_awaited = true;
}

static bool is_granule(uint64_t size)
{
    return size && size <= 8 && !(size & (size - 1));
}

// NULL: the place is invalid, or its own.
static struct neighbour *neighbour_at(struct array_holding *h, uint64_t place)
{
    return place < h->shares.count && place != h->place ? &h->neighbours[place] : NULL;
}

static bool plan_send(struct array_holding *h, const struct array_message *message)
{
    struct neighbour *n = neighbour_at(h, message->send.place);
    struct held_array *a = holding_array(h, message->send.array);
    if (!n || !a || !span_is_valid(&message->send.span, a->array->memory.size)) return holding_fail(h, HOLDING_INVALID);
    h->sends++;
    return holding_add_transfer(h, &n->sends, a, message->send.span, h->place);
}

// Makes way for a copy of the span. NULL: the instruction is invalid.
static struct held_array *admit_copy(struct array_holding *h, uint64_t number, const struct kernel_span *span)
{
    struct held_array *a = holding_array(h, number);
    if (!a || !span_is_valid(span, a->array->memory.size) || holding_is_armed(a) || a->is_watched) return NULL;
    holding_drop_cache(h, a);
    a->has_copies = true;
    return a;
}

static bool plan_take(struct array_holding *h, const struct array_message *message)
{
    struct neighbour *n = neighbour_at(h, message->take.place);
    struct held_array *a = admit_copy(h, message->take.array, &message->take.span);
    if (!n || !a) return holding_fail(h, HOLDING_INVALID);
    h->takes++;
    return holding_add_transfer(h, &n->takes, a, message->take.span, (uint32_t)message->take.place);
}

static bool plan_twin(struct array_holding *h, const struct array_message *message)
{
    struct neighbour *n = neighbour_at(h, message->twin.place);
    struct held_array *a = admit_copy(h, message->twin.array, &message->twin.span);
    if (!n || !a || !is_granule(message->twin.granule)) return holding_fail(h, HOLDING_INVALID);
    struct held_transfer *t =
        holding_add_transfer(h, &n->patches, a, message->twin.span, (uint32_t)message->twin.place);
    if (!t) return false;
    h->patches++;
    t->granule = (uint32_t)message->twin.granule;
    t->is_contested = message->twin.is_contested;
    n->owes_patched = true;
    return true;
}

bool holding_plan_transfer(struct array_holding *h, const struct array_message *message)
{
    if (message->type == MESSAGE_SEND) return plan_send(h, message);
    if (message->type == MESSAGE_TAKE) return plan_take(h, message);
    if (message->type == MESSAGE_TWIN) return plan_twin(h, message);
    struct neighbour *n = neighbour_at(h, message->await.place);
    if (!n) return holding_fail(h, HOLDING_INVALID);
    holding_expect(h, n);
    return true;
}

// ---- windows ----

static uint64_t window_of(const struct array_holding *h)
{
    return MIN(MAX(WINDOWS / h->shares.count, WINDOW_LEAST), WINDOW_MOST);
}

bool holding_may_send(const struct array_holding *h, const struct neighbour *n)
{
    return n->unacknowledged < window_of(h) && !array_stream_is_full(&h->out) && !h->failure;
}

void holding_send(struct array_holding *h, struct neighbour *n, struct array_message message)
{
    n->unacknowledged += MESSAGE_WEIGHT + message.bytes.size;
    holding_tell(h, n->rank, message);
}

const struct array_message *holding_first_message(const struct neighbour *n)
{
    return n->planned.first ? &n->planned.first->message : NULL;
}

void holding_consume(struct array_holding *h, struct neighbour *n)
{
    const uint64_t weight = MESSAGE_WEIGHT + n->planned.first->message.bytes.size;
    array_messages_drop_first(&n->planned);
    check(weight <= n->waiting && n->waiting <= window_of(h) + 2 * (uint64_t)WINDOW_LEAST);  // invariant 4
    n->waiting -= weight;
    n->owed += weight;
    if (n->owed < window_of(h) / 2) return;
    holding_tell(h, n->rank, (struct array_message){MESSAGE_CREDIT, .credit = {n->owed}});
    n->owed = 0;
}

static bool may_queue_request(const struct neighbour *n, const struct array_message *message)
{
    if (n->wants.count == WANTS_MAX || n->wanted_bytes > WANTED_BYTES_MAX) return false;
    return message->type == MESSAGE_PICK || (message->type == MESSAGE_WANT && !message->bytes.size);
}

void holding_take_from(struct array_holding *h, struct neighbour *n, const struct array_message *message)
{
    enum { HEAD = WARM_HEAD + WARM_ROUTE_HEAD + 8 };  // about
    h->received += HEAD + message->bytes.size;
    if (array_message_way(message->type) == WAY_PLANNED && n->waiting < window_of(h) + WINDOW_LEAST) {
        n->waiting += MESSAGE_WEIGHT + message->bytes.size;
        if (!array_messages_add(&n->planned, message)) (void)holding_fail(h, HOLDING_NO_MEMORY);
    } else if (message->type == MESSAGE_CREDIT && message->credit.bytes <= n->unacknowledged) {
        n->unacknowledged -= message->credit.bytes;
    } else if (may_queue_request(n, message)) {
        n->wanted_bytes += message->bytes.size;
        h->wants++;
        if (!array_messages_add(&n->wants, message)) (void)holding_fail(h, HOLDING_NO_MEMORY);
    } else if (message->type == MESSAGE_ANSWER && n->asked.first) {
        holding_take_answer(h, n, message);
    } else if (message->type == MESSAGE_PICKED && n->picks.first) {
        holding_take_picked(h, n, message);
    } else {
        (void)holding_blame(h, n->rank, 0);
    }
}

// ---- before a run ----

// Makes the message with the transfer's next bytes. False: a failure.
static bool pack_message(struct array_holding *h, struct held_transfer *t, struct array_message *message, uint8_t *room)
{
    const uint64_t size = message->data.size = MIN(t->size - t->done, ARRAY_BLOCK);
    const uint8_t *bytes = holding_pack(h, t->array, &t->walk, size, room);
    if (bytes) message->bytes = array_unless_zeros(bytes, size);
    t->done += size;
    return bytes;
}

static void send_bytes(struct array_holding *h, struct neighbour *n)
{
    uint8_t room[ARRAY_BLOCK];
    for (struct held_transfer *t; (t = n->sends.first) && holding_may_send(h, n);) {
        struct array_message message = {.type = MESSAGE_DATA};
        if (t->size && pack_message(h, t, &message, room)) holding_send(h, n, message);
        if (t->done < t->size) continue;
        holding_drop_transfer(&n->sends);
        h->sends--;
    }
}

static void take_bytes(struct array_holding *h, struct neighbour *n)
{
    for (struct held_transfer *t; (t = n->takes.first);) {
        const struct array_message *message = holding_first_message(n);
        if (t->done == t->size) {
            holding_drop_transfer(&n->takes);
            h->takes--;
            continue;
        }
        if (!message) return;
        const uint64_t size = MIN(t->size - t->done, ARRAY_BLOCK);
        if (message->type != MESSAGE_DATA || message->data.size != size ||
            (message->bytes.size && message->bytes.size != size)) {
            (void)holding_blame(h, n->rank, 0);
            return;
        }
        check(n != &h->neighbours[h->place] && !t->array->cache);  // invariants 3 and 5
        if (!holding_unpack(h, t->array, &t->walk, size, message->bytes.size ? message->bytes.data : NULL,
                            t->array->array->memory.bytes))
            return;
        holding_count_bytes(h, t->array, size);
        t->done += size;
        holding_consume(h, n);
    }
}

// Each holder begins with the next one, so that all don't send to the same one at first.
void holding_exchange(struct array_holding *h)
{
    for (uint32_t k = 1; k < h->shares.count && (h->sends || h->takes); k++) {
        struct neighbour *n = &h->neighbours[(h->place + k) % h->shares.count];
        if (n->sends.first) send_bytes(h, n);
        if (n->takes.first) take_bytes(h, n);
    }
}

void holding_make_twins(struct array_holding *h)
{
    for (uint32_t place = 0; place < h->shares.count && h->patches; place++) {
        for (struct held_transfer *t = h->neighbours[place].patches.first; t; t = t->next) {
            struct span_walk w = t->walk;
            const uint8_t *bytes =
                (t->twin = malloc(t->size + 1)) ? holding_pack(h, t->array, &w, t->size, t->twin) : 0;
            if (!bytes) (void)holding_fail(h, HOLDING_NO_MEMORY);
            if (bytes && bytes != t->twin) memcpy(t->twin, bytes, t->size);
        }
    }
}

// ---- after a run ----

// Packed bytes fall into whole granules only if all runs do.
static uint32_t granule_of(const struct held_transfer *t)
{
    const struct kernel_span *a = &t->walk.a, *b = &t->walk.b;
    const uint64_t edges = a->begin | a->end | a->period | a->phase | a->width | b->begin | b->end | b->period |
                           b->phase | b->width | t->granule;
    return (uint32_t)(edges & -edges);
}

// A patch counts as work of the holder that has made it, and not of the owner.
static uint64_t digest_if_traced(const struct array_holding *h, const struct held_array *a, struct span_walk w,
                                 struct slice packed)
{
    return h->is_traced ? array_digest_packed(packed.data, w, packed.size, a->array->number) : 0;
}

static void send_patches(struct array_holding *h, struct neighbour *n)
{
    uint8_t room[ARRAY_PATCHED_MAX], patch[ARRAY_BLOCK];
    for (struct held_transfer *t; (t = n->patches.first) && holding_may_send(h, n);) {
        const struct array_patch_form form = {(uint32_t)MIN(t->size - t->done, ARRAY_PATCHED_MAX), granule_of(t),
                                              t->is_contested};
        const struct kernel_span rest = span_clip(t->walk.a, (struct kernel_range){t->walk.at, UINT64_MAX});
        struct writer w = writer_over(patch, sizeof patch);
        const struct span_walk first = t->walk;
        const uint8_t *now = holding_pack(h, t->array, &t->walk, form.size, room);
        if (now) array_patch_write(&w, form, now, t->twin + t->done);
        if (w.size)
            h->moved_digest += digest_if_traced(h, t->array, first, (struct slice){now, form.size}) -
                               digest_if_traced(h, t->array, first, (struct slice){t->twin + t->done, form.size});
        if (w.size)
            holding_send(
                h, n,
                (struct array_message){MESSAGE_PATCH,
                                       .patch = {t->array->array->number, form.size, form.granule, form.has_old, rest},
                                       .bytes = {patch, w.size}});
        if ((t->done += form.size) < t->size) continue;
        holding_drop_transfer(&n->patches);
        h->patches--;
    }
    for (; n->stores.first && holding_may_send(h, n); array_messages_drop_first(&n->stores))
        holding_send(h, n, n->stores.first->message);
    n->owes_patched = n->patches.first || n->stores.first;
    if (!n->owes_patched) holding_send(h, n, (struct array_message){.type = MESSAGE_PATCHED});
}

static uint64_t offset_in_walk(struct span_walk w, uint64_t packed)
{
    for (struct kernel_range r; (r = span_walk_next(&w, packed)).end;) packed -= r.end - r.begin;
    return span_walk_next(&w, 1).begin;
}

bool holding_report_race(struct array_holding *h, const struct held_array *a, uint64_t offset)
{
    const struct array_operation *op = h->run;
    char name[2 * KERNEL_NAME_SIZE], place[2 * KERNEL_NAME_SIZE] = "an element", why[ARRAY_WHY_SIZE];
    array_operation_name(op, name);
    for (uint32_t i = 0; i < op->count && op->code; i++)
        if (op->operands[i].array == a->array && op->written >> i & 1) array_operation_place(op, i, offset, place);
    snprintf(why, sizeof why,
             "%s has a race: blocks on two holders give %s different values; "
             "MYCEL_RACES=all names them on one machine" KERNEL_RACES_WAY_ON,
             name, place);
    holding_fault(h, why, ARRAY_FAULT_RACE_OF_HOLDERS, place);
    return false;
}

const struct held_array *holding_patched_array(const struct array_holding *h, uint64_t number, uint64_t granule)
{
    const struct held_array *a = is_granule(granule) ? holding_array(h, number) : NULL;
    for (uint32_t i = 0; a && i < h->run->count; i++)
        if (h->run->operands[i].array == a->array && h->run->written >> i & 1) return a;
    return h->run->flags & MYCEL_CALL_STORED_POINTERS ? a : NULL;
}

// False: the holder has halted.
static bool apply_patch(struct array_holding *h, const struct neighbour *n, const struct array_message *message)
{
    uint8_t room[ARRAY_PATCHED_MAX];
    const struct held_array *a = holding_patched_array(h, message->patch.array, message->patch.granule);
    check(!h->is_working && !h->piece_count);  // invariant 2
    if (message->type == MESSAGE_STORE) return holding_apply_store(h, n, message);
    if (message->type != MESSAGE_PATCH || !a) return holding_blame(h, n->rank, 0);
    if (message->patch.size > sizeof room || !span_is_valid(&message->patch.span, a->array->memory.size))
        return holding_blame(h, n->rank, 0);
    const struct array_patch_form form = {(uint32_t)message->patch.size, (uint32_t)message->patch.granule,
                                          message->patch.has_old};
    const struct span_walk first = {message->patch.span, a->own, 0};
    struct span_walk w = first;
    uint64_t clash;
    const uint8_t *bytes = holding_pack(h, a, &w, form.size, room);
    if (bytes && bytes != room) memcpy(room, bytes, form.size);
    const uint64_t before = bytes ? digest_if_traced(h, a, first, (struct slice){room, form.size}) : 0;
    const enum array_patch_end end = bytes ? array_patch_apply(message->bytes, form, room, &clash) : PATCH_IS_INVALID;
    if (end == PATCH_IS_INVALID) return holding_blame(h, n->rank, 0);
    if (end == PATCH_CLASHES) return holding_report_race(h, a, offset_in_walk(first, clash));
    h->moved_digest -= digest_if_traced(h, a, first, (struct slice){room, form.size}) - before;
    w = first;
    return holding_unpack(h, a, &w, form.size, room, a->array->memory.bytes);
}

bool holding_patch(struct array_holding *h)
{
    bool owes = false;
    for (uint32_t k = 1; k < h->shares.count; k++) {
        struct neighbour *n = &h->neighbours[(h->place + k) % h->shares.count];
        if (n->owes_patched) send_patches(h, n);
        owes |= n->owes_patched;
        for (const struct array_message *message; n->is_awaited && (message = holding_first_message(n));
             holding_consume(h, n)) {
            if (message->type == MESSAGE_PATCHED) {
                n->is_awaited = false;
                h->awaited--;
            } else if (!apply_patch(h, n, message))
                return false;
        }
    }
    return !owes && !h->awaited;
}

// ---- at any time ----

// False: the first WANT must wait.
static bool answer_first(struct array_holding *h, struct neighbour *n)
{
    uint8_t room[ARRAY_BLOCK];
    const struct array_message *want = &n->wants.first->message;
    if (want->type == MESSAGE_PICK) return holding_answer_pick(h, n, want);
    struct held_transfer *t = &n->answer;
    struct held_array *a = holding_array(h, want->want.array);
    if (want->want.round > h->round) return false;
    if (!a || (t->done && t->array != a)) return holding_blame(h, n->rank, 0);
    if (!t->done) {
        *t = (struct held_transfer){.array = a, .walk = {span_solid(0, a->array->memory.size), a->own, 0}};
        t->walk.a = span_clip(t->walk.a, want->want.range);
        t->size = span_common_size(&t->walk.a, &t->walk.b);
    }
    while (t->done < t->size) {
        struct array_message message = {.type = MESSAGE_ANSWER};
        if (array_stream_is_full(&h->out) || !pack_message(h, t, &message, room)) return false;
        holding_tell(h, n->rank, message);
    }
    t->done = 0;
    return true;
}

void holding_answer(struct array_holding *h)
{
    for (struct neighbour *n = h->neighbours; h->wants && n < h->neighbours + h->shares.count; n++)
        for (; n->wants.first && answer_first(h, n); h->wants--) {
            n->wanted_bytes -= n->wants.first->message.bytes.size;
            array_messages_drop_first(&n->wants);
        }
}
