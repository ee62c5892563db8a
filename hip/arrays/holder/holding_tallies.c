// Tallies on a holder (holding.h). A tallied RUN changes private copies of them, whose changes become a list
// (hip/arrays/common/tally.h) that a GATHER sends up the tree. An APPLY merges a piece of the launch's whole list into
// the holder's own elements.
#include <stdlib.h>
#include <string.h>

#include "hip/arrays/common/tally.h"
#include "hip/arrays/cores/running_sums.h"
#include "hip/arrays/holder/holding_parts.h"

// Their pages take memory only once they are touched, unless the neutral value isn't zero.
bool holding_copy_tallies(struct array_holding *h)
{
    struct array_operation *op = h->run;
    for (uint32_t i = 0; i < op->count; i++) {
        if (!(op->tallies >> i & 1)) continue;
        const struct array_memory *m = &op->operands[i].array->memory;
        struct mycel_array *copy = array_new(m->size, (uint64_t)(m->end - m->bytes), 0, MEMORY_SPARSE);
        if (!copy) return holding_fail(h, HOLDING_NO_MEMORY);
        array_release(op->operands[i].array);
        op->operands[i].array = copy;
        tally_clear_copy(op, i, copy->memory.bytes);
    }
    return true;
}

void holding_forget_tallies(struct array_holding *h)
{
    for (uint32_t i = 0; h->devices && h->run && i < h->run->count; i++) {
        struct mycel_array *a = h->run->operands[i].array;
        if (a && !a->number) array_devices_forget(h->devices, a, NULL);
    }
}

// A float gets the bits of a running sum over its own value and all terms.
static bool apply_entry(struct running_sums *sums, const struct tally_entry *e, uint8_t *element)
{
    const uint32_t size = tally_element_size(e->reduction);
    uint64_t value = 0;
    if (!tally_is_real(e->reduction)) {
        memcpy(&value, element, size);
        memcpy(element, &(uint64_t){tally_combine(e->reduction, value, e->value)}, size);
        return true;
    }
    for (uint64_t k = 0; k < e->value; k++) {
        double term;
        memcpy(&term, e->terms + k * sizeof term, sizeof term);
        if (!running_sums_add(sums, element, term, size, 0)) return false;
    }
    return true;
}

static bool apply_run(struct array_holding *h, const struct held_array *a, const struct array_message *message,
                      struct running_sums *sums)
{
    struct tally_reader reader = {reader_over(message->bytes.data, message->bytes.size), message->apply.key};
    const struct kernel_span own = span_clip(a->own, message->apply.range);
    struct kernel_range run = {0};
    for (struct tally_entry e; tally_next(&reader, &e);) {
        const uint32_t size = tally_element_size(e.reduction);
        if (e.offset >= run.end) {
            run = span_run_from(&own, e.offset);
            if (!run.end) return true;
            if (!holding_fetch(h, a, run) || !holding_note_write(h, a, run)) return false;
        }
        if (e.offset < run.begin) continue;
        uint8_t *element = a->array->memory.bytes + e.offset;
        if (e.offset + size > run.end || (uintptr_t)element % size) return holding_fail(h, HOLDING_INVALID);
        if (!apply_entry(sums, &e, element)) return holding_fail(h, HOLDING_NO_MEMORY);
    }
    return !reader.r.failed || holding_fail(h, HOLDING_INVALID);
}

bool holding_apply_tally(struct array_holding *h, const struct held_array *a, const struct array_message *message)
{
    struct running_sums sums = {0};
    const bool is_done = apply_run(h, a, message, &sums);
    running_sums_close(&sums);
    return is_done;
}
