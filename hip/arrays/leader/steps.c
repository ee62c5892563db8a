#include "hip/arrays/leader/steps.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "hip/arrays/common/digest.h"
#include "hip/arrays/common/totals.h"
#include "hip/arrays/leader/audits.h"
#include "hip/arrays/leader/checkpoints.h"
#include "hip/arrays/leader/directory.h"
#include "hip/arrays/leader/launches.h"
#include "hip/arrays/leader/log.h"
#include "hip/arrays/leader/pieces.h"
#include "hip/arrays/leader/plan.h"
#include "hip/arrays/leader/ranges.h"
#include "hip/arrays/leader/reductions.h"
#include "core/check.h"

enum {
    FIRST_WINDOW = 4,  // steps in flight, until a run of the epoch has finished
    LAST_WINDOW = 1024,
    RING = 2 * LAST_WINDOW,
    FLIGHT_WEIGHT_MOST = 8 << 20,
    BYTES_PER_NS = 4,
    PASSES_GROWTH = 4,
};
#define RECENT 0.95  // the weight that earlier reports keep at each new one

struct leader_steps {
    struct array_operation *by_step[RING];  // NULL: the step ends no operation
    uint64_t last, confirmed;               // that was sent; that all holders have reported
    uint64_t met;                           // the last one in front of a MEET
    uint32_t window;
    uint64_t overflow_position;  // of the last operation that has filled a holder
    bool is_midway;              // the log's next operation was sent in part
    uint64_t streamed;           // its bytes that were
    bool owes_step;              // a LOAD or LAYOUT was sent since the last STEP
    struct {
        uint64_t step;  // 0: there is none
        bool is_full, is_race;
        char why[ARRAY_WHY_SIZE], element[2 * KERNEL_NAME_SIZE];  // the latter of a race between holders
    } fault;
    uint64_t flushed;   // the last step in front of a FLUSH
    uint64_t event_ns;  // the time of the last event, plus that of the work since then
    uint64_t progress_ns;
    double recent_ns, recent_runs;  // for the mean time of a step
};

struct leader_steps *leader_steps_new(void)
{
    return calloc(1, sizeof(struct leader_steps));
}

void leader_begin_steps(struct leader *l)
{
    struct leader_steps *s = l->steps;
    s->window = FIRST_WINDOW;
    s->recent_ns = s->recent_runs = 0;
}

void leader_forget_steps(struct leader *l)
{
    struct leader_steps *s = l->steps;
    memset((void *)s->by_step, 0, sizeof s->by_step);
    s->confirmed = s->met = s->last;
    s->streamed = s->fault.step = 0;
    s->is_midway = s->owes_step = false;
}

// ---- steps ----

uint64_t leader_last_step(const struct leader *l)
{
    return l->steps->last;
}

uint64_t leader_confirmed_step(const struct leader *l)
{
    return l->steps->confirmed;
}

uint64_t leader_passed_step(const struct leader *l)
{
    return MAX(l->steps->confirmed, l->steps->met);
}

bool leader_is_midway(const struct leader *l)
{
    return l->steps->is_midway;
}

bool leader_is_streaming(const struct leader *l)
{
    return l->steps->streamed > 0;
}

bool leader_has_fault(const struct leader *l)
{
    return l->steps->fault.step > 0;
}

bool leader_has_loaded(const struct leader *l)
{
    return l->steps->window != FIRST_WINDOW;
}

bool leader_is_steady(const struct leader *l)
{
    return !leader_is_saving(l) && leader_has_loaded(l);
}

uint64_t leader_progress_ns(const struct leader *l)
{
    return l->steps->progress_ns;
}

void leader_note_progress(struct leader *l)
{
    l->steps->progress_ns = l->now_ns;
}

void leader_owe_step(struct leader *l)
{
    l->steps->owes_step = true;
}

void leader_meet(struct leader *l)
{
    leader_tell_holders(l, (struct array_message){.type = MESSAGE_MEET});
    l->steps->met = l->steps->last;
}

uint64_t leader_step(struct leader *l, struct array_operation *op)
{
    struct leader_steps *s = l->steps;
    for (uint32_t place = 0; place < leader_places(l); place++)
        if (leader_holder(l, place)->done == s->last) leader_holder(l, place)->heard_ns = l->now_ns;
    s->by_step[++s->last % RING] = op;
    s->owes_step = false;
    leader_tell_holders(l, (struct array_message){MESSAGE_STEP, .step = {s->last}});
    if (!leader_places(l)) s->confirmed = s->last;
    return s->last;
}

