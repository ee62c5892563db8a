// Recovery of this peer's own inventory. A home that was restored from its key, or from an older copy, has lost this
// peer's later records, and so the list of objects that it gave to the mesh. The other members have all of them,
// signed.
//
//   SILENT  the home was lost or copied (keeper_recall_open). Records become durable here, but aren't sent to others
//     -- QUIET_MS after the first member has listed what it knows, or QUIET_MOST_MS while others still send records -->
//     TELLS
//   TELLS   like any peer; a member that arrives later with missing records keeps them, and reports that
//           (INVENTORIES_FORGETS)
//
// In both states: a member lists more of this inventory than this peer has -> the peer requests all of it, from the
// first byte -> objects that it has at the end, but not in the part known to this home, are wanted again; objects
// removed meanwhile are removed -> a new epoch, which says up to where the lost one counts.
//
// While another process runs with this peer's key nothing is recovered: otherwise the two would answer each other
// forever.
#include <stdio.h>
#include <string.h>

#include "gossip/gossip.h"
#include "node/clock.h"
#include "node/home/self.h"
#include "node/net/network.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/store/keeper.h"

enum { QUIET_MS = 3000, QUIET_MOST_MS = 30000, ANSWER_MS = 10000, SHORT_HASH = 4 };

// Limit for epochs in others' lists, which aren't signed: so a lying member can't exhaust the epochs.
static const uint64_t epoch_most = UINT64_MAX / 2;

static const struct inventory *own_of(const struct keeper *k)
{
    return &k->inventories.items[0];
}

enum core_err keeper_recall_open(struct keeper *k)
{
    struct inventories *s = &k->inventories;
    const struct inventory own = *own_of(k);
    // Only a running peer writes the list of members, which users copy together with the home.
    const bool known = own.file_size > 0, lived = home_has(&k->rt->home, "members");
    // A copy that was started before, but hasn't recovered anything yet, is still the same copy.
    const bool copied = k->copied && known && s->origin.from != own.epoch;
    enum core_err err = CORE_ERR_OK;
    if (copied || (!known && lived)) {
        s->origin = (struct inventory_origin){INVENTORIES_FROM_NOW, known ? own.epoch : 0, known ? own.size : 0};
        err = inventories_renew(s, own.epoch, k->room, k->free, k->rt->now_ms);
    }
    k->recall = (struct recall){.started_s = node_wall_s(), .epoch = own_of(k)->epoch, .size = own_of(k)->size};
    s->silent = s->origin.from > 0;
    return err;
}

// ---- asking other members ----

static bool is_known(const struct keeper *k, const struct inventory *told)
{
    const struct inventory *own = own_of(k);
    if (told->epoch > own->epoch || told->other) return false;
    if (told->epoch == own->epoch) return told->size <= own->size || k->writing;
    return inventory_origin_covers(&k->inventories.origin, told->epoch, told->size);
}

static void ask(struct keeper *k)
{
    const struct recall *r = &k->recall;
    const struct inventory have = {.id = k->self->key.id, .epoch = r->at ? r->target.epoch : 0, .size = r->at};
    uint8_t bytes[INVENTORIES_ENTRY];
    struct message m;
    inventories_list_one(&have, bytes, &m);
    send_queue_send(k->network, &r->from, &m);
}

static void end_recall(struct recall *r)
{
    keep_close(r->all);
    keep_close(r->before);
    r->all = r->before = NULL;
}

// Chooses an epoch above those known to others. Epochs in between belong to the lost home, whose clock was ahead.
static void begin_epoch(struct keeper *k, uint64_t above)
{
    struct inventory_origin *origin = &k->inventories.origin;
    const uint64_t now = own_of(k)->epoch;
    if (above >= now && origin->from) origin->from = INVENTORIES_FROM_NOW;
    k->renew = true;
    k->renew_above = above > now ? above : now;
}

void keeper_recall_listed(struct keeper *k, const struct core_id *from, const struct inventory *told)
{
    struct recall *r = &k->recall;
    if (!r->listed_ms) r->listed_ms = k->rt->now_ms;
    if (r->all || !told->epoch || told->epoch > epoch_most || k->renew || is_known(k, told) ||
        gossip_is_doubled(peer_gossip(k->protocol->peer), k->rt->now_ms))
        return;
    if (!told->size) {  // only free space was announced
        begin_epoch(k, told->epoch);
        return;
    }
    const struct keep_options options = {.self = k->self->key.id};
    if (keep_open(&r->all, &options) || keep_open(&r->before, &options)) {
        end_recall(r);
        return;
    }
    r->from = *from;
    r->target = *told;
    r->at = 0;
    r->heard_ms = k->rt->now_ms;
    ask(k);
}

// ---- recovered records ----

static bool wants(const struct keep *k, const struct core_id *self, const struct core_hash *root, struct slice name,
                  uint64_t *since_s)
{
    struct keep_claim c;
    for (uint32_t i = 0; keep_claim_at(k, root, i, &c); i++) {
        if (c.holds || !id_equal(&c.member, self) || c.name.size != name.size ||
            (name.size && memcmp(c.name.data, name.data, name.size)))
            continue;
        *since_s = c.since_s;
        return true;
    }
    return false;
}

