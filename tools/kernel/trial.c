// Trials: single blocks on this machine's CPU, before the launch, each in a process of its own. They find what the
// kernel's text doesn't tell, also for devices that have no guard pages:
//
//   rows      Would a block with blockIdx.y = 1 have work? Then the grid lacks rows.
//   inputs    Does the first block read in front of an input? In a run, the rest of that page hides it.
//   arrays    Does the first block go outside of one of its own arrays, as a larger --block makes it do?
//   shared    Does the first block give another result when it runs again? Then it reads what an earlier block left.
//   races     Does a block read what another writes to an array (hip/user/passes/races.h)? The merge sees only writes.
//             Do a block's threads race, and does another order of them give other bits?
//   parts     Does a block reach beyond its part's elements of an `out`? Then that is scattered.
//
// A trial of `run` that takes too long proves nothing, and only `check` reports other faults.
#include <errno.h>
#include <signal.h>
#include <stdarg.h>
#include <string.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include "hip/user/cpu/cpu_image.h"
#include "hip/user/cpu/ordered_run.h"
#include "hip/user/cpu/race_detector.h"
#include "hip/user/passes/races.h"
#include "node/task/kernel/kernel_task.h"
#include "tools/kernel/run.h"

enum {
    CHECK_SAMPLES = 24,
    GLANCE_MS = 50,  // of the processor's time
    ROW_MS = 5000,
    INTERIM_BLOCK_MS = 500,
    INTERIM_LAUNCH_S = 30,  // of one core, which is about the time that the final code would take to compile
    ORDERS_MS = 60000,      // their steps end them earlier, unless a thread loops without any access
    INPUT_HEAD = 1 << 20,   // bytes of an input that are copied to the beginning of a page
    OUT_HEAD = 1 << 18,     // bytes of an `out`, or of changes, that are compared
    STATUS_IDLE = 0,
    STATUS_WORKED = 2,  // it changed a total
    STATUS_UNKNOWN = 3,
    STATUS_DIFFERS = 4,  // when it was repeated, or in another order
    STATUS_USED_ARRAY = 5,
};

struct trial {
    uint32_t block;
    uint32_t first, count;  // the blocks whose elements each `out` holds
    uint64_t limit_ms;
    bool moves_inputs;
    bool repeats;
    struct kernel_race_findings *findings;  // unless NULL, it traces all blocks, for the steps of its limit
    uint32_t ordered_turns;                 // unless 0, it runs so many of the traced blocks in two orders
    // ---- found ----
    int status;  // one of the above, or an enum kernel_fault
    bool late;
    char why[KERNEL_WHY_SIZE];
};

// Python's launches are quiet, so the results have it, too.
void kernel_run_warn(const struct call *call, struct kernel_run *run, const char *format, ...)
{
    char text[KERNEL_WHY_SIZE];
    va_list list;
    va_start(list, format);
    vsnprintf(text, sizeof text, format, list);
    va_end(list);
    output_note(&call->out, "warning: %s.", text);
    if (!run->warnings) run->warnings = json_array();
    json_array_append_new(run->warnings, json_string(text));
}

// ---- one block ----

// The copy begins at a guard page. A smaller input is followed by zeros.
static void *copy_head(const void *input, uint64_t size)
{
    void *copy = kernel_memory_map(INPUT_HEAD, false);
    if (!copy) _exit(STATUS_UNKNOWN);
    return memcpy(copy, input, size < INPUT_HEAD ? size : INPUT_HEAD);
}

static bool has_changed_total(const struct kernel_guards *g)
{
    for (uint32_t i = 0; i < g->launch->count; i++) {
        const uint64_t size = kernel_buffer_size(g->launch, i, 0);
        void *neutral = kernel_is_total(&g->launch->arguments[i]) ? kernel_memory_map(size, false) : NULL;
        if (neutral) kernel_buffer_reset(g->launch, i, 0, neutral);
        if (neutral && memcmp(neutral, g->buffers[i], size) != 0) return true;
    }
    return false;
}

static bool have_same_results(const struct kernel_guards *a, const struct kernel_guards *b)
{
    for (uint32_t i = 0; i < a->launch->count; i++) {
        const uint64_t size = kernel_buffer_size(a->launch, i, a->count);
        const bool is_long = a->launch->arguments[i].kind == KERNEL_OUT && size > OUT_HEAD;
        if (a->memory[i] && !a->opened[i] && memcmp(a->buffers[i], b->buffers[i], is_long ? OUT_HEAD : size) != 0)
            return false;
    }
    return true;
}

