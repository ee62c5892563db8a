#include "hip/arrays/leader/pieces.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "hip/arrays/leader/directory.h"
#include "hip/arrays/leader/plan.h"
#include "hip/arrays/leader/steps.h"
#include "core/check.h"

enum { SLOT_BITS = 24 };
#define FULL_NS UINT64_C(60000000000)

struct leader_pieces {
    struct leader_piece **slots;  // the low bits of a blob's number are its slot
    uint32_t room, count, free_slot;
    uint32_t fetching;  // FETCHes without an answer
    uint64_t blobs;     // that were ever made
    bool needs_repair;  // a copy may be missing, or needless
};

struct leader_pieces *leader_pieces_new(void)
{
    return calloc(1, sizeof(struct leader_pieces));
}

void leader_pieces_clear(struct leader *l)
{
    check(!l->pieces->count);
    free((void *)l->pieces->slots);
}

bool leader_has_pieces(const struct leader *l)
{
    return l->pieces->count > 0;
}

// ---- keepers ----

static bool takes_pieces(const struct leader *l, const struct leader_rank *p)
{
    return p->keeps && p->is_listed && l->now_ns >= p->full_until_ns;
}

bool leader_has_keeper(struct leader *l)
{
    for (const struct leader_rank *p = l->ranks; p < l->ranks + l->rank_count; p++)
        if (takes_pieces(l, p)) return true;
    return false;
}

// 0: the same member, 1: the same host, 2: the same site, 3: another one.
static uint32_t distance_between(const struct leader_member *a, const struct leader_member *b)
{
    if (memcmp(a->id, b->id, sizeof a->id) == 0) return 0;
    if (a->host && a->host == b->host) return 1;
    return a->site == b->site ? 2 : 3;
}

// The keeper with the lowest cost for its distance, and then with the fewest bytes. -1: there is none.
static int choose_keeper(const struct leader *l, const struct leader_member *from, const uint32_t costs[4])
{
    const struct leader_rank *best = NULL;
    uint32_t least = UINT32_MAX;
    for (const struct leader_rank *p = l->ranks; p < l->ranks + l->rank_count; p++) {
        const uint32_t cost = takes_pieces(l, p) ? costs[distance_between(from, &p->member)] : UINT32_MAX;
        if (cost < least || (best && cost == least && p->kept < best->kept)) {
            best = p;
            least = cost;
        }
    }
    return best ? (int)(best - l->ranks) : -1;
}

// ---- pieces ----

static struct leader_piece *piece_of(const struct leader *l, uint64_t blob)
{
    const uint64_t slot = blob & ((1 << SLOT_BITS) - 1);
    return slot < l->pieces->room && l->pieces->slots[slot] && l->pieces->slots[slot]->blob == blob
               ? l->pieces->slots[slot]
               : NULL;
}

// NULL: no memory.
static struct leader_piece *add_piece(struct leader *l, struct kernel_span span)
{
    while (l->pieces->free_slot < l->pieces->room && l->pieces->slots[l->pieces->free_slot]) l->pieces->free_slot++;
    if (l->pieces->free_slot == l->pieces->room) {
        const size_t room = 2 * (size_t)l->pieces->room + 16;
        struct leader_piece **grown =
            room >> SLOT_BITS ? NULL : (void *)realloc((void *)l->pieces->slots, room * sizeof(void *));
        if (!grown) return NULL;
        memset((void *)(grown + l->pieces->room), 0, (room - l->pieces->room) * sizeof(void *));
        l->pieces->slots = grown;
        l->pieces->room = (uint32_t)room;
    }
    struct leader_piece *p = l->pieces->slots[l->pieces->free_slot] = malloc(sizeof *p);
    if (!p) return NULL;
    *p = (struct leader_piece){
        .span = span, .blob = ++l->pieces->blobs << SLOT_BITS | l->pieces->free_slot, .fetcher = -1};
    l->pieces->count++;
    return p;
}

static void remove_copy(struct leader *l, struct leader_piece *p, struct piece_copy *c)
{
    if (c->rank >= 0) {
        l->ranks[c->rank].kept -= span_size(&p->span);
        l->ranks[c->rank].needs_list = true;
    }
    *c = p->copies[--p->count];
}

