// Holders of a reduced task (reduction.h): which worker has which parts outside the total. Every peer derives that from
// the decided values alone.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "runs/task/queue_parts.h"
#include "runs/task/reduction.h"

enum core_err task_reduction_open(struct task_job *m, uint64_t now_ms)
{
    struct task_reduction *r = m->reduction = calloc(1, sizeof *r);
    if (!r) return CORE_ERR_NO_MEMORY;
    key_map_open(&r->holder_places, m->places.salt);
    aggregate_open(&r->fold, m->places.salt);
    aggregate_open(&r->gather.sum, m->places.salt);
    r->cut_ms = now_ms;
    r->parts = calloc(m->copy_count, sizeof *r->parts);
    for (uint32_t i = 0; r->parts && i < m->copy_count; i++) r->parts[i].holder = TASK_NOBODY;
    return r->parts ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
}

void task_reduction_close(struct task_job *m)
{
    struct task_reduction *r = m->reduction;
    if (!r) return;
    task_gather_end(m);
    task_fold_drop(m, true);
    task_blob_free(&r->here);
    key_map_close(&r->holder_places);
    free(r->values);
    free(r->holders);
    free(r->parts);
    free(r);
}

// ---- the table ----

static uint64_t key_of(const struct core_id *id)
{
    struct reader r = reader_over(id->bytes, sizeof id->bytes);
    return read_u64(&r);
}

// `key` receives the free place for a new holder.
static struct task_holder *probe(const struct task_reduction *r, const struct core_id *id, uint64_t *key)
{
    *key = key_of(id);
    for (const uint32_t *place; (place = key_map_find(&r->holder_places, *key)); (*key)++)
        if (id_equal(&r->holders[*place].id, id)) return &r->holders[*place];
    return NULL;
}

struct task_holder *task_holder_find(const struct task_job *m, const struct core_id *id)
{
    uint64_t key;
    return probe(m->reduction, id, &key);
}

// All peers must have the same table, so a lack of memory can't be passed over.
static struct task_holder *make_holder(struct task_reduction *r, const struct core_id *id)
{
    uint64_t key;
    struct task_holder *h = probe(r, id, &key);
    if (h) return h;
    if (r->holder_count == r->holder_room) {
        r->holder_room = 2 * r->holder_room + 8;
        r->holders = realloc(r->holders, r->holder_room * sizeof *r->holders);
    }
    const bool put = key_map_put(&r->holder_places, key, r->holder_count);
    check(r->holders && put && r->holder_count < TASK_HOLDERS_MAX);
    r->holders[r->holder_count] = (struct task_holder){.id = *id};
    return &r->holders[r->holder_count++];
}

uint32_t task_parts_of(const struct task_job *m, const struct task_set *set)
{
    uint32_t parts = 0;
    for (uint32_t i = 0; i < m->reduction->holder_count; i++)
        if (task_set_has(set, i)) parts += m->reduction->holders[i].closed;
    return parts;
}

bool task_is_complete(const struct task_job *m)
{
    if (m->verdicts && m->verdicts->unsettled) return false;
    return m->counted == task_parts_due(m) && (!m->reduction || !m->reduction->held);
}

// ---- results ----

bool task_is_stale(const struct task_job *m, const struct task_report *report, uint32_t part)
{
    enum { NEW_IN_A_VALUE = LEDGER_VALUE_LIMIT / (TASK_REPORT_HEAD + TASK_REPORT_HOLDER) };
    const struct task_reduction *r = m->reduction;
    if (!r || !report->holds) return !r == report->holds;
    const struct task_holder *h = task_holder_find(m, &report->worker);
    if (h ? report->height < h->void_height : r->holder_count + NEW_IN_A_VALUE > TASK_HOLDERS_MAX) return true;
    return report->height < r->parts[part].height;
}

// With audits the first copy is folded. With replicas it is the one that agrees with an earlier one.
static bool is_folded(const struct task_job *m, const struct task_part_result *result)
{
    if (result->outcome != TASK_PART_DONE) return false;
    if (m->spec.replicas < 2) return result->part < m->spec.parts;
    for (uint32_t other = task_next_copy(m, result->part); other != result->part; other = task_next_copy(m, other)) {
        if (!m->reduction->parts[other].counted) continue;
        const struct task_part_result earlier = task_result_at(m->parts[other].report, m->parts[other].at, other);
        if (task_results_agree(&earlier, result)) return true;
    }
    return false;
}

