// The rules of a public mesh's council, value by value: what a quorum adopts, and what a lying steward can't do.
// tests/unit/bench/sim/peers/council has stewards that talk to each other.
#include <stdlib.h>
#include <string.h>

#include "unit_test.h"
#include "runs/council/council.h"

enum { KEYS = 10, NOW_MS = 1000000000, LASTS_MS = 60000, DAY_MS = 86400000 };

static struct core_key keys[KEYS];  // ascending by id
static const struct core_hash mesh = {{7}};
static struct job *job;
static struct outbox out;
static uint64_t height;
static struct council_value v;
static uint8_t value[COUNCIL_VALUE_LIMIT], statements[KEYS][STATEMENT_LIMIT];

static enum gossip_state all_alive(void *context, const struct core_id *id)
{
    return GOSSIP_ALIVE;
}

static uint32_t alive_members(void *context, struct core_id *ids, uint32_t max)
{
    for (uint32_t i = 0; i < KEYS; i++) ids[i] = keys[i].id;
    return KEYS;
}

// The first keys have the seats. The job is the last key's, which only watches.
static void begin(uint32_t seats, bool is_public)
{
    static struct job_counts counts;
    static struct job_options options;
    struct council_spec spec = {
        .mesh = mesh, .model = LEDGER_BYZANTINE, .turn = 1, .founder_count = seats, .is_public = is_public};
    struct writer w = writer_over(value, sizeof value);
    struct core_hash run;
    options = (struct job_options){.key = &keys[KEYS - 1],
                                   .resend_ms = 500,
                                   .head_ms = 1000,
                                   .state_of = all_alive,
                                   .alive_members = alive_members,
                                   .counts = &counts};
    for (uint32_t i = 0; i < seats; i++) spec.founders[i] = keys[i].id;
    council_describe(&w, &spec, &run);
    job_close(job);
    outbox_reset(&out);
    assert_int_equal(job_open(&job, &council_kind, &options, &run, (struct slice){value, w.size}, NOW_MS), CORE_ERR_OK);
    job_start(job, CHAIN_MADE, NOW_MS, &out);
    height = 1;
}

static struct slice say(uint32_t key, uint64_t place, enum council_statement what, struct slice body)
{
    struct writer w = writer_over(statements[key], STATEMENT_LIMIT);
    statement_encode(&w, &(struct statement){.run = job->run, .place = place, .what = what, .body = body}, &keys[key]);
    return (struct slice){statements[key], w.size};
}

static struct slice vote(uint32_t key, uint64_t opened, bool yes, uint64_t said_ms)
{
    uint8_t body[16];
    struct writer w = writer_over(body, sizeof body);
    council_vote_write(&w, &(struct council_vote){yes, said_ms});
    return say(key, opened, COUNCIL_VOTES, (struct slice){body, w.size});
}

static void hear(struct slice bytes)
{
    struct statement statement;
    assert_int_equal(statement_decode(bytes, &statement), CORE_ERR_OK);
    job_statement_heard(job, &statement, job->now_ms, &out);
    outbox_reset(&out);
}

static struct slice encoded(void)
{
    struct writer w = writer_over(value, sizeof value);
    v.height = height;
    council_value_write(&w, &v);
    return (struct slice){value, w.size};
}

// Decides `v` if this peer would vote for it.
static bool decide(void)
{
    const struct slice bytes = encoded();
    if (council_kind.chain.judge(job->own, height, bytes) != CONSENSUS_VALID) return false;
    council_kind.chain.decided(job->own, height++, bytes, &mesh, job->now_ms, &out);
    return true;
}

static void plan_open(uint32_t author, struct council_proposal p)
{
    uint8_t body[STATEMENT_BODY];
    struct writer w = writer_over(body, sizeof body);
    p.lasts_ms = LASTS_MS;
    p.made_ms = job->now_ms++;
    council_proposal_write(&w, &p);
    v = (struct council_value){.kind = COUNCIL_OPENS, .closes_ms = p.made_ms + LASTS_MS};
    v.statement = say(author, 0, COUNCIL_PROPOSES, (struct slice){body, w.size});
}

