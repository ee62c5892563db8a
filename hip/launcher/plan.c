#include <string.h>

#include "core/check.h"
#include "hip/launcher/launcher.h"

enum {
    PARTS_USUAL = 1024,      // enough that unequal slots end together
    PART_THREADS = 1 << 20,  // in grids too large for that; so many fill a GPU
    PARTS_LEAST = 32,        // where each part costs more than its report:
    PARTS_OF_ARRAYS = 256,   // where a part may have to look at all of an array;
    OUT_BYTES = 1 << 20,     // an object of the store, of this size ..
    TOTAL_BYTES = 256 << 20  // .. or large totals, of which all parts together have so many bytes
};

uint32_t launcher_first_block(const struct launcher_plan *plan, uint32_t part)
{
    return (uint32_t)((uint64_t)kernel_launch_blocks(&plan->launch) * part / plan->parts);
}

uint32_t launcher_blocks(const struct launcher_plan *plan, uint32_t part)
{
    return launcher_first_block(plan, part + 1) - launcher_first_block(plan, part);
}

uint32_t launcher_part_of(const struct launcher_plan *plan, uint32_t block)
{
    return (uint32_t)((((uint64_t)block + 1) * plan->parts - 1) / kernel_launch_blocks(&plan->launch));
}

uint32_t launcher_blocks_most(const struct launcher_plan *plan)
{
    return (kernel_launch_blocks(&plan->launch) - 1) / plan->parts + 1;
}

uint64_t launcher_buffer_size(const struct launcher_plan *plan, uint32_t argument, uint32_t blocks)
{
    const struct kernel_argument *a = &plan->launch.arguments[argument];
    return a->kind <= KERNEL_INPUT || kernel_is_array(a) ? 0 : kernel_buffer_size(&plan->launch, argument, blocks);
}

uint64_t launcher_part_size(const struct launcher_plan *plan, uint32_t blocks)
{
    uint64_t size = 0;
    for (uint32_t i = 0; i < plan->launch.count; i++) size += launcher_buffer_size(plan, i, blocks);
    return size;
}

uint64_t launcher_changes_most(const struct kernel_launch *l)
{
    const uint64_t most = kernel_changes_most(l);
    return most < LAUNCHER_PART_MAX ? most : LAUNCHER_PART_MAX;
}

bool launcher_has_out(const struct launcher_plan *plan)
{
    return kernel_launch_has_arrays(&plan->launch) || launcher_part_size(plan, 1) > launcher_part_size(plan, 0);
}

static bool is_sound(const struct launcher_plan *plan)
{
    return plan->parts && plan->parts <= kernel_launch_blocks(&plan->launch) &&
           launcher_part_size(plan, launcher_blocks_most(plan)) <= LAUNCHER_PART_MAX;
}

static uint64_t at_least(uint64_t x, uint64_t least)
{
    return x > least ? x : least;
}

bool launcher_plan_cut(struct launcher_plan *plan, uint32_t most)
{
    const uint32_t blocks = kernel_launch_blocks(&plan->launch);
    const uint64_t totals = launcher_part_size(plan, 0), changes = kernel_changes_most(&plan->launch);
    const uint64_t out = launcher_part_size(plan, blocks) - totals + changes;
    const uint64_t usual = changes ? PARTS_OF_ARRAYS : PARTS_USUAL;
    uint64_t parts = at_least(plan->launch.over / PART_THREADS, PARTS_USUAL);
    if (totals * parts > TOTAL_BYTES) parts = at_least(TOTAL_BYTES / totals, PARTS_LEAST);
    if (out) parts = at_least(out / OUT_BYTES, PARTS_LEAST);
    if (out && parts > usual) parts = at_least(out / (LAUNCHER_PART_MAX / 16), usual);
    if (parts > most) parts = most;
    plan->parts = parts < blocks ? (uint32_t)parts : blocks;
    return is_sound(plan);
}

void launcher_plan_write(const struct launcher_plan *plan, char text[LAUNCHER_PLAN_TEXT])
{
    uint8_t bytes[LAUNCHER_PLAN_TEXT / 2];
    struct writer w = writer_over(bytes, sizeof bytes);
    write_u32(&w, plan->parts);
    kernel_launch_write(&w, &plan->launch);
    check(!w.overflowed);
    hex_encode(text, bytes, w.size);
}

bool launcher_plan_read(struct launcher_plan *plan, const char *text)
{
    uint8_t bytes[LAUNCHER_PLAN_TEXT / 2];
    const size_t size = strlen(text) / 2;
    if (size > sizeof bytes || !hex_decode(bytes, size, text)) return false;
    struct reader r = reader_over(bytes, size);
    plan->parts = read_u32(&r);
    kernel_launch_read(&r, &plan->launch);
    return reader_finished(&r) && is_sound(plan);
}
