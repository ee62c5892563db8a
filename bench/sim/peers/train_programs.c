// Users' programs as the trainers of a simulated run (sim_options.programs), with the rules of the real channel
// (llm/node/train/program/channel.h). They never repeat their bits. Among other faults they also end, stall and
// diverge.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "bench/sim/peers/train.h"
#include "runs/train/program/program_fields.h"
#include "runs/train/program/program_update.h"

enum { STEP_ROWS = 3, EPOCH_STEPS_A_ROUND = 7, PRESENCE_US = 1000000, STALL_US = 5000000, QUANTISE_US = 1000 };
enum { VISIT_EVERY = 25 };

// Of an event: the run, as in all work, and the unit that it belongs to.
struct program_event {
    struct core_hash run;
    uint64_t unit;
};

void train_programs_describe(const struct world *w, struct run_spec *s)
{
    const uint32_t epoch_steps = EPOCH_STEPS_A_ROUND * w->options.rounds;
    *s = (struct run_spec){
        .seed = s->seed, .created_ms = s->created_ms, .fault_model = s->fault_model, .yields = !w->options.byzantine};
    s->program = (struct run_program){.rules = PROGRAM_RULES_1_5,
                                      .model = "toy",
                                      .rows = STEP_ROWS * epoch_steps,
                                      .step_rows = STEP_ROWS,
                                      .epoch_steps = epoch_steps,
                                      .steps = 5 * epoch_steps / 2,
                                      .tensors = 2,
                                      .sizes = {w->options.sparse ? 20000 : 1000, 300}};
    if (s->seed % 3) {
        s->program.rules = PROGRAM_RULES_1_6;
        s->program.visit_every = s->seed % 3 == 2 ? VISIT_EVERY : 0;
    }
    program_describe(s);
    s->may_be_sparse = w->options.sparse;
    s->deadline_ms = 10000;
}

static struct sim_program *program_of(const struct node *n)
{
    return &train_kept_of(n->world)->programs[n->index];
}

static bool mishap(struct world *w, uint32_t one_in)
{
    return w->options.faults && !w->calm && sim_chance(&w->sim, one_in) == 0;
}

static void schedule(struct node *n, uint32_t kind, uint64_t us)
{
    struct program_event *event = malloc(sizeof *event);
    check(event);
    *event = (struct program_event){n->world->run, program_of(n)->unit};
    const struct sim_event e = {
        .kind = WORLD_WORK, .node = n->index, .life = n->sim->life, .number = kind, .data = event};
    sim_push(&n->world->sim, e, us);
}

static uint64_t step_us(const struct node *n)
{
    const struct sim_options *o = &n->world->options;
    const uint64_t us = 1000 * (uint64_t)(50 + o->unit_ms);
    return n->index == 0 && o->faster ? us / o->faster : us;
}

static bool unit_ends(const struct sim_program *p)
{
    if (p->taken) return p->is_hurried || p->taken == p->work.share.steps;
    return p->may_be_empty || (p->is_attached && !p->work.share.steps);
}

// Drops the step in progress, and schedules the next one or the update.
static void go_on(struct node *n)
{
    struct sim_program *p = program_of(n);
    p->unit++;
    if (!p->is_open) return;
    if (unit_ends(p))
        schedule(n, WORK_PROGRAM_UPDATE, QUANTISE_US);
    else if (p->is_attached)
        schedule(n, WORK_PROGRAM_STEP, mishap(n->world, 100) ? STALL_US : step_us(n));
}

void train_programs_booted(struct node *n)
{
    *program_of(n) = (struct sim_program){0};
    schedule(n, WORK_PROGRAM, PRESENCE_US);
}

void train_programs_work(struct node *n, uint32_t kind, const void *work)
{
    struct sim_program *p = program_of(n);
    if (kind == WORK_TRAIN) {
        *p = (struct sim_program){
            .is_attached = p->is_attached, .unit = p->unit, .work = *(const struct work_train *)work, .is_open = true};
        go_on(n);
        return;
    }
    p->is_hurried = true;
    p->may_be_empty = ((const struct work_hurry *)work)->may_be_empty;
    if (p->may_be_empty && !p->taken) go_on(n);
}

static void deliver(struct node *n)
{
    struct world *w = n->world;
    struct sim_program *p = program_of(n);
    const struct work_train work = p->work;
    struct work_result result = {.kind = WORK_TRAIN, .round = work.round, .attempt = work.attempt};
    const uint64_t steps = mishap(w, 20) ? 0 : p->taken;
    int8_t *update = calloc(work.elements, 1);
    check(update);
    for (uint64_t i = 0; i < work.elements && steps; i++) update[i] = (int8_t)((int)sim_chance(&w->sim, 256) - 128);
    // Equal scales, since the checker knows only exact sums.
    if (train_spec_of(w)->program.rules == PROGRAM_RULES_1_6)
        memset(update + PROGRAM_STRETCH_AT, 0, (size_t)PROGRAM_DIGITS * work.tensors);
    result.train.update_root = hash_bytes(update, work.elements);
    work_result_set_rows(&result, (uint32_t)steps, STEP_ROWS);
    result.train.step_us = p->taken ? step_us(n) : 0;
    p->is_open = false;
    train_put_update(n, &work, update, &result);
    free(update);
    train_work_done(n, &result);
}

// Without faults, or after them, the starter's program stays away in every other seed, so the run must outlive it.
static void tell_presence(struct node *n)
{
    struct world *w = n->world;
    struct sim_program *p = program_of(n);
    const bool stays_away = (!w->options.faults || w->calm) && w->options.seed % 2;
    bool runs = p->is_attached ? !mishap(w, 8) : !mishap(w, 2);
    if (stays_away && n->index == 0 && w->options.nodes > 2) runs = false;
    if (runs != p->is_attached) {
        p->is_attached = runs;
        p->taken = 0;
        go_on(n);
    }
    schedule(n, WORK_PROGRAM, PRESENCE_US);
    train_work_done(n, &(struct work_result){.kind = WORK_PROGRAM, .program = runs ? PROGRAM_LAUNCHED : PROGRAM_NONE});
}

void train_programs_due(struct node *n, uint32_t kind, const void *event)
{
    struct sim_program *p = program_of(n);
    const bool is_current = ((const struct program_event *)event)->unit == p->unit;
    if (kind == WORK_PROGRAM) {
        tell_presence(n);
    } else if (is_current && kind == WORK_PROGRAM_UPDATE) {
        deliver(n);
    } else if (is_current) {
        p->taken++;
        go_on(n);
    }
}
