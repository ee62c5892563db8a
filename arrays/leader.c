#include "arrays/leader.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "arrays/leader_parts.h"
#include "core/check.h"

enum { IDLE_CHECKPOINT_RATIO = 5 };
#define PAUSE_NS  UINT64_C(50000000)    // without operations, after which holders may be frozen ..
#define IDLE_NS   UINT64_C(2000000000)  // .. and after which any checkpoint is worth its time
#define MARK_NS   UINT64_C(60000000000)
#define ABSENT_NS UINT64_C(2000000000)  // for which missing keepers are awaited at least

// ---- losses and failures ----

static void count_list(struct leader *l)
{
    bool is_logged = true;
    l->waiting = l->log_weight = 0;
    l->last = l->sent = NULL;
    for (struct array_operation *op = l->oldest; op; op = op->next) {
        is_logged &= op != l->next;
        if (is_logged) l->sent = op, l->log_weight += op->weight;
        l->waiting += !is_logged;
        l->last = op;
    }
}

static void end_epoch(struct leader *l)
{
    struct array_operation *const first = l->saved ? l->saved->next : l->oldest;
    leader_unlist_posts(l);
    l->shares.count = 0;
    spread_adopt(&l->spread, &(struct spread_plan){0});
    leader_stop_fetches(l);
    leader_abandon_checkpoint(l);
    leader_unload_entries(l);
    leader_forget_cuts(l);
    for (uint32_t number = 0; number < l->code_room; number++) l->codes[number].is_known = false;
    // An array that the log both admits and forgets isn't open at the checkpoint.
    for (int admits = 0; admits < 2; admits++)
        for (const struct array_operation *op = first; op != l->next; op = op->next)
            if (op->count && op->kind == (admits ? ARRAY_ADMIT : ARRAY_FORGET))
                leader_open_entry(l, leader_entry(l, op->operands->array), !admits);
    for (struct array_operation *op = first; op; op = op->next) {
        op->step = 0;
        if (op->serial > l->delivered) leader_drop_pieces(l, &op->pieces, WHOLE_RANGE);
    }
    l->running = l->next = first;
    count_list(l);
    memset((void *)l->by_step, 0, sizeof l->by_step);
    l->confirmed = l->met = l->steps;
    l->unkept_ns -= MIN(l->unkept_ns, l->unsaved_ns);
    l->unsaved_ns = l->flight_weight = l->flight_ns = l->streamed = l->fault.step = l->in_flight = 0;
    l->is_changing = l->is_returning = l->is_midway = l->owes_step = false;
    l->epoch++;
    leader_begin_interval(l);
}

void leader_roll_back(struct leader *l)
{
    l->rollbacks += l->shares.count > 0;
    end_epoch(l);
}

// Gives back the operations from the first one that the caller hasn't got, or all since the checkpoint.
static void fail_from(struct leader *l, bool fails_log, enum queue_loss loss, int err, const char *why)
{
    char text[ARRAY_WHY_SIZE];
    leader_abandon_audit(l);
    if (fails_log || l->in_flight || l->is_midway || l->has_failed) leader_roll_back(l);
    struct array_operation **at = l->saved ? &l->saved->next : &l->oldest;
    while (!fails_log && *at != l->pending) at = &(*at)->next;
    struct array_operation *failed = *at;
    for (struct array_operation *op = failed; op; op = op->next) {
        const bool is_counted = op->count && op->kind >= ARRAY_ADMIT && op->serial <= l->delivered;
        if (is_counted) l->admitted += op->operands->array->memory.size * (op->kind == ARRAY_ADMIT ? UINT64_MAX : 1);
        leader_drop_pieces(l, &op->pieces, WHOLE_RANGE);
    }
    *at = l->pending = NULL;
    if (l->next == failed) l->running = l->next = NULL;
    count_list(l);
    l->lack = LACKS_NOTHING;
    l->setbacks = 0;
    l->has_failed = false;
    snprintf(text, sizeof text,
             loss != QUEUE_DROPS ? "%s"
             : l->last_launch[0] ? "%s; the arrays are as %s left them"
                                 : "%s; no launch has changed the arrays",
             why, l->last_launch);
    l->calls.failed(l->calls.context, failed, loss, err, text);
}

