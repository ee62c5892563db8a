// Questions that travel: a model that one machine of an owner serves answers on all of them, and others' models answer
// whoever may ask them.
//
//   program --HTTP--> its API --MODEL_ASK--> the serving member: an exchange of its API, as for its own programs
//           <--------         <--MODEL_TELL-- the reply's bytes, in the same dialect
//
// The asking peer needs no file of the model, and the request goes as it came: a path by its number, and the body. Its
// headers stay here. The asking peer chooses what is drawn: the seed, the time and the reply's id. So another machine
// with the same model writes the same text, and goes on when the first one is lost (remote_asking.c).
//
// Names. The owner's machines share theirs: `smollm2` is a model of this peer or, if it has none, of another machine of
// the owner. MACHINE/NAME and MEMBER/NAME are those of one member. A bare name never goes to somebody else's machine.
//
// Who learns what. A member hears of a model only if it may ask it (remote_allowed). Others get the same refusal for a
// model that is served and for one that isn't.
//
//   this peer's models --MODELS_TELL--> members that may ask them: after a change, and after their start
//   a machine of the owner keeps its link, so that a question needs no dial, and its end is noticed at once
//
// Invariants
//   1. Bytes of a question or answer go only between the two members that `asked` and `answered` name.
//   2. Each question has one end: DONE of the API's thread removes it here, GONE of the link there.
//   3. A member has at most REMOTE_OPEN_MAX open questions (the owner's machines more), each with a bounded window.
//   4. Members that aren't the owner's can't use up what his machines need: places in a list, questions, memory.
//   5. Nobody waits for a machine that has lost the question, or whose link passes nothing: after QUIET_MS the asking
//      peer asks for a sign of life (MODEL_READ that allows nothing new).
//
// Files: remote_questions.c has the questions, remote_models.c the models; the API's half is remote_api.h; parcels.h is
// between them. Loop's thread.
#ifndef LLM_NODE_SERVE_REMOTE_REMOTE_QUESTIONS_H
#define LLM_NODE_SERVE_REMOTE_REMOTE_QUESTIONS_H

#include <jansson.h>

#include "core/message.h"
#include "llm/node/serve/remote/model_offers.h"
#include "llm/node/serve/remote/parcels.h"

struct gossip_member;
struct network;
struct own_machines;
struct protocol;
struct remote_talk;
struct runtime;
struct self;
struct serving;
struct session;
struct work_parts;

enum { REMOTE_MEMBERS_MAX = 64, REMOTE_OPEN_MAX = 16, REMOTE_OWN_OPEN_MAX = 64, REMOTE_ALL_OPEN_MAX = 256 };

// What another member lets this peer ask.
struct remote_member {
    struct core_id id;
    char name[64];  // by which its models are called here
    bool own, there;
    uint64_t load;  // answers under way, as it last told
    struct model_offers offers;
};

struct open_question {
    struct open_question *next;
    struct core_id peer;
    uint64_t number;
    uint64_t read;  // bytes of the reply that the asking peer has allowed
    // ---- of a question to others ----
    struct parcel *unsent;  // until there is a link
    struct core_hash text;  // machines with the same hash can go on
    uint64_t look_ms;       // when to give up dialling, or to ask for a sign of life, ..
    uint32_t looks;         // .. and how often that was done without an answer
};

// A member that knows of models here.
struct told_member {
    struct core_id id;
    uint64_t incarnation, tried_ms;
    struct core_hash list;
};

struct remote_questions {
    struct runtime *rt;
    struct protocol *protocol;
    struct network *network;
    const struct self *self;
    const struct own_machines *own;
    struct remote_talk *talks;  // remote_session.c
    uint64_t talk_count;
    const struct serving *serving;  // whose models are asked
    struct api **api;               // points to NULL: there is none
    struct parcels to_api, to_loop;
    struct remote_member *members[REMOTE_MEMBERS_MAX];
    uint32_t member_count;
    struct told_member told[REMOTE_MEMBERS_MAX];
    uint32_t told_count, next_other;  // remote_models.c: tell_all
    struct open_question *asked, *answered;
    const struct api *listed_in;  // the API that has the models' names
    bool changed;                 // .. and whether it lacks some
};

void remote_open(struct remote_questions *all, const struct work_parts *parts, struct serving *serving);
void remote_questions_close(struct remote_questions *all);
struct api_line remote_line(struct remote_questions *all);  // for api_connect
// The API has closed, and with it all questions.
void remote_api_closed(struct remote_questions *all);

// Messages 0x7b to 0x7f. MALFORMED.
CORE_MUST_USE enum core_err remote_message(struct remote_questions *all, const struct core_id *from,
                                           const struct message *m);
void remote_gone(struct remote_questions *all, const struct core_id *peer);
void remote_tick(struct remote_questions *all);
void remote_second(struct remote_questions *all);

// A question of this peer's user to its own API, which may pass it on.
void remote_ask_here(struct remote_questions *all, const struct message *m);
void remote_to_api(struct remote_questions *all, struct parcel *p);  // takes over the parcel, which may be NULL

// ---- remote_session.c ----
// Answers the verbs chat and generate with a model that another machine has. `found` tells what a search in this peer's
// documents gave, or is NULL; taken over.
void remote_session_start(struct remote_questions *all, struct session *s, json_t *found);
void remote_session_take(struct remote_questions *all, uint64_t number, const struct message *m);
void remote_session_second(struct remote_questions *all);

// ---- remote_models.c ----
// May the member ask this model? The owner's machines may ask all, others what `serve --lend-to` lends them.
bool remote_allowed(const struct remote_questions *all, const struct core_id *member, const char *model);
CORE_MUST_USE enum core_err remote_models_told(struct remote_questions *all, const struct core_id *from,
                                               const struct message_models_tell *m);
// The link to the peer is down, maybe with what it was told last.
void remote_models_gone(struct remote_questions *all, const struct core_id *peer);
// Tells members what they may ask, keeps the links to the owner's machines, and gives the API the names.
void remote_models_second(struct remote_questions *all);
// Tells all members that may ask of this peer's models at once. False: call it again, until each has a link or 3 s have
// passed. *since_ms is 0 at first.
bool remote_models_announce(struct remote_questions *all, uint64_t *since_ms);
// Chooses the member for a question, and its offer: the least busy near one. NULL: there is none, and `why` says so by
// name.
const struct remote_member *remote_choose(struct remote_questions *all, const struct parcel *question,
                                          const struct model_offer **offer, char why[PARCEL_WHY]);
// Lets another member this peer ask something? Then its programs need an API.
bool remote_models_any(const struct remote_questions *all);
// Has another member a model of that name, as `smollm2` of the owner's or `anna/smollm2`?
bool remote_models_has(const struct remote_questions *all, const char *name);
// Models of others, in the form of docs/reference/json.md.
json_t *remote_models_json(const struct remote_questions *all);

#endif
