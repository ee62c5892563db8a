// The council among simulated peers, with faults and a member that lies: everybody proposes to give one name to
// something of its own, or to free it, votes and changes its mind. The liar votes yes and no at once, on what is closed
// too, tells one half another vote, proposal or value than the other, and leaves votes out. One outcome everywhere, or
// none yet. Programs that break a rule of runs/council/council.c on purpose show that the watch sees it.
#include <stdlib.h>
#include <string.h>

#include "unit_test.h"
#include "core/check.h"
#include "runs/council/council.h"
#include "runs/ledger/chain/evidence.h"
#include "bench/sim/peers/kind.h"

enum { ITEMS_MAX = 256, STRANGERS = 130 };  // strangers: 2 more than may wait

// What was decided, as this file understands it.
struct seen {
    uint64_t opened, closes_ms;
    struct core_hash word;
    uint32_t voters;
    bool closed, adopted, drops;
    struct core_hash object;
};

struct kept {
    uint32_t voters, count, closed;
    struct seen items[ITEMS_MAX];
    bool taken;
    struct core_hash owner;  // of the one name
};

// ---- what members do ----

static uint32_t wanted;  // closed proposals
static bool stewards;    // the mesh is public

static size_t sign_word(const struct job *job, uint64_t place, enum council_statement what, struct slice body,
                        uint8_t out[STATEMENT_LIMIT])
{
    struct writer w = writer_over(out, STATEMENT_LIMIT);
    struct statement statement = {.run = job->run, .place = place, .what = (uint16_t)what, .body = body};
    statement_encode(&w, &statement, job->options->key);
    return w.size;
}

static void say(void *own, uint64_t place, enum council_statement what, struct slice body, uint64_t now_ms,
                struct outbox *out)
{
    const struct job *job = *(struct job *const *)own;
    uint8_t bytes[STATEMENT_LIMIT];
    struct statement statement;
    const size_t size = sign_word(job, place, what, body, bytes);
    const enum core_err err = statement_read((struct slice){bytes, size}, &statement);
    check(!err);
    council_kind.statement(own, &statement, now_ms, out);
}

static uint32_t draw(const struct job *job, const struct council_item *item)
{
    struct core_hash both[2] = {item->id, {{0}}};
    memcpy(both[1].bytes, job->options->key->id.bytes, CORE_HASH_SIZE);
    return hash_bytes(both, sizeof both).bytes[0];
}

static bool flooded;        // at first, by proposals of made-up members
static bool quiet;          // nobody votes: all proposals run out of time
static bool victim_seated;  // whoever has died for good (bench/sim/peers/faults.c)

static void vote(void *own, const struct council_item *item, uint64_t now_ms, struct outbox *out)
{
    if (quiet) return;
    const struct job *job = *(struct job *const *)own;
    const uint32_t mind = draw(job, item);
    uint8_t bytes[16];
    struct writer w = writer_over(bytes, sizeof bytes);
    uint32_t self = 0;
    while (self < item->count && !id_equal(&item->voters[self], &job->options->key->id)) self++;
    const bool said = self < item->count && (item->yes | item->no) >> self & 1;
    if (mind % 8 == 0 || (said && (mind % 4 || item->yes >> self & 1))) return;  // silent, or content
    const struct council_vote v = {.yes = said || mind % 4, .said_ms = now_ms};  // some say no, and then yes
    council_vote_write(&w, &v);
    say(own, item->opened, COUNCIL_VOTES, (struct slice){bytes, w.size}, now_ms, out);
}

