// Room for parts on this peer: its slots, processors, memory and GPUs, and which of them each running part holds. A
// part without needs takes one slot, a film's frame all of them, others as many as sched/parts.h says.
//
// A script keeps its turn for days, and would lose its optimizer's state in a restart. So other work runs beside it, in
// the same slots, and Linux divides the processors. Each slot's worth of memory that scripts have filled leaves the
// others one slot less, but never none. Scripts that exceed the lent memory together lose their youngest. Cards aren't
// shared.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "core/check.h"
#include "node/compute/devices.h"
#include "node/home/self.h"
#include "node/open_files.h"
#include "node/task/part_gpus.h"
#include "node/task/reach.h"
#include "node/runtime.h"
#include "node/task/tasks.h"
#include "node/sandbox/holder.h"

enum { PROCESSES = 512, REUSE_MS = 500 };
enum { OTHER_FILES = 1024 };  // open files for all but the slots

static uint32_t lent_cpus(const struct tasks *all)
{
    const uint32_t share = tasks_share(all);
    if (!share || all->sandbox != SANDBOX_HOLDS || all->self->options->store == NODE_STORE_NONE) return 0;
    return MAX(all->devices->placement.cpus * share / 100, 1);
}

uint32_t tasks_slots(const struct tasks *all)
{
    enum { SLOTS_ANYWAY = 64 };  // whatever the limit of open files is
    const uint32_t cpus = lent_cpus(all);
    if (cpus <= SLOTS_ANYWAY) return cpus;
    const uint64_t files = open_files_limit();
    const uint64_t by_files = files > OTHER_FILES ? (files - OTHER_FILES) / TASKS_SLOT_FILES : 0;
    const uint64_t most = MIN(MAX(by_files, SLOTS_ANYWAY), TASK_SLOTS_MAX);
    return (uint32_t)MIN(cpus, most);
}

const char *tasks_slots_limit(const struct tasks *all)
{
    const uint32_t slots = tasks_slots(all);
    if (slots == lent_cpus(all)) return "";
    return slots == TASK_SLOTS_MAX ? "a peer has no more slots; start a second one for the other processors"
                                   : "it may open too few files for more; restart it after `ulimit -n 16384`";
}

static struct sched_part_need need_of(const struct task_spec *spec)
{
    return (struct sched_part_need){spec->cpus, spec->memory_bytes, task_spec_gpus(spec)};
}

static struct sched_part_room room_of(const struct tasks *all)
{
    const uint32_t slots = tasks_slots(all), share = tasks_share(all);
    const uint32_t cpus = all->devices->placement.cpus * share / 100;
    // Unless its owner sets a limit, a peer has its share of half the machine's memory. Tasks get 85 % here.
    const bool gets_most = part_reach_is_dedicated(all) && !all->self->options->memory_bytes;
    return (struct sched_part_room){.slots = slots ? slots : 1,
                                    .cpus = cpus ? cpus : 1,
                                    .gpus = all->self->options->lends_gpus ? all->devices->count - 1 : 0,
                                    .memory_bytes = all->devices->memory_bytes / 100 * (gets_most ? 2 * 85 : share)};
}

uint64_t part_room_memory(const struct tasks *all)
{
    return room_of(all).memory_bytes;
}

uint64_t part_room_slot_memory(const struct tasks *all)
{
    const struct sched_part_room room = room_of(all);
    return room.memory_bytes / room.slots;
}

static struct sched_part_room room_for(const struct task_part *p)
{
    const struct tasks *all = p->task->all;
    struct sched_part_room room = room_of(all);
    if (p->is_script && all->self->options->lends_gpus) room.gpus += all->devices->foreign_count;
    return room;
}

// The number of slots whose memory scripts have filled; less than all.
static uint32_t filled_slots(const struct tasks *all)
{
    uint64_t bytes = 0;
    if (!all->running_scripts) return 0;
    for (const struct warm_channel *c = all->warm.first; c; c = c->next)
        if (c->is_script && c->runs) bytes += atomic_load(&c->used_bytes);
    const struct sched_part_room room = room_of(all);
    const uint64_t each = MAX(room.memory_bytes / room.slots, 1);
    return (uint32_t)MIN(bytes / each, room.slots - 1);
}

uint64_t part_room_memory_left(const struct tasks *all)
{
    return part_room_memory(all) - filled_slots(all) * part_room_slot_memory(all);
}

