#include "hip/user/passes/races.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/time.h>
#include <unistd.h>

#include "hip/user/cpu/ordered_run.h"
#include "hip/user/cpu/race_detector.h"
#include "hip/user/formats/printed.h"
#include "hip/user/ir/ir_names.h"
#include "hip/user/ir/module.h"

// ---- the image ----

enum { ENTRY_STATE_DEPTH = 3 };  // indices into an array of structs of arrays
enum { CALL_STEPS = 10 };

#define SHARED_SECTION "section \".bss.shared\""

struct tracing {
    struct ir *m;
    FILE *to;
    const char *shared_names;  // of a cut text's variables in shared memory, for ir_among
    const char *shared_calls;  // they report all variables in shared memory
    uint32_t steps;            // of the present basic block so far
};

// Only pointers in registers may lead to an argument.
static void write_call(struct tracing *t, const struct ir_operand *pointer, const char *size, int kind)
{
    const char *global = ir_next_name(pointer->text, '@');
    const bool is_shared =
        global && (ir_starts(global, MODULE_TRACED) || ir_among(ir_name(t->m, global), t->shared_names));
    if ((*pointer->text != '%' && !is_shared) || !ir_among(pointer->type, "ptr")) return;
    fprintf(t->to, "  call void @mycel_trace(ptr %s, i64 %s, i32 %d)\n", pointer->text, size, kind);
    t->steps += CALL_STEPS;
}

// Each basic block adds its instructions to the image's counter, in front of its last one.
static void count_steps(struct tracing *t, const struct ir_instruction *i, uint32_t line)
{
    if (*i->op) t->steps += ir_among(i->op, "call") ? CALL_STEPS : 1;
    if (!ir_among(i->op, "br switch ret")) return;
    fprintf(t->to, "  %%mycel.before.%u = load i64, ptr @mycel.steps\n", line);
    fprintf(t->to, "  %%mycel.after.%u = add i64 %%mycel.before.%u, %u\n", line, line, t->steps);
    fprintf(t->to, "  store i64 %%mycel.after.%u, ptr @mycel.steps\n", line);
    t->steps = 0;
}

static void report_shared(struct tracing *t, const char *name, const char *size)
{
    t->shared_calls = ir_format(t->m, "%s  call void @mycel_trace(ptr %s, i64 %s, i32 %d)\n", t->shared_calls, name,
                                size, MYCEL_TRACE_SHARED);
}

static const char *size_of_type(struct ir *m, const char *type)
{
    return ir_format(m, "ptrtoint (ptr getelementptr (%s, ptr null, i32 1) to i64)", type);
}

// Notes a variable that device/runtime.inc has put beside all others.
static void note_shared(struct tracing *t, const char *line)
{
    const char *name = ir_name(t->m, line), *value;
    t->shared_names = ir_format(t->m, "%s %s", name, t->shared_names);
    report_shared(t, name, size_of_type(t->m, module_global_type(t->m, ir_definition(t->m, name), &value)));
}

// Defines a variable that module_place has only declared, beside all others.
static void define_shared(struct tracing *t, const char *line)
{
    const char *name = ir_name(t->m, line), *number = name + strlen(MODULE_TRACED);
    const char *size = number + ir_span(number, ".") + 1;
    fprintf(t->to, "%s = internal global [%s x i8] zeroinitializer, " SHARED_SECTION ", align 64\n", name, size);
    report_shared(t, name, size);
}

// The line may access memory without a report, or switch to another thread.
static bool escapes_tracing(const char *line)
{
    static const char *const words[] = {"atomicrmw",       "cmpxchg", "asm",      "byval",   "addrspace",
                                        "!invariant.load", "@memcpy", "@memmove", "@memset", "@mycel_sum"};
    static const char *const families[] = {"@llvm.masked.", "@llvm.vp.", "@llvm.experimental.mem"};
    const char *declared = ir_starts(line, "declare ") ? ir_next_name(line, '@') : NULL;
    for (size_t k = 0; k < sizeof words / sizeof *words; k++)
        if (ir_find(line, words[k])) return true;
    for (size_t k = 0; declared && k < sizeof families / sizeof *families; k++)
        if (ir_starts(declared, families[k])) return true;
    return false;
}

// The entry keeps its threads' turns in arrays (device/fibers.inc), which the detector would ignore. No variable of
// the user has such a name.
static bool is_entry_state(struct ir *m, const struct ir_names *names, const char *pointer)
{
    const struct ir_instruction *i = ir_names_find(names, pointer);
    for (int steps = 0; steps < ENTRY_STATE_DEPTH && i && ir_among(i->op, "getelementptr"); steps++) {
        const char *base = i->operands[0].text;
        if (*base == '@') return ir_starts(base, "@_ZL") && ir_starts(ir_identifier(m, base), "mycel_");
        i = ir_names_find(names, base);
    }
    return false;
}

