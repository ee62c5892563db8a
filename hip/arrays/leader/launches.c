#include "hip/arrays/leader/launches.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "hip/arrays/common/totals.h"
#include "hip/arrays/leader/audits.h"
#include "hip/arrays/leader/checkpoints.h"
#include "hip/arrays/leader/directory.h"
#include "hip/arrays/leader/log.h"
#include "hip/arrays/leader/plan.h"
#include "hip/arrays/leader/ranges.h"
#include "hip/arrays/leader/reductions.h"
#include "hip/arrays/leader/steps.h"
#include "hip/user/compiler/queued.h"

enum {
    KEY_WORDS = 9 + ARRAY_HOLDERS_MAX + 7 * KERNEL_PARAMETERS_MAX,
    SEARCHES_FIRST = 16,     // partitions of a kernel; of the later ones only a few search for the best axis
    TRAPPED_RUN_LEAST = 16,  // chunks in each run of a trapped array's layout
    TRAPPED_CHUNKS = 8192,
    RENT_LEAST = 256 << 10,         // the cost of a launch by elements, in bytes on a link, ..
    THREAD_RENT = 32,               // .. and that of each thread
    SMALL_THREADS = 1 << 16,        // of a small launch at most, ..
    SMALL_THREAD_BYTES = 256,       // .. which has so many bytes for each in the trapped arrays that it writes
    FIBER_TOTALS_MOST = 128 << 10,  // bytes
    LEADER_PARTITIONS = 64,
    STRIPED_LAUNCHES = 8,  // before the warning; layouts settle in fewer
};

struct partition_key {
    uint32_t count;
    uint64_t words[KEY_WORDS];
};

struct leader_partition {
    struct array_partition *partition;
    struct partition_key key;
};

struct leader_launches {
    struct leader_code *codes;  // by number
    uint32_t code_room;
    uint64_t unfixed_position;  // of the last launch that may give other bits when it runs again
    struct leader_partition *partitions[LEADER_PARTITIONS];  // the latest first
};

struct leader_launches *leader_launches_new(void)
{
    return calloc(1, sizeof(struct leader_launches));
}

static void free_partition(struct leader_partition *c)
{
    if (c) array_partition_free(c->partition);
    free(c);
}

static void forget_partitions(struct leader *l)
{
    for (uint32_t k = 0; k < LEADER_PARTITIONS; k++) {
        free_partition(l->launches->partitions[k]);
        l->launches->partitions[k] = NULL;
    }
}

void leader_forget_launches(struct leader *l)
{
    forget_partitions(l);
    for (uint32_t number = 0; number < l->launches->code_room; number++) l->launches->codes[number].is_known = false;
}

void leader_launches_clear(struct leader *l)
{
    for (uint32_t number = 0; number < l->launches->code_room; number++) leader_unload(l, &l->launches->codes[number]);
    free(l->launches->codes);
}

// ---- kernels ----

struct leader_code *leader_code_of(const struct leader *l, const struct array_operation *op)
{
    return op->code && op->code->number ? &l->launches->codes[op->code->number] : NULL;
}

double leader_alone_ns(const struct leader *l, const struct array_operation *op)
{
    const struct leader_code *code = leader_code_of(l, op);
    return code && !op->last_range ? code->alone_block_ns * op->blocks : 0;  // a range's blocks may cost anything
}

struct leader_code *leader_enter_code(struct leader *l, const struct array_operation *op)
{
    struct mycel_code *code = op->code;
    uint32_t number = 1;
    if (code->number) return &l->launches->codes[code->number];
    while (number < l->launches->code_room && l->launches->codes[number].code) number++;
    if (number >= l->launches->code_room) {
        struct leader_code *grown = realloc(l->launches->codes, 2 * (size_t)number * sizeof *grown);
        if (!grown) return NULL;
        memset(grown + l->launches->code_room, 0, (2 * number - l->launches->code_room) * sizeof *grown);
        l->launches->codes = grown;
        l->launches->code_room = 2 * number;
    }
    code->number = number;
    code->users++;
    l->launches->codes[number] = (struct leader_code){.code = code, .numbers = kernel_reach_numbers(&code->bundle)};
    return &l->launches->codes[number];
}

