// A working duty (duty.h): the driver's reports, the children's answers, and what the parent is told of them.
#include <stdlib.h>

#include "core/check.h"
#include "sched/steps/duty.h"

enum {
    SILENCE_GROWTH_US = 30000 * STEPS_MS,  // the older an order, the more a false alarm costs: at most so much longer
    KEEP_SUM_US = 10000 * STEPS_MS,        // work that may be lost with this node
    GATHER_VALUES_US = 2 * STEPS_MS,       // values of single shards share a letter for so long ..
    GATHER_VALUES_BYTES = 64 << 10,        // .. and up to this size
};

static const struct letter_bytes no_bytes;

static size_t row_size(const struct duty *d)
{
    return (size_t)d->brief.output_count * LETTER_MADE_SIZE + (d->brief.flags & LETTER_EACH ? 4 : 0);
}

static void stop_ticket(struct steps *s, struct duty *d)
{
    const struct steps_effect e = {.kind = STEPS_STOP, .caller = d->loan->caller, .ticket = d->ticket};
    if (d->ticket) steps_emit(s, &e, (struct slice){0}, no_bytes);
    d->ticket = 0;
}

static void clear_successes(struct duty *d)
{
    letter_draft_free(&d->ranges);
    letter_draft_free(&d->rows);
    letter_draft_free(&d->times);
    letter_draft_free(&d->values);
    steps_sum_clear(&d->sum);
}

void steps_duty_end(struct steps *s, struct duty *d)
{
    stop_ticket(s, d);
    for (uint32_t k = 0; k < d->child_count && d->working; k++)
        if (d->children[k].open) steps_post_cancel(s, &d->children[k].id, &d->loan->caller, d->brief.serial);
    struct duty **at = &d->loan->duties;
    while (*at != d) at = &(*at)->next;
    *at = d->next;
    clear_successes(d);
    letter_bytes_drop(&d->head);
    letter_bytes_drop(&d->work);
    free(d->open_at);
    free(d->children);
    free(d);
}

// ---- answering the parent ----

void steps_duty_tell(struct steps *s, struct duty *d, struct letter_answer a)
{
    a.serial = d->brief.serial;
    if (a.outcome != STEPS_OK && a.tail.view.size > STEPS_DETAIL_MAX) a.tail.view.size = STEPS_DETAIL_MAX;
    steps_post(s, &d->parent, &d->loan->caller, letter_of_answer(&a), a.tail);
    d->told_us = s->now_us;
    const bool has_values = a.outcome == STEPS_OK && a.tail.view.size;
    if (has_values && s->options.sent && !steps_is_self(s, &d->parent))
        s->options.sent(s->options.context, &d->loan->caller, d->brief.step, &d->parent, a.tail.view.size);
}

static void tell_successes(struct steps *s, struct duty *d)
{
    s->starved |= d->ranges.failed || d->rows.failed || d->times.failed || d->values.failed;
    if (!d->ranges.size) return;
    struct letter_bytes tail = steps_sum_take(s, &d->sum, false);
    if (d->values.size) {
        s->starved |= !letter_bytes_adopt(&tail, d->values.data, d->values.size);
        d->values = (struct letter_draft){0};
    }
    steps_duty_tell(s, d,
                    (struct letter_answer){.ranges = letter_view(&d->ranges),
                                           .rows = letter_view(&d->rows),
                                           .times = letter_view(&d->times),
                                           .tail = tail});
    letter_bytes_drop(&tail);
    clear_successes(d);
    d->answered_us = s->now_us;
}

bool steps_duty_settle(struct steps *s, struct duty *d)
{
    bool ready = !d->open || (d->impatient && !d->own_open);
    if (d->brief.flags & LETTER_DEALT) ready |= d->own_open < d->loan->slots;
    if (d->ranges.size && !ready) {
        const uint64_t wait_us = d->brief.flags & LETTER_EACH ? GATHER_VALUES_US : KEEP_SUM_US;
        ready = d->values.size >= GATHER_VALUES_BYTES || steps_is_due(s, d->answered_us + wait_us);
    }
    if (ready) tell_successes(s, d);
    if (d->open) return true;
    steps_duty_end(s, d);
    return false;
}

