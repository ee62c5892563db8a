#include "hip/arrays/leader/ranges.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "hip/arrays/common/tally.h"
#include "hip/arrays/common/totals.h"
#include "hip/arrays/leader/audits.h"
#include "hip/arrays/leader/checkpoints.h"
#include "hip/arrays/leader/directory.h"
#include "hip/arrays/leader/launches.h"
#include "hip/arrays/leader/log.h"
#include "hip/arrays/leader/plan.h"
#include "hip/arrays/leader/steps.h"
#include "hip/arrays/leader/tallies.h"
#include "core/check.h"
#include "hip/user/cpu/interim.h"

enum {
    FREE_PROBES = 4,         // of a kernel; the later ones ..
    PROBE_RATIO = 1000,      // .. are so many times their cost apart
    UNEVEN_LAUNCHES = 8,     // that are cut after a whole one whose holders haven't ended together
    SEARCHED_RANGES = 8,     // of a launch that are searched for races, unless a search has covered all blocks
    TOTALS_NS_PER_BYTE = 1,  // in which a holder clears, merges and packs them
    LIST_NS_PER_BYTE = 20,   // in which a tally list is made and merged
};
#define UNEVEN_RATIO     1.3  // of the slowest holder's time to the mean
#define PROBE_LEAST_NS   1e6
#define PROBED_BYTES_NS  1e7  // that a probe may cost beside its round trip
#define GUARDED_LEAST_NS 2e9  // of a launch, before a checkpoint that can't replace the base is due within it

struct leader_cut {
    struct spread_pace pace;
    uint32_t first_block;
    bool stays_whole;     // it is only a range because it has tallies or a race, or not all blocks of its grid
    uint32_t ranges;      // that were cut
    double took_ns;       // of all holders, in the ranges that were measured
    uint64_t slowest_ns;  // the sum over the ranges, for the profiler
    bool has_tallies;     // that its holders share
    bool has_checkpoint;
    bool is_in_lockstep;  // holders wait for each other's bytes in each range, so none gets ahead
};

struct leader_ranges {
    uint64_t began_ns[ARRAY_HOLDERS_MAX];  // by place: the start of the oldest part that it hasn't reported
    _Alignas(struct partition_division)
        uint8_t division[sizeof(struct partition_division) + ARRAY_HOLDERS_MAX * sizeof(uint32_t)];
};

struct leader_ranges *leader_ranges_new(void)
{
    return calloc(1, sizeof(struct leader_ranges));
}

bool leader_is_later_range(const struct array_operation *op)
{
    return op->last_range && op->first_block > op->last_range->cut->first_block;
}

static bool writes_arrays(const struct array_operation *op)
{
    return op->written || op->flags & MYCEL_CALL_STORED_POINTERS;
}

// ---- launches that are cut ----

static double bytes_of(const struct leader *l, const struct array_operation *op)
{
    double bytes = 0;
    if (op->flags & MYCEL_CALL_STORED_POINTERS) return (double)leader_open_bytes(l);
    for (const struct array_operand *o = op->operands; o < op->operands + op->count; o++)
        if (o->array) bytes += (double)o->array->memory.size;
    return bytes;
}

static size_t totals_size(const struct array_operation *op)
{
    struct kernel_launch launch;
    if (!op->has_totals) return 0;
    array_launch_describe(op, &launch);
    return array_totals_offset(&launch, launch.count);
}

// Holders that MYCEL_SPREAD has asked for find races between all their blocks only if these run in one step.
static bool takes_probe(struct leader *l, const struct array_operation *op, const struct spread_pace *pace)
{
    const struct spread *s = leader_spread(l);
    struct leader_code *code = leader_code_of(l, op);
    if (s->forced > 1 && writes_arrays(op)) return false;
    if (spread_traffic_ns(s, pace) > PROBED_BYTES_NS) return false;
    const double pause_ns = PROBE_RATIO * MAX(spread_round_trip_ns(s), PROBE_LEAST_NS);
    if (code->probes >= FREE_PROBES && (double)(l->now_ns - code->probed_ns) < pause_ns) return false;
    code->probes++;
    code->probed_ns = l->now_ns;
    return true;
}

