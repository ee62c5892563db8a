// Works: the machine's orders to run shards, as queues for the kinds (kind.h), and the kinds that place and gather.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/check.h"
#include "node/net/network.h"
#include "node/runtime.h"
#include "node/steps/stepping.h"

enum {
    NODE_SEARCH = 64,         // queued shards among which a worker looks for one on its memory node
    GATHER_BYTES = 16 << 20,  // that a gather copies in a turn of the loop, and that may wait to be sent
    GATHER_WAIT_MS = 2,
    OVER_OFFERS = 1 << 30,  // in a head's kind: an offer's name follows, and a version for each shard
};

enum stage { QUEUED, TAKEN, REPORTED };

struct work {
    struct step_work seen;  // first, so that a kind's pointer leads here
    struct work *next;
    struct loan *loan;
    uint64_t ticket, blocked_ms;  // the latter: since when other work has had all slots; 0: it hasn't
    uint32_t kind;
    uint32_t outputs[STEP_OUTPUTS_MAX];
    uint32_t count, queued, open;  // shards: all, QUEUED, and not REPORTED
    uint32_t cursor;               // none before it is QUEUED
    bool wakes;                    // its kind hasn't heard of its queue
    const struct offer *offer;     // NULL: none
    uint32_t entry;                // in its log
    bool is_logged;                // that is on disk, so the kind may run
    uint32_t *shards;              // ascending
    uint8_t *stages;
    struct resident **inputs, **made;  // for each shard, a row of its inputs, and of its outputs so far
    uint8_t arguments[];
};

static struct slice text_of(const char *text)
{
    return (struct slice){(const uint8_t *)text, strlen(text)};
}

static struct steps *machine_of(struct work *w)
{
    w->loan->all->unsettled = true;
    return stepping_machine(w->loan->all);
}

// The shard's index in the work; `count`: it has none.
static uint32_t index_of(const struct work *w, uint32_t shard)
{
    uint32_t low = 0, high = w->count;
    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;
        if (w->shards[middle] < shard)
            low = middle + 1;
        else
            high = middle;
    }
    return low < w->count && w->shards[low] == shard ? low : w->count;
}

// The same for a shard that its kind may report. After step_work_refuse there is none.
static uint32_t taken_index(const struct work *w, uint32_t shard)
{
    const uint32_t i = index_of(w, shard);
    check(i < w->count && w->stages[i] != QUEUED);
    return w->stages[i] == TAKEN ? i : w->count;
}

// Counts bytes that leave an offer.
static void count_leaving(const struct work *w, size_t bytes)
{
    if (w->is_logged) offer_log_count(w->offer->log, w->entry, 0, bytes);
}

static void fail_rest(struct work *w, enum steps_outcome outcome, const char *why)
{
    count_leaving(w, w->open ? strlen(why) : 0);
    if (w->open)
        steps_failed(machine_of(w), w->ticket, (struct steps_range){0, STEPS_SHARDS_MAX}, outcome, text_of(why));
    memset(w->stages, REPORTED, w->count);
    w->queued = w->open = 0;
}

static void fail_shard(struct work *w, uint32_t shard, enum steps_outcome outcome, struct slice detail)
{
    const uint32_t i = taken_index(w, shard);
    if (i == w->count) return;
    w->stages[i] = REPORTED;
    w->open--;
    count_leaving(w, detail.size);
    steps_failed(machine_of(w), w->ticket, (struct steps_range){shard, 1}, outcome, detail);
}

// ---- for the kinds ----

static bool lies_on(const struct work *w, uint32_t index, int node)
{
    for (uint32_t k = 0; k < w->seen.input_count; k++)
        if (!(w->seen.whole >> k & 1)) return w->inputs[(size_t)index * w->seen.input_count + k]->shard.node == node;
    return true;
}

static bool take(struct work *w, uint32_t index, uint32_t *shard)
{
    w->stages[index] = TAKEN;
    w->queued--;
    *shard = w->shards[index];
    return true;
}

