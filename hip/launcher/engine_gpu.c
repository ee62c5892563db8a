// The engine on a GPU. A round has as many parts as fit the window. Neighbouring parts form a group, which is one
// launch, if their rows lie together, the image can give each its own totals where they need that, and they are proven
// not to meet in an array. Groups run side by side, each on its stream. A large part takes several launches.
//
//   work   marks | the inputs that have no copy of their own | for each total, its address in each slot
//          | for each slot: gap, total, gap, total .. gap | for each stream: gap, array, gap, array .. gap
//   out    a slab for each group: gap, elements, gap. A step's stays, as the copy of its output
//
// All parts add to one slot of totals, or each part of a round has its own. A GPU has no guard pages. So gaps hold a
// pattern, which is checked, and the first shards of each kernel are probed on the CPU, which finds a kernel that reads
// its neighbours' rows.
#include <stdlib.h>
#include <string.h>

#include "hip/launcher/gpu_arrays.h"
#include "hip/launcher/gpu_copies.h"

enum {
    ROUND_BYTES = 256 << 20,  // of a round's `out`, and of all streams' arrays, unless one part needs more
    SLOTS_BYTES = 64 << 20,
    GAP = 1024,
    PATTERN = 0x5a,
    PROBES = 3,  // so that one has neighbours on both sides
};

// Buffers between gaps.
struct region {
    uint64_t begins[KERNEL_PARAMETERS_MAX];  // by argument; 0: it has none
    uint64_t size;
    uint32_t count;  // of its copies ..
    uint8_t *at;     // .. in `work`
};

struct group {
    uint32_t first, count;                         // among the call's parts
    uint64_t reached[KERNEL_PARAMETERS_MAX];       // of an array: the end of all that its parts access
    struct gpu_slab *outs[KERNEL_PARAMETERS_MAX];  // by argument
};

static struct {
    struct gpu_slab *work;
    uint8_t *copy;  // on the host: the slots | a group's slabs | an array
    uint64_t copy_size;
    bool is_careful;  // a group has hit a gap, so each part runs alone until the guilty one is found
    // ---- of a call ----
    struct region totals, arrays;
    uint8_t *tables, *array_copy, *inputs[KERNEL_PARAMETERS_MAX];
    uint32_t round_most, arrays_reset, gathered;  // parts of a round; streams; parts
    // ---- of a round ----
    struct group groups[GPU_STREAMS];
    struct kernel_call calls[GPU_STREAMS];
    uint32_t ends[GPU_STREAMS], group_count;
} engine;

static uint64_t aligned(uint64_t size)
{
    return (size + GPU_SLACK - 1) / GPU_SLACK * GPU_SLACK;
}

// From 1 to `most`.
static uint32_t count_within(uint64_t bytes, uint64_t each, uint32_t most)
{
    return !each || bytes / each >= most ? most : bytes < each ? 1 : (uint32_t)(bytes / each);
}

// ---- a call's memory ----

static struct region lay_out(const struct kernel_launch *l, bool (*has)(const struct kernel_argument *))
{
    struct region r = {.size = GAP};
    for (uint32_t i = 0; i < l->count; i++) {
        if (!has(&l->arguments[i])) continue;
        r.begins[i] = r.size;
        r.size += aligned(kernel_buffer_size(l, i, 0) + GAP);
    }
    if (r.size == GAP) r.size = 0;
    return r;
}

// Points `inputs` to the copies of WHOLE inputs. A __constant__ may be much longer than its bytes, the scan needs
// whole words, and a patch holds for one call only: those go to `work`, as INLINE ones do.
static bool use_wholes(struct launcher *l)
{
    for (uint32_t i = 0; i < l->step.launch.count; i++) {
        const struct kernel_argument *a = &l->step.launch.arguments[i];
        struct launcher_memory *m = l->wholes[i];
        if (!m || m->size + GPU_SLACK < a->value + 8 || l->step.inputs[i].patch.size) continue;
        const uint64_t zeros = m->size > a->value ? m->size - a->value : 0;
        if (!gpu_copy_use(l, m, zeros)) return false;
        if (a->kind == KERNEL_INPUT || (uintptr_t)(m->on_gpu + zeros) % 8 == 0) engine.inputs[i] = m->on_gpu + zeros;
    }
    return true;
}

