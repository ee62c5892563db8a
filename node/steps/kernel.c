#include "node/steps/kernel.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "core/text.h"
#include "node/compute/devices.h"
#include "node/runtime.h"
#include "node/task/kernel/kernel_slots.h"

enum {
    ORPHAN_MS = 1000,   // for a call whose step is over, before its launcher is killed
    SLOW_FACTOR = 8,    // a GPU that is so much slower than another is no home of shards ..
    SETTLED_CALLS = 4,  // .. once its launches have had time to grow
};

_Static_assert((int)KERNEL_STEP_ON_CPUS == LAUNCHER_ON_CPUS && (int)KERNEL_STEP_ON_GPUS == LAUNCHER_ON_GPUS &&
                   (int)KERNEL_STEP_RAW_TOTAL == LAUNCHER_RAW_TOTAL && (int)KERNEL_STEP_WHOLE == LAUNCHER_WHOLE &&
                   (int)KERNEL_STEP_ROWS == LAUNCHER_ROWS && (int)KERNEL_STEP_PADDED == LAUNCHER_PADDED &&
                   (int)KERNEL_STEP_OWN_ROWS == LAUNCHER_OWN_ROWS && (int)KERNEL_STEP_PATCHED == LAUNCHER_PATCHED,
               "libmycel writes the arguments that launchers read");

struct kernel_steps {
    struct kernel_connection *first;
};

// ---- launchers ----

void kernel_work_bar(struct kernel_work *k, uint32_t device, const char *why)
{
    if (k->barred >> device & 1) return;
    k->barred |= UINT64_C(1) << device;
    snprintf(k->why, sizeof k->why, "gave up %s, which %.150s", k->w->tasks->devices->device[device].name, why);
    text_mend(k->why);
    if (k->w->offered) return;  // a launcher's words may quote the rows
    event_emit(&k->w->tasks->rt->events, "step.barred", EV_ID("peer", &k->w->caller), EV_TEXT("why", k->why));
}

// `why` says what is missing.
static struct slot_set slots_of(struct kernel_work *k, char why[STEP_WHY_SIZE])
{
    const struct launcher_step *s = &k->step;
    struct kernel_wish wish = {.on_cpus = s->flags & LAUNCHER_ON_CPUS, .on_gpus = s->flags & LAUNCHER_ON_GPUS};
    wish.on_gpus &= !k->w->offered;
    for (uint32_t i = 0; i < s->launch.count; i++)
        if (s->launch.arguments[i].kind != KERNEL_INPUT && !kernel_is_array(&s->launch.arguments[i]))
            wish.part_bytes += kernel_buffer_size(&s->launch, i, launcher_step_blocks_most(s));
    for (uint32_t slot = 0; slot < TASK_SLOTS_MAX; slot++) {
        const struct step_launcher *l = k->connection->launchers[slot];
        if (l && l->has_failed && l->failed_bundle == k->bundle) kernel_work_bar(k, l->device, l->refusal);
    }
    wish.barred = k->barred;
    const struct slot_set usable = kernel_slots_for(k->w->tasks, &wish, why);
    if (k->barred) snprintf(why, STEP_WHY_SIZE, "%s", k->why);
    return usable;
}

static int node_of(const struct tasks *tasks, const struct sandbox_affinity *affinity)
{
    struct sched_cpus cpus;
    for (uint32_t part = 0; part < SCHED_MAX_NODES; part++) {
        const int node = step_node_of(tasks, part, SCHED_MAX_NODES, &cpus);
        for (size_t k = 0; k < sizeof cpus.bits / sizeof *cpus.bits; k++)
            if (node == STEP_ANY_NODE || cpus.bits[k] & affinity->cpus[k]) return node;
    }
    return STEP_ANY_NODE;
}

