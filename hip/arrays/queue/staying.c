#include "hip/arrays/queue/staying.h"

#include <stdio.h>

#include "hip/user/compiler/queued.h"
#include "hip/user/formats/printed.h"

enum { TIME_PART = 4, PLACE_SIZE = 32 };

void staying_note_source(struct mycel_code *code, const char *refusal, uint32_t line)
{
    struct array_stay *s = &code->stay;
    if (s->has_source) return;
    snprintf(s->refusal, sizeof s->refusal, "%s", refusal ? refusal : "");
    s->line = line;
    s->has_source = true;
}

bool staying_is_due(const struct array_operation *op, uint64_t took_ns)
{
    struct array_stay *s = &op->code->stay;
    const uint64_t now_ns = array_clock_ns();
    if (!s->took_ns) s->began_ns = now_ns - took_ns;
    s->took_ns += took_ns;
    return s->took_ns >= STAYING_DUE_NS && s->took_ns >= (now_ns - s->began_ns) / TIME_PART;
}

static bool shares_written_array(const struct array_operation *op)
{
    for (uint32_t i = 0; i < op->count; i++)
        for (uint32_t k = 0; k < op->count && op->written >> i & 1; k++)
            if (k != i && op->operands[k].array == op->operands[i].array) return true;
    return false;
}

static bool has_atomics(const struct array_operation *op, bool must_not_commute)
{
    for (uint32_t i = 0; i < op->count; i++) {
        const uint8_t flags = op->operands[i].array ? op->code->uses[i].flags : 0;
        if (flags & KERNEL_USE_ATOMICS && !(must_not_commute && flags & KERNEL_USE_COMMUTES)) return true;
    }
    return false;
}

// For a kernel that uses no old value. Each cause keeps its arrays from being tallies (hip/user/analysis/bins.h).
static const char *find_reason(const struct array_operation *op)
{
    const uint16_t traits = op->code->traits;
    const bool follows_pointers = op->flags & MYCEL_CALL_STORED_POINTERS;
    if (traits & KERNEL_TRAIT_MAY_WAIT) return "its threads may wait for each other in a loop. End the launch there";
    if (op->flags & MYCEL_CALL_ONE_HOST) return "the launch asks for one host. Leave that option out";
    if (kernel_printed_parameter(&op->code->bundle.signature) >= 0)
        return "its output of printf has the order of its blocks. Store the results, and print them on the host";
    if (follows_pointers && (op->tallies || !(op->flags & MYCEL_CALL_SERIAL)))
        return "it follows stored pointers, so its GPU needs all arrays. Pass the arrays as arguments";
    if (follows_pointers)
        return "a stored pointer may lead to the arrays of its atomics, or it writes through one. Pass the arrays as "
               "arguments";
    if (traits & KERNEL_TRAIT_SERIAL) return "its fence orders its blocks. End the launch there";
    if (!has_atomics(op, false)) return "the launch asks for the order of its blocks. Leave that option out";
    if (shares_written_array(op))
        return "it has atomics, and two arguments lie in one allocation that it changes. Allocate them apart";
    if (!op->code->bins.count && has_atomics(op, true))
        return "it reads or stores what its atomics change, or mixes their kinds there. Do that in another launch";
    return "it has atomics, and its blocks aren't proven to store only to their own elements. Store in another launch";
}

void staying_warn(struct mycel_queue *q, const struct array_operation *op, const char *reason)
{
    struct array_stay *s = &op->code->stay;
    char text[ARRAY_WHY_SIZE], place[PLACE_SIZE] = "";
    if (s->has_warned) return;
    s->has_warned = true;
    const bool has_refusal = s->has_source && *s->refusal;
    const bool shows_order = op->code->traits & KERNEL_TRAIT_SHOWS_ORDER && !(op->code->traits & KERNEL_TRAIT_MAY_WAIT);
    if (s->has_source && s->line) snprintf(place, sizeof place, "at the atomic in line %u, ", s->line);
    if (op->keeps_order)
        reason = "its hits are too many to record, or they steer its other threads. Give each thread its own element, "
                 "or let the host end the search";
    const int used =
        snprintf(text, sizeof text, "kernel %s" ARRAY_STAYS_BECAUSE "%s", op->code->bundle.signature.name, place);
    if (reason || !shows_order)
        snprintf(text + used, sizeof text - (size_t)used, "%s", reason ? reason : find_reason(op));
    else
        snprintf(text + used, sizeof text - (size_t)used,
                 "it uses an old value or swaps%s%s. Take each thread's work from its index, and use old values only "
                 "to store hits",
                 has_refusal ? ", and " : "", has_refusal ? s->refusal : "");
    queue_warn(q, ARRAY_WARNING_URGENT, text);
}
