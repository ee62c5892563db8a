// What a launch has on a GPU beside its arrays (gpu_launch.h):
//
//   the scratch   (zones) address table | gap | operand | gap | operand .. gap. These are totals, structs and constants
//   the sums      locks | entries of arrays | entries of shared memory | pairs (hip/user/device/address_table.h)
//
// A GPU's running sums take memory for the worst case, and locks where the launch may store or read them, which lock-
// free sums wouldn't notice. A table that fills up would have to fail in the middle of a launch, while a launch that is
// known not to fit can take the cores.
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "core/check.h"
#include "hip/arrays/gpus/gpu_launch.h"
#include "hip/user/compiler/queued.h"
#include "hip/user/device/address_table.h"

enum {
    SHARED_SUMS_MOST = 256 << 20,
    SHARED_SUMS_PART = 16,  // of the GPU's memory
    LOCKS_SIZE = KERNEL_SUM_LOCKS * sizeof(uint32_t),
    ELEMENT_MOST = sizeof(double),
    PAIRS_PART = 16,         // of the GPU's memory, for one array
    PAIRS_PER_THREAD = 128,  // with more, clearing and reading them may cost more than a lock for each thread
    ENDING_THREADS = 1 << 20,
};
#define STAMP_FACTOR UINT64_C(0x9e3779b97f4a7c15)

bool array_gpu_module_open(struct array_gpu *g, struct array_gpu_module *m, const struct mycel_code *code,
                           char why[LAUNCHER_WHY_SIZE])
{
    uint32_t bytes = 0;
    if (!launcher_image_open(&g->session, &m->image, &code->bundle, why)) return false;
    if (!g->is_lent) launcher_image_step_by_waves(&g->session, &m->image);
    if (code->traits & KERNEL_TRAIT_SUMS_SHARED) bytes = launcher_image_shared_bytes(&g->session, &m->image);
    if (g->session.device.error) {
        m->image.function = NULL;
        return gpu_session_fail(&g->session, "can't describe the kernel", why);
    }
    m->shared_bytes = roundup(bytes, ELEMENT_MOST);
    return true;
}

// ---- sizes ----

static bool has_rows(const struct array_gpu_share *s)
{
    return s->op->code->traits & KERNEL_TRAIT_TRANSLATES || kernel_has_sums_on_gpus(s->op->code->traits);
}

static uint64_t scale_of(const struct array_gpu_share *s)
{
    return s->op->code->traits & KERNEL_TRAIT_SUMS_DOUBLES ? KERNEL_SUM_DOUBLE_SCALE : KERNEL_SUM_FLOAT_SCALE;
}

uint64_t array_gpu_size_in_scratch(const struct array_gpu_share *s, uint32_t operand)
{
    const struct array_operation *op = s->op;
    if (op->operands[operand].kind >= MYCEL_VALUE_SUM) return kernel_buffer_size(s->launch, operand, 0);
    const bool is_copied = op->operands[operand].kind == MYCEL_VALUE_BYTES;
    return is_copied ? array_copied_size(&op->code->bundle.signature.parameters[operand]) : 0;
}

static uint64_t measure_scratch(struct array_gpu_share *s)
{
    const uint64_t rows = has_rows(s) ? MAX(s->reached_count, 1) : 0;
    const uint64_t table = sizeof(struct kernel_table) + rows * sizeof(struct kernel_table_row);
    const uint64_t first = roundup(table, ARRAY_GPU_ALIGNMENT) + ARRAY_GPU_GAP;
    uint64_t all = first;
    for (uint32_t i = 0; i < s->op->count; i++) {
        const uint64_t size = array_gpu_size_in_scratch(s, i);
        s->begins[i] = size ? all : 0;
        if (size) all += roundup(size + ARRAY_GPU_GAP, ARRAY_GPU_ALIGNMENT);
    }
    if (all > first) return all;
    if (rows) return table;
    return s->op->code->traits & KERNEL_TRAIT_ASSERTS ? sizeof(uint64_t) : 0;
}

static uint64_t entries_size(const struct array_gpu_share *s, const struct array_reached *r)
{
    return (r->summed.end - r->summed.begin) * scale_of(s);
}

