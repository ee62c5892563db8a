// The verbs council_propose, council_vote and council_ls (node/council/council.h).
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/defaults.h"
#include "core/json_values.h"
#include "core/text.h"
#include "node/clock.h"
#include "node/control/control_server.h"
#include "node/control/digits.h"
#include "node/control/names.h"
#include "node/control/verbs_store.h"
#include "node/council/council.h"
#include "node/driver.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/home/self.h"
#include "node/parts.h"
#include "node/voted_runs.h"

enum { OPENED_MS = 5000, DAY_S = 86400, LASTS_S = DEFAULT_VOTING_DAYS * DAY_S };

// ---- propose ----

struct proposing {
    struct council_part *part;
    struct core_hash id;
};

static const struct council_item *item_of(const struct council_part *c, const struct core_hash *id)
{
    const struct job *now = council_now(c);
    const struct council_item *item;
    for (uint32_t i = 0; now && (item = council_at(now, i)); i++)
        if (hash_equal(&item->id, id)) return item;
    return NULL;
}

static void opened_tick(struct session *s, uint64_t now_ms)
{
    const struct proposing *p = s->state;
    const struct council_item *item = item_of(p->part, &p->id);
    if (!item && now_ms < s->started_ms + OPENED_MS) return;
    json_t *o = item ? council_item_json(p->part, item)
                     : json_pack("{s:o, s:s}", "id", json_hash(&p->id), "outcome", "waiting");
    json_object_set_new(o, "older", json_array());
    session_end(s, 0, o);
}

static void proposing_closed(struct session *s)
{
    free(s->state);
}

// The adopted proposal that gave an object this name.
static const struct council_item *item_called(const struct council_part *c, struct slice name)
{
    const struct job *now = council_now(c);
    return now ? council_named(now, name) : NULL;
}

static bool read_drop(struct council_part *c, struct session *s, struct council_proposal *p)
{
    const char *name = session_text(s, "of");
    p->name = (struct slice){(const uint8_t *)name, name ? strlen(name) : 0};
    if (p->name.size && item_called(c, p->name)) return true;
    session_fail(s, CORE_ERR_NOT_FOUND, "'mycel council ls' tells what was adopted",
                 "the council has adopted no name '%s'", name ? name : "");
    return false;
}

static bool read_adopt(struct council_part *c, struct session *s, struct council_proposal *p)
{
    const char *name = session_text(s, "name");
    struct keep_object o;
    struct keep_claim claim;
    if (!object_named(c->keeper, s, session_text(s, "of"), &p->object)) return false;
    if (!name || !inventory_name_valid(name, strlen(name))) {
        session_fail(s, CORE_ERR_USAGE, "give --name NAME: a line of plain text without '/'", "invalid name");
        return false;
    }
    if (keep_find(c->keeper->keep, &p->object, &o)) {
        session_fail(s, CORE_ERR_NOT_FOUND, "'mycel store ls' lists them", "no peer stores this object");
        return false;
    }
    p->size = o.size;
    p->name = (struct slice){(const uint8_t *)name, strlen(name)};
    const struct council_item *named = item_called(c, p->name);
    if (named && !hash_equal(&named->what.object, &p->object)) {
        session_fail(s, CORE_ERR_REFUSED, "`mycel council propose drop NAME` frees it",
                     "the name '%s' is already taken in the mesh", name);
        return false;
    }
    for (uint32_t i = 0; keep_claim_at(c->keeper->keep, &p->object, i, &claim); i++)
        if (!claim.holds && claim.name.size) p->what = claim.what;
    return true;
}

static bool may_decide_members(const struct council_part *c, struct session *s)
{
    if (!charter_is_cluster(&c->self->charter)) return true;
    session_fail(
        s, CORE_ERR_REFUSED,
        "its administrator decides: `mycel council shut-out PEER`, `mycel cluster rotate`, `mycel cluster admin`",
        "a cluster's council decides nothing about members: whoever has its file is any number of them");
    return false;
}

