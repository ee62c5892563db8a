#include "node/store/keeper.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "gossip/gossip.h"
#include "node/clock.h"
#include "node/home/disk_space.h"
#include "node/home/self.h"
#include "node/net/network.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/store/shared_store.h"
#include "node/store/transfers.h"

enum {
    SPARE_BYTES = 1 << 30,
    ROOM_STEPS = 64,
    STEP_MOST = 16 << 20,
    TENTH = 10,
    ORPHAN_BYTES = 16 << 20,
    ORPHANS_YIELD = 16,  // orphans go once less than this fraction of the room for others is free
    SAY_AT_ONCE = 64,
    GIVEN_UP_AT_ONCE = 64
};

// ---- disk space ----

// Disk space that the owner gives to others' objects, by default a tenth of the disk; a gigabyte always stays free.
static void measure_room(struct keeper *k)
{
    const struct node_options *o = k->self->options;
    struct disk_space disk;
    uint64_t own, others;
    keep_used(k->keep, &own, &others);
    k->room = k->free = 0;
    if (o->store != NODE_STORE_ALL || !disk_space_measure(k->store->path, &disk)) return;
    const uint64_t used = o->disk_bytes ? own + others : others;
    k->room = !o->disk_bytes ? disk.size / TENTH : o->disk_bytes < disk.size ? o->disk_bytes : disk.size;
    k->free = k->room > used ? k->room - used : 0;
    if (disk.left < SPARE_BYTES)
        k->free = 0;
    else if (k->free > disk.left - SPARE_BYTES)
        k->free = disk.left - SPARE_BYTES;
    keep_own_free(k->keep, k->free);
}

static bool free_changed(const struct keeper *k)
{
    const uint64_t more = k->free > k->announced_free ? k->free - k->announced_free : k->announced_free - k->free;
    const uint64_t step = k->room / ROOM_STEPS < STEP_MOST ? k->room / ROOM_STEPS : STEP_MOST;
    return more > k->announced_free / 8 + step;
}

// ---- own records ----

void keeper_say(struct keeper *k, const struct inventory_record *record)
{
    if (k->records_room - k->records_size < INVENTORY_RECORD_MAX) {
        const size_t room = 2 * k->records_room + INVENTORY_RECORDS_MAX;
        uint8_t *grown = realloc(k->records, room);
        if (!grown) {
            runtime_disk_failed(k->rt, CORE_ERR_NO_MEMORY, "what is kept here");
            return;
        }
        k->records = grown;
        k->records_room = room;
    }
    struct writer w = writer_over(k->records + k->records_size, INVENTORY_RECORD_MAX);
    inventory_record_write(&w, record);
    check(!w.overflowed);
    k->records_size += w.size;
    k->queued_bytes += w.size;
}

void keeper_add(struct keeper *k, const struct core_hash *root, uint64_t size, enum inventory_what what, uint8_t copies,
                const char *name)
{
    keeper_say(k, &(struct inventory_record){.kind = INVENTORY_HOLDS, .root = *root, .size = size});
    keeper_say(k, &(struct inventory_record){.kind = INVENTORY_WANTS,
                                             .root = *root,
                                             .size = size,
                                             .copies = copies,
                                             .what = (uint8_t)what,
                                             .since_s = node_wall_s(),
                                             .name = {(const uint8_t *)name, strlen(name)}});
}

// Several batches, with one write and one sync for all of them.
struct say_job {
    struct worker_job job;
    struct keeper *keeper;
    size_t size, records;
    uint8_t batches[];
};

static void say_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    struct say_job *j = (struct say_job *)job;
    if (j->records)  // free space is measured again at the next start
        job->err = inventories_append(&j->keeper->rt->home, &j->keeper->self->key.id,
                                      (struct slice){j->batches, j->size}, true);
}

static void say_done(struct worker_job *job)
{
    struct say_job *j = (struct say_job *)job;
    struct keeper *k = j->keeper;
    k->writing = false;
    if (job->err) {  // tried again, since nothing was promised yet
        if (job->err != CORE_ERR_INTERRUPTED) runtime_disk_failed(k->rt, job->err, "what is kept here");
        free(j);
        return;
    }
    if (j->records) memmove(k->records, k->records + j->records, k->records_size - j->records);
    k->records_size -= j->records;
    k->durable_bytes += j->records;
    k->news = true;
    struct inventory_batch b;
    for (size_t at = 0; at < j->size; at += b.bytes.size) {
        check(!inventory_batch_read((struct slice){j->batches + at, j->size - at}, &b));
        inventories_written(&k->inventories, b.bytes, k->rt->now_ms);
        if (k->inventories.silent) continue;
        enum core_err err = peer_cast(k->protocol->peer, TOPIC_INVENTORY, b.bytes, k->rt->now_ms, &k->protocol->out);
        // A public mesh refuses the topic, so each of its peers keeps its own objects.
        if (err && err != CORE_ERR_REFUSED)
            event_emit(&k->rt->events, "problem.store", EV_TEXT("why", core_error_name(err)));
    }
    free(j);
    measure_room(k);  // copies have begun since the batches were written
    keeper_told(k);
}

