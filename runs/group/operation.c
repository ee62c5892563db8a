// An operation's steps on this peer. No variable tells its stage: each event does what the facts allow.
#include <string.h>

#include "core/check.h"
#include "gossip/reduce/exchange.h"
#include "runs/group/group_parts.h"

enum {
    HASH_FREELY = 1 << 20,  // bytes of a result that is hashed although nobody asks for that
};

// ---- rounds ----

uint64_t group_round(const struct group_job *g, uint64_t operation)
{
    for (uint32_t i = 0; i < GROUP_EPOCHS && g->epochs[i].height; i++)
        if (g->epochs[i].last < operation)
            return g->epochs[i].height << 32 | ((operation - g->epochs[i].last) & UINT32_MAX);
    return 0;
}

uint64_t group_waited(const struct group_job *g, uint64_t operation)
{
    return operation == g->now.last + 1 ? g->now.waited : group_epoch_programs(&g->now);
}

static bool is_open(const struct group_job *g)
{
    return g->now.state == RUN_RUNNING && g->at.operation > g->now.last;
}

static bool takes_part(const struct group_job *g)
{
    const uint32_t slot = group_slot(g);
    return slot != GROUP_NOBODY && group_waited(g, g->at.operation) & GROUP_SLOT(slot);
}

bool group_holds(const struct group_job *g)
{
    const struct group_member *own = group_own(g);
    return own && !own->of.silent && own->program_count && own->life == g->life && g->now.state == RUN_RUNNING;
}

bool group_stands_by(const struct group_job *g)
{
    return group_holds(g) && !takes_part(g);
}

struct group_heard *group_heard_of(struct group_job *g, uint64_t operation)
{
    if (operation < g->at.operation || operation >= g->at.operation + GROUP_OPEN) return NULL;
    struct group_heard *h = &g->heard[operation % GROUP_OPEN];
    if (h->operation != operation) *h = (struct group_heard){.operation = operation};
    return h;
}

void group_operation_begin(struct group_job *g, uint64_t operation)
{
    const uint64_t ahead = g->at.ahead;
    g->at = (struct group_work_state){.operation = operation, .ahead = ahead};
}

// ---- results ----

static bool is_hashed(const struct group_head *h)
{
    const uint64_t element = h->call.what == GROUP_REDUCE ? exchange_element_bytes(h->call.type) : 0;
    return h->call.flags & GROUP_CHECKED || (element ? h->call.count * element : h->call.bytes) <= HASH_FREELY;
}

uint64_t group_have(const struct group_head *h)
{
    uint64_t first = 0;
    if (h->error) return h->differs;
    for (uint32_t i = 0; i < 8 && is_hashed(h); i++) first |= (uint64_t)h->hash.bytes[i] << (8 * i);
    return first ? first : 1;
}

const struct group_result *group_result_of(const struct group_job *g, uint64_t round)
{
    for (uint32_t i = 0; i < GROUP_OPEN; i++)
        if (round && g->results[i].round == round) return &g->results[i];
    return NULL;
}

void group_result_here(struct group_job *g, const struct group_head *head)
{
    g->at.head = *head;
    g->at.result = true;
    g->at.joined = STEP_DONE;
    if (head->error == GROUP_DISAGREE)
        event_emit(&g->job->options->events, "group.disagree", EV_HASH("group", &g->job->run),
                   EV_U64("operation", g->at.operation));
}

bool group_confirmed(const struct group_job *g, uint8_t *error, uint64_t *have)
{
    const struct group_heard *h = &g->heard[g->at.operation % GROUP_OPEN];
    uint32_t deciders = 0;
    for (uint32_t i = 0; i < g->now.count; i++) deciders += !g->now.members[i].of.silent;
    const uint32_t spared = deciders - ledger_quorum(LEDGER_TRUSTED, deciders);
    if (h->operation != g->at.operation || !is_open(g)) return false;
    for (uint32_t slot = 0; slot < REDUCE_SLOTS; slot++) {
        uint32_t same = 0;
        for (uint32_t i = 0; i < REDUCE_SLOTS && h->held & GROUP_SLOT(slot); i++)
            same += (h->held >> i & 1) && h->error[i] == h->error[slot] && h->have[i] == h->have[slot];
        if (same <= spared) continue;
        *error = h->error[slot];
        *have = h->have[slot];
        return true;
    }
    return false;
}

