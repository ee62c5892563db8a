#include "node/task/card_holders.h"

#include <stdio.h>

#include "core/text.h"
#include "node/compute/devices.h"
#include "node/control/names.h"
#include "node/home/self.h"
#include "node/look/work_list.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/task/part_gpus.h"

enum { BRIEF_MS = 3000 };  // shorter parts of tasks aren't named, since each new text is a broadcast

bool card_holder_name(const struct tasks *all, uint64_t gpus, const struct task *ignored, char why[TASK_WHY_SIZE])
{
    const struct task_part *oldest = NULL;
    char owner[64], id[TASKS_DIGITS + 1];
    for (const struct task *t = all->first; t; t = t->next) {
        for (const struct task_part *p = t->parts; p && t != ignored; p = p->next) {
            const bool is_brief = !t->warm && all->rt->now_ms < p->began_ms + BRIEF_MS;
            if (!p->has_slots || !(p->gpus & gpus) || is_brief) continue;
            if (!oldest || p->began_ms < oldest->began_ms) oldest = p;
        }
    }
    const uint64_t claimed = all->claimed_gpus & gpus;  // the owner's ranks have no part
    if (!oldest && claimed)
        snprintf(why, TASK_WHY_SIZE, CARD_HOLDER_START "%s to a job of ranks",
                 all->devices->device[__builtin_ffsll((long long)claimed)].name);
    if (!oldest) return claimed;
    const struct gpu_holder holder = part_gpus_holder(oldest);
    const char *kind = holder.kind == WORK_OF_RANKS ? "job of ranks" : work_kind_name(holder.kind);
    hex_encode(id, holder.id.bytes, TASKS_DIGITS / 2);
    snprintf(why, TASK_WHY_SIZE, CARD_HOLDER_START "%s to %s's %s %s",
             all->devices->device[__builtin_ffsll((long long)(oldest->gpus & gpus))].name,
             member_name(all->protocol->peer, &holder.member, owner), kind, id);
    text_mend(why);
    return true;
}

// The first contended GPU of a set.
struct contention {
    const char *gpu;  // NULL: there is none
    const char *rival;
};

static struct contention find_contention(const struct tasks *all, uint64_t gpus)
{
    struct sched_gpus view;
    gpu_bookings_view(all->devices, &view);
    const uint64_t contended = sched_gpus_contended(&view, gpus);
    if (!contended) return (struct contention){0};
    const struct device *d = &all->devices->device[__builtin_ffsll((long long)contended)];
    if (!self_shows_load(all->self)) return (struct contention){d->name, "other work"};
    return (struct contention){d->name, gpu_bookings_of_others(d) ? "another peer of its host" : "other programs"};
}

bool card_holder_warn(const struct tasks *all, uint64_t gpus, char why[TASK_WHY_SIZE])
{
    const struct contention found = find_contention(all, gpus);
    if (found.gpu) snprintf(why, TASK_WHY_SIZE, "shares its GPU %s with %s", found.gpu, found.rival);
    return found.gpu;
}

void card_holder_explain_shortage(const struct tasks *all, uint64_t gpus, uint64_t memory_bytes,
                                  char why[TASK_WHY_SIZE])
{
    const struct contention found = find_contention(all, gpus);
    const size_t used = (size_t)snprintf(why, TASK_WHY_SIZE, GPU_SHORTAGE_START " with %.1f GiB of free memory",
                                         (double)memory_bytes / (1 << 30));
    if (found.gpu && self_shows_load(all->self))
        snprintf(why + used, TASK_WHY_SIZE - used, ": %s is used by %s", found.gpu, found.rival);
}

void card_holder_explain_wait(const struct tasks *all, uint64_t gpus, char why[TASK_WHY_SIZE])
{
    const struct contention found = find_contention(all, gpus);
    if (found.gpu)
        snprintf(why, TASK_WHY_SIZE, "has its GPU %s in use by %s", found.gpu, found.rival);
    else if (!card_holder_name(all, gpus, NULL, why))
        snprintf(why, TASK_WHY_SIZE, "keeps its GPUs for other work");
}
