// A checkpoint is a place in the holders' instructions, so they needn't be idle for it. It has the ranges that were
// written since the last one.
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>

#include "arrays/leader_parts.h"
#include "core/check.h"

enum {
    LOG_MOST = 8 << 20,     // bytes
    CHECKPOINT_RATIO = 50,  // of the time between checkpoints to the time of one
    AUDITED_RATIO = 100,    // .. with audits, whose checkpoints all take the time of two peers and their disks
    MEASURED_LEAST = 1 << 20,
    LAYERS_MOST = 64,
    FIRST_AUDIT_PART = 8,  // of an interval's time, after which one with a new device ends
    DIGESTED_PER_NS = 2,   // bytes
    WRITTEN_MOST = 2,      // times the arrays, which writes may leave with the keepers
};
#define CHECKPOINT_LEAST_NS UINT64_C(250000000)
#define AUDITED_LEAST_NS    UINT64_C(1000000000)
#define BASE_NS             UINT64_C(600000000000)  // between the caller's checkpoints, if keepers have later ones

// ---- the caller's memory ----

// Zeros, which take no memory until they are written. NULL: no memory.
static uint8_t *map_zeros(uint64_t size)
{
    if (size < ENTRY_SMALL) return calloc(1, size + 1);
    void *bytes = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (bytes != MAP_FAILED) (void)madvise(bytes, size, MADV_HUGEPAGE);  // only faster
    return bytes == MAP_FAILED ? NULL : bytes;
}

static void unmap_bytes(uint8_t **bytes, uint64_t size)
{
    if (size < ENTRY_SMALL)
        free(*bytes);
    else if (*bytes)
        munmap(*bytes, size);
    *bytes = NULL;
}

bool leader_keep_bytes(struct leader_entry *e, uint64_t offset, struct slice bytes)
{
    if (!e->kept && !(e->kept = map_zeros(e->array->memory.size))) return false;
    memcpy(e->kept + offset, bytes.data, bytes.size);
    return true;
}

void leader_free_kept(struct leader_entry *e)
{
    unmap_bytes(&e->kept, e->array->memory.size);
}

// ---- when, and where ----

bool leader_has_room(const struct leader *l)
{
    return MAX(l->admitted, l->bytes) < l->room;
}

bool leader_needs_keepers(const struct leader *l)
{
    return l->shares.count > 1 || (l->shares.count && (!leader_has_room(l) || l->audit.rate));
}

bool leader_awaits_keepers(const struct leader *l)
{
    return l->shares.count && ((l->seeks_keepers && leader_needs_keepers(l)) || l->has_unlisted_keeper || l->unsynced);
}

// Writes that the caller logs may take as much as its checkpoint. With audits the log has many intervals, and may take
// all that a checkpoint could.
bool leader_is_log_full(const struct leader *l, uint32_t times)
{
    if (l->audit.rate) return l->log_weight / times > MAX(LOG_MOST, l->room);
    return l->log_weight / times > MAX(LOG_MOST, leader_has_room(l) ? l->bytes : 0);
}

static double fetching_ns(const struct leader *l, uint64_t bytes)
{
    const struct spread_plan *plan = &l->spread.plan;
    double ns = 0;
    for (uint32_t place = 0; place < plan->count; place++) {
        const struct spread_holder *h = &l->spread.holders[plan->holders[place]];
        ns += spread_share(plan, place) * (h->round_trip_ns + (double)bytes / h->bytes_per_ns);
    }
    return ns;
}

static bool is_crowded(const struct leader *l)
{
    return l->written > WRITTEN_MOST * l->bytes;
}

bool leader_must_move_base(struct leader *l)
{
    const bool has_no_keeper = !leader_awaits_keepers(l) && !leader_has_keeper(l);
    return leader_is_log_full(l, 1) || is_crowded(l) || (has_no_keeper && l->unsaved_bytes);
}

// The checkpoint that begins now isn't audited, and can lie on top of the last one that is.
static bool keeps_base(struct leader *l)
{
    const struct leader_audit *a = &l->audit;
    return a->rate && !a->has_passed && (l->saved || a->run.has_work) && !leader_must_move_base(l);
}

static bool prefers_caller(const struct leader *l)
{
    const bool is_base_old =
        l->unkept_ns > BASE_NS && (double)l->unkept_ns > CHECKPOINT_RATIO * fetching_ns(l, l->bytes);
    const bool is_empty = !l->unsaved_bytes && !l->piece_count;
    return leader_has_room(l) && (l->shares.count <= 1 || is_empty || is_base_old || leader_is_log_full(l, 1));
}