static void count_closed(struct duty *d, uint32_t party, uint32_t count)
{
    uint32_t *open = party == OWN ? &d->own_open : &d->children[party - FIRST_CHILD].open;
    check(count <= *open && count <= d->open);
    *open -= count;
    d->open -= count;
    if (d->working && !d->own_open) d->ticket = 0;
}

void steps_duty_fail(struct steps *s, struct duty *d, uint32_t party, struct steps_range range,
                     const struct holding *spared, struct letter_answer failure)
{
    struct letter_draft ranges = {0};
    uint32_t count = 0;
    for (uint32_t shard = range.first; shard < d->brief.shards && shard - range.first < range.count; shard++) {
        if (d->open_at[shard] != party || steps_holds(spared, shard)) continue;
        d->open_at[shard] = CLOSED;
        letter_put_shard(&ranges, 0, shard);
        count++;
    }
    s->starved |= ranges.failed;
    count_closed(d, party, count);
    failure.ranges = letter_view(&ranges);
    if (count) steps_duty_tell(s, d, failure);
    letter_draft_free(&ranges);
}

void steps_duty_fail_all(struct steps *s, struct duty *d, uint32_t party, struct letter_answer failure)
{
    steps_duty_fail(s, d, party, (struct steps_range){0, d->brief.shards}, NULL, failure);
}

struct duty *steps_duty_find(const struct loan *loan, uint64_t serial)
{
    struct duty *d = loan ? loan->duties : NULL;
    while (d && d->brief.serial != serial) d = d->next;
    return d;
}

// ---- the driver's reports ----

static struct duty *find_ticket(const struct steps *s, uint64_t ticket)
{
    for (const struct loan *loan = s->loans; loan && ticket; loan = loan->next)
        for (struct duty *d = loan->duties; d; d = d->next)
            if (d->ticket == ticket) return d;
    return NULL;
}

// A shared input didn't come. The children may get it from the leader, unless this is the leader's peer.
static void fail_fetching(struct steps *s, struct duty *d, struct letter_answer failure)
{
    const bool is_root = steps_is_self(s, &d->parent);
    if (is_root && failure.outcome != STEPS_LOST) failure.outcome = STEPS_ERROR;
    failure.collection = d->brief.inputs[d->fetching];
    d->ticket = 0;
    steps_duty_fail_all(s, d, OWN, failure);
    for (uint32_t k = 0; k < d->child_count; k++)
        steps_duty_fail_all(s, d, FIRST_CHILD + k, is_root ? failure : (struct letter_answer){.outcome = STEPS_SILENT});
}

void steps_failed(struct steps *s, uint64_t ticket, struct steps_range range, enum steps_outcome outcome,
                  struct slice detail)
{
    check(outcome >= STEPS_ERROR && outcome <= STEPS_FULL);
    struct duty *d = find_ticket(s, ticket);
    if (!d) return;
    const struct letter_answer failure = {.outcome = outcome, .tail.view = detail};
    if (d->working)
        steps_duty_fail(s, d, OWN, range, NULL, failure);
    else
        fail_fetching(s, d, failure);
    (void)steps_duty_settle(s, d);
}

static bool is_valid_sum(struct slice sum)
{
    uint32_t parts;
    return !sum.size || aggregate_valid(sum, &parts);
}

// Closes own shards, and returns their ranges. Empty: one of them isn't open.
static struct letter_draft close_own(struct steps *s, struct duty *d, const uint32_t *shards, uint32_t count)
{
    struct letter_draft ranges = {0};
    for (uint32_t i = 0; i < count; i++) letter_put_shard(&ranges, 0, shards[i]);
    s->starved |= ranges.failed;
    if (ranges.failed || letter_count_shards(letter_view(&ranges), d->brief.shards) != count ||
        !letter_claim(d->open_at, letter_view(&ranges), OWN, CLOSED))
        letter_draft_free(&ranges);
    else
        count_closed(d, OWN, count);
    return ranges;
}

static bool hold_outputs(struct steps *s, struct duty *d, const uint32_t *shards, uint32_t count)
{
    struct holding *outputs[STEPS_COLLECTIONS_MAX];
    for (uint32_t k = 0; k < d->brief.output_count; k++)
        if (!(outputs[k] = steps_loan_hold(s, d->loan, d->brief.outputs[k], d->brief.shards, d->brief.serial)))
            return false;
    for (uint32_t k = 0; k < d->brief.output_count; k++)
        for (uint32_t i = 0; i < count; i++) outputs[k]->held[shards[i]] = true;
    return true;
}

