#include "hip/arrays/leader/checkpoints.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>

#include "hip/arrays/leader/audits.h"
#include "hip/arrays/leader/directory.h"
#include "hip/arrays/leader/log.h"
#include "hip/arrays/leader/pieces.h"
#include "hip/arrays/leader/plan.h"
#include "hip/arrays/leader/ranges.h"
#include "hip/arrays/leader/steps.h"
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

struct leader_checkpoints {
    uint64_t kept_position;  // of the last operation in the caller's checkpoint
    uint64_t written;        // bytes that writes have left with keepers since the base
    bool lacks_base;         // the caller does: the base, or a write in the log, needs keepers
    bool is_requested;
    bool seeks_keepers;  // until the recruiter has asked the plan's members for some
    struct {
        enum { SAVING_NOTHING, SAVING_AT_CALLER, SAVING_AT_KEEPERS } state;
        struct array_operation *behind;
        uint64_t step, bytes, began_ns;
        uint32_t reads;
        bool keeps_base;   // it isn't audited, or has only one copy, so it only lies on top of the base
        uint64_t written;  // in front of it
    } saving;
    double saving_ns_per_byte;       // at keepers; 0: unknown
    uint64_t unsaved_ns, unkept_ns;  // of work since the last checkpoint, and since the caller's
    uint32_t losses;                 // since the last checkpoint
};

struct leader_checkpoints *leader_checkpoints_new(void)
{
    return calloc(1, sizeof(struct leader_checkpoints));
}

bool leader_is_saving(const struct leader *l)
{
    return l->checkpoints->saving.state != SAVING_NOTHING;
}

bool leader_follows_checkpoint(const struct leader *l, const struct array_operation *op)
{
    const bool follows_coming = leader_is_saving(l) && l->checkpoints->saving.behind->next == op;
    return follows_coming || op == leader_log_unsaved(l) || op == leader_log_oldest(l);
}

bool leader_lacks_base(const struct leader *l)
{
    return l->checkpoints->lacks_base;
}

bool leader_has_losses(const struct leader *l)
{
    return l->checkpoints->losses > 0;
}

uint64_t leader_kept_position(const struct leader *l)
{
    return l->checkpoints->kept_position;
}

uint64_t leader_unsaved_ns(const struct leader *l)
{
    return l->checkpoints->unsaved_ns;
}

uint64_t leader_unkept_ns(const struct leader *l)
{
    return l->checkpoints->unkept_ns;
}

// ---- events ----

void leader_age_checkpoints(struct leader *l, uint64_t ns)
{
    l->checkpoints->unsaved_ns += ns;
    l->checkpoints->unkept_ns += ns;
}

void leader_note_loss(struct leader *l)
{
    l->checkpoints->losses++;
}

static void warn_of_one_copy(const struct leader *l, const char *keeper)
{
    char text[ARRAY_WHY_SIZE];
    snprintf(text, sizeof text,
             "the arrays' checkpoint has only one copy: a part of it lies only with %s, since no other member is there "
             "with room on its disk. The arrays may be lost with that member",
             keeper);
    if (l->calls.warned) l->calls.warned(l->calls.context, ARRAY_WARNING_URGENT, text);
}

void leader_note_kept_write(struct leader *l, const struct array_operation *op)
{
    l->checkpoints->lacks_base = true;
    l->checkpoints->written += op->size;
    for (struct leader_piece *p = op->pieces; p; p = p->next) p->is_of_base = true;
    const char *keeper = leader_sole_keeper(op->pieces);
    if (keeper) warn_of_one_copy(l, keeper);
}

void leader_note_saving_speed(struct leader *l, double ns_per_byte)
{
    l->checkpoints->saving_ns_per_byte = ns_per_byte;
}

void leader_request_checkpoint(struct leader *l)
{
    l->checkpoints->is_requested = true;
}

void leader_seek_keepers(struct leader *l, bool seeks)
{
    l->checkpoints->seeks_keepers = seeks;
}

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
    return MAX(leader_log_admitted(l), leader_open_bytes(l)) < l->room;
}

