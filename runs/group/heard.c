// An operation's messages: beginnings, grids, results and HELD. Nothing is acknowledged. Whoever lacks something asks
// for it again, and a peer that is further answers what it knows.
#include <string.h>

#include "core/check.h"
#include "runs/group/group_parts.h"

enum {
    ASK_MS = 400,
    ASK_SOON_MS = 40,    // others may have come to an epoch before this peer, which then missed their first messages
    ASK_TIMES = 8,       // longest interval, in multiples of the first
    LIKELY_LINE = 1000,  // bytes a millisecond, where nobody has measured them
    LOST_CIRCLES = 4,    // a result is lost once each peer that may have it was asked so often
};

// What an operation lacks on this peer (group_work_state.lacks).
enum lacks { LACKS_NOTHING, LACKS_RESULT, LACKS_HELD, LACKS_SUMS, LACKS_COMPARED, LACKS_BEGINS, LACKS_GRID };

struct blob_key group_key(const struct group_job *g, enum blob_kind kind, uint32_t slot, uint32_t shard)
{
    return (struct blob_key){
        .run = g->job->run, .round = group_round(g, g->at.operation), .kind = kind, .slot = slot, .shard = shard};
}

// ---- sending ----

void group_send(const struct group_job *g, const struct core_id *to, const struct blob_key *key, uint32_t bits,
                struct slice proof, struct outbox *out)
{
    struct message m = {.type = MESSAGE_DATA};
    m.data = (struct message_data){.run = key->run,
                                   .round = key->round,
                                   .kind = key->kind,
                                   .level = key->level,
                                   .group = key->group,
                                   .shard = key->shard,
                                   .slot = key->slot,
                                   .bits = bits,
                                   .proof = proof};
    if (!id_equal(to, group_self(g))) outbox_send(out, to, &m);
}

void group_pull(const struct group_job *g, const struct core_id *to, const struct blob_key *key, struct outbox *out)
{
    struct message m = {.type = MESSAGE_DATA_PULL};
    m.data_pull = (struct message_data_pull){.run = key->run,
                                             .round = key->round,
                                             .attempt = key->attempt,
                                             .kind = key->kind,
                                             .level = key->level,
                                             .group = key->group,
                                             .shard = key->shard,
                                             .slot = key->slot};
    if (!id_equal(to, group_self(g))) outbox_send(out, to, &m);
}

void group_send_begin(struct group_job *g, const struct core_id *to, struct outbox *out)
{
    uint8_t proof[GROUP_HEAD_LIMIT];
    struct writer w = writer_over(proof, sizeof proof);
    group_call_write(&w, &g->at.call, g->at.size);
    check(!w.overflowed);
    const struct blob_key key = group_key(g, BLOB_BEGIN, group_slot(g), 0);
    group_send(g, to, &key, 0, (struct slice){proof, w.size}, out);
}

static void send_result(const struct group_job *g, const struct core_id *to, uint64_t round, uint32_t piece,
                        const struct group_head *head, struct outbox *out)
{
    uint8_t proof[GROUP_HEAD_LIMIT];
    struct writer w = writer_over(proof, sizeof proof);
    group_head_write(&w, head);
    check(!w.overflowed);
    const struct blob_key key = {.run = g->job->run, .round = round, .kind = BLOB_RESULT, .shard = piece};
    if (!head->error && piece < group_pieces_count(head->bytes))
        group_send(g, to, &key, 0, (struct slice){proof, w.size}, out);
}

void group_send_head(struct group_job *g, const struct core_id *to, struct outbox *out)
{
    uint8_t proof[GROUP_HEAD_LIMIT];
    struct writer w = writer_over(proof, sizeof proof);
    if (g->at.head.call.whole) {
        send_result(g, to, group_round(g, g->at.operation), 0, &g->at.head, out);
        return;
    }
    struct group_head head = g->at.head;  // that of the result may be known by now
    head.bytes = g->at.grid;
    group_head_write(&w, &head);
    check(!w.overflowed);
    const struct blob_key key = group_key(g, BLOB_GRID, 0, 0);
    if (!head.bytes) return;
    group_send(g, to, &key, 0, (struct slice){proof, w.size}, out);
}

void group_send_held(struct group_job *g, uint64_t round, const struct core_id *to, struct outbox *out)
{
    const struct group_result *r = group_result_of(g, round);
    const struct group_head *head = r ? &r->head : &g->at.head;
    struct message m = {.type = MESSAGE_DATA_ACK};
    m.data_ack = (struct message_data_ack){.run = g->job->run,
                                           .round = round,
                                           .kind = BLOB_RESULT,
                                           .level = head->error,
                                           .slot = group_slot(g),
                                           .have = group_have(head)};
    outbox_send(out, to, &m);
}