void leader_unload(struct leader *l, struct leader_code *c)
{
    if (!c || !c->code) return;
    if (c->is_known) leader_tell_holders(l, (struct array_message){MESSAGE_UNLOAD, .unload = {c->code->number}});
    forget_partitions(l);
    c->code->number = 0;
    array_code_release(c->code);
    *c = (struct leader_code){0};
}

// ---- partitions ----

static uint64_t magnitude(double number)
{
    return number < 1 ? 0 : 1 + (uint64_t)(63 - __builtin_clzll((uint64_t)MIN(number, 1e18)));
}

// Arrays of the same size and layout have the same key, so a loop that swaps two has one partition.
static void make_key(const struct partition_order *order, const struct leader_code *code, struct partition_key *key)
{
    const struct array_operation *op = order->op;
    uint64_t *word = key->words;
    *word++ = order->division ? 1 + order->division->axis : 0;
    for (uint32_t place = 0; order->division && place < order->shares->count; place++)
        *word++ = order->division->ends[place];
    *word++ = (uint64_t)(code ? op->code->number : 0) << 32 | op->flags << 8 | op->is_tallied << 7 | op->kind;
    *word++ =
        (uint64_t)order->passes << 32 | magnitude((double)order->spare) << 8 | (magnitude(order->block_bytes) + 2) / 3;
    *word++ = (uint64_t)op->first_block << 32 | op->blocks;
    for (int axis = 0; axis < 3; axis++) *word++ = code ? op->over[axis] : op->size;
    for (uint32_t i = 0; i < op->count; i++) {
        const struct array_operand *o = &op->operands[i];
        uint32_t alias = 0;
        while (op->operands[alias].array != o->array) alias++;
        *word++ = o->array ? alias + 1 : 0;
        *word++ = o->array || (code && code->numbers >> i & 1) ? o->number : 0;
        if (!o->array) continue;
        *word++ = o->array->memory.size;
        word = (uint64_t *)memcpy(word, &order->layouts[i], sizeof *order->layouts) + sizeof *order->layouts / 8;
    }
    key->count = (uint32_t)(word - key->words);
}

static bool has_key(const struct leader_partition *c, const struct partition_key *key)
{
    return c->key.count == key->count && memcmp(c->key.words, key->words, key->count * sizeof *key->words) == 0;
}

static struct leader_partition *make_partition(struct partition_order *order, struct leader_code *code,
                                               const struct partition_key *key)
{
    struct leader_partition *c = malloc(sizeof *c);
    if (!c) return NULL;
    const bool searches = !code || ++code->partitions <= SEARCHES_FIRST || !(code->partitions & (code->partitions - 1));
    if (!searches) order->choice = code->choice;
    *c = (struct leader_partition){array_partition_make(order), *key};
    if (!c->partition) {
        free(c);
        return NULL;
    }
    if (code && c->partition->choice.is_made) code->choice = c->partition->choice;
    return c;
}

struct partition_terms leader_partition_terms(const struct leader *l)
{
    return (struct partition_terms){leader_facts_at(l, 0)->bytes_per_ns, leader_has_gpus(l)};
}

// A fiber copies the totals whenever it waits.
static bool has_large_totals(const struct array_operation *op)
{
    struct kernel_launch launch;
    if (!op->has_totals) return false;
    array_launch_describe(op, &launch);
    return array_totals_offset(&launch, launch.count) > FIBER_TOTALS_MOST;
}

// Fibers change the order of threads, and a search of all blocks for races would take a round trip for each element.
static bool may_fetch_elements(const struct leader *l, const struct array_operation *op)
{
    const struct leader_code *code = leader_code_of(l, op);
    if (!code || code->needs_chunks || !op->code->traces_all || has_large_totals(op)) return false;
    if (op->flags & (MYCEL_CALL_SERIAL | MYCEL_CALL_ONE_HOST | ARRAY_TRACE_ALL)) return false;
    return !leader_has_gpus(l);
}

