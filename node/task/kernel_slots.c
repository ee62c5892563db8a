#include "node/task/kernel_slots.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/file.h"
#include "core/text.h"
#include "hip/user/cpu_image.h"
#include "node/compute/devices.h"
#include "node/home/self.h"
#include "node/runtime.h"

enum { GPUS_MAX = TASK_SLOTS_MAX / 2, FIRST_AMD = 1 + HIP_MAX_DEVICES };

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
    return devices->drawn_with && devices->drawn_with(devices->drawn_context, &devices->device[device], true);
}

static bool is_lent(const struct tasks *all, uint32_t device)
{
    return all->self->options->lends_gpus && device_state(all->devices, &all->devices->device[device]) == DEVICE_UP &&
           !draws(all, device);
}

uint32_t kernel_slot_device(const struct tasks *all, uint32_t slot)
{
    return TASK_SLOTS_MAX - slot <= gpu_count(all) ? TASK_SLOTS_MAX - slot : DEVICE_CPU;
}

uint8_t kernel_device_number(const struct tasks *all, uint32_t device)
{
    const struct device *d = &all->devices->device[device];
    const char *colon = strchr(d->name, ':');
    return device == DEVICE_CPU ? 0
                                : (uint8_t)((is_amd(d) ? FIRST_AMD : 1) + (colon ? strtol(colon + 1, NULL, 10) : 0));
}

const char *kernel_device_name(uint8_t number, char name[16])
{
    if (!number) return "cpu";
    snprintf(name, 16, "%s:%d", number < FIRST_AMD ? "nvidia" : "amd", number - (number < FIRST_AMD ? 1 : FIRST_AMD));
    return name;
}

uint32_t kernel_slots_targets(const struct tasks *all)
{
    const uint32_t cpu = kernel_cpu_targets();
    if (!all->self->options->lend_percent || !all->self->options->lends_tasks) return 0;
    uint32_t targets = cpu ? UINT32_C(1) << (31 - __builtin_clz(cpu)) : 0;
    for (uint32_t i = 1; i <= gpu_count(all); i++) {
        const struct device *d = &all->devices->device[i];
        const int row = kernel_target_find(d->facts.isa);
        if (is_lent(all, i))
            targets |=
                is_amd(d) && row >= 0 ? UINT32_C(1) << row : kernel_targets_of(is_amd(d) ? KERNEL_AMD : KERNEL_NVIDIA);
    }
    return targets;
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
    return t->kernel;
}

static const char *why_no_gpu(const struct tasks *all)
{
    for (uint32_t i = 1; i <= gpu_count(all) && all->self->options->lends_gpus; i++)
        if (draws(all, i)) return "lends no GPU: it drives a display";
    return gpu_count(all) && !all->self->options->lends_gpus ? "lends no GPU (--lend-gpu)" : "lends no GPU";
}

uint64_t kernel_slots(struct task *t, const struct task_spec *spec, char why[TASK_WHY_SIZE])
{
    const struct tasks *all = t->all;
    uint32_t cores = tasks_slots(all);
    uint64_t usable = 0;
    if (!open_kernel(t, spec)) {
        snprintf(why, TASK_WHY_SIZE, "got an invalid kernel");
        return 0;
    }
    const struct task_kernel *k = t->kernel;
    // The launcher has a part's buffers, and this process a copy.
    const uint64_t bytes = 2 * launcher_part_size(&k->order.plan, launcher_blocks_most(&k->order.plan));
    if (cores && bytes > part_room_slot_memory(all)) {
        snprintf(why, TASK_WHY_SIZE, "lends too little memory: a part needs %llu MiB", (unsigned long long)bytes >> 20);
        return 0;
    }
    for (uint32_t i = 1; i <= gpu_count(all) && cores && k->order.on_gpus; i++) {
        if (!is_lent(all, i) || k->barred >> i & 1) continue;
        usable |= UINT64_C(1) << (TASK_SLOTS_MAX - i);
        cores--;
    }
    for (uint32_t i = 0; i < cores && k->order.on_cpus && !(k->barred >> DEVICE_CPU & 1); i++)
        if (kernel_slot_device(all, i) == DEVICE_CPU) usable |= UINT64_C(1) << i;
    snprintf(why, TASK_WHY_SIZE, "%s", k->barred ? k->why : !usable && !k->order.on_cpus ? why_no_gpu(all) : "");
    return usable;
}

