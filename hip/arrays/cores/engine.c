#include "hip/arrays/cores/engine.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "hip/arrays/common/totals.h"
#include "hip/arrays/cores/engine_parts.h"
#include "hip/arrays/cores/idle_blocks.h"
#include "hip/arrays/cores/placement.h"
#include "client/profiler.h"
#include "hip/user/device/operations.inc"
#include "hip/user/compiler/queued.h"
#include "hip/user/cpu/guards.h"
#include "hip/user/cpu/interim.h"
#include "hip/user/formats/printed.h"

enum { BYTES_PER_NS = 8, NEAR_BYTES = 1 << 30, ELEMENT_WIDEST = 16 };

struct array_engine *array_engine_open(struct array_engine_hooks hooks)
{
    struct array_engine *e = calloc(1, sizeof *e);
    if (!e) return NULL;
    e->hooks = hooks;
    e->copies.budget = hooks.spare_bytes;
    e->cores = array_cores_open(hooks.trap, hooks.context);
    const size_t size = e->cores ? array_cores_count(e->cores) * sizeof *e->of : 0;
    e->of = size ? aligned_alloc(_Alignof(struct engine_core), size) : NULL;
    if (e->of) {
        memset(e->of, 0, size);
        return e;
    }
    array_engine_close(e);
    return NULL;
}

struct array_cores *array_engine_cores(const struct array_engine *e)
{
    return e->cores;
}

void array_engine_warn(const struct array_engine *e, enum array_warning kind, const char *text)
{
    if (e->hooks.warn) e->hooks.warn(e->hooks.context, kind, text);
}

void array_engine_close(struct array_engine *e)
{
    if (!e) return;
    for (uint32_t k = 0; e->of && k < array_cores_count(e->cores); k++) {
        running_sums_close(&e->of[k].sums);
        kernel_memory_unmap(e->of[k].stacks, KERNEL_CPU_STACKS);
        for (uint32_t i = 0; i < KERNEL_PARAMETERS_MAX; i++)
            kernel_memory_unmap(e->of[k].totals[i].memory, e->of[k].totals[i].room);
    }
    trial_reports_free(&e->trial_memory);
    private_copies_close(&e->copies);
    array_cores_close(e->cores);
    free(e->totals.data);
    free(e->reach);
    free(e->of);
    free(e);
}

uint32_t array_block_at(const struct array_blocks *b, uint32_t index)
{
    return b->first + (b->length ? index / b->length * b->period + index % b->length : index);
}

// ---- transfers ----

static void run_transfer(void *context, uint32_t core, uint32_t first, uint32_t count)
{
    const struct array_engine *e = context;
    const struct array_operation *op = e->op;
    const uint64_t begin = (uint64_t)array_block_at(&e->blocks, first) * ARRAY_PIECE;
    const uint64_t size = MIN((uint64_t)count * ARRAY_PIECE, op->size - begin);
    const struct array_operand *o = op->operands;
    uint8_t *bytes = o->array->memory.bytes + o->number + begin;
    (void)core;
    if (!size) return;
    if (op->kind == ARRAY_FILL) memset(bytes, op->byte, size);
    if (op->kind == ARRAY_COPY) memmove(bytes, o[1].array->memory.bytes + o[1].number + begin, size);
    if (op->kind == ARRAY_WRITE) memcpy(bytes, (const uint8_t *)op->data + begin, size);
    if (op->kind == ARRAY_READ) memcpy((uint8_t *)op->data + begin, bytes, size);
}

// ---- a core's part in a launch ----

static size_t margin_of(const uint8_t *buffer)
{
    return (uintptr_t)buffer % (uintptr_t)getpagesize();
}

// The margin has a pattern that the total's own operation changes.
static uint8_t margin_pattern(const struct kernel_argument *a)
{
    if (a->kind == KERNEL_MIN) return a->type <= KERNEL_I64 ? 0x7f : 0xff;
    if (a->kind == KERNEL_MAX) return a->type <= KERNEL_I64 ? 0x80 : 0;
    return 0xa5;
}

