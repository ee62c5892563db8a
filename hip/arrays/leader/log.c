#include "hip/arrays/leader/log.h"

#include <stdlib.h>

#include "hip/arrays/common/tally.h"
#include "hip/arrays/leader/directory.h"
#include "hip/arrays/leader/pieces.h"
#include "hip/arrays/leader/ranges.h"
#include "core/check.h"

struct leader_log {
    struct array_operation *oldest, *saved, *running, *sent, *next, *last, *pending;
    uint64_t delivered;  // the last position that the caller has got
    uint64_t waiting, weight, admitted;
    struct leader_flight flight;
    char last_launch[2 * KERNEL_NAME_SIZE];
};

struct leader_log *leader_log_new(void)
{
    return calloc(1, sizeof(struct leader_log));
}

void leader_log_clear(struct leader *l)
{
    for (struct array_operation *op; (op = l->log->oldest); array_operation_free(op)) {
        l->log->oldest = op->next;
        leader_drop_pieces(l, &op->pieces, WHOLE_RANGE);
    }
}

// ---- positions ----

struct array_operation *leader_log_oldest(const struct leader *l)
{
    return l->log->oldest;
}

struct array_operation *leader_log_saved(const struct leader *l)
{
    return l->log->saved;
}

struct array_operation *leader_log_running(const struct leader *l)
{
    return l->log->running;
}

struct array_operation *leader_log_sent(const struct leader *l)
{
    return l->log->sent;
}

struct array_operation *leader_log_next(const struct leader *l)
{
    return l->log->next;
}

struct array_operation *leader_log_pending(const struct leader *l)
{
    return l->log->pending;
}

struct array_operation *leader_log_unsaved(const struct leader *l)
{
    return l->log->saved ? l->log->saved->next : l->log->oldest;
}

uint64_t leader_first_pending(const struct leader *l)
{
    return l->log->pending ? l->log->pending->serial : UINT64_MAX;
}

bool leader_log_has_news(const struct leader *l)
{
    return l->log->sent && l->log->sent != l->log->saved;
}

bool leader_is_delivered(const struct leader *l, const struct array_operation *op)
{
    return op->position <= l->log->delivered;
}

// ---- sums ----

struct leader_flight leader_log_flight(const struct leader *l)
{
    return l->log->flight;
}

uint64_t leader_log_waiting(const struct leader *l)
{
    return l->log->waiting;
}

uint64_t leader_log_weight(const struct leader *l)
{
    return l->log->weight;
}

uint64_t leader_log_admitted(const struct leader *l)
{
    return l->log->admitted;
}

const char *leader_log_last_launch(const struct leader *l)
{
    return l->log->last_launch;
}

static void recount(struct leader_log *log)
{
    bool is_sent = true;
    log->waiting = log->weight = 0;
    log->last = log->sent = NULL;
    for (struct array_operation *op = log->oldest; op; op = op->next) {
        is_sent &= op != log->next;
        if (is_sent) {
            log->sent = op;
            log->weight += op->weight;
        }
        log->waiting += !is_sent;
        log->last = op;
    }
}

// The bytes that the operation adds to the open arrays, modulo 2^64.
static uint64_t admitted_by(const struct array_operation *op)
{
    if (!op->count || op->kind < ARRAY_ADMIT) return 0;
    return op->kind == ARRAY_ADMIT ? op->operands->array->memory.size : -op->operands->array->memory.size;
}

// ---- an operation's way ----

void leader_log_append(struct leader *l, struct array_operation *ops)
{
    struct leader_log *log = l->log;
    *(log->last ? &log->last->next : &log->oldest) = ops;
    if (!log->running) log->running = ops;
    if (!log->next) log->next = ops;
    if (!log->pending) log->pending = ops;
    for (; ops; ops = ops->next) {
        log->last = ops;
        log->waiting++;
        ops->step = 0;
        ops->position = ops->serial * (LOG_RANGES_MAX + 1) + LOG_RANGES_MAX;
        ops->is_saved |= ops->kind == ARRAY_MARK;
    }
}

void leader_log_insert(struct leader *l, struct array_operation *op)
{
    struct leader_log *log = l->log;
    struct array_operation **at = log->sent ? &log->sent->next : &log->oldest;
    check(*at == log->next && op->position < log->next->position);  // invariant 3
    check(op->position > log->delivered && (!log->sent || log->sent->position < op->position));
    op->next = log->next;
    if (log->running == log->next) log->running = op;
    if (log->pending == log->next) log->pending = op;
    *at = log->next = op;
    log->waiting++;
}

