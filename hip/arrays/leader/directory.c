#include "hip/arrays/leader/directory.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "hip/arrays/leader/checkpoints.h"
#include "hip/arrays/leader/pieces.h"
#include "hip/arrays/leader/plan.h"
#include "hip/arrays/leader/steps.h"
#include "core/check.h"

enum { STREAMED_AT_ONCE = 256 << 10, LAYOUT_SLACK = 64 << 10 };

struct leader_directory {
    struct leader_entry **entries;  // by number
    uint32_t entry_room, free_from;
    uint64_t bytes, unsaved_bytes;  // of the arrays that are open at the log's next operation
    uint64_t spare, copied;         // for copies, on the fullest holder
};

struct leader_directory *leader_directory_new(void)
{
    return calloc(1, sizeof(struct leader_directory));
}

void leader_directory_clear(struct leader *l)
{
    for (uint32_t k = 0; k < l->directory->entry_room; k++) leader_remove_entry(l, l->directory->entries[k]);
    free((void *)l->directory->entries);
}

uint64_t leader_open_bytes(const struct leader *l)
{
    return l->directory->bytes;
}

uint64_t leader_unsaved_bytes(const struct leader *l)
{
    return l->directory->unsaved_bytes;
}

uint64_t leader_spare_bytes(const struct leader *l)
{
    return l->directory->spare;
}

uint64_t leader_copied_bytes(const struct leader *l)
{
    return l->directory->copied;
}

// ---- entries ----

struct leader_entry *leader_entry_after(const struct leader *l, uint32_t number)
{
    while (++number < l->directory->entry_room)
        if (l->directory->entries[number]) return l->directory->entries[number];
    return NULL;
}

struct leader_entry *leader_next_entry(const struct leader *l, const struct leader_entry *e)
{
    return leader_entry_after(l, e ? e->array->number : 0);
}

struct leader_entry *leader_entry(const struct leader *l, const struct mycel_array *a)
{
    return a && a->number ? l->directory->entries[a->number] : NULL;
}

void leader_add_entry(struct leader *l, struct mycel_array *a)
{
    uint32_t number = MAX(l->directory->free_from, 1);
    if (a->number) return;
    while (number < l->directory->entry_room && l->directory->entries[number]) number++;
    if (number >= l->directory->entry_room) {
        struct leader_entry **grown =
            (void *)realloc((void *)l->directory->entries, 2 * (size_t)number * sizeof(void *));
        l->has_failed |= !grown;
        if (!grown) return;
        memset((void *)(grown + l->directory->entry_room), 0, (2 * number - l->directory->entry_room) * sizeof(void *));
        l->directory->entries = grown;
        l->directory->entry_room = 2 * number;
    }
    struct leader_entry *e = l->directory->entries[number] = malloc(sizeof *e);
    l->has_failed |= !e;
    if (!e) return;
    *e = (struct leader_entry){.array = array_hold(a), .layout = array_layout_plain(a->memory.size)};
    l->directory->free_from = a->number = number;
}

void leader_remove_entry(struct leader *l, struct leader_entry *e)
{
    if (!e) return;
    check(e->state == ENTRY_UNLOADED && !e->coming && !e->incoming);
    leader_drop_pieces(l, &e->pieces, WHOLE_RANGE);
    leader_drop_pieces(l, &e->hidden, WHOLE_RANGE);
    leader_free_kept(e);
    l->directory->free_from = MIN(l->directory->free_from, e->array->number);
    l->directory->entries[e->array->number] = NULL;
    e->array->number = 0;
    array_release(e->array);
    free(e);
}

struct kernel_span leader_part(const struct leader *l, const struct leader_entry *e, uint32_t place)
{
    return array_layout_part(&e->layout, e->array->memory.size, leader_shares(l), place);
}

// ---- memory ----

static uint64_t memory_at(const struct leader *l, uint32_t place)
{
    return leader_facts_at(l, place)->memory;
}

// A holder has a ninth more than it offers for its own bytes (holder.h).
static uint64_t spare_at(struct leader *l, uint32_t place)
{
    const uint64_t all = memory_at(l, place) + memory_at(l, place) / 9;
    return all - MIN(leader_holder(l, place)->owned, all);
}

static void count_owned(struct leader *l, const struct leader_entry *e, bool adds)
{
    l->directory->spare = UINT64_MAX;
    for (uint32_t place = 0; place < leader_places(l); place++) {
        const struct kernel_span part = leader_part(l, e, place);
        uint64_t *owned = &leader_holder(l, place)->owned;
        *owned = adds ? *owned + span_resident_size(&part) : *owned - span_resident_size(&part);
        l->directory->spare = MIN(l->directory->spare, spare_at(l, place));
    }
}

// Each array may take its proportion of a holder's memory, so all of them fit together.
static bool layout_fits(const struct leader *l, const struct leader_entry *e, const struct array_layout *layout)
{
    const uint64_t size = e->array->memory.size;
    for (uint32_t place = 0; place < leader_places(l); place++) {
        const struct kernel_span part = array_layout_part(layout, size, leader_shares(l), place);
        const double most = 1.03 * (double)memory_at(l, place) * (double)size / (double)MAX(l->directory->bytes, 1);
        if ((double)span_resident_size(&part) > most + LAYOUT_SLACK) return false;
    }
    return !(layout->period && e->must_be_plain);
}

