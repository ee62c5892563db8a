#include "node/council/council.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "core/json_values.h"
#include "node/clock.h"
#include "node/control/control_server.h"
#include "node/control/names.h"
#include "node/home/self.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/store/keeper.h"
#include "node/parts.h"
#include "node/voted_runs.h"

// More than this after a proposal's end, others have carried it out, or owners have reverted it.
enum { FRESH_MS = 86400000 };
#define ADMITS_MS (UINT64_C(2) * HEIRS_DAYS * 86400000)

// ---- the council in force ----

static enum ledger_fault_model model_of(const struct charter *charter)
{
    return charter->fault_model == FAULT_BYZANTINE ? LEDGER_BYZANTINE : LEDGER_TRUSTED;
}

bool council_is_ours(const struct charter *charter, const struct council_spec *spec)
{
    if (spec->is_public != charter_is_public(charter)) return false;
    return hash_equal(&spec->mesh, &charter->id) && spec->model == model_of(charter) &&
           spec->founder_count == charter->founder_count &&
           memcmp(spec->founders, charter->founders, spec->founder_count * sizeof spec->founders[0]) == 0;
}

const struct job *council_now(const struct council_part *c)
{
    return council_of(c->protocol->peer);
}

enum core_err council_begin(const struct council_part *c, bool anew, struct core_hash *run)
{
    const struct job *now = council_now(c);
    const struct charter *charter = &c->self->charter;
    struct council_spec spec = {
        .mesh = charter->id, .model = model_of(charter), .turn = 1, .founder_count = charter->founder_count};
    spec.is_public = charter_is_public(charter);
    memcpy(spec.founders, charter->founders, charter->founder_count * sizeof spec.founders[0]);
    if (now && !anew) {
        *run = now->run;
        return CORE_ERR_OK;
    }
    if (anew &&
        (!now || !charter_is_founder(charter, &c->self->key.id) || chain_alive(now->chain) >= chain_quorum(now->chain)))
        return CORE_ERR_REFUSED;
    if (now) spec.turn = council_turn(now) + 1;
    uint8_t bytes[DESCRIPTION_LIMIT];
    struct writer w = writer_over(bytes, sizeof bytes);
    council_describe(&w, &spec, run);
    // This peer may have had a seat before its disk was lost: so it asks what it had signed, like a peer that hears of
    // a run.
    const struct slice description = {bytes, w.size};
    enum core_err err = peer_run_join(c->protocol->peer, description, c->rt->now_ms, &c->protocol->out);
    if (!err) err = peer_cast(c->protocol->peer, TOPIC_JOB, description, c->rt->now_ms, &c->protocol->out);
    protocol_perform(c->protocol);
    return err == CORE_ERR_EXISTS ? CORE_ERR_OK : err;
}

enum core_err council_speak(const struct council_part *c, const struct core_hash *run, const struct council_proposal *p,
                            struct core_hash *id)
{
    uint8_t bytes[STATEMENT_LIMIT + DESCRIPTION_LIMIT];
    struct writer w = writer_over(bytes, sizeof bytes);
    council_proposal_write(&w, p);
    if (w.overflowed || w.size > STATEMENT_BODY) return CORE_ERR_TOO_LARGE;
    const enum core_err err = peer_say(c->protocol->peer, run, 0, COUNCIL_PROPOSES, (struct slice){bytes, w.size},
                                       c->rt->now_ms, &c->protocol->out, id);
    protocol_perform(c->protocol);
    return err;
}

// ---- carrying out decisions ----

// The proposal's time in seconds distinguishes a name given by the council from one given by this peer's owner.
static uint64_t given_s(const struct council_proposal *p)
{
    return p->made_ms / 1000;
}

static void drop_name(const struct council_part *c, const struct council_proposal *p)
{
    struct keep_claim claim;
    for (uint32_t i = 0; keep_claim_at(c->keeper->keep, &p->object, i, &claim); i++) {
        if (claim.holds || !id_equal(&claim.member, &c->self->key.id) || claim.since_s != given_s(p) ||
            claim.name.size != p->name.size || memcmp(claim.name.data, p->name.data, p->name.size))
            continue;
        keeper_say(c->keeper,
                   &(struct inventory_record){.kind = INVENTORY_LETS_GO, .root = p->object, .name = p->name});
        return;
    }
}

