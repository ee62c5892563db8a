// A hostile member of the run. It runs an ordinary peer, so that its messages are plausible, and changes them before
// they are sent: different versions to different members. It also invents messages. Its attacks are drawn for each
// seed, and for each period of some seconds. Several hostile members cooperate: they send the same version to the same
// members, and vote for both of each other's proposals.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "gossip/cast_store.h"
#include "runs/ledger/vote.h"
#include "bench/sim/peers/kind.h"
#include "bench/sim/peers/watch.h"

enum { ACT_US = 80000, MOOD_US = 3000000, FORKS = 8, FLOOD = 60 };

// Two proposals for one round, each side gets one of them and votes for it.
struct fork {
    uint64_t height;
    uint32_t round;
    struct core_hash first, second;
    uint8_t *bytes;  // the second, encoded; malloc'd
    size_t size;
};

struct traitor {
    struct traitor *leader;  // whose sides and forks count: the first one's
    uint32_t lies, mood;     // sets of enum traitor_lie: of the seed, now
    uint64_t mood_until_us;
    uint64_t silent;  // set of message types, by their number less MESSAGE_DATA
    uint64_t sides;   // set of nodes that are told the second thing
    struct fork forks[FORKS];
    uint32_t fork_next;
    uint8_t word[EVIDENCE_STATEMENT_LIMIT];  // its last own
    size_t word_size;
    uint64_t height;  // the last that it voted at
};

static void draw_mood(struct world *w, struct traitor *t)
{
    if (w->sim.now_us < t->mood_until_us) return;
    if (w->options.lies) {
        if (!t->mood) t->sides = rng_u64(&w->sim.rng);
        t->mood = w->options.lies;
        return;
    }
    t->mood_until_us = w->sim.now_us + sim_chance(&w->sim, 2 * MOOD_US);
    t->mood = 0;
    if (sim_chance(&w->sim, 4) == 0) return;  // as honest as can be
    for (uint32_t i = 0; i < LIE_KINDS; i++)
        if (t->lies & 1u << i && sim_chance(&w->sim, 3)) t->mood |= 1u << i;
    t->silent = sim_chance(&w->sim, 2) ? rng_u64(&w->sim.rng) & rng_u64(&w->sim.rng) : 0;
    t->sides = rng_u64(&w->sim.rng);
}

void traitor_begin(struct world *w, uint32_t node)
{
    struct traitor *t = calloc(1, sizeof *t);
    check(t);
    t->leader = t;
    for (uint32_t i = 0; i < w->options.nodes; i++)
        if (w->nodes[i].traitor) t->leader = w->nodes[i].traitor->leader;
    for (uint32_t i = 0; i < LIE_KINDS; i++)
        if (sim_chance(&w->sim, 2)) t->lies |= 1u << i;
    if (w->options.lies) t->lies = w->options.lies;
    if (!t->lies) t->lies = LIE_VOTES | LIE_PROPOSALS;
    w->nodes[node].traitor = t;
    w->liars++;
    w->report->faults[13]++;
    w->nodes[node].hostile = true;
    sim_push(&w->sim, (struct sim_event){.kind = WORLD_MISCHIEF, .node = node}, 1200000);
}

void traitor_end(struct world *w)
{
    for (uint32_t i = 0; i < w->options.nodes; i++) {
        struct traitor *t = w->nodes[i].traitor;
        for (uint32_t k = 0; t && k < FORKS; k++) free(t->forks[k].bytes);
        free(t);
        w->nodes[i].traitor = NULL;
    }
}

bool traitor_tells(const struct node *n, enum traitor_lie lie)
{
    return n->traitor && n->traitor->mood & lie;
}

static bool second_side(const struct traitor *t, uint32_t to)
{
    return t->leader->sides >> to & 1;
}

static void tell(struct node *n, uint32_t to, const struct message *m, bool lie)
{
    n->world->report->lies += lie;
    sim_send(&n->world->sim, n->index, to, m);
}

// ---- proposals and votes ----

