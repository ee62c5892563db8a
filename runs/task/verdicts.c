// The stages of an arbitrated task's parts, and its convictions (verdict_parts.h). Every peer derives them from the
// decided values alone, so a lack of memory can't be passed over.
#include "runs/task/verdict_parts.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "runs/task/reduction.h"

enum core_err task_verdicts_open(struct task_job *m)
{
    struct task_verdicts *all = m->verdicts = calloc(1, sizeof *all);
    if (!all) return CORE_ERR_NO_MEMORY;
    key_map_open(&all->device_places, m->places.salt);
    all->unsettled = task_spec_distinct(&m->spec);
    all->parts = calloc(all->unsettled, sizeof *all->parts);
    return all->parts ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
}

void task_verdicts_close(struct task_job *m)
{
    struct task_verdicts *all = m->verdicts;
    if (!all) return;
    key_map_close(&all->device_places);
    free(all->parts);
    free(all->devices);
    free(all->convictions);
    free(all);
}

// ---- comparing copies ----

bool task_results_agree(const struct task_part_result *a, const struct task_part_result *b)
{
    if (a->outcome != b->outcome) return false;
    if (a->outcome == TASK_PART_FAILED) return true;
    if (a->size != b->size || !hash_equal(&a->object, &b->object) || a->carried.size != b->carried.size) return false;
    return !a->carried.size || memcmp(a->carried.data, b->carried.data, a->carried.size) == 0;
}

// Gets the results of the part's copies up to the first that has none, and returns their number.
static uint32_t get_copies(const struct task_job *m, uint32_t part, struct task_part_result copies[TASK_COPIES])
{
    uint32_t count = 0;
    for (uint32_t copy = part; copy < m->copy_count && m->parts[copy].report; copy += task_spec_distinct(&m->spec))
        copies[count++] = task_result_at(m->parts[copy].report, m->parts[copy].at, copy);
    return count;
}

// The verdict on `count` copies, if no more are to come. Programs may differ by their clocks or libraries, so only a
// kernel's majority is taken for its result.
static void judge_copies(const struct task_job *m, uint32_t count, struct task_verdict *v)
{
    const struct task_part_result *copies = v->copies;
    check(count > 0);
    if (count == 1) {
        v->kind = TASK_UNCHECKED;
        return;
    }
    if (task_results_agree(&copies[0], &copies[1])) {
        v->kind = TASK_AGREED;
        return;
    }
    v->kind = TASK_DISPUTED;
    v->differs = true;
    for (uint32_t winner = 0; count == TASK_COPIES && winner < 2; winner++) {
        if (!task_results_agree(&copies[winner], &copies[2])) continue;
        v->kind = TASK_OUTVOTED;
        v->outvoted = 1 - winner;
        v->differs = !task_spec_is_kernel(&m->spec) || copies[winner].outcome != TASK_PART_DONE;
        v->standing = v->differs ? 0 : winner;
    }
}

static enum task_part_stage find_stage(const struct task_job *m, uint32_t part, struct task_verdict *v)
{
    static const enum task_part_stage final_stages[] = {[TASK_UNCHECKED] = PART_UNCHECKED,
                                                        [TASK_AGREED] = PART_AGREED,
                                                        [TASK_OUTVOTED] = PART_OUTVOTED,
                                                        [TASK_DISPUTED] = PART_DISPUTED};
    const struct task_part_verdict *state = &m->verdicts->parts[part];
    *v = (struct task_verdict){0};
    const uint32_t count = get_copies(m, part, v->copies);
    if (count == 0) return PART_FIRST;
    if (count == 1 && (m->spec.replicas > 1 || state->drawn == DRAW_AUDIT)) return PART_SECOND;
    if (count == 1 && state->drawn == DRAW_NONE && v->copies[0].outcome == TASK_PART_DONE) return PART_UNDRAWN;
    judge_copies(m, count, v);
    if (count == 2 && v->kind == TASK_DISPUTED && !state->is_waived) return PART_THIRD;
    return final_stages[v->kind];
}

