// Renaming of a peer. A name is part of the peer's certificate, so somebody who may admit members signs a new
// one for the same key and roles. Permissions hang on the key, and stay. One thread.
#ifndef NODE_HOME_RENAME_H
#define NODE_HOME_RENAME_H

#include "mesh/identity/cluster_file.h"
#include "node/node.h"

// A founder signs for itself. Any other member needs one of the last two.
struct rename_options {
    const char *home, *name;
    const char *token;                // an invitation; NULL: none
    const struct cluster_file *file;  // NULL: none
    // Gives the new certificate to the peer, if that runs: only it may write to its home.
    enum core_err (*hand_over)(const char *home, struct slice certificate, struct node_failure *why);
};

// `before` gets the earlier name. After an error the home is unchanged.
CORE_MUST_USE enum core_err home_rename(const struct rename_options *o, char before[CHARTER_NAME_MAX + 1],
                                        struct node_failure *why);

#endif
