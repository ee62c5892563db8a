// Effects of pure state machines: a machine takes an event and writes effects into an outbox. The loop (`node/`) or the
// simulator performs them in order, then resets the outbox.
//
// Order is the contract: an EFFECT_PERSIST is durable before any later effect of the same outbox is performed. If it
// fails (a full disk), the loop drops the rest of that outbox and reports the failure to the machine as an event.
#ifndef CORE_EFFECT_H
#define CORE_EFFECT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/arena.h"
#include "core/message.h"

// Topics of broadcasts. A payload is a canonical signed object of the module in brackets.
enum cast_topic {
    TOPIC_MEMBER = 1,      // a member's record (gossip/members)
    TOPIC_SUSPICION = 2,   // accusations of one member (gossip/monitor)
    TOPIC_REVOCATION = 3,  // mesh/certificate
    TOPIC_RUN = 4,         // a training run's description in the form of 0.1
    TOPIC_ENTER = 5,       // a peer asks to train, or says it leaves (runs/run_requests)
    TOPIC_COMMIT = 6,      // a member's statement to its training run: a commit
    // 7 and 8 are retired: don't reuse them
    TOPIC_RUN_COMMAND = 9,     // pause, resume, cancel (runs/run_requests)
    TOPIC_NEWCOMERS = 10,      // several members' records (gossip/newcomers)
    TOPIC_EVIDENCE = 11,       // proof that a member of a run signed two statements for one position
    TOPIC_JOB = 12,            // a job's description (runs/description)
    TOPIC_STATEMENT = 13,      // a member's statement to its job (runs/statement)
    TOPIC_INVENTORY = 14,      // a member's inventory: objects that it stores, and objects that the mesh should keep
    TOPIC_HEIRS = 15,          // members that may admit newcomers once the founder is lost (mesh/heirs)
    TOPIC_APP = 16,            // a message that a program publishes (node/app_message)
    TOPIC_FORGET = 17,         // notices that take departed members off the lists (gossip/forget)
    TOPIC_HEALTH = 18,         // a member's problems (node/inspect/report)
    TOPIC_JOB_BOARD = 19,      // in a cluster, the jobs of ranks that a member has started (node/job/board.h)
    TOPIC_OTHER_RELEASE = 20,  // the id of a member that answers in another wire version (gossip/gossip_release.c)
    TOPIC_COUNT
};

enum effect_kind {
    EFFECT_SEND,     // send `message` to peer `to`; without a link, dial it first
    EFFECT_CAST,     // broadcast `payload` under `topic` (a job's machine writes it, gossip performs it)
    EFFECT_DELIVER,  // a broadcast arrived: `payload` from `origin` under `topic` (gossip writes it)
    EFFECT_DIAL,     // open a link to peer `to` at `payload` (addresses as in its member record)
    EFFECT_HANGUP,   // close the link to `to`
    EFFECT_MEMBER,   // the state, record or link of member `to` changed
    EFFECT_PERSIST,  // write `payload` durably; `kind_of` is the owner's number for it
    EFFECT_WORK,  // heavy work for a worker thread: `kind_of` and `payload` (a struct of the owner); its result comes
                  // as an event
    EFFECT_KEEP,  // the mesh's store should keep an object of a job: `payload` is a struct keep_request
};

// How long the store keeps the object. Nobody has to cancel the request.
enum keep_until {
    KEEP_UNTIL_ENDED = 1,  // until the job ends
    KEEP_UNTIL_REMOVED,    // after the job's end too, until its owner removes it
};

struct keep_request {
    struct core_hash job, object;
    uint64_t size;  // bytes of the object; 0: unknown
    enum keep_until until;
};

struct effect {
    enum effect_kind kind;
    struct core_id to;       // peer, member or origin
    uint32_t kind_of;        // topic, or the owner's number
    struct slice payload;    // in the outbox's arena
    struct message message;  // EFFECT_SEND; its views lie in the outbox's arena
};

// Fixed size, one thread. A full outbox drops and counts further effects. Every protocol repairs a lost message; a
// PERSIST, WORK or KEEP that doesn't fit is a programmer's error (size the outbox for one step).
struct outbox {
    struct arena arena;
    struct effect *effects;
    size_t count;
    size_t capacity;
    uint64_t dropped;
};

CORE_MUST_USE enum core_err outbox_open(struct outbox *o, size_t effects, size_t bytes);
void outbox_close(struct outbox *o);
void outbox_reset(struct outbox *o);

// Each function copies its arguments into the outbox's arena.
void outbox_send(struct outbox *o, const struct core_id *to, const struct message *m);
void outbox_cast(struct outbox *o, enum cast_topic topic, struct slice payload);
void outbox_deliver(struct outbox *o, const struct core_id *origin, enum cast_topic topic, struct slice payload);
void outbox_dial(struct outbox *o, const struct core_id *to, struct slice addresses);
void outbox_hangup(struct outbox *o, const struct core_id *to);
void outbox_member(struct outbox *o, const struct core_id *member);
void outbox_persist(struct outbox *o, uint32_t kind_of, struct slice payload);
void outbox_work(struct outbox *o, uint32_t kind_of, const void *args, size_t size);
void outbox_keep(struct outbox *o, const struct keep_request *request);

// Deep copy of a message's views into `a`; false when the arena is full.
bool message_copy(struct arena *a, struct message *to, const struct message *from);

#endif