void leader_fault(struct leader *l, enum queue_loss loss, int err, const char *why)
{
    const bool fails_log = l->running->serial <= l->delivered;
    // A kernel that has failed may have overwritten its holder's memory.
    const struct spread_plan plan = l->spread.plan;
    leader_abandon_audit(l);
    for (uint32_t place = 0; loss == QUEUE_INVALIDATES && place < plan.count; place++)
        leader_dismiss(l, &l->posts[plan.holders[place]], NULL);
    fail_from(l, fails_log, fails_log ? QUEUE_INVALIDATES : loss, err, why);
}

void leader_fail(struct leader *l, enum queue_loss loss, int err, const char *why)
{
    if (l->pending) fail_from(l, false, loss, err, why);
}

// A fill stands for the array among the operations that fail, since these make invalid what they would write.
static bool doom_array(struct leader *l, const struct leader_entry *e)
{
    struct array_operation *fill;
    char why[KERNEL_WHY_SIZE];
    if (array_transfer_new(ARRAY_FILL, (struct array_operand){.array = e->array}, NULL, 0, 0, &fill, why)) return false;
    leader_add(l, fill);
    return true;
}

void leader_lose_arrays(struct leader *l)
{
    leader_abandon_audit(l);
    leader_roll_back(l);
    if (l->audit.rate && l->saved) leader_move_base(l);  // the lost pieces may be the base's
    for (uint32_t number = 0; number < l->entry_room; number++) {
        struct leader_entry *e = l->entries[number];
        if (!e || leader_are_pieces_kept(e->pieces) || !doom_array(l, e)) continue;
        leader_drop_pieces(l, &e->pieces, WHOLE_RANGE);
        e->is_covered = false;
    }
    fail_from(l, true, QUEUE_INVALIDATES, MYCEL_FAULT,
              "all members that kept a part of the arrays' checkpoint have lost it");
}

void leader_fail_audit(struct leader *l)
{
    struct leader_audit *a = &l->audit;
    char why[ARRAY_WHY_SIZE];
    memcpy(why, a->failure, sizeof why);
    for (uint32_t number = 0; a->fails_all_arrays && number < l->entry_room; number++)
        if (l->entries[number]) (void)doom_array(l, l->entries[number]);
    a->failure[0] = 0;
    a->fails_all_arrays = false;
    fail_from(l, true, QUEUE_INVALIDATES, MYCEL_FAULT, why);
}

uint64_t leader_first_pending(const struct leader *l)
{
    return l->pending ? l->pending->serial : UINT64_MAX;
}

// ---- plans ----

void leader_count_time(struct leader *l, uint64_t now_ns)
{
    const uint64_t ns = l->in_flight ? now_ns - l->counted_ns : 0;
    l->now_ns = l->counted_ns = now_ns;
    l->unsaved_ns += ns;
    l->unkept_ns += ns;
    // Loading, saving and audits say nothing about the plan.
    if (l->saving.state || l->audit.state == AUDIT_REPEATING || l->window == LEADER_FIRST_WINDOW) return;
    l->spread.window.wall_ns += (double)ns;
    l->spread.busy_ns += (double)ns;
}

static struct spread_load load_of(const struct leader *l)
{
    return (struct spread_load){l->bytes, l->unsaved_bytes, l->waiting};
}

bool leader_begin_epoch(struct leader *l)
{
    const struct spread_plan *plan = &l->coming;
    bool is_ready = plan->count;
    for (uint32_t place = 0; place < plan->count; place++) is_ready &= l->spread.holders[plan->holders[place]].is_ready;
    l->is_changing = l->is_returning = false;
    if (!is_ready) return false;
    end_epoch(l);
    spread_adopt(&l->spread, plan);
    l->shares.count = plan->count;
    l->has_gpus = false;
    for (uint32_t place = 0; place < plan->count; place++) {
        l->shares.ends[place] = (uint32_t)(plan->ends[place] * (1 << ARRAY_SHARE_BITS) + 0.5);
        l->has_gpus |= l->spread.holders[plan->holders[place]].has_gpu;
    }
    l->window = LEADER_FIRST_WINDOW;
    l->recent_ns = l->recent_runs = 0;
    l->marked_ns = l->now_ns;
    l->awaits_more = false;
    l->seeks_keepers = true;
    leader_list_posts(l);
    leader_begin_interval(l);
    return true;
}

void leader_replan(struct leader *l)
{
    l->coming = l->spread.plan;
    l->is_changing = true;
}