static uint32_t slots_for(const struct task_part *p, char why[SCHED_WHY_SIZE])
{
    const struct sched_part_room room = room_for(p);
    why[0] = 0;
    return p->kind->whole ? room.slots : sched_part_slots(&p->need, &room, why);
}

uint32_t part_room_count(const struct tasks *all, const struct task_spec *spec, char why[TASK_WHY_SIZE])
{
    const struct sched_part_need need = need_of(spec);
    const struct sched_part_room room = room_of(all);
    const uint32_t each = tasks_slots(all) ? part_room_slots(all, spec, why) : 0;
    if (!each) return 0;
    const uint32_t count = room.slots / each;
    return need.gpus ? MIN(part_gpus_count_large(all, spec, why) / need.gpus, count) : count;
}

uint32_t part_room_slots(const struct tasks *all, const struct task_spec *spec, char why[TASK_WHY_SIZE])
{
    const struct sched_part_need need = need_of(spec);
    const struct sched_part_room room = room_of(all);
    char text[SCHED_WHY_SIZE];
    const uint32_t slots = sched_part_slots(&need, &room, text);
    snprintf(why, TASK_WHY_SIZE, "%.*s", TASK_WHY_SIZE - 1, text);
    return slots;
}

// ---- what running parts hold ----

static bool is_same(const struct task *t, const struct task *other)
{
    return other && hash_equal(&t->run, &other->run);
}

static bool runs_ranks(const struct task_part *p)
{
    return p && p->worker && p->worker->role->runs_ranks && p->worker->phase != CHANNEL_ENDING;
}

// Do the slots of a running part count against the work of `t`? A script's do so only for its own member's scripts, and
// for this peer's owner, to whom it gives way. A holder doesn't report memory, so there they do for all scripts.
static bool takes_slots_from(const struct task_part *running, const struct task *t, bool is_script)
{
    if (!running->has_slots) return false;
    if (runs_ranks(running) && runs_ranks(t->parts)) return false;  // Their claims decide (sched/gang.h).
    if (is_script) return running->is_script && (holder_socket() || id_equal(&running->task->owner, &t->owner));
    return !running->is_script || task_evicts_scripts(t);
}

// The slots that are free for the work of `asker`, with those of `ignored`, which may be NULL.
static struct slot_set free_slots(const struct task *asker, bool is_script, const struct task *ignored)
{
    struct slot_set free = slot_set_below(tasks_slots(asker->all));
    for (const struct task *t = asker->all->first; t; t = t->next)
        for (const struct task_part *p = t->parts; p && !is_same(t, ignored); p = p->next)
            if (takes_slots_from(p, asker, is_script)) slot_set_remove(&free, &p->slots);
    return free;
}

uint32_t part_room_now(const struct task *t, const struct task_spec *spec)
{
    const struct sched_part_need need = need_of(spec);
    const struct sched_part_room room = room_of(t->all);
    char why[TASK_WHY_SIZE], text[SCHED_WHY_SIZE];
    const struct slot_set slots = free_slots(t, false, t);
    const bool whole = part_kind_of(spec->program)->whole;
    const uint32_t each = whole ? room.slots : sched_part_slots(&need, &room, text);
    const uint32_t count = each ? slot_set_count(&slots) / each : 0;
    const uint32_t most = whole ? 1 : part_room_count(t->all, spec, why);
    const uint32_t by_gpus = need.gpus ? part_gpus_count_now(t, spec->tail.gpu_memory) / need.gpus : most;
    return MIN(count, MIN(most, by_gpus));
}

static uint64_t limit_ms(const struct task_part *p)
{
    return p->began_ms + p->seconds * UINT64_C(1000);
}

uint64_t part_room_busy_until_ms(const struct task *own)
{
    uint64_t until_ms = 0;
    for (const struct task *t = own->all->first; t; t = t->next)
        for (const struct task_part *p = t->parts; p && !is_same(t, own); p = p->next)
            if (p->has_slots && !p->is_script) until_ms = MAX(until_ms, limit_ms(p));
    return until_ms;
}

