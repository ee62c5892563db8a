// /metrics/mesh: health and load of all members (docs/reference/json.md, "metrics"). A member that shows no
// load has no such series, rather than zeros.
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "node/look/metrics.h"

enum { ID_LABEL_SIZE = 13 };

// A family whose values are a field of the verb load.
struct gauge {
    const char *name, *field, *help;
};

static const struct gauge totals[] = {
    {"mycel_mesh_living", "members", "Living members, whose load is asked for."},
    {"mycel_mesh_answered", "answered", "Members that answered."},
    {"mycel_mesh_private", "private", "Members that answered, but show no load."},
    {"mycel_mesh_hosts", "hosts", "Machines that show their load."},
    {"mycel_mesh_cpus", "cpus", "Their processors."},
    {"mycel_mesh_cpus_busy", "cpus_busy", "Busy processors, as a mean since the previous question."},
    {"mycel_mesh_memory_bytes", "memory_bytes", "Their memory."},
    {"mycel_mesh_memory_used_bytes", "memory_used_bytes", "Their memory in use."},
    {"mycel_mesh_gpus", "gpus", "GPUs of the members that show their load."},
    {"mycel_mesh_gpus_busy", "gpus_busy", "Busy GPUs."},
};

static const struct gauge of_members[] = {
    {"mycel_member_cpus", "cpus", "Processors of the member's machine."},
    {"mycel_member_cpus_busy", "cpus_busy", "Busy processors, as a mean since the previous question."},
    {"mycel_member_memory_bytes", "memory_bytes", "Memory of its machine."},
    {"mycel_member_memory_used_bytes", "memory_used_bytes", "Memory in use."},
    {"mycel_member_disk_bytes", "disk_bytes", "Size of its home's disk."},
    {"mycel_member_disk_free_bytes", "disk_free_bytes", "Free space there."},
    {"mycel_member_transmit_bytes_per_second", "tx_bytes_per_s", "Sent, as a mean since the previous question."},
    {"mycel_member_receive_bytes_per_second", "rx_bytes_per_s", "Received, as a mean since the previous question."},
    {"mycel_member_task_parts", "parts", "Parts of tasks that it runs."},
};

static const struct gauge of_devices[] = {
    {"mycel_member_device_busy_ratio", "busy", "Recent load of a device."},
    {"mycel_member_device_memory_bytes", "memory_bytes", "Memory of a GPU."},
    {"mycel_member_device_memory_used_bytes", "memory_used_bytes", "Memory of a GPU that mycel uses."},
};

static const struct gauge of_gpus[] = {
    {"mycel_gpu_memory_bytes", "total_bytes", "Memory of a GPU, without its driver's reserve."},
    {"mycel_gpu_memory_used_bytes", "used_bytes", "Memory that any program uses."},
    {"mycel_gpu_memory_other_bytes", "other_bytes", "Memory that programs other than mycel use."},
    {"mycel_gpu_utilisation_ratio", "utilisation", "Share of the time in which it computes, for any program."},
    {"mycel_gpu_temperature_celsius", "temperature_celsius", "Its temperature."},
    {"mycel_gpu_power_watts", "power_watts", "The power that it draws."},
};

static const char *text_of(const json_t *o, const char *key)
{
    const char *text = json_string_value(json_object_get(o, key));
    return text ? text : "";
}

// A sample with the member's labels, and `count` (3 at most) more.
static void add(struct metrics *m, const char *name, double value, const json_t *member,
                const struct metrics_label *more, size_t count)
{
    char id[ID_LABEL_SIZE];
    struct metrics_label labels[5] = {{"peer", text_of(member, "name")}, {"id", id}};
    snprintf(id, sizeof id, "%s", text_of(member, "id"));
    for (size_t i = 0; i < count; i++) labels[2 + i] = more[i];
    metrics_sample(m, name, value, labels, 2 + count);
}

// Series must differ, and a member may tell the same twice.
static bool is_repeated(const json_t *list, size_t at, const char *key)
{
    for (size_t i = 0; i < at; i++)
        if (strcmp(text_of(json_array_get(list, i), key), text_of(json_array_get(list, at), key)) == 0) return true;
    return false;
}