// ---- work ----

struct group_work group_work_of(const struct group_job *g, uint64_t operation)
{
    return (struct group_work){
        .run = g->job->run, .operation = operation, .round = group_round(g, operation), .slot = group_slot(g)};
}

static struct group_work work_of_head(const struct group_job *g, const struct group_head *h, uint64_t operation)
{
    struct group_work work = group_work_of(g, operation);
    work.call = h->call;
    work.set = h->set;
    work.differs = h->differs;
    work.error = h->error;
    work.bits_one = h->bits_one;
    work.bits_all = h->bits_all;
    work.counted = h->counted;
    work.hashed = is_hashed(h);
    memcpy(work.programs, h->programs, sizeof work.programs);
    memcpy(work.bytes, h->part, sizeof work.bytes);
    return work;
}

static void give(struct group_job *g, const struct group_work *work, struct outbox *out)
{
    g->called = false;
    g->answer = *work;
    g->answer.serial = g->serial;
    outbox_work(out, GROUP_WORK_GIVE, &g->answer, sizeof g->answer);
}

// Answers the open call, if what it waits for is here. True: it has.
static bool answer(struct group_job *g, struct outbox *out)
{
    if (g->answers_again) outbox_work(out, GROUP_WORK_GIVE, &g->answer, sizeof g->answer);
    g->answers_again = false;
    if (!g->called) return false;
    const struct group_result *r = &g->results[(g->given + 1) % GROUP_OPEN];
    if (g->owed && g->given >= g->owed_from) {
        struct group_work work = group_work_of(g, g->given + 1);
        work.error = g->owed;
        if (!group_ended(g)) g->owed = GROUP_OK;  // the group's end is everybody's answer from now on
        give(g, &work, out);
        return true;
    }
    if (g->given + 1 >= g->at.operation) return false;
    struct group_work work = group_work_of(g, g->given + 1);
    if (r->operation == g->given + 1) {
        work = work_of_head(g, &r->head, r->operation);
        work.round = r->round;
        work.in_time = work.slot != GROUP_NOBODY && r->head.set & GROUP_SLOT(work.slot);
    } else {
        work.error = GROUP_TIMED_OUT;  // no member keeps results for so long
    }
    g->given++;
    give(g, &work, out);
    return true;
}

// ---- an operation's steps ----

// All members that need nothing more of an earlier operation have begun this one: the driver can free its data.
static void drop(struct group_job *g, const struct group_heard *h, struct outbox *out)
{
    const uint64_t operation = g->at.operation;
    const bool all = !(group_epoch_programs(&g->now) & ~h->begun);
    const uint64_t kept = all || operation <= GROUP_OPEN ? operation : operation - GROUP_OPEN + 1;
    struct group_work work = group_work_of(g, operation);
    work.kept = work.round;
    for (uint32_t i = 0; i < GROUP_OPEN; i++) {
        struct group_result *r = &g->results[i];
        if (all && r->operation < kept && r->operation <= g->given) *r = (struct group_result){0};
        if (r->round && r->round < work.kept) work.kept = r->round;
    }
    outbox_work(out, GROUP_WORK_DROP, &work, sizeof work);
}

static void measure(struct group_job *g, struct outbox *out)
{
    struct group_work work = group_work_of(g, g->at.operation);
    g->at.call = g->call;
    work.set = group_epoch_programs(&g->now);
    g->at.begun = STEP_BUSY;
    if (!group_sums_make(g, g->call.count)) return;
    if (g->call.what == GROUP_REDUCE && exchange_may_be_exact(g->call.type, g->call.flags) && group_sums_fit_exactly(g))
        g->at.call.flags |= GROUP_EXACT;
    work.call = g->at.call;
    work.all_exact = work.call.flags & GROUP_EXACT && (uint32_t)__builtin_popcountll(work.set) == g->now.count;
    if (!group_holds(g)) drop(g, &(struct group_heard){.begun = UINT64_MAX}, out);  // others don't ask it for results
    outbox_work(out, GROUP_WORK_MEASURE, &work, sizeof work);
}

