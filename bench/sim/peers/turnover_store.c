// The store of one peer among ephemeral members: mesh/store/keep, driven as node/store/keeper.c does.
#include <stdio.h>
#include <stdlib.h>

#include "core/check.h"
#include "bench/sim/peers/turnover_world.h"

enum { COPY_US = 200000, NAMES = 50 };  // names repeat, as those of a script's results do
#define ROOM (UINT64_C(1) << 40)

struct core_hash turnover_object(const struct turnover_peer *owner)
{
    return hash_bytes(owner->key.id.bytes, CORE_ID_SIZE);
}

static void tell(const struct turnover_peer *from, struct turnover_peer *to, struct slice records)
{
    const struct inventory_batch batch = {.member = from->key.id, .room = ROOM, .free = ROOM, .records = records};
    const enum core_err err = to->keep ? keep_told(to->keep, &batch, turnover_ms(to->world)) : CORE_ERR_OK;
    check(!err);
}

static void say(struct turnover_peer *n, const struct inventory_record *record)
{
    uint8_t bytes[INVENTORY_RECORD_MAX];
    struct writer w = writer_over(bytes, sizeof bytes);
    inventory_record_write(&w, record);
    for (uint32_t i = 0; i < n->world->arrived; i++) tell(n, &n->world->peers[i], (struct slice){bytes, w.size});
}

void turnover_store_open(struct turnover_peer *n)
{
    const enum core_err err = keep_open(&n->keep, &(struct keep_options){.self = n->key.id});
    check(!err);
    for (struct turnover_peer *other = n->world->peers; other < n->world->peers + n->world->arrived; other++) {
        if (!other->keep) continue;
        tell(n, other, (struct slice){0});
        tell(other, n, (struct slice){0});
    }
}

void turnover_store_put(struct turnover_peer *n)
{
    char name[16];
    struct inventory_record record = {
        .kind = INVENTORY_HOLDS, .root = turnover_object(n), .size = TURNOVER_OBJECT_BYTES, .copies = KEEP_COPIES};
    say(n, &record);
    record.kind = INVENTORY_WANTS;
    record.name = (struct slice){(const uint8_t *)name, (size_t)snprintf(name, sizeof name, "out%u", n->index % NAMES)};
    say(n, &record);
    n->stored = true;
    n->world->report->objects++;
}

// The copy succeeds if a running peer still has the object.
void turnover_store_copied(struct turnover_peer *n, const struct core_hash *root)
{
    const struct turnover *w = n->world;
    struct keep_claim c;
    bool given = false;
    for (uint32_t i = 0; keep_claim_at(n->keep, root, i, &c); i++)
        given |= c.holds && w->peers[sim_find(&w->sim, &c.member)].peer;
    if (given)
        say(n, &(struct inventory_record){.kind = INVENTORY_HOLDS, .root = *root, .size = TURNOVER_OBJECT_BYTES});
    keep_done(n->keep, root, given ? CORE_ERR_OK : CORE_ERR_NOT_FOUND, turnover_ms(w));
}

// Records for the peer's inventory; they are said after keep_inherit has returned.
struct inherited {
    uint8_t bytes[64 * INVENTORY_RECORD_MAX];
    struct writer w;
};

static void collect(void *inherited, const struct inventory_record *record)
{
    inventory_record_write(&((struct inherited *)inherited)->w, record);
}

static void inherit(struct turnover_peer *n)
{
    struct inherited all;
    struct inventory_record record;
    all.w = writer_over(all.bytes, sizeof all.bytes);
    if (n->world->options->broken != TURNOVER_INHERITS_NOTHING) keep_inherit(n->keep, collect, &all);
    check(!all.w.overflowed);
    for (struct reader r = reader_over(all.bytes, all.w.size); inventory_record_read(&r, &record);) say(n, &record);
}

static void follow_members(struct turnover_peer *n, uint64_t now_ms)
{
    const struct gossip *g = peer_gossip(n->peer);
    struct gossip_member m;
    struct keep_member known;
    for (uint32_t i = 0; i < gossip_member_count(g); i++) {
        gossip_member_at(g, i, &m);
        known = (struct keep_member){.id = m.id,
                                     .host = m.host,
                                     .alive = m.state <= GOSSIP_SUSPECT,
                                     .left = m.state == GOSSIP_LEFT,
                                     .ephemeral = m.ephemeral};
        const enum core_err err = keep_member(n->keep, &known, now_ms);
        check(!err);
    }
    inherit(n);
    for (uint32_t i = 0; keep_member_at(n->keep, i, &known); i++)
        if (known.ephemeral && !gossip_member_find(g, &known.id, &m)) keep_member_forget(n->keep, &known.id, now_ms);
}

void turnover_store_second(struct turnover_peer *n, uint64_t now_ms)
{
    struct keep_task task;
    follow_members(n, now_ms);
    while (keep_next(n->keep, now_ms, &task)) {
        if (task.kind == KEEP_REMOVE) {
            say(n, &(struct inventory_record){.kind = INVENTORY_DROPS, .root = task.root});
            keep_done(n->keep, &task.root, CORE_ERR_OK, now_ms);
            continue;
        }
        struct turnover_work *work = malloc(sizeof *work);
        check(work);
        *work = (struct turnover_work){.root = task.root};
        sim_push(&n->world->sim, (struct sim_event){.kind = TURNOVER_COPIED, .node = n->index, .data = work},
                 COPY_US + sim_chance(&n->world->sim, 5 * COPY_US));
    }
}