bool leader_drain(struct leader *l)
{
    struct leader_steps *s = l->steps;
    if (s->owes_step) (void)leader_step(l, NULL);
    return s->confirmed == s->last;
}

// The reports of several steps may come at once. An event is still later than the last one by the work between them.
static void time_event(struct leader *l, double *ms)
{
    l->steps->event_ns = MAX(l->steps->event_ns, l->now_ns);
    *ms = 1e-6 * (double)l->steps->event_ns;
}

static void deliver_next(struct leader *l)
{
    const struct array_operation *op = leader_log_pending(l);
    check(!leader_holds_back(l, op));
    if (op->kind <= ARRAY_READ && !op->is_saved) l->setbacks = 0;
    if (leader_is_early_range(op)) {
        leader_log_deliver(l);
        return;
    }
    l->counts.launches += op->kind == ARRAY_LAUNCH;
    if (op->pieces) leader_note_kept_write(l, op);
    if (op->kind == ARRAY_MARK && op->data) time_event(l, op->data);
    if (l->calls.ran) l->calls.ran(l->calls.context, op);
    leader_log_deliver(l);
}

// ---- writes and reads ----

// An array that the log doesn't use is read and written in the caller's checkpoint, and that needn't run again.
bool leader_serve_at_once(struct leader *l, struct array_operation *op)
{
    struct leader_entry *e = op->count ? leader_entry(l, op->operands->array) : NULL;
    if (op->kind == ARRAY_ADMIT) leader_add_entry(l, op->operands->array);
    if (op->kind == ARRAY_READ && (e->written_position <= leader_kept_position(l) || !op->size)) {
        if (op->size && e->kept) memcpy(op->data, e->kept + op->operands->number, op->size);
        if (op->size && !e->kept) memset(op->data, 0, op->size);
        op->is_saved = true;
    } else if (op->kind == ARRAY_WRITE) {
        const bool is_unused = e->used_position <= leader_kept_position(l) && e->state == ENTRY_UNLOADED;
        op->is_saved = !op->size || (is_unused && leader_has_room(l) &&
                                     leader_keep_bytes(e, op->operands->number, (struct slice){op->data, op->size}));
    }
    if (l->has_failed || (op->kind < ARRAY_ADMIT && !op->is_saved)) return false;
    deliver_next(l);
    return true;
}

// The log needs a write's bytes: in the operation, or without room there as pieces at the keepers.
static bool send_write(struct leader *l, struct array_operation *op)
{
    struct leader_entry *e = leader_entry(l, op->operands->array);
    const struct kernel_range range = {op->operands->number, op->operands->number + op->size};
    const bool is_logged = op->room || op->copy, is_repeated = op->pieces;
    if (!is_logged && !is_repeated && !l->steps->streamed && leader_has_room(l)) {
        if (!leader_drain(l)) return false;  // then it may be served at once
        if ((op->copy = malloc(op->size))) {
            op->data = memcpy(op->copy, op->data, op->size);
            op->weight += op->size;
        }
        if (!op->copy) l->room = 0;
    }
    const bool needs_keepers = !op->room && !op->copy && !is_repeated;
    if (needs_keepers && leader_awaits_keepers(l)) return false;
    if (needs_keepers && !leader_has_keeper(l)) {
        l->lack = LACKS_STORAGE;
        return false;
    }
    if (!leader_can_load(l, op->pieces) || !leader_load(l, e, op->size == e->array->memory.size)) return false;
    leader_await_readers(l, e);
    if (is_repeated)
        leader_load_pieces(l, e, op->pieces);
    else if (!leader_stream(l, e, range, op->data, &l->steps->streamed))
        return false;
    if (needs_keepers) leader_save(l, e, range, &op->pieces);
    leader_note_write(l, e, range, op->position);
    e->used_position = MAX(e->used_position, op->position);
    return true;
}

