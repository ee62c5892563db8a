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
    SETBACKS_MOST = 4,
    SEAT_SIZE = 9,
};
#define UNFIT_NS UINT64_C(60000000000)

_Static_assert((int)SPREAD_CANDIDATES_MAX == (int)WARM_RANKS_MAX, "a plan's holders are ranks");

// ---- posts ----

struct leader_post *leader_holder(struct leader *l, uint32_t place)
{
    return &l->posts[l->spread.plan.holders[place]];
}

void leader_tell(struct leader *l, struct leader_post *post, struct array_letter letter)
{
    array_stream_put(&post->out, ARRAY_LEADER, &letter);
    l->has_failed |= post->out.has_failed;
}

void leader_tell_holders(struct leader *l, struct array_letter letter)
{
    for (uint32_t place = 0; place < l->shares.count; place++) leader_tell(l, leader_holder(l, place), letter);
}

bool leader_is_backed_up(struct leader *l)
{
    for (uint32_t place = 0; place < l->shares.count; place++)
        if (array_stream_is_full(&leader_holder(l, place)->out)) return true;
    return false;
}

bool leader_awaits(const struct leader *l, uint32_t rank)
{
    const struct leader_post *p = &l->posts[rank];
    return p->state == POST_READY && !p->keeps && (p->pongs < p->pings || (p->is_listed && p->done < l->steps));
}

static void set_state(struct leader *l, struct leader_post *p, int state)
{
    const uint32_t rank = (uint32_t)(p - l->posts);
    const bool changes = (p->state == POST_READY) != (state == POST_READY);
    p->state = state;
    l->spread.holders[rank].is_ready = state == POST_READY && !p->keeps;
    if (changes && p->keeps) leader_note_keeper(l, rank, state == POST_READY);
    if (changes) l->memory = spread_memory(&l->spread);
    if (p->is_listed && state != POST_READY) leader_roll_back(l), l->losses++;
}

void leader_ping(struct leader *l, struct leader_post *p, struct slice bytes)
{
    if (p->pongs == p->pings) p->heard_ns = l->now_ns;
    l->unsynced += p->is_listed && p->pongs == p->pings;
    p->pinged_ns = l->now_ns;
    leader_tell(l, p, (struct array_letter){LETTER_PING, .ping = {++p->pings}, .bytes = bytes});
}

int leader_join(struct leader *l, const struct leader_member *member, bool keeps)
{
    uint32_t rank = 0;
    while (rank < WARM_RANKS_MAX && l->posts[rank].state != POST_FREE) rank++;
    if (rank == WARM_RANKS_MAX) return -1;
    l->posts[rank] = (struct leader_post){.state = POST_JOINED, .member = *member, .keeps = keeps};
    if (leader_has_outvoted(l, member->id)) l->outvoted_holders++;
    l->spread.count = MAX(l->spread.count, rank + 1);
    leader_tell(l, &l->posts[rank], (struct array_letter){.type = LETTER_HELLO});  // without a call it would be frozen
    return (int)rank;
}

void leader_dismiss(struct leader *l, struct leader_post *post, const char *offence)
{
    post->offence = offence;
    set_state(l, post, POST_DISMISSED);
}

void leader_lose(struct leader *l, uint32_t rank, const char *crash)
{
    struct leader_post *p = &l->posts[rank];
    const bool is_setback = crash && l->pending && (p->is_listed || p->is_garbled);
    char why[ARRAY_WHY_SIZE];
    set_state(l, p, POST_FREE);
    array_stream_free(&p->out);
    if (!is_setback || ++l->setbacks <= SETBACKS_MOST) return;
    snprintf(why, sizeof why, "the arrays' holders were lost %d times without progress; the last: %s %s",
             SETBACKS_MOST + 1, p->member.name, crash);
    leader_fail(l, QUEUE_DROPS, MYCEL_UNREACHABLE, why);
}

