// States of an object on this peer: IDLE -> COPYING -> IDLE, and IDLE -> REMOVING -> IDLE or forgotten.
//
//   IDLE     -- copies lack, and this peer ranks high enough (keep_judge) -->  COPYING   (keep_next)
//   IDLE     -- nobody wants it for linger_ms, or room is needed -->           REMOVING  (keep_next, keep_make_room)
//   COPYING, REMOVING  -- keep_done -->                                        IDLE
//   any      -- the last claim on it goes -->                                  forgotten
//
// Invariants:
//   1. an object has an entry while a member stores or wants it (a copy or removal in progress ends with keep_done);
//   2. this peer removes only unwanted objects, orphans, and those with enough copies on other peers and enough hosts,
//      even after all peers that may remove theirs first have done so (keep_is_spare);
//   3. an absent holder's copy counts until copying costs less than waiting, since the holder may return;
//   4. frequent operations never iterate over all objects: those with a due check are in a heap (queue.c), named claims
//      in lists (names.c), and totals are updated with each change (recount).
#include "mesh/store/keep/keep.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "mesh/store/keep/keep_parts.h"

enum { RETRY_MS = 5000, RETRY_DOUBLINGS = 7, SMALL_BYTES = 1 << 20 };

static bool grow(void **array, uint32_t *room, uint32_t count, size_t element)
{
    if (count < *room) return true;
    const uint32_t more = *room ? 2 * *room : 64;
    void *grown = realloc(*array, more * element);
    if (!grown) return false;
    *array = grown;
    *room = more;
    return true;
}

static struct member *member_of(struct keep *k, const struct core_id *id, uint64_t now_ms)
{
    const int64_t found = table_find(&k->by_id, k->members, sizeof *k->members, id);
    if (found >= 0) return &k->members[found];
    void *members = k->members;
    if (!grow(&members, &k->member_room, k->member_count, sizeof *k->members)) return NULL;
    k->members = members;
    // A member known only from others' statements: absent as of now.
    k->members[k->member_count] = (struct member){.id = *id, .gone_ms = now_ms ? now_ms : 1};
    if (!table_enter(&k->by_id, k->members, sizeof *k->members, k->member_count)) return NULL;
    return &k->members[k->member_count++];
}

enum core_err keep_open(struct keep **out, const struct keep_options *options)
{
    struct keep *k = calloc(1, sizeof *k);
    *out = k;
    if (!k) return CORE_ERR_NO_MEMORY;
    k->options = *options;
    struct keep_options *o = &k->options;
    if (!o->first_ms) o->first_ms = 15000;
    if (!o->per_gb_ms) o->per_gb_ms = 20000;
    if (!o->copying) o->copying = 2;
    if (!o->linger_ms) o->linger_ms = 10000;
    k->claim_count = 1;
    void *claims = NULL;
    struct member *self = NULL;
    if (grow(&claims, &k->claim_room, 1, sizeof *k->claims)) self = member_of(k, &o->self, 1);
    k->claims = claims;
    if (!self) {
        keep_close(k);
        *out = NULL;
        return CORE_ERR_NO_MEMORY;
    }
    self->gone_ms = 0;
    return CORE_ERR_OK;
}

void keep_close(struct keep *k)
{
    if (!k) return;
    for (uint32_t i = 1; k->claims && i < k->claim_count; i++) free(k->claims[i].name);
    free(k->named);
    free(k->queue);
    free(k->spares);
    free(k->claims);
    free(k->objects);
    free(k->members);
    table_close(&k->by_id);
    table_close(&k->by_root);
    free(k);
}

// One that is being copied or removed is due when that is over.
static void due(struct keep *k, struct object *o, uint64_t at_ms)
{
    if (o->state != OBJECT_IDLE || at_ms >= o->due_ms) return;
    o->due_ms = at_ms;
    queue_sort(k, o);
}

// ---- claims ----

static bool grow_numbers(uint32_t **numbers, uint32_t room)
{
    uint32_t *grown = realloc(*numbers, room * sizeof *grown);
    if (grown) *numbers = grown;
    return grown;
}