// ---- what comes ----

static const struct group_member *member_of(const struct group_job *g, const struct core_id *from, uint32_t *slot)
{
    const struct group_member *m = group_epoch_find(&g->now, from);
    *slot = m ? m->of.slot : GROUP_NOBODY;
    return m;
}

static bool is_former(const struct group_job *g, const struct core_id *id)
{
    for (uint32_t i = 0; i < g->former_count && i < RUN_MEMBERS_MAX; i++)
        if (id_equal(&g->former[i], id)) return true;
    return false;
}

void group_note_members(struct group_job *g)
{
    for (uint32_t i = 0; i < g->now.count; i++)
        if (g->now.members[i].program_count && !is_former(g, &g->now.members[i].of.id))
            g->former[g->former_count++ % RUN_MEMBERS_MAX] = g->now.members[i].of.id;
}

// The operation of a round of this epoch; 0: of another one. Whoever is behind gets the decision.
static uint64_t operation_of(struct group_job *g, const struct core_id *from, uint64_t round, struct outbox *out)
{
    const uint64_t height = round >> 32;
    if (height > g->now.height) chain_pull(g->job->chain, from, g->job->now_ms, out);
    return height == g->now.height ? g->now.last + (round & UINT32_MAX) : 0;
}

// Nobody is further ahead than the operations that are kept, whatever a message says.
static void note_ahead(struct group_job *g, uint64_t operation)
{
    if (operation > g->at.ahead && operation < g->at.operation + GROUP_OPEN) g->at.ahead = operation;
}

static enum blob_wanted wanted_begin(struct group_job *g, uint32_t from, const struct message_data *m,
                                     uint64_t operation, struct blob_expected *expected)
{
    struct group_call call;
    if (!group_call_read(m->proof, &call, &expected->size)) return BLOB_REFUSED;
    const struct group_heard *h = group_heard_of(g, operation);
    note_ahead(g, operation);
    return h && from == expected->key.slot && group_holds(g) && !(h->begun & GROUP_SLOT(from)) ? BLOB_WANTED
                                                                                               : BLOB_UNWANTED;
}

// A false head would have this peer read past its programs' vectors, ask members that don't exist, or leave out masks
// of a private sum.
static bool is_head_of_call(const struct group_job *g, const struct group_head *h)
{
    return !h->error && !h->call.whole && group_calls_alike(&h->call, &g->at.call) &&
           !(h->call.flags & ~g->at.call.flags) && !(h->set & ~group_waited(g, g->at.operation)) &&
           (!(h->call.flags & GROUP_PRIVATE) || group_may_be_private(g, h->set));
}

static enum blob_wanted wanted_grid(const struct group_job *g, const struct group_member *from,
                                    const struct message_data *m, uint64_t operation, struct blob_expected *expected)
{
    struct group_head head;
    if (!group_head_read(m->proof, &head) || head.bytes > GROUP_WHOLE_LIMIT) return BLOB_REFUSED;
    expected->size = head.bytes;
    const bool open = operation == g->at.operation && !g->at.joined && g->at.begun == STEP_DONE;
    return open && !from->of.silent && is_head_of_call(g, &head) ? BLOB_WANTED : BLOB_UNWANTED;
}

// A result that this peer lacks, perhaps of an operation that ended in an earlier epoch. Nobody else's takes the place
// of its own, whatever comes unasked; but deciders pass those of small vectors on.
static enum blob_wanted wanted_result(struct group_job *g, const struct group_member *from,
                                      const struct message_data *m, struct blob_expected *expected)
{
    struct group_head head;
    const uint32_t piece = expected->key.shard;
    if (!group_head_read(m->proof, &head) || piece >= group_pieces_count(head.bytes)) return BLOB_REFUSED;
    expected->size = group_piece_bytes(head.bytes, piece);
    const bool passed = from && !from->of.silent && head.call.whole && !group_holds(g);
    const bool now = m->round == group_round(g, g->at.operation) && (g->at.lacks == LACKS_RESULT || passed);
    return now && !group_has_own(g) && !(g->at.pieces >> piece & 1) ? BLOB_WANTED : BLOB_UNWANTED;
}

