#include "node/compute/gpu_sampler.h"

#include <stdio.h>
#include <sys/param.h>

#include "core/check.h"
#include "hip/gpu/nvml.h"
#include "node/compute/process_ancestry.h"

enum { NVML_RETRY_MS = 60000 };

static void note_link(struct gpu_sampler *s, uint32_t a, uint32_t b)
{
    s->gpus[a].condition.linked |= UINT64_C(1) << b;
    s->gpus[b].condition.linked |= UINT64_C(1) << a;
}

void gpu_sampler_add(struct gpu_sampler *s, const struct hip_facts *facts, uint64_t now_ms)
{
    check(s->count < HIP_MAX_DEVICES);
    struct sampled_gpu *g = &s->gpus[s->count++];
    *g = (struct sampled_gpu){.facts = *facts, .reading = GPU_READING_UNKNOWN, .in_use_ms = now_ms};
    if (!s->amd) return;
    g->kfd_id = gpu_system_kfd_id(facts->pci);
    g->hive = gpu_system_hive(facts->pci);
    for (uint32_t i = 0; g->hive && i + 1 < s->count; i++)
        if (s->gpus[i].hive == g->hive) note_link(s, i, s->count - 1);
}

void gpu_sampler_close(struct gpu_sampler *s)
{
    nvml_close(s->nvml);
    s->nvml = NULL;
    for (uint32_t i = 0; i < s->count; i++) s->gpus[i].handle = NULL;
}

// ---- memory ----

// The reason why the system's numbers don't say what fits on this device. NULL: they do.
static const char *find_memory_obstacle(const struct sampled_gpu *g)
{
    const uint64_t own_bytes = g->facts.memory_bytes;
    if (g->facts.shares_memory) return "it uses the machine's memory";
    if (g->reading.total_bytes == GPU_UNKNOWN) return "its driver doesn't report its memory";
    // An instance of MIG, or a partition of AMD's, has the address of the whole GPU, and at most half of its memory.
    if (own_bytes && g->reading.total_bytes > own_bytes + own_bytes / 2) return "it is a partition of a GPU";
    return NULL;
}

// Call it after each query of the GPU's handle that fails, and after each one of its memory.
static void note_answer(const struct gpu_sampler *s, struct sampled_gpu *g, bool is_readable)
{
    const char *loss = s->nvml ? nvml_find_loss(s->nvml) : NULL;
    g->condition.alarms += g->is_readable && !is_readable;
    g->is_readable = is_readable;
    snprintf(g->condition.loss, sizeof g->condition.loss, "%s", loss ? loss : "");
    if (loss) snprintf(g->why, sizeof g->why, "NVML reports: %s", loss);
}

static void read_memory(const struct gpu_sampler *s, struct sampled_gpu *g)
{
    struct gpu_reading *r = &g->reading;
    if (s->amd)
        gpu_system_read_memory(g->facts.pci, r);
    else
        nvml_read_memory(s->nvml, g->handle, r);
    const char *obstacle = find_memory_obstacle(g);
    snprintf(g->why, sizeof g->why, "%s", obstacle ? obstacle : "");
    note_answer(s, g, r->total_bytes != GPU_UNKNOWN);
    if (obstacle) r->total_bytes = r->used_bytes = GPU_UNKNOWN;
}

static uint64_t sum_mycel_bytes(const struct gpu_processes *all)
{
    uint64_t bytes = 0;
    if (!all->is_complete || !gpu_system_shares_pids()) return GPU_UNKNOWN;
    for (const struct gpu_process *p = all->of; p < all->of + all->count; p++)
        if (process_descends_from_mycel(p->pid)) bytes += p->bytes;
    return bytes;
}

// Divides the used memory between mycel and other programs. False: it has changed meanwhile, so the division is rough.
static bool attribute_memory(const struct gpu_sampler *s, struct sampled_gpu *g)
{
    struct gpu_reading *r = &g->reading;
    struct gpu_processes processes;
    if (s->amd)
        gpu_system_list_processes(g->kfd_id, &processes);
    else
        nvml_list_processes(s->nvml, g->handle, &processes);
    g->has_computing = processes.any_computes;
    const uint64_t listed_bytes = sum_mycel_bytes(&processes), used_before = r->used_bytes;
    // Without a second look, the memory of a task that has just ended would count as another program's.
    read_memory(s, g);
    const uint64_t steady_bytes = MIN(used_before, r->used_bytes);
    r->mycel_bytes = r->other_bytes = GPU_UNKNOWN;
    if (r->used_bytes == 0 || (r->used_bytes != GPU_UNKNOWN && listed_bytes != GPU_UNKNOWN)) {
        r->other_bytes = steady_bytes - MIN(listed_bytes, steady_bytes);
        r->mycel_bytes = r->used_bytes - r->other_bytes;
    }
    return used_before == r->used_bytes;
}

// ---- one GPU ----