// The earliest limit of a running part after `from_ms`; 0: there is none. Adds the slots that it frees to `slots`.
static uint64_t next_limit_ms(const struct tasks *all, uint64_t from_ms, uint32_t *slots)
{
    uint64_t next_ms = 0;
    uint32_t freed = 0;
    for (const struct task *t = all->first; t; t = t->next) {
        for (const struct task_part *p = t->parts; p; p = p->next) {
            if (p->is_script) continue;
            if (!p->has_slots || limit_ms(p) <= from_ms || (next_ms && limit_ms(p) > next_ms)) continue;
            if (limit_ms(p) != next_ms) freed = 0;
            next_ms = limit_ms(p);
            freed += slot_set_count(&p->slots);
        }
    }
    *slots += freed;
    return next_ms;
}

uint64_t part_room_shadow_ms(const struct task_part *p)
{
    const struct tasks *all = p->task->all;
    char why[SCHED_WHY_SIZE];
    const struct slot_set free = free_slots(p->task, p->is_script, NULL);
    const uint32_t wanted = slots_for(p, why);
    uint32_t slots = slot_set_count(&free);
    uint64_t shadow_ms = 0;
    if (!slots) return 0;  // no part could use the time
    while (slots < wanted && (shadow_ms = next_limit_ms(all, shadow_ms, &slots))) continue;
    return shadow_ms;
}

// NULL: its place is unknown.
static const struct sched_pci *place_of(const struct devices *devices, uint32_t device)
{
    const char *pci = devices->device[device].facts.pci;
    return pci[0] ? sched_topology_pci(devices->topology, pci) : NULL;
}

bool part_room_lacks(const struct task_part *p, char why[TASK_WHY_SIZE])
{
    char text[SCHED_WHY_SIZE];
    const bool lacks = !slots_for(p, text);
    snprintf(why, TASK_WHY_SIZE, "%.*s", TASK_WHY_SIZE - 1, text);
    return lacks || part_gpus_are_withdrawn(p, why);
}

// The number of slots that must be free for the part. 0: the peer lends too little.
static uint32_t slots_needed(const struct task_part *p)
{
    const struct tasks *all = p->task->all;
    char why[SCHED_WHY_SIZE];
    const uint32_t wanted = slots_for(p, why);
    if (!wanted || p->is_script || task_evicts_scripts(p->task)) return wanted;
    const uint32_t with_filled = wanted + filled_slots(all), slots = room_of(all).slots;
    return MIN(with_filled, slots);
}

bool part_room_waits_for_scripts(const struct task_part *p)
{
    const struct tasks *all = p->task->all;
    char why[SCHED_WHY_SIZE];
    const uint32_t wanted = all->running_scripts || all->claimed_gpus ? slots_for(p, why) : 0;
    if (!wanted) return false;
    const struct sched_part_room room = room_for(p);
    struct slot_set slots = slot_set_below(room.slots);
    uint64_t gpus = room.gpus ? UINT64_MAX >> (64 - room.gpus) : 0;
    if (p->device) gpus = UINT64_C(1) << (p->device - 1);
    gpus = p->claimed_gpus ? p->claimed_gpus : gpus & ~all->claimed_gpus;
    for (const struct warm_channel *c = all->warm.first; c; c = c->next) {
        if (!c->is_script || !c->part || !c->part->has_slots) continue;
        if (takes_slots_from(c->part, p->task, p->is_script)) slot_set_remove(&slots, &c->part->slots);
        gpus &= ~c->part->gpus;
    }
    return slot_set_count(&slots) < wanted || (uint32_t)__builtin_popcountll(gpus) < p->need.gpus ||
           p->need.memory_bytes > part_room_memory_left(all);
}

bool part_room_fits(const struct task_part *p)
{
    const uint32_t needed = slots_needed(p);
    const struct slot_set free = free_slots(p->task, p->is_script, NULL);
    return needed && slot_set_count(&free) >= needed && !part_gpus_are_lacking(p, 0);
}

// ---- processors ----

struct sched_cpus part_room_cpus(const struct tasks *tasks)
{
    const struct sched_placement *placement = &tasks->devices->placement;
    struct sched_cpus all = placement->services;
    for (uint32_t i = 0; i < placement->lanes_count; i++)
        for (size_t k = 0; k < sizeof all.bits / sizeof *all.bits; k++) all.bits[k] |= placement->lanes[i].cpus.bits[k];
    return all;
}