static bool shares_tallies(const struct leader *l, const struct array_operation *op)
{
    const bool would_leave_gpus = op->flags & MYCEL_CALL_STORED_POINTERS && leader_has_gpus(l);
    return op->tallies && !would_leave_gpus && !leader_refuse_tallies(l, op);
}

static bool needs_one_holder(const struct array_operation *op, bool has_tallies)
{
    return op->flags & MYCEL_CALL_ONE_HOST || (op->flags & MYCEL_CALL_SERIAL && !has_tallies);
}

bool leader_keeps_on_one(const struct leader *l, const struct array_operation *op, const char **reason)
{
    const bool has_lone_gpu = op->flags & MYCEL_CALL_STORED_POINTERS && leader_has_gpus(l) && leader_places(l) == 1;
    *reason = op->tallies ? leader_refuse_tallies(l, op) : NULL;
    return op->blocks > 1 && (has_lone_gpu || needs_one_holder(op, shares_tallies(l, op)));
}

static double fixed_ns(const struct array_operation *op, bool is_tallied)
{
    return TOTALS_NS_PER_BYTE * (double)(totals_size(op) + (is_tallied ? leader_tally_bytes(op) : 0));
}

// False: the launch stays whole.
static bool begin_pace(struct leader *l, const struct array_operation *op, bool has_tallies, struct spread_pace *pace)
{
    const struct kernel_signature *s = &op->code->bundle.signature;
    struct leader_code *code = leader_code_of(l, op);
    *pace = (struct spread_pace){
        .block_threads = s->block_x * s->block_y * MAX(s->block_z, 1),
        .blocks = op->blocks,
        .left = op->blocks,
        .block_ns = code->mean_block_ns,
        .bytes = bytes_of(l, op),
        .tally_bytes = has_tallies ? (double)leader_tally_bytes(op) : 0,
        .needs_cores = op->flags & MYCEL_CALL_STORED_POINTERS,
        .fixed_ns = fixed_ns(op, has_tallies && (leader_places(l) > 1 || tally_has_reals(op, op->tallies)))};
    if (needs_one_holder(op, has_tallies) || op->flags & ARRAY_TRACE_ALL) return false;
    if (!spread_has_waves(leader_spread(l), pace)) return false;
    const uint64_t numbers = array_launch_digest_numbers(op);
    const bool is_unforeseen = op->launch <= 2 || numbers != code->numbers_digest;
    code->numbers_digest = numbers;
    const bool suits_shares = !is_unforeseen && leader_places(l) > 1 && !code->uneven_launches && !op->is_part;
    if (suits_shares && spread_fits_one_range(leader_spread(l), pace)) return false;
    if (spread_pays_ranges(leader_spread(l), pace)) {
        if (code->uneven_launches) code->uneven_launches--;
        pace->block_ns = MAX(pace->block_ns, code->first_block_ns);
        return true;
    }
    pace->block_ns = 0;
    return is_unforeseen && takes_probe(l, op, pace);
}

// The blocks of a box that begins as the rest does, and has about so many. Holders share it by slices, so it has rows
// or planes only if there are enough of them.
static uint32_t fit_box(const struct leader *l, const struct array_operation *rest, uint32_t wanted)
{
    uint32_t grid[3];
    array_launch_grid(rest, grid);
    const uint32_t shared = (uint32_t)MIN(2 * (uint64_t)wanted / leader_places(l), rest->blocks);
    return kernel_box_cut_near(grid, rest->first_block, rest->blocks, wanted, wanted == rest->blocks ? wanted : shared);
}

// Its copied operands stay in the last range, which the log frees after it. NULL: no memory.
static struct array_operation *copy_launch(const struct array_operation *rest)
{
    struct array_operation *op = array_operation_new(ARRAY_LAUNCH, rest->count, 0);
    if (!op) return NULL;
    op->flags = rest->flags;
    op->written = rest->written;
    op->tallies = rest->tallies;
    op->serial = rest->serial;
    op->weight = rest->weight;
    op->code = rest->code;
    op->code->users++;
    op->launch = rest->launch;
    op->has_totals = rest->has_totals;
    op->part = rest->part;
    op->is_part = rest->is_part;
    op->is_later_part = rest->is_later_part;
    memcpy(op->over, rest->over, sizeof op->over);
    for (uint32_t i = 0; i < op->count; i++) {
        op->operands[i] = rest->operands[i];
        op->operands[i].array = array_hold(rest->operands[i].array);
        op->operands[i].target = NULL;
    }
    return op;
}