static void add_health(struct metrics *m, const json_t *peers)
{
    static const char *const healths[] = {"healthy", "warning", "failing", "not told", "absent"};
    const json_t *peer, *problem;
    size_t i, k;
    metrics_family(m, "mycel_mesh_members", "gauge", "Members by their health.");
    for (k = 0; k < sizeof healths / sizeof *healths; k++) {
        size_t count = 0;
        json_array_foreach(peers, i, peer) count += strcmp(text_of(peer, "health"), healths[k]) == 0;
        metrics_with(m, "mycel_mesh_members", count, {"health", healths[k]});
    }
    metrics_family(m, "mycel_member_info", "gauge", "Always 1.");
    json_array_foreach(peers, i, peer)
    {
        const struct metrics_label more[] = {{"version", text_of(peer, "version")},
                                             {"site", text_of(peer, "site")},
                                             {"health", text_of(peer, "health")}};
        add(m, "mycel_member_info", 1, peer, more, 3);
    }
    metrics_family(m, "mycel_member_up", "gauge", "1 while it is alive, as this peer sees it.");
    json_array_foreach(peers, i, peer)
        add(m, "mycel_member_up", strcmp(text_of(peer, "state"), "alive") == 0, peer, NULL, 0);
    metrics_family(m, "mycel_member_problem", "gauge", "1 for each problem of a member.");
    json_array_foreach(peers, i, peer) json_array_foreach(json_object_get(peer, "problems"), k, problem)
    {
        const struct metrics_label more[] = {{"trouble", text_of(problem, "trouble")},
                                             {"state", text_of(problem, "state")}};
        if (!is_repeated(json_object_get(peer, "problems"), k, "trouble"))
            add(m, "mycel_member_problem", 1, peer, more, 2);
    }
}

static void add_devices(struct metrics *m, const struct gauge *g, const json_t *row)
{
    const json_t *devices = json_object_get(row, "devices"), *device;
    size_t i;
    json_array_foreach(devices, i, device)
    {
        const struct metrics_label name = {"device", text_of(device, "device")};
        if (is_repeated(devices, i, "device") || (g != of_devices && strcmp(name.value, "cpu") == 0)) continue;
        add(m, g->name, json_number_value(json_object_get(device, g->field)), row, &name, 1);
    }
}

// A sample with the GPU's labels, and `count` (3 at most) more. A host's id changes at boot, so a peer's stands in.
static void add_for_gpu(struct metrics *m, const char *name, double value, const json_t *gpu,
                        const struct metrics_label *more, size_t count)
{
    char id[ID_LABEL_SIZE];
    struct metrics_label labels[7] = {
        {"host", text_of(gpu, "host")}, {"id", id}, {"device", text_of(gpu, "device")}, {"pci", text_of(gpu, "pci")}};
    snprintf(id, sizeof id, "%s", text_of(gpu, "told_by"));
    for (size_t i = 0; i < count; i++) labels[4 + i] = more[i];
    metrics_sample(m, name, value, labels, 4 + count);
}

// The work's id is no label, since each task would begin a new series.
static void add_holders(struct metrics *m, const json_t *gpu)
{
    const json_t *holders = json_object_get(gpu, "holders"), *holder;
    size_t i;
    json_array_foreach(holders, i, holder)
    {
        const struct metrics_label more[] = {
            {"kind", text_of(holder, "kind")}, {"by", text_of(holder, "by")}, {"peer", text_of(holder, "peer")}};
        if (!is_repeated(holders, i, "peer")) add_for_gpu(m, "mycel_gpu_holder", 1, gpu, more, 3);
    }
}

static void add_gpus(struct metrics *m, const json_t *gpus)
{
    const json_t *gpu;
    size_t i;
    metrics_family(m, "mycel_gpu_info", "gauge", "1 for each GPU of the mesh.");
    json_array_foreach(gpus, i, gpu)
    {
        const struct metrics_label more[] = {{"model", text_of(gpu, "model")}, {"state", text_of(gpu, "state")}};
        add_for_gpu(m, "mycel_gpu_info", 1, gpu, more, 2);
    }
    metrics_family(m, "mycel_gpu_holder", "gauge", "1 for each piece of work that holds a GPU.");
    json_array_foreach(gpus, i, gpu) add_holders(m, gpu);
    for (const struct gauge *g = of_gpus; g < of_gpus + sizeof of_gpus / sizeof *of_gpus; g++) {
        metrics_family(m, g->name, "gauge", g->help);
        json_array_foreach(gpus, i, gpu)
        {
            const json_t *value = json_object_get(gpu, g->field);
            if (json_is_number(value)) add_for_gpu(m, g->name, json_number_value(value), gpu, NULL, 0);
        }
    }
}

void metrics_of_mesh(struct metrics *m, const json_t *peers, const json_t *load)
{
    const json_t *rows = json_object_get(load, "rows"), *row;
    size_t i;
    add_health(m, peers);
    for (const struct gauge *g = totals; g < totals + sizeof totals / sizeof *totals; g++) {
        metrics_family(m, g->name, "gauge", g->help);
        metrics_plain(m, g->name, json_number_value(json_object_get(load, g->field)));
    }
    for (const struct gauge *g = of_members; g < of_members + sizeof of_members / sizeof *of_members; g++) {
        metrics_family(m, g->name, "gauge", g->help);
        json_array_foreach(rows, i, row) if (json_object_get(row, g->field))
            add(m, g->name, json_number_value(json_object_get(row, g->field)), row, NULL, 0);
    }
    for (const struct gauge *g = of_devices; g < of_devices + sizeof of_devices / sizeof *of_devices; g++) {
        metrics_family(m, g->name, "gauge", g->help);
        json_array_foreach(rows, i, row) add_devices(m, g, row);
    }
    add_gpus(m, json_object_get(load, "gpu_rows"));
}