// The slot's launcher, with a worker. NULL: `why`.
static struct step_launcher *launcher_at(struct kernel_connection *c, const struct slot_set *usable, uint32_t slot,
                                         char why[STEP_WHY_SIZE])
{
    static const uint8_t program[] = "env";  // the first word of a launcher's command
    struct sandbox_affinity affinity;
    if (!c->launchers[slot]) c->launchers[slot] = calloc(1, sizeof **c->launchers);
    struct step_launcher *l = c->launchers[slot];
    if (!l) snprintf(why, STEP_WHY_SIZE, "is out of memory");
    if (!l || l->worker) return l;
    l->connection = c;
    l->device = kernel_slot_device(c->tasks, slot);
    l->has_failed = false;
    l->refusal[0] = 0;
    kernel_slot_affinity(c->tasks, usable, slot, &affinity);
    l->node = node_of(c->tasks, &affinity);
    // All connections of a member share the launcher's files, but no process.
    const struct warm_order order = {.member = c->caller,
                                     .program = {program, sizeof program},
                                     .gpu = l->device != DEVICE_CPU,
                                     .device = l->device,
                                     .affinity = &affinity,
                                     .offered = c->offered,
                                     .idle_s = WARM_IDLE_S};
    l->worker = warm_worker_take(c->tasks, &order, ++c->tasks->folders, &step_launcher_user, l, why);
    if (l->worker) kernel_launcher_announce(l->worker);
    return l->worker ? l : NULL;
}

// ---- dealing ----

// Zeros: unknown.
static struct kernel_speed record_of(const struct step_launcher *l, const struct kernel_work *k)
{
    const struct kernel_speed *s = &l->speeds[k->bundle % KERNEL_SPEEDS];
    return s->bundle == k->bundle ? *s : (struct kernel_speed){0};
}

static double speed_of(const struct step_launcher *l, const struct kernel_work *k)
{
    return record_of(l, k).last;
}

static bool is_home(const struct step_launcher *l, const struct kernel_work *k)
{
    for (uint32_t i = 0; i < k->home_count; i++)
        if (k->homes[i] == l) return true;
    return false;
}

static bool has_rows(const struct step_launcher *l, const struct kernel_work *k, uint32_t shard)
{
    const uint32_t input = k->step.inputs[__builtin_ctz(k->step.split)].index;
    return step_launcher_holds(l, step_work_input(k->w, input, shard)->serial);
}

struct taker {
    const struct kernel_work *k;
    const struct step_launcher *l;
};

static bool is_at_home(const void *context, uint32_t shard, uint32_t place, uint32_t places)
{
    const struct taker *t = context;
    for (uint32_t i = 0; i < t->k->home_count; i++)
        if (has_rows(t->k->homes[i], t->k, shard)) return t->k->homes[i] == t->l;
    return t->k->homes[(uint64_t)place * t->k->home_count / places] == t->l;
}

// A core spares a GPU the uploads of shards that no GPU has.
static bool is_on_no_gpu(const void *context, uint32_t shard, uint32_t place, uint32_t places)
{
    const struct taker *t = context;
    (void)place, (void)places;
    for (uint32_t i = 0; i < t->k->home_count; i++)
        if (has_rows(t->k->homes[i], t->k, shard)) return false;
    return true;
}

bool kernel_work_take(struct kernel_work *k, const struct step_launcher *l, uint32_t *shard)
{
    const struct taker t = {k, l};
    if (is_home(l, k)) return step_work_take_if(k->w, is_at_home, &t, shard);
    return (k->home_count && step_work_take_if(k->w, is_on_no_gpu, &t, shard)) || step_work_take(k->w, l->node, shard);
}

// Whether a shard of the queue is the launcher's to take.
static bool has_a_shard(struct kernel_work *k, const struct step_launcher *l)
{
    return !is_home(l, k) || step_work_take_if(k->w, is_at_home, &(struct taker){k, l}, NULL);
}

struct crew {
    struct step_launcher *of[TASK_SLOTS_MAX];  // NULL: it has got its share
    uint32_t count;
    bool has_gpu;
    double fastest_busy;  // speed of a launcher that runs shards of the work
};

// Cores are alike, so they share equally. Beside a GPU, speeds count, and a launcher first runs one shard to show its
// own. A much slower one gets nothing if its share is less than a shard.
static uint32_t share_of(const struct crew *crew, const struct step_launcher *l, const struct kernel_work *k)
{
    const bool weighs = crew->has_gpu && crew->count > 1;
    const double own = weighs ? speed_of(l, k) : 1;
    double all = 0;
    if (k->is_careful || own <= 0) return 1;
    for (uint32_t i = 0; i < crew->count; i++) {
        const double speed = crew->of[i] && weighs ? speed_of(crew->of[i], k) : 0;
        all += !crew->of[i] ? 0 : speed > 0 ? speed : own;
    }
    const double share = step_work_queued(k->w) * own / all;
    const bool rounds_up = share > (uint32_t)share && crew->fastest_busy < 2 * own;
    return (uint32_t)share + (rounds_up || (!weighs && share < 1));
}