static struct fork *find_fork(const struct traitor *t, uint64_t height, uint32_t round)
{
    struct fork *forks = t->leader->forks;
    for (uint32_t i = 0; i < FORKS; i++)
        if (forks[i].bytes && forks[i].height == height && forks[i].round == round) return &forks[i];
    return NULL;
}

static void make_fork(struct node *n, struct traitor *t, const struct ledger_proposal *p)
{
    static uint8_t value[LEDGER_VALUE_LIMIT];
    struct ledger_proposal other = *p;
    const struct sim_kind *kind = n->world->options.kind;
    if (!kind->other_value) return;
    other.value = (struct slice){value, kind->other_value(n->world, p->value, value, sizeof value)};
    if (!other.value.size || p->vote.valid_round >= 0) return;
    other.vote.value = hash_bytes(value, other.value.size);
    if (hash_equal(&other.vote.value, &p->vote.value)) return;
    ledger_vote_sign(&other.vote, &n->key);
    struct fork *f = &t->leader->forks[t->leader->fork_next++ % FORKS];
    free(f->bytes);
    f->bytes = malloc(LEDGER_PROPOSAL_LIMIT);
    check(f->bytes);
    struct writer w = writer_over(f->bytes, LEDGER_PROPOSAL_LIMIT);
    ledger_proposal_write(&w, &other);
    f->size = w.size;
    f->height = p->vote.height;
    f->round = p->vote.round;
    f->first = p->vote.value;
    f->second = other.vote.value;
}

static void send_proposal(struct node *n, struct traitor *t, uint32_t to, const struct message *m)
{
    struct ledger_proposal p;
    struct message copy = *m;
    if (t->mood & LIE_PROPOSALS && !ledger_proposal_read(m->run_proposal.proposal, &p) &&
        id_equal(&p.vote.voter, &n->key.id)) {
        struct fork *f = find_fork(t, p.vote.height, p.vote.round);
        if (!f) make_fork(n, t, &p);
        f = find_fork(t, p.vote.height, p.vote.round);
        if (f && second_side(t, to)) copy.run_proposal.proposal = (struct slice){f->bytes, f->size};
    }
    tell(n, to, &copy, copy.run_proposal.proposal.data != m->run_proposal.proposal.data);
}

static void send_vote(struct node *n, uint32_t to, struct ledger_vote *v, bool lie)
{
    uint8_t bytes[LEDGER_VOTE_SIZE];
    struct writer w = writer_over(bytes, sizeof bytes);
    if (lie) ledger_vote_sign(v, &n->key);
    ledger_vote_write(&w, v);
    struct message m = {.type = MESSAGE_RUN_VOTE, .run_vote = {.run = v->run, .vote = {bytes, w.size}}};
    tell(n, to, &m, lie);
}

static void twist_vote(struct node *n, struct traitor *t, uint32_t to, const struct message *m)
{
    struct ledger_vote v;
    struct reader in = reader_over(m->run_vote.vote.data, m->run_vote.vote.size);
    if (ledger_vote_read(&in, &v) || !id_equal(&v.voter, &n->key.id)) {
        tell(n, to, m, false);
        return;
    }
    t->height = v.height;
    const struct core_hash before = v.value;
    const struct fork *f = find_fork(t, v.height, v.round);
    if (f && t->mood & (LIE_VOTES | LIE_PROPOSALS))
        v.value = second_side(t, to) ? f->second : f->first;
    else if (t->mood & LIE_VOTES && second_side(t, to))
        v.value = hash_is_zero(&v.value) ? hash_bytes(&v.round, sizeof v.round) : (struct core_hash){0};
    send_vote(n, to, &v, !hash_equal(&v.value, &before));
}

// ---- commits ----

static void keep_word(struct node *n, struct traitor *t, struct slice bytes)
{
    const struct sim_kind *kind = n->world->options.kind;
    if (!kind->own_statement || !kind->own_statement(n, bytes)) return;
    memcpy(t->word, bytes.data, bytes.size);
    t->word_size = bytes.size;
}

// Another word than its own one; 0: it cannot be.
static size_t other_word(struct node *n, struct slice statement, uint8_t *out, bool final)
{
    const struct sim_kind *kind = n->world->options.kind;
    return kind->other_statement ? kind->other_statement(n, statement, out, final) : 0;
}

