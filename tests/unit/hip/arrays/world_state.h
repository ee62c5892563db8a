// The state of the simulated world (world.h): its members, its events, and the keepers' disks.
#ifndef TESTS_UNIT_HIP_ARRAYS_WORLD_STATE_H
#define TESTS_UNIT_HIP_ARRAYS_WORLD_STATE_H

#include <stdio.h>
#include <stdlib.h>

#include "hip/arrays/keeper/keeper.h"
#include "hip/arrays/leader/audits.h"
#include "hip/arrays/leader/checkpoints.h"
#include "hip/arrays/leader/leader.h"
#include "hip/arrays/leader/pieces.h"
#include "hip/arrays/leader/plan.h"
#include "hip/arrays/leader/recruiter.h"
#include "core/philox.h"
#include "kernel.h"
#include "unit_test.h"

enum { MEMBERS_MAX = 256, NODES = 2 * MEMBERS_MAX + 1, CALLER = NODES - 1, THREADS = 2, FIBERS = 64, ARRAYS = 4 };
enum { NS_PER_BYTE = 8, LATENCY_NS = 100000, MESSAGE_BYTES = 150, QUEUED_NS = 2000000, BATCH_BYTES = 256 << 10 };
#define MS UINT64_C(1000000)

struct stored_blob {
    struct stored_blob *next;
    uint64_t blob, count;
    struct array_message *blocks;  // each with its own bytes
};

struct member {
    struct leader_member who;
    int ranks[2];  // of its holder and its keeper; -1: none
    uint64_t away_until_ns, sending_ns, receiving_ns, stored;
    struct stored_blob *blobs;
    uint64_t busy_until_ns;  // it has no slot for a holder
    const char *announced;   // the text of the notice that its holder waits; NULL: its true capacity
    bool is_full, has_no_keeper;
    bool is_mute;  // its holder gets no message, although its peer answers
    // It computes wrongly in each launch with a number from `wrong_from` to `wrong_until`, by the odds; 0: never.
    uint64_t wrong_odds, wrong_from, wrong_until, mistakes;
    uint64_t block_ns;  // not 0: its blocks compute, and also take so long, times their weight
    uint64_t far_ns;    // further latency of its messages
    uint64_t worked_blocks;
    uint64_t excess;                          // that it adds to its subtotal of each launch, whichever blocks it has
    uint32_t notes[WARM_AUDIT_OUTVOTED + 1];  // that its peer has read
};

struct node {
    struct member *member;
    uint64_t life, epoch, wake_ns;  // the second: of its peer's roster
    bool is_alive, keeps, is_busy, is_announced;
    uint8_t listed[NODES], broken[NODES];
    struct array_holding holding;
    struct array_keeper keeper;
    struct array_stream in, at_leader;
    struct holding_work work;
    struct thread threads[FIBERS];
    uint32_t thread_count;
    uint64_t total, took_ns, done_ns, error;
};

struct event {
    uint64_t at_ns, order, life, port_ns;
    enum { EVENT_WAKE, EVENT_FRAMES, EVENT_LOSS } kind;
    uint32_t from, to;
    struct writer frames;
};

struct expected {
    struct expected *next;
    uint64_t serial;
    size_t size;
    uint8_t *got, wanted[];
};

static struct world {
    // ---- set by a test ----
    uint32_t count, loss_odds, cut_odds;  // of members; the odds are for each delivery
    uint64_t memory;
    uint64_t block_ns;                 // not 0: links are the model, and blocks take so long without computing anything
    uint64_t caller_ns;                // further latency of the caller
    double (*weight)(uint64_t block);  // NULL: all blocks have 1
    bool garbles, has_race, wipes;
    bool recruits;             // with the real recruiter
    bool counts_wrong_values;  // in `wrong_values`; otherwise they fail the test
    bool is_tight;             // the holders have little room for copies, so all launches are proven, and none scatters
    // ----
    struct rng rng;
    struct leader leader;
    struct recruiter recruiter;
    struct member members[MEMBERS_MAX], caller;
    struct node nodes[NODES];
    uint64_t arrivals[NODES][NODES];
    struct event *heap;
    size_t events, room;
    struct mycel_code *codes[FORMS];
    struct mycel_array *arrays[ARRAYS];
    uint32_t *twins[ARRAYS];
    struct expected *expected;
    uint64_t elements, now_ns, order, serial, finished;
    uint64_t to_caller, between_sites[MESSAGE_TYPES], messages[MESSAGE_TYPES], most_held;  // the first two are bytes
    enum queue_loss loss;
    uint64_t wrong_values, reports, worked_blocks;
    enum array_warning warning_kind;
    char failure[ARRAY_WHY_SIZE], report[ARRAY_WHY_SIZE], warning[ARRAY_WHY_SIZE], waiting[ARRAY_WHY_SIZE];
} w;