static void split_off(struct leader *l, struct array_operation *rest, uint32_t blocks)
{
    struct array_operation *op = copy_launch(rest);
    l->has_failed |= !op;
    if (!op) return;
    op->last_range = rest;
    op->position = rest->position - LOG_RANGES_MAX + rest->cut->ranges++;
    op->first_block = rest->first_block;
    op->blocks = blocks;
    op->subtotals = rest->subtotals;
    op->subtally = rest->subtally;
    rest->subtotals = NULL;
    rest->subtally = (struct writer){0};
    rest->first_block += blocks;
    rest->cut->pace.left = rest->blocks -= blocks;
    check(rest->blocks &&
          rest->first_block + rest->blocks == rest->cut->first_block + rest->cut->pace.blocks);  // invariant 1
    leader_log_insert(l, op);
}

// The rest of a long launch goes on with the final code as soon as that is ready. The interim code owns it.
static void take_final_code(struct leader *l, struct array_operation *rest)
{
    struct mycel_code *interim = rest->code;
    if (interim->is_interim && !interim->final && kernel_interim_is_due(&interim->next_look_ms))
        interim->final = array_code_new_final(interim);
    if (!interim->final) return;
    const bool races_on_holders = leader_code_of(l, rest)->races_on_holders;
    rest->code = interim->final;
    rest->code->users++;
    array_code_release(interim);
    struct leader_code *code = leader_enter_code(l, rest);
    l->has_failed |= !code;
    if (code) code->races_on_holders |= races_on_holders;
}

static bool open_cut(struct leader *l, struct array_operation *op)
{
    struct spread_pace pace;
    uint32_t grid[3];
    if (!leader_enter_code(l, op)) return false;
    const bool has_tallies = shares_tallies(l, op), stays_whole = !begin_pace(l, op, has_tallies, &pace);
    array_launch_grid(op, grid);
    const bool is_tallied = has_tallies && leader_places(l) > 1 && op->blocks > 1;
    const bool has_own_division = is_tallied || (leader_code_of(l, op)->races_on_holders && leader_places(l) > 1);
    if (stays_whole && !has_own_division && op->blocks == grid[0] * grid[1] * grid[2]) return false;
    op->cut = malloc(sizeof *op->cut);
    l->has_failed |= !op->cut;
    if (!op->cut) return false;
    *op->cut = (struct leader_cut){
        .pace = pace, .first_block = op->first_block, .stays_whole = stays_whole, .has_tallies = has_tallies};
    op->last_range = op;
    return true;
}

bool leader_cut_range(struct leader *l)
{
    struct array_operation *rest = leader_log_next(l);
    const bool is_new = rest->kind == ARRAY_LAUNCH && !leader_is_delivered(l, rest) && !leader_is_repeating(l);
    if (!is_new || leader_is_early_range(rest) || (!rest->cut && !open_cut(l, rest))) return !l->has_failed;
    const struct leader_cut *cut = rest->cut;
    if (cut->stays_whole) return true;
    const bool awaits_pace =
        cut->ranges && leader_log_flight(l).count && !spread_knows_pace(leader_spread(l), &cut->pace);
    if (awaits_pace) return false;
    const bool is_out_of_positions = cut->ranges + 3 >= LOG_RANGES_MAX;  // a row and a plane may have to be completed
    const uint32_t wanted = is_out_of_positions ? rest->blocks : spread_next_range(leader_spread(l), &cut->pace);
    const uint32_t blocks = fit_box(l, rest, wanted);
    if (blocks < rest->blocks) {
        split_off(l, rest, blocks);
        take_final_code(l, rest);
    }
    return !l->has_failed;
}

bool leader_prepare_range(struct leader *l, struct array_operation *op)
{
    const struct leader_cut *cut = op->last_range->cut;
    return !cut->has_tallies || leader_prepare_tallies(l, op, cut->ranges > 0);
}

// ---- parts ----

