// The holder's side of a connection: its lease, and the numbers of the shards that this peer holds for it. A lease
// states everything that the holder should keep, so a lost one is repaired by the next.
#include <stdlib.h>
#include <string.h>

#include "sched/steps/steps_parts.h"

enum {
    LOANS_MAX = 1024,                 // of one leader
    HOLDINGS_MAX = 16384,             // of one loan
    ORPHANED_US = 5000 * STEPS_MS,    // rest of a lease once the link to its leader is down
    WORK_KEPT_US = 10000 * STEPS_MS,  // after its last use
};

struct loan *steps_loan_find(const struct steps *s, const struct steps_caller *caller)
{
    for (struct loan *loan = s->loans; loan; loan = loan->next)
        if (loan->caller.connection == caller->connection && id_equal(&loan->caller.leader, &caller->leader))
            return loan;
    return NULL;
}

void steps_loan_end(struct steps *s, struct loan *loan)
{
    steps_duties_stop(s, loan);
    steps_emit(s, &(struct steps_effect){.kind = STEPS_END, .caller = loan->caller}, (struct slice){0},
               (struct letter_bytes){0});
    for (struct holding *h; (h = loan->holdings); free(h)) loan->holdings = h->next;
    for (uint32_t i = 0; i < STEPS_WORKS_KEPT; i++) letter_bytes_drop(&loan->works[i].work);
    struct loan **at = &s->loans;
    while (*at != loan) at = &(*at)->next;
    *at = loan->next;
    free(loan);
}

// ---- shards and work ----

const struct holding *steps_loan_holding(const struct loan *loan, uint32_t collection)
{
    const struct holding *h = loan->holdings;
    while (h && h->collection != collection) h = h->next;
    return h;
}

struct holding *steps_loan_hold(struct steps *s, struct loan *loan, uint32_t collection, uint32_t shards,
                                uint64_t serial)
{
    uint32_t count = 0;
    struct holding *h = loan->holdings;
    for (; h && h->collection != collection; h = h->next) count++;
    if (!h) {
        if (count >= HOLDINGS_MAX || !(h = steps_allocate(s, sizeof *h + shards))) return NULL;
        *h = (struct holding){.next = loan->holdings, .collection = collection, .shards = shards};
        loan->holdings = h;
    }
    if (serial > h->serial) h->serial = serial;
    return h->shards == shards ? h : NULL;
}

struct letter_bytes steps_loan_work(struct steps *s, struct loan *loan, uint64_t step)
{
    for (struct kept_work *k = loan->works; k < loan->works + STEPS_WORKS_KEPT; k++) {
        if (k->step != step || !k->work.view.size) continue;
        k->used_us = s->now_us;
        return k->work;
    }
    return (struct letter_bytes){0};
}

void steps_loan_keep_work(struct steps *s, struct loan *loan, uint64_t step, struct letter_bytes work)
{
    if (steps_loan_work(s, loan, step).view.size) return;
    struct kept_work *oldest = loan->works;
    for (struct kept_work *k = loan->works; k < loan->works + STEPS_WORKS_KEPT; k++)
        if (k->used_us < oldest->used_us) oldest = k;
    letter_bytes_drop(&oldest->work);
    oldest->step = step;
    oldest->used_us = s->now_us;
    if (letter_bytes_keep(&oldest->work, work)) steps_wake_at(s, s->now_us + WORK_KEPT_US);
}

// ---- leases ----

static struct letter_draft begin_terms(uint64_t serial, const struct steps_terms *terms)
{
    struct letter_draft d = letter_begin(LETTER_TERMS);
    letter_put_number(&d, serial, 8);
    letter_put_number(&d, terms->slots, 4);
    letter_put_number(&d, terms->memory, 8);
    const size_t why_size = strnlen(terms->why, sizeof terms->why - 1);
    letter_put_slice(&d, (struct slice){(const uint8_t *)terms->why, why_size});
    return d;
}

static void put_lacking(struct letter_draft *terms, const struct loan *loan, struct reader entries)
{
    for (struct letter_holding entry; letter_read_holding(&entries, &entry);) {
        const struct holding *h = steps_loan_holding(loan, entry.collection);
        size_t start = 0;
        uint32_t shard;
        for (struct letter_shards it = letter_shards_of(entry.ranges); letter_next_shard(&it, &shard);) {
            if (steps_holds(h, shard)) continue;
            if (!start) {
                letter_put_number(terms, entry.collection, 4);
                letter_put_number(terms, false, 1);
                start = letter_open_slice(terms);
            }
            letter_put_shard(terms, start, shard);
        }
        if (start) letter_close_slice(terms, start);
    }
}

// Drops the shards that the lease doesn't name. False: it names no part of the collection.
static bool trim_holding(struct steps *s, const struct loan *loan, struct holding *h, struct reader entries)
{
    struct letter_holding entry;
    bool named = false;
    while (!named && letter_read_holding(&entries, &entry)) named = entry.collection == h->collection;
    if (h->serial > loan->serial || (named && entry.all)) return true;
    bool *kept = steps_allocate(s, h->shards);
    if (!kept) return true;
    uint32_t shard;
    for (struct letter_shards it = letter_shards_of(named ? entry.ranges : (struct slice){0});
         letter_next_shard(&it, &shard);)
        if (shard < h->shards) kept[shard] = true;
    struct letter_draft dropped = {0};
    for (shard = 0; shard < h->shards; shard++) {
        if (!h->held[shard] || kept[shard]) continue;
        h->held[shard] = false;
        letter_put_shard(&dropped, 0, shard);
    }
    const struct steps_effect e = {.kind = STEPS_DROP, .caller = loan->caller, .collection = h->collection};
    if (dropped.size) steps_emit(s, &e, letter_view(&dropped), (struct letter_bytes){0});
    letter_draft_free(&dropped);
    free(kept);
    return named;
}

