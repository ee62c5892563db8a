// Rules of a public mesh's council, where they differ from those at the top of council.c.
//
// The seats are the stewards. They change only when an adopted REPLACE closes, from the next height on. There are no
// SEATS values and no further turns, so without a quorum the council waits. Stewards can propose START, END, and
// the acts from HONEST on. A proposal is adopted by more than two thirds of the seats, and lost once that is
// impossible.
//
// Invariants, while fewer than a third of the stewards lie
//   1. The voters of an open proposal are the present seats. A replaced steward's votes lapse, and the newcomer votes.
//   2. A vote is final. Otherwise the steward that closes a proposal could choose among another's votes.
//   3. A proposal's voting time doesn't end before the time that its author has signed.
//   4. A steward opens at most COUNCIL_DAILY_MAX proposals a day, and as many to end a run, which bounds the chain.
//   5. The stewards of an adopted run, changed by its motions in order, are the present seats.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "runs/council/council_parts.h"

enum { DAY_MS = 86400000 };
// The fields of a public run's description that bind it to a mesh and its stewards (docs/specs/public-runs.md).
enum { RUN_KIND = 7, RUN_FIELD_MESH = 2, RUN_FIELD_STEWARDS = 3 };

// ---- opening ----

bool stewards_may_propose(const struct council_proposal *p)
{
    return p->act == COUNCIL_START || p->act == COUNCIL_END || p->act >= COUNCIL_HONEST;
}

bool council_is_spent(const struct job *job, const struct core_id *author, enum council_act act, uint64_t unix_ms)
{
    const struct council *c = job->own;
    uint32_t count = 0;
    for (uint32_t i = 0; c->is_public && i < c->item_count; i++) {
        const struct council_item *item = c->items[i];
        const bool is_alike = id_equal(&item->author, author) && council_shares_limit(c, item->what.act, act);
        count += is_alike && item->closes_ms - item->what.lasts_ms + DAY_MS > unix_ms;
    }
    return count >= COUNCIL_DAILY_MAX;
}

bool stewards_may_open(const struct council *c, const struct core_id *author, const struct council_proposal *p,
                       uint64_t closes_ms)
{
    if (closes_ms < p->lasts_ms || closes_ms - p->lasts_ms < p->made_ms) return false;
    return !council_is_spent(c->job, author, p->act, closes_ms - p->lasts_ms);
}

// The field holds a count, and then the ids.
static bool are_seats(const struct council *c, struct slice field)
{
    if (field.size != 1 + c->count * CORE_ID_SIZE || field.data[0] != c->count) return false;
    const struct core_id *ids = (const struct core_id *)(const void *)(field.data + 1);
    for (uint32_t i = 0; i < c->count; i++)
        if (!council_has(ids, c->count, &c->seats[i])) return false;
    return true;
}

void stewards_opened(const struct council *c, struct council_item *item)
{
    struct description d;
    struct slice value;
    uint16_t tag;
    bool has_mesh = false, has_seats = false;
    if (item->what.act != COUNCIL_START) return;
    const enum core_err err = description_read(item->what.description, &d, &item->run);
    check(!err);  // council_proposal_read has checked it
    while (description_field(&d, &tag, &value)) {
        if (tag == RUN_FIELD_MESH)
            has_mesh = value.size == CORE_HASH_SIZE && memcmp(value.data, c->mesh.bytes, value.size) == 0;
        if (tag == RUN_FIELD_STEWARDS) has_seats = are_seats(c, value);
    }
    item->is_misfit = d.kind != RUN_KIND || !has_mesh || !has_seats;
}

// ---- adopted proposals ----

static bool is_adopted(const struct council_item *item, enum council_act act)
{
    return item->outcome == COUNCIL_ADOPTED && item->what.act == act;
}

// The adopted proposal of this act that closed first above that height.
static const struct council_item *next_adopted(const struct council *c, enum council_act act,
                                               const struct core_hash *run, uint64_t height)
{
    const struct council_item *first = NULL;
    for (uint32_t i = 0; i < c->item_count; i++) {
        const struct council_item *item = c->items[i];
        if (!is_adopted(item, act) || item->closed <= height) continue;
        if (run && !hash_equal(act == COUNCIL_START ? &item->run : &item->what.object, run)) continue;
        if (!first || item->closed < first->closed) first = item;
    }
    return first;
}

