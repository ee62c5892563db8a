// A launch runs as consecutive ranges of blocks (hit_pace.h). The recorder runs a range on any devices, and the host
// replays its records block by block (hit_replay.h). A block that can't be replayed runs *in order*: as the kernel
// itself, on one core. That is the block whose hit sets a polled flag, for example.
//
//   a range   back up -> record -> read the table -> replay -> write the hits -> add the totals
//   the table can't be read      restore; the range runs again, with fewer blocks or a larger table
//   a block can't be replayed    if the recorder's other work still holds, that block runs in order, and the replay
//                                goes on. Otherwise the range is *cut*: restore, record the blocks in front of it
//                                again, and run it in order
//
// Invariants
//   1. Between ranges, all arrays are as one core leaves them behind the blocks in front of `next`.
//   2. Each of these blocks counts once in the subtotals, which are rounded once, behind the last block.
//   3. The recorder sees the deferred arrays as they were before its range, also when it runs again.
#include "hip/toolkit/host_lists.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "hip/arrays/common/totals.h"
#include "hip/arrays/cores/engine.h"
#include "hip/arrays/queue/queue.h"
#include "core/check.h"
#include "hip/user/compiler/queued.h"
#include "hip/user/cpu/interim.h"
#include "hip/toolkit/block_proof.h"
#include "hip/toolkit/hit_pace.h"
#include "hip/toolkit/hit_replay.h"
#include "hip/toolkit/host_memory.h"

enum {
    CORES_OF_DEVICES = 64,    // assumed for GPUs and members
    DENSE_THREADS = 16,       // for each record, at most, in a dense launch ..
    DENSE_RECORDS = 1 << 16,  // .. which has at least so many
    UNFIT_TRAITS = KERNEL_TRAIT_SERIAL | KERNEL_TRAIT_FOLLOWS_POINTERS | KERNEL_TRAIT_SHOWS_ORDER |
                   KERNEL_TRAIT_MAY_WAIT | KERNEL_TRAIT_RUNNING_SUMS,
};

// A kernel has one for each different image of hit_program.h, which may depend on the size of its blocks.
struct host_lists {
    struct host_lists *next;  // the last launch's first
    struct hit_program program;
    const char *refusal;  // of the last launch; or ""
    struct mycel_kernel *recorder;
    bool is_broken;  // the recorder doesn't compile
    bool is_dense;   // a launch has been so, as a compaction or a graph's frontier is
    struct hit_pace pace;
    struct block_proof proof;
    uint64_t launches;
    uint64_t numbers;  // a digest of the last one's, and of its grid
    uint32_t salt;
    // ---- from host_find_lists to the end of that launch ----
    struct mycel_code *code;
    struct mycel_array *backups[KERNEL_PARAMETERS_MAX];
    // ----
    size_t size;
    uint8_t image[];
};

struct run {
    struct host *host;
    struct host_lists *lists;
    struct mycel_call kernel, recorder;  // their totals go to `part`
    struct kernel_launch launch;         // of the kernel
    uint8_t *part, *subtotals;           // as in hip/arrays/common/totals.h: of the last call; of all blocks so far
    uint64_t *table;
    uint32_t table_third;  // for which it has room
    struct hit_replay *replay;
    struct kernel_range saved[KERNEL_PARAMETERS_MAX];  // in the backups
    bool has_backups, has_begun;
    uint32_t grid[3], next, blocks;
    uint32_t stretch, stretch_end;  // blocks that last had to run in order, and the one behind them
};

// ---- the choice of the recorder ----

// NULL: no memory, or the image is invalid.
static struct host_lists *take_lists(struct host_kernel *k, struct slice image)
{
    struct host_lists **at = &k->lists;
    while (*at && ((*at)->size != image.size || memcmp((*at)->image, image.data, image.size) != 0)) at = &(*at)->next;
    struct host_lists *lists = *at;
    if (lists) {
        *at = lists->next;
    } else {
        if (!(lists = calloc(1, sizeof *lists + image.size))) return NULL;
        lists->size = image.size;
        if (hit_program_read(&lists->program,
                             (struct slice){memcpy(lists->image, image.data, image.size), image.size})) {
            free(lists);
            return NULL;
        }
    }
    lists->next = k->lists;
    return k->lists = lists;
}

