#include "hip/arrays/leader/roster.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "hip/arrays/leader/audits.h"
#include "hip/arrays/leader/checkpoints.h"
#include "hip/arrays/leader/log.h"
#include "hip/arrays/leader/pieces.h"
#include "hip/arrays/leader/plan.h"
#include "hip/arrays/leader/steps.h"
#include "core/check.h"

enum {
    GPU_CORES = 64,   // that a GPU counts as, until launches have shown more
    GPU_UNITS = 128,  // the multiprocessors of a GPU whose holder doesn't tell them
    GPU_UNITS_MOST = 4096,
    PROBE_BYTES = 512 << 10,
    PROBES_MOST = 4,
    QUICK_PROBE_NS = 20000000,
    WINDOW_BYTES = 1 << 20,  // that a channel has on its way
    SETBACKS_MOST = 4,
    SEAT_SIZE = 9,
};
#define UNFIT_NS UINT64_C(60000000000)

_Static_assert((int)SPREAD_CANDIDATES_MAX == (int)WARM_RANKS_MAX, "a plan's holders are ranks");

// ---- ranks ----

struct leader_rank *leader_holder(struct leader *l, uint32_t place)
{
    return &l->ranks[leader_rank_at(l, place)];
}

static bool names_a_rank(enum array_message_type type)
{
    switch (type) {
    case MESSAGE_FETCH:
    case MESSAGE_SAVE:
    case MESSAGE_LOAD:
    case MESSAGE_SEND:
    case MESSAGE_TAKE:
    case MESSAGE_TWIN:
    case MESSAGE_TRAP: return true;
    default: return false;
    }
}

void leader_tell(struct leader *l, struct leader_rank *p, struct array_message message)
{
    check(!l->unsynced || !names_a_rank(message.type));  // the invariant
    array_stream_put(&p->out, ARRAY_LEADER, &message);
    l->has_failed |= p->out.has_failed;
}

void leader_tell_holders(struct leader *l, struct array_message message)
{
    for (uint32_t place = 0; place < leader_places(l); place++) leader_tell(l, leader_holder(l, place), message);
}

bool leader_is_backed_up(struct leader *l)
{
    for (uint32_t place = 0; place < leader_places(l); place++)
        if (array_stream_is_full(&leader_holder(l, place)->out)) return true;
    return false;
}

bool leader_awaits(const struct leader *l, uint32_t rank)
{
    const struct leader_rank *p = &l->ranks[rank];
    const bool owes_message = p->pongs < p->pings || (p->is_listed && p->done < leader_last_step(l));
    return p->state == RANK_READY && !p->keeps && owes_message;
}

static void set_state(struct leader *l, struct leader_rank *p, int state)
{
    const uint32_t rank = (uint32_t)(p - l->ranks);
    const bool changes = (p->state == RANK_READY) != (state == RANK_READY);
    p->state = state;
    leader_set_ready(l, rank, state == RANK_READY && !p->keeps);
    if (changes && p->keeps) leader_note_keeper(l, rank, state == RANK_READY);
    if (p->is_listed && state != RANK_READY) {
        leader_roll_back(l);
        leader_note_loss(l);
    }
}

void leader_ping(struct leader *l, struct leader_rank *p, struct slice bytes)
{
    if (p->pongs == p->pings) p->heard_ns = l->now_ns;
    l->unsynced += p->is_listed && p->pongs == p->pings;
    p->pinged_ns = l->now_ns;
    leader_tell(l, p, (struct array_message){MESSAGE_PING, .ping = {++p->pings}, .bytes = bytes});
}

int leader_join(struct leader *l, const struct leader_member *member, bool keeps)
{
    uint32_t rank = 0;
    while (rank < WARM_RANKS_MAX && l->ranks[rank].state != RANK_FREE) rank++;
    if (rank == WARM_RANKS_MAX) return -1;
    l->ranks[rank] = (struct leader_rank){.state = RANK_JOINED, .member = *member, .keeps = keeps};
    leader_screen_member(l, member->id);
    l->rank_count = MAX(l->rank_count, rank + 1);
    leader_tell(l, &l->ranks[rank],
                (struct array_message){.type = MESSAGE_HELLO});  // without a call it would be frozen
    return (int)rank;
}

void leader_dismiss(struct leader *l, struct leader_rank *p, const char *offence)
{
    p->offence = offence;
    set_state(l, p, RANK_DISMISSED);
}

