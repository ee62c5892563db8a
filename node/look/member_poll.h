// A poll of members for the map: one request of the verb member (node/inspect/details.c) for each, a few at a time. A
// member has a second to answer. Loop's thread.
#ifndef NODE_LOOK_MEMBER_POLL_H
#define NODE_LOOK_MEMBER_POLL_H

#include "node/control/control_server.h"

enum { MEMBER_POLL_ASKS = 32 };

// Set the first five fields, and zero the rest. It must not move while it runs.
struct member_poll {
    struct control_server *server;
    uint32_t count;                                     // of members
    json_t *(*request)(void *context, uint32_t index);  // NULL: that member isn't asked
    void (*answered)(void *context, uint32_t index, const json_t *answer);
    void *context;
    uint32_t next;
    struct member_poll_ask {
        struct member_poll *poll;
        uint32_t index;
        uint64_t asked_ms;
        struct session session;  // without a request: free
    } asks[MEMBER_POLL_ASKS];
};

// Asks the next members. True: no answer is awaited.
bool member_poll_tick(struct member_poll *p, uint64_t now_ms);
void member_poll_close(struct member_poll *p);

#endif
