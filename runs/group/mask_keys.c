// Exchange of mask keys. Each member draws a key pair for a group and keeps it in memory alone. The masks of a pair of
// members depend on both of these keys (mask.h), so a long-term key that is stolen later opens no recorded vector.
//
//   UNKNOWN --its programs call a private sum: it says its key, and whose keys it lacks--> ASKING --all here--> KNOWN
//
// A member that is named as lacking says its key, too. Nobody begins a private sum before KNOWN.
//
// A member has one key in a group: it says it only while all its programs are there. After a restart they aren't, and
// the group ends.
//
// Statement: public key 32 | u64 slots whose keys the author lacks.
#include "core/check.h"
#include "runs/group/group_parts.h"

enum { SAY_MS = 500 };

// The slots of the members with which this peer uses mask keys.
static uint64_t partners(const struct group_job *g)
{
    const struct group_member *own = group_own(g);
    uint64_t slots = 0;
    for (uint32_t i = 0; i < g->now.count && g->spec.ranks && own && own->program_count; i++)
        if (&g->now.members[i] != own && g->now.members[i].program_count)
            slots |= GROUP_SLOT(g->now.members[i].of.slot);
    return slots;
}

uint64_t group_keys_lacked(const struct group_job *g)
{
    return g->called && g->call.flags & GROUP_PRIVATE ? partners(g) & ~g->keys.known : 0;
}

void group_keys_heard(struct group_job *g, const struct statement *word)
{
    struct reader r = reader_over(word->body.data, word->body.size);
    const struct group_member *from = group_epoch_find(&g->now, &word->author);
    const struct core_id key = read_id(&r);
    const uint64_t lacks = read_u64(&r);
    if (!reader_finished(&r) || !from || !(partners(g) & GROUP_SLOT(from->of.slot))) return;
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
