#include "hip/launcher/gpu_round.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "core/check.h"
#include "hip/launcher/gpu_arrays.h"

enum {
    ROUND_BYTES = 256 << 20,  // of a round's `out`, and of its arrays, unless one part needs more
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

static struct {
    struct gpu_slab *work;
    uint8_t *copy;  // on the host: the slots | a group's slabs | an array
    uint64_t copy_size;
    bool is_careful;  // a group has hit a gap, so each part runs alone until the guilty one is found
    // ---- of a call ----
    struct region totals, arrays;
    uint8_t *tables, *array_copy, *inputs[KERNEL_PARAMETERS_MAX];
    uint32_t round_most, groups_most;  // parts and groups of a round
    uint32_t gathered;                 // parts
} layout;

static uint64_t aligned(uint64_t size)
{
    return (size + GPU_SLACK - 1) / GPU_SLACK * GPU_SLACK;
}

// From 1 to `most`.
static uint32_t count_within(uint64_t bytes, uint64_t each, uint32_t most)
{
    return each ? (uint32_t)MIN(MAX(bytes / each, 1), most) : most;
}

static uint32_t first_slot_of(const struct gpu_round *r)
{
    return r->place * layout.round_most;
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
        if (a->kind == KERNEL_INPUT || (uintptr_t)(m->on_gpu + zeros) % 8 == 0) layout.inputs[i] = m->on_gpu + zeros;
    }
    return true;
}

static bool is_in_work(const struct launcher *l, uint32_t argument)
{
    return kernel_is_sent(&l->step.launch.arguments[argument]) && !(l->step.split >> argument & 1) &&
           !layout.inputs[argument];
}

static bool reserve(struct launcher *l, uint64_t size, uint64_t copy_size)
{
    if (!layout.work || size > layout.work->block.size) {
        gpu_slab_release(l, layout.work);
        layout.work = gpu_slab_open(l, size);
    }
    if (copy_size >= layout.copy_size) {
        free(layout.copy);
        layout.copy = malloc(layout.copy_size = copy_size + 1);
    }
    return layout.work && layout.copy;
}

static struct kernel_call call_of(const struct launcher *l, uint32_t first, uint32_t slot, uint64_t *addresses)
{
    for (uint32_t i = 0; i < l->step.launch.count; i++)
        if (layout.totals.begins[i])
            addresses[i] = (uintptr_t)layout.totals.at + slot * layout.totals.size + layout.totals.begins[i];
    return kernel_call_of(&l->step.launch, first, addresses);
}

static uint8_t *table_of(uint32_t argument, uint32_t slot)
{
    return layout.tables + 8 * ((uint64_t)argument * layout.totals.count + slot);
}

static void fill_tables(struct launcher *l)
{
    uint64_t addresses[KERNEL_PARAMETERS_MAX] = {0}, table[GPU_ROUNDS * LAUNCHER_CALL_PARTS];
    for (uint32_t i = 0; i < l->step.launch.count && layout.totals.count > 1; i++) {
        if (!layout.totals.begins[i]) continue;
        for (uint32_t slot = 0; slot < layout.totals.count; slot++)
            table[slot] = call_of(l, 0, slot, addresses).values[i];
        gpu_stream_upload(l->gpu.streams, table_of(i, 0), table, 8 * (uint64_t)layout.totals.count);
    }
}

