// A simulated world for the real leader, holdings and keepers. It plays the peers and the links. Each member has at
// most one holder and one keeper. The real recruiter asks for them, or else all join at once. Pages have their real
// rights.
//
// Links either delay each message by chance, or are a model: every member, and the caller, has one gigabit port.
#ifndef TESTS_UNIT_HIP_ARRAYS_WORLD_H
#define TESTS_UNIT_HIP_ARRAYS_WORLD_H

#include "hip/arrays/common/tally.h"
#include "world_state.h"

// ---- recruiting ----

static void start_node(struct member *m, bool keeps, int rank)
{
    m->ranks[keeps] = rank;
    struct node *n = &w.nodes[rank];
    assert_in_range(rank, 0, CALLER - 1);
    *n = (struct node){.member = m, .life = n->life + 1, .is_alive = true, .keeps = keeps};
    n->holding.greeting = (struct array_message){MESSAGE_GREETING, .greeting = {1, w.memory, 0}};
    n->keeper.storage = (struct keeper_storage){write_block, read_block, has_blob, retain_blobs, m};
}

static void join(struct member *m, bool keeps)
{
    start_node(m, keeps, leader_join(&w.leader, &m->who, keeps));
}

// The leader hears of it later.
static void kill_node(int rank, uint64_t delay_ns)
{
    struct node *n = rank >= 0 ? &w.nodes[rank] : NULL;
    if (!n || !n->is_alive) return;
    n->is_alive = false;
    array_holding_free(&n->holding);
    array_keeper_free(&n->keeper);
    array_stream_free(&n->in);
    schedule((struct event){w.now_ns + delay_ns, .life = n->life, .kind = EVENT_LOSS, .to = (uint32_t)rank});
}

static void kill_member(struct member *m, uint64_t away_ns, bool wipes)
{
    for (int keeps = 0; keeps < 2; keeps++) kill_node(m->ranks[keeps], below(3 * MS));
    if (wipes) retain_blobs(m, (struct slice){0});
    m->away_until_ns = away_ns == UINT64_MAX ? away_ns : w.now_ns + away_ns;
    wake(CALLER, m->away_until_ns);
}

static void list_members(void *context)
{
    recruiter_forget_members(&w.recruiter);
    for (const struct member *m = w.members; m < w.members + w.count; m++) {
        struct mycel_member found = {.name = m->who.name,
                                     .alive = w.now_ns >= m->away_until_ns,
                                     .round_trip_us = 100 + m->who.id[0],
                                     .host = m->who.host,
                                     .site = m->who.site};
        memcpy(found.id, m->who.id, sizeof found.id);
        recruiter_note_member(&w.recruiter, &found, true);
    }
}

static const char *open_channel(void *context, uint32_t rank)
{
    const struct leader_rank *p = &w.leader.ranks[rank];
    struct member *m = &w.members[p->member.id[0]];
    if (w.now_ns < m->away_until_ns) return "can't be reached";
    start_node(m, p->keeps, (int)rank);
    return NULL;
}

static void close_channel(void *context, uint32_t rank)
{
    struct node *n = &w.nodes[rank];
    kill_node((int)rank, 0);
    n->life++;
    n->member->ranks[n->keeps] = -1;
    array_stream_free(&n->at_leader);
}

static void on_waiting(void *context, const char *why)
{
    snprintf(w.waiting, sizeof w.waiting, "%s", why);
}

static void lose(uint32_t rank)
{
    const struct leader_rank *p = &w.leader.ranks[rank];
    w.recruiter.now_ns = w.now_ns;
    if (w.recruits) {
        recruiter_close_channel(&w.recruiter, rank, p->state == RANK_DISMISSED ? p->offence : "can't be reached",
                                p->is_garbled);
        return;
    }
    close_channel(NULL, rank);
    leader_lose(&w.leader, rank, p->is_garbled ? "is garbled" : NULL);
}

static void announce_holder(uint32_t rank)
{
    struct node *n = &w.nodes[rank];
    char capacity[24];
    snprintf(capacity, sizeof capacity, "%llu", (unsigned long long)w.memory);
    const char *text = n->member->announced ? n->member->announced : capacity;
    const struct array_message notice = {MESSAGE_NOTICE, .notice = {NOTICE_WAITS, 1},
                                         .bytes = {(const uint8_t *)text, strlen(text)}};
    n->is_announced = true;
    recruiter_take_notice(&w.recruiter, rank, &notice);
}

