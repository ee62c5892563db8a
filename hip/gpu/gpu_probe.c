#include "hip/gpu/gpu_probe.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "core/file.h"
#include "hip/foreign_cards.h"
#include "hip/gpu/driver_library.h"
#include "hip/gpu/gpu_memory.h"
#include "hip/gpu/gpu_system.h"

// The GPUs that the driver must show. Partitions of one card may have the same address.
struct wanted_gpus {
    uint32_t count;
    char id[HIP_MAX_DEVICES][HIP_ID_SIZE];
    bool is_found[HIP_MAX_DEVICES];
    uint32_t index[HIP_MAX_DEVICES];  // the driver's
};

static void read_wanted(const char *list, struct wanted_gpus *w)
{
    for (size_t size; *list && w->count < HIP_MAX_DEVICES; list += size + (list[size] == ',')) {
        size = strcspn(list, ",");
        snprintf(w->id[w->count++], sizeof *w->id, "%.*s", (int)size, list);
    }
}

// False: that GPU isn't wanted.
static bool mark_found(struct wanted_gpus *w, const char *id, uint32_t index)
{
    for (uint32_t i = 0; i < w->count; i++) {
        if (w->is_found[i] || strcasecmp(w->id[i], id) != 0) continue;
        w->is_found[i] = true;
        w->index[i] = index;
        return true;
    }
    return false;
}

// NULL: all were found.
static const char *find_absent(const struct wanted_gpus *w)
{
    for (uint32_t i = 0; i < w->count; i++)
        if (!w->is_found[i]) return w->id[i];
    return NULL;
}

// ---- with a vendor's library ----

static bool list_gpus(bool amd, struct gpu_listing *listing, struct gpu_verdict *v)
{
    if (!gpu_device_list(amd, listing)) return true;
    v->fault = listing->has_mismatch ? GPU_FAULT_MISMATCH : GPU_FAULT_DRIVER;
    snprintf(v->why, sizeof v->why, "%s", listing->why);
    if (!v->why[0]) snprintf(v->why, sizeof v->why, "%s's driver is missing, or shows no GPU", amd ? "AMD" : "NVIDIA");
    return false;
}

static void compare_gpus(bool amd, const struct gpu_listing *listing, struct wanted_gpus *w, struct gpu_verdict *v)
{
    const char *last_error = NULL, *surplus = NULL;
    for (uint32_t index = 0; index < listing->count; index++) {
        const struct gpu_listed *gpu = &listing->of[index];
        if (gpu->error[0])
            last_error = gpu->error;
        else if (!mark_found(w, gpu->id, index))
            surplus = gpu->id;
    }

    // A job doesn't load a library that only mycel's variable names, so further GPUs there aren't the job's.
    const char *absent = find_absent(w);
    if (absent && last_error) {
        v->fault = GPU_FAULT_LOST;
        snprintf(v->why, sizeof v->why, "its driver answers with %s", last_error);
    } else if (absent) {
        v->fault = GPU_FAULT_DRIVER;
        snprintf(v->why, sizeof v->why, "its driver doesn't show the GPU at %s", absent);
    } else if (surplus && !driver_named_library(amd)) {
        v->fault = GPU_FAULT_DRIVER;
        snprintf(v->why, sizeof v->why, "its driver also shows the GPU at %s, which should be hidden", surplus);
    }
}

struct context_trial {
    struct gpu_request request;
    struct gpu_refusal refusal;  // without `error`: none
    pthread_t thread;
    bool has_thread;
};

// The device is closed at once, since in exclusive mode it would lock out the work that follows.
static void *try_context(void *argument)
{
    struct context_trial *t = argument;
    struct gpu_device d = {0};
    char text[GPU_ERROR_NAME_SIZE];
    if (gpu_device_open(&d, t->request, &t->refusal)) return NULL;
    if (d.amd) (void)gpu_memory_left(&d);  // AMD's driver makes its context at the first use
    t->refusal.error = d.error;
    if (d.error) snprintf(t->refusal.text, sizeof t->refusal.text, "%s", gpu_error_name(&d, d.error, text));
    gpu_device_close(&d);
    return NULL;
}

