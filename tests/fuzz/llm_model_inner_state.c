// A trainer's optimizer state, as a replay gets it from that trainer or from a record. What decodes is canonical and
// safe to compute with, and what doesn't leaves a fresh state.
#include <math.h>
#include <stdlib.h>

#include "core/check.h"
#include "fuzz/input.h"
#include "llm/model/inner_state.h"

enum { ELEMENTS = 4, COUNT = 3 * ELEMENTS, ROOM = 128 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    float numbers[COUNT];
    uint8_t bytes[ROOM], again[ROOM];
    struct reader in = reader_over(data, size);
    struct writer w = writer_over(bytes, ROOM), back = writer_over(again, ROOM);
    struct inner_state state = {ELEMENTS, 9, numbers, numbers + ELEMENTS, numbers + COUNT - ELEMENTS};
    for (int i = 0; i < COUNT; i++) numbers[i] = 1.5F + (float)i;
    inner_state_encode(&w, &state);
    const size_t length = input_spoil(&in, bytes, w.size, ROOM);
    uint8_t *blob = memcpy(malloc(length), bytes, length);  // nothing lies behind it
    const bool is_valid = inner_state_decode((struct slice){blob, length}, &state) == CORE_ERR_OK;
    free(blob);
    inner_state_encode(&back, &state);
    check(is_valid ? back.size == length && memcmp(again, bytes, length) == 0 : size > 0 && state.steps == 0);
    for (int i = 0; i < COUNT; i++) check(is_valid ? isfinite(numbers[i]) : numbers[i] == 0);
    for (int i = 0; i < ELEMENTS; i++) check(isfinite(sqrtf(state.v[i])));
    return 0;
}
