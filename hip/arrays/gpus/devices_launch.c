#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "hip/arrays/common/totals.h"
#include "hip/arrays/gpus/devices_parts.h"
#include "client/profiler.h"
#include "hip/user/compiler/queued.h"
#include "hip/user/formats/printed.h"

static int lack_memory(struct array_devices *d)
{
    snprintf(d->places.why, sizeof d->places.why, "out of memory");
    return MYCEL_NO_MEMORY;
}

// ---- the choice of the cores ----

static bool atomics_commute(const struct array_operation *op)
{
    const struct array_use *uses = op->code->uses;
    for (uint32_t i = 0; i < op->count; i++) {
        if (!op->operands[i].array || !(uses[i].flags & KERNEL_USE_ATOMICS)) continue;
        if (!(uses[i].flags & KERNEL_USE_COMMUTES)) return false;
        for (uint32_t k = 0; k < op->count; k++) {
            const bool is_alias = k != i && op->operands[k].array == op->operands[i].array;
            if (is_alias && !(uses[i].flags & uses[k].flags & KERNEL_USE_SUMS)) return false;
        }
    }
    return true;
}

// One core gives its blocks an order, and its result may depend on that.
static bool may_show_order(const struct array_operation *op)
{
    if (op->tallies && !(op->code->traits & KERNEL_TRAIT_SHOWS_ORDER)) return false;
    const bool by_traits = op->code->traits & (KERNEL_TRAIT_SHOWS_ORDER | KERNEL_TRAIT_SERIAL);
    return op->flags & MYCEL_CALL_SERIAL && (by_traits || !atomics_commute(op));
}

// NULL: a GPU with enough memory can run it. Blocks that wait need each other at once, but a GPU runs a launch in
// slices, and may have room for fewer blocks than the Occupancy calls report.
static const char *reason_for_cores(const struct array_devices *d, const struct array_operation *op)
{
    const uint16_t traits = op->code->traits;
    if (traits & KERNEL_TRAIT_MAY_WAIT) return "its threads may wait for each other in a loop";
    if (traits & KERNEL_TRAIT_READS_CLOCK) return "it reads the clock";
    if (op->flags & MYCEL_CALL_STORED_POINTERS && !(traits & KERNEL_TRAIT_TRANSLATES))
        return "it keeps the address of a function in memory";
    if (op->flags & MYCEL_CALL_STORED_POINTERS && d->lacks_records) return "this machine has run out of memory";
    if (!may_show_order(op)) return NULL;
    if (d->places.gpus->is_lent) return "its result may depend on the order of its threads, and a mesh may repeat it";
    return op->flags & MYCEL_CALL_PROGRAM ? NULL
                                          : "it also reads an array that its atomics change, or mixes them there";
}

static void warn_once(struct array_devices *d, const struct mycel_code *code, bool *has_warned, enum array_warning kind,
                      const char *subject, const char *details)
{
    char text[ARRAY_WHY_SIZE];
    if (*has_warned) return;
    *has_warned = true;
    snprintf(text, sizeof text, "kernel %s%s%s", code->bundle.signature.name, subject, details);
    pthread_mutex_unlock(&d->lock);
    array_engine_warn(d->order.engine, kind, text);
    pthread_mutex_lock(&d->lock);
}

static bool admit_all(struct array_devices *d)
{
    if (!d->order.hooks.admit_all) return true;
    pthread_mutex_unlock(&d->lock);
    const bool has_all = d->order.hooks.admit_all(d->order.hooks.context);
    pthread_mutex_lock(&d->lock);
    return has_all;
}

// ---- preparing the GPUs ----

static struct array_gpu_module *module_of(struct array_devices *d, struct mycel_code *code, uint32_t gpu)
{
    if (!code->modules && (code->modules = calloc(1, sizeof *code->modules))) {
        code->users++;
        code->modules->code = code;
        code->modules->numbers = kernel_reach_numbers(&code->bundle);
        code->modules->next = d->modules;
        d->modules = code->modules;
    }
    return code->modules ? &code->modules->of[gpu] : NULL;
}

