// Entry points of the steps' machine that concern leader and holder alike, its queue of effects, and sums.
#include <stdlib.h>
#include <string.h>

#include "sched/steps/steps_parts.h"

enum { STALL_US = 2 * STEPS_HEARTBEAT_US };

struct steps *steps_open(const struct steps_options *options)
{
    struct steps *s = calloc(1, sizeof *s);
    if (!s) return NULL;
    s->options = *options;
    s->due_us = STEPS_NEVER;
    const struct core_hash salt = hash_bytes(&options->secret, sizeof options->secret);
    memcpy(&s->salt, salt.bytes, sizeof s->salt);
    return s;
}

static void free_taken(struct steps *s)
{
    if (s->taken) letter_bytes_drop(&s->taken->bytes);
    if (s->taken) free(s->taken->shares);
    free(s->taken);
    s->taken = NULL;
}

static bool take_effect(struct steps *s)
{
    free_taken(s);
    s->taken = s->first;
    if (s->first) s->first = s->first->next;
    return s->taken;
}

static bool send_nothing(void *context, const struct core_id *to, const struct message *m)
{
    (void)context;
    (void)to;
    (void)m;
    return true;
}

void steps_close(struct steps *s)
{
    if (!s) return;
    s->options.send = send_nothing;  // the driver's links may be closed already
    steps_leader_close(s);
    while (s->loans) steps_loan_end(s, s->loans);
    steps_post_close(s);
    while (take_effect(s)) continue;
    free(s->members);
    free(s);
}

void *steps_allocate(struct steps *s, size_t size)
{
    void *memory = calloc(1, size ? size : 1);
    s->starved |= !memory;
    return memory;
}

// ---- events ----

static int by_id(const void *a, const void *b)
{
    return id_compare(&((const struct steps_member *)a)->id, &((const struct steps_member *)b)->id);
}

void steps_members(struct steps *s, const struct steps_member *members, uint32_t count)
{
    if (count > TREE_MEMBERS_MAX) count = TREE_MEMBERS_MAX;
    struct steps_member *copy = malloc(count * sizeof *copy + 1);
    if (!copy) return;  // the former list serves until the next call
    if (count) memcpy(copy, members, count * sizeof *copy);
    qsort(copy, count, sizeof *copy, by_id);
    free(s->members);
    s->members = copy;
    s->member_count = count;
    steps_leader_members(s);
}

void steps_gone(struct steps *s, const struct core_id *member)
{
    if (steps_is_self(s, member)) return;
    steps_post_gone(s, member);
    steps_leader_gone(s, member);
    steps_loans_gone(s, member);
}

enum core_err steps_message(struct steps *s, const struct core_id *from, const struct message *m)
{
    if (m->type != MESSAGE_STEP || steps_is_self(s, from)) return CORE_ERR_MALFORMED;
    return steps_post_take(s, from, m) ? CORE_ERR_OK : CORE_ERR_MALFORMED;
}

bool steps_take_letter(struct steps *s, const struct core_id *from, const struct steps_caller *caller,
                       const struct letter *l)
{
    struct loan *loan = steps_loan_find(s, caller);
    const bool from_leader = id_equal(from, &caller->leader);
    struct reader head = reader_over(l->head.data, l->head.size);
    struct letter_answer answer;
    switch (l->kind) {
    case LETTER_LEASE: return from_leader && steps_loan_renew(s, caller, l->head);
    case LETTER_TERMS:
        return steps_is_self(s, &caller->leader) && steps_leader_terms(s, from, caller->connection, l->head);
    case LETTER_ORDER: return steps_duty_order(s, from, caller, l);
    case LETTER_ANSWER:
        if (!letter_read_answer(l, &answer)) return false;
        if (!steps_is_self(s, from)) return steps_duty_answer(s, from, caller, &answer);
        steps_leader_answer(s, caller->connection, &answer);
        return true;
    case LETTER_CANCEL: {
        const uint64_t serial = read_u64(&head);
        if (loan && reader_finished(&head)) steps_duty_cancel(s, loan, from, serial);
        return reader_finished(&head);
    }
    case LETTER_END:
        if (loan && from_leader) steps_loan_end(s, loan);
        return from_leader;
    case LETTER_ALIVE: steps_duties_heard(s, from); return true;
    }
    return false;
}