static struct object *object_of(struct keep *k, const struct core_hash *root, uint64_t size)
{
    const int64_t found = table_find(&k->by_root, k->objects, sizeof *k->objects, root);
    if (found >= 0) return &k->objects[found];
    void *objects = k->objects;
    uint32_t room = k->room;
    const bool fits = grow(&objects, &room, k->count, sizeof *k->objects);
    k->objects = objects;
    if (!fits || (room > k->room && !(grow_numbers(&k->queue, room) && grow_numbers(&k->spares, room)))) return NULL;
    k->room = room;
    k->objects[k->count] = (struct object){.root = *root, .size = size, .due_ms = UINT64_MAX};
    if (!table_enter(&k->by_root, k->objects, sizeof *k->objects, k->count)) return NULL;
    return &k->objects[k->count++];
}

static void set_spare(struct keep *k, struct object *o, bool spare)
{
    if (spare == (o->spare_at != 0)) return;
    if (spare) {
        k->spares[k->spare_count++] = (uint32_t)(o - k->objects);
        o->spare_at = k->spare_count;
        return;
    }
    const uint32_t last = k->spares[--k->spare_count];
    k->spares[o->spare_at - 1] = last;
    k->objects[last].spare_at = o->spare_at;
    o->spare_at = 0;
}

// Disk space of an object here, or of its expected copy: reduces the free space until that is measured and announced
// again.
static void count_bytes(struct keep *k, const struct object *o, bool more)
{
    uint64_t *bytes = o->own ? &k->own_bytes : &k->others_bytes, *free = &k->members[KEEP_SELF].free;
    if (!o->here && o->state != OBJECT_COPYING) return;
    const uint64_t size = keep_disk_bytes(k, o->size);
    *bytes += more ? size : -size;
    *free = !more ? *free + size : *free > size ? *free - size : 0;
}

static void set_state(struct keep *k, struct object *o, enum object_state state)
{
    count_bytes(k, o, false);
    o->state = state;
    count_bytes(k, o, true);
}

// Updates an object's state after a change of its claims or size.
static void recount(struct keep *k, struct object *o, uint64_t size)
{
    bool pinned = false, orphaned = false;
    uint32_t elsewhere = 0;
    count_bytes(k, o, false);
    o->size = size;
    o->wanted = 0;
    o->here = o->own = false;
    o->confined = o->orphan = true;
    for (const struct claim *c = claim_at(k, o->claims); c; c = claim_at(k, c->next)) {
        const bool self = c->member == KEEP_SELF;
        if (!c->holds && c->copies > o->wanted) o->wanted = c->copies;
        o->here |= self && c->holds;
        o->own |= self && !c->holds;
        pinned |= self && claim_pins(c);
        o->confined &= c->holds || (c->name && c->name->keepers.count);
        o->orphan &= c->holds || (k->members[c->member].gone_ms && k->members[c->member].expired);
        elsewhere += !self && c->holds && !k->members[c->member].gone_ms && member_keeps(k, &k->members[c->member]);
        orphaned |= claim_is_orphan(k, c);
    }
    o->confined &= o->wanted > 0;
    o->orphan &= o->wanted > 0;
    k->inherits |= orphaned && o->here;
    count_bytes(k, o, true);
    set_spare(k, o, o->here && !pinned && (elsewhere >= o->wanted || o->orphan));
}

// Its last claim was removed.
static void forget_object(struct keep *k, struct object *o)
{
    const uint32_t number = (uint32_t)(o - k->objects), last = k->count - 1;
    check(!o->claims);
    if (o->state == OBJECT_COPYING) k->copying -= o->share;
    set_state(k, o, OBJECT_IDLE);
    o->due_ms = UINT64_MAX;
    queue_sort(k, o);
    table_remove(&k->by_root, k->objects, sizeof *k->objects, number);
    if (number != last) {
        table_moved(&k->by_root, k->objects, sizeof *k->objects, last, number);
        *o = k->objects[last];
        if (o->queue_at) k->queue[o->queue_at - 1] = number;
        if (o->spare_at) k->spares[o->spare_at - 1] = number;
        for (const struct claim *c = claim_at(k, o->claims); c; c = claim_at(k, c->next))
            if (c->name) c->name->object = number;
    }
    k->count = last;
}