bool step_work_take(struct step_work *seen, int node, uint32_t *shard)
{
    struct work *w = (struct work *)seen;
    if (!w->queued) return false;
    while (w->stages[w->cursor] != QUEUED) w->cursor++;
    uint32_t chosen = w->cursor;
    for (uint32_t i = chosen, tried = 0; node != STEP_ANY_NODE && i < w->count && tried < NODE_SEARCH; i++) {
        tried += w->stages[i] == QUEUED;
        if (w->stages[i] != QUEUED || !lies_on(w, i, node)) continue;
        chosen = i;
        break;
    }
    return take(w, chosen, shard);
}

bool step_work_take_if(struct step_work *seen,
                       bool (*wanted)(const void *context, uint32_t shard, uint32_t place, uint32_t places),
                       const void *context, uint32_t *shard)
{
    struct work *w = (struct work *)seen;
    for (uint32_t i = w->cursor; i < w->count; i++)
        if (w->stages[i] == QUEUED && wanted(context, w->shards[i], i, w->count)) return !shard || take(w, i, shard);
    return false;
}

uint32_t step_work_queued(const struct step_work *seen)
{
    return ((const struct work *)seen)->queued;
}

// A kind may ask for a whole input without a shard. A hostile order may call any input whole, so that is no error.
const struct shard *step_work_input(const struct step_work *seen, uint32_t input, uint32_t shard)
{
    const struct work *w = (const struct work *)seen;
    check(input < seen->input_count);
    return &w->inputs[(size_t)(index_of(w, shard) % w->count) * seen->input_count + input]->shard;
}

void step_work_return(struct step_work *seen, uint32_t shard)
{
    struct work *w = (struct work *)seen;
    const uint32_t i = taken_index(w, shard);
    if (i == w->count) return;
    w->stages[i] = QUEUED;
    w->queued++;
    if (i < w->cursor) w->cursor = i;
    w->wakes = w->loan->all->unsettled = true;
}

static bool digest_file(struct resident *r)
{
    crypto_onetimeauth_state state;
    const size_t size = r->shard.bytes;
    void *data = size ? mmap(NULL, size, PROT_READ, MAP_PRIVATE | MAP_POPULATE, r->shard.file, 0) : NULL;
    if (data == MAP_FAILED) return false;
    digest_begin(&state, &r->loan->caller);
    if (size) crypto_onetimeauth_update(&state, data, size);
    r->digest = digest_end(&state);
    if (size) munmap(data, size);
    return true;
}

uint64_t step_work_serial(struct step_work *seen)
{
    return ++((struct work *)seen)->loan->all->serials;
}

bool step_work_keep(struct step_work *seen, uint32_t output, uint32_t shard, int file)
{
    return step_work_keep_as(seen, output, shard, file, step_work_serial(seen));
}

bool step_work_keep_as(struct step_work *seen, uint32_t output, uint32_t shard, int file, uint64_t serial)
{
    struct work *w = (struct work *)seen;
    struct stat st;
    const uint32_t i = taken_index(w, shard);
    check(output < seen->output_count);
    struct resident *r =
        i < w->count && !fstat(file, &st) ? resident_new(w->loan, (uint64_t)st.st_size, shard, false) : NULL;
    if (!r) {
        if (file >= 0) close(file);
        fail_shard(w, shard, STEPS_FULL, text_of(resident_lack(w->loan->all)));
        return false;
    }
    r->shard.file = file;
    r->shard.serial = serial;
    r->offer = w->offer;
    struct resident **place = &w->made[(size_t)i * seen->output_count + output];
    resident_release(*place);
    *place = r;
    if (resident_seal(r) && digest_file(r)) return true;
    fail_shard(w, shard, STEPS_LOST, text_of("its output can't be sealed"));
    return false;
}

// Moves the shard's outputs from the work to its loan, or frees them.
static void hand_outputs(struct work *w, uint32_t index, bool counted)
{
    for (uint32_t k = 0; k < w->seen.output_count; k++) {
        struct resident **place = &w->made[(size_t)index * w->seen.output_count + k];
        if (counted)
            (void)resident_install(*place, w->outputs[k], w->shards[index]);
        else
            resident_release(*place);
        *place = NULL;
    }
}