// NULL: no memory.
static const struct array_partition *find_partition(struct leader *l, struct array_operation *op,
                                                    struct leader_code *code)
{
    const bool is_traced = leader_has_dispute(l);
    const struct partition_terms terms = is_traced ? leader_traced_terms(l) : leader_partition_terms(l);
    struct partition_order order = {
        .op = op, .shares = leader_shares(l), .spare = leader_spare_bytes(l), .needs_ranges = terms.needs_ranges};
    struct partition_key key;
    uint32_t k = 0;
    if (code) order.passes = code->passes;
    order.has_elements = may_fetch_elements(l, op);
    if (leader_repeats_shares(l)) order.division = op->division;
    if (op->last_range && !order.division && !(order.division = leader_divide_range(l, op))) return NULL;
    if (code) order.block_bytes = op->code->block_ns * terms.bytes_per_ns;
    for (uint32_t i = 0; i < op->count; i++)
        if (op->operands[i].array) order.layouts[i] = leader_entry(l, op->operands[i].array)->layout;
    make_key(&order, code, &key);
    while (k + 1 < LEADER_PARTITIONS && l->launches->partitions[k] && !has_key(l->launches->partitions[k], &key)) k++;
    struct leader_partition *c = l->launches->partitions[k];
    if (!c || !has_key(c, &key) || c->partition->need > leader_spare_bytes(l)) {
        if (!(c = make_partition(&order, is_traced || op->last_range ? NULL : code, &key))) {
            l->has_failed = true;
            return NULL;
        }
        free_partition(l->launches->partitions[k]);
    }
    memmove((void *)(l->launches->partitions + 1), (void *)l->launches->partitions, k * sizeof(void *));
    l->launches->partitions[0] = c;
    return c->partition;
}

// ---- layouts ----

// An array that launches write follows only their wishes. True: a layout has changed.
static bool grant_wishes(struct leader *l, const struct array_operation *op, const struct array_partition *partition,
                         bool of_loaded)
{
    bool has_moved = false;
    for (uint32_t i = 0; i < op->count && !leader_has_dispute(l); i++) {
        const struct partition_operand *o = &partition->operands[i];
        struct leader_entry *e = leader_entry(l, op->operands[i].array);
        const bool computes = op->code && op->written >> i & 1;
        if (!o->waste || (!computes && (e->is_computed || leader_has_current_copy(e, o->digest)))) continue;
        // Each holder would have to read all pieces of a checkpoint that has another period.
        const bool is_free = e->state == ENTRY_UNLOADED && (!e->pieces || o->wish.period == e->layout.period);
        if (of_loaded ? (e->waste += o->waste) >> MIN(e->moves, 40) < o->move : !is_free) continue;
        has_moved |= leader_move(l, e, &o->wish);
        e->moves += of_loaded;
        e->waste = 0;
    }
    return has_moved;
}

// A chunk that a holder owns in part is fetched before each launch, so there must be few.
static bool suits_traps(struct leader *l, struct leader_entry *e)
{
    const uint64_t size = e->array->memory.size, chunk = MAX(size / TRAPPED_CHUNKS, ARRAY_PAGE);
    const struct array_layout plain = array_layout_plain(size);
    if (!e->layout.period || e->layout.period / leader_places(l) >= TRAPPED_RUN_LEAST * chunk) return true;
    e->must_be_plain = true;
    if (!leader_move(l, e, &plain)) leader_replan(l);
    return false;
}

// Returns the entry after `*number` that the operation may use; NULL: there is no more.
static struct leader_entry *next_entry(const struct leader *l, const struct array_operation *op, uint32_t *number)
{
    if (op->flags & MYCEL_CALL_STORED_POINTERS) {
        struct leader_entry *e = leader_entry_after(l, *number);
        while (e && !e->is_open) e = leader_next_entry(l, e);
        if (e) *number = e->array->number;
        return e;
    }
    while (*number < op->count) {
        const uint32_t k = (*number)++;
        struct leader_entry *e = leader_entry(l, op->operands[k].array);
        for (uint32_t i = 0; e && i < k; i++)
            if (op->operands[i].array == e->array) e = NULL;
        if (e && e->is_open) return e;
    }
    return NULL;
}