static const struct mycel_array *array_at(const struct mycel_call *call, uint32_t i)
{
    return call->values[i].kind == MYCEL_VALUE_ARRAY ? call->values[i].pointer : NULL;
}

// Returns a bit for each other parameter that has the same array.
static uint32_t find_aliases(const struct mycel_call *call, uint32_t i)
{
    uint32_t aliases = 0;
    for (uint32_t k = 0; k < call->count && array_at(call, i); k++)
        aliases |= (uint32_t)(k != i && array_at(call, k) == array_at(call, i)) << k;
    return aliases;
}

// The launch's call waits for its end, so the host couldn't set such a word in time.
static bool awaits_host(const struct hit_program *p, const struct mycel_call *call, uint32_t i)
{
    const bool is_watched = p->watched >> i & 1, is_polled = p->polled[i].begin != p->polled[i].end;
    const struct host_block *b = is_watched || is_polled ? host_find_shared(array_at(call, i)) : NULL;
    return b && (is_watched || b->kind != MYCEL_HOST_MANAGED);
}

// `may_race`: the compiler's proof doesn't keep the stores of the recorder's blocks apart.
static const char *refuse_arguments(const struct hit_program *p, const struct mycel_call *call, uint32_t totals,
                                    bool *may_race)
{
    *may_race = p->traits & HIT_TRAIT_UNPROVEN_STORES;
    uint32_t used = 0;
    for (uint32_t i = 0; i < call->count; i++) used |= (uint32_t)(call->code->uses[i].flags != 0) << i;
    for (uint32_t i = 0; i < call->count; i++) {
        const uint32_t others = find_aliases(call, i) & used & ~p->deferred;
        const uint8_t flags = totals >> i & 1 ? 0 : call->code->uses[i].flags;
        if (others && p->deferred >> i & 1) return "the list or flag lies in one allocation with another argument";
        if (others && flags & KERNEL_USE_ATOMICS) return "two arguments share an array that its other atomics change";
        if (awaits_host(p, call, i)) return "it polls memory that the host may set";
        *may_race |= others && flags & KERNEL_USE_WRITES;
    }
    return "";
}

static bool fits_kernel(const struct mycel_code *recorder, const struct mycel_call *call, uint32_t totals)
{
    const struct kernel_signature *own = &recorder->bundle.signature, *theirs = &call->code->bundle.signature;
    if (own->count != call->count + HIT_RECORDER_PARAMETERS || recorder->traits & UNFIT_TRAITS) return false;
    for (uint32_t i = 0; i < call->count; i++) {
        const bool is_alike = recorder->uses[i].totals == call->code->uses[i].totals &&
                              own->parameters[i].type == theirs->parameters[i].type;
        if (totals >> i & 1 && !is_alike) return false;
    }
    return own->parameters[call->count].type == KERNEL_U64;
}

static const char *open_recorder(struct host *h, const struct host_unit *u, const struct host_kernel *k,
                                 const struct mycel_shape *shape, bool is_interim, struct host_lists *lists)
{
    if (!lists->recorder && !lists->is_broken)
        lists->is_broken = host_open_module(h, u, k, lists->program.recorder, &lists->recorder) ||
                           (is_interim && mycel_kernel_option(lists->recorder, "-D" KERNEL_LARGE_MACRO));
    if (!lists->is_broken) lists->is_broken = mycel_kernel_code(h->queue, lists->recorder, shape, &lists->code);
    return lists->is_broken ? "its form with records doesn't compile" : "";
}

