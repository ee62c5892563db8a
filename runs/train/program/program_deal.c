#include "runs/train/program/program_deal.h"

#include "core/check.h"
#include "runs/train/epochs.h"

enum { DOUBLED = 128, SHRINK = DOUBLED / 2, NO_PROGRAM = 4095 };  // in a time's code (pace.h)
// A lone member sends nothing, but a joiner must be able to follow its sums at 5 Mbit/s (catch_up.h).
enum { JOINER_BYTES_PER_MS = 625 };

// The members that get steps.
struct takers {
    uint32_t count;
    uint64_t step_us[RUN_MEMBERS_MAX];  // by index; 0: it gets none
    uint64_t fastest_us;
    bool is_measured;
};

static uint64_t smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static uint64_t larger(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

// 0: its speed is unknown.
static uint32_t code_of(const struct manifest *m, uint32_t slot)
{
    return manifest_step_time(m, slot) < NO_PROGRAM ? manifest_step_time(m, slot) : 0;
}

// Members without a program get nothing, nor do those that missed the last cut, since they are probably gone. `sure`:
// nor do fresh ones, which are new or took none of their last steps. A rule that would leave nobody is dropped.
static uint64_t choose_takers(const struct manifest *m, bool sure)
{
    uint64_t able = 0, settled = 0;
    for (uint32_t i = 0; i < m->member_count; i++) {
        const struct run_member *member = &m->members[i];
        if (member->absent || manifest_step_time(m, member->slot) >= NO_PROGRAM) continue;
        able |= UINT64_C(1) << i;
        if (!member->fresh) settled |= UINT64_C(1) << i;
    }
    if (sure && settled) return settled;
    return able ? able : UINT64_MAX;
}

static struct takers takers_of(const struct manifest *m, bool sure)
{
    struct takers t = {.count = m->member_count, .fastest_us = UINT64_MAX};
    const uint64_t chosen = choose_takers(m, sure);
    for (uint32_t i = 0; i < t.count; i++) {
        const uint32_t code = code_of(m, m->members[i].slot);
        if (!(chosen >> i & 1) || !code) continue;
        t.step_us[i] = pace_time(code);
        t.fastest_us = smaller(t.fastest_us, t.step_us[i]);
        t.is_measured = true;
    }
    if (!t.is_measured) t.fastest_us = 1;
    for (uint32_t i = 0; i < t.count; i++)
        if (chosen >> i & 1 && !t.step_us[i]) t.step_us[i] = t.fastest_us;
    return t;
}

// The takers of the run's first steps: the fastest member, and those that have yet to show their speed.
static struct takers soloists_of(const struct manifest *m)
{
    struct takers t = takers_of(m, true);
    bool has_fastest = false;
    for (uint32_t i = 0; i < t.count; i++) {
        const struct run_member *member = &m->members[i];
        if (!manifest_step_time(m, member->slot)) {
            if (!member->absent) t.step_us[i] = t.fastest_us;
        } else if (!has_fastest && t.step_us[i] == t.fastest_us) {
            has_fastest = true;
        } else {
            t.step_us[i] = 0;
        }
    }
    return t;
}

static uint64_t solo_steps_left(const struct manifest *m, const struct run_spec *spec)
{
    return program_solo_steps(spec) - smaller(m->first_step, program_solo_steps(spec));
}

static uint64_t steps_within(const struct takers *t, uint64_t length_us)
{
    uint64_t steps = 0;
    for (uint32_t i = 0; i < t->count; i++)
        if (t->step_us[i]) steps += length_us / t->step_us[i];
    return steps;
}

// All members' steps while the fastest takes so many. Half a step more lets nearly equal members take as many.
static uint64_t steps_beside(const struct takers *t, uint64_t steps)
{
    return steps_within(t, steps * t->fastest_us + t->fastest_us / 2);
}

static uint64_t round_size(const struct manifest *m, const struct run_spec *spec, const struct takers *t, uint64_t left)
{
    uint64_t worth_ms = (uint64_t)m->send_ms * PROGRAM_WORK_SHARE;
    if (m->member_count == 1) worth_ms = larger(worth_ms, spec->elements / JOINER_BYTES_PER_MS);
    const uint64_t worth = t->is_measured ? larger(worth_ms * 1000 / t->fastest_us, PROGRAM_STEPS_WANTED) : 0;
    uint64_t wanted = steps_beside(t, smaller(worth, spec->steps_most));
    wanted = smaller(wanted, spec->program.steps / program_least_rounds(spec));
    if (solo_steps_left(m, spec)) wanted = smaller(wanted, solo_steps_left(m, spec));
    wanted = larger(wanted, steps_beside(t, program_least_steps(spec)));
    wanted = smaller(wanted, PROGRAM_STEP_ROWS_MAX / spec->program.step_rows);  // a peer lists its rows in memory
    const uint64_t rounds = larger(1, (left + wanted / 2) / wanted);
    return (left + rounds - 1) / rounds;
}

static uint64_t shortest_length(const struct takers *t, uint64_t steps)
{
    uint64_t low = 1, high = steps * t->fastest_us;
    while (low < high) {
        const uint64_t middle = low + (high - low) / 2;
        if (steps_within(t, middle) < steps)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static uint64_t next_multiple(uint64_t position, uint64_t period)
{
    return period ? (position / period + 1) * period : UINT64_MAX;
}

// A visit ends a round as an epoch's end does.
static uint64_t left_in_epoch(const struct epoch_ranges *unread, const struct run_program *p)
{
    const uint64_t first = unread->range[0].from;
    const uint64_t end = smaller(next_multiple(first, p->epoch_steps), next_multiple(first, p->visit_every));
    uint64_t left = 0;
    for (uint32_t i = 0; i < unread->count && unread->range[i].from < end; i++)
        left += smaller(unread->range[i].end, end) - unread->range[i].from;
    return left;
}

struct program_deal program_deal(const struct manifest *m, const struct run_spec *spec)
{
    struct program_deal d = {0};
    if (!m->unread.count) return d;
    const uint64_t left = left_in_epoch(&m->unread, &spec->program);
    struct takers t = takers_of(m, false);
    if (solo_steps_left(m, spec))
        t = soloists_of(m);
    else if (round_size(m, spec, &t, left) == left)
        t = takers_of(m, true);  // steps that an epoch's last round leaves over cost a round of their own
    d.dealt = (uint32_t)round_size(m, spec, &t, left);
    d.ends_epoch = d.dealt == left;
    check(d.dealt >= 1 && d.dealt <= left);
    const uint64_t length_us = shortest_length(&t, d.dealt);
    uint64_t ties = d.dealt - steps_within(&t, length_us - 1);  // steps that end with the round
    for (uint32_t i = 0; i < t.count; i++) {
        if (!t.step_us[i]) continue;
        const bool takes_tie = ties && length_us % t.step_us[i] == 0;
        ties -= takes_tie;
        d.steps[i] = (uint32_t)((length_us - 1) / t.step_us[i]) + takes_tie;
        if (d.steps[i] > d.steps[d.largest]) d.largest = i;
    }
    check(ties == 0);
    if (t.is_measured) d.length_us = length_us;
    return d;
}

void program_deal_speeds(const struct pace_reports *reports, const struct run_spec *spec, const struct manifest *opened,
                         struct manifest *next)
{
    const struct program_deal d = program_deal(opened, spec);
    for (uint32_t i = 0; i < opened->member_count; i++) {
        const uint32_t slot = opened->members[i].slot, reported = pace_time_code(reports->codes[slot]);
        uint32_t code = reported ? reported : code_of(opened, slot);
        const bool was_too_slow = !d.steps[i] && pace_time(code) > d.length_us;
        if (!reported && was_too_slow && code > SHRINK) code -= SHRINK;
        const bool took_none = d.steps[i] && !reports->steps[slot];
        if (!reported && took_none && code) code = (uint32_t)smaller(code + DOUBLED, NO_PROGRAM - 1);
        manifest_set_step_time(next, slot, code);
    }
}

void program_deal_next(const struct pace_reports *reports, const struct run_spec *spec, const struct manifest *opened,
                       struct manifest *next)
{
    uint64_t longest_us = 0, fastest_us = UINT32_MAX;
    program_deal_speeds(reports, spec, opened, next);  // a decoded manifest lacks those of members that have left
    for (uint32_t i = 0; i < opened->member_count; i++) {
        const uint32_t slot = opened->members[i].slot, code = code_of(next, slot);
        if (!code) continue;
        longest_us = larger(longest_us, reports->steps[slot] * pace_time(code));
        fastest_us = smaller(fastest_us, pace_time(code));
    }
    const uint64_t round_ms = next->elapsed_ms - opened->elapsed_ms;
    // The first round includes the program's start.
    const uint64_t idle_ms = opened->round ? round_ms - smaller(round_ms, longest_us / 1000) : 0;
    next->send_ms = (uint32_t)smaller(idle_ms, UINT32_MAX);
    next->step_us = fastest_us == UINT32_MAX ? 0 : (uint32_t)fastest_us;
    next->first_step = spec->program.steps - epoch_ranges_size(&next->unread);
}

struct core_hash program_rows_hash(const struct manifest *m, const struct run_spec *spec, uint32_t slot, uint32_t steps)
{
    const struct epoch_share share = epochs_share(m, spec, slot);
    struct epoch_ranges taken = {0};
    uint8_t bytes[sizeof taken.range];
    struct writer w = writer_over(bytes, sizeof bytes);
    epoch_ranges_append(&taken, &share.positions, 0, steps);
    for (uint32_t i = 0; i < taken.count; i++) {
        write_u32(&w, taken.range[i].from);
        write_u32(&w, taken.range[i].end);
    }
    return hash_bytes(bytes, w.size);
}

bool program_commit_holds(const struct manifest *m, const struct run_spec *spec, const struct commit *c)
{
    const uint32_t steps = commit_steps(c);
    const struct core_hash rows = program_rows_hash(m, spec, c->slot, steps);
    const bool has_whole_steps =
        commit_step_rows(c) == spec->program.step_rows && commit_rows(c) == commit_step_rows(c) * steps;
    return has_whole_steps && steps <= epochs_share(m, spec, c->slot).steps && hash_equal(commit_rows_hash(c), &rows);
}
