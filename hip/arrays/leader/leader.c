#include "hip/arrays/leader/leader.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "hip/arrays/leader/audits.h"
#include "hip/arrays/leader/checkpoints.h"
#include "hip/arrays/leader/directory.h"
#include "hip/arrays/leader/launches.h"
#include "hip/arrays/leader/log.h"
#include "hip/arrays/leader/pieces.h"
#include "hip/arrays/leader/plan.h"
#include "hip/arrays/leader/ranges.h"
#include "hip/arrays/leader/reductions.h"
#include "hip/arrays/leader/steps.h"
#include "core/check.h"

enum { IDLE_CHECKPOINT_RATIO = 5 };
#define PAUSE_NS  UINT64_C(50000000)    // without operations, after which holders may be frozen ..
#define IDLE_NS   UINT64_C(2000000000)  // .. and after which any checkpoint is worth its time
#define MARK_NS   UINT64_C(60000000000)
#define ABSENT_NS UINT64_C(2000000000)  // for which missing keepers are awaited at least

// The times by which the leader decides what to do next; 0 means never.
struct leader_schedule {
    uint64_t counted_ns;       // up to which its parts know the time that operations were in flight
    uint64_t idle_since_ns;    // without operations
    uint64_t marked_ns;        // of the last MARK
    uint64_t absent_since_ns;  // without a keeper that it needs
};

// ---- losses and failures ----

static void end_epoch(struct leader *l)
{
    leader_unlist_ranks(l);
    leader_drop_plan(l);
    leader_stop_fetches(l);
    leader_rewind_checkpoints(l);
    leader_unload_entries(l);
    leader_forget_launches(l);
    leader_log_rewind(l);
    leader_forget_steps(l);
    l->epoch++;
    leader_begin_interval(l);
}

void leader_roll_back(struct leader *l)
{
    l->counts.rollbacks += leader_places(l) > 0;
    end_epoch(l);
}

void leader_return_to_base(struct leader *l)
{
    leader_log_save(l, NULL);
    leader_roll_back(l);
    leader_restore_base(l);
    l->schedule->absent_since_ns = 0;
}

// Gives back the operations from the first one that the caller hasn't got, or all since the checkpoint.
static void fail_from(struct leader *l, bool fails_log, enum queue_loss loss, int err, const char *why)
{
    char text[ARRAY_WHY_SIZE];
    leader_abandon_audit(l);
    if (fails_log || leader_log_flight(l).count || leader_is_midway(l) || l->has_failed) leader_roll_back(l);
    const bool is_half_done = loss != QUEUE_INVALIDATES && !leader_undo_ranges(l);
    struct array_operation *failed = leader_join_ranges(l, leader_log_take(l, fails_log));
    const char *last_launch = leader_log_last_launch(l);
    l->lack = LACKS_NOTHING;
    l->setbacks = 0;
    l->has_failed = false;
    if (is_half_done)
        snprintf(text, sizeof text, "%s; a launch has run in part, so the arrays that it writes are invalid", why);
    else if (loss != QUEUE_DROPS)
        snprintf(text, sizeof text, "%s", why);
    else if (*last_launch)
        snprintf(text, sizeof text, "%s; the arrays are as %s left them", why, last_launch);
    else
        snprintf(text, sizeof text, "%s; no launch has changed the arrays", why);
    check(loss != QUEUE_INVALIDATES || fails_log || err == MYCEL_FAULT || err == MYCEL_CANCELLED);  // the invariant
    l->calls.failed(l->calls.context, failed, is_half_done ? QUEUE_INVALIDATES : loss, err, text);
}

void leader_fault(struct leader *l, enum queue_loss loss, int err, const char *why)
{
    const bool fails_log = leader_is_delivered(l, leader_log_running(l));
    // A kernel that has failed may have overwritten its holder's memory.
    const struct spread_plan plan = leader_spread(l)->plan;
    leader_abandon_audit(l);
    for (uint32_t place = 0; loss == QUEUE_INVALIDATES && place < plan.count; place++)
        leader_dismiss(l, &l->ranks[plan.holders[place]], NULL);
    fail_from(l, fails_log, fails_log ? QUEUE_INVALIDATES : loss, err, why);
}