// Decisions about members need a founder's signature, so that programs of any age agree on them.
static bool is_signed(struct council_part *c, struct session *s)
{
    const struct job *now = council_now(c);
    if (!may_decide_members(c, s)) return false;
    if (now && council_trusted(now, NULL)) return true;
    session_fail(s, CORE_ERR_REFUSED, "a founder can leave it to the council by `mycel council propose trust yes`",
                 "no founder signs what the council decides about members");
    return false;
}

static bool read_member(struct council_part *c, struct session *s, struct council_proposal *p)
{
    if (!is_signed(c, s) || !member_resolve(c->protocol->peer, s, session_text(s, "of"), &p->member)) return false;
    if (!charter_is_founder(&c->self->charter, &p->member)) return true;
    session_fail(s, CORE_ERR_REFUSED, "name another member",
                 "founders are named in the mesh's charter, which never changes");
    return false;
}

static bool read_role(struct council_part *c, struct session *s, struct council_proposal *p)
{
    static const char *const had[] = {"that member isn't a sponsor", "that member is a sponsor already"};
    struct gossip_member m;
    struct certificate own;
    const bool gives = p->act == COUNCIL_ROLE;
    if (!read_member(c, s, p)) return false;
    const bool known =
        gossip_member_find(peer_gossip(c->protocol->peer), &p->member, &m) && !certificate_decode(m.certificate, &own);
    const bool is = known && certificate_roles(&own, &c->self->revoked) & ROLE_SPONSOR;
    if (is != gives) return true;
    session_fail(s, CORE_ERR_REFUSED, "'mycel peers' shows the roles", "%s", had[is]);
    return false;
}

// Lists by name the sponsor's guests that should stay members, since a removed sponsor could sign more certificates
// with any date.
static bool read_unsponsor(struct council_part *c, struct session *s, struct council_proposal *p)
{
    static struct core_id stay[COUNCIL_STAY_MAX + 1];
    if (!read_role(c, s, p)) return false;
    const uint32_t count = council_invited(c, &p->member, stay, COUNCIL_STAY_MAX + 1);
    p->stay = (struct slice){stay[0].bytes, count * sizeof *stay};
    if (count <= COUNCIL_STAY_MAX) return true;
    session_fail(s, CORE_ERR_LIMIT, "exclude that sponsor, and invite the members again that it has invited",
                 "a sponsor who has invited more than %d members can't become a plain member", COUNCIL_STAY_MAX);
    return false;
}

static bool read_newcomer(struct council_part *c, struct session *s, struct council_proposal *p)
{
    const char *whom = session_text(s, "of"), *role = session_text(s, "role");
    if (!is_signed(c, s)) return false;
    if (!whom || !*whom || strlen(whom) > COUNCIL_NAME_MAX || !text_is_plain(whom, strlen(whom))) {
        session_fail(s, CORE_ERR_USAGE, "give a line of plain text, at most 64 bytes",
                     "name the person whom the members should admit");
        return false;
    }
    p->name = (struct slice){(const uint8_t *)whom, strlen(whom)};
    p->on = role && strcmp(role, "sponsor") == 0;
    return true;
}

static bool read_trust(struct council_part *c, struct session *s, struct council_proposal *p)
{
    const char *text = session_text(s, "of");
    if (!may_decide_members(c, s)) return false;
    p->on = text && strcmp(text, "yes") == 0;
    if (!p->on && (!text || strcmp(text, "no"))) {
        session_fail(s, CORE_ERR_USAGE, "give yes or no",
                     "say whether this peer signs what the council decides about members");
        return false;
    }
    if (charter_is_founder(&c->self->charter, &c->self->key.id)) return true;
    session_fail(s, CORE_ERR_REFUSED, "ask a founder of the mesh",
                 "permission denied: only a founder can sign admissions");
    return false;
}