void leader_lose(struct leader *l, uint32_t rank, const char *crash)
{
    struct leader_rank *p = &l->ranks[rank];
    const bool is_setback = crash && leader_log_pending(l) && (p->is_listed || p->is_garbled);
    char why[ARRAY_WHY_SIZE];
    set_state(l, p, RANK_FREE);
    array_stream_free(&p->out);
    if (!is_setback || ++l->setbacks <= SETBACKS_MOST) return;
    snprintf(why, sizeof why, "the arrays' holders were lost %d times without progress; the last: %s %s",
             SETBACKS_MOST + 1, p->member.name, crash);
    leader_fail(l, QUEUE_DROPS, MYCEL_UNREACHABLE, why);
}

void leader_set_away(struct leader *l, uint32_t rank, bool is_away)
{
    struct leader_rank *p = &l->ranks[rank];
    check(p->keeps);
    if (p->state == (is_away ? RANK_READY : RANK_AWAY)) set_state(l, p, is_away ? RANK_AWAY : RANK_READY);
}

// ---- epochs ----

static struct slice write_seats(struct leader *l, uint8_t bytes[ARRAY_HOLDERS_MAX * SEAT_SIZE])
{
    struct spread_seat seats[ARRAY_HOLDERS_MAX];
    struct writer w = writer_over(bytes, (size_t)ARRAY_HOLDERS_MAX * SEAT_SIZE);
    spread_seat_holders(leader_spread(l), l->site, seats);
    for (uint32_t place = 0; place < leader_places(l); place++) {
        struct leader_rank *p = leader_holder(l, place);
        if (!p->is_listed) {
            p->place = place;
            p->tells_totals = seats[place].tells_totals;
            p->done = leader_last_step(l);
            p->probed = leader_probe_count(l);
        }
        write_u16(&w, (uint16_t)leader_rank_at(l, place));
        write_u16(&w, seats[place].parent);
        write_u8(&w, seats[place].tells_totals);
        write_u32(&w, leader_shares(l)->ends[place]);
    }
    return (struct slice){bytes, w.size};
}

static bool belongs_to_epoch(const struct leader *l, const struct leader_rank *p)
{
    const bool is_planned = p->place < leader_places(l) && leader_spread(l)->plan.holders[p->place] == p - l->ranks;
    return p->state == RANK_READY && (p->keeps || is_planned);
}

void leader_list_ranks(struct leader *l)
{
    uint8_t roster[WARM_ROUTE_HEAD + 32 * WARM_RANKS_MAX] = {0}, seat_bytes[ARRAY_HOLDERS_MAX * SEAT_SIZE];
    const struct slice seats = write_seats(l, seat_bytes);
    size_t size = 0;
    for (uint32_t rank = 0; rank < l->rank_count; rank++) {
        if (!belongs_to_epoch(l, &l->ranks[rank])) continue;
        size = WARM_ROUTE_HEAD + 32 * (size_t)(rank + 1);
        memcpy(roster + size - 32, l->ranks[rank].member.id, 32);
    }
    for (struct leader_rank *p = l->ranks; p < l->ranks + l->rank_count; p++) {
        struct writer head = writer_over(roster, WARM_ROUTE_HEAD);
        if (!belongs_to_epoch(l, p)) continue;
        write_u64(&head, l->epoch);
        write_u16(&head, (uint16_t)(p - l->ranks));
        array_stream_frame(&p->out, WARM_ROSTER, (struct slice){roster, size});
        if (!p->is_listed) {
            leader_tell(l, p,
                        (struct array_message){MESSAGE_EPOCH, .epoch = {l->epoch, p->place},
                                               .bytes = p->keeps ? (struct slice){0} : seats});
            l->unsynced += p->pongs < p->pings;
            p->fence = p->pings + 1;
            p->is_listed = true;
            p->needs_list |= p->keeps;
        }
        leader_ping(l, p, (struct slice){0});
    }
    l->has_unlisted_keeper = false;
}

void leader_unlist_ranks(struct leader *l)
{
    for (struct leader_rank *p = l->ranks; p < l->ranks + l->rank_count; p++) {
        if (!p->is_listed) continue;
        p->is_listed = false;
        for (struct leader_read *r; (r = p->reads); free(r)) p->reads = r->next;
        free(p->totals.data);
        free(p->tally.data);
        p->totals = p->tally = (struct writer){0};
        p->held = p->received = p->owned = p->room = 0;
        leader_tell(l, p, (struct array_message){.type = MESSAGE_EPOCH});
        leader_ping(l, p, (struct slice){0});
        p->fence = p->pings;
        if (!p->keeps) leader_tell(l, p, (struct array_message){.type = MESSAGE_MARK});
    }
    l->unsynced = 0;
}

// ---- messages ----