// NULL: it can't be opened.
static const struct council_item *opens(uint32_t author, struct council_proposal p)
{
    uint32_t count = 0;
    while (council_at(job, count)) count++;
    plan_open(author, p);
    return decide() ? council_at(job, count) : NULL;
}

// `yes` and `no` are sets of keys.
static bool closes(const struct council_item *item, uint32_t yes, uint32_t no, bool late)
{
    v = (struct council_value){.kind = COUNCIL_CLOSES, .opened = item->opened, .late = late};
    for (uint32_t i = 0; i < KEYS; i++)
        if ((yes | no) >> i & 1) v.votes[v.count++] = vote(i, item->opened, yes >> i & 1, 1);
    return decide();
}

static const struct council_item *adopt(struct council_proposal p, uint32_t yes)
{
    const struct council_item *item = opens((uint32_t)__builtin_ctz(yes), p);
    assert_true(item && closes(item, yes, 0, false));
    return item;
}

static const struct council_proposal end = {.act = COUNCIL_END};

static struct council_proposal replace(uint32_t leaves, uint32_t joins)
{
    return (struct council_proposal){.act = COUNCIL_REPLACE, .member = keys[leaves].id, .joins = keys[joins].id};
}

// A description with only the fields that the council reads (docs/specs/public-runs.md).
static struct council_proposal start(const struct core_hash *of, uint32_t stewards, struct core_hash *run)
{
    static uint8_t bytes[1024];
    uint8_t ids[1 + KEYS * CORE_ID_SIZE];
    struct writer w = writer_over(bytes, sizeof bytes), field = writer_over(ids, sizeof ids);
    write_u8(&field, (uint8_t)__builtin_popcount(stewards));
    for (uint32_t i = 0; i < KEYS; i++)
        if (stewards >> i & 1) write_id(&field, &keys[i].id);
    description_begin(&w, &(struct description){.level = 1, .kind = 7, .creator = keys[0].id, .created_ms = height});
    description_put(&w, 2, (struct slice){of->bytes, CORE_HASH_SIZE});
    description_put(&w, 3, (struct slice){ids, field.size});
    description_end(&w, &keys[0], run);
    return (struct council_proposal){.act = COUNCIL_START, .description = {bytes, w.size}};
}

static struct council_proposal about(enum council_act act, const struct core_hash *run, uint64_t number)
{
    return (struct council_proposal){.act = act, .object = *run, .value = number};
}

static struct slice text(const char *word)
{
    return (struct slice){(const uint8_t *)word, strlen(word)};
}

// For the guests with the numbers from `last` down to `first`.
static struct council_proposal vouch(uint8_t first, uint8_t last, const char *owner)
{
    static uint8_t bytes[STATEMENT_BODY];
    struct writer w = writer_over(bytes, sizeof bytes);
    for (uint8_t guest = last; guest >= first; guest--)
        council_vouch_write(&w, &(struct council_vouch){{{guest}}, text(owner)});
    return (struct council_proposal){.act = COUNCIL_VOUCH, .list = {bytes, w.size}};
}

static void it_takes_more_than_two_thirds(void **state)
{
    begin(6, true);
    const struct council_item *item = opens(0, end);
    assert_false(closes(item, 0x0f, 0x20, false));
    assert_true(closes(item, 0x1f, 0x20, false) && item->outcome == COUNCIL_ADOPTED);
    item = opens(0, end);
    assert_true(closes(item, 0, 0x03, false) && item->outcome == COUNCIL_REFUSED);
    item = opens(0, end);
    job->now_ms += LASTS_MS;
    assert_true(closes(item, 0x0f, 0, true) && item->outcome == COUNCIL_REFUSED);
}

