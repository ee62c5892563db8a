// This peer's part in the mesh's council (runs/council): creates it if there is none, carries out decisions, and
// reports them. Loop's thread.
#ifndef NODE_COUNCIL_COUNCIL_H
#define NODE_COUNCIL_COUNCIL_H

#include <jansson.h>

#include "runs/council/council.h"
#include "mesh/identity/heirs.h"
#include "mesh/identity/invitation.h"

struct charter;
struct checks;
struct session;
struct work_parts;

enum { COUNCIL_BEGUN_MAX = 16, COUNCIL_SHUT_MAX = 64, COUNCIL_REMEDY_MAX = 512 };

// A member excluded by this peer alone.
struct council_shut_out {
    struct core_id id;
    uint64_t at_s;
};

struct council_part {
    const struct work_parts *parts;
    struct runtime *rt;
    struct self *self;
    struct protocol *protocol;
    struct runs *runs;
    struct keeper *keeper;
    struct network *network;
    struct members_file *members;
    struct {
        uint32_t adopted;                       // number of adopted proposals when signing last began
        uint32_t left;                          // number of them still to be checked
        uint64_t again_ms;                      // next time to repeat all documents
    } signing;                                  // documents signed by this founder (council_members.c)
    uint32_t roles;                             // number of role changes applied by this peer (council_members.c)
    struct core_hash begun[COUNCIL_BEGUN_MAX];  // proposals whose run this peer has started (council_runs.c); a ring
    uint32_t begun_count;
    struct heirs heirs;  // council_heirs.c
    uint64_t heirs_deal_ms, heirs_saved_ms;
    struct {
        struct council_shut_out items[COUNCIL_SHUT_MAX];
        uint32_t count, said;  // `said`: number announced since again_ms was set
        uint64_t again_ms;
    } shut;  // council_shut.c
    struct {
        uint64_t sign_ms;  // next time to send this steward's signature
        uint64_t drop_ms;  // time to drop replaced stewards from the members; 0: there are none
    } roster;              // council_roster.c
};

// Does this description of a council belong to that mesh?
bool council_is_ours(const struct charter *charter, const struct council_spec *spec);
// The council in force: the latest turn that has decided anything, else the first turn. NULL: there is none yet.
const struct job *council_now(const struct council_part *c);
// The same, created if there is none; `anew`: its next turn. Errors of peer_run_start; REFUSED: `anew`, but this peer
// isn't a founder, or the present turn's members are available.
CORE_MUST_USE enum core_err council_begin(const struct council_part *c, bool anew, struct core_hash *run);
// Makes a statement of this peer; `id` receives the proposal's id.
CORE_MUST_USE enum core_err council_speak(const struct council_part *c, const struct core_hash *run,
                                          const struct council_proposal *p, struct core_hash *id);

// Call it once a second: carries out recently adopted proposals, if that isn't done yet.
void council_tick(struct council_part *c);
// True: it was adopted recently.
bool council_is_fresh(const struct council_item *item);
// An adopted newcomer can still be invited: also if that had to wait until the lost founder's heirs took over.
bool council_admits_still(const struct council_item *item);

// ---- council_members.c ----
void council_members_tick(struct council_part *c, const struct job *now);
// Finds the members invited by this sponsor, as far as this peer knows: writes at most `max` ids, returns their number.
uint32_t council_invited(const struct council_part *c, const struct core_id *sponsor, struct core_id *ids,
                         uint32_t max);
// Gets the token for the newcomer whom this peer has proposed to admit; false: there is none yet, or it isn't valid any
// more. The token is secret.
bool council_invitation(const struct council_part *c, const struct council_item *item, char out[INVITATION_TEXT_MAX]);

// Has the council made the member a sponsor, while its certificate doesn't say so yet?
bool council_role_is_due(const struct council_part *c, const struct council_item *item);

