#include "hip/user/analysis/lockstep.h"

#include <string.h>

#include "hip/user/ir/flow.h"

enum { PLAIN_LOAD = 1, PLAIN_STORE = 2, VOLATILE_LOAD = 4, VOLATILE_STORE = 8 };

static unsigned classify_access(const struct flow_instruction *i)
{
    if (ir_among("volatile", i->flags)) return flow_is(i, "store") ? VOLATILE_STORE : VOLATILE_LOAD;
    return flow_is(i, "store") ? PLAIN_STORE : PLAIN_LOAD;
}

// Returns a name for the array that the instruction accesses. NULL: it accesses none, or a thread's own one.
static const char *name_array(struct ir *m, const struct flow_instruction *i)
{
    if (!flow_is(i, "load store")) return NULL;
    const struct flow_operand *base = flow_base(&i->operands[flow_is(i, "store")]);
    if (!base->made) return flow_global(m, base);
    return flow_is(base->made, "alloca") ? NULL : base->text;
}

static void search_or_fail(struct ir *m, struct slice module, struct kernel_lockstep *found)
{
    struct flow f;
    if (setjmp(m->failure)) return;
    ir_open(m, module);
    flow_read(&f, m, "@mycel_one_thread");
    const char **arrays = (const char **)ir_allocate(m, f.code_size, sizeof *arrays);
    for (uint32_t k = 0; k < f.code_size; k++) arrays[k] = name_array(m, &f.code[k]);
    for (uint32_t k = 0; k < f.code_size; k++) {
        unsigned kinds = 0;
        if (!arrays[k] || classify_access(&f.code[k]) < VOLATILE_LOAD) continue;
        for (uint32_t other = 0; other < f.code_size; other++)
            if (arrays[other] && strcmp(arrays[other], arrays[k]) == 0) kinds |= classify_access(&f.code[other]);
        found->at_stores |= kinds & VOLATILE_STORE && kinds & (PLAIN_LOAD | VOLATILE_LOAD);
        found->at_loads |= kinds & PLAIN_STORE && !(kinds & VOLATILE_STORE);
    }
}

struct kernel_lockstep kernel_lockstep_find(struct slice module)
{
    struct ir m = {0};
    struct kernel_lockstep found = {0};
    if (ir_has_word((const char *)module.data, "volatile")) search_or_fail(&m, module, &found);
    ir_close(&m);
    return found;
}