static void nobody_has_a_power_alone(void **state)
{
    const struct slice name = {(const uint8_t *)"a", 1};
    struct core_hash run;
    begin(4, true);
    for (enum council_act act = COUNCIL_ADOPT; act <= COUNCIL_DROP; act++) {
        const struct slice description = start(&mesh, 0xf, &run).description;
        assert_null(opens(0, (struct council_proposal){.act = act, .name = name, .description = description}));
    }
    assert_null(opens(4, end));
    v = (struct council_value){.kind = COUNCIL_SEATS, .count = 5};
    for (uint32_t i = 0; i < v.count; i++) v.seats[i] = keys[i].id;
    assert_false(council_kind.chain.follows(job->own, height, encoded()));
    assert_false(job_obeys(job, &keys[0].id, RUN_CANCEL));

    struct council_spec spec = {.model = LEDGER_BYZANTINE, .turn = 2, .founder_count = 4, .is_public = true};
    struct writer w = writer_over(value, sizeof value);
    council_describe(&w, &spec, &run);
    assert_int_equal(council_described((struct slice){value, w.size}, &spec, &run), CORE_ERR_MALFORMED);
}

static void a_private_council_has_none_of_the_new_acts(void **state)
{
    begin(4, false);
    for (enum council_act act = COUNCIL_HONEST; act <= COUNCIL_MIRRORS; act++)
        assert_null(opens(0, act == COUNCIL_VOUCH ? vouch(1, 1, "anna") : about(act, &mesh, 1000)));
    assert_non_null(opens(0, end));
}

static void a_liar_closes_nothing_early(void **state)
{
    begin(4, true);
    plan_open(0, end);
    v.closes_ms--;  // well within the difference of clocks
    assert_false(decide());
    const struct council_item *item = opens(0, end);
    assert_false(closes(item, 0, 0x8, false));
    assert_false(closes(item, 0, 0x8, true));
    for (uint32_t i = 0; i < 3; i++) hear(vote(i, item->opened, true, 1));
    hear(vote(2, item->opened, false, 2));
    assert_int_equal(item->yes, 0x7);
    job->now_ms += LASTS_MS;
    assert_false(closes(item, 0x3, 0x8, true));  // it has left out a vote that this peer knows
}

static void a_liar_fills_no_chain(void **state)
{
    begin(4, true);
    for (uint32_t i = 0; i < COUNCIL_DAILY_MAX; i++) assert_true(closes(opens(3, end), 0, 0x9, false));
    assert_null(opens(3, end));
    assert_non_null(opens(0, end));
    job->now_ms += DAY_MS;
    assert_non_null(opens(3, end));
}

static void a_replacement_moves_the_seat_and_its_votes(void **state)
{
    struct core_id seats[LEDGER_MEMBERS_MAX];
    begin(4, true);
    const struct council_item *open = opens(0, end);
    hear(vote(0, open->opened, true, 1));
    hear(vote(2, open->opened, true, 1));
    const struct council_item *item = adopt(replace(0, 4), 0xe);
    height--;
    assert_int_equal(council_kind.chain.electorate(job->own, encoded(), seats), 4);
    height++;
    for (uint32_t i = 0; i < 4; i++)
        assert_true(id_equal(&seats[i], &keys[1 + i].id) && chain_votes(job->chain, &seats[i]));
    assert_int_equal(open->yes, 0x2);  // key 2 is the second voter now
    assert_false(closes(open, 0x07, 0, false));
    assert_true(closes(open, 0x16, 0, false));
    assert_null(opens(0, end));

    assert_int_equal(adopt(replace(0, 5), 0xe)->outcome, COUNCIL_VOID);
    assert_int_equal(adopt(replace(1, 2), 0xe)->outcome, COUNCIL_VOID);
    assert_true(council_replacement(job, 1) == item && !council_replacement(job, 2));
    const struct core_sig signature = {{9}};
    for (uint32_t i = 3; i <= 4; i++) hear(say(i, item->opened, COUNCIL_SIGNS, (struct slice){signature.bytes, 64}));
    assert_true(item->signers == 0x8 && item->signatures[3].bytes[0] == 9);  // only the former stewards sign
}

