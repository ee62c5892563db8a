// A simulated driver of the steps' machine: workers that take their time, memory for shards, and fetches.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "bench/sim/peers/steps_world.h"

enum { FETCH_US = 2000, TROUBLED_SHARD = 5 };

static const struct steps_range whole_ticket = {0, STEPS_SHARDS_MAX};

static void free_ticket(struct steps_node *n, uint64_t ticket)
{
    struct steps_ticket **at = &n->tickets, *t;
    while (*at && (*at)->effect.ticket != ticket) at = &(*at)->next;
    if (!(t = *at)) return;
    *at = t->next;
    n->busy -= t->open;
    free(t->shards);
    free(t);
}

void steps_sim_clear(struct steps_node *n)
{
    while (n->tickets) free_ticket(n, n->tickets->effect.ticket);
    key_map_close(&n->contents);
}

static void begin_shards(struct steps_node *n)
{
    struct steps_world *w = n->w;
    for (struct steps_ticket *t = n->tickets; t; t = t->next) {
        for (; t->begun < t->count && n->busy < n->slots; t->begun++, t->open++, n->busy++) {
            uint64_t us =
                n->index == 1 && w->options->fast ? w->options->shard_us / w->options->fast : w->options->shard_us;
            if (w->options->faults) us = us / 2 + sim_chance(&w->sim, (uint32_t)us + 1);
            if (t->effect.kind == STEPS_FETCH)
                us = FETCH_US + 2 * steps_sim_latency_us(w, sim_find(&w->sim, &t->effect.member), n->index);
            const struct sim_event e = {.kind = STEPS_SIM_RAN,
                                        .node = n->index,
                                        .life = w->sim.peers[n->index].life,
                                        .other = t->shards[t->begun],
                                        .number = t->effect.ticket};
            sim_push(&w->sim, e, us);
        }
    }
}

static void take_ticket(struct steps_node *n, const struct steps_effect *e)
{
    struct steps_ticket *t = calloc(1, sizeof *t), **last = &n->tickets;
    check(t && e->input_count <= 4 && e->output_count <= 1);
    t->effect = *e;
    for (uint32_t i = 0; i < e->input_count; i++) t->inputs[i] = e->inputs[i];
    t->output = e->kind == STEPS_FETCH ? e->collection : e->output_count ? e->outputs[0] : 0;
    for (uint32_t i = 0; i < e->range_count; i++) t->count += e->ranges[i].count;
    t->shards = malloc(t->count * sizeof *t->shards + 1);
    check(t->shards && t->count);
    for (uint32_t i = 0, k = 0; i < e->range_count; i++)
        for (uint32_t j = 0; j < e->ranges[i].count; j++) t->shards[k++] = e->ranges[i].first + j;
    while (*last) last = &(*last)->next;
    *last = t;
    if (e->kind != STEPS_RUN) return;
    struct reader work = reader_over(e->bytes.data, e->bytes.size);
    if (e->bytes.size != n->w->options->work_bytes || read_u64(&work) != e->step)
        steps_sim_fail(n->w, "peer %u got other work for step %llu", n->index, (unsigned long long)e->step);
}

void steps_sim_perform(struct steps_node *n)
{
    for (struct steps_effect e; steps_next(n->machine, &e);) {
        if (e.kind == STEPS_RUN || e.kind == STEPS_FETCH) take_ticket(n, &e);
        if (e.kind == STEPS_STOP) free_ticket(n, e.ticket);
        for (uint32_t i = 0; e.kind == STEPS_DROP && i < e.range_count; i++)
            for (uint32_t k = 0; k < e.ranges[i].count; k++)
                key_map_remove(&n->contents, steps_sim_key(e.collection, e.ranges[i].first + k));
        if (e.kind == STEPS_END && n->tickets) steps_sim_fail(n->w, "peer %u has tickets after the end", n->index);
        if (e.kind == STEPS_END) steps_sim_clear(n);
        if (e.kind >= STEPS_ANSWER) steps_sim_take(n->w, &e);
    }
    begin_shards(n);
    const uint64_t next_us = steps_next_us(n->machine), now_us = n->w->sim.now_us;
    if (next_us != UINT64_MAX) sim_tick_at(&n->w->sim, n->index, next_us > now_us ? next_us : now_us + 1);
}

void steps_sim_drop(struct steps_node *n, uint32_t one_in)
{
    const struct steps_caller caller = {n->w->sim.peers[0].id, STEPS_SIM_CONNECTION};
    for (uint32_t i = 0; i < n->contents.capacity; i++) {
        const struct key_map_slot slot = n->contents.slots[i];
        if (!slot.used || sim_chance(&n->w->sim, one_in)) continue;
        key_map_remove(&n->contents, slot.key);
        steps_dropped(n->machine, &caller, (uint32_t)(slot.key >> 32), (struct steps_range){(uint32_t)slot.key, 1});
    }
}

