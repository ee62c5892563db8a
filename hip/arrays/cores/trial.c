#include "hip/arrays/cores/trial.h"

#include <stdio.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <unistd.h>

#include "hip/arrays/cores/fibers.h"
#include "hip/arrays/cores/running_sums.h"
#include "hip/arrays/cores/trial_cache.h"
#include "hip/user/compiler/queued.h"
#include "hip/user/cpu/ordered_run.h"

#define MS              ((uint64_t)KERNEL_STEPS_PER_MS)
#define FIRST_STEPS     (10 * MS)
#define LEAST_STEPS     MS
#define MOST_STEPS      (100 * MS)
#define SAMPLE_STEPS    (200 * MS)  // a sample mostly ends earlier, by its count of accesses
#define REPEATED_STEPS  (MS / 2)
#define FRUGAL_LOOK     (MS / 4)
#define UNLIMITED_STEPS (UINT64_C(1) << 62)

// A later trial gets one step for so many that the kernel's launches since the last one would have taken if traced.
// Untraced, they are some 50 times as fast, so the trial adds a few per cent.
enum { UNTRACED_SHARE = 1024 };
enum { FRUGAL_BYTES = 4 << 20 };

// That detector couldn't undo writes through stored pointers, and blocks with real atomics may well meet.
static bool seeks_between_blocks(const struct array_operation *op)
{
    return !(op->flags &
             (MYCEL_CALL_SERIAL | MYCEL_CALL_ONE_HOST | MYCEL_CALL_STORED_POINTERS | MYCEL_CALL_BLOCKS_MAY_RACE));
}

// Blocks may order their accesses by fences, or by the old values of atomics.
static bool has_trial_for_blocks(const struct array_trial *t)
{
    const bool may_order = t->op->code->traits & (KERNEL_TRAIT_SERIAL | KERNEL_TRAIT_SHOWS_ORDER);
    return t->op->flags & MYCEL_CALL_BLOCKS_MAY_RACE && t->op->written && t->blocks.count > 1 && !may_order;
}

