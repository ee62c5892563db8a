// Any bytes as a bundle, as a CPU image, and as a launch followed by its totals or changes. No image is run.
#include <stdlib.h>

#include "core/check.h"
#include "hip/user/cpu/cpu_image.h"
#include "hip/user/formats/changes.h"
#include "hip/user/formats/results.h"

static void read_totals(const struct kernel_launch *l, struct slice totals)
{
    struct kernel_results results;
    if (kernel_results_read(&results, l, totals)) return;
    FILE *nowhere = fopen("/dev/null", "w");
    kernel_results_json(nowhere, &results, l);
    kernel_results_text(nowhere, &results, l, 3, ", ");
    (void)kernel_results_hash(&results, l);
    fclose(nowhere);
    kernel_results_free(&results);
}

// Twice, so that each tile meets itself.
static void merge_changes(const struct kernel_launch *l, struct slice changes)
{
    static const struct kernel_signature signature;
    static uint8_t zeros[1 << 16];
    void *given[KERNEL_PARAMETERS_MAX];
    struct kernel_merge merge;
    char why[KERNEL_WHY_SIZE];
    for (uint32_t i = 0; i < KERNEL_PARAMETERS_MAX; i++) given[i] = zeros;
    if (kernel_changes_most(l) > sizeof zeros || kernel_merge_open(&merge, l, &signature, given)) return;
    if (!kernel_merge_add(&merge, changes, 0, 1, why)) check(!kernel_merge_add(&merge, changes, 1, 1, why));
    kernel_merge_close(&merge);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct kernel_bundle bundle;
    static struct kernel_launch launch;
    struct kernel_cpu cpu;
    struct slice again;
    if (!kernel_bundle_read(&bundle, (struct slice){data, size})) {
        check(!kernel_bundle_write(&bundle, &again) && again.size == size);
        free((void *)(uintptr_t)again.data);
    }
    if (!kernel_cpu_open(&cpu, (struct slice){data, size})) kernel_cpu_close(&cpu);
    struct reader r = reader_over(data, size);
    kernel_launch_read(&r, &launch);
    if (r.failed) return 0;
    for (uint32_t i = 0; i < launch.count; i++)
        check(kernel_buffer_size(&launch, i, kernel_launch_blocks(&launch)) <= KERNEL_BUFFER_MAX);
    read_totals(&launch, (struct slice){data + r.at, size - r.at});
    merge_changes(&launch, (struct slice){data + r.at, size - r.at});
    return 0;
}