// The size of the array's elements if the launch is proven only to add floats to them; else 0.
static uint32_t size_of_only_added(const struct array_operation *op, const struct mycel_array *a)
{
    const uint16_t may_see = KERNEL_TRAIT_SERIAL | KERNEL_TRAIT_SHOWS_ORDER | KERNEL_TRAIT_FOLLOWS_POINTERS |
                             KERNEL_TRAIT_STORES_POINTERS | KERNEL_TRAIT_TRANSLATES;
    uint32_t sizes = 0;
    for (uint32_t i = 0; i < op->count; i++) {
        const struct array_use *use = &op->code->uses[i];
        if (op->operands[i].array != a) continue;
        if (!(use->flags & KERNEL_USE_COMMUTES) || (use->merge & ~KERNEL_REDUCE_WIDE) != KERNEL_REDUCE_REALS) return 0;
        sizes |= use->merge & KERNEL_REDUCE_WIDE ? sizeof(double) : sizeof(float);
    }
    const bool is_aligned = sizes && powerof2(sizes) && a->address % sizes == 0 && !a->view.size;
    return is_aligned && !(op->code->traits & may_see) ? sizes : 0;
}

// The bytes of the elements that have pairs.
static struct kernel_range paired_bytes(const struct array_reached *r)
{
    return (struct kernel_range){r->summed.begin / r->paired_size * r->paired_size,
                                 roundup(r->summed.end, r->paired_size)};
}

static uint64_t count_pairs(const struct array_reached *r)
{
    return r->paired_size ? (paired_bytes(r).end - paired_bytes(r).begin) / r->paired_size : 0;
}

static uint64_t size_of_all_pairs(const struct array_gpu_share *s)
{
    uint64_t count = 0;
    for (uint32_t k = 0; k < s->reached_count; k++) count += count_pairs(&s->reached[k]);
    return count * KERNEL_SUM_PAIR_SIZE;
}

static uint32_t threads_of_block(const struct array_gpu_share *s)
{
    return s->module->image.block_x * s->module->image.rows;
}

static void choose_pairs(const struct array_gpu_share *s, struct array_reached *r)
{
    const uint64_t worthwhile = (uint64_t)s->count * threads_of_block(s) * PAIRS_PER_THREAD;
    r->paired_size = r->summed.end ? size_of_only_added(s->op, r->array) : 0;
    if (count_pairs(r) > MIN(worthwhile, s->gpu->memory / PAIRS_PART / KERNEL_SUM_PAIR_SIZE)) r->paired_size = 0;
}

void array_gpu_measure(struct array_gpu_share *s)
{
    const uint64_t of_block = s->module->shared_bytes * scale_of(s);
    const uint64_t of_slice = MIN(SHARED_SUMS_MOST, s->gpu->memory / SHARED_SUMS_PART);
    s->slice_most = of_block ? (uint32_t)MIN(MAX(of_slice / of_block, 1), s->count) : s->count;
    s->room = (struct array_gpu_room){measure_scratch(s), 0, s->op->code->traits & KERNEL_TRAIT_TRANSLATES};
    if (!kernel_has_sums_on_gpus(s->op->code->traits)) return;
    s->room.sums = LOCKS_SIZE + s->slice_most * of_block;
    for (uint32_t k = 0; k < s->reached_count; k++) {
        s->room.sums += entries_size(s, &s->reached[k]);
        choose_pairs(s, &s->reached[k]);
    }
    s->room.sums = roundup(s->room.sums, KERNEL_SUM_PAIR_SIZE) + size_of_all_pairs(s);
}

// ---- the address table ----

// The address of its first byte, as the kernel knows it.
static uint64_t known_address(const struct array_gpu_share *s, const struct array_reached *r)
{
    const struct mycel_array *a = r->array;
    if (!(s->op->code->traits & KERNEL_TRAIT_TRANSLATES)) return (uintptr_t)r->copy->bytes;
    return a->view.size ? a->view.address + a->view.size - a->memory.size : a->address;
}