// Finds a run without training, such as a task, by the first digits of its id; NULL: none, or several.
static const struct job *job_begins(const struct peer *peer, const struct voted_runs *voted, const char *text)
{
    const struct job *job, *found = NULL;
    uint32_t count = 0;
    for (uint32_t i = 0; (job = peer_job_at(peer, i, NULL)); i++) {
        if (job->kind == &council_kind || (voted && job->kind == voted->kind)) continue;
        if (!digits_begin(text, job->run.bytes, CORE_HASH_SIZE)) continue;
        found = job;
        count++;
    }
    return count == 1 ? found : NULL;
}

static bool read_end(struct council_part *c, struct session *s, struct council_proposal *p)
{
    const struct voted_runs *voted = c->parts->voted_runs;
    const char *text = session_text(s, "of");
    const bool names_task = text && !(voted && voted->fits(c->runs, text));
    const struct job *task = names_task ? job_begins(c->protocol->peer, voted, text) : NULL;
    if (task && !job_ended(task)) {
        p->object = task->run;
        return true;
    }
    if (names_task && drivers_find_inner(c->parts->drivers, text, &p->object)) return true;
    if (!voted) session_fail(s, CORE_ERR_NOT_FOUND, "'mycel task ls' lists them", "no such task is in progress");
    if (!voted || !voted->find(c->runs, s, text, &p->object)) return false;
    const struct job *run = peer_job_find(c->protocol->peer, &p->object, voted->kind);
    if (run && !job_ended(run)) return true;
    session_fail(s, CORE_ERR_REFUSED, "'mycel runs' lists the runs in progress", "the run %s has ended",
                 session_text(s, "of"));
    return false;
}

static bool read_stewards_act(struct council_part *c, struct session *s, struct council_proposal *p)
{
    (void)p;
    session_fail(s, CORE_ERR_REFUSED, "`mycel help council propose` lists what members can propose",
                 "only a public mesh votes on '%s', and %s is private", session_text(s, "act"), c->self->charter.name);
    return false;
}

static const struct {
    const char *name;
    enum council_act act;
    bool (*read)(struct council_part *c, struct session *s, struct council_proposal *p);
} acts[] = {
    {"adopt", COUNCIL_ADOPT, read_adopt},
    {"admit", COUNCIL_ADMIT, read_newcomer},
    {"shut-out", COUNCIL_SHUT, read_member},
    {"sponsor", COUNCIL_ROLE, read_role},
    {"trust", COUNCIL_TRUST, read_trust},
    {"unsponsor", COUNCIL_TAKE, read_unsponsor},
    {"drop", COUNCIL_DROP, read_drop},
    {"end", COUNCIL_END, read_end},
    {"honest", COUNCIL_HONEST, read_stewards_act},
    {"back", COUNCIL_BACK, read_stewards_act},
    {"replace", COUNCIL_REPLACE, read_stewards_act},
    {"rounds", COUNCIL_ROUNDS, read_stewards_act},
    {"deadline", COUNCIL_DEADLINE, read_stewards_act},
    {"vouch", COUNCIL_VOUCH, read_stewards_act},
    {"unvouch", COUNCIL_VOUCH, read_stewards_act},
    {"mirrors", COUNCIL_MIRRORS, read_stewards_act},
};

static bool read_proposal(struct council_part *c, struct session *s, struct council_proposal *p)
{
    const char *act = session_text(s, "act");
    const double lasts_s = session_number(s, "lasts_s", LASTS_S);
    *p = (struct council_proposal){.made_ms = node_wall_ms(), .lasts_ms = (uint64_t)(lasts_s * 1000)};
    if (lasts_s < 60 || lasts_s > 30 * DAY_S) {
        session_fail(s, CORE_ERR_USAGE, "give --for between 60s and 30d", "the proposal's duration is out of range");
        return false;
    }
    for (size_t i = 0; act && i < sizeof acts / sizeof *acts; i++) {
        if (strcmp(act, acts[i].name) != 0) continue;
        p->act = acts[i].act;
        if (p->act < COUNCIL_HONEST && session_text(s, "to")) {
            session_fail(s, CORE_ERR_USAGE, "see `mycel help council propose`", "'%s' takes one argument", act);
            return false;
        }
        return charter_is_public(&c->self->charter) ? council_public_read(c, s, p) : acts[i].read(c, s, p);
    }
    session_fail(s, CORE_ERR_USAGE, "`mycel help council propose` lists what it does", "unknown kind of proposal '%s'",
                 act ? act : "");
    return false;
}

