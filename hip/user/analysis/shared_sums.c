// A *phase* is all that a thread can run from its beginning, or from one barrier, to its next barrier. Threads may meet
// at different barriers, so the phases that may follow the same number of barriers count together.
#include "hip/user/analysis/shared_sums.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "hip/user/device/address_table.h"
#include "hip/user/ir/dynamic_memory.h"
#include "hip/user/ir/flow.h"
#include "hip/user/ir/module.h"

enum {
    VARIABLES_MAX = 32,
    PHASES_MAX = 32,  // each barrier gets a copy of the code that ends the pairs
    STEPS_MAX = 256,  // barriers in a row, after which the sets of phases must have repeated
    ALIGNMENT = 16,   // of a variable, at least
    SPARE_BYTES = 256,
};

#define USERS_VARIABLE "@user."  // then its line (module.c)

// Each has a bit for each variable.
struct uses {
    uint32_t added, accessed;
};

struct phase {
    struct uses uses;
    uint32_t followers;  // a bit for each phase
};

struct search {
    struct ir *m;
    struct flow flow;
    const char *variables[VARIABLES_MAX];
    uint32_t variable_count;
    uint32_t *targets;         // by instruction: the variables into which its value may point
    uint32_t escaped;          // variables whose address has another use
    uint32_t floats, doubles;  // variables that get such terms
    struct uses *uses;         // by a block's place
    uint32_t *phases_behind;   // by a block's place: the phase that its barrier begins
    struct phase phases[PHASES_MAX];
    uint32_t phase_count;
};

// ---- addresses ----

static uint32_t variables_in(const struct search *s, const char *text)
{
    uint32_t named = 0;
    if (!ir_next_name(text, '@')) return 0;
    for (uint32_t k = 0; k < s->variable_count; k++) named |= (uint32_t)(ir_find(text, s->variables[k]) != NULL) << k;
    return named;
}

// The optimiser may put addresses into a table of constants.
static void list_variables(struct search *s)
{
    struct ir *m = s->m;
    for (uint32_t k = 0; k < m->count && s->variable_count < VARIABLES_MAX; k++) {
        const char *line = m->lines[k], *name = *line == '@' ? ir_name(m, line) : "";
        const char *number = ir_starts(name, USERS_VARIABLE) ? name + strlen(USERS_VARIABLE) : NULL;
        const bool is_whole = number && !number[strspn(number, "0123456789")];  // the optimiser numbers its pieces
        if ((is_whole || !strcmp(name, DYNAMIC_MEMORY)) && ir_find(line, "global") && ir_find(line, ", align 64"))
            s->variables[s->variable_count++] = name;
    }
    for (uint32_t k = 0; k < m->count; k++)
        if (*m->lines[k] == '@' && !ir_starts(m->lines[k], "@llvm."))
            s->escaped |= variables_in(s, m->lines[k] + ir_token_size(m->lines[k]));
}

static uint32_t targets_of(const struct search *s, const struct flow_operand *o)
{
    return o->made ? s->targets[o->made - s->flow.code] : variables_in(s, o->text);
}

static bool passes_address(const struct flow_instruction *i)
{
    return flow_is(i, "getelementptr phi select bitcast freeze");
}

static void follow_addresses(struct search *s)
{
    s->targets = ir_allocate(s->m, s->flow.code_size, sizeof *s->targets);
    for (bool has_grown = true; has_grown;) {
        has_grown = false;
        for (uint32_t k = 0; k < s->flow.code_size; k++) {
            const struct flow_instruction *i = &s->flow.code[k];
            const uint32_t before = s->targets[k];
            for (uint32_t n = 0; n < i->count && passes_address(i); n++)
                s->targets[k] |= targets_of(s, &i->operands[n]);
            has_grown |= s->targets[k] != before;
        }
    }
}

// The additions are KERNEL_CHANGE_FLOAT and KERNEL_CHANGE_DOUBLE of usage.h. An old value is another call's.
static void note_uses(struct search *s, const struct flow_instruction *i, struct uses *uses)
{
    const char *callee = flow_is(i, "call") ? i->detail : "";
    const bool adds_float = ir_starts(callee, "@_Z12mycel_changeILi14E");
    const bool adds = adds_float || ir_starts(callee, "@_Z12mycel_changeILi15E");
    for (uint32_t n = 0; n < i->count; n++) {
        const struct flow_operand *o = &i->operands[n];
        const uint32_t targets = targets_of(s, o);
        if (!targets) continue;
        const bool is_address =
            (flow_is(i, "load store") && n == flow_is(i, "store")) || ir_starts(callee, "@llvm.mem");
        const bool is_number = strcmp(o->type, "ptr") != 0 || ir_has_word(o->text, "ptrtoint");
        const bool is_followed = (adds && !n) || passes_address(i) || flow_is(i, "icmp");
        if (is_number || !(is_address || is_followed)) s->escaped |= targets;
        if (is_address) uses->accessed |= targets;
        if (!adds) continue;
        uses->added |= targets;
        *(adds_float ? &s->floats : &s->doubles) |= targets;
    }
}

// ---- phases ----

static void collect_phase(struct search *s, struct phase *p, struct flow_block *const *firsts, uint32_t count)
{
    struct flow_block **due = (struct flow_block **)ir_allocate(s->m, s->flow.block_count, sizeof(void *));
    const uint32_t mark = ++s->flow.mark;
    for (uint32_t size = 0;;) {
        for (uint32_t k = 0; k < count; k++) {
            if (firsts[k]->mark != mark) due[size++] = firsts[k];
            firsts[k]->mark = mark;
        }
        if (!size) return;
        const struct flow_block *b = due[--size];
        p->uses.added |= s->uses[b->place].added;
        p->uses.accessed |= s->uses[b->place].accessed;
        if (b->has_barrier) p->followers |= 1u << s->phases_behind[b->place];
        firsts = b->after;
        count = b->has_barrier ? 0 : b->after_count;
    }
}