static void end_fetch(struct leader *l, struct leader_piece *p)
{
    if (p->fetcher < 0) return;
    l->ranks[p->fetcher].kept -= span_size(&p->span);
    p->fetcher = -1;
    l->pieces->fetching--;
}

static bool is_within(const struct leader_piece *p, struct kernel_range r)
{
    return p->span.begin >= r.begin && p->span.end <= r.end;
}

void leader_drop_pieces(struct leader *l, struct leader_piece **list, struct kernel_range within)
{
    for (struct leader_piece *p; (p = *list);) {
        if (!is_within(p, within)) {
            list = &p->next;
            continue;
        }
        const uint32_t slot = p->blob & ((1 << SLOT_BITS) - 1);
        *list = p->next;
        p->next = NULL;
        p->is_dropped = true;
        if (p->fetcher >= 0) continue;  // its KEPT, or the epoch's end, drops it again
        while (p->count) remove_copy(l, p, p->copies);
        l->pieces->slots[slot] = NULL;
        l->pieces->free_slot = MIN(l->pieces->free_slot, slot);
        l->pieces->count--;
        l->pieces->needs_repair = true;
        free(p);
    }
}

void leader_hide_pieces(struct leader *l, struct leader_entry *e, struct kernel_range within)
{
    for (struct leader_piece **at = &e->pieces, *p; (p = *at);) {
        if (!p->is_of_base || !is_within(p, within)) {
            at = &p->next;
            continue;
        }
        *at = p->next;
        p->next = e->hidden;
        e->hidden = p;
    }
    leader_drop_pieces(l, &e->pieces, within);
}

// The numbers of blobs ascend, so they give the order in which pieces lie on each other.
void leader_restore_pieces(struct leader *l, struct leader_entry *e)
{
    leader_hide_pieces(l, e, WHOLE_RANGE);
    for (struct leader_piece *p; (p = e->hidden);) {
        struct leader_piece **at = &e->pieces;
        while (*at && (*at)->blob < p->blob) at = &(*at)->next;
        e->hidden = p->next;
        p->next = *at;
        *at = p;
    }
}

static void fetch(struct leader *l, struct leader_piece *p, int keeper, uint32_t source)
{
    const uint64_t size = span_size(&p->span);
    p->fetcher = keeper;
    l->pieces->fetching++;
    l->ranks[keeper].kept += size;
    leader_tell(l, &l->ranks[keeper], (struct array_message){MESSAGE_FETCH, .fetch = {p->blob, size, source}});
}

void leader_save(struct leader *l, const struct leader_entry *e, struct kernel_range range, struct leader_piece **list)
{
    static const uint32_t nearest[4] = {0, 1, 2, 3};
    for (uint32_t place = 0; place < leader_places(l) && !l->has_failed; place++) {
        const struct kernel_span span = span_clip(leader_part(l, e, place), range);
        struct leader_rank *holder = leader_holder(l, place);
        const int keeper = choose_keeper(l, &holder->member, nearest);
        check(keeper >= 0 && !l->unsynced);
        if (!span_size(&span)) continue;
        struct leader_piece *p = *list = add_piece(l, span);
        l->has_failed |= !p;
        if (!p) return;
        list = &p->next;
        fetch(l, p, keeper, leader_rank_at(l, place));
        leader_tell(l, holder,
                    (struct array_message){MESSAGE_SAVE, .save = {e->array->number, p->blob, (uint32_t)keeper, range}});
    }
}

bool leader_are_pieces_kept(const struct leader_piece *list)
{
    while (list && list->count) list = list->next;
    return !list;
}

// ---- copies ----

const char *leader_sole_keeper(const struct leader_piece *list)
{
    while (list && list->count != 1) list = list->next;
    return list ? list->copies->name : NULL;
}

uint32_t leader_base_copies(const struct leader *l)
{
    uint32_t fewest = PIECE_COPIES;
    for (uint32_t slot = 0; slot < l->pieces->room; slot++) {
        const struct leader_piece *p = l->pieces->slots[slot];
        uint32_t count = 0;
        if (!p || !p->is_of_base || p->is_dropped) continue;
        for (uint32_t k = 0; k < p->count; k++) count += p->copies[k].rank >= 0;
        fewest = MIN(fewest, count);
    }
    return fewest;
}

