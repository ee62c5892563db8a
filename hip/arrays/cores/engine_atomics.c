// Launches with atomics on arrays (engine.h). Their blocks run in ascending order on core 0, until other cores pay:
//
//   the atomics                                   other cores
//   commute, and nothing else uses their arrays   change private copies (private_copies.h), with the same bits
//   give their old values to a program's kernel   use locked instructions, unless the launch may have to run again
//   are any others                                never take part
//
// Which is faster depends on the data. So core 0 times the first blocks, and a launch is shared if that time exceeds
// the cost of the copies. Locked instructions are tried on more and more blocks, since their cost depends on how often
// cores meet. A kernel whose launch has gained skips these steps for a while, and one whose launches have lost stays
// on one core for more and more of them.
#include <sys/param.h>

#include "hip/arrays/common/tally.h"
#include "hip/arrays/cores/engine_parts.h"
#include "hip/user/compiler/queued.h"
#include "hip/user/formats/printed.h"

enum {
    FIRST_SLICE = 16,       // the first slice is this part of a core's share
    SHARING_NS = 20000,     // a launch that is shared takes so much longer, beside its copies ..
    CORE_NS = 4000,         // .. and so much for each core
    TRY_PART = 32,          // of the blocks that try locked instructions, while these take ..
    TRY_LEAST_NS = 200000,  // .. from so long on one core ..
    TRY_MOST_NS = 5000000,  // .. to so long
    TRY_GROWTH = 4,
    TRUSTED_LAUNCHES = 15,
    PAUSE_MOST = 63,  // launches
};

struct run {
    struct array_engine *e;
    struct array_job *job;  // of the whole launch; it gets the end of its last part
    struct array_pace *pace;
    uint32_t done;     // blocks
    uint64_t cost_ns;  // of each core beyond the first
};

static bool goes_on(const struct run *r)
{
    return r->job->end == JOB_RAN && r->done < r->job->count;
}

static uint64_t alone_ns(const struct run *r, uint32_t blocks)
{
    return (uint64_t)(r->pace->block_ns * blocks);
}

// Runs the next blocks, and returns their time.
static uint64_t run_part(struct run *r, uint32_t blocks, uint32_t width)
{
    const uint32_t count = r->job->count;
    const uint64_t began_ns = array_clock_ns();
    r->job->first = r->done;
    r->job->count = blocks = MIN(blocks, count - r->done);
    r->job->widest = r->job->last_width = width;
    r->job->expected_ns = width > 1 ? alone_ns(r, blocks) + 1 : 0;
    r->e->is_shared = width > 1;
    // Cores that fight for the same words may be thirty times as slow as one.
    r->job->help_until_ns = width > 1 && !r->e->copies.count ? began_ns + r->job->expected_ns : 0;
    array_cores_run(r->e->cores, r->job);
    r->job->count = count;
    r->done += blocks;
    return array_clock_ns() - began_ns;
}

// ---- the choice ----

// The number of cores that runs the rest fastest, if they gain an eighth.
static uint32_t best_width(const struct run *r)
{
    const uint32_t blocks = r->job->count - r->done, most = MIN(array_cores_count(r->e->cores), blocks);
    const uint64_t work_ns = alone_ns(r, blocks);
    uint64_t best_ns = work_ns - work_ns / 8;
    uint32_t best = 1;
    for (uint32_t width = 2; width <= most && (width - 1) * r->cost_ns + SHARING_NS < best_ns; width++) {
        const uint64_t ns = work_ns / width + (width - 1) * r->cost_ns + SHARING_NS;
        if (ns >= best_ns) continue;
        best_ns = ns;
        best = width;
    }
    return best;
}

// Runs growing slices on core 0 for at least that time, until more cores pay.
static uint32_t measure_alone(struct run *r, uint64_t least_ns)
{
    uint64_t spent_ns = 0, slice = r->job->count / FIRST_SLICE / array_cores_count(r->e->cores);
    for (slice = MAX(slice, 1); goes_on(r); slice = MIN(2 * slice, UINT32_MAX)) {
        const uint32_t before = r->done;
        const uint64_t took_ns = run_part(r, (uint32_t)slice, 1);
        r->pace->block_ns = (double)took_ns / (r->done - before);
        spent_ns += took_ns;
        const uint32_t width = best_width(r);
        if (width > 1 && spent_ns >= least_ns) return width;
    }
    return 1;
}

// One loss may be chance, or the start of threads and the first use of copies.
static void note_outcome(struct array_pace *pace, bool has_gained, bool was_measured)
{
    if (has_gained) {
        pace->next_pause = 0;
        if (was_measured) pace->trusted = TRUSTED_LAUNCHES;
        return;
    }
    pace->trusted = 0;
    if (!was_measured) return;
    pace->pause = pace->next_pause;
    pace->next_pause = MIN(2 * pace->next_pause + 1, PAUSE_MOST);
}

// ---- running sums ----