double leader_range_ns(const struct leader *l, const struct array_operation *op)
{
    return op->blocks * op->last_range->cut->pace.block_ns / spread_plan_speed(leader_spread(l));
}

static bool owes_part(struct leader *l, const struct array_operation *op, uint32_t place)
{
    return op->parts && op->parts[place].blocks && leader_holder(l, place)->done + 1 < op->step;
}

// A part that is overdue is expected to be late by half as much again.
static double backlog_ns(struct leader *l, uint32_t place)
{
    double ns = 0, spent_ns = (double)(l->now_ns - l->ranges->began_ns[place]);
    for (const struct array_operation *op = leader_log_running(l); op != leader_log_next(l); op = op->next) {
        if (!owes_part(l, op, place)) continue;
        const double block_ns = op->last_range->cut->pace.block_ns / leader_facts_at(l, place)->speed;
        const double part_ns = op->parts[place].blocks * block_ns;
        ns += part_ns > spent_ns ? part_ns - spent_ns : (spent_ns - part_ns) / 2;
        spent_ns = 0;
    }
    return ns;
}

static uint32_t fastest_place(const struct leader *l)
{
    uint32_t best = 0;
    for (uint32_t place = 1; place < leader_places(l); place++)
        if (leader_facts_at(l, place)->speed > leader_facts_at(l, best)->speed) best = place;
    return best;
}

// The runs of an audit must divide a range alike, whatever their holders' speeds are.
static void choose_parts(struct leader *l, struct array_operation *op, uint32_t slices)
{
    const uint32_t slice_blocks = op->blocks / slices;
    const struct array_shares *shares = leader_shares(l);
    if (leader_code_of(l, op)->races_on_holders || needs_one_holder(op, op->last_range->cut->has_tallies)) {
        op->parts[leader_is_repeating(l) ? 0 : fastest_place(l)].blocks = op->blocks;
    } else if (leader_is_repeating(l) || leader_places(l) == 1 || op->last_range->cut->stays_whole) {
        for (uint32_t place = 0; place < shares->count; place++) {
            const uint64_t count =
                array_shares_cut(shares, slices, place + 1) - array_shares_cut(shares, slices, place);
            op->parts[place].blocks = (uint32_t)count * slice_blocks;
        }
    } else {
        for (uint32_t place = 0; place < shares->count && !op->last_range->cut->is_in_lockstep; place++)
            op->parts[place].backlog_ns = backlog_ns(l, place);
        spread_divide_range(leader_spread(l), &op->last_range->cut->pace, slices, slice_blocks, op->parts);
    }
}

const struct partition_division *leader_divide_range(struct leader *l, struct array_operation *op)
{
    struct partition_division *d = (void *)l->ranges->division;
    const struct kernel_box box = partition_box_of(op);
    free(op->parts);
    op->parts = calloc(leader_places(l), sizeof *op->parts);
    l->has_failed |= !op->parts;
    if (!op->parts) return NULL;
    d->axis = 2;
    while (d->axis && box.end[d->axis] - box.begin[d->axis] == 1) d->axis--;
    const uint32_t slices = box.end[d->axis] - box.begin[d->axis];
    choose_parts(l, op, slices);
    for (uint32_t place = 0, end = box.begin[d->axis]; place < leader_places(l); place++)
        d->ends[place] = end += op->parts[place].blocks / (op->blocks / slices);
    check(d->ends[leader_places(l) - 1] == box.end[d->axis]);  // invariant 1
    return d;
}

// Small arrays that all blocks read travel only once.
static bool exchanges_bytes(const struct array_operation *op, const struct array_partition *partition)
{
    for (uint32_t i = 0; i < op->count; i++)
        if (partition->operands[i].writes_remotely) return true;
    for (uint32_t k = 0; k < partition->transfer_count; k++)
        if (op->operands[partition->transfers[k].operand].array->memory.size > ENTRY_SMALL) return true;
    return op->flags & MYCEL_CALL_STORED_POINTERS;
}

