// World of tasks.h. All peers receive statements within half a second, and detect absent members in time; run.c tests
// messages and their faults with complete peers.
#include "bench/sim/peers/tasks.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "runs/task/task_job.h"
#include "bench/sim/peers/task_hosts.h"
#include "bench/sim/peers/task_values.h"
#include "bench/sim/peers/tasks_world.h"

enum {
    BEAT_US = 20000,  // messages to a peer within this time arrive together, so that its memory is loaded once for many
                      // of them
    DIRECT_US = 20000,
    NOTICE_MS = 6000,
    SLOTS = 2,
    HOST_PEERS = 4,
    LOST_ONE_IN = 50,  // of a reduced task's direct messages
    LEAVE_MS = 3000,   // they have left by then
    HEAD_MS = 2000,
    LIMIT_MS = 1000 * 1000,
    DESCRIPTION = 1024,
    EFFECTS = 4096,
    BYTES = 16 << 20,
};
// How long a word takes to the peers of each group: the longest the last.
static const uint32_t delays_us[GROUPS] = {50000, 120000, 250000, 500000};

// `node` is the affected peer, `other` the sender; for statements, `node` is the group. For work, `number` is its kind.
enum happening_kind {
    EVENT_WORDS = SIM_OWN,
    EVENT_MESSAGE,
    EVENT_WORK,
    EVENT_REPLY,
    EVENT_TIMER,
    EVENT_HOST,
    EVENT_NOTICED
};

void tasks_fail(struct crowd *w, const char *format, ...)
{
    if (w->report->failed) return;
    va_list args;
    va_start(args, format);
    vsnprintf(w->report->what, sizeof w->report->what, format, args);
    va_end(args);
    w->report->failed = true;
}

static uint64_t now_ms(const struct crowd *w)
{
    return w->sim.now_us / 1000;
}

// ---- what jobs ask ----

static bool is_gone(const struct member *p, uint64_t ms)
{
    return p->left_ms && ms >= p->left_ms;
}

static bool is_cut_off(const struct member *p, uint64_t ms)
{
    return ms >= p->cut_ms && ms < p->back_ms;
}

static bool are_linked(const struct crowd *w, uint32_t a, uint32_t b)
{
    return a == b || (!is_cut_off(&w->peers[a], now_ms(w)) && !is_cut_off(&w->peers[b], now_ms(w)));
}

static enum gossip_state state_of(void *context, const struct core_id *id)
{
    const struct member *self = context;
    const struct crowd *w = self->world;
    const uint32_t at = sim_find(&w->sim, id);
    const uint64_t noticed_ms = now_ms(w) - NOTICE_MS;
    if (at >= w->o->nodes || is_gone(&w->peers[at], noticed_ms)) return GOSSIP_DEAD;
    const bool was_apart = is_cut_off(self, noticed_ms) || is_cut_off(&w->peers[at], noticed_ms);
    return was_apart && !are_linked(w, (uint32_t)(self - w->peers), at) ? GOSSIP_DEAD : GOSSIP_ALIVE;
}

static void place_of(void *context, uint64_t *site, int32_t at[TREE_AXES])
{
    *site = ((const struct member *)context)->site;
    memset(at, 0, TREE_AXES * sizeof *at);
}

static uint32_t nobody(void *context, struct core_id *ids, uint32_t max)
{
    (void)context;
    (void)ids;
    (void)max;
    return 0;
}

// ---- what they want done ----

// Delivers the next statement to a group.
static void expect_words(struct crowd *w, uint32_t group)
{
    if (w->heard[group] == w->said_count) return;
    const uint64_t due_us = w->said[w->heard[group]].at_us + delays_us[group] + BEAT_US - 1;
    sim_push(&w->sim, (struct sim_event){.kind = EVENT_WORDS, .node = group},
             due_us - due_us % BEAT_US - w->sim.now_us);
}

static void say(struct crowd *w, uint32_t from, struct slice statement)
{
    w->report->words++;
    w->report->word_bytes += statement.size;
    if (w->said_count == w->said_room) {
        w->said_room = w->said_room ? 2 * w->said_room : 1024;
        w->said = realloc(w->said, w->said_room * sizeof *w->said);
        check(w->said);
    }
    struct said *choice = &w->said[w->said_count++];
    *choice = (struct said){.at_us = w->sim.now_us, .from = from, .bytes = malloc(statement.size)};
    check(choice->bytes);
    memcpy(choice->bytes, statement.data, statement.size);
    const enum core_err err = statement_read((struct slice){choice->bytes, statement.size}, &choice->word);
    check(!err);
    for (uint32_t group = 0; group < GROUPS; group++)
        if (w->heard[group] + 1 == w->said_count) expect_words(w, group);
}