// The slots whose calls differ from the most frequent one; of equally frequent ones, from that of the lowest slot.
static uint64_t which_differ(const struct group_heard *h, uint64_t waited)
{
    uint64_t least = UINT64_MAX;
    for (uint32_t slot = 0; slot < REDUCE_SLOTS; slot++) {
        uint64_t differ = 0;
        if (!(waited >> slot & 1)) continue;
        for (uint32_t i = 0; i < REDUCE_SLOTS; i++)
            if (waited >> i & 1 && !group_calls_alike(&h->calls[slot], &h->calls[i])) differ |= GROUP_SLOT(i);
        if (least == UINT64_MAX || __builtin_popcountll(differ) < __builtin_popcountll(least)) least = differ;
    }
    return least;
}

bool group_may_be_private(const struct group_job *g, uint64_t set)
{
    return g->spec.ranks && set == group_epoch_programs(&g->now) && __builtin_popcountll(set) >= GROUP_PRIVATE_LEAST;
}

// The head of an operation whose beginnings are all here: a function of these, so that all deciders have the same.
static struct group_head compare_calls(const struct group_job *g, const struct group_heard *h, uint64_t waited)
{
    struct group_head head = {.differs = which_differ(h, waited)};
    uint64_t bytes = 0;
    bool whole = true, private = false, exact = true;
    for (uint32_t slot = 0; slot < REDUCE_SLOTS; slot++) {
        if (!(waited >> slot & 1)) continue;
        const struct group_call *call = &h->calls[slot];
        whole &= call->whole;
        exact &= (call->flags & GROUP_EXACT) != 0;
        private |= call->flags & GROUP_PRIVATE;
        if (!head.call.what || (call->programs && !head.call.programs)) head.call = *call;
        if (!call->programs) continue;
        head.set |= GROUP_SLOT(slot);
        head.programs[slot] = call->programs;
        head.part[slot] = call->bytes;
        head.counted += call->programs;
        bytes += call->bytes;
    }
    if (!exact) head.call.flags &= (uint8_t)~GROUP_EXACT;
    head.call.whole = whole;
    head.call.bytes = bytes;
    if (head.differs)
        head.error = GROUP_MISMATCH;
    else if (!head.set || (private && !group_may_be_private(g, head.set)))
        head.error = GROUP_USAGE;
    else if (bytes > GROUP_BYTES_MAX)
        head.error = GROUP_LIMIT;
    return head;
}

// The driver keeps the first blob of a key, so a false result goes before the right one comes.
void group_forget_result(const struct group_job *g, struct outbox *out)
{
    const struct group_forget forget = {.run = g->job->run,
                                        .round = group_round(g, g->at.operation),
                                        .kinds = 1u << BLOB_RESULT,
                                        .shard = GROUP_ALL,
                                        .but = GROUP_ALL};
    outbox_work(out, GROUP_WORK_FORGET, &forget, sizeof forget);
}

// This peer's own result takes the place of what has come from a member, which nobody has checked yet.
static void drop_fetched(struct group_job *g, struct outbox *out)
{
    if (!g->at.pieces) return;
    group_forget_result(g, out);
    g->at.pieces = 0;
    g->at.checked = STEP_OPEN;
}

bool group_has_own(const struct group_job *g)
{
    const bool joins = g->at.joined == STEP_BUSY && g->at.head.call.whole;
    return g->at.result || joins || g->at.decoded == STEP_BUSY;
}

static void join(struct group_job *g, struct outbox *out)
{
    const struct group_heard *h = &g->heard[g->at.operation % GROUP_OPEN];
    const uint64_t waited = group_waited(g, g->at.operation);
    if (h->operation != g->at.operation || waited & ~h->begun) return;
    drop(g, h, out);
    g->at.head = compare_calls(g, h, waited);
    if (g->at.head.error) {
        const struct group_head head = g->at.head;
        group_result_here(g, &head);
        return;
    }
    if (g->at.head.call.whole) drop_fetched(g, out);
    g->at.joined = STEP_BUSY;
    const struct group_work work = work_of_head(g, &g->at.head, g->at.operation);
    outbox_work(out, GROUP_WORK_JOIN, &work, sizeof work);
}

