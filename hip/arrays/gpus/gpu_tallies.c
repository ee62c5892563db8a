// The tally list of a GPU's share (gpu_launch.h). A float's exact total lies in its entry (hip/user/device/sums.inc),
// and the entries are downloaded in windows.
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "hip/arrays/common/tally.h"
#include "hip/arrays/gpus/gpu_launch.h"

enum {
    WINDOW_ELEMENT_BYTES = 64 << 10,
    FLOAT_WORDS = 5,
    DOUBLE_WORDS = 34,
    FLOAT_LOWEST = -149,  // the exponent of the words' lowest bit
    DOUBLE_LOWEST = -1074,
};

struct sum_entry {
    uint64_t stamp;
    double high, low;
    uint32_t halves[];  // of its words
};

struct entry_window {
    const struct array_gpu_share *share;
    const struct mycel_array *array;
    struct array_gpu_sums sums;
    struct kernel_range bytes;  // of the array, whose entries it has
    uint8_t *entries;
};

// NULL: the element has none, or the GPU has failed.
static const struct sum_entry *find_entry(struct entry_window *w, uint64_t offset, uint32_t size)
{
    struct gpu_session *session = &w->share->gpu->session;
    if (offset < w->sums.bytes.begin || offset + size > w->sums.bytes.end) return NULL;
    if (offset < w->bytes.begin || offset + size > w->bytes.end) {
        w->bytes = (struct kernel_range){offset, MIN(offset + WINDOW_ELEMENT_BYTES, w->sums.bytes.end)};
        gpu_stream_download(session->streams, w->entries,
                            w->sums.entries + (offset - w->sums.bytes.begin) * w->sums.scale,
                            (w->bytes.end - offset) * w->sums.scale);
        (void)gpu_stream_wait(session->streams);
    }
    return session->device.error ? NULL : (const void *)(w->entries + (offset - w->bytes.begin) * w->sums.scale);
}

static uint32_t find_terms(void *window, const uint8_t *element, uint32_t size, double terms[TALLY_TERMS_MAX])
{
    struct entry_window *w = window;
    const bool is_float = size == sizeof(float);
    const struct sum_entry *e = find_entry(w, (uint64_t)(element - w->array->memory.bytes), size);
    uint32_t count = 0;
    terms[0] = is_float ? *(const float *)(const void *)element : *(const double *)(const void *)element;
    if (!e || e->stamp != w->sums.stamp) return 1;
    if (!isnan(e->low) && e->low != 0) terms[count++] = e->low;
    for (int k = 0; isnan(e->low) && isfinite(e->high) && k < 2 * (is_float ? FLOAT_WORDS : DOUBLE_WORDS); k++)
        if (e->halves[k])
            terms[count++] = copysign(ldexp(e->halves[k], 32 * k + (is_float ? FLOAT_LOWEST : DOUBLE_LOWEST)), e->high);
    if (!isnan(e->low) || !count) terms[count++] = e->high;
    return count;
}

bool array_gpu_collect_tally(const struct array_gpu_share *s, uint32_t operand, struct writer *list)
{
    struct mycel_array *a = s->op->operands[operand].array;
    struct entry_window w = {.share = s, .array = a, .sums = array_gpu_sums_of(s, a)};
    w.entries = malloc(WINDOW_ELEMENT_BYTES * w.sums.scale);
    const bool is_collected = w.entries && tally_collect(list, s->op, operand, a->memory.bytes, find_terms, &w);
    free(w.entries);
    return is_collected;
}
