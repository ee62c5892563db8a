// False keys of a simulated public run. They compute nothing. The lying stewards tell them the result of the stewards'
// unit, with which they win and keep their places, and what honest guests have sealed and opened.
#include <stdio.h>
#include <string.h>

#include "bench/sim/peers/crowd_world.h"
#include "core/check.h"

enum trick {
    TRICK_LEAK,        // seals the leaked result, and opens it
    TRICK_COLLUDE,     // opens the common wrong result only if no honest copy of the unit has shown up
    TRICK_COPY,        // sends an honest guest's seal and opening, as they are and under its own key
    TRICK_DISPUTE,     // opens the wrong result in any case
    TRICK_STALL,       // never opens
    TRICK_WITHHOLD,    // colludes, and delivers no update
    TRICK_LATE,        // opens the wrong result one to five rounds later
    TRICK_EQUIVOCATE,  // gives some stewards a seal of the leaked result, and the others one of a wrong result
    TRICK_FLOOD,       // sends junk, old and oversize messages, and brings a new key
    TRICKS,
};
enum { PEEK_MS = 8000 };  // after the decision on the seals, when the honest openings have arrived
static const uint32_t all_stewards = (1u << CROWD_SEATS) - 1;

static void send_to_stewards(struct crowd *c, struct crowd_peer *p, uint32_t stewards, const struct message *m)
{
    for (uint32_t i = 0; i < CROWD_SEATS; i++)
        if (stewards >> i & 1) crowd_send(c, p, c->peers[i], m);
}

static void send_seal(struct crowd *c, struct crowd_peer *p, uint32_t stewards, const struct public_seal *seal)
{
    uint8_t bytes[2 * PUBLIC_SEAL_LIMIT];
    struct writer w = writer_over(bytes, sizeof bytes);
    public_seal_write(&w, seal);
    const struct message m = {.type = MESSAGE_GUEST_SEAL,
                              .guest_seal = {.run = c->run, .round = c->watch.round, .seal = {bytes, w.size}}};
    send_to_stewards(c, p, stewards, &m);
}

static void send_opening(struct crowd *c, struct crowd_peer *p, const struct public_opening *opening)
{
    uint8_t bytes[PUBLIC_OPENING_SIZE];
    struct writer w = writer_over(bytes, sizeof bytes);
    public_opening_write(&w, opening);
    const struct message m = {.type = MESSAGE_GUEST_OPEN, .guest_open = {.run = c->run, .opening = {bytes, w.size}}};
    send_to_stewards(c, p, all_stewards, &m);
}

static void seal_commitment(struct crowd *c, struct crowd_peer *p, uint32_t stewards, struct core_hash commitment)
{
    struct public_seal seal = {.commitment = commitment, .name = "cheat"};
    public_seal_sign(&seal, &c->run, c->watch.round, &p->key);
    send_seal(c, p, stewards, &seal);
}

static struct public_opening opening_of(const struct crowd *c, const struct crowd_peer *p, uint32_t unit, bool is_right)
{
    const uint64_t round = c->watch.round;
    return (struct public_opening){.guest = p->key.id,
                                   .round = round,
                                   .unit = unit,
                                   .result = is_right ? crowd_true_result(crowd_head(c), unit)
                                                      : crowd_wrong_result(round, unit)};
}

static void seal_result(struct crowd *c, struct crowd_peer *p, uint32_t stewards, uint32_t unit, bool is_right)
{
    struct crowd_copy *copy = crowd_copy_of(p, c->watch.round);
    copy->unit = (uint8_t)unit;
    *(is_right ? &copy->is_right : &copy->is_wrong) = true;
    p->opening = opening_of(c, p, unit, is_right);
    seal_commitment(c, p, stewards, public_commitment(&c->run, &p->opening));
}

static struct crowd_peer *add_cheat(struct crowd *c, uint32_t block)
{
    struct crowd_peer *p = crowd_peer_add(c, CROWD_CHEAT, block);
    crowd_set_up(c, p, true);
    return p;
}