static uint64_t below(uint64_t bound)
{
    return rng_below(&w.rng, bound);
}

// ---- events ----

static bool is_earlier(const struct event *a, const struct event *b)
{
    return a->at_ns != b->at_ns ? a->at_ns < b->at_ns : a->order < b->order;
}

static void schedule(struct event e)
{
    if (w.events == w.room) w.heap = realloc(w.heap, (w.room = 2 * w.room + 64) * sizeof e);
    size_t k = w.events++;
    e.order = w.order++;
    for (; k && is_earlier(&e, &w.heap[(k - 1) / 2]); k = (k - 1) / 2) w.heap[k] = w.heap[(k - 1) / 2];
    w.heap[k] = e;
}

static struct event next_event(void)
{
    const struct event first = w.heap[0], last = w.heap[--w.events];
    size_t k = 0;
    for (size_t child; (child = 2 * k + 1) < w.events; w.heap[k] = w.heap[child], k = child) {
        child += child + 1 < w.events && is_earlier(&w.heap[child + 1], &w.heap[child]);
        if (!is_earlier(&w.heap[child], &last)) break;
    }
    w.heap[k] = last;
    return first;
}

static void wake(uint32_t node, uint64_t at_ns)
{
    struct node *n = &w.nodes[node];
    if (at_ns == UINT64_MAX || (n->wake_ns > w.now_ns && n->wake_ns <= at_ns)) return;
    n->wake_ns = MAX(at_ns, w.now_ns + 1);
    schedule((struct event){n->wake_ns, .kind = EVENT_WAKE, .to = node});
}

// ---- keepers' disks ----

static struct stored_blob *find_blob(const struct member *m, uint64_t blob)
{
    struct stored_blob *b = m->blobs;
    while (b && b->blob != blob) b = b->next;
    return b;
}

static bool write_block(void *member, const struct array_message *block)
{
    struct member *m = member;
    struct stored_blob *b = find_blob(m, block->block.blob);
    if (m->is_full) return false;
    if (!b) {
        *(b = malloc(sizeof *b)) = (struct stored_blob){.next = m->blobs, .blob = block->block.blob};
        m->blobs = b;
    }
    if (block->block.index < b->count) return true;
    b->blocks = realloc(b->blocks, ++b->count * sizeof *block);
    b->blocks[b->count - 1] = *block;
    b->blocks[b->count - 1].bytes.data = memcpy(malloc(block->bytes.size + 1), block->bytes.data, block->bytes.size);
    m->stored += block->block.size;
    return true;
}

static bool read_block(void *member, struct array_message *block, uint8_t room[ARRAY_BLOCK])
{
    const struct stored_blob *b = find_blob(member, block->block.blob);
    if (!b || block->block.index >= b->count) return false;
    *block = b->blocks[block->block.index];
    return true;
}

static bool has_blob(void *member, uint64_t blob)
{
    return find_blob(member, blob);
}

static void retain_blobs(void *member, struct slice blobs)
{
    struct member *m = member;
    for (struct stored_blob **at = &m->blobs, *b; (b = *at);) {
        if (array_blobs_include(blobs, b->blob)) {
            at = &b->next;
            continue;
        }
        for (uint64_t k = 0; k < b->count; k++) {
            m->stored -= b->blocks[k].block.size;
            free((void *)(uintptr_t)b->blocks[k].bytes.data);
        }
        *at = b->next;
        free(b->blocks);
        free(b);
    }
}

#endif