static void write_traced(struct ir *m, FILE *to, const void *context)
{
    const int entry = ir_function(m, "define ", "@" KERNEL_ENTRY);
    struct tracing t = {.m = m, .to = to, .shared_names = "", .shared_calls = ""};
    bool traces_all = *(const bool *)context;
    struct ir_instruction *code = ir_allocate(m, m->count, sizeof *code);
    struct ir_names names = {0};  // of the present function
    for (uint32_t line = 0; line < m->count; line++) code[line] = ir_instruction(m, line);
    for (uint32_t line = 0; line < m->count; line++) {
        if (ir_starts(m->lines[line], "define ")) names = ir_names_of(m, code + line, ir_function_end(m, line) - line);
        if (ir_starts(m->lines[line], MODULE_TRACED)) {
            define_shared(&t, m->lines[line]);
            continue;
        }
        if (*m->lines[line] == '@' && ir_find(m->lines[line], SHARED_SECTION)) note_shared(&t, m->lines[line]);
        const struct ir_instruction i = code[line];
        traces_all &= !escapes_tracing(m->lines[line]);
        const bool stores = ir_among(i.op, "store");
        if (stores || ir_among(i.op, "load")) {
            const char *type = stores ? i.operands[0].type : i.type;
            if (!is_entry_state(m, &names, i.operands[stores].text))
                write_call(&t, &i.operands[stores], size_of_type(m, type),
                           stores + (ir_among("volatile", i.flags) ? MYCEL_TRACE_VOLATILE : 0));
        } else if (ir_starts(i.detail, "@llvm.mem") && i.count >= 3) {
            write_call(&t, &i.operands[1], i.operands[2].text, false);
            write_call(&t, &i.operands[0], i.operands[2].text, true);
        }
        count_steps(&t, &i, line);
        fprintf(to, "%s\n%s", m->lines[line], (int)line == entry ? t.shared_calls : "");
    }
    if (traces_all) fputs("@mycel_traces_all = constant i8 1, section \"" KERNEL_TRACES_ALL_SECTION "\"\n", to);
    fputs("@mycel.steps = internal global i64 0, section \"" KERNEL_STEPS_SECTION "\", align 8\n", to);
    if (ir_function(m, "declare ", "@mycel_trace") < 0) fputs("declare void @mycel_trace(ptr, i64, i32)\n", to);
}

enum core_err kernel_races_instrument(struct slice module, struct slice *text)
{
    return ir_rewrite(module, write_traced, &(bool){false}, text);
}

enum core_err kernel_races_instrument_unshared(struct slice module, struct slice *text)
{
    return ir_rewrite(module, write_traced, &(bool){true}, text);
}

// ---- a process that only seeks races ----

enum { LOOK_US = 10000 };

static struct {
    struct kernel_race_detector blocks;
    struct thread_races threads;
    void (*block_tracer)(const uint8_t *at, uint64_t size, uint32_t writes);
    struct kernel_race_search given;
    const void *frame;  // the image's stack lies below it
    uint32_t turn;
    uint64_t thread_steps, counted_races;
} search;

static uint32_t block_of(const void *launch, uint32_t turn)
{
    return turn % 2 ? kernel_launch_blocks(launch) - 1 - turn / 2 : turn / 2;
}

static void end_at_race(void *context, const struct kernel_race *race)
{
    const struct kernel_guards *g = search.given.guards;
    char place[2 * KERNEL_NAME_SIZE + 32], text[KERNEL_WHY_SIZE];
    (void)context;
    if (!race) abort();
    if (race->kind == KERNEL_RACE_BEFORE) kernel_guards_blame(g, search.blocks.regions[race->region].bytes - 1);
    kernel_array_place(g->launch, search.given.signature, race->region, race->offset, place);
    kernel_race_describe(race, block_of(g->launch, race->writer), block_of(g->launch, race->other), place, text);
    kernel_guards_fail(g, KERNEL_FAULT_RACE, text);
}

// The array or `out` that has the address. The launch's count: there is none.
static uint32_t find_result(const uint8_t *at)
{
    const struct kernel_guards *g = search.given.guards;
    for (uint32_t i = 0; i < g->launch->count; i++) {
        const struct kernel_argument *a = &g->launch->arguments[i];
        const bool is_result = kernel_is_array(a) || a->kind == KERNEL_OUT;
        if (is_result && (uintptr_t)at - (uintptr_t)g->buffers[i] < kernel_buffer_size(g->launch, i, g->count))
            return i;
    }
    return g->launch->count;
}

