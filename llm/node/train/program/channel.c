#include "llm/node/train/program/channel.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "core/json_values.h"
#include "runs/train/program/program_deal.h"
#include "llm/node/models/run_names.h"
#include "llm/node/train/program/exchange.h"
#include "llm/node/train/program/order.h"
#include "llm/node/train/program/verbs.h"
#include "llm/node/train/run_json.h"
#include "llm/node/train/speedup_json.h"
#include "llm/node/train/work.h"
#include "node/clock.h"
#include "node/compute/devices.h"
#include "node/control/control_server.h"
#include "node/home/self.h"
#include "node/runs/script_revision.h"
#include "node/overview/logbook.h"
#include "node/runtime.h"

enum { LINE_MOST = 1024, WAIT_FIRST_MS = 10000, WAIT_AGAIN_MS = 60000, FETCH_AGAIN_MS = 2000 };

struct channel {
    struct session *session;  // NULL: no program is attached, and all is zero
    struct program_memory *memory;
    enum { CHANNEL_BETWEEN, CHANNEL_ASKING, CHANNEL_TRAINING } phase;
    uint64_t unit;      // serial of the last one that it was given
    uint32_t revision;  // number of the last one that it was told
    uint32_t taken;
    bool was_hurried;
    bool is_warm;           // it has taken its first step, which may have compiled kernels
    uint32_t timed_from;    // the unit's steps that aren't timed, ..
    uint64_t timed_us;      // .. and the time after them
    uint64_t step_us;       // a measurement that no commit has reported yet; 0: none
    uint64_t wait_told_ms;  // when it is told what it waits for
};

// This peer's place in a run of programs.
struct program_seat {
    struct work_parts *parts;
    struct local_run *run;
    struct channel channel;
    struct work_train work;  // the run's latest unit, ..
    uint64_t unit;           // .. and its serial
    bool is_open, is_hurried, may_be_empty;
    bool is_exchanging;
    uint64_t exchanged;  // serial of that job's unit
    uint64_t fetch_ms;   // when the result is fetched next
};

static void advance(struct program_seat *seat);

static struct program_seat *seat_of(struct work_parts *p, struct local_run *run)
{
    if (!run->seat) run->seat = calloc(1, sizeof *run->seat);
    check(run->seat);
    run->seat->parts = p;
    run->seat->run = run;
    return run->seat;
}

static bool is_attached(const struct channel *c)
{
    return c->session && c->session->phase != SESSION_ENDING;
}

static bool has_open_unit(const struct program_seat *seat)
{
    const struct channel *c = &seat->channel;
    return seat->is_open && c->phase == CHANNEL_TRAINING && c->unit == seat->unit;
}

static struct exchange exchange_of(struct program_seat *seat, void (*done)(struct exchange *))
{
    check(!seat->is_exchanging);
    seat->exchanged = seat->unit;
    return (struct exchange){
        .parts = seat->parts, .run = seat->run, .memory = seat->channel.memory, .work = seat->work, .done = done};
}

// ---- updates ----

static void update_made(struct exchange *x)
{
    struct program_seat *seat = x->run->seat;
    seat->is_exchanging = false;
    if (seat->exchanged == seat->unit) {
        x->result.err =
            x->job.err ? x->job.err : update_shards_put(x->parts, &x->run->spec, &x->work, &x->shards, &x->result);
        x->result.train.step_us = seat->channel.step_us;
        seat->channel.step_us = 0;
        work_done(x->parts->protocol, &x->result);
    }
    advance(seat);
}

static void close_unit(struct program_seat *seat, uint32_t steps, double loss)
{
    check(seat->is_open && steps <= seat->work.share.steps);
    struct exchange x = exchange_of(seat, update_made);
    x.steps = steps;
    x.loss = loss;
    x.revision = seat->channel.revision;
    seat->is_exchanging = exchange_update(&x);
    seat->is_open = !seat->is_exchanging;
}

// ---- states ----

// Ends a job that wrote a state. True: its program waits for it.
static bool state_arrived(struct exchange *x)
{
    struct program_seat *seat = x->run->seat;
    const struct channel *c = &seat->channel;
    seat->is_exchanging = false;
    if (!is_attached(c) || c->memory != x->memory) return false;
    check(c->phase == CHANNEL_ASKING);
    if (x->job.err)
        session_fail(c->session, x->job.err, "look at the daemon's log", "the run's state can't be read: %s",
                     core_error_text(x->job.err));
    return !x->job.err;
}