// ---- council_heirs.c ----
void council_heirs_start(struct council_part *c);
void council_heirs_hear(struct council_part *c, enum cast_topic topic, struct slice payload);
void council_heirs_tick(struct council_part *c);
// Finds the heir that invites newcomers in place of the lost founder: the first present one. False: she isn't lost, or
// no heir is there.
bool council_heir_there(const struct council_part *c, struct core_id *heir);
const char *council_heirs_text(const struct council_part *c, char *out, size_t size);  // "ben, cleo"; "": none

// ---- council_shut.c ----
void council_shut_start(struct council_part *c);
void council_shut_tick(struct council_part *c);

// ---- council_founder.c ----
// Names the members that must be present before the decision, or the adopted proposal, takes effect; false: none.
bool council_waits_for(const struct council_part *c, const struct council_item *item, struct core_id *whom);
// What the members can do while a decision waits for `whom`; "": only wait.
void council_meanwhile(const struct council_part *c, const struct council_item *item, const struct core_id *whom,
                       char out[COUNCIL_REMEDY_MAX]);
// For `doctor`: could others still join without the founder's machine?
void council_checks(const struct council_part *c, struct checks *checks);

// ---- council_public.c ----
void council_public_tick(struct council_part *c);
// Why this peer would never carry out a proposal, which only a lying steward makes; NULL: it is sound.
const char *council_public_fault(const struct council_part *c, const struct council_item *item);
void council_public_about(const struct council_part *c, json_t *o, const struct council_item *item);
const char *council_member_name(const struct council_part *c, const struct core_id *id, char out[64]);
// Fails the session on a replaced steward. A guest's verbs are refused earlier (node/control/verbs_public.h).
bool council_has_seat(const struct council_part *c, struct session *s);
void council_fail_public(struct session *s, const char *what);  // a public mesh has no `what`
// Reads the rest of a proposal whose act is set; fails the session otherwise.
bool council_public_read(struct council_part *c, struct session *s, struct council_proposal *p);
// REFUSED: this peer has no seat, or it changes a run; MALFORMED: it is no public run; LIMIT: too many proposals.
CORE_MUST_USE enum core_err council_public_may_start(const struct council_part *c, const struct council_proposal *p);

// ---- council_guests.c: vouches and mirrors ----
// As council_public_read, for these two acts.
bool council_guests_read(const struct council_part *c, struct session *s, struct council_proposal *p);
void council_guests_about(json_t *o, const struct council_proposal *p);

// ---- council_roster.c ----
void council_roster_tick(struct council_part *c, const struct job *now);
// The run for whose progress this steward waits before it signs an adopted replacement; NULL: none.
const struct job *council_roster_awaits(const struct council_part *c, const struct council_item *item);
void council_roster_offer(const struct council_part *c, const struct core_id *to);
// Puts the new replacements of a history in force. Errors of roster_apply; REFUSED: the mesh isn't public.
CORE_MUST_USE enum core_err council_roster_take(struct council_part *c, struct slice history);
void council_roster_checks(const struct council_part *c, struct checks *checks);

// ---- council_runs.c ----
// Begins a run on this peer, unless it has the run or has removed it.
void council_run_join(const struct council_part *c, const struct core_hash *run, struct slice description);
void council_run_start(const struct council_part *c, struct slice description);
void council_run_end(const struct council_part *c, const struct core_hash *run);
bool council_ends(const struct council_part *c, const struct core_hash *run);  // true: the council has decided that
// The run ends, and the member that proposed the change starts the run that replaces it.
void council_run_change(struct council_part *c, const struct council_item *item);

// ---- reports (docs/reference/json.md) ----
void verb_council_propose(struct council_part *c, struct session *s);
void verb_council_vote(struct council_part *c, struct session *s);
void verb_council_ls(struct council_part *c, struct session *s);
void verb_council_heirs(struct council_part *c, struct session *s);
void verb_council_shut_out(struct council_part *c, struct session *s);
json_t *council_item_json(const struct council_part *c, const struct council_item *item);
// The open proposals.
json_t *council_open_json(const struct council_part *c);
json_t *council_heirs_json(const struct council_part *c);

#endif