static bool is_called(const struct claim *c, struct slice name)
{
    return c->name && c->name->size == name.size && memcmp(c->name->text, name.data, name.size) == 0;
}

static bool is_claim(const struct claim *c, uint32_t member, const struct inventory_record *r)
{
    const bool holds = r->kind == INVENTORY_HOLDS || r->kind == INVENTORY_DROPS;
    if (c->member != member || c->holds != holds) return false;
    return holds || (r->name.size ? is_called(c, r->name) : !c->name);
}

static struct name *name_of(struct keep *k, const struct object *o, struct slice text)
{
    struct name *n = names_reserve(k) ? malloc(sizeof *n + text.size) : NULL;
    if (!n) return NULL;
    *n = (struct name){.object = (uint32_t)(o - k->objects), .size = (uint8_t)text.size};
    memcpy(n->text, text.data, text.size);
    return n;
}

static bool add_claim(struct keep *k, struct object *o, uint32_t member, const struct inventory_record *r)
{
    uint32_t beside = 0;
    for (uint32_t i = o->claims; i; i = k->claims[i].next) {
        struct claim *c = &k->claims[i];
        if (is_called(c, r->name)) beside = i;
        if (!is_claim(c, member, r)) continue;
        c->copies = r->copies;
        if (c->name) c->name->keepers = r->keepers;
        names_change(k, i, r->what);
        c->told = k->members[member].telling;
        return true;
    }
    struct name *name = r->name.size ? name_of(k, o, r->name) : NULL;
    uint32_t number = k->claim_free;
    if (number) {
        k->claim_free = k->claims[number].next;
    } else {
        void *claims = k->claims;
        if (grow(&claims, &k->claim_room, k->claim_count, sizeof *k->claims)) number = k->claim_count++;
        k->claims = claims;
    }
    if (!number || (r->name.size && !name)) {
        free(name);
        return false;
    }
    k->claims[number] = (struct claim){.next = o->claims,
                                       .member = member,
                                       .since_s = r->since_s,
                                       .name = name,
                                       .copies = r->copies,
                                       .what = r->what,
                                       .holds = r->kind == INVENTORY_HOLDS,
                                       .told = k->members[member].telling};
    if (name) name->keepers = r->keepers;
    if (name) names_enter(k, number, beside);
    o->claims = number;
    k->members[member].claims++;
    return true;
}

static void unlink_claim(struct keep *k, uint32_t *link)
{
    const uint32_t number = *link;
    struct claim *c = &k->claims[number];
    *link = c->next;
    if (c->name) names_leave(k, number);
    k->members[c->member].claims--;
    free(c->name);
    *c = (struct claim){.next = k->claim_free};
    k->claim_free = number;
}

static void drop_claim(struct keep *k, uint32_t member, const struct inventory_record *r, uint64_t now_ms)
{
    const int64_t found = table_find(&k->by_root, k->objects, sizeof *k->objects, &r->root);
    if (found < 0) return;
    struct object *o = &k->objects[found];
    for (uint32_t *link = &o->claims; *link; link = &k->claims[*link].next) {
        if (!is_claim(&k->claims[*link], member, r)) continue;
        unlink_claim(k, link);
        break;
    }
    recount(k, o, o->size);
    due(k, o, now_ms);
    if (!o->claims) forget_object(k, o);
}

// ---- what it is told ----

// Call it when a member's state or space has changed: that may decide whether ephemeral members' copies count.
static void find_lasting_room(struct keep *k, uint64_t now_ms)
{
    bool found = false, ephemeral = false;
    for (const struct member *m = k->members; m < k->members + k->member_count; m++) {
        found |= !m->ephemeral && !m->gone_ms && m->room;
        ephemeral |= m->ephemeral;
    }
    if (found == k->lasting_room) return;
    k->lasting_room = found;
    for (uint32_t i = 0; ephemeral && i < k->count; i++) {
        recount(k, &k->objects[i], k->objects[i].size);
        due(k, &k->objects[i], now_ms);
    }
}