static json_t *unit_json(const struct exchange *x, const struct manifest *head)
{
    const struct run_spec *spec = &x->run->spec;
    const uint32_t epoch = x->work.share.positions.range[0].from / spec->program.epoch_steps;
    return json_pack("{s:{s:I, s:I, s:I, s:I, s:i, s:o, s:I, s:b, s:o}}", "unit", "round", (json_int_t)head->round,
                     "epoch", (json_int_t)epoch, "first", (json_int_t)head->first_step, "dealt",
                     (json_int_t)program_deal(head, spec).dealt, "members", (int)head->member_count, "loss",
                     manifest_has_loss(head, spec) ? json_number(head->loss) : json_null(), "rows", (json_int_t)x->rows,
                     "sparse", head->sparse, "speedup", speedup_json(x->parts->runs, x->run, head->round));
}

// A program that takes the next unit has thereby accepted the revision.
static void tell_revision(struct program_seat *seat)
{
    struct channel *c = &seat->channel;
    const struct script_revision revision =
        script_revision_load(&seat->parts->rt->home, &seat->run->id, &seat->run->spec.creator);
    if (revision.number <= c->revision) return;
    c->revision = revision.number;
    session_send(c->session, json_pack("{s:o}", "revision", script_revision_json(&revision)));
}

static void unit_written(struct exchange *x)
{
    struct program_seat *seat = x->run->seat;
    struct channel *c = &seat->channel;
    struct run_status status;
    const bool is_current = seat->is_open && seat->exchanged == seat->unit &&
                            peer_run_find(x->parts->protocol->peer, &x->work.run, &status) &&
                            status.head->round == x->work.round;
    if (state_arrived(x) && is_current) {
        c->phase = CHANNEL_TRAINING;
        c->unit = seat->unit;
        c->taken = c->timed_from = 0;
        c->was_hurried = false;
        c->timed_us = node_clock_us();
        tell_revision(seat);
        session_send(c->session, unit_json(x, status.head));
    }
    advance(seat);
}

static void end_channel(struct channel *c, const char *state, const struct core_hash *params)
{
    session_end(c->session, 0, json_pack("{s:s, s:o}", "state", state, "params_hash", json_hash(params)));
}

static void result_written(struct exchange *x)
{
    if (state_arrived(x)) end_channel(&x->run->seat->channel, "done", &x->work.params_hash);
}

static void hand_result(struct program_seat *seat, const struct manifest *head)
{
    struct local_run *run = seat->run;
    const uint64_t now_ms = seat->parts->rt->now_ms;
    struct exchange x = exchange_of(seat, result_written);
    x.work = (struct work_train){.run = run->id, .round = head->round, .params_hash = head->params};
    seat->is_exchanging = exchange_state(&x);
    // A member of the last round may still be applying it.
    if (!seat->fetch_ms && seat->unit) seat->fetch_ms = now_ms + FETCH_AGAIN_MS;
    if (seat->is_exchanging || run->fetching_params || now_ms < seat->fetch_ms) return;
    const uint64_t needed = run->spec.elements * 2 * sizeof(float), budget = seat->parts->devices->memory_bytes;
    if (needed > budget) {  // as in fetch.c
        session_fail(seat->channel.session, CORE_ERR_NO_MEMORY, "start the peer with more --memory",
                     "the peer needs %.0f MB for the run's result, and its budget is %.0f MB", (double)needed / 1e6,
                     (double)budget / 1e6);
        return;
    }
    seat->fetch_ms = now_ms + FETCH_AGAIN_MS;
    const struct work_fetch fetch = {
        .run = run->id, .object = head->params, .finished = true, .round = head->round, .what = FETCH_PARAMS};
    work_fetch_start(seat->parts, run, &fetch);
}

static void answer_next(struct program_seat *seat, const struct run_status *status)
{
    const struct manifest *head = status->head;
    if (head->state == RUN_CANCELLED || (status->given_up && head->state != RUN_DONE)) {
        end_channel(&seat->channel, "cancelled", &head->params);
    } else if (head->state == RUN_DONE) {
        hand_result(seat, head);
    } else if (seat->is_open && seat->work.share.steps && head->state == RUN_RUNNING) {
        const struct exchange x = exchange_of(seat, unit_written);
        seat->is_exchanging = exchange_state(&x);
    }
}