// The run, task or model that needed the object may be lost with the home, and would then release it: therefore it
// becomes a file. If its name refers to another object now, the first digits of its hash are added.
static void want_again(struct keeper *k, const struct keep_object *o, const struct keep_claim *c)
{
    char name[INVENTORY_NAME_MAX + 1], digits[2 * SHORT_HASH + 1];
    snprintf(name, sizeof name, "%.*s", (int)c->name.size, (const char *)c->name.data);
    if (name[0] && keeper_name_taken(k, name, &o->root)) {
        hex_encode(digits, o->root.bytes, SHORT_HASH);
        size_t fit =
            strlen(name) < INVENTORY_NAME_MAX - sizeof digits ? strlen(name) : INVENTORY_NAME_MAX - sizeof digits;
        while (fit && ((uint8_t)name[fit] & 0xc0) == 0x80) fit--;  // no incomplete character
        snprintf(name + fit, sizeof name - fit, "-%s", digits);
    }
    const bool folder = c->what == INVENTORY_FOLDER;
    keeper_say(k, &(struct inventory_record){.kind = INVENTORY_WANTS,
                                             .root = o->root,
                                             .size = o->size,
                                             .copies = c->copies,
                                             .what = folder ? INVENTORY_FOLDER : INVENTORY_FILE,
                                             .since_s = c->since_s,
                                             .keepers = c->keepers,
                                             .name = {(const uint8_t *)name, strlen(name)}});
}

// For objects that `of` wants and `other` doesn't: with `again`, wants those again that this peer doesn't want now;
// otherwise releases those that it wants. Returns their number.
static uint32_t settle(struct keeper *k, const struct keep *of, const struct keep *other, bool again)
{
    const struct core_id *self = &k->self->key.id;
    const uint64_t from = k->inventories.origin.from;
    const uint64_t lost_s = from && from / 1000 < k->recall.started_s ? from / 1000 : k->recall.started_s;
    uint32_t count = 0;
    for (uint32_t i = 0; i < keep_count(of); i++) {
        struct keep_object o;
        struct keep_claim c;
        uint64_t since_s;
        keep_at(of, i, &o);
        for (uint32_t n = 0; keep_claim_at(of, &o.root, n, &c); n++) {
            if (c.holds || wants(other, self, &o.root, c.name, &since_s)) continue;
            const bool here = wants(k->keep, self, &o.root, c.name, &since_s);
            if (here == again || (here && since_s >= lost_s)) continue;
            if (again)
                want_again(k, &o, &c);
            else
                keeper_say(k, &(struct inventory_record){.kind = INVENTORY_LETS_GO, .root = o.root, .name = c.name});
            count++;
        }
    }
    return count;
}

void keeper_recall_batch(struct keeper *k, const struct core_id *from, const struct inventory_batch *b)
{
    struct recall *r = &k->recall;
    const struct inventory_origin *origin = &k->inventories.origin;
    if (!r->all || !id_equal(from, &r->from) || b->epoch != r->target.epoch || b->offset != r->at || !b->records.size ||
        !inventory_batch_signed(b))
        return;
    const uint64_t end = b->offset + b->records.size;
    const bool before = (b->epoch == origin->epoch && end <= origin->size) || (b->epoch == r->epoch && end <= r->size);
    if (keep_told(r->all, b, k->rt->now_ms) || (before && keep_told(r->before, b, k->rt->now_ms))) {
        end_recall(r);  // no memory: tried again with the next list
        return;
    }
    r->at = end;
    r->heard_ms = k->rt->now_ms;
    if (r->at < r->target.size) return;
    const uint32_t again = settle(k, r->all, r->before, true), gone = settle(k, r->before, r->all, false);
    event_emit(&k->rt->events, "store.recalled", EV_ID("peer", from), EV_U64("wanted", again), EV_U64("let_go", gone));
    k->inventories.origin =
        (struct inventory_origin){origin->from ? origin->from : INVENTORIES_FROM_NOW, b->epoch, end};
    begin_epoch(k, b->epoch);
    end_recall(r);
}

void keeper_recall_more(struct keeper *k, const struct core_id *from)
{
    if (k->recall.all && id_equal(from, &k->recall.from) && k->recall.at) ask(k);
}

// ---- silent phase ----

bool keeper_recall_second(struct keeper *k)
{
    struct recall *r = &k->recall;
    const uint64_t now_ms = k->rt->now_ms;
    if (r->all && now_ms >= r->heard_ms + ANSWER_MS) end_recall(r);
    if (!k->inventories.silent || !r->listed_ms || now_ms < r->listed_ms + QUIET_MS) return false;
    const bool busy = r->all || k->renew || k->writing || k->records_size;
    if (busy && now_ms < r->listed_ms + QUIET_MOST_MS) return false;
    k->inventories.silent = false;
    return true;
}

void keeper_recall_close(struct keeper *k)
{
    end_recall(&k->recall);
}