static void said(struct council_part *c, struct session *s, const struct core_hash *id)
{
    struct proposing *state = malloc(sizeof *state);
    if (!state) {
        session_fail(s, CORE_ERR_NO_MEMORY, "'mycel council ls' shows it", "out of memory for the answer");
        return;
    }
    *state = (struct proposing){c, *id};
    s->state = state;
    s->hooks = (struct session_hooks){.tick = opened_tick, .closed = proposing_closed};
}

void verb_council_propose(struct council_part *c, struct session *s)
{
    struct council_proposal p;
    struct core_hash run, id;
    if (c->self->settings.ephemeral) {
        session_fail(s, CORE_ERR_REFUSED, "propose it on a lasting member",
                     "this peer is ephemeral, and has no seat in the council");
        return;
    }
    if (!council_has_seat(c, s) || !read_proposal(c, s, &p)) return;
    const bool anew = session_flag(s, "anew");
    const struct job *now = anew ? NULL : council_now(c);
    const uint32_t most = now ? council_waiting_limit(now, &c->self->key.id) : 0;
    if (most) {
        static const char remedy[] = "wait until open proposals are decided; `mycel council ls` lists them";
        runtime_refused(c->rt, most, "proposals that wait to be opened", remedy);
        session_fail(s, CORE_ERR_LIMIT, remedy, "%u proposals wait to be opened already", most);
        return;
    }
    enum core_err err = council_begin(c, anew, &run);
    if (!err) err = council_speak(c, &run, &p, &id);
    if (err == CORE_ERR_REFUSED && anew)
        session_fail(s, err, "omit --anew", "only founders can restart a council, and only if its majority is lost");
    else if (err)
        session_fail(s, err, "look at `mycel status`", "the proposal can't be made: %s", core_error_text(err));
    else
        said(c, s, &id);
}

// ---- vote ----

static const struct council_item *item_named(struct council_part *c, struct session *s)
{
    const char *text = session_text(s, "id");
    const struct job *now = council_now(c);
    const struct council_item *item, *found = NULL;
    uint32_t count = 0;
    for (uint32_t i = 0; text && *text && now && (item = council_at(now, i)); i++) {
        if (!digits_begin(text, item->id.bytes, CORE_HASH_SIZE)) continue;
        found = item;
        count++;
    }
    if (count == 1) return found;
    session_fail(s, count ? CORE_ERR_USAGE : CORE_ERR_NOT_FOUND, "'mycel council ls' lists them",
                 count ? "'%s' is ambiguous: several proposals begin with it" : "proposal '%s' not found",
                 text ? text : "");
    return NULL;
}

// The stewards' rules of runs/council/stewards.c, and the checks that those leave to the voters' peers.
static bool may_vote_in_public(const struct council_part *c, struct session *s, const struct council_item *item,
                               uint32_t at, bool yes)
{
    const char *fault = yes ? council_public_fault(c, item) : NULL;
    if (fault)
        session_fail(s, CORE_ERR_REFUSED, "vote no, and ask its author", "the proposal can't be carried out: %s",
                     fault);
    else if ((yes ? item->no : item->yes) >> at & 1)
        session_fail(s, CORE_ERR_REFUSED, "make a new proposal",
                     "a steward's vote is final, and this peer has voted %s", yes ? "no" : "yes");
    else
        return true;
    return false;
}

