#include "hip/user/marks.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "hip/user/ir.h"

static const char loop_mark[] = "  call void @_ZL15mycel_mark_loopv()\n";
static const char step_mark[] = "  call void @_ZL15mycel_mark_stepv()\n";
static const char meet_mark[] = "  call void @_ZL15mycel_mark_meetv()\n";
static const char move_mark[] = "  call void @_ZL15mycel_mark_movel";
static const char plain_shuffle[] = "@_ZL13mycel_shuffleij";

// Places count from the beginning of the line's function.
struct line_places {
    bool counted;          // of a function's first line
    int64_t first, count;  // of a call; for a function's first line, all of the function's
    int64_t meeting;       // of a loop's head; 0: the loop has no shuffle
};

// Labels are numbers that ascend through a function, so a branch to one that has been seen goes back. Returns the next
// target in the line, or -1.
static long next_target(const char **line)
{
    static const char start[] = "label %";
    const char *at = strstr(*line, start);
    if (!at) return -1;
    *line = at + strlen(start);
    return strtol(*line, NULL, 10);
}

static long label_of(const char *line, long current)
{
    return *line >= '0' && *line <= '9' ? strtol(line, NULL, 10) : current;
}

static bool is_step(const char *line, bool lockstep)
{
    return lockstep && ir_starts(line, "  store volatile ");
}

// Finds the places in a function, and returns their number. `all` is by line.
static int64_t count_places(struct ir *m, struct line_places *all, const char *name, bool lockstep)
{
    if (strcmp(name, plain_shuffle) == 0) return 1;
    const int first = ir_starts(name, "@llvm.") ? -1 : ir_function(m, "define ", name);
    if (first < 0 || all[first].counted) return first < 0 ? 0 : all[first].count;
    all[first].counted = true;
    int64_t count = 0;
    long label = 0;
    for (uint32_t k = (uint32_t)first + 1; k < m->count && m->lines[k][0] != '}'; k++) {
        const char *rest = m->lines[k], *call = strstr(rest, " call "), *callee = call ? strchr(call, '@') : NULL;
        all[k].first = count;
        if (callee) count += all[k].count = count_places(m, all, ir_name(m, callee), lockstep);
        if (is_step(rest, lockstep)) count += all[k].count = 1;
        label = label_of(rest, label);
        for (long target; (target = next_target(&rest)) >= 0;) {
            if (target > label) continue;
            uint32_t head = k;
            while (head > (uint32_t)first && label_of(m->lines[head], -1) != target) head--;
            if (count > all[head].first) all[head].meeting = count++;
        }
    }
    return all[first].count = count;
}

static void write_at_place(FILE *to, int64_t place, const char *code)
{
    fprintf(to, "%s(i64 %" PRId64 ")\n%s\n%s(i64 %" PRId64 ")\n", move_mark, place, code, move_mark, -place);
}

// Writes the function that begins at line `first`. Returns its last line.
static uint32_t write_function(struct ir *m, FILE *to, uint32_t first, bool lockstep, const struct line_places *all)
{
    uint32_t last = first;
    long label = 0, highest = 0;
    for (; last + 1 < m->count && m->lines[last][0] != '}'; last++) highest = label_of(m->lines[last], highest);
    bool *is_head = ir_allocate(m, (size_t)highest + 1, sizeof *is_head);
    for (uint32_t k = first; k <= last; k++) {
        const char *rest = m->lines[k];
        label = label_of(rest, label);
        for (long target; (target = next_target(&rest)) >= 0;)
            if (target <= label) is_head[target] = true;
    }
    label = 0;
    int64_t meeting = 0;
    for (uint32_t k = first; k <= last; k++) {
        const char *line = m->lines[k], *rest = line;
        if (meeting && !strstr(line, " = phi ")) write_at_place(to, meeting, meet_mark), meeting = 0;
        if (k > first && all[k].meeting) meeting = all[k].meeting;
        if (is_step(line, lockstep)) line = ir_format(m, "%s%s\n%s", step_mark, line, step_mark);
        if (k > first && all[k].count) {
            write_at_place(to, all[k].first, line);
            continue;
        }
        bool enters = false;
        label = label_of(line, label);
        for (long target; ir_starts(line, "  br ") && (target = next_target(&rest)) >= 0;)
            enters |= target > label && target <= highest && is_head[target];
        fprintf(to, "%s%s\n", enters ? loop_mark : "", line);
    }
    return last;
}

static bool write_or_fail(struct ir *m, FILE *to, struct slice module, bool lockstep)
{
    if (setjmp(m->failure)) return false;
    ir_open(m, module);
    struct line_places *all = ir_allocate(m, m->count, sizeof *all);
    const bool has_places = ir_function(m, "define ", "@_ZL15mycel_mark_meetv") >= 0;  // plain builds, and NVIDIA
    for (uint32_t k = 0; k < m->count; k++) {
        // The runtime's own loops wait for nobody, but for the plain build's, which must stay as they are.
        const char *name = ir_starts(m->lines[k], "define ") ? ir_name(m, strchr(m->lines[k], '@')) : NULL;
        const bool is_own = name && ir_starts(name + 1 + strspn(name + 1, "_ZL0123456789"), "mycel_");
        if (name && !is_own && has_places) (void)count_places(m, all, name, lockstep);
        if (name && !is_own)
            k = write_function(m, to, k, lockstep, all);
        else
            fprintf(to, "%s\n", m->lines[k]);
    }
    return true;
}

enum core_err kernel_marks_add(struct slice module, bool lockstep, struct slice *text)
{
    struct ir m = {0};
    char *bytes = NULL;
    size_t size = 0;
    FILE *to = open_memstream(&bytes, &size);
    bool written = to && write_or_fail(&m, to, module, lockstep);
    if (to && fclose(to)) written = false;
    ir_close(&m);
    if (written)
        *text = (struct slice){(const uint8_t *)bytes, size};
    else
        free(bytes);
    return written ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
}
