// Disputes (audits.h): the traced runs that bisect a difference, the vote, and its consequences.
//
// A traced run sorts its operations into *slots*, and a probe ends each slot. The sum of all holders' digests doesn't
// depend on the plan, so it shows the first slot that differs. With equal shares, so do the subtotals. Each holder also
// gives a digest of its own work: the changes that its blocks have made, wherever they lie. All traced runs partition
// their launches alike, so if that slot has one operation, these digests show whose share differs.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "hip/arrays/common/digest.h"
#include "hip/arrays/leader/audits.h"
#include "hip/arrays/leader/audits_state.h"
#include "hip/arrays/leader/directory.h"
#include "hip/arrays/leader/log.h"
#include "hip/arrays/leader/plan.h"
#include "core/check.h"

enum {
    ROUNDS_MOST = 6,     // of bisection; a fault that comes only at times may move from round to round
    UNDECIDED_MOST = 8,  // disputes in a row, after which the loop fails
    NAMES_SIZE = 160,
    WHERE_SIZE = 4 * KERNEL_NAME_SIZE + 32,
};

enum trace_name { BY_HOLDERS, BY_AUDITORS, BY_THIRD, TRACES };

struct audit_trace {
    struct audit_run run;
    uint64_t sums[AUDIT_SLOTS], subtotals[AUDIT_SLOTS];
    uint64_t work[AUDIT_SLOTS][ARRAY_HOLDERS_MAX];
};

struct audit_dispute {
    struct audit_run repetition;
    enum trace_name next;    // that is running, or to begin
    uint32_t begin, stride;  // of the window, in operations: it has AUDIT_PROBES slots from `begin` on
    uint32_t rounds;
    struct partition_terms terms;  // of all traced runs, as far as possible those of the original one
    uint64_t conditions;           // at the beginning of the round
    uint32_t place;                // that needs a third member
    struct audit_trace traces[TRACES];
};

// ---- slots ----

uint16_t leader_slot_of(const struct leader *l, uint32_t index)
{
    const struct audit_dispute *d = l->audit->dispute;
    return index < d->begin ? 0 : (uint16_t)MIN(1 + (index - d->begin) / d->stride, AUDIT_SLOTS - 1);
}

// The indices of a slot's operations. AUDIT_SLOTS stands for the whole interval.
static struct kernel_range operations_of(const struct leader *l, uint32_t slot)
{
    const struct audit_dispute *d = l->audit->dispute;
    const uint64_t all = l->audit->original.operations;
    if (slot == AUDIT_SLOTS) return (struct kernel_range){0, all};
    const uint64_t begin = slot ? d->begin + (uint64_t)(slot - 1) * d->stride : 0;
    const uint64_t end = slot + 1 < AUDIT_SLOTS ? d->begin + (uint64_t)slot * d->stride : all;
    return (struct kernel_range){MIN(begin, all), MIN(end, all)};
}

static bool has_one_operation(const struct leader *l, uint32_t slot)
{
    const struct kernel_range r = operations_of(l, slot);
    return slot < AUDIT_SLOTS && r.end - r.begin == 1;
}

static void set_window(struct audit_dispute *d, struct kernel_range r)
{
    d->begin = (uint32_t)r.begin;
    d->stride = (uint32_t)MAX(howmany(r.end - r.begin, AUDIT_PROBES), 1);
    d->next = BY_HOLDERS;
}

static bool differ_in(const struct audit_trace *a, const struct audit_trace *b, uint32_t slot)
{
    const bool has_same_shares = leader_have_same_shares(&a->run.plan, &b->run.plan);
    return a->sums[slot] != b->sums[slot] || (has_same_shares && a->subtotals[slot] != b->subtotals[slot]);
}

// The first slot in which so many traces don't all agree. AUDIT_SLOTS: there is none.
static uint32_t first_difference(const struct audit_dispute *d, uint32_t traces)
{
    for (uint32_t slot = 0; slot < AUDIT_SLOTS; slot++)
        for (uint32_t k = 1; k < traces; k++)
            if (differ_in(&d->traces[k], d->traces, slot)) return slot;
    return AUDIT_SLOTS;
}

// ---- words ----

// "launch 7 of kernel heat", or "the work from ... to ...".
static void name_slot(const struct leader *l, uint32_t slot, char text[WHERE_SIZE])
{
    const struct kernel_range r = operations_of(l, slot);
    char first[2 * KERNEL_NAME_SIZE] = "", last[2 * KERNEL_NAME_SIZE] = "";
    uint64_t index = 0;
    for (const struct array_operation *op = leader_log_unsaved(l); op && index < r.end; op = op->next) {
        if (op->kind >= ARRAY_RESERVE || op->is_saved) continue;
        const bool is_named = index++ >= r.begin && (op->kind == ARRAY_LAUNCH || r.end - r.begin == 1);
        if (is_named) array_operation_name(op, first[0] ? last : first);
    }
    if (last[0])
        snprintf(text, WHERE_SIZE, "the work from %s to %s", first, last);
    else
        snprintf(text, WHERE_SIZE, "%s", first[0] ? first : "a fill or a copy");
}

