#include "arrays/leader.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "arrays/leader_parts.h"
#include "core/check.h"

enum {
    GPU_CORES = 64,  // that a GPU counts as, until launches have shown more
    PROBE_BYTES = 512 << 10,
    PROBES_MOST = 4,
    QUICK_PROBE_NS = 20000000,
    WINDOW_BYTES = 1 << 20,  // that a channel has on its way
    LOG_MOST = 32 << 20,     // bytes
    CHECKPOINT_RATIO = 50,   // of the time between checkpoints to the time of one
    IDLE_CHECKPOINT_RATIO = 5,
    SETBACKS_MOST = 4,
};
#define CHECKPOINT_LEAST_NS UINT64_C(250000000)
#define PAUSE_NS            UINT64_C(50000000)    // without operations, after which holders may be frozen ..
#define IDLE_NS             UINT64_C(2000000000)  // .. and after which any checkpoint is worth its time
#define MARK_NS             UINT64_C(60000000000)

// ---- holders ----

static void set_state(struct leader *l, uint32_t holder, int state)
{
    l->holders[holder].state = state;
    l->spread.holders[holder].is_ready = state == HOLDER_READY;
}

static void tell(struct leader *l, uint32_t holder, struct array_letter letter)
{
    array_stream_put(&l->directory.out[holder], letter);
}

int leader_join(struct leader *l, const char *name)
{
    for (uint32_t holder = 0; holder < ARRAY_HOLDERS_MAX; holder++) {
        if (l->holders[holder].state != HOLDER_FREE) continue;
        l->holders[holder] = (struct leader_holder){.state = HOLDER_JOINED};
        snprintf(l->holders[holder].name, sizeof l->holders[holder].name, "%s", name);
        tell(l, holder, (struct array_letter){.type = LETTER_HELLO});  // a worker without a call would be frozen
        return (int)holder;
    }
    return -1;
}

// A short PING measures the round trip, and then long ones the link's rate. The first of these warms up buffers and
// windows, so they are repeated while that is quick.
static bool greet(struct leader *l, uint32_t holder, const struct array_letter *letter)
{
    static uint8_t probe[PROBE_BYTES];  // zeros; as a constant they would be in the library's file
    struct leader_holder *h = &l->holders[holder];
    struct spread_holder *facts = &l->spread.holders[holder];
    const double took_ns = (double)(l->now_ns - h->pinged_ns) + 1;
    if (letter->type != (h->state == HOLDER_JOINED ? LETTER_HELLO : LETTER_PING)) return false;
    if (h->state == HOLDER_JOINED) {
        if (!letter->number || __builtin_popcountll(letter->count) != 1 || letter->count > 1 << 20) return false;
        h->page_shift = (uint32_t)__builtin_ctzll(letter->count);
        *facts = (struct spread_holder){.cores = letter->number, .memory = MIN(letter->at, UINT64_C(1) << 50)};
        facts->has_gpu = letter->state;
        facts->speed = MIN(facts->cores, 4096) + (facts->has_gpu ? GPU_CORES : 0);
    } else if (h->state == HOLDER_PINGED) {
        facts->round_trip_ns = took_ns;
    } else {
        facts->round_trip_ns = MIN(facts->round_trip_ns, took_ns);
        const double rate = PROBE_BYTES / MAX(took_ns - facts->round_trip_ns, took_ns / 4);
        facts->bytes_per_ns = MAX(facts->bytes_per_ns, MIN(rate, WINDOW_BYTES / facts->round_trip_ns));
    }
    const bool probes_again = h->state == HOLDER_MEASURED && ++h->probes < PROBES_MOST && took_ns < QUICK_PROBE_NS;
    set_state(l, holder, (int)h->state + !probes_again);
    h->pinged_ns = l->now_ns;
    tell(l, holder,
         (struct array_letter){h->state == HOLDER_READY ? LETTER_MARK : LETTER_PING,
                               .bytes = {probe, h->state == HOLDER_MEASURED ? sizeof probe : 0}});
    return true;
}