void leader_note_range_sent(struct leader *l, struct array_operation *op, const struct array_partition *partition)
{
    struct leader_cut *cut = op->last_range->cut;
    const uint64_t index =
        op == op->last_range ? cut->ranges : op->position + LOG_RANGES_MAX - op->last_range->position;
    op->flags = (op->flags & ~ARRAY_SEARCHES_ALL) | ARRAY_IS_RANGE;
    if (!index && !op->first_block && leader_places(l) == 1) op->flags |= ARRAY_SEARCHES_ALL;
    if (index >= SEARCHED_RANGES && op != op->last_range) op->flags |= MYCEL_CALL_UNTRACED;
    for (uint32_t place = 0; place < leader_places(l); place++)
        if (leader_holder(l, place)->done == leader_last_step(l)) l->ranges->began_ns[place] = l->now_ns;
    cut->is_in_lockstep = partition && exchanges_bytes(op, partition);
    cut->has_checkpoint |= leader_guards_base(l) && leader_is_saving(l);
    // A cancellation within a later launch would run this one again.
    if (op == op->last_range && cut->has_checkpoint) leader_request_checkpoint(l);
}

void leader_note_part(struct leader *l, struct array_operation *op, uint32_t place, double took_ns)
{
    if (op->parts) op->parts[place].took_ns = took_ns;
    l->ranges->began_ns[place] = l->now_ns;
}

// ---- ranges that have run ----

static void add_subtotals(struct leader *l, struct array_operation *op)
{
    struct kernel_launch launch;
    check(leader_is_later_range(op) == (op->subtotals != NULL));  // invariant 2
    array_launch_describe(op, &launch);
    if (op->subtotals) array_totals_merge(&launch, op->totals, op->subtotals);
    if (!leader_follows_checkpoint(l, op)) {
        free(op->subtotals);
        op->subtotals = NULL;
    }
    if (op == op->last_range) {
        op->new_digest = array_totals_digest(&launch, op->totals, 0);
        return;
    }
    check(op->next->last_range == op->last_range && op->next->first_block == op->first_block + op->blocks);
    free(op->next->subtotals);
    op->next->subtotals = op->totals;
    op->totals = NULL;
}

// A list costs what its touched elements do, and these grow with the range.
void leader_finish_range(struct leader *l, struct array_operation *op)
{
    struct leader_cut *cut = op->last_range->cut;
    const double list_ns = (double)op->tally.size * (LIST_NS_PER_BYTE + 1 / leader_facts_at(l, 0)->bytes_per_ns);
    cut->pace.fixed_ns = fixed_ns(op, op->is_tallied) + list_ns;
    if (op->has_totals) {
        add_subtotals(l, op);
    } else {
        free(op->totals);
        op->totals = NULL;
    }
    if (cut->has_tallies) leader_finish_tallies(l, op);
}

void leader_time_launch(struct leader *l, struct array_operation *op)
{
    struct leader_code closed, *code = leader_code_of(l, op) ?: &closed;  // the caller may have closed the kernel
    if (!op->last_range) {
        code->mean_block_ns = (op->took_ns + 1) / leader_places(l) * spread_plan_speed(leader_spread(l)) / op->blocks;
        code->first_block_ns = 0;
        if ((double)op->slowest_ns > UNEVEN_RATIO * op->took_ns / leader_places(l))
            code->uneven_launches = UNEVEN_LAUNCHES;
        return;
    }
    struct leader_cut *cut = op->last_range->cut;
    if (op->parts) leader_measure_range(l, &cut->pace, op->parts, op == op->last_range);
    free(op->parts);
    op->parts = NULL;
    cut->took_ns += op->took_ns;
    cut->slowest_ns += op->slowest_ns;
    if (!leader_is_later_range(op)) code->first_block_ns = cut->pace.block_ns;
    if (op != op->last_range) return;
    code->mean_block_ns = cut->pace.work_ns / MAX(cut->pace.measured, 1);
    op->took_ns = cut->took_ns / MAX(cut->pace.measured, 1) * op->blocks;
    op->slowest_ns = cut->slowest_ns;
}

// ---- the launch that is being sent ----

bool leader_is_within_launch(const struct leader *l)
{
    return leader_log_next(l) && leader_is_later_range(leader_log_next(l));
}

// Of the range, and of all behind it.
static uint32_t blocks_from(const struct array_operation *op)
{
    return op->last_range->first_block + op->last_range->blocks - op->first_block;
}