static bool needs_order(const struct array_operation *op)
{
    return op->code->traits & KERNEL_TRAIT_SERIAL || op->flags & MYCEL_CALL_STORED_POINTERS;
}

// The host may write borrowed memory meanwhile, beside the elements to which the kernel adds.
static bool is_only_added_to(const struct array_operation *op, const struct mycel_array *a)
{
    for (uint32_t i = 0; i < op->count; i++)
        if (op->operands[i].array == a && (op->code->uses[i].merge & ~KERNEL_REDUCE_WIDE) != KERNEL_REDUCE_REALS)
            return false;
    return a->memory.is_mapped && !a->is_borrowed && !needs_order(op) && !(op->code->traits & KERNEL_TRAIT_MAY_WAIT);
}

void engine_add_windows(const struct array_engine *e, const uint64_t *addresses, struct running_sums *sums)
{
    for (uint32_t i = 0; i < e->op->count; i++) {
        const struct array_operand *o = &e->op->operands[i];
        if (!o->array || !(e->op->code->uses[i].flags & KERNEL_USE_SUMS)) continue;
        sums_table_add_window(&sums->of_arrays, (const void *)(uintptr_t)(addresses[i] - o->number),
                              o->array->memory.size, e->is_settling && is_only_added_to(e->op, o->array));
    }
}

static void settle_cores(void *context, uint32_t core, uint32_t first, uint32_t count)
{
    struct array_engine *e = context;
    (void)core;
    for (struct engine_core *c = e->of + first; c < e->of + first + count; c++)
        if (c->run == e->runs) sums_table_settle(&c->sums.of_arrays);
}

// Ends the launch as a job behind its blocks has ended.
static void take_failure(struct run *r, struct array_job *job)
{
    job->core = 0;  // whose stacks name a block of this launch
    job->count = r->job->count;
    *r->job = *job;
}

// A holder may have to open a chunk for it, so this runs as a job.
static void settle_sums(struct run *r, uint32_t width)
{
    struct array_job job = {.run = settle_cores,
                            .context = r->e,
                            .count = width,
                            .expected_ns = r->cost_ns * width / 4 + 1,
                            .widest = width};
    if (!r->e->is_settling || r->job->end != JOB_RAN) return;
    r->e->is_settling = false;
    array_cores_run(r->e->cores, &job);
    if (job.end != JOB_RAN) take_failure(r, &job);
}

// ---- private copies ----

struct merging {
    struct array_engine *e;
    struct copy_merge merge;
};

static void merge_pieces(void *context, uint32_t core, uint32_t first, uint32_t count)
{
    struct merging *m = context;
    if (!private_copies_merge(&m->merge, first, count, &m->e->of[core].sums)) array_cores_lack_memory();
}

static void merge_copies(struct run *r, uint32_t width)
{
    struct array_engine *e = r->e;
    struct merging m = {.e = e};
    for (uint32_t core = 0; core < width; core++) {
        if (e->of[core].run != e->runs) continue;
        m.merge.from[m.merge.count].core = core;
        m.merge.from[m.merge.count++].sums = &e->of[core].sums;
    }
    for (uint32_t k = 0; k < e->copies.count && m.merge.count > 1 && r->job->end == JOB_RAN; k++) {
        m.merge.array = &e->copies.arrays[k];
        if (e->op->is_tallied && private_copies_have_reals(m.merge.array)) continue;  // a merge would round them
        struct array_job job = {.run = merge_pieces,
                                .context = &m,
                                .count = (uint32_t)(m.merge.array->set->size / COPIES_PIECE),
                                .expected_ns = r->cost_ns * (m.merge.count - 1) / e->copies.count + 1,
                                .widest = width};
        array_cores_run(e->cores, &job);
        if (job.end == JOB_RAN)
            private_copies_mark_merged(&m.merge);
        else
            take_failure(r, &job);
    }
}

static void share_by_copies(struct run *r, uint32_t width, bool was_measured)
{
    width = private_copies_map(&r->e->copies, width);
    if (width == 1) return;
    const uint64_t expected_ns = alone_ns(r, r->job->count - r->done), began_ns = array_clock_ns();
    const uint64_t blocks_ns = run_part(r, UINT32_MAX, width);
    if (r->job->end == JOB_FAULTED)
        r->job->address = private_copies_translate(&r->e->copies, r->job->core, r->job->address);
    settle_sums(r, width);
    if (r->job->end == JOB_RAN) merge_copies(r, width);
    note_outcome(r->pace, array_clock_ns() - began_ns < MIN(expected_ns, blocks_ns * width), was_measured);
}

// ---- locked instructions ----

static bool gains_on(struct run *r, double blocks, uint32_t width)
{
    const uint32_t before = r->done;
    const uint64_t took_ns = run_part(r, (uint32_t)MIN(blocks, UINT32_MAX), width);
    const uint64_t expected_ns = alone_ns(r, r->done - before);
    return took_ns < expected_ns - expected_ns / 8;
}

