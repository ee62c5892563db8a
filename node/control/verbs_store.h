// Internals of the store's verbs (docs/reference/json.md, store). Loop's thread.
#ifndef NODE_CONTROL_VERBS_STORE_H
#define NODE_CONTROL_VERBS_STORE_H

#include "node/control/control_server.h"
#include "node/store/keeper.h"

// Finds the object that the user means: by its hash, the first digits of it, a name of this peer, of the mesh, or
// MEMBER/NAME. Fails the session otherwise.
// With `own` in the request, a bare name means only this peer's object: for files that will be run.
bool object_named(const struct keeper *k, struct session *s, const char *text, struct core_hash *root);
// {"object", "bytes", "copies", ..}, as in `ls`.
json_t *object_json(const struct keeper *k, const struct keep_object *o);

void verb_store_put(struct keeper *k, struct session *s);
// The same for many files, which come through a socket (named_files.h) that the verb takes over.
void store_put_each(struct keeper *k, struct session *s, int socket, uint8_t copies);
void verb_store_get(struct keeper *k, struct session *s);
void verb_store_ls(struct keeper *k, struct session *s);
void verb_store_show(struct keeper *k, struct session *s);
// Lists the members that may get a copy of an object that this peer is about to store.
void verb_store_places(struct keeper *k, struct session *s);
void verb_store_pin(struct keeper *k, struct session *s);
void verb_store_unpin(struct keeper *k, struct session *s);
void verb_store_rm(struct keeper *k, struct session *s);

#endif