void leader_set_away(struct leader *l, uint32_t rank, bool is_away)
{
    struct leader_post *p = &l->posts[rank];
    check(p->keeps);
    if (p->state == (is_away ? POST_READY : POST_AWAY)) set_state(l, p, is_away ? POST_AWAY : POST_READY);
}

// ---- epochs ----

static struct slice write_seats(struct leader *l, uint8_t bytes[ARRAY_HOLDERS_MAX * SEAT_SIZE])
{
    struct spread_seat seats[ARRAY_HOLDERS_MAX];
    struct writer w = writer_over(bytes, (size_t)ARRAY_HOLDERS_MAX * SEAT_SIZE);
    spread_seat_holders(&l->spread, l->site, seats);
    for (uint32_t place = 0; place < l->shares.count; place++) {
        struct leader_post *p = leader_holder(l, place);
        if (!p->is_listed) p->place = place, p->tells_totals = seats[place].tells_totals, p->done = l->steps;
        if (!p->is_listed) p->probed = l->audit.probes;
        write_u16(&w, l->spread.plan.holders[place]);
        write_u16(&w, seats[place].parent);
        write_u8(&w, seats[place].tells_totals);
        write_u32(&w, l->shares.ends[place]);
    }
    return (struct slice){bytes, w.size};
}

static bool belongs_to_epoch(const struct leader *l, const struct leader_post *p)
{
    const bool is_planned = p->place < l->shares.count && l->spread.plan.holders[p->place] == p - l->posts;
    return p->state == POST_READY && (p->keeps || is_planned);
}

