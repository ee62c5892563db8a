// Rules of a council: which values are valid, and what follows from a decided one. Its design is at the top of
// council.c.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "runs/council/council_parts.h"

// ---- queries ----

uint64_t council_unix_ms(const struct council *c, uint64_t now_ms)
{
    return now_ms + c->job->options->unix_ms;
}

struct slice council_copy(struct slice s)
{
    uint8_t *copy = malloc(s.size + 1);
    check(copy);
    memcpy(copy, s.data, s.size);
    return (struct slice){copy, s.size};
}

void council_drop(struct slice *s)
{
    free((void *)(uintptr_t)s->data);
    *s = (struct slice){0};
}

uint32_t council_find(const struct core_id *ids, uint32_t count, const struct core_id *id)
{
    uint32_t i = 0;
    while (i < count && !id_equal(&ids[i], id)) i++;
    return i;
}

bool council_has(const struct core_id *ids, uint32_t count, const struct core_id *id)
{
    return council_find(ids, count, id) < count;
}

struct council_item *council_open_item(const struct council *c, uint64_t opened)
{
    for (uint32_t i = c->item_count; i > 0; i--)
        if (c->items[i - 1]->opened == opened) return c->items[i - 1]->closed ? NULL : c->items[i - 1];
    return NULL;
}

bool council_shares_limit(const struct council *c, enum council_act one, enum council_act other)
{
    return !c->is_public || (one == COUNCIL_END) == (other == COUNCIL_END);
}

uint32_t council_open_of(const struct council *c, const struct core_id *author, enum council_act act)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < c->item_count; i++)
        count += !c->items[i]->closed && id_equal(&c->items[i]->author, author) &&
                 council_shares_limit(c, c->items[i]->what.act, act);
    return count;
}

bool council_was_opened(const struct council *c, const struct core_hash *id)
{
    for (uint32_t i = 0; i < c->item_count; i++)
        if (hash_equal(&c->items[i]->id, id)) return true;
    return false;
}

// Can this author propose this? Only a founder can propose its own TRUST. Nobody can exclude founders or take their
// role, since the charter names them.
bool council_fits(const struct council *c, const struct core_id *author, const struct council_proposal *p)
{
    if (c->is_public) return council_has(c->seats, c->count, author) && stewards_may_propose(p);
    if (p->act >= COUNCIL_HONEST) return false;
    if (p->act == COUNCIL_TRUST) return council_has(c->founders, c->founder_count, author);
    const bool against = p->act == COUNCIL_SHUT || p->act == COUNCIL_TAKE;
    return !against || !council_has(c->founders, c->founder_count, &p->member);
}

// Does a founder sign decisions about members? Its last TRUST counts. NULL: any founder.
bool council_is_signed(const struct council *c, const struct core_id *founder)
{
    for (uint32_t f = 0; f < c->founder_count; f++) {
        bool on = false;
        if (founder && !id_equal(founder, &c->founders[f])) continue;
        for (uint32_t i = 0; i < c->item_count; i++)
            if (c->items[i]->what.act == COUNCIL_TRUST && id_equal(&c->items[i]->author, &c->founders[f]))
                on = c->items[i]->what.on;
        if (on) return true;
    }
    return false;
}

static bool is_out(const struct council *c, const struct core_id *id)
{
    for (uint32_t i = 0; i < c->item_count; i++) {
        const struct council_item *item = c->items[i];
        if (item->what.act == COUNCIL_SHUT && item->outcome == COUNCIL_ADOPTED && id_equal(&item->what.member, id))
            return true;
    }
    return false;
}

static uint32_t votes_needed(const struct council *c, uint32_t voters)
{
    return c->is_public ? ledger_quorum(LEDGER_BYZANTINE, voters) : voters / 2 + 1;
}

bool council_is_won(const struct council *c, uint32_t voters, uint64_t yes)
{
    return (uint32_t)__builtin_popcountll(yes) >= votes_needed(c, voters);
}

bool council_is_lost(const struct council *c, uint32_t voters, uint64_t no)
{
    return (uint32_t)__builtin_popcountll(no) + votes_needed(c, voters) > voters;
}

// ---- seats ----

enum gossip_state council_state_of(const struct council *c, const struct core_id *id)
{
    const struct job_options *o = c->job->options;
    return id_equal(id, &o->key->id) ? GOSSIP_ALIVE : o->state_of(o->context, id);
}