// A worker gets its messages once it has a slot.
static bool has_started(uint32_t rank)
{
    const struct node *n = &w.nodes[rank];
    const struct array_message notice = {MESSAGE_NOTICE, .notice.state = NOTICE_STARTED,
                                         .bytes = {(const uint8_t *)"cpu", 3}};
    if (!w.recruits || w.recruiter.channels[rank].has_started) return true;
    if (!n->keeps && !n->is_announced) announce_holder(rank);
    if (!n->keeps && w.now_ns < n->member->busy_until_ns) return false;
    recruiter_take_notice(&w.recruiter, rank, &notice);
    return true;
}

// True, as in the next one: the leader has news.
static bool run_recruiter(void)
{
    w.recruiter.now_ns = w.now_ns;
    w.recruiter.is_awaited = w.finished < w.serial;
    const uint64_t due_ns = recruiter_advance(&w.recruiter);
    if (due_ns) wake(CALLER, due_ns);
    return !due_ns;
}

static bool join_all(void)
{
    struct leader *l = &w.leader;
    uint32_t coming = 0, joining = 0, away = 0;
    for (struct member *m = w.members; m < w.members + w.count; m++) {
        const bool is_there = w.now_ns >= m->away_until_ns;
        if (!is_there) wake(CALLER, m->away_until_ns);
        away += !is_there && m->away_until_ns < UINT64_MAX;
        if (is_there && m->ranks[0] < 0 && !leader_has_outvoted(l, m->who.id)) join(m, false);
        const bool needs_keeper = leader_needs_keepers(l) || leader_has_pieces(l);
        if (is_there && m->ranks[1] < 0 && !m->has_no_keeper && needs_keeper) join(m, true);
        coming += m->ranks[0] >= 0 && l->ranks[m->ranks[0]].state < RANK_READY;
        joining += m->ranks[1] >= 0 && l->ranks[m->ranks[1]].state < RANK_READY;
    }
    const bool settles = leader_awaits_holders(l) && !coming, has_keepers = leader_seeks_keepers(l) && !joining;
    if (settles) leader_settle(l);
    if (has_keepers) leader_seek_keepers(l, false);
    const bool is_undecided = l->lack == LACKS_THIRD_MEMBER && !coming && !away;
    if (is_undecided) leader_fail_dispute(l, "there is no third member");
    return settles || has_keepers || is_undecided;
}

// ---- links ----

// In the model, a message first passes the sender's port, and then the receiver's.
static void send_frames(struct event e, uint64_t bytes)
{
    struct member *sender = w.nodes[e.from].member;
    const uint64_t chance_ns = w.block_ns ? 0 : below(below(40) ? 200000 : 20 * MS);
    uint64_t *last = &w.arrivals[e.from][e.to];
    if (!w.block_ns) {
        e.at_ns = *last = MAX(*last, w.now_ns + chance_ns + MAX(sender->far_ns, w.nodes[e.to].member->far_ns));
    } else if (sender == w.nodes[e.to].member) {
        e.at_ns = *last = MAX(*last, w.now_ns) + bytes;
    } else {
        e.port_ns = (bytes + MESSAGE_BYTES) * NS_PER_BYTE;
        e.at_ns =
            MAX(sender->sending_ns, w.now_ns) + LATENCY_NS + (e.from == CALLER || e.to == CALLER ? w.caller_ns : 0);
        sender->sending_ns = MAX(sender->sending_ns, w.now_ns) + e.port_ns;
    }
    schedule(e);
}

static void pass_port(struct event e)
{
    struct member *receiver = w.nodes[e.to].member;
    e.at_ns = receiver->receiving_ns = MAX(receiver->receiving_ns, w.now_ns) + e.port_ns;
    e.port_ns = 0;
    schedule(e);
}

// The model's arrays are zeros, which don't travel; they count as if they did.
static uint64_t weigh_frame(const struct node *from, const struct node *to, struct slice frame)
{
    struct array_stream one = {.frames = {(uint8_t *)(uintptr_t)frame.data, frame.size, frame.size, false}};
    struct array_message l = {0};
    const bool is_routed = frame.data[WARM_HEAD - 1] == WARM_ROUTED;
    if (!w.garbles && (is_routed || frame.size < 1000)) (void)array_stream_next(&one, &l);
    free(one.message.data);
    const uint64_t data = l.type == MESSAGE_DATA ? l.data.size : 0;
    const uint64_t hidden = l.type == MESSAGE_BLOCK ? l.block.size : data;
    const uint64_t bytes = frame.size + (w.block_ns && !l.bytes.size ? hidden : 0);
    w.messages[l.type]++;
    if (from->member->who.site != to->member->who.site) w.between_sites[l.type] += bytes;
    if (to == &w.nodes[CALLER]) w.to_caller += bytes;
    return bytes;
}