const struct council_item *council_replacement(const struct job *job, uint32_t number)
{
    const struct council_item *item = NULL;
    for (uint32_t i = 0; i < number && (item || !i); i++)
        item = next_adopted(job->own, COUNCIL_REPLACE, NULL, item ? item->closed : 0);
    return item;
}

// Changes the vouches, which ascend by guest, as the proposal says. False: they would be too many.
static bool apply_vouches(const struct council_proposal *p, struct council_vouch *all, uint32_t *count)
{
    struct reader list = reader_over(p->list.data, p->list.size);
    for (struct council_vouch vouch; council_vouch_next(&list, &vouch);) {
        uint32_t at = 0;
        while (at < *count && id_compare(&all[at].guest, &vouch.guest) < 0) at++;
        if (at < *count && id_equal(&all[at].guest, &vouch.guest))
            memmove(all + at, all + at + 1, (--*count - at) * sizeof *all);
        if (!vouch.owner.size) continue;
        if (*count == COUNCIL_VOUCHED_MAX) return false;
        memmove(all + at + 1, all + at, ((*count)++ - at) * sizeof *all);
        all[at] = vouch;
    }
    return true;
}

uint32_t council_vouches(const struct job *job, uint64_t height, struct council_vouch out[COUNCIL_VOUCHED_MAX])
{
    const struct council_item *item = next_adopted(job->own, COUNCIL_VOUCH, NULL, 0);
    uint32_t count = 0;
    for (; item && item->closed <= height; item = next_adopted(job->own, COUNCIL_VOUCH, NULL, item->closed))
        (void)apply_vouches(&item->what, out, &count);
    return count;
}

uint32_t council_vouched_owners(const struct job *job)
{
    struct council_vouch all[COUNCIL_VOUCHED_MAX];
    const uint32_t count = job ? council_vouches(job, UINT64_MAX, all) : 0;
    uint32_t owners = 0;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t first = 0;
        const struct slice owner = all[i].owner;
        while (all[first].owner.size != owner.size || memcmp(all[first].owner.data, owner.data, owner.size) != 0)
            first++;
        owners += first == i;
    }
    return owners;
}

struct slice council_mirrors(const struct job *job)
{
    struct slice last = {0};
    const struct council_item *item = next_adopted(job->own, COUNCIL_MIRRORS, NULL, 0);
    for (; item; item = next_adopted(job->own, COUNCIL_MIRRORS, NULL, item->closed)) last = item->what.list;
    return last;
}

bool stewards_is_void(const struct council *c, const struct council_item *item)
{
    if (item->what.act == COUNCIL_VOUCH) {
        struct council_vouch all[COUNCIL_VOUCHED_MAX];
        uint32_t count = council_vouches(c->job, UINT64_MAX, all);
        return !apply_vouches(&item->what, all, &count);
    }
    if (item->what.act != COUNCIL_REPLACE) return item->is_misfit;
    return !council_has(c->seats, c->count, &item->what.member) || council_has(c->seats, c->count, &item->what.joins) ||
           council_replacement(c->job, COUNCIL_REPLACEMENTS_MAX);
}

static int by_id(const void *a, const void *b)
{
    return id_compare(a, b);
}

uint32_t stewards_after(const struct council_item *replacement, struct core_id seats[LEDGER_MEMBERS_MAX])
{
    const struct council_proposal *p = &replacement->what;
    for (uint32_t i = 0; i < replacement->count; i++)
        seats[i] = id_equal(&replacement->voters[i], &p->member) ? p->joins : replacement->voters[i];
    qsort(seats, replacement->count, sizeof *seats, by_id);
    return replacement->count;
}

// Makes the seats the voters of an open proposal, and counts the votes of those that stay again.
static void reseat(struct council *c, struct council_item *item)
{
    struct slice votes[COUNCIL_FOUNDERS_MAX];
    struct statement statement;
    memcpy(votes, item->votes, sizeof votes);
    memset(item->votes, 0, sizeof votes);
    memcpy(item->voters, c->seats, c->count * sizeof *c->seats);
    item->yes = item->no = 0;
    for (uint32_t i = 0; i < c->count; i++) {
        if (votes[i].size && !statement_read(votes[i], &statement)) (void)council_take_vote(c, &statement);
        council_drop(&votes[i]);
    }
}