static bool is_in_work(const struct launcher *l, uint32_t argument)
{
    return kernel_is_sent(&l->step.launch.arguments[argument]) && !(l->step.split >> argument & 1) &&
           !engine.inputs[argument];
}

static bool reserve(struct launcher *l, uint64_t size, uint64_t copy_size)
{
    if (!engine.work || size > engine.work->block.size) {
        gpu_slab_release(l, engine.work);
        engine.work = gpu_slab_open(l, size);
    }
    if (copy_size >= engine.copy_size) {
        free(engine.copy);
        engine.copy = malloc(engine.copy_size = copy_size + 1);
    }
    return engine.work && engine.copy;
}

static struct kernel_call call_of(const struct launcher *l, uint32_t first, uint32_t slot, uint64_t *addresses)
{
    for (uint32_t i = 0; i < l->step.launch.count; i++)
        if (engine.totals.begins[i])
            addresses[i] = (uintptr_t)engine.totals.at + slot * engine.totals.size + engine.totals.begins[i];
    return kernel_call_of(&l->step.launch, first, addresses);
}

static uint8_t *table_of(uint32_t argument, uint32_t slot)
{
    return engine.tables + 8 * ((uint64_t)argument * engine.totals.count + slot);
}

static void fill_tables(struct launcher *l)
{
    uint64_t addresses[KERNEL_PARAMETERS_MAX] = {0}, table[LAUNCHER_CALL_PARTS];
    for (uint32_t i = 0; i < l->step.launch.count && engine.totals.count > 1; i++) {
        if (!engine.totals.begins[i]) continue;
        for (uint32_t slot = 0; slot < engine.totals.count; slot++)
            table[slot] = call_of(l, 0, slot, addresses).values[i];
        gpu_stream_upload(l->gpu.streams, table_of(i, 0), table, 8 * (uint64_t)engine.totals.count);
    }
}

static bool open_call(struct launcher *l)
{
    const struct kernel_launch *launch = &l->step.launch;
    const uint32_t parts = l->count ? l->count : 1;
    uint64_t size = GPU_ARRAY_MARKS, out_bytes = 0, array_bytes = 0;
    memset(engine.inputs, 0, sizeof engine.inputs);
    gpu_copies_begin_round();
    if (!use_wholes(l)) return false;
    for (uint32_t i = 0; i < launch->count; i++) {
        const uint64_t bytes = kernel_buffer_size(launch, i, launcher_step_blocks_most(&l->step));
        if (is_in_work(l, i)) size += aligned(bytes + 8);
        if (launch->arguments[i].kind == KERNEL_OUT) out_bytes += bytes;
        if (kernel_is_array(&launch->arguments[i]) && bytes > array_bytes) array_bytes = bytes;
    }
    engine.totals = lay_out(launch, kernel_is_total);
    engine.arrays = lay_out(launch, kernel_is_array);
    engine.round_most = count_within(ROUND_BYTES, out_bytes, parts);
    if (l->parts_have_totals) engine.round_most = count_within(SLOTS_BYTES, engine.totals.size, engine.round_most);
    engine.totals.count = l->parts_have_totals ? engine.round_most : 1;
    engine.arrays.count = count_within(ROUND_BYTES, engine.arrays.size, parts < GPU_STREAMS ? parts : GPU_STREAMS);
    engine.arrays_reset = engine.gathered = 0;
    const uint64_t tables = aligned(8 * (uint64_t)launch->count * engine.totals.count);
    const uint64_t slots = engine.totals.count * engine.totals.size;
    const uint64_t slabs = aligned(engine.round_most * out_bytes + launch->count * (uint64_t)(2 * GAP + GPU_SLACK));
    if (!reserve(l, size + tables + slots + engine.arrays.count * engine.arrays.size, slots + slabs + array_bytes))
        return false;
    engine.array_copy = engine.copy + slots + slabs;
    engine.tables = engine.work->block.at + GPU_ARRAY_MARKS;
    for (uint32_t i = 0; i < launch->count; i++) {
        if (!is_in_work(l, i)) continue;
        gpu_stream_upload(l->gpu.streams, engine.inputs[i] = engine.tables, l->buffers[i], launch->arguments[i].value);
        engine.tables += aligned(launch->arguments[i].value + 8);
    }
    engine.totals.at = engine.tables + tables;
    engine.arrays.at = engine.totals.at + slots;
    fill_tables(l);
    return !l->gpu.device.error;
}