bool leader_needs_keepers(const struct leader *l)
{
    const bool saves_within_launch = leader_guards_base(l) && !leader_defers_checkpoint(l);
    const bool one_needs_them = !leader_has_room(l) || l->audit_rate || saves_within_launch;
    return leader_places(l) > 1 || (leader_places(l) && one_needs_them);
}

bool leader_seeks_keepers(const struct leader *l)
{
    return l->checkpoints->seeks_keepers && leader_needs_keepers(l);
}

bool leader_awaits_keepers(const struct leader *l)
{
    return leader_places(l) && (leader_seeks_keepers(l) || l->has_unlisted_keeper || l->unsynced);
}

// Writes that the caller logs may take as much as its checkpoint. With audits the log has many intervals, and may take
// all that a checkpoint could.
bool leader_is_log_full(const struct leader *l, uint32_t times)
{
    if (l->audit_rate) return leader_log_weight(l) / times > MAX(LOG_MOST, l->room);
    return leader_log_weight(l) / times > MAX(LOG_MOST, leader_has_room(l) ? leader_open_bytes(l) : 0);
}

static double fetching_ns(const struct leader *l, uint64_t bytes)
{
    const struct spread_plan *plan = &leader_spread(l)->plan;
    double ns = 0;
    for (uint32_t place = 0; place < plan->count; place++) {
        const struct spread_holder *h = &leader_spread(l)->holders[plan->holders[place]];
        ns += spread_share(plan, place) * (h->round_trip_ns + (double)bytes / h->bytes_per_ns);
    }
    return ns;
}

static bool is_crowded(const struct leader *l)
{
    return l->checkpoints->written > WRITTEN_MOST * leader_open_bytes(l);
}

bool leader_must_move_base(struct leader *l)
{
    const bool has_no_keeper = !leader_awaits_keepers(l) && !leader_has_keeper(l);
    return leader_is_log_full(l, 1) || is_crowded(l) || (has_no_keeper && leader_unsaved_bytes(l));
}

// The checkpoint that begins now isn't audited, and can lie on top of the last one that is.
static bool keeps_base(struct leader *l)
{
    return leader_interval(l).is_unaudited && !leader_must_move_base(l);
}

static bool prefers_caller(const struct leader *l)
{
    const bool is_base_old =
        l->checkpoints->unkept_ns > BASE_NS &&
        (double)l->checkpoints->unkept_ns > CHECKPOINT_RATIO * fetching_ns(l, leader_open_bytes(l));
    const bool is_empty = !leader_unsaved_bytes(l) && !leader_has_pieces(l);
    if (!leader_has_room(l)) return false;
    return leader_places(l) <= 1 || is_empty || is_base_old || leader_is_log_full(l, 1);
}

// At the keepers each byte travels twice, but all holders' at once.
static double saving_ns(const struct leader *l)
{
    if (!leader_places(l) || (!l->audit_rate && prefers_caller(l))) return fetching_ns(l, leader_unsaved_bytes(l));
    if (l->checkpoints->saving_ns_per_byte > 0)
        return fetching_ns(l, 0) + l->checkpoints->saving_ns_per_byte * (double)leader_unsaved_bytes(l);
    return fetching_ns(l, 2 * leader_unsaved_bytes(l) / leader_places(l));
}

double leader_checkpoint_ns(const struct leader *l)
{
    return saving_ns(l) + (double)leader_interval(l).sealed_bytes / DIGESTED_PER_NS / MAX(leader_places(l), 1);
}

// After losses they come sooner, so that a loop gets on between them. So does a new device's first audit.
bool leader_is_checkpoint_due(const struct leader *l)
{
    const struct leader_checkpoints *c = l->checkpoints;
    if (leader_defers_checkpoint(l)) return false;
    const struct leader_interval interval = leader_interval(l);
    const uint64_t age_ns = c->unsaved_ns * (interval.has_first_launch ? FIRST_AUDIT_PART : 1);
    const double unsaved_ns = (double)age_ns * (double)(UINT32_C(1) << MIN(c->losses, 10));
    const uint64_t least_ns = l->audit_rate ? AUDITED_LEAST_NS : CHECKPOINT_LEAST_NS;
    const double ratio = l->audit_rate ? AUDITED_RATIO : CHECKPOINT_RATIO;
    const bool is_time = age_ns > least_ns && unsaved_ns > ratio * leader_checkpoint_ns(l);
    const bool is_wanted = is_time || is_crowded(l) || c->is_requested || interval.has_changed_value;
    return leader_log_sent(l) && (leader_is_log_full(l, 1) || (leader_log_sent(l) != leader_log_saved(l) && is_wanted));
}

