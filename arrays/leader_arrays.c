// An array is loaded when an epoch first uses it. The leader counts what each holder has of it, so that copies never
// take more than the memory that is left.
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "arrays/leader_parts.h"
#include "core/check.h"

enum { STREAMED_AT_ONCE = 256 << 10, LAYOUT_SLACK = 64 << 10 };

// ---- entries ----

struct leader_entry *leader_entry(const struct leader *l, const struct mycel_array *a)
{
    return a && a->number ? l->entries[a->number] : NULL;
}

void leader_add_entry(struct leader *l, struct mycel_array *a)
{
    uint32_t number = MAX(l->free_from, 1);
    if (a->number) return;
    while (number < l->entry_room && l->entries[number]) number++;
    if (number >= l->entry_room) {
        struct leader_entry **grown = (void *)realloc((void *)l->entries, 2 * (size_t)number * sizeof(void *));
        l->has_failed |= !grown;
        if (!grown) return;
        memset((void *)(grown + l->entry_room), 0, (2 * number - l->entry_room) * sizeof(void *));
        l->entries = grown;
        l->entry_room = 2 * number;
    }
    struct leader_entry *e = l->entries[number] = malloc(sizeof *e);
    l->has_failed |= !e;
    if (!e) return;
    *e = (struct leader_entry){.array = array_hold(a), .layout = array_layout_plain(a->memory.size)};
    l->free_from = a->number = number;
}

void leader_remove_entry(struct leader *l, struct leader_entry *e)
{
    if (!e) return;
    check(e->state == ENTRY_UNLOADED && !e->coming && !e->incoming);
    leader_drop_pieces(l, &e->pieces, WHOLE_RANGE);
    leader_drop_pieces(l, &e->hidden, WHOLE_RANGE);
    leader_free_kept(e);
    l->free_from = MIN(l->free_from, e->array->number);
    l->entries[e->array->number] = NULL;
    e->array->number = 0;
    array_release(e->array);
    free(e);
}

struct kernel_span leader_part(const struct leader *l, const struct leader_entry *e, uint32_t place)
{
    return array_layout_part(&e->layout, e->array->memory.size, &l->shares, place);
}

// ---- memory ----

static uint64_t memory_at(const struct leader *l, uint32_t place)
{
    return l->spread.holders[l->spread.plan.holders[place]].memory;
}

// A holder has a ninth more than it offers for its own bytes (holder.h).
static uint64_t spare_at(struct leader *l, uint32_t place)
{
    const uint64_t all = memory_at(l, place) + memory_at(l, place) / 9;
    return all - MIN(leader_holder(l, place)->owned, all);
}

static void count_owned(struct leader *l, const struct leader_entry *e, bool adds)
{
    l->spare = UINT64_MAX;
    for (uint32_t place = 0; place < l->shares.count; place++) {
        const struct kernel_span part = leader_part(l, e, place);
        uint64_t *owned = &leader_holder(l, place)->owned;
        *owned = adds ? *owned + span_resident_size(&part) : *owned - span_resident_size(&part);
        l->spare = MIN(l->spare, spare_at(l, place));
    }
}

// Each array may take its proportion of a holder's memory, so all of them fit together.
static bool layout_fits(const struct leader *l, const struct leader_entry *e, const struct array_layout *layout)
{
    const uint64_t size = e->array->memory.size;
    for (uint32_t place = 0; place < l->shares.count; place++) {
        const struct kernel_span part = array_layout_part(layout, size, &l->shares, place);
        const double most = 1.03 * (double)memory_at(l, place) * (double)size / (double)MAX(l->bytes, 1);
        if ((double)span_resident_size(&part) > most + LAYOUT_SLACK) return false;
    }
    return !(layout->period && e->must_be_plain);
}

// Arrays that were opened later may have left too little for an earlier one's layout.
static bool have_layouts_outgrown(struct leader *l, const struct leader_entry *added)
{
    bool overflows = false;
    for (uint32_t place = 0; place < l->shares.count; place++) {
        const struct kernel_span part = leader_part(l, added, place);
        const uint64_t memory = memory_at(l, place);
        overflows |= leader_holder(l, place)->owned + span_resident_size(&part) > memory + memory / 25;
    }
    for (uint32_t number = 0; overflows && number < l->entry_room; number++) {
        const struct leader_entry *e = l->entries[number];
        if (e && e->state != ENTRY_UNLOADED && !layout_fits(l, e, &e->layout)) return true;
    }
    return false;
}

void leader_release_copies(struct leader *l, struct leader_entry *e)
{
    if (!e->copy_count) return;
    leader_tell_holders(l, (struct array_letter){LETTER_RELEASE, .release = {e->array->number}});
    l->copied -= e->copied;
    e->copied = e->copy_count = 0;
}

void leader_release_all_copies(struct leader *l)
{
    for (uint32_t number = 0; number < l->entry_room && l->copied; number++)
        if (l->entries[number]) leader_release_copies(l, l->entries[number]);
}

// Caches get the rest. Small changes of it aren't worth a letter.
void leader_make_room(struct leader *l, uint64_t bytes)
{
    if (l->copied + bytes > l->spare) leader_release_all_copies(l);
    for (uint32_t place = 0; place < l->shares.count && l->shares.count > 1; place++) {
        struct leader_post *p = leader_holder(l, place);
        const uint64_t spare = spare_at(l, place), room = spare - MIN(l->copied + bytes, spare);
        if (p->room > room || p->room < room - room / 8)
            leader_tell(l, p, (struct array_letter){LETTER_ROOM, .room = {p->room = room - room / 16}});
    }
}

