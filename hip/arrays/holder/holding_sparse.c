// A SPARSE run, in which the holder chooses how to fetch the trapped arrays: by chunks (holding_traps.c), or by
// elements (holding_elements.c). Elements move least, but the kernel then runs traced and on one core.
//
// A small launch runs by elements, unless its kernel has proved heavy. A large one runs in *slices* of blocks, each
// four times as large as the last of its kind:
//
//   ELEMENTS -> CHUNKS   the slice would have cost less by chunks
//   CHUNKS -> ELEMENTS   its chunks didn't fit, and the run writes none
//
// A few threads may have long loops, so the first change also happens within a slice, if the chunks fit.
// The kernel's next launch begins as this one would have gone on.
#include <stdlib.h>
#include <sys/param.h>

#include "hip/arrays/holder/holding_parts.h"

enum {
    FIRST_BLOCKS = 4,  // by elements
    FIRST_PART = 256,  // of the share, by chunks
    GROWTH = 4,
    // Costs in bytes on a link.
    ACCESS_COST = 2,
    ROUND_TRIP_COST = 4096,
    SMALL_COST = 1 << 20,  // up to which a small launch stays by elements
};

struct sparse_run {
    bool is_planned, is_small;
    bool is_sliced, by_elements, writes;
    bool needs_review;                      // a slice has ended
    uint64_t accesses;                      // of that
    uint64_t element_blocks, chunk_blocks;  // of the next slice
};

// ---- instructions ----

static bool is_sparse(const struct array_holding *h)
{
    return h->sparse && h->sparse->is_planned;
}

bool holding_plan_sparse(struct array_holding *h, const struct array_message *message)
{
    if (h->armed || h->takes || h->patches || is_sparse(h)) return holding_fail(h, HOLDING_INVALID);
    if (!h->sparse && !(h->sparse = malloc(sizeof *h->sparse))) return holding_fail(h, HOLDING_NO_MEMORY);
    *h->sparse = (struct sparse_run){.is_planned = true, .is_small = message->sparse.is_small};
    const struct array_message trap = {MESSAGE_TRAP, .trap = {.version = ~h->round, .granule = 1}};  // always a new one
    for (uint32_t number = 0; message->sparse.traps_all && number < h->array_room; number++)
        if (h->arrays[number] && !holding_plan_trap(h, h->arrays[number], &trap)) return false;
    return true;
}

bool holding_plan_trap(struct array_holding *h, struct held_array *a, const struct array_message *message)
{
    const uint64_t granule = message->trap.granule;
    const bool is_granule = granule <= 8 && !(granule & (granule - 1));
    if (!is_granule || holding_is_armed(a) || h->takes || h->patches) return holding_fail(h, HOLDING_INVALID);
    a->version = message->trap.version;
    a->granule = (uint8_t)granule;
    if (!is_sparse(h)) return holding_arm(h, a);
    a->is_watched = true;
    h->sparse->writes |= granule > 0;
    return true;
}

// ---- the two ways ----

// Launches with one key probably have one footprint. It isn't 0.
static uint64_t key_of_run(const struct array_holding *h)
{
    const uint64_t odd = UINT64_C(0x9e3779b97f4a7c15);
    uint64_t key = ((uintptr_t)h->run->code * odd + h->pieces->first) * odd + h->run->blocks;
    for (const struct array_operand *o = h->run->operands; o < h->run->operands + h->run->count; o++)
        if (o->array) key = (key * odd + o->array->number) * odd + o->number;
    return key << 1 | 1;
}

static void use_elements(struct array_holding *h)
{
    (void)holding_disarm(h);
    holding_open_elements(h, h->sparse->is_small ? key_of_run(h) : 0);
    h->sparse->by_elements = !h->failure;
    h->sparse->element_blocks = FIRST_BLOCKS;
}

void holding_use_chunks(struct array_holding *h)
{
    h->sparse->by_elements = h->has_evicted = false;
    for (uint32_t number = 0; number < h->array_room; number++)
        if (h->arrays[number] && h->arrays[number]->is_watched) (void)holding_arm(h, h->arrays[number]);
}