// ---- beginning ----

static bool is_whole(const struct leader_entry *e, struct kernel_range r)
{
    return r.end - r.begin == e->array->memory.size;
}

// Returns an array whose bytes since the caller's checkpoint only keepers have; NULL: there is none.
static struct leader_entry *find_unloaded(const struct leader *l)
{
    for (struct leader_entry *e = NULL; leader_has_pieces(l) && (e = leader_next_entry(l, e));) {
        if (e->is_open && e->pieces && e->state != ENTRY_LOADED) return e;
    }
    return NULL;
}

// False: the caller has no room after all.
static bool begin_at_caller(struct leader *l)
{
    for (struct leader_entry *e = NULL; l->room && (e = leader_next_entry(l, e));) {
        if (e->state != ENTRY_LOADED || !e->unkept.end) continue;
        e->saving = e->unkept;
        e->incoming = map_zeros(e->saving.end - e->saving.begin);
        if (!e->incoming) l->room = 0;
    }
    for (struct leader_entry *e = NULL; (e = leader_next_entry(l, e));) {
        if (!l->room) {
            unmap_bytes(&e->incoming, e->saving.end - e->saving.begin);
            e->saving = (struct kernel_range){0};
        } else if (e->incoming) {
            leader_ask_for_bytes(l, e, (struct leader_read){.to = e->incoming}, e->saving,
                                 &l->checkpoints->saving.reads);
        }
    }
    return l->room;
}

// Pieces of many checkpoints lie on each other, until they have become too many or too large.
static void begin_at_keepers(struct leader *l)
{
    for (struct leader_entry *e = NULL; (e = leader_next_entry(l, e));) {
        uint64_t bytes = 0, count = 0;
        if (!e->unsaved.end) continue;
        for (const struct leader_piece *p = e->pieces; p; p = p->next) {
            bytes += span_size(&p->span);
            count++;
        }
        const bool are_many = bytes > e->array->memory.size || count > (uint64_t)LAYERS_MOST * leader_places(l);
        e->saving = are_many ? (struct kernel_range){0, e->array->memory.size} : e->unsaved;
        leader_save(l, e, e->saving, &e->coming);
    }
}

// With audits the interval is closed first, which then begins its checkpoint. No seal may cover half a write.
static enum leader_start close_first(struct leader *l, bool has_no_keeper)
{
    if (has_no_keeper && leader_unsaved_bytes(l) && !leader_has_room(l)) return START_IS_IMPOSSIBLE;
    if (leader_is_streaming(l)) return START_WAITS;
    leader_close_interval(l);
    return START_MADE;
}

// The base may take the room that the next checkpoint needs, so a full log gives it up for the last one.
static enum leader_start lack_storage(struct leader *l)
{
    if (!l->audit_rate && leader_log_saved(l) && leader_is_log_full(l, 1)) {
        l->checkpoints->lacks_base = true;
        leader_move_base(l);
    }
    return START_IS_IMPOSSIBLE;
}