static void replacements_are_bounded(void **state)
{
    begin(4, true);
    for (uint32_t i = 0; i <= COUNCIL_REPLACEMENTS_MAX; i++, job->now_ms += DAY_MS)
        assert_int_equal(adopt(i % 2 ? replace(4, 0) : replace(0, 4), 0xe)->outcome,
                         i < COUNCIL_REPLACEMENTS_MAX ? COUNCIL_ADOPTED : COUNCIL_VOID);
}

static void a_run_is_for_this_mesh_and_its_seats(void **state)
{
    struct core_hash run;
    begin(4, true);
    assert_int_equal(adopt(start(&(struct core_hash){{8}}, 0xf, &run), 0x7)->outcome, COUNCIL_VOID);
    assert_int_equal(adopt(start(&mesh, 0x1f, &run), 0x7)->outcome, COUNCIL_VOID);
    assert_int_equal(adopt(start(&mesh, 0x17, &run), 0x7)->outcome, COUNCIL_VOID);
    assert_false(council_approves(job, &run, NULL));
}

static void motions_come_in_the_order_of_closing(void **state)
{
    struct core_hash run;
    struct council_motion m;
    uint64_t serial;
    begin(4, true);
    adopt(replace(0, 4), 0xe);                                              // heights 1 and 2
    const struct council_item *begun = opens(1, start(&mesh, 0x1e, &run));  // 3
    const struct council_item *stop = opens(1, (struct council_proposal){.act = COUNCIL_END, .object = run});  // 4
    adopt(replace(4, 5), 0xe);  // 5 and 6
    assert_false(council_approves(job, &run, &serial) || council_motion_after(job, &run, 0, UINT32_MAX, &m));
    assert_true(closes(begun, 0xe, 0, false) && council_approves(job, &run, &serial) && serial == 7);
    adopt(end, 0xe);  // 8 and 9, for another run
    assert_true(closes(opens(1, (struct council_proposal){.act = COUNCIL_BACK, .object = run}), 0, 0x6, false));
    adopt((struct council_proposal){.act = COUNCIL_HONEST, .object = run, .value = 200}, 0xe);  // 12 and 13
    adopt((struct council_proposal){.act = COUNCIL_BACK, .object = run, .value = 3}, 0xe);
    assert_true(closes(stop, 0xe, 0, false));

    assert_true(council_motion_after(job, &run, 0, UINT32_MAX, &m) && m.act == COUNCIL_REPLACE && m.serial == 6);
    assert_true(id_equal(&m.leaves, &keys[4].id) && id_equal(&m.joins, &keys[5].id));
    assert_true(council_motion_after(job, &run, 6, UINT32_MAX, &m) && m.act == COUNCIL_HONEST && m.serial == 13 &&
                m.value == 200);
    assert_true(council_motion_after(job, &run, 13, UINT32_MAX, &m) && m.act == COUNCIL_BACK && m.serial == 15 &&
                m.value == 3);
    assert_true(council_motion_after(job, &run, 15, UINT32_MAX, &m) && m.act == COUNCIL_END && m.serial == 16);
    assert_false(council_motion_after(job, &run, 16, UINT32_MAX, &m));
}

// Another council stands for a run whose electorate is the founders.
static void replacements_in_force_strand_a_run(void **state)
{
    begin(4, true);
    struct job *run = job;
    job = NULL;
    begin(4, true);
    adopt(replace(0, 4), 0xe);
    adopt(replace(4, 5), 0xe);
    assert_false(council_has_stranded(job, run, 2));
    adopt(replace(1, 6), 0x2c);
    assert_false(council_has_stranded(job, run, 2));
    assert_true(council_has_stranded(job, run, 3));
    adopt(replace(6, 0), 0x2c);
    assert_false(council_has_stranded(job, run, 4));
    job_close(run);
}