// ---- devices ----

// 1 + the index of the result's device, which is added if it is new.
static uint32_t device_of(struct task_verdicts *all, const struct task_part_result *r)
{
    struct reader id = reader_over(r->worker.bytes, sizeof r->worker.bytes);
    uint64_t key = read_u64(&id) + r->device;
    for (const uint32_t *place; (place = key_map_find(&all->device_places, key)); key++) {
        const struct task_audited_device *d = &all->devices[*place];
        if (d->number == r->device && id_equal(&d->worker, &r->worker)) return *place + 1;
    }
    all->devices = realloc(all->devices, (all->device_count + 1) * sizeof *all->devices);
    const bool is_indexed = key_map_put(&all->device_places, key, all->device_count);
    check(all->devices && is_indexed);
    all->devices[all->device_count] = (struct task_audited_device){.worker = r->worker, .number = r->device};
    return ++all->device_count;
}

// Adds the part to all counters (`step` 1), or takes it out of them (UINT32_MAX).
static void tally_part(struct task_job *m, const struct task_part_verdict *state, uint32_t step)
{
    struct task_verdicts *all = m->verdicts;
    const bool is_final = state->stage >= PART_UNCHECKED, is_audited = state->drawn == DRAW_AUDIT;
    if (!is_final) all->unsettled += step;
    if (state->differs) all->differing += step;
    if (state->stage == PART_THIRD) all->thirds += step;
    if (state->stage == PART_THIRD || (state->stage == PART_SECOND && is_audited)) all->due += step;
    if (!state->device) return;
    struct task_audited_device *d = &all->devices[state->device - 1];
    d->parts += step;
    if (state->stage == PART_UNDRAWN) d->undrawn += step;
    if (is_audited) d->audits += step;
    if (is_audited && is_final) d->ended += step;
    if (state->confirms) d->confirmed += step;
}

// ---- stages ----

static void wake_copy(struct task_job *m, uint32_t copy)
{
    check(copy >= m->spec.parts && !m->parts[copy].report);
    task_set_open(m, copy, true);
    if (copy < m->first_open) m->first_open = copy;
    m->run_by[copy] = TASK_NOBODY;
    m->part_counted_ms[copy] = m->job->now_ms;
    task_reassign(m, copy, m->parts[copy].tried);
}

static void put_copy_to_sleep(struct task_job *m, uint32_t copy)
{
    check(copy >= m->spec.parts);
    task_set_open(m, copy, false);
    m->parts[copy].report = NULL;
    m->parts[copy].helper = m->run_by[copy] = TASK_NOBODY;
    if (m->reduction) m->reduction->parts[copy].counted = false;
}

// Brings the part's stage up to date. `changed` is its state with a new `drawn` or `is_waived`.
static void change_part(struct task_job *m, uint32_t part, struct task_part_verdict changed)
{
    struct task_part_verdict *state = &m->verdicts->parts[part];
    const uint32_t parts = task_spec_distinct(&m->spec);
    const enum task_part_stage before = state->stage;
    struct task_verdict v;
    tally_part(m, state, UINT32_MAX);
    *state = changed;
    state->stage = (uint8_t)find_stage(m, part, &v);
    const bool is_final = state->stage >= PART_UNCHECKED;
    const bool has_succeeded = state->stage != PART_FIRST && v.copies[0].outcome == TASK_PART_DONE;
    state->differs = is_final && v.differs;
    state->confirms = state->stage == PART_AGREED || (state->stage == PART_OUTVOTED && v.outvoted == 1);
    state->device = m->spec.tail.audits && has_succeeded ? device_of(m->verdicts, &v.copies[0]) : 0;
    tally_part(m, state, 1);
    if (state->stage == before) return;
    if (state->stage == PART_SECOND && state->drawn == DRAW_AUDIT) wake_copy(m, parts + part);
    if (state->stage == PART_THIRD) wake_copy(m, 2 * parts + part);
    if (before == PART_THIRD && !m->parts[2 * parts + part].report) put_copy_to_sleep(m, 2 * parts + part);
}

