// Any bytes as a member's list of offers, which has one encoding, and as the order of a Python step over an offer,
// whose code must lie within it.
#include <stdlib.h>
#include <string.h>

#include "node/steps/offer_list.h"
#include "node/steps/python.h"

static void check_within(struct slice part, const uint8_t *data, size_t size)
{
    if (part.data < data || part.size > size || (size_t)(part.data - data) > size - part.size) abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct step_work work = {.arguments = {data, size}, .input_count = 1, .whole = 1, .each = true};
    struct step_code code;
    if (python_step_kind.code(&work, &code)) {
        check_within(code.source, data, size);
        check_within(code.parts[0], data, size);
        check_within(code.parts[1], data, size);
    }
    struct offer_list list;
    uint8_t again[OFFER_LIST_MAX];
    struct writer w = writer_over(again, sizeof again);
    if (!offer_list_read((struct slice){data, size}, &list)) return 0;
    offer_list_write(&w, &list);
    if (w.overflowed || w.size != size || (size && memcmp(again, data, size) != 0)) abort();
    return 0;
}
