// Parts that wait for this peer's slots, and the choice of the next one (slot_scheduler.h). Loop's thread.
#include "node/runtime.h"
#include "node/task/part_gpus.h"
#include "node/task/tasks.h"

enum { QUEUED_MAX = 16 * TASK_SLOTS_MAX };

struct part_filter {
    uint64_t reserved_gpus;  // only parts that can get their GPUs now without these; 0: any
    uint64_t until_ms;       // only parts that fit now, and reach their time limit by then; 0: any
};

static bool passes(const struct task_part *p, struct part_filter filter)
{
    if (p->stage != PART_QUEUED || p->stopped) return false;
    if (filter.reserved_gpus && part_gpus_are_lacking(p, filter.reserved_gpus)) return false;
    // These waits may take days, so they hold up no other part.
    if (part_room_waits_for_scripts(p) || part_gpus_wait_for_outsiders(p)) return false;
    if (!filter.until_ms) return true;
    const bool ends_in_time = p->task->all->rt->now_ms + p->seconds * UINT64_C(1000) <= filter.until_ms;
    return !p->kind->begin && ends_in_time && part_room_fits(p);
}

static struct slot_scheduler_part turn_of(const struct task_part *p, uint64_t since_ms)
{
    return (struct slot_scheduler_part){p->task->owner, since_ms, task_is_own(p->task), p->priority, p->created_ms};
}

// Finds the parts that wait for a thread; returns their number.
static uint32_t find_queued(const struct tasks *all, struct part_filter filter, struct task_part **found,
                            struct slot_scheduler_part *parts)
{
    uint32_t count = 0;
    for (const struct task *t = all->first; t; t = t->next) {
        for (struct task_part *p = t->parts; p && count < QUEUED_MAX; p = p->next) {
            if (!passes(p, filter)) continue;
            found[count] = p;
            parts[count++] = turn_of(p, p->queued_ms);
        }
    }
    return count;
}

bool parts_compete(const struct tasks *all)
{
    static struct task_part *found[QUEUED_MAX];  // the loop's, and too large for its stack
    static struct slot_scheduler_part parts[QUEUED_MAX];
    const uint32_t count = find_queued(all, (struct part_filter){0}, found, parts);
    for (uint32_t i = 1; i < count; i++)
        if (!id_equal(&parts[i].owner, &parts[0].owner)) return true;
    return false;
}

static uint32_t places(const struct tasks *all)
{
    return tasks_slots(all) ? tasks_slots(all) : 1;
}

static struct task_part *choose_next(const struct tasks *all, struct part_filter filter)
{
    static struct task_part *found[QUEUED_MAX];  // the loop's, and too large for its stack
    static struct slot_scheduler_part parts[QUEUED_MAX];
    const uint32_t count = find_queued(all, filter, found, parts);
    return count ? found[slot_scheduler_next(&all->turns, parts, count, all->rt->now_ms)] : NULL;
}

struct task_part *parts_next(const struct tasks *all)
{
    return choose_next(all, (struct part_filter){0});
}

bool part_keeps_turn(struct task_part *p, const struct task_part *rival)
{
    struct tasks *all = p->task->all;
    const uint64_t now_ms = all->rt->now_ms;
    const struct slot_scheduler_part both[] = {turn_of(rival, rival->queued_ms), turn_of(p, now_ms)};
    struct slot_scheduler turns = all->turns;
    slot_scheduler_end(&turns, both[1].own, places(all), now_ms - p->began_ms, now_ms);
    if (slot_scheduler_next(&turns, both, 2, now_ms) == 0) return false;
    slot_scheduler_begin(&turns, both[1].own);
    all->turns = turns;
    p->began_ms = now_ms;
    return true;
}

void part_leave_slot(struct task_part *p)
{
    struct tasks *all = p->task->all;
    part_room_free(p);
    slot_scheduler_hold(&all->turns, &p->task->owner, -(int32_t)slot_set_count(&p->slots), all->rt->now_ms);
    slot_scheduler_end(&all->turns, task_is_own(p->task), places(all), all->rt->now_ms - p->began_ms, all->rt->now_ms);
}

// The next part may need more slots than are free. So that it doesn't wait forever, only parts whose time limits can't
// prolong that wait overtake it. While it waits for GPUs, all parts that need none of these do.
void parts_start(struct tasks *all)
{
    while (!all->stopping) {
        struct task_part *next = parts_next(all);
        if (!next) return;
        const struct task_part *first = next;
        struct part_filter filter = {.reserved_gpus = part_gpus_awaited(first)};
        char why[TASK_WHY_SIZE];
        if (part_gpus_are_lacking(next, 0) && !part_room_lacks(next, why)) next = choose_next(all, filter);
        if (next && part_room_lacks(next, why)) {
            part_lose(next, why);  // the owner lends less than when it came
            continue;
        }
        if (next && !part_room_fits(next)) {
            filter.until_ms = part_room_shadow_ms(next);
            next = filter.until_ms ? choose_next(all, filter) : NULL;
        }
        if (!next) return;
        if (part_gpus_book(next, next == first ? 0 : filter.reserved_gpus)) part_start(next);
    }
}

void part_queue(struct task_part *p)
{
    struct tasks *all = p->task->all;
    p->queued_ms = all->rt->now_ms;
    p->stage = PART_QUEUED;
    slot_scheduler_wait(&all->turns, task_is_own(p->task), places(all), p->queued_ms);
    parts_start(all);
}