static void break_route(uint32_t from, uint32_t to)
{
    struct node *n = &w.nodes[from];
    struct event e = {w.now_ns + below(MS), .life = n->life, .kind = EVENT_FRAMES, .from = from, .to = from};
    if (n->broken[to]) return;
    n->broken[to] = true;
    assert_true(array_writer_grow(&e.frames, WARM_HEAD + WARM_ROUTE_HEAD));
    write_u32(&e.frames, WARM_ROUTE_HEAD);
    write_u8(&e.frames, WARM_ROUTED);
    write_u64(&e.frames, n->epoch);
    write_u16(&e.frames, (uint16_t)to);
    schedule(e);
}

// Returns the receiver of the first frame, and its size. NODES: it is dropped.
static uint32_t route(uint32_t from, uint32_t channel, struct slice frames, size_t *size)
{
    struct reader r = reader_over(frames.data, frames.size);
    const struct node *n = &w.nodes[from];
    *size = WARM_HEAD + read_u32(&r);
    if (read_u8(&r) != WARM_ROUTED) return channel;
    const uint64_t epoch = read_u64(&r);
    const uint32_t to = read_u16(&r);
    if (epoch != n->epoch || to >= CALLER) return NODES;
    assert_true(n->listed[to] || w.garbles);
    if (!w.nodes[to].is_alive || (w.cut_odds && !below(w.cut_odds))) break_route(from, to);
    return n->broken[to] ? NODES : to;
}

// `channel`: the receiver of frames that aren't routed. True: it has taken some.
static bool transmit(uint32_t from, uint32_t channel, struct array_stream *out)
{
    const struct member *m = w.nodes[from].member;
    const size_t before = array_stream_pending(out).size;
    while (array_stream_pending(out).size) {
        size_t size;
        if (m->sending_ns > w.now_ns + QUEUED_NS) {
            wake(from, m->sending_ns - QUEUED_NS / 2);
            break;
        }
        const uint32_t to = route(from, channel, array_stream_pending(out), &size);
        struct event e = {.kind = EVENT_FRAMES, .from = from, .to = to};
        uint64_t bytes = 0;
        do {
            const struct slice frame = {array_stream_pending(out).data, size};
            if (to < NODES) bytes += weigh_frame(&w.nodes[from], &w.nodes[to], frame);
            if (to < NODES && array_writer_grow(&e.frames, size)) write_bytes(&e.frames, frame.data, size);
            if (to < NODES && frame.data[WARM_HEAD - 1] == WARM_ROUTED)
                memcpy(e.frames.data + e.frames.size - size + WARM_HEAD + 8, &(uint16_t){(uint16_t)from}, 2);
            array_stream_take(out, size);
        } while (bytes < BATCH_BYTES && array_stream_pending(out).size &&
                 route(from, channel, array_stream_pending(out), &size) == to);
        if (to == NODES) continue;
        if (w.garbles && from != CALLER && !below(30))
            e.frames.data[below(MIN(e.frames.size, 50))] ^= (uint8_t)(1 << below(8));
        e.life = w.nodes[to == CALLER ? from : to].life;
        send_frames(e, bytes);
    }
    return array_stream_pending(out).size < before;
}

// ---- holders and keepers ----

static void end_work(struct node *n, int err)
{
    struct array_outcome out = {{(const uint8_t *)&n->total, 8}, .took_ns = n->took_ns + 1000, .why = "it has strayed"};
    n->is_busy = false;
    const bool adds_excess =
        n->member->excess && n->holding.run && n->holding.run->has_totals && !n->holding.totals.size;
    n->total += adds_excess ? n->member->excess : 0;
    n->member->mistakes += adds_excess;
    const struct array_operation *op = n->holding.run;
    if (!err && op && op->is_tallied)
        assert_true(tally_collect(&out.tally, op, TO, op->operands[TO].array->memory.bytes, NULL, NULL));
    array_holding_end_work(&n->holding, err, &out);
}