// Appends a word to a list, unless it is there already. A list that is full ends with dots.
static void list_word(char list[NAMES_SIZE], const char *word)
{
    const size_t used = strlen(list), size = strlen(word);
    for (const char *at = list; size && (at = strstr(at, word)); at++)
        if ((at == list || at[-1] == ' ') && (!at[size] || at[size] == ',')) return;
    if (used + size + sizeof ", , ..." <= NAMES_SIZE)
        snprintf(list + used, NAMES_SIZE - used, "%s%s", used ? ", " : "", word);
    else if (list[used - 1] != '.')
        snprintf(list + used, NAMES_SIZE - used, ", ...");
}

static void list_members(const struct leader *l, const struct audit_run *run, char list[NAMES_SIZE])
{
    for (uint32_t place = 0; place < run->plan.count; place++)
        list_word(list, l->audit->devices[run->devices[place]].member.name);
}

static void report(const struct leader *l, const char *text)
{
    if (l->calls.reported) l->calls.reported(l->calls.context, text);
}

void leader_explain_change(const struct leader *l, const char *operation, char why[ARRAY_WHY_SIZE])
{
    const struct leader_audit *a = l->audit;
    char outvoted[NAMES_SIZE] = "";
    for (uint32_t k = 0; k < a->device_count; k++)
        if (a->devices[k].is_outvoted) list_word(outvoted, a->devices[k].member.name);
    snprintf(why, ARRAY_WHY_SIZE,
             "a value that the program has already read has changed: %s gave another result when it ran again%s%s%s",
             operation, outvoted[0] ? " without " : "", outvoted,
             outvoted[0] ? "; run the program again"
                         : "; a member has computed wrongly, or a kernel has a race (MYCEL_RACES=all)");
}

// ---- ends of a dispute ----

// The loop goes back to its last audited state.
static void close_dispute(struct leader *l)
{
    struct leader_audit *a = l->audit;
    free(a->dispute);
    a->dispute = NULL;
    a->state = AUDIT_OPEN;
    for (uint32_t k = 0; k < a->device_count; k++) a->devices[k].has_unaudited_work = false;
    leader_return_to_base(l);
}

// Begins a text with the launch that differs, and the members that have run it.
static int describe_difference(const struct leader *l, char text[ARRAY_WHY_SIZE])
{
    const struct audit_dispute *d = l->audit->dispute;
    const bool is_traced = d->next == BY_THIRD;
    char where[WHERE_SIZE], members[NAMES_SIZE] = "";
    name_slot(l, is_traced ? first_difference(d, 2) : AUDIT_SLOTS, where);
    list_members(l, &l->audit->original, members);
    list_members(l, &d->repetition, members);
    return snprintf(text, ARRAY_WHY_SIZE, "an audit found that %s gave different bits on the members %s", where,
                    members);
}

// Somebody is wrong, and may be again. So nothing since the base counts, and no later interval goes unaudited.
void leader_give_up_dispute(struct leader *l, const char *cause)
{
    struct leader_audit *a = l->audit;
    char text[ARRAY_WHY_SIZE];
    const size_t used = MIN((size_t)describe_difference(l, text), sizeof text - 1);
    a->audits_all = true;
    if (++a->undecided < UNDECIDED_MOST) {
        snprintf(text + used, sizeof text - used,
                 ", and has no verdict, since %s; the loop goes back to its last audited state, and audits all from "
                 "now on",
                 cause);
        report(l, text);
    } else {
        snprintf(text + used, sizeof text - used, "; %d audits in a row had no verdict, the last since %s",
                 UNDECIDED_MOST, cause);
        memcpy(a->failure, text, sizeof text);
    }
    close_dispute(l);
}

void leader_fail_dispute(struct leader *l, const char *cause)
{
    char *why = l->audit->failure;
    if (!l->audit->dispute) return;
    const size_t used = MIN((size_t)describe_difference(l, why), ARRAY_WHY_SIZE - 1);
    snprintf(why + used, ARRAY_WHY_SIZE - used, ", and %s", cause);
    l->audit->audits_all = true;
    close_dispute(l);
}