static void vote_again(struct session *s, uint64_t now_ms)
{
    (void)now_ms;
    verb_council_vote(s->state, s);
}

// A steward's yes promises that it can do the run's work without the proposer. False: the session waits or has failed.
static bool is_ready_for_run(struct council_part *c, struct session *s, const struct council_item *item)
{
    if (!charter_is_public(&c->self->charter) || item->what.act != COUNCIL_START) return true;
    const bool is_first = !s->state;
    s->state = c;
    s->hooks = (struct session_hooks){.tick = vote_again};
    return c->parts->voted_runs->public_prepare(c->runs, s, item->what.description, is_first);
}

void verb_council_vote(struct council_part *c, struct session *s)
{
    const struct council_item *item = council_has_seat(c, s) ? item_named(c, s) : NULL;
    const char *choice = session_text(s, "vote");
    const struct core_id *self = &c->self->key.id;
    uint8_t bytes[16];
    struct writer w = writer_over(bytes, sizeof bytes);
    struct core_hash id;
    uint32_t at = 0;
    if (!item) return;
    if (!choice || (strcmp(choice, "yes") && strcmp(choice, "no"))) {
        session_fail(s, CORE_ERR_USAGE, "give yes or no", "invalid vote");
        return;
    }
    while (at < item->count && !id_equal(&item->voters[at], self)) at++;
    if (item->closed || at == item->count) {
        session_fail(s, CORE_ERR_REFUSED, "'mycel council ls' shows who votes on what",
                     item->closed ? "the vote is over"
                                  : "this peer may not vote: it had no seat when the proposal was opened");
        return;
    }
    if (charter_is_public(&c->self->charter) && !may_vote_in_public(c, s, item, at, choice[0] == 'y')) return;
    if (choice[0] == 'y' && !is_ready_for_run(c, s, item)) return;
    council_vote_write(&w, &(struct council_vote){choice[0] == 'y', node_wall_ms()});
    const struct core_hash proposal = item->id;
    const enum core_err err = peer_say(c->protocol->peer, &council_now(c)->run, item->opened, COUNCIL_VOTES,
                                       (struct slice){bytes, w.size}, c->rt->now_ms, &c->protocol->out, &id);
    protocol_perform(c->protocol);
    if (err)
        session_fail(s, err, "look at `mycel status`", "the vote can't be sent: %s", core_error_text(err));
    else
        session_end(s, 0, council_item_json(c, item_of(c, &proposal)));
}

// ---- ls ----

void verb_council_ls(struct council_part *c, struct session *s)
{
    const struct job *now = council_now(c);
    const struct council_item *item;
    json_t *list = json_array();
    char token[INVITATION_TEXT_MAX], join[INVITATION_TEXT_MAX + 32];
    for (uint32_t i = 0; now && (item = council_at(now, i)); i++) {
        json_t *told = council_item_json(c, item);
        if (council_invitation(c, item, token)) {
            snprintf(join, sizeof join, "mycel join %s --detach", token);
            json_object_set_new(told, "join", json_string(join));
        }
        json_array_append_new(list, told);
    }
    json_t *o = json_pack("{s:o, s:i, s:o}", "proposals", list, "waiting", now ? (int)council_waiting(now) : 0, "older",
                          json_array());
    json_object_set_new(o, "signed", json_boolean(now && council_trusted(now, NULL)));
    json_object_set_new(o, "heirs", council_heirs_json(c));
    json_object_set_new(o, "turn", json_integer(now ? council_turn(now) : 0));
    json_object_set_new(o, "seats", json_integer(now ? chain_members(now->chain) : 0));
    json_object_set_new(o, "quorum", json_integer(now ? chain_quorum(now->chain) : 0));
    json_object_set_new(o, "there", json_integer(now ? chain_alive(now->chain) : 0));
    session_end(s, 0, o);
}