// The partition's view of an array, over all operands that alias.
static struct partition_operand use_of(const struct array_operation *op, const struct array_partition *partition,
                                       const struct leader_entry *e)
{
    struct partition_operand use = {.is_steady = true};
    if (op->flags & MYCEL_CALL_STORED_POINTERS)
        return (struct partition_operand){
            .is_trapped = true, .writes_remotely = true, .granule = 1, .written = {0, e->array->memory.size}};
    for (uint32_t i = 0; i < op->count; i++) {
        if (op->operands[i].array != e->array) continue;
        use.is_trapped = partition->operands[i].is_trapped;
        use.is_steady &= partition->operands[i].is_steady;
        use.granule = partition->operands[i].granule;
        use.writes_remotely |= partition->operands[i].writes_remotely;
        use.written = array_range_join(use.written, partition->operands[i].written);
    }
    return use;
}

static bool load_arrays(struct leader *l, const struct array_operation *op)
{
    const struct array_operand *o = op->operands;
    const bool replaces = !op->code && op->size == o->array->memory.size && (op->count == 1 || o[1].array != o->array);
    uint32_t number = 0;
    for (struct leader_entry *e; (e = next_entry(l, op, &number));)
        if (e->array != o->array && !leader_load(l, e, false)) return false;
    return !op->count || !o->array || leader_load(l, leader_entry(l, o->array), replaces);
}

// NULL: it must wait.
static const struct array_partition *prepare_arrays(struct leader *l, struct array_operation *op,
                                                    struct leader_code *code)
{
    const struct array_partition *partition;
    bool is_loaded = true;
    uint32_t number = 0;
    for (struct leader_entry *e; (e = next_entry(l, op, &number));) is_loaded &= e->state != ENTRY_UNLOADED;
    if (!is_loaded && (partition = find_partition(l, op, code))) (void)grant_wishes(l, op, partition, false);
    if (!load_arrays(l, op) || !(partition = find_partition(l, op, code))) return NULL;
    for (bool has_moved = grant_wishes(l, op, partition, true);; has_moved = false) {
        if (has_moved && !(partition = find_partition(l, op, code))) return NULL;
        number = 0;
        for (struct leader_entry *e; !leader_coming_plan(l) && (e = next_entry(l, op, &number));)
            has_moved |= use_of(op, partition, e).is_trapped && !suits_traps(l, e);
        if (leader_coming_plan(l)) return NULL;
        if (!has_moved) return partition;
        if (!(partition = find_partition(l, op, code))) return NULL;
    }
}

// ---- instructions ----

// Frees what is in the way of the pass's copies, and of its caches, which get at least half of the memory.
// Returns a bit for each operand whose copies must travel.
static uint32_t make_way(struct leader *l, const struct array_operation *op, const struct array_partition *partition)
{
    uint64_t need = partition->need;
    uint32_t missing = 0, number = 0;
    bool traps = false;
    for (struct leader_entry *e; (e = next_entry(l, op, &number));) {
        uint32_t added = 0;
        uint64_t known = 0;
        for (uint32_t i = 0; i < op->count; i++) {
            bool is_new = op->operands[i].array == e->array && partition->operands[i].digest;
            for (uint32_t k = 0; is_new && k < e->copy_count; k++)
                if (e->copies[k].digest == partition->operands[i].digest) {
                    is_new = false;
                    known += partition->operands[i].resident;
                }
            added += is_new;
        }
        const struct partition_operand use = use_of(op, partition, e);
        traps |= use.is_trapped;
        if (!use.is_steady || use.is_trapped || e->copy_count + added > ENTRY_COPIES)
            leader_release_copies(l, e);
        else
            need -= MIN(need, known);
    }
    if (leader_copied_bytes(l) + need > (traps ? leader_spare_bytes(l) / 2 : leader_spare_bytes(l))) {
        leader_release_all_copies(l);
        need = partition->need;
    }
    leader_make_room(l, need);
    for (uint32_t i = 0; i < op->count; i++) {
        const struct partition_operand *o = &partition->operands[i];
        struct leader_entry *e = leader_entry(l, op->operands[i].array);
        if (!e || (o->is_steady && (!o->digest || leader_has_current_copy(e, o->digest)))) continue;
        missing |= 1u << i;
        if (e->copy_count < ENTRY_COPIES) leader_note_copy(l, e, o);
    }
    return missing;
}