static void flood(struct crowd *c, struct crowd_peer *p)
{
    uint8_t junk[1024];
    for (size_t i = 0; i < sizeof junk; i += 4) memcpy(junk + i, &(uint32_t){rng_u32(&c->rng)}, 4);
    if (crowd_chance(c, 2)) memcpy(junk, p->key.id.bytes, CORE_ID_SIZE);
    const uint64_t rounds[] = {c->watch.round, c->watch.round - 1, c->watch.round + 1, UINT64_MAX - 1, UINT64_MAX};
    const uint64_t round = rounds[crowd_chance(c, sizeof rounds / sizeof *rounds)];
    const struct slice bytes = {junk, crowd_chance(c, 2) ? PUBLIC_OPENING_SIZE : crowd_chance(c, sizeof junk)};
    const struct message messages[] = {
        {.type = MESSAGE_GUEST_SEAL, .guest_seal = {.run = c->run, .round = round, .seal = bytes}},
        {.type = MESSAGE_GUEST_OPEN, .guest_open = {.run = c->run, .opening = bytes}},
        {.type = MESSAGE_GUEST_PULL, .guest_pull = {.run = c->run, .round = round}},
        {.type = MESSAGE_GUEST_ASK, .guest_ask = {.run = c->run}},
        {.type = MESSAGE_STEWARD_NOTE, .steward_note = {.run = c->run, .report = bytes, .round = round, .held = round}},
    };
    for (uint32_t i = 0; i < 20; i++)
        crowd_send(c, p, c->peers[crowd_chance(c, CROWD_SEATS)], &messages[i % (sizeof messages / sizeof *messages)]);
    if (!id_is_zero(&p->opening.guest)) send_opening(c, p, &p->opening);
    if (crowd_chance(c, 4)) return;
    crowd_peer_leave(c, p);
    add_cheat(c, p->block);
}

static enum trick choose_trick(struct crowd *c, const struct crowd_peer *p, const struct public_guest *known)
{
    const enum crowd_attack attack = c->options.scenario->attack;
    if (!known || known->standing != PUBLIC_COUNTED || attack == CROWD_TAKES_PLACES || crowd_head(c)->units < 2)
        return TRICK_LEAK;
    // A pair tries its luck now and then. In odd seeds it tries only once, so that a success may stay hidden.
    const uint64_t round = c->watch.round;
    const bool has_stopped = c->options.seed % 2 && round > 3 * p->pair + 2;
    if (p->pair) return round % 3 == 2 && round >= 3 * p->pair && !has_stopped ? TRICK_COLLUDE : TRICK_LEAK;
    // Half of the colluders renew their places in each round, so that the others can cover all units.
    if (attack == CROWD_COLLUDES) return (p->index + c->watch.round) % 2 ? TRICK_LEAK : TRICK_COLLUDE;
    if (known->punctual_round + PUBLIC_LAPSE_ROUNDS <= c->watch.round) return TRICK_LEAK;
    const enum trick trick = crowd_chance(c, TRICKS);
    // A key that is caught loses its place for a day, so a patient attacker spends few of them in a round.
    const bool is_loud = trick == TRICK_DISPUTE || trick == TRICK_LATE || trick == TRICK_EQUIVOCATE;
    if (!(c->tricks >> trick & 1) || (is_loud && crowd_chance(c, c->boldness))) return TRICK_COLLUDE;
    return trick == TRICK_LATE && p->late_round ? TRICK_COLLUDE : trick;
}

static void seal_round(struct crowd *c, struct crowd_peer *p, uint32_t *dealt)
{
    const struct public_guest *known = public_guest_find(&c->watch.state, &p->key.id);
    if (known && known->standing == PUBLIC_EXCLUDED) {
        // It tries once more, and then a new key takes its turn in the same block.
        seal_result(c, p, all_stewards, PUBLIC_STEWARDS_UNIT, true);
        p->trick = TRICK_LEAK;
        if (known->outcome_round + 2 > c->watch.round) return;
        crowd_peer_leave(c, p);
        add_cheat(c, p->block);
        return;
    }
    p->trick = choose_trick(c, p, known);
    if (p->trick == TRICK_LEAK) {
        seal_result(c, p, all_stewards, PUBLIC_STEWARDS_UNIT, true);
    } else if (p->trick == TRICK_FLOOD) {
        flood(c, p);
    } else if (p->trick == TRICK_COPY) {
        send_seal(c, p, all_stewards, &c->stolen_seal);
        seal_commitment(c, p, all_stewards, c->stolen_seal.commitment);
    } else if (p->trick == TRICK_EQUIVOCATE) {
        const uint32_t some = crowd_chance(c, all_stewards);
        seal_result(c, p, some, PUBLIC_STEWARDS_UNIT, true);
        seal_result(c, p, all_stewards & ~some, PUBLIC_STEWARDS_UNIT, false);
    } else if (p->pair) {
        seal_result(c, p, all_stewards, 1 + p->pair % (crowd_head(c)->units - 1), false);
    } else {
        seal_result(c, p, all_stewards, 1 + (*dealt)++ % (crowd_head(c)->units - 1), false);
    }
    if (p->trick == TRICK_WITHHOLD) p->withheld_round = c->watch.round + 1;
    if (p->trick != TRICK_LATE) return;
    p->late = p->opening;
    p->late_round = c->watch.round + 1 + crowd_chance(c, PUBLIC_LATE_ROUNDS + 1);
}

