// The simulated caller of steps, and the checker of what it gets. A shard's result depends on the step, on its number
// and on its inputs' contents, so a shard that counts twice, or is made from the wrong bytes, changes the total.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "gossip/reduce/aggregate.h"
#include "bench/sim/peers/steps_world.h"

enum { GIVEN_UP_MAX = 200, REPEAT_US = 10000000 };
enum call_kind { CALL_SUM = SIM_STEPS_SUMS, CALL_CHAIN, CALL_PARTS, CALL_LOADED, CALL_MAP, CALL_KINDS };

uint32_t steps_sim_mix(uint64_t a, uint64_t b)
{
    const uint64_t x = (a * 0x9e3779b97f4a7c15 + b + 1) * 0xd6e8feb86659fd93;
    return (uint32_t)((x ^ x >> 29) * 0x9e3779b97f4a7c15 >> 32) | 1;
}

uint32_t steps_sim_original(const struct steps_world *w, uint32_t collection, uint32_t shard)
{
    return steps_sim_mix(w->options->seed, steps_sim_key(collection, shard));
}

// Number `i` of a value, in units of 2^-10. Sums of a million of them are exact in a double.
static int64_t number_of(uint32_t content, uint32_t i)
{
    return (int32_t)steps_sim_mix(content, i);
}

struct slice steps_sim_value(uint32_t content, uint32_t shard, uint32_t width)
{
    const size_t room = 3 * (size_t)AGGREGATE_HEAD_MAX + (size_t)width * EXACT_SINGLE_MAX;
    const struct aggregate_field field = {
        .form = AGGREGATE_LIST, .op = AGGREGATE_SUM, .length = width, .parts = 1, .first = shard, .count = width};
    struct writer w = writer_over(malloc(room), room);
    check(w.data);
    aggregate_write_head(&w, 1, 1);
    aggregate_write_field(&w, &field);
    for (uint32_t i = 0; i < width; i++) {
        const struct exact x = exact_of_double((double)number_of(content, i) / 1024);
        exact_write(&w, &x);
    }
    return (struct slice){w.data, w.size};
}

// ---- the checker ----

static uint32_t expected_content(const struct steps_world *w, const struct steps_call *call, uint32_t shard)
{
    uint32_t content = steps_sim_mix(call->number, shard);
    for (uint32_t i = 0; i < call->input_count; i++) {
        const uint32_t input = call->inputs[i], *made = key_map_find(&w->expected, steps_sim_key(input, shard));
        content = steps_sim_mix(content, made ? *made : steps_sim_original(w, input, input % 2 ? shard : 0));
    }
    return content;
}

static bool total_is_right(const struct steps_world *w, const struct steps_call *call, struct slice total)
{
    const uint32_t width = w->options->width;
    int64_t *sums = calloc(width, sizeof *sums);
    check(sums);
    for (uint32_t shard = 0; shard < call->shards; shard++)
        for (uint32_t i = 0, content = expected_content(w, call, shard); i < width; i++)
            sums[i] += number_of(content, i);
    struct aggregate_reader r = aggregate_read(total);
    struct aggregate_field f;
    bool right = aggregate_read_field(&r, &f) && !r.fields_left && r.parts == call->shards && f.count == width;
    for (uint32_t i = 0; right && i < width; i++) right = exact_read_double(&f.numbers) == (double)sums[i] / 1024;
    free(sums);
    return right;
}

static void check_answer(struct steps_world *w, struct steps_call *call, const struct steps_effect *e)
{
    const uint32_t content = expected_content(w, call, e->shard);
    if (call->answered[e->shard] || e->bytes.size != sizeof content ||
        memcmp(e->bytes.data, &content, sizeof content) != 0)
        steps_sim_fail(w, "step %llu: a false or second answer for shard %u", (unsigned long long)e->step, e->shard);
    call->answered[e->shard] = true;
    call->answers++;
}

// ---- the script ----

// Shared arrays get even numbers.
static uint32_t next_collection(struct steps_world *w, bool shared)
{
    w->collections += 2;
    return w->collections + !shared;
}

