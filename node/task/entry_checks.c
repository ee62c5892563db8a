// Checks of a mixed queue's entries against what this peer lends (TASK_WORK_CHECK). They follow the rules for a whole
// task (task_slots_lent). A thread looks at the folders of a whole batch, since a disk may hang. Loop's thread.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/text.h"
#include "runs/task/queue.h"
#include "node/task/reach.h"
#include "node/task/tasks.h"

struct entry_checks {
    struct worker_job job;
    struct tasks *all;
    struct core_hash run;
    struct lent_reach lent;
    struct reach_look *looks;  // `number` is the index of the fit
    uint32_t count;
    struct task_fit fits[TASK_CHECKS_MOST];
};

static void looks_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    struct entry_checks *c = (struct entry_checks *)job;
    reach_looks_run(c->all, &c->lent, c->looks);
}

static void checks_done(struct worker_job *job)
{
    struct entry_checks *c = (struct entry_checks *)job;
    while (c->looks) {
        struct reach_look *l = c->looks;
        struct task_fit *fit = &c->fits[l->number];
        c->looks = l->next;
        if (l->lacks[0] || job->err) fit->slots = 0;
        memcpy(fit->why, l->lacks, sizeof fit->why);
        free(l);
    }
    const struct task_reply reply = {.what = TASK_CHECKED, .fits = c->fits, .count = c->count};
    if (!c->all->stopping) tasks_tell(c->all, &c->run, &reply);
    free(c);
}

// All but the look at the disk.
static uint32_t slots_for(const struct tasks *all, const struct task_spec *spec, bool has_key, char why[TASK_WHY_SIZE])
{
    if (!task_names_this_host(all, spec, why) || !part_reach_is_granted(all, spec, why) ||
        !task_program_is_here(all, spec, why))
        return 0;
    const uint32_t slots = part_room_slots(all, spec, why);
    if (!slots || has_key || !spec->tail.reach.variables.size) return slots;
    snprintf(why, TASK_WHY_SIZE, VARIABLES_AWAITED);
    return 0;
}

static void check_entry(struct entry_checks *c, const struct task_entry *entry, bool has_key)
{
    struct task_fit *fit = &c->fits[c->count++];
    *fit = (struct task_fit){.part = entry->part};
    fit->slots = slots_for(c->all, &entry->spec, has_key, fit->why);
    text_mend(fit->why);
    if (!fit->slots || !reach_look_is_needed(c->all, &entry->spec)) return;
    struct reach_look *l = malloc(sizeof *l);
    if (!l) {
        *fit = (struct task_fit){.part = entry->part, .why = "has no memory"};
        return;
    }
    reach_look_prepare(l, c->all, &entry->spec);
    l->number = c->count - 1;
    l->next = c->looks;
    c->looks = l;
}

void entry_checks_begin(struct tasks *all, const struct job *queue, const struct task_work *work)
{
    struct task_status status;
    struct task_entry entry;
    task_status(queue, &status);
    struct task *t = tasks_find_or_add(all, &queue->run, status.spec);
    struct entry_checks *c = t ? malloc(sizeof *c) : NULL;
    if (!c) {
        all->lent_version++;  // so they are checked again
        tasks_tell(all, &work->run, &(struct task_reply){.what = TASK_CHECKED});
        return;
    }
    c->job = (struct worker_job){.name = "folders", .priority = JOB_URGENT, .run = looks_run, .done = checks_done};
    c->all = all;
    c->run = queue->run;
    c->looks = NULL;
    c->count = 0;
    const bool has_key = variables_have_key(t);
    for (uint32_t p = work->part; p < work->part + work->count && c->count < TASK_CHECKS_MOST; p++)
        if (task_entry_is_checked(queue, p) && task_entry_at(queue, p, &entry)) check_entry(c, &entry, has_key);
    if (!c->looks) {
        checks_done(&c->job);
        return;
    }
    c->lent = all->lent;
    worker_submit(&all->files, &c->job);
}
