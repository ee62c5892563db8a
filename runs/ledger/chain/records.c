// A chain's records on disk: its votes and decisions are written before their consequences take effect, replayed after
// a restart, and written again if a full disk lost them.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "core/signed.h"
#include "runs/ledger/chain/chain_parts.h"

void chain_votes_forget(struct chain *c)
{
    for (uint32_t i = 0; i < c->vote_count; i++) free((void *)(uintptr_t)c->votes[i].data);
    c->vote_count = 0;
}

static void vote_keep(struct chain *c, struct slice bytes)
{
    if (c->vote_count == c->vote_capacity) {
        c->vote_capacity = c->vote_capacity ? 2 * c->vote_capacity : 16;
        c->votes = realloc(c->votes, c->vote_capacity * sizeof *c->votes);
        check(c->votes);
    }
    uint8_t *copy = malloc(bytes.size);
    check(copy);
    memcpy(copy, bytes.data, bytes.size);
    c->votes[c->vote_count++] = (struct slice){copy, bytes.size};
}

// Converts the records of consensus since `mark` into this run's: run, height, bytes.
void chain_votes_wrap(struct chain *c, size_t mark, struct outbox *out)
{
    for (size_t i = mark; i < out->count; i++) {
        struct effect *e = &out->effects[i];
        if (e->kind != EFFECT_PERSIST || e->kind_of != LEDGER_PERSIST_VOTE) continue;
        vote_keep(c, e->payload);
        const size_t size = CORE_HASH_SIZE + 8 + e->payload.size;
        uint8_t *bytes = arena_alloc(&out->arena, size);
        check(bytes);
        struct writer w = writer_over(bytes, size);
        write_hash(&w, &c->options.run);
        write_u64(&w, c->height);
        write_bytes(&w, e->payload.data, e->payload.size);
        e->kind_of = CHAIN_PERSIST_VOTE;
        e->payload = (struct slice){bytes, size};
    }
}

void chain_decision_persist(struct chain *c, struct slice value, struct slice certificate, struct outbox *out)
{
    const size_t size = CORE_HASH_SIZE + 8 + 4 + value.size + 4 + certificate.size;
    uint8_t *bytes = malloc(size);
    check(bytes);
    struct writer w = writer_over(bytes, size);
    write_hash(&w, &c->options.run);
    write_u64(&w, c->log_count);
    write_slice(&w, value);
    write_slice(&w, certificate);
    check(!w.overflowed);
    outbox_persist(out, CHAIN_PERSIST_DECISION, (struct slice){bytes, w.size});
    free(bytes);
}

void chain_records_sync(const struct chain *c, uint64_t height, struct outbox *out)
{
    uint8_t bytes[CORE_HASH_SIZE + 8];
    struct writer w = writer_over(bytes, sizeof bytes);
    write_hash(&w, &c->options.run);
    write_u64(&w, height);
    outbox_persist(out, CHAIN_PERSIST_VOTE, (struct slice){bytes, w.size});
}

// ---- restart ----

static enum core_err restore_decision(struct chain *c, struct slice payload, uint64_t now_ms, struct outbox *out)
{
    struct reader in = reader_over(payload.data, payload.size);
    const uint64_t height = read_u64(&in);
    const struct slice value = read_slice(&in, LEDGER_VALUE_LIMIT);
    const struct slice certificate = read_slice(&in, LEDGER_CERTIFICATE_LIMIT);
    if (!reader_finished(&in)) return CORE_ERR_MALFORMED;
    if (height < c->height) return CORE_ERR_OK;  // written twice, because of a full disk
    if (height > c->height || c->ended) return CORE_ERR_MALFORMED;
    if (c->trusted) {
        if (!c->options.job.follows(c->options.job.job, height, value)) return CORE_ERR_MALFORMED;
        chain_append(c, value, certificate, now_ms, out);
        return CORE_ERR_OK;
    }
    enum core_err err = consensus_adopt(c->consensus, value, certificate);
    if (!err) chain_take(c, now_ms, out);
    return err;
}

static enum core_err restore_vote(struct chain *c, struct slice payload)
{
    struct reader in = reader_over(payload.data, payload.size);
    const uint64_t height = read_u64(&in);
    if (in.failed || height > c->height) return CORE_ERR_MALFORMED;
    if (height < c->height) return CORE_ERR_OK;
    const struct slice bytes = {payload.data + in.at, payload.size - in.at};
    enum core_err err = consensus_restore(c->consensus, bytes);
    if (!err) vote_keep(c, bytes);
    return err;
}

enum core_err chain_restore(struct chain *c, enum chain_persist kind, struct slice payload, uint64_t now_ms,
                            struct outbox *out)
{
    check(c->restoring && c->height > 0);
    c->now_ms = now_ms;
    switch (kind) {
    case CHAIN_PERSIST_DECISION: return restore_decision(c, payload, now_ms, out);
    case CHAIN_PERSIST_VOTE: return restore_vote(c, payload);
    case CHAIN_PERSIST_EVIDENCE: chain_evidence_restore(c, payload); return CORE_ERR_OK;
    case CHAIN_PERSIST_BASE: return past_load(c, payload, now_ms, out);
    }
    return CORE_ERR_UNKNOWN_TYPE;
}

// ---- a full disk ----

void chain_freeze(struct chain *c)
{
    if (c->frozen) return;
    c->frozen = true;
    c->next_head_ms = 0;
    if (!c->restoring && !c->ended) consensus_halt(c->consensus);
}

void chain_vote_lost(struct chain *c, uint64_t height, struct slice bytes)
{
    if (height != c->height) return;
    for (uint32_t i = 0; i < c->vote_count; i++) {
        if (c->votes[i].size != bytes.size || memcmp(c->votes[i].data, bytes.data, bytes.size) != 0) continue;
        free((void *)(uintptr_t)c->votes[i].data);
        c->vote_count--;
        memmove(&c->votes[i], &c->votes[i + 1], (c->vote_count - i) * sizeof c->votes[0]);
        return;
    }
}

void chain_thaw(struct chain *c, uint64_t now_ms, struct outbox *out)
{
    check(c->frozen && !c->broken);
    c->now_ms = now_ms;
    c->frozen = false;
    c->next_head_ms = 0;
    if (c->restoring || c->ended) return;
    const uint32_t count = c->vote_count;
    c->vote_count = 0;  // chain_height_start would delete them
    const size_t mark = out->count;
    chain_height_start(c, now_ms, out);
    for (uint32_t i = 0; i < count; i++) {
        enum core_err err = consensus_restore(c->consensus, c->votes[i]);
        check(!err);  // written by this peer itself
    }
    c->vote_count = count;
    chain_settle(c, mark, now_ms, out);
}
