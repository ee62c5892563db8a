// The mesh's council: members propose and vote, and a majority decides for all. A kind of job with one chain for the
// whole mesh and without work. Its design is at the top of council.c. Pure; one thread.
#ifndef RUNS_COUNCIL_COUNCIL_H
#define RUNS_COUNCIL_COUNCIL_H

#include "runs/council/speech.h"
#include "runs/peer.h"

extern const struct job_kind council_kind;

enum council_outcome {
    COUNCIL_OPEN,
    COUNCIL_ADOPTED,
    COUNCIL_REFUSED,  // it closed without a majority of yes votes
    // adopted, but the name was taken meanwhile, or no founder signs the decision any more, or it doesn't fit the seats
    COUNCIL_VOID,
};

// An opened proposal, as this peer knows it.
struct council_item {
    struct core_hash id;  // hash of its statement
    struct core_id author;
    struct council_proposal what;  // views that live as long as the job
    uint64_t opened, closed;       // heights; 0: not closed
    uint64_t closes_ms;            // Unix time
    enum council_outcome outcome;
    uint32_t count;  // number of members that may vote
    struct core_id voters[LEDGER_MEMBERS_MAX];
    uint64_t yes, no;  // sets of voters: as heard so far, final once it is closed
    uint64_t said_ms[LEDGER_MEMBERS_MAX];
    struct slice votes[LEDGER_MEMBERS_MAX];  // malloc'd statements, while it is open
    struct slice statement;                  // malloc'd
    // malloc'd: the body of a COUNCIL_SIGNS statement for this peer, once it has arrived
    struct slice paper;
    // ---- in a public council ----
    bool is_misfit;        // START: the run is another mesh's, or its stewards weren't the seats at the opening
    struct core_hash run;  // START
    uint64_t signers;      // REPLACE: the set of voters that have sent a signature; nobody has checked these
    struct core_sig signatures[COUNCIL_FOUNDERS_MAX];
};

// The council in force: the latest turn that has decided anything, else the first turn. NULL: there is none yet.
const struct job *council_of(const struct peer *peer);
// The index-th proposal, oldest first; NULL: there are fewer. `job` is of council_kind.
const struct council_item *council_at(const struct job *job, uint32_t index);
// The first returns the proposal that freed an adopted name again, the second the one that a name refers to at present.
// NULL: none.
const struct council_item *council_dropped(const struct job *job, const struct council_item *adopted);
const struct council_item *council_named(const struct job *job, struct slice name);
// Does this founder, or with NULL any founder, sign decisions about members (COUNCIL_TRUST)?
bool council_trusted(const struct job *job, const struct core_id *founder);
// The turn of the council that this job is (speech.h).
uint32_t council_turn(const struct job *job);
// Number of proposals that wait to be opened.
uint32_t council_waiting(const struct job *job);
// Would another proposal of this author wait until one of its open ones is decided? In a public mesh, proposals to end
// a run count apart from all others, here and for council_is_spent.
bool council_is_busy_with(const struct job *job, const struct core_id *author, enum council_act act);
// The limit of waiting proposals that another one of this author would exceed; 0: there is room.
uint32_t council_waiting_limit(const struct job *job, const struct core_id *author);

// ---- the council of a public mesh (stewards.c) ----

// An adopted proposal that steers a public run.
struct council_motion {
    enum council_act act;          // none of START and MIRRORS
    uint64_t serial;               // the height at which it closed
    uint64_t value;                // as in the proposal
    struct core_id leaves, joins;  // REPLACE
};

bool council_is_public(const struct job *job);
// Have the stewards adopted the run? `serial` may be NULL; it gets the height at which the run's START closed.
bool council_approves(const struct job *job, const struct core_hash *run, uint64_t *serial);
// Gets the first motion for an adopted run whose serial is above `serial`: a proposal that names the run, or a
// replacement that closed after the run's START was opened, or a vouch. All vouches before the run's adoption are one
// motion with the serial of that. `acts` has a bit for each act that is wanted. False: there is none.
bool council_motion_after(const struct job *job, const struct core_hash *run, uint64_t serial, uint32_t acts,
                          struct council_motion *out);
// Gets the vouches that hold after that height, ascending by guest, and returns their number. Their names live as long
// as the job.
uint32_t council_vouches(const struct job *job, uint64_t height, struct council_vouch out[COUNCIL_VOUCHED_MAX]);
uint32_t council_vouched_owners(const struct job *job);                      // those of all vouches. `job` may be NULL
struct slice council_mirrors(const struct job *job);                         // of the last adopted proposal
bool council_has_ended(const struct job *job, const struct core_hash *run);  // an END of it is adopted
// Have the stewards refused this run, so that no proposal to start it is open or adopted?
bool council_has_refused(const struct job *job, const struct core_hash *run);
// The adopted replacement with this number, counted from 1 in the order of closing. Its voters are the stewards before
// it. NULL: there are fewer.
const struct council_item *council_replacement(const struct job *job, uint32_t number);
// A run's electorate follows the replacements one round at a time, and one that waits for its turn doesn't follow at
// all. Have the first `in_force` replacements left it without a quorum of stewards, so that it can never go on?
bool council_has_stranded(const struct job *job, const struct job *run, uint32_t in_force);
// Has this author used up the COUNCIL_DAILY_MAX proposals that it may open within a day?
enum { COUNCIL_DAILY_MAX = 64 };
bool council_is_spent(const struct job *job, const struct core_id *author, enum council_act act, uint64_t unix_ms);

#endif
