// Audits by decided cuts alone: every kind of wrong unit and of wrong auditor is found and named, as often as the
// formula says, and nobody honest leaves, whoever is silent or lies below a quorum. These runs have the rules of 1.8,
// as stored ones do; judgement.c tests those of new runs.
#include "runs/train/audit.h"

#include "unit_test.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "core/philox.h"

enum { MEMBERS = 7, QUORUM = 4, BAD = 3, VALUE_SIZE = MEMBERS * (COMMIT_LIMIT + 4) + 200 };

enum wrong { WRONG_UPDATE, WRONG_LOSS, WRONG_TRACE, LAZY_AUDITOR, FALSE_ACCUSER, HONEST };

struct world {
    struct core_key keys[MEMBERS];
    struct core_hash run;
    struct manifest m;
    struct audits audits;
    struct run_spec spec;
    uint8_t *bytes;
    const struct commit *again;  // its author says that, whatever is drawn
};

// ---- toy units ----

static struct core_hash number_hash(uint64_t a, uint64_t b, uint64_t c)
{
    const uint64_t all[3] = {a, b, c};
    return hash_bytes(all, sizeof all);
}

static struct commit unit_of(const struct world *w, uint64_t round, uint32_t slot)
{
    struct commit c = {.run = w->run, .round = round, .slot = slot, .tokens = 64, .weight = 8, .fresh = true};
    c.shard_count = 1;
    c.phase = COMMIT_ACKNOWLEDGED;
    c.update_root = number_hash(round, slot, 1);
    c.shards[0] = number_hash(round, slot, 2);
    c.state_out = number_hash(round, slot, 3);
    c.loss = 2 + c.update_root.bytes[0] / 256.0;
    return c;
}

// The member's word for the present attempt, as the draw has it.
static struct commit word_of(const struct world *w, uint32_t attempt, uint32_t slot, enum wrong wrong)
{
    const struct core_hash secret = audit_secret(&w->keys[slot], &w->run, w->m.round);
    struct audit_unit unit;
    struct commit c;
    if (audits_due(&w->audits, &w->m, attempt, slot, &secret, &unit)) {
        c = unit_of(w, w->m.round - 1 - unit.late, unit.slot);
        c.round = w->m.round;
        c.slot = slot;
        commit_audits(&c, &unit);
        if (wrong == LAZY_AUDITOR) c.state_out = number_hash(9, 9, 9);
        if (wrong == FALSE_ACCUSER) c.update_root.bytes[0] ^= 1;
    } else {
        c = unit_of(w, w->m.round, slot);
        c.state_out = hash_bytes(c.state_out.bytes, sizeof c.state_out.bytes);
        if (wrong == WRONG_UPDATE) c.update_root.bytes[9] ^= 1;
        if (wrong == WRONG_LOSS) c.loss /= 2;
        if (wrong == WRONG_TRACE) c.state_out.bytes[0] ^= 1;
    }
    c.attempt = attempt;
    c.state_in = secret;
    return c;
}

// A cut of all but `silent`; member BAD is wrong in that way. What is summed.
static uint64_t decide(struct world *w, uint32_t attempt, uint64_t silent, enum wrong wrong)
{
    struct cut cut = {.run = w->run, .round = w->m.round, .attempt = attempt}, read;
    uint8_t commits[MEMBERS][COMMIT_LIMIT];
    for (uint32_t slot = 0; slot < MEMBERS; slot++) {
        if (silent >> slot & 1 || run_members_slot(w->m.members, w->m.member_count, slot) == UINT32_MAX) continue;
        const bool again = !attempt && w->again && w->again->slot == slot;
        struct commit c = again ? *w->again : word_of(w, attempt, slot, slot == BAD ? wrong : HONEST);
        struct writer writer = writer_over(commits[slot], COMMIT_LIMIT);
        commit_encode(&writer, &c, &w->keys[slot]);
        c.trainer = w->keys[slot].id;
        assert_true(audits_allow(&w->audits, &w->m, &c));
        c.shards[0].bytes[0] ^= 1;  // an auditor names whom it drew
        assert_int_equal(audits_allow(&w->audits, &w->m, &c), c.tokens > 0);
        c.state_in.bytes[3] ^= 1;
        const bool known = !hash_is_zero(&w->audits.shown[slot].secret);
        if (w->m.round % AUDIT_CHAIN > 1 && !silent && known) assert_false(audits_allow(&w->audits, &w->m, &c));
        cut.commits[cut.count++] = (struct slice){commits[slot], writer.size};
    }
    struct writer writer = writer_over(w->bytes, VALUE_SIZE);
    cut_encode(&writer, &cut);
    assert_int_equal(cut_decode((struct slice){w->bytes, writer.size}, &read), CORE_ERR_OK);
    return audits_cut(&w->audits, &w->m, &read);
}

