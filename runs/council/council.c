// The council of a mesh on one peer: decisions that the members make together and that no member can make alone.
//
// The first proposal creates the council. Its description is derived from the mesh's charter, so peers that propose at
// the same time, or on both sides of a split, create the same council. The founders vote first; their first decision
// gives seats to the other members. Each step is a decided value:
//
//   SEATS    voters from the next height on: all present lasting members whose programs support it, at most 64
//   OPENS    a proposal, with its author's signed statement and the end of its voting time
//   CLOSES   a proposal, with the signed votes that count; its outcome is computed from them, not decided
//
//   proposal   heard -> OPENS: the members with a seat may vote -> CLOSES: adopted, refused or void
//
// A proposal is adopted if more than half of its voters vote yes. It closes as soon as that has happened or become
// impossible, at the latest at the end of its voting time. No answer counts as no. A member may change its vote until
// the proposal closes.
//
// Invariants (the simulator checks them from outside)
//   1. A proposal's outcome is a function of the decided values: the same for all peers, or not known yet.
//   2. No single clock decides: a value contains the time, and a quorum confirms that it is right, or has passed.
//   3. A proposal is opened once, and votes count for it alone, since they contain the height at which it was opened.
//   4. Votes are signed, so the member that closes a proposal can omit some, but can't invent any. A member that knows
//      of a yes majority doesn't accept that the proposal closes because its time is over.
//   5. A peer stores its own statements before it sends them, and repeats them as long as they matter.
//
// Members. Only a founder's signature makes somebody a member or a sponsor, or excludes them, so that programs of any
// age agree on it. A founder announces that it signs the council's decisions about members (TRUST), or stops doing so,
// by a proposal that takes effect when it is opened. Decisions about members made while no founder signs are void.
//
// Seats. A member loses its seat when it leaves the mesh or is excluded. It also does when it is dead and has missed
// MISSED_MAX proposals that ran out of time; once it is back, it gets a seat with the next proposal. Without a quorum
// nothing is decided until enough members are back. If they never return, the founders begin the council's next turn
// (speech.h), in which they vote first again.
//
// A public mesh's council differs in its seats, its majority and its proposals: see stewards.c.
#include "runs/council/council.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "runs/council/council_parts.h"

// ---- proposing values ----

static void propose_value(struct council *c, const struct council_value *v, uint64_t now_ms, struct outbox *out)
{
    uint8_t bytes[COUNCIL_VALUE_LIMIT];
    struct writer w = writer_over(bytes, sizeof bytes);
    council_value_write(&w, v);
    check(!w.overflowed);
    chain_offer(c->job->chain, (struct slice){bytes, w.size}, now_ms, out);
}

// The first open proposal whose outcome is known, or whose time is over.
static bool plan_close(struct council *c, uint64_t now_ms, struct council_value *v)
{
    for (uint32_t i = 0; i < c->item_count; i++) {
        const struct council_item *item = c->items[i];
        if (item->closed) continue;
        const bool settled = council_is_won(c, item->count, item->yes) || council_is_lost(c, item->count, item->no);
        const uint64_t unix_now_ms = council_unix_ms(c, now_ms);
        if (!settled && unix_now_ms < item->closes_ms) {
            const uint64_t at_ms = now_ms + item->closes_ms - unix_now_ms;
            if (at_ms < c->wake_ms) c->wake_ms = at_ms;
            continue;
        }
        v->kind = COUNCIL_CLOSES;
        v->opened = item->opened;
        v->late = !settled;
        for (uint32_t k = 0; k < item->count; k++)
            if (item->votes[k].size) v->votes[v->count++] = item->votes[k];
        return true;
    }
    return false;
}

// The first waiting proposal that can be opened; its author may lack the seat that it is about to get.
static bool plan_next(const struct council *c, struct slice *bytes, struct statement *statement)
{
    struct core_id ids[LEDGER_MEMBERS_MAX];
    const uint32_t there = c->waiting_count ? council_able(c, ids) : 0;
    for (uint32_t i = 0; i < c->waiting_count; i++) {
        const enum core_err err = statement_read(c->waiting[i], statement);
        check(!err);
        *bytes = c->waiting[i];
        const bool votes = council_has(c->seats, c->count, &statement->author) ||
                           (council_has(ids, there, &statement->author) && !job_ephemeral(c->job, &statement->author));
        if (votes && council_open_of(c, &statement->author, COUNCIL_START) < OPEN_EACH) return true;
    }
    return false;
}

