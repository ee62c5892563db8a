// Pointers to a peer's parts, for the drivers (node/driver.h) and for reports about the whole peer. Each part's header
// says which thread may call it.
#ifndef NODE_PARTS_H
#define NODE_PARTS_H

struct work_parts {
    struct runtime *rt;
    struct self *self;
    struct protocol *protocol;
    struct network *network;
    struct discovery *discovery;
    const struct reachability *reachability;
    struct members_file *members;
    struct devices *devices;
    struct shared_store *store;
    struct base_models *bases;
    struct blobs *blobs;
    struct catalog *catalog;
    struct transfers *transfers;
    struct keeper *keeper;
    struct rest_control *rest_control;
    struct lending *lending;
    struct borrowers *borrowers;
    struct own_machines *own_machines;  // members of the same owner
    const struct drivers *drivers;
    struct control_server *control;
    struct http **http;  // points to NULL where this peer has no page
    struct maps *maps;
    struct pings *pings;
    struct doctors *doctors;
    // ---- set by node/models ----
    struct runs *runs;
    struct models *models;
    struct peer_model_cache *peer_model_cache;
    struct inference *inference;  // set by node/inference
    struct tasks *tasks;          // set by node/task
    struct documents *documents;  // set by node/documents
};

#endif