static void encode(struct group_job *g, struct outbox *out)
{
    struct group_work work = work_of_head(g, &g->at.head, g->at.operation);
    work.shards = g->sums.plan.shards;
    work.call.programs = g->at.call.programs;
    work.call.bytes = g->at.call.bytes;
    g->at.encoded = STEP_BUSY;
    if (g->at.call.programs) {
        outbox_work(out, GROUP_WORK_ENCODE, &work, sizeof work);
        return;
    }
    g->at.encoded = STEP_DONE;
    group_sums_hand_over(g, out);
}

static void decode(struct group_job *g, struct outbox *out)
{
    struct group_work work = work_of_head(g, &g->at.head, g->at.operation);
    work.shards = g->sums.plan.shards;
    work.level = g->sums.plan.levels - 1;
    work.attempt = g->sums.alone;
    work.fetched = group_epoch_programs(&g->now) & ~g->sums.all;
    drop_fetched(g, out);
    g->at.decoded = STEP_BUSY;
    outbox_work(out, GROUP_WORK_DECODE, &work, sizeof work);
}

// A decider says once that it has the result, unless the next epoch is being agreed on.
static void hold(struct group_job *g, uint64_t now_ms, struct outbox *out)
{
    if (!g->at.result || !group_holds(g) || g->frozen || g->held >= g->at.operation) return;
    if (now_ms < g->paused_ms) {
        group_wake(g, g->paused_ms);
        return;
    }
    g->held = g->at.operation;
    struct group_heard *h = group_heard_of(g, g->at.operation);
    const uint32_t slot = group_slot(g);
    h->held |= GROUP_SLOT(slot);
    h->error[slot] = (uint8_t)g->at.head.error;
    h->have[slot] = group_have(&g->at.head);
    for (uint32_t i = 0; i < g->now.count; i++)
        if (g->now.members[i].program_count && !id_equal(&g->now.members[i].of.id, group_self(g)))
            group_send_held(g, group_round(g, g->at.operation), &g->now.members[i].of.id, out);
}

static void note_time(struct group_job *g, uint64_t now_ms)
{
    if (!g->at.since_ms || !is_open(g)) return;
    g->times[g->time_count++ % GROUP_TIMES] = (uint32_t)(now_ms - g->at.since_ms);
}

// The result counts: it can be given, and the next operation begins.
static void finish(struct group_job *g, uint64_t now_ms)
{
    const uint64_t operation = g->at.operation;
    note_time(g, now_ms);
    g->results[operation % GROUP_OPEN] =
        (struct group_result){.operation = operation, .round = group_round(g, operation), .head = g->at.head};
    group_operation_begin(g, operation + 1);
}

static void drop_result(struct group_job *g, struct outbox *out)
{
    group_forget_result(g, out);
    if (g->at.compares) g->at.decoded = STEP_OPEN;  // it is made again
    g->at.result = g->at.compares = false;
    g->at.pieces = 0;
}

// A result that was fetched counts once its bytes have the hash that came with it.
static void check_fetched(struct group_job *g, struct outbox *out)
{
    if (g->at.result || g->at.checked || !group_has_fetched(g)) return;
    if (!is_hashed(&g->at.fetched)) {
        const struct group_head head = g->at.fetched;
        group_result_here(g, &head);
        return;
    }
    const struct group_work work = work_of_head(g, &g->at.fetched, g->at.operation);
    g->at.checked = STEP_BUSY;
    outbox_work(out, GROUP_WORK_CHECK, &work, sizeof work);
}

static void checked(struct group_job *g, const struct group_told *told, struct outbox *out)
{
    const struct group_head head = g->at.fetched;
    if (g->at.checked != STEP_BUSY || g->at.result) return;
    g->at.checked = STEP_OPEN;
    if (!told->error && hash_equal(&told->hash, &head.hash)) {
        group_result_here(g, &head);
        return;
    }
    event_emit(&g->job->options->events, "group.false_bytes", EV_HASH("group", &g->job->run),
               EV_U64("operation", g->at.operation));
    drop_result(g, out);  // another member is asked next
}

// What deciders have said can show that this peer's own result is false, or that the operation ended with an error.
static bool compare_held(struct group_job *g, struct outbox *out)
{
    uint8_t error;
    uint64_t have;
    if (!group_confirmed(g, &error, &have)) return false;
    const bool other = g->at.head.error != (enum group_error)error || group_have(&g->at.head) != have;
    if (g->at.result && other)
        event_emit(&g->job->options->events, "group.false_result", EV_HASH("group", &g->job->run),
                   EV_U64("operation", g->at.operation));
    if (g->at.result && other) drop_result(g, out);
    if (!g->at.result && error) {
        const struct group_head head = {.error = (enum group_error)error, .differs = have, .call = g->call};
        group_result_here(g, &head);
    }
    return g->at.result;
}