// At the keepers each byte travels twice, but all holders' at once.
static double saving_ns(const struct leader *l)
{
    if (!l->shares.count || (!l->audit.rate && prefers_caller(l))) return fetching_ns(l, l->unsaved_bytes);
    if (l->saving_ns_per_byte > 0) return fetching_ns(l, 0) + l->saving_ns_per_byte * (double)l->unsaved_bytes;
    return fetching_ns(l, 2 * l->unsaved_bytes / l->shares.count);
}

double leader_checkpoint_ns(const struct leader *l)
{
    return saving_ns(l) + (double)l->audit.run.sealed_bytes / DIGESTED_PER_NS / MAX(l->shares.count, 1);
}

// After losses they come sooner, so that a loop gets on between them. So does a new device's first audit.
bool leader_is_checkpoint_due(const struct leader *l)
{
    const struct audit_run *run = &l->audit.run;
    const uint64_t age_ns = l->unsaved_ns * (run->has_new_work && run->has_launch ? FIRST_AUDIT_PART : 1);
    const double unsaved_ns = (double)age_ns * (double)(UINT32_C(1) << MIN(l->losses, 10));
    const uint64_t least_ns = l->audit.rate ? AUDITED_LEAST_NS : CHECKPOINT_LEAST_NS;
    const double ratio = l->audit.rate ? AUDITED_RATIO : CHECKPOINT_RATIO;
    const bool is_time = age_ns > least_ns && unsaved_ns > ratio * leader_checkpoint_ns(l);
    const bool is_wanted = is_time || is_crowded(l) || l->wants_checkpoint || run->changed[0];
    return l->sent && (leader_is_log_full(l, 1) || (l->sent != l->saved && is_wanted));
}

// ---- beginning ----

static bool is_whole(const struct leader_entry *e, struct kernel_range r)
{
    return r.end - r.begin == e->array->memory.size;
}

// Returns an array whose bytes since the caller's checkpoint only keepers have; NULL: there is none.
static struct leader_entry *find_unloaded(const struct leader *l)
{
    for (uint32_t number = 0; l->piece_count && number < l->entry_room; number++) {
        struct leader_entry *e = l->entries[number];
        if (e && e->is_open && e->pieces && e->state != ENTRY_LOADED) return e;
    }
    return NULL;
}

// False: the caller has no room after all.
static bool begin_at_caller(struct leader *l)
{
    for (int asks = 0; asks < 2 && l->room; asks++) {
        for (uint32_t number = 0; number < l->entry_room; number++) {
            struct leader_entry *e = l->entries[number];
            if (!e || e->state != ENTRY_LOADED || !e->unkept.end) continue;
            e->saving = e->unkept;
            if (asks)
                leader_ask_for_bytes(l, e, (struct leader_read){.to = e->incoming}, e->saving, &l->saving.reads);
            else if (!(e->incoming = map_zeros(e->saving.end - e->saving.begin)))
                l->room = 0;
        }
    }
    for (uint32_t number = 0; !l->room && number < l->entry_room; number++) {
        struct leader_entry *e = l->entries[number];
        if (e) unmap_bytes(&e->incoming, e->saving.end - e->saving.begin), e->saving = (struct kernel_range){0};
    }
    return l->room;
}

// Pieces of many checkpoints lie on each other, until they have become too many or too large.
static void begin_at_keepers(struct leader *l)
{
    for (uint32_t number = 0; number < l->entry_room; number++) {
        struct leader_entry *e = l->entries[number];
        uint64_t bytes = 0, count = 0;
        if (!e || !e->unsaved.end) continue;
        for (const struct leader_piece *p = e->pieces; p; p = p->next) bytes += span_size(&p->span), count++;
        const bool are_many = bytes > e->array->memory.size || count > (uint64_t)LAYERS_MOST * l->shares.count;
        e->saving = are_many ? (struct kernel_range){0, e->array->memory.size} : e->unsaved;
        leader_save(l, e, e->saving, &e->coming);
    }
}

// With audits the interval is closed first, which then begins its checkpoint. No seal may cover half a write.
static enum leader_start close_first(struct leader *l, bool has_no_keeper)
{
    if (has_no_keeper && l->unsaved_bytes && !leader_has_room(l)) return START_IS_IMPOSSIBLE;
    if (l->streamed) return START_WAITS;
    l->audit.state = AUDIT_CLOSING;
    return START_MADE;
}

