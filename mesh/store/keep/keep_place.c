// Compares the current and the wanted placement of an object. Each peer does so independently, from data that all have.
#include "core/check.h"
#include "mesh/store/keep/keep_parts.h"

// A home's line uploads one or two MB/s: a peer that starts earlier only causes a second transfer.
enum { PICKS_MAX = 16, TAKEOVER_MS = 10000, TAKEOVER_BYTES_PER_MS = 1000, HOLDERS_MAX = 64 };

// Bijection of 64 bits that spreads every one (Steele, Lea and Flood 2014, the finalizer of SplitMix64).
static uint64_t mix(uint64_t x)
{
    x = (x ^ x >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    x = (x ^ x >> 27) * UINT64_C(0x94d049bb133111eb);
    return x ^ x >> 31;
}

static uint64_t first_eight(const uint8_t *bytes)
{
    uint64_t value = 0;
    for (int i = 0; i < 8; i++) value = value << 8 | bytes[i];
    return value;
}

// -log2(u / 2^64) with 16 bits behind the point, at least 1. The logarithm of the fraction is a parabola, which is off
// by less than a hundredth: all that matters is that every machine finds the same.
static uint64_t minus_log2(uint64_t u)
{
    if (u == 0) return 64 << 16;
    const int zeros = __builtin_clzll(u);
    const uint64_t fraction = (u << zeros) >> 47 & 0xffff;  // behind the leading one
    const uint64_t bend = fraction * (0x10000 - fraction) >> 16;
    const uint64_t log = fraction + (bend * 22519 >> 16);  // 0.3436
    const uint64_t value = ((uint64_t)(zeros + 1) << 16) - log;
    return value ? value : 1;
}

// Rank of a member for this object: the highest keep it. The same on every machine.
static uint64_t keep_score(const struct object *o, const struct member *m)
{
    const uint64_t u = mix(first_eight(o->root.bytes) ^ mix(first_eight(m->id.bytes)));
    uint64_t weight = (m->room >> 26) + 1;  // units of 64 MiB
    if (weight > 1 << 24) weight = 1 << 24;
    return (weight << 32) / minus_log2(u);
}

// The peers that have an object, or are chosen to copy it.
struct spread {
    uint32_t members[HOLDERS_MAX], count;
    uint32_t given;  // by so many that are alive
    bool here;
    uint64_t due_ms;  // when one of them is given up
};

static void spread_add(struct spread *s, uint32_t member)
{
    if (s->count < HOLDERS_MAX) s->members[s->count++] = member;
}

static uint32_t distinct_hosts(const struct keep *k, const struct spread *s)
{
    uint32_t hosts = 0;
    for (uint32_t i = 0; i < s->count; i++) {
        bool known = false;
        for (uint32_t j = 0; j < i; j++)
            known |= hash_equal(&k->members[s->members[i]].host, &k->members[s->members[j]].host);
        hosts += !known;
    }
    return hosts;
}

static struct spread holders(const struct keep *k, const struct object *o, uint64_t now_ms)
{
    struct spread s = {.due_ms = UINT64_MAX};
    const uint64_t patience = k->options.first_ms + o->size / 1000000 * k->options.per_gb_ms / 1000;
    for (const struct claim *c = claim_at(k, o->claims); c; c = claim_at(k, c->next)) {
        const struct member *m = &k->members[c->member];
        s.given += !m->gone_ms && claim_gives(c);
        if (!c->holds || m->left) continue;
        s.here |= c->member == KEEP_SELF;
        if (!member_keeps(k, m)) continue;
        if (m->gone_ms && now_ms >= m->gone_ms + patience) continue;
        if (m->gone_ms && m->gone_ms + patience < s.due_ms) s.due_ms = m->gone_ms + patience;
        spread_add(&s, c->member);
    }
    return s;
}

// How much better a copy there is than on one more peer of the same host: 2 on another site, 1 on another host; -1
// where one is already.
static int gain(const struct keep *k, const struct spread *s, uint32_t member)
{
    const struct member *m = &k->members[member];
    bool same_host = false, same_site = false;
    for (uint32_t i = 0; i < s->count; i++) {
        const struct member *other = &k->members[s->members[i]];
        if (s->members[i] == member) return -1;
        same_host |= hash_equal(&other->host, &m->host);
        same_site |= other->site == m->site;
    }
    return same_host ? 0 : same_site ? 1 : 2;
}

bool keep_may_store(const struct keep *k, const struct object *o, const struct member *m)
{
    for (const struct claim *c = claim_at(k, o->claims); c && o->confined; c = claim_at(k, c->next))
        if (!c->holds && inventory_keepers_allow(&c->name->keepers, &m->id)) return true;
    return !o->confined;
}

// The best place for one more copy; UINT32_MAX for none.
static uint32_t next_place(const struct keep *k, const struct object *o, const struct spread *s, int *best_gain)
{
    uint32_t best = UINT32_MAX;
    uint64_t best_score = 0;
    const uint64_t bytes = keep_disk_bytes(k, o->size);
    *best_gain = -1;
    for (uint32_t i = 0; i < k->member_count; i++) {
        const struct member *m = &k->members[i];
        if (m->gone_ms || m->room == 0 || !member_keeps(k, m) || m->free < bytes) continue;
        if (!keep_may_store(k, o, m)) continue;
        const int g = gain(k, s, i);
        if (g < 0 || g < *best_gain) continue;
        const uint64_t score = keep_score(o, m);
        if (g == *best_gain && best != UINT32_MAX && score <= best_score) continue;
        best = i;
        best_score = score;
        *best_gain = g;
    }
    return best;
}

uint32_t keep_next_copy(const struct keep *k, uint64_t size, struct core_id *out, uint32_t max)
{
    const struct spread here = {.members = {KEEP_SELF}, .count = member_keeps(k, k->members)};
    uint32_t count = 0;
    int best = 0;
    for (uint32_t i = 0; i < k->member_count; i++) {
        const struct member *m = &k->members[i];
        if (m->gone_ms || m->room == 0 || !member_keeps(k, m) || m->free < keep_disk_bytes(k, size)) continue;
        const int g = gain(k, &here, i);
        if (g < best) continue;
        if (g > best) count = 0;
        best = g;
        if (count < max) out[count++] = m->id;
    }
    return count;
}

// Copies that lack are made by those that rank highest; the next in order joins in for each span that passes, so that
// it doesn't hang on one that can't.
static bool copy_now(const struct keep *k, struct object *o, struct spread *s, uint64_t now_ms)
{
    int best_gain;
    uint32_t missing = o->wanted > s->count ? o->wanted - s->count : 0;
    if (!missing && distinct_hosts(k, s) < o->wanted && next_place(k, o, s, &best_gain) != UINT32_MAX)
        missing = best_gain > 0;
    if (!missing) {
        o->since_ms = 0;
        return false;
    }
    if (!o->since_ms) o->since_ms = now_ms;
    const uint64_t span = TAKEOVER_MS + o->size / TAKEOVER_BYTES_PER_MS, late = (now_ms - o->since_ms) / span;
    uint64_t picks = missing + late;
    if (picks > PICKS_MAX) picks = PICKS_MAX;
    const uint64_t next = o->since_ms + (late + 1) * span;
    if (next < o->due_ms) o->due_ms = next;
    for (uint64_t i = 0; i < picks; i++) {
        const uint32_t place = next_place(k, o, s, &best_gain);
        if (place == KEEP_SELF) return true;
        if (place == UINT32_MAX) return false;
        spread_add(s, place);
    }
    return false;
}

// Is this peer's copy of no use, since the object is meant for others, of whom one has it?
static bool is_misplaced(const struct keep *k, const struct object *o)
{
    if (keep_may_store(k, o, &k->members[KEEP_SELF])) return false;
    for (const struct claim *c = claim_at(k, o->claims); c; c = claim_at(k, c->next))
        if (c->holds && !k->members[c->member].left && keep_may_store(k, o, &k->members[c->member])) return true;
    return false;
}

bool keep_judge(struct keep *k, struct object *o, uint64_t now_ms, struct keep_task *task)
{
    struct spread s = holders(k, o, now_ms);
    o->due_ms = s.due_ms;
    bool pinned = false;
    for (const struct claim *c = claim_at(k, o->claims); c; c = claim_at(k, c->next))
        pinned |= c->member == KEEP_SELF && claim_pins(c);
    *task = (struct keep_task){KEEP_COPY, o->root, o->size};
    if (!o->wanted || (!pinned && is_misplaced(k, o))) {
        if (!s.here) return false;
        if (!o->since_ms) o->since_ms = now_ms;
        task->kind = KEEP_REMOVE;
        if (now_ms >= o->since_ms + k->options.linger_ms) return true;
        if (o->since_ms + k->options.linger_ms < o->due_ms) o->due_ms = o->since_ms + k->options.linger_ms;
        return false;
    }
    if (s.here || !s.given || o->orphan) {
        o->since_ms = 0;
        return false;
    }
    return pinned || copy_now(k, o, &s, now_ms);
}

// ---- copies beyond those that are wanted ----

enum attachment { ATTACHED_NOT, ATTACHED_BY_NAME, ATTACHED_BY_PIN };

static enum attachment attachment_of(const struct keep *k, const struct object *o, uint32_t member)
{
    enum attachment most = ATTACHED_NOT;
    for (const struct claim *c = claim_at(k, o->claims); c; c = claim_at(k, c->next)) {
        if (c->member != member || c->holds) continue;
        if (claim_pins(c)) return ATTACHED_BY_PIN;
        most = ATTACHED_BY_NAME;
    }
    return most;
}

// If several members could remove their copies at the same time, each counts only on those that would remove theirs
// later: a member with a pin never does, one with a named object later than one that keeps it for others, and a higher
// rank later than a lower one.
static bool goes_before_self(const struct keep *k, const struct object *o, uint32_t member)
{
    const enum attachment its = attachment_of(k, o, member), own = attachment_of(k, o, KEEP_SELF);
    if (its == ATTACHED_BY_PIN) return false;
    return its != own ? its < own : keep_score(o, &k->members[member]) < keep_score(o, &k->members[KEEP_SELF]);
}

bool keep_is_spare(const struct keep *k, const struct object *o)
{
    struct spread all = {0}, stay = {0};
    for (const struct claim *c = claim_at(k, o->claims); c; c = claim_at(k, c->next)) {
        if (!c->holds || k->members[c->member].gone_ms || !member_keeps(k, &k->members[c->member])) continue;
        spread_add(&all, c->member);
        if (c->member != KEEP_SELF && !goes_before_self(k, o, c->member)) spread_add(&stay, c->member);
    }
    const uint32_t hosts = distinct_hosts(k, &all);
    return stay.count >= o->wanted && distinct_hosts(k, &stay) >= (hosts < o->wanted ? hosts : o->wanted);
}
