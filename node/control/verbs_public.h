// The verbs of a public mesh's peer: `invite --public`, and the refusal of verbs that such a mesh lacks. Loop's thread.
#ifndef NODE_CONTROL_VERBS_PUBLIC_H
#define NODE_CONTROL_VERBS_PUBLIC_H

#include <stdbool.h>

#include "core/bytes.h"

struct self;
struct session;

// True: the verb makes no sense on this steward or guest, and the session has failed with the cause.
bool verbs_public_refuse(const struct self *self, struct session *s, const char *verb);
// Answers `invite` where either the request or the mesh is public. False: neither is.
bool verbs_public_invite(const struct self *self, struct slice mirrors, struct session *s);

#endif
