// State that this peer keeps of each other member: a full disk, unproven reports of later heights, and the number of
// recent answers to it. Peers needn't agree on this state. It only determines which members this peer waits for, which
// reports it believes and when it answers.
#include "runs/ledger/chain/chain_parts.h"

// Finds or creates the member's entry; NULL: not a member.
static struct chain_peer *find_or_add_peer(struct chain *c, const struct core_id *id)
{
    const bool member = chain_index(c, id) != UINT32_MAX;
    uint32_t oldest = 0;
    for (uint32_t i = 0; i < LEDGER_MEMBERS_MAX; i++) {
        if (id_equal(&c->peers[i].id, id)) return &c->peers[i];
        if (c->peers[i].heard_ms < c->peers[oldest].heard_ms) oldest = i;
    }
    if (!member) return NULL;
    c->peers[oldest] = (struct chain_peer){.id = *id, .answers = CHAIN_ANSWERS, .answers_ms = c->now_ms};
    return &c->peers[oldest];
}

static const struct chain_peer *find_peer(const struct chain *c, const struct core_id *id)
{
    for (uint32_t i = 0; i < LEDGER_MEMBERS_MAX; i++)
        if (id_equal(&c->peers[i].id, id)) return &c->peers[i];
    return NULL;
}

bool chain_halted(const struct chain *c, const struct core_id *id)
{
    if (c->halted_until_ms <= c->now_ms) return false;  // no member has a full disk
    const struct chain_peer *o = find_peer(c, id);
    return o && o->halted_until_ms > c->now_ms;
}

bool chain_heard_since(const struct chain *c, const struct core_id *id, uint64_t now_ms, uint64_t within_ms)
{
    const struct chain_peer *o = find_peer(c, id);
    return o && o->heard_ms && now_ms <= o->heard_ms + within_ms;
}

void chain_note_halted(struct chain *c, const struct core_id *from, bool halted, uint64_t now_ms)
{
    struct chain_peer *o = find_or_add_peer(c, from);
    if (!o) return;
    o->heard_ms = now_ms;
    o->halted_until_ms = halted ? now_ms + CHAIN_HALTED_MS : 0;
    if (halted) c->halted_until_ms = o->halted_until_ms;
}

// A report of a later height keeps this peer from working for a while; by then the peer must have come closer to it.
void chain_claimed(struct chain *c, const struct core_id *from, uint64_t height, uint64_t now_ms)
{
    struct chain_peer *o = find_or_add_peer(c, from);
    if (!o || o->doubted_until_ms > now_ms) return;
    if (!chain_behind(c)) {
        c->ahead_ms = now_ms;
        c->ahead = 0;
    }
    if (height <= c->ahead) return;
    c->ahead = height;
    c->ahead_from = *from;
}

// The reported height couldn't be confirmed: this member's reports are ignored for a while, longer each time.
void chain_claims_check(struct chain *c, uint64_t now_ms)
{
    if (c->ahead <= c->height || now_ms < c->ahead_ms + CHAIN_AHEAD_MS) return;
    c->ahead = 0;
    struct chain_peer *o = find_or_add_peer(c, &c->ahead_from);
    if (!o) return;
    o->doubted_until_ms = now_ms + (CHAIN_DOUBT_MS << o->doubts);
    if (o->doubts < CHAIN_DOUBTS) o->doubts++;
}

// May `from` get `count` more decisions, commits or votes? A token bucket for each member; non-members share one.
bool chain_answers(struct chain *c, const struct core_id *from, uint32_t count)
{
    struct chain_peer *o = find_or_add_peer(c, from);
    if (!o) o = &c->stranger;
    const uint64_t since_ms = c->now_ms - o->answers_ms;
    const uint64_t more = since_ms * CHAIN_ANSWERS / 1000;
    if (more) {
        o->answers = more < CHAIN_ANSWERS - o->answers ? o->answers + (uint32_t)more : CHAIN_ANSWERS;
        o->answers_ms = c->now_ms;
    }
    if (o->answers < count) {
        c->options.counts->limited++;
        return false;
    }
    o->answers -= count;
    return true;
}