static struct kernel_table_row row_of(const struct array_gpu_share *s, const struct array_reached *r, uint64_t entries)
{
    const struct mycel_array *a = r->array;
    const uint64_t known = known_address(s, r), end = known + a->memory.size;
    const uint64_t begin = a->view.size ? end - a->view.size : known;
    const bool has_slack = s->op->code->traits & KERNEL_TRAIT_TRANSLATES && !a->view.is_bare;
    const uint64_t slack = has_slack ? array_memory_slack(begin) : 0;
    return (struct kernel_table_row){.low = begin - slack,
                                     .high = end + MAX(slack, 1),
                                     .shift = (uintptr_t)r->copy->bytes - known,
                                     .begin = begin,
                                     .end = end,
                                     .sums =
                                         r->summed.end ? entries + (begin - known - r->summed.begin) * scale_of(s) : 0};
}

static int compare_rows(const void *first, const void *second)
{
    const struct kernel_table_row *a = first, *b = second;
    return (a->begin > b->begin) - (a->begin < b->begin);
}

static uint8_t *first_pair(const struct array_gpu_share *s)
{
    return s->gpu->sums.at + s->room.sums - size_of_all_pairs(s);
}

static void place_pairs(const struct array_gpu_share *s, struct kernel_table_row *rows)
{
    uint64_t pairs = (uintptr_t)first_pair(s);
    for (const struct array_reached *r = s->reached; r < s->reached + s->reached_count; r++, rows++) {
        if (!r->paired_size) continue;
        check(!rows->shift && !(rows->sums & KERNEL_SUM_HAS_PAIRS));
        rows->pairs = pairs - paired_bytes(r).begin / r->paired_size * KERNEL_SUM_PAIR_SIZE;
        rows->sums |= KERNEL_SUM_HAS_PAIRS;
        pairs += count_pairs(r) * KERNEL_SUM_PAIR_SIZE;
    }
}

static void write_table(const struct array_gpu_share *s, struct kernel_table *table)
{
    struct array_gpu *g = s->gpu;
    struct kernel_table_row *rows = (struct kernel_table_row *)(table + 1);
    uint64_t entries = (uintptr_t)g->sums.at + LOCKS_SIZE;
    *rows = (struct kernel_table_row){0};
    for (uint32_t k = 0; k < s->reached_count; entries += entries_size(s, &s->reached[k++]))
        rows[k] = row_of(s, &s->reached[k], entries);
    if (s->room.sums) place_pairs(s, rows);
    qsort(rows, s->reached_count, sizeof *rows, compare_rows);
    for (struct kernel_table_row *r = rows; r + 1 < rows + s->reached_count; r++) {
        const uint64_t middle = r[1].begin - (r[1].begin - r->end) / 2;
        r->high = MIN(r->high, middle);
        r[1].low = MAX(r[1].low, middle);
    }
    *table = (struct kernel_table){.row_count = s->reached_count};
    if (!s->room.sums) return;
    table->locks = (uintptr_t)g->sums.at;
    table->scale = scale_of(s);
    // Nothing clears the entries, so a stamp must be unlike all their old words, also with a block's number added.
    table->stamp = ++g->stamps * STAMP_FACTOR;
    table->shared_sums = entries;
    table->shared_bytes = s->module->shared_bytes;
    table->shared_blocks = s->slice_most;
}

// Only an array that lies far from all other memory can have zones to itself.
static void enter_row(uint64_t *zones, const struct kernel_table_row *r)
{
    const bool is_alone = !r->shift || array_memory_lies_apart(r->begin);
    const uint64_t first = r->low >> KERNEL_ZONE_BITS, last = (r->high - 1) >> KERNEL_ZONE_BITS;
    for (uint64_t k = first; k <= last; k++) {
        uint64_t *zone = &zones[k % KERNEL_ZONES];
        const bool is_free = !*zone || *zone == r->shift;
        *zone = is_alone && is_free ? r->shift : KERNEL_ZONE_IS_MIXED;
    }
}

static void upload_zones(struct array_gpu *g, const struct kernel_table *table)
{
    const struct kernel_table_row *rows = (const struct kernel_table_row *)(table + 1);
    uint64_t *next = memset(g->zones + KERNEL_ZONES, 0, KERNEL_ZONES * sizeof *next);
    size_t first = 0, end = KERNEL_ZONES;
    for (int unshifted = 0; unshifted < 2; unshifted++)  // an entry of 0 also means a free zone, so those come last
        for (const struct kernel_table_row *r = rows; r < rows + table->row_count; r++)
            if ((r->shift == 0) == unshifted) enter_row(next, r);
    if (memcmp(next, g->zones, KERNEL_ZONES * sizeof *next) == 0) return;
    while (next[first] == g->zones[first]) first++;
    while (next[end - 1] == g->zones[end - 1]) end--;
    memcpy(g->zones + first, next + first, (end - first) * sizeof *next);
    gpu_stream_upload(g->session.streams, g->scratch.at - (KERNEL_ZONES - first) * sizeof *next, next + first,
                      (end - first) * sizeof *next);
}

