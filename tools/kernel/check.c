// `mycel kernel check`: compiles for all targets, and compares some blocks on this machine's devices with the plain
// build, which also runs them with threads in reverse order. A kernel with a race usually differs there.
// Before that, blocks from all over the grid run with the buffers that their parts have on the mesh, and accesses to
// arrays are traced.
#include <string.h>

#include "hip/user/cpu/cpu_image.h"
#include "node/task/kernel/kernel_task.h"
#include "tools/cli/client.h"
#include "tools/cli/verbs.h"
#include "tools/kernel/launchers.h"

enum {
    CHECKED_BLOCKS = DEFAULT_KERNEL_CHECK_BLOCKS,
    TRACED_MS = 2000,
    CHECK_TIMEOUT_S = 60 * DEFAULT_KERNEL_CHECK_MINUTES
};

struct checking {
    struct call *call;
    struct kernel_run run;
    json_t *targets, *runs;
    struct core_hash reference;  // of the first run
    const char *different;       // the first run that differs from it, or NULL
    char scalar[KERNEL_WHY_SIZE];
};

// Compares what the run holds with the reference, and zeroes each `out` for the next.
static int compare_run(struct checking *c, const char *name)
{
    struct kernel_results results;
    char hex[2 * CORE_HASH_SIZE + 1];
    const int status = kernel_run_results(c->call, &c->run, &results);
    if (status) return status;
    const struct core_hash hash = kernel_results_hash(&results, &c->run.launch);
    kernel_results_free(&results);
    if (!json_array_size(c->runs)) c->reference = hash;
    hex_encode(hex, hash.bytes, sizeof hash.bytes);
    const bool same = hash_equal(&hash, &c->reference);
    json_t *row = json_pack("{s:s,s:s,s:b}", "device", name, "hash", hex, "same", same);
    json_array_append_new(c->runs, row);
    if (!same && !c->different) c->different = field_text(row, "device", "");
    return kernel_run_map_outs(c->call, &c->run, c->run.room);
}

static int check_on_cpu(struct checking *c, const struct kernel_image *image, bool reverse)
{
    const struct kernel_here how = {image, 1, reverse, args_seconds(&c->call->args, "timeout", CHECK_TIMEOUT_S)};
    char name[KERNEL_NAME_SIZE + 48];
    snprintf(name, sizeof name, "cpu (%s, %s%s)", image->target, image->vectorised ? "vectorised" : "thread by thread",
             reverse ? ", in reverse" : "");
    const int status = kernel_run_here(c->call, &c->run, &how);
    return status ? status : compare_run(c, name);
}

static int check_on_gpus(struct checking *c)
{
    struct launcher_gpu gpus[HIP_MAX_DEVICES];
    const uint64_t timeout_s = args_seconds(&c->call->args, "timeout", CHECK_TIMEOUT_S);
    const uint32_t count = launcher_gpus_find(gpus, HIP_MAX_DEVICES);
    int status = 0;
    if (count && c->run.undivided[0] && c->run.blocks < kernel_launch_blocks(&c->run.launch)) {
        output_note(&c->call->out, "No GPU is compared: it would have to run the whole grid. Give a smaller --over.");
        return 0;
    }
    for (uint32_t i = 0; i < count && !status; i++) {
        // Each block is a part, or an undivided grid is one.
        static struct kernel_launchers how;
        const bool whole = c->run.undivided[0];
        how = (struct kernel_launchers){.plan = {c->run.launch, whole ? 1 : kernel_launch_blocks(&c->run.launch)},
                                        .parts = whole ? 1 : c->run.blocks,
                                        .gpus = &gpus[i],
                                        .gpu_count = 1,
                                        .timeout_s = timeout_s};
        status = kernel_run_on_launchers(c->call, &c->run, &how);
        if (!status) status = compare_run(c, gpus[i].name);
    }
    return status;
}