static void begin_work(struct node *n)
{
    const struct array_operation *op = n->work.op;
    const struct array_operand *o = op->operands;
    const uint64_t count =
        op->code && !w.block_ns ? (uint64_t)n->work.blocks.count * BLOCK_X * BLOCK_Y * o[REPEATS].number : 0;
    n->is_busy = true;
    n->total = 0;
    struct member *m = n->member;
    const bool may_err = op->code && m->wrong_odds && op->launch >= m->wrong_from && op->launch <= m->wrong_until;
    n->error = may_err && !below(m->wrong_odds) ? 1 + (uint64_t)(m - w.members) : 0;
    m->mistakes += n->error > 0;
    if (op->code) w.worked_blocks += n->work.blocks.count;
    if (op->code) m->worked_blocks += n->work.blocks.count;
    n->took_ns = w.block_ns * n->work.blocks.count;
    for (uint32_t k = 0; op->code && m->block_ns && k < n->work.blocks.count; k++)
        n->took_ns += (uint64_t)((double)m->block_ns * (w.weight ? w.weight(array_block_at(&n->work.blocks, k)) : 1));
    n->done_ns = w.now_ns + n->took_ns;
    n->thread_count = n->work.by_elements ? FIBERS : THREADS;
    for (uint64_t k = 0; k < n->thread_count; k++)
        n->threads[k] = (struct thread){.next = count * k / n->thread_count, .end = count * (k + 1) / n->thread_count};
    if (op->kind == ARRAY_FILL) memset(o->array->memory.bytes + o->number, op->byte, op->size);
    if (op->kind == ARRAY_COPY)
        memmove(o->array->memory.bytes + o->number, o[1].array->memory.bytes + o[1].number, op->size);
}

static void go_on_working(uint32_t rank)
{
    struct node *n = &w.nodes[rank];
    const uint64_t salt = w.has_race ? w.leader.counts.rollbacks : n->error;
    bool can_go_on = false, is_done = true;
    for (struct thread *t = n->threads; t < n->threads + n->thread_count; t++) {
        enum thread_end end = THREAD_GOES_ON;
        for (uint64_t steps = t->end ? below(3000) : 0; steps && !end && t->next < t->end; steps--)
            end = step_thread(&n->holding, &n->work, t, salt, &n->total);
        if (end == THREAD_STRAYS) {
            assert_true(n->holding.is_full || n->holding.is_halted || w.garbles);
            end_work(n, MYCEL_FAULT);
            return;
        }
        is_done &= t->next == t->end;
        can_go_on |= t->next < t->end && !end;
    }
    if (n->work.by_elements && !is_done && !can_go_on && !n->holding.requests) {
        array_holding_pick(&n->holding);
        can_go_on = !n->holding.requests;
    }
    if (is_done && w.now_ns >= n->done_ns) end_work(n, MYCEL_OK);
    if (can_go_on || (is_done && n->is_busy))
        wake(rank, w.block_ns || (is_done && n->took_ns) ? n->done_ns : w.now_ns + below(300000));
}

static void drive(uint32_t rank)
{
    struct node *n = &w.nodes[rank];
    struct array_holding *h = &n->holding;
    for (bool goes_on = true; goes_on && n->is_alive;) {
        if (n->keeps) {
            array_keeper_advance(&n->keeper);
            goes_on = transmit(rank, CALLER, &n->keeper.out) && n->keeper.gets.first;
        } else {
            if (n->is_busy) go_on_working(rank);
            wake(rank, array_holding_advance(h, w.now_ns));
            const bool begins = array_holding_begin_work(h, &n->work), was_full = array_stream_is_full(&h->out);
            if (begins) begin_work(n);
            goes_on = (transmit(rank, CALLER, &h->out) && was_full) || begins;
            w.most_held = MAX(w.most_held, h->owned + h->cached + h->twinned);
        }
        if (!w.garbles && (h->failure || n->keeper.has_failed)) fail_msg("rank %u has failed: %s", rank, h->failure);
        if (h->failure || n->keeper.has_failed || n->in.has_failed) kill_node((int)rank, 0);
    }
}

static void add_frames(struct array_stream *s, struct slice frames)
{
    memcpy(array_stream_room(s, frames.size), frames.data, frames.size);
    s->frames.size += frames.size;
}

static void take_roster(struct node *n, struct reader r)
{
    const uint64_t epoch = read_u64(&r);
    if (epoch != n->epoch) {
        memset(n->broken, 0, sizeof n->broken);
        memset(n->listed, 0, sizeof n->listed);
    }
    n->epoch = epoch;
    for (size_t at = WARM_ROUTE_HEAD; at < r.size; at += 32) n->listed[(at - WARM_ROUTE_HEAD) / 32] = r.data[at + 31];
}

