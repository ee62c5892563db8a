#include "hip/arrays/holder/patches.h"

#include <string.h>

static bool differs(const uint8_t *a, const uint8_t *b, uint32_t granule)
{
    uint8_t bits = 0;
    for (uint32_t k = 0; k < granule; k++) bits |= a[k] ^ b[k];
    return bits;
}

void array_patch_write(struct writer *w, struct array_patch_form form, const uint8_t *now, const uint8_t *before)
{
    enum { LINE = 64 };
    const uint32_t size = form.size, granule = form.granule;
    for (uint32_t at = 0, end; at < size; at = end) {
        uint32_t begin = at;
        while (begin + LINE <= size && memcmp(now + begin, before + begin, LINE) == 0) begin += LINE;
        while (begin < size && !differs(now + begin, before + begin, granule)) begin += granule;
        if (begin == size) return;
        for (end = begin; end < size && differs(now + end, before + end, granule);) end += granule;
        array_number_write(w, (begin - at) / granule);
        array_number_write(w, (end - begin) / granule);
        write_bytes(w, now + begin, end - begin);
        if (form.has_old) write_bytes(w, before + begin, end - begin);
    }
}

enum array_patch_end array_patch_apply(struct slice patch, struct array_patch_form form, uint8_t *bytes,
                                       uint64_t *clash)
{
    struct reader r = reader_over(patch.data, patch.size);
    for (uint64_t at = 0; r.at < r.size;) {
        const uint64_t skipped = array_number_read(&r), count = array_number_read(&r);
        if (r.failed || skipped > form.size || count > form.size) return PATCH_IS_INVALID;
        const uint64_t size = count * form.granule, taken = form.has_old ? 2 * size : size;
        const uint8_t *values = r.data + r.at;
        at += skipped * form.granule;
        if (at + size > form.size || taken > r.size - r.at) return PATCH_IS_INVALID;
        for (uint64_t k = 0; form.has_old && k < size; k += form.granule) {
            const uint8_t *has = bytes + at + k;
            if (differs(has, values + size + k, form.granule) && differs(has, values + k, form.granule)) {
                *clash = at + k;
                return PATCH_CLASHES;
            }
        }
        memcpy(bytes + at, values, size);
        at += size;
        r.at += taken;
    }
    return PATCH_APPLIED;
}
