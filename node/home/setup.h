// Steps in the making of a home, which `init`, `join` and `up --cluster` share. Main thread.
#ifndef NODE_HOME_SETUP_H
#define NODE_HOME_SETUP_H

#include "mesh/identity/admission.h"
#include "node/home/settings.h"

// Opens and locks a folder for a new peer, and determines its name and listen address; `name` and `listen` may be NULL.
CORE_MUST_USE enum core_err setup_open(struct home *home, struct settings *s, const char *path, const char *name,
                                       const char *listen, struct node_created *created, struct node_failure *why);
// Writes everything before the key, since a home belongs to a peer once it has a key.
CORE_MUST_USE enum core_err setup_write(struct home *home, const struct settings *s, const struct core_key *key,
                                        struct slice charter, struct slice certificate, struct node_failure *why);
// Reads a home without its lock. False: it has no valid member. The certificate's slices are invalid afterwards.
bool setup_read_member(const char *path, struct charter *charter, struct certificate *own,
                       struct node_created *created);

struct setup_report {
    const struct node_join_options *options;
    uint32_t tried;  // addresses
    bool again;      // the failures were reported by an earlier attempt
};

// Asks for admission, with the options' time limit and reports; `r` becomes the order's context. Tries again while
// nobody answers, for as long as the options say. A refusal is final.
CORE_MUST_USE enum core_err setup_ask(struct admission_order *order, struct setup_report *r,
                                      struct admission_result *result);

#endif
