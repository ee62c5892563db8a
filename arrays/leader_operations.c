// Each operation that concerns the holders ends with a STEP for all of them, and has run once all have reported that.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "arrays/digest.h"
#include "arrays/holding.h"
#include "arrays/leader_parts.h"
#include "arrays/totals.h"
#include "core/check.h"

enum { FLIGHT_WEIGHT_MOST = 8 << 20, RING = 2 * LEADER_IN_FLIGHT_MAX, BYTES_PER_NS = 4, PASSES_GROWTH = 4 };
#define RECENT 0.95  // the weight that earlier reports keep at each new one

// ---- steps ----

uint64_t leader_step(struct leader *l, struct array_operation *op)
{
    for (uint32_t place = 0; place < l->shares.count; place++)
        if (leader_holder(l, place)->done == l->steps) leader_holder(l, place)->heard_ns = l->now_ns;
    l->by_step[++l->steps % RING] = op;
    l->owes_step = false;
    leader_tell_holders(l, (struct array_letter){LETTER_STEP, .step = {l->steps}});
    if (!l->shares.count) l->confirmed = l->steps;
    return l->steps;
}

bool leader_drain(struct leader *l)
{
    if (l->owes_step) (void)leader_step(l, NULL);
    return l->confirmed == l->steps;
}

static void deliver_next(struct leader *l)
{
    const struct array_operation *op = l->pending;
    const uint64_t size = op->count && op->kind >= ARRAY_ADMIT ? op->operands->array->memory.size : 0;
    if (op->kind <= ARRAY_READ && !op->is_saved) l->setbacks = 0;
    if (op->kind == ARRAY_LAUNCH) array_operation_name(op, l->last_launch), l->launches++;
    l->admitted = op->kind == ARRAY_ADMIT ? l->admitted + size : l->admitted - size;
    if (op->pieces) l->lacks_base = true, l->written += op->size;
    l->delivered = op->serial;
    l->pending = op->next;
    l->calls.finished(l->calls.context, l->delivered);
}

// ---- writes and reads ----

