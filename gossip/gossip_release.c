// Members of other releases. Two peers link only within one wire version (core/message.h), so such a member can't
// refute its accusations, and the table lists it as dead. But it has answered, and its owner will upgrade it. So its
// answer counts as a sign of life for every deadline that absent members have.
//
//   unmarked --it answers in another version, or a peer reports that--> marked
//   marked --a link to it, or its record of this release, or GOSSIP_OTHER_RELEASE_MS without an answer--> unmarked
//
// The view redials it like any dead member, and so finds it after its upgrade. Peers behind routers may never get its
// answer, so a peer that does broadcasts the member's id under TOPIC_OTHER_RELEASE, once in REPORT_MS for the mesh.
//
// Invariants
//   1. The mark never keeps a peer from dialling or accepting the member: only a message's head decides that.
//   2. A report counts only for a member whose own signed record names another release. So once a member has been
//      seen with this release, no liar can keep its deadlines from passing.
#include "core/check.h"
#include "core/signed.h"
#include "gossip/gossip_parts.h"
#include "gossip/level.h"

enum { REPORT_MS = 240000 };

_Static_assert(3 * REPORT_MS < GOSSIP_OTHER_RELEASE_MS, "a mark outlasts two lost reports");
_Static_assert(2 * REPORT_MS < MEMBERS_EPHEMERAL_KEEP_MS, "an ephemeral member outlasts a lost report");

static bool may_be_reported(const struct member *member)
{
    return level_of_session(&member->record->id, member->record->session) != LEVEL_NOW;
}

static struct member *find_unlinked(struct gossip *g, const struct core_id *id)
{
    struct member *member = members_find(&g->members, id);
    if (!member || member->record->left || id_equal(id, &g->self.id)) return NULL;
    return link_table_find(&g->links, id) ? NULL : member;
}

static void mark(struct gossip *g, struct member *member, uint64_t now_ms, struct outbox *out)
{
    if (!member->other_release) outbox_member(out, &member->record->id);
    members_mark_other_release(&g->members, member, now_ms);
}

void gossip_other_release(struct gossip *g, const struct core_id *id, bool is_newer, uint64_t now_ms,
                          struct outbox *out)
{
    struct member *member = find_unlinked(g, id);
    if (!member || (member->other_release && now_ms < members_other_release_ms(member) + REPORT_MS)) return;
    mark(g, member, now_ms, out);
    member->is_newer = is_newer;
    if (!may_be_reported(member)) return;
    const struct slice report = {id->bytes, sizeof id->bytes};
    const enum core_err err = gossip_own_cast(g, TOPIC_OTHER_RELEASE, report, now_ms, out);
    check(err == CORE_ERR_OK);
}

enum core_err gossip_other_release_put(struct gossip *g, struct slice report, uint64_t now_ms, struct outbox *out,
                                       bool *pass)
{
    struct reader r = reader_over(report.data, report.size);
    const struct core_id id = read_id(&r);
    *pass = reader_finished(&r);
    if (!*pass) return CORE_ERR_MALFORMED;
    struct member *member = find_unlinked(g, &id);
    if (member && may_be_reported(member)) mark(g, member, now_ms, out);
    return CORE_ERR_OK;
}