enum preparation { PREPARED, GPU_FULL, GPU_UNUSABLE };

static struct array_demand demand_of(const struct array_devices *d, const struct array_gpu_share *s)
{
    return (struct array_demand){devices_place_of(d, s), s->reached, s->reached_count, d->accesses,
                                 d->access_count,        s->room};
}

static enum preparation explain_lack(struct array_devices *d, uint32_t gpu)
{
    return array_places_select(&d->places, gpu) ? GPU_FULL : GPU_UNUSABLE;
}

static bool load_module(struct array_devices *d, const struct array_gpu_share *s, char why[LAUNCHER_WHY_SIZE])
{
    const uint64_t began_ns = array_clock_ns();
    d->is_loading = true;
    const bool is_loaded = array_gpu_module_open(s->gpu, s->module, s->op->code, why);
    d->is_loading = false;
    d->setup_ns += array_clock_ns() - began_ns;
    return is_loaded;
}

static enum preparation check_share(struct array_devices *d, struct array_gpu_share *s)
{
    const uint32_t gpu = devices_place_of(d, s);
    char why[LAUNCHER_WHY_SIZE];
    if (!devices_select_gpu(d, gpu)) return GPU_UNUSABLE;
    if (!(s->module = module_of(d, s->op->code, gpu))) return GPU_FULL;
    if (!s->module->image.function && !load_module(d, s, why)) {
        snprintf(d->places.why, sizeof d->places.why, "%s %s", s->gpu->name, why);
        (void)gpu_device_take_error(&s->gpu->session.device);  // it keeps what it has
        return GPU_UNUSABLE;
    }
    array_gpu_measure(s);
    const struct array_demand demand = demand_of(d, s);
    return array_places_fit(&d->places, &demand) ? PREPARED : explain_lack(d, gpu);
}

static enum preparation allocate_share(struct array_devices *d, struct array_gpu_share *s)
{
    const struct array_demand demand = demand_of(d, s);
    if (!array_places_select(&d->places, demand.gpu) || !array_places_make_room(&d->places, &demand))
        return explain_lack(d, demand.gpu);
    for (struct array_reached *r = s->reached; r < s->reached + s->reached_count; r++)
        r->copy = &r->array->record->copies[demand.gpu];
    return PREPARED;
}

// No GPU gives up memory before all shares are known to fit. One that is unusable is no longer ready.
static enum preparation prepare_shares(struct array_devices *d)
{
    for (int pass = 0; pass < 2; pass++) {
        for (struct array_gpu_share *s = d->shares; s < d->shares + d->share_count; s++) {
            enum preparation end = PREPARED;
            if (s->gpu) end = pass ? allocate_share(d, s) : check_share(d, s);
            if (end == GPU_UNUSABLE) d->spread.holders[devices_place_of(d, s)].is_ready = false;
            if (end != PREPARED) return end;
        }
    }
    return PREPARED;
}

static const char *describe_lack(const struct array_operation *op, bool is_alone)
{
    if (kernel_has_sums_on_gpus(op->code->traits)) return "its arrays and their exact sums don't fit the GPU's memory";
    if (op->flags & MYCEL_CALL_STORED_POINTERS) return "it follows stored pointers, and all arrays don't fit one GPU";
    return is_alone ? "it can't be shared by GPUs, and its arrays don't fit one"
                    : "its arrays don't fit the GPUs' memory";
}

