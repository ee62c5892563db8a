// Holders of arrays (hip/arrays/holder/holder.h) as warm workers of a member's program. The lender starts its own
// mycel, as for a launcher, with all processors that are free. A second word of the order asks for a GPU: "gpu", or
// "all" if the cores will do otherwise. A loop gets one holder for each usable GPU, and these divide the processors and
// the memory. Everything else is as for any worker (warm.h).
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "core/holder_capacity.h"
#include "node/clock.h"
#include "node/compute/devices.h"
#include "node/control/names.h"
#include "node/home/self.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/task/kernel/kernel_launcher.h"
#include "node/task/kernel/kernel_slots.h"
#include "node/task/workers/warm_calls.h"
#include "node/task/workers/warm_worker.h"

static bool is_for(struct slice program)
{
    return WARM_HAS_WORDS(program, ARRAY_HOLDER_WORD) || WARM_HAS_WORDS(program, ARRAY_HOLDER_WORD "\0gpu") ||
           WARM_HAS_WORDS(program, ARRAY_HOLDER_WORD "\0all");
}

// Slots that a waiting part would get at once (warm_turns.c).
static uint32_t yielding_slots(const struct tasks *all)
{
    uint32_t count = 0;
    for (const struct warm_channel *c = all->warm.first; c; c = c->next) {
        const bool has_own_turn = c->part && c->task->warm && c->part->has_slots;
        const bool is_idle = c->frozen || (c->is_local && !c->open);
        if (has_own_turn && (is_idle || c->phase == CHANNEL_ENDING)) count += slot_set_count(&c->part->slots);
    }
    return count;
}

// Is it a holder of the order's loop, with a GPU?
static bool is_sibling(const struct warm_channel *c, const struct warm_order *order)
{
    return c->gpu_holders && c->phase != CHANNEL_ENDING && id_equal(&c->peer, &order->member) &&
           hash_equal(&c->content, &order->connection);
}

// The best usable GPU without a sibling. 0: there is none.
static uint32_t choose_gpu(const struct tasks *all, const struct slot_set *usable, const struct warm_order *order)
{
    struct sched_gpu_need need = {.count = 1};
    struct sched_gpus view;
    gpu_bookings_view(all->devices, &view);
    for (uint32_t slot = 0; (slot = slot_set_next(usable, slot)) < TASK_SLOTS_MAX; slot++)
        need.usable |= UINT64_C(1) << (kernel_slot_device(all, slot) - 1);
    for (const struct warm_channel *c = all->warm.first; c; c = c->next) {
        if (c->device == DEVICE_CPU) continue;
        view.gpu[c->device - 1].workers++;
        if (is_sibling(c, order)) need.usable &= ~(UINT64_C(1) << (c->device - 1));
    }
    return (uint32_t)__builtin_ffsll((long long)sched_gpus_choose(&view, need));
}

// Siblings get as many as the first of them, so that they are workers of one task and don't compete.
static uint32_t choose_cpu_count(struct tasks *all, const struct warm_order *order, uint32_t gpu_holders)
{
    for (const struct warm_channel *c = all->warm.first; c && gpu_holders; c = c->next)
        if (is_sibling(c, order)) return c->task->warm->spec.cpus;
    const uint32_t unused = part_room_now(&(struct task){.all = all}, &(struct task_spec){.program = order->program});
    return MAX(MIN(unused + yielding_slots(all), tasks_slots(all)) / MAX(gpu_holders, 1), 1);
}

// Makes the order one for this peer's own program and its part of the free processors.
static void admit(struct tasks *all, struct warm_order *order, struct writer *words, char *why)
{
    static const uint8_t program[] = "env\0" ARRAY_HOLDER_WORD;  // as a launcher begins
    const size_t first = strlen((const char *)order->program.data) + 1;
    const char *wish = first < order->program.size ? (const char *)order->program.data + first : "";
    const struct kernel_wish gpus = {.on_gpus = true, .needs_all_gpus = true};
    const struct slot_set usable = wish[0] ? kernel_slots_for(all, &gpus, why) : (struct slot_set){{0}};
    const uint32_t gpu_holders = slot_set_count(&usable);
    const uint32_t device = choose_gpu(all, &usable, order);
    if (strcmp(wish, "gpu") != 0 || !tasks_slots(all)) why[0] = 0;
    if (gpu_holders && !device) snprintf(why, TASK_WHY_SIZE, "has no further GPU for this loop");
    *order =
        (struct warm_order){.member = order->member, .connection = order->connection, .gpu = device, .device = device};
    write_bytes(words, program, sizeof program);
    order->program = (struct slice){words->data, words->size};
    order->cpus = choose_cpu_count(all, order, gpu_holders);
    order->gpu_holders = gpu_holders;
}

