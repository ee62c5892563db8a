#include "hip/launcher/gpu_arrays.h"

enum {
    CHUNK_LEAST = 4096,
    SCAN_WORDS = 64,  // of a thread, unless the array needs more than SCAN_BLOCKS
    SCAN_BLOCKS = 1 << 16,
};

#define CALL(b, function, ...) (*(b)->error = *(b)->error ? *(b)->error : (b)->driver->function(__VA_ARGS__))

static uint64_t start_of(const struct gpu_buffers *b, uint32_t argument)
{
    return b->ends[argument] - kernel_buffer_size(b->launch, argument, 0);
}

static void restore(const struct gpu_buffers *b, uint32_t argument, uint64_t begin, uint64_t end)
{
    uint8_t *at = b->memory + start_of(b, argument) + begin;
    if (b->given[argument])
        CALL(b, copy, at, b->given[argument] + begin, end - begin, b->stream);
    else
        CALL(b, set, at, 0, end - begin, b->stream);
}

void gpu_arrays_reset(const struct gpu_buffers *b)
{
    for (uint32_t i = 0; i < b->launch->count; i++)
        if (kernel_is_array(&b->launch->arguments[i])) restore(b, i, 0, kernel_buffer_size(b->launch, i, 0));
}

// Returns the bytes of a chunk. The last word may reach beyond the array, which at worst marks its chunk.
static uint64_t mark_chunks(const struct gpu_buffers *b, uint32_t argument, uint8_t marks[GPU_ARRAY_MARKS])
{
    const uint32_t threads = kernel_launch_threads(b->launch), x = b->launch->block_x;
    const uint64_t size = kernel_buffer_size(b->launch, argument, 0), words = (size + 7) / 8;
    const uint64_t blocks = words / SCAN_WORDS / threads + 1;
    uint64_t chunk = CHUNK_LEAST;
    while (chunk * GPU_ARRAY_MARKS < size) chunk *= 2;
    struct kernel_call scan = {.first_block = blocks < SCAN_BLOCKS ? (uint32_t)blocks : SCAN_BLOCKS,
                               .values = {(uintptr_t)(b->memory + start_of(b, argument)), (uintptr_t)b->given[argument],
                                          words, (uint64_t)__builtin_ctzll(chunk / 8), (uintptr_t)b->marks}};
    CALL(b, set, b->marks, 0, GPU_ARRAY_MARKS, b->stream);
    CALL(b, launch, b->function, scan.first_block, 1, 1, x, threads / x, 1, 0, b->stream, (void *[]){&scan}, NULL);
    CALL(b, download, marks, b->marks, GPU_ARRAY_MARKS, b->stream);
    CALL(b, stream_wait, b->stream);
    return chunk;
}

static void take_changes(const struct gpu_buffers *b, struct launcher *l, uint32_t argument, uint8_t *copy)
{
    uint8_t marks[GPU_ARRAY_MARKS] = {0};
    const uint64_t size = kernel_buffer_size(b->launch, argument, 0), start = start_of(b, argument);
    const uint64_t chunk = mark_chunks(b, argument, marks);
    for (uint64_t k = 0; k * chunk < size; k++) {
        const uint64_t begin = k * chunk;
        if (!marks[k]) continue;
        while (k * chunk < size && marks[k]) k++;
        const uint64_t end = k * chunk < size ? k * chunk : size;
        CALL(b, download, copy + start + begin, b->memory + start + begin, end - begin, b->stream);
        restore(b, argument, begin, end);
        if (CALL(b, stream_wait, b->stream)) return;
        kernel_changes_find(&l->changes, b->launch, &l->bundle.signature, argument, copy + start, b->on_host[argument],
                            begin, end);
    }
}

void gpu_buffers_fetch(const struct gpu_buffers *b, struct launcher *l, uint8_t *copy)
{
    uint64_t at = 0;
    for (uint32_t i = 0; i < b->launch->count; i++) {
        if (!kernel_is_array(&b->launch->arguments[i])) continue;
        CALL(b, download, copy + at, b->memory + at, start_of(b, i) - at, b->stream);
        take_changes(b, l, i, copy);
        at = b->ends[i];
    }
    CALL(b, download, copy + at, b->memory + at, b->size - at, b->stream);
}
