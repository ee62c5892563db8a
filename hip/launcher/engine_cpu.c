// Engine for one CPU core. A kernel that leaves its buffers ends the process (hip/user/guards.h).
#include "hip/launcher/engine.h"
#include "hip/user/cpu_image.h"
#include "hip/user/guards.h"

struct cpu_engine {
    struct kernel_cpu image;
    struct kernel_launch launch;  // of `guards`, which need it to close
    struct kernel_guards guards;
};

static uint32_t run(struct launcher *l, uint32_t part, uint32_t most)
{
    (void)most;
    struct cpu_engine *e = l->engine;
    const uint32_t blocks = launcher_blocks(&l->plan, part);
    const uint64_t began_us = launcher_now_us();
    const struct kernel_call call = kernel_guards_begin(&e->guards, launcher_first_block(&l->plan, part), blocks);
    kernel_cpu_run(&e->image, &call, blocks, false);
    kernel_guards_check(&e->guards);
    kernel_guards_take_changes(&e->guards, &l->bundle.signature, &l->changes);
    return launcher_answer_part(l, part, launcher_now_us() - began_us, e->guards.buffers);
}

static bool bind(struct launcher *l)
{
    struct cpu_engine *e = l->engine;
    void *inputs[KERNEL_PARAMETERS_MAX];
    kernel_guards_close(&e->guards);
    e->launch = l->plan.launch;
    for (uint32_t i = 0; i < KERNEL_PARAMETERS_MAX; i++) inputs[i] = (void *)(uintptr_t)l->inputs[i];
    const struct kernel_argument *lacking =
        kernel_guards_open(&e->guards, &e->launch, inputs, launcher_blocks_most(&l->plan));
    return !lacking || launcher_fail(l, "lends too little memory for '%s'", lacking->name);
}

bool launcher_cpu_open(struct launcher *l)
{
    static struct cpu_engine e;
    const struct kernel_image *image = kernel_bundle_image(&l->bundle, kernel_cpu_targets());
    if (!image) return launcher_fail(l, "got no image for its processor; run the kernel again");
    const enum core_err err = kernel_cpu_open(&e.image, image->code);
    if (err) return launcher_fail(l, "can't load the image for %s: %s", image->target, core_error_text(err));
    kernel_guards_catch(&e.guards);
    l->engine = &e;
    l->bind = bind;
    l->run = run;
    return true;
}
