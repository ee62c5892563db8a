// Failures of a queue (queue.h): what becomes of its operations and arrays, and which calls return the error.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "hip/arrays/queue/queue.h"
#include "client/explain.h"
#include "core/check.h"

static void invalidate(struct mycel_array *a, const char *why)
{
    if (!a || a->is_invalid) return;
    a->is_invalid = true;
    free(a->cause);
    a->cause = strdup(why);
}

static void drop(struct mycel_queue *q, struct array_operation *op, enum queue_loss loss, const char *why)
{
    check(op->kind < ARRAY_ADMIT);  // invariant 2
    const bool invalidates = loss == QUEUE_INVALIDATES || op->revives;
    for (uint32_t i = 0; invalidates && i < op->count; i++)
        invalidate(op->written >> i & 1 ? op->operands[i].array : op->operands[i].target, why);
    for (struct mycel_array *a = q->arrays; invalidates && a && op->flags & MYCEL_CALL_STORED_POINTERS; a = a->next)
        invalidate(a, why);
    array_operation_free(op);
}

void queue_fail(struct mycel_queue *q, struct array_operation *ops, enum queue_loss loss, int err, const char *why)
{
    pthread_mutex_lock(&q->lock);
    struct queue_failure *f = &q->failures[q->failure_count % QUEUE_FAILURES];
    *f = (struct queue_failure){.first = q->finished + 1, .last = q->submitted, .err = err};
    snprintf(f->why, sizeof f->why, "%s", why);
    q->failure_count++;
    q->is_unreported = true;
    struct array_operation *const lists[] = {ops, q->first};
    q->first = q->last = NULL;
    for (int k = 0; k < 2; k++) {
        for (struct array_operation *op = lists[k], *next; op; op = next) {
            next = op->next;
            if (op->kind >= ARRAY_ADMIT || (loss == QUEUE_KEEPS && op->awaited <= q->finished))
                queue_append(q, op);
            else
                drop(q, op, loss, why);
        }
    }
    // Those that stay get new serials, so that they count as operations that haven't run.
    for (struct array_operation *op = q->first; op; op = op->next) op->serial = ++q->submitted;
    q->finished = f->last;
    q->awaited = UINT64_MAX;
    pthread_cond_broadcast(&q->progress);
    pthread_mutex_unlock(&q->lock);
}

int queue_report(struct mycel_queue *q, uint32_t number)
{
    const struct queue_failure *f = &q->failures[number % QUEUE_FAILURES];
    if (number + 1 == q->failure_count) q->is_unreported = false;
    return explain((enum mycel_error)f->err, "%s", f->why);
}

// An operation that may have been dropped by a failure that is forgotten counts as failed.
int queue_result_of(struct mycel_queue *q, uint64_t serial)
{
    for (uint32_t back = 1; back <= q->failure_count; back++) {
        const struct queue_failure *f = &q->failures[(q->failure_count - back) % QUEUE_FAILURES];
        if (serial > f->last) break;
        if (serial >= f->first || back == QUEUE_FAILURES) return queue_report(q, q->failure_count - back);
    }
    return MYCEL_OK;
}
