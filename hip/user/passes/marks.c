#include "hip/user/passes/marks.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "hip/user/device/headers.h"
#include "hip/user/formats/buffers.h"
#include "hip/user/ir/ir.h"

static const char loop_mark[] = "  call void @_ZL15mycel_mark_loopv()\n";
static const char step_mark[] = "  call void @_ZL15mycel_mark_stepv()\n";
static const char fence_mark[] = "  call void @_ZL16mycel_mark_fencev()\n";
static const char meet_mark[] = "  call void @_ZL15mycel_mark_meetv()\n";
static const char move_mark[] = "  call void @_ZL15mycel_mark_movel";
static const char poll_mark[] = "@_ZL15mycel_mark_pollPVKvj";
static const char progress_name[] = "@_ZL19mycel_mark_progressv";
static const char plain_shuffle[] = "@_ZL13mycel_shuffleij";

// Places count from the beginning of the line's function.
struct line {
    struct ir_instruction code;
    bool counted;          // of a function's first line
    bool is_head;          // of a label: it begins a loop
    int64_t first, count;  // of a call; for a function's first line, all of the function's
    int64_t meeting;       // of a loop's head; 0: the loop has no shuffle
};

struct marking {
    struct ir *m;
    struct line *lines;
    const struct kernel_needs *needs;
    bool polls;
};

// The line of a branch's target, if the branch goes back to it; else 0.
static uint32_t head_of(const struct marking *k, uint32_t line, uint32_t target)
{
    const char *label = k->lines[line].code.targets[target].label;
    while (!ir_starts(k->m->lines[line], "define ") && strcmp(k->lines[line].code.name, label) != 0) line--;
    return ir_starts(k->m->lines[line], "define ") ? 0 : line;
}

static bool is_step(const struct marking *k, const struct ir_instruction *i)
{
    if (!k->needs->lockstep) return false;
    if (ir_among(i->detail, "@mycel_link_fence")) return !k->needs->polls;
    return ir_among(i->op, k->needs->steps_at_loads ? "load store" : "store") && ir_among("volatile", i->flags);
}

static int64_t count_places(const struct marking *k, const char *name);

// A call through a pointer has room for any function whose address is taken.
static int64_t count_unknown_places(const struct marking *k)
{
    int64_t most = 0;
    for (const struct line *l = k->lines; l < k->lines + k->m->count; l++) {
        for (uint32_t o = 0; o < l->code.count; o++) {
            const int64_t count = *l->code.operands[o].text == '@' ? count_places(k, l->code.operands[o].text) : 0;
            if (count > most) most = count;
        }
    }
    return most;
}

// Finds the places in a function, and returns their number.
static int64_t count_places(const struct marking *k, const char *name)
{
    if (strcmp(name, plain_shuffle) == 0) return 1;
    const int first = *name != '@' || ir_starts(name, "@llvm.") ? -1 : ir_function(k->m, "define ", name);
    if (first < 0 || k->lines[first].counted) return first < 0 ? 0 : k->lines[first].count;
    k->lines[first].counted = true;
    int64_t count = 0;
    for (uint32_t at = (uint32_t)first + 1, end = ir_function_end(k->m, at); at < end; at++) {
        struct line *l = &k->lines[at];
        l->first = count;
        const bool is_indirect = ir_among(l->code.op, "call") && *l->code.detail == '%';
        count += l->count = is_step(k, &l->code) ? 1
                            : is_indirect        ? count_unknown_places(k)
                                                 : count_places(k, l->code.detail);
        for (uint32_t t = 0, head; t < l->code.target_count; t++)
            if ((head = head_of(k, at, t)) && count > k->lines[head].first) k->lines[head].meeting = count++;
    }
    return k->lines[first].count = count;
}

static void write_at_place(FILE *to, int64_t place, const char *code)
{
    fprintf(to, "%s(i64 %" PRId64 ")\n%s\n%s(i64 %" PRId64 ")\n", move_mark, place, code, move_mark, -place);
}

