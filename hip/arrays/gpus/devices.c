#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "hip/arrays/gpus/devices_parts.h"
#include "client/profiler.h"
#include "core/check.h"
#include "core/holder_capacity.h"
#include "hip/launcher/gpu_list.h"

enum { BUS_ROUND_TRIP_NS = 20000, BUS_BYTES_PER_NS = 5 };  // guesses, by which a plan's first trial is timed

_Static_assert((int)PLACE_HOME < (int)ARRAY_HOLDERS_MAX, "each place is a holder of the plan");

// ---- opening ----

// A GPU is opened when a plan first takes it.
static void take_gpus(struct array_places *p, const struct gpu_list *list)
{
    snprintf(p->why, sizeof p->why, "%s", list->unusable[0] ? list->unusable : "'mycel hw' lists its devices");
    for (; p->count < list->count && p->count < ARRAY_GPUS_MAX; p->count++) {
        struct array_gpu *g = &p->gpus[p->count];
        snprintf(g->name, sizeof g->name, "%s", list->of[p->count].name);
        snprintf(g->pci, sizeof g->pci, "%s", list->of[p->count].pci);
        g->memory = list->memory[p->count];
    }
}

static uint64_t room_of(const struct array_gpu *g)
{
    return holder_gpu_room(g->memory);
}

bool devices_select_gpu(struct array_devices *d, uint32_t gpu)
{
    const bool is_selected = array_places_select(&d->places, gpu);
    d->spread.holders[gpu].memory = room_of(&d->places.gpus[gpu]);
    return is_selected;
}

void devices_adopt(struct array_devices *d, const struct spread_plan *plan)
{
    spread_adopt(&d->spread, plan);
    d->is_one_gpu = plan->count == 1 && plan->holders[0] != PLACE_HOME;
    bool has_cores = false;
    for (uint32_t k = 0; k < plan->count; k++) has_cores |= plan->holders[k] == PLACE_HOME;
    d->are_gpus = !has_cores;
}

bool array_devices_are_gpus(const struct array_devices *d)
{
    return d->are_gpus;
}

bool array_devices_are_one_gpu(const struct array_devices *d)
{
    return d->is_one_gpu;
}

void devices_replan(struct array_devices *d)
{
    struct spread_plan plan;
    bool has_gpu = false;
    for (uint32_t gpu = 0; gpu < d->places.count; gpu++)
        has_gpu |= d->spread.holders[gpu].is_ready &= !(d->places.lost >> gpu & 1);
    d->spread.holders[PLACE_HOME].is_ready = d->order.with_cores || !has_gpu;
    if (spread_least(&d->spread, 0, &plan)) devices_adopt(d, &plan);
}

int array_devices_open(struct array_devices_order order, struct array_devices **out, char why[ARRAY_WHY_SIZE])
{
    struct array_devices *d = *out = calloc(1, sizeof *d);
    const char *forced = getenv("MYCEL_SPREAD");
    if (!d) {
        snprintf(why, ARRAY_WHY_SIZE, "out of memory");
        return MYCEL_NO_MEMORY;
    }
    struct array_places *p = &d->places;
    d->order = order;
    d->crowding = 1;
    pthread_mutex_init(&d->lock, NULL);
    pthread_mutex_init(&p->mirrors, NULL);
    if (order.device) {
        struct array_gpu *g = &p->gpus[p->count++];
        snprintf(g->name, sizeof g->name, "%s", order.device);
        snprintf(g->pci, sizeof g->pci, "%s", order.pci);
        g->is_lent = true;
    }
    if (!order.device) take_gpus(p, order.gpus);
    for (uint32_t gpu = 0; gpu < p->count; gpu++) d->total_memory += p->gpus[gpu].memory;
    // A GPU comes first, as the nearest. The home has all arrays anyway.
    for (uint32_t place = 0; place <= PLACE_HOME; place++)
        d->spread.holders[place] =
            (struct spread_holder){.is_ready = place < p->count,
                                   .memory = place < p->count ? room_of(&p->gpus[place]) : UINT64_C(1) << 50,
                                   .round_trip_ns = BUS_ROUND_TRIP_NS + place,
                                   .bytes_per_ns = BUS_BYTES_PER_NS,
                                   .speed = 1};
    bool is_usable = !order.device && !order.is_default && (p->count || order.with_cores);
    for (uint32_t gpu = 0; gpu < p->count && !is_usable; gpu++) is_usable = devices_select_gpu(d, gpu);
    if (!is_usable) {
        snprintf(why, ARRAY_WHY_SIZE, "%s", p->why);
        array_devices_close(d);
        *out = NULL;
        return MYCEL_NOT_FOUND;
    }
    d->spread.count = PLACE_HOME + 1;
    d->spread.forced = forced ? (uint32_t)MIN(strtoul(forced, NULL, 10), ARRAY_HOLDERS_MAX) : 0;
    devices_replan(d);
    return MYCEL_OK;
}

