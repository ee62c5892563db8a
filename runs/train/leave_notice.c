#include "runs/train/leave_notice.h"

#include "core/check.h"
#include "runs/train/voters.h"

enum {
    NOTICE_SIZE = 1 + 8,
    NOTICE_WAIT_MS = 1500,  // limit, since a member may hang or have removed the run
};

void leave_notice_said(struct run *r, bool goes, uint64_t place)
{
    if (goes && r->notice_place) return;  // a repeated notice
    r->notice_place = goes ? place : 0;
    r->notice_ms = r->job->now_ms;
}

static uint32_t slot_of(const struct run *r, const struct core_id *id)
{
    const uint32_t at = run_members_find(r->head.members, r->head.member_count, id);
    return at == UINT32_MAX ? UINT32_MAX : r->head.members[at].slot;
}

void leave_notice_confirm(struct run *r, struct outbox *out)
{
    uint8_t body[RUN_MEMBERS_MAX * NOTICE_SIZE], bytes[STATEMENT_LIMIT];
    struct writer said = writer_over(body, sizeof body), w = writer_over(bytes, sizeof bytes);
    bool news = false;
    const uint64_t until_ms = r->notice_ms + NOTICE_WAIT_MS;
    if (r->notice_place && r->job->now_ms < until_ms) run_wake(r, until_ms);
    for (uint32_t i = 0; i < RUN_MEMBERS_MAX; i++) {
        struct member_availability *h = &r->availability[i];
        const uint32_t slot = h->known && h->now.leaving_soon ? slot_of(r, &h->id) : UINT32_MAX;
        if (slot == UINT32_MAX) continue;
        news |= h->unconfirmed;
        h->unconfirmed = false;
        write_u8(&said, (uint8_t)slot);
        write_u64(&said, h->place);
    }
    if (!news) return;
    struct statement statement = {.run = r->job->run,
                                  .place = chain_height(r->job->chain),
                                  .what = RUN_STATEMENT_LEAVERS,
                                  .body = {body, said.size}};
    statement_encode(&w, &statement, r->job->options->key);
    check(!w.overflowed && !said.overflowed);
    outbox_cast(out, TOPIC_STATEMENT, (struct slice){bytes, w.size});
}

void leave_notice_heard(struct run *r, const struct statement *statement)
{
    const uint32_t self = r->current->sums.self;
    const bool member =
        slot_of(r, &statement->author) != UINT32_MAX && !id_equal(&statement->author, &r->job->options->key->id);
    struct reader in = reader_over(statement->body.data, statement->body.size);
    while (r->spec.yields && member && in.at < in.size) {
        const uint8_t slot = read_u8(&in);
        const uint64_t place = read_u64(&in);
        if (in.failed) return;
        struct member_availability *h = run_availability_make(r, &statement->author);
        if (slot != self || place <= h->confirmed) continue;
        h->confirmed = place;
        h->confirmed_height = statement->place;
    }
}

static bool has_confirmed(const struct run *r, const struct core_id *id)
{
    for (uint32_t i = 0; i < RUN_MEMBERS_MAX; i++) {
        const struct member_availability *h = &r->availability[i];
        if (h->known && id_equal(&h->id, id))
            return h->confirmed >= r->notice_place && h->confirmed_height <= chain_height(r->job->chain);
    }
    return false;
}

bool leave_notice_known_by(const struct run *r, const struct core_id *id)
{
    const bool waits = r->notice_place && r->job->now_ms < r->notice_ms + NOTICE_WAIT_MS;
    return !waits || has_confirmed(r, id);
}

bool leave_notice_open(const struct run *r)
{
    const struct job_options *o = r->job->options;
    for (uint32_t i = 0; i < r->head.member_count; i++) {
        const struct core_id *id = &r->head.members[i].id;
        if (id_equal(id, &o->key->id) || o->state_of(o->context, id) != GOSSIP_ALIVE) continue;
        if (!leave_notice_known_by(r, id)) return true;
    }
    return false;
}
