// A program's launch as a call of the queue. Its kernel is compiled for each shape of blocks, but for odd ones.
//
// A pointer that the kernel only adds to, or only takes minima or maxima with, is bound to a total. So all cores and
// members take part, and sums of floats are exact. The total is then merged into the array. Other atomics on arrays
// make the launch run on one GPU, or on the cores of one machine (hip/arrays/cores/engine_atomics.c); their floats have
// running sums (hip/arrays/cores/running_sums.h). A kernel with lists of hits or flags runs as its recorder
// (host_lists.h).
#include "hip/toolkit/host.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "hip/arrays/common/totals.h"
#include "hip/arrays/gpus/devices.h"
#include "hip/arrays/queue/queue.h"
#include "hip/arrays/queue/staying.h"
#include "client/profiler.h"
#include "hip/user/compiler/queued.h"
#include "hip/user/cpu/race_detector.h"
#include "hip/user/formats/printed.h"
#include "hip/user/formats/reach.h"
#include "hip/toolkit/host_lists.h"
#include "hip/toolkit/host_memory.h"

enum {
    MERGED_MAX = 1 << 14,  // elements of a launch's totals: each core clears them, and an exact sum has 552 bytes
    GRID_ROWS_MAX = 65535,
    BLOCK_DEPTH_MAX = 64,
    WARP = 32,
    TUNED_MULTIPLE = 8,  // of the sizes of blocks that programs choose for speed
    FEW_BLOCKS = 1024,   // of a launch in which idle lanes cost less than compiling
};

struct launch {
    struct host *host;
    struct host_unit *unit;
    struct host_kernel *kernel;
    struct mycel_shape shape;
    enum host_variant variant;
    struct mycel_call call;
    struct mycel_array *printed;
    struct host_lists *lists;                // NULL: the kernel runs as it is
    uint64_t fronts[KERNEL_PARAMETERS_MAX];  // elements of each total in front of its pointer, for negative indices
    struct mycel_value merged[KERNEL_PARAMETERS_MAX];  // the array behind each total, from the total's first element on
    uint64_t stray;                                    // the first pointer that has no array; or 0
};

// ---- its shape ----