void leader_ask_for_bytes(struct leader *l, const struct leader_entry *e, struct leader_read read,
                          struct kernel_range range, uint32_t *answers)
{
    for (uint32_t place = 0; place < leader_places(l); place++) {
        const struct kernel_span part = span_clip(leader_part(l, e, place), range);
        struct leader_rank *p = leader_holder(l, place);
        if (!span_size(&part)) continue;
        struct leader_read *r = malloc(sizeof *r);
        l->has_failed |= !r;
        if (!r) return;
        *r = (struct leader_read){NULL, read.op, answers, {part, part, 0}, span_size(&part), range.begin, read.to};
        *(p->reads ? &p->last_read->next : &p->reads) = r;
        p->last_read = r;
        ++*answers;
        leader_tell(l, p, (struct array_message){MESSAGE_READ, .read = {e->array->number, range}});
    }
}

// Queued reads may have one destination, and only the answers of a single holder keep their order.
static bool may_overtake_read(struct leader *l, const struct array_operation *op, struct kernel_range range)
{
    const struct leader_entry *e = leader_entry(l, op->operands->array);
    const uintptr_t to = (uintptr_t)op->data;
    for (uint32_t place = 0; place < leader_places(l); place++) {
        const struct kernel_span part = span_clip(leader_part(l, e, place), range);
        if (span_size(&part) == op->size) continue;
        for (const struct leader_read *r = leader_holder(l, place)->reads; r; r = r->next)
            if (r->op && (uintptr_t)r->to < to + op->size && to < (uintptr_t)r->to + r->op->size) return true;
    }
    return false;
}

static bool send_read(struct leader *l, struct array_operation *op)
{
    struct leader_entry *e = leader_entry(l, op->operands->array);
    const struct kernel_range range = {op->operands->number, op->operands->number + op->size};
    if (!leader_load(l, e, false) || may_overtake_read(l, op, range)) return false;
    e->used_position = MAX(e->used_position, op->position);
    leader_ask_for_bytes(l, e, (struct leader_read){.op = op, .to = !leader_is_delivered(l, op) ? op->data : NULL},
                         range, &op->answers);
    return true;
}

// ---- sending ----

// Holders have work for some reports and round trips. A plan can't change until all of it is done.
static bool has_room_in_flight(struct leader *l, struct array_operation *op)
{
    struct leader_steps *s = l->steps;
    double round_trip_ns = 0;
    for (uint32_t place = 0; place < leader_places(l); place++)
        round_trip_ns = MAX(round_trip_ns, leader_facts_at(l, place)->round_trip_ns);
    const double ahead_ns = 3 * (double)HOLDING_REPORT_NS + 2 * round_trip_ns;
    const double work_ns = op->code ? op->code->block_ns * op->blocks : (double)op->size / BYTES_PER_NS;
    const double step_ns = s->recent_ns / (s->recent_runs + 1);
    op->expected_ns = (uint64_t)MAX(op->code && work_ns <= 0 ? ahead_ns / 4 : work_ns / leader_places(l), step_ns);
    const struct leader_flight flight = leader_log_flight(l);
    if (flight.count < 2) return true;
    if (op->last_range) return false;  // it is cut and divided as late as possible
    const bool is_little = (double)flight.expected_ns < ahead_ns && flight.weight < FLIGHT_WEIGHT_MOST;
    return is_little && s->last - s->confirmed < s->window && !leader_is_backed_up(l);
}

static bool send_instructions(struct leader *l, struct array_operation *op)
{
    if (op->kind == ARRAY_WRITE) return send_write(l, op);
    return op->kind == ARRAY_READ ? send_read(l, op) : leader_send_run(l, op);
}

// The log's next operation may become a range of it. False: it must wait.
static bool choose_next(struct leader *l)
{
    if (!has_room_in_flight(l, leader_log_next(l)) || !leader_cut_range(l)) return false;
    struct array_operation *op = leader_log_next(l);
    if (op->last_range) op->expected_ns = (uint64_t)leader_range_ns(l, op);
    return true;
}

static bool send_to_holders(struct leader *l)
{
    struct leader_steps *s = l->steps;
    if (!leader_has_plan(l) || (!s->is_midway && !choose_next(l))) return false;
    struct array_operation *op = leader_log_next(l);
    op->answers = 0;
    op->new_digest = 0;
    op->took_ns = 0;
    op->slowest_ns = 0;
    s->is_midway = true;
    if (!send_instructions(l, op)) return false;
    s->streamed = 0;
    l->counts.overlaps += leader_log_flight(l).count && leader_places(l) > 1 && op->kind == ARRAY_LAUNCH;
    leader_note_sent(l, op);
    (void)leader_step(l, op);
    return true;
}