static void send_transfer(struct leader *l, const struct array_operation *op, const struct array_partition *partition,
                          const struct partition_transfer *t)
{
    const uint32_t array = op->operands[t->operand].array->number, granule = partition->operands[t->operand].granule;
    struct leader_rank *user = leader_holder(l, t->user), *owner = leader_holder(l, t->owner);
    if (t->is_patch) {
        leader_tell(l, user,
                    (struct array_message){MESSAGE_TWIN, .twin = {array, t->owner, granule, t->is_contested, t->span}});
        leader_tell(l, owner, (struct array_message){MESSAGE_AWAIT, .await = {t->user}});
    } else {
        leader_tell(l, owner, (struct array_message){MESSAGE_SEND, .send = {array, t->user, t->span}});
        leader_tell(l, user, (struct array_message){MESSAGE_TAKE, .take = {array, t->owner, t->span}});
    }
}

// Elements may pay if few threads change large arrays, or if no cache could keep the arrays. A table that fits is read
// by elements until that has cost as much as all its chunks would. True: it has sent a SPARSE.
static bool offer_elements(struct leader *l, const struct array_operation *op, const struct array_partition *partition)
{
    const uint64_t threads = MIN(array_launch_threads(op), UINT32_MAX);
    uint64_t trapped = 0, written = 0;
    uint32_t number = 0;
    bool is_rented = false;
    if (!may_fetch_elements(l, op)) return false;
    for (struct leader_entry *e; (e = next_entry(l, op, &number));) {
        const struct partition_operand use = use_of(op, partition, e);
        const uint64_t size = e->array->memory.size;
        if (!use.is_trapped) continue;
        trapped += size;
        if (use.writes_remotely) written += size;
        e->rent = MIN(e->rent + RENT_LEAST + THREAD_RENT * threads, size);
        is_rented |= e->rent < size;
    }
    const uint64_t room = leader_spare_bytes(l) - MIN(leader_copied_bytes(l), leader_spare_bytes(l));
    const bool fits = (trapped + written) / leader_places(l) * (leader_places(l) - 1) <= room - room / 8;  // with twins
    const bool is_small = threads <= SMALL_THREADS && (partition->is_loose || threads * SMALL_THREAD_BYTES <= written);
    if (fits && !is_small && !partition->is_loose && !is_rented) return false;
    const bool traps_all = op->flags & MYCEL_CALL_STORED_POINTERS;
    leader_tell_holders(l, (struct array_message){MESSAGE_SPARSE, .sparse = {is_small, traps_all}});
    leader_code_of(l, op)->was_sparse = true;
    return true;
}

static void send_traps(struct leader *l, const struct array_operation *op, const struct array_partition *partition)
{
    uint32_t number = 0;
    if (offer_elements(l, op, partition) && op->flags & MYCEL_CALL_STORED_POINTERS) return;
    for (struct leader_entry *e; (e = next_entry(l, op, &number));) {
        const struct partition_operand use = use_of(op, partition, e);
        const uint32_t granule = use.writes_remotely ? use.granule : 0;
        if (use.is_trapped)
            leader_tell_holders(l,
                                (struct array_message){MESSAGE_TRAP, .trap = {e->array->number, e->version, granule}});
    }
}

