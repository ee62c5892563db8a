// A step at its leader, from its start over the answers to its end. steps.h has the states of its shards.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "sched/steps/leader.h"

enum {
    FAULTS_MAX = 2,
    LOSSES_MAX = 3,
    SILENCES_MAX = 2,            // of one lender in a row, until it is doubted
    FAILURES_MAX = 250,          // of one shard, of all kinds: holders that drop it again and again
    RATE_BYTES_LEAST = 1 << 20,  // a smaller fetch measures only latency
};

static const char silent[] = "doesn't answer";  // REFUSAL_SILENT of client/refusal.h

// ---- start ----

void steps_step_free(struct steps *s, struct connection *c, struct step *step)
{
    while (step->orders) {
        if (step->orders->serial) steps_post_cancel(s, &s->options.self, &c->caller, step->orders->serial);
        c->untold = true;
        steps_order_free(c, step, step->orders);
    }
    struct step **at = &c->steps;
    while (*at != step) at = &(*at)->next;
    *at = step->next;
    for (uint32_t i = 0; i < step->recipe->input_count; i++) {
        struct collection *x = step->recipe->inputs[i];
        x->readers--;
        c->untrimmed |= x->closed || x->placed > x->shards;
        c->untold |= x->closed;
    }
    steps_recipe_release(c, step->recipe);
    steps_sum_clear(&step->sum);
    if (step->done) letter_bytes_drop(&step->done->bytes);
    free(step->done);
    free(step->state);
    free(step->shard);
    free(step->lenders);
    free(step);
}

// Opens a step with an empty recipe. NULL: no memory.
static struct step *open_step(struct steps *s, struct connection *c, uint32_t shards)
{
    struct step *step = calloc(1, sizeof *step), **last = &c->steps;
    struct recipe *r = calloc(1, sizeof *r);
    if (!step || !r) {
        free(step);
        free(r);
        return NULL;
    }
    *r = (struct recipe){.refs = 1, .shards = shards};
    *step = (struct step){.recipe = r, .shards = shards, .waiting = shards, .changed = true, .began_us = s->now_us};
    while (*last) last = &(*last)->next;
    *last = step;
    step->state = calloc(shards, sizeof *step->state);
    step->shard = calloc(shards, sizeof *step->shard);
    step->lenders = calloc(c->lender_room, sizeof *step->lenders);
    step->done = calloc(1, sizeof *step->done);
    if (!step->state || !step->shard || !step->lenders || !step->done) {
        steps_step_free(s, c, step);
        return NULL;
    }
    for (uint32_t i = 0; i < shards; i++) step->shard[i].target = step->shard[i].worker = NOBODY;
    step->done->effect = (struct steps_effect){.kind = STEPS_DONE, .caller = c->caller, .shard = STEPS_NO_SHARD};
    return step;
}

static void add_input(struct recipe *r, struct collection *x)
{
    r->inputs[r->input_count++] = x;
    x->refs++;
    x->readers++;
}

void steps_copy_start(struct steps *s, struct connection *c, struct collection *x)
{
    struct step *step = open_step(s, c, x->shards);
    if (!step) return;
    add_input(step->recipe, x);
    step->copied = x;
    x->copying = true;
}

static enum core_err check_step(const struct connection *c, const struct steps_step *spec)
{
    if (!spec->number || !spec->shards || (!spec->work.size && (spec->output_count || spec->each)))
        return CORE_ERR_USAGE;
    if (spec->shards > STEPS_SHARDS_MAX || spec->work.size > STEPS_BYTES_MAX ||
        spec->input_count > STEPS_COLLECTIONS_MAX || spec->output_count > STEPS_COLLECTIONS_MAX)
        return CORE_ERR_LIMIT;
    if (spec->pinned && (spec->only_count != spec->shards || !spec->work.size)) return CORE_ERR_USAGE;
    for (const struct step *step = c->steps; step; step = step->next)
        if (step->recipe->step == spec->number) return CORE_ERR_EXISTS;
    for (uint32_t i = 0; i < spec->input_count; i++) {
        const struct collection *x = steps_collection_find(c, spec->inputs[i]);
        if (!x || x->closed) return CORE_ERR_NOT_FOUND;
        if (!x->complete || (!x->shared && x->shards != spec->shards)) return CORE_ERR_USAGE;
        if (!x->shared && spec->pinned != (x->recipe && x->recipe->pinned)) return CORE_ERR_USAGE;
    }
    for (uint32_t k = 0; k < spec->output_count; k++)
        if (spec->outputs[k].shared) return CORE_ERR_USAGE;
    return CORE_ERR_OK;
}