static void review_part(struct task_job *m, uint32_t part)
{
    change_part(m, part, m->verdicts->parts[part]);
}

void task_verdict_draw(struct task_job *m, uint32_t part, enum task_draw_action action)
{
    struct task_part_verdict changed = m->verdicts->parts[part];
    if (changed.stage != (action == DRAW_WAIVE ? PART_THIRD : PART_UNDRAWN)) return;
    if (action == DRAW_WAIVE)
        changed.is_waived = true;
    else
        changed.drawn = (uint8_t)action;
    change_part(m, part, changed);
}

// ---- parts that reopen ----

void task_verdict_reopen(struct task_job *m, uint32_t copy)
{
    if (!m->verdicts) return;
    const uint32_t parts = task_spec_distinct(&m->spec), part = copy % parts;
    struct task_part_verdict changed = m->verdicts->parts[part];
    // Copies that were run for the lost result's sake say nothing about the next one, and would bar their workers.
    for (uint32_t later = copy + parts; later < m->copy_count; later += parts)
        if (later >= m->spec.parts) put_copy_to_sleep(m, later);
    changed.drawn = DRAW_NONE;
    changed.is_waived = false;
    change_part(m, part, changed);
    m->verdicts->serial++;
}

// Invariant 4: a device that has lost all its audits has its remaining parts drawn again.
void task_verdicts_reopened(struct task_job *m)
{
    for (uint32_t part = 0; m->spec.tail.audits && part < m->spec.parts; part++) {
        struct task_part_verdict changed = m->verdicts->parts[part];
        if (changed.drawn != DRAW_PASS || m->verdicts->devices[changed.device - 1].audits) continue;
        changed.drawn = DRAW_NONE;
        change_part(m, part, changed);
    }
}

// ---- convictions ----

bool task_is_convicted(const struct task_job *m, const struct core_id *worker)
{
    for (uint32_t i = 0; m->verdicts && i < m->verdicts->conviction_count; i++)
        if (id_equal(&m->verdicts->convictions[i].worker, worker)) return true;
    return false;
}

bool task_verdicts_admit(const struct task_job *m, const struct core_id *worker)
{
    return !m->verdicts || (task_tail_allows_host(&m->spec.tail, worker) && !task_is_convicted(m, worker));
}

bool task_worker_is_tried(const struct task_job *m, const struct core_id *worker)
{
    const struct task_verdicts *all = m->verdicts;
    if (!m->spec.tail.audits || !all->unsettled) return true;
    for (uint32_t i = 0; i < all->device_count; i++)
        if (all->devices[i].ended && id_equal(&all->devices[i].worker, worker)) return true;
    return false;
}

// A journal that is replayed has told the driver before.
static void tell_driver(const struct task_job *m, enum task_work_kind what, uint32_t index, struct outbox *out)
{
    const struct task_work work = {.run = m->job->run, .part = index};
    if (m->job->started) outbox_work(out, what, &work, sizeof work);
}

// Replicas on which two convicted workers have agreed stay in the total. A majority with a convicted worker is none.
static bool casts_doubt(const struct task_job *m, const struct task_conviction *c)
{
    const struct task_verdicts *all = m->verdicts;
    if (m->spec.replicas > 1) return all->conviction_count > 0;
    for (uint32_t i = 0; i < all->conviction_count; i++) {
        const struct task_conviction *earlier = &all->convictions[i];
        for (uint32_t k = 0; k < 2; k++)
            if (id_equal(&earlier->majority[k], &c->worker) || id_equal(&c->majority[k], &earlier->worker)) return true;
    }
    return false;
}