// Arrays that were opened later may have left too little for an earlier one's layout.
static bool have_layouts_outgrown(struct leader *l, const struct leader_entry *added)
{
    bool overflows = false;
    for (uint32_t place = 0; place < leader_places(l); place++) {
        const struct kernel_span part = leader_part(l, added, place);
        const uint64_t memory = memory_at(l, place);
        overflows |= leader_holder(l, place)->owned + span_resident_size(&part) > memory + memory / 25;
    }
    for (const struct leader_entry *e = NULL; overflows && (e = leader_next_entry(l, e));) {
        if (e->state != ENTRY_UNLOADED && !layout_fits(l, e, &e->layout)) return true;
    }
    return false;
}

bool leader_has_current_copy(const struct leader_entry *e, uint64_t digest)
{
    for (uint32_t k = 0; k < e->copy_count; k++)
        if (e->copies[k].digest == digest) return e->copies[k].is_current;
    return false;
}

void leader_note_copy(struct leader *l, struct leader_entry *e, const struct partition_operand *o)
{
    uint32_t k = 0;
    while (k < e->copy_count && e->copies[k].digest != o->digest) k++;
    if (k == e->copy_count) {
        const uint64_t more = MIN(o->resident, e->array->memory.size + ARRAY_PAGE - e->copied);
        e->copy_count++;
        e->copied += more;
        l->directory->copied += more;
    }
    e->copies[k].digest = o->digest;
    e->copies[k].is_current = o->is_steady;
}

void leader_release_copies(struct leader *l, struct leader_entry *e)
{
    if (!e->copy_count) return;
    leader_tell_holders(l, (struct array_message){MESSAGE_RELEASE, .release = {e->array->number}});
    l->directory->copied -= e->copied;
    e->copied = e->copy_count = 0;
}

void leader_release_all_copies(struct leader *l)
{
    for (uint32_t number = 0; number < l->directory->entry_room && l->directory->copied; number++)
        if (l->directory->entries[number]) leader_release_copies(l, l->directory->entries[number]);
}

// Caches get the rest. Small changes of it aren't worth a message.
void leader_make_room(struct leader *l, uint64_t bytes)
{
    if (l->directory->copied + bytes > l->directory->spare) leader_release_all_copies(l);
    for (uint32_t place = 0; place < leader_places(l) && leader_places(l) > 1; place++) {
        struct leader_rank *p = leader_holder(l, place);
        const uint64_t spare = spare_at(l, place), room = spare - MIN(l->directory->copied + bytes, spare);
        if (p->room > room || p->room < room - room / 8)
            leader_tell(l, p, (struct array_message){MESSAGE_ROOM, .room = {p->room = room - room / 16}});
        check(p->room <= room);  // invariant 2
    }
}

// ---- changes ----

void leader_await_readers(struct leader *l, const struct leader_entry *e)
{
    if (e->trapped_step > leader_passed_step(l)) leader_meet(l);
}

static void set_unsaved(struct leader *l, struct leader_entry *e, struct kernel_range range)
{
    l->directory->unsaved_bytes += range.end - range.begin - (e->unsaved.end - e->unsaved.begin);
    e->unsaved = range;
}

void leader_note_write(struct leader *l, struct leader_entry *e, struct kernel_range range, uint64_t position)
{
    check(!position || e->trapped_step <= leader_passed_step(l));  // invariant 1
    set_unsaved(l, e, array_range_join(e->unsaved, range));
    e->unkept = array_range_join(e->unkept, range);
    e->written_position = MAX(e->written_position, position);
    e->version++;
    e->rent = 0;
    for (uint32_t k = 0; k < e->copy_count; k++) e->copies[k].is_current = false;
}

void leader_note_saved(struct leader *l, struct leader_entry *e)
{
    set_unsaved(l, e, (struct kernel_range){0});
}

static void unload(struct leader *l, struct leader_entry *e)
{
    l->directory->copied -= e->copied;
    e->copied = e->trapped_step = e->copy_count = 0;
    e->state = ENTRY_UNLOADED;
    set_unsaved(l, e, (struct kernel_range){0});
}

void leader_unload_entries(struct leader *l)
{
    for (uint32_t number = 0; number < l->directory->entry_room; number++)
        if (l->directory->entries[number]) unload(l, l->directory->entries[number]);
    l->directory->spare = UINT64_MAX;
}

void leader_open_entry(struct leader *l, struct leader_entry *e, bool is_open)
{
    if (!e || e->is_open == is_open) return;
    e->is_open = is_open;
    l->directory->bytes =
        is_open ? l->directory->bytes + e->array->memory.size : l->directory->bytes - e->array->memory.size;
    if (is_open || e->state == ENTRY_UNLOADED) return;
    leader_await_readers(l, e);
    leader_tell_holders(l, (struct array_message){MESSAGE_FREE, .free = {e->array->number}});
    count_owned(l, e, false);
    unload(l, e);
}