static enum blob_wanted wanted(struct group_job *g, const struct core_id *from, const struct message_data *m,
                               struct blob_expected *expected, struct outbox *out)
{
    uint32_t slot;
    if (blob_key_of_data(&expected->key, m) || expected->key.attempt) return BLOB_REFUSED;
    const uint64_t operation = operation_of(g, from, m->round, out);
    const struct group_member *member = member_of(g, from, &slot);
    if (m->kind == BLOB_RESULT)
        return member || is_former(g, from) ? wanted_result(g, member, m, expected) : BLOB_UNWANTED;
    if (!member || !operation || group_slot(g) == GROUP_NOBODY) return BLOB_UNWANTED;
    if (m->kind == BLOB_BEGIN) return wanted_begin(g, slot, m, operation, expected);
    if (m->kind == BLOB_GRID) return wanted_grid(g, member, m, operation, expected);
    return operation == g->at.operation ? group_sums_data(g, slot, m, expected) : BLOB_UNWANTED;
}

// Also called for each part of large data.
enum blob_wanted group_data(struct group_job *g, const struct core_id *from, const struct message_data *m,
                            struct blob_expected *expected, struct outbox *out)
{
    const enum blob_wanted is = wanted(g, from, m, expected, out);
    if (is == BLOB_WANTED) g->at.moved_ms = g->job->now_ms;
    return is;
}

static void begin_here(struct group_job *g, uint32_t slot, const struct message_data *m)
{
    uint64_t size;
    struct group_heard *h = group_heard_of(g, g->now.last + (m->round & UINT32_MAX));
    if (!h || !group_call_read(m->proof, &h->calls[slot], &size)) return;
    h->begun |= GROUP_SLOT(slot);
    if (h->operation == g->at.operation && !g->at.since_ms) g->at.since_ms = g->job->now_ms;
}

static void result_here(struct group_job *g, const struct message_data *m)
{
    struct group_head head;
    if (!group_head_read(m->proof, &head)) return;
    if (g->at.pieces && group_have(&g->at.fetched) != group_have(&head)) g->at.pieces = 0;
    g->at.fetched = head;
    g->at.pieces |= (uint16_t)(1u << m->shard);
}

bool group_has_fetched(const struct group_job *g)
{
    return g->at.pieces && (uint32_t)__builtin_popcount(g->at.pieces) == group_pieces_count(g->at.fetched.bytes);
}

void group_stored(struct group_job *g, const struct core_id *from, const struct message_data *m, struct outbox *out)
{
    uint32_t slot;
    struct blob_expected expected;
    if (group_data(g, from, m, &expected, out) != BLOB_WANTED) return;  // the state has changed meanwhile
    (void)member_of(g, from, &slot);
    if (m->kind == BLOB_BEGIN) {
        begin_here(g, slot, m);
    } else if (m->kind == BLOB_RESULT) {
        result_here(g, m);
    } else if (m->kind == BLOB_GRID) {
        if (!group_head_read(m->proof, &g->at.head)) return;
        g->at.joined = STEP_DONE;
        group_sums_joined(g);
    } else {
        group_sums_stored(g, slot, m, out);
    }
    g->at.tries = 0;
}

static void held_heard(struct group_job *g, const struct core_id *from, const struct message_data_ack *m,
                       struct outbox *out)
{
    uint32_t slot;
    if (m->level > UINT8_MAX) return;  // no error
    const uint64_t operation = operation_of(g, from, m->round, out);
    const struct group_member *member = member_of(g, from, &slot);
    if (m->kind == BLOB_PARTIAL) {
        if (member && operation) group_compare_heard(g, member, m);
        return;
    }
    const bool late = g->at.operation <= g->now.last && m->round == group_round(g, g->at.operation);
    if (late && m->level && !g->at.result &&
        (member || is_former(g, from))) {  // the answer of a member that has the error which counts
        const struct group_head head = {.error = (enum group_error)m->level, .differs = m->have};
        group_result_here(g, &head);
        return;
    }
    struct group_heard *h = operation ? group_heard_of(g, operation) : NULL;
    if (!h || !member || member->of.silent || !member->program_count) return;
    note_ahead(g, operation);
    h->held |= GROUP_SLOT(slot);
    h->done |= GROUP_SLOT(slot);
    h->error[slot] = (uint8_t)m->level;
    h->have[slot] = m->have;
}

// ---- answers ----