static void close_modules(struct array_devices *d, struct array_modules **at)
{
    struct array_modules *m = *at;
    *at = m->next;
    for (uint32_t gpu = 0; gpu < d->places.count; gpu++) {
        if (gpu_module_is_open(&m->of[gpu].image.module)) (void)array_places_select(&d->places, gpu);
        launcher_image_close(&m->of[gpu].image);
    }
    for (uint32_t k = 0; k < DEVICES_REACHES; k++) free(m->reaches[k]);
    m->code->modules = NULL;
    array_code_release(m->code);
    free(m);
}

void array_devices_admit(struct array_devices *d, struct mycel_array *a, bool is_blank)
{
    pthread_mutex_lock(&d->lock);
    d->lacks_records |= !array_places_record(&d->places, a, is_blank);
    pthread_mutex_unlock(&d->lock);
}

void array_devices_forget(struct array_devices *d, struct mycel_array *a, struct mycel_code *code)
{
    struct array_modules **at = &d->modules;
    pthread_mutex_lock(&d->lock);
    check(!d->busy);
    if (a) array_places_forget(&d->places, a);
    if (!d->places.wanted) d->crowding = 1;
    while (code && *at && (*at)->code != code) at = &(*at)->next;
    if (code && *at) close_modules(d, at);
    pthread_mutex_unlock(&d->lock);
}

void array_devices_close(struct array_devices *d)
{
    if (!d) return;
    while (d->modules) close_modules(d, &d->modules);
    array_places_close(&d->places);
    pthread_mutex_destroy(&d->places.mirrors);
    pthread_mutex_destroy(&d->lock);
    for (uint32_t k = 0; k <= ARRAY_GPUS_MAX; k++) free(d->shares[k].reached);
    free(d->accesses);
    free(d->totals.data);
    free(d);
}

void array_devices_describe(struct array_devices *d, char *json, size_t size)
{
    FILE *to = size > 1 ? fmemopen(json, size - 1, "w") : NULL;
    if (!to) return;
    json[size - 1] = 0;
    pthread_mutex_lock(&d->lock);
    const struct spread_plan *plan = &d->spread.plan;
    fputs("{\"holders\":[", to);
    for (uint32_t i = 0; i < plan->count; i++) {
        const uint32_t place = plan->holders[i], thousandths = (uint32_t)(1000 * spread_share(plan, i) + 0.5);
        const uint32_t cores = place == PLACE_HOME ? array_cores_count(array_engine_cores(d->order.engine)) : 0;
        fprintf(to, "%s{\"device\":\"%s\",\"cores\":%u,\"share\":%u.%03u,\"bytes\":%llu}", i ? "," : "",
                place == PLACE_HOME ? "cpu" : d->places.gpus[place].name, cores, thousandths / 1000, thousandths % 1000,
                (unsigned long long)array_places_bytes(&d->places, place));
    }
    fprintf(to, "],\"bus_bytes\":%llu,\"launches\":%llu,\"launches_on_cores\":%llu}",
            (unsigned long long)d->places.moved, (unsigned long long)d->launches,
            (unsigned long long)d->launches_on_cores);
    pthread_mutex_unlock(&d->lock);
    fclose(to);
}

