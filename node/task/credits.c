#include "node/task/credits.h"

#include <stdlib.h>

#include "core/check.h"
#include "runs/task/result.h"

struct counting {
    struct credits *credits;
    struct core_id maker;
    uint32_t parts, copies;  // task_spec_distinct and task_spec_copies
    struct core_id *by;      // worker of the counted result of each copy
};

static void *open_counting(struct slice description, struct credits *to, enum core_err *err)
{
    struct counting *r = calloc(1, sizeof *r);
    check(r);
    r->credits = to;
    struct core_hash run;
    struct task_spec spec;
    *err = task_spec_decode(description, &spec, &run);
    r->maker = spec.creator;
    if (*err) return r;
    r->parts = task_spec_distinct(&spec);
    r->copies = task_spec_copies(&spec);
    check(r->by = calloc(r->copies, sizeof *r->by));
    return r;
}

static void shut(void *own)
{
    free(((struct counting *)own)->by);
    free(own);
}

// As in runs/task/counting.c: the first result of a copy counts, unless its worker has another copy of that part.
static bool counts(struct counting *r, const struct task_part_result *result)
{
    const uint32_t p = result->part;
    if (p >= r->copies || !id_is_zero(&r->by[p])) return false;
    for (uint32_t other = p % r->parts; other < r->copies; other += r->parts)
        if (id_equal(&r->by[other], &result->worker)) return false;
    r->by[p] = result->worker;
    return true;
}

static bool decided(void *counting, struct slice value, enum core_err *err)
{
    struct counting *r = counting;
    (void)err;
    struct task_value v;
    struct task_part_result result;
    if (!task_value_read(value, &v)) return false;
    struct reader in = reader_over(v.reports.data, v.reports.size);
    for (uint32_t i = 0; i < v.count; i++) {
        const struct task_report report = task_report_read(&in);
        struct task_results all = task_results_of(&report);
        while (task_results_next(&all, &result)) {
            if (!counts(r, &result) || result.outcome != TASK_PART_DONE) continue;
            struct credit *worker = credits_of(r->credits, &result.worker);
            const bool own = id_equal(&worker->id, &r->maker);
            *(own ? &worker->parts.own : &worker->parts.gave) += 1;
            if (!own) credits_of(r->credits, &r->maker)->parts.took++;
        }
    }
    return false;
}

const struct credit_rules task_credits = {.open = open_counting, .close = shut, .decided = decided};
