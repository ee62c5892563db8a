// Any bytes as a patch. One that is accepted writes only within the array, and within the span that was found for it.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "fuzz/input.h"
#include "gossip/reduce/patch.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static uint8_t patch[2048];
    struct reader in = reader_over(data, size);
    struct writer w = writer_over(patch, sizeof patch);
    const uint64_t length = 64 + read_u8(&in);
    for (int runs = read_u8(&in) % 8 + 1; runs > 0; runs--) {
        const struct slice bytes = input_bytes(&in, 200);
        write_u64(&w, input_number(&in, 8));
        write_slice(&w, bytes.size ? bytes : (struct slice){(const uint8_t *)"four", 4});
    }
    const struct slice spoiled = {patch, input_spoil(&in, patch, w.size, sizeof patch)};
    uint64_t begin, end;
    const bool is_valid = patch_find_span(spoiled, length, &begin, &end);
    check(size > 0 || (is_valid && begin == 8 && end == 12));
    if (!is_valid) return 0;
    uint8_t *array = calloc(1, length);
    patch_apply(spoiled, array);
    for (uint64_t i = 0; i < length; i++) check(!array[i] || (begin <= i && i < end));
    free(array);
    return 0;
}