// ---- changes ----

void leader_await_readers(struct leader *l, const struct leader_entry *e)
{
    if (e->trapped_step <= MAX(l->confirmed, l->met)) return;
    leader_tell_holders(l, (struct array_letter){.type = LETTER_MEET});
    l->met = l->steps;
}

static void set_unsaved(struct leader *l, struct leader_entry *e, struct kernel_range range)
{
    l->unsaved_bytes += range.end - range.begin - (e->unsaved.end - e->unsaved.begin);
    e->unsaved = range;
}

void leader_note_write(struct leader *l, struct leader_entry *e, struct kernel_range range, uint64_t serial)
{
    set_unsaved(l, e, array_range_join(e->unsaved, range));
    e->unkept = array_range_join(e->unkept, range);
    e->written_serial = MAX(e->written_serial, serial);
    e->version++;
    for (uint32_t k = 0; k < e->copy_count; k++) e->copies[k].is_current = false;
}

static void unload(struct leader *l, struct leader_entry *e)
{
    l->copied -= e->copied;
    e->copied = e->trapped_step = e->copy_count = 0;
    e->state = ENTRY_UNLOADED;
    set_unsaved(l, e, (struct kernel_range){0});
}

void leader_unload_entries(struct leader *l)
{
    for (uint32_t number = 0; number < l->entry_room; number++)
        if (l->entries[number]) unload(l, l->entries[number]);
    l->spare = UINT64_MAX;
}

void leader_open_entry(struct leader *l, struct leader_entry *e, bool is_open)
{
    if (!e || e->is_open == is_open) return;
    e->is_open = is_open;
    l->bytes = is_open ? l->bytes + e->array->memory.size : l->bytes - e->array->memory.size;
    if (is_open || e->state == ENTRY_UNLOADED) return;
    leader_await_readers(l, e);
    leader_tell_holders(l, (struct array_letter){LETTER_FREE, .free = {e->array->number}});
    count_owned(l, e, false);
    unload(l, e);
}

bool leader_move(struct leader *l, struct leader_entry *e, const struct array_layout *layout)
{
    const uint32_t number = e->array->number, count = l->shares.count;
    uint64_t most = 0;
    if (!layout_fits(l, e, layout)) return false;
    if (e->state == ENTRY_UNLOADED) return e->layout = *layout, true;
    for (uint32_t place = 0; place < count; place++) {
        const struct kernel_span now = leader_part(l, e, place);
        const struct kernel_span then = array_layout_part(layout, e->array->memory.size, &l->shares, place);
        most = MAX(most, span_resident_size(&then) - span_common_size(&now, &then));
    }
    if (most > l->spare) return false;
    leader_await_readers(l, e);
    leader_release_copies(l, e);
    leader_make_room(l, most);
    for (uint32_t to = 0; to < count; to++) {
        const struct kernel_span then = array_layout_part(layout, e->array->memory.size, &l->shares, to);
        for (uint32_t from = 0; from < count; from++) {
            const struct kernel_span now = leader_part(l, e, from);
            if (from == to || !span_common_size(&now, &then)) continue;
            leader_tell(l, leader_holder(l, from), (struct array_letter){LETTER_SEND, .send = {number, to, then}});
            leader_tell(l, leader_holder(l, to), (struct array_letter){LETTER_TAKE, .take = {number, from, then}});
        }
    }
    leader_tell_holders(l, (struct array_letter){LETTER_LAYOUT, .layout = {number, *layout}});
    count_owned(l, e, false);
    e->layout = *layout;
    count_owned(l, e, true);
    l->owes_step = true;
    return true;
}

// ---- loading ----

// Zeros are left out while the array is being loaded.
static void write_window(struct leader *l, const struct leader_entry *e, struct kernel_range window,
                         const uint8_t *bytes)
{
    for (uint32_t place = 0; place < l->shares.count; place++) {
        const struct kernel_span part = span_clip(leader_part(l, e, place), window);
        const uint64_t size = span_size(&part);
        const uint8_t *packed = size ? bytes + (part.begin - window.begin) : NULL;
        if (size && part.period) {
            l->run.size = 0;
            l->has_failed |= !array_writer_grow(&l->run, size);
            for (struct kernel_range r = {0}; !l->has_failed && (r = span_run_from(&part, r.end)).end;)
                write_bytes(&l->run, bytes + (r.begin - window.begin), r.end - r.begin);
            packed = l->run.data;
        }
        if (!size || l->has_failed) continue;
        const struct slice sent = array_unless_zeros(packed, size);
        if (sent.size || e->state == ENTRY_LOADED)
            leader_tell(l, leader_holder(l, place),
                        (struct array_letter){LETTER_WRITE, .write = {e->array->number, window}, .bytes = sent});
    }
}

// A holder takes letters also while it can't follow them, so large writes begin only when all are idle.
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
    if (have_layouts_outgrown(l, e)) return leader_replan(l), false;
    count_owned(l, e, true);
    leader_make_room(l, 0);
    leader_tell_holders(
        l, (struct array_letter){LETTER_ARRAY, .array = {e->array->number, m->size, (uint64_t)(m->end - m->bytes),
                                                         e->array->address, e->layout}});
    if (m->forgives) leader_tell_holders(l, (struct array_letter){LETTER_FORGIVE, .forgive = {e->array->number}});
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