bool leader_has_plan(struct leader *l)
{
    l->needed = l->bytes;
    if (spread_fits(&l->spread, &l->spread.plan, l->needed)) return !l->unsynced;
    const bool is_found = spread_least(&l->spread, l->needed, &l->coming);
    l->is_changing = is_found && !(l->awaits_more && l->coming.count < l->spread.forced);
    if (!is_found) l->lack = LACKS_MEMORY;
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

// ---- advancing; each function returns when to go on, and 0 for at once ----

void leader_add(struct leader *l, struct array_operation *ops)
{
    if (!ops) return;
    *(l->last ? &l->last->next : &l->oldest) = ops;
    if (!l->running) l->running = ops;
    if (!l->next) l->next = ops;
    if (!l->pending) l->pending = ops;
    for (; ops; ops = ops->next) l->last = ops, l->waiting++, ops->step = 0;
    l->idle_since_ns = 0;
}

// A worker whose last frame is a MARK is frozen, so a STEP follows unless the holders may rest.
static void mark_holders(struct leader *l, bool rest)
{
    l->marked_ns = l->now_ns;
    if (!l->shares.count || !leader_holder(l, 0)->out.is_unmarked) return;
    leader_tell_holders(l, (struct array_letter){.type = LETTER_MARK});
    if (!rest) (void)leader_step(l, NULL);
}

bool leader_has_been_idle(const struct leader *l)
{
    return l->idle_since_ns && l->now_ns - l->idle_since_ns >= IDLE_NS;
}

// An idle holder may lose its slot at any time, and with it all that isn't in a checkpoint.
static uint64_t rest(struct leader *l)
{
    if (!l->idle_since_ns) l->idle_since_ns = l->now_ns;
    l->changed_ns = 0;
    const uint64_t idle_ns = l->now_ns - l->idle_since_ns;
    const bool has_news = l->sent && l->sent != l->saved;
    const bool is_cheap = (double)l->unsaved_ns > IDLE_CHECKPOINT_RATIO * leader_checkpoint_ns(l);
    const bool is_due_early = !l->unsaved_bytes || (idle_ns >= PAUSE_NS && is_cheap);
    const bool is_due = leader_has_been_idle(l) || (is_due_early && !leader_wants_last_audit(l));
    if (l->saving.state || l->confirmed < l->steps) return UINT64_MAX;
    const enum leader_start start = has_news && is_due ? leader_begin_checkpoint(l) : START_IS_IMPOSSIBLE;
    if (start != START_IS_IMPOSSIBLE) return start == START_MADE ? 0 : UINT64_MAX;
    if (idle_ns < PAUSE_NS) return l->idle_since_ns + PAUSE_NS;
    mark_holders(l, true);
    return has_news && !is_due ? l->idle_since_ns + IDLE_NS : UINT64_MAX;
}

// A run of several that takes far longer than one holder would is given up.
static uint64_t watch_run(struct leader *l)
{
    if (!l->in_flight || l->shares.count < 2 || l->saving.state || l->window == LEADER_FIRST_WINDOW) return UINT64_MAX;
    const double patience_ns = spread_patience_ns(&l->spread, l->bytes, leader_alone_ns(l, l->running));
    if (patience_ns <= 0) return UINT64_MAX;
    if ((double)(l->now_ns - l->progress_ns) < patience_ns) return l->progress_ns + (uint64_t)patience_ns + 1;
    spread_give_up(&l->spread, (double)l->unsaved_ns);
    leader_roll_back(l);
    return 0;
}

// It waits for keepers about as long as running the log from the caller's checkpoint would take.
static uint64_t await_pieces(struct leader *l)
{
    if (!l->absent_since_ns) l->absent_since_ns = l->now_ns;
    const uint64_t due_ns = l->absent_since_ns + MIN(MAX(l->unkept_ns, ABSENT_NS), l->patience_ns / 2);
    if (!l->absent[0] && l->lacks_base) return leader_lose_arrays(l), 0;
    if (l->lacks_base) return UINT64_MAX;
    if (l->absent[0] && l->now_ns < due_ns) return due_ns;
    leader_abandon_audit(l);
    leader_return_to_base(l);
    return 0;
}

// Without room for a checkpoint, the new plan begins at the last one.
static uint64_t change_plan(struct leader *l)
{
    if (l->in_flight || l->saving.state) return watch_run(l);
    const bool is_change = l->shares.count && !l->is_returning;
    if (is_change && !l->changed_ns) l->changed_ns = l->now_ns;
    const bool has_news = l->sent && l->sent != l->saved && l->shares.count;
    const enum leader_start start = has_news ? leader_begin_checkpoint(l) : START_IS_IMPOSSIBLE;
    if (start == START_IS_IMPOSSIBLE && leader_begin_epoch(l)) l->changes += is_change;
    return start == START_WAITS ? UINT64_MAX : 0;
}

static uint64_t send_more(struct leader *l)
{
    if (!l->is_changing && l->shares.count && l->has_progressed && !l->is_midway)
        l->is_changing = spread_review(&l->spread, load_of(l), &l->coming);
    l->has_progressed = false;
    if (l->is_changing) return change_plan(l);
    if (!l->is_midway && !l->saving.state && leader_is_checkpoint_due(l)) {
        const enum leader_start start = leader_begin_checkpoint(l);
        if (start == START_IS_IMPOSSIBLE && leader_is_log_full(l, 2)) l->lack = LACKS_STORAGE;
        if (start == START_MADE) return 0;
    }
    if (l->shares.count && !l->is_midway && l->now_ns > l->marked_ns + MARK_NS) mark_holders(l, false);
    const bool may_send = !l->fault.step && (l->is_midway || !leader_is_log_full(l, 2));
    if (may_send && leader_may_send(l, l->next) && leader_send_next(l)) return 0;
    return l->is_changing || l->has_failed || leader_is_auditing(l) ? 0 : watch_run(l);
}

static uint64_t audit(struct leader *l)
{
    if (leader_advance_audit(l) || l->has_failed) return 0;
    // Two loops may each wait for the slot of the other's holder.
    if (leader_lacks_auditors(l) || (l->lack && !l->pending)) mark_holders(l, true);
    return l->audit.state == AUDIT_CLOSING && !l->audit.held ? watch_run(l) : UINT64_MAX;
}

// An operation that an audit repeats must take the same way each time.
static bool may_serve_at_once(const struct leader *l, bool was_lacking)
{
    if (!l->pending || l->pending->step) return false;
    if (l->pending->kind >= ARRAY_ADMIT) return true;
    return (l->pending == l->next || was_lacking) && l->audit.state != AUDIT_REPEATING && !l->audit.failure[0];
}

static uint64_t lead(struct leader *l)
{
    if (leader_is_auditing(l)) return audit(l);
    // The log runs again only when the caller needs something.
    const bool has_work = l->next && (l->pending || l->next->kind >= ARRAY_RESERVE || l->next->is_saved);
    return has_work ? send_more(l) : l->in_flight ? watch_run(l) : rest(l);
}

static uint64_t take_step(struct leader *l)
{
    const bool was_lacking = l->lack;
    if (l->has_failed) {
        fail_from(l, false, QUEUE_DROPS, MYCEL_NO_MEMORY, "out of memory for the arrays' checkpoint or letters");
        return UINT64_MAX;
    }
    leader_finish_operations(l);
    if (l->saving.state && leader_end_checkpoint(l) && l->saving.bytes && !l->is_changing) mark_holders(l, false);
    if (l->has_unlisted_keeper && l->shares.count) leader_list_posts(l);
    leader_tend_pieces(l);
    while (may_serve_at_once(l, was_lacking) && leader_serve_at_once(l, l->pending)) continue;
    l->lack = LACKS_NOTHING;
    const uint64_t due_ns = lead(l);
    if (l->lack == LACKS_PIECES && l->pending) return await_pieces(l);
    if (due_ns && !l->unsynced && l->shares.count) l->absent_since_ns = 0;
    return due_ns;
}

uint64_t leader_advance(struct leader *l, uint64_t now_ns)
{
    uint64_t due_ns = 0;
    leader_count_time(l, now_ns);
    while (!due_ns) due_ns = take_step(l);
    return due_ns;
}

void leader_free(struct leader *l)
{
    leader_fail(l, QUEUE_INVALIDATES, MYCEL_CANCELLED, "its queue was closed");
    end_epoch(l);
    for (struct array_operation *op; (op = l->oldest); array_operation_free(op)) {
        l->oldest = op->next;
        leader_drop_pieces(l, &op->pieces, WHOLE_RANGE);
    }
    for (uint32_t number = 0; number < l->code_room; number++) leader_unload(l, &l->codes[number]);
    for (uint32_t number = 0; number < l->entry_room; number++) leader_remove_entry(l, l->entries[number]);
    for (uint32_t rank = 0; rank < l->spread.count; rank++) array_stream_free(&l->posts[rank].out);
    check(!l->piece_count);
    free((void *)l->entries);
    free((void *)l->pieces);
    free(l->codes);
    free(l->audit.devices);
    free(l->audit.dispute);
    free(l->run.data);
}
