#include "hip/arrays/cores/trial.h"

#include <stdio.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include "hip/arrays/cores/fibers.h"
#include "hip/arrays/cores/trial_cache.h"
#include "hip/user/queued.h"

enum { FIRST_NS = 10000000, LEAST_NS = 1000000, MOST_NS = 100000000, PERCENT = 4 };
enum { SAMPLE_NS = 200000000 };  // a sample mostly ends earlier, by its count of accesses
enum { REPEATED_NS = 500000 };
enum { FRUGAL_BYTES = 4 << 20, FRUGAL_LOOK_NS = 250000 };
#define UNLIMITED_NS (UINT64_C(1) << 62)

// That detector couldn't undo writes through stored pointers, and blocks with real atomics may well meet.
static bool seeks_between_blocks(const struct array_operation *op)
{
    return !(op->flags &
             (MYCEL_CALL_SERIAL | MYCEL_CALL_ONE_HOST | MYCEL_CALL_STORED_POINTERS | MYCEL_CALL_BLOCKS_MAY_RACE));
}

// Blocks may order their accesses by fences, or by the old values of atomics.
static bool warns_between_blocks(const struct array_trial *t)
{
    const bool may_order = t->op->code->traits & (KERNEL_TRAIT_SERIAL | KERNEL_TRAIT_SHOWS_ORDER);
    return t->op->flags & MYCEL_CALL_BLOCKS_MAY_RACE && t->op->written && t->blocks.count > 1 && !may_order;
}

uint64_t array_trial_budget(const struct array_operation *op)
{
    const struct mycel_code *code = op->code;
    const bool is_first_of_program = op->flags & MYCEL_CALL_PROGRAM && code->runs == 1;
    bool has_array = is_first_of_program;
    if (!code->traced.size || op->flags & MYCEL_CALL_UNTRACED) return 0;
    if (!seeks_between_blocks(op)) return is_first_of_program ? FIRST_NS : 0;
    if (op->flags & ARRAY_TRACE_ALL) return UNLIMITED_NS;
    if (code->runs & (code->runs - 1)) return 0;
    for (uint32_t i = 0; i < op->count; i++) has_array |= op->operands[i].array != NULL;
    if (!has_array) return 0;
    return code->runs == 1 ? FIRST_NS : MIN(MOST_NS, MAX(LEAST_NS, code->untraced_ns * PERCENT / 100));
}

// Two rows of neighbouring blocks take turns: one from `start` on, and one `jump` blocks further. The rest follows.
static uint32_t block_of(const struct array_trial *t, uint32_t turn)
{
    const uint64_t pairs = MIN(t->jump, t->blocks.count - t->jump);
    const uint64_t unpaired = t->jump > pairs ? turn - pairs : turn;
    const uint64_t place = turn < 2 * pairs ? turn / 2 + turn % 2 * (uint64_t)t->jump : unpaired;
    return array_block_at(&t->blocks, (uint32_t)((t->start + place) % t->blocks.count));
}

// The first trial begins with the last block and the first ones, and each later one elsewhere.
static void choose_blocks(struct array_trial *t)
{
    const uint64_t runs = t->op->code->runs, row = t->blocks.length ? t->blocks.length : t->call.grid[0];
    t->start =
        runs == 1 ? t->blocks.count - 1 : (uint32_t)((runs * UINT64_C(0x9e3779b97f4a7c15) >> 32) % t->blocks.count);
    t->jump = row < t->blocks.count ? (uint32_t)row : t->blocks.count / 2;
}