// A task's layout serves all its calls, since a round may outlast one.
uint32_t gpu_round_prepare_places(struct launcher *l, uint32_t places)
{
    const struct kernel_launch *launch = &l->step.launch;
    const uint32_t parts = l->parts_have_totals ? MIN(l->step.shards, LAUNCHER_CALL_PARTS) : MAX(l->count, 1);
    uint64_t size = GPU_ARRAY_MARKS, out_bytes = 0, array_bytes = 0;
    memset(layout.inputs, 0, sizeof layout.inputs);
    gpu_copies_begin_round();
    if (!use_wholes(l)) return 0;
    for (uint32_t i = 0; i < launch->count; i++) {
        const uint64_t bytes = kernel_buffer_size(launch, i, launcher_step_blocks_most(&l->step));
        if (is_in_work(l, i)) size += aligned(bytes + 8);
        if (launch->arguments[i].kind == KERNEL_OUT) out_bytes += bytes;
        if (kernel_is_array(&launch->arguments[i]) && bytes > array_bytes) array_bytes = bytes;
    }
    layout.totals = lay_out(launch, kernel_is_total);
    layout.arrays = lay_out(launch, kernel_is_array);
    layout.round_most = count_within(ROUND_BYTES, out_bytes, parts);
    if (l->parts_have_totals) layout.round_most = count_within(SLOTS_BYTES, layout.totals.size, layout.round_most);
    layout.groups_most = count_within(ROUND_BYTES, layout.arrays.size, MIN(parts, GPU_SLICE_CALLS));
    if (parts == 1 || layout.arrays.size > ROUND_BYTES) places = 1;
    layout.totals.count = l->parts_have_totals ? places * layout.round_most : 1;
    layout.arrays.count = places * layout.groups_most;
    layout.gathered = 0;
    const uint64_t tables = aligned(8 * (uint64_t)launch->count * layout.totals.count);
    const uint64_t slots = layout.totals.count * layout.totals.size;
    const uint64_t slabs = aligned(layout.round_most * out_bytes + launch->count * (uint64_t)(2 * GAP + GPU_SLACK));
    if (!reserve(l, size + tables + slots + layout.arrays.count * layout.arrays.size, slots + slabs + array_bytes))
        return 0;
    layout.array_copy = layout.copy + slots + slabs;
    layout.tables = layout.work->block.at + GPU_ARRAY_MARKS;
    for (uint32_t i = 0; i < launch->count; i++) {
        if (!is_in_work(l, i)) continue;
        gpu_stream_upload(l->gpu.streams, layout.inputs[i] = layout.tables, l->buffers[i], launch->arguments[i].value);
        layout.tables += aligned(launch->arguments[i].value + 8);
    }
    layout.totals.at = layout.tables + tables;
    layout.arrays.at = layout.totals.at + slots;
    fill_tables(l);
    return l->gpu.device.error ? 0 : places;
}

static void reset_totals(struct launcher *l, uint32_t first, uint32_t slots)
{
    const struct region *r = &layout.totals;
    memset(layout.copy, PATTERN, r->size);
    for (uint32_t i = 0; i < l->step.launch.count; i++)
        if (r->begins[i]) kernel_buffer_reset(&l->step.launch, i, 0, layout.copy + r->begins[i]);
    for (uint32_t slot = 1; slot < slots; slot++) memcpy(layout.copy + slot * r->size, layout.copy, r->size);
    gpu_stream_upload(l->gpu.streams, r->at + first * r->size, layout.copy, slots * r->size);
}

static uint8_t *arrays_of(const struct gpu_round *r, uint32_t group)
{
    return layout.arrays.at + (r->place * layout.groups_most + group) * layout.arrays.size;
}

static struct gpu_array array_of(const struct gpu_round *r, uint32_t group, uint32_t argument)
{
    return (struct gpu_array){argument, arrays_of(r, group) + layout.arrays.begins[argument], layout.inputs[argument],
                              layout.work->block.at};
}

// Makes the arrays of the next group as they are given. Parts leave them so.
static void reset_arrays(struct launcher *l, struct gpu_round *r)
{
    const uint32_t group = r->arrays_reset++;
    gpu_stream_fill(l->gpu.streams, arrays_of(r, group), PATTERN, layout.arrays.size);
    for (uint32_t i = 0; i < l->step.launch.count; i++) {
        const struct gpu_array a = array_of(r, group, i);
        if (layout.arrays.begins[i])
            gpu_array_restore(l, &a, (struct kernel_range){0, kernel_buffer_size(&l->step.launch, i, 0)});
    }
}

// ---- forming a round ----

static uint32_t first_block_of(const struct launcher *l, const struct gpu_group *g)
{
    return launcher_step_first_block(&l->step, l->parts[g->first].number);
}