// Fills the shares and their accesses. More GPUs join the plan until the shares fit, and one that can't run the kernel
// leaves it. `reason`: why the cores must run it, or NULL.
static int cut_launch(struct array_devices *d, const struct array_operation *op, uint32_t first, uint32_t count,
                      const char **reason)
{
    bool alone = op->flags & (MYCEL_CALL_ONE_HOST | MYCEL_CALL_SERIAL | MYCEL_CALL_STORED_POINTERS | ARRAY_GPU_ONLY);
    struct array_pool pool;
    devices_pool_begin(d, op, &pool);
    for (;;) {
        struct spread_plan plan = pool.plan;
        const bool lacks_gpu = plan.holders[0] == PLACE_HOME && !d->order.with_cores;
        if (lacks_gpu && !d->order.is_default) return MYCEL_UNSUPPORTED;
        if (lacks_gpu) *reason = d->places.why;
        const bool on_cores = *reason || op->flags & ARRAY_CORES_ONLY;
        if (alone || on_cores) plan = (struct spread_plan){1, {on_cores ? PLACE_HOME : plan.holders[0]}, {1}};
        if (!devices_cut(d, op, &plan, first, count)) return lack_memory(d);
        if (on_cores) return MYCEL_OK;
        if (d->share_count > 1 && (alone = !devices_writes_are_apart(d))) continue;
        const enum preparation end = prepare_shares(d);
        if (end == PREPARED) break;
        if (end == GPU_FULL && (alone || !devices_pool_grow(d, &pool))) *reason = describe_lack(op, alone);
        if (end == GPU_FULL) continue;
        devices_replan(d);
        devices_pool_begin(d, op, &pool);
    }
    devices_pool_adopt(d, &pool);
    return MYCEL_OK;
}

// ---- running ----

// `place`: where all bytes are needed; UINT32_MAX: where each share runs.
static int bring_accesses(struct array_devices *d, uint32_t place)
{
    int err = MYCEL_OK;
    for (const struct array_access *a = d->accesses; a < d->accesses + d->access_count && !err; a++)
        err = array_places_bring(&d->places, place == UINT32_MAX ? a->place : place, a->array, a->range);
    return err;
}

static int take_all_home(struct array_devices *d)
{
    int err = MYCEL_OK;
    for (const struct array_record *r = d->places.records; r && !err; r = r->next) {
        const struct kernel_range all = {0, r->array->memory.size};
        if (!(err = array_places_bring(&d->places, PLACE_HOME, r->array, all)))
            err = array_places_note_write(&d->places, PLACE_HOME, r->array, all);
    }
    return err;
}

// An access through a null pointer costs a GPU all its arrays, so the cores look for one first. A program ends anyway.
static uint32_t untried_nulls(const struct array_devices *d, const struct array_operation *op)
{
    uint32_t nulls = 0;
    for (const struct array_gpu_share *s = d->shares; s < d->shares + d->share_count; s++) nulls |= s->nulls;
    return op->flags & MYCEL_CALL_PROGRAM ? 0 : nulls & ~op->code->tried_nulls;
}

static bool is_trial_due(const struct array_devices *d, const struct array_operation *op)
{
    return !op->code->runs || op->flags & ARRAY_TRACE_ALL || untried_nulls(d, op);
}

static int bring_operands_home(struct array_devices *d, const struct array_operation *op)
{
    int err = MYCEL_OK;
    for (const struct array_operand *o = op->operands; o < op->operands + op->count && !err; o++)
        if (o->array)
            err = array_places_bring(&d->places, PLACE_HOME, o->array, (struct kernel_range){0, o->array->memory.size});
    return err;
}

static int try_on_cores(struct array_devices *d, const struct array_operation *op, uint32_t first, uint32_t count,
                        struct array_outcome *out)
{
    const uint32_t nulls = untried_nulls(d, op);
    if (nulls) op->code->runs = 0;  // so it gets a first launch's trial
    const bool is_traced = op->code->traced.size && !(op->flags & MYCEL_CALL_UNTRACED);
    int err = is_traced ? bring_accesses(d, PLACE_HOME) : MYCEL_OK;
    if (!err && is_traced && op->flags & ARRAY_SEARCHES_ALL) {
        err = bring_operands_home(d, op);
        first = 0;
        count = op->blocks;
    }
    pthread_mutex_unlock(&d->lock);
    const uint64_t began_ns = array_clock_ns();
    const uint64_t ended = array_cores_ended_blocks(d->shares->cores);
    if (!err) err = array_engine_try(d->order.engine, op, first, count, out);
    array_cores_reset_ended_blocks(d->shares->cores, ended);  // they tell nothing of a GPU's progress
    pthread_mutex_lock(&d->lock);
    d->setup_ns += array_clock_ns() - began_ns;
    if (!err) op->code->tried_nulls |= nulls;
    return err;
}