static uint8_t *reset_total(const struct kernel_launch *l, struct engine_core *c, uint32_t argument)
{
    const uint64_t size = kernel_buffer_size(l, argument, 0), room = size + kernel_memory_padding(size);
    __typeof__(*c->totals) *t = &c->totals[argument];
    if (t->room != room) {
        kernel_memory_unmap(t->memory, t->room);
        t->memory = kernel_memory_map(room, false);
        t->room = t->memory ? room : 0;
        if (!t->memory) return NULL;
    }
    t->buffer = t->memory + room - size;
    memset(t->memory, margin_pattern(&l->arguments[argument]), margin_of(t->buffer));
    kernel_buffer_reset(l, argument, 0, t->buffer);
    return t->buffer;
}

static _Thread_local struct running_sums *own_sums;

static void add_to_element(void *element, double x, uint32_t size, uint32_t block)
{
    if (!running_sums_add(own_sums, element, x, size, block)) array_cores_lack_memory();
}

static bool prepare_call(struct array_engine *e, uint32_t core)
{
    struct engine_core *c = &e->of[core];
    uint64_t addresses[KERNEL_PARAMETERS_MAX];
    if (!c->stacks && !(c->stacks = kernel_memory_map(KERNEL_CPU_STACKS, false))) return false;
    for (uint32_t i = 0; i < e->op->count; i++) {
        const struct array_operand *o = &e->op->operands[i];
        const bool is_total = o->kind >= MYCEL_VALUE_SUM;
        const uint8_t *given = o->array ? o->array->memory.bytes + o->number : o->data;
        addresses[i] = (uintptr_t)(is_total ? reset_total(&e->launch, c, i) : given);
        if (is_total && !addresses[i]) return false;
    }
    private_copies_begin(&e->copies, core, addresses);
    c->call = array_launch_call(e->op, &e->launch, 0, addresses, &c->assertion);
    c->run = e->runs;
    running_sums_clear(&c->sums);
    engine_add_windows(e, addresses, &c->sums);
    return true;
}

static void note_image(struct running_sums *sums, const struct kernel_cpu *image)
{
    sums->image = (uintptr_t)image->memory;
    sums->image_size = image->size;
    sums_table_add_window(&sums->of_block, image->variables, image->variables_size, false);
}

// A launch may be several jobs, through which a core keeps its totals and sums.
static bool begin_blocks(void *context, uint32_t core)
{
    struct array_engine *e = context;
    struct kernel_cpu *image = &e->op->code->loaded[core];
    struct engine_core *c = &e->of[core];
    if (c->run != e->runs && !prepare_call(e, core)) return false;
    if (!image->entry) {
        if (kernel_cpu_open_on(image, e->op->code->image, c->stacks)) return false;
        profiler_name_code(e->op->code->profile, image->memory, image->size);
    }
    own_sums = &c->sums;
    kernel_cpu_adder = add_to_element;
    struct mycel_block_turn *turn = (void *)c->stacks;
    turn->locks_atomics = e->is_shared && !e->copies.count;
    turn->add_lanes = running_sums_choose_adder();
    turn->sums = &c->sums;
    turn->lack_memory = array_cores_lack_memory;
    note_image(&c->sums, image);
    return true;
}

static void run_blocks(void *context, uint32_t core, uint32_t first, uint32_t count)
{
    struct array_engine *e = context;
    for (uint32_t row; count; first += row, count -= row) {
        row = e->blocks.length ? MIN(count, e->blocks.length - first % e->blocks.length) : count;
        e->of[core].call.first_block = array_block_at(&e->blocks, first);
        kernel_cpu_run(&e->op->code->loaded[core], &e->of[core].call, row, false);
    }
}