static struct sched_cpus taken_cpus(const struct tasks *all)
{
    struct sched_cpus taken = {{0}};
    for (const struct task *t = all->first; t; t = t->next)
        for (const struct task_part *p = t->parts; p; p = p->next)
            for (uint32_t cpu = 0; p->has_slots && p->pinned && cpu < SANDBOX_CPUS; cpu++)
                if (p->affinity.cpus[cpu / 64] >> cpu % 64 & 1) sched_cpus_add(&taken, cpu);
    return taken;
}

// Peers of one host that aren't bound to processors take turns: those that come before this peer's `count`.
static struct sched_cpus other_peers_cpus(const struct devices *devices, uint32_t count)
{
    const struct sched_topology *t = devices->topology;
    struct sched_cpus taken = {{0}};
    for (uint32_t i = 0; i < devices->index * count % t->cpus_count; i++) sched_cpus_add(&taken, t->cpus[i].os_index);
    return taken;
}

// Each of the part's GPUs gets an equal share of its `count` processors near it.
static struct sched_cpus choose_cpus(struct task_part *p, struct sched_cpus taken, uint32_t count)
{
    const struct devices *devices = p->task->all->devices;
    const struct sched_cpus own = part_room_cpus(p->task->all);
    struct sched_cpus chosen = {{0}}, near;
    if (!p->gpus) sched_part_cpus(devices->topology, &own, &taken, NULL, count, &chosen);
    for (uint64_t rest = p->gpus; rest; rest &= rest - 1) {
        const uint32_t device = 1 + (uint32_t)__builtin_ctzll(rest), left = (uint32_t)__builtin_popcountll(rest);
        const uint32_t share = (count + left - 1) / left;
        sched_part_cpus(devices->topology, &own, &taken, place_of(devices, device), share, &near);
        for (size_t i = 0; i < sizeof near.bits / sizeof *near.bits; i++) {
            chosen.bits[i] |= near.bits[i];
            taken.bits[i] |= near.bits[i];
        }
        count -= share;
    }
    return chosen;
}

// A GPU without an address is "?", whose device files aren't known.
static void list_gpus(const struct devices *devices, uint64_t gpus, char *list, size_t size)
{
    list[0] = 0;
    for (uint64_t rest = gpus; rest; rest &= rest - 1) {
        const char *pci = devices->device[1 + __builtin_ctzll(rest)].facts.pci;
        const size_t used = strlen(list);
        snprintf(list + used, size - used, "%s%s", used ? "," : "", pci[0] ? pci : "?");
    }
}

// Kernels take turns with parts on their GPU, but close it to no program.
static void note_held_gpus(struct tasks *all)
{
    char list[HELD_GPUS_SIZE];
    _Static_assert(SCHED_MAX_DEVICES <= SANDBOX_GPUS_MAX && sizeof list >= SANDBOX_GPUS_MAX * SANDBOX_PCI_SIZE,
                   "a sandbox's lists have room for all GPUs");
    uint64_t held = all->claimed_gpus;
    for (const struct task *t = all->first; t; t = t->next)
        for (const struct task_part *p = t->parts; p; p = p->next)
            if (p->has_slots && (!p->device || p->is_script)) held |= p->gpus;
    list_gpus(all->devices, held, list, sizeof list);
    held_gpus_set(&all->held_gpus, list);
    part_gpus_note_holders(all);
}

// Parts that need no processors of their own share those that the peer lends.
static void choose_affinity(struct task_part *p, const struct sched_part_room *room)
{
    const struct tasks *all = p->task->all;
    uint32_t count = p->need.cpus;
    if (!count && p->need.gpus) count = MAX(room->cpus / room->gpus * p->need.gpus, 1);
    p->pinned = count > 0;
    if (!count) count = room->slots;
    const struct sched_cpus own = part_room_cpus(all);
    struct sched_cpus taken = {{0}};
    if (p->pinned)
        taken = taken_cpus(all);
    else if (!sched_cpus_count(&own))
        taken = other_peers_cpus(all->devices, count);
    const struct sched_cpus chosen = choose_cpus(p, taken, count);
    p->affinity = (struct sandbox_affinity){0};
    list_gpus(all->devices, p->gpus, p->affinity.gpu, sizeof p->affinity.gpu);
    _Static_assert(SANDBOX_INSTANCE_SIZE == HIP_ID_SIZE, "the list has room for each GPU's id");
    for (uint64_t rest = p->gpus; rest; rest &= rest - 1)
        hip_facts_list_instance(&devices_first_gpu(all->devices, rest)->facts, p->affinity.instances,
                                sizeof p->affinity.instances);
    for (uint32_t cpu = 0; cpu < SANDBOX_CPUS; cpu++)
        if (sched_cpus_has(&chosen, cpu)) p->affinity.cpus[cpu / 64] |= UINT64_C(1) << cpu % 64;
    p->limits.cpus = sched_cpus_count(&chosen);
}

