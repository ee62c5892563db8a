// The time that a holder's launches wait for bytes, and the warning about a kernel that mostly does. A holder also
// waits for a straggler, so the warning needs many bytes or many round trips, too.
#include <stdio.h>

#include "hip/arrays/holder/holding_parts.h"

enum { MIB = 1 << 20, BYTES_LEAST = MIB, REQUESTS_LEAST = 1000 };  // the last two for each launch
#define WAITED_LEAST_NS UINT64_C(3000000000)

// NULL: the holder isn't in a launch.
static struct array_waits *waits_of(const struct array_holding *h)
{
    const bool is_in_run = h->instructions.first && h->instructions.first->message.type == MESSAGE_RUN && h->stage;
    if (!is_in_run || !h->run->code) return NULL;
    struct array_waits *w = &h->run->code->waits;
    w->launches += !w->launches || w->last_step != h->run_step;
    w->last_step = h->run_step;
    return w;
}

void holding_count_bytes(struct array_holding *h, const struct held_array *a, uint64_t bytes)
{
    struct array_waits *w = waits_of(h);
    uint32_t operand = 0;
    if (!w) return;
    while (operand < h->run->count && h->run->operands[operand].array != a->array) operand++;
    w->bytes[operand] += bytes;
}

static void warn_if_slow(struct array_holding *h, struct array_waits *w)
{
    const struct kernel_signature *s = &h->run->code->bundle.signature;
    char text[ARRAY_WHY_SIZE], array[KERNEL_NAME_SIZE + 32] = "arrays behind stored pointers";
    uint32_t most = 0;
    if (w->has_warned || w->waited_ns < WAITED_LEAST_NS || w->waited_ns < w->worked_ns) return;
    for (uint32_t i = 1; i <= s->count; i++)
        if (w->bytes[i] > w->bytes[most]) most = i;
    if (w->bytes[most] / w->launches < BYTES_LEAST && w->requests / w->launches < REQUESTS_LEAST) return;
    if (most < s->count) snprintf(array, sizeof array, "'%s'", s->parameters[most].name);
    snprintf(text, sizeof text,
             "kernel %s mostly waits for other members' bytes: %.1f MiB of %s a launch so far, "
             "and %.0f %% of its time",
             s->name, (double)w->bytes[most] / (double)w->launches / MIB, array,
             100 * (double)w->waited_ns / (double)(w->waited_ns + w->worked_ns));
    array_holding_warn(h, ARRAY_WARNING_URGENT, text);
    w->has_warned = true;
}

void array_holding_count_time(struct array_holding *h, uint64_t now_ns)
{
    struct array_waits *w = waits_of(h);
    if (w) *(h->is_waiting ? &w->waited_ns : &w->worked_ns) += now_ns - h->now_ns;
    if (w && !h->is_halted) warn_if_slow(h, w);
    h->now_ns = now_ns;
    const bool was_waiting = h->is_waiting;
    h->is_waiting = h->requests || !(h->is_working || h->has_work);
    if (w) w->requests += h->requests && !was_waiting;
}