void task_holders_count(struct task_job *m, const struct task_value *v)
{
    struct task_reduction *r = m->reduction;
    struct reader in = reader_over(v->reports.data, v->reports.size);
    for (uint32_t i = 0; i < v->count; i++) {
        const struct task_report report = task_report_next(&in);
        struct task_results all = task_results_of(&report);
        struct task_holder *h = make_holder(r, &report.worker);
        h->place = report.place;
        for (struct task_part_result result; task_results_next(&all, &result);) {
            if (m->parts[result.part].report != report.bytes.data) continue;
            struct task_part_holder *part = &r->parts[result.part];
            const bool folded = is_folded(m, &result);
            part->counted = true;
            part->height = (uint32_t)v->height;
            part->holder = folded ? (uint16_t)(h - r->holders) : TASK_NOBODY;
            if (folded) r->shape = result.size;
            h->open += folded;
            r->held += folded;
        }
    }
    task_fold_decided(m, (uint32_t)v->height);
    r->look_ms = 0;
}

// ---- steps ----

static bool are_holders(const struct task_reduction *r, const struct task_set *set)
{
    const struct slice bits = task_set_bytes(set);
    return !bits.size || 8 * (bits.size - 1) + (size_t)(31 - __builtin_clz(bits.data[bits.size - 1])) < r->holder_count;
}

static bool total_follows(const struct task_job *m, const struct task_step *step)
{
    const struct task_reduction *r = m->reduction;
    uint32_t parts;
    if (!r->cut.height || step->height != r->cut.height || !task_set_within(&step->set, &r->cut.set)) return false;
    if (!task_set_bytes(&step->set).size) return true;
    if (step->size > TASK_SMALL_TOTAL || (m->spec.tail.hosts.size && !task_step_carries_total(step)))
        return step->size <= AGGREGATE_BYTES_MAX && step->keeper_count && !step->bytes.size;
    const struct core_hash hash = hash_bytes(step->bytes.data, step->bytes.size);
    return step->size == step->bytes.size && hash_equal(&hash, &step->hash) && aggregate_valid(step->bytes, &parts) &&
           parts == r->summed + task_parts_of(m, &step->set);
}

bool task_step_follows(const struct task_job *m, const struct task_step *step)
{
    const struct task_reduction *r = m->reduction;
    if (!r) return false;
    switch (step->kind) {
    // The value's reports may add holders, and other bits are ignored. The root gets the values.
    case TASK_STEP_CUT: return task_spec_has_reader(&m->spec, &step->root);
    case TASK_STEP_TOTAL: return total_follows(m, step);
    case TASK_STEP_VOID: return are_holders(r, &step->set) && !task_sets_meet(&step->set, &r->cut.set);
    case TASK_STEP_LOST: return !task_step_carries_total(&r->total) && hash_equal(&step->hash, &r->total.hash);
    }
    return false;
}

static void close_cut(struct task_job *m, uint64_t now_ms)
{
    task_gather_end(m);
    m->reduction->cut = (struct task_step){0};
    m->reduction->cut_ms = now_ms;
}

// It takes in the holders of its set, and without audits those that the same value has made.
static void cut(struct task_job *m, const struct task_step *step, uint32_t height, uint32_t known, uint64_t now_ms)
{
    struct task_reduction *r = m->reduction;
    struct task_set set = {0};
    r->failed_cuts += r->cut.height != 0;
    close_cut(m, now_ms);
    for (uint32_t i = 0; i < r->holder_count; i++) {
        struct task_holder *h = &r->holders[i];
        h->closed += h->open;
        h->open = 0;
        const bool is_new = i >= known && !m->spec.tail.audits;
        if (h->closed && (is_new || task_set_has(&step->set, i))) task_set_add(&set, i);
    }
    r->cuts++;
    r->hurried = false;
    task_fold_close(m);
    if (!task_set_bytes(&set).size) return;
    r->cut = (struct task_step){.kind = TASK_STEP_CUT, .height = height, .root = step->root, .set = set};
    r->root_ms = now_ms;
}