// A store that runs again does no harm, unless the kernel reads its array, or wouldn't have made it.
static bool needs_backup(const struct host_lists *lists, const struct mycel_call *call, uint32_t i)
{
    const struct array_use *uses = lists->code->uses;
    bool is_read = uses[i].flags & (KERNEL_USE_READS | KERNEL_USE_ATOMICS);
    for (uint32_t rest = find_aliases(call, i); rest; rest &= rest - 1)
        is_read |= uses[__builtin_ctz(rest)].flags & KERNEL_USE_READS;
    const bool is_written = array_at(call, i) && uses[i].flags & KERNEL_USE_WRITES;
    return is_written && (is_read || lists->program.traits & HIT_TRAIT_STEERS);
}

// A backup has its array's size, and so its layout on a mesh. Only the bytes that a range may write are ever touched.
static const char *open_backups(struct host *h, struct host_lists *lists, const struct mycel_call *call,
                                uint32_t totals)
{
    for (uint32_t i = 0; i < call->count; i++) {
        if (totals >> i & 1 || !needs_backup(lists, call, i)) continue;
        if (mycel_array_open(h->queue, mycel_array_bytes(array_at(call, i)), 0, &lists->backups[i]))
            return "there is no memory for a copy of the other arrays that it changes";
    }
    return "";
}

static void end_launch(struct host_lists *lists)
{
    mycel_code_close(lists->code);
    lists->code = NULL;
    for (uint32_t i = 0; i < KERNEL_PARAMETERS_MAX; i++) {
        mycel_array_close(lists->backups[i]);
        lists->backups[i] = NULL;
    }
}

struct host_lists *host_find_lists(struct host *h, const struct host_unit *u, struct host_kernel *k,
                                   const struct mycel_shape *shape, const struct mycel_call *call, uint32_t *totals)
{
    const struct slice image = kernel_bundle_named(&call->code->bundle, KERNEL_HITS_IMAGE);
    struct host_lists *lists = image.size ? take_lists(k, image) : NULL;
    if (!lists) return NULL;
    end_launch(lists);  // one that has failed before it ran
    const uint32_t kept = *totals & ~lists->program.deferred;
    const char *refusal = lists->program.refusal;
    bool may_race = false;
    // The host would replay for far longer than this machine's GPU runs the kernel itself. A mesh has no such choice.
    if (!*refusal && lists->is_dense && h->queue->devices) refusal = "its hits are too many to record";
    if (!*refusal) refusal = refuse_arguments(&lists->program, call, kept, &may_race);
    if (!*refusal) refusal = open_recorder(h, u, k, shape, call->code->is_interim, lists);
    if (!*refusal && !fits_kernel(lists->code, call, kept)) refusal = "its form with records still shows an order";
    // One member gives racing blocks an order, and several would fail. The cores of one machine never gave them one.
    const bool needs_proof = !*refusal && may_race && h->mesh;
    if (needs_proof && !block_proof_holds(&lists->proof, lists->code, call))
        refusal = "its blocks aren't proven to keep to their own elements of its other arrays";
    if (!*refusal) refusal = open_backups(h, lists, call, kept);
    lists->refusal = refusal;
    if (*refusal) {
        end_launch(lists);
        return NULL;
    }
    *totals = kept;
    return lists;
}

const char *host_lists_refusal(const struct host_kernel *k, uint32_t *line)
{
    *line = k->lists ? k->lists->program.line : 0;
    return k->lists && *k->lists->refusal ? k->lists->refusal : NULL;
}

void host_close_lists(struct host_kernel *k)
{
    for (struct host_lists *next; k->lists; k->lists = next) {
        next = k->lists->next;
        end_launch(k->lists);
        mycel_kernel_close(k->lists->recorder);
        free(k->lists);
    }
}

// ---- calls ----

static int lack_memory(void)
{
    return host_refuse(MYCEL_HOST_FAULT, "out of memory for the hits of a launch");
}

// The blocks of the largest box of the grid that begins at `first`, and has no more than `most`.
static uint32_t fit_box(const struct run *r, uint32_t first, uint32_t most)
{
    const struct kernel_box box = kernel_box_cut(r->grid, first, most);
    return (uint32_t)kernel_box_blocks(&box);
}