// A home takes its shards in one call, unless cores or slow GPUs want a share.
static uint32_t share_with_homes(const struct crew *crew, const struct step_launcher *l, struct kernel_work *k)
{
    if (!has_a_shard(k, l)) return 0;
    return is_home(l, k) && k->home_count == crew->count && !k->is_careful ? LAUNCHER_STEP_SHARDS
                                                                           : share_of(crew, l, k);
}

static void find_homes(struct kernel_work *k, const struct crew *crew)
{
    double best = 0;
    k->home_count = 0;
    for (uint32_t i = 0; i < crew->count && crew->of[i]->device != DEVICE_CPU; i++)
        if (record_of(crew->of[i], k).best > best) best = record_of(crew->of[i], k).best;
    for (uint32_t i = 0; i < crew->count && crew->of[i]->device != DEVICE_CPU && k->step.split; i++) {
        const struct kernel_speed own = record_of(crew->of[i], k);
        const bool is_slow = own.calls >= SETTLED_CALLS && own.best * SLOW_FACTOR < best;
        if (!is_slow && k->home_count < KERNEL_HOMES) k->homes[k->home_count++] = crew->of[i];
    }
}

// As many launchers as there are queued shards, GPUs first; all of them, if they may have its rows.
static void gather_crew(struct kernel_work *k, struct crew *crew, char why[STEP_WHY_SIZE])
{
    struct kernel_connection *c = k->connection;
    const struct slot_set usable = slots_of(k, why);
    uint32_t idle = 0;
    for (int gpus = 1; gpus >= 0; gpus--) {
        for (uint32_t slot = 0; (slot = slot_set_next(&usable, slot)) < TASK_SLOTS_MAX; slot++) {
            if (idle >= step_work_queued(k->w) && !(gpus && k->step.split)) return;
            if ((kernel_slot_device(c->tasks, slot) != DEVICE_CPU) != gpus) continue;
            struct step_launcher *l = launcher_at(c, &usable, slot, why);
            if (!l) continue;
            crew->of[crew->count++] = l;
            crew->has_gpu |= gpus;
            idle += !l->count;
        }
    }
}

static void deal(struct kernel_work *k)
{
    char why[STEP_WHY_SIZE] = "";
    struct crew crew = {0};
    gather_crew(k, &crew, why);
    find_homes(k, &crew);
    if (!crew.count) step_work_refuse(k->w, why[0] ? why : "lends nothing to kernels");
    for (uint32_t i = 0; i < crew.count && step_work_queued(k->w); i++) {
        struct step_launcher *l = crew.of[i];
        if (warm_worker_wake(l->worker)) {
            const uint32_t share = l->worker->answers ? share_with_homes(&crew, l, k) : 0;
            if (share || !l->worker->answers) step_launcher_call(l, share ? k : NULL, share);
            if (l->worker->answers) crew.of[i] = NULL;
        }
        if (crew.has_gpu && l->work == k && speed_of(l, k) > crew.fastest_busy) crew.fastest_busy = speed_of(l, k);
    }
}

void kernel_connection_serve(struct kernel_connection *c)
{
    for (struct kernel_work *k = c->works; k; k = k->next)
        if (step_work_queued(k->w)) deal(k);
    for (uint32_t slot = 0; slot < TASK_SLOTS_MAX; slot++) {
        struct step_launcher *l = c->launchers[slot];
        if (l && l->drops.count && warm_worker_wake(l->worker)) step_launcher_call(l, NULL, 0);
    }
}

// ---- works ----

static bool serves(const struct kernel_connection *c, const struct core_id *caller, uint64_t number)
{
    return c->number == number && id_equal(&c->caller, caller);
}