void array_devices_name_plan(struct array_devices *d, char *text, size_t size)
{
    size_t used = 0;
    pthread_mutex_lock(&d->lock);
    for (uint32_t i = 0; i < d->spread.plan.count && used < size; i++) {
        const uint32_t place = d->spread.plan.holders[i];
        const char *name = place == PLACE_HOME ? "cpu" : d->places.gpus[place].name;
        used += (size_t)snprintf(text + used, size - used, "%s%s", i ? ", " : "", name);
    }
    pthread_mutex_unlock(&d->lock);
}

uint64_t array_devices_memory(struct array_devices *d)
{
    return room_of(d->places.gpus);
}

uint32_t array_devices_units(const struct array_devices *d)
{
    return d->places.gpus->session.units;
}

uint64_t array_devices_total_memory(const struct array_devices *d)
{
    return d->total_memory;
}

bool array_devices_are_loading(const struct array_devices *d)
{
    return d->is_loading;
}

void array_devices_leave_gpus(struct array_devices *d, bool saves)
{
    pthread_mutex_lock(&d->lock);
    check(!d->busy);
    array_places_leave_gpus(&d->places, saves ? array_memory_available() / 2 : 0);
    d->order.with_cores = true;
    devices_replan(d);
    pthread_mutex_unlock(&d->lock);
}

// ---- pooling memory ----

static uint64_t memory_of_gpus(const struct array_devices *d)
{
    uint64_t memory = 0;
    for (uint32_t gpu = 0; gpu < d->places.count; gpu++)
        memory += d->spread.holders[gpu].is_ready ? d->spread.holders[gpu].memory : 0;
    return memory;
}

uint64_t devices_pool_load(const struct array_devices *d, const struct array_operation *op)
{
    return (uint64_t)MIN(d->crowding * (double)array_places_load(&d->places, op), (double)memory_of_gpus(d));
}

// The cores have room for everything, so they would always be the smallest plan.
static bool pool_gpus(struct array_devices *d, struct array_pool *pool)
{
    struct spread_holder *home = &d->spread.holders[PLACE_HOME];
    struct spread_plan plan;
    const bool was_ready = home->is_ready;
    home->is_ready = false;
    const bool is_found = spread_least(&d->spread, pool->bytes, &plan);
    home->is_ready = was_ready;
    if (is_found) {
        pool->plan = plan;
        pool->is_new = true;
    }
    return is_found;
}

void devices_pool_begin(struct array_devices *d, const struct array_operation *op, struct array_pool *pool)
{
    *pool = (struct array_pool){.plan = d->spread.plan, .bytes = devices_pool_load(d, op)};
    if (!spread_fits(&d->spread, &pool->plan, pool->bytes)) (void)pool_gpus(d, pool);
}

bool devices_pool_grow(struct array_devices *d, struct array_pool *pool)
{
    const uint64_t all = memory_of_gpus(d), beyond_rounding = 1024;
    uint64_t memory = 0;
    if (pool->bytes >= all) return false;
    for (uint32_t i = 0; i < pool->plan.count; i++)
        if (pool->plan.holders[i] != PLACE_HOME) memory += d->spread.holders[pool->plan.holders[i]].memory;
    pool->bytes = MIN(MAX(memory, pool->bytes) + beyond_rounding, all);
    pool->has_grown = true;
    return pool_gpus(d, pool);
}

// The crowding keeps later reviews from going back to a plan that has proven too small.
void devices_pool_adopt(struct array_devices *d, const struct array_pool *pool)
{
    const uint64_t load = array_places_load(&d->places, NULL);
    if (pool->has_grown && load) d->crowding = MAX(d->crowding, (double)pool->bytes / (double)load);
    if (pool->is_new) devices_adopt(d, &pool->plan);
}