static void send_pass(struct leader *l, const struct array_operation *op, const struct array_partition *partition,
                      uint32_t pass, size_t *next)
{
    const uint32_t missing = make_way(l, op, partition);
    uint32_t number = 0;
    send_traps(l, op, partition);
    while (*next < partition->transfer_count && partition->transfers[*next].pass == pass) {
        const struct partition_transfer *t = &partition->transfers[(*next)++];
        if (t->is_patch || missing >> t->operand & 1) send_transfer(l, op, partition, t);
    }
    for (uint32_t place = 0; place < leader_places(l); place++) {
        const struct partition_share *s = &partition->shares[(size_t)pass * leader_places(l) + place];
        leader_tell(l, leader_holder(l, place),
                    (struct array_message){MESSAGE_RUN,
                                           .run = {leader_last_step(l) + 1, s->first, s->count, s->length, s->period,
                                                   s->inner, s->inner_count},
                                           .bytes = {l->scratch.data, l->scratch.size}});
    }
    for (struct leader_entry *e; (e = next_entry(l, op, &number));) {
        const struct kernel_range written = use_of(op, partition, e).written;
        if (written.end) leader_note_write(l, e, written, op->position);
    }
}

static void send_partition(struct leader *l, const struct array_operation *op, const struct array_partition *partition)
{
    size_t transfer = 0;
    uint32_t number = 0;
    for (struct leader_entry *e; (e = next_entry(l, op, &number));)
        if (use_of(op, partition, e).written.end) leader_await_readers(l, e);
    for (uint32_t pass = 0; pass < partition->passes; pass++) send_pass(l, op, partition, pass, &transfer);
    number = 0;
    for (struct leader_entry *e; (e = next_entry(l, op, &number));) {
        const struct partition_operand use = use_of(op, partition, e);
        if (use.is_trapped && !use.writes_remotely)
            e->trapped_step = leader_last_step(l) + 1;  // patches end with a meeting
        e->is_computed |= op->code && use.written.end;
    }
}

static bool may_write(const struct array_operation *op, const struct leader_entry *e)
{
    bool writes = op->flags & MYCEL_CALL_STORED_POINTERS;
    for (uint32_t i = 0; i < op->count; i++)
        writes |= op->operands[i].array == e->array && (op->written & ~array_private_operands(op)) >> i & 1;
    return writes;
}

// One holder has all bytes, so nothing needs to be partitioned.
static void send_whole(struct leader *l, const struct array_operation *op)
{
    uint32_t number = 0;
    leader_tell_holders(l, (struct array_message){MESSAGE_RUN,
                                                  .run = {.step = leader_last_step(l) + 1,
                                                          .first = op->first_block,
                                                          .count = op->code ? op->blocks : op->size},
                                                  .bytes = {l->scratch.data, l->scratch.size}});
    for (struct leader_entry *e; (e = next_entry(l, op, &number));) {
        const uint64_t begin = op->code ? 0 : op->operands->number, size = op->code ? e->array->memory.size : op->size;
        if (may_write(op, e)) leader_note_write(l, e, (struct kernel_range){begin, begin + size}, op->position);
    }
}

// Copies of an array that hasn't changed since the kernel's last launch don't travel again.
static void warn_of_stripes(struct leader *l, const struct array_operation *op, const struct array_partition *partition)
{
    struct leader_code *code = leader_code_of(l, op);
    char text[ARRAY_WHY_SIZE];
    uint64_t bytes = 0;
    if (op->position <= code->last_position) return;
    for (uint32_t i = 0; i < op->count; i++) {
        const struct leader_entry *e = leader_entry(l, op->operands[i].array);
        if (e && e->written_position >= code->last_position) bytes += partition->operands[i].striped_bytes;
    }
    code->last_position = op->position;
    if (!bytes || ++code->striped_launches != STRIPED_LAUNCHES || !l->calls.warned) return;
    snprintf(text, sizeof text,
             "kernel %s moves far more than its halos between members: up to %llu KiB a launch, since its grid-stride "
             "loop gives each member a stripe of every stride. Launch it, and the other kernels over these arrays, "
             "with a thread for each element",
             op->code->bundle.signature.name, (unsigned long long)(bytes >> 10));
    l->calls.warned(l->calls.context, ARRAY_WARNING_PLAIN, text);
}

