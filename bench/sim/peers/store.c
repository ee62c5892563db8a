// World of store.h. All peers receive inventories within seconds and detect absent members; the mesh mode tests
// messages, views and their faults. The options set the speed of disks and links.
#include "bench/sim/peers/store.h"

#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "bench/sim/world.h"
#include "mesh/store/keep/keep.h"

enum { GROUPS = 4, NOTICE_MS = 6000, DAY_MS = 24 * 3600 * 1000, SETTLE_MS = 15 * 60 * 1000, TOLD_MAX = 256 };
// How long a word takes to the peers of each group.
static const uint32_t delays_ms[GROUPS] = {200, 500, 1100, 2500};

struct peer {
    struct core_id id;
    struct core_hash host;
    uint64_t site;
    struct keep *keep;
    uint64_t used;
    bool *holds;  // objects, by number: the truth
};

enum event_kind { EVENT_TOLD = SIM_OWN, EVENT_COPIED, EVENT_LEAVES, EVENT_NOTICED };

// A published batch; `other` of its event is the receiving group.
struct told {
    struct core_id id;  // the sender
    uint64_t room, free;
    uint32_t size;  // of the records
    uint8_t records[TOLD_MAX];
};

struct thing {
    struct core_hash root;
    struct core_id owner;
    uint64_t lacking_ms;  // 0: there are enough copies
    uint64_t excuse_ms;   // an earlier loss is excused
    bool lost;
};

struct world {
    const struct store_options *o;
    struct store_report *report;
    struct sim_world sim;  // a life is one peer's in a place
    struct peer *peers;
    struct thing *things;
    uint64_t room, window_ms;
    uint32_t lives;
    uint64_t *repairs;
    uint32_t repair_count, repair_room;
    struct hash_state trace;
};

__attribute__((format(printf, 2, 3))) static void fail(struct world *w, const char *format, ...)
{
    if (w->report->failed) return;
    va_list args;
    va_start(args, format);
    vsnprintf(w->report->what, sizeof w->report->what, format, args);
    va_end(args);
    w->report->failed = true;
}

static uint64_t now_ms(const struct world *w)
{
    return w->sim.now_us / 1000;
}

static void push(struct world *w, uint64_t in_ms, struct sim_event e)
{
    e.life = w->sim.peers[e.node].life;
    sim_push(&w->sim, e, 1000 * in_ms);
}

// ---- the truth ----

static uint32_t copies_of(const struct world *w, uint32_t thing)
{
    uint32_t copies = 0;
    for (uint32_t i = 0; i < w->o->nodes; i++) copies += w->peers[i].holds[thing];
    return copies;
}

static void copy_came(struct world *w, uint32_t thing)
{
    struct thing *t = &w->things[thing];
    if (!t->lacking_ms || copies_of(w, thing) < w->o->copies) return;
    if (w->repair_count == w->repair_room) {
        w->repair_room = w->repair_room ? 2 * w->repair_room : 256;
        w->repairs = realloc(w->repairs, w->repair_room * sizeof *w->repairs);
        check(w->repairs);
    }
    if (now_ms(w) > SETTLE_MS) w->repairs[w->repair_count++] = now_ms(w) - t->lacking_ms;
    t->lacking_ms = 0;
}

static void copy_went(struct world *w, uint32_t thing)
{
    struct thing *t = &w->things[thing];
    const uint32_t copies = copies_of(w, thing);
    if (copies < w->o->copies) {
        if (!t->lacking_ms) t->lacking_ms = now_ms(w);
        // Each that goes has to be made anew.
        if (t->excuse_ms < now_ms(w) + w->window_ms) t->excuse_ms = now_ms(w) + w->window_ms;
    }
    if (copies > 0 || t->lost) return;
    t->lost = true;
    w->report->lost++;
    if (now_ms(w) >= t->excuse_ms)
        fail(w, "object %u was lost %llu s after a copy went; one takes %llu s to make", thing,
             (unsigned long long)(now_ms(w) - t->lacking_ms) / 1000, (unsigned long long)w->window_ms / 1000);
}

// ---- what peers tell ----

static void run(struct world *w, uint32_t peer);

static void hear_one(struct world *w, struct peer *p, const struct told *told)
{
    const struct inventory_batch batch = {
        .member = told->id, .room = told->room, .free = told->free, .records = {told->records, told->size}};
    check(!keep_told(p->keep, &batch, now_ms(w)));
}

