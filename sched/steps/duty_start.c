// The start of a duty (duty.h): an order is checked and read, gets its shared inputs, and goes to the children and the
// driver.
#include <string.h>

#include "sched/steps/duty.h"

enum { DUTIES_MAX = 4096 };  // of one loan

static const struct letter_bytes no_bytes;

static void return_missing(struct steps *s, struct duty *d)
{
    for (uint32_t i = 0; i < d->brief.input_count; i++) {
        if (d->brief.shared[i]) continue;
        const struct holding *h = steps_loan_holding(d->loan, d->brief.inputs[i]);
        const struct letter_answer missing = {.outcome = STEPS_MISSING, .collection = d->brief.inputs[i]};
        steps_duty_fail(s, d, OWN, (struct steps_range){0, d->brief.shards}, h, missing);
    }
}

static void start_own(struct steps *s, struct duty *d)
{
    const struct letter_brief *b = &d->brief;
    if (d->own_open) return_missing(s, d);
    if (!d->own_open) return;
    struct letter_draft ranges = {0};
    for (uint32_t shard = 0, left = d->own_open; left; shard++) {
        if (d->open_at[shard] != OWN) continue;
        letter_put_shard(&ranges, 0, shard);
        left--;
    }
    s->starved |= ranges.failed;
    d->ticket = ++s->tickets;
    const struct steps_effect fetch = {
        .kind = STEPS_FETCH, .collection = b->outputs[0], .member = b->source, .pass = b->pass};
    const struct steps_effect run = {.kind = STEPS_RUN,
                                     .inputs = b->inputs,
                                     .outputs = b->outputs,
                                     .input_count = b->input_count,
                                     .output_count = b->output_count,
                                     .each = b->flags & LETTER_EACH};
    struct steps_effect e = b->flags & LETTER_FETCH ? fetch : run;
    e.caller = d->loan->caller;
    e.ticket = d->ticket;
    e.step = b->step;
    e.shards = b->shards;
    steps_emit(s, &e, letter_view(&ranges), d->work);
    letter_draft_free(&ranges);
}

static void start_children(struct steps *s, struct duty *d)
{
    for (struct child *c = d->children; c < d->children + d->child_count; c++) {
        if (!c->open) continue;
        struct letter_draft order = letter_begin(LETTER_ORDER);
        letter_put_slice(&order, d->brief_bytes);
        letter_put(&order, c->nodes.data, c->nodes.size);
        steps_post(s, &c->id, &d->loan->caller, order, d->brief.flags & LETTER_BARE ? no_bytes : d->work);
        c->heard_us = s->now_us;
    }
}

void steps_duty_proceed(struct steps *s, struct duty *d)
{
    static const uint8_t shard_zero[8] = {0, 0, 0, 0, 1};
    for (; d->fetching < d->brief.input_count; d->fetching++) {
        const uint32_t input = d->brief.inputs[d->fetching];
        if (!d->brief.shared[d->fetching] || steps_holds(steps_loan_holding(d->loan, input), 0)) continue;
        d->ticket = ++s->tickets;
        const struct steps_effect e = {.kind = STEPS_FETCH,
                                       .caller = d->loan->caller,
                                       .ticket = d->ticket,
                                       .step = d->brief.step,
                                       .shards = 1,
                                       .collection = input,
                                       .member = d->parent,
                                       .pass = d->node.pass};
        steps_emit(s, &e, (struct slice){shard_zero, sizeof shard_zero}, no_bytes);
        return;
    }
    d->working = true;
    d->ticket = 0;
    d->began_us = d->answered_us = s->now_us;
    d->impatient = !d->child_count || steps_is_due(s, s->now_us + (uint64_t)d->node.patience_ms * STEPS_MS);
    start_children(s, d);
    start_own(s, d);
    (void)steps_duty_settle(s, d);
}

static bool open_shards(struct duty *d, struct slice ranges, uint32_t party, uint32_t *open)
{
    const uint32_t count = letter_count_shards(ranges, d->brief.shards);
    if (count == UINT32_MAX || !letter_claim(d->open_at, ranges, CLOSED, party)) return false;
    *open += count;
    d->open += count;
    return true;
}

// Reads the nodes below this one. False: they are malformed, or two have the same shard.
static bool read_children(const struct steps *s, struct duty *d, struct reader r)
{
    for (struct letter_node n; r.at < r.size; d->child_count++) {
        const size_t start = r.at;
        if (d->child_count == TREE_MEMBERS_MAX || !letter_read_node(&r, &n) || steps_is_self(s, &n.id)) return false;
        r.at += n.below;
        if (!d->children) continue;  // the first pass only counts
        struct child *c = &d->children[d->child_count];
        *c = (struct child){.id = n.id, .nodes = {r.data + start, r.at - start}};
        for (struct reader below = reader_over(c->nodes.data, c->nodes.size); below.at < below.size;)
            if (!letter_read_node(&below, &n) || !open_shards(d, n.ranges, FIRST_CHILD + d->child_count, &c->open))
                return false;
    }
    return true;
}

