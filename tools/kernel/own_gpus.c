// `mycel kernel run --here --on gpu`, and `--on all`: chooses this machine's devices, and cuts the grid for them. The
// kernel is the user's own, so a GPU that drives a screen takes part, too.
#include <sched.h>
#include <string.h>

#include "hip/launcher/gpu_list.h"
#include "hip/user/cpu/cpu_image.h"
#include "node/task/kernel/kernel_task.h"
#include "tools/kernel/launchers.h"

// Each GPU's launcher keeps one core, as on the mesh.
static uint32_t cores_beside(uint32_t gpus)
{
    cpu_set_t set;
    const uint32_t cores = sched_getaffinity(0, sizeof set, &set) ? 1 : (uint32_t)CPU_COUNT(&set);
    return cores > gpus ? cores - gpus : 1;
}

static int cut_and_run(struct call *call, struct kernel_run *run, struct kernel_launchers *how)
{
    if (!kernel_run_cut(run, &how->plan, KERNEL_TASK_PARTS)) return kernel_run_refuse_size(call, run);
    // One part spares a single GPU the pauses between parts. Arrays keep theirs, whose merge shows races.
    const bool alone = how->gpu_count == 1 && !how->cores;
    const bool has_only_outs = launcher_has_out(&how->plan) && !kernel_launch_has_arrays(&run->launch);
    if (alone && has_only_outs && !launcher_plan_cut(&how->plan, 1) &&
        !kernel_run_cut(run, &how->plan, KERNEL_TASK_PARTS))
        return kernel_run_refuse_size(call, run);
    if (run->undivided[0] && !alone)
        output_note(&call->out, "%s runs as one part, on one GPU: %s.", run->bundle.signature.name, run->undivided);
    if (how->plan.parts == 1) {
        how->gpu_count = 1;
        how->cores = 0;
    }
    how->parts = how->plan.parts;
    return kernel_run_on_launchers(call, run, how);
}

static int run_on_list(struct call *call, struct kernel_run *run, const struct gpu_list *gpus, bool with_cores,
                       struct kernel_launchers *how)
{
    *how = (struct kernel_launchers){.gpus = gpus->of,
                                     .gpu_count = gpus->count,
                                     .cores = with_cores ? cores_beside(gpus->count) : 0,
                                     .timeout_s = args_seconds(&call->args, "timeout", 0),
                                     .may_leave_out = gpus->count > 1 || with_cores};
    int status = cut_and_run(call, run, how);
    if (!how->is_foreign) return status;
    status = kernel_run_scatter_outs(call, run);
    return status ? status : cut_and_run(call, run, how);
}

// Only a GPU's launcher opens it, so a GPU that refuses shows late. The run then begins again without it.
int kernel_run_on_own_gpus(struct call *call, struct kernel_run *run, bool with_cores)
{
    static struct kernel_launchers how;
    static struct gpu_list gpus;
    gpu_list_find(&gpus);
    if (gpus.unusable[0] && (gpus.count || with_cores)) output_note(&call->out, "left out: %s", gpus.unusable);
    if (!gpus.count && !with_cores) {
        output_error(&call->out, core_error_name(CORE_ERR_NOT_FOUND), "this machine has no usable GPU; %s",
                     gpus.unusable[0] ? gpus.unusable : "'mycel hw' lists its devices");
        return core_error_exit(CORE_ERR_NOT_FOUND);
    }
    const uint32_t cpu = UINT32_C(1) << (31 - __builtin_clz(kernel_cpu_targets()));
    if (gpus.count) run->request.takes_interim = false;
    int status = gpus.count ? kernel_run_compile(call, run, cpu | gpu_list_targets(&gpus)) : 0;
    while (!status && gpus.count) {
        status = run_on_list(call, run, &gpus, with_cores, &how);
        if (!how.left_out) return status;
        const size_t index = (size_t)(how.left_out - gpus.of);
        memmove(&gpus.of[index], &gpus.of[index + 1], (--gpus.count - index) * sizeof *gpus.of);
        status = kernel_run_map_outs(call, run, run->room);
    }
    return status ? status : kernel_run_on_own_cores(call, run);
}