static struct core_hash hash_changes(const struct kernel_run *run, struct kernel_guards *g)
{
    static uint8_t bytes[OUT_HEAD];
    struct writer w = writer_over(bytes, sizeof bytes);
    kernel_guards_take_changes(g, &run->bundle.signature, &w);
    return hash_bytes(bytes, w.size);
}

static void run_guarded(const struct kernel_run *run, struct kernel_guards *g, const struct kernel_cpu *cpu,
                        const struct trial *t, char *why)
{
    const struct itimerval limit = {.it_value = {(time_t)(t->limit_ms / 1000), (long)(t->limit_ms % 1000 * 1000)}};
    struct kernel_call call = kernel_guards_begin(g, t->first, t->count);
    call.first_block = t->block;
    g->why = why;
    kernel_guards_catch(g);
    (void)signal(SIGVTALRM, SIG_DFL);
    if (setitimer(ITIMER_VIRTUAL, &limit, NULL)) _exit(STATUS_UNKNOWN);
    if (t->findings) {
        const uint64_t steps = t->limit_ms * KERNEL_STEPS_PER_MS;
        if (!kernel_races_search((struct kernel_race_search){g, &run->bundle.signature, cpu, steps, t->findings}, call))
            _exit(STATUS_UNKNOWN);
    } else if (t->ordered_turns) {
        bool are_equal;
        if (!kernel_races_try_orders(g->launch, run->bundle.images[0].code, call, t->ordered_turns, &are_equal))
            _exit(STATUS_UNKNOWN);
        _exit(are_equal ? STATUS_IDLE : STATUS_DIFFERS);
    } else {
        kernel_cpu_run(cpu, &call, 1, false);
    }
    (void)signal(SIGVTALRM, SIG_IGN);
    kernel_guards_check(g);
}

__attribute__((noreturn)) static void run_block(const struct kernel_run *run, const struct trial *t, char *why)
{
    const struct kernel_launch *l = &run->launch;
    void *inputs[KERNEL_PARAMETERS_MAX] = {0};
    struct kernel_guards g, again;
    struct kernel_cpu cpu;
    for (uint32_t i = 0; i < l->count; i++) {
        if (!kernel_is_sent(&l->arguments[i])) continue;
        (void)kernel_memory_seal(run->buffers[i], l->arguments[i].value);
        inputs[i] = t->moves_inputs && l->arguments[i].kind == KERNEL_INPUT
                        ? copy_head(run->buffers[i], l->arguments[i].value)
                        : run->buffers[i];
    }
    if (kernel_cpu_open(&cpu, run->bundle.images[0].code) || kernel_guards_open(&g, l, inputs, t->count))
        _exit(STATUS_UNKNOWN);
    run_guarded(run, &g, &cpu, t, why);
    if (t->repeats) {
        const struct core_hash first = hash_changes(run, &g);
        if (kernel_guards_open(&again, l, inputs, t->count)) _exit(STATUS_UNKNOWN);
        run_guarded(run, &again, &cpu, t, why);
        const struct core_hash second = hash_changes(run, &again);
        if (!have_same_results(&g, &again) || !hash_equal(&first, &second)) _exit(STATUS_DIFFERS);
    }
    _exit(kernel_guards_used_array(&g) ? STATUS_USED_ARRAY : has_changed_total(&g) ? STATUS_WORKED : STATUS_IDLE);
}

static struct trial try_block(const struct kernel_run *run, struct trial t)
{
    char *why = kernel_memory_map(KERNEL_WHY_SIZE, true);
    int status = 0;
    (void)signal(SIGCHLD, SIG_DFL);
    pid_t pid = why ? fork() : -1;
    if (pid == 0) run_block(run, &t, why);
    while (pid > 0 && waitpid(pid, &status, 0) < 0)
        if (errno != EINTR) pid = -1;
    t.status = pid > 0 && WIFEXITED(status) ? WEXITSTATUS(status) : STATUS_UNKNOWN;
    t.late = WIFSIGNALED(status) && WTERMSIG(status) == SIGVTALRM;
    if (why) memcpy(t.why, why, sizeof t.why - 1);
    kernel_memory_unmap(why, KERNEL_WHY_SIZE);
    return t;
}

