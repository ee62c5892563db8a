#include "node/compute/hw.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/json_values.h"
#include "node/compute/devices.h"
#include "node/compute/gpu_readings.h"
#include "node/compute/wsl.h"
#include "node/home/settings.h"

static void put(json_t *o, const char *key, uint64_t value)
{
    json_object_set_new(o, key, json_integer((json_int_t)value));
}

// Adds a number that may be unknown.
static void put_known(json_t *o, const char *key, uint64_t value)
{
    json_object_set_new(o, key, value ? json_integer((json_int_t)value) : json_null());
}

static void put_rates(json_t *o, const struct rates *rates)
{
    bool known = rates->gflops > 0;
    json_object_set_new(o, "gflops", known ? json_number(rates->gflops) : json_null());
    json_object_set_new(o, "gbytes_per_s", known ? json_number(rates->gbytes_per_s) : json_null());
}

static json_t *cpus_text(const struct sched_cpus *cpus)
{
    char text[512];
    sched_cpus_text(cpus, text, sizeof text);
    return json_string(text);
}

// ---- the machine ----

static json_t *nodes_json(const struct sched_topology *t)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < t->nodes_count; i++) {
        const struct sched_node *node = &t->nodes[i];
        struct sched_cpus cpus = {0};
        for (uint32_t c = 0; c < t->cpus_count; c++)
            if (t->cpus[c].node == i) sched_cpus_add(&cpus, t->cpus[c].os_index);
        json_t *o = json_object();
        put(o, "node", node->os_index);
        json_object_set_new(o, "package", node->package == UINT32_MAX ? json_null() : json_integer(node->package));
        json_object_set_new(o, "cpus", cpus_text(&cpus));
        put_known(o, "memory_bytes", node->memory_bytes);
        json_array_append_new(list, o);
    }
    return list;
}

static json_t *caches_json(const struct sched_topology *t)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < t->caches_count; i++) {
        const struct sched_cache *c = &t->caches[i];
        json_array_append_new(list, json_pack("{s:i, s:i, s:i, s:I}", "level", (int)c->level, "count", (int)c->count,
                                              "cpus", (int)c->cpus, "bytes", (json_int_t)c->bytes));
    }
    return list;
}

static json_t *kinds_json(const struct sched_topology *t)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < t->kinds_count; i++) {
        const struct sched_kind *k = &t->kinds[i];
        json_array_append_new(list, json_pack("{s:s, s:i, s:i, s:i}", "name", k->name, "cores", (int)k->cores, "cpus",
                                              (int)k->cpus, "speed_percent", (int)k->speed));
    }
    return list;
}

static json_t *pci_json(const struct sched_topology *t)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < t->pci_count; i++) {
        const struct sched_pci *p = &t->pci[i];
        json_t *near = json_array();
        for (uint32_t k = 0; k < t->nodes_count; k++)
            if (p->nodes >> k & 1) json_array_append_new(near, json_integer(t->nodes[k].os_index));
        json_array_append_new(list, json_pack("{s:s, s:s, s:o}", "pci", p->address, "name", p->name, "nodes", near));
    }
    return list;
}

json_t *hw_machine_json(const struct sched_topology *t)
{
    const struct sched_facts *f = &t->facts;
    json_t *o = json_object();
    json_object_set_new(o, "model", json_string(f->model));
    put(o, "packages", f->packages);
    put(o, "cores", f->cores);
    put(o, "cpus", f->cpus);
    put(o, "cores_usable", f->cores_usable);
    put(o, "cpus_usable", f->cpus_usable);
    put_known(o, "cpus_quota", f->cpus_quota);
    put_known(o, "memory_bytes", f->memory_bytes);
    put_known(o, "memory_limit_bytes", f->memory_limit_bytes);
    json_object_set_new(o, "nodes", nodes_json(t));
    json_object_set_new(o, "caches", caches_json(t));
    json_object_set_new(o, "kinds", kinds_json(t));
    json_object_set_new(o, "pci", pci_json(t));
    struct wsl wsl;
    wsl_look("", &wsl);
    json_object_set_new(o, "wsl", wsl_json(&wsl));
    return o;
}

// ---- devices ----

// A GPU's check log.
static void put_checks(json_t *o, const struct hip_facts *f)
{
    struct hip_check_log log;
    json_t *failed = json_array();
    hip_checks_read(f, &log);
    for (const struct hip_check_line *l = log.lines; l < log.lines + log.count; l++)
        json_array_append_new(failed,
                              json_pack("{s:s, s:s, s:b}", "name", l->name, "state", hip_check_state_name(l->state),
                                        "matrix_units", !l->uses && strcmp(l->name, HIP_CHECK_FEW_ROWS) != 0));
    json_object_set_new(o, "tested", json_boolean(log.tested));
    json_object_set_new(o, "failed_checks", failed);
    json_object_set_new(o, "kernel_obstacle", log.obstacle[0] ? json_string(log.obstacle) : json_null());
    json_object_set_new(o, "not_used_for", log.wrong ? json_string(hip_uses_name(log.wrong)) : json_null());
}

