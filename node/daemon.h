// The running peer: all of its parts in one struct, for the code that composes them: start.c starts the peer, loop.c
// runs the event loop, effects.c performs effects, receive.c dispatches incoming messages, and reports describe all
// parts at once. Code that needs one part includes that part's header instead and receives a pointer to it.
//
// Each part has pointers to the other parts that it uses; start.c sets them when it opens the part. Everything here
// belongs to the loop's thread, unless a part's header says otherwise.
#ifndef NODE_DAEMON_H
#define NODE_DAEMON_H

#include "node/blobs.h"
#include "node/borrowers.h"
#include "node/store/catalog.h"
#include "node/compute/devices.h"
#include "node/control/control_server.h"
#include "node/control/ping.h"
#include "node/control/verbs.h"
#include "node/net/discovery.h"
#include "node/doctor/dialback.h"
#include "node/driver.h"
#include "node/home/events_log.h"
#include "node/vote_handover.h"
#include "node/net/bulk_inbox.h"
#include "node/store/keeper.h"
#include "node/host_share.h"
#include "node/lending.h"
#include "node/look/http.h"
#include "node/look/map.h"
#include "node/home/members_file.h"
#include "node/net/network.h"
#include "node/protocol.h"
#include "node/net/outside.h"
#include "node/own_machines.h"
#include "node/net/reachability.h"
#include "node/rest_control.h"
#include "node/runtime.h"
#include "node/home/self.h"
#include "node/store/shared_store.h"
#include "node/store/transfers.h"
#include "node/parts.h"

struct node {
    struct runtime rt;
    struct self self;
    struct node_options options;  // the owner's options, and what was derived from them
    struct protocol protocol;
    bool performing;  // inside node_perform

    // ---- network ----
    struct network network;
    struct discovery discovery;
    struct outside outside;
    struct reachability reachability;
    struct members_file members;
    struct own_machines own_machines;

    // ---- work and data ----
    struct devices devices;
    struct rest_control rest_control;
    struct lending lending;
    struct host_share host_share;
    struct borrowers borrowers;
    struct shared_store store;
    struct blobs blobs;
    struct bulk_inbox bulk_inbox;
    struct catalog catalog;
    struct transfers transfers;
    struct keeper keeper;
    struct work_parts work;  // pointers to all of these, for the drivers
    struct drivers drivers;  // one driver for each kind of work

    // ---- reports and queries ----
    struct events_log log;
    struct control_server control;
    struct http *http;  // the live page; NULL: none
    struct maps maps;
    struct pings pings;
    struct doctors doctors;
    struct dialback dialback;

    struct vote_handover vote_handover;
    uint64_t second_ms, trim_ms;  // when the next work of each second, and of each minute, is due
};

// ---- protocol_open.c ----
// Opens the protocol, restores members and runs, and starts it. The links and the drivers must be open.
CORE_MUST_USE enum core_err node_protocol_open(struct node *n, struct node_failure *why);

// ---- effects.c ----
// Performs the effects in the outbox and those that follow from them, then resets it. Call after every event.
void node_perform(struct node *n);
// Reads and answers clients' requests. Messages for other members stay in the outbox until the next node_perform.
void node_answer(struct node *n, bool news);

// ---- receive.c ----
void node_link_event(void *context, const struct link_event *event);
// Messages were dropped for want of a link: whoever waits for answers to them is told.
void node_tell_missed(struct node *n);

#endif