// All tests go on from what was written of the rounds so far, as a peer does that comes back.
static void read_again(struct world *w)
{
    static uint8_t bytes[AUDITS_LIMIT];
    struct writer writer = writer_over(bytes, sizeof bytes);
    audits_write(&writer, &w->audits);
    assert_false(writer.overflowed);
    for (size_t size = 0; size < writer.size; size += 97) {
        struct reader cut = reader_over(bytes, size);
        audits_open(&w->audits, &w->spec);
        assert_int_equal(audits_read(&cut, &w->audits), CORE_ERR_MALFORMED);
    }
    struct reader reader = reader_over(bytes, writer.size);
    audits_open(&w->audits, &w->spec);
    assert_int_equal(audits_read(&reader, &w->audits), CORE_ERR_OK);
    assert_true(reader_finished(&reader));
}

static void next_round(struct world *w, uint64_t absent)
{
    w->m.cut = number_hash(w->m.round, 7, 7);
    w->m.round++;
    for (uint32_t i = 0; i < MEMBERS; i++) w->m.members[i].fresh = absent >> i & 1;
    audits_enter(&w->audits, &w->m);
    read_again(w);
}

static void begin(struct world *w, uint32_t rate)
{
    w->spec.audit_rate = rate;
    w->m = (struct manifest){.run = w->run, .member_count = MEMBERS};
    for (uint32_t i = 0; i < MEMBERS; i++)
        w->m.members[i] = (struct run_member){.id = w->keys[i].id, .slot = i, .fresh = true};
    audits_open(&w->audits, &w->spec);
    audits_enter(&w->audits, &w->m);
}

static int open_world(void **state)
{
    struct world *w = *state = calloc(1, sizeof *w);
    if (sign_start() || !(w->bytes = malloc(VALUE_SIZE))) return 1;
    w->run = hash_bytes("run", 3);
    for (uint32_t i = 0; i < MEMBERS; i++) w->keys[i] = sign_key_from_seed((uint8_t[CORE_SEED_SIZE]){(uint8_t)(i + 1)});
    return 0;
}

static int close_world(void **state)
{
    free(((struct world *)*state)->bytes);
    free(*state);
    return 0;
}

// ---- tests ----

static void secrets_are_a_chain(void **state)
{
    const struct world *w = *state;
    const uint64_t last = AUDIT_CHAIN - 1;
    struct core_hash s[4];
    for (uint32_t i = 0; i < 4; i++) s[i] = audit_secret(&w->keys[0], &w->run, last - 3 + i);
    assert_true(audit_secret_holds(&s[0], last - 3, &s[3], last) &&
                audit_secret_holds(&s[1], last - 2, &s[1], last - 2));
    assert_false(audit_secret_holds(&s[0], last - 3, &s[3], last - 1));
    assert_false(audit_secret_holds(&s[3], last, &s[2], last - 1));
    const struct core_hash other = audit_secret(&w->keys[1], &w->run, last),
                           next = audit_secret(&w->keys[0], &w->run, last + 1);
    assert_false(audit_secret_holds(&s[0], last - 3, &other, last));
    assert_true(audit_secret_holds(&s[3], last, &next, last + 1));  // a new chain
}

static void draws_follow_the_formula(void **state)
{
    const struct world *w = *state;
    enum { ROUNDS = 2000, RATE = RUN_AUDIT_RATE };
    const double rate = (double)RATE / RUN_AUDIT_UNIT, one = 1 - pow(1 - rate / (MEMBERS - 1), MEMBERS - 1);
    uint32_t words = 0, looked_at = 0, slot;
    for (uint64_t round = 1; round <= ROUNDS; round++) {
        const struct core_hash cut = number_hash(round, 1, 1);
        bool seen = false;
        for (uint32_t i = 0; i < MEMBERS; i++) {
            const struct core_hash secret = number_hash(round, i, 2);
            if (!audit_drawn(&secret, &cut, (1 << MEMBERS) - 1, i, RATE, &slot)) continue;
            assert_true(slot < MEMBERS && slot != i);
            words++;
            seen |= slot == BAD;
        }
        looked_at += seen;
    }
    const double expected = rate * ROUNDS * MEMBERS;
    assert_true(fabs(words - expected) < 3 * sqrt(expected * (1 - rate)));
    assert_true(fabs(looked_at - one * ROUNDS) < 3 * sqrt(one * (1 - one) * ROUNDS));
    assert_false(audit_drawn(&w->run, &w->run, 2, 1, RUN_AUDIT_UNIT, &slot));  // nobody else has done anything
}