bool council_leaves(const struct council *c, const struct core_id *id)
{
    const struct run_enter *e = run_requests_of(&c->job->requests, id);
    return (e && e->leaving) || council_state_of(c, id) == GOSSIP_LEFT || is_out(c, id);
}

static bool loses_seat(const struct council *c, uint32_t seat)
{
    const struct core_id *id = &c->seats[seat];
    const bool is_gone = council_state_of(c, id) >= GOSSIP_DEAD && !job_has_other_release(c->job, id);
    return council_leaves(c, id) || job_ephemeral(c->job, id) || (c->missed[seat] >= MISSED_MAX && is_gone);
}

uint32_t council_able(const struct council *c, struct core_id ids[LEDGER_MEMBERS_MAX])
{
    const struct job_options *o = c->job->options;
    return o->alive_members(o->context, ids, LEDGER_MEMBERS_MAX);
}

static int by_id(const void *a, const void *b)
{
    return memcmp(a, b, CORE_ID_SIZE);
}

// The seats that should come next, as far as this peer knows.
uint32_t council_plan_seats(const struct council *c, struct core_id out[LEDGER_MEMBERS_MAX])
{
    struct core_id ids[LEDGER_MEMBERS_MAX];
    const uint32_t there = council_able(c, ids);
    uint32_t count = 0;
    for (uint32_t i = 0; i < c->count; i++)
        if (!loses_seat(c, i)) out[count++] = c->seats[i];
    for (uint32_t i = 0; i < there && count < LEDGER_MEMBERS_MAX; i++)
        if (!council_has(out, count, &ids[i]) && !council_leaves(c, &ids[i]) && !job_ephemeral(c->job, &ids[i]))
            out[count++] = ids[i];
    qsort(out, count, sizeof *out, by_id);
    return count;
}

bool council_same_seats(const struct council *c, const struct core_id *ids, uint32_t count)
{
    return count == c->count && memcmp(ids, c->seats, count * sizeof *ids) == 0;
}

// Does this peer know a reason for each change? Other peers may know more.
static bool seats_known(const struct council *c, const struct council_value *v)
{
    struct core_id ids[LEDGER_MEMBERS_MAX];
    const uint32_t there = council_able(c, ids);
    for (uint32_t i = 0; i < c->count; i++)
        if (!council_has(v->seats, v->count, &c->seats[i]) && !loses_seat(c, i)) return false;
    for (uint32_t i = 0; i < v->count; i++)
        if (!council_has(c->seats, c->count, &v->seats[i]) &&
            (!council_has(ids, there, &v->seats[i]) || job_ephemeral(c->job, &v->seats[i])))
            return false;
    return true;
}

// ---- valid values ----

static bool read_word(const struct council *c, struct slice bytes, enum council_statement what,
                      struct statement *statement)
{
    return !statement_decode(bytes, statement) && statement->what == what && hash_equal(&statement->run, &c->job->run);
}

static bool opens_follows(const struct council *c, const struct council_value *v)
{
    struct statement statement;
    struct council_proposal p;
    const struct core_hash id = hash_bytes(v->statement.data, v->statement.size);
    if (!read_word(c, v->statement, COUNCIL_PROPOSES, &statement) || council_proposal_read(statement.body, &p))
        return false;
    const struct core_id *author = &statement.author;
    if (c->is_public && !stewards_may_open(c, author, &p, v->closes_ms)) return false;
    return council_has(c->seats, c->count, author) && council_fits(c, author, &p) && !council_was_opened(c, &id) &&
           council_open_of(c, author, p.act) < OPEN_EACH;
}

// Counts the votes in a value and checks their signatures. False: some are invalid.
static bool count_votes(const struct council *c, const struct council_item *item, const struct council_value *v,
                        uint64_t *yes, uint64_t *no)
{
    struct statement statement;
    struct council_vote vote;
    uint32_t next = 0;
    *yes = *no = 0;
    for (uint32_t i = 0; i < v->count; i++) {
        if (!read_word(c, v->votes[i], COUNCIL_VOTES, &statement) || statement.place != item->opened) return false;
        const uint32_t at = council_find(item->voters, item->count, &statement.author);
        if (at == item->count || at < next || council_vote_read(statement.body, &vote)) return false;
        *(vote.yes ? yes : no) |= UINT64_C(1) << at;
        next = at + 1;
    }
    return true;
}