// To this peer itself at once.
static void tell(struct world *w, uint32_t peer, const struct inventory_record *record)
{
    struct peer *p = &w->peers[peer];
    struct told told = {.id = p->id, .room = w->room, .free = w->room > p->used ? w->room - p->used : 0};
    struct writer out = writer_over(told.records, sizeof told.records);
    inventory_record_write(&out, record);
    check(!out.overflowed);
    told.size = (uint32_t)out.size;
    for (uint32_t group = 0; group < GROUPS; group++) {
        struct told *copy = malloc(sizeof *copy);
        check(copy);
        *copy = told;
        push(w, delays_ms[group], (struct sim_event){.kind = EVENT_TOLD, .node = peer, .other = group, .data = copy});
    }
    hear_one(w, p, &told);
}

static void hear(struct world *w, const struct sim_event *e)
{
    const struct told *told = e->data;
    for (uint32_t i = e->other; i < w->o->nodes; i += GROUPS) {
        if (id_equal(&w->peers[i].id, &told->id)) continue;
        hear_one(w, &w->peers[i], told);
        run(w, i);
    }
}

static uint32_t thing_of(const struct world *w, const struct core_hash *root)
{
    uint32_t number;
    memcpy(&number, root->bytes + 28, sizeof number);
    check(number < w->o->objects && hash_equal(&w->things[number].root, root));
    return number;
}

static bool begin_copy(struct world *w, uint32_t peer, const struct keep_task *task)
{
    const uint32_t thing = thing_of(w, &task->root);
    for (uint32_t i = 0; i < w->o->nodes; i++) {
        if (!w->peers[i].holds[thing]) continue;
        push(w, 100 + task->size / w->o->bytes_per_ms,
             (struct sim_event){
                 .kind = EVENT_COPIED, .node = peer, .other = i, .connection = w->sim.peers[i].life, .number = thing});
        return true;
    }
    return false;
}

static void run(struct world *w, uint32_t peer)
{
    struct peer *p = &w->peers[peer];
    struct keep_task task;
    while (keep_next(p->keep, now_ms(w), &task)) {
        const uint32_t thing = thing_of(w, &task.root);
        if (task.kind == KEEP_COPY) {
            if (!begin_copy(w, peer, &task)) keep_done(p->keep, &task.root, CORE_ERR_NOT_FOUND, now_ms(w));
            continue;
        }
        fail(w, "a peer removes object %u, which is wanted", thing);
        keep_done(p->keep, &task.root, CORE_ERR_OK, now_ms(w));
    }
    const uint64_t next_ms = keep_next_ms(p->keep);
    if (next_ms < UINT64_MAX) sim_tick_at(&w->sim, peer, 1000 * (next_ms > now_ms(w) ? next_ms : now_ms(w) + 1));
}

static void copied(struct world *w, const struct sim_event *e)
{
    struct peer *p = &w->peers[e->node];
    const uint32_t object = (uint32_t)e->number;
    struct thing *t = &w->things[object];
    const uint64_t ms = now_ms(w);
    const bool lives = sim_lives(&w->sim, e);
    if (!lives || w->sim.peers[e->other].life != e->connection) {
        // The source or the target of a copy has left: the next peer in order starts again.
        if (t->excuse_ms < now_ms(w) + 2 * w->window_ms) t->excuse_ms = now_ms(w) + 2 * w->window_ms;
        if (!lives) return;
        keep_done(p->keep, &t->root, CORE_ERR_UNREACHABLE, now_ms(w));
        run(w, e->node);
        return;
    }
    p->holds[object] = true;
    p->used += w->o->size;
    w->report->copied++;
    w->report->moved += now_ms(w) > SETTLE_MS;
    hash_add(&w->trace, &object, sizeof object);
    hash_add(&w->trace, &ms, sizeof ms);
    copy_came(w, object);
    tell(w, e->node, &(struct inventory_record){.kind = INVENTORY_HOLDS, .root = t->root, .size = w->o->size});
    keep_done(p->keep, &t->root, CORE_ERR_OK, now_ms(w));
    run(w, e->node);
}

// ---- who comes and goes ----

static void introduce(struct world *w, struct peer *to, const struct peer *who, bool alive)
{
    const struct keep_member m = {.id = who->id, .host = who->host, .site = who->site, .alive = alive};
    check(!keep_member(to->keep, &m, now_ms(w)));
}