uint64_t array_trial_budget(const struct array_operation *op)
{
    const struct mycel_code *code = op->code;
    bool may_race = op->flags & MYCEL_CALL_PROGRAM && code->runs == 1;
    if (!code->traced.size || op->flags & MYCEL_CALL_UNTRACED) return 0;
    if (!seeks_between_blocks(op)) return code->runs == 1 ? FIRST_STEPS : 0;
    if (op->flags & ARRAY_TRACE_ALL) return UNLIMITED_STEPS;
    if (code->runs & (code->runs - 1)) return 0;
    may_race |= !code->traces_all;  // it may have shared memory
    for (uint32_t i = 0; i < op->count; i++) may_race |= op->operands[i].array != NULL;
    if (!may_race) return 0;
    if (code->runs == 1) return FIRST_STEPS;
    const double steps = (double)code->untraced_blocks * (double)code->block_steps / UNTRACED_SHARE;
    return steps > (double)MOST_STEPS ? MOST_STEPS : MAX(LEAST_STEPS, (uint64_t)steps);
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

// Each page that the detector touches first is one.
static uint64_t thread_page_faults(void)
{
    struct rusage usage;
    return getrusage(RUSAGE_THREAD, &usage) ? 0 : (uint64_t)usage.ru_minflt;
}

static void end_if_spent(void *context)
{
    struct array_trial *t = context;
    const uint64_t steps = *t->image.steps + t->detector.steps + t->report_steps;
    if (steps >= t->budget) array_cores_leave();
    if (!t->until_faults || steps < t->next_look) return;
    if (thread_page_faults() > t->until_faults) array_cores_leave();
    t->next_look = steps + FRUGAL_LOOK;
}

static void name_block_place(const struct array_trial *t, const struct kernel_race *race,
                             char place[2 * KERNEL_NAME_SIZE])
{
    array_operation_place(t->op, t->operands[race->region], race->offset, place);
}

static void note_race(void *context, const struct kernel_race *race)
{
    struct array_trial *t = context;
    char place[2 * KERNEL_NAME_SIZE];
    if (race && race->kind == KERNEL_RACE_BEFORE) {
        t->stray = t->detector.regions[race->region].bytes - 1;
    } else if (race && t->tolerates_blocks) {
        if (!t->has_block_race || race->loses_write) t->block_race = *race;
        t->has_block_race = true;
        t->racing_turns = t->finished_blocks + 1;
        if (!race->loses_write) return;  // a later one may be the harmful one
    } else if (race) {
        name_block_place(t, race, place);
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
        trial_reports_begin_block(t, __builtin_frame_address(0));
        kernel_cpu_run(&t->image, &t->call, 1, false);
        trial_reports_end_block(t);
        kernel_race_detector_end_turn(&t->detector);
        t->finished_blocks++;
        end_if_spent(t);
    }
}

static void sample_block(void *context, uint32_t core, uint32_t first, uint32_t count)
{
    struct array_trial *t = context;
    (void)core;
    (void)first;
    (void)count;
    t->call.first_block = array_block_at(&t->blocks, 0);
    trial_reports_begin_block(t, __builtin_frame_address(0));
    trial_reports_sample_block(t);
    trial_reports_end_block(t);
}

static void undo_blocks(void *context, uint32_t core, uint32_t first, uint32_t count)
{
    struct array_trial *t = context;
    (void)core;
    (void)first;
    (void)count;
    if (t->detector.undoes) kernel_race_detector_undo(&t->detector);
    if (t->reports) trial_reports_undo(t);
}

static bool forgive_read(void *context, uintptr_t address)
{
    return stray_reads_forgive(((struct array_trial *)context)->reads, address);
}

static bool open_detectors(struct array_trial *t)
{
    t->detector.forgives = t->op->flags & MYCEL_CALL_PROGRAM;
    const bool compares_blocks = t->tolerates_blocks || (!t->samples && seeks_between_blocks(t->op));
    if (compares_blocks && !kernel_race_detector_open(&t->detector)) return false;
    return trial_reports_open(t, end_if_spent);
}

static bool run_and_undo(struct array_trial *t, struct array_cores *cores, struct array_job *job)
{
    t->detector = (struct kernel_race_detector){.report = note_race, .context = t, .undoes = !t->tolerates_blocks};
    t->finished_blocks = t->racing_turns = 0;
    t->report_steps = t->next_look = 0;
    t->thread_race = (struct thread_race){0};
    t->has_block_race = false;
    for (uint32_t i = 0; i < t->op->count; i++)
        if (t->op->operands[i].array) add_region(t, i);
    choose_blocks(t);
    *job = (struct array_job){
        .run = t->samples ? sample_block : trace_blocks, .forgive = forgive_read, .context = t, .count = 1};
    // Without memory for the search, the launch may still run.
    if (!kernel_cpu_open_on(&t->image, t->op->code->traced, t->stacks) && open_detectors(t)) {
        if (t->is_frugal && t->budget < UNLIMITED_STEPS)
            t->until_faults = thread_page_faults() + FRUGAL_BYTES / (uint64_t)getpagesize();
        if (t->elements) fibers_serve_trial(t->elements);
        array_cores_run(cores, job);
        if (!t->samples) t->op->code->block_steps = *t->image.steps / MAX(t->finished_blocks, 1);
    }
    if (t->samples) t->stray = NULL;  // the launch has another order of threads
    const bool leaves_fault = t->op->flags & MYCEL_CALL_PROGRAM && job->end == JOB_FAULTED;
    if (leaves_fault) t->reads->address = 0;  // it may have been a write
    const bool is_out_of_time = job->end == JOB_LEFT && !t->race[0] && !t->stray;
    if (job->end == JOB_RAN || leaves_fault || is_out_of_time) {
        job->run = undo_blocks;
        array_cores_run(cores, job);
    }
    if (t->elements) t->elements->undo(t->elements->context);
    trial_reports_close(t);
    kernel_race_detector_close(&t->detector);
    kernel_cpu_close(&t->image);
    return job->end == JOB_RAN;
}

// ---- the harm of a race ----

// An ordered run as two jobs, of which the second undoes the first.
struct ordering {
    struct array_trial *trial;
    struct ordered_run run;
    struct running_sums sums;
    enum array_job_end end;  // of its blocks
    uint64_t digest;
};

static _Thread_local struct running_sums *ordered_sums;  // the image's calls have no argument for them

static void add_to_ordered_sum(void *element, double x, uint32_t size, uint32_t block)
{
    if (!running_sums_add(ordered_sums, element, x, size, block)) array_cores_leave();
}

static uint32_t traced_block_of(const void *context, uint32_t turn)
{
    const struct array_trial *t = context;
    return t->samples ? array_block_at(&t->blocks, 0) : block_of(t, turn);
}

static bool forgive_ordered_read(void *context, uintptr_t address)
{
    return forgive_read(((struct ordering *)context)->trial, address);
}

static void run_ordered_blocks(void *context, uint32_t core, uint32_t first, uint32_t count)
{
    (void)core;
    (void)first;
    (void)count;
    ordered_run_blocks(&((struct ordering *)context)->run);
}

static void undo_ordered_blocks(void *context, uint32_t core, uint32_t first, uint32_t count)
{
    struct ordering *o = context;
    (void)core;
    (void)first;
    (void)count;
    o->digest = ordered_run_undo(&o->run);
}

// False: the launch must fail, as `job` says.
static bool run_in_order(struct ordering *o, struct array_cores *cores, struct array_job *job, bool is_reversed)
{
    struct array_trial *t = o->trial;
    const uintptr_t stray_read = t->reads->address;  // only the launch's own order may warn of one
    o->run = (struct ordered_run){.call = t->call,
                                  .turns = t->racing_turns,
                                  .block_of = traced_block_of,
                                  .context = t,
                                  .reverses_blocks = is_reversed && t->has_block_race,
                                  .reverses_threads = is_reversed && t->thread_race.at,
                                  .steps_max = t->budget < UNLIMITED_STEPS ? ORDERED_RUN_STEPS : UNLIMITED_STEPS,
                                  .give_up = array_cores_leave};
    *job = (struct array_job){.run = run_ordered_blocks, .forgive = forgive_ordered_read, .context = o, .count = 1};
    o->end = JOB_NO_MEMORY;
    if (ordered_run_open(&o->run, t->op->code->traced, t->stacks)) {
        o->sums = (struct running_sums){.image = (uintptr_t)o->run.image.memory, .image_size = o->run.image.size};
        ordered_sums = &o->sums;
        kernel_cpu_adder = add_to_ordered_sum;
        if (t->elements) fibers_serve_trial(t->elements);
        array_cores_run(cores, job);
        o->end = job->end;
        job->run = undo_ordered_blocks;
        array_cores_run(cores, job);
        if (t->elements) t->elements->undo(t->elements->context);
        running_sums_close(&o->sums);
        ordered_sums = NULL;
    }
    ordered_run_close(&o->run);
    t->reads->address = stray_read;
    if (o->end == JOB_INTERRUPTED) job->end = JOB_INTERRUPTED;
    return job->end == JOB_RAN;
}

static void describe_harm(struct array_trial *t, const char *harm)
{
    const struct kernel_race *race = &t->block_race;
    char place[2 * KERNEL_NAME_SIZE];
    if (!t->has_block_race || t->thread_race.loses_write) {
        thread_race_describe(&t->thread_race, t->thread_place, harm, t->race);
        return;
    }
    name_block_place(t, race, place);
    snprintf(t->race, sizeof t->race,
             "a race between blocks: block %u %s %s, which block %u writes, and %s. Blocks have no order, so use two "
             "arrays, two launches or atomics",
             block_of(t, race->other), race->kind == KERNEL_RACE_READS ? "reads" : "changes", place,
             block_of(t, race->writer), harm);
}

// Judges the races of the last run. False: the launch must fail, as `job` says.
static bool are_races_harmless(struct array_trial *t, struct array_cores *cores, struct array_job *job)
{
    const char *harm = NULL;
    if (t->thread_race.loses_write || (t->has_block_race && t->block_race.loses_write)) {
        harm = ORDER_LOSES_WRITE;
    } else if (t->has_block_race || t->racing_turns > (t->samples ? 0 : t->harmless_turns)) {
        struct ordering usual = {.trial = t}, reversed = {.trial = t};
        if (!run_in_order(&usual, cores, job, false) || !run_in_order(&reversed, cores, job, true)) return false;
        if (usual.end == JOB_FAULTED && reversed.end == JOB_FAULTED) return true;  // the launch will name the fault
        if (usual.end != JOB_RAN || reversed.end != JOB_RAN)
            harm = ORDER_IS_UNTRIED;
        else if (usual.digest != reversed.digest)
            harm = ORDER_CHANGES_BITS;
        else if (!t->samples)
            t->harmless_turns = t->racing_turns;
    }
    if (!harm) return true;
    describe_harm(t, harm);
    job->end = JOB_LEFT;
    return false;
}

// ---- all of it ----

static bool run_and_judge(struct array_trial *t, struct array_cores *cores, struct array_job *job)
{
    return run_and_undo(t, cores, job) && are_races_harmless(t, cores, job);
}

static bool run_and_sample(struct array_trial *t, struct array_cores *cores, struct array_job *job)
{
    const struct kernel_signature *s = &t->op->code->bundle.signature;
    const bool is_first_of_program = t->op->flags & MYCEL_CALL_PROGRAM && t->op->code->runs == 1;
    const bool has_several_threads = s->block_x * s->block_y * MAX(s->block_z, 1) > 1;
    if (!run_and_judge(t, cores, job)) return false;
    // The first two turns may go to the grid's edges, where most threads end at once.
    const bool has_ended_early = t->finished_blocks < MIN(t->blocks.count, 3);
    t->samples = is_first_of_program && has_several_threads && has_ended_early;
    if (!t->samples) return true;
    t->budget = SAMPLE_STEPS;
    return run_and_judge(t, cores, job);
}

static bool run_with_blocks(struct array_trial *t, struct array_cores *cores, struct array_job *job, uint64_t budget)
{
    t->samples = false;
    t->tolerates_blocks = has_trial_for_blocks(t);
    t->budget = budget;
    return run_and_judge(t, cores, job);
}

bool array_trial_run(struct array_trial *t, struct array_cores *cores, struct array_job *job)
{
    struct trial_entry entry;
    const bool has_entry = trial_cache_describe(t->op, &entry);
    const bool has_passed_before = has_entry && trial_cache_has(&entry);
    bool passes = has_passed_before ? run_with_blocks(t, cores, job, REPEATED_STEPS) : run_and_sample(t, cores, job);
    if (passes && !has_passed_before && has_trial_for_blocks(t)) passes = run_with_blocks(t, cores, job, FIRST_STEPS);
    if (has_entry && t->race[0]) trial_cache_bar(&entry);
    if (has_entry && passes && !has_passed_before && !t->reads->address) trial_cache_add(&entry);
    return passes;
}
