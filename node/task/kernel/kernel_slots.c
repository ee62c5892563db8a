#include "node/task/kernel/kernel_slots.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/text.h"
#include "hip/user/cpu/cpu_image.h"
#include "node/compute/devices.h"
#include "node/doctor/checks.h"
#include "node/home/self.h"
#include "node/runtime.h"
#include "node/task/kernel/kernel_command.h"

enum { GPUS_MAX = HIP_MAX_DEVICES };
_Static_assert(TASK_DEVICE_NVIDIA + HIP_MAX_DEVICES <= TASK_DEVICE_AMD, "the vendors' numbers don't overlap");

// ---- devices ----

static uint32_t gpu_count(const struct tasks *all)
{
    return all->devices->count - 1 < GPUS_MAX ? all->devices->count - 1 : GPUS_MAX;
}

static bool is_amd(const struct device *d)
{
    return strncmp(d->name, "amd", 3) == 0;
}

static bool draws(const struct tasks *all, uint32_t device)
{
    const struct devices *devices = all->devices;
    if (all->self->options->lends_display) return false;
    return devices->drawn_with && devices->drawn_with(devices->drawn_context, &devices->device[device], true);
}

static bool is_lent(const struct tasks *all, uint32_t device)
{
    const struct device *d = &all->devices->device[device];
    const bool works = device_state(all->devices, d) == DEVICE_UP && !gpu_health_bars(d, GPU_USER_OWNER);
    return all->self->options->lends_gpus && works && !draws(all, device);
}

uint32_t kernel_slot_device(const struct tasks *all, uint32_t slot)
{
    return TASK_SLOTS_MAX - slot <= gpu_count(all) ? TASK_SLOTS_MAX - slot : DEVICE_CPU;
}

uint8_t kernel_device_number(const struct tasks *all, uint32_t device)
{
    const struct device *d = &all->devices->device[device];
    const char *colon = strchr(d->name, ':');
    if (device == DEVICE_CPU) return 0;
    return (uint8_t)((is_amd(d) ? TASK_DEVICE_AMD : TASK_DEVICE_NVIDIA) + (colon ? strtol(colon + 1, NULL, 10) : 0));
}

uint32_t kernel_slots_targets(const struct tasks *all)
{
    const uint32_t cpu = kernel_cpu_targets();
    if (!all->self->options->lend_percent || !all->self->options->lends_tasks) return 0;
    uint32_t targets = cpu ? UINT32_C(1) << (31 - __builtin_clz(cpu)) : 0;
    for (uint32_t i = 1; i <= gpu_count(all); i++) {
        const struct device *d = &all->devices->device[i];
        if (is_lent(all, i)) targets |= launcher_gpu_target(d->name, &d->facts);
    }
    return targets;
}

void kernel_slots_check(const struct tasks *all, struct checks *c)
{
    const struct node_options *o = all->self->options;
    for (uint32_t i = 1; i <= gpu_count(all) && o->lends_tasks && o->lends_gpus; i++)
        if (draws(all, i))
            checks_add(c, TROUBLE_GPU_DISPLAY, all->self->own.name, "device", all->devices->device[i].name, NULL);
}

// ---- slots ----

static bool open_kernel(struct task *t, const struct task_spec *spec)
{
    struct task_kernel *k = t->kernel ? NULL : calloc(1, sizeof *k);
    if (k && task_spec_is_kernel(spec) && kernel_task_read(&k->order, spec->program) &&
        k->order.plan.parts == task_spec_distinct(spec) && !hash_is_zero(&spec->inputs) && !task_spec_has_needs(spec))
        t->kernel = k;
    else
        free(k);
    if (t->kernel) t->kernel->inputs = spec->inputs;
    return t->kernel;
}

static const char *why_no_gpu(const struct tasks *all)
{
    for (uint32_t i = 1; i <= gpu_count(all) && all->self->options->lends_gpus; i++)
        if (draws(all, i)) return "lends no GPU: it drives a display";
    return gpu_count(all) && !all->self->options->lends_gpus ? "lends no GPU (--lend-gpu)" : "lends no GPU";
}

// Adds the slots of at most `most` GPUs, and returns their number.
static uint32_t add_gpu_slots(struct slot_set *slots, uint64_t gpus, uint32_t most)
{
    uint32_t count = 0;
    for (; gpus && count < most; gpus &= gpus - 1) {
        slot_set_add(slots, TASK_SLOTS_MAX - (uint32_t)__builtin_ffsll((long long)gpus));
        count++;
    }
    return count;
}

struct slot_set kernel_slots_for(const struct tasks *all, const struct kernel_wish *wish, char why[TASK_WHY_SIZE])
{
    uint32_t cores = tasks_slots(all);
    struct slot_set usable = {{0}};
    const uint64_t bytes = 2 * wish->part_bytes;  // the launcher has them, and this process a copy
    const bool fits_core = bytes <= part_room_slot_memory(all), fits_gpu = bytes <= part_room_memory(all);
    struct sched_gpu_need need = {.count = SCHED_ALL};
    for (uint32_t i = 1; i <= gpu_count(all) && wish->on_gpus && fits_gpu; i++)
        if (is_lent(all, i) && !(wish->barred >> i & 1)) need.usable |= UINT64_C(1) << (i - 1);
    const uint64_t chosen = gpu_bookings_choose(all->devices, need);
    cores -= add_gpu_slots(&usable, chosen, cores);
    if (wish->needs_all_gpus) cores -= add_gpu_slots(&usable, need.usable & ~chosen, cores);
    for (uint32_t i = 0; i < cores && wish->on_cpus && fits_core && !(wish->barred >> DEVICE_CPU & 1); i++)
        if (kernel_slot_device(all, i) == DEVICE_CPU) slot_set_add(&usable, i);
    const bool has_none = !slot_set_count(&usable);
    snprintf(why, TASK_WHY_SIZE, "%s", has_none && !wish->on_cpus ? why_no_gpu(all) : "");
    if (cores && has_none && !(wish->on_cpus ? fits_core : fits_gpu))
        snprintf(why, TASK_WHY_SIZE, "lends too little memory: a part needs %llu MiB", (unsigned long long)bytes >> 20);
    return usable;
}

