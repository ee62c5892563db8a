// The check for isolation: a peer that should have members, but has had no link for some seconds. Failure detection
// doesn't show that, since a member whose handshake is slow stays alive, and a newcomer knows no member to miss. In a
// public mesh, a peer must also reach a quorum of the stewards.
#ifndef NODE_DOCTOR_CHECKS_ALONE_H
#define NODE_DOCTOR_CHECKS_ALONE_H

#include <stdbool.h>

struct checks;
struct work_parts;

bool checks_is_alone(const struct work_parts *p);
// Adds a failing line with the cause, or none.
void checks_alone(const struct work_parts *p, struct checks *c);

#endif