json_t *hw_device_json(const char *name, const struct hip_facts *f, const struct rates *rates)
{
    json_t *o = json_pack("{s:s, s:b, s:s, s:s, s:s, s:i, s:s}", "name", name, "usable", 1, "model", f->name, "image",
                          f->isa, "driver", f->driver, "threads", (int)f->threads, "pci", f->pci);
    put_known(o, "units", f->units);
    put_known(o, "memory_bytes", f->memory_bytes);
    put_rates(o, rates);
    json_object_set_new(o, "why", json_null());
    if (strcmp(name, "cpu") != 0) put_checks(o, f);
    return o;
}

json_t *hw_unusable_json(const struct hip_found *f)
{
    return json_pack("{s:s, s:b, s:b, s:s}", "name", f->name, "usable", 0, "forbidden", f->forbidden, "why", f->why);
}

static json_t *whole_or_null(uint64_t value)
{
    return value == GPU_UNKNOWN ? json_null() : json_integer((json_int_t)value);
}

static json_t *fraction_or_null(uint64_t value, double divisor)
{
    return value == GPU_UNKNOWN ? json_null() : json_real((double)value / divisor);
}

json_t *hw_reading_json(const struct gpu_reading *r)
{
    json_t *o = json_object();
    json_object_set_new(o, "total_bytes", whole_or_null(r->total_bytes));
    json_object_set_new(o, "used_bytes", whole_or_null(r->used_bytes));
    json_object_set_new(o, "own_bytes", whole_or_null(r->mycel_bytes));
    json_object_set_new(o, "other_bytes", whole_or_null(r->other_bytes));
    json_object_set_new(o, "utilisation", fraction_or_null(r->utilisation_percent, 100));
    json_object_set_new(o, "temperature_celsius", whole_or_null(r->temperature_celsius));
    json_object_set_new(o, "power_watts", fraction_or_null(r->power_milliwatts, 1000));
    json_object_set_new(o, "asleep", json_boolean(r->is_asleep));
    return o;
}

json_t *hw_devices_json(const struct devices *all)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < all->count; i++) {
        const struct device *d = &all->device[i];
        if (!d->health.is_missing) json_array_append_new(list, hw_device_json(d->name, &d->facts, &d->rates));
    }
    for (uint32_t i = 0; i < all->found_count; i++)
        if (!all->found[i].usable) json_array_append_new(list, hw_unusable_json(&all->found[i]));
    return list;
}

// ---- a running peer ----

static json_t *peer_device_json(struct devices *all, struct device *d)
{
    enum device_state state = device_state(all, d);
    const struct device_job *j = d->current;
    // The CPU's secondary work uses the same cpus.
    if (!j && d == &all->device[DEVICE_CPU]) j = all->aside.current ? all->aside.current : all->lent.current;
    const struct sched_lane *place = d->number == SCHED_NO_LANE ? NULL : &all->placement.lanes[d->number];
    json_t *o =
        json_pack("{s:s, s:s, s:s}", "device", d->name, "model", d->facts.name, "state", device_state_name(state));
    const char *doing = j ? j->job.name : d->answers ? "answer" : d->programs.doing;
    const struct core_hash *subject = j ? &j->subject : doing && !d->answers ? &d->programs.subject : NULL;
    json_object_set_new(o, "doing", doing ? json_string(doing) : json_null());
    json_object_set_new(o, "run", subject && !hash_is_zero(subject) ? json_hash(subject) : json_null());
    put(o, "waiting", device_waiting(d));
    json_object_set_new(o, "busy", json_number(device_busy(d)));
    json_object_set_new(o, "utilisation", fraction_or_null(gpu_readings_latest(d).utilisation_percent, 100));
    put(o, "threads", place ? place->threads : 0);
    json_object_set_new(o, "cpus", place ? cpus_text(&place->cpus) : json_string(""));
    put(o, "memory_bytes", place ? place->memory_bytes : 0);
    put(o, "duty_percent", place ? place->duty_percent : 0);
    double rate = d->number == SCHED_NO_LANE ? 0 : all->load.lanes[d->number].rate;
    json_object_set_new(o, "gflops", rate > 0 ? json_number(rate) : json_null());
    put(o, "losses", d->losses);
    bool lost = state == DEVICE_LOST || state == DEVICE_PROBING;
    json_object_set_new(o, "why", lost ? json_string(device_loss(d)) : json_null());
    json_object_set_new(o, "withdrawn", d->health.fault ? json_path(d->health.why) : json_null());
    json_object_set_new(o, "retry_s",
                        state == DEVICE_LOST ? json_integer((json_int_t)device_retry_s(all, d)) : json_null());
    return o;
}

