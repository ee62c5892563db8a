// Reports of members that run another release (gossip/gossip_release.c), for `status`, `peers` and `doctor`. Loop's
// thread.
#ifndef NODE_DOCTOR_CHECKS_RELEASE_H
#define NODE_DOCTOR_CHECKS_RELEASE_H

#include <jansson.h>

#include "gossip/gossip.h"
#include "node/doctor/checks.h"

struct peer;

// Does another member run an older release?
bool checks_is_older(const struct gossip_member *m);
// The release of another member, such as "1.8"; ">2.1" or "<2.1" if only its wire version tells.
const char *checks_release_of(const struct gossip_member *m);
// A list of {id, name, version}.
json_t *checks_releases_json(const struct peer *peer);
// Adds a line for the older members, and one for the newer ones.
void checks_releases(struct checks *c, const struct peer *peer);

#endif