// ---- without the lock ----

int devices_run_on_cores(struct array_devices *d, const struct array_operation *op, uint32_t first, uint32_t count,
                         struct array_outcome *out)
{
    pthread_mutex_unlock(&d->lock);
    const int err = array_engine_run(d->order.engine, op, first, count, out);
    pthread_mutex_lock(&d->lock);
    return err;
}

static int call_hook(struct array_devices *d, bool (*hook)(void *, struct mycel_array *, struct kernel_range),
                     struct mycel_array *a, struct kernel_range r)
{
    if (!hook || r.begin == r.end) return MYCEL_OK;
    pthread_mutex_unlock(&d->lock);
    const bool goes_on = hook(d->order.hooks.context, a, r);
    pthread_mutex_lock(&d->lock);
    if (!goes_on) snprintf(d->places.why, sizeof d->places.why, "its bytes can't be exchanged");
    return goes_on ? MYCEL_OK : MYCEL_CANCELLED;
}

int devices_obtain(struct array_devices *d, struct mycel_array *a, struct kernel_range r)
{
    return call_hook(d, d->order.hooks.obtain, a, r);
}

int devices_publish(struct array_devices *d, struct mycel_array *a, struct kernel_range r)
{
    return call_hook(d, d->order.hooks.publish, a, r);
}

bool array_devices_fetch(struct array_devices *d, struct mycel_array *a, struct kernel_range r)
{
    if (array_places_are_home(&d->places, a, r, false)) return true;
    pthread_mutex_lock(&d->lock);
    const int err = array_places_bring(&d->places, PLACE_HOME, a, r);
    pthread_mutex_unlock(&d->lock);
    return !err;
}

bool array_devices_note_write(struct array_devices *d, struct mycel_array *a, struct kernel_range r)
{
    if (array_places_are_home(&d->places, a, r, true)) return true;
    pthread_mutex_lock(&d->lock);
    const int err = array_places_note_write(&d->places, PLACE_HOME, a, r);
    pthread_mutex_unlock(&d->lock);
    return !err;
}

// ---- transfers ----

// The bytes of an operand for those of the transfer in `part`.
static struct kernel_range range_of(const struct array_operation *op, uint32_t operand, struct kernel_range part)
{
    return (struct kernel_range){op->operands[operand].number + part.begin, op->operands[operand].number + part.end};
}

static int transfer_at_home(struct array_devices *d, const struct array_operation *op, struct kernel_range part,
                            struct array_outcome *out)
{
    _Alignas(struct array_operation) uint8_t bytes[sizeof *op + 2 * sizeof *op->operands];
    struct array_operation *piece = memcpy(bytes, op, sizeof *op + op->count * sizeof *op->operands);
    const uint32_t source = op->count - 1;
    const bool reads = op->kind == ARRAY_READ || op->kind == ARRAY_COPY;
    piece->size = part.end - part.begin;
    piece->data = op->data ? (uint8_t *)op->data + part.begin : NULL;
    for (uint32_t i = 0; i < op->count; i++) piece->operands[i].number += part.begin;
    int err = reads ? array_places_bring(&d->places, PLACE_HOME, op->operands[source].array, range_of(op, source, part))
                    : MYCEL_OK;
    if (!err && op->written)
        err = array_places_note_write(&d->places, PLACE_HOME, op->operands->array, range_of(op, 0, part));
    return err ? err : devices_run_on_cores(d, piece, 0, (uint32_t)((piece->size - 1) / ARRAY_PIECE + 1), out);
}