static uint64_t part_us(struct crowd *w, uint32_t part)
{
    const uint64_t took_us = 1000 * (1 + (uint64_t)rng_below(&w->sim.rng, 2 * w->o->part_ms));
    return part < w->o->parts - w->o->last ? took_us : took_us / 8;
}

// The last peer never leaves.
static bool is_fast(const struct crowd *w, uint32_t node, const struct task_work *work)
{
    return node == w->o->nodes - 1 && work->slot == 0;
}

// A kernel's part costs the same on each slot of one speed.
static uint64_t batch_us(const struct crowd *w, uint32_t node, const struct task_work *work)
{
    uint64_t took_us = 0;
    for (uint32_t p = work->part; p < work->part + work->count; p++) {
        struct rng rng = rng_from(w->o->seed, 2 + p % w->o->parts);
        took_us += 1 + rng_below(&rng, 2000 * w->o->part_ms) / (is_fast(w, node, work) ? w->o->fast : 1);
    }
    return took_us;
}

static uint64_t work_us(struct crowd *w, uint32_t node, const struct task_work *work)
{
    if (!w->o->fast) return part_us(w, work->part);
    const uint64_t took_us = batch_us(w, node, work);
    if (!is_fast(w, node, work) || w->report->work_us) return took_us;
    w->report->fast_us += took_us;
    w->fast_until_us = w->sim.now_us + took_us;
    return took_us;
}

static uint64_t aggregate_bytes(const struct message *m)
{
    return m->type == MESSAGE_AGGREGATE_OFFER   ? m->aggregate_offer.whole.size
           : m->type == MESSAGE_AGGREGATE_PIECE ? m->bulk.size
                                                : 0;
}

static void perform(struct crowd *w, uint32_t from)
{
    for (size_t i = 0; i < w->out.count; i++) {
        const struct effect *e = &w->out.effects[i];
        struct sim_event next = {.node = from, .other = from};
        if (e->kind == EFFECT_CAST && e->kind_of == TOPIC_STATEMENT) {
            if (!is_cut_off(&w->peers[from], now_ms(w))) say(w, from, e->payload);
        } else if (e->kind == EFFECT_SEND && (!w->o->reduce || rng_below(&w->sim.rng, LOST_ONE_IN))) {
            next.kind = EVENT_MESSAGE;
            next.node = sim_find(&w->sim, &e->to);
            if (w->peers[from].site != w->peers[next.node].site)
                w->report->crossed_bytes += aggregate_bytes(&e->message);
            next.wire = wire_make(&e->message);
            sim_push(&w->sim, next, DIRECT_US);
        } else if (e->kind == EFFECT_WORK && w->hosts) {
            task_hosts_work(w->hosts, from, e->kind_of, (const void *)e->payload.data, now_ms(w));
        } else if (e->kind == EFFECT_WORK && e->kind_of != TASK_WORK_STOP) {  // short parts end by themselves
            next.kind = EVENT_WORK;
            next.number = e->kind_of;
            struct task_work *asked = next.data = malloc(sizeof *asked);
            check(asked);
            memcpy(asked, e->payload.data, sizeof *asked);
            sim_push(&w->sim, next, next.number == TASK_WORK_PART ? work_us(w, from, asked) : 1000);
        }
    }
    if (w->out.dropped) tasks_fail(w, "the outbox is full");
    outbox_reset(&w->out);
    const uint64_t next_ms = job_next_ms(w->peers[from].job);
    if (next_ms < UINT64_MAX) sim_tick_at(&w->sim, from, 1000 * (next_ms > now_ms(w) ? next_ms : now_ms(w) + 1));
}

static void host_replies(void *context, uint32_t host, const struct task_reply *reply)
{
    struct crowd *w = context;
    struct task_reply *copy = malloc(sizeof *copy);
    check(copy);
    *copy = *reply;
    sim_push(&w->sim, (struct sim_event){.kind = EVENT_REPLY, .node = host, .data = copy}, 0);
}