static void trim_holdings(struct steps *s, struct loan *loan, struct reader entries)
{
    for (struct holding **at = &loan->holdings, *h; (h = *at);) {
        if (trim_holding(s, loan, h, entries)) {
            at = &h->next;
            continue;
        }
        *at = h->next;
        free(h);
    }
}

static uint32_t count_loans(const struct steps *s, const struct core_id *leader)
{
    uint32_t count = 0;
    for (const struct loan *loan = s->loans; loan; loan = loan->next) count += id_equal(&loan->caller.leader, leader);
    return count;
}

// The sum of the entries' shards is bounded, since each one costs a step of a loop.
static bool entries_are_sound(struct reader entries)
{
    uint64_t shards = 0, count = 0;
    for (struct letter_holding entry; letter_read_holding(&entries, &entry); count++)
        shards += letter_count_shards(entry.ranges, STEPS_SHARDS_MAX);
    return !entries.failed && count <= HOLDINGS_MAX && shards <= (uint64_t)STEPS_COLLECTIONS_MAX * STEPS_SHARDS_MAX;
}

bool steps_loan_renew(struct steps *s, const struct steps_caller *caller, struct slice lease)
{
    struct reader r = reader_over(lease.data, lease.size);
    struct core_hash secret;
    const uint64_t serial = read_u64(&r);
    read_bytes(&r, &secret, sizeof secret);
    const bool is_own = steps_is_self(s, &caller->leader);
    if (!serial || (!is_own && !entries_are_sound(r))) return false;
    struct loan *loan = steps_loan_find(s, caller);
    if (loan && serial <= loan->serial) return true;

    struct steps_terms terms = s->options.terms(s->options.context, caller);
    if (!loan && !is_own && count_loans(s, &caller->leader) >= LOANS_MAX)
        terms = (struct steps_terms){.why = "serves too many programs of this member"};
    struct letter_draft answer = begin_terms(serial, &terms);
    // The leader's own peer is the root of all trees, also if it lends nothing.
    if (!terms.slots && !is_own) {
        if (loan) steps_loan_end(s, loan);
        loan = NULL;
    } else if (!loan && (loan = steps_allocate(s, sizeof *loan))) {
        *loan = (struct loan){.next = s->loans, .caller = *caller};
        s->loans = loan;
    }
    if (loan) {
        loan->secret = secret;
        loan->serial = serial;
        loan->slots = terms.slots;
        loan->asked = false;
        loan->until_us = is_own ? STEPS_NEVER : s->now_us + (uint64_t)STEPS_LEASE_MS * STEPS_MS;
        steps_wake_at(s, loan->until_us);
        trim_holdings(s, loan, r);
        put_lacking(&answer, loan, r);
    }
    steps_post(s, &caller->leader, caller, answer, (struct letter_bytes){0});
    return true;
}

void steps_dropped(struct steps *s, const struct steps_caller *caller, uint32_t collection, struct steps_range range)
{
    struct loan *loan = steps_loan_find(s, caller);
    if (!loan) return;
    for (struct holding *h = loan->holdings; h; h = h->next) {
        if (collection && h->collection != collection) continue;
        for (uint32_t shard = range.first; shard < h->shards && shard - range.first < range.count; shard++)
            h->held[shard] = false;
    }
    // The answer to the next lease names what is lacking, in step with the leader's table.
    if (!loan->asked)
        steps_post(s, &caller->leader, caller, begin_terms(0, &(struct steps_terms){0}), (struct letter_bytes){0});
    loan->asked = true;
}

bool steps_may_fetch(const struct steps *s, const struct steps_caller *caller, const struct core_id *asker,
                     uint64_t pass)
{
    const struct loan *loan = steps_loan_find(s, caller);
    return loan && pass == letter_pass(&loan->secret, asker);
}

// ---- upkeep ----

void steps_loans_tick(struct steps *s)
{
    for (struct loan *loan = s->loans, *next; loan; loan = next) {
        next = loan->next;
        if (steps_is_due(s, loan->until_us)) {
            steps_loan_end(s, loan);
            continue;
        }
        for (struct kept_work *k = loan->works; k < loan->works + STEPS_WORKS_KEPT; k++)
            if (k->work.view.size && steps_is_due(s, k->used_us + WORK_KEPT_US)) letter_bytes_drop(&k->work);
        steps_duties_tick(s, loan);
    }
}

void steps_loans_gone(struct steps *s, const struct core_id *member)
{
    for (struct loan *loan = s->loans; loan; loan = loan->next) {
        steps_duties_gone(s, loan, member);
        if (!id_equal(&loan->caller.leader, member) || loan->until_us <= s->now_us + ORPHANED_US) continue;
        loan->until_us = s->now_us + ORPHANED_US;
        steps_wake_at(s, loan->until_us);
    }
}