static int compile_for_trials(struct call *call, struct kernel_run *run)
{
    return kernel_run_compile(call, run, UINT32_C(1) << (31 - __builtin_clz(kernel_cpu_targets())));
}

// ---- interim code ----

int kernel_run_weigh_interim(struct call *call, struct kernel_run *run, bool may_take)
{
    struct kernel_request *r = &run->request;
    const uint32_t blocks = kernel_launch_blocks(&run->launch);
    r->takes_interim &= may_take && r->is_large;
    const int status = r->takes_interim ? compile_for_trials(call, run) : 0;
    if (status || !r->takes_interim) return status;
    const double began = kernel_run_clock();
    const struct trial t =
        try_block(run, (struct trial){.block = blocks / 2, .count = blocks, .limit_ms = INTERIM_BLOCK_MS});
    r->takes_interim = r->interim_note_size && !t.late && (kernel_run_clock() - began) * blocks < INTERIM_LAUNCH_S;
    return 0;
}

// ---- rows ----

// Each `out` holds no block, so any use of it shows.
static int status_without_out(const struct kernel_run *run, uint32_t block)
{
    const int status = try_block(run, (struct trial){.block = block, .limit_ms = ROW_MS}).status;
    return status == KERNEL_FAULT_FOREIGN ? STATUS_USED_ARRAY : status;
}

// A kernel may read blockIdx.y and be right in a grid of one row: its data may have no second row of blocks, or it may
// number its blocks by `blockIdx.y * gridDim.x + blockIdx.x`. `index`: one of the request's.
static int try_second_row(struct call *call, struct kernel_run *run, uint8_t *index, char axis)
{
    *index = 1;
    int status = compile_for_trials(call, run);
    *index = 0;
    const int second = status ? 0 : status_without_out(run, 0);
    const bool has_work = second == STATUS_USED_ARRAY || second == STATUS_WORKED;
    if (!status) status = compile_for_trials(call, run);
    if (status || (!has_work && second != STATUS_UNKNOWN)) return status;
    const uint32_t last = kernel_launch_blocks(&run->launch) - 1;
    const bool leaves_elements = second == STATUS_USED_ARRAY && !run->request.usage.grid_x;
    if (!leaves_elements && !(has_work && last && status_without_out(run, last) == STATUS_IDLE)) {
        kernel_run_warn(call, run, "%s reads blockIdx.%c, which is 0 in all blocks of this grid",
                        run->bundle.signature.name, axis);
        return 0;
    }
    output_error(&call->out, "USAGE",
                 "kernel %s has work for blockIdx.%c = 1, but the grid lacks that axis: give it as --over %s",
                 run->bundle.signature.name, axis, axis == 'y' ? "WIDTHxHEIGHT" : "WIDTHxHEIGHTxDEPTH");
    return core_error_exit(CORE_ERR_USAGE);
}

// ---- inputs, shared memory, races and parts ----

static int report_trial(const struct call *call, const struct kernel_run *run, const struct trial *t)
{
    return kernel_run_failed(call, run, t->block, 1, t->late ? NULL : t->why);
}

static int try_inputs(const struct call *call, const struct kernel_run *run)
{
    const uint32_t blocks = kernel_launch_blocks(&run->launch);
    const struct trial t = try_block(run, (struct trial){.count = blocks, .limit_ms = GLANCE_MS, .moves_inputs = true});
    return t.status == KERNEL_FAULT_BEFORE ? report_trial(call, run, &t) : 0;
}

static int try_plain_build(struct call *call, struct kernel_run *run)
{
    run->request.plain = true;
    const int status = compile_for_trials(call, run);
    run->request.plain = false;
    if (status) return status;
    const struct trial t =
        try_block(run, (struct trial){.count = kernel_launch_blocks(&run->launch), .limit_ms = GLANCE_MS});
    return t.status == KERNEL_FAULT_TRAP ? report_trial(call, run, &t) : 0;
}