static uint32_t declare(struct steps_world *w, uint32_t shards, bool shared)
{
    const struct steps_collection spec = {.number = next_collection(w, shared),
                                          .shards = shards,
                                          .bytes = (uint64_t)shards * STEPS_SIM_SHARD_BYTES,
                                          .shared = shared};
    check(!steps_declare(w->nodes[0].machine, STEPS_SIM_CONNECTION, &spec) &&
          key_map_put(&w->supplied, spec.number, 1));
    return spec.number;
}

static void forget(struct steps_world *w, uint32_t collection)
{
    steps_forget(w->nodes[0].machine, STEPS_SIM_CONNECTION, collection);
    for (uint32_t shard = 0; shard < w->options->shards; shard++)
        key_map_remove(&w->expected, steps_sim_key(collection, shard));
}

static void start(struct steps_world *w, struct steps_call *call, enum call_kind kind)
{
    uint8_t *work = calloc(1, w->options->work_bytes);
    call->number = ++w->steps;
    call->answered = calloc(call->shards, sizeof *call->answered);
    check(work && call->answered);
    struct writer number = writer_over(work, w->options->work_bytes);
    write_u64(&number, call->number);
    const struct steps_collection output = {.number = call->output,
                                            .bytes = (uint64_t)call->shards * STEPS_SIM_SHARD_BYTES,
                                            .immobile = kind == CALL_LOADED};
    const struct steps_step step = {.number = call->number,
                                    .work = {work, call->places ? 0 : w->options->work_bytes},
                                    .program = kind,
                                    .shards = call->shards,
                                    .inputs = call->inputs,
                                    .input_count = call->input_count,
                                    .outputs = &output,
                                    .output_count = call->output != 0,
                                    .each = call->each,
                                    .dealt = call->each};
    check(!steps_start(w->nodes[0].machine, STEPS_SIM_CONNECTION, &step));
    free(work);
    w->began_us = w->sim.now_us;
    w->bytes = w->leader_messages = w->crossed_down = w->crossed_up = 0;
}

static void start_kind(struct steps_world *w, struct steps_call *call, enum call_kind kind)
{
    *call = (struct steps_call){.shards = w->options->shards, .each = kind == CALL_MAP};
    if (kind == CALL_SUM || kind == CALL_CHAIN) call->inputs[call->input_count++] = w->rows;
    if (kind == CALL_CHAIN && w->state) call->inputs[call->input_count++] = w->state;
    if (kind == CALL_LOADED && w->loaded) call->inputs[call->input_count++] = w->loaded;
    if (kind == CALL_CHAIN || (kind == CALL_LOADED && !w->loaded)) call->output = next_collection(w, false);
    if (kind == CALL_MAP) {
        call->shards = 1 + sim_chance(&w->sim, w->options->shards);
        call->inputs[call->input_count++] = declare(w, call->shards, false);
    }
    if (w->table) call->inputs[call->input_count++] = w->table;
    start(w, call, kind);
    if (kind == CALL_MAP) forget(w, call->inputs[0]);
}

void steps_sim_call(struct steps_world *w)
{
    const enum sim_steps_script script = w->options->script;
    if (!w->rows && script != SIM_STEPS_PARTS) {
        w->rows = declare(w, w->options->shards, false);
        w->calls[0] =
            (struct steps_call){.inputs = {w->rows}, .input_count = 1, .shards = w->options->shards, .places = true};
        start(w, w->calls, CALL_SUM);
        return;
    }
    if (script != SIM_STEPS_MIXED) {
        start_kind(w, w->calls, (enum call_kind)script);
        return;
    }
    if (!sim_chance(&w->sim, 3)) {
        if (w->table) forget(w, w->table);
        w->table = declare(w, 1, true);
    }
    // The second of two at a time changes none of the caller's collections.
    start_kind(w, w->calls, CALL_SUM + sim_chance(&w->sim, CALL_KINDS - CALL_SUM));
    if (!sim_chance(&w->sim, 3)) start_kind(w, w->calls + 1, sim_chance(&w->sim, 2) ? CALL_SUM : CALL_MAP);
}