static void total(struct task_job *m, const struct task_step *step, uint64_t now_ms)
{
    struct task_reduction *r = m->reduction;
    const uint32_t parts = task_parts_of(m, &step->set);
    for (uint32_t i = 0; i < r->holder_count; i++) {
        struct task_holder *h = &r->holders[i];
        h->missed += task_set_has(&r->cut.set, i);
        if (!task_set_has(&step->set, i)) continue;
        if (id_equal(&h->id, task_self_id(m))) task_subtotal_add(r, h);
        h->closed = h->missed = 0;
        h->summed_height = step->height;
        if (id_equal(&h->id, task_self_id(m))) task_fold_drop(m, false);
    }
    r->held -= parts;
    r->summed += parts;
    r->failed_cuts = parts ? 0 : r->failed_cuts + 1;
    if (parts) r->total = *step;
    if (parts) task_gather_note_routes(m);
    if (parts) task_total_changed(m);
    close_cut(m, now_ms);
}

static void reopen(struct task_job *m, uint32_t part, uint32_t height)
{
    struct task_part_holder *p = &m->reduction->parts[part];
    *p = (struct task_part_holder){.height = height, .holder = TASK_NOBODY, .waits = p->waits};
    m->parts[part].report = NULL;
    m->parts[part].helper = TASK_NOBODY;
    if (m->run_by) m->run_by[part] = TASK_NOBODY;
    task_set_open(m, part, true);
    m->counted -= part < m->spec.parts;
    if (part < m->first_open) m->first_open = part;
    task_verdict_reopen(m, part);
}

// `set` NULL: all holders, and the parts in the total, too.
static void make_void(struct task_job *m, const struct task_set *set, uint32_t height)
{
    struct task_reduction *r = m->reduction;
    const uint32_t before = m->counted;
    if (!set) task_contributions_clear(r);
    for (uint32_t p = 0; p < m->copy_count; p++) {
        const struct task_part_holder *part = &r->parts[p];
        if (part->holder == TASK_NOBODY) continue;
        if (!set || (task_set_has(set, part->holder) && part->height > r->holders[part->holder].summed_height))
            reopen(m, p, height);
    }
    task_verdicts_reopened(m);
    for (uint32_t i = 0; i < r->holder_count; i++) {
        struct task_holder *h = &r->holders[i];
        if (set && !task_set_has(set, i)) continue;
        r->held -= h->open + h->closed;
        h->open = h->closed = h->missed = 0;
        h->resigned = false;
        h->void_height = height;
        if (!id_equal(&h->id, task_self_id(m))) continue;
        task_fold_drop(m, true);
        task_results_withdraw(m);
    }
    m->unshared = true;
    m->taken = false;
    m->taken_ms = m->seek_ms = 0;
    r->wants_void = false;
    if (m->job->started)
        event_emit(&m->job->options->events, "task.reopened", EV_HASH("task", &m->job->run),
                   EV_U64("parts", before - m->counted));
}

static void start_over(struct task_job *m, uint32_t height, uint64_t now_ms)
{
    struct task_reduction *r = m->reduction;
    close_cut(m, now_ms);
    make_void(m, NULL, height);
    r->total = (struct task_step){0};
    r->summed = 0;
    task_total_changed(m);
}

static bool has_summed_part(const struct task_job *m, const struct task_holder *h)
{
    const struct task_reduction *r = m->reduction;
    for (uint32_t p = 0; p < m->copy_count; p++)
        if (r->parts[p].holder == h - r->holders && r->parts[p].height <= h->summed_height) return true;
    return false;
}

// A value can't be taken out of a total again.
void task_holder_expel(struct task_job *m, const struct core_id *worker, uint32_t height, uint64_t now_ms)
{
    struct task_reduction *r = m->reduction;
    const struct task_holder *h = task_holder_find(m, worker);
    struct task_set alone = {0};
    check(h);
    task_results_settle(m);  // before a part that has just counted can reopen
    if (has_summed_part(m, h)) {
        start_over(m, height, now_ms);
        return;
    }
    task_set_add(&alone, (uint32_t)(h - r->holders));
    if (task_sets_meet(&alone, &r->cut.set)) close_cut(m, now_ms);
    make_void(m, &alone, height);
}

void task_step_decided(struct task_job *m, const struct task_value *v, uint32_t known, uint64_t now_ms)
{
    switch (v->step.kind) {
    case TASK_STEP_CUT: cut(m, &v->step, (uint32_t)v->height, known, now_ms); break;
    case TASK_STEP_TOTAL: total(m, &v->step, now_ms); break;
    case TASK_STEP_VOID: make_void(m, &v->step.set, (uint32_t)v->height); break;
    case TASK_STEP_LOST: start_over(m, (uint32_t)v->height, now_ms); break;
    }
}