static void reset_totals(struct launcher *l, uint32_t slots)
{
    const struct region *r = &engine.totals;
    memset(engine.copy, PATTERN, r->size);
    for (uint32_t i = 0; i < l->step.launch.count; i++)
        if (r->begins[i]) kernel_buffer_reset(&l->step.launch, i, 0, engine.copy + r->begins[i]);
    for (uint32_t slot = 1; slot < slots; slot++) memcpy(engine.copy + slot * r->size, engine.copy, r->size);
    gpu_stream_upload(l->gpu.streams, r->at, engine.copy, slots * r->size);
}

static struct gpu_array array_of(uint32_t stream, uint32_t argument)
{
    return (struct gpu_array){argument, engine.arrays.at + stream * engine.arrays.size + engine.arrays.begins[argument],
                              engine.inputs[argument], engine.work->block.at};
}

// Makes the arrays of the next stream as they are given. Parts leave them so.
static void reset_arrays(struct launcher *l)
{
    const uint32_t stream = engine.arrays_reset++;
    gpu_stream_fill(l->gpu.streams, engine.arrays.at + stream * engine.arrays.size, PATTERN, engine.arrays.size);
    for (uint32_t i = 0; i < l->step.launch.count; i++) {
        const struct gpu_array a = array_of(stream, i);
        if (engine.arrays.begins[i])
            gpu_array_restore(l, &a, (struct kernel_range){0, kernel_buffer_size(&l->step.launch, i, 0)});
    }
}

// ---- forming a round ----

static uint32_t first_block_of(const struct launcher *l, const struct group *g)
{
    return launcher_step_first_block(&l->step, l->parts[g->first].number);
}

static uint32_t blocks_of(const struct launcher *l, const struct group *g)
{
    return launcher_step_first_block(&l->step, l->parts[g->first].number + g->count) - first_block_of(l, g);
}

static void find_reach(const struct launcher *l, const struct launcher_part *part, struct kernel_reach *reach)
{
    static const uint64_t nowhere[KERNEL_PARAMETERS_MAX];
    if (!engine.arrays.size) return;
    const struct kernel_call call =
        kernel_call_of(&l->step.launch, launcher_step_first_block(&l->step, part->number), nowhere);
    kernel_reach_find(reach, &l->bundle, &call, launcher_step_blocks(&l->step, part->number));
}

// Whether one launch of so many blocks can give each part its own totals (hip/user/formats/buffers.h).
static bool tells_parts_apart(const struct launcher *l, uint32_t blocks)
{
    const struct kernel_launch *launch = &l->step.launch;
    const uint32_t tabled = l->bundle.tabled;
    bool fits = tabled && launch->count <= KERNEL_VALUE_PARTS &&
                (uint64_t)blocks * l->step.shards + kernel_launch_blocks(launch) <= UINT32_MAX;
    for (uint32_t i = 0; i < launch->count; i++) fits &= !(tabled >> i & 1) || engine.totals.begins[i];
    return fits;
}

static bool may_join(const struct launcher *l, const struct group *g, const struct kernel_reach *reach)
{
    const struct launcher_part *part = &l->parts[g->first + g->count], *last = part - 1;
    bool joins = part->number == last->number + 1 && !engine.is_careful;
    if (joins && l->parts_have_totals && engine.totals.size)
        joins = tells_parts_apart(l, blocks_of(l, g) + launcher_step_blocks(&l->step, part->number));
    for (uint32_t i = 0; i < l->step.launch.count && joins; i++) {
        if (l->step.split >> i & 1)
            joins = part->memories[i]->on_gpu == last->memories[i]->on_gpu + last->memories[i]->size;
        if (!engine.arrays.begins[i]) continue;
        const struct kernel_range r = gpu_array_reach(l, i, reach, false);
        joins = r.begin == r.end || r.begin >= g->reached[i];
    }
    return joins;
}

// Uploads what the part lacks. False: the GPU is full.
static bool use_rows(struct launcher *l, uint32_t index)
{
    if (!l->step.split) return true;
    if (index >= engine.gathered) engine.gathered = gpu_copies_gather(l, index);
    for (uint32_t i = 0; i < l->step.launch.count; i++)
        if (l->step.split >> i & 1 && !gpu_copy_use(l, l->parts[index].memories[i], 0)) return false;
    return true;
}