static void add_own(struct steps *s, struct duty *d, const uint32_t *shards, uint32_t count, struct slice value,
                    const struct steps_made *made)
{
    const bool each = d->brief.flags & LETTER_EACH;
    for (uint32_t i = 0; i < count; i++) {
        letter_put_shard(&d->ranges, 0, shards[i]);
        for (uint32_t k = 0; k < d->brief.output_count; k++, made++) {
            letter_put_number(&d->rows, made->size, 8);
            letter_put_number(&d->rows, made->digest, 8);
        }
        if (each) letter_put_number(&d->rows, value.size, 4);
    }
    if (each)
        letter_put(&d->values, value.data, value.size);
    else
        steps_sum_add(s, &d->sum, (struct letter_bytes){.view = value});
    if (!each && value.size && s->options.summed)
        s->options.summed(s->options.context, &d->loan->caller, d->brief.step, count, value);
    d->own_done += count;
    if (d->own_open) return;
    letter_put_number(&d->times, shards[0], 4);
    letter_put_number(&d->times, d->own_done, 4);
    letter_put_number(&d->times, s->now_us - d->began_us, 8);
}

static bool take_shared(struct steps *s, struct duty *d)
{
    struct holding *h = steps_loan_hold(s, d->loan, d->brief.inputs[d->fetching], 1, d->brief.serial);
    if (!h) {
        steps_failed(s, d->ticket, (struct steps_range){0, 1}, STEPS_FULL, (struct slice){0});
        return false;
    }
    h->held[0] = true;
    steps_duty_proceed(s, d);
    return true;
}

bool steps_ran(struct steps *s, uint64_t ticket, const uint32_t *shards, uint32_t count, struct slice value,
               const struct steps_made *made)
{
    static const char invalid[] = "its value is malformed or too large";
    struct duty *d = find_ticket(s, ticket);
    if (!d || !count) return false;
    if (!d->working) return take_shared(s, d);
    const bool each = d->brief.flags & LETTER_EACH;
    check(count == 1 || !each);
    if (each && value.size >= GATHER_VALUES_BYTES) tell_successes(s, d);  // so that a letter has one large value
    struct letter_draft ranges = close_own(s, d, shards, count);
    if (!ranges.size) return false;
    struct letter_answer failure = {.ranges = letter_view(&ranges)};
    if (value.size > STEPS_BYTES_MAX || (!each && !is_valid_sum(value))) {
        failure.outcome = STEPS_FAULT;
        failure.tail.view = (struct slice){(const uint8_t *)invalid, sizeof invalid - 1};
    } else if (!hold_outputs(s, d, shards, count)) {
        failure.outcome = STEPS_FULL;
    }
    if (failure.outcome == STEPS_OK)
        add_own(s, d, shards, count, value, made);
    else
        steps_duty_tell(s, d, failure);
    letter_draft_free(&ranges);
    (void)steps_duty_settle(s, d);
    return failure.outcome == STEPS_OK;
}

// ---- the children's answers ----

static bool success_is_sound(const struct duty *d, const struct letter_answer *a, uint32_t count)
{
    const size_t row = row_size(d);
    if (a->rows.size != count * row || a->times.size > (size_t)count * LETTER_TIME_SIZE) return false;
    if (!(d->brief.flags & LETTER_EACH)) return is_valid_sum(a->tail.view);
    uint64_t size = 0;
    for (uint32_t i = 1; i <= count; i++) {
        struct reader last_field = reader_over(a->rows.data + i * row - 4, 4);
        size += read_u32(&last_field);
    }
    return size == a->tail.view.size;
}

static void add_answer(struct steps *s, struct duty *d, const struct letter_answer *a)
{
    letter_put(&d->ranges, a->ranges.data, a->ranges.size);
    letter_put(&d->rows, a->rows.data, a->rows.size);
    letter_put(&d->times, a->times.data, a->times.size);
    steps_sum_add(s, &d->sum, a->tail);
}