static bool make_room_for_transfer(struct array_places *p, const struct array_operation *op, struct kernel_range part,
                                   uint32_t gpu)
{
    const struct array_operand *o = op->operands;
    struct array_access accesses[2];
    struct array_reached arrays[2];
    for (uint32_t i = 0; i < op->count; i++) {
        accesses[i] = (struct array_access){o[i].array, range_of(op, i, part), gpu, i == 0};
        arrays[i] = (struct array_reached){.array = o[i].array};
    }
    const uint32_t count = o[op->count - 1].array == o->array ? 1 : 2;
    const struct array_demand demand = {gpu, arrays, count, accesses, op->count, {0}};
    return array_places_select(p, gpu) && array_places_fit(p, &demand) && array_places_make_room(p, &demand);
}

static uint8_t *address_of(const struct array_operation *op, uint32_t operand, uint32_t gpu)
{
    return op->operands[operand].array->record->copies[gpu].bytes + op->operands[operand].number;
}

// A fill happens on a GPU that has the bytes, and a copy on one that has its source. False: it can't.
static bool transfer_on_gpu(struct array_devices *d, const struct array_operation *op, struct kernel_range part,
                            uint32_t gpu)
{
    struct array_places *p = &d->places;
    struct array_gpu *g = &p->gpus[gpu];
    const uint64_t size = part.end - part.begin;
    if (!make_room_for_transfer(p, op, part, gpu)) return false;
    struct gpu_stream *stream = array_gpu_begin_work(g, ARRAY_GPU_MAIN);
    for (uint32_t i = 0; i < op->count; i++) array_gpu_claim(g, address_of(op, i, gpu) + part.begin, size, i == 0);
    // The source has gone home if its copy had to become sparse.
    const bool has_source =
        op->kind == ARRAY_FILL || !array_places_bring(p, gpu, op->operands[1].array, range_of(op, 1, part));
    if (op->kind == ARRAY_FILL)
        gpu_stream_fill(stream, address_of(op, 0, gpu) + part.begin, op->byte, size);
    else if (has_source)
        gpu_stream_copy(stream, address_of(op, 0, gpu) + part.begin, address_of(op, 1, gpu) + part.begin, size);
    array_gpu_end_work(g);
    return has_source && !g->session.device.error;
}

static bool changes_nothing(const struct array_operation *op)
{
    if (!op->size || op->kind != ARRAY_FILL || op->byte) return !op->size;
    const struct kernel_range all = range_of(op, 0, (struct kernel_range){0, op->size});
    const struct mirror_segment s = array_places_first(op->operands->array, all);
    return s.end == all.end && s.places >> PLACE_BLANK & 1;
}

static int run_transfer(struct array_devices *d, const struct array_operation *op, struct kernel_range left,
                        struct array_outcome *out)
{
    const uint32_t leading = op->count - 1;  // the operand whose places decide
    struct mycel_array *to = op->operands->array;
    if (changes_nothing(op)) return MYCEL_OK;
    // Nobody waits for the GPU behind this, so it mustn't get memory that the host uses itself.
    const bool is_unified =
        array_places_is_unified(&d->places, to) || array_places_is_unified(&d->places, op->operands[leading].array);
    if (op->kind == ARRAY_READ || op->kind == ARRAY_WRITE || op->flags & MYCEL_CALL_SERIAL || is_unified)
        return left.begin < left.end ? transfer_at_home(d, op, left, out) : MYCEL_OK;
    int err = MYCEL_OK;
    for (uint32_t i = 0; i < op->count && !err; i++)
        err = devices_obtain(d, op->operands[i].array, range_of(op, i, left));
    while (left.begin < left.end && !err) {
        const struct mirror_segment s = array_places_first(op->operands[leading].array, range_of(op, leading, left));
        const struct kernel_range part = {left.begin, s.end - op->operands[leading].number};
        const uint32_t gpu = s.places ? place_first(s.places) : PLACE_HOME;
        if (gpu == PLACE_HOME || !transfer_on_gpu(d, op, part, gpu))
            err = transfer_at_home(d, op, part, out);
        else if (!(err = array_places_note_write(&d->places, gpu, to, range_of(op, 0, part))))
            err = devices_publish(d, to, range_of(op, 0, part));
        left.begin = part.end;
    }
    return err;
}

