// Exchange of mask keys. Each member draws a key pair for a group and keeps it in memory alone. The masks of a pair of
// members depend on both of these keys (mask.h), so a long-term key that is stolen later opens no recorded vector.
//
//   UNKNOWN --its programs call a private sum: it says its key, and whose keys it lacks--> ASKING --all here--> KNOWN
//
// A member that is named as lacking says its key, too. Nobody begins a private sum before KNOWN.
//
//   1. Both members of a pair agree on whether they use such keys, or their masks wouldn't cancel out. So they read it
//      from the epoch, which is the same for both: a peer of LEVEL_1_1 marks the numbers of its programs. Members'
//      levels wouldn't do, since gossip may be behind.
//   2. A member has one key in a group: it says it only while all its programs are there. After a restart they aren't,
//      and the group ends.
//
// Statement: public key 32 | u64 slots whose keys the author lacks.
#include "core/check.h"
#include "gossip/level.h"
#include "runs/group/group_parts.h"

enum { SAY_MS = 500, MARK = 0x6d6b31, RANDOM_BITS = 40, PIPELINE_MARK = 0x706931, SERIAL_BITS = 16 };

uint64_t group_program_number(uint64_t random, uint32_t level)
{
    return level < LEVEL_1_1 ? random : (uint64_t)MARK << RANDOM_BITS | random >> (64 - RANDOM_BITS);
}

// All members must agree on a pipeline, too, so they read that from the numbers in the same way.
uint64_t group_pipelined_number(uint16_t serial)
{
    return (uint64_t)MARK << RANDOM_BITS | (uint64_t)PIPELINE_MARK << SERIAL_BITS | serial;
}

bool group_has_pipeline(const struct job *job)
{
    const struct group_job *g = job->own;
    for (const struct group_member *m = g->now.members; m < g->now.members + g->now.count; m++)
        for (uint32_t k = 0; k < m->program_count; k++)
            if (m->programs[k].number != group_pipelined_number((uint16_t)m->programs[k].number)) return false;
    return g->spec.ranks > 0;
}

static bool is_marked(const struct group_member *m)
{
    return m && m->program_count && m->programs[0].number >> RANDOM_BITS == MARK;
}

bool group_all_marked(const struct group_job *g)
{
    for (uint32_t i = 0; i < g->now.count; i++)
        if (g->now.members[i].program_count && !is_marked(&g->now.members[i])) return false;
    return true;
}

uint64_t group_keys_partners(const struct group_job *g)
{
    const struct group_member *own = group_own(g);
    uint64_t slots = 0;
    for (uint32_t i = 0; i < g->now.count && g->spec.ranks && is_marked(own); i++)
        if (&g->now.members[i] != own && is_marked(&g->now.members[i])) slots |= GROUP_SLOT(g->now.members[i].of.slot);
    return slots;
}

uint64_t group_keys_lacked(const struct group_job *g)
{
    return g->called && g->call.flags & GROUP_PRIVATE ? group_keys_partners(g) & ~g->keys.known : 0;
}

void group_keys_heard(struct group_job *g, const struct statement *word)
{
    struct reader r = reader_over(word->body.data, word->body.size);
    const struct group_member *from = group_epoch_find(&g->now, &word->author);
    const struct core_id key = read_id(&r);
    const uint64_t lacks = read_u64(&r);
    if (!reader_finished(&r) || !from || !(group_keys_partners(g) & GROUP_SLOT(from->of.slot))) return;
    if (!(g->keys.known & GROUP_SLOT(from->of.slot))) g->keys.of[from->of.slot] = key;
    g->keys.known |= GROUP_SLOT(from->of.slot);
    if (lacks & GROUP_SLOT(group_slot(g))) g->keys.asked = true;
}

void group_keys_tell(struct group_job *g, uint64_t now_ms, struct outbox *out)
{
    const uint64_t lacks = group_keys_lacked(g);
    if ((!lacks && !g->keys.asked) || !group_has_all(g)) return;
    if (now_ms >= g->keys.say_ms) {
        uint8_t body[CORE_ID_SIZE + 8];
        struct writer w = writer_over(body, sizeof body);
        write_id(&w, &g->keys.own);
        write_u64(&w, lacks);
        check(!w.overflowed);
        group_say(g, GROUP_SAYS_KEY, (struct slice){body, w.size}, out);
        g->keys.asked = false;
        g->keys.say_ms = now_ms + SAY_MS;
    }
    group_wake(g, g->keys.say_ms);
}