// Does all that the facts allow.
static void advance(struct program_seat *seat)
{
    struct channel *c = &seat->channel;
    struct run_status status;
    if (!peer_run_find(seat->parts->protocol->peer, &seat->run->id, &status)) return;
    if (status.head->round != seat->work.round || status.stage == ROUND_ENDED) seat->is_open = false;
    const bool brings_steps = is_attached(c) && has_open_unit(seat) && c->taken;
    const bool has_no_share = is_attached(c) && !seat->work.share.steps;
    const bool passes = has_no_share || (seat->may_be_empty && !brings_steps);
    if (seat->is_open && passes && !seat->is_exchanging) close_unit(seat, 0, 0);
    if (!is_attached(c)) return;
    if (c->phase == CHANNEL_ASKING && !seat->is_exchanging) answer_next(seat, &status);
    if (c->phase == CHANNEL_TRAINING && !c->was_hurried && (seat->is_hurried || !has_open_unit(seat))) {
        c->was_hurried = true;
        session_send(c->session, json_pack("{s:b}", "hurry", true));
    }
}

void program_channel_work(struct work_parts *p, struct local_run *run, uint32_t kind, const void *work)
{
    struct program_seat *seat = seat_of(p, run);
    const struct work_hurry *hurry = work;
    if (kind == WORK_TRAIN) {
        seat->work = *(const struct work_train *)work;
        seat->unit++;
        seat->is_open = true;
        seat->is_hurried = seat->may_be_empty = false;
    } else if (hurry->round == seat->work.round) {
        seat->is_hurried = true;
        seat->may_be_empty = hurry->may_be_empty;
    }
    advance(seat);
}

// ---- the program's lines ----

static void note_steps(struct channel *c, uint32_t taken)
{
    const uint64_t now_us = node_clock_us();
    c->taken = taken;
    if (taken <= c->timed_from) return;
    if (c->is_warm) {
        c->step_us = (now_us - c->timed_us) / (taken - c->timed_from) + 1;
        return;
    }
    c->is_warm = true;
    c->timed_from = taken;
    c->timed_us = now_us;
}

static void take_curves(const struct program_seat *seat, struct slice text)
{
    struct logbook *book = logbook_open(seat->parts->logbooks, seat->run->id.bytes, &seat->run->spec.creator);
    json_t *line = json_loadb((const char *)text.data, text.size, 0, NULL);
    if (book) curves_add_json(&book->curves, json_object_get(line, "curves"));
    json_decref(line);
}

// False: the line breaks the protocol.
static bool take_line(struct program_seat *seat, struct slice text)
{
    struct channel *c = &seat->channel;
    const struct program_line line = program_line_read(text);
    if (line.kind == LINE_REPORTS) {
        take_curves(seat, text);
        return true;
    }
    if (line.kind == LINE_NEXT) {
        c->phase = CHANNEL_ASKING;
        c->wait_told_ms = seat->parts->rt->now_ms + WAIT_FIRST_MS;
        return true;
    }
    if (line.kind == LINE_INVALID || c->phase != CHANNEL_TRAINING) return false;
    if (has_open_unit(seat) && line.steps > seat->work.share.steps) return false;
    note_steps(c, line.steps);
    if (line.kind == LINE_TAKEN) return true;
    if (has_open_unit(seat)) close_unit(seat, line.steps, line.loss);
    c->phase = CHANNEL_BETWEEN;
    return true;
}

static size_t channel_input(struct session *s, const uint8_t *data, size_t size)
{
    struct program_seat *seat = s->state;
    size_t used = 0;
    while (used < size) {
        const uint8_t *end = memchr(data + used, '\n', size - used);
        const struct slice text = {data + used, end ? (size_t)(end - data) - used : size - used};
        if (!end && text.size <= LINE_MOST) break;
        if (text.size > LINE_MOST || !take_line(seat, text)) {
            session_fail(s, CORE_ERR_USAGE, "see docs/reference/json.md", "a run's channel takes only its steps");
            return size;
        }
        used += text.size + 1;
    }
    advance(seat);
    return used;
}

// ---- the session ----