bool leader_move(struct leader *l, struct leader_entry *e, const struct array_layout *layout)
{
    const uint32_t number = e->array->number, count = leader_places(l);
    uint64_t most = 0;
    if (!layout_fits(l, e, layout)) return false;
    if (e->state == ENTRY_UNLOADED) {
        e->layout = *layout;
        return true;
    }
    for (uint32_t place = 0; place < count; place++) {
        const struct kernel_span now = leader_part(l, e, place);
        const struct kernel_span then = array_layout_part(layout, e->array->memory.size, leader_shares(l), place);
        most = MAX(most, span_resident_size(&then) - span_common_size(&now, &then));
    }
    if (most > l->directory->spare) return false;
    leader_await_readers(l, e);
    leader_release_copies(l, e);
    leader_make_room(l, most);
    for (uint32_t to = 0; to < count; to++) {
        const struct kernel_span then = array_layout_part(layout, e->array->memory.size, leader_shares(l), to);
        for (uint32_t from = 0; from < count; from++) {
            const struct kernel_span now = leader_part(l, e, from);
            if (from == to || !span_common_size(&now, &then)) continue;
            leader_tell(l, leader_holder(l, from), (struct array_message){MESSAGE_SEND, .send = {number, to, then}});
            leader_tell(l, leader_holder(l, to), (struct array_message){MESSAGE_TAKE, .take = {number, from, then}});
        }
    }
    leader_tell_holders(l, (struct array_message){MESSAGE_LAYOUT, .layout = {number, *layout}});
    count_owned(l, e, false);
    e->layout = *layout;
    count_owned(l, e, true);
    leader_owe_step(l);
    return true;
}

// ---- loading ----

// Zeros are left out while the array is being loaded.
static void write_window(struct leader *l, const struct leader_entry *e, struct kernel_range window,
                         const uint8_t *bytes)
{
    for (uint32_t place = 0; place < leader_places(l); place++) {
        const struct kernel_span part = span_clip(leader_part(l, e, place), window);
        const uint64_t size = span_size(&part);
        const uint8_t *packed = size ? bytes + (part.begin - window.begin) : NULL;
        if (size && part.period) {
            l->scratch.size = 0;
            l->has_failed |= !array_writer_grow(&l->scratch, size);
            for (struct kernel_range r = {0}; !l->has_failed && (r = span_run_from(&part, r.end)).end;)
                write_bytes(&l->scratch, bytes + (r.begin - window.begin), r.end - r.begin);
            packed = l->scratch.data;
        }
        if (!size || l->has_failed) continue;
        const struct slice sent = array_unless_zeros(packed, size);
        if (sent.size || e->state == ENTRY_LOADED)
            leader_tell(l, leader_holder(l, place),
                        (struct array_message){MESSAGE_WRITE, .write = {e->array->number, window}, .bytes = sent});
    }
}

// A holder takes messages also while it can't follow them, so large writes begin only when all are idle.
bool leader_stream(struct leader *l, const struct leader_entry *e, struct kernel_range range, const uint8_t *bytes,
                   uint64_t *done)
{
    const uint64_t size = range.end - range.begin;
    if (size > ENTRY_SMALL && !*done && !leader_drain(l)) return false;
    while (*done < size && !l->has_failed && (size <= ENTRY_SMALL || !leader_is_backed_up(l))) {
        const struct kernel_range window = {range.begin + *done,
                                            MIN(range.begin + *done + STREAMED_AT_ONCE, range.end)};
        write_window(l, e, window, bytes + *done);
        *done = window.end - range.begin;
    }
    return *done == size;
}

static bool announce(struct leader *l, struct leader_entry *e)
{
    const struct array_memory *m = &e->array->memory;
    if (!layout_fits(l, e, &e->layout)) e->layout = array_layout_plain(m->size);
    if (have_layouts_outgrown(l, e)) {
        leader_replan(l);
        return false;
    }
    count_owned(l, e, true);
    leader_make_room(l, 0);
    leader_tell_holders(
        l, (struct array_message){MESSAGE_ARRAY, .array = {e->array->number, m->size, (uint64_t)(m->end - m->bytes),
                                                           e->array->address, e->layout}});
    if (m->forgives) leader_tell_holders(l, (struct array_message){MESSAGE_FORGIVE, .forgive = {e->array->number}});
    e->state = ENTRY_RESTORING;
    e->restored = 0;
    return true;
}

bool leader_load(struct leader *l, struct leader_entry *e, bool is_replaced)
{
    const struct kernel_range all = {0, e->array->memory.size};
    if (e->state == ENTRY_LOADED) return true;
    if (!is_replaced && !leader_can_load(l, e->pieces)) return false;
    if (e->state == ENTRY_UNLOADED && !announce(l, e)) return false;
    if (!is_replaced && e->kept && !e->is_covered && !leader_stream(l, e, all, e->kept, &e->restored)) return false;
    if (!is_replaced) leader_load_pieces(l, e, e->pieces);
    e->state = ENTRY_LOADED;
    return true;
}