// The devices at these places of a run, which are all of one member, were outvoted by the `voters`.
static void give_verdict(struct leader *l, const struct audit_run *run, struct kernel_range places, uint32_t slot,
                         const char *voters)
{
    struct leader_audit *a = l->audit;
    const char *name = a->devices[run->devices[places.begin]].member.name;
    char where[WHERE_SIZE], devices[NAMES_SIZE] = "", text[ARRAY_WHY_SIZE];
    bool is_buried = false;
    for (uint64_t place = places.begin; place < places.end; place++) {
        struct audit_device *d = &a->devices[run->devices[place]];
        d->is_outvoted = true;
        is_buried |= d->is_buried;
        list_word(devices, d->member.device);
        leader_tell_outcome(l, run->devices[place], WARM_AUDIT_OUTVOTED);
    }
    name_slot(l, slot, where);
    snprintf(text, sizeof text, "%s computed wrongly on %s %s: %s gave other bits there than on %s; %s", name,
             places.end - places.begin > 1 ? "one of its devices" : "its device", devices, where, voters,
             is_buried ? "its earlier work is no longer in the log, so run the program again"
                       : "the loop goes back to its last audited state, and goes on without that member");
    if (is_buried)
        memcpy(a->failure, text, sizeof text);
    else
        report(l, text);
    a->fails_all_arrays = is_buried;
    l->counts.verdicts++;
    a->undecided = 0;
    a->audits_all = false;
    l->audit->outvoted_holders = 1;  // leader_dismiss_outvoted counts them
    close_dispute(l);
    check(!leader_log_saved(l) && (!is_buried || a->failure[0]));  // invariant 6
}

// ---- the vote ----

// The index of the number that differs from two equal ones. TRACES: there is no such.
static uint32_t find_odd_one(const uint64_t numbers[TRACES])
{
    for (uint32_t k = 0; k < TRACES; k++) {
        const uint64_t next = numbers[(k + 1) % TRACES], last = numbers[(k + 2) % TRACES];
        if (next == last && numbers[k] != next) return k;
    }
    return TRACES;
}

static bool are_partitioned_alike(const struct audit_dispute *d, uint32_t traces)
{
    for (uint32_t k = 1; k < traces; k++)
        if (!leader_have_same_shares(&d->traces->run.plan, &d->traces[k].run.plan)) return false;
    return true;
}

// True: the dispute has ended.
static bool vote_on_shares(struct leader *l, uint32_t slot)
{
    const struct audit_trace *t = l->audit->dispute->traces;
    for (uint32_t place = 0; place < t->run.plan.count; place++) {
        const uint64_t work[] = {t[0].work[slot][place], t[1].work[slot][place], t[2].work[slot][place]};
        const uint32_t odd = find_odd_one(work);
        if (odd == TRACES) continue;
        const uint32_t one = t[(odd + 1) % TRACES].run.devices[place], other = t[(odd + 2) % TRACES].run.devices[place];
        char voters[NAMES_SIZE];
        if (leader_are_one_member(l, one, other)) continue;
        snprintf(voters, sizeof voters, "%s and %s", l->audit->devices[one].member.name,
                 l->audit->devices[other].member.name);
        give_verdict(l, &t[odd].run, (struct kernel_range){place, place + 1}, slot, voters);
        return true;
    }
    return false;
}

// A whole run that was wrong shows who is, if it had only one member. True: the dispute has ended.
static bool blame_run(struct leader *l, const struct audit_run *wrong, uint32_t trace, uint32_t slot)
{
    const struct audit_trace *t = l->audit->dispute->traces;
    char voters[NAMES_SIZE] = "";
    for (uint32_t place = 1; place < wrong->plan.count; place++)
        if (!leader_are_one_member(l, wrong->devices[0], wrong->devices[place])) return false;
    for (uint32_t k = 1; k < TRACES; k++) list_members(l, &t[(trace + k) % TRACES].run, voters);
    give_verdict(l, wrong, (struct kernel_range){0, wrong->plan.count}, slot, voters);
    return true;
}

// The traced runs agree, so the fault has come only in the original run, or in the repetition.
static void vote_on_first_runs(struct leader *l)
{
    const struct audit_dispute *d = l->audit->dispute;
    const struct audit_run *const runs[] = {[BY_HOLDERS] = &l->audit->original, [BY_AUDITORS] = &d->repetition};
    for (uint32_t k = BY_HOLDERS; k <= BY_AUDITORS; k++)
        if (!leader_have_one_result(runs[k], &d->traces[BY_THIRD].run) && blame_run(l, runs[k], k, AUDIT_SLOTS)) return;
    leader_give_up_dispute(l, "the difference didn't come again");
}

