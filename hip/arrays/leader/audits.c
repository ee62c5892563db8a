// Intervals and their audits (audits.h): where an interval ends, whether it is audited, and the run that repeats it.
#include "hip/arrays/leader/audits.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "hip/arrays/leader/audits_state.h"
#include "hip/arrays/leader/checkpoints.h"
#include "hip/arrays/leader/directory.h"
#include "hip/arrays/leader/launches.h"
#include "hip/arrays/leader/log.h"
#include "hip/arrays/leader/plan.h"
#include "hip/arrays/leader/ranges.h"
#include "hip/arrays/leader/steps.h"
#include "core/blake2b.h"
#include "core/check.h"
#include "hip/user/compiler/queued.h"

enum {
    PASSES_WANTED = 2,  // of a device before the loop ends, since its first audit may be of one small launch
    UNFIXED_TRAITS = KERNEL_TRAIT_SHOWS_ORDER | KERNEL_TRAIT_READS_CLOCK,
};

struct leader_audit *leader_audit_new(void)
{
    return calloc(1, sizeof(struct leader_audit));
}

void leader_audit_clear(struct leader *l)
{
    free(l->audit->devices);
    free(l->audit->dispute);
}

static struct audit_device *device_at(const struct leader *l, const struct audit_run *run, uint32_t place)
{
    return &l->audit->devices[run->devices[place]];
}

// ---- the choice ----

static uint32_t draw_below(struct leader *l, uint32_t bound)
{
    struct leader_audit *a = l->audit;
    struct blake2b state = blake2b_begin();
    uint8_t hash[32];
    uint64_t number;
    a->draws++;
    blake2b_add(&state, l->secret, sizeof l->secret);
    blake2b_add(&state, &a->draws, sizeof a->draws);
    blake2b_end(&state, hash);
    memcpy(&number, hash, sizeof number);
    return (uint32_t)(number % bound);
}

// All shares of an interval are audited together, so the least trusted device sets the size.
static uint32_t group_size(const struct leader *l)
{
    const struct leader_audit *a = l->audit;
    uint32_t size = a->audits_all ? 1 : AUDIT_UNIT;
    for (uint32_t place = 0; place < a->run.plan.count; place++) {
        const struct audit_device *d = device_at(l, &a->run, place);
        const bool is_idle = a->run.has_launch && a->run.work[place] != AUDIT_LAUNCHES;
        if (!is_idle) size = MIN(size, standing_group_size(d->member.standing, l->audit_rate));
    }
    return size;
}

// The first group begins at a secret position, so a holder that counts intervals doesn't know where groups end.
static bool choose_interval(struct leader *l)
{
    struct leader_audit *a = l->audit;
    const uint32_t size = group_size(l);
    if (a->position == a->group_size || size < a->group_size) {
        a->position = a->group_size ? 0 : draw_below(l, size);
        a->group_size = size;
        a->chosen = draw_below(l, size);
    }
    return a->position++ == a->chosen;
}

static bool is_audit_certain(const struct leader *l)
{
    return l->audit->is_owed || group_size(l) == 1;
}

static bool awaits_conclusion(const struct leader *l)
{
    return leader_log_next(l) && leader_log_next(l)->concludes && !leader_is_delivered(l, leader_log_next(l));
}

static bool has_unfixed_bits(const struct array_operation *op)
{
    return !op->keeps_order && op->kind == ARRAY_LAUNCH && op->code->traits & UNFIXED_TRAITS;
}

// Only a launch that can be audited gives a later interval the last audit.
static bool has_further_launch(const struct leader *l)
{
    for (const struct array_operation *op = leader_log_next(l); op; op = op->next)
        if (op->kind == ARRAY_LAUNCH && !leader_is_later_range(op)) return !has_unfixed_bits(op);
    return false;
}