enum leader_start leader_begin_checkpoint(struct leader *l)
{
    struct leader_checkpoints *c = l->checkpoints;
    check(!c->saving.state && leader_log_sent(l));
    const bool has_no_keeper = !leader_awaits_keepers(l) && !leader_has_keeper(l);
    const bool guards_base = leader_guards_base(l);
    if (guards_base && has_no_keeper && leader_interval(l).is_open) return START_IS_IMPOSSIBLE;
    if (leader_interval(l).is_open) return close_first(l, has_no_keeper);
    check(!leader_interval(l).has_new_work && !leader_interval(l).has_changed_value);  // invariants 2 and 5 of audits.h
    c->saving.keeps_base = keeps_base(l) || guards_base;
    bool at_caller = prefers_caller(l) || (has_no_keeper && leader_unsaved_bytes(l) && leader_has_room(l));
    if (l->audit_rate) at_caller = !c->saving.keeps_base && leader_has_room(l);
    at_caller &= !guards_base;
    for (struct leader_entry *e; at_caller && (e = find_unloaded(l));) {
        at_caller = leader_places(l) && !leader_coming_plan(l);
        if (at_caller && (l->unsynced || !leader_load(l, e, false))) return START_WAITS;
    }
    at_caller = at_caller && begin_at_caller(l);
    if (!at_caller && leader_unsaved_bytes(l) && leader_awaits_keepers(l)) return START_WAITS;
    if (!at_caller && leader_unsaved_bytes(l) && !leader_has_keeper(l)) return lack_storage(l);
    if (!at_caller) begin_at_keepers(l);
    c->saving.state = at_caller ? SAVING_AT_CALLER : SAVING_AT_KEEPERS;
    c->saving.behind = leader_log_sent(l);
    c->saving.bytes = c->unsaved_ns = 0;
    c->saving.written = c->written;
    if (!c->saving.keeps_base) c->written = 0;
    c->saving.began_ns = l->now_ns;
    for (struct leader_entry *e = NULL; (e = leader_next_entry(l, e));) {
        c->saving.bytes += e->saving.end - e->saving.begin;
        leader_note_saved(l, e);
        e->was_closed = !e->is_open;
    }
    c->saving.step = c->saving.bytes ? leader_step(l, NULL) : leader_last_step(l);
    c->is_requested = false;
    leader_begin_interval(l);
    return START_MADE;
}

// ---- ending ----

static void abandon_checkpoint(struct leader *l)
{
    struct leader_checkpoints *c = l->checkpoints;
    for (struct leader_entry *e = NULL; c->saving.state && (e = leader_next_entry(l, e));) {
        if (e->is_open && e->saving.end) leader_note_write(l, e, e->saving, 0);
        leader_drop_pieces(l, &e->coming, WHOLE_RANGE);
        unmap_bytes(&e->incoming, e->saving.end - e->saving.begin);
        e->saving = (struct kernel_range){0};
    }
    c->saving.state = SAVING_NOTHING;
    c->saving.bytes = c->saving.reads = 0;
}

void leader_rewind_checkpoints(struct leader *l)
{
    struct leader_checkpoints *c = l->checkpoints;
    abandon_checkpoint(l);
    c->unkept_ns -= MIN(c->unkept_ns, c->unsaved_ns);
    c->unsaved_ns = 0;
}

void leader_move_base(struct leader *l)
{
    for (struct leader_entry *e = NULL; (e = leader_next_entry(l, e));) {
        check(!e->coming);
        leader_drop_pieces(l, &e->hidden, WHOLE_RANGE);
        for (struct leader_piece *p = e->pieces; p; p = p->next) p->is_of_base = true;
    }
    leader_bury_unaudited_work(l);
    leader_log_prune(l);
}

// Nothing is replaced before all memory is there. False: it isn't.
static bool commit_at_caller(struct leader *l)
{
    struct leader_checkpoints *c = l->checkpoints;
    for (struct leader_entry *e = NULL; (e = leader_next_entry(l, e));) {
        if (e->incoming && !is_whole(e, e->saving) && !leader_keep_bytes(e, 0, (struct slice){e->incoming, 0})) {
            l->room = 0;
            return false;
        }
    }
    for (struct leader_entry *e = NULL; (e = leader_next_entry(l, e));) {
        const struct slice bytes = {e->incoming, e->saving.end - e->saving.begin};
        if (e->incoming && is_whole(e, e->saving)) {
            leader_free_kept(e);
            e->kept = e->incoming;
            e->incoming = NULL;
        }
        if (e->incoming) {
            (void)leader_keep_bytes(e, e->saving.begin, bytes);
            unmap_bytes(&e->incoming, bytes.size);
        }
        leader_drop_pieces(l, &e->pieces, WHOLE_RANGE);
        e->unkept = e->unsaved;
        e->saving = (struct kernel_range){0};
        e->is_covered = false;
    }
    c->kept_position = c->saving.behind->position;
    c->unkept_ns = c->unsaved_ns;
    c->lacks_base = false;
    return true;
}