// A long launch goes on with the final image as soon as that is ready.
static void run_interim_blocks(void *context, uint32_t core, uint32_t first, uint32_t count)
{
    struct array_engine *e = context;
    const struct mycel_code *code = e->op->code;
    struct kernel_cpu *image = &code->loaded[core];
    for (; count && image->next_look_ms != KERNEL_CPU_IS_FINAL; count--) {
        run_blocks(context, core, first++, 1);
        if (!kernel_interim_is_due(&image->next_look_ms)) continue;
        array_cores_pause();
        if (kernel_interim_replace(&code->bundle, image)) {
            profiler_name_code(code->profile, image->memory, image->size);
            note_image(&e->of[core].sums, image);
        }
        array_cores_go_on();
    }
    run_blocks(context, core, first, count);
}

static void run_waiting_blocks(void *context, uint32_t core, uint32_t first, uint32_t count)
{
    struct array_engine *e = context;
    (void)first;
    (void)count;
    e->of[core].sums.image_size = 0;  // blocks take turns, each in its own image, so their sums last as those of arrays
    poll_watch_begin(&e->waiting.watch, e->op, &e->hooks);
    waiting_blocks_run(&e->waiting, e->op, &e->blocks, &e->op->code->loaded[core], &e->of[core].call);
}

static void run_fibers(void *context, uint32_t core, uint32_t first, uint32_t count)
{
    struct array_engine *e = context;
    uint8_t *totals[KERNEL_PARAMETERS_MAX] = {0};
    (void)first;
    (void)count;
    for (uint32_t i = 0; i < e->op->count; i++)
        if (e->op->operands[i].kind >= MYCEL_VALUE_SUM) totals[i] = e->of[core].totals[i].buffer;
    fibers_run(e->fibers, &e->of[core].call, totals);
}

static bool forgive_read(void *context, uintptr_t address)
{
    return stray_reads_forgive(&((struct array_engine *)context)->reads, address);
}

static bool may_write_margin(const struct array_engine *e, uint32_t operand, bool is_behind)
{
    const struct mycel_array *a = e->op->written >> operand & 1 ? e->op->operands[operand].array : NULL;
    if (!a || !a->memory.size) return false;
    const bool has_margin =
        is_behind ? a->memory.bytes + a->memory.size < a->memory.end : a->memory.pages < a->memory.bytes;
    return has_margin && (!e->hooks.has || e->hooks.has(e->hooks.context, a, is_behind ? a->memory.size - 1 : 0));
}

// The operand's memory, with the pattern that this margin has now.
static struct array_memory memory_of(const struct array_engine *e, uint32_t operand, bool is_behind)
{
    const struct mycel_array *a = e->op->operands[operand].array;
    struct array_memory m = a->memory;
    for (uint32_t i = 0; i < e->op->count; i++)
        if (e->op->operands[i].array == a && e->marked[is_behind] >> i & 1) m.forgives = false;
    return m;
}

// A source of elements may replace the pages of other holders during the run.
static bool may_lose_margin(const struct element_source *source, const struct array_memory *m, bool is_behind)
{
    if (!source || !m->size) return false;
    const struct element_access beside = {.read = m->bytes + (is_behind ? m->size - 1 : 0), .size = 1};
    return source->lacks(source->context, &beside);
}

// A margin of zeros wouldn't show a write of zero.
static void mark_margins(struct array_engine *e)
{
    for (uint32_t k = 0; k < 2 * e->op->count; k++) {
        const struct mycel_array *a = e->op->operands[k / 2].array;
        if (!a || !a->memory.forgives || array_launch_needs_zeros(e->op, k / 2) || !may_write_margin(e, k / 2, k % 2))
            continue;
        if (may_lose_margin(e->slice.elements, &a->memory, k % 2)) continue;
        e->marked[k % 2] |= 1u << k / 2;
        const struct array_memory m = memory_of(e, k / 2, k % 2);
        array_memory_mark_side(&m, k % 2);
    }
}

static void unmark_margins(struct array_engine *e)
{
    for (int side = 0; side < 2; side++)
        for (; e->marked[side]; e->marked[side] &= e->marked[side] - 1)
            array_memory_mark_side(&e->op->operands[__builtin_ctz(e->marked[side])].array->memory, side);
}