// Seats change before a proposal is opened, and when a member leaves.
static bool plan_change(const struct council *c, bool due, struct council_value *v)
{
    for (uint32_t i = 0; i < c->count && !due; i++) due = council_leaves(c, &c->seats[i]);
    if (!due) return false;
    v->kind = COUNCIL_SEATS;
    v->count = council_plan_seats(c, v->seats);
    return v->count && !council_same_seats(c, v->seats, v->count);
}

// The stewards' first waiting proposal that can be opened. Its voting time never begins before it was made.
static bool plan_stewards_open(const struct council *c, uint64_t unix_ms, struct council_value *v)
{
    struct statement statement;
    struct council_proposal p;
    for (uint32_t i = 0; i < c->waiting_count; i++) {
        const bool sound = !statement_read(c->waiting[i], &statement) && !council_proposal_read(statement.body, &p);
        check(sound);  // take_proposal has checked it
        if (p.made_ms > unix_ms + CLOCKS_MS / 2 || council_open_of(c, &statement.author, p.act) >= OPEN_EACH) continue;
        v->kind = COUNCIL_OPENS;
        v->statement = c->waiting[i];
        v->closes_ms = (p.made_ms > unix_ms ? p.made_ms : unix_ms) + p.lasts_ms;
        if (stewards_may_open(c, &statement.author, &p, v->closes_ms)) return true;
    }
    return false;
}

static bool plan_value(struct council *c, uint64_t now_ms, struct council_value *v)
{
    struct statement statement;
    struct slice bytes;
    struct council_proposal p;
    *v = (struct council_value){.height = chain_height(c->job->chain)};
    if (plan_close(c, now_ms, v)) return true;
    if (c->is_public) return plan_stewards_open(c, council_unix_ms(c, now_ms), v);
    const bool next = plan_next(c, &bytes, &statement),
               seated = next && council_has(c->seats, c->count, &statement.author);
    if (plan_change(c, next && (!c->seated || !seated), v)) return true;
    v->count = 0;
    if (!seated || council_proposal_read(statement.body, &p)) return false;
    v->kind = COUNCIL_OPENS;
    v->statement = bytes;
    v->closes_ms = council_unix_ms(c, now_ms) + p.lasts_ms;
    return true;
}

// ---- statements ----

static bool is_own(const struct council *c, struct slice bytes)
{
    struct statement statement;
    return bytes.size && !statement_read(bytes, &statement) && id_equal(&statement.author, &c->job->options->key->id);
}

// Calls `each` for every own statement that still matters.
static void own_words(struct council *c, void (*each)(void *context, struct slice statement), void *context)
{
    for (uint32_t i = 0; i < c->waiting_count; i++)
        if (is_own(c, c->waiting[i])) each(context, c->waiting[i]);
    for (uint32_t i = 0; i < c->item_count; i++) {
        const struct council_item *item = c->items[i];
        const uint32_t self = council_find(item->voters, item->count, &c->job->options->key->id);
        if (!item->closed && self < item->count && item->votes[self].size) each(context, item->votes[self]);
    }
}

static void write_word(void *w, struct slice statement)
{
    write_slice(w, statement);
}

static void cast_word(void *out, struct slice statement)
{
    outbox_cast(out, TOPIC_STATEMENT, statement);
}

// Stores all of them each time: the last such record in a journal is enough.
static void persist_own(struct council *c, struct outbox *out)
{
    uint8_t *bytes = malloc(OWN_LIMIT);
    check(bytes);
    struct writer w = writer_over(bytes, OWN_LIMIT);
    write_hash(&w, &c->job->run);
    own_words(c, write_word, &w);
    check(!w.overflowed);
    outbox_persist(out, RUN_PERSIST_COMMIT, (struct slice){bytes, w.size});
    free(bytes);
}