void leader_list_posts(struct leader *l)
{
    uint8_t roster[WARM_ROUTE_HEAD + 32 * WARM_RANKS_MAX] = {0}, seat_bytes[ARRAY_HOLDERS_MAX * SEAT_SIZE];
    const struct slice seats = write_seats(l, seat_bytes);
    size_t size = 0;
    for (uint32_t rank = 0; rank < l->spread.count; rank++) {
        if (!belongs_to_epoch(l, &l->posts[rank])) continue;
        size = WARM_ROUTE_HEAD + 32 * (size_t)(rank + 1);
        memcpy(roster + size - 32, l->posts[rank].member.id, 32);
    }
    for (struct leader_post *p = l->posts; p < l->posts + l->spread.count; p++) {
        struct writer head = writer_over(roster, WARM_ROUTE_HEAD);
        if (!belongs_to_epoch(l, p)) continue;
        write_u64(&head, l->epoch);
        write_u16(&head, (uint16_t)(p - l->posts));
        array_stream_frame(&p->out, WARM_ROSTER, (struct slice){roster, size});
        if (!p->is_listed) {
            leader_tell(l, p,
                        (struct array_letter){LETTER_EPOCH, .epoch = {l->epoch, p->place},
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

void leader_unlist_posts(struct leader *l)
{
    for (struct leader_post *p = l->posts; p < l->posts + l->spread.count; p++) {
        if (!p->is_listed) continue;
        p->is_listed = false;
        for (struct leader_read *r; (r = p->reads); free(r)) p->reads = r->next;
        free(p->totals.data);
        p->totals = (struct writer){0};
        p->held = p->received = p->owned = p->room = 0;
        leader_tell(l, p, (struct array_letter){.type = LETTER_EPOCH});
        leader_ping(l, p, (struct slice){0});
        p->fence = p->pings;
        if (!p->keeps) leader_tell(l, p, (struct array_letter){.type = LETTER_MARK});
    }
    l->unsynced = 0;
}

// ---- letters ----

// A short PING measures the round trip, and then long ones the link's rate. The first of these warms up buffers and
// windows, so they are repeated while that is quick.
static bool greet(struct leader *l, struct leader_post *p, const struct array_letter *letter)
{
    static uint8_t probe[PROBE_BYTES];  // zeros; as a constant they would be in the library's file
    struct spread_holder *facts = &l->spread.holders[p - l->posts];
    const double took_ns = (double)(l->now_ns - p->pinged_ns) + 1;
    if (letter->type != (p->state == POST_JOINED ? LETTER_GREETING : LETTER_PONG)) return false;
    if (p->keeps) return set_state(l, p, POST_READY), true;
    if (p->state == POST_JOINED && l->audit.rate && !leader_add_device(l, p)) {
        leader_dismiss(l, p, NULL);
        return true;
    }
    if (p->state == POST_JOINED) {
        *facts = (struct spread_holder){.has_gpu = letter->greeting.has_gpu,
                                        .cores = (uint32_t)MAX(MIN(letter->greeting.cores, 4096), 1),
                                        .memory = MIN(letter->greeting.memory, ARRAY_BYTES_MAX),
                                        .host = p->member.host,
                                        .site = p->member.site};
        facts->speed = facts->cores + (facts->has_gpu ? GPU_CORES : 0);
    } else if (p->state == POST_PINGED) {
        facts->round_trip_ns = took_ns;
    } else {
        facts->round_trip_ns = MIN(facts->round_trip_ns, took_ns);
        const double rate = PROBE_BYTES / MAX(took_ns - facts->round_trip_ns, took_ns / 4);
        facts->bytes_per_ns = MAX(facts->bytes_per_ns, MIN(rate, WINDOW_BYTES / facts->round_trip_ns));
    }
    const bool probes_again = p->state == POST_MEASURED && ++p->probes < PROBES_MOST && took_ns < QUICK_PROBE_NS;
    p->pongs = p->pings;
    set_state(l, p, (int)p->state + !probes_again);
    if (p->state == POST_READY)
        leader_tell(l, p, (struct array_letter){.type = LETTER_MARK});
    else
        leader_ping(l, p, (struct slice){probe, p->state == POST_MEASURED ? sizeof probe : 0});
    return true;
}

// A route may break because its other end is being lost, so the first time only the epoch ends. Keepers stay, since
// their pieces may be the last copies.
static bool take_blame(struct leader *l, struct leader_post *p, const struct array_letter *letter)
{
    if (letter->blame.rank >= WARM_RANKS_MAX) return false;
    struct leader_post *other = &l->posts[letter->blame.rank], *victim = other->keeps ? p : other;
    if (!other->is_listed) return false;
    if (other->keeps && letter->blame.blob) leader_strike_copy(l, (uint32_t)letter->blame.rank, letter->blame.blob);
    leader_roll_back(l);
    l->losses++;
    if ((other->keeps && letter->blame.blob) || ++other->blames < 2 + other->keeps) return true;
    if (victim->keeps)
        victim->full_until_ns = l->now_ns + UNFIT_NS;
    else
        leader_dismiss(l, victim, "can't exchange bytes with another member");
    return true;
}

static bool take_from_ready(struct leader *l, struct leader_post *p, const struct array_letter *letter)
{
    if (letter->type == LETTER_PONG) {
        if (p->pongs == p->pings || letter->pong.serial != ++p->pongs) return false;
        l->unsynced -= p->is_listed && p->pongs == p->pings;
        return true;
    }
    if (p->pongs < p->fence || letter->type == LETTER_MARK) return true;
    if (letter->type == LETTER_BLAME) return p->is_listed && take_blame(l, p, letter);
    if (p->keeps) return leader_take_from_keeper(l, (uint32_t)(p - l->posts), letter);
    return p->is_listed && leader_take_result(l, p, letter);
}

void leader_take(struct leader *l, uint32_t rank, const struct array_letter *letter, uint64_t now_ns)
{
    struct leader_post *p = &l->posts[rank];
    check(p->state != POST_FREE);
    leader_count_time(l, now_ns);
    p->heard_ns = now_ns;
    if (p->state == POST_DISMISSED) return;
    const bool is_valid =
        letter->from == ARRAY_LEADER && (p->state >= POST_READY ? take_from_ready : greet)(l, p, letter);
    p->is_garbled = !is_valid;
    if (!is_valid) leader_dismiss(l, p, "sent an invalid letter");
}