bool leader_wants_last_audit(const struct leader *l)
{
    const struct audit_run *run = &l->audit->run;
    for (uint32_t place = 0; place < run->plan.count; place++)
        if (run->work[place] == AUDIT_LAUNCHES && device_at(l, run, place)->passes < PASSES_WANTED) return true;
    return false;
}

// Invariant 1. An interval with a launch without fixed bits leaves its audit to the next one without.
static bool decide_audit(struct leader *l)
{
    struct leader_audit *a = l->audit;
    const struct audit_run *run = &a->run;
    check(a->is_sealed && leader_confirmed_step(l) == leader_last_step(l));
    if (run->has_new_work || run->changed[0]) return !run->has_unfixed_launch;
    if (!run->has_launch) return false;
    const bool may_be_last = awaits_conclusion(l) || leader_has_been_idle(l) || !has_further_launch(l);
    a->is_owed |= choose_interval(l);
    const bool is_wanted = a->is_owed || leader_must_move_base(l) || (may_be_last && leader_wants_last_audit(l));
    return is_wanted && !run->has_unfixed_launch;
}

// ---- the record of a run ----

void leader_begin_interval(struct leader *l)
{
    struct leader_audit *a = l->audit;
    if (!l->audit_rate) return;
    a->run = (struct audit_run){.plan = leader_spread(l)->plan, .terms = leader_partition_terms(l)};
    for (uint32_t place = 0; place < leader_places(l); place++) a->run.devices[place] = leader_holder(l, place)->device;
    for (struct leader_entry *e = NULL; (e = leader_next_entry(l, e));) {
        e->needs_seal = e->needs_probe = false;
    }
    a->is_sealed = a->has_epoch = a->has_passed = false;
    if (a->state == AUDIT_REPEATING) return;
    a->state = AUDIT_OPEN;
    a->held = NULL;
    a->resumed.count = 0;
}

void leader_note_result(struct leader *l, struct leader_entry *e)
{
    if (!e->needs_seal) l->audit->run.sealed_bytes += e->array->memory.size;
    e->needs_seal = e->needs_probe = true;
}

static void send_probe(struct leader *l, uint32_t slot)
{
    for (struct leader_entry *e = NULL; (e = leader_next_entry(l, e));) {
        if (e->state != ENTRY_LOADED || !(slot == AUDIT_SEAL ? e->needs_seal : e->needs_probe)) continue;
        leader_tell_holders(l, (struct array_message){MESSAGE_DIGEST, .digest = {e->array->number}});
        if (slot != AUDIT_SEAL) e->needs_probe = false;
    }
    leader_tell_holders(l, (struct array_message){MESSAGE_PROBE, .probe = {slot}});
    l->audit->probes++;
}

bool leader_take_probe(struct leader *l, struct leader_rank *p, const struct array_message *message)
{
    struct leader_audit *a = l->audit;
    const uint64_t slot = message->probed.slot;
    if (p->probed == a->probes || slot > AUDIT_SEAL) return false;
    p->probed++;
    a->run.subtotals += message->probed.subtotals;
    if (slot == AUDIT_SEAL)
        a->run.seal += message->probed.bytes;
    else if (a->dispute)
        leader_trace(l, (uint32_t)slot, p,
                     (struct audit_digests){message->probed.bytes, message->probed.work, message->probed.subtotals});
    else
        a->run.probes += message->probed.bytes;
    return true;
}

void leader_note_value(struct leader *l, struct array_operation *op, const struct leader_rank *sender, uint64_t digest)
{
    op->new_digest += digest;
    l->audit->run.values += digest;
    if (l->audit->dispute) leader_trace(l, op->slot, sender, (struct audit_digests){digest, digest, 0});
}

uint64_t leader_value_key(const struct leader *l, const struct array_operation *op)
{
    uint64_t key;
    memcpy(&key, l->secret, sizeof key);
    return key + op->position;
}

// ---- the end of an interval ----

static bool gives_new_value(const struct leader *l, const struct array_operation *op)
{
    if (leader_is_early_range(op)) return false;
    return !leader_is_delivered(l, op) && (op->has_totals || (op->kind == ARRAY_READ && !op->is_saved));
}