// This peer uses the name, too, unless it has another object with that name.
static void adopt_name(const struct council_part *c, const struct council_proposal *p)
{
    struct core_hash root;
    struct keep_claim claim;
    uint32_t at = 0;
    if (keep_named(c->keeper->keep, p->name, &c->self->key.id, &at, &root, &claim)) return;
    keeper_say(c->keeper, &(struct inventory_record){.kind = INVENTORY_WANTS,
                                                     .root = p->object,
                                                     .size = p->size,
                                                     .copies = KEEP_COPIES,
                                                     .what = p->what,
                                                     .since_s = given_s(p),
                                                     .name = p->name});
}

bool council_is_fresh(const struct council_item *item)
{
    return node_wall_ms() <= item->closes_ms + FRESH_MS;
}

bool council_admits_still(const struct council_item *item)
{
    return node_wall_ms() <= item->closes_ms + ADMITS_MS;
}

void council_tick(struct council_part *c)
{
    const struct job *now = council_now(c);
    const struct council_item *item;
    if (charter_is_public(&c->self->charter)) {
        council_public_tick(c);
        return;
    }
    for (uint32_t i = 0; now && (item = council_at(now, i)); i++) {
        if (item->outcome != COUNCIL_ADOPTED) continue;
        const struct council_item *drop = item->what.act == COUNCIL_ADOPT ? council_dropped(now, item) : NULL;
        if (drop && council_is_fresh(drop)) drop_name(c, &item->what);
        if (drop || !council_is_fresh(item)) continue;
        switch (item->what.act) {
        case COUNCIL_START: council_run_start(c, item->what.description); break;
        case COUNCIL_END: council_run_end(c, &item->what.object); break;
        case COUNCIL_CHANGE: council_run_change(c, item); break;
        case COUNCIL_ADOPT: adopt_name(c, &item->what); break;
        default: break;  // decisions about members
        }
    }
    if (now) council_members_tick(c, now);
}

// ---- reports ----

static void about_run(const struct council_part *c, json_t *o, struct slice description)
{
    const struct voted_runs *voted = c->parts->voted_runs;
    struct core_hash run;
    json_t *name = voted ? voted->identify(description, &run) : NULL;
    json_object_set_new(o, "run", name ? json_hash(&run) : json_null());
    json_object_set_new(o, "name", name ? name : json_string(""));
}

// Lists the members that a sponsor has invited: those that would stay members, according to the proposal, and those
// that wouldn't, as far as this peer knows them. So voters see both.
static void about_invited(const struct council_part *c, json_t *o, const struct council_proposal *p)
{
    struct core_id ids[COUNCIL_STAY_MAX];
    const struct core_id *stay = (const struct core_id *)(const void *)p->stay.data;
    const uint32_t staying = (uint32_t)(p->stay.size / sizeof *stay);
    const uint32_t count = council_invited(c, &p->member, ids, COUNCIL_STAY_MAX);
    json_t *stays = json_array(), *leaves = json_array();
    char name[64];
    for (uint32_t i = 0; i < staying; i++)
        json_array_append_new(stays, json_string(member_name(c->protocol->peer, &stay[i], name)));
    for (uint32_t i = 0; i < count; i++) {
        uint32_t at = 0;
        while (at < staying && !id_equal(&stay[at], &ids[i])) at++;
        if (at == staying) json_array_append_new(leaves, json_string(member_name(c->protocol->peer, &ids[i], name)));
    }
    json_object_set_new(o, "stay", stays);
    json_object_set_new(o, "leave", leaves);
}

