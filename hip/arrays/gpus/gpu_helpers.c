// Helper kernels (gpu_launch.h): mycel's own kernels for the work behind a user's launch, which would otherwise cost
// copies and waits. Only NVIDIA's GPUs have them (gpu_helpers.hip). The host does that work for all others.
#include <string.h>
#include <sys/param.h>

#include "hip/arrays/gpus/gpu_launch.h"

extern const char mycel_helpers_ptx[] __attribute__((visibility("hidden")));  // build/gpu_helpers.S

_Static_assert(sizeof(struct array_exact_sum) == KERNEL_FSUM_WORDS * sizeof(uint64_t) &&
                   (int)ARRAY_SUM_INFINITY == KERNEL_FSUM_INFINITY &&
                   (int)ARRAY_SUM_MINUS_INFINITY == KERNEL_FSUM_MINUS_INFINITY,
               "the kernels know an fsum");

// An error that isn't a refusal of the image comes again at the next call.
bool array_gpu_open_helpers(struct array_gpu *g)
{
    struct array_gpu_helpers *h = &g->helpers;
    struct gpu_device *device = &g->session.device;
    if (h->was_tried || device->amd || device->error) return h->marks;
    h->was_tried = true;
    const struct slice image = {(const uint8_t *)mycel_helpers_ptx, strlen(mycel_helpers_ptx)};
    if (gpu_module_open(&h->module, device, image)) {
        h->check = gpu_module_find(&h->module, "mycel_check_gaps");
        h->merge = gpu_module_find(&h->module, "mycel_merge_sums");
    }
    if (!gpu_device_take_error(device))
        h->marks = gpu_pinned_allocate(device, sizeof *h->marks * 2 * ARRAY_GPU_CHECKED);
    return h->marks;
}

static void launch_helper(struct array_gpu *g, struct gpu_function *f, uint32_t blocks, uint32_t threads,
                          void *arguments)
{
    gpu_function_launch(g->session.streams, f, (uint32_t[]){blocks, 1, 1}, (uint32_t[]){threads, 1, 1}, 0, arguments);
}

void array_gpu_check_gaps(struct array_gpu *g, const struct array_gpu_gap *gaps, uint32_t count, uint32_t *marks)
{
    memset(marks, 0, count * sizeof *marks);
    for (uint32_t first = 0; first < count; first += ARRAY_HELPER_GAPS) {
        struct array_check_args arguments = {.marks = marks + first};
        const uint32_t blocks = MIN(count - first, ARRAY_HELPER_GAPS);
        memcpy(arguments.gaps, gaps + first, blocks * sizeof *gaps);
        launch_helper(g, g->helpers.check, blocks, ARRAY_CHECKING_THREADS, &arguments);
    }
}

void array_gpu_merge_sums(struct array_gpu *g, const void *sums, void *elements, uint32_t count, uint32_t size)
{
    struct array_merge_args arguments = {sums, elements, count, size};
    launch_helper(g, g->helpers.merge, howmany(count, ARRAY_MERGING_THREADS), ARRAY_MERGING_THREADS, &arguments);
}