void devices_explain(const struct array_operation *op, const char *cause, char why[ARRAY_WHY_SIZE])
{
    char name[2 * KERNEL_NAME_SIZE];
    array_operation_name(op, name);
    snprintf(why, ARRAY_WHY_SIZE, "%s failed: %.480s", name, cause);
}

int array_devices_run(struct array_devices *d, const struct array_operation *op, uint32_t first, uint32_t count,
                      struct array_outcome *out)
{
    const uint64_t began_ns = array_clock_ns();
    const struct kernel_range bytes = {(uint64_t)first * ARRAY_PIECE,
                                       MIN(op->size, ((uint64_t)first + count) * ARRAY_PIECE)};
    out->totals = (struct slice){0};
    out->kernel_ns = 0;
    out->why[0] = 0;
    pthread_mutex_lock(&d->lock);
    check(!d->busy);
    d->setup_ns = 0;
    const int err =
        op->kind == ARRAY_LAUNCH ? devices_launch(d, op, first, count, out) : run_transfer(d, op, bytes, out);
    if (err && !out->why[0]) devices_explain(op, d->places.why, out->why);
    out->took_ns = array_clock_ns() - began_ns - d->setup_ns;
    pthread_mutex_unlock(&d->lock);
    return err;
}

// ---- operations in flight ----

static void count_traffic(struct array_places *p, uint64_t bytes)
{
    p->moved += bytes;
    mycel_profiler_add_traffic(PROFILER_BUS, bytes, 0);
}

static bool queue_read(struct array_devices *d, const struct array_operation *op, uint32_t gpu)
{
    struct array_places *p = &d->places;
    const bool is_pinned = devices_is_pinned(d, op, gpu);
    const struct mycel_array *a = op->operands->array;
    const struct kernel_range all = range_of(op, 0, (struct kernel_range){0, op->size});
    // The home keeps the bytes of an awaited read, unless they are so few that the way there would cost more.
    const bool is_quick = op->size <= ARRAY_PIECE && !array_places_are_home(p, a, all, false);
    if (!op->size || (op->awaited == op->serial && !is_pinned && !is_quick)) return false;
    const struct array_gpu_copy *copy = a->record ? &a->record->copies[gpu] : NULL;
    const place_set useful = place_bit(gpu) | (place_set)(copy && copy->bytes && !copy->turns) << PLACE_BLANK;
    for (struct kernel_range left = all; left.begin < left.end; left.begin = array_places_first(a, left).end)
        if (!(array_places_first(a, left).places & useful)) return false;
    if (!array_gpu_queue_read(&p->gpus[gpu], op, copy, is_pinned)) return false;
    count_traffic(p, op->size);
    return true;
}

// The operation's own bytes need no cores, which catch the faults in a caller's.
static bool write_at_home(struct array_devices *d, const struct array_operation *op)
{
    const struct kernel_range all = {0, op->size}, written = range_of(op, 0, all);
    struct mycel_array *to = op->operands->array;
    struct array_outcome out;
    if (op->data != op->room) return !transfer_at_home(d, op, all, &out);
    if (array_places_note_write(&d->places, PLACE_HOME, to, written)) return false;
    memcpy(to->memory.bytes + written.begin, op->data, op->size);
    return true;
}