static uint64_t thread_clock_ns(void)
{
    struct timespec now;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

// Each page that the detector touches first is one.
static uint64_t thread_page_faults(void)
{
    struct rusage usage;
    return getrusage(RUSAGE_THREAD, &usage) ? 0 : (uint64_t)usage.ru_minflt;
}

// The thread's clock is slow to read, but a busy machine mustn't shorten the search.
static void end_if_late(void *context)
{
    struct array_trial *t = context;
    if (array_clock_ns() < t->until_ns) return;
    const uint64_t used_ns = thread_clock_ns();
    if (used_ns >= t->until_thread_ns || (t->until_faults && thread_page_faults() > t->until_faults))
        array_cores_leave();
    t->until_ns = array_clock_ns() + MIN(t->until_thread_ns - used_ns, t->until_faults ? FRUGAL_LOOK_NS : UNLIMITED_NS);
}

static void warn_of_race(struct array_trial *t, const struct kernel_race *race, const char *place)
{
    snprintf(t->block_warning, sizeof t->block_warning,
             "kernel %s has a race between blocks: block %u %s %s, which block %u writes. Blocks have no order, so use "
             "two arrays, two launches or atomics; MYCEL_RACES=none turns this search off",
             t->op->code->bundle.signature.name, block_of(t, race->other),
             race->kind == KERNEL_RACE_READS ? "reads" : "changes", place, block_of(t, race->writer));
}

static void note_race(void *context, const struct kernel_race *race)
{
    struct array_trial *t = context;
    char place[2 * KERNEL_NAME_SIZE];
    if (race && race->kind == KERNEL_RACE_BEFORE) {
        t->stray = t->detector.regions[race->region].bytes - 1;
    } else if (race) {
        array_operation_place(t->op, t->operands[race->region], race->offset, place);
        if (t->only_warns)
            warn_of_race(t, race, place);
        else
            kernel_race_describe(race, block_of(t, race->writer), block_of(t, race->other), place, t->race);
    }
    array_cores_leave();
}

// Operands that alias are one region, which is named after one that is written.
static void add_region(struct array_trial *t, uint32_t operand)
{
    const struct array_operand *o = &t->op->operands[operand];
    const struct array_memory *m = &o->array->memory;
    struct kernel_race_detector *d = &t->detector;
    uint32_t k = 0, granule = t->op->code->uses[operand].granule;
    while (k < d->count && d->regions[k].bytes != m->bytes) k++;
    if (k == d->count) d->regions[d->count++] = (struct kernel_race_region){.bytes = m->bytes, .length = m->size};
    if (!(t->op->written >> operand & 1)) return;
    if (m->size % granule || o->number % granule) granule = 1;
    d->regions[k].granule = d->regions[k].granule ? MIN(granule, d->regions[k].granule) : granule;
    t->operands[k] = operand;
}

static void trace_blocks(void *context, uint32_t core, uint32_t first, uint32_t count)
{
    struct array_trial *t = context;
    (void)core;
    (void)first;
    (void)count;
    for (uint32_t turn = 0; turn < t->blocks.count && turn < INT32_MAX - 1; turn++) {
        t->call.first_block = block_of(t, turn);
        if (t->program) trial_program_begin_block(t, __builtin_frame_address(0));
        kernel_cpu_run(&t->image, &t->call, 1, false);
        if (t->program) trial_program_end_block(t);
        kernel_race_detector_end_turn(&t->detector);
        t->finished_blocks++;
        end_if_late(t);
    }
}

static void sample_block(void *context, uint32_t core, uint32_t first, uint32_t count)
{
    struct array_trial *t = context;
    (void)core;
    (void)first;
    (void)count;
    t->call.first_block = array_block_at(&t->blocks, 0);
    trial_program_begin_block(t, __builtin_frame_address(0));
    trial_program_sample_block(t);
    trial_program_end_block(t);
}

static void undo_blocks(void *context, uint32_t core, uint32_t first, uint32_t count)
{
    struct array_trial *t = context;
    (void)core;
    (void)first;
    (void)count;
    if (t->detector.undoes) kernel_race_detector_undo(&t->detector);
    if (t->program) trial_program_undo(t);
}

static bool forgive_read(void *context, uintptr_t address)
{
    return stray_reads_forgive(((struct array_trial *)context)->reads, address);
}

static bool open_detectors(struct array_trial *t)
{
    t->detector.forgives = t->op->flags & MYCEL_CALL_PROGRAM;
    const bool compares_blocks = t->only_warns || (!t->samples && seeks_between_blocks(t->op));
    if (compares_blocks && !kernel_race_detector_open(&t->detector)) return false;
    return !t->detector.forgives || trial_program_open(t, end_if_late);
}

static bool run_and_undo(struct array_trial *t, struct array_cores *cores, struct array_job *job)
{
    t->detector =
        (struct kernel_race_detector){.report = note_race, .tick = end_if_late, .context = t, .undoes = !t->only_warns};
    for (uint32_t i = 0; i < t->op->count; i++)
        if (t->op->operands[i].array) add_region(t, i);
    choose_blocks(t);
    *job = (struct array_job){
        .run = t->samples ? sample_block : trace_blocks, .forgive = forgive_read, .context = t, .count = 1};
    // Without memory for the search, the launch may still run.
    if (!kernel_cpu_open_on(&t->image, t->op->code->traced, t->stacks) && open_detectors(t)) {
        if (t->is_frugal && t->budget_ns < UNLIMITED_NS)
            t->until_faults = thread_page_faults() + FRUGAL_BYTES / (uint64_t)getpagesize();
        t->until_thread_ns = thread_clock_ns() + t->budget_ns;
        if (t->elements) fibers_serve_trial(t->elements);
        array_cores_run(cores, job);
    }
    if (t->samples) t->stray = NULL;  // the launch has another order of threads
    const bool leaves_fault = t->program && job->end == JOB_FAULTED;
    if (leaves_fault) t->reads->address = 0;  // it may have been a write
    const bool is_out_of_time = job->end == JOB_LEFT && !t->race[0] && !t->stray;
    if (job->end == JOB_RAN || leaves_fault || is_out_of_time) {
        job->run = undo_blocks;
        array_cores_run(cores, job);
    }
    if (t->elements) t->elements->undo(t->elements->context);
    trial_program_close(t);
    kernel_race_detector_close(&t->detector);
    kernel_cpu_close(&t->image);
    return job->end == JOB_RAN;
}

static bool run_and_sample(struct array_trial *t, struct array_cores *cores, struct array_job *job)
{
    const struct kernel_signature *s = &t->op->code->bundle.signature;
    const bool is_first_of_program = t->op->flags & MYCEL_CALL_PROGRAM && t->op->code->runs == 1;
    const bool has_several_threads = s->block_x * s->block_y * MAX(s->block_z, 1) > 1;
    if (!run_and_undo(t, cores, job)) return false;
    // The first two turns may go to the grid's edges, where most threads end at once.
    const bool has_ended_early = t->finished_blocks < MIN(t->blocks.count, 3);
    t->samples = is_first_of_program && has_several_threads && has_ended_early && !t->warning[0];
    if (!t->samples) return true;
    t->budget_ns = SAMPLE_NS;
    return run_and_undo(t, cores, job);
}

static bool run_and_warn(struct array_trial *t, struct array_cores *cores, struct array_job *job, uint64_t budget_ns)
{
    t->samples = false;
    t->only_warns = warns_between_blocks(t);
    t->budget_ns = budget_ns;
    return run_and_undo(t, cores, job);
}

bool array_trial_run(struct array_trial *t, struct array_cores *cores, struct array_job *job)
{
    struct trial_entry entry;
    const bool has_entry = trial_cache_describe(t->op, &entry);
    if (has_entry && trial_cache_has(&entry)) return run_and_warn(t, cores, job, REPEATED_NS);
    if (!run_and_sample(t, cores, job)) return false;
    if (warns_between_blocks(t) && !run_and_warn(t, cores, job, FIRST_NS)) return false;
    if (has_entry && !t->warning[0] && !t->block_warning[0] && !t->reads->address) trial_cache_add(&entry);
    return true;
}