static void host_waits(void *context, uint32_t host, uint64_t serial, uint64_t in_ms)
{
    struct crowd *w = context;
    sim_push(&w->sim, (struct sim_event){.kind = EVENT_TIMER, .node = host, .number = serial}, 1000 * in_ms);
}

// ---- events ----

// Gossip tells all that a host has gone, or is back.
static void tell_members(struct crowd *w, uint32_t host)
{
    for (uint32_t i = 0; i < w->o->nodes; i++) {
        if (is_gone(&w->peers[i], now_ms(w))) continue;
        if (i != host) job_link_up(w->peers[i].job, &w->peers[host].key.id, &w->out);
        job_members_changed(w->peers[i].job, now_ms(w), &w->out);
        perform(w, i);
    }
}

static void words_come(struct crowd *w, uint32_t group)
{
    const uint32_t first = w->heard[group];
    uint32_t end = first;
    while (end < w->said_count && w->said[end].at_us + delays_us[group] <= w->sim.now_us) end++;
    w->heard[group] = end;
    expect_words(w, group);
    for (uint32_t i = group; i < w->o->nodes; i += GROUPS) {
        if (is_gone(&w->peers[i], now_ms(w)) || is_cut_off(&w->peers[i], now_ms(w))) continue;
        for (uint32_t k = first; k < end; k++)
            if (w->said[k].from != i) job_statement_heard(w->peers[i].job, &w->said[k].word, now_ms(w), &w->out);
        perform(w, i);
    }
    for (uint32_t k = first; k < end && group == GROUPS - 1; k++) {
        free(w->said[k].bytes);
        w->said[k].bytes = NULL;
    }
}

static void batch_ends(struct crowd *w, uint32_t node, const struct task_work *work)
{
    const uint32_t end = work->part + work->count, parts = w->o->parts * (w->o->replicas > 1 ? 2 : 1);
    struct job *job = w->peers[node].job;
    const struct task_reply ran = {
        .what = TASK_RAN, .slot = work->slot, .count = work->count, .took_us = batch_us(w, node, work)};
    job_work_done(job, &ran, now_ms(w), &w->out);
    for (uint32_t p = work->part; p < end; p++) {
        struct task_reply reply = {.what = TASK_ENDED, .part = p, .outcome = TASK_PART_DONE, .more = p + 1 < end};
        reply.took_us = ran.took_us / work->count;
        tasks_give_result(w, node, p, &reply);
        job_work_done(job, &reply, now_ms(w), &w->out);
        free((void *)(uintptr_t)reply.value.data);
        if (p >= parts) continue;
        w->run_count += !w->has_run[p];
        w->report->fast_parts += !w->has_run[p] && is_fast(w, node, work);
        w->has_run[p] = true;
    }
    w->report->ran += work->count;
    if (w->run_count < parts || w->report->work_us) return;
    w->report->work_us = w->sim.now_us - (uint64_t)NOTICE_MS * 1000;
    if (w->fast_until_us > w->sim.now_us) w->report->fast_us -= w->fast_until_us - w->sim.now_us;
}

static void work_ends(struct crowd *w, const struct sim_event *e)
{
    struct task_reply reply = {.what = TASK_LENDS, .slots = SLOTS, .usable = slot_set_below(SLOTS)};
    const struct task_work *asked = e->data;
    if (e->number == TASK_WORK_PART && w->o->fast) {
        batch_ends(w, e->node, asked);
        return;
    }
    if (e->number == TASK_WORK_PART)
        reply = (struct task_reply){.what = TASK_ENDED, .part = asked->part, .outcome = TASK_PART_DONE};
    if (e->number == TASK_WORK_PART) tasks_give_result(w, e->node, asked->part, &reply);
    if (e->number == TASK_WORK_SAVE || e->number == TASK_WORK_LOAD)  // no peer restarts, so none needs its disk
        reply =
            (struct task_reply){.what = e->number == TASK_WORK_SAVE ? TASK_SAVED : TASK_LOADED, .object = asked->total};
    w->report->ran += e->number == TASK_WORK_PART;
    job_work_done(w->peers[e->node].job, &reply, now_ms(w), &w->out);
    free((void *)(uintptr_t)reply.value.data);
}

