#include "bench/sim/peers/watch.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "runs/ledger/vote.h"
#include "bench/sim/peers/kind.h"

struct seen_vote {
    uint32_t voter, round;
    uint8_t step;
    int32_t valid_round;
    struct core_hash value;
    uint64_t holders;  // nodes that have heard it and are still up
};

struct votes {
    struct seen_vote *list;
    uint32_t count, capacity;
    bool alone;  // one member decided alone there, and no other has its votes
};

struct watch {
    struct world *w;
    struct decided {
        struct core_hash value;
        uint32_t electors;  // members that voted on it
    } * decided;            // [h - 1]
    uint64_t count, capacity;
    struct votes *votes;  // [h - 1]
    uint64_t votes_capacity;
    struct core_id members[LEDGER_MEMBERS_MAX];  // the next deciding members
    uint32_t member_count;
    uint64_t seen[WORLD_NODES];
};

struct watch *watch_open(struct world *w)
{
    struct watch *watch = calloc(1, sizeof *watch);
    check(watch);
    watch->w = w;
    watch->member_count = w->member_count;
    memcpy(watch->members, w->members, w->member_count * sizeof w->members[0]);
    return watch;
}

void watch_close(struct watch *watch)
{
    for (uint64_t i = 0; i < watch->votes_capacity; i++) free(watch->votes[i].list);
    free(watch->votes);
    free(watch->decided);
    free(watch);
}

static struct votes *votes_at(struct watch *watch, uint64_t height)
{
    if (height > watch->votes_capacity) {
        const uint64_t capacity = height + 64;
        watch->votes = realloc(watch->votes, capacity * sizeof *watch->votes);
        check(watch->votes);
        memset(watch->votes + watch->votes_capacity, 0, (capacity - watch->votes_capacity) * sizeof *watch->votes);
        watch->votes_capacity = capacity;
    }
    return &watch->votes[height - 1];
}

// ---- decisions: agreement ----

static void first_decision(struct watch *watch, const struct node *n, struct slice value, struct slice certificate)
{
    struct world *w = watch->w;
    const struct sim_kind *kind = w->options.kind;
    const uint64_t height = watch->count + 1;
    const struct core_hash hash = hash_bytes(value.data, value.size);
    if (!ledger_certificate_valid(certificate, LEDGER_PRECOMMIT, &w->run, height, &hash, watch->members,
                                  watch->member_count, ledger_quorum(w->model, watch->member_count)))
        world_fail(w, "agreement: peer %u decided height %llu without a quorum", n->index, (unsigned long long)height);
    kind->decided(w, height, value);
    const uint32_t electors = watch->member_count;
    if (watch->member_count == 1) votes_at(watch, height)->alone = true;
    const uint32_t count = kind->job->chain.electorate(NULL, value, watch->members);
    if (count) watch->member_count = count;
    if (watch->count == watch->capacity) {
        watch->capacity = watch->capacity ? 2 * watch->capacity : 64;
        watch->decided = realloc(watch->decided, watch->capacity * sizeof *watch->decided);
        check(watch->decided);
    }
    watch->decided[watch->count++] = (struct decided){hash, electors};
}

// Two quorums may share only hostile members: then these can split the run, and the only guarantee is that all honest
// peers detect it.
static bool may_fork(const struct watch *watch, uint32_t electors)
{
    const uint32_t liars = watch->w->liars;
    return liars && 2 * ledger_quorum(watch->w->model, electors) <= electors + liars;
}

void watch_broken(struct watch *watch)
{
    struct world *w = watch->w;
    if (w->forked) return;
    w->forked = may_fork(watch, watch->member_count);
    for (uint64_t i = 0; i < watch->count; i++) w->forked |= may_fork(watch, watch->decided[i].electors);
    w->report->forks += w->forked;
}

void watch_refused(struct watch *watch, const struct node *a, const struct node *b)
{
    struct world *w = watch->w;
    struct slice values[2], certificate;
    for (uint64_t h = 1; !w->forked && peer_run_decision(a->peer, &w->run, h, &values[0], &certificate); h++) {
        const struct core_hash first = hash_bytes(values[0].data, values[0].size);
        if (!peer_run_decision(b->peer, &w->run, h, &values[1], &certificate)) return;
        const struct core_hash second = hash_bytes(values[1].data, values[1].size);
        if (!hash_equal(&first, &second)) watch_broken(watch);
    }
}