// Adds all outputs, or none.
static enum core_err add_outputs(struct connection *c, struct recipe *r, const struct steps_step *spec)
{
    enum core_err err = CORE_ERR_OK;
    struct collection *x;
    while (r->output_count < spec->output_count &&
           !(err = steps_collection_add(c, &spec->outputs[r->output_count], spec->shards, &x))) {
        x->recipe = r;
        x->immobile |= spec->pinned;
        r->refs++;
        r->outputs[r->output_count++] = x->number;
    }
    for (; err && r->output_count; r->output_count--, r->refs--) {
        x = c->collections;
        c->collections = x->next;
        free(x);
    }
    return err;
}

enum core_err steps_start(struct steps *s, uint64_t connection, const struct steps_step *spec)
{
    struct connection *c = steps_connection(s, connection);
    enum core_err err = c ? check_step(c, spec) : CORE_ERR_NOT_FOUND;
    if (err) return err;
    struct step *step = open_step(s, c, spec->shards);
    if (!step) return CORE_ERR_NO_MEMORY;
    struct recipe *r = step->recipe;
    r->step = step->done->effect.step = spec->number;
    r->program = spec->program;
    r->each = spec->each;
    r->flat = spec->flat || spec->pinned;
    r->pinned = spec->pinned;
    step->partial = spec->partial;
    bool has_split_input = false;
    for (uint32_t i = 0; i < spec->input_count; i++) {
        add_input(r, steps_collection_find(c, spec->inputs[i]));
        r->inputs[i]->last_reader = r->step;
        has_split_input |= !r->inputs[i]->shared;
    }
    step->dealt = spec->dealt || !has_split_input;
    if (spec->only && (r->only = malloc(spec->only_count * sizeof *r->only + 1))) {
        r->only_count = spec->only_count;
        memcpy(r->only, spec->only, r->only_count * sizeof *r->only);
    }
    const bool copied =
        (r->only || !spec->only) && letter_bytes_keep(&r->work, (struct letter_bytes){.view = spec->work});
    err = copied ? add_outputs(c, r, spec) : CORE_ERR_NO_MEMORY;
    if (err) steps_step_free(s, c, step);
    return err;
}

// ---- end ----

void steps_step_fail(struct connection *c, struct step *step, enum steps_outcome outcome, uint32_t collection,
                     uint32_t shard, uint32_t lender)
{
    struct steps_effect *e = &step->done->effect;
    step->changed = true;
    if (e->outcome != STEPS_OK) return;
    const bool is_declined = outcome == STEPS_REFUSED || outcome == STEPS_FULL;  // a member may have told why
    if (!is_declined) letter_bytes_drop(&step->done->bytes);
    if (lender != NOBODY || !is_declined)
        e->member = lender == NOBODY ? (struct core_id){0} : c->lenders[lender].member.id;
    e->outcome = outcome;
    e->collection = collection;
    e->shard = shard;
}

static void set_detail(struct step *step, struct letter_bytes detail)
{
    letter_bytes_drop(&step->done->bytes);
    (void)letter_bytes_keep(&step->done->bytes, detail);  // the outcome says enough without it
}

void steps_cancel(struct steps *s, uint64_t connection, uint64_t number)
{
    struct connection *c = steps_connection(s, connection);
    for (struct step *step = c ? c->steps : NULL; step; step = step->next)
        if (!step->copied && step->recipe->step == number)
            steps_step_fail(c, step, STEPS_CANCELLED, 0, STEPS_NO_SHARD, NOBODY);
}

// If no member has refused the step itself, its detail names a lender that has fallen silent, or else it is the reason
// of a member that doesn't lend.
static void explain_refusal(const struct connection *c, struct step *step)
{
    for (uint32_t i = 0; i < c->lender_count && !step->done->bytes.view.size; i++) {
        const struct lender *l = &c->lenders[i];
        const bool has_lent = l->state == LENDER_DOUBTED && l->terms.slots && !l->terms.why[0];
        if (!has_lent) continue;
        set_detail(step, (struct letter_bytes){.view = {(const uint8_t *)silent, strlen(silent)}});
        step->done->effect.member = l->member.id;
    }
    for (uint32_t i = c->lender_count; i-- > 0 && !step->done->bytes.view.size;) {
        const struct lender *l = &c->lenders[i];
        if (l->state != LENDER_ANSWERED || lender_takes_any(c, i)) continue;
        set_detail(step, (struct letter_bytes){.view = {(const uint8_t *)l->terms.why, strlen(l->terms.why)}});
        step->done->effect.member = l->member.id;
    }
}