static bool is_new_to(const struct audit_device *d, const struct array_operation *op)
{
    return op->kind == ARRAY_LAUNCH ? !d->passes : !d->has_passed;
}

// All holders count for a fill or a copy. `partition` NULL: so they do for a launch.
static bool takes_part(const struct leader *l, const struct array_operation *op,
                       const struct array_partition *partition, uint32_t place)
{
    if (!partition || op->kind != ARRAY_LAUNCH) return true;
    for (uint32_t pass = 0; pass < partition->passes; pass++)
        if (partition->shares[(size_t)pass * leader_places(l) + place].count) return true;
    return false;
}

static bool is_new_work(const struct leader *l, const struct array_operation *op,
                        const struct array_partition *partition)
{
    for (uint32_t place = 0; place < leader_places(l); place++)
        if (is_new_to(device_at(l, &l->audit->run, place), op) && takes_part(l, op, partition, place)) return true;
    return false;
}

// Work that will be audited shares no interval with a launch without fixed bits.
static bool needs_new_interval(const struct leader *l, const struct array_operation *op,
                               const struct array_partition *partition)
{
    const struct audit_run *run = &l->audit->run;
    if (has_unfixed_bits(op)) {
        if (run->has_new_work || run->changed[0]) return true;
        return run->has_launch && !run->has_unfixed_launch && is_audit_certain(l);
    }
    return run->has_unfixed_launch &&
           (is_new_work(l, op, partition) || (op->kind == ARRAY_LAUNCH && is_audit_certain(l)));
}

bool leader_may_send(struct leader *l, const struct array_operation *op)
{
    struct leader_audit *a = l->audit;
    check(!a->outvoted_holders);  // invariant 7
    if (!l->audit_rate || leader_is_midway(l)) return true;
    // Only a launch needs its partition for that. A fill or copy may replace an array, which then isn't loaded.
    const bool is_transfer = op->kind == ARRAY_FILL || op->kind == ARRAY_COPY;
    if ((is_transfer && needs_new_interval(l, op, NULL)) || (awaits_conclusion(l) && a->run.operations)) {
        a->state = AUDIT_CLOSING;
        return false;
    }
    // Whether a value is held depends on those that the log repeats in front of it (invariant 5).
    const bool is_log_running = leader_log_flight(l).count && leader_is_delivered(l, leader_log_running(l));
    return !(gives_new_value(l, op) && is_log_running);
}

static void name_skipped_kernel(struct leader *l, const struct array_operation *op)
{
    struct leader_code *code = leader_code_of(l, op);
    char text[ARRAY_WHY_SIZE];
    if (code->is_named_as_skipped || !l->calls.warned) return;
    code->is_named_as_skipped = true;
    snprintf(text, sizeof text, "audits skip the launches of kernel %s: its bits aren't fixed, since it %s",
             op->code->bundle.signature.name,
             op->code->traits & KERNEL_TRAIT_READS_CLOCK ? "reads the clock" : "shows the order of its threads");
    l->calls.warned(l->calls.context, ARRAY_WARNING_PLAIN, text);
}

// Invariants 3 and 8. False: no memory.
static bool keep_division(struct leader *l, struct array_operation *op, const struct array_partition *partition)
{
    free(op->division);
    op->division = NULL;
    if (!partition || !(partition->is_whole || op->has_totals || op->last_range)) return true;
    op->division = malloc(partition_division_size(leader_shares(l)));
    if (op->division) memcpy(op->division, partition->division, partition_division_size(leader_shares(l)));
    l->audit->run.excludes_gpus |= !partition->has_ranges;
    return op->division;
}