static int call_box(struct run *r, const struct mycel_call *call, uint32_t first, uint32_t blocks)
{
    const struct queue_part part = {r->lists->launches, first, blocks, r->has_begun, call == &r->kernel};
    r->has_begun = true;
    return host_check(queue_call_part(r->host->queue, call, part));
}

static void add_subtotals(struct run *r)
{
    array_totals_merge(&r->launch, r->subtotals, r->part);
}

// `counts`: the blocks' totals are added to the subtotals.
static int call_boxes(struct run *r, const struct mycel_call *call, uint32_t first, uint32_t blocks, bool counts)
{
    int error = MYCEL_HOST_OK;
    for (uint32_t end = first + blocks, size; first < end && !error; first += size) {
        size = fit_box(r, first, end - first);
        error = call_box(r, call, first, size);
        if (!error && counts) add_subtotals(r);
    }
    return error;
}

static int run_in_order(struct run *r, uint32_t first, uint32_t blocks, bool counts)
{
    const int error = host_check(hit_replay_flush(r->replay));
    if (error) return error;
    hit_replay_forget(r->replay);
    return call_boxes(r, &r->kernel, first, blocks, counts);
}

static uint64_t *shape_of(struct run *r)
{
    return &r->recorder.values[r->kernel.count + 1].number;
}

// Another salt parts records that have shared all their cells.
static int record(struct run *r, struct hit_range range)
{
    if (range.third > r->table_third) {
        free(r->table);
        r->table = malloc(hit_table_words(range.third) * sizeof *r->table);
        r->table_third = range.third;
    }
    if (!r->table) return lack_memory();
    r->recorder.values[r->kernel.count] = (struct mycel_value){MYCEL_VALUE_SUM, hit_table_words(range.third), r->table};
    *shape_of(r) = (uint64_t)r->lists->salt << 32 | range.third;
    return call_box(r, &r->recorder, r->next, range.blocks);
}

// ---- backups ----

static int back_up(struct run *r, uint32_t blocks)
{
    static struct kernel_reach reach;  // under the runtime's lock
    static const uint64_t nowhere[KERNEL_PARAMETERS_MAX];
    const struct kernel_call call = kernel_call_of(&r->launch, r->next, nowhere);
    int failure = MYCEL_OK;
    if (r->has_backups) kernel_reach_find(&reach, &r->lists->code->bundle, &call, blocks);
    for (uint32_t i = 0; i < r->kernel.count && !failure; i++) {
        const struct mycel_value *v = &r->kernel.values[i];
        const struct kernel_ranges *written = &reach.written[i];
        r->saved[i] = (struct kernel_range){0};
        if (!r->lists->backups[i] || !written->count) continue;
        const struct kernel_interval hull = {written->of[0].low, written->of[written->count - 1].high};
        const struct kernel_range saved = kernel_range_within(hull, v->number, mycel_array_bytes(v->pointer));
        r->saved[i] = saved;
        if (saved.end)
            failure =
                mycel_array_copy(r->lists->backups[i], saved.begin, v->pointer, saved.begin, saved.end - saved.begin);
    }
    return host_check(failure);
}

static int restore(struct run *r)
{
    int failure = MYCEL_OK;
    for (uint32_t i = 0; i < r->kernel.count && !failure; i++) {
        const struct kernel_range saved = r->saved[i];
        if (saved.end)
            failure = mycel_array_copy(r->kernel.values[i].pointer, saved.begin, r->lists->backups[i], saved.begin,
                                       saved.end - saved.begin);
    }
    return host_check(failure);
}

// ---- a range ----

static bool takes_turns(const struct run *r)
{
    return r->lists->program.traits & HIT_TRAIT_TAKES_TURNS;
}

// The blocks that run in order from this one on. They double while such blocks follow each other closely.
static uint32_t choose_stretch(struct run *r, uint32_t block, uint32_t end)
{
    const bool is_close = block - r->stretch_end < r->stretch;
    const uint64_t wanted = is_close ? 2 * (uint64_t)r->stretch : 1;
    r->stretch = takes_turns(r) ? end - block : (uint32_t)MIN(wanted, end - block);
    r->stretch_end = block + r->stretch;
    return r->stretch;
}

