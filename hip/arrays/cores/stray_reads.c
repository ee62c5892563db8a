#include "hip/arrays/cores/stray_reads.h"

#include <stdio.h>

// The launch's count: there is none.
static uint32_t operand_near(const struct array_operation *op, uintptr_t address)
{
    uint32_t i = 0;
    while (i < op->count && !(op->operands[i].array && array_memory_is_near(&op->operands[i].array->memory, address)))
        i++;
    return i;
}

bool stray_reads_forgive(struct stray_reads *s, uintptr_t address)
{
    const uint32_t i = operand_near(s->op, address);
    const struct mycel_array *a = i < s->op->count ? s->op->operands[i].array : NULL;
    if (!a && s->op->flags & MYCEL_CALL_STORED_POINTERS && s->hooks->near)
        a = s->hooks->near(s->hooks->context, address);
    if (!a || !array_memory_open_guard(&a->memory, address)) return false;
    s->address = address;
    return true;
}

void stray_reads_warn(struct stray_reads *s)
{
    const uintptr_t address = s->address;
    if (!address || !s->hooks->warn) return;
    const struct kernel_signature *signature = &s->op->code->bundle.signature;
    const uint32_t i = operand_near(s->op, address);
    char text[ARRAY_WHY_SIZE], place[2 * KERNEL_NAME_SIZE] = "through a stored pointer";
    if (i < s->op->count)
        snprintf(place, sizeof place, "%s '%s'",
                 address < (uintptr_t)s->op->operands[i].array->memory.bytes ? "before" : "past the end of",
                 signature->parameters[i].name);
    snprintf(text, sizeof text, "kernel %s reads outside an array: %s. Within 64 KiB of it, such a read gives zero",
             signature->name, place);
    s->hooks->warn(s->hooks->context, ARRAY_WARNING_PLAIN, text);
    s->address = 0;
}