static uint32_t blocks_of(const struct launcher *l, const struct gpu_group *g)
{
    return launcher_step_first_block(&l->step, l->parts[g->first].number + g->count) - first_block_of(l, g);
}

static void find_reach(const struct launcher *l, const struct launcher_part *part, struct kernel_reach *reach)
{
    static const uint64_t nowhere[KERNEL_PARAMETERS_MAX];
    if (!layout.arrays.size) return;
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
    for (uint32_t i = 0; i < launch->count; i++) fits &= !(tabled >> i & 1) || layout.totals.begins[i];
    return fits;
}

static bool may_join(const struct launcher *l, const struct gpu_group *g, const struct kernel_reach *reach)
{
    const struct launcher_part *part = &l->parts[g->first + g->count], *last = part - 1;
    bool joins = part->number == last->number + 1 && !layout.is_careful;
    if (joins && l->parts_have_totals && layout.totals.size)
        joins = tells_parts_apart(l, blocks_of(l, g) + launcher_step_blocks(&l->step, part->number));
    for (uint32_t i = 0; i < l->step.launch.count && joins; i++) {
        if (l->step.split >> i & 1)
            joins = part->memories[i]->on_gpu == last->memories[i]->on_gpu + last->memories[i]->size;
        if (!layout.arrays.begins[i]) continue;
        const struct kernel_range r = gpu_array_reach(l, i, reach, false);
        joins = r.begin == r.end || r.begin >= g->reached[i];
    }
    return joins;
}

// Uploads what the part lacks. False: the GPU is full.
static bool use_rows(struct launcher *l, uint32_t index)
{
    if (!l->step.split) return true;
    if (index >= layout.gathered) layout.gathered = gpu_copies_gather(l, index);
    for (uint32_t i = 0; i < l->step.launch.count; i++)
        if (l->step.split >> i & 1 && !gpu_copy_use(l, l->parts[index].memories[i], 0)) return false;
    return true;
}

static void form_groups(struct launcher *l, struct gpu_round *r, uint32_t end)
{
    static struct kernel_reach reach;
    uint64_t blocks = 0;
    r->group_count = 0;
    for (uint32_t index = r->first; index < end; index++) {
        blocks += launcher_step_blocks(&l->step, l->parts[index].number);
        if ((index > r->first && blocks > l->code->gpu.window.blocks) || !use_rows(l, index)) return;
        find_reach(l, &l->parts[index], &reach);
        if (!r->group_count || !may_join(l, &r->groups[r->group_count - 1], &reach)) {
            if (r->group_count == layout.groups_most) return;
            r->groups[r->group_count++] = (struct gpu_group){.first = index};
        }
        struct gpu_group *g = &r->groups[r->group_count - 1];
        g->count++;
        for (uint32_t i = 0; i < l->step.launch.count; i++) {
            const uint64_t last = layout.arrays.begins[i] ? gpu_array_reach(l, i, &reach, false).end : 0;
            if (last > g->reached[i]) g->reached[i] = last;
        }
    }
}

// Makes the group's `out` and its call. False: the GPU is full.
static bool open_group(struct launcher *l, struct gpu_round *r, uint32_t group)
{
    const struct launcher_step *s = &l->step;
    struct gpu_group *g = &r->groups[group];
    const struct launcher_part *part = &l->parts[g->first];
    const uint32_t first = first_block_of(l, g);
    const uint32_t slot = l->parts_have_totals ? first_slot_of(r) + g->first - r->first : 0;
    uint64_t addresses[KERNEL_PARAMETERS_MAX] = {0};
    if (layout.arrays.size && group == r->arrays_reset) reset_arrays(l, r);
    for (uint32_t i = 0; i < s->launch.count; i++) {
        addresses[i] = (uintptr_t)(layout.arrays.begins[i] ? array_of(r, group, i).at : layout.inputs[i]);
        if (s->split >> i & 1)
            addresses[i] = (uintptr_t)part->memories[i]->on_gpu - launcher_step_offset(s, i, part->number);
        if (s->launch.arguments[i].kind != KERNEL_OUT) continue;
        const uint64_t size = kernel_buffer_size(&s->launch, i, blocks_of(l, g));
        if (!(g->outs[i] = gpu_slab_open(l, size + 2 * (uint64_t)GAP))) return false;
        for (uint64_t at = 0; at <= GAP + size; at += GAP + size)
            gpu_stream_fill(l->gpu.streams, g->outs[i]->block.at + at, PATTERN, GAP);
        addresses[i] = (uintptr_t)g->outs[i]->block.at + GAP;
    }
    struct kernel_call *call = &r->calls[group];
    *call = call_of(l, first, slot, addresses);
    r->ends[group] = first + blocks_of(l, g);
    if (!l->parts_have_totals || !layout.totals.size || g->count == 1) return true;
    call->values[KERNEL_VALUE_PARTS] = s->shards | (((uint64_t)first + 1) * s->shards - 1) % call->blocks << 32;
    for (uint32_t i = 0; i < s->launch.count; i++)
        if (l->bundle.tabled >> i & 1) call->values[i] = (uintptr_t)table_of(i, slot);
    return true;
}