bool leader_find_pace(const struct leader *l, struct spread_pace *pace)
{
    const struct array_operation *op = leader_log_next(l);
    if (!op || !op->last_range || !leader_places(l) || leader_is_repeating(l)) return false;
    *pace = op->last_range->cut->pace;
    pace->left = blocks_from(op);  // with the ranges that run again
    const struct leader_code *code = leader_code_of(l, op);
    return !code || !code->races_on_holders;
}

bool leader_guards_base(const struct leader *l)
{
    const struct array_operation *op = leader_log_next(l);
    return leader_is_within_launch(l) && writes_arrays(op) && !(op->flags & MYCEL_CALL_PROGRAM);
}

bool leader_defers_checkpoint(const struct leader *l)
{
    if (!leader_guards_base(l) || leader_coming_plan(l)) return false;
    return leader_log_next(l)->last_range->cut->pace.age_ns < GUARDED_LEAST_NS;
}

// ---- failures ----

bool leader_forgive_race(struct leader *l, const struct array_operation *op, const char *element)
{
    struct leader_code *code = leader_code_of(l, op);
    char text[ARRAY_WHY_SIZE];
    const bool needs_several = leader_spread(l)->forced > 1 || leader_largest_memory(l) < leader_open_bytes(l);
    const bool is_news = code && !code->races_on_holders;
    const struct array_operation *launch = op->last_range ? op->last_range : op;
    if (!(launch->flags & MYCEL_CALL_UNTRACED) || needs_several || !is_news) return false;
    code->races_on_holders = true;
    snprintf(text, sizeof text,
             "kernel %s" ARRAY_STAYS_BECAUSE
             "blocks on two holders give %s different values. Write each element in one block, or by atomics",
             op->code->bundle.signature.name, element);
    if (l->calls.warned) l->calls.warned(l->calls.context, ARRAY_WARNING_URGENT, text);
    return true;
}

static bool is_later_range_of(const struct array_operation *op, const struct array_operation *launch)
{
    return op && op->last_range == launch && leader_is_later_range(op);
}

bool leader_undo_ranges(struct leader *l)
{
    const struct array_operation *pending = leader_log_pending(l);
    if (!pending || !leader_is_later_range(pending)) return true;
    const struct array_operation *launch = pending->last_range;
    leader_roll_back(l);
    if (!writes_arrays(launch) || !is_later_range_of(leader_log_unsaved(l), launch)) return true;
    if (is_later_range_of(leader_log_oldest(l), launch)) return false;
    leader_return_to_base(l);
    return true;
}

static void make_whole(struct array_operation *op)
{
    op->blocks = op->cut->pace.blocks;
    op->first_block = op->cut->first_block;
    op->flags &= ~(ARRAY_IS_RANGE | ARRAY_SEARCHES_ALL);
    op->last_range = NULL;
    op->is_tallied = op->awaits_tally = false;
    tally_free(&op->subtally);
    free(op->cut);
    free(op->parts);
    free(op->subtotals);
    op->cut = NULL;
    op->parts = NULL;
    op->subtotals = NULL;
}

struct array_operation *leader_join_ranges(struct leader *l, struct array_operation *taken)
{
    for (struct array_operation **at = &taken, *op; (op = *at);) {
        if (leader_is_early_range(op)) {
            *at = op->next;
            array_operation_free(op);
            continue;
        }
        if (op->last_range) make_whole(op);
        at = &op->next;
    }
    for (struct array_operation *op = leader_log_oldest(l); op; op = op->next) {
        if (!op->last_range || op->last_range->cut) continue;
        op->kind = ARRAY_MARK;  // an event that nobody reads
        op->is_saved = true;
        op->has_totals = false;
        op->last_range = NULL;
    }
    return taken;
}

bool leader_find_progress(const struct leader *l, double *part, double *rest_ns)
{
    const struct array_operation *op = leader_log_pending(l);
    if (!op || !op->last_range || !leader_places(l)) return false;
    const struct spread_pace *pace = &op->last_range->cut->pace;
    *part = 1 - (double)blocks_from(op) / pace->blocks;
    *rest_ns = blocks_from(op) * pace->block_ns / spread_plan_speed(leader_spread(l));
    return pace->block_ns > 0;
}