static void answer_result(struct group_job *g, const struct core_id *from, const struct message_data_pull *m,
                          struct outbox *out)
{
    const struct group_result *r = group_result_of(g, m->round);
    const bool now = g->at.result && m->round == group_round(g, g->at.operation);
    if (r && r->head.error)
        group_send_held(g, m->round, from, out);
    else if ((r || now) && m->slot != PULL_HELD && m->slot != PULL_COMPARED)
        send_result(g, from, m->round, (uint32_t)m->shard, r ? &r->head : &g->at.head, out);
}

static void pulled(struct group_job *g, const struct core_id *from, const struct message_data_pull *m,
                   struct outbox *out)
{
    uint32_t slot;
    struct blob_key key;
    if (blob_key_of_pull(&key, m)) return;
    const uint64_t operation = operation_of(g, from, m->round, out);
    if (m->round >> 32 < g->now.height && chain_answers(g->job->chain, from, 1))
        chain_send_head(g->job->chain, from, out);
    if (!member_of(g, from, &slot)) return;
    note_ahead(g, operation);  // a newcomer may have missed all of its first operation
    // Whoever asks for anything of an operation that this peer has held may not know that.
    const bool known = operation == g->at.operation ? g->at.result : group_result_of(g, m->round) != NULL;
    if (operation && operation <= g->held && known && group_holds(g)) group_send_held(g, m->round, from, out);
    if (key.kind == BLOB_RESULT) {
        if (m->slot == PULL_HELD && operation == g->at.operation)
            group_heard_of(g, operation)->done |= GROUP_SLOT(slot);
        answer_result(g, from, m, out);
        if (m->slot == PULL_COMPARED && operation) group_compare_answer(g, from, m, out);
    } else if (operation == g->at.operation) {
        if (key.kind == BLOB_BEGIN && g->at.begun == STEP_DONE && key.slot == group_slot(g))
            group_send_begin(g, from, out);
        else if (key.kind == BLOB_GRID && g->at.joined == STEP_DONE && group_holds(g) && !g->at.head.error)
            group_send_head(g, from, out);
    }
    if (key.kind != BLOB_RESULT && key.kind != BLOB_BEGIN && key.kind != BLOB_GRID)
        group_sums_pulled(g, from, &key, out);
}

enum core_err group_message(struct group_job *g, const struct core_id *from, const struct message *m,
                            struct outbox *out)
{
    if (m->type == MESSAGE_DATA_PULL)
        pulled(g, from, &m->data_pull, out);
    else if (m->type == MESSAGE_DATA_ACK)
        held_heard(g, from, &m->data_ack, out);
    else
        return CORE_ERR_UNKNOWN_TYPE;
    return CORE_ERR_OK;
}

// ---- asking again ----

static uint32_t candidates(const struct group_job *g)
{
    const uint32_t formers = g->former_count < RUN_MEMBERS_MAX ? g->former_count : RUN_MEMBERS_MAX;
    return g->now.count + (g->at.operation <= g->now.last ? formers : 0);
}

// Nobody has the result of an operation that ended long ago.
bool group_is_lost(const struct group_job *g)
{
    return !group_round(g, g->at.operation) || g->at.tries > LOST_CIRCLES * candidates(g);
}

// The next peer that may have the result, another one each time: of an operation of this epoch first those that have
// said so, of an earlier one also members that have left since.
static void ask_result(struct group_job *g, struct outbox *out)
{
    const struct group_heard *h = group_heard_of(g, g->at.operation);
    const uint32_t count = candidates(g);
    struct blob_key key = group_key(g, BLOB_RESULT, 0, 0);
    if (!key.round) return;
    while (g->at.pieces >> key.shard & 1) key.shard++;
    for (uint32_t i = 0; i < 2 * count; i++) {
        const uint32_t at = (g->at.tries + i) % count;
        const bool now = at < g->now.count;
        const struct core_id *id = now ? &g->now.members[at].of.id : &g->former[at - g->now.count];
        const bool held = !h || !h->done || (now && h->done & GROUP_SLOT(g->now.members[at].of.slot));
        const bool witness = now && !g->now.members[at].program_count && !group_ended(g);
        if (id_equal(id, group_self(g)) || witness || (!held && i < count)) continue;
        group_pull(g, id, &key, out);
        return;
    }
}

static void ask_held(struct group_job *g, struct outbox *out)
{
    const struct group_heard *h = group_heard_of(g, g->at.operation);
    const struct blob_key key = group_key(g, BLOB_RESULT, PULL_HELD, 0);
    for (uint32_t i = 0; i < g->now.count; i++) {
        const struct group_member *m = &g->now.members[i];
        if (!m->of.silent && m->program_count && !(h->held & GROUP_SLOT(m->of.slot)))
            group_pull(g, &m->of.id, &key, out);
    }
}

