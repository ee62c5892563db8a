// Answers to "Can you reach me, and what does your clock say?" between linked peers (CHECK_ASK, CHECK_TELL of
// core/message.def). The asked peer sends its clock at once. Then it dials every address in the asking peer's own
// signed member record, and tells only whether that peer ANSWERS there (node/net/key_probe.h): any other outcome is
// SILENT, after DIALBACK_MS. It never dials an address from the question, and limits its dials: DIALBACK_ASKS at a
// time, four questions a second for each link.
//
//   asked --> TELL clock --> connecting --answer or DIALBACK_MS--> TELL results
//
// Loop's thread; nothing blocks.
#ifndef NODE_DOCTOR_DIALBACK_H
#define NODE_DOCTOR_DIALBACK_H

#include <stdbool.h>
#include <stdint.h>

#include "core/message.h"
#include "core/sign.h"
#include "mesh/address.h"
#include "node/net/key_probe.h"

enum { DIALBACK_ASKS = 8, DIALBACK_MS = 700 };

enum dialback_result {       // these numbers are sent to other peers and never change
    DIALBACK_NOT_TRIED = 0,  // a loopback address of another host
    DIALBACK_ANSWERS = 1,
    DIALBACK_REFUSED = 2,
    DIALBACK_SILENT = 3,
    DIALBACK_OTHER = 4,  // something that isn't a peer of this mesh
    DIALBACK_RESULTS
};
const char *dialback_result_text(enum dialback_result r);  // "connection refused"

struct dialback_ask {
    struct core_id from;
    uint64_t nonce, began_ms;
    struct address_list addresses;
    struct key_probe probes[ADDRESS_LIST_MAX];
    bool used;
};

struct dialback {
    struct runtime *rt;
    const struct self *self;
    struct protocol *protocol;
    struct network *network;
    struct dialback_ask asks[DIALBACK_ASKS];
    uint32_t open;  // questions in progress
};

void dialback_asked(struct dialback *d, const struct core_id *from, uint64_t nonce);
// Call it after every wait of the loop; it is cheap without open questions. `dialback_wait_ms` returns the time until
// the next call.
void dialback_tick(struct dialback *d);
int dialback_wait_ms(const struct dialback *d, int otherwise_ms);
void dialback_close(struct dialback *d);

// Tests one address from any thread, blocking for up to `timeout_ms`: does a peer answer there?
enum dialback_result dialback_try_now(const struct address *a, int timeout_ms);

#endif