void gpu_round_close(struct launcher *l, const struct gpu_round *r)
{
    for (const struct gpu_group *g = r->groups; g < r->groups + r->group_count; g++)
        for (uint32_t i = 0; i < KERNEL_PARAMETERS_MAX; i++) gpu_slab_release(l, g->outs[i]);
}

// Returns the round's parts, up to `end`; fewer while the GPU has no room for their `out`. 0: not even for one.
static uint32_t open_groups(struct launcher *l, struct gpu_round *r, uint32_t end)
{
    for (uint32_t most = layout.round_most; most && !l->gpu.device.error; most /= 2) {
        uint32_t opened = 0, parts = 0;
        gpu_copies_begin_round();
        (void)use_wholes(l);
        form_groups(l, r, MIN(r->first + most, end));
        while (opened < r->group_count && open_group(l, r, opened)) parts += r->groups[opened++].count;
        if (opened == r->group_count) return parts;
        gpu_round_close(l, r);
    }
    return 0;
}

bool gpu_round_open(struct launcher *l, struct gpu_round *r, uint32_t end)
{
    if (!(r->parts = open_groups(l, r, end))) return false;
    if (l->parts_have_totals || !r->first) reset_totals(l, first_slot_of(r), l->parts_have_totals ? r->parts : 1);
    if (!r->first) launcher_image_fill(&l->gpu, &l->code->gpu, &l->bundle.signature, r->calls[0]);
    if (!gpu_stream_wait(l->gpu.streams)) {
        gpu_round_close(l, r);
        return false;
    }
    if (!r->first) launcher_answer_alive(l);
    for (uint32_t k = 0; l->step.split && k < r->parts && l->code->probes < PROBES; k++, l->code->probes++) {
        launcher_cpu_probe(l, &l->parts[r->first + k]);
        launcher_answer_alive(l);
    }
    return true;
}

// ---- a round's results ----

enum launcher_end gpu_round_blame_kernel(struct launcher *l)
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
    uint8_t *at = layout.copy + slot * layout.totals.size;
    for (uint32_t i = 0; i < l->step.launch.count; i++) {
        if (!layout.totals.begins[i]) continue;
        buffers[i] = at + layout.totals.begins[i];
        if (!check_gap(l, at + layout.totals.begins[i] + kernel_buffer_size(&l->step.launch, i, 0), i)) return false;
    }
    return !layout.totals.size || check_gap(l, at, l->step.launch.count);
}

static bool fetch(struct launcher *l, void *to, const void *from, uint64_t size)
{
    if (!size) return true;
    gpu_stream_download(l->gpu.streams, to, from, size);
    return gpu_stream_wait(l->gpu.streams) || !gpu_round_blame_kernel(l);
}