// A holder may have to open a chunk for it, so this runs as a job.
static void check_margins(void *context, uint32_t core, uint32_t first, uint32_t count)
{
    struct array_engine *e = context;
    (void)core;
    (void)first;
    (void)count;
    for (uint32_t k = 0; k < 2 * e->op->count && !e->stray; k++) {
        if (!may_write_margin(e, k / 2, k % 2)) continue;
        const struct array_memory m = memory_of(e, k / 2, k % 2);
        e->stray = array_memory_stray(&m, k % 2);
    }
}

// False: no memory.
static bool merge_totals(struct array_engine *e, struct slice *totals)
{
    const struct kernel_launch *l = &e->launch;
    const size_t size = array_totals_offset(l, l->count);
    if (size > e->totals.capacity) {
        free(e->totals.data);
        e->totals.data = malloc(size);
        e->totals.capacity = e->totals.data ? size : 0;
        if (!e->totals.data) return false;
    }
    array_totals_reset(l, e->totals.data);
    for (const struct engine_core *c = e->of; c < e->of + array_cores_count(e->cores); c++) {
        for (uint32_t i = 0; c->run == e->runs && i < l->count; i++) {
            if (!kernel_is_total(&l->arguments[i])) continue;
            const uint8_t *buffer = c->totals[i].buffer, *margin = c->totals[i].memory;
            const bool is_intact = margin == buffer || (*margin == margin_pattern(&l->arguments[i]) &&
                                                        !memcmp(margin, margin + 1, margin_of(buffer) - 1));
            if (!is_intact) e->stray = buffer - 1;
            array_total_merge(l, i, e->totals.data, buffer);
        }
    }
    if (e->fibers) array_totals_merge(l, e->totals.data, fibers_totals(e->fibers));
    *totals = (struct slice){e->totals.data, size};
    return true;
}

// ---- faults ----

// The argument that a stray address is nearest to.
struct suspect {
    uint64_t distance;
    uint32_t operand;
    bool is_before, has_wrapped;
};

static struct suspect suspect_of(const uint8_t *bytes, uint64_t size, uintptr_t at)
{
    const bool is_before = at < (uintptr_t)bytes;
    const uint64_t distance = is_before ? (uintptr_t)bytes - at : at - MIN(at, (uintptr_t)bytes + size);
    return (struct suspect){.distance = distance, .is_before = is_before};
}

// An unsigned index below 0 is 2^32 too large, which is 4 GiB for each byte of an element. The kernel may have cast its
// pointer to one of wider elements.
static void suspect_buffer(struct suspect *s, const struct kernel_parameter *p, uint32_t operand, const uint8_t *bytes,
                           uint64_t size, uintptr_t at)
{
    struct suspect found = suspect_of(bytes, size, at);
    const uint64_t element = (at - (uintptr_t)bytes + (UINT64_C(1) << 31)) >> 32;
    const bool may_have_wrapped = element && element <= MAX(p->size + kernel_types[p->type].size, ELEMENT_WIDEST);
    if (found.distance >= NEAR_BYTES && may_have_wrapped) {
        found = suspect_of(bytes, size, at - (element << 32));
        found.has_wrapped = true;
    }
    found.operand = operand;
    if (found.distance < s->distance) *s = found;
}

static void blame_address(const struct array_engine *e, uintptr_t at, char *cause, size_t room)
{
    const struct kernel_parameter *parameters = e->op->code->bundle.signature.parameters;
    struct suspect s = {.distance = NEAR_BYTES};
    for (uint32_t i = 0; i < e->op->count; i++) {
        const struct array_operand *o = &e->op->operands[i];
        const struct array_memory memory = o->array ? o->array->memory : (struct array_memory){0};
        if (o->kind == MYCEL_VALUE_ARRAY) suspect_buffer(&s, &parameters[i], i, memory.bytes, memory.size, at);
        for (uint32_t k = 0; o->kind >= MYCEL_VALUE_SUM && k < array_cores_count(e->cores); k++)
            if (e->of[k].run == e->runs)
                suspect_buffer(&s, &parameters[i], i, e->of[k].totals[i].buffer, kernel_buffer_size(&e->launch, i, 0),
                               at);
    }
    if (s.distance == NEAR_BYTES) {
        snprintf(cause, room, KERNEL_OUTSIDE);
        return;
    }
    const struct array_operand *o = &e->op->operands[s.operand];
    const char *where = s.is_before ? "before" : "past the end of";
    if (s.has_wrapped) where = "by an unsigned index below 0, into";
    if (o->kind == MYCEL_VALUE_ARRAY && !o->array) where = "through the null pointer";
    snprintf(cause, room, KERNEL_OUTSIDE ": %s '%s'", where, parameters[s.operand].name);
}

