#include "sched/parts.h"

#include <stdio.h>

static uint32_t divide_up(uint64_t a, uint64_t b)
{
    const uint64_t n = a / b + (a % b > 0);
    return n > UINT32_MAX ? UINT32_MAX : (uint32_t)n;
}

uint32_t sched_part_slots(const struct sched_part_need *need, const struct sched_part_room *room, char *why)
{
    const double gib = 1 << 30;
    why[0] = 0;
    if (need->cpus > room->cpus)
        snprintf(why, SCHED_WHY_SIZE, "lends %u processor%s, and a part needs %u", room->cpus,
                 room->cpus == 1 ? "" : "s", need->cpus);
    else if (need->memory_bytes > room->memory_bytes)
        snprintf(why, SCHED_WHY_SIZE, "lends %.1f GiB of memory, and a part needs %.1f GiB",
                 (double)room->memory_bytes / gib, (double)need->memory_bytes / gib);
    else if (need->gpus && !room->gpus)
        snprintf(why, SCHED_WHY_SIZE, "lends no GPU");
    else if (need->gpus > room->gpus)
        snprintf(why, SCHED_WHY_SIZE, "lends %u GPU%s, and a part needs %u", room->gpus, room->gpus == 1 ? "" : "s",
                 need->gpus);
    if (why[0]) return 0;
    uint32_t slots = 1;
    if (need->cpus) slots = divide_up((uint64_t)need->cpus * room->slots, room->cpus);
    if (need->memory_bytes) {
        const uint64_t each = room->memory_bytes / room->slots;
        const uint32_t wanted = each ? divide_up(need->memory_bytes, each) : room->slots;
        if (wanted > slots) slots = wanted;
    }
    return slots < room->slots ? slots : room->slots;
}

// ---- processors ----

struct choice {
    const struct sched_topology *t;
    const struct sched_cpus *allowed, *taken;
    struct sched_cpus *out;
};

static bool is_free(const struct choice *c, const struct sched_cpu *cpu, bool share)
{
    return (!sched_cpus_count(c->allowed) || sched_cpus_has(c->allowed, cpu->os_index)) &&
           !sched_cpus_has(c->out, cpu->os_index) && (share || !sched_cpus_has(c->taken, cpu->os_index));
}

static uint32_t count_free(const struct choice *c, uint32_t node, bool share)
{
    uint32_t free = 0;
    for (uint32_t i = 0; i < c->t->cpus_count; i++)
        free += c->t->cpus[i].node == node && is_free(c, &c->t->cpus[i], share);
    return free;
}

// The topology lists one thread of each core first, so threads of one core share it only when there are no more cores.
static uint32_t take(const struct choice *c, uint32_t node, bool share, uint32_t count)
{
    uint32_t taken = 0;
    for (uint32_t i = 0; i < c->t->cpus_count && taken < count; i++) {
        if (c->t->cpus[i].node != node || !is_free(c, &c->t->cpus[i], share)) continue;
        sched_cpus_add(c->out, c->t->cpus[i].os_index);
        taken++;
    }
    return taken;
}

// The node for the next processors: one that has enough, with the fewest left; else the one with the most. Nodes near
// the GPU win over others that have as good an answer. UINT32_MAX: none has any.
static uint32_t best_node(const struct choice *c, const struct sched_pci *gpu, bool share, uint32_t count)
{
    uint32_t best = UINT32_MAX, best_free = 0;
    bool best_near = false;
    for (uint32_t n = 0; n < c->t->nodes_count; n++) {
        const uint32_t free = count_free(c, n, share);
        const bool near = !gpu || gpu->nodes >> n & 1;
        if (!free) continue;
        const bool fits = free >= count, best_fits = best_free >= count;
        bool better = fits ? !best_fits || free < best_free : !best_fits && free > best_free;
        if (near != best_near) better = near;
        if (best != UINT32_MAX && !better) continue;
        best = n;
        best_free = free;
        best_near = near;
    }
    return best;
}

void sched_part_cpus(const struct sched_topology *t, const struct sched_cpus *allowed, const struct sched_cpus *taken,
                     const struct sched_pci *gpu, uint32_t count, struct sched_cpus *out)
{
    const struct choice c = {t, allowed, taken, out};
    *out = (struct sched_cpus){{0}};
    for (int share = 0; share < 2; share++)
        while (count) {
            const uint32_t node = best_node(&c, gpu, share, count);
            if (node == UINT32_MAX) break;
            count -= take(&c, node, share, count);
        }
}

void sched_slot_cpus(const struct sched_topology *t, const struct sched_cpus *allowed,
                     const struct sched_pci *const *gpus, uint32_t gpu_count, uint32_t slot, struct sched_cpus *out)
{
    const struct choice c = {t, allowed, NULL, out};
    uint32_t cpus[SCHED_MAX_NODES], slots[SCHED_MAX_NODES] = {0}, best = 0;
    *out = (struct sched_cpus){{0}};
    for (uint32_t n = 0; n < t->nodes_count; n++) cpus[n] = count_free(&c, n, true);
    for (uint32_t i = 0; i <= slot; i++) {
        const uint64_t near = i < gpu_count && gpus[i] ? gpus[i]->nodes : UINT64_MAX;
        best = 0;
        for (uint32_t n = 1; n < t->nodes_count; n++) {
            const bool is_near = near >> n & 1, best_is_near = near >> best & 1;
            const bool roomier = cpus[n] * (slots[best] + 1) > cpus[best] * (slots[n] + 1);
            if (cpus[n] && (!cpus[best] || (is_near != best_is_near ? is_near : roomier))) best = n;
        }
        slots[best]++;
    }
    take(&c, best, true, SCHED_MAX_CPUS);
}