// An array that the log doesn't use is read and written in the caller's checkpoint, and that needn't run again.
bool leader_serve_at_once(struct leader *l, struct array_operation *op)
{
    struct leader_entry *e = op->count ? leader_entry(l, op->operands->array) : NULL;
    if (op->kind == ARRAY_ADMIT) leader_add_entry(l, op->operands->array);
    if (op->kind == ARRAY_READ && (e->written_serial <= l->kept_serial || !op->size)) {
        if (op->size && e->kept) memcpy(op->data, e->kept + op->operands->number, op->size);
        if (op->size && !e->kept) memset(op->data, 0, op->size);
        op->is_saved = true;
    } else if (op->kind == ARRAY_WRITE) {
        const bool is_unused = e->used_serial <= l->kept_serial && e->state == ENTRY_UNLOADED;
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
    if (!is_logged && !is_repeated && !l->streamed && leader_has_room(l)) {
        if (!leader_drain(l)) return false;  // then it may be served at once
        if ((op->copy = malloc(op->size))) op->data = memcpy(op->copy, op->data, op->size), op->weight += op->size;
        if (!op->copy) l->room = 0;
    }
    const bool needs_keepers = !op->room && !op->copy && !is_repeated;
    if (needs_keepers && leader_awaits_keepers(l)) return false;
    if (needs_keepers && !leader_has_keeper(l)) return l->lack = LACKS_STORAGE, false;
    if (!leader_can_load(l, op->pieces) || !leader_load(l, e, op->size == e->array->memory.size)) return false;
    leader_await_readers(l, e);
    if (is_repeated)
        leader_load_pieces(l, e, op->pieces);
    else if (!leader_stream(l, e, range, op->data, &l->streamed))
        return false;
    if (needs_keepers) leader_save(l, e, range, &op->pieces);
    leader_note_write(l, e, range, op->serial);
    e->used_serial = MAX(e->used_serial, op->serial);
    return true;
}

void leader_ask_for_bytes(struct leader *l, const struct leader_entry *e, struct leader_read read,
                          struct kernel_range range, uint32_t *answers)
{
    for (uint32_t place = 0; place < l->shares.count; place++) {
        const struct kernel_span part = span_clip(leader_part(l, e, place), range);
        struct leader_post *p = leader_holder(l, place);
        if (!span_size(&part)) continue;
        struct leader_read *r = malloc(sizeof *r);
        l->has_failed |= !r;
        if (!r) return;
        *r = (struct leader_read){NULL, read.op, {part, part, 0}, span_size(&part), range.begin, read.to};
        *(p->reads ? &p->last_read->next : &p->reads) = r;
        p->last_read = r;
        ++*answers;
        leader_tell(l, p, (struct array_letter){LETTER_READ, .read = {e->array->number, range}});
    }
}

static bool send_read(struct leader *l, struct array_operation *op)
{
    struct leader_entry *e = leader_entry(l, op->operands->array);
    const struct kernel_range range = {op->operands->number, op->operands->number + op->size};
    if (!leader_load(l, e, false)) return false;
    e->used_serial = MAX(e->used_serial, op->serial);
    leader_ask_for_bytes(l, e, (struct leader_read){.op = op, .to = op->serial > l->delivered ? op->data : NULL}, range,
                         &op->answers);
    return true;
}

// ---- sending ----

double leader_alone_ns(const struct leader *l, const struct array_operation *op)
{
    return op->code && op->code->number ? l->codes[op->code->number].alone_block_ns * op->blocks : 0;
}

// Holders have work for some reports and round trips. A plan can't change until all of it is done.
static bool has_room_in_flight(struct leader *l, struct array_operation *op)
{
    double round_trip_ns = 0;
    for (uint32_t place = 0; place < l->shares.count; place++)
        round_trip_ns = MAX(round_trip_ns, l->spread.holders[l->spread.plan.holders[place]].round_trip_ns);
    const double ahead_ns = 3 * (double)HOLDING_REPORT_NS + 2 * round_trip_ns;
    const double work_ns = op->code ? op->code->block_ns * op->blocks : (double)op->size / BYTES_PER_NS;
    const double step_ns = l->recent_ns / (l->recent_runs + 1);
    op->expected_ns = (uint64_t)MAX(op->code && work_ns <= 0 ? ahead_ns / 4 : work_ns / l->shares.count, step_ns);
    return l->in_flight < 2 || (l->steps - l->confirmed < l->window && (double)l->flight_ns < ahead_ns &&
                                l->flight_weight < FLIGHT_WEIGHT_MOST && !leader_is_backed_up(l));
}

static bool send_to_holders(struct leader *l, struct array_operation *op)
{
    if (!leader_has_plan(l) || (!l->is_midway && !has_room_in_flight(l, op))) return false;
    struct kernel_launch launch;
    if (op->has_totals && !op->totals) {
        array_launch_describe(op, &launch);
        if (!(op->totals = malloc(array_totals_offset(&launch, launch.count)))) return l->has_failed = true, false;
    }
    if (op->has_totals) array_launch_describe(op, &launch), array_totals_reset(&launch, op->totals);
    op->answers = 0;
    op->new_digest = 0;
    op->took_ns = 0;
    l->is_midway = true;
    if (!(op->kind == ARRAY_WRITE ? send_write : op->kind == ARRAY_READ ? send_read : leader_send_run)(l, op))
        return false;
    l->streamed = 0;
    l->overlaps += l->in_flight && l->shares.count > 1 && op->kind == ARRAY_LAUNCH;
    leader_note_sent(l, op);
    (void)leader_step(l, op);
    return true;
}

static bool begin_operation(struct leader *l, struct array_operation *op)
{
    op->expected_ns = 0;
    if (op->is_saved) return true;
    if (op->kind < ARRAY_RESERVE) return send_to_holders(l, op);
    if (op->kind == ARRAY_RESERVE) {
        const bool fits = op->serial <= l->delivered || op->concludes || l->memory >= MAX(op->size, 1);
        if (!fits && op == l->pending) l->lack = LACKS_MEMORY, l->needed = op->size;
        return fits;
    }
    if (op->kind == ARRAY_ADMIT) leader_add_entry(l, op->operands->array);
    if (op->count) leader_open_entry(l, leader_entry(l, op->operands->array), op->kind == ARRAY_ADMIT);
    if (op->code && op->code->number) leader_unload(l, &l->codes[op->code->number]);
    return !l->has_failed;
}

bool leader_send_next(struct leader *l)
{
    struct array_operation *op = l->next;
    if (!begin_operation(l, op)) return false;
    l->is_midway = false;
    if (!l->in_flight++) l->progress_ns = l->now_ns;
    op->step = l->steps + 1;  // 0 means that it wasn't sent
    l->flight_ns += op->expected_ns;
    l->flight_weight += op->weight;
    l->sent = op;
    l->next = op->next;
    l->waiting--;
    return true;
}

// ---- answers ----

static struct array_operation *operation_at(const struct leader *l, uint64_t step)
{
    return step > l->confirmed && step <= l->steps ? l->by_step[step % RING] : NULL;
}

static bool take_data(struct leader *l, struct leader_post *p, const struct array_letter *letter)
{
    struct leader_read *read = p->reads;
    const uint8_t *bytes = letter->bytes.size ? letter->bytes.data : NULL;
    if (!read || letter->data.size > read->left || (bytes && letter->bytes.size != letter->data.size)) return false;
    for (uint64_t left = letter->data.size, size; left; left -= size) {
        const struct kernel_range r = span_walk_next(&read->walk, left);
        uint8_t *to = read->to ? read->to + (r.begin - read->origin) : NULL;
        size = r.end - r.begin;
        if (to && bytes) memcpy(to, bytes, size);
        if (to && !bytes && read->op) memset(to, 0, size);  // a checkpoint's memory is new
        if (read->op && bytes) leader_note_value(l, read->op, p, array_digest(bytes, r, leader_value_key(l, read->op)));
        if (bytes) bytes += size;
    }
    if ((read->left -= letter->data.size)) return true;
    --*(read->op ? &read->op->answers : &l->saving.reads);
    p->reads = read->next;
    free(read);
    return true;
}

static bool take_totals(struct leader *l, struct leader_post *p, const struct array_letter *letter)
{
    struct array_operation *op = operation_at(l, letter->totals.step);
    struct kernel_launch launch;
    if (!op || !op->has_totals || !p->tells_totals || letter->totals.step <= p->totals_step) return false;
    array_launch_describe(op, &launch);
    if (!array_totals_join(&launch, &p->totals, letter->bytes)) return false;
    if (!letter->totals.is_last) return true;
    array_totals_merge(&launch, op->totals, p->totals.data);
    p->totals_step = letter->totals.step;
    p->totals.size = 0;
    if (--op->answers) return true;
    // Rounding the sums takes time, which only an audit is worth.
    const struct kernel_range all = {0, array_totals_offset(&launch, launch.count)};
    const uint64_t key = leader_value_key(l, op);
    leader_note_value(l, op, NULL,
                      l->audit.rate ? array_totals_digest(&launch, op->totals, key)
                                    : array_digest(op->totals, all, key));
    return true;
}

// A holder sends an operation's results before it reports its step.
static bool take_done(struct leader *l, struct leader_post *p, const struct array_letter *letter)
{
    struct reader times = reader_over(letter->bytes.data, letter->bytes.size);
    const uint64_t step = letter->done.step ? letter->done.step : p->done;
    if (step < p->done || step > l->steps) return false;
    while (p->done < step) {
        struct array_operation *op = operation_at(l, ++p->done);
        const uint64_t claimed_ns = array_number_read(&times);
        const double took_ns = (double)MIN(claimed_ns, l->unsaved_ns + HOLDING_HEARTBEAT_NS);
        const bool owes_totals = op && op->has_totals && p->tells_totals && p->totals_step < p->done;
        if (owes_totals || (op && p->reads && p->reads->op == op)) return false;
        if (op) op->took_ns += took_ns;
        if (!l->saving.state && l->window > LEADER_FIRST_WINDOW) l->spread.window.took_ns[p - l->posts] += took_ns;
    }
    p->held = letter->done.held;
    l->exchanged += letter->done.received - p->received;
    p->received = letter->done.received;
    l->confirmed = l->steps;
    for (uint32_t place = 0; place < l->shares.count; place++)
        l->confirmed = MIN(l->confirmed, leader_holder(l, place)->done);
    return reader_finished(&times);
}

// Another holder may still find a fault in an earlier operation.
static void quote_member(const struct leader_post *p, struct slice text, char why[ARRAY_WHY_SIZE])
{
    snprintf(why, ARRAY_WHY_SIZE, "%.*s (on %s)", (int)MIN(text.size, 500), text.size ? (const char *)text.data : "",
             p->member.name);
    for (char *c = why; *c; c++)
        if ((unsigned char)*c < ' ' || (unsigned char)*c > '~') *c = '?';  // they are a member's words
}

static bool take_warning(const struct leader *l, const struct leader_post *p, const struct array_letter *letter)
{
    char text[ARRAY_WHY_SIZE];
    quote_member(p, letter->bytes, text);
    if (l->calls.warned) l->calls.warned(l->calls.context, text);
    return true;
}

static bool take_fault(struct leader *l, const struct leader_post *p, const struct array_letter *letter)
{
    const struct array_operation *op = operation_at(l, letter->fault.step);
    if (!op || op->kind > ARRAY_COPY || letter->fault.step <= p->done || (letter->fault.is_full && !op->code))
        return false;
    if (l->fault.step && l->fault.step <= letter->fault.step) return true;
    l->fault.step = letter->fault.step;
    l->fault.is_full = letter->fault.is_full;
    quote_member(p, letter->bytes, l->fault.why);
    return true;
}

bool leader_take_result(struct leader *l, struct leader_post *post, const struct array_letter *letter)
{
    switch (letter->type) {
    case LETTER_DONE: return take_done(l, post, letter);
    case LETTER_DATA: return take_data(l, post, letter);
    case LETTER_TOTALS: return take_totals(l, post, letter);
    case LETTER_FAULT: return take_fault(l, post, letter);
    case LETTER_PROBED: return leader_take_probe(l, post, letter);
    case LETTER_WARNING: return take_warning(l, post, letter);
    default: return false;
    }
}

// ---- finishing ----

// A kernel whose twins have filled a holder runs again in more passes.
static void handle_fault(struct leader *l)
{
    const struct array_operation *op = l->running;
    struct leader_code *code = op->code && op->code->number ? &l->codes[op->code->number] : NULL;
    char name[2 * KERNEL_NAME_SIZE], why[ARRAY_WHY_SIZE];
    if (l->fault.is_full && (!code || code->passes < MIN(op->blocks, CUT_PASSES_MAX))) {
        if (code) code->passes = MIN(MAX(code->passes, 1) * PASSES_GROWTH, CUT_PASSES_MAX);
        leader_roll_back(l);
    } else if (l->fault.is_full) {
        array_operation_name(op, name);
        snprintf(why, sizeof why, "%s reaches more of other holders' bytes in one block than a holder has room for",
                 name);
        leader_fault(l, QUEUE_DROPS, MYCEL_LIMIT, why);
    } else {
        leader_fault(l, QUEUE_INVALIDATES, MYCEL_FAULT, memcpy(why, l->fault.why, sizeof why));
    }
}

// False: it has failed.
static bool check_result(struct leader *l, struct array_operation *op)
{
    const bool is_repeated = op->serial <= l->delivered;
    struct kernel_launch launch;
    char name[2 * KERNEL_NAME_SIZE], why[ARRAY_WHY_SIZE];
    if (!op->has_totals && (op->kind != ARRAY_READ || op->is_saved)) return true;
    if (op->has_totals) {
        array_launch_describe(op, &launch);
        if (!is_repeated) array_totals_deliver(op, &launch, op->totals);
        free(op->totals);
        op->totals = NULL;
    }
    l->spread.window.waits++;
    if (!is_repeated) op->digest = op->new_digest;
    if (op->digest == op->new_digest) return true;
    array_operation_name(op, name);
    struct audit_run *run = &l->audit.run;
    if (l->audit.rate && !run->has_unfixed_launch) {  // an audit will tell which of the two is right
        if (!run->changed[0]) memcpy(run->changed, name, sizeof name);
        return true;
    }
    if (l->audit.rate)
        leader_explain_change(l, name, why);
    else
        snprintf(why, sizeof why, "%s gave another result when it ran again after a loss: a kernel has a race", name);
    leader_fault(l, QUEUE_INVALIDATES, MYCEL_FAULT, why);
    return false;
}

static void note_times(struct leader *l, const struct array_operation *op)
{
    const double block_ns = (op->took_ns + 1) / op->blocks, alone_ns = leader_alone_ns(l, op);
    struct mycel_code *code = op->code;
    if (!l->saving.state && l->window > LEADER_FIRST_WINDOW) {
        l->spread.window.runs++;
        l->spread.window.alone_ns += alone_ns > 0 ? alone_ns : op->took_ns;
    }
    if (!code) return;
    code->block_ns = code->block_ns > 0 ? (3 * code->block_ns + block_ns) / 4 : block_ns;
    if (l->shares.count == 1 && code->number) l->codes[code->number].alone_block_ns = code->block_ns;
}

// False: it hasn't run yet, or the epoch has ended.
static bool finish_running(struct leader *l)
{
    struct array_operation *op = l->running;
    const bool is_new_write = op->pieces && op->serial > l->delivered,
               has_step = op->kind < ARRAY_RESERVE && !op->is_saved;
    if (has_step && op->step - 1 == l->fault.step) return handle_fault(l), false;
    if (op->step - 1 > l->confirmed || (has_step && op->answers) || (is_new_write && l->fetching)) return false;
    if (op == l->audit.held) return false;
    if (is_new_write && !leader_are_pieces_kept(op->pieces)) return leader_roll_back(l), false;
    if (!check_result(l, op)) return false;
    if (op->kind <= ARRAY_COPY && l->audit.state != AUDIT_REPEATING) note_times(l, op);
    l->flight_ns -= op->expected_ns;
    l->flight_weight -= op->weight;
    l->log_weight += op->weight;
    // The log keeps a closed array's checkpoint.
    const struct leader_entry *e = op->kind == ARRAY_FORGET && op->count ? leader_entry(l, op->operands->array) : NULL;
    if (e && e->kept) l->log_weight += e->array->memory.size;
    l->running = op->next;
    l->in_flight--;
    if (op == l->pending && op->kind <= ARRAY_COPY)
        for (uint32_t rank = 0; l->losses && rank < l->spread.count; rank++) l->posts[rank].blames = 0;
    if (op == l->pending) deliver_next(l);
    return true;
}

void leader_finish_operations(struct leader *l)
{
    uint32_t runs = 0;
    while (l->in_flight && !l->has_failed) {
        const bool is_run = l->running->kind <= ARRAY_COPY;
        if (!finish_running(l)) break;
        runs += is_run;
    }
    if (!runs || !l->shares.count) return;
    if (l->window > LEADER_FIRST_WINDOW && !l->saving.state) {
        l->recent_ns = l->recent_ns * RECENT + (double)(l->now_ns - l->progress_ns);
        l->recent_runs = l->recent_runs * RECENT + runs;
    }
    l->window = MIN(l->window + 2 * runs, LEADER_IN_FLIGHT_MAX);
    if (l->changed_ns) l->spread.spent_ns += (double)(l->now_ns - l->changed_ns);
    l->changed_ns = 0;
    l->progress_ns = l->now_ns;
    l->has_progressed = true;
}