static int cut_range(struct run *r, uint32_t block, struct hit_outcome *o)
{
    const bool has_other_work = r->has_backups || array_totals_offset(&r->launch, r->launch.count);
    int error = restore(r);
    // This comes before the flush, by invariant 3.
    if (!error && has_other_work) error = call_boxes(r, &r->recorder, r->next, block - r->next, true);
    if (!error) error = run_in_order(r, block, choose_stretch(r, block, r->blocks), true);
    o->is_cut = true;
    o->done = r->stretch_end - r->next;
    return error;
}

static int replay_range(struct run *r, struct hit_range range, const struct hit_record *records, struct hit_outcome *o)
{
    const bool must_cut = r->has_backups || r->lists->program.traits & HIT_TRAIT_STEERS;
    const struct hit_record *const end = records + o->records;
    int error = MYCEL_HOST_OK;
    if (!must_cut) add_subtotals(r);  // so those of the blocks that run in order don't count
    for (const struct hit_record *first = records, *behind = first; first < end && !error; first = behind) {
        bool is_replayed = true;
        while (behind < end && behind->block == first->block) behind++;
        if (first->block < r->stretch_end) continue;
        error = host_check(hit_replay_block(r->replay, first, (size_t)(behind - first), &is_replayed));
        if (error || is_replayed) continue;
        const uint64_t began_ns = array_clock_ns();
        if (must_cut)
            error = cut_range(r, first->block, o);
        else
            error = run_in_order(r, first->block, choose_stretch(r, first->block, r->next + range.blocks), false);
        o->repair_ns += array_clock_ns() - began_ns;
        if (must_cut) return error;
    }
    if (must_cut) add_subtotals(r);
    o->done = range.blocks;
    return error ? error : host_check(hit_replay_flush(r->replay));
}

static int run_recorded(struct run *r, struct hit_range range)
{
    struct hit_record *records = NULL;
    int error = back_up(r, range.blocks);
    const uint64_t began_ns = array_clock_ns();
    if (!error) error = record(r, range);
    if (error) return error;
    struct hit_outcome o = {.records = r->table[0], .recorder_ns = array_clock_ns() - began_ns};
    const bool has_many = o.records * DENSE_THREADS >= (uint64_t)range.blocks * kernel_launch_threads(&r->launch);
    r->lists->is_dense |= has_many && o.records / range.blocks * r->blocks >= DENSE_RECORDS;
    o.is_read = !hit_table_read(r->table, *shape_of(r), &records);
    if (o.is_read && o.records)  // a member may have made them up
        o.is_read = records->block >= r->next && records[o.records - 1].block - r->next < range.blocks;
    error = o.is_read ? replay_range(r, range, records, &o) : restore(r);
    free(records);
    r->lists->salt += !o.is_read;
    r->next += o.done;
    hit_pace_note_recorded(&r->lists->pace, range, &o);
    return error;
}

static int run_unrecorded(struct run *r, uint32_t blocks)
{
    const int error = run_in_order(r, r->next, blocks, true);
    r->next += blocks;
    return error;
}

// ---- a launch ----

