// Storage of decided values: the last ones in memory, older ones with the job's driver, which reports when it has them
// (chain_stored). So that a restart needn't begin at height 1, a base is written from time to time: the state of job
// and chain after all values up to a height. A journal that begins with a base is complete.
//
//   base: u64 height, slice value, u32 liars, for each id, u8 kind, u64 at, slice evidence; then the job's own bytes
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "core/signed.h"
#include "runs/ledger/chain/chain_parts.h"

static uint64_t base_every(const struct chain *c)
{
    return c->options.base_every ? c->options.base_every : CHAIN_BASE;
}

struct decided past_copy(struct slice value, struct slice certificate)
{
    struct decided d = {.value_size = (uint32_t)value.size, .certificate_size = (uint32_t)certificate.size};
    d.value = malloc(value.size + certificate.size + 1);
    if (!d.value) return d;
    d.certificate = d.value + value.size;
    if (value.size) memcpy(d.value, value.data, value.size);
    memcpy(d.certificate, certificate.data, certificate.size);
    return d;
}

struct slice past_keep(struct chain *c, struct slice value, struct slice certificate)
{
    const uint64_t here = c->log_count - c->log_from;
    if (here == c->log_capacity) {
        c->log_capacity = c->log_capacity ? 2 * c->log_capacity : 64;
        c->log = realloc(c->log, c->log_capacity * sizeof *c->log);
        check(c->log);
    }
    const struct decided d = past_copy(value, certificate);
    check(d.value);
    c->log[here] = d;
    c->log_count++;
    return (struct slice){d.value, value.size};
}

void past_forget(struct chain *c)
{
    for (uint64_t i = 0; c->log && i < c->log_count - c->log_from; i++) free(c->log[i].value);
    free(c->log);
}

bool chain_decision(const struct chain *c, uint64_t height, struct slice *value, struct slice *certificate)
{
    const struct chain_options *o = &c->options;
    if (height == 0 || height > c->log_count) return false;
    if (height <= c->log_from)
        return o->stored_decision && o->stored_decision(o->context, &o->run, height, value, certificate);
    const struct decided *d = &c->log[height - c->log_from - 1];
    *value = (struct slice){d->value, d->value_size};
    *certificate = (struct slice){d->certificate, d->certificate_size};
    return true;
}

void chain_stored(struct chain *c, uint64_t height)
{
    const uint64_t recent = base_every(c) < CHAIN_RECENT ? base_every(c) : CHAIN_RECENT;
    if (!c->options.stored_decision || c->log_count < recent) return;
    const uint64_t until = height < c->log_count - recent ? height : c->log_count - recent;
    if (until <= c->log_from) return;
    const uint64_t gone = until - c->log_from, left = c->log_count - until;
    for (uint64_t i = 0; i < gone; i++) free(c->log[i].value);
    memmove(c->log, c->log + gone, left * sizeof *c->log);
    c->log_from = until;
    while (c->log_capacity > 64 && left < c->log_capacity / 4) c->log_capacity /= 2;
    struct decided *smaller = realloc(c->log, c->log_capacity * sizeof *c->log);
    if (smaller) c->log = smaller;
}

// ---- bases ----

static size_t liars_size(const struct chain *c)
{
    size_t size = 4;
    for (uint32_t i = 0; i < c->liar_count; i++) size += CORE_ID_SIZE + 1 + 8 + 4 + c->liars[i].evidence.size;
    return size;
}

void past_save(struct chain *c, struct slice value, struct outbox *out)
{
    const struct chain_callbacks *job = &c->options.job;
    if (c->restoring || c->ended || !c->options.stored_decision || !job->save || c->log_count < c->base + base_every(c))
        return;
    const size_t size = CORE_HASH_SIZE + 8 + 4 + value.size + liars_size(c) + CHAIN_STATE_LIMIT;
    uint8_t *bytes = malloc(size);
    if (!bytes) return;  // the next base will do
    struct writer w = writer_over(bytes, size);
    write_hash(&w, &c->options.run);
    write_u64(&w, c->log_count);
    write_slice(&w, value);
    write_u32(&w, c->liar_count);
    for (uint32_t i = 0; i < c->liar_count; i++) {
        const struct chain_liar *liar = &c->liars[i];
        write_id(&w, &liar->id);
        write_u8(&w, (uint8_t)liar->kind);
        write_u64(&w, liar->at);
        write_slice(&w, liar->evidence);
    }
    if (job->save(job->job, &w)) {
        check(!w.overflowed);
        c->base = c->log_count;
        outbox_persist(out, CHAIN_PERSIST_BASE, (struct slice){bytes, w.size});
    }
    free(bytes);
}

static enum core_err read_liars(struct chain *c, struct reader *in)
{
    const uint32_t count = read_u32(in);
    if (count > CHAIN_LIARS) return CORE_ERR_MALFORMED;
    for (uint32_t i = 0; i < count; i++) {
        struct chain_liar liar = {.id = read_id(in)};
        liar.kind = (enum evidence_kind)read_u8(in);
        liar.at = read_u64(in);
        const struct slice evidence = read_slice(in, EVIDENCE_LIMIT);
        if (in->failed) return CORE_ERR_MALFORMED;
        if (chain_liar(c, &liar.id)) continue;
        uint8_t *copy = evidence.size ? malloc(evidence.size) : NULL;
        if (evidence.size && !copy) return CORE_ERR_NO_MEMORY;
        if (copy) memcpy(copy, evidence.data, evidence.size);
        liar.evidence = (struct slice){copy, evidence.size};
        c->liars[c->liar_count++] = liar;
    }
    return CORE_ERR_OK;
}

enum core_err past_load(struct chain *c, struct slice payload, uint64_t now_ms, struct outbox *out)
{
    struct reader in = reader_over(payload.data, payload.size);
    const uint64_t height = read_u64(&in);
    const struct slice value = read_slice(&in, LEDGER_VALUE_LIMIT);
    if (in.failed || height == 0) return CORE_ERR_MALFORMED;
    if (height <= c->log_count) return CORE_ERR_OK;  // the decisions up to here were read
    if (c->log_count > 0 || !c->options.stored_decision || !c->options.job.load) return CORE_ERR_MALFORMED;
    enum core_err err = read_liars(c, &in);
    if (err) return err;
    c->log_count = c->log_from = c->base = height;
    c->last = hash_bytes(value.data, value.size);
    const struct slice state = {payload.data + in.at, payload.size - in.at};
    err = c->options.job.load(c->options.job.job, height, value, &c->last, state, now_ms, out);
    if (!err) chain_height_start(c, now_ms, out);
    return err;
}