// A holder whose kernel may never end can't be asked.
static void release_holders(struct leader *l, uint32_t holders, bool dismisses)
{
    for (uint32_t number = 0; number < l->code_room; number++) l->codes[number].known &= ~holders;
    for (; holders; holders &= holders - 1) {
        const uint32_t holder = (uint32_t)__builtin_ctz(holders);
        if (l->holders[holder].state != HOLDER_READY) continue;
        set_state(l, holder, dismisses ? HOLDER_DISMISSED : HOLDER_RESETTING);
        if (dismisses) continue;
        l->holders[holder].pinged_ns = l->now_ns;
        tell(l, holder, (struct array_letter){.type = LETTER_RESET});
        tell(l, holder, (struct array_letter){.type = LETTER_MARK});
    }
}

static void mark_holders(struct leader *l)
{
    for (uint32_t place = 0; place < l->spread.plan.count; place++)
        if (l->directory.out[l->spread.plan.holders[place]].is_unmarked)
            tell(l, l->spread.plan.holders[place], (struct array_letter){.type = LETTER_MARK});
    l->marked_ns = l->now_ns;
}

// ---- losses and failures ----

static void count_waiting(struct leader *l)
{
    l->waiting = 0;
    l->last = NULL;
    for (struct array_operation *op = l->oldest; op; op = op->next) l->last = op;
    for (const struct array_operation *op = l->next; op; op = op->next) l->waiting++;
}

static void roll_back(struct leader *l, bool dismisses)
{
    release_holders(l, spread_mask(&l->spread.plan), dismisses);
    spread_adopt(&l->spread, &(struct spread_plan){0});
    directory_reset(&l->directory);
    // An array that the log both admits and forgets isn't open at the checkpoint.
    for (int admits = 0; admits < 2; admits++)
        for (const struct array_operation *op = l->oldest; op != l->next; op = op->next)
            if (op->count && op->kind == (admits ? ARRAY_ADMIT : ARRAY_FORGET))
                directory_open(&l->directory, op->operands->array, !admits);
    l->running = l->next = l->oldest;
    count_waiting(l);
    free(l->read);
    l->read = NULL;
    l->totals.size = l->log_weight = l->unsaved_ns = l->in_flight = 0;
    l->is_checkpointing = l->is_changing = l->is_redealing = false;
    l->rollbacks++;
}

// Gives back the operations from the first one that the caller hasn't got, or all.
static void fail_from(struct leader *l, bool fails_log, int err, const char *why)
{
    const bool is_busy = l->in_flight || l->is_checkpointing || l->is_redealing;
    if (fails_log || is_busy || l->directory.has_failed) roll_back(l, true);
    struct array_operation **at = &l->oldest;
    while (!fails_log && *at != l->pending) at = &(*at)->next;
    struct array_operation *failed = *at;
    *at = l->pending = NULL;
    if (l->next == failed) l->running = l->next = NULL;
    count_waiting(l);
    l->is_starved = false;
    l->setbacks = 0;
    l->calls.failed(l->calls.context, failed, err, why);
}

void leader_fault(struct leader *l, int err, const char *why)
{
    fail_from(l, l->running->serial <= l->delivered, err, why);
}

uint64_t leader_first_pending(const struct leader *l)
{
    return l->pending ? l->pending->serial : UINT64_MAX;
}

void leader_fail(struct leader *l, int err, const char *why)
{
    if (l->pending) fail_from(l, false, err, why);
}

// The holder may be gone, or garbled.
static void lose_plan(struct leader *l, uint32_t holder, const char *why)
{
    char text[ARRAY_WHY_SIZE];
    if (!(spread_mask(&l->spread.plan) >> holder & 1)) return;
    const bool was_busy = l->in_flight || l->is_checkpointing || l->pending;
    roll_back(l, false);
    l->losses++;
    snprintf(l->loss, sizeof l->loss, "%s %s", l->holders[holder].name, why);
    if (!was_busy || ++l->setbacks <= SETBACKS_MOST) return;
    snprintf(text, sizeof text, "the arrays' holders were lost %d times without progress; the last: %s",
             SETBACKS_MOST + 1, l->loss);
    leader_fail(l, MYCEL_UNREACHABLE, text);
}

void leader_lose(struct leader *l, uint32_t holder, const char *why)
{
    set_state(l, holder, HOLDER_FREE);
    lose_plan(l, holder, why);
    array_stream_free(&l->directory.out[holder]);
}