static void about_what(const struct council_part *c, json_t *o, const struct council_proposal *p)
{
    char name[64];
    switch (p->act) {
    case COUNCIL_START: about_run(c, o, p->description); break;
    case COUNCIL_CHANGE:
        about_run(c, o, p->description);
        json_object_set_new(o, "run", json_hash(&p->object));  // the new run is known once that one has ended
        break;
    case COUNCIL_END: json_object_set_new(o, "run", json_hash(&p->object)); break;
    case COUNCIL_ADOPT: json_object_set_new(o, "object", json_hash(&p->object)); break;
    case COUNCIL_TAKE: about_invited(c, o, p); __attribute__((fallthrough));
    case COUNCIL_SHUT:
    case COUNCIL_ROLE:
        json_object_set_new(o, "member", json_id(&p->member));
        json_object_set_new(o, "name", json_string(member_name(c->protocol->peer, &p->member, name)));
        break;
    case COUNCIL_DROP:  // its name is added below
    case COUNCIL_HONEST:
    case COUNCIL_BACK:
    case COUNCIL_ROUNDS:
    case COUNCIL_DEADLINE:
    case COUNCIL_VOUCH:
    case COUNCIL_MIRRORS:
    case COUNCIL_REPLACE: break;  // council_public_about reports these
    case COUNCIL_TRUST:
    case COUNCIL_ADMIT:
        json_object_set_new(o, p->act == COUNCIL_TRUST ? "signs" : "sponsor", json_boolean(p->on));
        break;
    }
    if (p->name.size) json_object_set_new(o, "name", json_stringn((const char *)p->name.data, p->name.size));
}

static json_t *voters_json(const struct council_part *c, const struct council_item *item)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < item->count; i++) {
        char name[64];
        const char *vote = item->yes >> i & 1 ? "yes" : item->no >> i & 1 ? "no" : NULL;
        json_array_append_new(list, json_pack("{s:o, s:s, s:s?}", "id", json_id(&item->voters[i]), "name",
                                              council_member_name(c, &item->voters[i], name), "vote", vote));
    }
    return list;
}

json_t *council_item_json(const struct council_part *c, const struct council_item *item)
{
    static const char *const acts[] = {
        [COUNCIL_START] = "start",     [COUNCIL_END] = "end",        [COUNCIL_ADOPT] = "adopt",
        [COUNCIL_TRUST] = "trust",     [COUNCIL_SHUT] = "shut-out",  [COUNCIL_ADMIT] = "admit",
        [COUNCIL_ROLE] = "sponsor",    [COUNCIL_CHANGE] = "change",  [COUNCIL_TAKE] = "unsponsor",
        [COUNCIL_DROP] = "drop",       [COUNCIL_HONEST] = "honest",  [COUNCIL_BACK] = "back",
        [COUNCIL_REPLACE] = "replace", [COUNCIL_ROUNDS] = "rounds",  [COUNCIL_DEADLINE] = "deadline",
        [COUNCIL_VOUCH] = "vouch",     [COUNCIL_MIRRORS] = "mirrors"};
    static const char *const outcomes[] = {"open", "adopted", "refused", "void"};
    char by[64];
    json_t *o = json_pack("{s:o, s:s, s:s, s:s}", "id", json_hash(&item->id), "act", acts[item->what.act], "by",
                          council_member_name(c, &item->author, by), "outcome", outcomes[item->outcome]);
    if (charter_is_public(&c->self->charter))
        council_public_about(c, o, item);
    else
        about_what(c, o, &item->what);
    json_object_set_new(o, "closes", json_time(item->closes_ms / 1000));
    json_object_set_new(o, "yes", json_integer(__builtin_popcountll(item->yes)));
    json_object_set_new(o, "no", json_integer(__builtin_popcountll(item->no)));
    json_object_set_new(o, "voters", voters_json(c, item));
    struct core_id whom;
    char meanwhile[COUNCIL_REMEDY_MAX];
    if (!council_waits_for(c, item, &whom)) return o;
    council_meanwhile(c, item, &whom, meanwhile);
    json_object_set_new(o, "waits_for", json_string(member_name(c->protocol->peer, &whom, by)));
    json_object_set_new(o, "remedy", json_string(meanwhile));
    return o;
}

json_t *council_open_json(const struct council_part *c)
{
    const struct job *now = council_now(c);
    const struct council_item *item;
    json_t *list = json_array();
    for (uint32_t i = 0; now && (item = council_at(now, i)); i++)
        if (!item->closed) json_array_append_new(list, council_item_json(c, item));
    return list;
}