// Fetches the group's `out`, to which `outs` then point, and checks the gaps around these and its arrays.
static bool fetch_group(struct launcher *l, const struct gpu_round *r, uint32_t group, uint8_t **outs)
{
    const struct kernel_launch *launch = &l->step.launch;
    const struct gpu_group *g = &r->groups[group];
    uint8_t *at = layout.copy + layout.totals.count * layout.totals.size, gap[GAP];
    bool is_sound = true;
    for (uint32_t i = 0; i < launch->count && is_sound; i++) {
        const uint64_t size = kernel_buffer_size(launch, i, blocks_of(l, g));
        if (layout.arrays.begins[i]) {
            const uint8_t *array = array_of(r, group, i).at;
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
static void keep_out(struct launcher *l, const struct gpu_group *g, uint32_t index, uint32_t argument,
                     uint8_t *elements, uint64_t offset)
{
    struct launcher_memory *m = l->parts[index].memories[argument];
    uint8_t *at = g->outs[argument]->block.at + GAP + offset;
    if (index + 1 == g->first + g->count) gpu_stream_fill(l->gpu.streams, at + m->size, 0, GPU_SLACK);
    if (!kernel_nans_make_canonical(l->step.launch.arguments[argument].type, elements, m->size))
        gpu_copy_adopt(l, m, g->outs[argument], at);
}

static enum launcher_end deliver_group(struct launcher *l, const struct gpu_round *r, uint32_t group)
{
    static struct kernel_reach reach;
    const struct launcher_step *s = &l->step;
    const struct gpu_group *g = &r->groups[group];
    uint8_t *outs[KERNEL_PARAMETERS_MAX] = {0};
    if (!fetch_group(l, r, group, outs)) return LAUNCHER_FAULTED;
    for (uint32_t index = g->first; index < MIN(g->first + g->count, l->count); index++, l->ran++) {
        const struct launcher_part *part = &l->parts[index];
        const uint32_t before = launcher_step_first_block(s, part->number) - first_block_of(l, g);
        void *buffers[KERNEL_PARAMETERS_MAX] = {0};
        if (l->parts_have_totals && !check_slot(l, index - r->first, buffers)) return LAUNCHER_FAULTED;
        find_reach(l, part, &reach);
        for (uint32_t i = 0; i < s->launch.count; i++) {
            const struct gpu_array a = array_of(r, group, i);
            const uint64_t offset = kernel_buffer_size(&s->launch, i, before);
            if (layout.arrays.begins[i])
                gpu_array_take_changes(l, &a, gpu_array_reach(l, i, &reach, true), layout.array_copy);
            if (outs[i]) buffers[i] = outs[i] + offset;
            if (outs[i] && part->memories[i]) keep_out(l, g, index, i, buffers[i], offset);
        }
        if (l->gpu.device.error) return gpu_round_blame_kernel(l);
        if (!l->deliver(l, part, r->took_us / r->parts, buffers)) return LAUNCHER_REFUSED;
    }
    return LAUNCHER_RAN;
}

enum launcher_end gpu_round_deliver(struct launcher *l, const struct gpu_round *r, bool *must_repeat)
{
    const uint8_t *slots = layout.totals.at + first_slot_of(r) * layout.totals.size;
    check(r->first == l->ran);
    *must_repeat = false;
    if (l->parts_have_totals && !fetch(l, layout.copy, slots, r->parts * layout.totals.size)) return LAUNCHER_FAULTED;
    enum launcher_end end = LAUNCHER_RAN;
    bool is_shared = false;  // the fault lies somewhere in a group of several parts
    for (uint32_t group = 0; group < r->group_count && l->ran < l->count && !end; group++) {
        end = deliver_group(l, r, group);
        is_shared = end == LAUNCHER_FAULTED && !l->gpu.device.error && r->groups[group].count > 1;
    }
    if (!is_shared || !l->parts_have_totals) return end;
    layout.is_careful = *must_repeat = true;
    return LAUNCHER_RAN;
}

bool gpu_round_fetch_totals(struct launcher *l)
{
    void *totals[KERNEL_PARAMETERS_MAX] = {0};
    if (!fetch(l, layout.copy, layout.totals.at, layout.totals.size) || !check_slot(l, 0, totals)) return false;
    for (uint32_t i = 0; i < l->step.launch.count; i++)
        if (totals[i]) memcpy(l->buffers[i], totals[i], kernel_buffer_size(&l->step.launch, i, 0));
    return true;
}
