// Lent slots: the number of a task's parts that this peer takes, or the reason why it takes none. Loop's thread.
#include <stdio.h>
#include <string.h>

#include "client/refusal.h"
#include "node/borrowers.h"
#include "node/compute/devices.h"
#include "node/home/disk_space.h"
#include "node/home/self.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/store/shared_store.h"
#include "node/task/card_holders.h"
#include "node/task/kernel/kernel_slots.h"
#include "node/task/part_gpus.h"
#include "node/task/reach.h"
#include "node/task/tasks.h"

enum {
    SPARE_BYTES = 1 << 30,
    SPARE_PART = 10,
    PART_LEAST = 8 << 20,  // disk space for a part and its result
    WARNING_MS = 5000,     // an offer carries a part's warning for so long
};

static const char disk_full[] = "its disk is nearly full";

uint32_t tasks_share(const struct tasks *all)
{
    const uint32_t lent = all->self->options->lend_percent;
    return lent || !all->has_offers ? lent : 100;
}

uint64_t tasks_disk_left(const struct tasks *all)
{
    struct disk_space d;
    if (!disk_space_measure(all->store->path, &d)) return 0;
    const uint64_t spare = d.size / SPARE_PART < SPARE_BYTES ? d.size / SPARE_PART : SPARE_BYTES;
    return d.left > spare ? d.left - spare : 0;
}

// A program without disk space fails, and that would count as the program's fault.
bool tasks_disk_is_full(const struct tasks *all)
{
    const uint32_t slots = tasks_slots(all);
    return slots && tasks_disk_left(all) / slots < PART_LEAST;
}

void tasks_tell(struct tasks *all, const struct core_hash *run, const struct task_reply *reply)
{
    peer_work_done(all->protocol->peer, run, reply, all->rt->now_ms, &all->protocol->out);
    protocol_perform(all->protocol);
}

const char *tasks_why_not(const struct tasks *all)
{
    const struct node_options *o = all->self->options;
    if (!o->lend_percent && o->no_models) return "";
    if (o->lend_percent && all->sandbox == SANDBOX_NONE) return all->why;
    if (o->lend_percent && tasks_disk_is_full(all)) return disk_full;
    return all->devices->rests[0] ? all->devices->rests : o->when_idle ? all->idle.why : "";
}

// With --when idle, the owner's own tasks don't wait.
static bool is_in_use(const struct tasks *all, const struct task_spec *spec)
{
    return all->self->options->when_idle && !all->idle.idle && !id_equal(&spec->creator, &all->self->key.id);
}

bool task_names_this_host(const struct tasks *all, const struct task_spec *spec, char why[TASK_WHY_SIZE])
{
    if (task_tail_allows_host(&spec->tail, &all->self->key.id)) return true;
    snprintf(why, TASK_WHY_SIZE, "isn't named by --host");
    return false;
}

bool task_program_is_here(const struct tasks *all, const struct task_spec *spec, char why[TASK_WHY_SIZE])
{
    const char *program = (const char *)spec->program.data;
    if (spec->tail.mixed || sandbox_has_program(program) || part_reach_has_program(all, spec)) return true;
    snprintf(why, TASK_WHY_SIZE, "has no '%.80s'", program);
    return false;
}

uint32_t task_slots_lent(struct task *t, const struct task_spec *spec, char why[TASK_WHY_SIZE], struct slot_set *usable)
{
    const struct tasks *all = t->all;
    const char *program = (const char *)spec->program.data;
    const struct part_kind *kind = part_kind_of(spec->program);
    const struct node_options *o = all->self->options;
    const enum task_builtin builtin = task_builtin_of(spec->program);
    why[0] = 0;
    if (builtin ? !builtin_slots(all, builtin) : !t->offered && (!o->lend_percent || !kind->is_lent(o))) return 0;
    if (spec->tail.queue && kind->begin) return 0;
    if (!task_names_this_host(all, spec, why)) return 0;
    if (spec->tail.mixed && all->rt->state >= NODE_GOING) {  // so the end of its parts counts as no crash
        snprintf(why, TASK_WHY_SIZE, "is stopping");
        return 0;
    }
    if (all->rt->now_ms < all->drains_ms && !t->outlasts_drain) {
        snprintf(why, TASK_WHY_SIZE, "is being drained");
        return 0;
    }
    if (!builtin && !t->offered && !borrowers_serves(all->borrowers, &spec->creator)) {
        snprintf(why, TASK_WHY_SIZE, "%s", refusal_words(REFUSAL_LENDS_TO_OTHERS));
        return 0;
    }
    if (all->devices->rests[0] && !id_equal(&spec->creator, &all->self->key.id)) {
        snprintf(why, TASK_WHY_SIZE, "rests: %.80s", all->devices->rests);
        return 0;
    }
    if (is_in_use(all, spec)) {
        snprintf(why, TASK_WHY_SIZE, "is in use");
        return 0;
    }
    if (builtin) return builtin_slots(all, builtin);
    if (trial_is_denied_by_apparmor(all))
        snprintf(why, TASK_WHY_SIZE, "%s (mycel doctor)", refusal_words(REFUSAL_APPARMOR));
    else if (all->sandbox == SANDBOX_NONE)
        snprintf(why, TASK_WHY_SIZE, "has %s (mycel doctor)", all->lacks_files ? all->why : "no working sandbox");
    else if (all->self->options->store == NODE_STORE_NONE)
        snprintf(why, TASK_WHY_SIZE, "keeps nothing in its store");
    else if (tasks_disk_is_full(all) && !t->outlasts_drain)  // A running job's files are on its starter's disk.
        snprintf(why, TASK_WHY_SIZE, "%s", disk_full);
    else if (spec->tail.gpu_memory && all->devices->looked == DEVICES_LOOKING)
        snprintf(why, TASK_WHY_SIZE, "is still looking for its GPUs");
    else if (strcmp(program, TASK_KERNEL_WORD) == 0)
        return kernel_slots(t, spec, usable, why);
    else if (!part_reach_is_lent(t, spec, why) || !task_program_is_here(all, spec, why))
        return 0;
    else if (kind->lacks)
        kind->lacks(all, spec->program, why);
    if (kind->whole) return why[0] ? 0 : 1;
    const uint32_t parts = why[0] ? 0 : part_room_count(all, spec, why);
    return 2 * parts < TASK_SLOTS_MAX ? 2 * parts : TASK_SLOTS_MAX;
}