static void happens(struct crowd *w, const struct sim_event *e)
{
    if (e->kind == EVENT_WORDS) {
        words_come(w, e->node);
        return;
    }
    if (e->kind == EVENT_HOST) task_hosts_set(w->hosts, e->node, (enum task_host_state)e->number, now_ms(w));
    if (e->kind == EVENT_NOTICED) tell_members(w, e->node);
    struct member *p = &w->peers[e->node];
    if ((e->kind == SIM_TICK && !sim_tick_due(&w->sim, e)) || is_gone(p, now_ms(w))) return;
    if (e->kind == SIM_TICK) job_tick(p->job, now_ms(w), &w->out);
    if (e->kind == EVENT_WORK) work_ends(w, e);
    if (e->kind == EVENT_REPLY) job_work_done(p->job, e->data, now_ms(w), &w->out);
    if (e->kind == EVENT_TIMER) task_hosts_timer(w->hosts, e->node, e->number, now_ms(w));
    if (e->kind == EVENT_MESSAGE && are_linked(w, e->node, e->other) &&
        job_message(p->job, &w->peers[e->other].key.id, &e->wire->message, now_ms(w), &w->out))
        tasks_fail(w, "peer %u refuses what %u says", e->node, e->other);
    perform(w, e->node);
}

// ---- the task ----

static void make_kernel(struct crowd *w, struct task_spec *spec)
{
    spec->program = (struct slice){(const uint8_t *)TASK_KERNEL_WORD, sizeof TASK_KERNEL_WORD};
    w->has_run = calloc(spec->parts, sizeof *w->has_run);
    check(w->has_run && spec->reduce);
}

static void make_unequal(struct crowd *w, struct task_spec *spec)
{
    spec->seconds = TASK_SECONDS_MAX;
    spec->tail =
        (struct task_tail){.reach.network = w->o->effects, .jobs = w->o->jobs, .halt = w->o->halt, .measured = 1};
    spec->tail.large_leases = w->o->large && w->o->effects;
    w->hosts = task_hosts_open(w->o, w->report, (struct task_hosts_world){host_replies, host_waits, w});
}

static void plan_change(struct crowd *w, uint32_t host, enum task_host_state state, uint64_t at_ms)
{
    const uint64_t in_us = 1000 * at_ms - w->sim.now_us;
    sim_push(&w->sim, (struct sim_event){.kind = EVENT_HOST, .node = host, .number = state}, in_us);
    sim_push(&w->sim, (struct sim_event){.kind = EVENT_NOTICED, .node = host},
             in_us + (state == HOST_LINKED ? 0 : 1000 * NOTICE_MS));
}

// Hosts leave, and are cut off one after the other, while parts run.
static void plan_faults(struct crowd *w)
{
    uint64_t at_ms = now_ms(w);
    for (uint32_t i = 0, cut = 0; i < w->o->nodes; i++) {
        struct member *p = &w->peers[i];
        if (p->left_ms) p->left_ms += now_ms(w) + (w->hosts ? rng_below(&w->sim.rng, 2 * w->o->part_ms) : 0);
        if (p->left_ms && w->hosts) plan_change(w, i, HOST_GONE, p->left_ms);
        if (p->left_ms || cut == w->o->cut) continue;
        p->cut_ms = at_ms + 1 + rng_below(&w->sim.rng, w->o->part_ms);
        p->back_ms = at_ms = p->cut_ms + 1 + rng_below(&w->sim.rng, 2 * w->o->part_ms);
        plan_change(w, i, HOST_CUT_OFF, p->cut_ms);
        plan_change(w, i, HOST_LINKED, p->back_ms);
        cut++;
    }
}

static void start_peer(struct crowd *w, uint32_t i, const struct core_hash *run, struct slice description)
{
    const struct tasks_options *o = w->o;
    struct member *p = &w->peers[i];
    // Heads only mend lost messages, and hours of them would cost more than all else.
    p->options = (struct job_options){.key = &p->key,
                                      .resend_ms = 500,
                                      .head_ms = o->part_ms / 20 > HEAD_MS ? o->part_ms / 20 : HEAD_MS,
                                      .bytes_per_ms = 1000,
                                      .state_of = state_of,
                                      .place_of = place_of,
                                      .alive_members = nobody,
                                      .context = p,
                                      .counts = &w->counts};
    const uint32_t host[] = {p->site, i / (o->sites + !o->sites) / HOST_PEERS};
    if (o->reduce) p->options.host = hash_bytes(host, sizeof host);
    p->options.dialable = o->reduce;
    check(!job_open(&p->job, &task_kind, &p->options, run, description, 0));
    job_start(p->job, i ? CHAIN_HEARD : CHAIN_MADE, 0, &w->out);
    perform(w, i);
}