static void tell_all_of(struct world *w, struct peer *to, const struct core_id *id, uint64_t used,
                        const struct inventory_record *record)
{
    uint8_t bytes[INVENTORY_RECORD_MAX];
    struct writer out = writer_over(bytes, sizeof bytes);
    if (record) inventory_record_write(&out, record);
    const struct inventory_batch batch = {
        .member = *id, .room = w->room, .free = w->room > used ? w->room - used : 0, .records = {bytes, out.size}};
    check(!keep_told(to->keep, &batch, now_ms(w)));
}

// A new peer with an empty disk replaces this one. It gets the inventories from its neighbours.
static void arrive(struct world *w, uint32_t place, bool first)
{
    struct peer *p = &w->peers[place];
    w->sim.peers[place] = (struct sim_peer){.up = true, .life = ++w->lives};
    keep_close(p->keep);
    memset(p->holds, 0, w->o->objects * sizeof *p->holds);
    const uint32_t host = w->o->hosts ? place % w->o->hosts : place;
    *p = (struct peer){.holds = p->holds, .site = 1 + host % w->o->sites};
    uint64_t seed[3] = {w->o->seed, w->lives, 0};
    const struct core_hash id = hash_bytes(seed, sizeof seed);
    memcpy(p->id.bytes, id.bytes, sizeof p->id.bytes);
    seed[1] = w->o->hosts ? host : w->lives;
    seed[2] = 1;
    p->host = hash_bytes(seed, sizeof seed);
    check(!keep_open(&p->keep, &(struct keep_options){.self = p->id}));
    introduce(w, p, p, true);
    tell_all_of(w, p, &p->id, 0, NULL);
    if (first) return;
    for (uint32_t i = 0; i < w->o->nodes; i++) {
        struct peer *other = &w->peers[i];
        if (i == place) continue;
        introduce(w, p, other, true);
        introduce(w, other, p, true);
        tell_all_of(w, p, &other->id, other->used, NULL);
        tell_all_of(w, other, &p->id, 0, NULL);
    }
    for (uint32_t k = 0; k < w->o->objects; k++) {
        const struct thing *t = &w->things[k];
        const struct inventory_record wants = {
            .kind = INVENTORY_WANTS, .root = t->root, .size = w->o->size, .copies = (uint8_t)w->o->copies};
        const struct inventory_record holds = {.kind = INVENTORY_HOLDS, .root = t->root, .size = w->o->size};
        tell_all_of(w, p, &t->owner, 0, &wants);
        for (uint32_t i = 0; i < w->o->nodes; i++)
            if (w->peers[i].holds[k]) tell_all_of(w, p, &w->peers[i].id, w->peers[i].used, &holds);
    }
    run(w, place);
}

static void schedule_leaving(struct world *w)
{
    const double a_day = (double)w->o->nodes * w->o->leaving / 100;
    if (a_day <= 0) return;
    const double u = ((double)rng_u32(&w->sim.rng) + 1) / 4294967296.0;
    push(w, 1 + (uint64_t)(-log(u) / a_day * DAY_MS), (struct sim_event){.kind = EVENT_LEAVES});
}

static void leaves(struct world *w)
{
    const uint32_t place = (uint32_t)rng_below(&w->sim.rng, w->o->nodes);
    struct peer *p = &w->peers[place];
    w->report->left++;
    struct keep_member *gone = malloc(sizeof *gone);
    check(gone);
    *gone = (struct keep_member){.id = p->id};
    push(w, NOTICE_MS, (struct sim_event){.kind = EVENT_NOTICED, .node = place, .data = gone});
    bool *held = malloc(w->o->objects * sizeof *held);
    check(held);
    memcpy(held, p->holds, w->o->objects * sizeof *held);
    arrive(w, place, false);
    for (uint32_t k = 0; k < w->o->objects; k++)
        if (held[k]) copy_went(w, k);
    free(held);
    schedule_leaving(w);
}

static void noticed(struct world *w, const struct keep_member *gone)
{
    for (uint32_t i = 0; i < w->o->nodes; i++) {
        check(!keep_member(w->peers[i].keep, gone, now_ms(w)));
        run(w, i);
    }
}

// ---- the whole ----