// Without memory the effect has no shares; only pictures need them.
static void note_shares(const struct connection *c, struct step *step)
{
    struct steps_effect *e = &step->done->effect;
    struct steps_share *shares = step->done->shares = malloc(e->members * sizeof *shares + 1);
    const bool has_tree = !step->recipe->flat && !step->recipe->each;
    e->shares = shares;
    for (uint32_t i = 0; shares && i < c->lender_count && e->share_count < e->members; i++) {
        if (!step->lenders[i].answered) continue;
        const bool is_in_tree = has_tree && c->parents[i] != NOBODY;
        shares[e->share_count++] =
            (struct steps_share){.member = c->lenders[i].member.id,
                                 .parent = c->lenders[is_in_tree ? c->parents[i] : SELF].member.id,
                                 .level = is_in_tree ? c->lenders[i].level : 0,
                                 .shards = step->lenders[i].answered};
    }
}

static void succeed(struct steps *s, struct connection *c, struct step *step)
{
    struct queued_effect *done = step->done;
    check(step->counted == step->shards && !step->waiting && !step->orders);
    letter_bytes_drop(&done->bytes);
    done->bytes = steps_sum_take(s, &step->sum, true);
    done->effect.member = (struct core_id){0};
    done->effect.needed = done->effect.available = 0;
    if (s->starved) {
        steps_step_fail(c, step, STEPS_FULL, 0, STEPS_NO_SHARD, SELF);
        return;
    }
    for (uint32_t i = 0; i < c->lender_count; i++) done->effect.members += step->lenders[i].counted;
    if (!step->recipe->work.view.size) return;
    note_shares(c, step);
    struct program *p = steps_program(s, c, step->recipe->program);
    p->took_us = s->now_us - step->began_us + 1;
    p->steps++;
    steps_outputs_complete(s, c, step->recipe, p->took_us);
}

static void end_step(struct steps *s, struct connection *c, struct step *step)
{
    if (step->done->effect.outcome == STEPS_OK) succeed(s, c, step);
    if (step->done->effect.outcome == STEPS_REFUSED && !step->recipe->pinned) explain_refusal(c, step);
    if (step->copied) {
        steps_copy_ended(c, step->copied, step->done->effect.outcome == STEPS_OK);
    } else {
        steps_queue(s, step->done);
        step->done = NULL;
    }
    steps_step_free(s, c, step);
}

// ---- advancing ----

static void place_and_order(struct steps *s, struct connection *c, struct step *step)
{
    uint64_t until_us = step->placed ? 0 : steps_lenders_awaited(s, c, false);
    enum steps_outcome outcome = until_us ? STEPS_OK : steps_place(s, c, step);
    if (outcome != STEPS_OK && steps_recall_busy(s, c, step->recipe, step)) outcome = steps_place(s, c, step);
    if (outcome != STEPS_OK && !step->asked) steps_lenders_ask(s, c);
    step->asked |= outcome != STEPS_OK;
    if (outcome != STEPS_OK) until_us = steps_lenders_awaited(s, c, true);
    if (until_us) {
        step->retry_us = until_us;
        steps_wake_at(s, until_us);
    } else if (outcome != STEPS_OK) {
        steps_step_fail(c, step, outcome, 0, STEPS_NO_SHARD, NOBODY);
    } else {
        if (!step->marks) step->began_us = s->now_us;
        steps_order(s, c, step);
    }
}

bool steps_step_advance(struct steps *s, struct connection *c, struct step *step)
{
    if (!step->changed) return false;
    step->changed = false;
    step->retry_us = 0;
    if (step->done->effect.outcome == STEPS_OK && step->waiting)
        (step->recipe->pinned ? steps_pin : place_and_order)(s, c, step);
    if (step->done->effect.outcome != STEPS_OK || step->counted == step->shards) end_step(s, c, step);
    return true;
}

// ---- answers ----