static void form_groups(struct launcher *l, uint32_t most)
{
    static struct kernel_reach reach;
    uint64_t blocks = 0;
    engine.group_count = 0;
    for (uint32_t index = l->ran; index < l->count && index - l->ran < most; index++) {
        blocks += launcher_step_blocks(&l->step, l->parts[index].number);
        if ((index > l->ran && blocks > l->code->gpu.window.blocks) || !use_rows(l, index)) return;
        find_reach(l, &l->parts[index], &reach);
        if (!engine.group_count || !may_join(l, &engine.groups[engine.group_count - 1], &reach)) {
            if (engine.group_count == engine.arrays.count) return;
            engine.groups[engine.group_count++] = (struct group){.first = index};
        }
        struct group *g = &engine.groups[engine.group_count - 1];
        g->count++;
        for (uint32_t i = 0; i < l->step.launch.count; i++) {
            const uint64_t end = engine.arrays.begins[i] ? gpu_array_reach(l, i, &reach, false).end : 0;
            if (end > g->reached[i]) g->reached[i] = end;
        }
    }
}

// Makes the group's `out` and its call. False: the GPU is full.
static bool open_group(struct launcher *l, uint32_t stream)
{
    const struct launcher_step *s = &l->step;
    struct group *g = &engine.groups[stream];
    const struct launcher_part *part = &l->parts[g->first];
    const uint32_t first = first_block_of(l, g), slot = l->parts_have_totals ? g->first - l->ran : 0;
    uint64_t addresses[KERNEL_PARAMETERS_MAX] = {0};
    if (engine.arrays.size && stream == engine.arrays_reset) reset_arrays(l);
    for (uint32_t i = 0; i < s->launch.count; i++) {
        addresses[i] = (uintptr_t)(engine.arrays.begins[i] ? array_of(stream, i).at : engine.inputs[i]);
        if (s->split >> i & 1)
            addresses[i] = (uintptr_t)part->memories[i]->on_gpu - launcher_step_offset(s, i, part->number);
        if (s->launch.arguments[i].kind != KERNEL_OUT) continue;
        const uint64_t size = kernel_buffer_size(&s->launch, i, blocks_of(l, g));
        if (!(g->outs[i] = gpu_slab_open(l, size + 2 * (uint64_t)GAP))) return false;
        for (uint64_t at = 0; at <= GAP + size; at += GAP + size)
            gpu_stream_fill(l->gpu.streams, g->outs[i]->block.at + at, PATTERN, GAP);
        addresses[i] = (uintptr_t)g->outs[i]->block.at + GAP;
    }
    struct kernel_call *call = &engine.calls[stream];
    *call = call_of(l, first, slot, addresses);
    engine.ends[stream] = first + blocks_of(l, g);
    if (!l->parts_have_totals || !engine.totals.size || g->count == 1) return true;
    call->values[KERNEL_VALUE_PARTS] = s->shards | (((uint64_t)first + 1) * s->shards - 1) % call->blocks << 32;
    for (uint32_t i = 0; i < s->launch.count; i++)
        if (l->bundle.tabled >> i & 1) call->values[i] = (uintptr_t)table_of(i, slot);
    return true;
}

static void close_groups(struct launcher *l)
{
    for (const struct group *g = engine.groups; g < engine.groups + engine.group_count; g++)
        for (uint32_t i = 0; i < l->step.launch.count; i++) gpu_slab_release(l, g->outs[i]);
}

// Returns the round's parts; fewer while the GPU has no room for their `out`. 0: not even for one.
static uint32_t open_round(struct launcher *l)
{
    for (uint32_t most = engine.round_most; most && !l->gpu.device.error; most /= 2) {
        uint32_t opened = 0, parts = 0;
        gpu_copies_begin_round();
        (void)use_wholes(l);
        form_groups(l, most);
        while (opened < engine.group_count && open_group(l, opened)) parts += engine.groups[opened++].count;
        if (opened == engine.group_count) return parts;
        close_groups(l);
    }
    return 0;
}

// ---- a round's results ----

static enum launcher_end refuse(struct launcher *l)
{
    const char *what =
        l->gpu.device.error ? "can't take the kernel's inputs" : "has too little memory for the kernel's buffers";
    (void)gpu_session_fail(&l->gpu, what, l->why);
    return LAUNCHER_REFUSED;
}

static enum launcher_end fault(struct launcher *l)
{
    (void)gpu_session_fail(&l->gpu, "the kernel failed on the GPU", l->why);
    return LAUNCHER_FAULTED;
}

