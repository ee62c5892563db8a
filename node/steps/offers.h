// Offers: files that stay with their owner, and that named members may compute on (docs/tables.md). An offer is a shard
// that never moves: steps over it are pinned (sched/steps/steps.h). Loop's thread.
//
//   offers.c          the holder's half: its offers, on disk and as verbs, and who may run what
//   offer_log.c       the holder's signed log of others' code
//   offer_inquiry.c   the analyst's half: who offers what to this peer
//   offer_holders.c   the holders of a program's collection of offers
//
//   analyst                                holder
//   OFFERS_ASK, for each collection  ---->
//                                    <----  OFFERS_TELL, also unasked after a change, and at its start
//   a step, with the name and version ---->  checks key and version, syncs new code to the log, and runs it
//
// Invariants
//   1. Code sees an offer, or a shard made from one, only for a member whose key the offer names, only while the files
//      have the version that the order names, and only after the log has that code on disk.
//   2. Such a shard is never served to a pull, and is freed when the offer ends.
//   3. A member that has told this peer of an offer counts as its holder until it tells otherwise, or is forgotten.
//
//   HOME/offers/NAME/offer       JSON: the path, the files' names, the members' keys, the salt and the version
//   HOME/offers/NAME/log         a line of JSON, and a line with this peer's signature of it
//   HOME/offers/NAME/code/HASH   the parts of logged code
//   HOME/offered                 for each member that offers something to this peer: its id | u32 size | its list
#ifndef NODE_STEPS_OFFERS_H
#define NODE_STEPS_OFFERS_H

#include <jansson.h>

#include "client/frame.h"
#include "client/mycel.h"
#include "sched/steps/steps.h"
#include "node/compute/worker.h"
#include "node/steps/kind.h"
#include "node/steps/offer_list.h"

struct app;
struct session;
struct stepping;

enum { OFFER_MEMBERS_MAX = 256, OFFER_HOLDERS_MAX = 96, OFFER_TEXT_SIZE = 600 };
enum { OFFER_CODE_PARTS = 3 + STEP_INPUTS_MAX };  // of struct step_code

struct offer {
    char name[OFFER_NAME_SIZE];
    uint32_t slot;                // its index in struct offers
    json_t *about;                // as on disk
    struct offered_files *files;  // NULL: they are `unopened`
    enum offer_state unopened;
    bool lasts;  // this peer could open them itself when they were offered
    uint64_t bytes, version;
    struct offer_log *log;
    uint32_t quota, member_count;
    struct core_id members[OFFER_MEMBERS_MAX];
};

struct offers {
    // ---- offers.c ----
    struct offer *slots[OFFERS_MAX];
    // ---- offer_log.c ----
    struct offer_log *logs;
    struct worker writer;
    // ---- offer_inquiry.c ----
    struct contact *contacts;
    struct inquiry *inquiries;
    uint64_t inquiry_ms;  // when they are due
    bool unsaved;
};

// ---- offers.c ----
void offers_start(struct stepping *all);
void offers_close(struct stepping *all);
bool offers_name(const struct stepping *all, const struct core_id *member);  // does any offer name it?
void offers_list(const struct stepping *all, const struct core_id *member, struct offer_list *list);
// The offer that the member may use in this version. NULL: `why` says why not, after this peer's name.
struct offer *offers_admit(const struct stepping *all, const struct core_id *member, const char *name, uint64_t version,
                           const char **why);
json_t *offers_json(const struct stepping *all);
json_t *offer_version_json(uint64_t version);
void verb_offer_add(void *stepping, struct session *s);
void verb_offer_remove(void *stepping, struct session *s);

// ---- offer_log.c ----
struct logged_code {
    uint32_t count;
    struct slice parts[OFFER_CODE_PARTS];  // the source is the first
    struct core_hash hashes[OFFER_CODE_PARTS];
};
enum log_state { LOG_SYNCED, LOG_WRITING, LOG_FAILED };

// It lasts until the peer's end. `anew`: no work uses it, so the owner may have deleted it. NULL: no memory.
struct offer_log *offer_log_open(struct stepping *all, const char *name, bool anew);
bool offer_log_is_damaged(const struct offer_log *log);
// Finds the member's entry for the code, or begins to write one. Returns why it is refused; NULL: it isn't.
const char *offer_log_enter(struct offer_log *log, const struct core_id *member, const struct logged_code *code,
                            uint32_t quota, uint32_t *entry);
enum log_state offer_log_state(const struct offer_log *log, uint32_t entry);
void offer_log_count(struct offer_log *log, uint32_t entry, uint32_t calls, uint64_t bytes);
void offer_logs_second(struct stepping *all);
void offer_logs_stop(struct stepping *all);
void offer_logs_close(struct stepping *all);
void verb_offer_log(void *stepping, struct session *s);

// ---- offer_inquiry.c ----
// The end of an inquiry. `context` is freed afterwards.
typedef void inquiry_end(struct stepping *all, uint64_t inquiry, void *context);

// Asks these members, or with none all, for their lists. Takes over `context`, which is malloc'd. False: no memory.
bool inquiry_begin(struct stepping *all, const struct core_id *members, uint32_t count, inquiry_end *end,
                   void *context);
// The list that the member has told last; OFFER_ABSENT unless it has answered the inquiry, which is the return value.
bool inquiry_result(const struct stepping *all, uint64_t inquiry, const struct core_id *member,
                    struct offer_list *list);
void inquiries_announce(struct stepping *all, const struct offer *o);  // its members are to hear of a change
CORE_MUST_USE enum core_err inquiries_message(struct stepping *all, const struct core_id *from,
                                              const struct message *m);
void inquiries_start(struct stepping *all);
void inquiries_turn(struct stepping *all);
void inquiries_second(struct stepping *all);
void inquiries_close(struct stepping *all);
void verb_offers(void *stepping, struct session *s);

// ---- offer_holders.c ----
// Shared by a collection of offers, those that are made from it, and their steps.
struct holders {
    uint32_t users, count;
    bool allows_missing;
    char name[OFFER_NAME_SIZE];
    struct core_id ids[OFFER_HOLDERS_MAX];
    struct core_id present[OFFER_HOLDERS_MAX];  // the same, with zeros for those that were lost
    uint64_t versions[OFFER_HOLDERS_MAX];
};

void holders_open(void *stepping, struct app *app, const struct client_frame *f);
struct holders *holders_hold(struct holders *h);  // NULL is fine for both
void holders_release(struct holders *h);
bool holders_have(const struct holders *h, const struct core_id *member);
// Pins the step to them. Returns what is wrong; NULL: nothing.
const char *holders_pin(const struct holders *h, struct steps_step *step);
// Why the holder of an effect's shard didn't count, to follow its name.
void holders_why(const struct steps_effect *e, char why[STEPS_WHY_SIZE]);
// The error of a step that has ended for want of a holder.
enum mycel_error holders_explain(const struct stepping *all, const struct holders *h, const struct steps_effect *e,
                                 char text[OFFER_TEXT_SIZE]);

#endif