static bool has_asserted(const struct array_engine *e, const struct array_job *job)
{
    return job->end == JOB_FAULTED && job->address == KERNEL_ADDRESS_ASSERTION && e->of[job->core].assertion;
}

static void explain_waiting(const struct array_engine *e, const char *name, char *why)
{
    if (e->waiting.watch.is_deadlocked)
        snprintf(why, ARRAY_WHY_SIZE,
                 "%s failed: it waits for memory that only a later copy or launch could change. All streams are one "
                 "queue, so those wait for the kernel. On the cores, the host can release it through mapped memory",
                 name);
    else
        snprintf(why, ARRAY_WHY_SIZE,
                 "%s failed: its blocks wait for others that can't begin. Of its %u blocks, at most %u run at once: "
                 "launch only as many as the Occupancy calls report",
                 name, e->op->blocks, MIN(e->waiting.room, e->blocks.count));
}

static int explain_end(const struct array_engine *e, const struct array_job *job, char *why)
{
    char name[2 * KERNEL_NAME_SIZE], cause[KERNEL_WHY_SIZE], block[32] = "";
    const uintptr_t faulted = job->signal == SIGFPE ? KERNEL_ADDRESS_DIVISION : job->address;
    const uintptr_t at = job->end != JOB_FAULTED ? (uintptr_t)e->stray : faulted;
    const bool has_trapped = job->end == JOB_FAULTED && (job->signal == SIGILL || job->signal == SIGTRAP);
    const char *known = has_trapped ? KERNEL_TRAPPED : kernel_address_cause(at);
    array_operation_name(e->op, name);
    if (job->end == JOB_INTERRUPTED || job->end == JOB_NO_MEMORY) {
        snprintf(why, ARRAY_WHY_SIZE, "%s %s", name, job->end == JOB_NO_MEMORY ? "ran out of memory" : "was cancelled");
        return job->end == JOB_NO_MEMORY ? MYCEL_NO_MEMORY : MYCEL_CANCELLED;
    }
    if (e->op->kind != ARRAY_LAUNCH) {
        snprintf(why, ARRAY_WHY_SIZE, "%s failed: its memory can't be accessed", name);
        return MYCEL_FAULT;
    }
    if (job->end == JOB_LEFT && e->op->code->traits & KERNEL_TRAIT_MAY_WAIT) {
        explain_waiting(e, name, why);
        return MYCEL_FAULT;
    }
    if (job->end == JOB_LEFT && e->trial.race[0]) {
        snprintf(why, ARRAY_WHY_SIZE, "%s has %s" KERNEL_RACES_WAY_ON, name, e->trial.race);
        return MYCEL_FAULT;
    }
    if (job->end != JOB_RAN) snprintf(block, sizeof block, " in block %u", kernel_cpu_block(e->of[job->core].stacks));
    if (has_asserted(e, job))
        snprintf(cause, sizeof cause, KERNEL_ASSERTED "%u", e->of[job->core].assertion);
    else if (!known)
        blame_address(e, at, cause, sizeof cause);
    snprintf(why, ARRAY_WHY_SIZE, "%s failed%s: %s", name, block, known ? known : cause);
    return MYCEL_FAULT;
}

// ---- launches ----