// A short PING measures the round trip, and then long ones the link's rate. The first of these warms up buffers and
// windows, so they are repeated while that is quick.
static bool greet(struct leader *l, struct leader_rank *p, const struct array_message *message)
{
    static uint8_t probe[PROBE_BYTES];  // zeros; as a constant they would be in the library's file
    const uint32_t rank = (uint32_t)(p - l->ranks);
    struct spread_holder facts = leader_spread(l)->holders[rank];
    const double took_ns = (double)(l->now_ns - p->pinged_ns) + 1;
    if (message->type != (p->state == RANK_JOINED ? MESSAGE_GREETING : MESSAGE_PONG)) return false;
    if (p->keeps) {
        set_state(l, p, RANK_READY);
        return true;
    }
    if (p->state == RANK_JOINED && l->audit_rate && !leader_add_device(l, p)) {
        leader_dismiss(l, p, NULL);
        return true;
    }
    if (p->state == RANK_JOINED) {
        facts = (struct spread_holder){.has_gpu = message->greeting.has_gpu,
                                       .cores = (uint32_t)MAX(MIN(message->greeting.cores, 4096), 1),
                                       .memory = MIN(message->greeting.memory, ARRAY_BYTES_MAX),
                                       .host = p->member.host,
                                       .site = p->member.site};
        facts.speed = facts.cores + (facts.has_gpu ? GPU_CORES : 0);
        struct reader units = reader_over(message->bytes.data, message->bytes.size);
        const uint64_t told = array_number_read(&units);
        facts.gpu_units = told > 1 ? (uint32_t)MIN(told, GPU_UNITS_MOST) : GPU_UNITS;
    } else if (p->state == RANK_PINGED) {
        facts.round_trip_ns = took_ns;
    } else {
        facts.round_trip_ns = MIN(facts.round_trip_ns, took_ns);
        const double rate = PROBE_BYTES / MAX(took_ns - facts.round_trip_ns, took_ns / 4);
        facts.bytes_per_ns = MAX(facts.bytes_per_ns, MIN(rate, WINDOW_BYTES / facts.round_trip_ns));
    }
    leader_set_candidate(l, rank, facts);
    const bool probes_again = p->state == RANK_MEASURED && ++p->probes < PROBES_MOST && took_ns < QUICK_PROBE_NS;
    p->pongs = p->pings;
    set_state(l, p, (int)p->state + !probes_again);
    if (p->state == RANK_READY)
        leader_tell(l, p, (struct array_message){.type = MESSAGE_MARK});
    else
        leader_ping(l, p, (struct slice){probe, p->state == RANK_MEASURED ? sizeof probe : 0});
    return true;
}

// A route may break because its other end is being lost, so the first time only the epoch ends. Keepers stay, since
// their pieces may be the last copies.
static bool take_blame(struct leader *l, struct leader_rank *p, const struct array_message *message)
{
    if (message->blame.rank >= WARM_RANKS_MAX) return false;
    struct leader_rank *other = &l->ranks[message->blame.rank], *victim = other->keeps ? p : other;
    if (!other->is_listed) return false;
    if (other->keeps && message->blame.blob) leader_strike_copy(l, (uint32_t)message->blame.rank, message->blame.blob);
    leader_roll_back(l);
    leader_note_loss(l);
    if ((other->keeps && message->blame.blob) || ++other->blames < 2 + other->keeps) return true;
    if (victim->keeps)
        victim->full_until_ns = l->now_ns + UNFIT_NS;
    else
        leader_dismiss(l, victim, "can't exchange bytes with another member");
    return true;
}

static bool take_from_ready(struct leader *l, struct leader_rank *p, const struct array_message *message)
{
    if (message->type == MESSAGE_PONG) {
        if (p->pongs == p->pings || message->pong.serial != ++p->pongs) return false;
        l->unsynced -= p->is_listed && p->pongs == p->pings;
        return true;
    }
    if (p->pongs < p->fence || message->type == MESSAGE_MARK) return true;
    if (message->type == MESSAGE_BLAME) return p->is_listed && take_blame(l, p, message);
    if (p->keeps) return leader_take_from_keeper(l, (uint32_t)(p - l->ranks), message);
    return p->is_listed && leader_take_result(l, p, message);
}

void leader_take(struct leader *l, uint32_t rank, const struct array_message *message, uint64_t now_ns)
{
    struct leader_rank *p = &l->ranks[rank];
    check(p->state != RANK_FREE);
    leader_count_time(l, now_ns);
    p->heard_ns = now_ns;
    if (p->state == RANK_DISMISSED) return;
    const bool is_valid =
        message->from == ARRAY_LEADER && (p->state >= RANK_READY ? take_from_ready : greet)(l, p, message);
    p->is_garbled = !is_valid;
    if (!is_valid) leader_dismiss(l, p, "sent an invalid message");
}