static void deliver(const struct event *e)
{
    struct node *n = &w.nodes[e->to];
    struct array_message l;
    if (e->to == CALLER) {
        struct array_stream *in = &w.nodes[e->from].at_leader;
        add_frames(in, (struct slice){e->frames.data, e->frames.size});
        while (array_stream_next(in, &l)) {
            leader_take(&w.leader, e->from, &l, w.now_ns);
            if (w.leader.ranks[e->from].is_garbled && !w.garbles)
                fail_msg("rank %u sent an invalid message of type %d", e->from, l.type);
        }
        if (in->has_failed) lose(e->from);
        return;
    }
    if (n->member->is_mute && !n->keeps) return;
    for (struct reader r = reader_over(e->frames.data, e->frames.size); e->from == CALLER && r.at < r.size;) {
        const uint32_t size = read_u32(&r);
        const uint8_t kind = read_u8(&r);
        if (kind == WARM_ROSTER) take_roster(n, reader_over(r.data + r.at, size));
        if (kind == WARM_NOTE) n->member->notes[r.data[r.at + size - 1]]++;
        r.at += size;
    }
    add_frames(&n->in, (struct slice){e->frames.data, e->frames.size});
    while (array_stream_next(&n->in, &l)) {
        const bool is_new = l.from != ARRAY_LEADER && l.type != MESSAGE_BROKEN && l.from_epoch == w.leader.epoch;
        if (is_new && !w.garbles && (n->epoch != l.from_epoch || !n->listed[l.from]))
            fail_msg("rank %u sent type %d before %u had the roster", l.from, l.type, e->to);
        if (l.type == MESSAGE_EPOCH && l.from == ARRAY_LEADER && n->is_busy) end_work(n, MYCEL_CANCELLED);
        if (n->keeps) array_keeper_take(&n->keeper, &l);
        if (!n->keeps) array_holding_take(&n->holding, &l);
    }
}

static void drive_leader(void)
{
    for (bool goes_on = true; goes_on;) {
        wake(CALLER, leader_advance(&w.leader, w.now_ns));
        goes_on = w.recruits ? run_recruiter() : join_all();
        for (uint32_t rank = 0; rank < w.leader.rank_count; rank++) {
            struct leader_rank *p = &w.leader.ranks[rank];
            const bool was_full = array_stream_is_full(&p->out);
            if (p->state == RANK_DISMISSED) {
                lose(rank);
                goes_on = true;
            }
            if (p->state != RANK_FREE && array_stream_pending(&p->out).size && has_started(rank))
                goes_on |= transmit(CALLER, rank, &p->out) && was_full;
        }
    }
}

// The leader looks at most every 50 microseconds, as if it took all messages that have come meanwhile.
static void tick(void)
{
    struct event e = next_event();
    const uint32_t rank = e.to == CALLER ? e.from : e.to;
    const bool is_current = e.kind == EVENT_WAKE || e.life == w.nodes[rank].life;
    w.now_ns = e.at_ns;
    if (e.port_ns) {
        pass_port(e);
        return;
    }
    if (e.kind == EVENT_LOSS && is_current) lose(e.to);
    if (e.kind == EVENT_FRAMES && is_current && (e.to == CALLER || w.nodes[e.to].is_alive)) deliver(&e);
    free(e.frames.data);
    if (e.kind == EVENT_FRAMES && w.loss_odds && !below(w.loss_odds))
        kill_member(&w.members[below(w.count)], below(below(4) ? 100 * MS : 5000 * MS), w.wipes && below(2));
    if (e.to == CALLER && e.kind == EVENT_WAKE)
        drive_leader();
    else if (e.to == CALLER || e.kind == EVENT_LOSS)
        wake(CALLER, w.now_ns + 50000);
    else
        drive(e.to);
}

static bool has_ended(void)
{
    return w.finished == w.serial || w.failure[0];
}

static void run_until(uint64_t until_ns, bool stops_when_done)
{
    drive_leader();
    while (w.events && w.heap->at_ns < until_ns && !(stops_when_done && has_ended())) tick();
    if (!stops_when_done) w.now_ns = until_ns;
}

static void run_all(void)
{
    run_until(w.now_ns + (w.garbles ? 10000 : 600000) * MS, true);
    if (w.garbles) leader_fail(&w.leader, QUEUE_DROPS, MYCEL_CANCELLED, "a message never came");
    assert_true(w.finished == w.serial || w.failure[0]);
}

#endif
