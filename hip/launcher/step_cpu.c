// A step's shards on one core. The totals go on over all of them. Any access beyond a shard's rows must fault, but a
// guard begins with a page. So a shard that doesn't fill whole pages runs twice: as it is mapped, with a guard in
// front, for nothing; and then as a copy that ends at a guard.
#include <string.h>

#include "hip/launcher/step_engine.h"
#include "hip/user/guards.h"

static bool load_image(struct step_call *c)
{
    const struct kernel_image *image = kernel_bundle_image(&c->l->bundle, kernel_cpu_targets());
    if (c->bundle->cpu.memory) return true;
    if (!image) return launcher_fail(c->l, "got no image for its processor; run the kernel again");
    const enum core_err err = kernel_cpu_open(&c->bundle->cpu, image->code);
    return !err || launcher_fail(c->l, "can't load the image for %s: %s", image->target, core_error_text(err));
}

// `counts`: the kernel changes the call's totals; otherwise the guards have their own.
static bool open_guards(struct step_call *c, struct kernel_guards *g, bool counts)
{
    const struct kernel_launch *l = &c->step.launch;
    void *given[KERNEL_PARAMETERS_MAX] = {0};
    for (uint32_t i = 0; i < l->count; i++)
        if (counts || !kernel_is_total(&l->arguments[i])) given[i] = c->buffers[i];
    const struct kernel_argument *lacking = kernel_guards_open(g, l, given, launcher_step_blocks_most(&c->step));
    g->split = c->step.split;
    return !lacking || launcher_fail(c->l, "lends too little memory for '%s'", lacking->name);
}

// The last shard has the zeros that align the array, too.
static uint64_t bytes_of(const struct step_call *c, uint32_t argument, uint32_t shard)
{
    const struct launcher_step *s = &c->step;
    return shard + 1 < s->shards ? launcher_step_bytes(s, argument, shard)
                                 : s->launch.arguments[argument].value - launcher_step_offset(s, argument, shard);
}

static bool is_ragged(const struct step_call *c, uint32_t argument, uint32_t shard)
{
    return c->step.split >> argument & 1 && kernel_memory_padding(bytes_of(c, argument, shard));
}

struct pass {
    const struct step_shard *shard;
    uint32_t skipped, blocks;  // of the shard
    bool copies;               // of ragged rows
};

// False: no memory.
static bool run_pass(struct step_call *c, struct kernel_guards *g, struct pass p)
{
    const struct launcher_step *s = &c->step;
    const uint32_t number = p.shard->number;
    void *copies[KERNEL_PARAMETERS_MAX] = {0};
    for (uint32_t i = 0; i < s->launch.count; i++) {
        if (!(s->split >> i & 1)) continue;
        const struct step_memory *m = p.shard->rows[i];
        if (p.copies && is_ragged(c, i, number)) {
            copies[i] = kernel_memory_map_apart(bytes_of(c, i, number), s->launch.arguments[i].value, false);
            if (!copies[i]) return launcher_fail(c->l, "lends too little memory for a shard");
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
    kernel_cpu_run(&c->bundle->cpu, &call, p.blocks, false);
    kernel_guards_check(g);
    for (uint32_t i = 0; i < s->launch.count; i++)
        if (copies[i]) kernel_memory_unmap_apart(copies[i], bytes_of(c, i, number), s->launch.arguments[i].value);
    return true;
}

// Runs passes whose results are dropped.
static bool try_passes(struct step_call *c, const struct pass *passes, uint32_t count)
{
    static struct kernel_guards g;  // the handler of faults keeps its address
    bool ran = open_guards(c, &g, false);
    kernel_guards_catch(&g);
    for (uint32_t k = 0; k < count && ran; k++) ran = run_pass(c, &g, passes[k]);
    kernel_guards_close(&g);
    g.launch = &c->step.launch;
    return ran;
}

void step_cpu_probe(struct step_call *c, const struct step_shard *shard)
{
    const uint32_t last = launcher_step_blocks(&c->step, shard->number) - 1;
    const struct pass ends[] = {{shard, 0, 1, false}, {shard, last, 1, true}};
    if (load_image(c)) (void)try_passes(c, ends, 2);
}

static bool run_shard(struct step_call *c, struct kernel_guards *g, const struct step_shard *shard)
{
    const struct kernel_launch *l = &c->step.launch;
    const uint32_t blocks = launcher_step_blocks(&c->step, shard->number);
    bool hides_rows_in_front = false;
    for (uint32_t i = 0; i < l->count && shard->number; i++) hides_rows_in_front |= is_ragged(c, i, shard->number);
    if (hides_rows_in_front) {
        if (!try_passes(c, &(struct pass){shard, 0, blocks, false}, 1)) return false;
        kernel_guards_catch(g);
    }
    if (!run_pass(c, g, (struct pass){shard, 0, blocks, true})) return false;
    for (uint32_t i = 0; i < l->count; i++)
        if (l->arguments[i].kind == KERNEL_OUT && !step_out_save(c, shard, i, g->buffers[i])) return false;
    kernel_guards_take_changes(g, &c->l->bundle.signature, &c->l->changes);
    return step_changes_save(c, shard);
}

enum step_end step_cpu_run(struct step_call *c)
{
    static struct kernel_guards g;
    if (!load_image(c) || !open_guards(c, &g, true)) return STEP_REFUSED;
    kernel_guards_catch(&g);
    const uint64_t began_us = launcher_now_us();
    while (c->ran < c->count && c->took_us < LAUNCHER_STEP_MS * UINT64_C(1000)) {
        if (!run_shard(c, &g, &c->shards[c->ran++])) return STEP_REFUSED;
        c->took_us = launcher_now_us() - began_us;
    }
    kernel_guards_close(&g);
    g.launch = &c->step.launch;
    return STEP_RAN;
}
