// A steward's part in the council of a public mesh (runs/council/stewards.c): its proposals, their reports, and the
// start of adopted runs. A run's driver reads the other decisions about it from the council itself.
#include <stdlib.h>
#include <string.h>

#include "core/json_values.h"
#include "node/clock.h"
#include "node/control/names.h"
#include "node/council/council.h"
#include "node/home/self.h"
#include "node/parts.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/voted_runs.h"

static const char unchangeable[] = "a run that began with 2.0 keeps its rounds and its deadline";

// ---- runs ----

// NULL: it isn't a valid public run.
static json_t *plan_of(const struct council_part *c, struct slice description)
{
    const struct voted_runs *voted = c->parts->voted_runs;
    return voted ? voted->public_plan(description, council_vouched_owners(council_now(c))) : NULL;
}

// Is this the proposal by which its run was adopted?
static bool is_start(const struct job *now, const struct council_item *item)
{
    uint64_t serial;
    return item->what.act == COUNCIL_START && item->outcome == COUNCIL_ADOPTED &&
           council_approves(now, &item->run, &serial) && serial == item->closed;
}

static void run_name(const struct council_part *c, const struct council_item *start, char out[COUNCIL_NAME_MAX])
{
    json_t *plan = plan_of(c, start->what.description);
    const char *name = json_string_value(json_object_get(plan, "name"));
    snprintf(out, COUNCIL_NAME_MAX, "%s", name ? name : "");
    json_decref(plan);
}

void council_public_tick(struct council_part *c)
{
    struct core_hash run;
    const struct council_item *item;
    // Every steward has the council from the start, so that a new one follows its chain before anybody proposes.
    if (!self_is_steward(c->self) || council_begin(c, false, &run)) return;
    const struct job *now = council_now(c);
    if (!now) return;
    council_roster_tick(c, now);
    for (uint32_t i = 0; !self_is_replaced(c->self) && (item = council_at(now, i)); i++)
        if (item->what.act == COUNCIL_START && item->outcome == COUNCIL_ADOPTED)
            council_run_join(c, &item->run, item->what.description);
}

// ---- reports ----

const char *council_member_name(const struct council_part *c, const struct core_id *id, char out[64])
{
    const struct charter *charter = &c->self->charter;
    const struct job *now = council_now(c);
    const struct council_item *item;
    struct card card = {0};
    if (!charter_is_public(charter)) return member_name(c->protocol->peer, id, out);
    // Stewards have the names on their cards, also before they join and after they are replaced.
    for (uint32_t i = 0; i < charter->founder_count; i++)
        if (id_equal(&charter->founders[i], id)) charter_card(charter, i, &card);
    for (uint32_t i = 0; now && (item = council_at(now, i)); i++)
        if (item->what.act == COUNCIL_REPLACE && item->outcome == COUNCIL_ADOPTED && id_equal(&item->what.joins, id) &&
            card_decode(item->what.card, &card))
            card.name[0] = 0;
    return card.name[0] ? memcpy(out, card.name, sizeof card.name) : member_name(c->protocol->peer, id, out);
}

const char *council_public_fault(const struct council_part *c, const struct council_item *item)
{
    const struct council_proposal *p = &item->what;
    struct card card;
    if (!charter_is_public(&c->self->charter)) return NULL;
    if (p->act == COUNCIL_REPLACE) {
        if (card_decode(p->card, &card) || !id_equal(&card.key, &p->joins)) return "its card is invalid";
        return strcmp(card.mesh_name, c->self->charter.name) ? "its card is for another mesh" : NULL;
    }
    if (council_is_about_mesh(p->act)) return NULL;
    const struct job *run = peer_job_find(c->protocol->peer, &p->object, NULL);
    const bool is_new_act = p->act == COUNCIL_ROUNDS || p->act == COUNCIL_DEADLINE;
    if (is_new_act && run && !c->parts->voted_runs->public_may_change(run)) return unchangeable;
    // A quorum that has removed a run could adopt a decision about it, but not carry it out.
    if (p->act != COUNCIL_START)
        return item->outcome == COUNCIL_OPEN && tombstones_has(peer_tombstones(c->protocol->peer), &p->object)
                   ? "this steward has removed the run"
                   : NULL;
    json_t *plan = plan_of(c, p->description);
    if (!plan) return "it describes no valid public run";
    json_decref(plan);
    return item->is_misfit ? "its run is for another mesh, or for other stewards" : NULL;
}

