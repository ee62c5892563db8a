// Resting runs: finished runs that take one row in a table each, while the peer's driver keeps their journals.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "runs/peer_parts.h"

enum { ANSWER_LIMIT = 16 };  // decisions in one answer

// Index of the run in the table, or where to insert it.
static uint32_t place_of(const struct peer *p, const struct core_hash *run)
{
    uint32_t from = 0, to = p->resting_count;
    while (from < to) {
        const uint32_t middle = from + (to - from) / 2;
        if (hash_compare(&p->resting[middle].run.run, run) < 0)
            from = middle + 1;
        else
            to = middle;
    }
    return from;
}

static struct dormant_run *find_resting(const struct peer *p, const struct core_hash *run)
{
    const uint32_t at = place_of(p, run);
    return at < p->resting_count && hash_equal(&p->resting[at].run.run, run) ? &p->resting[at] : NULL;
}

const struct peer_resting *peer_resting_at(const struct peer *p, uint32_t index)
{
    return index < p->resting_count ? &p->resting[index].run : NULL;
}

const struct peer_resting *peer_resting_find(const struct peer *p, const struct core_hash *run)
{
    const struct dormant_run *r = find_resting(p, run);
    return r ? &r->run : NULL;
}

// ---- putting to rest ----

enum core_err peer_rest_note(struct peer *p, const struct peer_resting *resting)
{
    struct dormant_run *known = find_resting(p, &resting->run);
    if (known) {
        *known = (struct dormant_run){*resting, ++p->resting_serial};
        return CORE_ERR_OK;
    }
    if (p->resting_count == p->resting_capacity) {
        const uint32_t capacity = p->resting_capacity ? 2 * p->resting_capacity : 16;
        struct dormant_run *grown = realloc(p->resting, capacity * sizeof *grown);
        if (!grown) return CORE_ERR_NO_MEMORY;
        p->resting = grown;
        p->resting_capacity = capacity;
    }
    const uint32_t at = place_of(p, &resting->run);
    memmove(&p->resting[at + 1], &p->resting[at], (p->resting_count - at) * sizeof *p->resting);
    p->resting[at] = (struct dormant_run){*resting, ++p->resting_serial};
    p->resting_count++;
    return CORE_ERR_OK;
}

bool peer_run_settled(const struct peer *p, const struct core_hash *run)
{
    const struct job *j = peer_find(p, run);
    return p->options.journal && j && job_settled(j);
}

void peer_resting_remove(struct peer *p, const struct core_hash *run)
{
    struct dormant_run *r = find_resting(p, run);
    if (r) memmove(r, r + 1, (size_t)(&p->resting[--p->resting_count] - r) * sizeof *r);
}

enum core_err peer_rest(struct peer *p, const struct core_hash *run, struct peer_resting *kept)
{
    const struct job *j = peer_find(p, run);
    check(j && job_ended(j) && j->kind->woken);
    *kept = (struct peer_resting){
        .run = *run, .last = chain_last(j->chain), .decisions = chain_count(j->chain), .origin = j->origin};
    enum core_err err = peer_rest_note(p, kept);
    if (!err) peer_job_remove(p, j);
    return err;
}

// ---- waking ----

struct waking {
    struct peer *peer;
    struct job *job;
    const struct core_hash *run;
    uint64_t now_ms;
    enum core_err err;
};

static bool wake_record(void *context, uint32_t kind, struct slice payload)
{
    struct waking *w = context;
    struct peer *p = w->peer;
    if (payload.size < CORE_HASH_SIZE) return true;
    const struct slice rest = {payload.data + CORE_HASH_SIZE, payload.size - CORE_HASH_SIZE};
    if (kind != RUN_PERSIST_SPEC) {
        w->err = w->job ? job_restore(w->job, kind, rest, w->now_ms) : CORE_ERR_MALFORMED;
        return !w->err;
    }
    const struct job_kind *job_kind = peer_kind_of(p, rest);
    w->err = job_kind ? job_open(&w->job, job_kind, &p->shared, w->run, rest, w->now_ms) : CORE_ERR_UNKNOWN_VERSION;
    if (!w->err) chain_trust(w->job->chain);
    return !w->err;
}

enum core_err peer_wake(struct peer *p, const struct core_hash *run, uint64_t now_ms)
{
    if (peer_find(p, run)) return CORE_ERR_OK;
    const struct dormant_run *r = find_resting(p, run);
    if (!r || !p->options.journal) return CORE_ERR_NOT_FOUND;
    struct waking w = {.peer = p, .run = run, .now_ms = now_ms, .err = CORE_ERR_NOT_FOUND};
    const struct event_sink events = p->shared.events;
    p->shared.events = (struct event_sink){0};  // events of replayed records were emitted before
    p->options.journal(p->options.context, run, 0, wake_record, &w);
    p->shared.events = events;
    if (!w.err && !job_ended(w.job)) w.err = CORE_ERR_TRUNCATED;
    if (w.err) {
        job_close(w.job);
        return w.err;
    }
    job_wake(w.job, now_ms);
    return peer_job_insert(p, w.job);
}

// ---- answers from the journal ----

