// Members that lied: two signed statements for one place prove it to everyone. The pair is kept in the journal,
// broadcast and shown in the status; the job excludes the member (chain_liar).
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "runs/ledger/chain/chain_parts.h"

bool chain_liar(const struct chain *c, const struct core_id *id)
{
    for (uint32_t i = 0; i < c->liar_count; i++)
        if (id_equal(&c->liars[i].id, id)) return true;
    return false;
}

// Stores one proof for each present or former member, so there is always room.
static bool take_evidence(struct chain *c, struct slice bytes)
{
    struct evidence e;
    if (c->liar_count == CHAIN_LIARS || evidence_decode(bytes, c->options.job.conflict, &e) ||
        !hash_equal(&e.run, &c->options.run))
        return false;
    const bool member = chain_index(c, &e.liar) != UINT32_MAX || electorate_find(&c->first, &e.liar) != UINT32_MAX;
    if (!member || chain_liar(c, &e.liar)) return false;
    uint8_t *copy = malloc(bytes.size);
    if (!copy) return false;
    memcpy(copy, bytes.data, bytes.size);
    c->liars[c->liar_count++] = (struct chain_liar){e.liar, e.kind, e.at, {copy, bytes.size}};
    event_emit(&c->options.events, "round.liar", EV_HASH("run", &c->options.run), EV_ID("member", &e.liar),
               EV_TEXT("what", evidence_kind_text(e.kind)), EV_U64("at", e.at));
    return true;
}

static void persist(struct chain *c, struct slice bytes, struct outbox *out)
{
    uint8_t record[CORE_HASH_SIZE + EVIDENCE_LIMIT];
    struct writer w = writer_over(record, sizeof record);
    write_bytes(&w, c->options.run.bytes, CORE_HASH_SIZE);
    write_bytes(&w, bytes.data, bytes.size);
    check(!w.overflowed);
    outbox_persist(out, CHAIN_PERSIST_EVIDENCE, (struct slice){record, w.size});
}

void chain_evidence_restore(struct chain *c, struct slice bytes)
{
    (void)take_evidence(c, bytes);
}

void chain_evidence_heard(struct chain *c, struct slice bytes, struct outbox *out)
{
    if (c->restoring || (c->frozen && !c->broken) || !take_evidence(c, bytes)) return;
    persist(c, bytes, out);
}

// Stores a proof found by this peer. It is broadcast at the end of the step (chain_evidence_tell), since this may be
// called inside a callback.
static void found(struct chain *c, struct slice bytes)
{
    if (!c->restoring && take_evidence(c, bytes)) c->liars_untold++;
}

void chain_votes_conflict(void *context, const struct ledger_vote *first, const struct ledger_vote *second)
{
    uint8_t bytes[EVIDENCE_LIMIT];
    struct writer w = writer_over(bytes, sizeof bytes);
    evidence_of_votes(&w, first, second);
    check(!w.overflowed);
    found(context, (struct slice){bytes, w.size});
}

void chain_conflict(struct chain *c, struct slice first, struct slice second)
{
    uint8_t bytes[EVIDENCE_LIMIT];
    struct writer w = writer_over(bytes, sizeof bytes);
    evidence_of_words(&w, first, second);
    check(!w.overflowed);
    found(c, (struct slice){bytes, w.size});
}

void chain_convict(struct chain *c, const struct core_id *id, uint64_t at)
{
    if (c->liar_count == CHAIN_LIARS || chain_liar(c, id)) return;
    struct chain_liar *place = &c->liars[c->liar_count - c->liars_untold];  // proofs not broadcast yet stay last
    memmove(place + 1, place, c->liars_untold * sizeof *place);
    *place = (struct chain_liar){.id = *id, .kind = EVIDENCE_WORK, .at = at};
    c->liar_count++;
    event_emit(&c->options.events, "round.liar", EV_HASH("run", &c->options.run), EV_ID("member", id),
               EV_TEXT("what", evidence_kind_text(EVIDENCE_WORK)), EV_U64("at", at));
}

void chain_evidence_tell(struct chain *c, struct outbox *out)
{
    for (; c->liars_untold > 0; c->liars_untold--) {
        const struct slice bytes = c->liars[c->liar_count - c->liars_untold].evidence;
        persist(c, bytes, out);
        outbox_cast(out, TOPIC_EVIDENCE, bytes);
    }
}

void chain_liars_forget(struct chain *c)
{
    for (uint32_t i = 0; i < c->liar_count; i++) free((void *)(uintptr_t)c->liars[i].evidence.data);
    c->liar_count = 0;
}

uint32_t chain_liar_count(const struct chain *c)
{
    return c->liar_count;
}

bool chain_liar_at(const struct chain *c, uint32_t index, struct chain_liar *liar)
{
    if (index >= c->liar_count) return false;
    *liar = c->liars[index];
    return true;
}