static bool closes_follows(const struct council *c, const struct council_value *v)
{
    const struct council_item *item = council_open_item(c, v->opened);
    uint64_t yes, no;
    if (!item || !count_votes(c, item, v, &yes, &no)) return false;
    return v->late || council_is_won(c, item->count, yes) || council_is_lost(c, item->count, no);
}

static bool seats_follow(const struct council *c, const struct council_value *v)
{
    for (uint32_t i = 0; i < v->count; i++)
        if (is_out(c, &v->seats[i])) return false;
    return !council_same_seats(c, v->seats, v->count);
}

static bool value_follows(const struct council *c, uint64_t height, struct slice value, struct council_value *v)
{
    if (!council_value_read(value, v) || v->height != height) return false;
    switch (v->kind) {
    case COUNCIL_SEATS: return !c->is_public && seats_follow(c, v);
    case COUNCIL_OPENS: return opens_follows(c, v);
    case COUNCIL_CLOSES: return closes_follows(c, v);
    }
    return false;
}

bool council_follows(void *own, uint64_t height, struct slice value)
{
    struct council_value v;
    return value_follows(own, height, value, &v);
}

// Does the end of the voting time match the author's request, by this peer's clock?
static bool time_fits(const struct council *c, const struct council_value *v)
{
    struct statement statement;
    struct council_proposal p;
    if (statement_read(v->statement, &statement) || council_proposal_read(statement.body, &p)) return false;
    const uint64_t expected = council_unix_ms(c, c->job->now_ms) + p.lasts_ms;
    return v->closes_ms + CLOCKS_MS >= expected && v->closes_ms <= expected + CLOCKS_MS;
}

enum consensus_validity council_judge(void *own, uint64_t height, struct slice value)
{
    const struct council *c = own;
    struct council_value v;
    if (!value_follows(c, height, value, &v)) return CONSENSUS_INVALID;
    bool known = true;
    if (v.kind == COUNCIL_SEATS) known = seats_known(c, &v);
    if (v.kind == COUNCIL_OPENS) known = time_fits(c, &v);
    if (v.kind == COUNCIL_CLOSES && v.late) {
        const struct council_item *item = council_open_item(c, v.opened);
        known = council_unix_ms(c, c->job->now_ms) >= item->closes_ms && !council_is_won(c, item->count, item->yes);
    }
    return known ? CONSENSUS_VALID : CONSENSUS_DOUBTED;
}

// ---- applying decided values ----

void council_forget_waiting(struct council *c, uint32_t at)
{
    council_drop(&c->waiting[at]);
    memmove(&c->waiting[at], &c->waiting[at + 1], (--c->waiting_count - at) * sizeof *c->waiting);
}

static void enter_seats(struct council *c, const struct council_value *v)
{
    uint8_t missed[LEDGER_MEMBERS_MAX] = {0};
    for (uint32_t i = 0; i < v->count; i++) {
        const uint32_t had = council_find(c->seats, c->count, &v->seats[i]);
        if (had < c->count) missed[i] = c->missed[had];
    }
    c->count = v->count;
    c->seated = true;
    memcpy(c->seats, v->seats, v->count * sizeof *v->seats);
    memcpy(c->missed, missed, sizeof missed);
    chain_enter(c->job->chain, c->seats, c->count, false);
}

static void enter_proposal(struct council *c, const struct council_value *v, uint64_t height)
{
    struct council_item **grown = realloc(c->items, (c->item_count + 1) * sizeof(struct council_item *));
    struct council_item *item = calloc(1, sizeof *item);
    struct statement statement;
    check(grown && item);
    c->items = grown;
    grown[c->item_count++] = item;
    item->statement = council_copy(v->statement);
    const bool sound =
        !statement_read(item->statement, &statement) && !council_proposal_read(statement.body, &item->what);
    check(sound);  // `follows` has checked it
    item->id = hash_bytes(v->statement.data, v->statement.size);
    item->author = statement.author;
    item->opened = height;
    item->closes_ms = v->closes_ms;
    if (item->what.act == COUNCIL_TRUST) {  // a founder's own TRUST needs no votes
        item->closed = height;
        item->outcome = COUNCIL_ADOPTED;
    } else {
        item->count = c->count;
        memcpy(item->voters, c->seats, c->count * sizeof *c->seats);
    }
    if (c->is_public) stewards_opened(c, item);
    c->seated = false;
    for (uint32_t i = c->waiting_count; i > 0; i--) {
        const struct core_hash id = hash_bytes(c->waiting[i - 1].data, c->waiting[i - 1].size);
        if (hash_equal(&id, &item->id)) council_forget_waiting(c, i - 1);
    }
}