bool steps_duty_answer(struct steps *s, const struct core_id *from, const struct steps_caller *caller,
                       const struct letter_answer *a)
{
    struct duty *d = steps_duty_find(steps_loan_find(s, caller), a->serial);
    uint32_t k = 0;
    while (d && k < d->child_count && !id_equal(&d->children[k].id, from)) k++;
    if (!d || !d->working || k == d->child_count || !d->children[k].open) {
        steps_post_cancel(s, from, caller, a->serial);
        return true;
    }
    const uint32_t party = FIRST_CHILD + k, count = letter_count_shards(a->ranges, d->brief.shards);
    const bool success = a->outcome == STEPS_OK;
    if (count == UINT32_MAX || (success && count && !success_is_sound(d, a, count))) return false;
    // The set must lie within what is open at its sender. Else it is a duplicate, or a lie, and is dropped whole.
    if (!letter_claim(d->open_at, a->ranges, party, CLOSED)) return true;
    count_closed(d, party, count);
    d->children[k].heard_us = s->now_us;
    if (!count && !success)
        steps_duty_fail_all(s, d, party, (struct letter_answer){.outcome = STEPS_SILENT});
    else if (count && success && !d->impatient && !(d->brief.flags & LETTER_EACH))
        add_answer(s, d, a);
    else if (count)
        steps_duty_tell(s, d, *a);
    (void)steps_duty_settle(s, d);
    return true;
}

// ---- ends and timers ----

void steps_duty_cancel(struct steps *s, struct loan *loan, const struct core_id *from, uint64_t serial)
{
    struct duty *d = steps_duty_find(loan, serial);
    if (d && id_equal(&d->parent, from)) steps_duty_end(s, d);
}

void steps_duties_stop(struct steps *s, struct loan *loan)
{
    while (loan->duties) steps_duty_end(s, loan->duties);
}

void steps_duties_heard(struct steps *s, const struct core_id *member)
{
    for (const struct loan *loan = s->loans; loan; loan = loan->next)
        for (struct duty *d = loan->duties; d; d = d->next)
            for (struct child *c = d->children; c < d->children + d->child_count; c++)
                if (!member || id_equal(&c->id, member)) c->heard_us = s->now_us;
}

void steps_duties_gone(struct steps *s, struct loan *loan, const struct core_id *member)
{
    for (struct duty *d = loan->duties, *next; d; d = next) {
        next = d->next;
        if (id_equal(&d->parent, member)) {
            steps_duty_end(s, d);
            continue;
        }
        for (uint32_t k = 0; k < d->child_count; k++)
            if (d->children[k].open && id_equal(&d->children[k].id, member))
                steps_duty_fail_all(s, d, FIRST_CHILD + k, (struct letter_answer){.outcome = STEPS_SILENT});
        (void)steps_duty_settle(s, d);
    }
}

static void watch_children(struct steps *s, struct duty *d)
{
    for (uint32_t k = 0; k < d->child_count; k++) {
        const struct child *c = &d->children[k];
        if (!c->open) continue;
        const uint64_t growth_us = (c->heard_us - d->began_us) / 4;
        const uint64_t silence_us =
            (uint64_t)d->brief.silence_ms * STEPS_MS + (growth_us < SILENCE_GROWTH_US ? growth_us : SILENCE_GROWTH_US);
        if (!steps_is_due(s, c->heard_us + silence_us)) continue;
        steps_post_cancel(s, &c->id, &d->loan->caller, d->brief.serial);
        steps_duty_fail_all(s, d, FIRST_CHILD + k, (struct letter_answer){.outcome = STEPS_SILENT});
    }
    if (d->impatient || !steps_is_due(s, d->began_us + (uint64_t)d->node.patience_ms * STEPS_MS)) return;
    d->impatient = true;
    tell_successes(s, d);
}

void steps_duties_tick(struct steps *s, struct loan *loan)
{
    for (struct duty *d = loan->duties, *next; d; d = next) {
        next = d->next;
        if (d->working) watch_children(s, d);
        if (!steps_duty_settle(s, d)) continue;
        if (steps_is_due(s, d->told_us + STEPS_HEARTBEAT_US)) steps_duty_tell(s, d, (struct letter_answer){0});
        steps_wake_at(s, d->told_us + STEPS_HEARTBEAT_US);
    }
}