// Each part that gains is followed by a larger one. A short last part would lose by its start alone.
static void share_by_locks(struct run *r, uint32_t width)
{
    const uint64_t try_ns = MIN(MAX(alone_ns(r, r->job->count - r->done) / TRY_PART, TRY_LEAST_NS), TRY_MOST_NS);
    double blocks = MAX((double)try_ns / r->pace->block_ns, width);
    // The first try also starts the threads, and loads their images.
    const bool is_first = !r->pace->has_locked;
    r->pace->has_locked = true;
    bool has_gained = gains_on(r, blocks, width);
    if (!has_gained && is_first && goes_on(r)) has_gained = gains_on(r, blocks, width);
    while (has_gained && goes_on(r)) {
        blocks *= TRY_GROWTH;
        has_gained = gains_on(r, 1.5 * blocks < r->job->count - r->done ? blocks : UINT32_MAX, width);
    }
    note_outcome(r->pace, has_gained, true);
}

// ---- a launch ----

// A launch of a program on its own machine has that flag, unless the user seeks races.
static bool may_lock(const struct array_operation *op)
{
    return op->code->traits & KERNEL_TRAIT_LOCKS && op->flags & MYCEL_CALL_BLOCKS_MAY_RACE && !op->keeps_order;
}

static bool may_copy(struct array_engine *e)
{
    return (!needs_order(e->op) || e->op->tallies) && private_copies_find(&e->copies, e->op);
}

static bool may_share(struct array_engine *e, const struct array_job *job)
{
    const struct mycel_code *code = e->op->code;
    if (array_cores_count(e->cores) == 1 || job->count == 1 || e->blocks.length) return false;
    if (code->traits & KERNEL_TRAIT_MAY_WAIT || kernel_printed_parameter(&code->bundle.signature) >= 0) return false;
    return may_copy(e) || may_lock(e->op);
}

static void share(struct run *r)
{
    struct array_pace *pace = r->pace;
    const bool has_copies = r->e->copies.count;
    uint32_t width = 1;
    r->cost_ns = CORE_NS + private_copies_cost_ns(&r->e->copies, r->e->op->code->runs > 1);
    // What a launch costs with locked instructions may change with its data, and isn't bounded. So each is tried.
    if (has_copies && pace->trusted) {
        pace->trusted--;
        width = best_width(r);
    }
    const bool is_measured = width == 1;
    // The first blocks may be slow from touching new pages, so a cost is risked only after much of it has been spent.
    const uint64_t least_ns = has_copies || pace->trusted ? r->cost_ns / 4 : TRY_LEAST_NS;
    if (is_measured) width = measure_alone(r, least_ns);
    if (!goes_on(r)) return;
    if (has_copies)
        share_by_copies(r, width, is_measured);
    else
        share_by_locks(r, width);
}

void engine_run_atomics(struct array_engine *e, struct array_job *job)
{
    struct run r = {.e = e, .job = job, .pace = &e->op->code->pace};
    job->is_serial = false;
    e->is_settling = e->op->code->traits & KERNEL_TRAIT_RUNNING_SUMS;
    if (r.pace->pause) {
        r.pace->pause--;
    } else if (may_share(e, job)) {
        if (job->begin(job->context, 0))  // it may load the image, which isn't a block's time
            share(&r);
        else
            job->end = JOB_NO_MEMORY;
    }
    if (goes_on(&r)) (void)run_part(&r, UINT32_MAX, 1);
    settle_sums(&r, 1);
    e->is_shared = e->is_settling = false;
}

// ---- its end ----

static bool has_copies(const struct array_engine *e, uint32_t core)
{
    return core && e->copies.count && e->of[core].run == e->runs;
}

static bool collect_tallies(struct array_engine *e, struct writer *list)
{
    for (uint32_t i = 0; i < e->op->count; i++) {
        if (!(e->op->tallies >> i & 1)) continue;
        uint8_t *bytes = e->op->operands[i].array->memory.bytes;
        if (!tally_collect(list, e->op, i, bytes, running_sums_find_terms, &e->of->sums)) return false;
    }
    for (uint32_t core = 1; core < array_cores_count(e->cores); core++)
        if (has_copies(e, core) && !private_copies_collect(&e->copies, core, &e->of[core].sums, list)) return false;
    return true;
}

void engine_end_atomics(struct array_engine *e, struct array_job *job, struct array_outcome *out)
{
    for (uint32_t core = 1; core < array_cores_count(e->cores) && job->end == JOB_RAN && !e->stray; core++)
        if (has_copies(e, core)) e->stray = private_copies_find_stray(&e->copies, core);
    if (job->end == JOB_RAN && e->op->is_tallied && !collect_tallies(e, &out->tally)) job->end = JOB_NO_MEMORY;
    for (uint32_t core = 0; core < array_cores_count(e->cores); core++)
        if (e->of[core].run == e->runs) running_sums_clear(&e->of[core].sums);  // they may be large
    private_copies_end(&e->copies);
}