// A holder with further work would report late.
static void send_event(struct leader *l, const struct array_operation *op)
{
    struct leader_steps *s = l->steps;
    if (!op->data || leader_is_delivered(l, op) || MAX(s->confirmed, s->flushed) == s->last) return;
    leader_tell_holders(l, (struct array_message){.type = MESSAGE_FLUSH});
    s->flushed = s->last;
}

static bool begin_operation(struct leader *l, struct array_operation *op)
{
    op->expected_ns = 0;
    if (op->kind == ARRAY_MARK) send_event(l, op);
    if (op->kind == ARRAY_MARK || op->is_saved) return true;
    if (op->kind < ARRAY_RESERVE) return send_to_holders(l);
    if (op->kind == ARRAY_RESERVE) {
        const bool fits = leader_is_delivered(l, op) || op->concludes || leader_lent_memory(l) >= MAX(op->size, 1);
        if (!fits && op == leader_log_pending(l)) {
            l->lack = LACKS_MEMORY;
            l->needed = op->size;
        }
        return fits;
    }
    if (op->kind == ARRAY_ADMIT) leader_add_entry(l, op->operands->array);
    if (op->count) leader_open_entry(l, leader_entry(l, op->operands->array), op->kind == ARRAY_ADMIT);
    leader_unload(l, leader_code_of(l, op));
    if (op->code) leader_unload(l, leader_code_of(l, &(struct array_operation){.code = op->code->final}));
    return !l->has_failed;
}

bool leader_send_next(struct leader *l)
{
    struct leader_steps *s = l->steps;
    if (!begin_operation(l, leader_log_next(l))) return false;
    struct array_operation *op = leader_log_next(l);
    s->is_midway = false;
    if (!leader_log_flight(l).count) s->progress_ns = l->now_ns;
    op->step = s->last + 1;  // 0 means that it wasn't sent
    leader_log_send(l);
    return true;
}

// ---- answers ----

static struct array_operation *operation_at(const struct leader *l, uint64_t step)
{
    const struct leader_steps *s = l->steps;
    return step > s->confirmed && step <= s->last ? s->by_step[step % RING] : NULL;
}

static bool take_data(struct leader *l, struct leader_rank *p, const struct array_message *message)
{
    struct leader_read *read = p->reads;
    const uint8_t *bytes = message->bytes.size ? message->bytes.data : NULL;
    if (!read || message->data.size > read->left || (bytes && message->bytes.size != message->data.size)) return false;
    for (uint64_t left = message->data.size, size; left; left -= size) {
        const struct kernel_range r = span_walk_next(&read->walk, left);
        uint8_t *to = read->to ? read->to + (r.begin - read->origin) : NULL;
        size = r.end - r.begin;
        if (to && bytes) memcpy(to, bytes, size);
        if (to && !bytes && read->op) memset(to, 0, size);  // a checkpoint's memory is new
        if (read->op && bytes) leader_note_value(l, read->op, p, array_digest(bytes, r, leader_value_key(l, read->op)));
        if (bytes) bytes += size;
    }
    if ((read->left -= message->data.size)) return true;
    --*read->answers;
    p->reads = read->next;
    free(read);
    return true;
}

// A holder sends an operation's results before it reports its step.
static bool take_done(struct leader *l, struct leader_rank *p, const struct array_message *message)
{
    struct leader_steps *s = l->steps;
    struct reader times = reader_over(message->bytes.data, message->bytes.size);
    const uint64_t step = message->done.step ? message->done.step : p->done;
    if (step < p->done || step > s->last) return false;
    while (p->done < step) {
        struct array_operation *op = operation_at(l, ++p->done);
        const uint64_t claimed_ns = array_number_read(&times);
        const double took_ns = (double)MIN(claimed_ns, leader_unsaved_ns(l) + HOLDING_HEARTBEAT_NS);
        const bool owes_totals = op && op->totals && p->tells_totals && p->totals_step < p->done;
        if (owes_totals || (op && p->reads && p->reads->op == op)) return false;
        if (op) op->took_ns += took_ns;
        if (op) op->slowest_ns = MAX(op->slowest_ns, (uint64_t)took_ns);
        const bool on_gpu = claimed_ns % 2;
        if (op && claimed_ns && l->calls.worked)
            l->calls.worked(l->calls.context, op, (uint32_t)(p - l->ranks), on_gpu);
        if (op && op->last_range)
            leader_note_part(l, op, p->place, took_ns);
        else if (leader_is_steady(l))
            leader_measure_holder(l, (uint32_t)(p - l->ranks), took_ns);
    }
    p->held = message->done.held;
    l->counts.exchanged += message->done.received - p->received;
    p->received = message->done.received;
    s->confirmed = s->last;
    for (uint32_t place = 0; place < leader_places(l); place++)
        s->confirmed = MIN(s->confirmed, leader_holder(l, place)->done);
    return reader_finished(&times);
}