void holding_begin_sparse(struct array_holding *h)
{
    struct sparse_run *s = h->sparse;
    if (!is_sparse(h) || !h->piece_count) return;
    const bool has_choice = h->run->code->traces_all && !h->devices;
    h->has_inner = false;
    s->is_sliced = has_choice && !s->is_small;
    s->chunk_blocks = MAX(h->pieces->count / FIRST_PART, FIRST_BLOCKS);
    if (has_choice && !h->run->code->prefers_chunks)
        use_elements(h);
    else
        holding_use_chunks(h);
}

bool holding_end_sparse(struct array_holding *h)
{
    if (!is_sparse(h)) return false;
    if (h->sparse->by_elements) holding_close_elements(h);
    for (uint32_t number = 0; number < h->array_room; number++)
        if (h->arrays[number]) h->arrays[number]->is_watched = false;
    h->sparse->is_planned = false;
    return h->sparse->writes;
}

// ---- slices ----

void holding_take_slice(struct array_holding *h, struct holding_work *work)
{
    struct sparse_run *s = h->sparse;
    if (!is_sparse(h)) return;
    uint64_t *wanted = s->by_elements ? &s->element_blocks : &s->chunk_blocks;
    const uint64_t row = MAX(work->blocks.length, 1), count = howmany(*wanted, row) * row;
    work->by_elements = s->by_elements;
    if (!s->is_sliced || count >= work->blocks.count) return;
    struct array_blocks *rest = &h->pieces[h->piece_count++];
    rest->first = array_block_at(&work->blocks, (uint32_t)count);
    rest->count -= (uint32_t)count;
    work->blocks.count = (uint32_t)count;
    *wanted *= GROWTH;
}

void holding_end_slice(struct array_holding *h, uint64_t accesses)
{
    if (!is_sparse(h)) return;
    h->sparse->needs_review = true;
    h->sparse->accesses = accesses;
}

bool holding_should_leave_elements(const struct array_holding *h, struct element_costs costs, bool is_full)
{
    uint64_t remote = 0, writable = 0;
    for (uint32_t number = 0; number < h->array_room; number++) {
        const struct held_array *a = h->arrays[number];
        const uint64_t bytes = a && a->is_watched ? a->array->memory.size - span_size(&a->own) : 0;
        remote += bytes;
        if (bytes && a->granule) writable += bytes;
    }
    const uint64_t chunks = MIN(costs.chunk_bytes, remote), twins = MIN(chunks, writable);
    const bool is_costly = costs.bytes + ROUND_TRIP_COST * costs.round_trips > chunks + SMALL_COST;
    return chunks + twins <= h->room && (is_full || is_costly);
}

static bool are_chunks_cheaper(struct array_holding *h)
{
    const struct sparse_run *s = h->sparse;
    if (!s->by_elements) return !h->has_evicted;
    const struct element_costs costs = holding_take_element_costs(h);
    const uint64_t cost = costs.bytes + ACCESS_COST * s->accesses + ROUND_TRIP_COST * costs.round_trips;
    return cost > costs.chunk_bytes + (s->is_small ? SMALL_COST : 0);
}

bool holding_review_slice(struct array_holding *h)
{
    struct sparse_run *s = h->sparse;
    if (!is_sparse(h) || !s->needs_review) return holding_has_edges(h);
    if (h->requests) return false;
    s->needs_review = false;
    if (!h->run->code) return true;
    const bool prefers_chunks = h->run->code->prefers_chunks = are_chunks_cheaper(h);
    if (!h->piece_count) return true;
    if (s->by_elements && prefers_chunks) {
        holding_close_elements(h);
        holding_use_chunks(h);
        holding_prefetch(h);
    } else if (!s->by_elements && !prefers_chunks && !s->writes) {
        use_elements(h);
    }
    return holding_has_edges(h);
}