// A copy that has failed is no wrong result.
static void convict_if_outvoted(struct task_job *m, uint32_t part, uint32_t height, uint64_t now_ms, struct outbox *out)
{
    struct task_verdicts *all = m->verdicts;
    struct task_verdict v;
    if (all->parts[part].stage != PART_OUTVOTED || all->parts[part].differs) return;
    (void)find_stage(m, part, &v);
    const struct task_part_result *wrong = &v.copies[v.outvoted];
    if (wrong->outcome != TASK_PART_DONE || task_is_convicted(m, &wrong->worker)) return;
    all->convictions = realloc(all->convictions, (all->conviction_count + 1) * sizeof *all->convictions);
    check(all->convictions);
    struct task_conviction *c = &all->convictions[all->conviction_count];
    *c = (struct task_conviction){.worker = wrong->worker,
                                  .device = wrong->device,
                                  .part = part,
                                  .majority = {v.copies[v.standing].worker, v.copies[2].worker}};
    c->casts_doubt = casts_doubt(m, c);
    tell_driver(m, TASK_WORK_CONVICTION, all->conviction_count++, out);
    if (task_worker_find(m, &wrong->worker)) (void)task_worker_note(m, &wrong->worker, 0, "");
    if (m->spec.tail.audits) task_holder_expel(m, &wrong->worker, height, now_ms);
    for (uint32_t i = 0; i < all->device_count; i++)
        check(!all->devices[i].parts || !id_equal(&all->devices[i].worker, &wrong->worker));  // invariant 5
}

// ---- decided values ----

// Iterates over the parts of all results in a value.
struct reported_parts {
    struct reader reports;
    uint32_t reports_left;
    struct task_results results;
};

static struct reported_parts reported_parts_of(const struct task_value *v)
{
    return (struct reported_parts){.reports = reader_over(v->reports.data, v->reports.size), .reports_left = v->count};
}

static bool next_reported_part(const struct task_job *m, struct reported_parts *all, uint32_t *part)
{
    struct task_part_result r;
    while (!task_results_next(&all->results, &r)) {
        if (!all->reports_left--) return false;
        const struct task_report report = task_report_next(&all->reports);
        all->results = task_results_of(&report);
    }
    *part = r.part % task_spec_distinct(&m->spec);
    return true;
}

void task_verdicts_decided(struct task_job *m, const struct task_value *v, uint64_t now_ms, struct outbox *out)
{
    uint32_t part;
    if (!m->verdicts) return;
    for (struct reported_parts all = reported_parts_of(v); next_reported_part(m, &all, &part);) review_part(m, part);
    task_draw_decided(m, v->orders);
    for (struct reported_parts all = reported_parts_of(v); next_reported_part(m, &all, &part);)
        convict_if_outvoted(m, part, (uint32_t)v->height, now_ms, out);
    if (v->state == RUN_DONE && m->spec.tail.audits) tell_driver(m, TASK_WORK_AUDITED, 0, out);
}

// ---- for the driver ----

bool task_part_verdict(const struct job *job, uint32_t part, struct task_verdict *verdict)
{
    const struct task_job *m = job->own;
    if (part >= task_spec_distinct(&m->spec)) return false;
    if (m->verdicts && m->verdicts->parts[part].stage < PART_UNCHECKED) return false;
    *verdict = (struct task_verdict){0};
    const uint32_t count = get_copies(m, part, verdict->copies);
    if (count == 0 || count < m->spec.replicas) return false;
    judge_copies(m, count, verdict);
    return true;
}

bool task_conviction_at(const struct job *job, uint32_t index, struct task_conviction *conviction)
{
    const struct task_verdicts *all = ((const struct task_job *)job->own)->verdicts;
    if (!all || index >= all->conviction_count) return false;
    *conviction = all->convictions[index];
    return true;
}

bool task_audited_device_at(const struct job *job, uint32_t index, struct task_audited_device *device)
{
    const struct task_verdicts *all = ((const struct task_job *)job->own)->verdicts;
    if (!all || index >= all->device_count) return false;
    *device = all->devices[index];
    return true;
}

const char *task_standing_name(const struct task_spec *spec, uint8_t device, char name[TASK_DEVICE_NAME_SIZE])
{
    return task_spec_is_kernel(spec) ? task_device_name(device, name) : "programs";
}