// A context takes tenths of a second, so all are made at once. A GPU that other programs fill or hold has no fault.
static void open_contexts(bool amd, const struct wanted_gpus *w, struct gpu_verdict *v)
{
    struct context_trial trials[HIP_MAX_DEVICES];
    for (uint32_t i = 0; i < w->count; i++) {
        trials[i] = (struct context_trial){.request = {.amd = amd, .index = w->index[i]}};
        trials[i].has_thread = i + 1 < w->count && !pthread_create(&trials[i].thread, NULL, try_context, &trials[i]);
        if (!trials[i].has_thread) (void)try_context(&trials[i]);
    }
    for (const struct context_trial *t = trials; t < trials + w->count; t++) {
        if (t->has_thread) pthread_join(t->thread, NULL);
        const int error = t->refusal.error;
        if (!error || error == GPU_ERROR_NO_MEMORY || error == GPU_ERROR_UNAVAILABLE) continue;
        v->fault = GPU_FAULT_UNOPENED;
        snprintf(v->why, sizeof v->why, "its driver refuses a context with %s", t->refusal.text);
    }
}

// ---- without one ----

static void check_kfd(struct wanted_gpus *w, struct gpu_verdict *v)
{
    char listed[HIP_MAX_DEVICES][16];
    const uint32_t count = gpu_system_list_amd(listed, HIP_MAX_DEVICES);
    for (uint32_t i = 0; i < count; i++) (void)mark_found(w, listed[i], i);
    if (gpu_system_opens_amd(v->why, sizeof v->why) && find_absent(w))
        snprintf(v->why, sizeof v->why, "AMD's kernel module doesn't list the GPU at %s", find_absent(w));
    if (v->why[0]) v->fault = GPU_FAULT_DRIVER;
}

// ---- the verbs ----

static void check_gpus(const char *vendor, const char *list, bool opens, struct gpu_verdict *v)
{
    struct wanted_gpus wanted = {0};
    struct gpu_listing listing;
    const bool amd = strcmp(vendor, "amd") == 0;
    read_wanted(list, &wanted);
    if (strcmp(vendor, "kfd") == 0) {
        check_kfd(&wanted, v);
    } else if (list_gpus(amd, &listing, v)) {
        compare_gpus(amd, &listing, &wanted, v);
        if (opens && !v->fault) open_contexts(amd, &wanted, v);
    }
}

static void find_gpus(const char *name, struct gpu_probe_report *r)
{
    bool amd;
    uint32_t index;
    if (!hip_gpu_name_parse(name, &amd, &index)) return;
    if (strchr(name, ':')) {
        hip_device_find(amd, index, &r->found[r->found_count++]);
        return;
    }
    r->found_count = hip_vendor_find(amd, r->found, HIP_MAX_DEVICES);
    if (!amd || (r->found_count && strchr(r->found->name, ':'))) return;
    r->found_count = foreign_cards_find(NULL, 0, r->found);
}

int gpu_probe_main(int count, char **words)
{
    static struct gpu_probe_report report;
    const bool checks = count == 4 && strcmp(words[0], "check") == 0;
    if (!checks && (count != 2 || strcmp(words[0], "find") != 0)) return core_error_exit(CORE_ERR_USAGE);
    const int out = dup(STDOUT_FILENO);  // A driver may print there.
    if (out < 0 || dup2(STDERR_FILENO, STDOUT_FILENO) < 0 || write(out, "", 1) != 1) return 1;
    (void)fcntl(out, F_SETLK, &(struct flock){.l_type = F_WRLCK});
    alarm(2 * GPU_PROBE_LIMIT_S);  // Its peer may have been killed.
    if (checks)
        check_gpus(words[1], words[2], strcmp(words[3], "open") == 0, &report.verdict);
    else
        find_gpus(words[1], &report);
    // A driver's exit handlers take time, and may hang with a lost GPU.
    _exit(file_write(out, (struct slice){(const uint8_t *)&report, sizeof report}) ? 1 : 0);
}