static void ask_begins(struct group_job *g, struct outbox *out)
{
    const struct group_heard *h = group_heard_of(g, g->at.operation);
    const uint64_t missing = group_waited(g, g->at.operation) & ~h->begun;
    for (uint32_t i = 0; i < g->now.count; i++) {
        const struct blob_key key = group_key(g, BLOB_BEGIN, g->now.members[i].of.slot, 0);
        if (missing & GROUP_SLOT(key.slot)) group_pull(g, &g->now.members[i].of.id, &key, out);
    }
}

static void ask_grid(struct group_job *g, struct outbox *out)
{
    const struct blob_key key = group_key(g, BLOB_GRID, 0, 0);
    uint32_t holders = 0, turn = 0;
    for (uint32_t i = 0; i < g->now.count; i++) holders += !g->now.members[i].of.silent;
    for (uint32_t i = 0; i < g->now.count; i++)
        if (!g->now.members[i].of.silent && turn++ == g->at.tries % holders)
            group_pull(g, &g->now.members[i].of.id, &key, out);
}

static enum lacks lacks(const struct group_job *g)
{
    uint8_t error;
    uint64_t have;
    const struct group_heard *h = &g->heard[g->at.operation % GROUP_OPEN];
    if (!g->now.height || group_slot(g) == GROUP_NOBODY) return LACKS_NOTHING;
    if (g->at.checked == STEP_BUSY) return LACKS_NOTHING;
    if (g->at.operation <= g->now.last) return g->at.result ? LACKS_NOTHING : LACKS_RESULT;
    if (group_ended(g)) return LACKS_NOTHING;
    if (g->at.result) return LACKS_HELD;
    if (group_confirmed(g, &error, &have) || g->wanted >= g->at.operation || g->at.ahead > g->at.operation)
        return LACKS_RESULT;
    // The others may be too few to confirm it.
    if (group_stands_by(g) && h->operation == g->at.operation && h->done) return LACKS_RESULT;
    if (g->at.encoded == STEP_DONE && !g->at.decoded) return LACKS_SUMS;
    if (g->at.compares) return LACKS_COMPARED;
    const bool open = g->at.begun == STEP_DONE || (h->operation == g->at.operation && h->begun);
    if (g->at.joined || !open) return LACKS_NOTHING;
    return group_holds(g) ? LACKS_BEGINS : LACKS_GRID;
}

// How long the next part may take of vectors, sums or a result that are on their way: nothing goes twice over a slow
// line.
static uint64_t arriving_ms(const struct group_job *g, enum lacks what)
{
    const bool sums = g->at.encoded == STEP_DONE && !g->at.decoded;
    return sums || what == LACKS_RESULT ? group_part_ms(g, LIKELY_LINE) : 0;
}

void group_ask(struct group_job *g, uint64_t now_ms, struct outbox *out)
{
    const enum lacks what = lacks(g);
    if (what != g->at.lacks) {
        const bool behind = what == LACKS_RESULT;
        g->at.lacks = (uint8_t)what;
        g->at.tries = 0;
        g->at.ask_ms = now_ms + (behind || now_ms < g->decided_ms + ASK_MS ? ASK_SOON_MS : ASK_MS);
    }
    if (what == LACKS_NOTHING) return;
    const uint64_t wait_ms = arriving_ms(g, what);
    const bool unasked = group_stands_by(g) && !g->at.tries;  // nothing is on its way yet
    if (wait_ms && !unasked && g->at.ask_ms < g->at.moved_ms + wait_ms) g->at.ask_ms = g->at.moved_ms + wait_ms;
    if (now_ms >= g->at.ask_ms) {
        if (what == LACKS_RESULT) ask_result(g, out);
        if (what == LACKS_HELD) ask_held(g, out);
        if (what == LACKS_SUMS) group_sums_ask(g, out);
        if (what == LACKS_COMPARED) group_compare_ask(g, out);
        if (what == LACKS_BEGINS) ask_begins(g, out);
        if (what == LACKS_GRID) ask_grid(g, out);
        const uint32_t circles = what == LACKS_RESULT ? g->at.tries / (candidates(g) + 1) : g->at.tries;
        const uint32_t times = circles < 3 ? 1u << circles : ASK_TIMES;
        g->at.tries++;
        g->at.ask_ms = now_ms + (uint64_t)times * ASK_MS + wait_ms;
    }
    group_wake(g, g->at.ask_ms);
}