static void build(struct world *w)
{
    const struct store_options *o = w->o;
    w->peers = calloc(o->nodes, sizeof *w->peers);
    w->things = calloc(o->objects, sizeof *w->things);
    check(w->peers && w->things);
    // What notices, waits, tells and copies, as keep.h's defaults and this world have it; a disk may be busy with
    // another copy first.
    const uint64_t copy_ms = 100 + o->size / o->bytes_per_ms;
    w->window_ms = NOTICE_MS + 15000 + o->size / 1000000 * 20 + 2 * delays_ms[GROUPS - 1] + 2 * copy_ms + 1000;
    w->room = (uint64_t)((double)o->size * o->objects * o->copies / o->nodes * o->room_percent / 100) + 2 * o->size;
    for (uint32_t i = 0; i < o->nodes; i++) {
        w->peers[i].holds = calloc(o->objects, sizeof(bool));
        check(w->peers[i].holds);
        arrive(w, i, true);
    }
    for (uint32_t i = 0; i < o->nodes; i++) {
        for (uint32_t k = 0; k < o->nodes; k++) {
            if (i == k) continue;
            introduce(w, &w->peers[i], &w->peers[k], true);
            tell_all_of(w, &w->peers[i], &w->peers[k].id, 0, NULL);
        }
    }
    for (uint32_t k = 0; k < o->objects; k++) {
        struct thing *t = &w->things[k];
        const uint64_t seed[2] = {o->seed, k};
        t->root = hash_bytes(seed, sizeof seed);
        memcpy(t->root.bytes + 28, &k, sizeof k);
        const uint32_t owner = (uint32_t)rng_below(&w->sim.rng, o->nodes);
        t->owner = w->peers[owner].id;
        t->lacking_ms = 1;
        t->excuse_ms = SETTLE_MS;
        w->peers[owner].holds[k] = true;
        w->peers[owner].used += o->size;
        tell(w, owner, &(struct inventory_record){.kind = INVENTORY_HOLDS, .root = t->root, .size = o->size});
        tell(w, owner,
             &(struct inventory_record){
                 .kind = INVENTORY_WANTS, .root = t->root, .size = o->size, .copies = (uint8_t)o->copies});
        run(w, owner);
    }
    schedule_leaving(w);
}

static int by_size(const void *a, const void *b)
{
    const uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return x < y ? -1 : x > y;
}

static void conclude(struct world *w)
{
    const struct store_options *o = w->o;
    struct store_report *r = w->report;
    uint64_t copies = 0;
    for (uint32_t k = 0; k < o->objects; k++) {
        const struct thing *t = &w->things[k];
        copies += copies_of(w, k);
        if (!t->lost && t->lacking_ms && now_ms(w) > t->excuse_ms + 10 * w->window_ms)
            fail(w, "object %u has had too few copies for %llu s", k,
                 (unsigned long long)(now_ms(w) - t->lacking_ms) / 1000);
    }
    r->copies_mean = (double)copies / o->objects;
    if (w->repair_count) {
        qsort(w->repairs, w->repair_count, sizeof *w->repairs, by_size);
        r->repair_ms_p50 = w->repairs[w->repair_count / 2];
        r->repair_ms_max = w->repairs[w->repair_count - 1];
    }
    // One copy goes, and the others all follow before it is made again (docs/store.md).
    const double again_ms = (double)(w->repair_count ? r->repair_ms_p50 : w->window_ms);
    const double rate = o->leaving / 100.0, within = rate * again_ms / DAY_MS;
    r->expected = o->objects * (double)o->days * o->copies * rate * pow(within, o->copies - 1);
    r->trace = hash_end(&w->trace);
}

bool store_run(const struct store_options *options, struct store_report *report)
{
    *report = (struct store_report){0};
    struct world w = {.o = options, .report = report};
    sim_open(&w.sim, NULL, &w, options->nodes, rng_from(options->seed, 0x73746f7265));
    hash_begin(&w.trace);
    build(&w);
    struct sim_event e;
    const uint64_t end_ms = (uint64_t)options->days * DAY_MS;
    while (!report->failed && timeline_next(&w.sim.timeline) <= 1000 * end_ms && sim_take(&w.sim, &e)) {
        report->events++;
        switch (e.kind) {
        case SIM_TICK:
            if (sim_tick_due(&w.sim, &e)) run(&w, e.node);
            break;
        case EVENT_TOLD: hear(&w, &e); break;
        case EVENT_COPIED: copied(&w, &e); break;
        case EVENT_LEAVES: leaves(&w); break;
        case EVENT_NOTICED: noticed(&w, e.data); break;
        }
        sim_done(&e);
    }
    conclude(&w);
    for (uint32_t i = 0; i < options->nodes; i++) {
        keep_close(w.peers[i].keep);
        free(w.peers[i].holds);
    }
    free(w.peers);
    free(w.things);
    free(w.repairs);
    sim_close(&w.sim);
    return !report->failed;
}