// ---- letters ----

static void report_fault(struct leader *l, uint32_t holder, struct slice text)
{
    char why[ARRAY_WHY_SIZE];
    snprintf(why, sizeof why, "%.*s (on %s)", (int)MIN(text.size, 500), text.size ? (const char *)text.data : "",
             l->holders[holder].name);
    for (char *c = why; *c; c++)
        if ((unsigned char)*c < ' ' || (unsigned char)*c > '~') *c = '?';  // they are a member's words
    leader_fault(l, MYCEL_FAULT, why);
}

static void report_race(struct leader *l, const struct directory_race *race)
{
    const struct array_operation *op = l->running;
    char name[2 * KERNEL_NAME_SIZE], place[2 * KERNEL_NAME_SIZE] = "an element", why[ARRAY_WHY_SIZE];
    array_operation_name(op, name);
    for (uint32_t i = 0; i < op->count && op->code; i++)
        if (op->operands[i].array == race->array && op->written >> i & 1)
            array_operation_place(op, i, race->offset, place);
    snprintf(why, sizeof why, "%s has a race: blocks on %s and on %s give %s different values", name,
             l->holders[race->holders[0]].name, l->holders[race->holders[1]].name, place);
    leader_fault(l, MYCEL_FAULT, why);
}

static bool take_from_ready(struct leader *l, uint32_t holder, const struct array_letter *letter)
{
    struct directory_race race = {0};
    const bool runs = l->in_flight && l->running->awaited >> holder & 1;
    if (letter->type == LETTER_MARK) return true;
    if (letter->type != LETTER_DATA && !runs) return false;
    if (letter->type == LETTER_DONE) return leader_take_done(l, holder, letter);
    if (letter->type == LETTER_FAULT) return report_fault(l, holder, letter->bytes), true;
    if (letter->type != LETTER_DATA && !(l->running->unmet >> holder & 1)) return false;
    if (letter->type == LETTER_BORDERS) return l->running->unmet &= ~(UINT32_C(1) << holder), !l->running->has_totals;
    if (!directory_take(&l->directory, holder, letter, &race)) return false;
    if (race.array) report_race(l, &race);
    return true;
}

static void count_time(struct leader *l, uint64_t now_ns)
{
    l->now_ns = now_ns;
    if (!l->in_flight) return;
    l->spread.window.wall_ns += (double)(now_ns - l->counted_ns);
    l->spread.busy_ns += (double)(now_ns - l->counted_ns);
    l->unsaved_ns += now_ns - l->counted_ns;
    l->counted_ns = now_ns;
}

bool leader_listens(const struct leader *l, uint32_t holder)
{
    if (l->spread.plan.count < 2 || l->in_flight < 2) return true;
    return !((spread_mask(&l->spread.plan) & ~l->running->awaited) >> holder & 1);
}

void leader_take(struct leader *l, uint32_t holder, const struct array_letter *letter, uint64_t now_ns)
{
    struct leader_holder *h = &l->holders[holder];
    check(h->state != HOLDER_FREE && leader_listens(l, holder));
    count_time(l, now_ns);
    if (h->state == HOLDER_RESETTING && letter->type == LETTER_RESET) {
        set_state(l, holder, HOLDER_READY);
    } else if (h->state <= HOLDER_READY && !(h->state == HOLDER_READY ? take_from_ready : greet)(l, holder, letter)) {
        h->is_garbled = true;
        set_state(l, holder, HOLDER_DISMISSED);
        lose_plan(l, holder, "sent an invalid letter");
    }
    leader_finish_operations(l);
}

// ---- plans ----

static struct spread_load load_of(const struct leader *l)
{
    return (struct spread_load){l->directory.bytes, l->directory.dirty_bytes, l->waiting};
}

static void adopt(struct leader *l, const struct spread_plan *plan)
{
    release_holders(l, spread_mask(&l->spread.plan) & ~spread_mask(plan), false);
    for (uint32_t place = 0; place < plan->count; place++)
        l->directory.shift = MAX(l->directory.shift, l->holders[plan->holders[place]].page_shift);
    directory_replan(&l->directory, plan);
    l->changes += l->spread.plan.count > 0;
    spread_adopt(&l->spread, plan);
    l->is_redealing = true;
    l->began_ns = l->now_ns;
    l->awaits_more = false;
    l->run_ns = 0;
}