// Size of the complete records, from `at` on, that fit into a batch.
static size_t records_that_fit(const struct keeper *k, size_t at)
{
    struct reader r = reader_over(k->records + at, k->records_size - at);
    struct inventory_record record;
    size_t fit = 0;
    while (inventory_record_read(&r, &record) && r.at <= INVENTORY_RECORDS_MAX) fit = r.at;
    return fit;
}

static void write_said(struct keeper *k)
{
    if (k->writing) return;
    const bool wasteful = !k->renew && inventories_wasteful(&k->inventories);
    // records being announced belong to the new inventory
    const bool renewed = wasteful || (k->renew && !k->records_size);
    if (wasteful) k->renew_above = k->inventories.items[0].epoch;
    if (renewed) {
        k->renew = false;
        enum core_err err = inventories_renew(&k->inventories, k->renew_above, k->room, k->free, k->rt->now_ms);
        if (err) runtime_disk_failed(k->rt, err, "what is kept here");
        measure_room(k);
    }
    if (!k->records_size && !free_changed(k) && !renewed) return;
    const size_t least = INVENTORY_RECORDS_MAX - INVENTORY_RECORD_MAX;  // for a batch that isn't the last one
    const size_t batches = renewed ? 1 : k->records_size / least + 1,
                 room = batches < SAY_AT_ONCE ? batches : SAY_AT_ONCE;
    struct say_job *j = calloc(1, sizeof *j + room * INVENTORY_BATCH_MAX);
    if (!j) return;
    j->job = (struct worker_job){.name = "say", .priority = JOB_URGENT, .run = say_run, .done = say_done};
    j->keeper = k;
    struct writer out = writer_over(j->batches, room * INVENTORY_BATCH_MAX);
    do {
        struct slice now = {0};  // no records: tells the others the size of the new inventory, or the free space
        if (!renewed && k->records_size) now = (struct slice){k->records + j->records, records_that_fit(k, j->records)};
        inventories_write(&k->inventories, j->records, now, k->room, k->free, &out);
        j->records += now.size;
    } while (!renewed && j->records < k->records_size && out.capacity - out.size >= INVENTORY_BATCH_MAX);
    j->size = out.size;
    k->announced_free = k->free;
    k->writing = true;
    worker_submit(&k->files, &j->job);
}

// ---- holders of an object ----

static bool is_among(const struct core_id *ids, uint32_t count, const struct core_id *id)
{
    for (uint32_t i = 0; i < count; i++)
        if (id_equal(&ids[i], id)) return true;
    return false;
}

uint32_t keeper_holders(const struct keeper *k, const struct core_hash *root, struct core_id *out, uint32_t max)
{
    struct keep_claim c;
    uint32_t count = 0;
    for (int holds = 1; holds >= 0; holds--)  // then members that have it for a run
        for (uint32_t i = 0; count < max && keep_claim_at(k->keep, root, i, &c); i++)
            if (c.holds == holds && c.gives && c.alive && !id_equal(&c.member, &k->self->key.id) &&
                !is_among(out, count, &c.member))
                out[count++] = c.member;
    return count;
}

bool keeper_name_taken(const struct keeper *k, const char *name, const struct core_hash *root)
{
    struct core_hash other;
    struct keep_claim c;
    uint32_t at = 0;
    const struct slice text = {(const uint8_t *)name, strlen(name)};
    return keep_named(k->keep, text, &k->self->key.id, &at, &other, &c) && !hash_equal(&other, root);
}

bool keeper_gave_up(const struct keeper *k, const struct core_hash *root, uint64_t said)
{
    struct keep_claim c;
    if (k->durable_bytes < said) return false;
    for (uint32_t i = 0; keep_claim_at(k->keep, root, i, &c); i++)
        if (!c.holds && id_equal(&c.member, &k->self->key.id)) return false;
    return true;
}