// NULL: no memory.
static struct kernel_connection *connection_for(struct kernel_steps *steps, const struct step_work *w)
{
    struct kernel_connection **at = &steps->first;
    while (*at && !(serves(*at, &w->caller, w->connection) && (*at)->offered == w->offered)) at = &(*at)->next;
    if (!*at && (*at = calloc(1, sizeof **at)))
        **at = (struct kernel_connection){
            .tasks = w->tasks, .caller = w->caller, .number = w->connection, .offered = w->offered};
    return *at;
}

// Do the step's collections have the forms and sizes that its arguments say?
static bool fits_collections(const struct launcher_step *s, const struct step_work *w)
{
    if (!(s->flags & LAUNCHER_OWN_ROWS) != !w->offered || s->shards != (w->offered ? 1 : w->shards) ||
        s->input_count != w->input_count || s->output_count != w->output_count || w->each || !(w->whole & 1))
        return false;
    for (uint32_t i = 0; i < s->launch.count; i++) {
        const struct launcher_input *input = &s->inputs[i];
        if (input->source == LAUNCHER_INLINE) continue;
        if ((input->source == LAUNCHER_WHOLE) != (w->whole >> input->index & 1)) return false;
        const uint64_t has = step_work_input(w, input->index, 0)->bytes, size = s->launch.arguments[i].value;
        if (input->source == LAUNCHER_WHOLE && (has > size ? has - size : size - has) > LAUNCHER_PADDED) return false;
    }
    return true;
}

// A holder without rows adds nothing, and its outputs are empty.
static void report_no_rows(struct step_work *w, uint32_t shard)
{
    for (uint32_t i = 0; i < w->output_count; i++)
        if (!step_work_keep(w, i, shard, memfd_create("mycel-shard", MFD_CLOEXEC | MFD_ALLOW_SEALING))) return;
    step_work_done(w, &shard, 1, (struct slice){0});
}

// Makes the launch one over this holder's rows. INTERRUPTED: the work has been reported.
static enum core_err bind_own_rows(struct kernel_work *k)
{
    struct step_work *w = k->w;
    const struct launcher_input *first = &k->step.inputs[__builtin_ctz(k->step.split)];
    const uint64_t rows = step_work_input(w, first->index, 0)->bytes / first->row_bytes;
    bool are_equal = true;
    uint32_t shard;
    for (const struct launcher_input *in = first; in < k->step.inputs + k->step.launch.count; in++) {
        const uint64_t bytes = in->source == LAUNCHER_ROWS ? step_work_input(w, in->index, 0)->bytes : 0;
        are_equal &= in->source != LAUNCHER_ROWS || (bytes / in->row_bytes == rows && bytes % in->row_bytes == 0);
    }
    if ((!are_equal || !rows) && step_work_take(w, STEP_ANY_NODE, &shard)) {
        if (are_equal)
            report_no_rows(w, shard);
        else
            kernel_work_blame(k, shard, KERNEL_STEP_CRASHED, "its collections have different numbers of rows", true);
        return CORE_ERR_INTERRUPTED;
    }
    k->arguments.data = memcpy(k->own_arguments, w->arguments.data, w->arguments.size);
    launcher_step_set_rows(k->own_arguments, w->arguments.size, rows);
    return launcher_step_read(&k->step, k->arguments);
}

static enum core_err read_work(struct kernel_work *k, struct step_work *w)
{
    k->w = w;
    k->arguments = w->arguments;
    const enum core_err err = launcher_step_read(&k->step, w->arguments);
    if (err || !fits_collections(&k->step, w)) return err ? err : CORE_ERR_MALFORMED;
    return w->offered ? bind_own_rows(k) : CORE_ERR_OK;
}