static void send_head(struct peer *p, const struct peer_resting *r, const struct core_id *to)
{
    struct message m = {.type = MESSAGE_RUN_HEAD};
    m.run_head =
        (struct message_run_head){.run = r->run, .height = r->decisions + 1, .decided = r->last, .halted = p->halted};
    outbox_send(&p->step_outbox, to, &m);
}

struct telling {
    struct peer *peer;
    const struct core_id *to;
    uint64_t from, until;  // heights
    uint64_t now_ms;
};

// Limits the answers to all members together, since old decisions have to be read from disk.
static bool may_tell(struct peer *p, uint64_t now_ms)
{
    if (now_ms >= p->retold_ms + 1000) {
        p->retold_ms = now_ms;
        p->retold = 0;
    }
    if (p->retold == PEER_RETOLD) p->counts.chain.limited++;
    return p->retold < PEER_RETOLD && ++p->retold;
}

static bool tell_record(void *context, uint32_t kind, struct slice payload)
{
    const struct telling *t = context;
    struct reader in = reader_over(payload.data, payload.size);
    struct message m = {.type = MESSAGE_RUN_DECISION};
    read_bytes(&in, m.run_decision.run.bytes, CORE_HASH_SIZE);
    if (kind == RUN_PERSIST_SPEC) {
        m.run_decision.value = (struct slice){payload.data + in.at, payload.size - in.at};
    } else if (kind == RUN_PERSIST_DECISION) {
        m.run_decision.height = read_u64(&in);
        m.run_decision.value = read_slice(&in, LEDGER_VALUE_LIMIT);
        m.run_decision.certificate = read_slice(&in, LEDGER_CERTIFICATE_LIMIT);
    } else {
        return true;
    }
    if (in.failed) return false;
    if (m.run_decision.height < t->from) return true;
    if (m.run_decision.height >= t->until || !may_tell(t->peer, t->now_ms)) return false;
    t->peer->counts.chain.decisions_sent++;
    outbox_send(&t->peer->step_outbox, t->to, &m);
    return true;
}

static void send_resting_decisions(struct peer *p, const struct peer_resting *r, const struct core_id *to,
                                   uint64_t from, uint64_t limit, uint64_t now_ms)
{
    if (from > r->decisions || limit == 0) return;
    if (limit > ANSWER_LIMIT) limit = ANSWER_LIMIT;
    struct telling t = {.peer = p, .to = to, .from = from, .until = from ? from + limit : 1, .now_ms = now_ms};
    p->options.journal(p->options.context, &r->run, from, tell_record, &t);
    if (from > 0 || limit == 1) return;
    t.from = 1;  // the records behind the description aren't in order of decisions
    t.until = limit;
    p->options.journal(p->options.context, &r->run, 1, tell_record, &t);
}

// A member reports another end of the run. Two decisions for one height would prove that some members signed both, so
// this is checked.
static bool doubt(struct peer *p, const struct core_hash *run, uint64_t now_ms)
{
    if (now_ms < p->doubt_ms) return false;
    p->doubt_ms = now_ms + PEER_DOUBT_MS;
    return peer_wake(p, run, now_ms) == CORE_ERR_OK;
}

static uint64_t height_of(const struct message *m)
{
    const struct slice bytes = m->type == MESSAGE_RUN_VOTE ? m->run_vote.vote : m->run_proposal.proposal;
    struct reader in = reader_over(bytes.data, bytes.size);
    struct ledger_vote vote;
    return ledger_vote_read(&in, &vote) ? UINT64_MAX : vote.height;
}

bool peer_resting_message(struct peer *p, const struct core_id *from, const struct core_hash *run,
                          const struct message *m, uint64_t now_ms)
{
    const struct peer_resting *r = peer_find(p, run) ? NULL : peer_resting_find(p, run);
    if (!r) return false;
    if (!p->options.journal) return true;
    switch (m->type) {
    case MESSAGE_RUN_HEAD:
        if (m->run_head.height == r->decisions + 1 && !hash_equal(&m->run_head.decided, &r->last))
            return !doubt(p, run, now_ms);
        if (m->run_head.height == r->decisions)
            send_resting_decisions(p, r, from, r->decisions, 1, now_ms);
        else if (m->run_head.height < r->decisions)
            send_head(p, r, from);  // it fetches the decisions from one of the peers that send it a head
        break;
    case MESSAGE_RUN_PULL:
        send_resting_decisions(p, r, from, m->run_pull.from_height, m->run_pull.limit, now_ms);
        break;
    case MESSAGE_RUN_VOTE:
    case MESSAGE_RUN_PROPOSAL: send_resting_decisions(p, r, from, height_of(m), 1, now_ms); break;
    case MESSAGE_DATA_PULL: send_head(p, r, from); break;  // a straggler: that round is closed
    default: break;
    }
    return true;
}

void peer_resting_link_up(struct peer *p, const struct core_id *other)
{
    for (uint32_t i = 0; i < p->resting_count; i++) {
        const struct dormant_run *r = &p->resting[i];
        if (r->serial + PEER_TOLD > p->resting_serial && !peer_find(p, &r->run.run)) send_head(p, &r->run, other);
    }
}