uint32_t keeper_at_risk(const struct keeper *k, uint32_t *coming)
{
    const uint32_t count = keep_at_risk(k->keep, coming);
    const uint32_t more = (k->queued_bytes != k->durable_bytes) + peer_runs_unheard(k->protocol->peer);
    *coming += more;
    return count + more;
}

// ---- making space ----

bool keeper_make_room(struct keeper *k, uint64_t bytes)
{
    const uint64_t limit = k->self->options->disk_bytes;
    uint64_t own, others;
    struct keep_task task;
    keep_used(k->keep, &own, &others);
    if (!limit) return true;
    while (own + others + bytes > limit &&
           (keep_make_room(k->keep, k->rt->now_ms, &task) || keep_drop_orphan(k->keep, &task))) {
        // The object may be this peer's own or others'; one being removed counts as gone.
        const uint64_t freed = keep_disk_bytes(k->keep, task.size);
        others = others > freed ? others - freed : 0;
        keeper_begin(k, &task);
    }
    return own + others + bytes <= limit;
}

void keeper_refused(struct keeper *k)
{
    runtime_refused(k->rt, k->self->options->disk_bytes, "bytes of the disk for the store",
                    "start the peer with more --disk, or `mycel store rm` something");
}

bool keeper_give_up(struct keeper *k)
{
    struct keep_task task;
    uint32_t count = 0;
    while (count < GIVEN_UP_AT_ONCE && keep_make_room(k->keep, k->rt->now_ms, &task)) {
        keeper_begin(k, &task);
        count++;
    }
    return count > 0;
}

// Only a few at a time, since each may be the last copy.
bool keeper_give_up_orphans(struct keeper *k)
{
    struct keep_task task;
    uint32_t count = 0;
    for (uint64_t bytes = 0; count < GIVEN_UP_AT_ONCE && bytes < ORPHAN_BYTES && keep_drop_orphan(k->keep, &task);
         count++) {
        keeper_begin(k, &task);
        bytes += task.size;
    }
    return count > 0;
}

// Orphans mustn't take the room that the objects of present members need.
static void make_room_for_others(struct keeper *k)
{
    uint64_t own, others;
    keep_used(k->keep, &own, &others);
    const uint64_t used = k->self->options->disk_bytes ? own + others : others;
    if (k->room && used > k->room - k->room / ORPHANS_YIELD) (void)keeper_give_up_orphans(k);
}

void keeper_tick(struct keeper *k)
{
    struct keep_task task;
    keep_full(k->keep, k->rt->disk.full);
    keeper_told(k);
    while (keep_next(k->keep, k->rt->now_ms, &task)) keeper_begin(k, &task);
    if (!k->rt->disk.full) write_said(k);
}

uint64_t keeper_next_ms(const struct keeper *k)
{
    if (k->records_size && !k->writing && !k->rt->disk.full) return 0;
    return keep_next_ms(k->keep);
}

// ---- members ----

static uint64_t site_number(struct slice site)
{
    uint64_t number = 0;
    if (!site.size) return 0;
    const struct core_hash hash = hash_bytes(site.data, site.size);
    memcpy(&number, hash.bytes, sizeof number);
    return number | 1;
}

// Members that were excluded, or whose certificate has expired, aren't in the members table any more: their copies
// don't count. `inherited`: the names of ephemeral members that have gone are this peer's, durably.
static void miss_members(struct keeper *k, bool inherited)
{
    const struct gossip *g = peer_gossip(k->protocol->peer);
    struct keep_member known;
    struct gossip_member m;
    for (uint32_t i = 0; keep_member_at(k->keep, i, &known); i++) {
        if (gossip_member_find(g, &known.id, &m)) continue;
        struct inventory *inventory = inventories_find(&k->inventories, &known.id);
        if (!inventory) {
            keep_member_forget(k->keep, &known.id, k->rt->now_ms);
            continue;
        }
        if (inherited && known.ephemeral && !known.alive && inventory->absent_ms >= INVENTORIES_EPHEMERAL_MS) {
            inventories_forget(&k->inventories, inventory, k->rt->now_ms);
            continue;
        }
        known.alive = false;
        known.left |= revocations_has(&k->self->revoked, &known.id);
        if (keep_member(k->keep, &known, k->rt->now_ms)) return;  // repeated in a second
    }
}

static enum inventory_owner owner_of(void *keeper, const struct core_id *id)
{
    const struct keeper *k = keeper;
    struct gossip_member m;
    if (!gossip_member_find(peer_gossip(k->protocol->peer), id, &m)) return OWNER_UNKNOWN;
    return m.state == GOSSIP_ALIVE || m.other_release ? OWNER_ALIVE : OWNER_ABSENT;
}