static void send_commit(struct node *n, struct traitor *t, uint32_t to, const struct message *m)
{
    uint8_t bytes[EVIDENCE_STATEMENT_LIMIT];
    struct message copy = *m;
    keep_word(n, t, m->run_commit.commit);
    size_t size = 0;
    if (t->mood & LIE_COMMITS && second_side(t, to)) size = other_word(n, m->run_commit.commit, bytes, false);
    if (size) copy.run_commit.commit = (struct slice){bytes, size};
    tell(n, to, &copy, size);
}

// A broadcast of its own word to the job: the others get another one, as if it had said both.
static void send_cast(struct node *n, struct traitor *t, uint32_t to, const struct message *m)
{
    uint8_t bytes[EVIDENCE_STATEMENT_LIMIT];
    struct message copy = *m;
    size_t size = 0;
    if (t->mood & LIE_VOTES && m->cast.topic == TOPIC_STATEMENT && id_equal(&m->cast.origin, &n->key.id) &&
        second_side(t, to))
        size = other_word(n, m->cast.payload, bytes, false);
    if (size) {
        copy.cast.payload = (struct slice){bytes, size};
        copy.cast.id = cast_id_of(&copy.cast);
    }
    tell(n, to, &copy, size);
}

// ---- bulk ----

static void send_data(struct node *n, struct traitor *t, uint32_t to, const struct message *m)
{
    static uint8_t bulk[1 << 20];
    struct world *w = n->world;
    struct message copy = *m;
    uint8_t proof[EVIDENCE_STATEMENT_LIMIT];
    const bool sum = m->data.kind == BLOB_PARTIAL;
    bool lie = false;
    keep_word(n, t, m->data.proof);
    if (t->mood & (sum ? LIE_SUMS : LIE_BLOBS) && m->bulk.size && m->bulk.size <= sizeof bulk &&
        (second_side(t, to) || sim_chance(&w->sim, 8) == 0)) {
        memcpy(bulk, m->bulk.data, m->bulk.size);
        copy.bulk.data = bulk;
        bulk[sim_chance(&w->sim, (uint32_t)m->bulk.size)] ^= (uint8_t)(1 + sim_chance(&w->sim, 255));
        if (sim_chance(&w->sim, 6) == 0) copy.bulk.size--;
        if (sim_chance(&w->sim, 8) == 0) copy.data.bits = 64;
        lie = true;
    }
    if (!sum && t->mood & LIE_COMMITS && second_side(t, to)) {
        const size_t size = other_word(n, m->data.proof, proof, false);
        if (size) copy.data.proof = (struct slice){proof, size};
        lie |= size > 0;
    }
    tell(n, to, &copy, lie);
}

static void send_head(struct node *n, struct traitor *t, uint32_t to, const struct message *m)
{
    struct world *w = n->world;
    struct message copy = *m;
    const bool lie = t->mood & LIE_HEADS && second_side(t, to);
    if (lie) {
        const uint64_t heights[] = {m->run_head.height + 1, m->run_head.height + 5, UINT64_MAX, UINT64_C(1) << 40, 0};
        switch (sim_chance(&w->sim, 5)) {
        case 0: copy.run_head.height = heights[sim_chance(&w->sim, 5)]; break;
        case 1:
            copy.run_head.attempt++;
            copy.run_head.commits &= sim_chance(&w->sim, 2) ? 0 : rng_u64(&w->sim.rng);
            break;
        case 2: copy.run_head.decided.bytes[0] ^= 1; break;
        case 3: copy.run_head.halted = !m->run_head.halted; break;
        default: copy.run_head.commits = 0;
        }
    }
    tell(n, to, &copy, lie);
}