bool leader_admit_work(struct leader *l, struct array_operation *op, const struct array_partition *partition)
{
    struct leader_audit *a = l->audit;
    struct audit_run *run = &a->run;
    if (!l->audit_rate) return true;
    if (needs_new_interval(l, op, partition)) {
        check(a->state == AUDIT_OPEN && op->kind == ARRAY_LAUNCH);
        a->state = AUDIT_CLOSING;
        return false;
    }
    if (a->state == AUDIT_OPEN && !keep_division(l, op, partition)) {
        l->has_failed = true;
        return false;
    }
    const bool repeats_blocks = partition && op->division && leader_repeats_shares(l);
    if (repeats_blocks && !a->dispute && !leader_has_gpus(l))
        check(memcmp(partition->division, op->division, partition_division_size(leader_shares(l))) ==
              0);  // invariant 8
    const bool is_fixed = !has_unfixed_bits(op);
    if (!is_fixed) name_skipped_kernel(l, op);
    // A later operation could overwrite a wrong result, so a probe follows each new device's first launch.
    const uint8_t work = is_fixed && op->kind == ARRAY_LAUNCH ? AUDIT_LAUNCHES : AUDIT_TRANSFERS;
    bool is_first = false;
    for (uint32_t place = 0; place < leader_places(l); place++) {
        if (run->work[place] >= work || !takes_part(l, op, partition, place)) continue;
        is_first |= work == AUDIT_LAUNCHES && is_new_to(device_at(l, run, place), op);
        run->work[place] = work;
    }
    if (a->state == AUDIT_OPEN) op->is_probed = is_first;
    run->has_work = true;
    run->has_launch |= work == AUDIT_LAUNCHES;
    run->ends_launch |= work == AUDIT_LAUNCHES && !leader_is_early_range(op);
    run->has_unfixed_launch |= !is_fixed;
    run->has_new_work |= is_fixed && is_new_work(l, op, partition);
    return true;
}

void leader_note_sent(struct leader *l, struct array_operation *op)
{
    struct leader_audit *a = l->audit;
    struct audit_run *run = &a->run;
    if (!l->audit_rate) return;
    const uint32_t index = run->operations++;
    run->peak_bytes = MAX(run->peak_bytes, leader_open_bytes(l));
    op->slot = a->dispute ? leader_slot_of(l, index) : 0;
    const bool ends_slot =
        a->dispute && (run->operations == a->original.operations || leader_slot_of(l, index + 1) != op->slot);
    if (a->dispute ? ends_slot : op->is_probed) send_probe(l, op->slot);
    if (a->state != AUDIT_OPEN || !gives_new_value(l, op) || !(run->has_new_work || run->changed[0])) return;
    check(!run->has_unfixed_launch);
    a->held = op;
    a->state = AUDIT_CLOSING;
}

// True: the run has ended, and all its digests are there.
static bool seal_run(struct leader *l)
{
    struct leader_audit *a = l->audit;
    if (!a->is_sealed) {
        a->is_sealed = true;
        a->run.seal = 0;
        send_probe(l, AUDIT_SEAL);
        (void)leader_step(l, NULL);
    }
    const bool has_finished = !leader_log_flight(l).count || (leader_log_running(l) == a->held && !a->held->answers);
    if (leader_confirmed_step(l) < leader_last_step(l) || !has_finished || leader_is_saving(l)) return false;
    for (uint32_t place = 0; place < leader_places(l); place++) {
        struct leader_rank *p = leader_holder(l, place);
        if (p->probed == a->probes) continue;
        p->is_garbled = true;
        leader_dismiss(l, p, "left out a digest");
        return false;
    }
    return true;
}