json_t *hw_peer_devices_json(struct devices *all)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < all->count; i++) json_array_append_new(list, peer_device_json(all, &all->device[i]));
    return list;
}

static const char *looked_text(const struct devices *all)
{
    switch (all->looked) {
    case DEVICES_NOT_LOOKED: return "not wanted";
    case DEVICES_LOOKING: return "looking";
    case DEVICES_LOOKED: return "looked";
    }
    return "";
}

json_t *hw_peer_json(struct devices *all, const char *name)
{
    const struct node_options *o = all->options;
    json_t *limits = json_object();
    put_known(limits, "cpus", o->cpus);
    put_known(limits, "memory_bytes", o->memory_bytes);
    json_object_set_new(limits, "gpus", json_string(o->gpus ? o->gpus : "all"));
    put(limits, "share_percent", o->share_percent ? o->share_percent : 100);
    json_t *p =
        json_pack("{s:s, s:i, s:i, s:o, s:i, s:s}", "name", name, "index", (int)all->index + 1, "peers",
                  (int)all->peers, "limits", limits, "cpus", (int)all->placement.cpus, "gpus", looked_text(all));
    put(p, "memory_bytes", all->memory_bytes);
    json_object_set_new(p, "services", cpus_text(&all->placement.services));
    json_object_set_new(p, "lanes", hw_peer_devices_json(all));
    return p;
}

// ---- without a daemon ----

// The home may be missing: then nothing is stored.
static struct home home_of(const char *path)
{
    struct home h = {.lock = -1};
    snprintf(h.path, sizeof h.path, "%s", path);
    return h;
}

static json_t *look_at(const struct home *home, const struct device_kernels *measure, struct hip_found *f)
{
    struct rates rates = {0};
    if (f->usable && measure) {
        measure->measure_found(f, &rates, f->why);
        f->usable = !f->why[0];
    }
    if (!f->usable) return hw_unusable_json(f);
    if (measure && home_has(home, "key")) {
        enum core_err kept = rates_keep(home, f->name, &f->facts, &rates);
        (void)kept;  // after an error it is measured again next time
    } else if (!measure && !rates_recall(home, f->name, &f->facts, &rates)) {
        rates = (struct rates){0};
    }
    return hw_device_json(f->name, &f->facts, &rates);
}

void hw_find_cpu(const struct sched_topology *t, struct hip_found *cpu)
{
    struct sched_placement plan;
    sched_placement_plan(&(struct sched_request){.topology = t, .peers = 1}, &plan);
    *cpu = (struct hip_found){.name = "cpu"};
    cpu->usable = hip_cpu_facts(plan.lanes[plan.lanes_count - 1].threads, &cpu->facts);
}

// Files that root made in another user's home would be closed to its peer.
static bool home_is_own(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 && st.st_uid == geteuid();
}

void hw_keep_checks(const struct home *home)
{
    char folder[sizeof home->path + sizeof "/checks"];
    snprintf(folder, sizeof folder, "%s/checks", home->path);
    hip_checks_keep_in(folder);
}

enum core_err hw_begin(const char *home, struct sched_topology **topology, struct node_failure *why)
{
    const struct home h = home_of(home);
    if (home_has(&h, "key") && home_is_own(home)) hw_keep_checks(&h);
    setenv("HWLOC_PLUGINS_PATH", "/dev/null", 0);
    const enum core_err err = sched_topology_open(topology);
    if (err)
        node_failure_set(why, "check hwloc with `lstopo`", "cannot read the machine's topology: %s",
                         core_error_text(err));
    return err;
}

enum core_err node_hw(const char *home, const struct device_kernels *measure, json_t **out, struct node_failure *why)
{
    struct sched_topology *t;
    *out = NULL;
    const enum core_err err = hw_begin(home, &t, why);
    if (err) return err;
    struct hip_found *found = calloc(SCHED_MAX_DEVICES + 1, sizeof *found);
    if (!found) {
        sched_topology_close(t);
        return CORE_ERR_NO_MEMORY;
    }
    struct home h = home_of(home);
    hw_find_cpu(t, &found[0]);
    uint32_t count = 1 + hip_devices_find(found + 1, SCHED_MAX_DEVICES);
    json_t *devices = json_array();
    for (uint32_t i = 0; i < count; i++) json_array_append_new(devices, look_at(&h, measure, &found[i]));
    *out = json_pack("{s:o, s:o, s:n}", "machine", hw_machine_json(t), "devices", devices, "peer");
    sched_topology_close(t);
    free(found);
    return *out ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
}