void step_work_done(struct step_work *seen, const uint32_t *shards, uint32_t count, struct slice aggregate)
{
    struct work *w = (struct work *)seen;
    const uint32_t outputs = seen->output_count;
    if (!w->open) return;
    struct steps_made *made = outputs ? malloc((size_t)count * outputs * sizeof *made) : NULL;
    bool whole = made || !outputs;
    for (uint32_t n = 0; n < count && whole; n++) {
        const uint32_t i = taken_index(w, shards[n]);
        whole = i < w->count;
        for (uint32_t k = 0; k < outputs && whole; k++) {
            const struct resident *r = w->made[(size_t)i * outputs + k];
            if ((whole = r != NULL)) made[(size_t)n * outputs + k] = (struct steps_made){r->shard.bytes, r->digest};
        }
    }
    count_leaving(w, aggregate.size);
    const bool counted = whole && steps_ran(machine_of(w), w->ticket, shards, count, aggregate, made);
    for (uint32_t n = 0; n < count; n++) {
        const uint32_t i = taken_index(w, shards[n]);
        if (i == w->count) continue;
        hand_outputs(w, i, counted);
        if (!whole) fail_shard(w, shards[n], STEPS_LOST, text_of("an output is missing"));
        w->open -= whole;
        w->stages[i] = REPORTED;
    }
    free(made);
}

void step_work_error(struct step_work *seen, uint32_t shard, struct slice data)
{
    fail_shard((struct work *)seen, shard, STEPS_ERROR, data);
}

void step_work_fault(struct step_work *seen, uint32_t shard, struct slice data)
{
    fail_shard((struct work *)seen, shard, STEPS_FAULT, data);
}

void step_work_lost(struct step_work *seen, uint32_t shard, const char *why)
{
    fail_shard((struct work *)seen, shard, STEPS_LOST, text_of(why));
}

void step_work_refuse(struct step_work *seen, const char *why)
{
    fail_rest((struct work *)seen, STEPS_REFUSED, why);
}

void step_work_note(struct step_work *seen, uint32_t what, struct slice data)
{
    struct stepping *all = ((struct work *)seen)->loan->all;
    struct message m = {.type = MESSAGE_STEP_NOTE, .bulk = data};
    m.step_note = (struct message_step_note){seen->connection, seen->step, what};
    count_leaving((struct work *)seen, data.size);
    if (stepping_is_self(all, &seen->caller))
        callers_note(all, &seen->caller, &m);
    else
        (void)stepping_send(all, &seen->caller, &m);  // a note that finds no link is dropped
}

// ---- a work's life ----

void work_head_write(struct writer *w, const struct work_head *h)
{
    write_u32(w, h->kind | (h->holders ? OVER_OFFERS : 0));
    write_u32(w, h->shards);
    write_u64(w, h->whole);
    write_u32(w, h->output_count);
    for (uint32_t k = 0; k < h->output_count; k++) write_u64(w, h->output_row_bytes[k]);
    if (h->holders) write_slice(w, text_of(h->holders->name));
    for (uint32_t i = 0; h->holders && i < h->holders->count; i++) write_u64(w, h->holders->versions[i]);
}

// Returns why the order can't run here; NULL: it can.
static const char *read_head(const struct stepping *all, const struct steps_effect *e, struct reader *r,
                             struct work_head *h)
{
    h->kind = read_u32(r);
    h->shards = read_u32(r);
    h->whole = read_u64(r);
    h->output_count = read_u32(r);
    r->failed |= h->output_count > STEP_OUTPUTS_MAX || h->output_count != e->output_count;
    for (uint32_t k = 0; k < h->output_count && !r->failed; k++) h->output_row_bytes[k] = read_u64(r);
    r->failed |= !e->range_count || e->input_count > STEP_INPUTS_MAX || h->shards > FRAME_SHARDS_MAX;
    for (uint32_t i = 0; i < e->range_count; i++)
        r->failed |= !e->ranges[i].count || (uint64_t)e->ranges[i].first + e->ranges[i].count > h->shards;
    if (h->kind & OVER_OFFERS && !r->failed) {
        const bool is_named = offer_name_take(read_slice(r, OFFER_NAME_SIZE), h->offer);
        r->failed |= !is_named || e->range_count != 1 || e->ranges[0].count != 1;
        for (uint32_t i = 0; i < h->shards && !r->failed; i++) {
            const uint64_t version = read_u64(r);
            if (i == e->ranges[0].first) h->version = version;
        }
        h->kind ^= OVER_OFFERS;
    }
    if (r->failed) return "got an invalid order";
    return h->kind < FRAME_KINDS && all->kinds[h->kind] ? NULL : "doesn't know this kind of step; upgrade it";
}