// At a rate of 50 %: rounds until the member that is wrong in this way is named, alone; 0: never.
static uint64_t rounds_to_find(struct world *w, enum wrong wrong)
{
    begin(w, RUN_AUDIT_UNIT / 2);
    for (uint32_t round = 0; round < 60; round++) {
        uint32_t attempt = 0;
        while (!decide(w, attempt, 0, wrong)) assert_true(++attempt < 3);
        if (w->audits.found_count) {
            assert_int_equal(w->audits.found_count, 1);
            assert_true(audits_found(&w->audits, &w->keys[BAD].id));
            return round;
        }
        next_round(w, 0);
    }
    return 0;
}

static void each_kind_of_wrong_is_found(void **state)
{
    for (enum wrong wrong = 0; wrong < HONEST; wrong++)
        if (!rounds_to_find(*state, wrong)) fail_msg("kind %d is never found", (int)wrong);
    assert_int_equal(rounds_to_find(*state, HONEST), 0);
}

// However seldom members audit, who had no word in any cut does so first, and only then.
static void newcomers_audit_first(void **state)
{
    struct world *w = *state;
    const uint32_t late = MEMBERS - 1;
    struct audit_unit unit;
    begin(w, 1);
    for (uint32_t round = 0; round < 6; round++) {
        const struct core_hash secret = audit_secret(&w->keys[late], &w->run, round);
        const bool first = round > 0 && round < 4;
        assert_int_equal(audits_due(&w->audits, &w->m, 0, late, &secret, &unit), first);
        if (first) assert_true(unit.slot < late && unit.late == 0);
        assert_true(decide(w, 0, round < 3 ? 1 << late : 0, HONEST));
        next_round(w, round < 3 ? 1 << late : 0);
    }
}

// Members that were drawn for BAD's unit in this round.
static uint64_t accusers(const struct world *w)
{
    uint64_t found = 0;
    for (uint32_t slot = 0; slot < MEMBERS; slot++) {
        const struct core_hash secret = audit_secret(&w->keys[slot], &w->run, w->m.round);
        struct audit_unit unit;
        if (audits_due(&w->audits, &w->m, 0, slot, &secret, &unit) && unit.slot == BAD) found |= 1 << slot;
    }
    return found;
}

static struct commit said_again(const struct world *w, uint32_t slot, uint64_t drawn)
{
    const struct audit_unit unit = {BAD, (uint32_t)(w->m.round - drawn)};
    struct commit c = unit_of(w, drawn - 1, BAD);
    c.round = w->m.round;
    c.slot = slot;
    c.trainer = w->keys[slot].id;
    c.state_in = audit_secret(&w->keys[slot], &w->run, w->m.round);
    commit_audits(&c, &unit);
    return c;
}

// What may not be said in place of `c`: of another unit, by another, what the trainer said, and with another's secret.
static void only_that_is_allowed(const struct world *w, const struct commit *c, uint64_t drawn)
{
    struct commit other = *c;
    struct audit_unit unit;
    assert_true(audits_allow(&w->audits, &w->m, c) && commit_audited(c, &unit));
    unit.slot = (BAD + 1) % MEMBERS == c->slot ? BAD + 2 : BAD + 1;
    commit_audits(&other, &unit);
    assert_false(audits_allow(&w->audits, &w->m, &other));
    other = *c;
    other.update_root.bytes[9] ^= 1;
    assert_false(audits_allow(&w->audits, &w->m, &other));
    for (uint32_t slot = 0; slot < MEMBERS; slot++) {
        other = said_again(w, slot, drawn);
        if (slot != c->slot) assert_false(audits_allow(&w->audits, &w->m, &other));
    }
}