static bool is_present(const struct leader *l, const struct piece_copy *c)
{
    return c->rank >= 0 && l->ranks[c->rank].is_listed;
}

// Another host of the same site is best: it has the fastest link that doesn't fail with the first.
static void replicate(struct leader *l, struct leader_piece *p)
{
    static const uint32_t apart[4] = {UINT32_MAX, 2, 0, 1};
    const struct piece_copy *source = NULL;
    uint32_t present = 0;
    for (const struct piece_copy *c = p->copies; c < p->copies + p->count; c++)
        if (is_present(l, c)) {
            source = c;
            present++;
        }
    if (present != 1 || p->fetcher >= 0 || p->is_dropped) return;
    const int keeper = choose_keeper(l, &l->ranks[source->rank].member, apart);
    if (keeper >= 0) fetch(l, p, keeper, (uint32_t)source->rank);
}

static void add_copy(struct leader *l, struct leader_piece *p, uint32_t rank)
{
    struct leader_rank *keeper = &l->ranks[rank];
    for (uint32_t k = 0; p->count == PIECE_COPIES && k < PIECE_COPIES; k++)
        if (!is_present(l, &p->copies[k]) || k + 1 == PIECE_COPIES) remove_copy(l, p, &p->copies[k]);
    struct piece_copy *c = &p->copies[p->count++];
    memcpy(c->member, keeper->member.id, sizeof c->member);
    memcpy(c->name, keeper->member.name, sizeof c->name);
    c->rank = (int32_t)rank;
    keeper->kept += span_size(&p->span);
}

void leader_strike_copy(struct leader *l, uint32_t rank, uint64_t blob)
{
    struct leader_piece *p = piece_of(l, blob);
    for (uint32_t k = 0; p && k < p->count; k++)
        if (p->copies[k].rank == (int32_t)rank) remove_copy(l, p, &p->copies[k]);
    l->pieces->needs_repair = true;
}

bool leader_take_from_keeper(struct leader *l, uint32_t rank, const struct array_message *message)
{
    if (message->type == MESSAGE_LACKS) {
        leader_strike_copy(l, rank, message->lacks.blob);
        return true;
    }
    struct leader_piece *p = message->type == MESSAGE_KEPT ? piece_of(l, message->kept.blob) : NULL;
    if (!p || p->fetcher != (int32_t)rank) return false;
    end_fetch(l, p);
    if (message->kept.has_failed) {
        l->ranks[rank].full_until_ns = l->now_ns + FULL_NS;
        l->ranks[rank].needs_list = l->pieces->needs_repair = true;
    } else
        add_copy(l, p, rank);
    if (p->is_dropped)
        leader_drop_pieces(l, &p, WHOLE_RANGE);
    else if (l->unsynced)
        l->pieces->needs_repair = true;
    else
        replicate(l, p);
    return true;
}

void leader_stop_fetches(struct leader *l)
{
    for (uint32_t slot = 0; slot < l->pieces->room; slot++) {
        struct leader_piece *p = l->pieces->slots[slot];
        if (p) end_fetch(l, p);
        if (p && p->is_dropped) leader_drop_pieces(l, &p, WHOLE_RANGE);
    }
    l->pieces->needs_repair = true;
}

void leader_note_keeper(struct leader *l, uint32_t rank, bool is_present)
{
    struct leader_rank *keeper = &l->ranks[rank];
    for (uint32_t slot = 0; slot < l->pieces->room; slot++) {
        struct leader_piece *p = l->pieces->slots[slot];
        for (struct piece_copy *c = p ? p->copies : NULL; p && c < p->copies + p->count; c++) {
            const bool is_its = memcmp(c->member, keeper->member.id, sizeof c->member) == 0;
            if (!is_its || c->rank != (is_present ? -1 : (int32_t)rank)) continue;
            c->rank = is_present ? (int32_t)rank : -1;
            keeper->kept = is_present ? keeper->kept + span_size(&p->span) : keeper->kept - span_size(&p->span);
        }
    }
    l->has_unlisted_keeper |= is_present;
    l->pieces->needs_repair = true;
}

