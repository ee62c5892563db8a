#include "hip/user/races.h"

#include <stdlib.h>
#include <string.h>

#include "hip/user/cpu_image.h"
#include "hip/user/ir_names.h"
#include "hip/user/module.h"
#include "hip/user/printed.h"
#include "hip/user/race_detector.h"

// ---- the image ----

enum { ENTRY_STATE_DEPTH = 3 };  // indices into an array of structs of arrays

// Only pointers in registers may lead to an argument.
static void write_call(FILE *to, const struct ir_operand *pointer, const char *size, int kind)
{
    const char *global = ir_next_name(pointer->text, '@');
    if ((*pointer->text == '%' || (global && ir_starts(global, MODULE_TRACED))) && ir_among(pointer->type, "ptr"))
        fprintf(to, "  call void @mycel_trace(ptr %s, i64 %s, i32 %d)\n", pointer->text, size, kind);
}

// Defines a variable that module_place has only declared, beside all others. Returns the call that reports it.
static const char *define_shared(struct ir *m, FILE *to, const char *line)
{
    const char *name = ir_name(m, line), *number = name + strlen(MODULE_TRACED);
    const char *size = number + ir_span(number, ".") + 1;
    fprintf(to, "%s = internal global [%s x i8] zeroinitializer, section \".bss.shared\", align 64\n", name, size);
    return ir_format(m, "  call void @mycel_trace(ptr %s, i64 %s, i32 %d)\n", name, size, MYCEL_TRACE_SHARED);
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

// The entry keeps its threads' turns in arrays (device/entry.inc), which the detector would ignore. In a program's
// module, no variable of the user has such a name.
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
    const bool has_threads = ir_function(m, "declare ", "@mycel_trace") >= 0;
    const int entry = ir_function(m, "define ", "@" KERNEL_ENTRY);
    const char *shared = "";
    bool traces_all = *(const bool *)context;
    struct ir_instruction *code = ir_allocate(m, m->count, sizeof *code);
    struct ir_names names = {0};  // of the present function
    for (uint32_t line = 0; line < m->count; line++) code[line] = ir_instruction(m, line);
    for (uint32_t line = 0; line < m->count; line++) {
        if (ir_starts(m->lines[line], "define ")) names = ir_names_of(m, code + line, ir_function_end(m, line) - line);
        if (ir_starts(m->lines[line], MODULE_TRACED)) {
            shared = ir_format(m, "%s%s", shared, define_shared(m, to, m->lines[line]));
            continue;
        }
        const struct ir_instruction i = code[line];
        traces_all &= !escapes_tracing(m->lines[line]);
        const bool stores = ir_among(i.op, "store");
        if (stores || ir_among(i.op, "load")) {
            const char *type = stores ? i.operands[0].type : i.type;
            if (!has_threads || !is_entry_state(m, &names, i.operands[stores].text))
                write_call(to, &i.operands[stores],
                           ir_format(m, "ptrtoint (ptr getelementptr (%s, ptr null, i32 1) to i64)", type),
                           stores + (has_threads && ir_among("volatile", i.flags) ? MYCEL_TRACE_VOLATILE : 0));
        } else if (ir_starts(i.detail, "@llvm.mem") && i.count >= 3) {
            write_call(to, &i.operands[1], i.operands[2].text, false);
            write_call(to, &i.operands[0], i.operands[2].text, true);
        }
        fprintf(to, "%s\n%s", m->lines[line], (int)line == entry ? shared : "");
    }
    if (traces_all) fputs("@mycel_traces_all = constant i8 1, section \"" KERNEL_TRACES_ALL_SECTION "\"\n", to);
    if (!has_threads) fputs("declare void @mycel_trace(ptr, i64, i32)\n", to);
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

static struct kernel_race_detector detector;
static const struct kernel_guards *guards;
static const struct kernel_signature *signature;

uint32_t kernel_races_block(uint32_t turn)
{
    return turn % 2 ? kernel_launch_blocks(guards->launch) - 1 - turn / 2 : turn / 2;
}

static void end_at_race(void *context, const struct kernel_race *race)
{
    char place[2 * KERNEL_NAME_SIZE + 32], text[KERNEL_WHY_SIZE];
    (void)context;
    if (!race) abort();
    if (race->kind == KERNEL_RACE_BEFORE) kernel_guards_blame(guards, detector.regions[race->region].bytes - 1);
    kernel_array_place(guards->launch, signature, race->region, race->offset, place);
    kernel_race_describe(race, kernel_races_block(race->writer), kernel_races_block(race->other), place, text);
    kernel_guards_fail(guards, KERNEL_FAULT_RACE, text);
}

bool kernel_races_open(const struct kernel_guards *g, const struct kernel_signature *s)
{
    guards = g;
    signature = s;
    detector = (struct kernel_race_detector){.count = g->launch->count, .report = end_at_race};
    for (uint32_t i = 0; i < g->launch->count; i++) {
        const struct kernel_argument *a = &g->launch->arguments[i];
        if (kernel_is_array(a) && (int)i != kernel_printed_parameter(s))
            detector.regions[i] = (struct kernel_race_region){.bytes = g->buffers[i],
                                                              .length = kernel_array_length(g->launch, i),
                                                              .granule = kernel_array_granule(a)};
    }
    return kernel_race_detector_open(&detector);
}

void kernel_races_end_turn(void)
{
    kernel_race_detector_end_turn(&detector);
}