void leader_log_send(struct leader *l)
{
    struct leader_log *log = l->log;
    struct array_operation *op = log->next;
    check(op->step && log->waiting);
    log->flight.count++;
    log->flight.expected_ns += op->expected_ns;
    log->flight.weight += op->weight;
    log->sent = op;
    log->next = op->next;
    log->waiting--;
}

void leader_log_finish(struct leader *l)
{
    struct leader_log *log = l->log;
    const struct array_operation *op = log->running;
    check(log->flight.count && op != log->next);
    log->flight.count--;
    log->flight.expected_ns -= op->expected_ns;
    log->flight.weight -= op->weight;
    log->weight += op->weight;
    // The log keeps a closed array's checkpoint.
    const struct leader_entry *e = op->kind == ARRAY_FORGET && op->count ? leader_entry(l, op->operands->array) : NULL;
    if (e && e->kept) log->weight += e->array->memory.size;
    log->running = op->next;
}

void leader_log_deliver(struct leader *l)
{
    struct leader_log *log = l->log;
    const struct array_operation *op = log->pending;
    check(op->position > log->delivered);  // invariant 2
    log->delivered = op->position;
    log->pending = op->next;
    if (leader_is_early_range(op)) return;
    if (op->kind == ARRAY_LAUNCH) array_operation_name(op, log->last_launch);
    log->admitted += admitted_by(op);
    l->calls.finished(l->calls.context, op->serial);
}

void leader_log_save(struct leader *l, struct array_operation *op)
{
    check(!op || leader_is_delivered(l, op));  // invariant 1
    struct array_operation *earlier = l->log->saved ? l->log->saved->next : NULL;
    if (op && earlier && earlier->position <= op->position) {  // no epoch will begin with it
        free(earlier->subtotals);
        earlier->subtotals = NULL;
        tally_free(&earlier->subtally);
    }
    l->log->saved = op;
}

void leader_log_prune(struct leader *l)
{
    struct leader_log *log = l->log;
    const struct array_operation *const end = log->saved->next;
    if (log->sent == log->saved) log->sent = NULL;
    if (log->last == log->saved) log->last = NULL;
    for (struct array_operation *op; (op = log->oldest) != end; array_operation_free(op)) {
        if (op->kind == ARRAY_FORGET && op->count) leader_remove_entry(l, leader_entry(l, op->operands->array));
        leader_drop_pieces(l, &op->pieces, WHOLE_RANGE);
        log->oldest = op->next;
    }
    log->saved = NULL;
    log->weight = 0;
    for (const struct array_operation *op = log->oldest; op != log->running; op = op->next) log->weight += op->weight;
}

// Undoes each ADMIT, or each FORGET, that was sent since the last checkpoint.
static void undo_all(struct leader *l, enum array_operation_kind kind)
{
    for (const struct array_operation *op = leader_log_unsaved(l); op != l->log->next; op = op->next)
        if (op->count && op->kind == kind)
            leader_open_entry(l, leader_entry(l, op->operands->array), kind == ARRAY_FORGET);
}

void leader_log_rewind(struct leader *l)
{
    struct leader_log *log = l->log;
    // In this order, since an array that the log both admits and forgets isn't open at the checkpoint.
    undo_all(l, ARRAY_FORGET);
    undo_all(l, ARRAY_ADMIT);
    log->running = log->next = leader_log_unsaved(l);
    for (struct array_operation *op = log->next; op; op = op->next) {
        op->step = 0;
        if (!leader_is_delivered(l, op)) leader_drop_pieces(l, &op->pieces, WHOLE_RANGE);
    }
    log->flight = (struct leader_flight){0};
    recount(log);
}

struct array_operation *leader_log_take(struct leader *l, bool takes_all)
{
    struct leader_log *log = l->log;
    struct array_operation **at = log->saved ? &log->saved->next : &log->oldest;
    check(!log->flight.count);
    while (!takes_all && *at != log->pending) at = &(*at)->next;
    struct array_operation *taken = *at;
    for (struct array_operation *op = taken; op; op = op->next) {
        if (leader_is_delivered(l, op)) log->admitted -= admitted_by(op);
        leader_drop_pieces(l, &op->pieces, WHOLE_RANGE);
    }
    *at = log->pending = NULL;
    if (log->next == taken) log->running = log->next = NULL;
    recount(log);
    return taken;
}