// Removes proposals of absent authors, who repeat them when they are back. Otherwise invented authors, which this peer
// accepted before it knew any members, would take up the others' room.
static void forget_gone(struct council *c)
{
    struct statement statement;
    for (uint32_t i = c->waiting_count; i > 0; i--)
        if (!statement_read(c->waiting[i - 1], &statement) && council_state_of(c, &statement.author) >= GOSSIP_DEAD)
            council_forget_waiting(c, i - 1);
}

bool council_is_busy_with(const struct job *job, const struct core_id *author, enum council_act act)
{
    return council_open_of(job->own, author, act) >= OPEN_EACH;
}

uint32_t council_waiting_limit(const struct job *job, const struct core_id *author)
{
    const struct council *c = job->own;
    struct statement other;
    uint32_t of_author = 0, present = 0;
    for (uint32_t i = 0; i < c->waiting_count; i++) {
        if (statement_read(c->waiting[i], &other)) continue;
        of_author += id_equal(&other.author, author);
        present += council_state_of(c, &other.author) < GOSSIP_DEAD;
    }
    return of_author >= WAITING_EACH ? WAITING_EACH : present == WAITING_MAX ? WAITING_MAX : 0;
}

// True: the proposal is new, and was stored.
static bool take_proposal(struct council *c, const struct statement *statement)
{
    struct council_proposal p;
    const struct core_hash id = hash_bytes(statement->bytes.data, statement->bytes.size);
    if (council_proposal_read(statement->body, &p) || !council_fits(c, &statement->author, &p) ||
        council_was_opened(c, &id) || council_state_of(c, &statement->author) >= GOSSIP_DEAD)
        return false;
    for (uint32_t i = 0; i < c->waiting_count; i++) {
        const struct core_hash known = hash_bytes(c->waiting[i].data, c->waiting[i].size);
        if (hash_equal(&known, &id)) return false;
    }
    if (c->waiting_count == WAITING_MAX) forget_gone(c);
    if (council_waiting_limit(c->job, &statement->author)) return false;
    c->waiting[c->waiting_count++] = council_copy(statement->bytes);
    return true;
}

bool council_take_vote(struct council *c, const struct statement *statement)
{
    struct council_item *item = council_open_item(c, statement->place);
    struct council_vote vote;
    const uint32_t at = item ? council_find(item->voters, item->count, &statement->author) : 0;
    if (!item || at == item->count || council_vote_read(statement->body, &vote)) return false;
    if (item->votes[at].size && (c->is_public || vote.said_ms <= item->said_ms[at])) return false;
    council_drop(&item->votes[at]);
    item->votes[at] = council_copy(statement->bytes);
    item->said_ms[at] = vote.said_ms;
    item->yes &= ~(UINT64_C(1) << at);
    item->no &= ~(UINT64_C(1) << at);
    *(vote.yes ? &item->yes : &item->no) |= UINT64_C(1) << at;
    return true;
}

// Does this member's signature carry the decision out? Where the only founder is lost, an heir invites newcomers.
static bool may_sign(const struct council *c, const struct council_item *item, const struct core_id *author)
{
    const struct job_options *o = c->job->options;
    if (council_has(c->founders, c->founder_count, author)) return true;
    return item->what.act == COUNCIL_ADMIT && !item->what.on && o->may_admit && o->may_admit(o->context, author);
}

// Stores a document that was signed for this peer; its signer repeats it from time to time.
static bool take_paper(struct council *c, const struct statement *statement)
{
    const struct core_id *self = &c->job->options->key->id;
    struct council_item *item = NULL;
    for (uint32_t i = 0; i < c->item_count && !item; i++)
        if (c->items[i]->opened == statement->place) item = c->items[i];
    if (!item || item->outcome != COUNCIL_ADOPTED) return false;
    if (item->what.act == COUNCIL_REPLACE) stewards_take_signature(item, statement);
    if (!may_sign(c, item, &statement->author)) return false;
    const bool role = item->what.act == COUNCIL_ROLE || item->what.act == COUNCIL_TAKE;
    const bool ours =
        item->what.act == COUNCIL_ADMIT ? id_equal(&item->author, self) : role && id_equal(&item->what.member, self);
    if (!ours || !statement->body.size) return false;
    council_drop(&item->paper);
    item->paper = council_copy(statement->body);
    return true;
}

