// Any sequence of events at one member of four, with messages that are honest, torn or made up: it never trips a check,
// never signs two votes for one slot, and persists what it sends.
#include <string.h>

#include "core/check.h"
#include "runs/ledger/consensus.h"

enum { MEMBERS = 4, SLOTS = 512 };

static enum consensus_validity judge(void *context, uint64_t height, struct slice value)
{
    (void)context;
    return (enum consensus_validity)((height + value.size) % 3);
}

struct said {
    struct ledger_vote votes[SLOTS];
    uint32_t count;
};

// Of what this member sends only its own votes count; a repeated proposal may be another's.
static void watch(struct said *s, const struct core_id *self, struct outbox *out)
{
    for (size_t i = 0; i < out->count; i++) {
        const struct effect *e = &out->effects[i];
        if (e->kind != EFFECT_SEND) continue;
        struct slice b =
            e->message.type == MESSAGE_RUN_VOTE ? e->message.run_vote.vote : e->message.run_proposal.proposal;
        struct reader r = reader_over(b.data, b.size);
        struct ledger_vote v;
        enum core_err err = ledger_vote_read(&r, &v);
        check(err == CORE_ERR_OK);
        if (!id_equal(&v.voter, self)) continue;
        bool known = false;
        for (uint32_t k = 0; k < s->count && !known; k++) {
            struct ledger_vote *o = &s->votes[k];
            known = o->height == v.height && o->round == v.round && o->step == v.step;
            if (known) check(hash_equal(&o->value, &v.value) && o->valid_round == v.valid_round);
        }
        if (!known && s->count < SLOTS) s->votes[s->count++] = v;
    }
    outbox_reset(out);
}

struct scene {
    struct core_key keys[MEMBERS];
    struct core_id ids[MEMBERS];
    struct consensus_options options;
    struct consensus *consensus;
    struct outbox out;
    uint64_t now, height;
};

static void tell_proposal(struct scene *s, struct ledger_proposal *p)
{
    uint8_t bytes[LEDGER_PROPOSAL_LIMIT];
    struct writer w = writer_over(bytes, sizeof bytes);
    p->vote.value = hash_bytes(p->value.data, p->value.size);
    uint8_t order[LEDGER_MEMBERS_MAX];
    ledger_proposer_order(order, &s->options.run, p->vote.height, s->ids, MEMBERS);
    const uint32_t proposer = order[p->vote.round % MEMBERS];
    if (proposer == 0) return;
    ledger_vote_sign(&p->vote, &s->keys[proposer]);
    ledger_proposal_write(&w, p);
    const struct message m = {.type = MESSAGE_RUN_PROPOSAL, .run_proposal.proposal = {bytes, w.size}};
    consensus_message(s->consensus, &s->ids[1], &m, s->now, &s->out);
}

// Torn where `tear` isn't 0.
static void tell_vote(struct scene *s, struct ledger_vote *v, const struct core_key *key, uint8_t at, uint8_t tear)
{
    uint8_t bytes[LEDGER_PROPOSAL_LIMIT];
    struct writer w = writer_over(bytes, sizeof bytes);
    ledger_vote_sign(v, key);
    ledger_vote_write(&w, v);
    bytes[at % w.size] ^= tear;
    const struct message m = {.type = MESSAGE_RUN_VOTE, .run_vote.vote = {bytes, w.size}};
    consensus_message(s->consensus, &key->id, &m, s->now, &s->out);
}

static void tell_bytes(struct scene *s, struct slice bytes, const struct core_key *key, bool vote)
{
    struct message m = {.type = vote ? MESSAGE_RUN_VOTE : MESSAGE_RUN_PROPOSAL};
    if (vote) {
        m.run_vote.vote = bytes;
    } else {
        m.run_proposal.run = s->options.run;
        m.run_proposal.proposal = bytes;
    }
    consensus_message(s->consensus, &key->id, &m, s->now, &s->out);
}

// False once the input has ended.
static bool event(struct scene *s, struct reader *r)
{
    const uint8_t op = read_u8(r), a = read_u8(r), b = read_u8(r);
    const struct slice value = {r->data + (a % 4), b % 2 + 1u};
    if (value.data + value.size > r->data + r->size) return false;
    const struct core_key *key = &s->keys[1 + a % (MEMBERS - 1)];
    struct ledger_proposal p = {.value = value};
    p.vote = (struct ledger_vote){.height = s->height + (op >> 6), .round = b % 20, .valid_round = -1};
    if (a & 4) p.vote.value = hash_bytes(value.data, value.size);
    switch (op % 8) {
    case 0: consensus_tick(s->consensus, s->now += a, &s->out); break;
    case 1: consensus_offer(s->consensus, value, s->now, &s->out); break;
    case 2: consensus_believe(s->consensus, a, s->now, &s->out); break;
    case 3: consensus_recheck(s->consensus, s->now, &s->out); break;
    case 4: tell_proposal(s, &p); break;
    case 5:
    case 6:
        p.vote.step = op % 8 == 5 ? LEDGER_PREVOTE : LEDGER_PRECOMMIT;
        tell_vote(s, &p.vote, key, a, b & 128 ? b : 0);
        break;
    default: tell_bytes(s, read_slice(r, 4096), key, a & 1);
    }
    return true;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct scene s;
    static struct said choice;
    if (hash_is_zero((const struct core_hash *)(const void *)s.keys[0].id.bytes) && sign_start()) return 0;
    for (uint32_t i = 0; i < MEMBERS; i++) {
        s.keys[i] = sign_key_from_seed((uint8_t[CORE_SEED_SIZE]){(uint8_t)(i + 1)});
        s.ids[i] = s.keys[i].id;
    }
    choice.count = 0;
    s.now = 0;
    s.height = 1;
    s.options = (struct consensus_options){
        .key = &s.keys[0], .value_limit = 16, .timeout_ms = 20, .timeout_growth_ms = 5, .resend_ms = 7, .judge = judge};
    if (consensus_open(&s.consensus, &s.options)) return 0;
    if (outbox_open(&s.out, 512, 1 << 19)) {
        consensus_close(s.consensus);
        return 0;
    }
    consensus_start(s.consensus, s.height, s.ids, MEMBERS, s.now, &s.out);
    struct reader r = reader_over(data, size);
    for (uint32_t steps = 0; steps < 200 && !r.failed && r.at < r.size && event(&s, &r); steps++) {
        watch(&choice, &s.ids[0], &s.out);
        if (!consensus_decision(s.consensus)) continue;
        consensus_start(s.consensus, ++s.height, s.ids, MEMBERS, s.now, &s.out);
        watch(&choice, &s.ids[0], &s.out);
    }
    consensus_close(s.consensus);
    outbox_close(&s.out);
    return 0;
}