// An error has no bytes to fetch: a decider that stands by takes it from another one's HELD.
static void take_error(struct group_job *g)
{
    const struct group_heard *h = group_heard_of(g, g->at.operation);
    for (uint32_t slot = 0; slot < REDUCE_SLOTS && !g->at.result; slot++) {
        if (!(h->held & GROUP_SLOT(slot)) || !h->error[slot]) continue;
        const struct group_head head = {.error = h->error[slot], .differs = h->have[slot], .call = g->call};
        group_result_here(g, &head);
    }
}

// True: something is done, and more may be possible.
static bool advance(struct group_job *g, uint64_t now_ms, struct outbox *out)
{
    if (answer(g, out)) return true;
    check_fetched(g, out);
    if (g->at.result && g->at.operation <= g->now.last) {  // decided since
        finish(g, now_ms);
        return true;
    }
    if (g->at.operation <= g->now.last && group_is_lost(g)) {  // answer() says so
        group_operation_begin(g, g->at.operation + 1);
        return true;
    }
    if (!is_open(g) || !g->now.height) return false;
    if (takes_part(g) && g->called && g->given + 1 == g->at.operation && !g->at.begun && !g->at.result &&
        group_epoch_size(&g->now) >= g->spec.least && group_has_all(g) && !group_keys_lacked(g))
        measure(g, out);
    if (group_holds(g) && !g->at.joined && !g->at.result) join(g, out);
    const bool sums = g->at.joined == STEP_DONE && !g->at.result && !g->at.head.call.whole && takes_part(g);
    if (sums && g->at.begun == STEP_DONE && !g->at.encoded) encode(g, out);
    if (sums && g->at.encoded == STEP_DONE && !g->at.decoded) {
        group_sums_advance(g, out);
        if (group_sums_complete(g)) decode(g, out);
    }
    if (sums) group_compare(g, out);
    if (group_stands_by(g)) take_error(g);
    hold(g, now_ms, out);
    if (!compare_held(g, out)) return false;
    finish(g, now_ms);
    return true;
}

void group_operation_advance(struct group_job *g, uint64_t now_ms, struct outbox *out)
{
    while (advance(g, now_ms, out)) {}
    group_ask(g, now_ms, out);
}

// ---- answers of the driver ----

// Members that aren't deciders get what these have joined: each from one of them.
static void pass_on(struct group_job *g, struct outbox *out)
{
    uint32_t holders = 0, turn = 0, own = 0;
    for (uint32_t i = 0; i < g->now.count; i++) {
        const struct group_member *m = &g->now.members[i];
        if (id_equal(&m->of.id, group_self(g))) own = holders;
        holders += !m->of.silent && m->program_count;
    }
    for (uint32_t i = 0; i < g->now.count && group_holds(g); i++)
        if (g->now.members[i].of.silent && turn++ % holders == own) group_send_head(g, &g->now.members[i].of.id, out);
}

static void measured(struct group_job *g, const struct group_told *told, struct outbox *out)
{
    if (g->at.begun != STEP_BUSY) return;
    struct group_heard *h = group_heard_of(g, g->at.operation);
    const uint32_t slot = group_slot(g);
    g->at.begun = STEP_DONE;
    g->at.size = told->bytes;
    h->begun |= GROUP_SLOT(slot);
    h->calls[slot] = g->at.call;
    if (!g->at.since_ms) g->at.since_ms = g->job->now_ms;
    for (uint32_t i = 0; i < g->now.count; i++) {
        const struct group_member *m = &g->now.members[i];
        if (!m->of.silent && m->program_count && m->of.slot != slot) group_send_begin(g, &m->of.id, out);
    }
}