void steps_step_count(struct step *step, uint32_t shard)
{
    check(step->counted < step->shards);
    step->state[shard] = COUNTED;
    step->counted++;
    step->lenders[step->shard[shard].target].counted = true;
    steps_target(step, shard, NOBODY);
}

static void wait_again(struct step *step, uint32_t shard)
{
    step->waiting++;
    if (shard < step->first_waiting) step->first_waiting = shard;
}

// A repair walks up a chain of closed collections. Each shard of these goes once its last reader has been repeated.
static void drop_used_inputs(struct connection *c, const struct recipe *r, uint32_t shard, uint32_t lender)
{
    for (uint32_t i = 0; i < r->input_count; i++) {
        struct collection *x = r->inputs[i];
        if (x->closed && !x->shared && !x->anchor && !x->readers && x->last_reader == r->step)
            steps_shard_unplace(c, x, shard, lender);
    }
}

static void take_times(struct steps *s, struct connection *c, const struct step *step, const struct order *o,
                       struct slice times)
{
    for (struct reader r = reader_over(times.data, times.size); r.at < r.size;) {
        const uint32_t shard = read_u32(&r), count = read_u32(&r);
        const uint64_t us = read_u64(&r);
        if (shard >= step->shards || count > step->shards || step->shard[shard].worker == NOBODY) continue;
        if (o->recipe == step->recipe)
            steps_program_measured(steps_program(s, c, o->recipe->program), c, step->shard[shard].worker, count, us);
        const struct core_id *member = &c->lenders[step->shard[shard].worker].member.id;
        if (o->recipe && s->options.timed)
            s->options.timed(s->options.context, c->caller.connection, member, count, us);
        const uint64_t bytes = o->fetched ? o->fetched->bytes / step->shards * count : 0;
        if (bytes >= RATE_BYTES_LEAST && us && o->source != o->lender)
            c->fetch_rate = bytes / us * 1024 + bytes % us * 1024 / us + 1;
    }
}

static void take_success(struct steps *s, struct connection *c, struct step *step, const struct order *o,
                         const struct letter_answer *a)
{
    const bool counts = o->recipe == step->recipe, each = o->recipe && o->recipe->each;
    const uint32_t output_count = o->recipe ? o->recipe->output_count : 1;
    struct collection *outputs[STEPS_COLLECTIONS_MAX];
    for (uint32_t k = 0; k < output_count; k++)
        outputs[k] = o->recipe ? steps_collection_find(c, o->recipe->outputs[k]) : o->fetched;
    struct reader rows = reader_over(a->rows.data, a->rows.size);
    struct letter_bytes value = {{a->tail.view.data, 0}, a->tail.refs};
    uint32_t shard;
    for (struct letter_shards it = letter_shards_of(a->ranges); letter_next_shard(&it, &shard);) {
        const uint32_t lender = step->shard[shard].worker;
        for (uint32_t k = 0; k < output_count; k++) {
            struct steps_made made = {.size = read_u64(&rows)};
            made.digest = read_u64(&rows);
            if (outputs[k] && !steps_shard_made(c, outputs[k], shard, lender, made))
                steps_step_fail(c, step, STEPS_CHANGED, outputs[k]->number, shard, lender);
        }
        if (value.view.size) value.view.data += value.view.size;
        value.view.size = each ? read_u32(&rows) : 0;
        c->lenders[lender].silences = 0;
        step->shard[shard].failures = 0;
        if (!counts) {
            if (o->recipe) drop_used_inputs(c, o->recipe, shard, lender);
            wait_again(step, shard);
            continue;
        }
        steps_step_count(step, shard);
        step->lenders[lender].answered++;
        step->lenders[lender].has_work |= o->keeps_work;
        const struct steps_effect answer = {.kind = STEPS_ANSWER,
                                            .caller = c->caller,
                                            .step = step->recipe->step,
                                            .shard = shard,
                                            .member = c->lenders[lender].member.id};
        if (each) steps_emit(s, &answer, (struct slice){0}, value);
    }
    check(reader_finished(&rows));  // the root has checked them
    if (counts && !each) steps_sum_add(s, &step->sum, a->tail);
    take_times(s, c, step, o, a->times);
}

static void note_refusal(const struct steps *s, struct pace *pace, struct slice why)
{
    pace->refused_us = s->now_us + 1;
    pace->is_busy = why.size == strlen(STEPS_BUSY) && memcmp(why.data, STEPS_BUSY, why.size) == 0;
}