static void keep_output(struct steps_world *w, const struct steps_call *call)
{
    for (uint32_t shard = 0; shard < call->shards; shard++)
        check(key_map_put(&w->expected, steps_sim_key(call->output, shard), expected_content(w, call, shard)));
    uint32_t *open = call->inputs[0] == w->rows ? &w->state : &w->loaded;
    if (*open) forget(w, *open);
    *open = call->output;
}

static void measure(struct steps_world *w, const struct steps_effect *e)
{
    struct sim_steps_report *r = w->report;
    r->members = e->members;
    r->step_us = w->sim.now_us - w->began_us;
    r->step_bytes = w->bytes;
    r->leader_messages = w->leader_messages;
    r->value_bytes = e->bytes.size;
    r->crossed_down = w->crossed_down;
    r->crossed_up = w->crossed_up;
    const uint32_t third = w->done * 3 / (w->options->steps + 1);
    if (third == 1 || !w->options->heap) return;
    uint64_t *most = third ? &r->heap_late : &r->heap_early;
    const uint64_t heap = w->options->heap();
    if (heap > *most) *most = heap;
}

// With faults a step may fail by name. The caller then repeats it, without a state that may be lost for good.
static void give_up(struct steps_world *w, const struct steps_call *call, const struct steps_effect *e)
{
    struct sim_steps_report *r = w->report;
    if (!w->options->faults) {
        r->outcome = e->outcome;
        r->shard = e->shard;
        r->needed = e->needed;
        r->available = e->available;
        w->ended = true;
        return;
    }
    const bool is_named = (e->outcome == STEPS_LOST || e->outcome == STEPS_FAULT) && e->shard < call->shards;
    if ((!is_named && e->outcome != STEPS_REFUSED) || ++r->given_up > GIVEN_UP_MAX)
        steps_sim_fail(w, "step %llu has failed with outcome %d", (unsigned long long)e->step, e->outcome);
    if (call->output) forget(w, call->output);
    if (!w->state || !e->collection || e->collection % 2 == 0 || call->inputs[1] != w->state) return;
    forget(w, w->state);
    w->state = 0;
}

static void cause_trouble(struct steps_world *w)
{
    const enum sim_steps_trouble trouble = w->options->trouble;
    if (w->troubled || w->done != (trouble == SIM_STEPS_CRASH ? w->options->steps - 3 : 2)) return;
    w->troubled = true;
    if (trouble == SIM_STEPS_CHANGED_ARRAY || trouble == SIM_STEPS_CRASH) steps_sim_crash(w, w->options->nodes - 1);
    if (trouble == SIM_STEPS_JOINER) steps_sim_start(w, w->options->nodes - 1);
}

void steps_sim_take(struct steps_world *w, const struct steps_effect *e)
{
    if (e->kind == STEPS_RELEASE) key_map_remove(&w->supplied, e->collection);
    if (e->kind == STEPS_RELEASE || w->ended) return;
    struct steps_call *call = &w->calls[w->calls[0].number != e->step];
    check(call->number == e->step);
    if (e->kind == STEPS_ANSWER) {
        check_answer(w, call, e);
        return;
    }
    if (e->outcome != STEPS_OK) {
        give_up(w, call, e);
    } else if (!call->places) {
        if (call->each ? call->answers != call->shards : !total_is_right(w, call, e->bytes))
            steps_sim_fail(w, "step %llu: a shard doesn't count exactly once", (unsigned long long)e->step);
        if (call->output) keep_output(w, call);
        w->done++;
        measure(w, e);
    }
    free(call->answered);
    *call = (struct steps_call){0};
    if (w->calls[0].number || w->calls[1].number) return;
    w->ended |= w->done >= w->options->steps;
    if (w->ended || w->report->failed) return;
    cause_trouble(w);
    if (e->outcome == STEPS_OK)
        steps_sim_call(w);
    else
        sim_push(&w->sim, (struct sim_event){.kind = STEPS_SIM_CALL}, REPEAT_US);
}