enum core_err keep_told(struct keep *k, const struct inventory_batch *batch, uint64_t now_ms)
{
    struct member *m = member_of(k, &batch->member, now_ms);
    if (!m) return CORE_ERR_NO_MEMORY;
    const bool offered = m->room > 0;
    m->room = batch->room;
    m->free = batch->free;
    if (offered != (m->room > 0)) find_lasting_room(k, now_ms);
    const uint32_t member = (uint32_t)(m - k->members);
    struct reader r = reader_over(batch->records.data, batch->records.size);
    struct inventory_record record;
    while (inventory_record_read(&r, &record)) {
        if (record.kind == INVENTORY_DROPS || record.kind == INVENTORY_LETS_GO) {
            drop_claim(k, member, &record, now_ms);
            continue;
        }
        struct object *o = object_of(k, &record.root, record.size);
        if (!o || !add_claim(k, o, member, &record)) return CORE_ERR_NO_MEMORY;
        // The only size that was announced; a member that wants an object for a run may not know it.
        recount(k, o, record.size && (member == KEEP_SELF || !o->size) ? record.size : o->size);
        due(k, o, now_ms);
    }
    return CORE_ERR_OK;
}

void keep_renew(struct keep *k, const struct core_id *id)
{
    const int64_t member = table_find(&k->by_id, k->members, sizeof *k->members, id);
    if (member >= 0) k->members[member].telling++;
}

void keep_forget_older(struct keep *k, const struct core_id *id, uint64_t now_ms)
{
    const int64_t member = table_find(&k->by_id, k->members, sizeof *k->members, id);
    if (member < 0) return;
    const uint8_t telling = k->members[member].telling;
    // Downwards, since the last one takes the place of one that goes.
    for (uint32_t i = k->count; i > 0 && k->members[member].claims; i--) {
        struct object *o = &k->objects[i - 1];
        bool any = false;
        for (uint32_t *link = &o->claims; *link;) {
            const bool its = k->claims[*link].member == member && k->claims[*link].told != telling;
            any |= its;
            if (its)
                unlink_claim(k, link);
            else
                link = &k->claims[*link].next;
        }
        if (!any) continue;
        recount(k, o, o->size);
        due(k, o, now_ms);
        if (!o->claims) forget_object(k, o);
    }
}

// The member's state has changed: its objects are due.
static void judge_again(struct keep *k, const struct member *m, uint64_t now_ms)
{
    const uint32_t member = (uint32_t)(m - k->members);
    for (uint32_t i = 0; m->claims && i < k->count; i++) {
        const struct claim *c = claim_at(k, k->objects[i].claims);
        while (c && c->member != member) c = claim_at(k, c->next);
        if (!c) continue;
        recount(k, &k->objects[i], k->objects[i].size);
        due(k, &k->objects[i], now_ms);
    }
}

enum core_err keep_member(struct keep *k, const struct keep_member *told, uint64_t now_ms)
{
    struct member *m = member_of(k, &told->id, now_ms);
    if (!m) return CORE_ERR_NO_MEMORY;
    const bool gone = !told->alive || told->left;
    const bool same = gone == (m->gone_ms != 0) && told->left == m->left && hash_equal(&told->host, &m->host) &&
                      told->site == m->site && told->ephemeral == m->ephemeral;
    m->host = told->host;
    m->site = told->site;
    m->left = told->left;
    m->ephemeral = told->ephemeral;
    m->gone_ms = !gone ? 0 : m->gone_ms ? m->gone_ms : now_ms ? now_ms : 1;
    if (same) return CORE_ERR_OK;
    if (m->room) find_lasting_room(k, now_ms);
    judge_again(k, m, now_ms);
    return CORE_ERR_OK;
}

void keep_member_expired(struct keep *k, const struct core_id *id, bool expired, uint64_t now_ms)
{
    const int64_t member = table_find(&k->by_id, k->members, sizeof *k->members, id);
    if (member < 0 || k->members[member].expired == expired) return;
    k->members[member].expired = expired;
    judge_again(k, &k->members[member], now_ms);
}

