// A run that a liar has split (runs/ledger/chain/fork.c): of three members that trust each other, member 2 signs both
// decisions for a height. Whoever is honest has to see both, and stops.
#include "unit_test.h"

#include <stdlib.h>
#include <string.h>

#include "runs/ledger/chain/chain.h"

enum { MEMBERS = 3, LIAR = 2, HONEST = 2, LATER_MS = 5000 };

struct member {
    struct chain *chain;
    uint8_t first;  // what it decided at height 1
};

struct lab {
    struct member members[HONEST];
    struct core_key keys[MEMBERS];
    struct core_id ids[MEMBERS];
    struct chain_counts counts;
    struct core_hash run;
    struct outbox out;
};

static enum consensus_validity judge(void *job, uint64_t height, struct slice value)
{
    (void)job, (void)height, (void)value;
    return CONSENSUS_VALID;
}

// "c" can follow any decision; "after b" only those of a member that decided "b" first.
static bool follows(void *job, uint64_t height, struct slice value)
{
    const struct member *m = job;
    return height == 1 || value.size == 1 || m->first == value.data[value.size - 1];
}

static void decided(void *job, uint64_t height, struct slice value, const struct core_hash *hash, uint64_t now_ms,
                    struct outbox *out)
{
    struct member *m = job;
    (void)hash, (void)now_ms, (void)out;
    if (height == 1) m->first = value.data[0];
}

static uint32_t electorate(void *job, struct slice value, struct core_id members[LEDGER_MEMBERS_MAX])
{
    (void)job, (void)value, (void)members;
    return 0;
}

static bool gone(void *job, const struct core_id *id)
{
    (void)job, (void)id;
    return false;
}

static void begin(struct lab *lab, uint32_t i)
{
    struct member *m = &lab->members[i];
    chain_close(m->chain);
    const struct chain_options options = {
        .run = lab->run,
        .key = &lab->keys[i],
        .resend_ms = 500,
        .head_ms = 1000,
        .counts = &lab->counts,
        .job = {
            .judge = judge, .follows = follows, .decided = decided, .electorate = electorate, .gone = gone, .job = m}};
    assert_int_equal(chain_open(&m->chain, &options, 0), CORE_ERR_OK);
    chain_enter(m->chain, lab->ids, MEMBERS, false);
    chain_begin(m->chain, &lab->run, 0, &lab->out);
    chain_start(m->chain);
}

static struct lab *make(void)
{
    struct lab *lab = calloc(1, sizeof *lab);
    assert_non_null(lab);
    lab->run = hash_bytes("run", 3);
    assert_int_equal(outbox_open(&lab->out, 1024, 1 << 20), CORE_ERR_OK);
    for (uint32_t i = 0; i < MEMBERS; i++) {
        const uint8_t seed[CORE_SEED_SIZE] = {(uint8_t)(i + 1)};
        lab->keys[i] = sign_key_from_seed(seed);
        lab->ids[i] = lab->keys[i].id;
    }
    for (uint32_t i = 0; i < HONEST; i++) begin(lab, i);
    return lab;
}

static void drop(struct lab *lab)
{
    for (uint32_t i = 0; i < HONEST; i++) chain_close(lab->members[i].chain);
    outbox_close(&lab->out);
    free(lab);
}

static struct ledger_vote precommit(const struct lab *lab, uint32_t voter, uint64_t height, const char *value)
{
    struct ledger_vote v = {.run = lab->run,
                            .height = height,
                            .step = LEDGER_PRECOMMIT,
                            .valid_round = -1,
                            .value = hash_bytes(value, strlen(value))};
    ledger_vote_sign(&v, &lab->keys[voter]);
    return v;
}

// Tells `to` that `voter` and the liar decided `value`.
static void tell(struct lab *lab, uint32_t to, uint32_t voter, uint64_t height, const char *value)
{
    struct core_sig signatures[LEDGER_MEMBERS_MAX] = {0};
    signatures[voter] = precommit(lab, voter, height, value).signature;
    signatures[LIAR] = precommit(lab, LIAR, height, value).signature;
    uint8_t bytes[LEDGER_CERTIFICATE_LIMIT];
    struct writer w = writer_over(bytes, sizeof bytes);
    ledger_certificate_write(&w, LEDGER_PRECOMMIT, 0, 1u << voter | 1u << LIAR, signatures);
    struct message m = {.type = MESSAGE_RUN_DECISION};
    m.run_decision = (struct message_run_decision){.run = lab->run,
                                                   .height = height,
                                                   .value = {(const uint8_t *)value, strlen(value)},
                                                   .certificate = {bytes, w.size}};
    assert_int_equal(chain_message(lab->members[to].chain, &lab->ids[LIAR], &m, 0, &lab->out), CORE_ERR_OK);
}

