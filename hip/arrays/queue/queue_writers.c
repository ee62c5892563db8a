// Search in a queue without a peer (queue.h) for the writers of bytes that a running launch polls (poll_watch.h).
#include "hip/arrays/cores/engine.h"
#include "hip/arrays/queue/queue.h"

static bool overlap(const uint8_t *a, uint64_t a_size, const uint8_t *b, uint64_t b_size)
{
    return (uintptr_t)a < (uintptr_t)b + b_size && (uintptr_t)b < (uintptr_t)a + a_size;
}

// `op` and those behind it.
static bool may_write(const struct array_operation *op, const uint8_t *at, uint64_t size)
{
    for (; op; op = op->next) {
        for (uint32_t i = 0; i < op->count; i++) {
            const struct array_operand *o = &op->operands[i];
            if (!o->array || !(op->written >> i & 1)) continue;
            const struct array_memory *m = &o->array->memory;
            if (op->code ? overlap(at, size, m->bytes, m->size) : overlap(at, size, m->bytes + o->number, op->size))
                return true;
        }
    }
    return false;
}

// Bytes in no array are a block's own, unless a stored pointer may have led there.
static bool does_host_reach(const struct mycel_queue *q, const struct array_operation *running, const uint8_t *at)
{
    for (const struct mycel_array *a = q->arrays; a; a = a->next)
        if (overlap(at, 1, a->memory.bytes, a->memory.size)) return a->is_borrowed;
    // Registered memory has no guards, so a kernel may step from one range into the next.
    for (const struct array_operand *o = running->operands; o < running->operands + running->count; o++)
        if (o->array && o->array->is_borrowed) return true;
    return running->flags & MYCEL_CALL_STORED_POINTERS;
}

unsigned queue_find_writers(void *queue, const struct array_operation *running, const uint8_t *at, uint64_t size)
{
    struct mycel_queue *q = queue;
    pthread_mutex_lock(&q->lock);
    unsigned writers = does_host_reach(q, running, at) ? POLLED_WRITER_HOST : 0;
    if (may_write(running->next, at, size) || may_write(q->first, at, size)) writers |= POLLED_WRITER_QUEUED;
    pthread_mutex_unlock(&q->lock);
    return writers;
}