// The holder's capacity if this peer and its GPU had no other work, which is an upper bound.
static uint64_t idle_capacity_of(const struct warm_channel *c)
{
    struct holder_budget budget = {.memory_bytes = part_room_memory(c->all) / MAX(c->gpu_holders, 1),
                                   .has_gpu = c->device != DEVICE_CPU};
    if (budget.has_gpu) budget.gpu_bytes = holder_gpu_room(c->all->devices->device[c->device].facts.memory_bytes);
    return holder_capacity_of(budget);
}

static void adopt(struct warm_channel *c, const struct warm_order *order, struct slice asked)
{
    (void)asked;
    c->device = order->device;
    c->gpu_holders = order->gpu_holders;
    c->run = kernel_launcher_run;
    snprintf(c->device_name, sizeof c->device_name, "%s", c->all->devices->device[c->device].name);
    snprintf(c->idle_capacity, sizeof c->idle_capacity, "%llu", (unsigned long long)idle_capacity_of(c));
}

static const char *say(const struct warm_channel *c, bool has_started)
{
    return has_started ? c->device_name : c->idle_capacity;
}

// A waiting holder's capacity goes to the program as it is. The notice of its start has its device and its standing.
static const char *hear(struct warm_channel *c, const char *text, uint32_t *value)
{
    if (c->phase != CHANNEL_RUNNING) return text;
    const size_t size = strlen(text);
    const bool is_name =
        size && size < sizeof c->device_name && strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789:") == size;
    snprintf(c->device_name, sizeof c->device_name, "%s", is_name ? text : "unknown");
    const struct standing standing = standings_of(&c->all->rt->standings, &c->peer, c->device_name);
    *value = 2 * MIN(standing.confirmed, INT32_MAX) + standing.was_wrong;
    return c->device_name;
}

const struct warm_role warm_holder_role = {.is_for = is_for,
                                           .takes_calls = true,
                                           .is_of_loop = true,
                                           .holds_arrays = true,
                                           .open = warm_lender_open_worker,
                                           .kill = warm_lender_kill,
                                           .admit = admit,
                                           .adopt = adopt,
                                           .say = say,
                                           .asker_opened = warm_calls_opened,
                                           .hear = hear,
                                           .asker_ended = warm_calls_ended};

// A note comes through the holder's own channel, so a lender hears only of work that it has really done for that peer.
void warm_holder_audited(struct warm_channel *c, struct slice note)
{
    struct standings *standings = &c->all->rt->standings;
    const struct core_id *self = &c->all->self->key.id;
    struct reader r = reader_over(note.data, note.size);
    (void)read_u64(&r);
    const uint8_t outcome = read_u8(&r);
    if (r.failed || !c->role->holds_arrays || c->phase != CHANNEL_RUNNING) return;
    if (outcome == WARM_AUDIT_PASSED && c->asks)
        standings_confirm(standings, &c->peer, c->device_name, 1, node_wall_ms());
    if (outcome == WARM_AUDIT_OUTVOTED)
        standings_blame(standings, c->asks ? &c->peer : self, c->device_name, &c->content, c->asks ? self : &c->peer,
                        node_wall_ms());
}

void warm_holder_heard(struct warm_channel *c, struct slice frames)
{
    while (frames.size) {
        enum warm_frame_kind kind;
        const struct slice bytes = warm_frames_next(&frames, &kind);
        struct reader r = reader_over(bytes.data, bytes.size);
        if (kind != WARM_NOTE) continue;
        c->arrays = read_u32(&r);
        const uint64_t claimed = read_u64(&r);
        c->array_bytes = MIN(claimed, c->limits.memory_bytes);
    }
}

json_t *warm_holders_json(void *own, const struct core_id *only)
{
    const struct tasks *all = own;
    json_t *rows = json_array();
    for (const struct warm_channel *c = all->warm.first; c; c = c->next) {
        char name[64];
        if (!c->arrays || c->phase != CHANNEL_RUNNING || (only && !id_equal(only, &c->peer))) continue;
        json_array_append_new(rows,
                              json_pack("{s:s, s:I, s:I, s:I}", "for", member_name(all->protocol->peer, &c->peer, name),
                                        "count", (json_int_t)c->arrays, "bytes", (json_int_t)c->array_bytes, "cpus",
                                        (json_int_t)c->limits.cpus));
    }
    return rows;
}