// Lets the task's maker hear of a part that has just begun on a contended GPU.
static void note_gpu_warning(const struct task *whole, char why[TASK_WHY_SIZE])
{
    const struct task_part *youngest = NULL;
    char id[TASKS_DIGITS + 1];
    for (const struct task *t = whole->all->first; t; t = t->next) {
        if (!t->has_warned_of_gpu || !hash_equal(&t->run, &whole->run)) continue;
        for (const struct task_part *p = t->parts; p; p = p->next)
            if (p->gpu_warning[0] && (!youngest || p->began_ms > youngest->began_ms)) youngest = p;
    }
    if (!youngest || whole->all->rt->now_ms >= youngest->began_ms + WARNING_MS) return;
    hex_encode(id, youngest->id.bytes, TASKS_DIGITS / 2);
    snprintf(why, TASK_WHY_SIZE, GPU_SHARED_START "%s, but %.90s", id, youngest->gpu_warning);
}

// A mixed queue's jobs may need any number of cards, and also wait for each other.
static void note_card_holder(const struct task *t, const struct task_spec *spec, char why[TASK_WHY_SIZE])
{
    const uint32_t needed = t->kernel ? !t->kernel->order.on_cpus : task_spec_gpus(spec);
    const uint64_t memory_bytes = spec->tail.gpu_memory;
    if (t->all->devices->count == 1) return;
    if (!t->is_mixed && (!needed || part_gpus_count_now(t, memory_bytes) >= needed)) return;
    if (memory_bytes)
        card_holder_explain_shortage(t->all, UINT64_MAX, memory_bytes, why);
    else
        (void)card_holder_name(t->all, UINT64_MAX, t->is_mixed ? NULL : t, why);
}

void task_say_lent(struct task *t)
{
    struct tasks *all = t->all;
    const struct job *job = peer_job_find(all->protocol->peer, &t->run, &task_kind);
    struct task_reply reply = {.what = TASK_LENDS, .defers = t->is_deferred};
    struct task_status status;
    t->asked &= job && !job_ended(job) && task_is_whole(t);
    if (!job || job_ended(job) || !task_is_whole(t)) return;
    task_status(job, &status);
    const bool has_no_work = status.complete && !status.spec->reduce && !status.spec->tail.queue;
    if (has_no_work && !t->asked) return;
    reply.slots = task_slots_lent(t, status.spec, reply.why, &reply.usable);
    if (reply.slots && !reply.why[0] && !t->kernel) note_gpu_warning(t, reply.why);
    if (reply.slots && !reply.why[0]) note_card_holder(t, status.spec, reply.why);
    const uint32_t now = t->builtin || t->kernel ? reply.slots : part_room_now(t, status.spec);
    reply.ahead = reply.slots > now ? reply.slots - now : 0;
    const bool same_usable = !t->kernel || memcmp(&reply.usable, &t->kernel->usable, sizeof reply.usable) == 0;
    if (t->is_mixed) {
        reply.gpus = part_gpus_count_now(t, 0);
        reply.busy_until_ms = part_room_busy_until_ms(t);
        reply.version = all->lent_version;
    }
    const bool same_room = reply.gpus == t->gpus && reply.busy_until_ms == t->busy_until_ms;
    const bool same =
        reply.slots == t->slots && reply.ahead == t->ahead && same_usable && same_room && reply.version == t->version;
    if (t->kernel) t->kernel->usable = reply.usable;
    if (!t->asked && same && strcmp(reply.why, t->why) == 0) return;
    t->asked = false;
    t->slots = reply.slots;
    t->ahead = reply.ahead;
    memcpy(t->why, reply.why, sizeof t->why);
    t->gpus = reply.gpus;
    t->busy_until_ms = reply.busy_until_ms;
    t->version = reply.version;
    tasks_tell(all, &t->run, &reply);
    if (t->is_mixed && (reply.slots || reply.why[0])) (void)variables_have_key(t);
}
