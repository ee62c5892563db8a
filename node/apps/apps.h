// Messages between programs: published ones for all who subscribed to their topic, and requests to one member's
// programs. Programs are apps (node/control/app.h), which speak frames with this peer; members speak TOPIC_APP, APP_ASK
// and APP_TELL.
//
//   publish    app --PUBLISH--> its peer --broadcast--> all members --MESSAGE--> apps that subscribed, also here
//   request    app --REQUEST--> its peer --APP_ASK--> the member --MESSAGE--> one app that subscribed with requests
//              app <--ANSWER--- its peer <--APP_TELL- the member <--REPLY---- that app
//              an app that cancels, or ends, lets its peer send the member an APP_TELL with CANCELLED
//
// An app gets messages only while it has credits left (frame RECEIVE). Others wait here, 4 MiB for each app: of
// published ones the oldest then go, and requests are refused. The app learns of the loss before its next message.
//
// Invariants
//   1. A request has one answer: `asked` goes with it, with the app's cancel or end, and with the link that carried it.
//      Without a link it stays here, unsent, while the member is dialled again and again: until the member is dead or
//      the request's time is over. Links stay open while they have requests.
//   2. An app's reply goes to the request's sender once: `served` goes with it, with the app's end, with the sender's
//      cancel, or after the request's time.
//   3. Nothing is kept for apps that ended, and nothing on disk.
//
// Files: subscriptions.c has the apps' topics and queues, publish.c published messages, requests.c requests. Loop's
// thread.
#ifndef NODE_APPS_APPS_H
#define NODE_APPS_APPS_H

#include <stdbool.h>
#include <stdint.h>

#include "client/frame.h"
#include "core/message.h"
#include "core/sign.h"
#include "gossip/bucket.h"
#include "node/app_message.h"
#include "node/control/app.h"

enum {
    APPS_TOPICS_MAX = 256,         // subscriptions of an app
    APPS_QUEUE_BYTES = 4 << 20,    // waiting published messages of an app
    APPS_OPEN_MAX = 16,            // open requests to one member, and from one
    APPS_REQUEST_BYTES = 4 << 20,  // of a request, and of its answer
    APPS_MESSAGES_A_SECOND = 50,   // published by a member ..
    APPS_BYTES_A_SECOND = 64 << 10,
    APPS_PUBLISHERS = 1024,  // members whose latest serials are known
};

struct work_parts;

// ---- subscriptions.c ----

struct subscription {
    struct subscription *next;
    bool requests;
    bool below;  // all topics that begin with `topic`: it ended with '*'
    uint32_t size;
    char topic[APP_TOPIC_MAX + 1];
};

// A message that waits for its app's next credit.
struct waiting_message {
    struct waiting_message *next;
    uint64_t request;  // 0: published
    struct core_id from;
    uint32_t topic_size;
    size_t size;
    uint8_t bytes[];  // topic, data
};

struct subscriber {
    struct subscriber *next;
    uint64_t app;  // its serial
    struct subscription *topics;
    uint32_t topic_count;
    struct waiting_message *first, *last;
    uint64_t waiting_bytes;
    uint64_t lost;  // published messages that were dropped since it was last told so
    uint32_t credits;
    uint32_t open;  // requests that it hasn't answered
};

// ---- requests.c ----

// A request of an app here.
struct asked_request {
    struct asked_request *next;
    uint64_t number;
    uint64_t app, call;
    struct core_id to;
    uint64_t until_ms;
    uint8_t *unsent;  // a copy of its data while it waits for a link; NULL: it was sent
    size_t size;
    char topic[APP_TOPIC_MAX + 1];
};

// A request that an app here works on.
struct served_request {
    struct served_request *next;
    uint64_t id;  // for the app
    uint64_t app;
    struct core_id from;
    uint64_t number;  // for the member that asks
    uint64_t until_ms;
    bool lost;  // the link to that member ended since
};

// The latest 64 serials of a member's published messages.
struct publisher {
    struct core_id id;
    uint64_t highest, seen;  // bit n: highest - n came
    uint64_t used_ms;
};

struct apps {
    const struct work_parts *parts;
    struct subscriber *subscribers;
    struct asked_request *asked;
    struct served_request *served;
    uint64_t numbers;  // the last one given to a request of either kind; the first is drawn, so that none comes again
    uint64_t published;
    struct bucket messages, bytes;  // limit what this peer publishes
    struct publisher *publishers;
    uint32_t publisher_count;
};

void apps_subscribe(struct apps *all, struct app *app, const struct client_frame *f);
void apps_receive(struct apps *all, struct app *app, const struct client_frame *f);
// Hands a message to the subscriber, or lets it wait. False: there is no room for a request, or the subscriber is
// a rank and the sender no host of its job.
bool apps_deliver(struct apps *all, struct subscriber *s, uint64_t request, const struct core_id *from,
                  struct slice topic, struct slice data);
// Removes a request that still waits for the subscriber.
void apps_withdraw(struct subscriber *s, uint64_t request);
bool apps_takes(const struct subscriber *s, struct slice topic, bool requests);
struct subscriber *apps_subscriber(struct apps *all, uint64_t app);
void apps_unsubscribe(struct apps *all, uint64_t app);

void apps_publish(struct apps *all, struct app *app, const struct client_frame *f);
void apps_hear(struct apps *all, struct slice payload);  // a broadcast of another member

void apps_request(struct apps *all, struct app *app, const struct client_frame *f);
void apps_reply(struct apps *all, struct app *app, const struct client_frame *f);
void apps_cancel(struct apps *all, uint64_t app, uint64_t call);  // call 0: all of the app, which has ended
// APP_ASK and APP_TELL. MALFORMED.
CORE_MUST_USE enum core_err apps_message(struct apps *all, const struct core_id *from, const struct message *m);
void apps_member_gone(struct apps *all, const struct core_id *member);
void apps_tick(struct apps *all);  // sends requests whose link is up
uint64_t apps_next_ms(const struct apps *all);
void apps_second(struct apps *all);
void apps_close(struct apps *all);

#endif