void leader_fail(struct leader *l, enum queue_loss loss, int err, const char *why)
{
    if (leader_log_pending(l)) fail_from(l, false, loss, err, why);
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

// Fails all that depends on pieces that no keeper has any more.
static void lose_arrays(struct leader *l)
{
    leader_abandon_audit(l);
    leader_roll_back(l);
    if (leader_log_saved(l)) leader_move_base(l);  // the lost pieces may be the base's
    for (struct leader_entry *e = NULL; (e = leader_next_entry(l, e));) {
        if (leader_are_pieces_kept(e->pieces) || !doom_array(l, e)) continue;
        leader_drop_pieces(l, &e->pieces, WHOLE_RANGE);
        e->is_covered = false;
    }
    fail_from(l, true, QUEUE_INVALIDATES, MYCEL_FAULT,
              "all members that kept a part of the arrays' checkpoint have lost it");
}

void leader_fail_log(struct leader *l, bool fails_all_arrays, const char *why)
{
    for (struct leader_entry *e = NULL; fails_all_arrays && (e = leader_next_entry(l, e));) (void)doom_array(l, e);
    fail_from(l, true, QUEUE_INVALIDATES, MYCEL_FAULT, why);
}

// ---- time and epochs ----

void leader_count_time(struct leader *l, uint64_t now_ns)
{
    const uint64_t ns = leader_log_flight(l).count ? now_ns - l->schedule->counted_ns : 0;
    l->now_ns = l->schedule->counted_ns = now_ns;
    leader_age_checkpoints(l, ns);
    const bool runs_range = ns && leader_log_running(l)->last_range;  // which is measured when it ends
    if (leader_is_steady(l) && !leader_is_repeating(l) && !runs_range) leader_measure_wall(l, ns);
}

bool leader_begin_epoch(struct leader *l)
{
    if (!leader_confirm_plan(l)) return false;
    end_epoch(l);
    leader_adopt_plan(l);
    leader_begin_steps(l);
    l->schedule->marked_ns = l->now_ns;
    leader_seek_keepers(l, true);
    leader_list_ranks(l);
    leader_begin_interval(l);
    return true;
}

// ---- advancing; each function returns when to go on, and 0 for at once ----

void leader_add(struct leader *l, struct array_operation *ops)
{
    if (!ops) return;
    leader_log_append(l, ops);
    l->schedule->idle_since_ns = 0;
}

// A worker whose last frame is a MARK is frozen, so a STEP follows unless the holders may rest.
static void mark_holders(struct leader *l, bool rest)
{
    l->schedule->marked_ns = l->now_ns;
    if (!leader_places(l) || !leader_holder(l, 0)->out.is_unmarked) return;
    leader_tell_holders(l, (struct array_message){.type = MESSAGE_MARK});
    if (!rest) (void)leader_step(l, NULL);
}

bool leader_has_been_idle(const struct leader *l)
{
    return l->schedule->idle_since_ns && l->now_ns - l->schedule->idle_since_ns >= IDLE_NS;
}

// An idle holder may lose its slot at any time, and with it all that isn't in a checkpoint.
static uint64_t rest(struct leader *l)
{
    if (!l->schedule->idle_since_ns) l->schedule->idle_since_ns = l->now_ns;
    leader_forget_change(l);
    const uint64_t idle_ns = l->now_ns - l->schedule->idle_since_ns;
    const bool has_news = leader_log_has_news(l);
    const bool is_cheap = (double)leader_unsaved_ns(l) > IDLE_CHECKPOINT_RATIO * leader_checkpoint_ns(l);
    const bool is_due_early = !leader_unsaved_bytes(l) || (idle_ns >= PAUSE_NS && is_cheap);
    const bool is_due = leader_has_been_idle(l) || (is_due_early && !leader_wants_last_audit(l));
    if (leader_is_saving(l) || leader_confirmed_step(l) < leader_last_step(l)) return UINT64_MAX;
    const enum leader_start start = has_news && is_due ? leader_begin_checkpoint(l) : START_IS_IMPOSSIBLE;
    if (start != START_IS_IMPOSSIBLE) return start == START_MADE ? 0 : UINT64_MAX;
    if (idle_ns < PAUSE_NS) return l->schedule->idle_since_ns + PAUSE_NS;
    mark_holders(l, true);
    return has_news && !is_due ? l->schedule->idle_since_ns + IDLE_NS : UINT64_MAX;
}

// A run of several that takes far longer than one holder would is given up.
static uint64_t watch_run(struct leader *l)
{
    if (!leader_log_flight(l).count || leader_places(l) < 2 || !leader_is_steady(l)) return UINT64_MAX;
    const double patience_ns =
        spread_patience_ns(leader_spread(l), leader_open_bytes(l), leader_alone_ns(l, leader_log_running(l)));
    if (patience_ns <= 0) return UINT64_MAX;
    if ((double)(l->now_ns - leader_progress_ns(l)) < patience_ns)
        return leader_progress_ns(l) + (uint64_t)patience_ns + 1;
    leader_give_up_plan(l, leader_unsaved_ns(l));
    leader_roll_back(l);
    return 0;
}

// It waits for keepers about as long as running the log from the base would take.
static uint64_t await_pieces(struct leader *l)
{
    if (!l->schedule->absent_since_ns) l->schedule->absent_since_ns = l->now_ns;
    const uint64_t due_ns = l->schedule->absent_since_ns + MIN(MAX(leader_unkept_ns(l), ABSENT_NS), l->patience_ns / 2);
    const bool can_return = !leader_lacks_base(l) || (leader_log_saved(l) && leader_base_copies(l));
    if (!l->absent[0] && !can_return) {
        lose_arrays(l);
        return 0;
    }
    if (!can_return) return UINT64_MAX;
    if (l->absent[0] && l->now_ns < due_ns) return due_ns;
    leader_abandon_audit(l);
    leader_return_to_base(l);
    return 0;
}

// Without room for a checkpoint, the new plan begins at the last one.
static uint64_t change_plan(struct leader *l)
{
    if (leader_log_flight(l).count || leader_is_saving(l)) return watch_run(l);
    const bool is_change = leader_time_change(l);
    const bool has_news = leader_log_has_news(l) && leader_places(l);
    const enum leader_start start = has_news ? leader_begin_checkpoint(l) : START_IS_IMPOSSIBLE;
    if (start == START_IS_IMPOSSIBLE && leader_begin_epoch(l)) l->counts.changes += is_change;
    return start == START_WAITS ? UINT64_MAX : 0;
}

static uint64_t send_more(struct leader *l)
{
    leader_review_plan(l);
    if (leader_coming_plan(l)) return change_plan(l);
    if (!leader_is_midway(l) && !leader_is_saving(l) && leader_is_checkpoint_due(l)) {
        const enum leader_start start = leader_begin_checkpoint(l);
        if (start == START_IS_IMPOSSIBLE && leader_is_log_full(l, 2)) l->lack = LACKS_STORAGE;
        if (start == START_MADE) return 0;
    }
    if (leader_places(l) && !leader_is_midway(l) && l->now_ns > l->schedule->marked_ns + MARK_NS)
        mark_holders(l, false);
    const bool may_send = !leader_has_fault(l) && (leader_is_midway(l) || !leader_is_log_full(l, 2));
    const bool was_saving = leader_is_saving(l);
    if (may_send && leader_may_send(l, leader_log_next(l)) && leader_send_next(l)) return 0;
    if (leader_is_saving(l) && !was_saving) return 0;  // a launch has begun a checkpoint
    // Two loops may each wait for the slots of the other's holders.
    if (l->lack == LACKS_MEMORY && !leader_log_flight(l).count) mark_holders(l, true);
    return leader_coming_plan(l) || l->has_failed || leader_is_auditing(l) ? 0 : watch_run(l);
}

static uint64_t audit(struct leader *l)
{
    if (leader_advance_audit(l) || l->has_failed) return 0;
    // Two loops may each wait for the slot of the other's holder.
    if (leader_lacks_auditors(l) || (l->lack && !leader_log_pending(l))) mark_holders(l, true);
    return leader_is_sealing(l) ? watch_run(l) : UINT64_MAX;
}

// An operation that an audit repeats must take the same way each time.
static bool may_serve_at_once(const struct leader *l, bool was_lacking)
{
    if (!leader_log_pending(l) || leader_log_pending(l)->step) return false;
    if (leader_log_pending(l)->kind >= ARRAY_ADMIT) return true;
    return (leader_log_pending(l) == leader_log_next(l) || was_lacking) && !leader_is_repeating(l) &&
           !leader_has_failed_audit(l);
}

static uint64_t lead(struct leader *l)
{
    if (leader_is_auditing(l)) return audit(l);
    if (leader_is_merging(l)) return watch_run(l);
    // The log runs again only when the caller needs something.
    const struct array_operation *next = leader_log_next(l);
    if (next && (leader_log_pending(l) || next->kind >= ARRAY_RESERVE || next->is_saved)) return send_more(l);
    return leader_log_flight(l).count ? watch_run(l) : rest(l);
}

static uint64_t take_step(struct leader *l)
{
    const bool was_lacking = l->lack;
    if (l->has_failed) {
        fail_from(l, false, QUEUE_DROPS, MYCEL_NO_MEMORY, "out of memory for the arrays' checkpoint or messages");
        return UINT64_MAX;
    }
    leader_finish_operations(l);
    if (leader_is_saving(l) && leader_end_checkpoint(l) && !leader_coming_plan(l)) mark_holders(l, false);
    if (l->has_unlisted_keeper && leader_places(l)) leader_list_ranks(l);
    leader_tend_pieces(l);
    while (may_serve_at_once(l, was_lacking) && leader_serve_at_once(l, leader_log_pending(l))) continue;
    l->lack = LACKS_NOTHING;
    const uint64_t due_ns = lead(l);
    if (l->lack == LACKS_PIECES && leader_log_pending(l)) return await_pieces(l);
    if (due_ns && !l->unsynced && leader_places(l)) l->schedule->absent_since_ns = 0;
    return due_ns;
}

uint64_t leader_advance(struct leader *l, uint64_t now_ns)
{
    uint64_t due_ns = 0;
    leader_count_time(l, now_ns);
    while (!due_ns) due_ns = take_step(l);
    return due_ns;
}

bool leader_is_busy(const struct leader *l)
{
    const bool needs_keepers = leader_is_saving(l) || leader_has_pieces(l);
    return leader_log_pending(l) || needs_keepers || l->unsynced || leader_is_auditing(l);
}

// ---- opening and closing ----

static void free_parts(struct leader *l)
{
    free(l->schedule);
    free(l->log);
    free(l->plan);
    free(l->steps);
    free(l->launches);
    free(l->ranges);
    free(l->directory);
    free(l->checkpoints);
    free(l->pieces);
    free(l->audit);
    l->schedule = NULL;
}

bool leader_open(struct leader *l)
{
    l->schedule = calloc(1, sizeof *l->schedule);
    l->log = leader_log_new();
    l->plan = leader_plan_new();
    l->steps = leader_steps_new();
    l->launches = leader_launches_new();
    l->ranges = leader_ranges_new();
    l->directory = leader_directory_new();
    l->checkpoints = leader_checkpoints_new();
    l->pieces = leader_pieces_new();
    l->audit = leader_audit_new();
    const void *const parts[] = {l->schedule,  l->log,         l->plan,   l->steps, l->launches,
                                 l->directory, l->checkpoints, l->pieces, l->audit, l->ranges};
    bool has_all = true;
    for (size_t k = 0; k < sizeof parts / sizeof *parts; k++) has_all &= parts[k] != NULL;
    if (!has_all) free_parts(l);
    return has_all;
}

void leader_free(struct leader *l)
{
    if (!l->schedule) return;
    leader_fail(l, QUEUE_INVALIDATES, MYCEL_CANCELLED, "its queue was closed");
    end_epoch(l);
    leader_log_clear(l);
    leader_launches_clear(l);
    leader_directory_clear(l);
    leader_pieces_clear(l);
    leader_audit_clear(l);
    for (uint32_t rank = 0; rank < l->rank_count; rank++) array_stream_free(&l->ranks[rank].out);
    free(l->scratch.data);
    free_parts(l);
}
