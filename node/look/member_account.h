// A member's own account of its contribution to a total: its subtotal, and the bytes of sums that it has sent. It
// travels as JSON in the answer to INSPECT_SUBTOTAL (docs/specs/messages.md). Pure.
#ifndef NODE_LOOK_MEMBER_ACCOUNT_H
#define NODE_LOOK_MEMBER_ACCOUNT_H

#include <jansson.h>

#include "gossip/reduce/subtotal.h"
#include "node/net/sum_traffic.h"

enum { ACCOUNT_ROUTES_MAX = 1024 };

struct account_question {
    struct slice of;              // a job's id, or the 8 bytes of a loop's
    uint64_t number;              // a task: the member's parts in the total; a loop: the step
    const struct core_id *asker;  // this peer's id for its owner
};

struct member_account {
    struct subtotal subtotal;
    struct sum_route routes[ACCOUNT_ROUTES_MAX];
    uint32_t route_count;
    bool is_partial;   // the member has sent more than `routes` has
    uint64_t since_s;  // Unix time from which on it has counted
};

// A full list becomes partial.
void member_account_add_route(struct member_account *c, struct sum_route route);
json_t *member_account_json(const struct member_account *c);
// Reads untrusted JSON. False: it is no account. The subtotal is then a valid aggregate, or empty.
bool member_account_read(const json_t *json, struct member_account *c);

#endif