uint32_t kernel_slots(struct task *t, const struct task_spec *spec, struct slot_set *usable, char why[TASK_WHY_SIZE])
{
    if (!open_kernel(t, spec)) {
        snprintf(why, TASK_WHY_SIZE, "got an invalid kernel");
        return 0;
    }
    const struct task_kernel *k = t->kernel;
    const struct kernel_wish wish = {.on_cpus = k->order.on_cpus,
                                     .on_gpus = k->order.on_gpus,
                                     .barred = k->barred,
                                     .part_bytes =
                                         launcher_part_size(&k->order.plan, launcher_blocks_most(&k->order.plan))};
    *usable = kernel_slots_for(t->all, &wish, why);
    if (k->barred) snprintf(why, TASK_WHY_SIZE, "%s", k->why);
    return slot_set_count(usable);
}

void kernel_slots_bar(struct task *t, uint32_t device, const char *why)
{
    struct task_kernel *k = t->kernel;
    k->barred |= UINT64_C(1) << device;
    char whole[LAUNCHER_REFUSAL_SIZE + 32];  // for the log: members get less
    snprintf(whole, sizeof whole, "gave up %s, which %s", t->all->devices->device[device].name, why);
    snprintf(k->why, sizeof k->why, "%.*s", (int)sizeof k->why - 1, whole);
    text_mend(whole);
    text_mend(k->why);
    event_emit(&t->all->rt->events, "task.barred", EV_HASH("task", &t->run), EV_TEXT("why", whole));
    task_say_lent(t);
}

void kernel_slot_affinity(const struct tasks *all, const struct slot_set *usable, uint32_t slot,
                          struct sandbox_affinity *affinity)
{
    const struct devices *devices = all->devices;
    const uint32_t device = kernel_slot_device(all, slot);
    const struct sched_cpus own = part_room_cpus(all);
    const struct sched_pci *gpus[GPUS_MAX];
    struct sched_cpus chosen;
    uint32_t count = 0, index = 0;
    for (uint32_t i = 1; i <= gpu_count(all); i++) {
        if (i == device) index = count;
        if (i == device || slot_set_has(usable, TASK_SLOTS_MAX - i))
            gpus[count++] = sched_topology_pci(devices->topology, devices->device[i].facts.pci);
    }
    sched_slot_cpus(devices->topology, &own, gpus, count, device == DEVICE_CPU ? count + slot : index, &chosen);
    *affinity = (struct sandbox_affinity){.needs_no_gpu = device == DEVICE_CPU};
    snprintf(affinity->gpu, sizeof affinity->gpu, "%s", devices->device[device].facts.pci);
    hip_facts_list_instance(&devices->device[device].facts, affinity->instances, sizeof affinity->instances);
    _Static_assert(sizeof affinity->cpus == sizeof chosen.bits, "both have a bit for each of the kernel's numbers");
    memcpy(affinity->cpus, chosen.bits, sizeof affinity->cpus);
}

// ---- files ----

struct preparing {
    struct worker_job job;
    struct task *task;
};

// Bubblewrap would fail at a missing file as if this machine had no sandbox.
static bool add_sent(struct task *t, const char *name)
{
    snprintf(t->kernel->files[t->kernel->file_count++], KERNEL_FILE_NAME, "%s", name);
    for (uint32_t i = 0; i < t->inputs.sent_count; i++)
        if (strcmp(t->inputs.sent[i].name, name) == 0 && !t->inputs.sent[i].folder) return true;
    return false;
}

static void prepare_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    struct task *t = ((struct preparing *)job)->task;
    struct task_kernel *k = t->kernel;
    const struct kernel_launch *launch = &k->order.plan.launch;
    char name[KERNEL_FILE_NAME];
    k->file_count = 0;
    bool whole = add_sent(t, LAUNCHER_BUNDLE);
    for (uint32_t i = 0; i < launch->count && whole; i++) {
        snprintf(name, sizeof name, LAUNCHER_INPUT, i);
        whole = !kernel_is_sent(&launch->arguments[i]) || add_sent(t, name);
    }
    for (uint32_t i = 0; i < t->inputs.sent_count; i++)
        whole = whole && !kernel_command_reserves(t->inputs.sent[i].name);
    job->err = whole ? CORE_ERR_OK : CORE_ERR_MALFORMED;
    char sent[TASKS_PATH + 8];
    snprintf(sent, sizeof sent, "%s/sent", t->folder);
    if (!job->err && k->order.on_cpus) job->err = launcher_inputs_pad(launch, sent, &job->cancelled);
}

static void prepare_done(struct worker_job *job)
{
    struct task *t = ((struct preparing *)job)->task;
    const enum core_err err = job->err;
    free(job);
    task_prepared(t, "prepare the kernel's files", err);
}

void kernel_files_prepare(struct task *t)
{
    struct preparing *p = calloc(1, sizeof *p);
    if (!p) {
        task_prepared(t, "prepare the kernel's files", CORE_ERR_NO_MEMORY);
        return;
    }
    p->job = (struct worker_job){.name = "kernel", .priority = JOB_NORMAL, .run = prepare_run, .done = prepare_done};
    p->task = t;
    worker_submit(&t->all->files, &p->job);
}
