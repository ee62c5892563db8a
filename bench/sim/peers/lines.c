#include "bench/sim/peers/lines.h"

#include "core/check.h"

static uint64_t later(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

uint64_t lines_transfer_us(struct world *w, uint32_t from, uint32_t to, uint64_t bytes)
{
    check(w->options.line > 0);
    struct node *sender = &w->nodes[from], *receiver = &w->nodes[to];
    const uint64_t duration_us = 1000 * bytes / w->options.line;
    sender->sends_until_us = later(w->sim.now_us, sender->sends_until_us) + duration_us;
    receiver->receives_until_us = later(w->sim.now_us, receiver->receives_until_us) + duration_us;
    return later(sender->sends_until_us, receiver->receives_until_us) - w->sim.now_us;
}