static bool is_durable(const struct node *n, const struct core_sig *signature)
{
    for (uint32_t i = n->disk.record_count; i-- > 0;) {
        const struct record *r = &n->disk.records[i];
        if (r->synced && r->kind == RUN_PERSIST_VOTE &&
            memmem(r->payload.data, r->payload.size, signature->bytes, sizeof signature->bytes))
            return true;
    }
    return false;
}

// A decision by a peer's own vote counts once the vote is durable: before that, no other peer can know it.
static bool undecided(const struct watch *watch, const struct node *n, struct slice certificate)
{
    struct ledger_certificate c;
    if (ledger_certificate_read(certificate, &c)) return false;
    for (uint32_t i = 0, at = 0; i < watch->member_count; i++) {
        if (!(c.signers >> i & 1)) continue;
        struct core_sig own;
        memcpy(own.bytes, c.signatures + (size_t)at++ * CORE_SIG_SIZE, CORE_SIG_SIZE);
        if (id_equal(&watch->members[i], &n->key.id)) return !is_durable(n, &own);
    }
    return false;
}

void watch_decisions(struct watch *watch, struct node *n)
{
    struct world *w = watch->w;
    if (w->forked) return;
    struct slice value, certificate;
    while (peer_run_decision(n->peer, &w->run, watch->seen[n->index] + 1, &value, &certificate)) {
        const uint64_t height = watch->seen[n->index] + 1;
        if (height > watch->count && undecided(watch, n, certificate)) return;
        watch->seen[n->index]++;
        if (height > watch->count) first_decision(watch, n, value, certificate);
        const struct core_hash hash = hash_bytes(value.data, value.size);
        if (hash_equal(&hash, &watch->decided[height - 1].value)) continue;
        w->forked = may_fork(watch, watch->decided[height - 1].electors);
        w->report->forks += w->forked;
        world_fail(w, "agreement: peer %u decided another value at height %llu", n->index, (unsigned long long)height);
        return;
    }
}

void watch_forget(struct watch *watch, const struct node *n)
{
    watch->seen[n->index] = 0;
    watch_unheard(watch, n);
}

bool watch_quorum_there(const struct watch *watch)
{
    uint32_t there = 0;
    for (uint32_t i = 0; i < watch->member_count; i++)
        there += watch->w->nodes[sim_find(&watch->w->sim, &watch->members[i])].sim->up;
    return there >= ledger_quorum(watch->w->model, watch->member_count);
}

bool watch_liars_decide(const struct watch *watch)
{
    uint32_t honest = 0;
    for (uint32_t i = 0; i < watch->member_count; i++)
        honest += !watch->w->nodes[sim_find(&watch->w->sim, &watch->members[i])].hostile;
    return honest < ledger_quorum(watch->w->model, watch->member_count);
}

bool watch_gone_alone(const struct watch *watch)
{
    const struct node *one = &watch->w->nodes[sim_find(&watch->w->sim, &watch->members[0])];
    return watch->member_count == 1 && !one->sim->up && one->down_ms == WORLD_FOR_EVER;
}

uint64_t watch_height(const struct watch *watch)
{
    return watch->count;
}

// ---- votes: one a slot, durable before it is sent ----

static void check_vote(struct watch *watch, const struct node *n, const struct ledger_vote *v)
{
    struct world *w = watch->w;
    if (!id_equal(&v->voter, &n->key.id) || v->height == 0 || v->height > watch->count + 64) return;
    struct votes *votes = votes_at(watch, v->height);
    for (uint32_t i = 0; i < votes->count; i++) {
        const struct seen_vote *s = &votes->list[i];
        if (s->voter != n->index || s->round != v->round || s->step != v->step) continue;
        if (!hash_equal(&s->value, &v->value) || s->valid_round != v->valid_round)
            world_fail(w, "votes: peer %u voted twice at height %llu, round %u, step %u", n->index,
                       (unsigned long long)v->height, v->round, v->step);
        return;
    }
    if (!is_durable(n, &v->signature))
        world_fail(w, "votes: peer %u sent a vote at height %llu that is not durable", n->index,
                   (unsigned long long)v->height);
    if (votes->count == votes->capacity) {
        votes->capacity = votes->capacity ? 2 * votes->capacity : 64;
        votes->list = realloc(votes->list, votes->capacity * sizeof *votes->list);
        check(votes->list);
    }
    votes->list[votes->count++] = (struct seen_vote){n->index, v->round, (uint8_t)v->step, v->valid_round, v->value, 0};
}