static void propose(void *own, bool drops, uint64_t now_ms, struct outbox *out)
{
    const struct job *job = *(struct job *const *)own;
    uint8_t bytes[256];
    struct writer w = writer_over(bytes, sizeof bytes);
    const enum council_act naming = drops ? COUNCIL_DROP : COUNCIL_ADOPT;
    struct council_proposal p = {.act = stewards ? COUNCIL_END : naming,
                                 .lasts_ms = 2000 + job->options->key->id.bytes[1] * 20,
                                 .made_ms = now_ms,
                                 .size = 1,
                                 .name = {(const uint8_t *)"name", 4}};
    memcpy(p.object.bytes, job->options->key->id.bytes, CORE_HASH_SIZE);
    council_proposal_write(&w, &p);
    say(own, 0, COUNCIL_PROPOSES, (struct slice){bytes, w.size}, now_ms, out);
}

static uint32_t closed_here(const struct job *job, uint32_t *opened)
{
    const struct council_item *item;
    uint32_t closed = 0;
    for (*opened = 0; (item = council_at(job, *opened)); ++*opened) closed += item->closed > 0;
    return closed;
}

// Who isn't a member proposes nothing. While a peer knows nobody yet it can't tell: then the made-up ones take all
// room.
static void hear_strangers(void *own, uint32_t count, uint64_t now_ms, struct outbox *out)
{
    const struct job *job = *(struct job *const *)own;
    uint8_t body[64], bytes[STATEMENT_LIMIT];
    for (uint32_t i = 0; i < count; i++) {
        const uint8_t seed[CORE_SEED_SIZE] = {99, (uint8_t)i};
        const struct core_key stranger = sign_key_from_seed(seed);
        const bool known = job->options->state_of(job->options->context, &stranger.id) < GOSSIP_DEAD;
        const uint32_t waiting = council_waiting(job);
        struct writer w = writer_over(body, sizeof body);
        council_proposal_write(&w, &(struct council_proposal){.act = COUNCIL_END, .lasts_ms = 2000, .made_ms = now_ms});
        struct statement statement = {.run = job->run, .what = COUNCIL_PROPOSES, .body = {body, w.size}};
        w = writer_over(bytes, sizeof bytes);
        statement_encode(&w, &statement, &stranger);
        const enum core_err err = statement_read((struct slice){bytes, w.size}, &statement);
        check(!err);
        council_kind.statement(own, &statement, now_ms, out);
        assert_true(known || council_waiting(job) <= waiting);
    }
}

// Votes that a member makes up for the others close nothing.
static void make_up_votes(void *own, const struct council_item *item)
{
    enum { AUTHOR_AT = 1 + CORE_HASH_SIZE, VOTE_SIZE = 256 };
    static uint8_t votes[LEDGER_MEMBERS_MAX][VOTE_SIZE], bytes[COUNCIL_VALUE_LIMIT];
    static struct council_value v;
    const struct job *job = *(struct job *const *)own;
    uint8_t body[16];
    struct writer w = writer_over(body, sizeof body);
    council_vote_write(&w, &(struct council_vote){.yes = true, .said_ms = 1});
    struct statement statement = {
        .run = job->run, .place = item->opened, .what = COUNCIL_VOTES, .body = {body, w.size}};
    v = (struct council_value){
        .kind = COUNCIL_CLOSES, .height = chain_height(job->chain), .opened = item->opened, .count = item->count};
    for (uint32_t i = 0; i < item->count; i++) {
        w = writer_over(votes[i], VOTE_SIZE);
        statement_encode(&w, &statement, job->options->key);
        memcpy(votes[i] + AUTHOR_AT, item->voters[i].bytes, CORE_ID_SIZE);
        v.votes[i] = (struct slice){votes[i], w.size};
    }
    w = writer_over(bytes, sizeof bytes);
    council_value_write(&w, &v);
    assert_false(council_kind.chain.follows(own, v.height, (struct slice){bytes, w.size}));
    v.count = 0;  // nobody's vote, and a time that is over: that is a value
    v.late = true;
    w = writer_over(bytes, sizeof bytes);
    council_value_write(&w, &v);
    assert_true(council_kind.chain.follows(own, v.height, (struct slice){bytes, w.size}));
}

// ---- a member that lies, beside what it sends to each (bench/sim/peers/traitor.c) ----

static const struct world *lied_to;  // NULL: nobody lies