static int run_ranges(struct run *r)
{
    struct hit_pace *pace = &r->lists->pace;
    const struct mycel_queue *q = r->host->queue;
    const uint8_t traits = r->lists->program.traits;
    uint64_t words = KERNEL_TOTALS_MAX - MYCEL_HIT_WORDS;
    for (uint32_t i = 0; i < r->launch.count; i++)
        if (kernel_is_total(&r->launch.arguments[i])) words -= r->launch.arguments[i].value;
    struct hit_demand demand = {.threads = kernel_launch_threads(&r->launch),
                                .cores = q->engine && !q->devices ? array_cores_count(array_engine_cores(q->engine))
                                                                  : CORES_OF_DEVICES,
                                .third_max = (uint32_t)(words / MYCEL_HIT_COPIES / MYCEL_HIT_WORDS),
                                .steers = traits & HIT_TRAIT_STEERS};
    // A loop that counts to 2^60 in practice ends only by a hit, which the recorder would never see.
    int error = traits & HIT_TRAIT_ENDS_LOOPS ? run_unrecorded(r, 1) : MYCEL_HOST_OK;
    while (!error && r->next < r->blocks) {
        demand.left = r->blocks - r->next;
        struct hit_range range = hit_pace_choose(pace, &demand);
        range.blocks = fit_box(r, r->next, !range.third && takes_turns(r) ? demand.left : range.blocks);
        const uint64_t began_ns = array_clock_ns();
        error = range.third ? run_recorded(r, range) : run_unrecorded(r, range.blocks);
        if (!range.third) hit_pace_note_ordered(pace, range, array_clock_ns() - began_ns);
    }
    check(error || r->next == r->blocks);  // invariant 2
    return error;
}

static void begin_pace(struct host_lists *lists, uint64_t numbers)
{
    hit_pace_begin_launch(&lists->pace, numbers == lists->numbers);
    lists->numbers = numbers;
    lists->launches++;
}

static int begin_launch(struct run *r, const struct mycel_call *call)
{
    struct array_operation *op;
    char why[KERNEL_WHY_SIZE];
    if (array_launch_new(call, &op, why)) return host_refuse(MYCEL_HOST_FAULT, "%s", why);
    array_launch_describe(op, &r->launch);
    array_launch_grid(op, r->grid);
    r->blocks = op->blocks;
    begin_pace(r->lists, array_launch_digest_numbers(op));
    array_operation_free(op);
    return MYCEL_HOST_OK;
}

static int prepare_calls(struct run *r, const struct mycel_call *call)
{
    const size_t size = array_totals_offset(&r->launch, r->launch.count);
    r->kernel = *call;
    r->part = malloc(size + 1);
    r->subtotals = malloc(size + 1);
    r->replay = hit_replay_open(&r->lists->program, &r->kernel, kernel_launch_threads(&r->launch));
    if (!r->part || !r->subtotals || !r->replay) return lack_memory();
    array_totals_reset(&r->launch, r->subtotals);
    for (uint32_t i = 0; i < call->count; i++) {
        struct mycel_value *v = &r->kernel.values[i];
        if (v->kind >= MYCEL_VALUE_SUM) v->pointer = r->part + array_totals_offset(&r->launch, i);
        if (v->kind == MYCEL_VALUE_NUMBER) host_note_pointers(r->host, &v->number, sizeof v->number);
        r->has_backups |= r->lists->backups[i] != NULL;
    }
    r->recorder = r->kernel;
    r->recorder.code = r->lists->code;
    r->recorder.flags &= MYCEL_CALL_PROGRAM | MYCEL_CALL_BLOCKS_MAY_RACE;
    r->recorder.count += HIT_RECORDER_PARAMETERS;
    r->recorder.values[call->count + 1] = (struct mycel_value){.kind = MYCEL_VALUE_NUMBER};
    r->kernel.flags |= MYCEL_CALL_UNTRACED;  // races are sought in the recorder
    return MYCEL_HOST_OK;
}

int host_run_lists(struct host *h, struct host_lists *lists, const struct mycel_call *call)
{
    struct run *r = calloc(1, sizeof *r);
    if (!r) return lack_memory();
    r->host = h;
    r->lists = lists;
    int error = host_has_failed() ? MYCEL_HOST_FAULT : begin_launch(r, call);
    if (!error) error = prepare_calls(r, call);
    if (!error) error = run_ranges(r);
    for (uint32_t i = 0; i < call->count && !error; i++)
        if (call->values[i].kind >= MYCEL_VALUE_SUM)
            array_total_deliver(&r->launch.arguments[i], r->subtotals + array_totals_offset(&r->launch, i),
                                call->values[i].pointer);
    hit_replay_close(r->replay);
    free(r->table);
    free(r->subtotals);
    free(r->part);
    free(r);
    end_launch(lists);
    return error;
}