// Fills in the duty from its `head`. False: it is malformed; a lack of memory sets `starved`.
static bool read_order(struct steps *s, struct duty *d)
{
    struct reader r = reader_over(d->head.view.data, d->head.view.size);
    d->brief_bytes = read_slice(&r, LETTER_BYTES_MAX);
    if (!letter_read_brief(d->brief_bytes, &d->brief) || !letter_read_node(&r, &d->node)) return false;
    if (d->node.below != r.size - r.at || !steps_is_self(s, &d->node.id) || !read_children(s, d, r)) return false;
    d->open_at = steps_allocate(s, d->brief.shards * sizeof *d->open_at);
    d->children = steps_allocate(s, d->child_count * sizeof *d->children);
    d->child_count = 0;
    if (!d->open_at || !d->children) return true;
    return open_shards(d, d->node.ranges, OWN, &d->own_open) && read_children(s, d, r);
}

// Checks an order's origin before it costs any memory.
static bool is_leaders_order(const struct loan *loan, const struct core_id *from, const struct letter *l)
{
    if (id_equal(from, &loan->caller.leader)) return true;
    struct reader r = reader_over(l->head.data, l->head.size);
    const struct slice brief = read_slice(&r, LETTER_BYTES_MAX);
    struct letter_node node;
    if (!letter_read_node(&r, &node)) return false;
    const struct core_hash order = letter_order_hash(brief, l->tail.view);
    return node.tag == letter_tag(&loan->secret, &order, from, node.ranges);
}

// Finds the work of an order without it, and applies the owner's present rules. False: the duty has ended.
static bool admit(struct steps *s, struct duty *d)
{
    const uint32_t flags = d->brief.flags;
    if (flags & LETTER_BARE && !d->work.view.size)
        s->starved |= !letter_bytes_keep(&d->work, steps_loan_work(s, d->loan, d->brief.step));
    if (!(flags & LETTER_FETCH) && !d->work.view.size) {
        steps_duty_tell(s, d, (struct letter_answer){.outcome = STEPS_MISSING, .ranges = d->node.ranges});
        steps_duty_end(s, d);
        return false;
    }
    const bool is_root = steps_is_self(s, &d->parent);
    if (flags & LETTER_DEALT && !is_root) steps_loan_keep_work(s, d->loan, d->brief.step, d->work);
    if (is_root && !d->own_open) return true;
    const struct steps_terms terms = s->options.terms(s->options.context, &d->loan->caller);
    d->loan->slots = terms.slots;
    if (terms.slots) return true;
    const struct slice why = {(const uint8_t *)terms.why, strnlen(terms.why, sizeof terms.why)};
    steps_duty_fail_all(s, d, OWN, (struct letter_answer){.outcome = STEPS_REFUSED, .tail.view = why});
    // A member that doesn't lend adds no values for others, either.
    for (uint32_t k = 0; k < d->child_count && !is_root; k++)
        steps_duty_fail_all(s, d, FIRST_CHILD + k, (struct letter_answer){.outcome = STEPS_SILENT});
    steps_dropped(s, &d->loan->caller, 0, (struct steps_range){0});  // drops nothing, and asks for a lease
    return steps_duty_settle(s, d);
}

bool steps_duty_order(struct steps *s, const struct core_id *from, const struct steps_caller *caller,
                      const struct letter *l)
{
    struct reader r = reader_over(l->head.data, l->head.size);
    (void)read_u32(&r);
    const uint64_t serial = read_u64(&r);
    struct loan *loan = steps_loan_find(s, caller);
    if (r.failed) return false;
    if (steps_duty_find(loan, serial)) return true;
    uint32_t duties = 0;
    for (const struct duty *d = loan ? loan->duties : NULL; d; d = d->next) duties++;
    // A false tag costs the sender nothing: it can't check the tags that it passes on.
    if (!loan || (duties >= DUTIES_MAX && !steps_is_self(s, from)) || !is_leaders_order(loan, from, l)) {
        const struct letter_answer refusal = {.serial = serial, .outcome = STEPS_SILENT};
        s->starved |= steps_is_self(s, from);  // only a lack of memory leaves the leader's own peer without a loan
        steps_post(s, from, caller, letter_of_answer(&refusal), no_bytes);
        return true;
    }
    struct duty *d = steps_allocate(s, sizeof *d);
    if (!d) return true;
    *d = (struct duty){.next = loan->duties, .loan = loan, .parent = *from, .told_us = s->now_us};
    loan->duties = d;
    const bool kept =
        letter_bytes_keep(&d->head, (struct letter_bytes){.view = l->head}) && letter_bytes_keep(&d->work, l->tail);
    s->starved |= !kept;
    const bool sound = !kept || read_order(s, d);
    if (!sound || s->starved) {
        steps_duty_end(s, d);
        return sound;
    }
    steps_wake_at(s, s->now_us + STEPS_HEARTBEAT_US);
    if (admit(s, d)) steps_duty_proceed(s, d);
    return true;
}