static bool may_query(const struct sampled_gpu *g, uint64_t now_ms)
{
    if (g->power != GPU_MAY_SLEEP) return g->power == GPU_STAYS_AWAKE;
    const bool has_rested = now_ms / GPU_SAMPLER_REST_MS != g->queried_ms / GPU_SAMPLER_REST_MS;
    return has_rested || now_ms < g->in_use_ms + GPU_SAMPLER_GRACE_MS;
}

static void read_sensors(const struct gpu_sampler *s, struct sampled_gpu *g)
{
    check(g->power != GPU_ASLEEP);
    if (s->amd)
        gpu_system_read_sensors(g->facts.pci, &g->reading);
    else
        nvml_read_sensors(s->nvml, g->handle, &g->reading);
}

// False: NVML can't read it, and the reading says so.
static bool find_handle(const struct gpu_sampler *s, struct sampled_gpu *g)
{
    check(g->power != GPU_ASLEEP);
    if (!s->nvml)
        snprintf(g->why, sizeof g->why, "%s", s->nvml_why);
    else if (!g->handle)
        g->handle = nvml_find_gpu(s->nvml, g->facts.pci, g->why);
    if (!g->handle) g->reading = GPU_READING_UNKNOWN;
    if (!g->handle && s->nvml) note_answer(s, g, false);
    return g->handle;
}

static void note_sleep(struct sampled_gpu *g, uint64_t now_ms)
{
    g->reading = GPU_READING_UNKNOWN;
    g->reading.utilisation_percent = 0;
    g->in_use_ms = now_ms;
    snprintf(g->why, sizeof g->why, "it is asleep");
}

static void sample_gpu(const struct gpu_sampler *s, struct sampled_gpu *g, bool is_watched, uint64_t now_ms)
{
    struct gpu_reading *r = &g->reading;
    const bool is_queried = may_query(g, now_ms);
    const bool ends_pause = r->is_asleep || now_ms >= g->queried_ms + GPU_SAMPLER_SLOW_MS;
    const bool is_slow_due = now_ms >= g->slow_due_ms || (is_queried && ends_pause);
    if (g->power == GPU_ASLEEP) note_sleep(g, now_ms);
    r->is_asleep = g->power == GPU_ASLEEP;
    if (is_queried) g->queried_ms = now_ms;
    const bool is_readable = s->amd || (is_queried && find_handle(s, g));
    if (!is_readable) return;

    const uint64_t used_before = r->used_bytes;
    if (is_slow_due) g->slow_due_ms = now_ms + GPU_SAMPLER_SLOW_MS;
    read_memory(s, g);
    const bool is_all_due = is_slow_due || r->used_bytes != used_before;
    if (is_all_due && !attribute_memory(s, g)) g->slow_due_ms = now_ms;
    if (is_queried && (is_all_due || is_watched)) read_sensors(s, g);
    const bool is_utilised = r->utilisation_percent && r->utilisation_percent != GPU_UNKNOWN;
    if (g->has_computing || is_utilised) g->in_use_ms = now_ms;
}

// ---- all of them ----

// NVML's start opens every GPU, and an open one may not fall asleep.
static void open_or_close_nvml(struct gpu_sampler *s, uint64_t now_ms)
{
    bool is_needed = false, any_sleeps = false;
    for (const struct sampled_gpu *g = s->gpus; g < s->gpus + s->count; g++) {
        is_needed |= may_query(g, now_ms);
        any_sleeps |= g->power == GPU_ASLEEP;
    }
    if (!is_needed) gpu_sampler_close(s);
    if (!is_needed || s->nvml || now_ms < s->nvml_retry_ms) return;
    if (any_sleeps) {
        snprintf(s->nvml_why, sizeof s->nvml_why, "NVML would wake another GPU");
        return;
    }
    s->nvml = nvml_open(s->nvml_why);
    if (!s->nvml) s->nvml_retry_ms = now_ms + NVML_RETRY_MS;
}

static void find_nvlinks(struct gpu_sampler *s, uint64_t now_ms)
{
    uint32_t queried[HIP_MAX_DEVICES], count = 0;
    for (uint32_t i = 0; i < s->count; i++)
        if (s->gpus[i].handle && s->gpus[i].queried_ms == now_ms) queried[count++] = i;
    if (count <= s->linked_count) return;
    s->linked_count = count;
    for (uint32_t a = 0; a < count; a++)
        for (uint32_t b = 0; b < a; b++)
            if (nvml_are_linked(s->nvml, s->gpus[queried[a]].handle, s->gpus[queried[b]].handle))
                note_link(s, queried[a], queried[b]);
}

void gpu_sampler_sample(struct gpu_sampler *s, bool is_watched, uint64_t now_ms)
{
    for (struct sampled_gpu *g = s->gpus; g < s->gpus + s->count; g++) g->power = gpu_system_power_state(g->facts.pci);
    if (!s->amd) open_or_close_nvml(s, now_ms);
    for (struct sampled_gpu *g = s->gpus; g < s->gpus + s->count; g++) sample_gpu(s, g, is_watched, now_ms);
    if (s->nvml) find_nvlinks(s, now_ms);
}
