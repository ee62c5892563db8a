#include "hip/user/marks.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "hip/user/ir.h"

static const char loop_mark[] = "  call void @_ZL15mycel_mark_loopv()\n";
static const char step_mark[] = "  call void @_ZL15mycel_mark_stepv()\n";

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

// Writes the function that begins at line `first`. Returns its last line.
static uint32_t write_function(struct ir *m, FILE *to, uint32_t first, bool lockstep)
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
    for (uint32_t k = first; k <= last; k++) {
        const char *line = m->lines[k], *rest = line;
        const bool steps = lockstep && ir_starts(line, "  store volatile ");
        bool enters = false;
        label = label_of(line, label);
        for (long target; ir_starts(line, "  br ") && (target = next_target(&rest)) >= 0;)
            enters |= target > label && target <= highest && is_head[target];
        fprintf(to, "%s%s\n%s", enters ? loop_mark : steps ? step_mark : "", line, steps ? step_mark : "");
    }
    return last;
}

static bool write_or_fail(struct ir *m, FILE *to, struct slice module, bool lockstep)
{
    if (setjmp(m->failure)) return false;
    ir_open(m, module);
    for (uint32_t k = 0; k < m->count; k++) {
        // The runtime's own loops wait for nobody, but for the plain build's, which must stay as they are.
        const char *name = ir_starts(m->lines[k], "define ") ? ir_name(m, strchr(m->lines[k], '@')) : NULL;
        const bool is_own = name && ir_starts(name + 1 + strspn(name + 1, "_ZL0123456789"), "mycel_");
        if (name && !is_own)
            k = write_function(m, to, k, lockstep);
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
