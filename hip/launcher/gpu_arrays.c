#include "hip/launcher/gpu_arrays.h"

#include <string.h>

enum {
    CHUNK_LEAST = 4096,
    SCAN_WORDS = 64,  // of a thread, unless the array needs more than SCAN_BLOCKS
    SCAN_BLOCKS = 1 << 16,
};

struct kernel_range gpu_array_reach(const struct launcher *l, uint32_t argument, const struct kernel_reach *reach,
                                    bool written)
{
    const uint64_t size = kernel_buffer_size(&l->step.launch, argument, 0);
    const uint64_t element = kernel_element_size(&l->step.launch.arguments[argument]);
    struct kernel_range r = kernel_ranges_hull((struct kernel_range){0}, &reach->written[argument], size);
    if (!written) r = kernel_ranges_hull(r, &reach->read[argument], size);
    const uint64_t end = (r.end + element - 1) / element * element;
    return (struct kernel_range){r.begin / element * element, end < size ? end : size};
}

void gpu_array_restore(struct launcher *l, const struct gpu_array *a, struct kernel_range r)
{
    if (a->given)
        gpu_stream_copy(l->gpu.streams, a->at + r.begin, a->given + r.begin, r.end - r.begin);
    else
        gpu_stream_fill(l->gpu.streams, a->at + r.begin, 0, r.end - r.begin);
}

// The last word may reach beyond the array, which at worst marks its chunk.
static void mark_chunks(struct launcher *l, const struct gpu_array *a, struct kernel_range r, uint64_t chunk,
                        uint8_t marks[GPU_ARRAY_MARKS])
{
    struct gpu_session *g = &l->gpu;
    const uint64_t words = (r.end - r.begin + 7) / 8;
    const uint64_t blocks = words / SCAN_WORDS / kernel_launch_threads(&l->step.launch) + 1;
    const struct kernel_call scan = {.first_block = blocks < SCAN_BLOCKS ? (uint32_t)blocks : SCAN_BLOCKS,
                                     .values = {(uintptr_t)a->at + r.begin,
                                                a->given ? (uintptr_t)a->given + r.begin : 0, words,
                                                (uint64_t)__builtin_ctzll(chunk / 8), (uintptr_t)a->marks}};
    gpu_stream_fill(g->streams, a->marks, 0, GPU_ARRAY_MARKS);
    launcher_image_launch(g, &l->code->gpu, 0, scan, scan.first_block);
    gpu_stream_download(g->streams, marks, a->marks, GPU_ARRAY_MARKS);
    (void)gpu_stream_wait(g->streams);
}

void gpu_array_take_changes(struct launcher *l, const struct gpu_array *a, struct kernel_range r, uint8_t *copy)
{
    const struct kernel_launch *launch = &l->step.launch;
    const uint64_t share = kernel_buffer_size(launch, a->argument, 0) / l->step.shards;
    const uint64_t base = r.begin / CHUNK_LEAST * CHUNK_LEAST;  // so that chunks cut no tile
    uint8_t marks[GPU_ARRAY_MARKS];
    uint64_t chunk = CHUNK_LEAST;
    while (chunk * GPU_ARRAY_MARKS < r.end - base) chunk *= 2;
    memset(marks, r.begin < r.end, sizeof marks);
    if (r.end - r.begin > 2 * share + CHUNK_LEAST) mark_chunks(l, a, (struct kernel_range){base, r.end}, chunk, marks);
    for (uint64_t k = 0; base + k * chunk < r.end; k++) {
        const uint64_t begin = k ? base + k * chunk : r.begin;
        if (!marks[k]) continue;
        while (base + k * chunk < r.end && marks[k]) k++;
        const uint64_t end = base + k * chunk < r.end ? base + k * chunk : r.end;
        gpu_stream_download(l->gpu.streams, copy + begin, a->at + begin, end - begin);
        gpu_array_restore(l, a, (struct kernel_range){begin, end});
        if (!gpu_stream_wait(l->gpu.streams)) return;
        kernel_changes_find(&l->changes, launch, &l->bundle.signature, a->argument, copy,
                            a->given ? l->buffers[a->argument] : NULL, begin, end);
    }
}