bool leader_has_pieces_at(const struct leader *l, const uint8_t id[32])
{
    for (uint32_t slot = 0; slot < l->pieces->room; slot++)
        for (uint32_t k = 0; l->pieces->slots[slot] && k < l->pieces->slots[slot]->count; k++)
            if (memcmp(l->pieces->slots[slot]->copies[k].member, id, 32) == 0) return true;
    return false;
}

static int by_number(const void *a, const void *b)
{
    return (*(const uint64_t *)a > *(const uint64_t *)b) - (*(const uint64_t *)a < *(const uint64_t *)b);
}

// The keeper answers that it lacks those that it is still fetching, which strikes no copy.
static void list_blobs(struct leader *l, struct leader_rank *keeper)
{
    const int32_t rank = (int32_t)(keeper - l->ranks);
    l->scratch.size = 0;
    l->has_failed |= !array_writer_grow(&l->scratch, 8 * (size_t)l->pieces->count);
    for (uint32_t slot = 0; slot < l->pieces->room && !l->has_failed; slot++) {
        const struct leader_piece *p = l->pieces->slots[slot];
        bool is_its = p && p->fetcher == rank;
        for (uint32_t k = 0; p && k < p->count; k++) is_its |= p->copies[k].rank == rank;
        if (is_its) write_u64(&l->scratch, p->blob);
    }
    if (!l->has_failed) qsort(l->scratch.data, l->scratch.size / 8, 8, by_number);  // members are little-endian
    if (!l->has_failed)
        leader_tell(l, keeper, (struct array_message){MESSAGE_RETAIN, .bytes = {l->scratch.data, l->scratch.size}});
    keeper->needs_list = false;
}

void leader_tend_pieces(struct leader *l)
{
    if (!l->pieces->needs_repair || l->unsynced) return;
    l->pieces->needs_repair = false;
    for (struct leader_rank *p = l->ranks; p < l->ranks + l->rank_count; p++)
        if (p->needs_list && p->state == RANK_READY) list_blobs(l, p);
    for (uint32_t slot = 0; slot < l->pieces->room; slot++)
        if (l->pieces->slots[slot]) replicate(l, l->pieces->slots[slot]);
}

bool leader_are_copies_made(struct leader *l)
{
    leader_tend_pieces(l);
    return !l->pieces->fetching && !l->pieces->needs_repair;
}

// ---- loading ----

bool leader_can_load(struct leader *l, const struct leader_piece *list)
{
    const struct leader_piece *absent = NULL;
    for (const struct leader_piece *p = list; p; p = p->next) {
        bool is_there = false;
        for (uint32_t k = 0; k < p->count; k++) is_there |= p->copies[k].rank >= 0;
        if (!is_there && (!absent || !p->count)) absent = p;
    }
    if (!absent) return !list || (!l->unsynced && !l->has_unlisted_keeper);
    l->lack = LACKS_PIECES;
    l->absent[0] = 0;
    for (uint32_t k = 0; k < absent->count; k++)
        snprintf(l->absent + strlen(l->absent), sizeof l->absent - strlen(l->absent), "%s%.56s", k ? " or " : "",
                 absent->copies[k].name);
    return false;
}

// From the nearest keeper, unless a route to it has broken.
static uint32_t source_of(const struct leader *l, const struct leader_piece *p, const struct leader_rank *holder)
{
    uint32_t best = 0, least = UINT32_MAX;
    for (const struct piece_copy *c = p->copies; c < p->copies + p->count; c++) {
        if (!is_present(l, c)) continue;
        const uint32_t cost =
            4 * l->ranks[c->rank].blames + distance_between(&holder->member, &l->ranks[c->rank].member);
        if (cost < least) {
            best = (uint32_t)c->rank;
            least = cost;
        }
    }
    check(least < UINT32_MAX);
    return best;
}

void leader_load_pieces(struct leader *l, const struct leader_entry *e, const struct leader_piece *list)
{
    for (uint32_t place = 0; list && place < leader_places(l); place++) {
        const struct kernel_span part = leader_part(l, e, place);
        struct leader_rank *holder = leader_holder(l, place);
        for (const struct leader_piece *p = list; p; p = p->next)
            if (span_common_size(&p->span, &part))
                leader_tell(l, holder,
                            (struct array_message){
                                MESSAGE_LOAD, .load = {e->array->number, p->blob, source_of(l, p, holder), p->span}});
        leader_owe_step(l);
    }
}