// The invariant. True: the keepers' checkpoint may replace the base.
static bool is_safe_enough(struct leader *l)
{
    struct leader_checkpoints *c = l->checkpoints;
    const char *keeper = NULL;
    for (const struct leader_entry *e = NULL; !keeper && (e = leader_next_entry(l, e));)
        keeper = leader_sole_keeper(e->pieces);
    if (!keeper) return true;
    warn_of_one_copy(l, keeper);
    const bool is_log_long = leader_is_log_full(l, 1) || c->saving.written > WRITTEN_MOST * leader_open_bytes(l);
    return is_log_long || leader_base_copies(l) < 2;
}

static void leave_base_to_keepers(struct leader *l)
{
    l->checkpoints->lacks_base = true;
    for (struct leader_entry *e = NULL; (e = leader_next_entry(l, e));) {
        if (!e->is_covered) continue;
        leader_free_kept(e);
        e->unkept = (struct kernel_range){0, e->array->memory.size};
    }
}

// False: a keeper had no room.
static bool commit_at_keepers(struct leader *l)
{
    struct leader_checkpoints *c = l->checkpoints;
    for (const struct leader_entry *e = NULL; (e = leader_next_entry(l, e));)
        if (!leader_are_pieces_kept(e->coming)) return false;
    for (struct leader_entry *e = NULL; (e = leader_next_entry(l, e));) {
        struct leader_piece **end = &e->pieces;
        leader_hide_pieces(l, e, e->was_closed ? WHOLE_RANGE : e->saving);
        while (*end) end = &(*end)->next;
        *end = e->coming;
        e->is_covered |= e->coming && is_whole(e, e->saving);
        e->coming = NULL;
        e->saving = (struct kernel_range){0};
    }
    const bool would_be_base = c->lacks_base || !leader_has_room(l) || leader_is_log_full(l, 1) || l->audit_rate;
    if (c->saving.keeps_base || !would_be_base) return true;
    c->saving.keeps_base = !is_safe_enough(l);
    if (c->saving.keeps_base)
        c->written += c->saving.written;
    else
        leave_base_to_keepers(l);
    return true;
}

static void note_speed(struct leader *l, bool at_caller)
{
    struct leader_checkpoints *c = l->checkpoints;
    const double took_ns = (double)(l->now_ns - c->saving.began_ns) + 1, expected_ns = fetching_ns(l, c->saving.bytes);
    if (c->saving.bytes < MEASURED_LEAST) return;
    if (at_caller)
        leader_measure_links(l, expected_ns / took_ns);
    else
        leader_note_saving_speed(l, took_ns / (double)c->saving.bytes);
}

bool leader_end_checkpoint(struct leader *l)
{
    struct leader_checkpoints *c = l->checkpoints;
    const bool at_caller = c->saving.state == SAVING_AT_CALLER;
    const bool has_run = !leader_log_running(l) || leader_log_running(l)->position > c->saving.behind->position;
    if (!has_run) c->saving.began_ns = l->now_ns;
    if (!has_run || leader_confirmed_step(l) < c->saving.step || c->saving.reads) return false;
    if (!at_caller && !leader_are_copies_made(l)) return false;
    if (!(at_caller ? commit_at_caller : commit_at_keepers)(l)) {
        abandon_checkpoint(l);
        if (l->audit_rate) leader_roll_back(l);  // the next interval has begun, and would lack its checkpoint
        return false;
    }
    note_speed(l, at_caller);
    c->saving.state = SAVING_NOTHING;
    leader_log_save(l, c->saving.behind);
    leader_note_progress(l);
    if (at_caller || (c->lacks_base && !c->saving.keeps_base)) leader_move_base(l);
    if (!c->saving.bytes) return false;
    c->losses = l->setbacks = 0;
    l->counts.checkpoints++;
    return true;
}

void leader_restore_base(struct leader *l)
{
    check(!leader_log_saved(l));
    for (struct leader_entry *e = NULL; (e = leader_next_entry(l, e));) {
        leader_restore_pieces(l, e);
        e->is_covered = false;
    }
    l->checkpoints->unkept_ns = 0;
}
