#include "llm/node/inference/yield_rule.h"

#include <time.h>

#include "node/clock.h"
#include "node/compute/devices.h"
#include "llm/node/inference/memory.h"

enum { LOOK_US = 20000 };

// Beside a trainer the pass had at most half of the processor, so with a pause of one and a half times its duration,
// guests have a fifth.
static void pause_for_training(const struct devices *devices, const struct finished_pass *p)
{
    uint64_t now = node_clock_us();
    const uint64_t end = now + p->took_us * 3 / 2;
    while (now < end && now < atomic_load(&devices->trained_us) && !p->hurry(p->context)) {
        const uint64_t left = end - now < LOOK_US ? end - now : LOOK_US;
        nanosleep(&(struct timespec){.tv_nsec = (long)left * 1000}, NULL);
        now = node_clock_us();
    }
}

void yield_after_pass(struct devices *devices, const struct finished_pass *p)
{
    if (p->use) atomic_fetch_add(&p->use->worked_us, p->took_us);
    if (p->on_gpu) return;
    if (p->guests)
        pause_for_training(devices, p);
    else
        atomic_store(&devices->answered_us, node_clock_us());
}