struct array_gpu_sums array_gpu_sums_of(const struct array_gpu_share *s, const struct mycel_array *a)
{
    struct array_gpu_sums sums = {.scale = scale_of(s), .stamp = s->gpu->stamps * STAMP_FACTOR};
    uint64_t offset = LOCKS_SIZE;
    for (uint32_t k = 0; s->room.sums && k < s->reached_count; offset += entries_size(s, &s->reached[k++])) {
        if (s->reached[k].array != a) continue;
        sums.bytes = s->reached[k].summed;
        sums.entries = s->gpu->sums.at + offset;
    }
    return sums;
}

// ---- pairs ----

void array_gpu_begin_sums(const struct array_gpu_share *s)
{
    const uint64_t size = size_of_all_pairs(s);
    if (size) gpu_stream_fill(s->gpu->session.streams, first_pair(s), 0, size);
}

void array_gpu_end_sums(const struct array_gpu_share *s)
{
    for (const struct array_reached *r = s->reached; r < s->reached + s->reached_count; r++) {
        if (!r->paired_size) continue;
        const uint64_t count = count_pairs(r);
        const struct kernel_call call = {.first_block =
                                             (uint32_t)howmany(MIN(count, ENDING_THREADS), threads_of_block(s)),
                                         .values = {(uintptr_t)r->copy->bytes + paired_bytes(r).begin, r->paired_size,
                                                    count, [KERNEL_VALUE_TABLE] = (uintptr_t)s->gpu->scratch.at}};
        launcher_image_launch(&s->gpu->session, &s->module->image, 0, call, call.first_block);
    }
}

// ---- uploading ----

// An empty array's own address is no memory of the GPU, so that each access faults.
static uint64_t address_of_operand(const struct array_gpu_share *s, const struct array_operand *o)
{
    if (!o->array->memory.size) return o->array->address;
    const struct array_reached *r = s->reached;
    while (r->array != o->array) r++;
    return known_address(s, r) + o->number;
}

struct kernel_call array_gpu_upload_operands(const struct array_gpu_share *s)
{
    struct array_gpu *g = s->gpu;
    uint64_t addresses[KERNEL_PARAMETERS_MAX] = {0};
    const uint64_t size = s->room.scratch, kept = sizeof(uint64_t);  // a launch in flight may have failed an assert
    if (size) memset(g->staged, ARRAY_GPU_PATTERN, size);
    if (has_rows(s)) write_table(s, (struct kernel_table *)(void *)g->staged);
    for (uint32_t i = 0; i < s->op->count; i++) {
        const struct array_operand *o = &s->op->operands[i];
        if (o->array) addresses[i] = address_of_operand(s, o);
        if (!s->begins[i]) continue;
        addresses[i] = (uintptr_t)g->scratch.at + s->begins[i];
        if (o->kind == MYCEL_VALUE_BYTES)
            memcpy(g->staged + s->begins[i], o->data, array_gpu_size_in_scratch(s, i));
        else
            kernel_buffer_reset(s->launch, i, 0, g->staged + s->begins[i]);
    }
    if (size > kept && (size > g->uploaded_size || memcmp(g->staged + kept, g->uploaded + kept, size - kept) != 0)) {
        gpu_stream_upload(g->session.streams, g->scratch.at + kept, g->staged + kept, size - kept);
        if (s->room.has_zones) upload_zones(g, (const struct kernel_table *)(const void *)g->staged);
        memcpy(g->uploaded, g->staged, g->uploaded_size = s->op->has_totals ? 0 : size);
    }
    struct kernel_call call = array_launch_call(s->op, s->launch, s->first, addresses, g->scratch.at);
    if (has_rows(s)) call.values[KERNEL_VALUE_TABLE] = (uintptr_t)g->scratch.at;
    return call;
}