void stewards_replace(struct council *c, const struct council_item *replacement)
{
    struct statement statement;
    c->count = stewards_after(replacement, c->seats);
    chain_enter(c->job->chain, c->seats, c->count, false);
    for (uint32_t i = 0; i < c->item_count; i++)
        if (!c->items[i]->closed) reseat(c, c->items[i]);
    for (uint32_t i = c->waiting_count; i > 0; i--)
        if (!statement_read(c->waiting[i - 1], &statement) && id_equal(&statement.author, &replacement->what.member))
            council_forget_waiting(c, i - 1);
}

void stewards_take_signature(struct council_item *item, const struct statement *statement)
{
    const uint32_t at = council_find(item->voters, item->count, &statement->author);
    if (at == item->count || statement->body.size != CORE_SIG_SIZE) return;
    memcpy(item->signatures[at].bytes, statement->body.data, CORE_SIG_SIZE);
    item->signers |= UINT64_C(1) << at;
}

// ---- public runs ----

bool council_is_public(const struct job *job)
{
    return ((const struct council *)job->own)->is_public;
}

bool council_approves(const struct job *job, const struct core_hash *run, uint64_t *serial)
{
    const struct council_item *start = council_is_public(job) ? next_adopted(job->own, COUNCIL_START, run, 0) : NULL;
    if (start && serial) *serial = start->closed;
    return start;
}

bool council_has_ended(const struct job *job, const struct core_hash *run)
{
    return next_adopted(job->own, COUNCIL_END, run, 0) != NULL;
}

bool council_has_refused(const struct job *job, const struct core_hash *run)
{
    const struct council *c = job->own;
    bool was_proposed = false;
    for (uint32_t i = 0; i < c->item_count; i++) {
        const struct council_item *item = c->items[i];
        if (item->what.act != COUNCIL_START || !hash_equal(&item->run, run)) continue;
        if (!item->closed || item->outcome == COUNCIL_ADOPTED) return false;
        was_proposed = true;
    }
    return was_proposed;
}

bool council_has_stranded(const struct job *job, const struct job *run, uint32_t in_force)
{
    const struct council *c = job->own;
    const struct council_item *item = NULL;
    struct core_id lost[COUNCIL_REPLACEMENTS_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0; i < in_force && (item = next_adopted(c, COUNCIL_REPLACE, NULL, item ? item->closed : 0));
         i++) {
        const struct core_id *id = &item->what.member;
        if (chain_votes(run->chain, id) && !council_has(c->seats, c->count, id) && !council_has(lost, count, id))
            lost[count++] = *id;
    }
    return count && chain_members(run->chain) - count < chain_quorum(run->chain) && !chain_behind(run->chain);
}

bool council_motion_after(const struct job *job, const struct core_hash *run, uint64_t serial, uint32_t acts,
                          struct council_motion *out)
{
    static const enum council_act others[] = {COUNCIL_HONEST, COUNCIL_BACK,     COUNCIL_END,
                                              COUNCIL_ROUNDS, COUNCIL_DEADLINE, COUNCIL_VOUCH};
    const struct council *c = job->own;
    const struct council_item *start = c->is_public ? next_adopted(c, COUNCIL_START, run, 0) : NULL;
    if (!start) return false;
    const struct council_item *first =
        next_adopted(c, COUNCIL_REPLACE, NULL, serial > start->opened ? serial : start->opened);
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        const struct council_item *item = next_adopted(c, others[i], others[i] == COUNCIL_VOUCH ? NULL : run, serial);
        if (item && item->what.act == COUNCIL_VOUCH && item->closed < start->closed) item = start;
        if (item && acts >> others[i] & 1 && (!first || item->closed < first->closed)) first = item;
    }
    if (!first) return false;
    const struct council_proposal *p = &first->what;
    *out = (struct council_motion){.act = first == start ? COUNCIL_VOUCH : p->act,
                                   .serial = first->closed,
                                   .value = p->value,
                                   .leaves = p->member,
                                   .joins = p->joins};
    return true;
}