static void vote(struct leader *l)
{
    const struct audit_dispute *d = l->audit->dispute;
    const uint32_t slot = first_difference(d, TRACES);
    if (slot == AUDIT_SLOTS) {
        vote_on_first_runs(l);
        return;
    }
    if (has_one_operation(l, slot) && are_partitioned_alike(d, TRACES) && vote_on_shares(l, slot)) return;
    const uint64_t sums[] = {d->traces[0].sums[slot], d->traces[1].sums[slot], d->traces[2].sums[slot]};
    const uint32_t odd = find_odd_one(sums);
    const bool has_majority =
        odd < TRACES && !differ_in(&d->traces[(odd + 1) % TRACES], &d->traces[(odd + 2) % TRACES], slot);
    if (has_majority && blame_run(l, &d->traces[odd].run, odd, slot)) return;
    leader_give_up_dispute(
        l, "no two members agree against a third: several are wrong, or a kernel has a race (MYCEL_RACES=all)");
}

// ---- traced runs ----

void leader_open_dispute(struct leader *l)
{
    struct leader_audit *a = l->audit;
    a->dispute = calloc(1, sizeof *a->dispute);
    if (!a->dispute) {
        snprintf(a->failure, sizeof a->failure, "an audit found a difference, and has no memory to trace it");
        a->fails_all_arrays = true;
        return;
    }
    a->dispute->repetition = a->run;
    a->dispute->terms = a->original.terms;
    a->dispute->terms.needs_ranges |= a->run.terms.needs_ranges;
    set_window(a->dispute, (struct kernel_range){0, a->original.operations});
}

bool leader_plan_trace(struct leader *l, struct spread_plan *plan)
{
    const struct audit_dispute *d = l->audit->dispute;
    const struct audit_run *const parties[] = {&l->audit->original, &d->repetition, NULL};
    if (d->next == BY_THIRD) {
        const bool is_found = leader_plan_auditors(l, parties, (int)d->place, plan);
        if (!is_found) l->lack = LACKS_THIRD_MEMBER;
        return is_found;
    }
    if (leader_plan_as(l, parties[d->next], plan)) return true;
    leader_give_up_dispute(l, "one of them has gone");
    return false;
}

struct partition_terms leader_traced_terms(const struct leader *l)
{
    return l->audit->dispute->terms;
}

// A digest of all that could make two traced runs partition a launch differently. They grant no wishes for layouts, so
// this changes only in one direction: a GPU takes part, or a layout must become plain.
static uint64_t digest_conditions(const struct leader *l)
{
    uint64_t sum = l->audit->dispute->terms.needs_ranges;
    for (const struct leader_entry *e = NULL; (e = leader_next_entry(l, e));) {
        if (e->used_position)
            sum +=
                array_digest((const uint8_t *)&e->layout, (struct kernel_range){0, sizeof e->layout}, e->array->number);
    }
    return sum;
}

void leader_begin_trace(struct leader *l)
{
    struct audit_dispute *d = l->audit->dispute;
    memset(&d->traces[d->next], 0, sizeof *d->traces);
    if (d->next == BY_HOLDERS) d->conditions = digest_conditions(l);
    d->terms.needs_ranges |= leader_has_gpus(l);
    leader_tell_holders(l, (struct array_message){.type = MESSAGE_TRACE});
}

void leader_trace(struct leader *l, uint32_t slot, const struct leader_rank *p, struct audit_digests digests)
{
    struct audit_dispute *d = l->audit->dispute;
    check(slot < AUDIT_SLOTS);
    d->traces[d->next].sums[slot] += digests.bytes;
    d->traces[d->next].subtotals[slot] += digests.subtotals;
    if (p) d->traces[d->next].work[slot][p->place] += digests.work + digests.subtotals;
}

static uint32_t first_differing_place(const struct audit_dispute *d, uint32_t slot)
{
    for (uint32_t place = 0; slot < AUDIT_SLOTS && are_partitioned_alike(d, 2) && place < d->traces->run.plan.count;
         place++)
        if (d->traces[BY_HOLDERS].work[slot][place] != d->traces[BY_AUDITORS].work[slot][place]) return place;
    return 0;
}

void leader_end_trace(struct leader *l)
{
    struct audit_dispute *d = l->audit->dispute;
    d->traces[d->next].run = l->audit->run;
    if (digest_conditions(l) != d->conditions) {
        d->next = BY_HOLDERS;
        return;
    }
    if (d->next == BY_THIRD) {
        vote(l);
        return;
    }
    if (d->next == BY_HOLDERS) {
        d->next = BY_AUDITORS;
        return;
    }
    const uint32_t slot = first_difference(d, 2);
    if (slot < AUDIT_SLOTS && !has_one_operation(l, slot) && ++d->rounds < ROUNDS_MOST) {
        set_window(d, operations_of(l, slot));
        return;
    }
    d->place = first_differing_place(d, slot);
    d->next = BY_THIRD;
}