void traitor_send(struct node *n, uint32_t to, const struct message *m)
{
    struct traitor *t = n->traitor;
    draw_mood(n->world, t);
    const uint32_t type = (uint32_t)m->type - MESSAGE_DATA;
    if (m->type >= MESSAGE_DATA && t->mood & LIE_SILENCE && t->silent >> (type & 63) & 1) {
        n->world->report->lies++;
        return;
    }
    switch (m->type) {
    case MESSAGE_RUN_VOTE: twist_vote(n, t, to, m); break;
    case MESSAGE_RUN_PROPOSAL: send_proposal(n, t, to, m); break;
    case MESSAGE_RUN_COMMIT: send_commit(n, t, to, m); break;
    case MESSAGE_DATA: send_data(n, t, to, m); break;
    case MESSAGE_RUN_HEAD: send_head(n, t, to, m); break;
    case MESSAGE_CAST: send_cast(n, t, to, m); break;
    default: sim_send(&n->world->sim, n->index, to, m);
    }
}

// ---- of its own accord ----

static void far_round(struct node *n, struct traitor *t, uint32_t to)
{
    struct world *w = n->world;
    static const uint32_t rounds[] = {INT32_MAX, 1000000, 40, 3, 2, 1};
    struct ledger_vote v = {.run = w->run,
                            .height = t->height + sim_chance(&w->sim, 2),
                            .round = rounds[sim_chance(&w->sim, 6)],
                            .step = sim_chance(&w->sim, 2) ? LEDGER_PREVOTE : LEDGER_PRECOMMIT,
                            .valid_round = -1};
    send_vote(n, to, &v, true);
}

static void lie_acknowledged(struct node *n, const struct traitor *t, uint32_t to)
{
    uint8_t bytes[EVIDENCE_STATEMENT_LIMIT];
    const size_t size = other_word(n, (struct slice){t->word, t->word_size}, bytes, true);
    if (!size) return;
    struct message m = {.type = MESSAGE_RUN_COMMIT};
    m.run_commit.run = n->world->run;
    m.run_commit.commit = (struct slice){bytes, size};
    tell(n, to, &m, true);
}

static void replay(struct node *n, uint32_t to)
{
    struct world *w = n->world;
    struct wire *old = w->heard[sim_chance(&w->sim, WORLD_HEARD)];
    if (!old) return;
    struct message m = old->message;
    uint8_t body[HOSTILE_BODY];
    if (sim_chance(&w->sim, 2)) hostile_change(w, &m, body);
    old->refs++;  // a stored message may be replaced during the send
    tell(n, to, &m, true);
    wire_release(old);
}

// A peer that does not exist asks to train, in a broadcast of this one's.
static void made_up(struct node *n)
{
    struct world *w = n->world;
    const uint64_t seed[4] = {rng_u64(&w->sim.rng), 1, 2, 3};
    const struct core_key key = sign_key_from_seed((const uint8_t *)seed);
    struct run_enter enter = {.run = w->run, .height = watch_height(w->watch), .weight = 1};
    uint8_t bytes[RUN_ENTER_LIMIT];
    struct writer writer = writer_over(bytes, sizeof bytes);
    run_enter_encode(&writer, &enter, &key);
    if (peer_cast(n->peer, TOPIC_ENTER, (struct slice){bytes, writer.size}, node_ms(n), &w->out)) return;
    w->report->lies++;
    node_finish(n);
}

void traitor_act(struct node *n)
{
    struct world *w = n->world;
    struct traitor *t = n->traitor;
    sim_push(&w->sim, (struct sim_event){.kind = WORLD_MISCHIEF, .node = n->index},
             ACT_US / 2 + sim_chance(&w->sim, ACT_US));
    if (!n->sim->up || n->sim->paused_us > w->sim.now_us) return;
    draw_mood(w, t);
    const uint32_t times = t->mood & LIE_FLOODS ? FLOOD : 1;
    for (uint32_t i = 0; i < times; i++) {
        const uint32_t to = sim_chance(&w->sim, w->options.nodes);
        if (to == n->index) continue;
        switch (sim_chance(&w->sim, 4)) {
        case 0:
            if (t->mood & LIE_ROUNDS) far_round(n, t, to);
            break;
        case 1:
            if (t->mood & LIE_COMMITS) lie_acknowledged(n, t, to);
            break;
        default:
            if (t->mood & (LIE_REPLAYS | LIE_FLOODS)) replay(n, to);
        }
    }
    if (t->mood & LIE_NAMES && sim_chance(&w->sim, 4) == 0) made_up(n);
}