// The cores need no hooks: their accesses trap.
static int prepare_arrays(struct array_devices *d, const struct array_operation *op, uint32_t first, uint32_t count,
                          struct array_outcome *out)
{
    const bool has_gpu = d->share_count > 1 || d->shares->gpu;
    int err = op->flags & MYCEL_CALL_STORED_POINTERS && !has_gpu ? take_all_home(d) : MYCEL_OK;
    for (const struct array_access *a = d->accesses; a < d->accesses + d->access_count && !err; a++)
        if (a->place != PLACE_HOME) err = devices_obtain(d, a->array, a->range);
    if (!err && has_gpu && is_trial_due(d, op)) err = try_on_cores(d, op, first, count, out);
    return err ? err : bring_accesses(d, UINT32_MAX);
}

struct gpus_run {
    struct array_devices *d;
    uint32_t next;
};

// Runs the GPUs' shares from the next one on, each in a thread of its own, or one after the other if there is none.
static void run_gpus(void *context)
{
    const struct gpus_run *run = context;
    struct array_gpu_share *s = run->d->shares + run->next, *end = run->d->shares + run->d->share_count;
    pthread_t thread;
    while (s < end && !s->gpu) s++;
    if (s == end) return;
    struct gpus_run rest = {run->d, (uint32_t)(s + 1 - run->d->shares)};
    const bool has_more = s + 1 < end && (s[1].gpu || s + 2 < end);
    const bool is_beside = has_more && array_thread_start(&thread, run_gpus, &rest);
    array_gpu_run(s);
    if (is_beside)
        pthread_join(thread, NULL);
    else
        run_gpus(&rest);
}

static int note_writes(struct array_devices *d, bool of_cores)
{
    int err = MYCEL_OK;
    for (const struct array_access *a = d->accesses; a < d->accesses + d->access_count && !err; a++)
        if (a->writes && (a->place == PLACE_HOME) == of_cores)
            err = array_places_note_write(&d->places, a->place, a->array, a->range);
    return err;
}

// The GPUs have the lock while they run, in a thread of their own if the cores run, too.
static void run_gpus_locked(void *devices)
{
    struct array_devices *d = devices;
    pthread_mutex_lock(&d->lock);
    run_gpus(&(struct gpus_run){d, 0});
    const int err = note_writes(d, false);
    for (struct array_gpu_share *s = d->shares; s < d->shares + d->share_count; s++) {
        if (s->gpu && err && !s->failure.err) s->failure = (struct array_gpu_failure){.err = err};
        if (s->gpu && s->gpu->session.device.error && !array_places_select(&d->places, devices_place_of(d, s)))
            devices_replan(d);
    }
    pthread_mutex_unlock(&d->lock);
}

static bool prints(const struct mycel_code *code)
{
    return kernel_printed_parameter(&code->bundle.signature) >= 0;
}