static bool take_statement(struct council *c, const struct statement *statement)
{
    switch (statement->what) {
    case COUNCIL_PROPOSES: return take_proposal(c, statement);
    case COUNCIL_VOTES: return council_take_vote(c, statement);
    case COUNCIL_SIGNS: return take_paper(c, statement);
    default: return false;
    }
}

static void advance(void *own, uint64_t now_ms, struct outbox *out);

static void statement_heard(void *own, const struct statement *statement, uint64_t now_ms, struct outbox *out)
{
    struct council *c = own;
    const bool ours = id_equal(&statement->author, &c->job->options->key->id);
    if (ours && statement->what == COUNCIL_SIGNS) cast_word(out, statement->bytes);  // whoever signed it repeats it
    if (take_statement(c, statement) && ours) {
        persist_own(c, out);
        c->say_ms = now_ms;
        c->say_after_ms = SAY_MS;
    }
    advance(own, now_ms, out);
}

// The chain doesn't send decisions to members without a seat: tells one of them at each call.
static void tell_others(struct council *c, struct outbox *out)
{
    struct core_id ids[LEDGER_MEMBERS_MAX];
    const uint32_t there = council_able(c, ids);
    for (uint32_t i = 0; i < there; i++) {
        const struct core_id *id = &ids[c->told++ % there];
        if (council_has(c->seats, c->count, id)) continue;
        chain_send_head(c->job->chain, id, out);
        return;
    }
}

static void repeat_statements(struct council *c, uint64_t now_ms, struct outbox *out)
{
    if (now_ms >= c->say_ms) {
        tell_others(c, out);
        own_words(c, cast_word, out);
        c->say_ms = now_ms + c->say_after_ms;
        c->say_after_ms = 2 * c->say_after_ms < SAY_MAX_MS ? 2 * c->say_after_ms : SAY_MAX_MS;
    }
    c->wake_ms = c->say_ms;
}

// `to` has restarted, and may have missed them.
static void remind(void *own, const struct core_id *to, struct writer *broadcast, struct outbox *out)
{
    (void)to, (void)broadcast;
    own_words(own, cast_word, out);
}

// ---- the job ----

static enum core_err read_spec(struct slice description, void *spec, struct core_hash *run)
{
    return council_described(description, spec, run);
}

// Any member can describe any turn, so only a few are held beyond the one that may come next.
static bool has_place(const struct peer *peer, struct slice description)
{
    enum { TURNS_HELD = 8 };
    struct council_spec spec;
    struct core_hash run;
    const struct job *now = council_of(peer);
    const uint32_t begun = now && chain_height(now->chain) > 1 ? council_turn(now) : 1;
    if (!peer_job_at(peer, TURNS_HELD - 1, &council_kind)) return true;
    return !council_described(description, &spec, &run) && spec.turn <= begun + 1;
}

static enum core_err open_job(struct job *job, uint64_t now_ms)
{
    struct council *c = calloc(1, sizeof *c);
    struct council_spec spec;
    struct core_hash run;
    if (!c) return CORE_ERR_NO_MEMORY;
    const enum core_err err = council_described(job->description, &spec, &run);
    check(!err);
    job->own = c;
    job->model = spec.model;
    c->job = job;
    job->obeys_only_votes = spec.is_public;
    c->mesh = spec.mesh;
    c->is_public = spec.is_public;
    c->turn = spec.turn;
    c->count = spec.founder_count;
    memcpy(c->seats, spec.founders, c->count * sizeof *c->seats);
    c->founder_count = spec.founder_count;
    memcpy(c->founders, spec.founders, sizeof c->founders);
    c->say_ms = now_ms;
    c->say_after_ms = SAY_MS;
    c->wake_ms = UINT64_MAX;
    return CORE_ERR_OK;
}

