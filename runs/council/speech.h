// Encoding of the council's statements (runs/statement.h) and decisions. docs/specs/run-format.md has the tables.
// Pure; any thread.
#ifndef RUNS_COUNCIL_SPEECH_H
#define RUNS_COUNCIL_SPEECH_H

#include "runs/description.h"
#include "runs/statement.h"
#include "runs/ledger/vote.h"

enum {
    COUNCIL_KIND_NUMBER = 5,  // in runs/description.h
    COUNCIL_LEVEL = 4,        // of gossip/level.h
    COUNCIL_FOUNDERS_MAX = 16,
    COUNCIL_NAME_MAX = 64,
    COUNCIL_STAY_MAX = 96,
    COUNCIL_HONEST_MAX = 4096,      // PUBLIC_PLACES of runs/train/public
    COUNCIL_REPLACEMENTS_MAX = 96,  // ROSTER_REPLACEMENTS_MAX of mesh/identity/roster.h
    COUNCIL_CARD_MAX = 512,
    COUNCIL_VOUCHED_MAX = 64,  // PUBLIC_VOUCHED_MAX of runs/train/public, as the next three
    COUNCIL_ROUNDS_MAX = 1 << 24,
    COUNCIL_DEADLINE_LEAST_MS = 100,
    COUNCIL_DEADLINE_MOST_MS = 86400000,
    COUNCIL_OWNER_MAX = 31,  // bytes of an owner's name
    COUNCIL_VALUE_LIMIT = 16 * 1024,
};

// ---- description: a function of the mesh, so that all first proposers create the same council ----

struct council_spec {
    struct core_hash mesh;
    enum ledger_fault_model model;
    uint32_t turn;  // counts from 1; founders begin a later turn where the present one is stuck for good
    uint32_t founder_count;
    struct core_id founders[COUNCIL_FOUNDERS_MAX];  // the first voters
    bool is_public;                                 // the mesh is public: its seats are the stewards
};

void council_describe(struct writer *w, const struct council_spec *spec, struct core_hash *run);
CORE_MUST_USE enum core_err council_described(struct slice bytes, struct council_spec *spec, struct core_hash *run);

// ---- statements ----

enum council_statement {
    COUNCIL_PROPOSES = 1,
    COUNCIL_VOTES = 2,
    COUNCIL_SIGNS = 3,  // a document that a founder or an heir signed because of a decision, for the member concerned
};

enum council_act {
    COUNCIL_START = 1,  // starts a run, given by its description
    COUNCIL_END = 2,    // ends a run, given by its id
    COUNCIL_ADOPT = 3,  // gives an object of the store a name of the mesh
    // a founder starts or stops signing the council's decisions about members: takes effect without a vote
    COUNCIL_TRUST = 4,
    COUNCIL_SHUT = 5,    // excludes a member
    COUNCIL_ADMIT = 6,   // admits a newcomer: the proposal's author gets an invitation
    COUNCIL_ROLE = 7,    // a member becomes a sponsor
    COUNCIL_CHANGE = 8,  // changes a run's settings: it goes on as another run, whose description names the old one
    COUNCIL_TAKE = 9,    // a sponsor loses that role
    COUNCIL_DROP = 10,   // frees a name of the mesh
    // A public mesh has only START, END and these:
    COUNCIL_HONEST = 11,    // sets the number of honest guests that a run counts on
    COUNCIL_BACK = 12,      // a run goes back to before a round
    COUNCIL_REPLACE = 13,   // the holder of a card takes a steward's seat
    COUNCIL_ROUNDS = 14,    // sets a run's outer steps
    COUNCIL_DEADLINE = 15,  // sets a run's time for seals
    COUNCIL_VOUCH = 16,     // names the owners of guests, or withdraws that
    COUNCIL_MIRRORS = 17,   // sets the web servers from which guests may fetch
};

