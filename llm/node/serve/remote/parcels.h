// Messages about questions to models, on their way between the loop, which has the links to members, and the API's
// thread, which has the exchanges. Any thread.
#ifndef LLM_NODE_SERVE_REMOTE_PARCELS_H
#define LLM_NODE_SERVE_REMOTE_PARCELS_H

#include <pthread.h>
#include <stdbool.h>

#include "core/message.h"
#include "core/sign.h"

enum { PARCEL_TRIES = 8, PARCEL_WHY = 200 };

enum parcel_kind {
    PARCEL_MESSAGE,  // from or to `peer`
    PARCEL_LOST,     // to the API: the machine that was asked `number` has gone, or can't be reached
    PARCEL_NOBODY,   // to the API: nobody else can answer `number`; `why`
    PARCEL_GONE,     // to the API: the asking member has gone
    PARCEL_DONE,     // to the loop: `number` has ended, which was asked by `peer` or, if that is zero, by this peer
};

struct parcel {
    struct parcel *next;
    enum parcel_kind kind;
    struct core_id peer;  // a question to others has none: the loop chooses one
    uint64_t number;
    bool own;               // `peer` is a machine of this peer's owner ..
    bool here;              // .. or this peer itself
    bool guest;             // a question to others that a guest of this peer asks
    struct core_hash text;  // identifies the machines that write the same text; zero: unknown
    bool comparable;        // the answer's place says what the model was asked (model_offers.h)
    // The first one wrote last, if the answer was begun.
    struct core_id tried[PARCEL_TRIES];
    uint32_t tried_count;
    char why[PARCEL_WHY];
    struct message message;  // its views point into this parcel
};

struct parcels {
    pthread_mutex_t mutex;
    struct parcel *first, **end;
};

void parcels_open(struct parcels *all);
void parcels_close(struct parcels *all);
// A parcel with a copy of the message (NULL: none). NULL: no memory.
struct parcel *parcel_new(enum parcel_kind kind, const struct core_id *peer, const struct message *m);
// Takes over the parcel, which may be NULL. True: there was none before, and the other side must be woken.
bool parcels_put(struct parcels *all, struct parcel *p);
// All of them, in their order; the caller frees each.
struct parcel *parcels_take(struct parcels *all);

#endif
