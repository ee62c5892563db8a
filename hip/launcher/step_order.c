#include <stdio.h>
#include <string.h>

#include "gossip/reduce/patch.h"
#include "hip/launcher/step.h"

enum { NUMBER_TEXT_MAX = 512, ALIGNMENT_MAX = 16, ROWS_SIZE = 8 };

uint32_t launcher_step_first_block(const struct launcher_step *s, uint32_t shard)
{
    const uint64_t blocks = kernel_launch_blocks(&s->launch);
    if (shard == s->shards) return (uint32_t)blocks;
    return (uint32_t)(s->shard_blocks ? (uint64_t)shard * s->shard_blocks : blocks * shard / s->shards);
}

uint32_t launcher_step_blocks(const struct launcher_step *s, uint32_t shard)
{
    return launcher_step_first_block(s, shard + 1) - launcher_step_first_block(s, shard);
}

uint32_t launcher_step_blocks_most(const struct launcher_step *s)
{
    const uint32_t blocks = kernel_launch_blocks(&s->launch);
    return s->shard_blocks && s->shard_blocks < blocks ? s->shard_blocks : (blocks - 1) / s->shards + 1;
}

uint64_t launcher_step_offset(const struct launcher_step *s, uint32_t argument, uint32_t shard)
{
    const uint64_t threads = kernel_launch_threads(&s->launch);
    const uint64_t rows = shard == s->shards ? s->launch.over : launcher_step_first_block(s, shard) * threads;
    const bool is_split = s->split >> argument & 1;
    return rows * (is_split ? s->inputs[argument].row_bytes : kernel_buffer_size(&s->launch, argument, 1) / threads);
}

uint64_t launcher_step_bytes(const struct launcher_step *s, uint32_t argument, uint32_t shard)
{
    return launcher_step_offset(s, argument, shard + 1) - launcher_step_offset(s, argument, shard);
}

bool launcher_step_takes(const struct kernel_launch *l)
{
    for (const struct kernel_argument *a = l->arguments; a < l->arguments + l->count; a++)
        if (a->kind == KERNEL_OUT && l->axes[0]) return false;
    return true;
}

void launcher_step_read_head(struct reader *r, uint32_t *flags, struct kernel_launch *l)
{
    *flags = read_u8(r);
    const struct slice bytes = read_slice(r, KERNEL_LAUNCH_BYTES_MAX);
    struct reader inner = reader_over(bytes.data, bytes.size);
    kernel_launch_read(&inner, l);
    r->failed |= !reader_finished(&inner) || !launcher_step_takes(l);
}

static bool is_cut_sound(const struct launcher_step *s)
{
    const uint32_t blocks = kernel_launch_blocks(&s->launch);
    if (!s->shards || s->shards > blocks) return false;
    return !s->shard_blocks || (!s->launch.axes[0] && s->shards == (blocks - 1) / s->shard_blocks + 1);
}

static void read_input(struct reader *r, struct launcher_step *s, uint32_t argument)
{
    struct launcher_input *input = &s->inputs[argument];
    const uint64_t size = s->launch.arguments[argument].value, over = s->launch.over;
    uint8_t source = read_u8(r);
    if (source == LAUNCHER_PATCHED && s->launch.arguments[argument].kind == KERNEL_INOUT) {
        input->patch = read_slice(r, PATCH_MOST);
        source = LAUNCHER_WHOLE;
    }
    r->failed |= source > (kernel_is_array(&s->launch.arguments[argument]) ? LAUNCHER_WHOLE : LAUNCHER_ROWS);
    if (r->failed) return;
    input->source = (enum launcher_source)source;
    if (source == LAUNCHER_INLINE) {
        input->bytes = read_slice(r, size);
        r->failed |= size - input->bytes.size > LAUNCHER_PADDED;
        return;
    }
    input->index = s->input_count++;
    if (source != LAUNCHER_ROWS) return;
    s->split |= UINT32_C(1) << argument;
    input->row_bytes = read_u64(r);
    const bool fits = input->row_bytes && input->row_bytes <= size / over;
    r->failed |= !s->shard_blocks || !fits || size - input->row_bytes * over >= ALIGNMENT_MAX;
}

// Turns the launch of a single row into that of `rows`. False: it is no such launch, or they exceed a limit.
static bool stretch(struct launcher_step *s, uint64_t rows)
{
    char why[KERNEL_WHY_SIZE];
    if (s->launch.over != 1 || !s->split || kernel_launch_has_arrays(&s->launch)) return false;
    s->launch.over = rows;
    for (uint32_t i = 0; i < s->launch.count; i++) {
        if (!(s->split >> i & 1)) continue;
        uint64_t *size = &s->launch.arguments[i].value;
        const uint64_t row = s->inputs[i].row_bytes, bits = *size | ALIGNMENT_MAX;
        const uint64_t alignment = *size == row ? 1 : bits & -bits;  // the padded row is a multiple of it
        if (rows > KERNEL_BUFFER_MAX / row) return false;
        *size = (rows * row + alignment - 1) / alignment * alignment;
    }
    if (kernel_launch_check(&s->launch, why)) return false;
    s->shard_blocks = kernel_launch_blocks(&s->launch);
    return true;
}

void launcher_step_set_rows(uint8_t *arguments, size_t size, uint64_t rows)
{
    struct writer w = writer_over(arguments + size - ROWS_SIZE, ROWS_SIZE);
    write_u64(&w, rows);
}

enum core_err launcher_step_read(struct launcher_step *s, struct slice arguments)
{
    struct reader r = reader_over(arguments.data, arguments.size);
    uint32_t counts_rows = 0;  // a bit for each such number
    bool numbers_fit = true;
    launcher_step_read_head(&r, &s->flags, &s->launch);
    s->shards = read_u32(&r);
    s->shard_blocks = read_u32(&r);
    s->seconds = read_u32(&r);
    s->split = 0;
    s->output_count = kernel_launch_has_arrays(&s->launch);
    s->input_count = 1;
    if (r.failed || !s->seconds || !is_cut_sound(s)) return CORE_ERR_MALFORMED;
    for (uint32_t i = 0; i < s->launch.count && !r.failed; i++) {
        struct kernel_argument *a = &s->launch.arguments[i];
        s->inputs[i] = (struct launcher_input){0};
        s->output_count += a->kind == KERNEL_OUT;
        if (kernel_is_sent(a)) read_input(&r, s, i);
        const struct slice text = a->kind == KERNEL_NUMBER ? read_slice(&r, UINT32_MAX) : (struct slice){0};
        const bool is_rows = s->flags & LAUNCHER_OWN_ROWS && text.size == 5 && memcmp(text.data, "rows", 5) == 0;
        counts_rows |= (uint32_t)is_rows << i;
        if (!text.size || is_rows) continue;
        numbers_fit = numbers_fit && text.size <= NUMBER_TEXT_MAX && !text.data[text.size - 1] &&
                      kernel_number_read((const char *)text.data, a->type, &a->value);
    }
    if (s->flags & LAUNCHER_OWN_ROWS) {
        char text[24];
        s->source = read_slice(&r, r.size);
        const uint64_t rows = read_u64(&r);
        r.failed = r.failed || !stretch(s, rows);
        snprintf(text, sizeof text, "%llu", (unsigned long long)rows);
        for (struct kernel_argument *a = s->launch.arguments; counts_rows; a++, counts_rows >>= 1)
            if (counts_rows & 1) numbers_fit &= kernel_number_read(text, a->type, &a->value);
    }
    return !reader_finished(&r) ? CORE_ERR_MALFORMED : numbers_fit ? CORE_ERR_OK : CORE_ERR_USAGE;
}
