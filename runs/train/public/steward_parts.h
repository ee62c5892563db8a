// Internals of a public run on a steward, for this folder's files only. steward.c has the design and the chain,
// steward_reports.c the reports and their lists, steward_units.c the work on units, and steward_guests.c the guests;
// steward_differences.c deals with results that differ from a verdict.
#ifndef RUNS_TRAIN_PUBLIC_STEWARD_PARTS_H
#define RUNS_TRAIN_PUBLIC_STEWARD_PARTS_H

#include "runs/train/public/public_round.h"
#include "runs/train/public/steward.h"

enum {
    STEWARD_LISTS_MAX = 3 * PUBLIC_STEWARDS_MAX,  // reported ones, those of a proposal, and decided ones
    SUSPECT_OF_OWNER = 0,
    SUSPECT_OF_SAMPLE = 1,
    SUSPECTS_OF_STEWARDS = 2,
    SUSPECTS_OF_GUESTS = SUSPECTS_OF_STEWARDS + PUBLIC_STEWARDS_MAX,
    SUSPECTS_MAX = SUSPECTS_OF_GUESTS + 8,
};

// A list of the height in progress.
struct held_list {
    struct core_hash root;
    struct core_id source;  // the steward that reported it
    enum { LIST_WANTED, LIST_GOOD, LIST_BAD } state;
    struct public_request get;
    struct public_list list;
};

// The latest that one steward, or this peer, has said.
struct colleague {
    struct public_report report;  // height 0: none; its `bytes` are those below
    uint8_t bytes[PUBLIC_REPORT_LIMIT];
    uint64_t held_round, held;
};

// A guest that is linked to this steward, or has left something with it.
struct visitor {
    struct core_id id;
    bool is_linked, is_idle, has_seal, is_trial;
    struct public_seal seal;
    uint32_t opening_count;
    struct public_opening openings[PUBLIC_LATE_ROUNDS + 1];  // ascending by round
    uint64_t opened;                                         // as in a GUEST_NOTICE
    uint64_t told;                                           // the `news` of its last notice
    uint64_t asked_ms;                                       // from then on, it has asked ..
    uint32_t asks;                                           // .. so often
};

// A counted unit that somebody has doubted outside of the rules' challenges.
struct suspect {
    bool is_due;
    uint64_t round;
    uint32_t unit;
    uint64_t free_ms;  // a guests' slot takes no other one until then
};

struct steward {
    struct job *job;
    struct public_spec spec;
    uint64_t serial;  // of the last request
    uint64_t wake_ms;
    enum core_err err;
    char why[PUBLIC_WHY_SIZE];
    const struct public_request *failing;  // the request that `err` is about
    bool is_approved, is_ended, has_inputs, has_block_key, has_news;
    struct core_hash block_key, mirrors;
    struct public_request inputs;
    struct public_motion motion;

    // ---- the chain, and how far this peer has applied it ----
    bool has_newest, has_head;
    struct public_manifest newest, head, next;
    struct core_hash newest_hash, head_hash;
    struct public_state state;
    struct public_round round;
    enum public_phase phase;  // of the next value to apply; MANIFEST: it closes the round
    uint64_t phase_ms;        // since when
    struct public_request get_state, put_state;
    struct core_hash wanted_state;  // of `get_state`

    // ---- steward_reports.c ----
    struct colleague colleagues[PUBLIC_STEWARDS_MAX];  // by index among the head's stewards
    struct held_list lists[STEWARD_LISTS_MAX];
    uint32_t list_count;
    struct public_request put_list;
    struct core_hash own_list;  // zero: not stored yet
    uint64_t note_ms, noted_held;

    // ---- steward_units.c ----
    struct public_request model, train, sum, updates[PUBLIC_UNITS_MAX], replay;
    bool has_model, has_own_result, has_sum;
    struct public_result own_result;
    uint64_t held;  // the set of units whose update is in the store
    struct public_verdict replayed, owners_result;
    bool has_owners_result;
    uint32_t replays, result_count;
    struct public_verdict results[PUBLIC_VERDICTS_MAX - 1];  // of replays that wait for a verdict, ascending
    struct suspect suspects[SUSPECTS_MAX];

    // ---- steward_differences.c ----
    struct steward_difference differences[PUBLIC_STEWARDS_MAX];
    struct public_request recheck;
    struct public_verdict rechecked;  // the verdict for the unit that it computes again, ..
    bool rechecks;                    // .. while it does
    bool has_rechecked_own_unit;

    // ---- steward_guests.c ----
    struct visitor **visitors;  // ascending by id
    uint32_t visitor_count, visitor_room;
    uint32_t linked, sealed, trials, opened, opened_trials;  // numbers of visitors; the last two in this round
    uint64_t news, told;                                     // counts changes; all visitors know those up to `told`
};