static void about_run(const struct council_part *c, json_t *o, const struct core_hash *run)
{
    const struct job *now = council_now(c);
    const struct council_item *item;
    char name[COUNCIL_NAME_MAX] = "";
    for (uint32_t i = 0; (item = council_at(now, i)); i++)
        if (hash_equal(&item->run, run) && is_start(now, item)) run_name(c, item, name);
    json_object_set_new(o, "run", json_hash(run));
    json_object_set_new(o, "name", json_string(name));
}

static void about_plan(const struct council_part *c, json_t *o, const struct council_item *item)
{
    json_t *plan = plan_of(c, item->what.description);
    json_object_set_new(o, "run", json_hash(&item->run));
    json_object_set_new(o, "name", plan ? json_incref(json_object_get(plan, "name")) : json_string(""));
    if (plan) json_object_set_new(o, "plan", plan);
}

static void about_replacement(const struct council_part *c, json_t *o, const struct council_proposal *p)
{
    struct card card;
    char name[64], address[ADDRESS_TEXT_MAX];
    const bool is_valid = !card_decode(p->card, &card);
    json_t *addresses = json_array();
    for (uint32_t i = 0; is_valid && i < card.addresses.count; i++) {
        address_format(&card.addresses.items[i], address);
        json_array_append_new(addresses, json_string(address));
    }
    json_object_set_new(o, "member", json_id(&p->member));
    json_object_set_new(o, "name", json_string(council_member_name(c, &p->member, name)));
    json_object_set_new(o, "joins",
                        json_pack("{s:o, s:s, s:o}", "id", json_id(&p->joins), "name", is_valid ? card.name : "",
                                  "addresses", addresses));
}

void council_public_about(const struct council_part *c, json_t *o, const struct council_item *item)
{
    const struct council_proposal *p = &item->what;
    const char *fault = council_public_fault(c, item);
    if (p->act == COUNCIL_START)
        about_plan(c, o, item);
    else if (p->act == COUNCIL_REPLACE)
        about_replacement(c, o, p);
    else if (council_is_about_mesh(p->act))
        council_guests_about(o, p);
    else
        about_run(c, o, &p->object);
    if (p->act == COUNCIL_HONEST) json_object_set_new(o, "honest", json_integer((json_int_t)p->value));
    if (p->act == COUNCIL_ROUNDS) json_object_set_new(o, "rounds", json_integer((json_int_t)p->value));
    if (p->act == COUNCIL_DEADLINE) json_object_set_new(o, "deadline_s", json_number((double)p->value / 1000));
    if (p->act == COUNCIL_BACK) json_object_set_new(o, "round", json_integer((json_int_t)p->value + 1));
    const struct job *awaited = council_roster_awaits(c, item);
    if (awaited) json_object_set_new(o, "waits_for_run", json_hash(&awaited->run));
    if (fault) json_object_set_new(o, "fault", json_string(fault));
    json_object_set_new(o, "needs", json_integer(ledger_quorum(LEDGER_BYZANTINE, item->count)));
}

// ---- proposals ----

bool council_has_seat(const struct council_part *c, struct session *s)
{
    if (!self_is_replaced(c->self)) return true;
    session_fail(s, CORE_ERR_REFUSED, "run this on a steward", "the other stewards have replaced this peer");
    return false;
}

void council_fail_public(struct session *s, const char *what)
{
    session_fail(s, CORE_ERR_REFUSED, "`mycel council propose replace STEWARD CARD` changes the stewards by a vote",
                 "a public mesh has no %s: its stewards decide only together", what);
}