static void joined(struct group_job *g, const struct group_told *told, struct outbox *out)
{
    struct group_head head = g->at.head;
    if (g->at.joined != STEP_BUSY) return;
    head.error = told->error;
    head.bytes = told->bytes;
    head.hash = told->hash;
    head.bits_one = told->bits_one;
    head.bits_all = told->bits_all;
    g->at.joined = STEP_DONE;
    g->at.head = head;
    g->at.grid = head.call.whole ? 0 : head.bytes;
    const bool sums = !head.error && !head.call.whole;
    if (sums && (!group_sums_make(g, head.call.count) || !group_sums_fit(g))) head.error = GROUP_LIMIT;
    if (head.error || head.call.whole)
        group_result_here(g, &head);
    else
        group_sums_joined(g);
    if (!head.error) pass_on(g, out);
}

static void decoded(struct group_job *g, const struct group_told *told, struct outbox *out)
{
    struct group_head head = g->at.head;
    if (g->at.decoded != STEP_BUSY || g->at.result) return;
    g->at.decoded = STEP_DONE;
    head.error = told->error;
    head.bytes = told->bytes;
    head.hash = told->hash;
    if (group_is_compared(g)) {
        g->at.head = head;
        group_compare_begin(g, out);
    } else {
        group_result_here(g, &head);
    }
}

void group_operation_told(struct group_job *g, const struct group_told *told, struct outbox *out)
{
    if (told->round != group_round(g, g->at.operation)) return;  // of a round that is over
    g->at.moved_ms = g->job->now_ms;
    if (told->what == GROUP_TOLD_CHECKED) checked(g, told, out);
    if (!is_open(g)) return;
    if (told->what == GROUP_TOLD_MEASURED) {
        measured(g, told, out);
    } else if (told->what == GROUP_TOLD_JOINED) {
        joined(g, told, out);
    } else if (told->what == GROUP_TOLD_ENCODED && g->at.encoded == STEP_BUSY) {
        g->at.encoded = STEP_DONE;
        memcpy(g->sums.sizes, told->sizes, sizeof g->sums.sizes);
        group_sums_hand_over(g, out);
    } else if (told->what == GROUP_TOLD_ADDED && told->error) {
        // Of several false sums the later ones may come once this peer adds up all vectors itself.
        if (told->key.attempt == g->sums.alone) group_compare_failed(g, told->error, out);
    } else if (told->what == GROUP_TOLD_ADDED) {
        group_sums_added(g, told, out);
    } else if (told->what == GROUP_TOLD_DECODED) {
        decoded(g, told, out);
    }
}

// ---- a new epoch ----

// An epoch doesn't give a slow member its timeout anew, or each newcomer would prolong the others' wait.
static void note_awaited(struct group_job *g, const struct group_epoch *before)
{
    const struct group_heard *h = &g->heard[g->at.operation % GROUP_OPEN];
    if (g->at.operation != before->last + 1) g->awaited_ms = 0;
    if (!g->awaited_ms) {
        g->awaited = g->at.operation == before->last + 1 ? before->waited : group_epoch_programs(before);
        g->awaited_ms = g->at.since_ms;
    }
    if (h->operation == g->at.operation) g->awaited &= ~h->begun;
    g->awaited &= g->now.waited;
    if (g->at.operation != g->now.last + 1 || !group_holds(g) || group_epoch_size(&g->now) < g->spec.least)
        g->awaited_ms = 0;
}

// Results up to `last` count, also those that this peer has without knowing that. What comes after it begins again.
void group_operation_epoch(struct group_job *g, const struct group_epoch *before)
{
    const struct group_member *own_before = group_epoch_find(before, group_self(g));
    const bool joins = !own_before || !own_before->program_count || group_programs_replaced(g, own_before);
    const bool renumbered = g->now.last == g->now.height << 32 && g->now.last;
    if (g->given > g->now.last && !joins && g->job->started)
        event_emit(&g->job->options->events, "group.broken", EV_HASH("group", &g->job->run), EV_U64("given", g->given),
                   EV_U64("last", g->now.last));
    if (joins || renumbered) g->given = g->now.last;
    note_awaited(g, before);
    if (joins || renumbered || g->at.operation > g->now.last || !g->at.result)
        group_operation_begin(g,
                              joins || renumbered || g->at.operation > g->now.last ? g->now.last + 1 : g->at.operation);
    memset(g->heard, 0, sizeof g->heard);
    memset(g->suspect_ms, 0, sizeof g->suspect_ms);
    g->held = g->wanted = g->paused_ms = g->forgot_ms = 0;
    g->frozen = false;
}
