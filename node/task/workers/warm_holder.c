// Holders of arrays (arrays/holder.h) as warm workers of a member's program. The lender starts its own mycel, as for a
// launcher, with all processors that are free. A second word of the order asks for a GPU: "gpu", or "all" if
// the cores will do otherwise. Everything else is as for any worker (warm.h).
#include <string.h>
#include <sys/param.h>

#include "node/control/names.h"
#include "node/protocol.h"
#include "node/task/kernel/kernel_launcher.h"
#include "node/task/kernel/kernel_slots.h"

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

// The GPU with the fewest workers among those that kernels may use. 0: there is none, with `why`.
static uint32_t choose_gpu(const struct tasks *all, char why[TASK_WHY_SIZE])
{
    const struct slot_set usable = kernel_slots_for(all, &(struct kernel_wish){.on_gpus = true}, why);
    uint32_t chosen = 0, fewest = UINT32_MAX;
    for (uint32_t slot = 0; (slot = slot_set_next(&usable, slot)) < TASK_SLOTS_MAX; slot++) {
        uint32_t workers = 0;
        for (const struct warm_channel *c = all->warm.first; c; c = c->next)
            workers += c->device == kernel_slot_device(all, slot);
        if (workers <= fewest) chosen = kernel_slot_device(all, slot), fewest = workers;
    }
    return chosen;
}

#define IS_ORDER(o, words) ((o)->program.size == sizeof(words) && memcmp((o)->program.data, words, sizeof(words)) == 0)

bool warm_holder_order(struct tasks *all, struct warm_order *order, char *why)
{
    static const uint8_t program[] = "env\0" ARRAY_HOLDER_WORD;  // as a launcher begins
    const bool needs_gpu = IS_ORDER(order, ARRAY_HOLDER_WORD "\0gpu"),
               takes_gpu = IS_ORDER(order, ARRAY_HOLDER_WORD "\0all");
    if (!needs_gpu && !takes_gpu && !IS_ORDER(order, ARRAY_HOLDER_WORD)) return false;
    const uint32_t device = needs_gpu || takes_gpu ? choose_gpu(all, why) : 0;
    if (!needs_gpu || !tasks_slots(all)) why[0] = 0;
    *order =
        (struct warm_order){.member = order->member, .connection = order->connection, .gpu = device, .device = device};
    order->program = (struct slice){program, sizeof program};
    const uint32_t unused = part_room_now(&(struct task){.all = all}, &(struct task_spec){.program = order->program});
    order->cpus = MAX(MIN(unused + yielding_slots(all), tasks_slots(all)), 1);
    return true;
}

void warm_holder_adopt(struct warm_channel *c, const struct warm_order *order)
{
    c->device = order->device;
    c->holds_arrays = true;
    c->run = kernel_launcher_run;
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