void kernel_slots_bar(struct task *t, uint32_t device, const char *why)
{
    struct task_kernel *k = t->kernel;
    k->barred |= UINT64_C(1) << device;
    snprintf(k->why, sizeof k->why, "gave up %s, which %.96s", t->all->devices->device[device].name, why);
    text_mend(k->why);
    event_emit(&t->all->rt->events, "task.barred", EV_HASH("task", &t->run), EV_TEXT("why", k->why));
    task_say_lent(t);
}

void kernel_slot_affinity(const struct task *t, uint32_t slot, struct sandbox_affinity *affinity)
{
    const struct devices *devices = t->all->devices;
    const uint32_t device = kernel_slot_device(t->all, slot);
    const struct sched_cpus own = part_room_cpus(t->all);
    const struct sched_pci *gpus[GPUS_MAX];
    struct sched_cpus chosen;
    uint32_t count = 0, index = 0;
    for (uint32_t i = 1; i <= gpu_count(t->all); i++) {
        if (i == device) index = count;
        if (i == device || t->kernel->usable >> (TASK_SLOTS_MAX - i) & 1)
            gpus[count++] = sched_topology_pci(devices->topology, devices->device[i].facts.pci);
    }
    sched_slot_cpus(devices->topology, &own, gpus, count, device == DEVICE_CPU ? count + slot : index, &chosen);
    *affinity = (struct sandbox_affinity){.gpu = ""};
    snprintf(affinity->gpu, sizeof affinity->gpu, "%s", devices->device[device].facts.pci);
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

// The sandbox gets a copy, since it may not reach the file's folder, and since an upgrade replaces the program. A sent
// file of the same name makes it fail.
static enum core_err add_copy(struct task *t, const char *from, const char *name, const _Atomic bool *cancelled)
{
    char path[TASKS_PATH + KERNEL_FILE_NAME + 8];
    struct stat st;
    for (uint32_t i = 0; i < t->inputs.sent_count; i++)
        if (strcmp(t->inputs.sent[i].name, name) == 0) return CORE_ERR_MALFORMED;
    snprintf(t->kernel->files[t->kernel->file_count++], KERNEL_FILE_NAME, "%s", name);
    snprintf(path, sizeof path, "%s/sent/%s", t->folder, name);
    (void)unlink(path);
    const int in = open(from, O_RDONLY | O_CLOEXEC), out = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0755);
    const bool opened = in >= 0 && out >= 0 && !fstat(in, &st) && !fchmod(out, 0755);
    const enum core_err err =
        opened ? file_copy(in, (uint64_t)st.st_size, out, cancelled) : core_error_from_errno(errno);
    if (in >= 0) close(in);
    if (out >= 0) close(out);
    return err;
}

static void prepare_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    static const char *const variables[KERNEL_DRIVERS] = {"MYCEL_CUDA_LIBRARY", "MYCEL_HIP_LIBRARY"};
    struct task *t = ((struct preparing *)job)->task;
    struct task_kernel *k = t->kernel;
    const struct kernel_launch *launch = &k->order.plan.launch;
    char name[KERNEL_FILE_NAME];
    k->file_count = 0;
    bool whole = add_sent(t, LAUNCHER_BUNDLE);
    for (uint32_t i = 0; i < launch->count && whole; i++) {
        snprintf(name, sizeof name, LAUNCHER_INPUT, i);
        whole = launch->arguments[i].kind != KERNEL_INPUT || add_sent(t, name);
    }
    job->err = whole ? add_copy(t, "/proc/self/exe", KERNEL_LAUNCHER_FILE, &job->cancelled) : CORE_ERR_MALFORMED;
    char sent[TASKS_PATH + 8];
    snprintf(sent, sizeof sent, "%s/sent", t->folder);
    if (!job->err && k->order.on_cpus) job->err = launcher_inputs_pad(launch, sent, &job->cancelled);
    for (uint32_t i = 0; i < KERNEL_DRIVERS && !job->err && k->order.on_gpus; i++) {
        const char *path = getenv(variables[i]);
        if (!path || !strchr(path, '/') || !strncmp(path, "/usr/", 5) || !strncmp(path, "/opt/rocm/", 10)) continue;
        snprintf(name, sizeof name, "driver-%u", i);
        snprintf(k->drivers[i], sizeof k->drivers[i], "%s=/task/%s", variables[i], name);
        if (!access(path, R_OK)) job->err = add_copy(t, path, name, &job->cancelled);
    }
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