// Fewer than half of the initial deciding members leave: the task's submitter, and others.
static void open_world(struct crowd *w)
{
    const struct tasks_options *o = w->o;
    check(!outbox_open(&w->out, EFFECTS, BYTES));
    sim_open(&w->sim, NULL, w, o->nodes, rng_from(o->seed, 1));
    w->sim.now_us = (uint64_t)NOTICE_MS * 1000;  // so that nothing lies before the beginning
    w->peers = calloc(o->nodes, sizeof *w->peers);
    check(w->peers);
    struct task_spec spec = {.created_ms = 1,
                             .parts = o->parts,
                             .program = {(const uint8_t *)"program\0{}", 11},
                             .first = 1,
                             .seconds = 60,
                             .retries = TASKS_RETRIES,
                             .reduce = o->reduce ? AGGREGATE_SUM : 0,
                             .short_from = o->last && !o->unsaid ? o->parts - o->last : 0,
                             .member_count = o->nodes < TASK_DECIDERS_MAX ? (o->nodes - 1) | 1 : TASK_DECIDERS_MAX};
    spec.replicas = o->replicas;
    spec.parts *= o->replicas > 1 ? 2 : 1;
    spec.tail.audits = o->audits;
    spec.tail.arbitrated = o->audits || (o->replicas > 1 && o->wrong);
    if (o->fast) make_kernel(w, &spec);
    if (o->unequal) make_unequal(w, &spec);
    uint32_t leaving = o->nodes * o->leaving / 100, deciders = (spec.member_count - 1) / 2;
    for (uint32_t i = 0; i < o->nodes; i++) {
        uint8_t seed[CORE_SEED_SIZE];
        struct member *p = &w->peers[i];
        for (size_t k = 0; k < sizeof seed; k++) seed[k] = (uint8_t)rng_u32(&w->sim.rng);
        *p = (struct member){.world = w, .key = sign_key_from_seed(seed), .site = o->sites ? 1 + i % o->sites : 0};
        sim_name(&w->sim, i, &p->key.id);
        w->sim.peers[i].up = true;
        if (i < spec.member_count) spec.members[i] = p->key.id;
        const bool decides = i < spec.member_count;
        if (i == 0 && spec.tail.arbitrated) continue;  // it has to draw
        if (!leaving || (decides && !deciders) || (o->fast && i == o->nodes - 1)) continue;
        p->left_ms = 100 + rng_below(&w->sim.rng, LEAVE_MS);
        leaving--;
        deciders -= decides;
        w->report->left++;
    }
    uint8_t bytes[DESCRIPTION];
    struct core_hash run;
    struct writer description = writer_over(bytes, sizeof bytes);
    task_spec_encode(&description, &spec, &w->peers[0].key, &run);
    check(!description.overflowed);
    plan_faults(w);
    for (uint32_t i = 0; i < o->nodes; i++) start_peer(w, i, &run, (struct slice){bytes, description.size});
}

static void close_world(struct crowd *w)
{
    for (uint32_t i = 0; i < w->said_count; i++) free(w->said[i].bytes);
    free(w->said);
    free(w->has_run);
    task_hosts_close(w->hosts);
    for (uint32_t i = 0; i < w->o->nodes; i++) job_close(w->peers[i].job);
    sim_close(&w->sim);
    outbox_close(&w->out);
    free(w->peers);
}

// Whether all parts count for all present peers.
static bool all_count(const struct crowd *w)
{
    for (uint32_t i = 0; i < w->o->nodes; i++) {
        struct task_status status;
        task_status(w->peers[i].job, &status);
        if (!status.complete && !status.halted && !w->peers[i].left_ms) return false;
    }
    return true;
}

static void note_failures(struct crowd *w)
{
    for (uint32_t i = 0; i < w->o->nodes; i++) {
        struct task_status status;
        task_status(w->peers[i].job, &status);
        if (w->peers[i].left_ms) continue;
        w->report->failed_parts = status.failed;
        w->report->left_out += status.left_out;
        if (status.left_out && !task_host_is_broken(w->o, i))
            tasks_fail(w, "peer %u is left out, though it is sound", i);
    }
}