// Applies a failure to one shard. Returns the outcome that ends the step, or STEPS_OK.
static enum steps_outcome blame(struct steps *s, struct connection *c, struct step *step, const struct order *o,
                                const struct letter_answer *a, uint32_t shard)
{
    struct step_shard *e = &step->shard[shard];
    struct collection *missing;
    if (++e->failures >= FAILURES_MAX) return STEPS_LOST;
    switch (a->outcome) {
    case STEPS_FAULT: return ++e->faults >= FAULTS_MAX ? STEPS_FAULT : STEPS_OK;
    case STEPS_SILENT:
        // In a tree the fault may lie with a node above. One that has merely left isn't the shard's fault, either,
        // but a shard that kills its holders must stop somewhere.
        e->silences += e->silences < UINT8_MAX;
        if (o->lender == NOBODY || lender_is_ready(c, e->worker)) return STEPS_OK;
        return ++e->losses >= LOSSES_MAX ? STEPS_LOST : STEPS_OK;
    case STEPS_LOST:
        if (o->fetched) steps_lender_ask(c, o->source);
        return ++e->losses >= LOSSES_MAX ? STEPS_LOST : STEPS_OK;
    case STEPS_MISSING:
        step->lenders[e->worker].has_work &= a->collection != 0;
        missing = a->collection ? steps_collection_find(c, a->collection) : NULL;
        if (missing && shard < missing->shards) steps_shard_unplace(c, missing, shard, e->worker);
        return STEPS_OK;
    case STEPS_REFUSED:
        if (o->recipe) note_refusal(s, &steps_program(s, c, o->recipe->program)->paces[e->worker], a->tail.view);
        if (!o->recipe || o->recipe == step->recipe) step->lenders[e->worker].refused = true;
        return STEPS_OK;
    case STEPS_FULL: step->lenders[e->target].full = true; return STEPS_OK;
    default: return STEPS_ERROR;
    }
}

static void take_failure(struct steps *s, struct connection *c, struct step *step, const struct order *o,
                         const struct letter_answer *a)
{
    if (a->outcome == STEPS_SILENT && o->lender != NOBODY) {
        steps_lender_ask(c, o->lender);  // it may have lost its lease
        if (++c->lenders[o->lender].silences >= SILENCES_MAX) steps_lender_doubt(s, c, o->lender);
    }
    uint32_t shard, lender = NOBODY;
    for (struct letter_shards it = letter_shards_of(a->ranges); letter_next_shard(&it, &shard);) {
        lender = step->shard[shard].worker;
        wait_again(step, shard);
        const enum steps_outcome outcome = blame(s, c, step, o, a, shard);
        if (step->done->effect.outcome != STEPS_OK) continue;
        const bool declines = a->outcome == STEPS_REFUSED || a->outcome == STEPS_FULL;
        if (step->recipe->pinned && (declines || outcome == STEPS_LOST)) {
            steps_pin_lose(s, c, step, shard, declines ? a->outcome : outcome, a->tail);
            continue;
        }
        if (outcome == STEPS_OK) continue;
        steps_step_fail(c, step, outcome, o->fetched ? o->fetched->number : a->collection, shard, lender);
        set_detail(step, a->tail);
    }
    c->untold |= o->fetched || o->recipe->output_count;  // a silent holder may have made shards that nobody knows of
    const bool has_declined = a->outcome == STEPS_REFUSED || a->outcome == STEPS_FULL;
    if (!has_declined || step->done->effect.outcome != STEPS_OK) return;
    set_detail(step, a->tail);
    step->done->effect.member = c->lenders[lender].member.id;
}

void steps_leader_answer(struct steps *s, uint64_t connection, const struct letter_answer *a)
{
    struct connection *c = steps_connection(s, connection);
    for (struct step *step = c ? c->steps : NULL; step && a->ranges.size; step = step->next) {
        struct order *o = step->orders;
        while (o && o->serial != a->serial) o = o->next;
        if (!o) continue;
        // Invariant 1: the root passes on each shard of an order once.
        const bool were_open = letter_claim(step->state, a->ranges, o->mark, WAITING);
        check(were_open);
        o->open -= letter_count_shards(a->ranges, step->shards);
        if (a->outcome == STEPS_OK)
            take_success(s, c, step, o, a);
        else
            take_failure(s, c, step, o, a);
        if (!o->open) steps_order_free(c, step, o);
        step->changed = true;
        return;
    }
}
