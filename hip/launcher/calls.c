#include <string.h>

#include "hip/launcher/launcher.h"

struct slice launcher_call_write(const struct launcher_plan *plan, uint32_t first, uint32_t count, uint32_t ahead,
                                 uint8_t bytes[LAUNCHER_CALL_SIZE])
{
    struct writer w = writer_over(bytes, LAUNCHER_CALL_SIZE);
    write_u32(&w, first);
    write_u32(&w, count);
    write_u32(&w, ahead);
    char *text = (char *)bytes + w.size;
    launcher_plan_write(plan, text);
    return (struct slice){bytes, w.size + strlen(text) + 1};
}

static uint64_t padded_size(const struct launcher_plan *plan, uint32_t argument, uint32_t part)
{
    return (launcher_buffer_size(plan, argument, launcher_blocks(plan, part)) + 7) / 8 * 8;
}

uint64_t launcher_record_least(const struct launcher_plan *plan, uint32_t part)
{
    uint64_t size = LAUNCHER_RECORD_HEAD;
    for (uint32_t i = 0; i < plan->launch.count; i++) size += padded_size(plan, i, part);
    return size;
}

uint64_t launcher_record_most(const struct launcher_plan *plan, uint32_t part)
{
    return launcher_record_least(plan, part) + (launcher_changes_most(&plan->launch) + 7) / 8 * 8;
}

enum core_err launcher_record_read(const struct launcher_plan *plan, uint32_t part, const struct writer *answer,
                                   size_t *at, struct launcher_record *out)
{
    if (answer->size - *at < LAUNCHER_RECORD_HEAD) return CORE_ERR_TRUNCATED;
    struct reader r = reader_over(answer->data + *at, LAUNCHER_RECORD_HEAD);
    out->took_us = read_u64(&r);
    const uint64_t size = read_u64(&r);
    const uint64_t buffers = launcher_record_least(plan, part) - LAUNCHER_RECORD_HEAD;
    if (size < buffers || size - buffers > launcher_changes_most(&plan->launch)) return CORE_ERR_MALFORMED;
    if (answer->size - *at - LAUNCHER_RECORD_HEAD < size + -size % 8) return CORE_ERR_TRUNCATED;
    *at += LAUNCHER_RECORD_HEAD;
    for (uint32_t i = 0; i < plan->launch.count; *at += padded_size(plan, i++, part))
        out->buffers[i] = answer->data + *at;
    out->changes = (struct slice){answer->data + *at, size - buffers};
    *at += size - buffers + -size % 8;
    return CORE_ERR_OK;
}