// `argument`: whose end lies in front of the gap; else the launch's count.
static bool check_gap(struct launcher *l, const uint8_t *at, uint32_t argument)
{
    const bool is_named = argument < l->step.launch.count;
    return (at[0] == PATTERN && memcmp(at, at + 1, GAP - 1) == 0) ||
           launcher_fail(l, "the kernel accessed memory outside its buffers%s%s%s",
                         is_named ? ": past the end of '" : "", is_named ? l->step.launch.arguments[argument].name : "",
                         is_named ? "'" : "");
}

// Checks a fetched slot, and points `buffers` to its totals.
static bool check_slot(struct launcher *l, uint32_t slot, void **buffers)
{
    uint8_t *at = engine.copy + slot * engine.totals.size;
    for (uint32_t i = 0; i < l->step.launch.count; i++) {
        if (!engine.totals.begins[i]) continue;
        buffers[i] = at + engine.totals.begins[i];
        if (!check_gap(l, at + engine.totals.begins[i] + kernel_buffer_size(&l->step.launch, i, 0), i)) return false;
    }
    return !engine.totals.size || check_gap(l, at, l->step.launch.count);
}

static bool fetch(struct launcher *l, void *to, const void *from, uint64_t size)
{
    if (!size) return true;
    gpu_stream_download(l->gpu.streams, to, from, size);
    return gpu_stream_wait(l->gpu.streams) || !fault(l);
}

// Fetches the group's `out`, to which `outs` then point, and checks the gaps around these and its arrays.
static bool fetch_group(struct launcher *l, uint32_t stream, uint8_t **outs)
{
    const struct kernel_launch *launch = &l->step.launch;
    const struct group *g = &engine.groups[stream];
    uint8_t *at = engine.copy + engine.totals.count * engine.totals.size, gap[GAP];
    bool is_sound = true;
    for (uint32_t i = 0; i < launch->count && is_sound; i++) {
        const uint64_t size = kernel_buffer_size(launch, i, blocks_of(l, g));
        if (engine.arrays.begins[i]) {
            const uint8_t *array = array_of(stream, i).at;
            is_sound = fetch(l, gap, array - GAP, GAP) && check_gap(l, gap, launch->count) &&
                       fetch(l, gap, array + size, GAP) && check_gap(l, gap, i);
        } else if (g->outs[i]) {
            is_sound = fetch(l, at, g->outs[i]->block.at, g->outs[i]->block.size) && check_gap(l, at, launch->count) &&
                       check_gap(l, at + GAP + size, i);
            outs[i] = at + GAP;
            at += aligned(g->outs[i]->block.size);
        }
    }
    return is_sound;
}

// Leaves an output on the GPU, unless the host's copy differs: its NaNs are canonical.
static void keep_out(struct launcher *l, const struct group *g, uint32_t index, uint32_t argument, uint8_t *elements,
                     uint64_t offset)
{
    struct launcher_memory *m = l->parts[index].memories[argument];
    uint8_t *at = g->outs[argument]->block.at + GAP + offset;
    if (index + 1 == g->first + g->count) gpu_stream_fill(l->gpu.streams, at + m->size, 0, GPU_SLACK);
    if (!kernel_nans_make_canonical(l->step.launch.arguments[argument].type, elements, m->size))
        gpu_copy_adopt(l, m, g->outs[argument], at);
}

static enum launcher_end deliver_group(struct launcher *l, uint32_t stream, uint32_t round_first, uint64_t took_us)
{
    static struct kernel_reach reach;
    const struct launcher_step *s = &l->step;
    const struct group *g = &engine.groups[stream];
    uint8_t *outs[KERNEL_PARAMETERS_MAX] = {0};
    if (!fetch_group(l, stream, outs)) return LAUNCHER_FAULTED;
    for (uint32_t index = g->first; index < g->first + g->count; index++, l->ran++) {
        const struct launcher_part *part = &l->parts[index];
        const uint32_t before = launcher_step_first_block(s, part->number) - first_block_of(l, g);
        void *buffers[KERNEL_PARAMETERS_MAX] = {0};
        if (l->parts_have_totals && !check_slot(l, index - round_first, buffers)) return LAUNCHER_FAULTED;
        find_reach(l, part, &reach);
        for (uint32_t i = 0; i < s->launch.count; i++) {
            const struct gpu_array a = array_of(stream, i);
            const uint64_t offset = kernel_buffer_size(&s->launch, i, before);
            if (engine.arrays.begins[i])
                gpu_array_take_changes(l, &a, gpu_array_reach(l, i, &reach, true), engine.array_copy);
            if (outs[i]) buffers[i] = outs[i] + offset;
            if (outs[i] && part->memories[i]) keep_out(l, g, index, i, buffers[i], offset);
        }
        if (l->gpu.device.error) return fault(l);
        if (!l->deliver(l, part, took_us, buffers)) return LAUNCHER_REFUSED;
    }
    return LAUNCHER_RAN;
}

