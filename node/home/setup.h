// Steps in the making of a home, which `init`, `join` and `up --cluster` share. Main thread.
#ifndef NODE_HOME_SETUP_H
#define NODE_HOME_SETUP_H

#include "mesh/identity/certificate.h"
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

#endif
