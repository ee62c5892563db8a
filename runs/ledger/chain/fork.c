// Two decisions for one height. Consensus excludes that as long as not more members lie than its fault model allows
// (docs/design.md). If it happens all the same, every peer that sees both certificates stops: there are two runs
// now, and a person must choose one.
#include <string.h>

#include "runs/ledger/chain/chain_parts.h"

void chain_break(struct chain *c, const char *why, uint64_t height, struct slice value, struct slice certificate)
{
    if (c->broken) return;
    c->broken = true;
    c->conflicting = past_copy(value, certificate);
    c->conflicting_height = height;
    chain_freeze(c);
    event_emit(&c->options.events, "round.broken", EV_HASH("run", &c->options.run), EV_U64("height", c->height),
               EV_TEXT("why", why));
}

// Sends the decision that stopped this peer, and this peer's own one for that height: `to` has one of them, and the
// other is the proof. If this peer has none for that height, the run was split earlier: then it sends its last
// decisions.
static void show_split(struct chain *c, const struct core_id *to, struct outbox *out)
{
    const struct decided *d = &c->conflicting;
    const uint64_t count = c->log_count;
    if (c->conflicting_height <= count)
        chain_send_decisions(c, to, c->conflicting_height, 1, out);
    else
        chain_send_decisions(c, to, count > CHAIN_PULL_LIMIT ? count - CHAIN_PULL_LIMIT + 1 : 1, CHAIN_PULL_LIMIT, out);
    if (!d->value || !chain_answers(c, to, 1)) return;
    struct message m = {.type = MESSAGE_RUN_DECISION};
    m.run_decision = (struct message_run_decision){.run = c->options.run,
                                                   .height = c->conflicting_height,
                                                   .value = {d->value, d->value_size},
                                                   .certificate = {d->certificate, d->certificate_size}};
    c->options.counts->decisions_sent++;
    outbox_send(out, to, &m);
}

// Peers that saw the proof of a split run still send it after they have stopped. Halted peers read nothing.
void chain_broken_message(struct chain *c, const struct core_id *from, const struct message *m, struct outbox *out)
{
    if (m->type == MESSAGE_RUN_PULL) chain_send_decisions(c, from, m->run_pull.from_height, m->run_pull.limit, out);
    if (m->type != MESSAGE_RUN_HEAD || m->run_head.halted) return;
    const uint64_t height = m->run_head.height;
    if (height <= c->log_count && height <= c->conflicting_height)  // first it needs the decisions up to the split
        chain_send_decisions(c, from, height, CHAIN_PULL_LIMIT, out);
    else
        show_split(c, from, out);
}

// A member reports another last decision than this peer has for that height: either its decisions will prove that, or
// it lies.
void chain_fork_look(struct chain *c, const struct core_id *from, const struct message_run_head *head,
                     struct outbox *out)
{
    const uint64_t last = head->height - 1;
    if (last == 0 || last > c->log_count) return;
    struct core_hash own = c->last;
    if (last < c->log_count) {
        struct slice value, certificate;
        if (last <= c->log_from || !chain_decision(c, last, &value, &certificate)) return;  // only what is in memory
        own = hash_bytes(value.data, value.size);
    }
    if (hash_equal(&head->decided, &own)) return;
    if (chain_index(c, from) == UINT32_MAX || !chain_answers(c, from, 1)) return;
    struct message m = {.type = MESSAGE_RUN_PULL};
    m.run_pull = (struct message_run_pull){.run = c->options.run, .from_height = 1, .limit = CHAIN_PULL_LIMIT};
    if (last > CHAIN_PULL_LIMIT) m.run_pull.from_height = last - CHAIN_PULL_LIMIT + 1;
    outbox_send(out, from, &m);
}

// The electorate that decided `height`; empty if that can't be read.
static struct electorate electorate_at(const struct chain *c, uint64_t height)
{
    for (uint64_t h = height; h-- > 1;) {
        struct slice value, certificate;
        struct electorate e;
        if (!chain_decision(c, h, &value, &certificate)) return (struct electorate){.count = 0};
        e.count = c->options.job.electorate(c->options.job.job, value, e.ids);
        if (e.count) return e;
    }
    struct electorate first = c->first;
    first.count = first.voters;
    return first;
}

// Reports members that signed both decisions in one consensus round.
static void name_liars(struct chain *c, const struct core_id *ids, uint64_t height, const struct core_hash *values,
                       const struct slice *certificates)
{
    struct ledger_certificate both[2];
    for (int i = 0; i < 2; i++)
        if (ledger_certificate_read(certificates[i], &both[i])) return;
    uint32_t at[2] = {0, 0};
    for (uint32_t member = 0; member < LEDGER_MEMBERS_MAX && both[0].round == both[1].round; member++) {
        struct ledger_vote v[2];
        for (int i = 0; i < 2; i++) {
            if (!(both[i].signers >> member & 1)) continue;
            v[i] = (struct ledger_vote){.run = c->options.run,
                                        .height = height,
                                        .round = both[i].round,
                                        .step = LEDGER_PRECOMMIT,
                                        .valid_round = -1,
                                        .value = values[i],
                                        .voter = ids[member]};
            memcpy(v[i].signature.bytes, both[i].signatures + (size_t)at[i]++ * CORE_SIG_SIZE, CORE_SIG_SIZE);
        }
        if (both[0].signers & both[1].signers & MEMBER(member)) chain_votes_conflict(c, &v[0], &v[1]);
    }
}

void chain_fork_check(struct chain *c, const struct core_id *from, const struct message_run_decision *m,
                      struct outbox *out)
{
    struct slice value, certificate;
    // reading from disk counts towards the rate limit
    if (m->height <= c->log_from && !chain_answers(c, from, 1)) return;
    if (!chain_decision(c, m->height, &value, &certificate)) return;
    if (value.size == m->value.size && memcmp(value.data, m->value.data, m->value.size) == 0) return;
    if (!chain_answers(c, from, CHAIN_CHECKS)) return;
    const struct electorate e = electorate_at(c, m->height);
    const struct core_hash hash = hash_bytes(m->value.data, m->value.size);
    if (!ledger_certificate_valid(m->certificate, LEDGER_PRECOMMIT, &c->options.run, m->height, &hash, e.ids, e.count,
                                  ledger_quorum(c->options.model, e.count)))
        return;
    if (!chain_decision(c, m->height, &value, &certificate)) return;  // the buffers were reused meanwhile
    const struct core_hash values[2] = {hash_bytes(value.data, value.size), hash};
    const struct slice certificates[2] = {certificate, m->certificate};
    name_liars(c, e.ids, m->height, values, certificates);
    chain_evidence_tell(c, out);
    chain_break(c, "two decisions for one height", m->height, m->value, m->certificate);
}