static void work_free(struct work *w)
{
    for (size_t i = 0; w->inputs && i < (size_t)w->count * w->seen.input_count; i++) resident_release(w->inputs[i]);
    for (size_t i = 0; w->made && i < (size_t)w->count * w->seen.output_count; i++) resident_release(w->made[i]);
    free(w->shards);
    free(w->stages);
    free(w->inputs);
    free(w->made);
    free(w);
}

// NULL: no memory.
static struct work *work_new(struct loan *l, const struct steps_effect *e, const struct work_head *h,
                             struct slice arguments)
{
    struct work *w = l ? malloc(sizeof *w + arguments.size) : NULL;
    if (!w) return NULL;
    *w = (struct work){.loan = l, .ticket = e->ticket, .kind = h->kind, .wakes = true};
    if (arguments.size) memcpy(w->arguments, arguments.data, arguments.size);
    w->seen = (struct step_work){.tasks = l->all->parts->tasks,
                                 .caller = l->caller.leader,
                                 .connection = l->caller.connection,
                                 .arguments = {w->arguments, arguments.size},
                                 .step = e->step,
                                 .shards = h->shards,
                                 .input_count = e->input_count,
                                 .output_count = e->output_count,
                                 .whole = h->whole,
                                 .each = e->each};
    memcpy(w->seen.output_row_bytes, h->output_row_bytes, sizeof h->output_row_bytes);
    for (uint32_t k = 0; k < e->output_count; k++) w->outputs[k] = e->outputs[k];
    for (uint32_t i = 0; i < e->range_count; i++) w->count += e->ranges[i].count;
    w->queued = w->open = w->count;
    w->shards = calloc(w->count + 1, sizeof *w->shards);
    w->stages = calloc(w->count + 1, 1);
    w->inputs = calloc((size_t)w->count * e->input_count + 1, sizeof(struct resident *));
    w->made = calloc((size_t)w->count * e->output_count + 1, sizeof(struct resident *));
    if (!w->shards || !w->stages || !w->inputs || !w->made) {
        work_free(w);
        return NULL;
    }
    for (uint32_t i = 0, n = 0; i < e->range_count; i++)
        for (uint32_t k = 0; k < e->ranges[i].count; k++) w->shards[n++] = e->ranges[i].first + k;
    return w;
}

// The work uses its inputs until its end, whatever is dropped meanwhile. False: one is missing.
static bool hold_inputs(struct work *w, const uint32_t *collections)
{
    for (uint32_t i = 0; i < w->count; i++) {
        for (uint32_t k = 0; k < w->seen.input_count; k++) {
            const uint32_t shard = w->seen.whole >> k & 1 ? 0 : w->shards[i];
            struct resident *r = loan_shard(w->loan, collections[k], shard);
            if (!r) {
                steps_dropped(machine_of(w), &w->loan->caller, collections[k], (struct steps_range){shard, 1});
                return false;
            }
            r->users++;
            w->inputs[(size_t)i * w->seen.input_count + k] = r;
        }
    }
    return true;
}

// Enters the work's code in its offer's log. Returns why that can't be done; NULL: it is under way.
static const char *log_code(struct work *w, const struct step_code *code)
{
    struct logged_code logged = {.count = 3, .parts = {code->source, code->parts[0], code->parts[1]}};
    const char *why = code->source.size > STEP_SOURCE_MAX ? "logs at most 1 MiB of source" : NULL;
    for (uint32_t i = 0; i < logged.count; i++)
        logged.hashes[i] = hash_bytes(logged.parts[i].data, logged.parts[i].size);
    const uint32_t first_mapped = logged.count;
    for (uint32_t k = 0; k < w->seen.input_count && !why; k++) {
        struct resident *r = w->inputs[k];
        if (!(code->inputs >> k & 1) || !r->shard.bytes) continue;
        // The log would store bytes of the offer.
        const bool fits = !r->offer && logged.count < OFFER_CODE_PARTS;
        void *data = fits ? mmap(NULL, r->shard.bytes, PROT_READ, MAP_PRIVATE, r->shard.file, 0) : MAP_FAILED;
        if (data == MAP_FAILED) {
            why = "can't log your code";
            break;
        }
        if (hash_is_zero(&r->hash)) r->hash = hash_bytes(data, r->shard.bytes);
        logged.hashes[logged.count] = r->hash;
        logged.parts[logged.count++] = (struct slice){data, r->shard.bytes};
    }
    if (!why) why = offer_log_enter(w->offer->log, &w->seen.caller, &logged, w->offer->quota, &w->entry);
    for (uint32_t i = first_mapped; i < logged.count; i++)
        munmap((void *)(uintptr_t)logged.parts[i].data, logged.parts[i].size);
    return why;
}