bool keeper_member_is_lost(const struct keeper *k, const struct core_id *member)
{
    const struct inventory *inventory = inventories_find(&k->inventories, member);
    struct gossip_member m;
    if (inventory) return inventory->absent_ms >= KEEP_ABSENT_MS;
    return !gossip_member_find(peer_gossip(k->protocol->peer), member, &m);
}

// This peer releases a model that `mycel models` doesn't list, and the result of a run that it doesn't know.
static void say_inherited(void *keeper, const struct inventory_record *record)
{
    struct keeper *k = keeper;
    struct inventory_record own = *record;
    const bool has_no_run = own.what == INVENTORY_RESULT && !(k->of_runs && k->of_runs->is_result(k->runs, &own.root));
    if (own.what == INVENTORY_MODEL || has_no_run) own.what = INVENTORY_FILE;
    keeper_say(k, &own);
}

// False: no memory; update_members repeats it within a second.
static bool update_member(struct keeper *k, const struct gossip_member *m)
{
    const struct keep_member told = {.id = m->id,
                                     .host = m->host,
                                     .site = site_number(m->site),
                                     .alive = m->self || (m->state <= GOSSIP_SUSPECT && !m->slow),
                                     .left = m->state == GOSSIP_LEFT,
                                     .ephemeral = m->ephemeral};
    return keep_member(k->keep, &told, k->rt->now_ms) == CORE_ERR_OK;
}

void keeper_member_changed(struct keeper *k, const struct core_id *id)
{
    struct gossip_member m;
    if (k->keep && gossip_member_find(peer_gossip(k->protocol->peer), id, &m)) update_member(k, &m);
}

static void update_members(struct keeper *k)
{
    const struct gossip *g = peer_gossip(k->protocol->peer);
    for (uint32_t i = 0; i < gossip_member_count(g); i++) {
        struct gossip_member m;
        gossip_member_at(g, i, &m);
        if (!update_member(k, &m)) return;
    }
    keep_inherit(k->keep, say_inherited, k);
    miss_members(k, k->queued_bytes == k->durable_bytes);
}

// ---- start and end ----

// Announces the records written during the silent phase.
static void tell_all(struct keeper *k)
{
    for (uint32_t i = 0; i < k->network->link_count; i++) {
        const struct node_link *link = &k->network->link[i];
        if (link->used) keeper_send_list(k, &link->id, true);
    }
    k->announced_free = UINT64_MAX;  // also informs members that are linked only to others
}

void keeper_second(struct keeper *k)
{
    inventories_age(&k->inventories, (k->rt->now_ms - k->aged_ms) * (SELF_DAY_MS / k->self->day_ms), k->rt->now_ms);
    k->aged_ms = k->rt->now_ms;
    if (!k->self->fault_drowsy) update_members(k);
    measure_room(k);
    if (k->self->options->disk_bytes) (void)keeper_make_room(k, 0);  // the owner may have lowered the limit
    make_room_for_others(k);
    if (keeper_recall_second(k)) tell_all(k);
    keeper_compare(k);
    keeper_scrub(k);
    keeper_sweep_partial(k);
    // A few small records may still find room, and removals free more.
    if (k->rt->disk.full) write_said(k);
}

enum core_err keeper_open(struct keeper *k)
{
    const struct keep_options options = {
        .self = k->self->key.id, .copying = KEEPER_COPYING, .block = disk_space_block(&k->rt->home)};
    enum core_err err = keep_open(&k->keep, &options);
    k->inventories = (struct inventories){
        .home = &k->rt->home, .key = &k->self->key, .keep = k->keep, .owner = owner_of, .context = k};
    k->aged_ms = k->rt->now_ms;
    if (!err) err = inventories_open(&k->inventories, k->rt->now_ms);
    if (!err) update_members(k);
    if (!err) measure_room(k);
    if (!err) err = keeper_recall_open(k);
    // Stores a changed limit in the inventory, also for members that are absent now, together with an empty record.
    uint64_t room = 0, free_bytes;
    if (!err && keep_room(k->keep, &options.self, &room, &free_bytes) && room != k->room)
        keeper_say(k, &(struct inventory_record){.kind = INVENTORY_DROPS});
    return err;
}

void keeper_close(struct keeper *k)
{
    keeper_recall_close(k);
    inventories_close(&k->inventories);
    keep_close(k->keep);
    keeper_drop_copies(k);
    free(k->records);
    k->keep = NULL;
    k->records = NULL;
}