static int run_shares(struct array_devices *d, struct array_outcome *out)
{
    struct array_gpu_share *cores = d->shares, *end = d->shares + d->share_count;
    pthread_t thread;
    while (cores < end && cores->gpu) cores++;
    int err = note_writes(d, true);
    if (err) return err;
    pthread_mutex_unlock(&d->lock);
    const bool is_beside = cores < end && d->share_count > 1 && array_thread_start(&thread, run_gpus_locked, d);
    if (!is_beside) run_gpus_locked(d);
    if (cores < end) err = array_engine_run(d->order.engine, cores->op, cores->first, cores->count, out);
    if (is_beside) pthread_join(thread, NULL);
    for (const struct array_gpu_share *s = d->shares; s < end && !err; s++) {
        if (s->failure.err && s->failure.is_assertion && prints(s->op->code))
            array_engine_warn(d->order.engine, ARRAY_WARNING_PLAIN, s->failure.why);  // as the engine does
        else if ((err = s->failure.err))
            memcpy(out->why, s->failure.why, sizeof out->why);
    }
    pthread_mutex_lock(&d->lock);
    if (cores < end) cores->took_ns = out->took_ns;
    for (const struct array_gpu_share *s = d->shares; s < end; s++) {
        out->kernel_ns = MAX(out->kernel_ns, s->took_ns);
        if (s->gpu) mycel_profiler_add_place(s->op->code->profile, s->gpu->name);
    }
    return err;
}

static int merge_totals(struct array_devices *d, struct array_outcome *out)
{
    const struct kernel_launch *l = &d->launch;
    const size_t size = array_totals_offset(l, l->count);
    if (!devices_reset_totals(d)) return lack_memory(d);
    if (out->totals.size) array_totals_merge(l, d->totals.data, out->totals.data);
    for (const struct array_gpu_share *s = d->shares; s < d->shares + d->share_count; s++)
        for (uint32_t i = 0; s->gpu && i < l->count; i++)
            if (kernel_is_total(&l->arguments[i]))
                array_total_merge(l, i, d->totals.data, s->gpu->staged + s->begins[i]);
    out->totals = (struct slice){d->totals.data, size};
    return MYCEL_OK;
}

// The engine has collected those of a launch on the cores.
static int collect_tallies(struct array_devices *d, const struct array_gpu_share *s, struct array_outcome *out)
{
    for (uint32_t i = 0; i < s->op->count; i++) {
        struct mycel_array *a = s->op->operands[i].array;
        if (!(s->op->tallies >> i & 1)) continue;
        const int err = array_places_bring(&d->places, PLACE_HOME, a, (struct kernel_range){0, a->memory.size});
        if (err) return err;
        const bool is_selected = array_places_select(&d->places, devices_place_of(d, s));
        if (is_selected && !array_gpu_collect_tally(s, i, &out->tally)) return lack_memory(d);
        if (!array_places_select(&d->places, devices_place_of(d, s))) return MYCEL_FAULT;
    }
    return MYCEL_OK;
}

static void review_plan(struct array_devices *d, uint64_t wall_ns)
{
    struct spread_window *w = &d->spread.window;
    struct spread_load load = {.bytes = devices_pool_load(d, NULL)};
    struct spread_plan plan;
    for (const struct array_gpu_share *s = d->shares; s < d->shares + d->share_count; s++) {
        w->took_ns[devices_place_of(d, s)] += (double)s->took_ns;
        w->alone_ns += (double)s->took_ns;
    }
    for (uint32_t i = 0; i < d->shares->op->count; i++)
        if (d->shares->op->operands[i].array) load.dirty_bytes += d->shares->op->operands[i].array->memory.size;
    w->runs++;
    w->wall_ns += (double)wall_ns;
    d->spread.busy_ns += (double)wall_ns;
    if (spread_review(&d->spread, load, &plan)) devices_adopt(d, &plan);
}

static void warn_of_order(struct array_devices *d, const struct array_operation *op)
{
    if (!(op->code->traits & (KERNEL_TRAIT_SHOWS_ORDER | KERNEL_TRAIT_NATIVE)) && may_show_order(op))
        warn_once(d, op->code, &op->code->has_warned_of_order, ARRAY_WARNING_PLAIN,
                  " may show the order of its threads on a GPU: ",
                  "its bits are fixed only if its atomics and fences meet no other access of the launch");
}