// NULL: the work has been reported.
static struct kernel_work *open_work(struct kernel_steps *steps, struct step_work *w)
{
    struct kernel_connection *c = connection_for(steps, w);
    struct kernel_work *k = c ? calloc(1, sizeof *k + (w->offered ? w->arguments.size : 0)) : NULL;
    const enum core_err err = k ? read_work(k, w) : CORE_ERR_NO_MEMORY;
    uint32_t shard;
    if (!err) {
        if (k->step.seconds > TASK_SECONDS_MAX) k->step.seconds = TASK_SECONDS_MAX;
        k->connection = c;
        k->bundle = step_work_input(w, 0, 0)->serial;
        struct kernel_work **last = &c->works;
        while (*last) last = &(*last)->next;
        return *last = k;
    }
    free(k);
    if (err == CORE_ERR_USAGE && step_work_take(w, STEP_ANY_NODE, &shard))
        step_work_error(w, shard, (struct slice){(const uint8_t[]){KERNEL_STEP_UNBOUND}, 1});
    else if (err != CORE_ERR_INTERRUPTED)
        step_work_refuse(w, err == CORE_ERR_NO_MEMORY ? "is out of memory" : "got an invalid launch");
    return NULL;
}

static bool code(const struct step_work *w, struct step_code *code)
{
    static struct launcher_step s;  // the loop's
    if (launcher_step_read(&s, w->arguments) == CORE_ERR_MALFORMED || !fits_collections(&s, w)) return false;
    *code = (struct step_code){.source = s.source, .inputs = 1};
    return true;
}

static void wake(void *state, struct step_work *w)
{
    if (!w->own) w->own = open_work(state, w);
    if (w->own) kernel_connection_serve(((struct kernel_work *)w->own)->connection);
}

static void end(void *state, struct step_work *w)
{
    (void)state;
    struct kernel_work *k = w->own;
    if (!k) return;
    const uint64_t due_ms = w->tasks->rt->now_ms + ORPHAN_MS;
    for (uint32_t slot = 0; slot < TASK_SLOTS_MAX; slot++) {
        struct step_launcher *l = k->connection->launchers[slot];
        if (!l || l->work != k) continue;
        l->work = NULL;
        // A GPU that still loads the kernel would begin again with each step.
        if (l->has_begun && due_ms < l->worker->due_ms) l->worker->due_ms = due_ms;
    }
    struct kernel_work **at = &k->connection->works;
    while (*at != k) at = &(*at)->next;
    *at = k->next;
    free(k);
}

static uint64_t gpus_with(const void *state, uint64_t serial)
{
    uint64_t devices = 0;
    for (const struct kernel_connection *c = ((const struct kernel_steps *)state)->first; c; c = c->next) {
        for (uint32_t slot = 0; slot < TASK_SLOTS_MAX; slot++) {
            const struct step_launcher *l = c->launchers[slot];
            if (l && l->device != DEVICE_CPU && step_launcher_holds(l, serial)) devices |= UINT64_C(1) << l->device;
        }
    }
    return devices;
}

static void dropped(void *state, uint64_t serial)
{
    for (struct kernel_connection *c = ((struct kernel_steps *)state)->first; c; c = c->next)
        for (uint32_t slot = 0; slot < TASK_SLOTS_MAX; slot++)
            if (c->launchers[slot]) step_launcher_drop(c->launchers[slot], serial);
}

// Drops that no call has taken along.
static void second(void *state, uint64_t now_ms)
{
    (void)now_ms;
    for (struct kernel_connection *c = ((struct kernel_steps *)state)->first; c; c = c->next)
        kernel_connection_serve(c);
}

static void connection_free(struct kernel_connection *c)
{
    while (c->works) {
        struct step_work *w = c->works->w;
        end(NULL, w);
        w->own = NULL;
    }
    for (uint32_t slot = 0; slot < TASK_SLOTS_MAX; slot++) {
        struct step_launcher *l = c->launchers[slot];
        if (l && l->worker) warm_worker_close(l->worker);
        if (l) step_launcher_clear(l);
        free(l);
    }
    free(c);
}

static void detached(void *state, const struct core_id *caller, uint64_t connection)
{
    for (struct kernel_connection **at = &((struct kernel_steps *)state)->first, *c; (c = *at);) {
        if (!serves(c, caller, connection)) {
            at = &c->next;
            continue;
        }
        *at = c->next;
        connection_free(c);
    }
}

const struct step_kind kernel_step_kind = {.size = sizeof(struct kernel_steps),
                                           .code = code,
                                           .wake = wake,
                                           .end = end,
                                           .dropped = dropped,
                                           .gpus = gpus_with,
                                           .detached = detached,
                                           .second = second,
                                           .total = kernel_total_make};
