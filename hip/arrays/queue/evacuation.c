#include "hip/arrays/queue/evacuation.h"

#include <poll.h>
#include <stdlib.h>
#include <sys/eventfd.h>

#include "hip/arrays/gpus/devices.h"
#include "hip/arrays/queue/queue.h"
#include "hip/gpu/driver_lifetime.h"

enum { PATIENCE_MS = 3000 };

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct mycel_queue *registered;
static bool has_handler;

// Only an interpreter sets a patience (calls.h), and it has ended before the exit handlers run.
static bool has_callers_left(const struct mycel_queue *q)
{
    return !q->patience_ms;
}

bool evacuation_is_due(const struct mycel_queue *q)
{
    return q->evacuation.state == EVACUATION_DUE;
}

void evacuation_run(struct mycel_queue *q)
{
    q->evacuation.state = EVACUATION_UNDER_WAY;
    array_devices_leave_gpus(q->devices, has_callers_left(q));
    q->evacuation.state = EVACUATION_DONE;
}

// A signal's handler may exit while its thread has the queue's lock, so this polls. With the turn, it would in vain.
static void await_evacuation(const struct mycel_queue *q)
{
    if (queue_has_turn(q)) return;
    for (int waited_ms = 0; q->evacuation.state != EVACUATION_DONE && waited_ms < PATIENCE_MS;) {
        (void)poll(NULL, 0, 1);
        if (evacuation_is_due(q) && !array_devices_are_loading(q->devices)) waited_ms++;
    }
}

static void evacuate_all(void)
{
    if (driver_is_inherited(false) || driver_is_inherited(true)) return;
    pthread_mutex_lock(&lock);
    for (struct mycel_queue *q = registered; q; q = q->evacuation.next) {
        q->evacuation.state = EVACUATION_DUE;
        if (!has_callers_left(q)) mycel_queue_cancel(q);
        (void)eventfd_write(q->wake, 1);
    }
    for (const struct mycel_queue *q = registered; q; q = q->evacuation.next) await_evacuation(q);
    pthread_mutex_unlock(&lock);
}

static bool has_gpus(const struct mycel_queue *q)
{
    return q->devices && array_devices_total_memory(q->devices);
}

void evacuation_register(struct mycel_queue *q)
{
    if (!has_gpus(q)) return;
    pthread_mutex_lock(&lock);
    if (!has_handler) has_handler = !atexit(evacuate_all);
    q->evacuation.next = registered;
    registered = q;
    pthread_mutex_unlock(&lock);
}

void evacuation_unregister(struct mycel_queue *q)
{
    if (!has_gpus(q)) return;
    pthread_mutex_lock(&lock);
    struct mycel_queue **link = &registered;
    while (*link != q) link = &(*link)->evacuation.next;
    *link = q->evacuation.next;
    pthread_mutex_unlock(&lock);
}