// ---- launches that may be rolled back ----

bool leader_repeats_unfixed_bits(const struct leader *l)
{
    return leader_log_unsaved(l) && leader_log_unsaved(l)->position <= l->launches->unfixed_position;
}

// Cores give the threads of a launch on a mesh the same order each time.
static void note_unfixed_bits(struct leader *l, const struct array_operation *op)
{
    const bool may_use_gpu = leader_has_gpus(l) && !op->keeps_order;
    const uint32_t by_order = may_use_gpu ? KERNEL_TRAIT_SHOWS_ORDER : 0;
    const uint32_t by_device = leader_has_gpus(l) ? KERNEL_TRAIT_NATIVE : 0;
    if (op->code->traits & (KERNEL_TRAIT_READS_CLOCK | by_order | by_device))
        l->launches->unfixed_position = MAX(l->launches->unfixed_position, op->position);
}

static bool may_fill_caches(const struct leader *l, const struct array_operation *op,
                            const struct array_partition *partition)
{
    uint64_t bytes = 0;
    uint32_t number = 0;
    bool writes = false;
    for (struct leader_entry *e; (e = next_entry(l, op, &number));) {
        const struct partition_operand use = use_of(op, partition, e);
        if (use.is_trapped) bytes += e->array->memory.size;
        writes |= use.is_trapped && use.writes_remotely;
    }
    return writes && 2 * bytes > leader_spare_bytes(l) / 2;  // with twins, in the caches' half
}

// A launch that fills a holder's caches is rolled back (steps.c), and a value that the caller has read must not change
// by that. A kernel's later launches of the same size have its passes. True: the launch must wait.
static bool await_checkpoint(struct leader *l, const struct array_operation *op,
                             const struct array_partition *partition)
{
    struct leader_code *code = leader_code_of(l, op);
    if (l->audit_rate || !leader_repeats_unfixed_bits(l) || !leader_log_has_news(l)) return false;
    if (array_launch_threads(op) <= code->risked_threads || !may_fill_caches(l, op, partition)) return false;
    return leader_is_saving(l) || leader_begin_checkpoint(l) != START_IS_IMPOSSIBLE;
}

// ---- all of it ----

bool leader_send_run(struct leader *l, struct array_operation *op)
{
    struct leader_code *code = op->code ? leader_enter_code(l, op) : NULL;
    const struct array_partition *partition = NULL;
    uint32_t number = 0;
    l->has_failed |= op->code && !code;
    if (l->has_failed || !leader_load_targets(l, op)) return false;
    if (op->last_range && !leader_prepare_range(l, op)) return false;
    if (leader_places(l) > 1) partition = prepare_arrays(l, op, code);
    const bool is_prepared = leader_places(l) > 1 ? partition != NULL : load_arrays(l, op);
    if (!is_prepared) return false;
    if (code && partition && await_checkpoint(l, op, partition)) return false;
    if (!leader_admit_work(l, op, partition)) return false;
    if (code && partition && !op->last_range) warn_of_stripes(l, op, partition);
    if (code && partition) code->risked_threads = MAX(code->risked_threads, array_launch_threads(op));
    if (code) note_unfixed_bits(l, op);
    if (op->last_range && !partition && !leader_divide_range(l, op)) return false;
    if (op->last_range) leader_note_range_sent(l, op, partition);
    if (!array_run_write(&l->scratch, op)) {
        l->has_failed = true;
        return false;
    }
    if (code && !code->is_known)
        leader_tell_holders(l,
                            (struct array_message){MESSAGE_CODE, .code = {op->code->number}, .bytes = op->code->bytes});
    if (code) code->is_known = true;
    if (partition)
        send_partition(l, op, partition);
    else
        send_whole(l, op);
    for (struct leader_entry *e; (e = next_entry(l, op, &number));) {
        e->used_position = MAX(e->used_position, op->position);
        if (l->audit_rate && may_write(op, e)) leader_note_result(l, e);
    }
    if (op->has_totals || op->is_tallied) leader_send_reduction(l, op);
    return true;
}