static void close_job(void *own)
{
    struct council *c = own;
    for (uint32_t i = 0; i < c->item_count; i++) {
        for (uint32_t k = 0; k < c->items[i]->count; k++) council_drop(&c->items[i]->votes[k]);
        council_drop(&c->items[i]->statement);
        council_drop(&c->items[i]->paper);
        free(c->items[i]);
    }
    for (uint32_t i = 0; i < c->waiting_count; i++) council_drop(&c->waiting[i]);
    council_drop(&c->restored);
    free(c->items);
    free(c);
}

static void genesis(void *own, uint64_t now_ms, struct outbox *out)
{
    struct council *c = own;
    chain_enter(c->job->chain, c->seats, c->count, false);
    chain_begin(c->job->chain, &c->job->run, now_ms, out);
}

static enum core_err restore(void *own, uint32_t kind, struct slice record)
{
    struct council *c = own;
    if (kind != RUN_PERSIST_COMMIT) return CORE_ERR_OK;
    council_drop(&c->restored);
    c->restored = council_copy(record);
    return CORE_ERR_OK;
}

static void started(void *own, uint64_t now_ms)
{
    struct council *c = own;
    struct reader r = reader_over(c->restored.data, c->restored.size);
    struct statement statement;
    while (r.at < r.size && !r.failed)
        if (!statement_decode(read_slice(&r, STATEMENT_LIMIT), &statement)) (void)take_statement(c, &statement);
    council_drop(&c->restored);
    c->say_ms = now_ms;
}

static void advance(void *own, uint64_t now_ms, struct outbox *out)
{
    struct council *c = own;
    struct chain *chain = c->job->chain;
    struct council_value v;
    uint64_t height;
    do {
        height = chain_height(chain);
        repeat_statements(c, now_ms, out);
        if (chain_advance(chain, now_ms, out) && !chain_ended(chain) && chain_height(chain) == height &&
            job_member(c->job) && plan_value(c, now_ms, &v))
            propose_value(c, &v, now_ms, out);
    } while (chain_height(chain) != height);
    chain_evidence_tell(chain, out);
}

static uint64_t next_ms(const void *own)
{
    return ((const struct council *)own)->wake_ms;
}

static void get_status(const void *own, struct job_status *status)
{
    (void)own;
    *status = (struct job_status){.state = RUN_RUNNING};
}

const struct job_kind council_kind = {
    .name = "council",
    .number = COUNCIL_KIND_NUMBER,
    .concurrent = true,
    .head_times = 5,
    .spec_size = sizeof(struct council_spec),
    .read = read_spec,
    .has_place = has_place,
    .open = open_job,
    .close = close_job,
    .genesis = genesis,
    .restore = restore,
    .started = started,
    .advance = advance,
    .next_ms = next_ms,
    .get_status = get_status,
    .statement = statement_heard,
    .chain = {.judge = council_judge,
              .follows = council_follows,
              .decided = council_decided,
              .electorate = council_electorate,
              .remind = remind},
};

// ---- reports ----

const struct job *council_of(const struct peer *peer)
{
    const struct job *now = NULL, *j;
    for (uint32_t i = 0; (j = peer_job_at(peer, i, &council_kind)); i++) {
        const bool begun = chain_height(j->chain) > 1, had = now && chain_height(now->chain) > 1;
        const bool later = now && council_turn(j) > council_turn(now);
        if (!now || (begun ? !had || later : !had && !later)) now = j;
    }
    return now;
}

const struct council_item *council_at(const struct job *job, uint32_t index)
{
    const struct council *c = job->own;
    check(job->kind->number == COUNCIL_KIND_NUMBER);
    return index < c->item_count ? c->items[index] : NULL;
}

bool council_trusted(const struct job *job, const struct core_id *founder)
{
    return council_is_signed(job->own, founder);
}

uint32_t council_turn(const struct job *job)
{
    return ((const struct council *)job->own)->turn;
}

uint32_t council_waiting(const struct job *job)
{
    return ((const struct council *)job->own)->waiting_count;
}