// False: the job says why the launch must fail.
static bool seek_races(struct array_engine *e, struct array_job *job)
{
    const uint64_t budget = array_trial_budget(e->op);
    e->reads = (struct stray_reads){.op = e->op, .hooks = &e->hooks};
    if (!budget) return true;
    if (!prepare_call(e, 0)) {
        job->end = JOB_NO_MEMORY;
        return false;
    }
    e->trial = (struct array_trial){
        .op = e->op, .call = e->of->call, .stacks = e->of->stacks, .blocks = e->slice.searched, .budget = budget};
    e->trial.is_frugal = e->hooks.trap != NULL;  // a holder's arrays may fill what its member lends
    e->trial.memory = &e->trial_memory;
    e->trial.reads = &e->reads;
    e->trial.elements = e->slice.elements;
    struct array_job ended;
    const uint64_t began_ns = array_clock_ns();
    const bool passed = array_trial_run(&e->trial, e->cores, &ended);
    profiler_add_race_check(e->op->code->profile, array_clock_ns() - began_ns);
    if (passed) e->op->code->untraced_blocks = 0;
    if (e->trial.race[0]) e->op->code->runs--;  // so the same trial comes before the kernel's next launch
    e->stray = e->trial.stray;
    if (passed) e->of->run = 0;  // the trial's totals don't count, also if this core gets no block
    if (!passed) *job = ended;
    if (passed) stray_reads_warn(&e->reads);
    return passed;
}

// Checks the margins, and merges the totals.
static int finish_launch(struct array_engine *e, struct array_job *job, struct array_outcome *out)
{
    waiting_blocks_close(&e->waiting);
    if (job->end != JOB_RAN) array_code_unload(e->op->code);
    if (has_asserted(e, job) && kernel_printed_parameter(&e->op->code->bundle.signature) >= 0) {
        (void)explain_end(e, job, out->why);
        array_engine_warn(e, ARRAY_WARNING_PLAIN, out->why);
        job->end = JOB_RAN;
    }
    if (job->end == JOB_RAN && e->op->written) {
        *job = (struct array_job){.run = check_margins, .context = e, .count = 1};
        array_cores_run(e->cores, job);
    }
    unmark_margins(e);
    if (job->end == JOB_RAN && e->op->has_totals && !merge_totals(e, &out->totals)) job->end = JOB_NO_MEMORY;
    if (job->end != JOB_RAN || e->stray) return explain_end(e, job, out->why);
    stray_reads_warn(&e->reads);
    return MYCEL_OK;
}

static int run_launch_as_fibers(struct array_engine *e, struct array_outcome *out)
{
    struct array_job job = {.run = run_fibers, .forgive = forgive_read, .context = e, .count = 1, .end = JOB_NO_MEMORY};
    const uint64_t began_ns = array_clock_ns();
    e->trial.race[0] = 0;
    e->fibers = prepare_call(e, 0) ? fibers_open(e->op, &e->launch, e->slice, e->of->stacks) : NULL;
    if (e->fibers) {
        array_cores_run(e->cores, &job);
        out->accesses = fibers_accesses(e->fibers);
    }
    out->took_ns = array_clock_ns() - began_ns;
    const int err = finish_launch(e, &job, out);
    fibers_close(e->fibers);
    e->fibers = NULL;
    return err;
}