static void quote_member(const struct leader_rank *p, struct slice text, char why[ARRAY_WHY_SIZE])
{
    snprintf(why, ARRAY_WHY_SIZE, "%.*s (on %s)", (int)MIN(text.size, 500), text.size ? (const char *)text.data : "",
             p->member.name);
    array_make_printable(why);
}

static bool take_warning(const struct leader *l, const struct leader_rank *p, const struct array_message *message)
{
    char text[ARRAY_WHY_SIZE];
    const bool is_known = message->warning.kind <= ARRAY_WARNING_ON_CORES;
    const enum array_warning kind = is_known ? (enum array_warning)message->warning.kind : ARRAY_WARNING_PLAIN;
    quote_member(p, message->bytes, text);
    if (l->calls.warned) l->calls.warned(l->calls.context, kind, text);
    return true;
}

// Another holder may still find a fault in an earlier operation.
static bool take_fault(struct leader *l, const struct leader_rank *p, const struct array_message *message)
{
    struct leader_steps *s = l->steps;
    const struct array_operation *op = operation_at(l, message->fault.step);
    if (!op || op->kind > ARRAY_COPY || message->fault.step <= p->done) return false;
    if (message->fault.is_full && !op->code) return false;
    if (s->fault.step && s->fault.step <= message->fault.step) return true;
    s->fault.step = message->fault.step;
    s->fault.is_full = message->fault.is_full;
    quote_member(p, message->bytes, s->fault.why);
    struct reader r = reader_over(message->bytes.data, message->bytes.size);
    while (read_u8(&r)) continue;  // the text
    s->fault.is_race = read_u8(&r) == ARRAY_FAULT_RACE_OF_HOLDERS;
    for (size_t i = 0; i < sizeof s->fault.element - 1; i++) s->fault.element[i] = (char)read_u8(&r);
    array_make_printable(s->fault.element);
    return true;
}

bool leader_take_result(struct leader *l, struct leader_rank *p, const struct array_message *message)
{
    switch (message->type) {
    case MESSAGE_DONE: return take_done(l, p, message);
    case MESSAGE_DATA: return take_data(l, p, message);
    case MESSAGE_TALLY:
    case MESSAGE_TOTALS: return leader_take_totals(l, p, operation_at(l, message->totals.step), message);
    case MESSAGE_FAULT: return take_fault(l, p, message);
    case MESSAGE_PROBED: return leader_take_probe(l, p, message);
    case MESSAGE_WARNING: return take_warning(l, p, message);
    default: return false;
    }
}

// ---- finishing ----

// A kernel whose twins have filled a holder runs again in more passes, and at last without single elements.
static void handle_fault(struct leader *l)
{
    struct leader_steps *s = l->steps;
    const struct array_operation *op = leader_log_running(l);
    struct leader_code *code = leader_code_of(l, op);
    char name[2 * KERNEL_NAME_SIZE], why[ARRAY_WHY_SIZE];
    if (s->fault.is_full) s->overflow_position = op->position;
    if (s->fault.is_full && (!code || code->passes < MIN(op->blocks, PARTITION_PASSES_MAX))) {
        if (code) code->passes = MIN(MAX(code->passes, 1) * PASSES_GROWTH, PARTITION_PASSES_MAX);
        leader_roll_back(l);
    } else if (s->fault.is_full && code->was_sparse && !code->needs_chunks) {
        code->needs_chunks = true;
        code->passes = 0;
        leader_roll_back(l);
    } else if (s->fault.is_full) {
        array_operation_name(op, name);
        snprintf(why, sizeof why, "%s accesses more of other holders' bytes in one block than a holder has room for",
                 name);
        leader_fault(l, QUEUE_DROPS, MYCEL_LIMIT, why);
    } else if (s->fault.is_race && leader_forgive_race(l, op, s->fault.element)) {
        leader_roll_back(l);
    } else {
        leader_fault(l, QUEUE_INVALIDATES, MYCEL_FAULT, memcpy(why, s->fault.why, sizeof why));
    }
}

