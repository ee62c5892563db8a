// This peer as a holder (reduction.h): the values of its undecided results, and its two folds. All are in memory only.
#include <stdlib.h>
#include <string.h>

#include "runs/task/reduction.h"
#include "runs/task/verdict_parts.h"

static void drop_value(struct task_reduction *r, uint32_t at)
{
    struct task_value_kept *v = &r->values[at];
    r->parts[v->part].waits = false;
    r->value_bytes -= v->bytes.size;
    free((void *)(uintptr_t)v->bytes.data);
    *v = r->values[--r->value_count];
}

bool task_fold_keep(struct task_job *m, uint32_t part, const struct core_hash *hash, struct slice value)
{
    struct task_reduction *r = m->reduction;
    for (uint32_t i = r->value_count; r->parts[part].waits && i-- > 0;)
        if (r->values[i].part == part) drop_value(r, i);
    if (r->value_count == r->value_room) {
        struct task_value_kept *grown = realloc(r->values, (2 * (size_t)r->value_room + 16) * sizeof *grown);
        if (!grown) return false;
        r->values = grown;
        r->value_room = 2 * r->value_room + 16;
    }
    uint8_t *copy = malloc(value.size);
    if (!copy) return false;
    memcpy(copy, value.data, value.size);
    r->values[r->value_count++] = (struct task_value_kept){part, *hash, {copy, value.size}};
    r->value_bytes += value.size;
    r->parts[part].waits = true;
    return true;
}

// After a lack of memory the fold is empty, so this peer resigns.
void task_fold_decided(struct task_job *m, uint32_t height)
{
    struct task_reduction *r = m->reduction;
    const struct task_holder *self = task_holder_find(m, task_self_id(m));
    for (uint32_t i = r->value_count; i-- > 0;) {
        const struct task_value_kept *v = &r->values[i];
        const struct task_part_holder *part = &r->parts[v->part];
        if (!part->counted) {
            if (task_copy_is_dormant(m, v->part)) drop_value(r, i);
            continue;
        }
        const struct task_part_result result = task_result_at(m->parts[v->part].report, m->parts[v->part].at, v->part);
        if (self && part->holder == self - r->holders && part->height == height && hash_equal(&result.object, &v->hash))
            (void)!aggregate_add(&r->fold, v->bytes);
        drop_value(r, i);
    }
}

void task_fold_close(struct task_job *m)
{
    struct task_reduction *r = m->reduction;
    if (!r->fold.parts) return;
    enum core_err err = r->closed_fold.size ? aggregate_add(&r->fold, r->closed_fold) : CORE_ERR_OK;
    task_fold_drop(m, false);
    const uint32_t parts = r->fold.parts;
    if (!err) err = aggregate_take(&r->fold, &r->closed_fold);
    r->closed_parts = err ? 0 : parts;
}

void task_fold_drop(struct task_job *m, bool all)
{
    struct task_reduction *r = m->reduction;
    free((void *)(uintptr_t)r->closed_fold.data);
    r->closed_fold = (struct slice){0};
    r->closed_parts = 0;
    if (all) aggregate_clear(&r->fold);
    while (all && r->value_count) drop_value(r, 0);
}

// A fold never has a part that the chain doesn't give this peer, so equal numbers mean equal parts.
bool task_fold_is_whole(const struct task_job *m)
{
    const struct task_reduction *r = m->reduction;
    const struct task_holder *self = task_holder_find(m, task_self_id(m));
    return !self || (self->open == r->fold.parts && self->closed == r->closed_parts);
}

static bool is_going(const struct task_job *m)
{
    return m->job->leaving || m->job->options->availability.leaving_soon;
}

bool task_fold_takes_parts(const struct task_job *m)
{
    return !m->reduction || (m->reduction->value_bytes < TASK_VALUES_BYTES && task_fold_is_whole(m) && !is_going(m));
}

bool task_fold_holds(const struct task_job *m)
{
    const struct task_holder *self = m->reduction ? task_holder_find(m, task_self_id(m)) : NULL;
    if (!m->reduction || job_ended(m->job) || !task_fold_is_whole(m)) return false;
    return m->reduction->value_count || m->reduction->gather.stage || (self && self->open + self->closed);
}

void task_fold_say(struct task_job *m, uint64_t now_ms, struct outbox *out)
{
    struct task_reduction *r = m->reduction;
    const struct task_holder *self = task_holder_find(m, task_self_id(m));
    const bool resigns = !task_fold_is_whole(m);
    if (!resigns && !(is_going(m) && self && self->open + self->closed)) return;
    if (now_ms >= r->say_ms) {
        uint8_t body[4];
        struct writer w = writer_over(body, sizeof body);
        write_u32(&w, self->void_height);
        r->say_ms = now_ms + TASK_SAY_MS / (resigns ? 1 : 4);
        task_say(m, resigns ? TASK_STATEMENT_RESIGNS : TASK_STATEMENT_HURRIES, (struct slice){body, w.size}, now_ms,
                 out);
    }
    task_wake(m, r->say_ms);
}
