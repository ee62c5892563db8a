// Driver for the council's decisions.
#include "mesh/links.h"
#include "node/council/council.h"
#include "node/driver.h"
#include "node/home/self.h"
#include "node/parts.h"

enum { RUN_PROPOSED_MS = 3 * 86400000 };  // how long a proposal about a run is open

// clang-format off
static void speak(void *own, struct session *s) { verb_council_propose(own, s); }
static void vote(void *own, struct session *s) { verb_council_vote(own, s); }
static void ls(void *own, struct session *s) { verb_council_ls(own, s); }

static bool ends(const void *own, const struct core_hash *run) { return council_ends(own, run); }
static void heirs(void *own, struct session *s) { verb_council_heirs(own, s); }
static void shut_out(void *own, struct session *s) { verb_council_shut_out(own, s); }
static void start(void *own) { council_heirs_start(own); council_shut_start(own); }
static void cast(void *own, enum cast_topic topic, struct slice payload) { council_heirs_hear(own, topic, payload); }
static void second(void *own) { council_tick(own); council_heirs_tick(own); council_shut_tick(own); }
static void checks(void *own, struct checks *c) { council_checks(own, c); council_roster_checks(own, c); }
static void linked(void *own, const struct link_event *e) { council_roster_offer(own, &e->id); }
static void status(void *own, json_t *status) { json_object_set_new(status, "council", council_open_json(own)); }
// clang-format on

static const struct driver_verb verbs[] = {
    {"council_propose", speak}, {"council_vote", vote},         {"council_ls", ls},
    {"council_heirs", heirs},   {"council_shut_out", shut_out}, {0}};

static void open(void *own, struct work_parts *p)
{
    *(struct council_part *)own = (struct council_part){.parts = p,
                                                        .rt = p->rt,
                                                        .self = p->self,
                                                        .protocol = p->protocol,
                                                        .runs = p->runs,
                                                        .keeper = p->keeper,
                                                        .network = p->network,
                                                        .members = p->members};
}

// Accepts only this mesh's own council.
static bool accepts(const void *own, const void *spec)
{
    const struct self *self = ((const struct council_part *)own)->self;
    return !self_is_guest(self) && council_is_ours(&self->charter, spec);
}

static struct slice mirrors(const void *own)
{
    return council_now(own) ? council_mirrors(council_now(own)) : (struct slice){0};
}

static void public_link(void *own, const struct core_id *id, bool is_up)
{
    if (is_up) council_roster_offer(own, id);
}

static const enum message_type messages[] = {MESSAGE_ROSTER, 0};

static enum core_err message(void *own, const struct core_id *from, const struct message *m)
{
    (void)from;
    return council_roster_take(own, m->roster.replacements);
}

static enum core_err propose(void *own, const struct driver_proposal *p, struct core_hash *id)
{
    const struct council_proposal proposal = {.act = p->changes ? COUNCIL_CHANGE : COUNCIL_START,
                                              .object = p->from,
                                              .lasts_ms = RUN_PROPOSED_MS,
                                              .made_ms = p->made_ms,
                                              .description = p->description};
    struct core_hash chain;
    const struct council_part *c = own;
    enum core_err err = charter_is_public(&c->self->charter) ? council_public_may_start(c, &proposal) : CORE_ERR_OK;
    if (!err) err = council_begin(own, false, &chain);
    return err ? err : council_speak(own, &chain, &proposal, id);
}

const struct driver council_driver = {
    .kind = &council_kind,
    .verbs = verbs,
    .messages = messages,
    .size = sizeof(struct council_part),
    .open = open,
    .accepts = accepts,
    .ends = ends,
    .mirrors = mirrors,
    .propose = propose,
    .start = start,
    .message = message,
    .linked = linked,
    .public_link = public_link,
    .cast = cast,
    .second = second,
    .status = status,
    .checks = checks,
};