// Delivers what `speaker` has just said, then the answers of both.
static void talk(struct lab *lab, uint32_t speaker, uint64_t now_ms)
{
    for (uint32_t turns = 0; turns < 16 && lab->out.count; turns++, speaker = 1 - speaker) {
        struct outbox said = lab->out;
        assert_int_equal(outbox_open(&lab->out, 1024, 1 << 20), CORE_ERR_OK);
        for (size_t i = 0; i < said.count; i++) {
            const struct effect *e = &said.effects[i];
            if (e->kind != EFFECT_SEND || !id_equal(&e->to, &lab->ids[1 - speaker])) continue;
            enum core_err err =
                chain_message(lab->members[1 - speaker].chain, &lab->ids[speaker], &e->message, now_ms, &lab->out);
            assert_int_equal(err, CORE_ERR_OK);
        }
        outbox_close(&said);
    }
}

static void tell_head(struct lab *lab, uint32_t speaker, uint64_t now_ms)
{
    outbox_reset(&lab->out);
    chain_send_head(lab->members[speaker].chain, &lab->ids[1 - speaker], &lab->out);
    talk(lab, speaker, now_ms);
}

static bool stopped(const struct lab *lab, uint32_t i)
{
    return chain_broken(lab->members[i].chain);
}

// A vote that comes a moment after the decision isn't answered with that, unless it is for another value.
static void late_vote_for_another_value_shows_both(void **state)
{
    struct lab *lab = make();
    tell(lab, 0, 0, 1, "a");
    tell(lab, 1, 1, 1, "b");
    outbox_reset(&lab->out);
    const struct ledger_vote v = precommit(lab, 1, 1, "b");
    uint8_t bytes[LEDGER_VOTE_SIZE];
    struct writer w = writer_over(bytes, sizeof bytes);
    ledger_vote_write(&w, &v);
    const struct message m = {.type = MESSAGE_RUN_VOTE, .run_vote = {.run = lab->run, .vote = {bytes, w.size}}};
    assert_int_equal(chain_message(lab->members[0].chain, &lab->ids[1], &m, 1, &lab->out), CORE_ERR_OK);
    talk(lab, 0, 1);
    assert_true(stopped(lab, 1));
    assert_true(chain_liar(lab->members[1].chain, &lab->ids[LIAR]));
    drop(lab);
}

// The head of a member that is behind names its last decision, and the other member has another one for that height.
static void head_of_an_earlier_height_shows_both(void **state)
{
    struct lab *lab = make();
    tell(lab, 0, 0, 1, "a");
    tell(lab, 0, 0, 2, "c");
    tell(lab, 1, 1, 1, "b");
    tell_head(lab, 1, LATER_MS);
    assert_true(stopped(lab, 0));
    drop(lab);
}

// Member 0 stopped at a decision that can't follow its own. Member 1 has decided more, and is shown why.
static void who_went_on_is_shown_what_stopped_the_other(void **state)
{
    struct lab *lab = make();
    tell(lab, 0, 0, 1, "a");
    tell(lab, 1, 1, 1, "b");
    for (uint32_t i = 0; i < HONEST; i++) {
        tell(lab, i, 1, 2, "c");
        tell(lab, i, 1, 3, "after b");
    }
    tell(lab, 1, 1, 4, "c");
    assert_true(stopped(lab, 0) && !stopped(lab, 1));
    tell_head(lab, 1, LATER_MS);
    assert_true(stopped(lab, 1));
    drop(lab);
}

// Member 1, which alone had decided "b", loses its disk and is told "a". Member 0 has seen both.
static void proof_outlives_who_decided_otherwise(void **state)
{
    struct lab *lab = make();
    tell(lab, 0, 0, 1, "a");
    tell(lab, 0, 1, 1, "b");
    assert_true(stopped(lab, 0));
    begin(lab, 1);
    tell(lab, 1, 0, 1, "a");
    tell_head(lab, 1, LATER_MS);
    assert_true(stopped(lab, 1));
    drop(lab);
}

int main(void)
{
    if (sign_start() != CORE_ERR_OK) return 1;
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(late_vote_for_another_value_shows_both),
        cmocka_unit_test(head_of_an_earlier_height_shows_both),
        cmocka_unit_test(who_went_on_is_shown_what_stopped_the_other),
        cmocka_unit_test(proof_outlives_who_decided_otherwise),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