// Gets the content of a shard from the ticket's source.
static enum steps_outcome fetch(struct steps_node *n, const struct steps_ticket *t, uint32_t shard, uint32_t *content)
{
    struct steps_world *w = n->w;
    const uint32_t from = sim_find(&w->sim, &t->effect.member);
    const struct steps_node *source = &w->nodes[from];
    if (from != n->index && !steps_sim_reaches(w, n->index, from)) return STEPS_LOST;
    if (!steps_may_fetch(source->machine, &t->effect.caller, &w->sim.peers[n->index].id, t->effect.pass))
        return STEPS_LOST;
    const uint32_t *held = key_map_find(&source->contents, steps_sim_key(t->output, shard));
    const bool supplied = from == 0 && key_map_find(&w->supplied, t->output);
    if (!held && !supplied) return STEPS_LOST;
    *content = held ? *held : steps_sim_original(w, t->output, shard);
    if (!held && w->troubled && w->options->trouble == SIM_STEPS_CHANGED_ARRAY) *content += 2;
    w->report->fetched++;
    return STEPS_OK;
}

static enum steps_outcome compute(struct steps_node *n, const struct steps_ticket *t, uint32_t shard, uint32_t *content)
{
    struct steps_world *w = n->w;
    *content = steps_sim_mix(t->effect.step, shard);
    for (uint32_t i = 0; i < t->effect.input_count; i++) {
        // Shared arrays have even numbers.
        const uint32_t *input = key_map_find(&n->contents, steps_sim_key(t->inputs[i], t->inputs[i] % 2 ? shard : 0));
        if (!input && !w->options->faults) steps_sim_fail(w, "peer %u lacks an input of shard %u", n->index, shard);
        if (!input) return STEPS_LOST;
        *content = steps_sim_mix(*content, *input);
    }
    w->report->ran++;
    if (w->troubled && shard == TROUBLED_SHARD && w->options->trouble == SIM_STEPS_BAD_SHARD) return STEPS_FAULT;
    if (!w->options->faults || sim_chance(&w->sim, 1000)) return STEPS_OK;
    return STEPS_FAULT + sim_chance(&w->sim, 2);
}

void steps_sim_ran(struct steps_node *n, uint64_t ticket, uint32_t shard)
{
    struct steps_world *w = n->w;
    struct steps_ticket *t = n->tickets;
    while (t && t->effect.ticket != ticket) t = t->next;
    if (!t) return;
    t->open--;
    n->busy--;
    const bool runs = t->effect.kind == STEPS_RUN;
    if (runs && w->troubled && shard == TROUBLED_SHARD && w->options->trouble == SIM_STEPS_DEADLY_SHARD) {
        steps_sim_crash(w, n->index);
        return;
    }
    uint32_t content = 0;
    enum steps_outcome outcome = runs ? compute(n, t, shard, &content) : fetch(n, t, shard, &content);
    const uint64_t bytes = (n->contents.count + (uint64_t)1) * STEPS_SIM_SHARD_BYTES;
    if (t->output && w->options->memory && bytes > w->options->memory) outcome = STEPS_FULL;
    if (n->withdrawn_us > w->sim.now_us && runs) outcome = STEPS_REFUSED;
    const bool ends_ticket = outcome == STEPS_REFUSED || outcome == STEPS_FULL;
    if (outcome != STEPS_OK) {
        const struct slice detail = {(const uint8_t *)"why", 3};
        steps_failed(n->machine, ticket, ends_ticket ? whole_ticket : (struct steps_range){shard, 1}, outcome, detail);
    } else {
        const bool is_sum = runs && !t->effect.each;
        const struct slice sum = is_sum ? steps_sim_value(content, shard, w->options->width) : (struct slice){0};
        const struct slice value = t->effect.each ? (struct slice){(const uint8_t *)&content, sizeof content} : sum;
        const struct steps_made made = {STEPS_SIM_SHARD_BYTES, content};
        if (steps_ran(n->machine, ticket, &shard, 1, value, &made) && t->output)
            check(key_map_put(&n->contents, steps_sim_key(t->output, shard), content));
        free((void *)(uintptr_t)sum.data);
    }
    if (n->contents.count > w->report->most_held) w->report->most_held = n->contents.count;
    if (ends_ticket || (t->begun == t->count && !t->open)) free_ticket(n, ticket);
}