static bool is_all_ready(const struct leader *l, const struct spread_plan *plan)
{
    for (uint32_t place = 0; place < plan->count; place++)
        if (l->holders[plan->holders[place]].state != HOLDER_READY) return false;
    return true;
}

bool leader_has_plan(struct leader *l)
{
    l->needed = l->directory.bytes;
    if (spread_fits(&l->spread, &l->spread.plan, l->needed)) return true;
    const bool is_found = spread_least(&l->spread, l->needed, &l->coming);
    bool awaits_others = l->awaits_more && l->coming.count < l->spread.forced;
    for (uint32_t holder = 0; holder < ARRAY_HOLDERS_MAX && l->coming.count < l->spread.forced; holder++)
        awaits_others |= l->holders[holder].state == HOLDER_RESETTING;
    l->is_changing = is_found && !awaits_others;
    l->is_starved = !is_found;
    return false;
}

void leader_settle(struct leader *l)
{
    l->awaits_more = false;
}

double leader_reach_ns(const struct leader *l)
{
    return l->pending ? spread_reach_ns(&l->spread, load_of(l)) : 0;
}

// Old holders free their chunks before any array grows.
static bool redeal(struct leader *l)
{
    struct directory *d = &l->directory;
    for (uint32_t number = 0; l->is_redealing && number < d->room; number++)
        if (d->entries[number].of && !directory_deal(d, &d->entries[number], &l->spread.plan)) return false;
    if (l->is_redealing) l->spread.spent_ns += (double)(l->now_ns - l->began_ns);
    l->is_redealing = false;
    return true;
}

// ---- checkpoints ----

static double checkpoint_ns(const struct leader *l)
{
    const struct spread_plan *plan = &l->spread.plan;
    double ns = 0;
    for (uint32_t place = 0; place < plan->count; place++) {
        const struct spread_holder *h = &l->spread.holders[plan->holders[place]];
        ns += spread_share(plan, place) * (h->round_trip_ns + (double)l->directory.dirty_bytes / h->bytes_per_ns);
    }
    return ns;
}

// After losses they come sooner, so that a loop gets on between them.
static bool is_checkpoint_due(const struct leader *l)
{
    const double unsaved_ns = (double)l->unsaved_ns * (double)(UINT32_C(1) << MIN(l->losses, 10));
    return l->log_weight > LOG_MOST ||
           (l->unsaved_ns > CHECKPOINT_LEAST_NS && unsaved_ns > CHECKPOINT_RATIO * checkpoint_ns(l));
}

static void begin_checkpoint(struct leader *l)
{
    check(!l->in_flight);
    l->is_checkpointing = true;
    l->began_ns = l->now_ns;
    directory_checkpoint_begin(&l->directory);
}

static void end_checkpoint(struct leader *l)
{
    const uint64_t bytes = l->directory.dirty_bytes;
    const double took_ns = (double)(l->now_ns - l->began_ns), expected_ns = checkpoint_ns(l);
    for (uint32_t place = 0; bytes > PROBE_BYTES && place < l->spread.plan.count; place++)
        l->spread.holders[l->spread.plan.holders[place]].bytes_per_ns *= expected_ns / (took_ns + 1);
    directory_checkpoint_end(&l->directory);
    if (bytes) l->losses = l->setbacks = 0, l->checkpoints++;
    leader_prune_log(l);
    l->is_checkpointing = false;
    if (bytes) mark_holders(l);
    if (!l->is_changing) return;
    l->is_changing = false;
    if (l->spread.plan.count) l->spread.spent_ns += took_ns;
    if (is_all_ready(l, &l->coming)) adopt(l, &l->coming);
}

// ---- advancing ----

void leader_add(struct leader *l, struct array_operation *ops)
{
    if (!ops) return;
    *(l->last ? &l->last->next : &l->oldest) = ops;
    if (!l->running) l->running = ops;
    if (!l->next) l->next = ops;
    if (!l->pending) l->pending = ops;
    for (; ops; ops = ops->next) l->last = ops, l->waiting++;
    l->idle_since_ns = 0;
}