int kernel_run_try_shared(struct call *call, struct kernel_run *run)
{
    const uint32_t blocks = kernel_launch_blocks(&run->launch);
    if (!run->request.usage.shared || blocks == 1) return 0;
    const int status = compile_for_trials(call, run);
    if (status || try_block(run, (struct trial){.count = blocks, .limit_ms = GLANCE_MS, .repeats = true}).status !=
                      STATUS_DIFFERS)
        return status;
    output_error(
        &call->out, core_error_name(CORE_ERR_VERIFY_FAILED),
        "the result of kernel %s depends on what an earlier block left in shared memory: set it in every block, "
        "and call __syncthreads() before you read it",
        run->bundle.signature.name);
    return core_error_exit(CORE_ERR_VERIFY_FAILED);
}

// NULL: the races between threads are harmless.
static const char *find_harm(const struct kernel_run *run, const struct kernel_race_findings *found)
{
    if (!found->turns) return NULL;
    if (found->race.loses_write) return ORDER_LOSES_WRITE;
    const struct trial t = try_block(run, (struct trial){.count = kernel_launch_blocks(&run->launch),
                                                         .limit_ms = ORDERS_MS,
                                                         .ordered_turns = found->turns});
    if (t.status == STATUS_IDLE) return NULL;
    return t.status == STATUS_DIFFERS ? ORDER_CHANGES_BITS : ORDER_IS_UNTRIED;
}

static int report_race(const struct call *call, const struct kernel_run *run, const char *race)
{
    char text[KERNEL_WHY_SIZE + sizeof KERNEL_RACES_WAY_ON];
    snprintf(text, sizeof text, "%s" KERNEL_RACES_WAY_ON, race);
    return kernel_run_raced(call, run, text);
}

int kernel_run_try_races(struct call *call, struct kernel_run *run, uint64_t limit_ms)
{
    const uint32_t blocks = kernel_launch_blocks(&run->launch);
    if (!kernel_launch_has_arrays(&run->launch) && !run->request.usage.shared) return 0;
    run->request.plain = run->request.traced = true;
    const int status = kernel_run_compile(call, run, kernel_cpu_targets() & -kernel_cpu_targets());
    run->request.plain = run->request.traced = false;
    if (status) return status;
    struct kernel_race_findings *shared = kernel_memory_map(sizeof *shared, true);
    if (!shared) return 0;  // without memory for the search, the launch may still run
    struct trial t = try_block(run, (struct trial){.count = blocks, .limit_ms = limit_ms, .findings = shared});
    struct kernel_race_findings found = *shared;
    kernel_memory_unmap(shared, sizeof *shared);
    if (t.status == KERNEL_FAULT_BEFORE) return kernel_run_failed(call, run, 0, blocks, t.why);
    if (t.status == KERNEL_FAULT_RACE) return report_race(call, run, t.why);
    const char *harm = find_harm(run, &found);
    if (!harm) return 0;
    thread_race_describe(&found.race, found.place, harm, t.why);
    return report_race(call, run, t.why);
}

bool kernel_run_cut(const struct kernel_run *run, struct launcher_plan *plan, uint32_t most)
{
    plan->launch = run->launch;
    return launcher_plan_cut(plan, run->undivided[0] ? 1 : most);
}

// Tries blocks from the last one back, and then the `leading` first ones.
static int try_parts(const struct call *call, struct kernel_run *run, uint64_t limit_ms)
{
    static struct launcher_plan plan;
    const uint32_t blocks = kernel_launch_blocks(&run->launch), leading = run->blocks;
    const uint32_t samples = blocks - leading < CHECK_SAMPLES ? blocks - leading : CHECK_SAMPLES;
    if (!kernel_run_cut(run, &plan, KERNEL_TASK_PARTS)) return 0;
    for (uint32_t k = 0; k < samples + leading; k++) {
        const uint32_t block =
            k < samples ? blocks - 1 - (uint32_t)((uint64_t)(blocks - leading) * k / samples) : k - samples;
        const uint32_t part = launcher_part_of(&plan, block);
        const struct trial t = try_block(run, (struct trial){.block = block,
                                                             .first = launcher_first_block(&plan, part),
                                                             .count = launcher_blocks(&plan, part),
                                                             .limit_ms = limit_ms});
        if (t.status == KERNEL_FAULT_FOREIGN && plan.parts > 1) {
            const int status = kernel_run_scatter_outs(call, run);
            return status ? status : try_parts(call, run, limit_ms);
        }
        if (t.late || t.why[0]) return report_trial(call, run, &t);
    }
    return 0;
}