// Leaves each `out` with room for the whole parts of the compared blocks.
static int check_parts(struct checking *c)
{
    static struct launcher_plan plan;
    struct kernel_run *run = &c->run;
    const int status = kernel_run_try_parts(c->call, run, args_seconds(&c->call->args, "timeout", CHECK_TIMEOUT_S));
    if (status) return status;
    if (!kernel_run_cut(run, &plan, KERNEL_TASK_PARTS)) return kernel_run_refuse_size(c->call, run);
    if (run->undivided[0])
        output_note(&c->call->out, "On the mesh, %s runs as one part: %s.", run->bundle.signature.name, run->undivided);
    return kernel_run_map_outs(c->call, run, launcher_first_block(&plan, launcher_part_of(&plan, run->blocks - 1) + 1));
}

static int check_all(struct checking *c)
{
    struct kernel_run *run = &c->run;
    const uint32_t local = kernel_cpu_targets(), simplest = local & -local;
    int status = check_parts(c);
    if (!status) status = kernel_run_try_races(c->call, run, TRACED_MS);
    run->request.plain = true;
    if (!status) status = kernel_run_compile(c->call, run, simplest);
    if (!status) status = check_on_cpu(c, &run->bundle.images[0], false);
    if (!status) status = check_on_cpu(c, &run->bundle.images[0], true);
    run->request.plain = false;
    if (!status) status = kernel_run_compile(c->call, run, KERNEL_ALL_TARGETS);
    memcpy(c->scalar, run->request.scalar, sizeof c->scalar);
    for (uint32_t i = 0; i < run->bundle.image_count && !status; i++) {
        const struct kernel_image *image = &run->bundle.images[i];
        json_array_append_new(c->targets, json_string(image->target));
        if (image->vectorised && local >> kernel_target_find(image->target) & 1) status = check_on_cpu(c, image, false);
    }
    return status ? status : check_on_gpus(c);
}

static void print_check(const struct checking *c)
{
    static const struct table_column columns[] = {{"DEVICE", false, 48}, {"HASH", false, 0}, {"", false, 0}};
    const struct kernel_run *run = &c->run;
    struct table table;
    char text[TEXT_SIZE];
    printf("%s compiles for x86-64, AVX2, AVX-512, NEON, NVIDIA (PTX) and %d targets of AMD\n",
           run->bundle.signature.name, __builtin_popcount(run->request.targets & kernel_targets_of(KERNEL_AMD)));
    if (c->scalar[0])
        printf("its CPU code is not vectorised: %s\n", c->scalar);
    else
        printf("its CPU code is vectorised\n");
    printf("\nthe first %s:\n", text_things(text, run->blocks, "block"));
    table_open(&table, columns, sizeof columns / sizeof *columns);
    for (size_t i = 0; i < json_array_size(c->runs); i++) {
        const json_t *row = json_array_get(c->runs, i);
        const bool same = field_true(row, "same");
        table_add(&table, TINT_NONE, "%s", field_text(row, "device", ""));
        table_add(&table, TINT_NONE, "%.16s", field_text(row, "hash", ""));
        table_add(&table, same ? TINT_GOOD : TINT_BAD, "%s", !i ? "reference" : same ? "same" : "differs");
    }
    table_print(&table, &c->call->out);
}

int command_kernel_check(struct call *call)
{
    static struct checking c;
    if (kernel_run_list(call)) return 0;
    c = (struct checking){.call = call, .targets = json_array(), .runs = json_array()};
    int status = kernel_run_open(call, &c.run, CHECKED_BLOCKS);
    if (!status) status = check_all(&c);
    json_t *report =
        status ? NULL
               : json_pack("{s:s,s:O,s:b,s:o,s:i,s:O}", "kernel", c.run.bundle.signature.name, "targets", c.targets,
                           "vectorised", !c.scalar[0], "why_not_vectorised", output_text(c.scalar[0] ? c.scalar : NULL),
                           "blocks", (int)c.run.blocks, "runs", c.runs);
    if (!status && !call->out.json) print_check(&c);
    if (!status && c.different) {
        output_error_with(&call->out, report, "VERIFY_FAILED",
                          "the result differs on %s: look for a race, a missing __syncthreads(), or shared memory that "
                          "is read before it is set",
                          c.different);
        status = core_error_exit(CORE_ERR_VERIFY_FAILED);
    }
    if (!status) status = kernel_run_try_shared(call, &c.run);
    if (!status && call->out.json) output_json(json_incref(report));
    json_decref(report);
    json_decref(c.targets);
    json_decref(c.runs);
    kernel_run_close(&c.run);
    return status;
}