// A caller that waits for this may then change its bytes, so only another one's are read in place.
static bool queue_write(struct array_devices *d, const struct array_operation *op, uint32_t gpu)
{
    struct array_places *p = &d->places;
    struct array_gpu *g = &p->gpus[gpu];
    const struct kernel_range all = {0, op->size};
    const bool is_direct = op->awaited != op->serial && devices_is_pinned(d, op, gpu);
    struct mycel_array *to = op->operands->array;
    if (!is_direct && array_places_is_unified(p, to)) return false;
    if ((!is_direct && !write_at_home(d, op)) || !make_room_for_transfer(p, op, all, gpu)) return false;
    const bool overlaps = is_direct && op->size >= ARRAY_GPU_OVERLAPPED;
    struct gpu_stream *stream = array_gpu_begin_work(g, overlaps ? ARRAY_GPU_UPLOADS : ARRAY_GPU_MAIN);
    array_gpu_claim(g, address_of(op, 0, gpu), op->size, true);
    if (is_direct) array_gpu_claim(g, op->data, op->size, false);
    const int err = is_direct ? array_places_note_write(p, gpu, to, range_of(op, 0, all))
                              : devices_upload(d, gpu, to, range_of(op, 0, all));
    if (is_direct && !err) {
        gpu_stream_upload_pinned(stream, address_of(op, 0, gpu), op->data, op->size);
        count_traffic(p, op->size);
    }
    array_gpu_end_work(g);
    return !err;
}

// While all arrays fit the GPU, the bytes go there at once. Any failure is left to array_devices_run.
static bool queue_transfer(struct array_devices *d, const struct array_operation *op, uint32_t gpu)
{
    struct array_places *p = &d->places;
    const struct kernel_range all = {0, op->size}, written = range_of(op, 0, all);
    struct mycel_array *to = op->operands->array;
    if (op->kind == ARRAY_READ) return queue_read(d, op, gpu);
    if (op->flags & MYCEL_CALL_SERIAL) return false;
    if (changes_nothing(op)) return true;
    if (array_places_load(p, op) > room_of(&p->gpus[gpu])) return false;
    const bool is_queued = op->kind != ARRAY_WRITE
                               ? transfer_on_gpu(d, op, all, gpu) && !array_places_note_write(p, gpu, to, written)
                               : queue_write(d, op, gpu);
    if (is_queued) array_gpu_note_operation(&p->gpus[gpu], op);
    return is_queued;
}

static bool queue_on_gpu(struct array_devices *d, const struct array_operation *op)
{
    const uint32_t gpu = d->spread.plan.holders[0];
    if (gpu == PLACE_HOME || !(d->is_one_gpu || op->kind == ARRAY_MARK)) return false;
    struct array_gpu *g = &d->places.gpus[gpu];
    if ((d->busy && d->busy != g) || array_gpu_is_busy(g) || !devices_select_gpu(d, gpu)) return false;
    if (devices_needs_totals(g, op)) return false;
    if (op->kind == ARRAY_MARK)
        array_gpu_mark(g, op, op->data);
    else if (!(op->kind == ARRAY_LAUNCH ? devices_queue_launch(d, op) : queue_transfer(d, op, gpu)))
        return false;
    d->busy = g;
    return true;
}

bool array_devices_queue(struct array_devices *d, const struct array_operation *op)
{
    if (op->kind == ARRAY_ADMIT) {
        array_devices_admit(d, op->operands->array, true);
        return true;
    }
    if (op->kind == ARRAY_MARK && !op->data) return true;
    if (op->kind > ARRAY_MARK) return false;
    pthread_mutex_lock(&d->lock);
    const bool is_queued = queue_on_gpu(d, op);
    pthread_mutex_unlock(&d->lock);
    return is_queued;
}

void array_devices_settle(struct array_devices *d, struct array_gpu_failure *failure)
{
    failure->err = MYCEL_OK;
    pthread_mutex_lock(&d->lock);
    struct array_gpu *g = d->busy;
    d->busy = NULL;
    const uint32_t read_count = g ? g->flight.read_count : 0;
    if (g) array_gpu_settle(g, failure);
    if (g) devices_merge_flight(d, g, read_count, failure);
    if (g && g->session.device.error && !array_places_select(&d->places, (uint32_t)(g - d->places.gpus)))
        devices_replan(d);
    pthread_mutex_unlock(&d->lock);
}