int kernel_run_try_parts(struct call *call, struct kernel_run *run, uint64_t timeout_s)
{
    const int status = compile_for_trials(call, run);
    const uint64_t limit_s = timeout_s && timeout_s < UINT32_MAX ? timeout_s : UINT32_MAX;
    return status ? status : try_parts(call, run, 1000 * limit_s);
}

// ---- all of it ----

// Rows lie in shards, and a part on the mesh has a limit for its results.
static bool must_be_cut(const struct call *call, const struct kernel_run *run)
{
    static struct launcher_plan plan;
    if (run->steps.split || run->steps.kept) return true;
    return !args_has(&call->args, "here") && !kernel_run_cut(run, &plan, 1);
}

static int find_conflict(const struct call *call, struct kernel_run *run)
{
    if (kernel_printed_parameter(&run->bundle.signature) >= 0)
        snprintf(run->undivided, sizeof run->undivided, "it calls printf");
    for (uint32_t i = 0; i < run->launch.count && !run->undivided[0]; i++) {
        const struct kernel_argument *a = &run->launch.arguments[i];
        const char *change = kernel_usage_conflict(&run->request.usage, &run->launch, i);
        if (change)
            snprintf(run->undivided, sizeof run->undivided, "it changes %s=%s by %s, so parts couldn't be merged",
                     a->name, kernel_kind_names[a->kind], change);
        const bool is_total = a->kind == KERNEL_SUM || a->kind == KERNEL_MIN || a->kind == KERNEL_MAX;
        if (change || !is_total || !(run->request.usage.read >> i & 1)) continue;
        if (!must_be_cut(call, run)) {
            snprintf(run->undivided, sizeof run->undivided, "it reads %s=%s, of which a part has only its own share",
                     a->name, kernel_kind_names[a->kind]);
            continue;
        }
        // A part's own minimum is one that the whole might have at that time, as for `if (x < *least) atomicMin(..)`.
        if (a->kind != KERNEL_SUM) continue;
        output_error(&call->out, "USAGE",
                     "kernel %s reads %s=sum, but each %s would see only its own share: compute the sum in one launch, "
                     "and give it to a second one",
                     run->bundle.signature.name, a->name, run->steps.split || run->steps.kept ? "shard" : "part");
        return core_error_exit(CORE_ERR_USAGE);
    }
    return 0;
}

// The axes that the caller has named.
static uint32_t axes_given(const struct call *call)
{
    uint32_t count = 1;
    for (const char *at = args_text(&call->args, "over", args_text(&call->args, "grid", "")); *at; at++)
        count += *at == 'x';
    return count;
}

int kernel_run_examine(struct call *call, struct kernel_run *run)
{
    const struct kernel_launch *l = &run->launch;
    const struct kernel_usage usage = run->request.usage;
    bool has_input = false, may_race = false;
    for (uint32_t i = 0; i < l->count; i++) {
        has_input |= l->arguments[i].kind == KERNEL_INPUT;
        may_race |= kernel_is_array(&l->arguments[i]) && usage.read >> i & 1 && !kernel_usage_is_own(&usage, l, i);
    }
    if (kernel_launch_blocks_along(l, 0) * usage.signed_scale > UINT64_C(1) << 31)
        kernel_run_warn(call, run,
                        "%s has an index of type int, which wraps from block %llu on: use int64_t and mycel_index()",
                        run->bundle.signature.name, (1ull << 31) / usage.signed_scale);
    int status = kernel_launch_blocks(l) > 1 ? find_conflict(call, run) : 0;
    if (!status && usage.block_y && !l->axes[0]) status = try_second_row(call, run, &run->request.block_index_y, 'y');
    if (!status && usage.block_z && axes_given(call) < 3)
        status = try_second_row(call, run, &run->request.block_index_z, 'z');
    if (run->steps.is_blank) return status;  // zeros may be no valid rows
    if (!status && (usage.arrays || usage.shuffles)) status = try_plain_build(call, run);
    if (!status && has_input) status = compile_for_trials(call, run);
    if (!status && has_input) status = try_inputs(call, run);
    if (status || !kernel_races_are_sought()) return status;
    return may_race || usage.shared ? kernel_run_try_races(call, run, GLANCE_MS) : 0;
}