void steps_tick(struct steps *s, uint64_t now_us)
{
    if (now_us > s->now_us) s->now_us = now_us;
    if (s->now_us < s->due_us) return;
    // After a stall of this peer, its children's heartbeats are still unread.
    if (s->now_us - s->due_us > STALL_US) steps_duties_heard(s, NULL);
    s->due_us = STEPS_NEVER;
    steps_post_tick(s);
    steps_loans_tick(s);
    steps_leader_tick(s);
}

uint64_t steps_next_us(const struct steps *s)
{
    return s->due_us;
}

// ---- effects ----

void steps_queue(struct steps *s, struct queued_effect *q)
{
    q->effect.bytes = q->bytes.view;
    if (s->first)
        s->last->next = q;
    else
        s->first = q;
    s->last = q;
}

void steps_emit(struct steps *s, const struct steps_effect *e, struct slice ranges, struct letter_bytes bytes)
{
    const size_t words = ranges.size / sizeof(uint32_t);
    struct queued_effect *q =
        steps_allocate(s, sizeof *q + (words + e->input_count + e->output_count) * sizeof(uint32_t));
    if (!q || !letter_bytes_keep(&q->bytes, bytes)) {
        s->starved = true;
        free(q);
        return;
    }
    struct reader r = reader_over(ranges.data, ranges.size);
    for (size_t i = 0; i < words; i++) q->numbers[i] = read_u32(&r);
    uint32_t *inputs = q->numbers + words, *outputs = inputs + e->input_count;
    for (uint32_t i = 0; i < e->input_count; i++) inputs[i] = e->inputs[i];
    for (uint32_t i = 0; i < e->output_count; i++) outputs[i] = e->outputs[i];
    q->effect = *e;
    q->effect.ranges = (const struct steps_range *)q->numbers;
    q->effect.range_count = (uint32_t)(words / 2);
    q->effect.inputs = inputs;
    q->effect.outputs = outputs;
    steps_queue(s, q);
}

// Ends all orders and steps, since any of them may wait for a letter or an effect that was never made.
static void recover(struct steps *s)
{
    for (struct loan *loan = s->loans; loan; loan = loan->next) steps_duties_stop(s, loan);
    steps_leader_starved(s);
    s->starved = false;
}

bool steps_next(struct steps *s, struct steps_effect *e)
{
    // Letters wait until the driver has performed the earlier effects, so that both agree on the shards held.
    for (bool busy = true; busy && !s->first;) {
        if (s->starved) recover(s);
        busy = steps_post_deliver_own(s) || steps_leader_advance(s);
    }
    if (!take_effect(s)) return false;
    *e = s->taken->effect;
    return true;
}

// ---- sums ----

static void merge(struct steps *s, struct steps_sum *sum, struct slice valid)
{
    if (aggregate_add(&sum->merged, valid)) s->starved = true;
}

static void merge_only(struct steps *s, struct steps_sum *sum)
{
    aggregate_open(&sum->merged, s->salt);
    if (sum->only.view.size) merge(s, sum, sum->only.view);
    letter_bytes_drop(&sum->only);
}

void steps_sum_add(struct steps *s, struct steps_sum *sum, struct letter_bytes valid)
{
    if (!valid.view.size) return;
    if (sum->count++ == 0) {
        s->starved |= !letter_bytes_keep(&sum->only, valid);
        return;
    }
    if (sum->count == 2) merge_only(s, sum);
    merge(s, sum, valid.view);
}

struct letter_bytes steps_sum_take(struct steps *s, struct steps_sum *sum, bool canonical)
{
    struct letter_bytes total = {0};
    struct slice bytes;
    if (sum->count == 1 && canonical) merge_only(s, sum);
    if (sum->count <= 1 && !(sum->count && canonical))
        total = sum->only;
    else if (aggregate_take(&sum->merged, &bytes) ||
             !letter_bytes_adopt(&total, (void *)(uintptr_t)bytes.data, bytes.size))
        s->starved = true;
    *sum = (struct steps_sum){0};
    return total;
}

void steps_sum_clear(struct steps_sum *sum)
{
    letter_bytes_drop(&sum->only);
    aggregate_clear(&sum->merged);
    sum->count = 0;
}
