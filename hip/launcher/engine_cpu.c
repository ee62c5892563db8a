// The engine on one core. A kernel that leaves its buffers ends the process (hip/user/cpu/guards.h). Any access beyond
// a shard's rows must fault, but a guard begins with a page. So a shard that doesn't fill whole pages runs twice: as it
// is mapped, with a guard in front, for nothing; and then as a copy that ends at a guard.
#include <string.h>

#include "hip/launcher/engine.h"
#include "hip/user/cpu/guards.h"

static bool load_image(struct launcher *c)
{
    const struct kernel_image *image = kernel_bundle_image(&c->bundle, kernel_cpu_targets());
    if (c->code->cpu.memory) return true;
    if (!image) return launcher_fail(c, "got no image for its processor; run the kernel again");
    const enum core_err err = kernel_cpu_open(&c->code->cpu, image->code);
    return !err || launcher_fail(c, "can't load the image for %s: %s", image->target, core_error_text(err));
}

// `counts`: the kernel changes the call's totals, if it has them; otherwise the guards have their own.
static bool open_guards(struct launcher *c, struct kernel_guards *g, bool counts)
{
    const struct kernel_launch *l = &c->step.launch;
    void *given[KERNEL_PARAMETERS_MAX] = {0};
    for (uint32_t i = 0; i < l->count; i++)
        if (counts || !kernel_is_total(&l->arguments[i])) given[i] = c->buffers[i];
    const struct kernel_argument *lacking = kernel_guards_open(g, l, given, launcher_step_blocks_most(&c->step));
    g->split = c->step.split;
    return !lacking || launcher_fail(c, "lends too little memory for '%s'", lacking->name);
}

// The last shard has the zeros that align the array, too.
static uint64_t bytes_of(const struct launcher *c, uint32_t argument, uint32_t shard)
{
    const struct launcher_step *s = &c->step;
    return shard + 1 < s->shards ? launcher_step_bytes(s, argument, shard)
                                 : s->launch.arguments[argument].value - launcher_step_offset(s, argument, shard);
}

static bool is_ragged(const struct launcher *c, uint32_t argument, uint32_t shard)
{
    return c->step.split >> argument & 1 && kernel_memory_padding(bytes_of(c, argument, shard));
}

struct pass {
    const struct launcher_part *shard;
    uint32_t skipped, blocks;  // of the shard
    bool copies;               // of ragged rows
};

// False: no memory.
static bool run_pass(struct launcher *c, struct kernel_guards *g, struct pass p)
{
    const struct launcher_step *s = &c->step;
    const uint32_t number = p.shard->number;
    void *copies[KERNEL_PARAMETERS_MAX] = {0};
    for (uint32_t i = 0; i < s->launch.count; i++) {
        if (!(s->split >> i & 1)) continue;
        const struct launcher_memory *m = p.shard->memories[i];
        if (p.copies && is_ragged(c, i, number)) {
            copies[i] = kernel_memory_map_apart(bytes_of(c, i, number), s->launch.arguments[i].value, false);
            if (!copies[i]) return launcher_fail(c, "lends too little memory for a shard");
            memcpy(copies[i], m->data, m->size);
            (void)kernel_memory_seal(copies[i], bytes_of(c, i, number));
        }
        // The kernel gets the address that row 0 would have.
        g->buffers[i] =
            (void *)((copies[i] ? (uintptr_t)copies[i] : (uintptr_t)m->data) - launcher_step_offset(s, i, number));
    }
    struct kernel_call call =
        kernel_guards_begin(g, launcher_step_first_block(s, number), launcher_step_blocks(s, number));
    call.first_block += p.skipped;
    kernel_cpu_run(&c->code->cpu, &call, p.blocks, false);
    kernel_guards_check(g);
    for (uint32_t i = 0; i < s->launch.count; i++)
        if (copies[i]) kernel_memory_unmap_apart(copies[i], bytes_of(c, i, number), s->launch.arguments[i].value);
    return true;
}

// Runs passes whose results are dropped.
static bool try_passes(struct launcher *c, const struct pass *passes, uint32_t count)
{
    static struct kernel_guards g;  // the handler of faults keeps its address
    bool ran = open_guards(c, &g, false);
    kernel_guards_catch(&g);
    for (uint32_t k = 0; k < count && ran; k++) ran = run_pass(c, &g, passes[k]);
    kernel_guards_close(&g);
    g.launch = &c->step.launch;
    return ran;
}

void launcher_cpu_probe(struct launcher *c, const struct launcher_part *shard)
{
    const uint32_t last = launcher_step_blocks(&c->step, shard->number) - 1;
    const struct pass ends[] = {{shard, 0, 1, false}, {shard, last, 1, true}};
    if (load_image(c)) (void)try_passes(c, ends, 2);
}

static bool run_part(struct launcher *c, struct kernel_guards *g, const struct launcher_part *part)
{
    const uint64_t began_us = launcher_now_us();
    const uint32_t blocks = launcher_step_blocks(&c->step, part->number);
    bool hides_rows_in_front = false;
    for (uint32_t i = 0; i < c->step.launch.count && part->number; i++)
        hides_rows_in_front |= is_ragged(c, i, part->number);
    if (hides_rows_in_front) {
        if (!try_passes(c, &(struct pass){part, 0, blocks, false}, 1)) return false;
        kernel_guards_catch(g);
    }
    if (!run_pass(c, g, (struct pass){part, 0, blocks, true})) return false;
    kernel_guards_take_changes(g, &c->bundle.signature, &c->changes);
    const uint64_t took_us = launcher_now_us() - began_us;
    c->took_us += took_us;
    return c->deliver(c, part, took_us, g->buffers);
}

enum launcher_end launcher_cpu_run(struct launcher *c)
{
    static struct kernel_guards g;
    if (!load_image(c) || !open_guards(c, &g, true)) return LAUNCHER_REFUSED;
    kernel_guards_catch(&g);
    const uint64_t due_us = launcher_now_us() + c->limit_us;
    while (c->ran < c->count && (!c->ran || launcher_now_us() < due_us))
        if (!run_part(c, &g, &c->parts[c->ran++])) return LAUNCHER_REFUSED;
    kernel_guards_close(&g);
    g.launch = &c->step.launch;
    return LAUNCHER_RAN;
}