struct council_proposal {
    enum council_act act;
    uint64_t lasts_ms, made_ms;  // how long voting is open; Unix time of the proposal
    struct core_hash object;     // END, CHANGE, and the acts with a `value`: the run; ADOPT: the object
    uint64_t size;               // ADOPT: size in bytes, ..
    uint8_t what;                // .. and enum inventory_what of the store
    struct slice name;           // ADOPT, DROP: the name; ADMIT: name of the newcomer, for the voters
    struct slice description;    // START, CHANGE
    struct core_id member;       // SHUT, ROLE, TAKE; REPLACE: the steward that leaves
    struct slice stay;           // TAKE: ids of the members that it has invited and that stay
    bool on;                     // TRUST: starts or stops; ADMIT: as a sponsor
    uint64_t value;              // HONEST, ROUNDS, DEADLINE (ms); BACK: the first round that becomes void, from 0
    struct core_id joins;        // REPLACE: the newcomer, ..
    struct slice card;           // .. and its card, which the voters' peers check
    struct slice list;           // VOUCH: vouches, one after the other; MIRRORS: as in core/mirrors.h
};

// A guest, and the name by which the stewards know its owner; empty: they no longer vouch for it.
struct council_vouch {
    struct core_id guest;
    struct slice owner;
};
void council_vouch_write(struct writer *w, const struct council_vouch *vouch);
bool council_vouch_next(struct reader *list, struct council_vouch *vouch);  // false: the list has ended or is invalid

static inline bool council_is_about_mesh(enum council_act act)
{
    return act == COUNCIL_REPLACE || act == COUNCIL_VOUCH || act == COUNCIL_MIRRORS;
}

// Does it need a founder's signature?
static inline bool council_is_about_members(enum council_act act)
{
    return act == COUNCIL_SHUT || act == COUNCIL_ADMIT || act == COUNCIL_ROLE || act == COUNCIL_TAKE;
}

enum { COUNCIL_LASTS_MIN_MS = 1000 };
#define COUNCIL_LASTS_MAX_MS (UINT64_C(30) * 86400 * 1000)

// Writes the body of a COUNCIL_PROPOSES statement.
void council_proposal_write(struct writer *w, const struct council_proposal *p);
// MALFORMED: no honest member would propose this.
CORE_MUST_USE enum core_err council_proposal_read(struct slice body, struct council_proposal *p);

// The body of a COUNCIL_VOTES statement; its place is the height at which the proposal was opened. Only a member's
// latest vote counts.
struct council_vote {
    bool yes;
    uint64_t said_ms;  // Unix time
};
void council_vote_write(struct writer *w, const struct council_vote *v);
CORE_MUST_USE enum core_err council_vote_read(struct slice body, struct council_vote *v);

// The body of a COUNCIL_SIGNS statement is a certificate (ROLE, TAKE), or an invitation that only the proposal's author
// can read (ADMIT), or a steward's signature of the replacement (REPLACE, mesh/identity/roster.h).
// Its place is the height at which the proposal was opened.

// ---- decided values ----

enum council_value_kind {
    COUNCIL_SEATS = 1,  // voters from the next height on
    COUNCIL_OPENS = 2,  // a proposal, and the end of its voting time
    COUNCIL_CLOSES = 3,
};

struct council_value {
    enum council_value_kind kind;
    uint64_t height;
    uint32_t count;                            // number of seats (SEATS) or votes (CLOSES)
    struct core_id seats[LEDGER_MEMBERS_MAX];  // SEATS: ascending
    struct slice statement;                    // OPENS: the author's statement
    uint64_t closes_ms;                        // OPENS
    uint64_t opened;                           // CLOSES: height at which the proposal was opened
    bool late;                                 // CLOSES: the voting time is over
    struct slice votes[LEDGER_MEMBERS_MAX];    // CLOSES: statements, ascending by author
};

void council_value_write(struct writer *w, const struct council_value *v);
// Checks the form only, not the statements. False: it isn't a value.
bool council_value_read(struct slice bytes, struct council_value *v);

#endif