static void bury_unaudited_work(struct leader *l)
{
    for (struct audit_device *d = l->audit.devices; d && d < l->audit.devices + l->audit.device_count; d++)
        d->is_buried |= d->has_unaudited_work;
}

enum leader_start leader_begin_checkpoint(struct leader *l)
{
    check(!l->saving.state && l->sent);
    const bool has_no_keeper = !leader_awaits_keepers(l) && !leader_has_keeper(l);
    if (l->audit.rate && l->audit.state == AUDIT_OPEN) return close_first(l, has_no_keeper);
    check(!l->audit.run.has_new_work && !l->audit.run.changed[0]);
    l->saving.keeps_base = keeps_base(l);
    bool at_caller = prefers_caller(l) || (has_no_keeper && l->unsaved_bytes && leader_has_room(l));
    if (l->audit.rate) at_caller = !l->saving.keeps_base && leader_has_room(l);
    for (struct leader_entry *e; at_caller && (e = find_unloaded(l));) {
        at_caller = l->shares.count && !l->is_changing;
        if (at_caller && (l->unsynced || !leader_load(l, e, false))) return START_WAITS;
    }
    at_caller = at_caller && begin_at_caller(l);
    if (!at_caller && l->unsaved_bytes && leader_awaits_keepers(l)) return START_WAITS;
    if (!at_caller && l->unsaved_bytes && !leader_has_keeper(l)) return START_IS_IMPOSSIBLE;
    if (!at_caller) begin_at_keepers(l);
    l->saving.state = at_caller ? SAVING_AT_CALLER : SAVING_AT_KEEPERS;
    l->saving.behind = l->sent;
    l->saving.bytes = l->unsaved_bytes = l->unsaved_ns = 0;
    if (!l->saving.keeps_base) l->written = 0;
    l->saving.began_ns = l->now_ns;
    for (uint32_t number = 0; number < l->entry_room; number++) {
        struct leader_entry *e = l->entries[number];
        if (!e) continue;
        l->saving.bytes += e->saving.end - e->saving.begin;
        e->unsaved = (struct kernel_range){0};
        e->was_closed = !e->is_open;
    }
    l->saving.step = l->saving.bytes ? leader_step(l, NULL) : l->steps;
    l->wants_checkpoint = false;
    leader_begin_interval(l);
    return START_MADE;
}

// ---- ending ----

void leader_abandon_checkpoint(struct leader *l)
{
    for (uint32_t number = 0; l->saving.state && number < l->entry_room; number++) {
        struct leader_entry *e = l->entries[number];
        if (!e) continue;
        if (e->is_open && e->saving.end) leader_note_write(l, e, e->saving, 0);
        leader_drop_pieces(l, &e->coming, WHOLE_RANGE);
        unmap_bytes(&e->incoming, e->saving.end - e->saving.begin);
        e->saving = (struct kernel_range){0};
    }
    l->saving.state = SAVING_NOTHING;
    l->saving.bytes = l->saving.reads = 0;
}

// Frees the log up to `saved`.
static void prune_log(struct leader *l)
{
    const struct array_operation *const end = l->saved->next;
    if (l->sent == l->saved) l->sent = NULL;
    if (l->last == l->saved) l->last = NULL;
    for (struct array_operation *op; (op = l->oldest) != end; array_operation_free(op)) {
        if (op->kind == ARRAY_FORGET && op->count) leader_remove_entry(l, leader_entry(l, op->operands->array));
        leader_drop_pieces(l, &op->pieces, WHOLE_RANGE);
        l->oldest = op->next;
    }
    l->saved = NULL;
    l->log_weight = 0;
    for (const struct array_operation *op = l->oldest; op != l->running; op = op->next) l->log_weight += op->weight;
}

void leader_move_base(struct leader *l)
{
    for (uint32_t number = 0; l->audit.rate && number < l->entry_room; number++) {
        struct leader_entry *e = l->entries[number];
        if (!e) continue;
        leader_drop_pieces(l, &e->hidden, WHOLE_RANGE);
        for (struct leader_piece *p = e->pieces; p; p = p->next) p->is_of_base = true;
    }
    bury_unaudited_work(l);
    prune_log(l);
}