static int run_launch(struct array_engine *e, struct array_job *job, struct array_outcome *out)
{
    struct mycel_code *code = e->op->code;
    if (!code->image.size) {
        snprintf(out->why, ARRAY_WHY_SIZE, "kernel %s wasn't compiled for this processor", code->bundle.signature.name);
        return MYCEL_UNSUPPORTED;
    }
    if (!code->loaded && (code->loaded = calloc(array_cores_count(e->cores), sizeof *code->loaded)))
        code->cores = array_cores_count(e->cores);
    if (!code->loaded) {
        job->end = JOB_NO_MEMORY;
        return explain_end(e, job, out->why);
    }
    array_launch_describe(e->op, &e->launch);
    mycel_profiler_add_place(code->profile, "cpu");
    code->runs++;
    job->begin = begin_blocks;
    job->run = code->is_interim ? run_interim_blocks : run_blocks;
    if (code->traits & KERNEL_TRAIT_MAY_WAIT) job->run = run_waiting_blocks;
    job->forgive = forgive_read;
    if (!seek_races(e, job)) return explain_end(e, job, out->why);
    mark_margins(e);
    if (e->slice.elements) return run_launch_as_fibers(e, out);
    if (!job->is_serial) job->count = idle_blocks_leave_out(&e->reach, e->op, &e->launch, e->blocks);
    const uint32_t count = job->count;
    const uint64_t began_ns = array_clock_ns();
    if (job->is_serial) {
        engine_run_atomics(e, job);
    } else {
        job->expected_ns = code->block_ns > 0 ? (uint64_t)(code->block_ns * count) + 1 : 0;
        job->last_width = code->width;
        array_cores_run(e->cores, job);
    }
    out->took_ns = array_clock_ns() - began_ns;
    if (e->op->flags & MYCEL_CALL_SERIAL) engine_end_atomics(e, job, out);
    code->untraced_blocks += count;
    code->block_ns = MAX(job->block_ns, (double)out->took_ns / count);
    code->width = job->width;
    return finish_launch(e, job, out);
}

// Pages of an array that a launch writes first lie where its cores touch them. Others get their nodes here, before a
// transfer that may cover only a part, or because the program has touched them.
static void place_arrays(const struct array_engine *e)
{
    const struct array_placement *placement = array_cores_placement(e->cores);
    for (uint32_t i = 0; placement->count && i < e->op->count; i++) {
        struct mycel_array *a = e->op->operands[i].array;
        if (!a || a->is_placed || !a->memory.is_mapped) continue;
        a->is_placed = true;
        if (e->op->kind != ARRAY_LAUNCH || a->is_borrowed)
            array_placement_spread(placement, a->memory.pages, (uint64_t)(a->memory.end - a->memory.pages));
    }
}

int array_engine_try(struct array_engine *e, const struct array_operation *op, uint32_t first, uint32_t count,
                     struct array_outcome *out)
{
    struct array_job job = {.context = e, .count = count};
    e->blocks = (struct array_blocks){.first = first, .count = count};
    e->slice = (struct array_slice){e->blocks, e->blocks, NULL};
    e->op = op;
    e->runs++;
    e->stray = NULL;
    op->code->runs++;
    array_launch_describe(op, &e->launch);
    return seek_races(e, &job) ? MYCEL_OK : explain_end(e, &job, out->why);
}

int array_engine_run(struct array_engine *e, const struct array_operation *op, uint32_t first, uint32_t count,
                     struct array_outcome *out)
{
    const struct array_blocks blocks = {.first = first, .count = count};
    return array_engine_run_slice(e, op, (struct array_slice){blocks, blocks, NULL}, out);
}

int array_engine_run_slice(struct array_engine *e, const struct array_operation *op, struct array_slice slice,
                           struct array_outcome *out)
{
    const struct array_blocks blocks = slice.blocks;
    struct array_job job = {.context = e, .count = blocks.count, .is_serial = op->flags & MYCEL_CALL_SERIAL};
    e->blocks = blocks;
    e->slice = slice;
    e->op = op;
    e->runs++;
    e->stray = NULL;
    out->totals = (struct slice){0};
    out->took_ns = out->accesses = 0;
    out->why[0] = 0;
    place_arrays(e);
    if (op->kind == ARRAY_LAUNCH) return run_launch(e, &job, out);
    const uint64_t began_ns = array_clock_ns();
    job.run = run_transfer;
    job.expected_ns = MIN(op->size, (uint64_t)blocks.count * ARRAY_PIECE) / BYTES_PER_NS + 1;
    array_cores_run(e->cores, &job);
    out->took_ns = array_clock_ns() - began_ns;
    return job.end == JOB_RAN ? MYCEL_OK : explain_end(e, &job, out->why);
}