static bool lies(const struct job *job)
{
    const uint32_t node = lied_to ? sim_find(&lied_to->sim, &job->options->key->id) : UINT32_MAX;
    return node != UINT32_MAX && lied_to->nodes[node].traitor;
}

// Yes and no, both of one moment; also on what is closed.
static void vote_twice(const struct job *job, const struct council_item *item, uint64_t now_ms, struct outbox *out)
{
    uint8_t bytes[STATEMENT_LIMIT], body[16];
    for (uint32_t i = 0; i < 2; i++) {
        struct writer w = writer_over(body, sizeof body);
        council_vote_write(&w, &(struct council_vote){.yes = (now_ms + i) % 2, .said_ms = now_ms});
        const size_t size = sign_word(job, item->opened, COUNCIL_VOTES, (struct slice){body, w.size}, bytes);
        outbox_cast(out, TOPIC_STATEMENT, (struct slice){bytes, size});
    }
}

// The opposite vote, or a proposal of something else.
static size_t other_word(struct node *n, struct slice bytes, uint8_t *out, bool final)
{
    struct statement statement;
    struct council_vote vote;
    struct council_proposal p;
    uint8_t body[256];
    struct writer w = writer_over(body, sizeof body);
    (void) final;
    if (statement_read(bytes, &statement) || !id_equal(&statement.author, &n->key.id)) return 0;
    if (statement.what == COUNCIL_VOTES && !council_vote_read(statement.body, &vote)) {
        vote.yes = !vote.yes;
        council_vote_write(&w, &vote);
    } else if (statement.what == COUNCIL_PROPOSES && !council_proposal_read(statement.body, &p)) {
        p.object.bytes[0] ^= 1;
        council_proposal_write(&w, &p);
    }
    if (!w.size || w.overflowed) return 0;
    statement.body = (struct slice){body, w.size};
    w = writer_over(out, EVIDENCE_STATEMENT_LIMIT);
    statement_encode(&w, &statement, &n->key);
    return w.overflowed ? 0 : w.size;
}

// Another value of the same kind: without the last vote or seat, or open for longer.
static size_t other_value(struct world *w, struct slice value, uint8_t *out, size_t room)
{
    static struct council_value v;
    struct writer writer = writer_over(out, room);
    (void)w;
    if (!council_value_read(value, &v)) return 0;
    if (v.kind == COUNCIL_OPENS)
        v.closes_ms += 1000;
    else if (v.count)
        v.count--;
    else
        return 0;
    if (v.kind == COUNCIL_CLOSES) v.late = true;
    council_value_write(&writer, &v);
    return writer.overflowed ? 0 : writer.size;
}

// ---- what would be wrong ----

static enum { NOTHING, TELLS_ANOTHER, CLOSES_EARLY, OPENS_AGAIN } broken;

static void break_rule(void *own, uint64_t now_ms, struct outbox *out)
{
    const struct job *job = *(struct job *const *)own;
    struct job_options *options = (struct job_options *)(uintptr_t)job->options;
    bool open = false;
    for (uint32_t i = 0; council_at(job, i); i++) {
        struct council_item *item = (struct council_item *)(uintptr_t)council_at(job, i);
        const struct core_hash id = hash_bytes(item->statement.data, item->statement.size);
        struct statement statement;
        open |= !item->closed;
        if (!item->closed) continue;
        if (broken == TELLS_ANOTHER && id_equal(&item->voters[0], &options->key->id)) item->outcome = COUNCIL_VOID;
        if (broken != OPENS_AGAIN || !hash_equal(&id, &item->id) || statement_read(item->statement, &statement))
            continue;
        item->id.bytes[0] ^= 1;  // forgotten, and heard again
        council_kind.statement(own, &statement, now_ms, out);
    }
    if (broken == CLOSES_EARLY) options->unix_ms = open ? 86400000 : 0;
}

