// Checked sums (GROUP_CHECKED): no result counts before all members have the same one.
//
//   SUMMING --result out of the tree--> COMPARING --all alike--> HERE (operation.c)
//                                           | one differs, so an owner has sent false sums
//                                           v
//                                       ALONE: fetches everybody's contributions, and adds them up itself
//                                           | result
//                                           v
//                                       COMPARING once more --all alike--> HERE
//                                           | one differs: a member has sent others other contributions, or computes
//                                           v   falsely
//                                       HERE, with GROUP_DISAGREE
//
// An owner that tells all the same false sum isn't seen: it could as well have contributed false numbers.
//
// A result is told by a DATA_ACK of kind BLOB_PARTIAL: `attempt` is 0, or 1 for a sum made alone, and `have` the first
// bytes of its hash.
#include "runs/group/group_parts.h"

bool group_is_compared(const struct group_job *g)
{
    const struct group_call *call = &g->at.head.call;
    return call->what == GROUP_REDUCE && !call->whole && call->flags & GROUP_CHECKED;
}

static void tell(const struct group_job *g, const struct core_id *to, uint64_t round, uint32_t attempt, uint64_t sum,
                 struct outbox *out)
{
    struct message m = {.type = MESSAGE_DATA_ACK};
    m.data_ack = (struct message_data_ack){.run = g->job->run,
                                           .round = round,
                                           .attempt = attempt,
                                           .kind = BLOB_PARTIAL,
                                           .slot = group_slot(g),
                                           .have = sum};
    if (!id_equal(to, group_self(g))) outbox_send(out, to, &m);
}

void group_compare_begin(struct group_job *g, struct outbox *out)
{
    const uint32_t attempt = g->sums.alone, self = group_slot(g);
    struct group_heard *h = group_heard_of(g, g->at.operation);
    g->at.compares = true;
    h->compared[attempt] |= GROUP_SLOT(self);
    h->sums[attempt][self] = g->at.head.error ? g->at.head.error : group_have(&g->at.head);
    for (uint32_t i = 0; i < g->now.count; i++)
        if (g->sums.all & GROUP_SLOT(g->now.members[i].of.slot))
            tell(g, &g->now.members[i].of.id, group_round(g, g->at.operation), attempt, h->sums[attempt][self], out);
}

void group_compare_failed(struct group_job *g, enum group_error error, struct outbox *out)
{
    if (!group_is_compared(g) || g->at.decoded || g->at.result) return;
    g->at.decoded = STEP_DONE;
    g->at.head.error = g->sums.alone ? error : GROUP_DISAGREE;
    group_compare_begin(g, out);
}

// Nobody will count this sum.
static void sum_alone(struct group_job *g, struct outbox *out)
{
    event_emit(&g->job->options->events, "group.sums_differ", EV_HASH("group", &g->job->run),
               EV_U64("operation", g->at.operation));
    g->at.head.error = GROUP_OK;
    g->at.compares = false;
    g->at.decoded = STEP_OPEN;
    g->at.pieces = 0;
    g->at.since_ms = g->job->now_ms;
    group_forget_result(g, out);
    group_sums_alone(g, out);
}

// What all members have told so far.
struct compared {
    bool all, alike;
    bool failed;  // a member can't make a sum out of what it was sent
};

static struct compared look(struct group_job *g)
{
    struct compared c = {.all = true, .alike = true};
    const uint32_t attempt = g->sums.alone, self = group_slot(g);
    const struct group_heard *h = group_heard_of(g, g->at.operation);
    for (uint32_t i = 0; i < g->now.count; i++) {
        const uint32_t slot = g->now.members[i].of.slot;
        if (!(g->sums.all & GROUP_SLOT(slot))) continue;
        if (h->compared[attempt] & GROUP_SLOT(slot)) {
            c.alike &= h->sums[attempt][slot] == h->sums[attempt][self];
            c.failed |= !attempt && h->sums[attempt][slot] == GROUP_DISAGREE;
        } else {
            c.all = false;
        }
    }
    return c;
}

// The others have ended the operation with this peer's result.
static bool is_confirmed(const struct group_job *g)
{
    uint8_t error;
    uint64_t have;
    return group_confirmed(g, &error, &have) && error == g->at.head.error && have == group_have(&g->at.head);
}

void group_compare(struct group_job *g, struct outbox *out)
{
    struct compared c = look(g);
    struct group_head head = g->at.head;
    c.failed &= g->at.decoded != STEP_BUSY;  // that would be taken for the next result
    if (c.failed) sum_alone(g, out);
    if (c.failed || !g->at.compares) return;
    const bool counts = (c.all && c.alike) || is_confirmed(g);
    if (!counts && c.alike) return;
    if (!counts && !g->sums.alone) {
        sum_alone(g, out);
        return;
    }
    if (!counts) head = (struct group_head){.error = GROUP_DISAGREE, .call = head.call};
    g->at.compares = false;
    group_result_here(g, &head);
}

void group_compare_heard(struct group_job *g, const struct group_member *from, const struct message_data_ack *m)
{
    struct group_heard *h = group_heard_of(g, g->now.last + (m->round & UINT32_MAX));
    if (!h || m->attempt > 1) return;
    h->compared[m->attempt] |= GROUP_SLOT(from->of.slot);
    h->sums[m->attempt][from->of.slot] = m->have;
}

// Everybody is asked: whoever has ended the operation answers by HELD.
void group_compare_ask(struct group_job *g, struct outbox *out)
{
    struct blob_key key = group_key(g, BLOB_RESULT, PULL_COMPARED, 0);
    key.attempt = g->sums.alone;
    for (uint32_t i = 0; i < g->now.count; i++)
        if (g->now.members[i].program_count) group_pull(g, &g->now.members[i].of.id, &key, out);
}

void group_compare_answer(struct group_job *g, const struct core_id *from, const struct message_data_pull *m,
                          struct outbox *out)
{
    const uint64_t operation = g->now.last + (m->round & UINT32_MAX);
    const uint32_t self = group_slot(g);
    const struct group_heard *h = operation == g->at.operation ? group_heard_of(g, operation) : NULL;
    if (h && m->attempt < 2 && self != GROUP_NOBODY && h->compared[m->attempt] & GROUP_SLOT(self))
        tell(g, from, m->round, (uint32_t)m->attempt, h->sums[m->attempt][self], out);
}

void group_compare_refuse(const struct group_job *g, const struct core_id *to, uint64_t round, struct outbox *out)
{
    tell(g, to, round, 0, GROUP_DISAGREE, out);
}
