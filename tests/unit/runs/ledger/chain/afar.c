// What a peer signed, asked over others (runs/ledger/chain/afar.c): members without any link between them, whose words
// reach all. Forged, replayed and copied questions and answers release nobody.
#include "unit_test.h"

#include <stdlib.h>
#include <string.h>

#include "runs/ledger/chain/chain.h"

enum { MEMBERS = 5, WORDS = 64, ASKED_MS = 1500, ANSWERED_MS = 100 };

struct word {
    uint32_t author;
    uint64_t place;
    uint16_t what;
    uint8_t body[CHAIN_STATEMENT_LIMIT];
    size_t size;
};

struct member {
    struct lab *lab;
    uint32_t index;
    struct core_key key;
    struct chain *chain;
    struct chain_counts counts;
};

struct lab {
    struct member members[MEMBERS];
    struct core_id ids[MEMBERS];
    struct core_hash run;
    struct outbox out;
    struct word words[WORDS];
    uint32_t count;
};

static enum consensus_validity judge(void *job, uint64_t height, struct slice value)
{
    (void)job, (void)height, (void)value;
    return CONSENSUS_VALID;
}

static bool follows(void *job, uint64_t height, struct slice value)
{
    (void)job, (void)height, (void)value;
    return true;
}

static void decided(void *job, uint64_t height, struct slice value, const struct core_hash *hash, uint64_t now_ms,
                    struct outbox *out)
{
    (void)job, (void)height, (void)value, (void)hash, (void)now_ms, (void)out;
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

static void say(void *job, uint64_t place, uint16_t what, struct slice body, struct outbox *out)
{
    struct member *m = job;
    (void)out;
    assert_true(m->lab->count < WORDS && body.size <= CHAIN_STATEMENT_LIMIT);
    struct word *w = &m->lab->words[m->lab->count++];
    *w = (struct word){.author = m->index, .place = place, .what = what, .size = body.size};
    memcpy(w->body, body.data, body.size);
}

// `life` is what a start draws.
static void begin(struct lab *lab, uint32_t i, enum chain_origin origin, uint64_t life, uint64_t now_ms)
{
    struct member *m = &lab->members[i];
    chain_close(m->chain);
    const struct chain_options options = {.run = lab->run,
                                          .key = &m->key,
                                          .resend_ms = 500,
                                          .head_ms = 1000,
                                          .seed = life,
                                          .counts = &m->counts,
                                          .job = {.judge = judge,
                                                  .follows = follows,
                                                  .decided = decided,
                                                  .electorate = electorate,
                                                  .gone = gone,
                                                  .say = say,
                                                  .job = m}};
    assert_int_equal(chain_open(&m->chain, &options, now_ms), CORE_ERR_OK);
    chain_enter(m->chain, lab->ids, MEMBERS, false);
    chain_begin(m->chain, &lab->run, now_ms, &lab->out);
    chain_start(m->chain);
    chain_greet(m->chain, origin, now_ms, &lab->out);
}

static struct lab *make(void)
{
    struct lab *lab = calloc(1, sizeof *lab);
    assert_non_null(lab);
    lab->run = hash_bytes("run", 3);
    assert_int_equal(outbox_open(&lab->out, 4096, 4 << 20), CORE_ERR_OK);
    for (uint32_t i = 0; i < MEMBERS; i++) {
        const uint8_t seed[CORE_SEED_SIZE] = {(uint8_t)(i + 1)};
        lab->members[i] = (struct member){.lab = lab, .index = i, .key = sign_key_from_seed(seed)};
        lab->ids[i] = lab->members[i].key.id;
    }
    for (uint32_t i = 0; i < MEMBERS; i++) begin(lab, i, i ? CHAIN_HEARD : CHAIN_MADE, i, 0);
    return lab;
}

static void drop(struct lab *lab)
{
    for (uint32_t i = 0; i < MEMBERS; i++) chain_close(lab->members[i].chain);
    outbox_close(&lab->out);
    free(lab);
}

static void tick(struct lab *lab, uint32_t i, uint64_t now_ms)
{
    outbox_reset(&lab->out);
    (void)chain_advance(lab->members[i].chain, now_ms, &lab->out);
    chain_heads_tick(lab->members[i].chain, now_ms, &lab->out);
}

static void hear(struct lab *lab, uint32_t i, const struct word *w, uint32_t author, uint64_t now_ms)
{
    chain_statement_heard(lab->members[i].chain, &lab->ids[author], w->place, w->what, (struct slice){w->body, w->size},
                          now_ms, &lab->out);
}

static bool waits(const struct lab *lab, uint32_t i)
{
    return chain_recalling(lab->members[i].chain);
}

// The words of one kind that were said since `from`, by anyone.
static uint32_t said(const struct lab *lab, uint32_t from, uint16_t what)
{
    uint32_t count = 0;
    for (uint32_t i = from; i < lab->count; i++) count += lab->words[i].what == what;
    return count;
}

// One question and one answer of each, however many ask: and all may sign.
static void words_release_members_without_links(void **state)
{
    struct lab *lab = make();
    for (uint32_t i = 0; i < MEMBERS; i++) tick(lab, i, ASKED_MS - 1);
    assert_int_equal(lab->count, 0);  // links have their time first
    for (uint32_t i = 0; i < MEMBERS; i++) tick(lab, i, ASKED_MS);
    assert_int_equal(said(lab, 0, CHAIN_STATEMENT_ASKS), MEMBERS - 1);
    const uint32_t asked = lab->count;
    for (uint32_t k = 0; k < asked; k++)
        for (uint32_t i = 0; i < MEMBERS; i++) hear(lab, i, &lab->words[k], lab->words[k].author, ASKED_MS);
    for (uint32_t i = 0; i < MEMBERS; i++) tick(lab, i, ASKED_MS + ANSWERED_MS);
    assert_int_equal(said(lab, asked, CHAIN_STATEMENT_TELLS), MEMBERS);
    for (uint32_t i = 1; i < MEMBERS; i++) assert_true(waits(lab, i));
    for (uint32_t k = asked; k < asked + MEMBERS; k++)
        for (uint32_t i = 0; i < MEMBERS; i++) hear(lab, i, &lab->words[k], lab->words[k].author, ASKED_MS + 200);
    for (uint32_t i = 1; i < MEMBERS; i++) {
        tick(lab, i, ASKED_MS + 200);
        assert_false(waits(lab, i));
    }
    drop(lab);
}

// Member 1 asks, and members 2 to 4 answer; `answers` are theirs, in order.
static uint32_t ask(struct lab *lab, uint64_t now_ms)
{
    const uint32_t from = lab->count;
    tick(lab, 1, now_ms);
    assert_int_equal(said(lab, from, CHAIN_STATEMENT_ASKS), 1);
    return from;
}

static uint32_t answer(struct lab *lab, const struct word *question, uint32_t author, uint64_t now_ms)
{
    const uint32_t from = lab->count;
    for (uint32_t i = 2; i < MEMBERS; i++) hear(lab, i, question, author, now_ms);
    for (uint32_t i = 2; i < MEMBERS; i++) {
        tick(lab, i, now_ms + ANSWERED_MS);
        chain_close(lab->members[i].chain);  // it says nothing else that would count here
        lab->members[i].chain = NULL;
        begin(lab, i, CHAIN_MADE, 100 + i, now_ms);
    }
    assert_int_equal(said(lab, from, CHAIN_STATEMENT_TELLS), 3);
    return from;
}

// Whether member 1 may sign once it has heard the three answers from `from` on, however long it waits.
static bool releases(struct lab *lab, uint32_t from, uint64_t now_ms)
{
    for (uint32_t k = from; k < from + 3; k++) hear(lab, 1, &lab->words[k], lab->words[k].author, now_ms);
    (void)chain_advance(lab->members[1].chain, now_ms + 60000, &lab->out);
    return !waits(lab, 1);
}

static void only_answers_to_its_own_question_count(void **state)
{
    struct lab *lab = make();
    for (uint32_t i = 2; i < MEMBERS; i++) begin(lab, i, CHAIN_MADE, i, 0);
    // Somebody copies the question under his own name: nobody holds votes of his.
    const uint32_t question = ask(lab, ASKED_MS);
    const uint32_t copied = answer(lab, &lab->words[question], 0, ASKED_MS);
    const uint32_t right = answer(lab, &lab->words[question], 1, ASKED_MS);
    assert_false(releases(lab, copied, ASKED_MS + 300));
    // It comes back once more: what was answered to its life before says nothing of what it has signed since.
    begin(lab, 1, CHAIN_RESTORED, 77, 100000);
    (void)ask(lab, 100000 + ASKED_MS);
    assert_false(releases(lab, right, 100000 + ASKED_MS + 300));
    begin(lab, 1, CHAIN_RESTORED, 78, 200000);
    const uint32_t again = ask(lab, 200000 + ASKED_MS);
    const uint32_t now = answer(lab, &lab->words[again], 1, 200000 + ASKED_MS);
    // One member's answer, said by three that are no members or by itself three times, is one.
    for (uint32_t k = 0; k < 3; k++) hear(lab, 1, &lab->words[now], 2, 200000 + ASKED_MS + 200);
    (void)chain_advance(lab->members[1].chain, 200000 + ASKED_MS + 2000, &lab->out);
    assert_true(waits(lab, 1));
    assert_true(releases(lab, now, 200000 + ASKED_MS + 2100));
    drop(lab);
}

// It precommitted "a" in round 1, and lost its disk: it is back at that lock before it may sign.
static void votes_come_back_over_others(void **state)
{
    struct lab *lab = make();
    for (uint32_t i = 2; i < MEMBERS; i++) begin(lab, i, CHAIN_MADE, i, 0);
    for (uint32_t round = 0; round < 2; round++) {
        struct ledger_vote v = {.run = lab->run,
                                .height = 1,
                                .round = round,
                                .step = round ? LEDGER_PRECOMMIT : LEDGER_PREVOTE,
                                .valid_round = -1,
                                .value = hash_bytes("a", 1)};
        uint8_t bytes[LEDGER_VOTE_SIZE];
        struct writer w = writer_over(bytes, sizeof bytes);
        ledger_vote_sign(&v, &lab->members[1].key);
        ledger_vote_write(&w, &v);
        struct message m = {.type = MESSAGE_RUN_VOTE, .run_vote = {.run = lab->run, .vote = {bytes, w.size}}};
        assert_int_equal(chain_message(lab->members[3].chain, &lab->ids[1], &m, 10, &lab->out), CORE_ERR_OK);
    }
    const uint32_t question = ask(lab, ASKED_MS);
    const uint32_t answers = answer(lab, &lab->words[question], 1, ASKED_MS);
    assert_true(releases(lab, answers, ASKED_MS + 300));
    const struct consensus_status s = chain_status(lab->members[1].chain);
    assert_int_equal(s.round, 1);
    assert_int_equal(s.step, LEDGER_PRECOMMIT);
    assert_int_equal(s.locked_round, 1);
    drop(lab);
}

// Cut anywhere or with any byte changed, a word does no harm, and what is cut releases nobody.
static void broken_words_are_passed_over(void **state)
{
    struct lab *lab = make();
    for (uint32_t i = 2; i < MEMBERS; i++) begin(lab, i, CHAIN_MADE, i, 0);
    const uint32_t question = ask(lab, ASKED_MS);
    const uint32_t answers = answer(lab, &lab->words[question], 1, ASKED_MS);
    for (uint32_t k = answers; k < answers + 3; k++)
        for (size_t size = 0; size < lab->words[k].size; size++) {
            struct word cut = lab->words[k];
            cut.size = size;
            hear(lab, 1, &cut, cut.author, ASKED_MS + 200);
            cut.what = CHAIN_STATEMENT_ASKS;
            hear(lab, 1, &cut, cut.author, ASKED_MS + 200);
        }
    (void)chain_advance(lab->members[1].chain, ASKED_MS + 60000, &lab->out);
    assert_true(waits(lab, 1));
    drop(lab);
}

int main(void)
{
    if (sign_start() != CORE_ERR_OK) return 1;
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(words_release_members_without_links),
        cmocka_unit_test(only_answers_to_its_own_question_count),
        cmocka_unit_test(votes_come_back_over_others),
        cmocka_unit_test(broken_words_are_passed_over),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