static struct seen_vote *find_vote(const struct watch *watch, uint32_t voter, const struct ledger_vote *v)
{
    if (v->height == 0 || v->height > watch->votes_capacity) return NULL;
    const struct votes *votes = &watch->votes[v->height - 1];
    for (uint32_t i = 0; i < votes->count; i++) {
        struct seen_vote *s = &votes->list[i];
        if (s->voter == voter && s->round == v->round && s->step == v->step) return s;
    }
    return NULL;
}

void watch_heard(struct watch *watch, const struct node *n, const struct message *m)
{
    const bool proposal = m->type == MESSAGE_RUN_PROPOSAL;
    if (!proposal && m->type != MESSAGE_RUN_VOTE) return;
    const struct slice bytes = proposal ? m->run_proposal.proposal : m->run_vote.vote;
    struct reader in = reader_over(bytes.data, bytes.size);
    struct ledger_vote v;
    if (ledger_vote_read(&in, &v)) return;
    if (v.height > watch->seen[n->index] + 1) return;  // it keeps no votes of heights that it hasn't come to
    struct seen_vote *s = find_vote(watch, sim_find(&watch->w->sim, &v.voter), &v);
    if (s && !peer_persist_halted(n->peer)) s->holders |= UINT64_C(1) << n->index;
}

void watch_unheard(struct watch *watch, const struct node *n)
{
    for (uint64_t h = 0; h < watch->votes_capacity; h++)
        for (uint32_t i = 0; i < watch->votes[h].count; i++)
            watch->votes[h].list[i].holders &= ~(UINT64_C(1) << n->index);
}

bool watch_told(const struct watch *watch, const struct node *n, struct slice record, uint64_t who)
{
    for (size_t at = 0; at + LEDGER_VOTE_SIZE <= record.size; at++) {  // wherever consensus has put them
        struct reader in = reader_over(record.data + at, LEDGER_VOTE_SIZE);
        struct ledger_vote v;
        if (ledger_vote_read(&in, &v) || !id_equal(&v.voter, &n->key.id) || !ledger_vote_signed(&v)) continue;
        const struct seen_vote *s = find_vote(watch, n->index, &v);
        const bool alone = v.height <= watch->votes_capacity && watch->votes[v.height - 1].alone;
        bool told = s ? s->holders & who : !alone;
        for (uint32_t i = 0; i < watch->w->options.nodes; i++) told |= (who >> i & 1) && watch->seen[i] >= v.height;
        if (!told) return false;
    }
    return true;
}

bool watch_known(const struct watch *watch, struct slice record, uint64_t who)
{
    struct reader in = reader_over(record.data + CORE_HASH_SIZE, record.size - CORE_HASH_SIZE);
    const uint64_t height = read_u64(&in);
    bool known = height > watch->votes_capacity || !watch->votes[height - 1].alone;
    for (uint32_t i = 0; i < watch->w->options.nodes; i++) known |= (who >> i & 1) && watch->seen[i] >= height;
    return known;
}

bool watch_alone(const struct watch *watch, struct slice record)
{
    struct reader in = reader_over(record.data + CORE_HASH_SIZE, record.size - CORE_HASH_SIZE);
    const uint64_t height = read_u64(&in);
    return height <= watch->votes_capacity && watch->votes[height - 1].alone;
}

void watch_send(struct watch *watch, struct node *n, const struct message *m)
{
    const struct sim_kind *kind = watch->w->options.kind;
    struct ledger_vote vote;
    struct reader in;
    switch (m->type) {
    case MESSAGE_RUN_VOTE:
        in = reader_over(m->run_vote.vote.data, m->run_vote.vote.size);
        if (!ledger_vote_read(&in, &vote)) check_vote(watch, n, &vote);
        break;
    case MESSAGE_RUN_PROPOSAL:
        in = reader_over(m->run_proposal.proposal.data, m->run_proposal.proposal.size);
        if (!ledger_vote_read(&in, &vote)) check_vote(watch, n, &vote);
        break;
    default:
        if (kind->sent) kind->sent(n, m);
    }
}
