// Holders of arrays (arrays/holder.h) as warm workers of a member's program. The lender starts its own mycel, as for a
// launcher, with all processors that are free. Everything else is as for any worker (warm.h).
#include <string.h>
#include <sys/param.h>

#include "node/control/names.h"
#include "node/protocol.h"
#include "node/task/kernel/kernel_launcher.h"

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

bool warm_holder_order(struct tasks *all, struct warm_order *order)
{
    static const uint8_t asked[] = ARRAY_HOLDER_WORD, program[] = "env\0" ARRAY_HOLDER_WORD;  // as a launcher begins
    if (order->program.size != sizeof asked || memcmp(order->program.data, asked, sizeof asked) != 0) return false;
    *order = (struct warm_order){.member = order->member, .connection = order->connection};
    order->program = (struct slice){program, sizeof program};
    const uint32_t unused = part_room_now(&(struct task){.all = all}, &(struct task_spec){.program = order->program});
    order->cpus = MAX(MIN(unused + yielding_slots(all), tasks_slots(all)), 1);
    return true;
}

void warm_holder_adopt(struct warm_channel *c)
{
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