// ---- taking and freeing ----

void part_room_take(struct task_part *p)
{
    struct tasks *all = p->task->all;
    const struct sched_part_room room = room_for(p);
    char why[SCHED_WHY_SIZE];
    const uint32_t wanted = slots_for(p, why);
    const struct slot_set free = free_slots(p->task, p->is_script, NULL);
    struct slot_set slots = {{0}};
    check(wanted && wanted <= slot_set_count(&free));
    check(sched_gpus_count(p->gpus) == p->need.gpus);
    p->gpu = (uint32_t)__builtin_ffsll((long long)p->gpus);
    for (uint32_t i = 0, slot = 0; i < wanted; i++, slot++) {
        slot = slot_set_next(&free, slot);
        slot_set_add(&slots, slot);
    }
    // Shards count as lent memory. The owner's parts needn't leave them room, since they give way to its programs.
    const bool leaves_room = !task_is_own(p->task) && all->shard_bytes < room.memory_bytes;
    const uint64_t share = (room.memory_bytes - (leaves_room ? all->shard_bytes : 0)) / room.slots * wanted;
    const uint64_t left = part_room_memory_left(all), memory = p->is_script ? share : MIN(share, left);
    p->limits = (struct sandbox_limits){.memory_bytes = p->need.memory_bytes > memory ? p->need.memory_bytes : memory,
                                        .disk_bytes = tasks_disk_left(all) / 2 / room.slots * wanted,
                                        .processes = PROCESSES,
                                        .seconds = p->seconds,
                                        .cpus = room.slots};
    p->pinned = false;
    if (!p->batch) choose_affinity(p, &room);  // a launcher has its slot's
    p->slots = slots;
    p->slot = slot_set_next(&slots, 0);
    p->has_slots = true;
    all->running_scripts += p->is_script;
    if (p->gpus) note_held_gpus(all);
}

void part_room_free(struct task_part *p)
{
    p->task->all->running_scripts -= p->is_script && p->has_slots;
    p->has_slots = false;
    if (p->gpus) note_held_gpus(p->task->all);
}

// The value of the withdrawn worker's end is the number of scripts that stay.
static void limit_scripts_memory(struct tasks *all)
{
    struct warm_channel *youngest = NULL;
    uint64_t bytes = 0;
    uint32_t count = 0;
    for (struct warm_channel *c = all->warm.first; c; c = c->next) {
        if (!c->is_script || c->phase != CHANNEL_RUNNING || !c->part) continue;
        bytes += atomic_load(&c->used_bytes);
        count++;
        if (!youngest || c->part->began_ms > youngest->part->began_ms) youngest = c;
    }
    if (count > 1 && bytes > part_room_memory(all))
        warm_channel_end(youngest, WARM_WITHDRAWN, count - 1, "an earlier script needs the lent memory");
}

// ---- idle sandboxes ----

struct closing {
    struct worker_job job;
    struct reused_sandbox **sandbox;
};

static void close_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    reused_close(((struct closing *)job)->sandbox);
}

static void close_done(struct worker_job *job)
{
    free(job);
}

void part_room_second(struct tasks *all)
{
    note_held_gpus(all);                                             // claims come and go without a part
    if (all->running_scripts && tasks_slots(all)) parts_start(all);  // they may have freed memory
    part_gpus_second(all);
    for (uint32_t i = 0; i < TASK_SLOTS_MAX; i++) {
        struct slot_thread *thread = all->threads[i];
        const uint64_t used_ms = thread ? thread->used_ms : 0;
        struct closing *c = used_ms && all->rt->now_ms >= used_ms + REUSE_MS ? malloc(sizeof *c) : NULL;
        if (!c) continue;
        *c = (struct closing){{.name = "sandbox", .priority = JOB_NORMAL, .run = close_run, .done = close_done},
                              &thread->sandbox};
        thread->used_ms = 0;
        worker_submit(&thread->worker, &c->job);
    }
    limit_scripts_memory(all);
}