// Totals and private copies need proofs about a block's indices, and mycel_index() has the block's size as a constant.
static bool needs_fixed_block(const struct host_kernel *k)
{
    static const char *const names[] = {"@mycel_link_atomic", "@mycel_link_add", "@mycel_link_hit",
                                        "@mycel_link_number"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (strstr(k->module, names[i])) return true;
    return false;
}

// One GPU runs a native kernel as the vendor's runtime would: without totals, and without a recorder of its hits.
static bool runs_in_place(const struct host *h, const struct host_kernel *k)
{
    return k->is_native && h->queue->devices && array_devices_are_one_gpu(h->queue->devices);
}

// A multigrid or a wavefront takes its blocks' sizes from the problem, and would compile a kernel for each of them.
enum host_variant host_choose_variant(const struct host *h, struct host_kernel *k, const struct mycel_host_shape *s)
{
    if (runs_in_place(h, k)) return HOST_IN_PLACE;
    if (!k->first_width) {
        k->first_width = s->block[0];
        k->may_take_any_block = !h->mesh && !h->queue->devices && !needs_fixed_block(k);
    }
    const bool is_odd_row = s->block[0] % TUNED_MULTIPLE && s->block[1] == 1 && s->block[2] == 1;
    const bool wastes_lanes = s->block[0] < WARP && (uint64_t)s->grid[0] * s->grid[1] * s->grid[2] > FEW_BLOCKS;
    const bool takes_any = k->may_take_any_block && s->block[0] != k->first_width && is_odd_row && !wastes_lanes;
    return takes_any ? HOST_ANY_BLOCK : HOST_EXACT_SUMS;
}

static int take_shape(struct launch *l, const struct mycel_host_shape *s)
{
    const struct host_kernel *k = l->kernel;
    const unsigned *b = s->block, *g = s->grid;
    const uint64_t threads = (uint64_t)b[0] * b[1];
    if (!threads || !b[2] || threads > KERNEL_BLOCK_MAX || b[2] > BLOCK_DEPTH_MAX || threads * b[2] > KERNEL_BLOCK_MAX)
        return host_refuse(MYCEL_HOST_CONFIGURATION,
                           "kernel %s wasn't launched: a block has 1 to 1024 threads, not %ux%ux%u", k->name, b[0],
                           b[1], b[2]);
    if (!g[0] || !g[1] || !g[2] || g[0] > INT32_MAX || g[1] > GRID_ROWS_MAX || g[2] > GRID_ROWS_MAX)
        return host_refuse(
            MYCEL_HOST_CONFIGURATION,
            "kernel %s wasn't launched: a grid has 1 to 2^31 - 1 blocks along x, and to 65535 along y and z, "
            "not %ux%ux%u",
            k->name, g[0], g[1], g[2]);
    if (s->shared > k->dynamic_limit)
        return host_refuse(
            MYCEL_HOST_VALUE,
            "kernel %s wasn't launched: a block has at most 48 KiB of shared memory, not %u + %zu bytes; "
            "FuncSetAttribute allows up to 96 KiB",
            k->name, k->shared, s->shared);
    const bool has_rows = g[1] > 1 || g[2] > 1 || b[1] > 1 || b[2] > 1;
    l->shape =
        (struct mycel_shape){has_rows ? 3 : 1, {b[0], b[1], b[2]}, k->has_dynamic_memory ? (uint32_t)s->shared : 0};
    for (int axis = 0; axis < 3; axis++) l->call.over[axis] = (uint64_t)g[axis] * b[axis];
    l->variant = host_choose_variant(l->host, l->kernel, s);
    return MYCEL_HOST_OK;
}

// Every race between blocks matters where a launch is cut between members. On one machine it may be harmless.
static bool seeks_races(const struct launch *l)
{
    return l->host->mesh || (getenv("MYCEL_RACES") && kernel_races_are_sought());
}

int host_open_module(const struct host *h, const struct host_unit *u, const struct host_kernel *kernel,
                     const char *module, struct mycel_kernel **k)
{
    int failure = mycel_kernel_open(h->mesh, module, kernel->name, k);
    if (!failure)
        failure = mycel_kernel_tools(*k, access(u->program, X_OK) ? NULL : u->program,
                                     access(u->compiler, X_OK) ? NULL : u->compiler);
    if (!failure && profiler_is_on()) kernel_set_title(*k, host_make_title(h, kernel));
    // Holders also need the traced image to fetch single elements.
    if (!failure && !kernel_races_are_sought() && !h->mesh) failure = mycel_kernel_option(*k, "-DMYCEL_UNTRACED");
    if (!failure) failure = mycel_kernel_option(*k, "-DMYCEL_ZONES");  // hip/user/device/address_table.h
    return failure;
}

int host_open_kernel(const struct host *h, const struct host_unit *u, struct host_kernel *kernel,
                     enum host_variant variant)
{
    struct mycel_kernel **k = &kernel->opened[variant];
    int failure = host_open_module(h, u, kernel, kernel->module, k);
    if (!failure && variant == HOST_ANY_BLOCK) failure = mycel_kernel_option(*k, KERNEL_ANY_BLOCK);
    if (!failure && (variant == HOST_ROUNDED_SUMS || variant == HOST_IN_PLACE))
        failure = mycel_kernel_option(*k, "-DMYCEL_ROUNDED_SUMS");
    if (!failure && variant != HOST_IN_PLACE) failure = mycel_kernel_option(*k, KERNEL_RECORD_HITS);
    return failure;
}

static int find_code(struct launch *l, enum host_variant variant)
{
    struct mycel_kernel **k = &l->kernel->opened[variant];
    mycel_code_close(l->call.code);
    l->call.code = NULL;
    int failure = *k ? MYCEL_OK : host_open_kernel(l->host, l->unit, l->kernel, variant);
    if (!failure) failure = mycel_kernel_code(l->host->queue, *k, &l->shape, &l->call.code);
    if (!failure) return MYCEL_HOST_OK;
    return host_refuse(MYCEL_HOST_FAULT, "kernel %s can't be compiled: %s", l->kernel->name, mycel_explain());
}

// Only these can be polls (hip/user/analysis/waiting.h), so other kernels needn't be compiled to know.
static bool may_poll(const struct host_kernel *k)
{
    static const char *const words[] = {"volatile", "@mycel_link_atomic", "@mycel_link_fence", "@mycel_link_clock"};
    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (strstr(k->module, words[i])) return true;
    return false;
}

static void find_waiting(const struct host *h, const struct host_unit *u, struct host_kernel *k, uint32_t threads,
                         size_t shared)
{
    const uint32_t dynamic = k->has_dynamic_memory ? (uint32_t)MIN(shared, k->dynamic_limit) : 0;
    const struct mycel_shape shape = {1, {MIN(threads, KERNEL_BLOCK_MAX), 1, 1}, dynamic};
    struct mycel_code *code = NULL;
    k->knows_waiting = true;
    if (!may_poll(k) || (!k->opened[HOST_EXACT_SUMS] && host_open_kernel(h, u, k, HOST_EXACT_SUMS))) return;
    if (mycel_kernel_code(h->queue, k->opened[HOST_EXACT_SUMS], &shape, &code)) return;  // its launch will say why
    k->may_wait = code->traits & KERNEL_TRAIT_MAY_WAIT;
    mycel_code_close(code);
}

int mycel_host_kernel_may_wait(const void *handle, int threads, size_t shared)
{
    struct host *h;
    struct host_unit *u;
    struct host_kernel *k = host_enter_early(&h) ? NULL : host_find_kernel(h, handle, &u);
    if (k && !k->knows_waiting) find_waiting(h, u, k, (uint32_t)threads, shared);
    const bool may_wait = k && k->may_wait;
    (void)host_leave(MYCEL_HOST_OK);
    return may_wait;
}

// ---- its values ----

// Texture references follow the program's own arguments (hip/user/passes/unit.h).
static struct slice find_argument(const struct launch *l, void **arguments, uint32_t index)
{
    struct reader sizes = reader_over(l->kernel->argument_sizes.data + 4 * (size_t)index, 4);
    const uint32_t word = read_u32(&sizes);
    if (word < UNIT_REFERENCE) return (struct slice){arguments[index], word};
    const struct host_variable *v = &l->unit->variables[word - UNIT_REFERENCE];
    return (struct slice){v->shadow, v->size};
}

bool host_has_references(const struct host_kernel *k)
{
    struct reader sizes = reader_over(k->argument_sizes.data, k->argument_sizes.size);
    for (uint32_t i = 0; i < k->argument_count; i++)
        if (read_u32(&sizes) >= UNIT_REFERENCE) return true;
    return false;
}

static size_t packed_size(struct slice argument)
{
    return roundup(argument.size, UNIT_PACKED_ALIGNMENT);
}

// The kernel keeps its array, so a launch with the last one's arguments moves nothing.
static int pack_arguments(struct launch *l, void **arguments)
{
    struct host_kernel *k = l->kernel;
    size_t size = 0, at = 0;
    for (uint32_t i = 0; i < k->argument_count; i++) size += packed_size(find_argument(l, arguments, i));
    if (!k->packed_bytes && !(k->packed_bytes = calloc(size, 1))) return host_refuse(MYCEL_HOST_FAULT, "out of memory");
    bool has_changed = !k->packed;
    for (uint32_t i = 0; i < k->argument_count; i++) {
        const struct slice one = find_argument(l, arguments, i);
        host_note_pointers(l->host, one.data, one.size);
        has_changed |= memcmp(k->packed_bytes + at, one.data, one.size) != 0;
        memcpy(k->packed_bytes + at, one.data, one.size);
        at += packed_size(one);
    }
    int failure = k->packed ? MYCEL_OK : mycel_array_open(l->host->queue, size, UNIT_PACKED_ALIGNMENT, &k->packed);
    if (!failure && has_changed) failure = mycel_array_write(k->packed, 0, k->packed_bytes, size);
    return host_check(failure);
}

// A pointer to ordinary memory faults only when it is used: a struct may have members that the kernel never uses.
static struct mycel_value array_value(struct launch *l, uint32_t parameter, uint64_t address)
{
    size_t offset = 0;
    struct mycel_array *a = address ? host_reach(l->host, address, &offset) : NULL;
    if (!address || a) return (struct mycel_value){MYCEL_VALUE_ARRAY, offset, a};
    if (!l->stray)
        snprintf(l->host->stray, sizeof l->host->stray,
                 ". Kernel %s got %s, which isn't in memory of Malloc, MallocManaged, MallocHost or HostRegister",
                 l->kernel->name, l->call.code->bundle.signature.parameters[parameter].name);
    if (!l->stray) l->stray = address;
    return (struct mycel_value){MYCEL_VALUE_ARRAY, 0, host_reach_nothing(l->host, address > l->stray)};
}

static int take_values(struct launch *l, void **arguments)
{
    int error = MYCEL_HOST_OK;
    l->call.count = l->kernel->parameter_count;
    for (uint32_t i = 0; i < l->call.count && !error; i++) {
        const struct host_parameter *p = &l->kernel->parameters[i];
        struct mycel_value *v = &l->call.values[i];
        uint64_t bits = 0;
        if (p->source == UNIT_PACKED) {
            error = pack_arguments(l, arguments);
            *v = (struct mycel_value){MYCEL_VALUE_ARRAY, 0, l->kernel->packed};
        } else if (p->source == UNIT_ARRAY && l->unit->arrays[p->index].managed) {
            *v = array_value(l, i, (uintptr_t)l->unit->arrays[p->index].managed);
        } else if (p->source == UNIT_ARRAY) {
            struct host_array *a = &l->unit->arrays[p->index];
            error = host_open_array(l->host, a);
            *v = (struct mycel_value){MYCEL_VALUE_ARRAY, 0, a->array};
            if (a->prints) l->printed = a->array;
        } else {
            memcpy(&bits, find_argument(l, arguments, p->index).data + p->offset, p->size);
            *v = p->source == UNIT_POINTER ? array_value(l, i, bits)
                                           : (struct mycel_value){MYCEL_VALUE_NUMBER, bits, NULL};
        }
    }
    return error;
}

// ---- totals ----

// The elements from a parameter's pointer to the end of its array; 0: it can't be a total.
static uint64_t mergeable_count(const struct launch *l, uint32_t i)
{
    const struct mycel_value *v = &l->call.values[i];
    const uint32_t size = kernel_types[l->call.code->bundle.signature.parameters[i].type].size;
    if (v->kind != MYCEL_VALUE_ARRAY || !v->pointer || !size || !l->call.code->uses[i].totals) return 0;
    for (uint32_t k = 0; k < l->call.count; k++)  // one total after the other is a possible order of the atomics
        if (l->call.values[k].pointer == v->pointer && !l->call.code->uses[k].totals) return 0;
    return (mycel_array_bytes(v->pointer) - v->number) / size;
}

// The elements of a parameter's array in front of its pointer that the kernel may change. `is_proven`: the reach has a
// bound within the array.
static uint64_t front_count(const struct launch *l, uint32_t i, bool *is_proven)
{
    static struct kernel_reach reach;  // under the runtime's lock
    const struct kernel_bundle *b = &l->call.code->bundle;
    const uint64_t offset = l->call.values[i].number, size = kernel_types[b->signature.parameters[i].type].size;
    *is_proven = true;
    if (offset < size) return 0;
    struct kernel_call call = {.blocks = 1, .over = 1};
    for (uint32_t axis = 0; axis < 3; axis++) {
        call.blocks *= call.grid[axis] = (uint32_t)(l->call.over[axis] / l->shape.block[axis]);
        call.axes[axis] = b->signature.rows ? (uint32_t)l->call.over[axis] : 0;
        call.over *= l->call.over[axis];
    }
    for (uint32_t k = 0; k < l->call.count; k++)
        if (l->call.values[k].kind == MYCEL_VALUE_NUMBER) call.values[k] = l->call.values[k].number;
    kernel_reach_find(&reach, b, &call, call.blocks ? call.blocks : 1);
    const int64_t low = reach.written[i].count ? reach.written[i].of[0].low : 0;
    *is_proven = low >= -(int64_t)offset;
    return low >= 0 ? 0 : *is_proven ? ((uint64_t)-low + size - 1) / size : offset / size;
}

// Returns a bit for each parameter that is to be a total. `is_exact`: all that get additions of floats are.
static uint32_t choose_totals(struct launch *l, bool *is_exact)
{
    uint32_t chosen = 0;
    uint64_t all = 0, fronts = 0;
    *is_exact = true;
    for (int reals = 1; reals >= 0; reals--) {
        for (uint32_t i = 0; i < l->call.count; i++) {
            if (!(l->call.code->uses[i].flags & (reals ? KERNEL_USE_ADDS_REALS : KERNEL_USE_ATOMICS))) continue;
            const uint64_t count = mergeable_count(l, i);
            bool fits = count && all + count <= MERGED_MAX, is_proven = true;
            l->fronts[i] = fits ? front_count(l, i, &is_proven) : 0;
            // Floats have the bits of a total in 1.3, so they stay one unless their indices are known to need more.
            if (reals && !is_proven) l->fronts[i] = MIN(l->fronts[i], MERGED_MAX - fronts);
            fits &= fronts + l->fronts[i] <= MERGED_MAX;
            if (fits) chosen |= 1u << i, all += count, fronts += l->fronts[i];
            *is_exact &= fits || !reals || !l->call.values[i].pointer;
        }
    }
    return chosen;
}

// One GPU gives integer atomics the same bits in place, and the launch then needn't wait for its totals.
static bool is_better_in_place(const struct launch *l, uint32_t chosen)
{
    const struct array_devices *devices = l->host->queue->devices;
    if (!devices || !array_devices_are_one_gpu(devices)) return false;
    for (uint32_t i = 0; i < l->call.count; i++) {
        if (!(chosen >> i & 1)) continue;
        if (l->call.code->uses[i].flags & KERNEL_USE_ADDS_REALS) return false;
        for (uint32_t k = 0; k < i; k++)
            if (l->call.values[k].pointer == l->call.values[i].pointer) return false;
    }
    return true;
}

static int bind_totals(struct launch *l, uint32_t chosen)
{
    uint64_t counts[KERNEL_PARAMETERS_MAX];
    for (uint32_t i = 0; i < l->call.count; i++) counts[i] = chosen >> i & 1 ? l->fronts[i] + mergeable_count(l, i) : 0;
    for (uint32_t i = 0; i < l->call.count; i++) {
        if (!counts[i]) continue;
        const uint64_t kind = MYCEL_VALUE_SUM + (uint64_t)__builtin_ctz(l->call.code->uses[i].totals) - KERNEL_SUM;
        void *results = malloc(counts[i] * sizeof(uint64_t));
        if (!results) return host_refuse(MYCEL_HOST_FAULT, "out of memory");
        l->merged[i] = l->call.values[i];
        l->merged[i].number -= l->fronts[i] * kernel_types[l->call.code->bundle.signature.parameters[i].type].size;
        l->call.values[i] = (struct mycel_value){kind, l->fronts[i] << 32 | counts[i], results};
    }
    return MYCEL_HOST_OK;
}

static int merge_total(const struct launch *l, uint32_t i)
{
    const struct mycel_value *total = &l->call.values[i], *to = &l->merged[i];
    const enum kernel_type type = l->call.code->bundle.signature.parameters[i].type;
    const uint64_t *results = total->pointer;
    uint64_t first = 0, end = (uint32_t)total->number;
    // Sums of 0 change nothing, so only the elements between the others travel.
    const bool adds = total->kind == MYCEL_VALUE_SUM || total->kind == MYCEL_VALUE_FSUM;
    while (adds && first < end && !results[first]) first++;
    while (adds && first < end && !results[end - 1]) end--;
    if (first == end) return MYCEL_HOST_OK;
    const size_t size = kernel_types[type].size, offset = to->number + first * size, bytes = (end - first) * size;
    uint8_t *elements = malloc(bytes);
    if (!elements) return host_refuse(MYCEL_HOST_FAULT, "out of memory");
    int failure = mycel_array_read(to->pointer, offset, elements, bytes);
    for (uint64_t k = first; k < end && !failure; k++)
        array_total_combine(elements + (k - first) * size, results[k], total->kind, type);
    if (!failure) failure = mycel_array_write(to->pointer, offset, elements, bytes);
    free(elements);
    return host_check(failure);
}

// Beside GPUs, the queue merges totals into the device's own memory.
// It can't for a kernel with stored pointers beside shared memory, which host_call may repeat without targets.
static bool does_queue_merge(const struct launch *l)
{
    const struct mycel_queue *q = l->host->queue;
    if (l->lists || !q->devices) return !l->lists && queue_defers_results(q);
    const bool has_pointers = l->call.code->traits & (KERNEL_TRAIT_FOLLOWS_POINTERS | KERNEL_TRAIT_STORES_POINTERS);
    if (has_pointers && host_has_shared_memory()) return false;
    for (uint32_t i = 0; i < l->call.count; i++)
        if (l->merged[i].pointer && host_find_shared(l->merged[i].pointer)) return false;
    return true;
}

// ---- all of it ----

// Waits, prints what a launch has written to the buffer, and empties it.
static int print_output(struct mycel_array *buffer)
{
    uint64_t asked = 0;
    int error = host_check(mycel_array_read(buffer, 0, &asked, sizeof asked));
    if (error || !asked) return error;
    const size_t size = asked < KERNEL_PRINTED_WORDS ? asked : KERNEL_PRINTED_WORDS - 1;
    uint64_t *words = malloc(size * sizeof *words);
    if (words) error = host_check(mycel_array_read(buffer, sizeof asked, words, size * sizeof *words));
    if (!error && (!words || kernel_printed_write(stdout, words, size)))
        error = host_refuse(MYCEL_HOST_FAULT, "out of memory");
    if (!error) error = host_check(mycel_array_fill(buffer, 0, 0, (size + 1) * sizeof *words));
    if (!error && size < asked) (void)host_refuse(MYCEL_HOST_OK, KERNEL_PRINTED_LOST);
    free(words);
    return error;
}

static void set_flags(struct launch *l)
{
    const uint16_t traits = l->call.code->traits;
    if (traits & KERNEL_TRAIT_SERIAL || (l->printed && seeks_races(l))) l->call.flags |= MYCEL_CALL_SERIAL;
    if (traits & KERNEL_TRAIT_FOLLOWS_POINTERS) l->call.flags |= MYCEL_CALL_STORED_POINTERS;
    l->call.flags |= MYCEL_CALL_PROGRAM | (seeks_races(l) ? 0 : MYCEL_CALL_BLOCKS_MAY_RACE);
    if (traits & KERNEL_TRAIT_NATIVE) return;  // it has no fixed bits anyway
    if (traits & KERNEL_TRAIT_READS_CLOCK && !l->kernel->has_named_clock) {
        l->kernel->has_named_clock = true;
        (void)host_refuse(MYCEL_HOST_OK, "note: kernel %s reads the clock, so bits that depend on it aren't fixed",
                          l->kernel->name);
    }
    if (!(traits & KERNEL_TRAIT_SHOWS_ORDER) || l->kernel->has_warned || l->lists) return;
    l->kernel->has_warned = true;
    (void)host_refuse(MYCEL_HOST_OK,
                      "note: kernel %s shows the order of its threads, by an atomic's old value or a swap, so its "
                      "bits may differ between devices and runs",
                      l->kernel->name);
}

static void note_source(const struct launch *l)
{
    uint32_t line;
    const char *refusal = host_lists_refusal(l->kernel, &line);
    staying_note_source(l->call.code, refusal, line);
}

static int run(struct launch *l, void **arguments)
{
    bool is_exact = true;
    int error = find_code(l, l->variant);
    if (!error) error = take_values(l, arguments);
    uint32_t totals = error || l->variant == HOST_IN_PLACE ? 0 : choose_totals(l, &is_exact);
    if (!is_exact) {
        error = find_code(l, HOST_ROUNDED_SUMS);
        totals = error ? 0 : choose_totals(l, &is_exact);
    }
    if (!error) l->lists = host_find_lists(l->host, l->unit, l->kernel, &l->shape, &l->call, &totals);
    if (!error && (l->lists || !is_better_in_place(l, totals))) error = bind_totals(l, totals);
    if (!error) set_flags(l);
    if (!error) note_source(l);
    const bool is_merged_there = !error && does_queue_merge(l);
    if (!error && l->lists) error = host_run_lists(l->host, l->lists, &l->call);
    if (!error && !l->lists) error = host_call(l->host, &l->call, is_merged_there ? l->merged : NULL);
    for (uint32_t i = 0; i < l->call.count; i++) {
        if (!l->merged[i].pointer) continue;
        if (!error && !is_merged_there) error = merge_total(l, i);
        free(l->call.values[i].pointer);
    }
    mycel_code_close(l->call.code);
    if (!error && l->printed) error = print_output(l->printed);
    return error ? error : host_report_assertion(l->host);
}

int host_run_launch(struct host *h, struct host_saved_launch *saved)
{
    struct launch l = {.host = h, .unit = saved->unit, .kernel = saved->kernel};
    const int error = take_shape(&l, &saved->shape);
    return error ? error : run(&l, saved->arguments);
}

int mycel_host_launch(const void *handle, const struct mycel_host_shape *shape, void **arguments)
{
    struct launch l = {0};
    int error = host_enter_launch(&l.host);
    if (error) return host_leave(error);
    l.kernel = host_find_kernel(l.host, handle, &l.unit);
    error = l.kernel ? take_shape(&l, shape)
                     : host_refuse(MYCEL_HOST_FUNCTION, "a launch names no kernel that the device's pass has compiled");
    if (error) return host_leave(host_refuse_launch(error));
    if (host_has_backlog() && host_has_references(l.kernel)) host_await_backlog();  // the program may bind them anew
    if (host_has_backlog()) return host_leave(host_postpone_launch(l.unit, l.kernel, shape, arguments));
    if (host_hold_launch(l.host, l.unit, l.kernel, shape, &l.shape, arguments)) return host_leave(MYCEL_HOST_OK);
    error = host_run_held_launches(l.host);
    return host_leave(error ? error : run(&l, arguments));
}