// Invariant 1 of offers.h, and the owner's lending for all other works. Returns why the work is refused, or NULL.
static const char *admit(struct stepping *all, struct work *w, const struct work_head *h)
{
    const struct step_kind *kind = all->kinds[w->kind];
    struct step_code code = {0};
    const char *why = NULL;
    if (h->offer[0])
        w->offer = offers_admit(all, &w->seen.caller, h->offer, h->version, &why);
    else
        why = loans_denial(all, &w->seen.caller);
    for (size_t i = 0; !why && i < (size_t)w->count * w->seen.input_count; i++)
        if (w->inputs[i]->offer && w->inputs[i]->offer != w->offer) why = "got an invalid order";
    w->loan->is_lent |= !why && !w->offer;
    if (why || !w->offer) return why;
    w->seen.offered = w->offer->files;
    w->loan->offers |= UINT64_C(1) << w->offer->slot;
    if (!kind->code) return "runs no such step on an offer";
    return kind->code(&w->seen, &code) ? log_code(w, &code) : "got an invalid order";
}

// False: the work waits for its offer's log, or has failed.
static bool may_run(struct work *w)
{
    if (!w->offer || w->is_logged) return true;
    const enum log_state state = offer_log_state(w->offer->log, w->entry);
    if (state == LOG_FAILED) fail_rest(w, STEPS_REFUSED, "can't write its log");
    if (state != LOG_SYNCED) return false;
    offer_log_count(w->offer->log, w->entry, 1, 0);
    return w->wakes = w->is_logged = true;
}

void work_begin(struct stepping *all, const struct steps_effect *e)
{
    const struct steps_range rest = {0, STEPS_SHARDS_MAX};
    struct reader r = reader_over(e->bytes.data, e->bytes.size);
    struct work_head h = {0};
    char why[STEP_WHY_SIZE] = "";
    const char *wrong = read_head(all, e, &r, &h);
    struct work *w =
        wrong ? NULL : work_new(loan_open(all, &e->caller), e, &h, (struct slice){r.data + r.at, r.size - r.at});
    if (!w) {
        steps_failed(all->machine, e->ticket, rest, STEPS_REFUSED, text_of(wrong ? wrong : "is out of memory"));
        return;
    }
    if (!hold_inputs(w, e->inputs))
        fail_rest(w, STEPS_LOST, "has dropped an input");
    else if ((wrong = admit(all, w, &h)))
        fail_rest(w, STEPS_REFUSED, wrong);
    else if (all->kinds[h.kind]->refuses)
        all->kinds[h.kind]->refuses(all->states[h.kind], &w->seen, why);
    if (why[0]) fail_rest(w, STEPS_REFUSED, why);
    if (!w->open) {
        work_free(w);
        return;
    }
    struct work **last = &all->works;
    while (*last) last = &(*last)->next;
    *last = w;
}

static void work_end(struct stepping *all, struct work **at)
{
    struct work *w = *at;
    *at = w->next;
    w->loan->worked_ms = all->parts->rt->now_ms;
    all->kinds[w->kind]->end(all->states[w->kind], &w->seen);
    work_free(w);
}

void work_stop(struct stepping *all, const struct loan *l, uint64_t ticket)
{
    for (struct work **at = &all->works, *w; (w = *at);) {
        if (ticket ? w->ticket != ticket : w->loan != l) {
            at = &w->next;
            continue;
        }
        if (!ticket) fail_rest(w, STEPS_LOST, "has taken its memory back");
        work_end(all, at);
    }
}