// The worker of each part, from the decided values alone: a part's first result counts. Returns the number of parts
// with one.
static uint32_t recount(const struct crowd *w, const struct chain *chain, struct core_id *by)
{
    struct slice value, certificate;
    uint32_t counted = 0;
    for (uint64_t height = 1; chain_decision(chain, height, &value, &certificate); height++) {
        struct task_value v;
        const bool sound = task_value_read(value, &v);
        check(sound);
        struct reader in = reader_over(v.reports.data, v.reports.size);
        for (uint32_t i = 0; i < v.count; i++) {
            const struct task_report report = task_report_read(&in);
            struct task_results all = task_results_of(&report);
            for (struct task_part_result r; task_results_next(&all, &r);) {
                check(r.part < w->o->parts);
                if (!id_is_zero(&by[r.part])) continue;
                by[r.part] = r.worker;
                counted++;
            }
        }
    }
    return counted;
}

static void compare(struct crowd *w)
{
    const uint32_t parts = w->o->parts;
    struct core_id *by = calloc(parts, sizeof *by);
    check(by);
    uint32_t first = 0;
    while (first < w->o->nodes && w->peers[first].left_ms) first++;
    const struct chain *chain = w->peers[first].job->chain;
    w->report->decisions = chain_count(chain);
    const uint32_t counted = recount(w, chain, by);
    if (w->o->halt) {
        free(by);
        return;
    }
    if (counted != parts) tasks_fail(w, "%u of %u parts have a result that was decided", counted, parts);
    for (uint32_t i = first; i < w->o->nodes && !w->report->failed; i++) {
        struct task_status status;
        task_status(w->peers[i].job, &status);
        if (w->peers[i].left_ms) continue;
        if (status.counted != parts) tasks_fail(w, "peer %u counts %u results of %u parts", i, status.counted, parts);
        for (uint32_t p = 0; p < parts; p++) {
            struct task_part_result r;
            if (!task_part_result(w->peers[i].job, p, &r) || r.part != p || !id_equal(&r.worker, &by[p]))
                tasks_fail(w, "peer %u counts another result of part %u than was decided first", i, p);
        }
    }
    free(by);
}

// All agree on the total. A large one is only with its keepers, who may have left since.
static void compare_totals(struct crowd *w)
{
    struct task_total total, last = {0};
    bool checked = false;
    for (uint32_t i = w->o->nodes; i-- > 0;) {
        if (!task_total_of(w->peers[i].job, &total)) continue;
        if (!w->peers[i].left_ms && last.parts && !hash_equal(&last.hash, &total.hash))
            tasks_fail(w, "peer %u has another total", i);
        if (!w->peers[i].left_ms) last = total;
        if (checked || !total.here || !hash_equal(&last.hash, &total.hash)) continue;
        checked = true;
        w->report->decisions = chain_count(w->peers[i].job->chain);
        if (!task_values_add_up(total.bytes, w->o->parts, w->o->reduce, NULL))
            tasks_fail(w, "the total isn't the sum of the parts");
    }
    if (!checked) tasks_fail(w, "no peer has the total");
}

bool tasks_run(const struct tasks_options *options, struct tasks_report *report)
{
    struct crowd w = {.o = options, .report = report};
    struct sim_event e;
    uint64_t look_ms = 0;
    *report = (struct tasks_report){0};
    open_world(&w);
    const uint64_t from_ms = now_ms(&w);
    const uint64_t limit_ms = LIMIT_MS + (options->unequal ? 2 * (uint64_t)options->parts * options->part_ms : 0);
    while (!report->failed && sim_take(&w.sim, &e)) {
        happens(&w, &e);
        sim_done(&e);
        if (now_ms(&w) < look_ms) continue;
        look_ms = now_ms(&w) + 100;
        report->took_ms = now_ms(&w) - from_ms;
        if (all_count(&w)) break;
        if (report->took_ms > limit_ms)
            tasks_fail(&w, "not all parts count after %llu s", (unsigned long long)limit_ms / 1000);
    }
    note_failures(&w);
    if (!report->failed && (options->audits || options->wrong)) {
        if (tasks_check_verdicts(&w) && options->reduce) compare_totals(&w);
    } else if (!report->failed) {
        (options->reduce ? compare_totals : compare)(&w);
    }
    close_world(&w);
    return !report->failed;
}