static bool is_named(const struct council_item *item, enum council_act act, struct slice name)
{
    return item->outcome == COUNCIL_ADOPTED && item->what.act == act && item->what.name.size == name.size &&
           memcmp(item->what.name.data, name.data, name.size) == 0;
}

const struct council_item *council_dropped(const struct job *job, const struct council_item *adopted)
{
    const struct council *c = job->own;
    for (uint32_t i = 0; i < c->item_count; i++)
        if (c->items[i]->closed > adopted->closed && is_named(c->items[i], COUNCIL_DROP, adopted->what.name))
            return c->items[i];
    return NULL;
}

const struct council_item *council_named(const struct job *job, struct slice name)
{
    const struct council *c = job->own;
    for (uint32_t i = 0; i < c->item_count; i++)
        if (is_named(c->items[i], COUNCIL_ADOPT, name) && !council_dropped(job, c->items[i])) return c->items[i];
    return NULL;
}

// Has another adopted proposal taken the name first?
static bool name_is_taken(const struct council *c, const struct council_proposal *p)
{
    const struct council_item *named = p->act == COUNCIL_ADOPT ? council_named(c->job, p->name) : NULL;
    return named && !hash_equal(&named->what.object, &p->object);
}

static void close_proposal(struct council *c, const struct council_value *v, uint64_t height)
{
    struct council_item *item = council_open_item(c, v->opened);
    const bool sound = item && count_votes(c, item, v, &item->yes, &item->no);
    check(sound);  // `follows` has checked it
    const bool adopted = council_is_won(c, item->count, item->yes);
    const bool unsigned_now = council_is_about_members(item->what.act) && !council_is_signed(c, NULL);
    const bool is_void = unsigned_now || name_is_taken(c, &item->what) || stewards_is_void(c, item);
    item->outcome = !adopted ? COUNCIL_REFUSED : is_void ? COUNCIL_VOID : COUNCIL_ADOPTED;
    item->closed = height;
    for (uint32_t i = 0; i < item->count; i++) {
        council_drop(&item->votes[i]);
        const uint32_t seat = council_find(c->seats, c->count, &item->voters[i]);
        if (seat == c->count) continue;
        if ((item->yes | item->no) >> i & 1)
            c->missed[seat] = 0;
        else if (v->late && c->missed[seat] < MISSED_MAX)
            c->missed[seat]++;
    }
    if (item->outcome == COUNCIL_ADOPTED && item->what.act == COUNCIL_REPLACE) stewards_replace(c, item);
}

void council_decided(void *own, uint64_t height, struct slice value, const struct core_hash *hash, uint64_t now_ms,
                     struct outbox *out)
{
    (void)hash, (void)now_ms, (void)out;
    struct council *c = own;
    struct council_value v;
    const bool sound = council_value_read(value, &v);
    check(sound);
    if (v.kind == COUNCIL_SEATS) enter_seats(c, &v);
    if (v.kind == COUNCIL_OPENS) enter_proposal(c, &v, height);
    if (v.kind == COUNCIL_CLOSES) close_proposal(c, &v, height);
}

uint32_t council_electorate(void *own, struct slice value, struct core_id members[LEDGER_MEMBERS_MAX])
{
    const struct council *c = own;
    struct council_value v;
    if (!council_value_read(value, &v)) return 0;
    // The simulator asks without a job, and replaces nobody.
    for (uint32_t i = 0; c && v.kind == COUNCIL_CLOSES && i < c->item_count; i++) {
        const struct council_item *item = c->items[i];
        if (item->closed == v.height && item->outcome == COUNCIL_ADOPTED && item->what.act == COUNCIL_REPLACE)
            return stewards_after(item, members);
    }
    if (v.kind != COUNCIL_SEATS) return 0;
    memcpy(members, v.seats, v.count * sizeof *v.seats);
    return v.count;
}