static bool read_run(struct council_part *c, struct session *s, struct council_proposal *p)
{
    const char *text = session_text(s, "of");
    const struct job *now = council_now(c);
    const struct council_item *item;
    struct fitting fitting = {0};
    char name[COUNCIL_NAME_MAX];
    for (uint32_t i = 0; text && *text && now && (item = council_at(now, i)); i++) {
        if (!is_start(now, item)) continue;
        run_name(c, item, name);
        const enum fit fit = name_fit(text, item->run.bytes, CORE_HASH_SIZE, name);
        if (name_fits(&fitting, fit, text, item->run.bytes, CORE_HASH_SIZE, name)) p->object = item->run;
    }
    if (fitting.count == 1) return true;
    session_fail(s, fitting.count ? CORE_ERR_USAGE : CORE_ERR_NOT_FOUND, "'mycel runs' lists the runs and their ids",
                 fitting.count ? "'%s' is ambiguous: it names several runs" : "the stewards have adopted no run '%s'",
                 text ? text : "");
    return false;
}

static bool read_number(struct session *s, const char *what, uint64_t least, uint64_t most, uint64_t *out)
{
    const char *text = session_text(s, "to");
    const bool is_number = text && *text && strlen(text) < 19 && !text[strspn(text, "0123456789")];
    *out = is_number ? strtoull(text, NULL, 10) : 0;
    if (is_number && *out >= least && *out <= most) return true;
    session_fail(s, CORE_ERR_USAGE, "give it after the run", "expected %s, from %llu to %llu", what,
                 (unsigned long long)least, (unsigned long long)most);
    return false;
}

static bool read_honest(struct council_part *c, struct session *s, struct council_proposal *p)
{
    return read_run(c, s, p) && read_number(s, "the number of honest guests", 0, COUNCIL_HONEST_MAX, &p->value);
}

static bool read_length(struct council_part *c, struct session *s, struct council_proposal *p)
{
    if (!read_run(c, s, p)) return false;
    const struct job *run = peer_job_find(c->protocol->peer, &p->object, NULL);
    if (run && !c->parts->voted_runs->public_may_change(run)) {
        session_fail(s, CORE_ERR_REFUSED, "continue it by `mycel train --from RUN --propose`", "%s", unchangeable);
        return false;
    }
    if (p->act == COUNCIL_ROUNDS) return read_number(s, "the number of rounds", 1, COUNCIL_ROUNDS_MAX, &p->value);
    if (!read_number(s, "the deadline in seconds", 1, COUNCIL_DEADLINE_MOST_MS / 1000, &p->value)) return false;
    p->value *= 1000;
    return true;
}

static bool read_back(struct council_part *c, struct session *s, struct council_proposal *p)
{
    if (!read_run(c, s, p)) return false;
    const struct job *run = peer_job_find(c->protocol->peer, &p->object, NULL);
    const uint64_t closed = run ? c->parts->voted_runs->public_rounds(run) : 0;
    if (!closed) {
        session_fail(s, CORE_ERR_REFUSED, "'mycel runs' shows its progress",
                     "this peer has no closed round of the run");
        return false;
    }
    if (!read_number(s, "the first round that becomes void", 1, closed, &p->value)) return false;
    if (!c->parts->voted_runs->public_is_void(run, --p->value)) return true;
    session_fail(s, CORE_ERR_REFUSED, "name a round that is part of the present model",
                 "round %s is void already: the run has gone back to before it", session_text(s, "to"));
    return false;
}

static bool read_steward(const struct roster *roster, struct session *s, struct core_id *out)
{
    const char *text = session_text(s, "of");
    struct fitting fitting = {0};
    for (uint32_t i = 0; text && *text && i < roster->count; i++) {
        const struct roster_steward *one = &roster->stewards[i];
        const enum fit fit = name_fit(text, one->id.bytes, CORE_ID_SIZE, one->name);
        if (name_fits(&fitting, fit, text, one->id.bytes, CORE_ID_SIZE, one->name)) *out = one->id;
    }
    if (fitting.count == 1) return true;
    session_fail(s, fitting.count ? CORE_ERR_USAGE : CORE_ERR_NOT_FOUND, "'mycel peers' lists names and ids",
                 fitting.count ? "'%s' is ambiguous: it names several stewards" : "steward '%s' not found",
                 text ? text : "");
    return false;
}