static void tell_wait(struct program_seat *seat, uint64_t now_ms)
{
    struct run_status status;
    char cause[1024] = "fetching the result from a member that has it";
    if (!peer_run_find(seat->parts->protocol->peer, &seat->run->id, &status)) return;
    json_t *wait = run_held_up_json(seat->parts->runs, seat->run, &status);
    if (!wait && status.stage != ROUND_ENDED) return;
    if (wait)
        snprintf(cause, sizeof cause, "%s %s; %s", json_string_value(json_object_get(wait, "peer")),
                 json_string_value(json_object_get(wait, "cause")), json_string_value(json_object_get(wait, "remedy")));
    json_decref(wait);
    seat->channel.wait_told_ms = now_ms + WAIT_AGAIN_MS;
    session_wait(seat->channel.session, NULL, cause, NULL);
}

static void channel_tick(struct session *s, uint64_t now_ms)
{
    struct program_seat *seat = s->state;
    const struct channel *c = &seat->channel;
    advance(seat);
    const bool is_told = is_attached(c) && seat->run->program_by_hand;
    if (is_told && c->phase == CHANNEL_ASKING && now_ms >= c->wait_told_ms) tell_wait(seat, now_ms);
}

// The run learns of it within a second, since sessions also end while the peer stops.
static void channel_closed(struct session *s)
{
    struct program_seat *seat = s->state;
    check(seat->channel.session == s);
    program_memory_release(seat->channel.memory);
    seat->channel = (struct channel){0};
    seat->run->program_by_hand = false;
    seat->run->users--;
    s->hooks = (struct session_hooks){0};
}

static void tell_presence(const struct program_seat *seat)
{
    struct work_result result = {.kind = WORK_PROGRAM, .run = seat->run->id, .program = PROGRAM_NONE};
    if (is_attached(&seat->channel)) result.program = seat->run->program_by_hand ? PROGRAM_BY_HAND : PROGRAM_LAUNCHED;
    work_done(seat->parts->protocol, &result);
}

void program_channels_second(struct work_parts *p)
{
    for (uint32_t i = 0; i < p->runs->count; i++) {
        struct program_seat *seat = p->runs->items[i]->seat;
        if (!seat) continue;
        advance(seat);
        tell_presence(seat);
    }
}

static void greet(const struct program_seat *seat, const struct run_status *status, int file)
{
    json_t *run = program_run_json(seat->parts, seat->run, status);
    json_object_set_new(run, "rows_at", json_integer((json_int_t)seat->channel.memory->rows_at));
    json_object_set_new(run, "takes_curves", json_true());
    // The descriptor needs a byte to travel with, and JSON may begin with a space.
    (void)session_send_bytes(seat->channel.session, (struct slice){(const uint8_t *)" ", 1}, file);
    session_send(seat->channel.session, run);
}

// Frees the seat for a new channel, or fails its session.
static bool may_attach(struct program_seat *seat, struct session *s)
{
    struct session *other = seat->channel.session;
    if (!run_is_program(&seat->run->spec) || s->fd < 0) {
        session_fail(s, CORE_ERR_USAGE, "give another name", "that run isn't trained by a script");
    } else if (seat->parts->self->helper) {
        session_fail(s, CORE_ERR_REFUSED, "start this peer with `--lend models`", "this peer only relays for others");
    } else if (is_attached(&seat->channel) && seat->run->program_by_hand) {
        session_fail(s, CORE_ERR_IN_USE, "end that one, or give this one a peer of its own (MYCEL_HOME)",
                     "another script trains for the run %s on this peer", seat->run->name);
    } else if (other) {
        if (is_attached(&seat->channel))
            session_fail(other, CORE_ERR_IN_USE, "nothing is lost", "another script has taken this one's place");
        channel_closed(other);
    }
    return s->phase != SESSION_ENDING;
}

void verb_program_channel(struct work_parts *p, struct session *s)
{
    struct local_run *run;
    struct run_status status;
    int file;
    if (!run_resolve(p->runs, s, &run, &status) || !may_attach(seat_of(p, run), s)) return;
    struct program_memory *memory = program_memory_new(&run->spec, &file);
    if (!memory) {
        session_fail(s, CORE_ERR_NO_MEMORY, "free some memory", "the run's state can't be shared with the script");
        return;
    }
    check(!run->seat->channel.session);
    run->seat->channel = (struct channel){.session = s, .memory = memory};
    run->program_by_hand = !session_flag(s, "launched");
    run->users++;
    s->state = run->seat;
    s->hooks = (struct session_hooks){.input = channel_input, .tick = channel_tick, .closed = channel_closed};
    greet(run->seat, &status, file);
    tell_presence(run->seat);
}