void keep_member_forget(struct keep *k, const struct core_id *id, uint64_t now_ms)
{
    const int64_t found = table_find(&k->by_id, k->members, sizeof *k->members, id);
    if (found <= KEEP_SELF) return;
    const uint32_t member = (uint32_t)found, last = k->member_count - 1;
    while (k->members[member].claims) {  // twice where the number of a log has wrapped around
        keep_renew(k, id);
        keep_forget_older(k, id, now_ms);
    }
    table_remove(&k->by_id, k->members, sizeof *k->members, member);
    k->member_count = last;
    if (member == last) return;
    k->members[member] = k->members[last];
    table_moved(&k->by_id, k->members, sizeof *k->members, last, member);
    for (uint32_t i = 1; k->members[member].claims && i < k->claim_count; i++)
        if (k->claims[i].member == last) k->claims[i].member = member;
}

// ---- what it asks for ----

static void begin(struct keep *k, struct object *o, const struct keep_task *task)
{
    set_state(k, o, task->kind == KEEP_COPY ? OBJECT_COPYING : OBJECT_REMOVING);
    o->due_ms = UINT64_MAX;
    queue_sort(k, o);
    o->share = o->size && o->size <= SMALL_BYTES ? 1 : KEEP_SMALL;
    if (task->kind == KEEP_COPY) k->copying += o->share;
}

bool keep_next(struct keep *k, uint64_t now_ms, struct keep_task *task)
{
    while (keep_next_ms(k) <= now_ms) {
        struct object *o = &k->objects[k->queue[0]];
        const bool task_now = keep_judge(k, o, now_ms, task), waits = k->full && task->kind == KEEP_COPY;
        k->judged++;
        if (task_now && !waits) {
            begin(k, o, task);
            return true;
        }
        if (task_now) o->due_ms = now_ms + RETRY_MS;
        check(o->due_ms > now_ms);
        queue_sort(k, o);
    }
    return false;
}

void keep_own_free(struct keep *k, uint64_t bytes)
{
    k->members[KEEP_SELF].free = bytes;
}

void keep_full(struct keep *k, bool full)
{
    k->full = full;
}

void keep_arrived(struct keep *k, const struct core_hash *root)
{
    const int64_t found = table_find(&k->by_root, k->objects, sizeof *k->objects, root);
    struct object *o = found < 0 ? NULL : &k->objects[found];
    if (!o || o->state != OBJECT_COPYING) return;
    k->copying -= o->share;
    o->share = 0;
}

void keep_done(struct keep *k, const struct core_hash *root, enum core_err err, uint64_t now_ms)
{
    const int64_t found = table_find(&k->by_root, k->objects, sizeof *k->objects, root);
    if (found < 0) return;
    struct object *o = &k->objects[found];
    if (o->state == OBJECT_COPYING) k->copying -= o->share;
    set_state(k, o, OBJECT_IDLE);
    o->tries = err ? (uint8_t)(o->tries + (o->tries < RETRY_DOUBLINGS)) : 0;
    o->due_ms = UINT64_MAX;
    due(k, o, err ? now_ms + ((uint64_t)RETRY_MS << (o->tries - 1)) : now_ms);
}

uint64_t keep_next_ms(const struct keep *k)
{
    const bool rests = !k->queued || k->copying >= k->options.copying * KEEP_SMALL;
    return rests ? UINT64_MAX : k->objects[k->queue[0]].due_ms;
}

bool keep_make_room(struct keep *k, uint64_t now_ms, struct keep_task *task)
{
    (void)now_ms;
    for (int spare = 0; spare < 2; spare++) {
        for (uint32_t i = 0; i < k->spare_count; i++) {
            struct object *o = &k->objects[k->spares[i]];
            if (o->state != OBJECT_IDLE || (spare ? !keep_is_spare(k, o) : o->wanted > 0)) continue;
            *task = (struct keep_task){KEEP_REMOVE, o->root, o->size};
            begin(k, o, task);
            return true;
        }
    }
    return false;
}

bool keep_drop_orphan(struct keep *k, struct keep_task *task)
{
    for (uint32_t i = 0; i < k->spare_count; i++) {
        struct object *o = &k->objects[k->spares[i]];
        if (o->state != OBJECT_IDLE || !o->orphan) continue;
        *task = (struct keep_task){KEEP_REMOVE, o->root, o->size};
        begin(k, o, task);
        return true;
    }
    return false;
}