static void find_phases(struct search *s)
{
    const struct flow *f = &s->flow;
    s->uses = ir_allocate(s->m, f->block_count, sizeof *s->uses);
    s->phases_behind = ir_allocate(s->m, f->block_count, sizeof *s->phases_behind);
    s->phase_count = 1;
    for (uint32_t k = 0; k < f->block_count; k++) {
        const struct flow_block *b = f->order[k];
        for (uint32_t n = 0; n < b->size; n++) note_uses(s, &b->code[n], &s->uses[k]);
        if (b->has_barrier) s->phases_behind[k] = s->phase_count++;
    }
    if (s->phase_count == 1 || s->phase_count > PHASES_MAX) ir_fail(s->m, "no barrier, or too many");
    collect_phase(s, s->phases, f->order, 1);
    for (uint32_t k = 0; k < f->block_count; k++)
        if (f->order[k]->has_barrier)
            collect_phase(s, &s->phases[s->phases_behind[k]], f->order[k]->after, f->order[k]->after_count);
}

// The variables that one thread may access while another adds to them.
static uint32_t find_conflicts(const struct search *s)
{
    uint32_t sets[STEPS_MAX + 1] = {1}, conflicts = 0;
    for (uint32_t step = 0; step < STEPS_MAX; step++) {
        struct uses all = {0};
        for (uint32_t k = 0; k < s->phase_count; k++) {
            if (!(sets[step] >> k & 1)) continue;
            all.added |= s->phases[k].uses.added;
            all.accessed |= s->phases[k].uses.accessed;
            sets[step + 1] |= s->phases[k].followers;
        }
        conflicts |= all.added & all.accessed;
        for (uint32_t earlier = 0; earlier <= step; earlier++)
            if (sets[earlier] == sets[step + 1]) return conflicts;
    }
    return UINT32_MAX;
}

// ---- the variables ----

static uint32_t size_of_global(struct ir *m, const char *name)
{
    const char *value;
    return (uint32_t)ir_size(m, module_global_type(m, ir_definition(m, name), &value));
}

static bool search_or_fail(struct ir *m, struct slice usage, struct kernel_shared_sums *found)
{
    struct search s = {.m = m};
    if (setjmp(m->failure)) return false;
    ir_open(m, usage);
    flow_read(&s.flow, m, "@mycel_one_thread");
    list_variables(&s);
    follow_addresses(&s);
    find_phases(&s);
    const uint32_t proven = (s.floats ^ s.doubles) & ~s.escaped & ~find_conflicts(&s);
    const uint32_t chosen = proven & s.floats ? proven & s.floats : proven;
    found->element_size = chosen & s.floats ? sizeof(float) : sizeof(double);
    for (uint32_t k = 0; k < s.variable_count && found->count < KERNEL_SHARED_SUMS_MAX; k++) {
        if (!(chosen >> k & 1)) continue;
        struct kernel_shared_sum *sum = &found->of[found->count++];
        if (!ir_starts(s.variables[k], USERS_VARIABLE)) continue;
        sum->line = (uint32_t)strtoul(s.variables[k] + strlen(USERS_VARIABLE), NULL, 10);
        sum->bytes = size_of_global(m, s.variables[k]);
    }
    return found->count;
}

// The optimiser may have removed variables from the thread that a GPU's code keeps, so their source counts.
static bool measure_or_fail(struct ir *m, struct slice module, struct kernel_shared_sums *found)
{
    if (setjmp(m->failure)) return false;
    ir_open(m, module);
    for (uint32_t k = 0; k < m->count; k++) {
        const char *line = m->lines[k];
        if (*line != '@' || !ir_find(line, "addrspace(3) global")) continue;
        const char *aligned = ir_behind(line, ", align ");
        const uint32_t alignment = aligned ? (uint32_t)strtoul(aligned, NULL, 10) : 0;
        found->fixed_bytes += size_of_global(m, ir_name(m, line)) + MAX(alignment, ALIGNMENT);
    }
    return true;
}

struct kernel_shared_sums kernel_shared_sums_find(struct slice usage, struct slice module)
{
    struct ir thread = {0}, source = {0};
    struct kernel_shared_sums found = {0};
    const bool has_any = search_or_fail(&thread, usage, &found) && measure_or_fail(&source, module, &found);
    ir_close(&thread);
    ir_close(&source);
    return has_any ? found : (struct kernel_shared_sums){0};
}

void kernel_shared_sums_write(FILE *to, const struct kernel_shared_sums *sums, uint32_t dynamic_bytes)
{
    const uint32_t used = sums->fixed_bytes + dynamic_bytes + SPARE_BYTES;
    const uint32_t room = used < KERNEL_FIXED_SHARED_MAX ? (KERNEL_FIXED_SHARED_MAX - used) / KERNEL_SUM_PAIR_SIZE : 0;
    uint32_t pairs = 0;
    for (const struct kernel_shared_sum *sum = sums->of; sum < sums->of + sums->count; sum++) {
        const uint32_t count = MIN((sum->line ? sum->bytes : dynamic_bytes) / sums->element_size, room - pairs);
        if (count) fprintf(to, "%s X(%u, %uu, %uu)", pairs ? "" : "#define MYCEL_PAIRED(X)", sum->line, pairs, count);
        pairs += count;
    }
    if (pairs)
        fprintf(to, "\n#define MYCEL_PAIRS %u\n#define MYCEL_PAIRED_TYPE %s\n", pairs,
                sums->element_size == sizeof(float) ? "float" : "double");
}