int devices_launch(struct array_devices *d, const struct array_operation *op, uint32_t first, uint32_t count,
                   struct array_outcome *out)
{
    const bool is_first = !op->code->runs;  // its time is that of a trial
    const char *reason = reason_for_cores(d, op);
    if (!reason && op->flags & MYCEL_CALL_STORED_POINTERS && !admit_all(d))
        reason = "it follows stored pointers, and the arrays lie on several holders";
    array_launch_describe(op, &d->launch);
    d->merges_totals = false;
    int err = cut_launch(d, op, first, count, &reason);
    if (err) return err;
    const bool is_on_cores = d->share_count == 1 && !d->shares->gpu;
    if (reason && !(op->flags & ARRAY_CORES_ONLY))
        warn_once(d, op->code, &op->code->has_warned_of_cores, ARRAY_WARNING_ON_CORES, ARRAY_ON_CORES_BECAUSE, reason);
    if (is_on_cores && op->flags & ARRAY_GPU_ONLY) {
        *(bool *)op->data = true;
        return MYCEL_OK;
    }
    if (!is_on_cores) warn_of_order(d, op);
    out->has_used_gpu = !is_on_cores;
    d->launches++;
    d->launches_on_cores += is_on_cores;
    const uint64_t began_ns = array_clock_ns();
    err = prepare_arrays(d, op, first, count, out);
    if (!err) err = run_shares(d, out);
    for (const struct array_access *a = d->accesses; a < d->accesses + d->access_count && !err; a++)
        if (a->writes && a->place != PLACE_HOME) err = devices_publish(d, a->array, a->range);
    if (!err && op->has_totals) err = merge_totals(d, out);
    const uint64_t ran_ns = array_clock_ns();
    if (!err && op->is_tallied && !is_on_cores) err = collect_tallies(d, d->shares, out);
    d->setup_ns += array_clock_ns() - ran_ns;
    if (!err && !is_first) review_plan(d, array_clock_ns() - began_ns);
    return err;
}

static bool queue_share(struct array_devices *d, struct array_gpu_share *s)
{
    const uint32_t gpu = devices_place_of(d, s);
    (void)array_gpu_begin_work(s->gpu, ARRAY_GPU_MAIN);
    for (const struct array_access *a = d->accesses; a < d->accesses + d->access_count; a++)
        array_gpu_claim(s->gpu, a->array->record->copies[gpu].bytes + a->range.begin, a->range.end - a->range.begin,
                        a->writes);
    const bool has_bytes = !bring_accesses(d, UINT32_MAX) && !note_writes(d, false);
    if (d->places.count > 1) (void)gpu_device_select(&s->gpu->session.device);  // bytes may have come from another GPU
    if (has_bytes) array_gpu_queue(s);
    array_gpu_end_work(s->gpu);
    return has_bytes;
}

// Any failure before the launch itself is left to devices_launch.
bool devices_queue_launch(struct array_devices *d, const struct array_operation *op)
{
    struct array_gpu_share *s = d->shares;
    const bool is_loaded = op->code->modules && op->code->modules->of[d->spread.plan.holders[0]].image.function;
    // The profiler needs the time of each launch, and a flight times only some.
    const bool has_results = (op->has_totals && !op->has_targets) || prints(op->code) || op->code->profile;
    if (!is_loaded || has_results || op->flags & ARRAY_CORES_ONLY || reason_for_cores(d, op)) return false;
    array_launch_describe(op, &d->launch);
    if (!spread_fits(&d->spread, &d->spread.plan, devices_pool_load(d, op))) return false;
    d->merges_totals = devices_can_merge_on(&d->places.gpus[d->spread.plan.holders[0]], op);
    if (!devices_cut(d, op, &d->spread.plan, op->first_block, op->blocks) || is_trial_due(d, op)) return false;
    if (check_share(d, s) != PREPARED || allocate_share(d, s) != PREPARED || !array_gpu_can_queue(s)) return false;
    warn_of_order(d, op);
    if (!queue_share(d, s)) return false;
    d->launches++;
    review_plan(d, s->took_ns);
    return true;
}