static void advance(void *own, uint64_t now_ms, struct outbox *out)
{
    const struct job *job = *(struct job *const *)own;
    uint32_t opened;
    if (broken) break_rule(own, now_ms, out);
    council_kind.advance(own, now_ms, out);
    const uint32_t closed = closed_here(job, &opened);
    if (closed >= wanted || !job_member(job)) return;
    const uint32_t enough = broken == OPENS_AGAIN ? 2 : quiet ? closed + 2 : wanted + 2;
    if (flooded && !opened && !council_waiting(job)) hear_strangers(own, STRANGERS, now_ms, out);
    if (opened + council_waiting(job) % (STRANGERS - 2) < enough) propose(own, opened % 3 == 2, now_ms, out);
    for (uint32_t i = 0; i < opened; i++) vote(own, council_at(job, i), now_ms, out);
    for (uint32_t i = 0; i < opened && lies(job) && now_ms % 4 == 0; i++)
        vote_twice(job, council_at(job, i), now_ms, out);
    const struct council_item *last = opened ? council_at(job, opened - 1) : NULL;
    if (now_ms % 16) return;
    hear_strangers(own, 1, now_ms, out);
    if (last && !last->closed && last->count > 2) make_up_votes(own, last);
}

static void look(const void *own, struct job_status *l)
{
    const struct job *job = *(struct job *const *)own;
    uint32_t opened;
    council_kind.get_status(own, l);
    if (closed_here(job, &opened) >= wanted) l->state = RUN_DONE;
}

// A council never ends; this one does, for the simulator's sake.
static void decides(void *own, uint64_t height, struct slice value, const struct core_hash *hash, uint64_t now_ms,
                    struct outbox *out)
{
    const struct job *job = *(struct job *const *)own;
    uint32_t opened;
    council_kind.chain.decided(own, height, value, hash, now_ms, out);
    if (closed_here(job, &opened) >= wanted) chain_enter(job->chain, &job->options->key->id, 1, true);
}

// ---- the world ----

static void open_run(struct world *w)
{
    struct kept *kept = calloc(1, sizeof *kept);
    struct council_spec spec = {.model = w->options.byzantine ? LEDGER_BYZANTINE : LEDGER_TRUSTED, .turn = 1};
    spec.is_public = stewards;
    check(kept && w->member_count <= COUNCIL_FOUNDERS_MAX);
    w->kept = kept;
    lied_to = w;
    kept->voters = spec.founder_count = w->member_count;
    memcpy(spec.founders, w->members, w->member_count * sizeof w->members[0]);
    struct writer writer = writer_over(w->description, sizeof w->description);
    council_describe(&writer, &spec, &w->run);
    w->description_size = writer.size;
    w->model = spec.model;
}

static void close_run(struct world *w)
{
    free(w->kept);
    lied_to = NULL;
}

// The naive twin: counts a closing's votes by its own rule.
static void close_seen(struct world *w, struct kept *kept, const struct council_value *v)
{
    struct seen *s = kept->items;
    uint32_t yes = 0;
    while (s < kept->items + kept->count && s->opened != v->opened) s++;
    if (s == kept->items + kept->count || s->closed) {
        world_fail(w, "council: height %llu closes what isn't open", (unsigned long long)v->height);
        return;
    }
    if (v->late && !(w->options.faults & FAULT_CLOCK) && world_ms(w) < s->closes_ms)
        world_fail(w, "council: height %llu closes before its time", (unsigned long long)v->height);
    for (uint32_t i = 0; i < v->count; i++) {
        struct statement statement;
        struct council_vote vote;
        if (!statement_decode(v->votes[i], &statement) && !council_vote_read(statement.body, &vote)) yes += vote.yes;
    }
    s->closed = true;
    s->adopted = yes > s->voters / 2 && (s->drops || !kept->taken || hash_equal(&kept->owner, &s->object));
    if (stewards) s->adopted = 3 * yes > 2 * s->voters;
    if (s->adopted && s->drops) kept->taken = false;
    if (s->adopted && !s->drops) {
        kept->taken = true;
        kept->owner = s->object;
    }
    kept->closed++;
}