// Whether the line is a branch to a loop's head that lies ahead, before `last`.
static bool enters_loop(const struct marking *k, uint32_t line, uint32_t last)
{
    const struct ir_instruction *i = &k->lines[line].code;
    for (uint32_t at = ir_among(i->op, "br") ? line : last; at < last; at++)
        for (uint32_t t = 0; k->lines[at].is_head && t < i->target_count; t++)
            if (strcmp(k->lines[at].code.name, i->targets[t].label) == 0) return true;
    return false;
}

static void write_poll(FILE *to, const struct ir_instruction *i)
{
    if (!ir_among("volatile", i->flags)) return;
    if (ir_among(i->op, "load"))
        fprintf(to, "  call void %s(ptr %s, i32 ptrtoint (ptr getelementptr (%s, ptr null, i32 1) to i32))\n",
                poll_mark, i->operands[0].text, i->type);
    if (ir_among(i->op, "store")) fprintf(to, "  call void %s()\n", progress_name);
}

// Writes the function that begins at line `first`. Returns its last line.
static uint32_t write_function(const struct marking *k, FILE *to, uint32_t first)
{
    const uint32_t last = ir_function_end(k->m, first);
    int64_t meeting = 0;
    for (uint32_t at = first; at < last; at++)
        for (uint32_t t = 0; t < k->lines[at].code.target_count; t++) k->lines[head_of(k, at, t)].is_head = true;
    for (uint32_t at = first; at <= last; at++) {
        const struct line *l = &k->lines[at];
        const char *text = k->m->lines[at];
        if (meeting && !ir_among(l->code.op, "phi")) write_at_place(to, meeting, meet_mark), meeting = 0;
        if (l->meeting) meeting = l->meeting;
        if (k->polls) write_poll(to, &l->code);
        if (k->polls && k->needs->fences_volatiles && ir_among("volatile", l->code.flags))
            text = ir_format(k->m, "%s%s\n%s", fence_mark, text, fence_mark);
        if (is_step(k, &l->code))
            text = ir_format(k->m, "%s%s\n%s", step_mark, text, ir_among(l->code.op, "call") ? "" : step_mark);
        if (at > first && l->count)
            write_at_place(to, l->first, text);
        else
            fprintf(to, "%s%s\n", enters_loop(k, at, last) ? loop_mark : "", text);
    }
    return last;
}

// Whether device/ defines the function. A user's may begin with mycel_, too, and may overload the entry.
static bool is_runtime_function(struct ir *m, const char *name)
{
    const char *identifier = ir_identifier(m, name);
    if (strcmp(identifier, KERNEL_ENTRY) == 0) return strcmp(name + 1, KERNEL_ENTRY) == 0;
    return ir_starts(identifier, "mycel_") && kernel_headers_mention(identifier);
}

static void write_marked(struct ir *m, FILE *to, const void *needs)
{
    const struct marking k = {m, ir_allocate(m, m->count, sizeof *k.lines), needs,
                              ir_function(m, "define ", poll_mark) >= 0 &&
                                  ir_function(m, "define ", progress_name) >= 0};
    const bool has_places = ir_function(m, "define ", "@_ZL15mycel_mark_meetv") >= 0;  // plain builds, and NVIDIA
    for (uint32_t at = 0; at < m->count; at++) k.lines[at].code = ir_instruction(m, at);
    for (uint32_t at = 0; at < m->count; at++) {
        // The runtime's own loops wait for nobody, but for the plain build's, which must stay as they are.
        const char *name = ir_starts(m->lines[at], "define ") ? ir_name(m, ir_next_name(m->lines[at], '@')) : NULL;
        const bool is_own = name && is_runtime_function(m, name);
        if (name && !is_own && has_places) (void)count_places(&k, name);
        if (name && !is_own)
            at = write_function(&k, to, at);
        else
            fprintf(to, "%s\n", m->lines[at]);
    }
}

enum core_err kernel_marks_add(struct slice module, const struct kernel_needs *needs, struct slice *text)
{
    return ir_rewrite(module, write_marked, needs, text);
}