static bool close_interval(struct leader *l)
{
    struct leader_audit *a = l->audit;
    if (!seal_run(l)) return a->state == AUDIT_OPEN;
    if (a->run.has_work && leader_awaits_keepers(l) && !a->run.has_new_work) return false;
    if (!decide_audit(l)) {
        check(!a->held && !a->run.has_new_work && !a->run.changed[0]);
        for (uint32_t place = 0; place < a->run.plan.count; place++)
            device_at(l, &a->run, place)->has_unaudited_work |= a->run.work[place] != AUDIT_NO_WORK;
        a->state = AUDIT_CLOSED;
        return true;
    }
    a->original = a->run;
    a->last_position = leader_log_sent(l)->position;
    a->resumed = leader_coming_plan(l) ? *leader_coming_plan(l) : leader_spread(l)->plan;
    a->resumes_old_plan = !leader_coming_plan(l);
    a->called_ns = l->now_ns;
    a->state = AUDIT_REPEATING;
    return true;
}

// Without a checkpoint the interval goes on, with the holders that it has now.
static bool save_interval(struct leader *l)
{
    struct leader_audit *a = l->audit;
    const struct spread_plan resumed = a->resumed;
    if (awaits_conclusion(l)) return leader_send_next(l);
    const enum leader_start start = leader_begin_checkpoint(l);
    if (start == START_MADE && resumed.count) leader_propose_plan(l, &resumed, a->resumes_old_plan);
    if (start != START_IS_IMPOSSIBLE) return start == START_MADE;
    if (leader_coming_plan(l) && leader_begin_epoch(l)) return true;
    if (a->run.has_unfixed_launch) {
        l->lack = LACKS_STORAGE;
        return false;
    }
    a->state = AUDIT_OPEN;
    a->is_sealed = a->has_passed = false;
    a->resumed.count = 0;
    return true;
}

// ---- the repetition ----

static void pass_audit(struct leader *l)
{
    struct leader_audit *a = l->audit;
    for (uint32_t place = 0; place < a->original.plan.count; place++) {
        struct audit_device *d = device_at(l, &a->original, place);
        d->has_passed |= a->original.work[place] != AUDIT_NO_WORK;
        if (a->original.work[place] != AUDIT_LAUNCHES) continue;
        d->passes += a->original.ends_launch;  // so all ranges of its first launch are audited
        d->member.standing.confirmed += d->member.standing.confirmed < UINT32_MAX;
        d->has_unaudited_work = d->is_buried = false;
        leader_tell_outcome(l, a->original.devices[place], WARM_AUDIT_PASSED);
    }
    l->counts.audits++;
    a->undecided = 0;
    a->is_owed &= !a->original.has_launch;
    if (a->run.changed[0]) {
        leader_explain_change(l, a->run.changed, a->failure);
        return;
    }
    a->run.has_new_work = false;
    a->has_passed = true;
    a->held = NULL;
    a->state = AUDIT_CLOSED;
}

// False: the leader lacks members for it.
static bool begin_run(struct leader *l)
{
    struct leader_audit *a = l->audit;
    struct spread_plan plan;
    if (a->dispute && !leader_plan_trace(l, &plan)) return !a->dispute;
    if (!a->dispute && !leader_plan_auditors(l, (const struct audit_run *[]){&a->original, NULL}, -1, &plan)) {
        l->lack = LACKS_AUDITORS;
        return false;
    }
    leader_propose_plan(l, &plan, false);
    check(leader_begin_epoch(l));
    a->has_epoch = true;
    for (uint32_t place = 0; !a->dispute && place < MIN(plan.count, a->original.plan.count); place++)
        check(!leader_are_one_member(l, a->run.devices[place], a->original.devices[place]));  // invariant 3
    if (a->dispute) leader_begin_trace(l);
    return true;
}

static bool repeat_interval(struct leader *l)
{
    struct leader_audit *a = l->audit;
    if (!a->has_epoch || leader_coming_plan(l)) return begin_run(l);
    leader_keep_holders(l);
    if (leader_log_next(l) && leader_log_next(l)->position <= a->last_position)
        return (!leader_has_fault(l) && leader_send_next(l)) || leader_coming_plan(l) || l->has_failed;
    if (!seal_run(l)) return !a->has_epoch;
    check(a->run.operations == a->original.operations && !a->run.has_unfixed_launch);  // invariant 4
    const bool has_same_blocks = leader_repeats_shares(l) && !(a->original.excludes_gpus && leader_has_gpus(l));
    const bool subtotals_differ = has_same_blocks && a->run.subtotals != a->original.subtotals;
    const bool agrees =
        leader_have_one_result(&a->run, &a->original) && a->run.probes == a->original.probes && !subtotals_differ;
    a->has_epoch = false;
    if (a->dispute)
        leader_end_trace(l);
    else if (agrees)
        pass_audit(l);
    else
        leader_open_dispute(l);
    return true;
}