void work_turn(struct stepping *all)
{
    for (struct work **at = &all->works, *w; (w = *at);) {
        const bool wakes = may_run(w) && w->wakes && w->queued;
        w->wakes = false;
        if (wakes) all->kinds[w->kind]->wake(all->states[w->kind], &w->seen);
        if (w->open)
            at = &w->next;
        else
            work_end(all, at);
    }
}

void work_second(struct stepping *all)
{
    const uint64_t now_ms = all->parts->rt->now_ms;
    for (struct work *w = all->works; w; w = w->next) {
        const bool may_go = !w->offer && w->queued == w->open && w->loan->busy_step != w->seen.step;
        w->blocked_ms = !may_go || !loan_is_blocked(w->loan) ? 0 : w->blocked_ms ? w->blocked_ms : now_ms;
        if (!w->blocked_ms || now_ms < w->blocked_ms + loan_patience_ms(w->loan)) continue;
        w->loan->busy_step = w->seen.step;
        fail_rest(w, STEPS_REFUSED, STEPS_BUSY);
    }
}

uint32_t work_running(const struct stepping *all, const struct loan *l, uint32_t *queued)
{
    uint32_t count = *queued = 0;
    for (const struct work *w = all->works; w; w = w->next) {
        if (w->loan != l) continue;
        count += w->open - w->queued;
        *queued += w->queued;
    }
    return count;
}

uint64_t work_next_ms(const struct stepping *all)
{
    for (const struct work *w = all->works; w; w = w->next)
        if (w->wakes && w->queued) return all->parts->rt->now_ms + GATHER_WAIT_MS;
    return UINT64_MAX;
}

// ---- kinds without workers: one only places whole collections, and the other's values are the shards themselves ----

static void place_wake(void *state, struct step_work *w)
{
    (void)state;
    for (uint32_t shard; step_work_take(w, STEP_ANY_NODE, &shard);) step_work_done(w, &shard, 1, (struct slice){0});
}

static void gather_refuses(void *state, const struct step_work *w, char why[STEP_WHY_SIZE])
{
    (void)state;
    if (w->input_count != 1 || w->output_count || !w->each) snprintf(why, STEP_WHY_SIZE, "got an invalid order");
}

// A value is a copy of its shard, so the next one waits until the earlier ones have left this peer's memory.
static bool may_send_more(struct stepping *all, const struct step_work *w)
{
    struct link_stats link;
    if (all->gathered_ms != all->parts->rt->now_ms) all->gathered = 0;
    all->gathered_ms = all->parts->rt->now_ms;
    if (all->gathered >= GATHER_BYTES) return false;  // the loop has other work, too
    if (stepping_is_self(all, &w->caller)) return callers_waiting_bytes(all, w->connection) < GATHER_BYTES;
    return !links_stats_of(all->parts->network->links, &w->caller, &link) ||
           link.queued_bytes[CHANNEL_BULK] < GATHER_BYTES;
}

static void gather_wake(void *state, struct step_work *seen)
{
    struct work *w = (struct work *)seen;
    struct stepping *all = w->loan->all;
    uint32_t number;
    (void)state;
    w->wakes = true;
    if (!may_send_more(all, seen) || !step_work_take(seen, STEP_ANY_NODE, &number)) return;
    const struct shard *s = step_work_input(seen, 0, number);
    void *data = s->bytes ? mmap(NULL, s->bytes, PROT_READ, MAP_PRIVATE | MAP_POPULATE, s->file, 0) : NULL;
    if (data == MAP_FAILED) {
        step_work_lost(seen, number, "is out of memory");
        return;
    }
    all->gathered += s->bytes;
    step_work_done(seen, &number, 1, (struct slice){data, s->bytes});
    if (data) munmap(data, s->bytes);
}

static void end_nothing(void *state, struct step_work *w)
{
    (void)state;
    (void)w;
}

const struct step_kind place_step_kind = {.wake = place_wake, .end = end_nothing};
const struct step_kind gather_step_kind = {.refuses = gather_refuses, .wake = gather_wake, .end = end_nothing};