// An idle holder may lose its slot at any time, and with it all that isn't in the checkpoint.
static uint64_t rest(struct leader *l)
{
    if (!l->idle_since_ns) l->idle_since_ns = l->now_ns;
    const uint64_t idle_ns = l->now_ns - l->idle_since_ns;
    const bool has_log = l->oldest != l->running;
    const bool is_cheap = (double)l->unsaved_ns > IDLE_CHECKPOINT_RATIO * checkpoint_ns(l);
    if (has_log && (!l->directory.dirty_bytes || idle_ns >= IDLE_NS || (idle_ns >= PAUSE_NS && is_cheap))) {
        begin_checkpoint(l);
        return 0;
    }
    if (idle_ns < PAUSE_NS) return l->idle_since_ns + PAUSE_NS;
    mark_holders(l);
    return has_log ? l->idle_since_ns + IDLE_NS : UINT64_MAX;
}

// A run of several that takes far longer than one holder would is given up, with whoever stalls it.
static uint64_t watch_run(struct leader *l)
{
    if (!l->in_flight || l->spread.plan.count < 2) return UINT64_MAX;
    const double patience_ns = spread_patience_ns(&l->spread, l->directory.bytes, leader_alone_ns(l->running));
    if (patience_ns <= 0) return UINT64_MAX;
    if ((double)(l->now_ns - l->began_ns) < patience_ns) return l->began_ns + (uint64_t)patience_ns + 1;
    spread_give_up(&l->spread, (double)l->unsaved_ns);
    roll_back(l, false);
    return 0;
}

// 0: call it again.
static uint64_t take_step(struct leader *l)
{
    if (l->directory.has_failed) {
        fail_from(l, false, MYCEL_NO_MEMORY, "out of memory for the arrays' checkpoint or letters");
        return UINT64_MAX;
    }
    if (l->is_checkpointing && l->directory.reading) return UINT64_MAX;
    if (l->is_checkpointing) return end_checkpoint(l), 0;
    // The log runs again only when the caller needs something.
    while (l->pending && l->pending != l->running && l->pending->kind >= ARRAY_ADMIT) leader_deliver_next(l);
    if (!l->next || !l->pending) {
        l->is_starved = false;
        return l->in_flight ? watch_run(l) : rest(l);
    }
    const bool is_between_runs = l->spread.plan.count == 1 || !l->in_flight || l->has_just_finished;
    if (!l->is_changing && l->spread.plan.count && is_between_runs)
        l->is_changing = spread_review(&l->spread, load_of(l), &l->coming);
    const bool needs_checkpoint = l->is_changing || is_checkpoint_due(l);
    if (!needs_checkpoint && !redeal(l)) return UINT64_MAX;
    const bool needs_mark = l->now_ns > l->marked_ns + MARK_NS;
    if (needs_mark && !l->in_flight) mark_holders(l);
    l->is_starved = false;
    const enum leader_step step = needs_checkpoint             ? STEP_NEEDS_CHECKPOINT
                                  : needs_mark && l->in_flight ? STEP_WAITS
                                                               : leader_send_next(l);
    if (step == STEP_SENT) return leader_finish_operations(l), 0;
    if (l->directory.has_failed) return 0;
    if ((step == STEP_NEEDS_CHECKPOINT || l->is_changing) && !l->in_flight) return begin_checkpoint(l), 0;
    return watch_run(l);
}

uint64_t leader_advance(struct leader *l, uint64_t now_ns)
{
    uint64_t due_ns = 0;
    count_time(l, now_ns);
    while (!due_ns) due_ns = take_step(l);
    l->has_just_finished = false;
    return due_ns;
}

void leader_free(struct leader *l)
{
    leader_fail(l, MYCEL_CANCELLED, "its queue was closed");
    directory_reset(&l->directory);
    for (struct array_operation *op; (op = l->oldest); array_operation_free(op)) l->oldest = op->next;
    for (uint32_t number = 0; number < l->code_room; number++) leader_unload(l, &l->codes[number]);
    directory_free(&l->directory);
    free(l->codes);
    free(l->run.data);
    free(l->totals.data);
    free(l->read);
}