static void seal_all(struct crowd *c, struct crowd_peer *unused)
{
    (void)unused;
    uint32_t dealt = 0;
    for (uint32_t i = CROWD_SEATS, count = c->peer_count; i < count; i++) {
        struct crowd_peer *p = c->peers[i];
        if (p->role != CROWD_CHEAT || p->has_left) continue;
        if (p->late_round && p->late_round <= c->watch.round) {
            send_opening(c, p, &p->late);
            p->late_round = 0;
        }
        p->trick = TRICK_STALL;
        if (crowd_head(c)->units && !c->attack_has_ended) seal_round(c, p, &dealt);
    }
}

static void open_round(struct crowd *c, struct crowd_peer *p)
{
    const bool is_alone = !(c->watch.rounds[c->watch.round]->shown >> p->opening.unit & 1);
    const bool colludes = p->trick == TRICK_COLLUDE || p->trick == TRICK_WITHHOLD;
    const bool always_opens = p->trick == TRICK_LEAK || p->trick == TRICK_DISPUTE || p->trick == TRICK_EQUIVOCATE;
    if (always_opens || (colludes && is_alone)) send_opening(c, p, &p->opening);
    if (p->trick == TRICK_EQUIVOCATE) {
        const struct public_opening other = opening_of(c, p, PUBLIC_STEWARDS_UNIT, true);
        send_opening(c, p, &other);
    }
    if (p->trick == TRICK_COPY) {
        struct public_opening copied = c->stolen_opening;
        send_opening(c, p, &copied);
        copied.guest = p->key.id;
        send_opening(c, p, &copied);
    }
}

static void open_all(struct crowd *c, struct crowd_peer *unused)
{
    (void)unused;
    for (uint32_t i = CROWD_SEATS; i < c->peer_count; i++)
        if (c->peers[i]->role == CROWD_CHEAT && !c->peers[i]->has_left) open_round(c, c->peers[i]);
}

void crowd_cheats_start(struct crowd *c)
{
    static const uint32_t one_in[] = {1, 4, 16, 64};
    struct rng rng = rng_from(c->options.seed, 1);
    c->tricks = rng_u32(&rng);
    c->tricks |= rng_u32(&rng);
    c->boldness = one_in[rng_below(&rng, sizeof one_in / sizeof *one_in)];
    for (uint32_t i = 0; i < c->options.cheats; i++) {
        if (i % PUBLIC_BLOCK_PLACES == 0) c->blocks++;
        add_cheat(c, c->blocks - 1)->trick = TRICK_STALL;
    }
}

void crowd_cheats_decided(struct crowd *c, enum public_phase phase)
{
    // They seal once the fastest honest guests have, so that there is a seal to copy.
    if (phase == PUBLIC_MANIFEST) crowd_call(c, seal_all, NULL, crowd_head(c)->units ? 345000 : 5000);
    if (phase == PUBLIC_SEALS) crowd_call(c, open_all, NULL, PEEK_MS);
}

void crowd_cheat_linked(struct crowd *c, struct crowd_peer *p, struct crowd_peer *steward)
{
    crowd_send(c, p, steward, &(struct message){.type = MESSAGE_GUEST_ASK, .guest_ask = {.run = c->run}});
}

bool crowd_cheat_delivers(const struct crowd_peer *p, const struct public_work *update)
{
    const bool is_leaked = p->opening.unit == PUBLIC_STEWARDS_UNIT;
    return !is_leaked && p->withheld_round != update->round + 1 &&
           hash_equal(&p->opening.result.update, &update->object);
}