// False: it has failed.
static bool check_result(struct leader *l, struct array_operation *op)
{
    const bool is_repeated = leader_is_delivered(l, op);
    struct kernel_launch launch;
    char name[2 * KERNEL_NAME_SIZE], why[ARRAY_WHY_SIZE];
    if (!op->has_totals && (op->kind != ARRAY_READ || op->is_saved)) return true;
    if (op->has_totals) {
        array_launch_describe(op, &launch);
        if (!is_repeated) array_totals_deliver(op, &launch, op->totals);
        free(op->totals);
        op->totals = NULL;
    }
    leader_measure_wait(l);
    if (!is_repeated) op->digest = op->new_digest;
    if (op->digest == op->new_digest) return true;
    array_operation_name(op, name);
    if (leader_audit_change(l, name)) return true;
    if (l->audit_rate)
        leader_explain_change(l, name, why);
    else
        snprintf(why, sizeof why, "%s gave another result when it ran again after %s: %s", name,
                 op->position < l->steps->overflow_position ? "a launch filled a member's memory" : "a loss",
                 leader_repeats_unfixed_bits(l)
                     ? "a kernel is native, reads the clock, or shows the order of its threads"
                     : "a kernel has a race, which MYCEL_RACES=all finds");
    leader_fault(l, QUEUE_INVALIDATES, MYCEL_FAULT, why);
    return false;
}

static void note_times(struct leader *l, struct array_operation *op)
{
    const double alone_ns = leader_alone_ns(l, op);
    struct mycel_code *code = op->code;
    if (leader_is_steady(l) && !op->last_range) leader_measure_run(l, alone_ns > 0 ? alone_ns : op->took_ns);
    if (code) leader_time_launch(l, op);
    if (!code || leader_is_early_range(op)) return;
    const double block_ns = (op->took_ns + 1) / op->blocks;
    code->block_ns = code->block_ns > 0 ? (3 * code->block_ns + block_ns) / 4 : block_ns;
    if (leader_places(l) == 1 && code->number) leader_code_of(l, op)->alone_block_ns = code->block_ns;
}

// False: it hasn't run yet, or the epoch has ended.
static bool finish_running(struct leader *l)
{
    struct array_operation *op = leader_log_running(l);
    const bool is_new_write = op->pieces && !leader_is_delivered(l, op),
               has_step = op->kind < ARRAY_RESERVE && !op->is_saved;
    if (has_step && op->step - 1 == l->steps->fault.step) {
        handle_fault(l);
        return false;
    }
    if (op->step - 1 > l->steps->confirmed || (has_step && op->answers)) return false;
    if ((is_new_write && !leader_are_copies_made(l)) || leader_holds_back(l, op)) return false;
    if (is_new_write && !leader_are_pieces_kept(op->pieces)) {
        leader_roll_back(l);
        return false;
    }
    if (op->last_range) leader_finish_range(l, op);
    if (op->has_targets)
        leader_merge_totals(l, op);
    else if (!leader_is_early_range(op) && !check_result(l, op))
        return false;
    if (has_step) l->steps->event_ns += (uint64_t)op->took_ns / leader_places(l);
    if (op->kind <= ARRAY_COPY && !leader_is_repeating(l)) note_times(l, op);
    leader_log_finish(l);
    if (op == leader_log_pending(l) && op->kind <= ARRAY_COPY)
        for (uint32_t rank = 0; leader_has_losses(l) && rank < l->rank_count; rank++) l->ranks[rank].blames = 0;
    if (op == leader_log_pending(l)) deliver_next(l);
    return true;
}

void leader_finish_operations(struct leader *l)
{
    struct leader_steps *s = l->steps;
    uint32_t runs = 0;
    while (leader_log_flight(l).count && !l->has_failed) {
        const bool is_run = leader_log_running(l)->kind <= ARRAY_COPY;
        if (!finish_running(l)) break;
        runs += is_run;
    }
    if (!runs || !leader_places(l)) return;
    if (leader_is_steady(l)) {
        s->recent_ns = s->recent_ns * RECENT + (double)(l->now_ns - s->progress_ns);
        s->recent_runs = s->recent_runs * RECENT + runs;
    }
    s->window = MIN(s->window + 2 * runs, LAST_WINDOW);
    leader_note_progress(l);
    leader_measure_progress(l);
}