static int by_id(const void *a, const void *b)
{
    return id_compare(&((const struct core_key *)a)->id, &((const struct core_key *)b)->id);
}

static void no_other_proposal_keeps_out_an_end(void **state)
{
    const struct council_proposal other = about(COUNCIL_HONEST, &mesh, 1);
    uint32_t open = 0;
    begin(4, true);
    while (opens(0, other)) open++;
    assert_true(open && council_is_busy_with(job, &keys[0].id, COUNCIL_START));
    assert_false(council_is_busy_with(job, &keys[0].id, COUNCIL_END));
    for (uint32_t i = 0; i < open; i++) assert_non_null(opens(0, end));
    assert_null(opens(0, end));  // they have their own limit
    for (uint32_t i = 0; i < COUNCIL_DAILY_MAX; i++) assert_true(closes(opens(3, other), 0, 0x9, false));
    assert_null(opens(3, other));
    assert_int_equal(adopt(end, 0xe)->outcome, COUNCIL_ADOPTED);
    assert_non_null(opens(3, end));

    begin(4, false);  // a private council keeps its one limit
    while (opens(0, (struct council_proposal){.act = COUNCIL_DROP, .name = text("a")})) continue;
    assert_null(opens(0, end));
}

static void vouches_add_up_change_and_end(void **state)
{
    struct council_vouch all[COUNCIL_VOUCHED_MAX];
    begin(4, true);
    const uint64_t first = adopt(vouch(2, 3, "anna"), 0x7)->closed;
    assert_true(closes(opens(0, vouch(9, 9, "refused")), 0, 0x6, false));
    adopt(vouch(1, 2, "bo"), 0x7);
    assert_int_equal(council_vouches(job, first - 1, all), 0);
    assert_int_equal(council_vouches(job, first, all), 2);
    assert_int_equal(council_vouches(job, height, all), 3);
    for (uint8_t i = 0; i < 3; i++) assert_true(all[i].guest.bytes[0] == i + 1 && all[i].owner.size == (i < 2 ? 2 : 4));
    adopt(vouch(2, 5, ""), 0x7);
    assert_true(council_vouches(job, height, all) == 1 && all[0].guest.bytes[0] == 1);

    assert_int_equal(adopt(vouch(1, 63, "c"), 0x7)->outcome, COUNCIL_ADOPTED);
    assert_int_equal(adopt(vouch(64, 65, "c"), 0x7)->outcome, COUNCIL_VOID);
    assert_int_equal(council_vouches(job, height, all), 63);
    assert_int_equal(adopt(vouch(1, 64, "c"), 0x7)->outcome, COUNCIL_ADOPTED);
    assert_int_equal(adopt(vouch(64, 64, "d"), 0x7)->outcome, COUNCIL_ADOPTED);
    assert_int_equal(council_vouches(job, height, all), 64);
}

static void the_last_adopted_mirrors_hold(void **state)
{
    struct council_proposal p = {.act = COUNCIL_MIRRORS, .list = text("https://a.example http://b.example")};
    begin(4, true);
    assert_int_equal(council_mirrors(job).size, 0);
    adopt(p, 0x7);
    assert_true(closes(opens(0, (struct council_proposal){.act = COUNCIL_MIRRORS}), 0, 0x6, false));
    assert_int_equal(council_mirrors(job).size, p.list.size);
    assert_memory_equal(council_mirrors(job).data, p.list.data, p.list.size);
    adopt((struct council_proposal){.act = COUNCIL_MIRRORS}, 0x7);
    assert_int_equal(council_mirrors(job).size, 0);
}