// A member that looked at BAD's unit has no word in the next `late` cuts, and says it then.
static void is_said_again(struct world *w, uint32_t late)
{
    begin(w, RUN_AUDIT_UNIT / 2);
    uint64_t who = 0;
    while (__builtin_popcountll(who) != 1) {
        if (w->m.round) assert_true(decide(w, 0, who, WRONG_UPDATE));
        if (!w->m.round) decide(w, 0, 0, WRONG_UPDATE);
        next_round(w, who);
        who = accusers(w);
    }
    const uint64_t drawn = w->m.round;
    const uint32_t slot = (uint32_t)__builtin_ctzll(who);
    for (uint32_t i = 0; i < late; i++) {
        assert_true(decide(w, 0, who | accusers(w), WRONG_UPDATE));
        next_round(w, who);
    }
    const struct commit c = said_again(w, slot, drawn);
    if (late > AUDIT_LATE) {
        assert_false(audits_allow(&w->audits, &w->m, &c));
        return;
    }
    only_that_is_allowed(w, &c, drawn);
    w->again = &c;
    assert_false(decide(w, 0, accusers(w), WRONG_UPDATE));
    w->again = NULL;
    assert_false(decide(w, 1, 0, WRONG_UPDATE));
    assert_int_equal(w->audits.found_count, 1);
    assert_true(audits_found(&w->audits, &w->keys[BAD].id));
    next_round(w, who);
    const struct commit twice = said_again(w, slot, drawn);
    assert_false(audits_allow(&w->audits, &w->m, &twice));
}

static void a_late_accusation_is_said_again(void **state)
{
    for (uint32_t late = 1; late <= AUDIT_LATE + 1; late++) is_said_again(*state, late);
}

// Members are silent by turns: without a quorum nobody is named, and the run goes on.
static void a_quorum_alone_names_somebody(void **state)
{
    struct world *w = *state;
    struct rng rng = rng_from(17, 1);
    uint32_t found = 0, disputed = 0;
    begin(w, RUN_AUDIT_UNIT / 2);
    for (uint32_t round = 0; round < 300; round++) {
        uint32_t attempt = 0;
        for (;; attempt++) {
            const bool judging = w->audits.judging;
            const uint64_t some = rng_u64(&rng), silent = judging ? some & ((1 << MEMBERS) - 1) : 0;
            const uint64_t summed = decide(w, attempt, silent, WRONG_UPDATE);
            if (judging) {
                // The accused has spoken by its commit, and says now what is right: that doesn't count.
                const bool quorum = __builtin_popcountll(~(silent | 1 << BAD) & ((1 << MEMBERS) - 1)) >= QUORUM;
                if (quorum) assert_int_equal(w->audits.judged.verdict, AUDIT_WRONG);
                disputed += w->audits.judged.verdict == AUDIT_OPEN;
            }
            if (summed) break;
            assert_true(attempt < 2);
        }
        for (uint32_t i = 0; i < w->audits.found_count; i++)
            assert_true(id_equal(&w->audits.found[i], &w->keys[BAD].id));
        found += w->audits.found_count;
        next_round(w, 0);
    }
    assert_true(found > 10 && disputed > 10);
}

// Liars below a quorum accuse and agree together.
static void nobody_honest_leaves(void **state)
{
    struct rng rng = rng_from(17, 2);
    uint32_t right = 0, disputed = 0;
    const struct core_hash honest = number_hash(1, 1, 1), lie = number_hash(2, 2, 2);
    for (uint32_t i = 0; i < 10000; i++) {
        const uint32_t trainer = rng_u32(&rng) % MEMBERS;
        const uint64_t some = rng_u64(&rng), silent = some & rng_u64(&rng);  // a quarter of them
        uint64_t liars = 0;
        while (__builtin_popcountll(liars) < MEMBERS - QUORUM) liars |= UINT64_C(1) << rng_u32(&rng) % MEMBERS;
        liars &= ~(UINT64_C(1) << trainer);
        struct audit_case c;
        audit_begin(&c, trainer, &honest, (struct audit_jury){(1 << MEMBERS) - 1, (1 << MEMBERS) - 1, QUORUM});
        for (uint32_t n = 0, at = rng_u32(&rng) % MEMBERS; n < MEMBERS; n++, at = (at + 1) % MEMBERS)
            if (!(silent >> at & 1)) audit_say(&c, at, liars >> at & 1 ? &lie : &honest);
        assert_int_not_equal(c.verdict, AUDIT_WRONG);
        assert_int_equal(audit_leavers(&c) & ~liars, 0);
        right += c.verdict == AUDIT_RIGHT;
        disputed += c.verdict == AUDIT_OPEN;
    }
    assert_true(right > 100 && disputed > 100);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(secrets_are_a_chain),         cmocka_unit_test(draws_follow_the_formula),
        cmocka_unit_test(each_kind_of_wrong_is_found), cmocka_unit_test(a_quorum_alone_names_somebody),
        cmocka_unit_test(nobody_honest_leaves),        cmocka_unit_test(a_late_accusation_is_said_again),
        cmocka_unit_test(newcomers_audit_first),
    };
    return cmocka_run_group_tests(tests, open_world, close_world);
}