static bool read_replace(struct council_part *c, struct session *s, struct council_proposal *p)
{
    static const char remedy[] = "`mycel init MESH --public` prints the newcomer's card on its machine";
    static uint8_t bytes[CARD_MAX];
    const struct roster *roster = &c->self->revoked.roster;
    const char *text = session_text(s, "to");
    char why[TOKEN_WHY_MAX] = "the newcomer's card is missing";
    struct card card;
    if (!read_steward(roster, s, &p->member)) return false;
    if (roster->serial == ROSTER_REPLACEMENTS_MAX) {
        session_fail(s, CORE_ERR_LIMIT, "found a new public mesh", "a mesh can replace at most %d stewards",
                     ROSTER_REPLACEMENTS_MAX);
    } else if (!text || card_text_decode(text, &card, why)) {
        session_fail(s, CORE_ERR_USAGE, remedy, "%s", why);
    } else if (strcmp(card.mesh_name, c->self->charter.name) != 0) {
        session_fail(s, CORE_ERR_USAGE, remedy, "the card is for the mesh '%s', not for '%s'", card.mesh_name,
                     c->self->charter.name);
    } else if (roster_has(roster, &card.key)) {
        session_fail(s, CORE_ERR_REFUSED, remedy, "the card's holder %s is a steward already", card.name);
    } else {
        p->joins = card.key;
        p->card = (struct slice){bytes, card_encode(&card, bytes)};
        return true;
    }
    return false;
}

bool council_public_read(struct council_part *c, struct session *s, struct council_proposal *p)
{
    const struct job *now = council_now(c);
    if (session_flag(s, "anew")) {
        council_fail_public(s, "--anew");
        return false;
    }
    if (now && council_is_spent(now, &c->self->key.id, p->act, node_wall_ms())) {
        session_fail(s, CORE_ERR_LIMIT, "let another steward propose it", "a steward can make %d proposals a day",
                     COUNCIL_DAILY_MAX);
        return false;
    }
    if (now && council_is_busy_with(now, &c->self->key.id, p->act)) {
        session_fail(s, CORE_ERR_LIMIT, "the stewards must decide one first: 'mycel council ls'",
                     "this steward has too many open proposals");
        return false;
    }
    switch (p->act) {
    case COUNCIL_END: return read_run(c, s, p);
    case COUNCIL_HONEST: return read_honest(c, s, p);
    case COUNCIL_BACK: return read_back(c, s, p);
    case COUNCIL_REPLACE: return read_replace(c, s, p);
    case COUNCIL_ROUNDS:
    case COUNCIL_DEADLINE: return read_length(c, s, p);
    case COUNCIL_VOUCH:
    case COUNCIL_MIRRORS: return council_guests_read(c, s, p);
    default:
        session_fail(s, CORE_ERR_REFUSED, "`mycel help council propose` lists what its stewards can propose",
                     "a public mesh doesn't vote on '%s'", session_text(s, "act"));
        return false;
    }
}

enum core_err council_public_may_start(const struct council_part *c, const struct council_proposal *p)
{
    const struct job *now = council_now(c);
    if (!self_is_steward(c->self) || self_is_replaced(c->self) || p->act != COUNCIL_START) return CORE_ERR_REFUSED;
    json_t *plan = plan_of(c, p->description);
    if (!plan) return CORE_ERR_MALFORMED;
    json_decref(plan);
    const struct core_id *self = &c->self->key.id;
    const bool is_full = now && (council_is_busy_with(now, self, p->act) || council_waiting_limit(now, self) ||
                                 council_is_spent(now, self, p->act, node_wall_ms()));
    return is_full ? CORE_ERR_LIMIT : CORE_ERR_OK;
}