static void a_run_gets_the_new_motions_that_it_asks_for(void **state)
{
    const uint32_t acts_of_2_0 = 1 << COUNCIL_HONEST | 1 << COUNCIL_BACK | 1 << COUNCIL_END;
    struct core_hash run;
    struct council_motion m;
    begin(4, true);
    adopt(vouch(1, 1, "anna"), 0x7);  // heights 1 and 2
    adopt(vouch(2, 2, "bo"), 0x7);
    adopt(start(&mesh, 0xf, &run), 0x7);  // 5 and 6
    adopt(about(COUNCIL_ROUNDS, &run, 500), 0x7);
    adopt(about(COUNCIL_ROUNDS, &mesh, 9), 0x7);  // 9 and 10, for another run
    adopt((struct council_proposal){.act = COUNCIL_MIRRORS}, 0x7);
    adopt(about(COUNCIL_DEADLINE, &run, 9000), 0x7);  // 13 and 14
    adopt(vouch(1, 1, ""), 0x7);
    assert_false(council_has_ended(job, &run));
    adopt(about(COUNCIL_END, &run, 0), 0x7);  // 17 and 18
    static const struct council_motion expected[] = {{.act = COUNCIL_VOUCH, .serial = 6},
                                                     {.act = COUNCIL_ROUNDS, .serial = 8, .value = 500},
                                                     {.act = COUNCIL_DEADLINE, .serial = 14, .value = 9000},
                                                     {.act = COUNCIL_VOUCH, .serial = 16},
                                                     {.act = COUNCIL_END, .serial = 18}};
    m.serial = 0;
    for (size_t i = 0; i < sizeof expected / sizeof *expected; i++) {
        assert_true(council_motion_after(job, &run, m.serial, UINT32_MAX, &m));
        assert_true(m.act == expected[i].act && m.serial == expected[i].serial && m.value == expected[i].value);
    }
    assert_true(council_motion_after(job, &run, 0, acts_of_2_0, &m) && m.act == COUNCIL_END);
    assert_true(council_has_ended(job, &run) && !council_has_ended(job, &mesh));
}

static void a_run_is_refused_only_once_its_votes_are_lost(void **state)
{
    struct core_hash run;
    begin(4, true);
    const struct council_proposal p = start(&mesh, 0xf, &run);
    assert_false(council_has_refused(job, &run));
    const struct council_item *first = opens(0, p);
    const struct council_item *second = opens(1, p);
    assert_true(closes(first, 0, 0x6, false) && !council_has_refused(job, &run));
    assert_true(closes(second, 0, 0x6, false) && council_has_refused(job, &run));
    adopt(p, 0x7);
    assert_false(council_has_refused(job, &run));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_takes_more_than_two_thirds),
        cmocka_unit_test(nobody_has_a_power_alone),
        cmocka_unit_test(a_private_council_has_none_of_the_new_acts),
        cmocka_unit_test(a_liar_closes_nothing_early),
        cmocka_unit_test(a_liar_fills_no_chain),
        cmocka_unit_test(a_replacement_moves_the_seat_and_its_votes),
        cmocka_unit_test(replacements_are_bounded),
        cmocka_unit_test(a_run_is_for_this_mesh_and_its_seats),
        cmocka_unit_test(motions_come_in_the_order_of_closing),
        cmocka_unit_test(replacements_in_force_strand_a_run),
        cmocka_unit_test(no_other_proposal_keeps_out_an_end),
        cmocka_unit_test(vouches_add_up_change_and_end),
        cmocka_unit_test(the_last_adopted_mirrors_hold),
        cmocka_unit_test(a_run_gets_the_new_motions_that_it_asks_for),
        cmocka_unit_test(a_run_is_refused_only_once_its_votes_are_lost),
    };
    if (sign_start() || outbox_open(&out, 1024, 1 << 20)) return 1;
    for (uint8_t i = 0; i < (uint8_t)KEYS; i++) keys[i] = sign_key_from_seed((uint8_t[CORE_SEED_SIZE]){i});
    qsort(keys, KEYS, sizeof *keys, by_id);
    const int failed = cmocka_run_group_tests(tests, NULL, NULL);
    job_close(job);
    outbox_close(&out);
    return failed;
}