// ---- steward.c ----
const struct public_stewards *steward_colleagues(const struct steward *s);  // of the head, or else the latest known
uint32_t steward_own_index(const struct steward *s);                        // among them; their count: it is none
uint64_t steward_height(const struct steward *s);                           // of the next value to apply
bool steward_is_in_step(const struct steward *s);                           // it has applied all that is decided
bool steward_manifest_at(void *own, uint64_t round, struct public_manifest *out);
void steward_wake(struct steward *s, uint64_t at_ms);
bool steward_is_due(struct steward *s, const struct public_request *request);  // else it wakes when it will be
// Requests the work, with the run and a new serial. `bytes` follow it.
void steward_request(struct steward *s, struct public_request *request, struct public_work *work, struct slice bytes,
                     struct outbox *out);
// Adds the other stewards in `among`, a set of indices, as sources. `first` may be NULL.
void steward_add_sources(const struct steward *s, struct public_work *work, const struct core_id *first,
                         uint64_t among);
// As public_request_ends, and notes a failure for the status.
bool steward_request_ends(struct steward *s, struct public_request *request, const struct public_work_result *result);

// Takes the key for address blocks, if that is one.
void steward_take_block_key(struct steward *s, const struct core_hash *key, struct outbox *out);
// A run that the council has ended before its first step, or before this steward got its inputs, needs only empty
// rounds to take that vote.
bool steward_only_ends(const struct steward *s);

// ---- steward_status.c ----
enum public_delay steward_delay(const struct steward *s);

// ---- steward_differences.c ----
// Notes the stewards whose results in the applied cut, or in their own reports for it, differ from its verdicts.
void steward_find_differences(struct steward *s, const struct public_reports *cut);
// Computes a unit again on the processor if this steward's result differs from its verdict.
void steward_advance_recheck(struct steward *s, struct outbox *out);
void steward_take_recheck(struct steward *s, const struct public_work_result *result);

// ---- steward_reports.c ----
void steward_drop_lists(struct steward *s);
// Gets the lists of the reports, which live until the next event; the others are fetched.
enum consensus_validity steward_find_lists(struct steward *s, const struct public_reports *reports,
                                           struct public_list *lists);
void steward_advance_reports(struct steward *s, bool may_propose, struct outbox *out);
bool steward_has_reported(const struct steward *s);
uint64_t steward_report_due_ms(const struct steward *s);  // UINT64_MAX: there is nothing to decide
void steward_send_notes(struct steward *s, struct outbox *out);
enum core_err steward_take_note(struct steward *s, const struct core_id *from, const struct message_steward_note *note,
                                struct outbox *out);
void steward_take_list_work(struct steward *s, const struct public_work_result *result);

// ---- steward_units.c ----
void steward_begin_units(struct steward *s);
void steward_advance_units(struct steward *s, struct outbox *out);
bool steward_holds_agreed(const struct steward *s);  // all agreed units' updates
bool steward_awaits_own_unit(const struct steward *s);
// Learns from the cut's reports who holds the counted updates.
void steward_note_holders(struct steward *s, const struct public_reports *reports);
// Plans a replay if the run has counted another result; NULL: whichever it has counted.
void steward_suspect(struct steward *s, uint32_t slot, uint64_t round, uint32_t unit,
                     const struct public_result *claimed);
// Keeps the result of a replay for this steward's reports, if there is room.
void steward_keep_result(struct steward *s, const struct public_verdict *result);
void steward_take_unit_work(struct steward *s, const struct public_work_result *result);

// ---- steward_guests.c ----
// Drops the last round's seals, and the openings that nothing waits for.
void steward_clear_visitors(struct steward *s);
uint32_t steward_count_waiting(const struct steward *s);  // as in a report
void steward_free_visitors(struct steward *s);
// This peer's list for the phase, SEALS or OPENINGS. NO_MEMORY.
CORE_MUST_USE enum core_err steward_make_list(const struct steward *s, enum public_phase phase,
                                              struct public_list *list);
uint32_t steward_count_copies(const struct steward *s, uint32_t unit);  // linked guests that have opened it
// Adds guests that have opened the agreed result of the unit as sources. Each steward begins with another one.
void steward_add_copies(const struct steward *s, struct public_work *work, uint32_t unit, uint32_t failures);
enum core_err steward_take_guest_message(struct steward *s, const struct steward_event *e, struct outbox *out);
void steward_guest_gone(struct steward *s, const struct core_id *id);
void steward_tell_guests(struct steward *s, struct outbox *out);

#endif