static void open_seen(struct world *w, struct kept *kept, const struct council_value *v,
                      const struct council_proposal *p)
{
    const struct core_hash word = hash_bytes(v->statement.data, v->statement.size);
    for (uint32_t i = 0; i < kept->count; i++)
        if (hash_equal(&kept->items[i].word, &word))
            world_fail(w, "council: height %llu opens a proposal again", (unsigned long long)v->height);
    kept->items[kept->count++] = (struct seen){.opened = v->height,
                                               .closes_ms = v->closes_ms,
                                               .word = word,
                                               .voters = kept->voters,
                                               .drops = p->act == COUNCIL_DROP,
                                               .object = p->object};
}

static void decided(struct world *w, uint64_t height, struct slice value)
{
    struct kept *kept = w->kept;
    struct council_value v;
    struct statement statement;
    struct council_proposal p;
    if (!council_value_read(value, &v) || v.height != height) {
        world_fail(w, "council: height %llu is no value", (unsigned long long)height);
    } else if (v.kind == COUNCIL_SEATS) {
        if (stewards) world_fail(w, "council: height %llu changes the stewards", (unsigned long long)height);
        kept->voters = v.count;
        victim_seated = false;
        for (uint32_t i = 0; i < v.count && w->victim != UINT32_MAX; i++)
            victim_seated |= id_equal(&v.seats[i], &w->nodes[w->victim].key.id);
    } else if (v.kind == COUNCIL_CLOSES) {
        close_seen(w, kept, &v);
    } else if (!statement_decode(v.statement, &statement) && !council_proposal_read(statement.body, &p) &&
               kept->count < ITEMS_MAX && sim_find(&w->sim, &statement.author) != UINT32_MAX) {
        open_seen(w, kept, &v, &p);
    } else {
        world_fail(w, "council: height %llu opens what is no proposal", (unsigned long long)height);
    }
}

static uint64_t closed(const struct world *w)
{
    return ((const struct kept *)w->kept)->closed;
}

static enum run_state state(const struct world *w)
{
    return closed(w) >= w->options.rounds ? RUN_DONE : RUN_RUNNING;
}

// Every peer tells what was decided, and nothing else.
static void end(struct world *w)
{
    const struct kept *kept = w->kept;
    for (uint32_t n = 0; n < w->options.nodes; n++) {
        const struct job *job = w->nodes[n].hostile ? NULL : node_job(&w->nodes[n]);
        const struct council_item *item;
        for (uint32_t i = 0; job && (item = council_at(job, i)); i++) {
            const struct seen *s = &kept->items[i];
            const bool same = i < kept->count && item->opened == s->opened && item->count == s->voters &&
                              (!item->closed || (s->closed && (item->outcome == COUNCIL_ADOPTED) == s->adopted));
            if (!same) world_fail(w, "council: peer %u tells another outcome of proposal %u", n, i);
        }
    }
}

// ---- runs ----

static bool run(struct sim_options options, struct sim_report *report)
{
    struct job_kind kind = council_kind;
    kind.advance = advance;
    kind.get_status = look;
    kind.chain.decided = decides;
    const struct sim_kind council = {.job = &kind,
                                     .open = open_run,
                                     .close = close_run,
                                     .decided = decided,
                                     .round = closed,
                                     .state = state,
                                     .end = end,
                                     .other_value = other_value,
                                     .other_statement = other_word};
    options.kind = &council;
    wanted = options.rounds;
    return sim_run(&options, report);
}

static void holds(struct sim_options options)
{
    struct sim_report report;
    if (!run(options, &report)) print_error("seed %llu: %s\n", (unsigned long long)options.seed, report.what);
    assert_false(report.failed);
    assert_true(report.rounds >= options.rounds || report.forks);
}

static uint32_t seeds(uint32_t few)
{
    return getenv("MYCEL_FULL") ? 42 * few : few;
}