// ---- for the rest of the leader ----

struct leader_interval leader_interval(const struct leader *l)
{
    const struct leader_audit *a = l->audit;
    if (!l->audit_rate) return (struct leader_interval){0};
    return (struct leader_interval){.is_open = a->state == AUDIT_OPEN,
                                    .is_unaudited = !a->has_passed && (leader_log_saved(l) || a->run.has_work),
                                    .has_new_work = a->run.has_new_work,
                                    .has_first_launch = a->run.has_new_work && a->run.has_launch,
                                    .has_changed_value = a->run.changed[0],
                                    .sealed_bytes = a->run.sealed_bytes};
}

bool leader_is_sealing(const struct leader *l)
{
    return l->audit->state == AUDIT_CLOSING && !l->audit->held;
}

bool leader_is_repeating(const struct leader *l)
{
    return l->audit->state == AUDIT_REPEATING;
}

bool leader_has_dispute(const struct leader *l)
{
    return l->audit->dispute;
}

bool leader_has_failed_audit(const struct leader *l)
{
    return l->audit->failure[0];
}

uint64_t leader_probe_count(const struct leader *l)
{
    return l->audit->probes;
}

bool leader_holds_back(const struct leader *l, const struct array_operation *op)
{
    return op == l->audit->held;
}

bool leader_audit_change(struct leader *l, const char name[2 * KERNEL_NAME_SIZE])
{
    struct audit_run *run = &l->audit->run;
    if (!l->audit_rate || run->has_unfixed_launch) return false;
    if (!run->changed[0]) memcpy(run->changed, name, sizeof run->changed);
    return true;
}

void leader_close_interval(struct leader *l)
{
    l->audit->state = AUDIT_CLOSING;
}

bool leader_have_one_result(const struct audit_run *a, const struct audit_run *b)
{
    return a->values == b->values && a->seal == b->seal;
}

bool leader_repeats_shares(const struct leader *l)
{
    return l->audit->state == AUDIT_REPEATING &&
           leader_have_same_shares(&leader_spread(l)->plan, &l->audit->original.plan);
}

bool leader_is_auditing(const struct leader *l)
{
    const struct leader_audit *a = l->audit;
    return a->state != AUDIT_OPEN || a->failure[0] || l->audit->outvoted_holders;
}

bool leader_advance_audit(struct leader *l)
{
    struct leader_audit *a = l->audit;
    if (l->audit->outvoted_holders) return leader_dismiss_outvoted(l);
    if (a->failure[0]) {
        char why[ARRAY_WHY_SIZE];
        const bool fails_all_arrays = a->fails_all_arrays;
        memcpy(why, a->failure, sizeof why);
        a->failure[0] = 0;
        a->fails_all_arrays = false;
        leader_fail_log(l, fails_all_arrays, why);
        return true;
    }
    if (a->state == AUDIT_CLOSING) return close_interval(l);
    if (a->state == AUDIT_REPEATING) return repeat_interval(l);
    return !(awaits_conclusion(l) && leader_awaits_receipt(l)) && save_interval(l);
}

void leader_abandon_audit(struct leader *l)
{
    struct leader_audit *a = l->audit;
    if (a->state != AUDIT_REPEATING) return;
    if (a->dispute) {
        leader_give_up_dispute(l, "it was interrupted");
        return;
    }
    a->state = AUDIT_OPEN;
    leader_roll_back(l);
}