static enum launcher_end run_round(struct launcher *l)
{
    const uint32_t first = l->ran, parts = open_round(l);
    if (parts && (l->parts_have_totals || !first)) reset_totals(l, l->parts_have_totals ? parts : 1);
    if (parts && !first) launcher_image_fill(&l->gpu, &l->code->gpu, &l->bundle.signature, engine.calls[0]);
    if (!parts || !gpu_stream_wait(l->gpu.streams)) return refuse(l);
    if (!first) launcher_answer_alive(l);
    for (uint32_t k = 0; l->step.split && k < parts && l->code->probes < PROBES; k++, l->code->probes++) {
        launcher_cpu_probe(l, &l->parts[first + k]);
        launcher_answer_alive(l);
    }
    const uint64_t began_us = launcher_now_us();
    while (launcher_image_run_slice(&l->gpu, &l->code->gpu, engine.calls, engine.ends, engine.group_count))
        launcher_answer_alive(l);
    const uint64_t took_us = launcher_now_us() - began_us;
    l->took_us += took_us;
    if (l->gpu.device.error) return fault(l);
    if (l->parts_have_totals && !fetch(l, engine.copy, engine.totals.at, parts * engine.totals.size))
        return LAUNCHER_FAULTED;
    enum launcher_end end = LAUNCHER_RAN;
    bool is_shared = false;  // the fault lies somewhere in a group of several parts
    for (uint32_t stream = 0; stream < engine.group_count && !end; stream++) {
        end = deliver_group(l, stream, first, took_us / parts);
        is_shared = end == LAUNCHER_FAULTED && !l->gpu.device.error && engine.groups[stream].count > 1;
    }
    close_groups(l);
    if (!is_shared || !l->parts_have_totals) return end;
    engine.is_careful = true;
    engine.arrays_reset = 0;
    return LAUNCHER_RAN;
}

enum launcher_end launcher_gpu_run(struct launcher *l)
{
    void *totals[KERNEL_PARAMETERS_MAX] = {0};
    if (!gpu_device_is_open(&l->gpu.device) && !gpu_session_open(&l->gpu, l->device, l->pci, l->why))
        return LAUNCHER_REFUSED;
    if (!l->code->gpu.function && !launcher_image_open(&l->gpu, &l->code->gpu, &l->bundle, l->why))
        return LAUNCHER_REFUSED;
    if (!open_call(l) || (!l->count && !gpu_stream_wait(l->gpu.streams))) return refuse(l);
    const uint64_t due_us = launcher_now_us() + l->limit_us;
    while (l->ran < l->count && (!l->ran || launcher_now_us() < due_us)) {
        const enum launcher_end end = run_round(l);
        if (end) return end;
    }
    if (l->parts_have_totals) return LAUNCHER_RAN;
    if (!fetch(l, engine.copy, engine.totals.at, engine.totals.size) || !check_slot(l, 0, totals))
        return LAUNCHER_FAULTED;
    for (uint32_t i = 0; i < l->step.launch.count; i++)
        if (totals[i]) memcpy(l->buffers[i], totals[i], kernel_buffer_size(&l->step.launch, i, 0));
    return LAUNCHER_RAN;
}

uint64_t launcher_gpu_memory(const struct launcher_plan *plan)
{
    // Room for either driver with its compiler, the staging buffer and a round's results. It isn't measured on
    // hardware.
    const uint64_t driver = UINT64_C(2) << 30;
    uint64_t bytes = driver + launcher_changes_most(&plan->launch);
    for (uint32_t i = 0; i < plan->launch.count; i++) {
        const uint64_t size = kernel_buffer_size(&plan->launch, i, launcher_blocks_most(plan));
        bytes += plan->launch.arguments[i].kind == KERNEL_INOUT ? 2 * size : size;
    }
    return bytes;
}