// Nothing is replaced before all memory is there. False: it isn't.
static bool commit_at_caller(struct leader *l)
{
    for (uint32_t number = 0; number < l->entry_room; number++) {
        struct leader_entry *e = l->entries[number];
        if (e && e->incoming && !is_whole(e, e->saving) && !leader_keep_bytes(e, 0, (struct slice){e->incoming, 0}))
            return l->room = 0, false;
    }
    for (uint32_t number = 0; number < l->entry_room; number++) {
        struct leader_entry *e = l->entries[number];
        if (!e) continue;
        const struct slice bytes = {e->incoming, e->saving.end - e->saving.begin};
        if (e->incoming && is_whole(e, e->saving)) leader_free_kept(e), e->kept = e->incoming, e->incoming = NULL;
        if (e->incoming) (void)leader_keep_bytes(e, e->saving.begin, bytes), unmap_bytes(&e->incoming, bytes.size);
        leader_drop_pieces(l, &e->pieces, WHOLE_RANGE);
        e->unkept = e->unsaved;
        e->saving = (struct kernel_range){0};
        e->is_covered = false;
    }
    l->kept_serial = l->saving.behind->serial;
    l->unkept_ns = l->unsaved_ns;
    l->lacks_base = false;
    return true;
}

// False: a keeper had no room.
static bool commit_at_keepers(struct leader *l)
{
    for (uint32_t number = 0; number < l->entry_room; number++)
        if (l->entries[number] && !leader_are_pieces_kept(l->entries[number]->coming)) return false;
    if (!l->saving.keeps_base) l->lacks_base |= !leader_has_room(l) || leader_is_log_full(l, 1) || l->audit.rate;
    for (uint32_t number = 0; number < l->entry_room; number++) {
        struct leader_entry *e = l->entries[number];
        if (!e) continue;
        struct leader_piece **end = &e->pieces;
        leader_hide_pieces(l, e, e->was_closed ? WHOLE_RANGE : e->saving);
        while (*end) end = &(*end)->next;
        *end = e->coming;
        e->is_covered |= e->coming && is_whole(e, e->saving);
        if (e->is_covered && l->lacks_base && !l->saving.keeps_base)
            leader_free_kept(e), e->unkept = (struct kernel_range){0, e->array->memory.size};
        e->coming = NULL;
        e->saving = (struct kernel_range){0};
    }
    return true;
}

static void note_speed(struct leader *l, bool at_caller)
{
    const double took_ns = (double)(l->now_ns - l->saving.began_ns) + 1, expected_ns = fetching_ns(l, l->saving.bytes);
    if (l->saving.bytes < MEASURED_LEAST) return;
    if (!at_caller) l->saving_ns_per_byte = took_ns / (double)l->saving.bytes;
    for (uint32_t place = 0; at_caller && place < l->shares.count; place++)
        l->spread.holders[l->spread.plan.holders[place]].bytes_per_ns *= expected_ns / took_ns;
}

bool leader_end_checkpoint(struct leader *l)
{
    const bool at_caller = l->saving.state == SAVING_AT_CALLER;
    const bool has_run = !l->running || l->running->serial > l->saving.behind->serial;
    if (!has_run) l->saving.began_ns = l->now_ns;
    if (!has_run || l->confirmed < l->saving.step || l->saving.reads || (!at_caller && l->fetching)) return false;
    if (!(at_caller ? commit_at_caller : commit_at_keepers)(l)) {
        leader_abandon_checkpoint(l);
        if (l->audit.rate) leader_roll_back(l);  // the next interval has begun, and would lack its checkpoint
        return false;
    }
    note_speed(l, at_caller);
    l->saving.state = SAVING_NOTHING;
    l->saved = l->saving.behind;
    l->progress_ns = l->now_ns;
    if (at_caller || (l->lacks_base && !l->saving.keeps_base)) leader_move_base(l);
    if (l->saving.bytes) l->losses = l->setbacks = 0, l->checkpoints++;
    return true;
}

void leader_return_to_base(struct leader *l)
{
    check(!l->lacks_base || l->audit.rate);
    l->saved = NULL;
    leader_roll_back(l);
    for (uint32_t number = 0; number < l->entry_room; number++) {
        struct leader_entry *e = l->entries[number];
        if (!e) continue;
        leader_restore_pieces(l, e);
        e->is_covered = false;
    }
    l->unkept_ns = l->absent_since_ns = 0;
}