// The findings are always complete, since the process may end at any time.
static void note_thread_report(const uint8_t *at, uint64_t size, uint32_t kind)
{
    struct kernel_race_findings *f = search.given.findings;
    const struct kernel_guards *g = search.given.guards;
    search.thread_steps += THREAD_RACES_REPORT_STEPS;
    thread_races_note(&search.threads, at, size, kind);
    if (search.threads.count == search.counted_races) return;
    search.counted_races = search.threads.count;
    f->turns = search.turn + 1;
    if (f->race.at && f->race.loses_write == search.threads.found.loses_write) return;
    f->race = search.threads.found;
    const uint32_t i = find_result(f->race.at);
    if (i == g->launch->count)
        snprintf(f->place, sizeof f->place, "shared memory");
    else
        kernel_array_place(g->launch, search.given.signature, i, (uintptr_t)f->race.at - (uintptr_t)g->buffers[i],
                           f->place);
}

// A signal's handler calls it, too: a thread may compute for long without any report.
static void end_if_spent(int signal)
{
    (void)signal;
    if (*search.given.image->steps + search.blocks.steps + search.thread_steps > search.given.steps_max) _exit(0);
}

static void note_report(const uint8_t *at, uint64_t size, uint32_t kind)
{
    end_if_spent(0);
    if (kind < MYCEL_TRACE_THREAD && size && !thread_races_is_shared(&search.threads, (uintptr_t)at)) {
        if (kernel_cpu_owns(search.given.image, search.frame, (uintptr_t)at)) return;
        search.block_tracer(at, size, kind & MYCEL_TRACE_WRITE);
        if (find_result(at) == search.given.guards->launch->count) return;
    }
    note_thread_report(at, size, kind);
}

bool kernel_races_search(struct kernel_race_search given, struct kernel_call call)
{
    const struct kernel_guards *g = given.guards;
    const struct itimerval looks = {.it_interval.tv_usec = LOOK_US, .it_value.tv_usec = LOOK_US};
    search.given = given;
    search.frame = __builtin_frame_address(0);
    search.blocks = (struct kernel_race_detector){.count = g->launch->count, .report = end_at_race};
    for (uint32_t i = 0; i < g->launch->count; i++) {
        const struct kernel_argument *a = &g->launch->arguments[i];
        if (kernel_is_array(a) && (int)i != kernel_printed_parameter(given.signature))
            search.blocks.regions[i] = (struct kernel_race_region){.bytes = g->buffers[i],
                                                                   .length = kernel_array_length(g->launch, i),
                                                                   .granule = kernel_array_granule(a)};
    }
    if (!kernel_race_detector_open(&search.blocks)) return false;
    thread_races_reset(&search.threads, given.image->stacks);
    search.block_tracer = kernel_cpu_tracer;
    kernel_cpu_tracer = note_report;
    if (signal(SIGVTALRM, end_if_spent) == SIG_ERR || setitimer(ITIMER_VIRTUAL, &looks, NULL)) return false;
    for (; search.turn < call.blocks && search.turn < INT32_MAX - 1; search.turn++) {
        call.first_block = block_of(g->launch, search.turn);
        kernel_cpu_run(given.image, &call, 1, false);
        end_if_spent(0);
        note_thread_report(NULL, 0, MYCEL_TRACE_BARRIER);
        kernel_race_detector_end_turn(&search.blocks);
    }
    return true;
}

static void give_up(void)
{
    _exit(KERNEL_FAULT_OTHER);
}

bool kernel_races_try_orders(const struct kernel_launch *l, struct slice traced, struct kernel_call call,
                             uint32_t turns, bool *are_equal)
{
    uint64_t digests[2];
    for (int order = 0; order < 2; order++) {
        struct ordered_run run = {.call = call,
                                  .turns = turns,
                                  .block_of = block_of,
                                  .context = l,
                                  .reverses_threads = order,
                                  .steps_max = ORDERED_RUN_STEPS,
                                  .give_up = give_up};
        const bool is_open = ordered_run_open(&run, traced, NULL);
        if (is_open) {
            ordered_run_blocks(&run);
            digests[order] = ordered_run_undo(&run);
        }
        ordered_run_close(&run);
        if (!is_open) return false;
    }
    *are_equal = digests[0] == digests[1];
    return true;
}