static void members_decide(void **context)
{
    (void)context;
    for (uint64_t seed = 1; seed <= 3; seed++)
        holds((struct sim_options){.nodes = 1 + 2 * (uint32_t)seed, .rounds = 4, .seed = seed});
}

static void they_agree_under_all_faults(void **context)
{
    (void)context;
    for (uint64_t seed = 1; seed <= seeds(12); seed++)
        holds((struct sim_options){.nodes = 3 + seed % 5, .rounds = 4, .seed = seed, .faults = FAULT_ALL});
}

static void they_agree_beside_a_liar(void **context)
{
    (void)context;
    for (uint64_t seed = 1; seed <= seeds(5); seed++)
        holds((struct sim_options){
            .nodes = 7, .rounds = 4, .seed = seed, .faults = FAULT_ALL | FAULT_HOSTILE, .byzantine = seed % 2});
}

static void stewards_agree_beside_a_liar(void **context)
{
    (void)context;
    stewards = true;
    for (uint64_t seed = 1; seed <= seeds(4); seed++)
        holds((struct sim_options){.nodes = seed % 2 ? 4 : 7,
                                   .rounds = 4,
                                   .seed = seed,
                                   .faults = FAULT_DROP | FAULT_HOSTILE,
                                   .byzantine = true});
    stewards = false;
}

static void homes_that_know_one_peer_decide(void **context)
{
    (void)context;
    for (uint64_t seed = 1; seed <= seeds(4); seed++)
        holds((struct sim_options){.nodes = 3 + seed % 5,
                                   .rounds = 3,
                                   .seed = seed,
                                   .faults = seed % 2 ? FAULT_ALL : 0,
                                   .reach = seed <= 2 ? REACH_STAR : REACH_HOMES});
}

static void a_majority_goes_and_comes_back(void **context)
{
    (void)context;
    for (uint64_t seed = 1; seed <= seeds(3); seed++)
        holds((struct sim_options){.nodes = 5, .rounds = 3, .seed = seed, .faults = FAULT_DROP | FAULT_MAJORITY});
}

static void who_is_gone_loses_its_seat(void **context)
{
    (void)context;
    quiet = victim_seated = true;
    holds((struct sim_options){.nodes = 5, .rounds = 8, .seed = 6, .faults = FAULT_CRASH});
    quiet = false;
    assert_false(victim_seated);
}

static void who_is_made_up_takes_no_room(void **context)
{
    (void)context;
    flooded = true;
    holds((struct sim_options){.nodes = 5, .rounds = 3, .seed = 7});
    flooded = false;
}

static void broken_rules_are_seen(void **context)
{
    static const char *const seen[] = {
        [TELLS_ANOTHER] = "another outcome", [CLOSES_EARLY] = "before its time", [OPENS_AGAIN] = "a proposal again"};
    (void)context;
    for (broken = TELLS_ANOTHER; broken <= OPENS_AGAIN; broken++) {
        struct sim_report report;
        bool held = true;
        for (uint64_t seed = 1; seed <= 12 && held; seed++)  // it takes some luck that one matters
            held = run((struct sim_options){.nodes = 5, .rounds = 4, .seed = seed}, &report);
        if (held || !strstr(report.what, seen[broken])) fail_msg("rule %d: %s", (int)broken, report.what);
    }
    broken = NOTHING;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(members_decide),
        cmocka_unit_test(they_agree_under_all_faults),
        cmocka_unit_test(they_agree_beside_a_liar),
        cmocka_unit_test(stewards_agree_beside_a_liar),
        cmocka_unit_test(homes_that_know_one_peer_decide),
        cmocka_unit_test(a_majority_goes_and_comes_back),
        cmocka_unit_test(who_is_gone_loses_its_seat),
        cmocka_unit_test(who_is_made_up_takes_no_room),
        cmocka_unit_test(broken_rules_are_seen),
    };
    if (sign_start() != CORE_ERR_OK) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
