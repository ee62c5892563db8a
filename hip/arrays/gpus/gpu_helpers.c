// Helper kernels (gpu_launch.h): mycel's own kernels for the work behind a user's launch, which would otherwise cost
// copies and waits. Only NVIDIA's GPUs have them (gpu_helpers.ptx). The host does that work for all others.
#include <string.h>
#include <sys/param.h>

#include "hip/arrays/gpus/gpu_launch.h"

// The condition makes the build depend on the file.
#if __has_include("hip/arrays/gpus/gpu_helpers.ptx")
__asm__(".pushsection .rodata\n.globl mycel_helpers_ptx\n.hidden mycel_helpers_ptx\n"
        "mycel_helpers_ptx: .incbin \"hip/arrays/gpus/gpu_helpers.ptx\"\n.byte 0\n.popsection");
#endif
extern const char mycel_helpers_ptx[] __attribute__((visibility("hidden")));

enum { GAPS_AT_ONCE = 16, CHECKING_THREADS = 1024, MERGING_THREADS = 32 };

struct check_arguments {
    uint8_t *marks;
    struct array_gpu_gap gaps[GAPS_AT_ONCE];
};

struct merge_arguments {
    const uint8_t *sums;
    uint8_t *elements;
    uint32_t count, size;
};

_Static_assert(sizeof(struct check_arguments) == 264 && sizeof(struct merge_arguments) == 24, "as in the PTX");
_Static_assert(KERNEL_FSUM_WORDS == 69 && KERNEL_FSUM_INFINITY == 1 && KERNEL_FSUM_MINUS_INFINITY == 2, "the same");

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
    if (!gpu_device_take_error(device)) h->marks = gpu_pinned_allocate(device, (size_t)2 * ARRAY_GPU_CHECKED);
    return h->marks;
}

static void launch_helper(struct array_gpu *g, struct gpu_function *f, uint32_t blocks, uint32_t threads,
                          void *arguments)
{
    gpu_function_launch(g->session.streams, f, (uint32_t[]){blocks, 1, 1}, (uint32_t[]){threads, 1, 1}, 0, arguments);
}

void array_gpu_check_gaps(struct array_gpu *g, const struct array_gpu_gap *gaps, uint32_t count, uint8_t *marks)
{
    memset(marks, 0, count);
    for (uint32_t first = 0; first < count; first += GAPS_AT_ONCE) {
        struct check_arguments arguments = {.marks = marks + first};
        const uint32_t blocks = MIN(count - first, GAPS_AT_ONCE);
        memcpy(arguments.gaps, gaps + first, blocks * sizeof *gaps);
        launch_helper(g, g->helpers.check, blocks, CHECKING_THREADS, &arguments);
    }
}

void array_gpu_merge_sums(struct array_gpu *g, const uint8_t *sums, uint8_t *elements, uint32_t count, uint32_t size)
{
    struct merge_arguments arguments = {.sums = sums, .count = count, .size = size};
    arguments.elements = elements;
    launch_helper(g, g->helpers.merge, howmany(count, MERGING_THREADS), MERGING_THREADS, &arguments);
}
