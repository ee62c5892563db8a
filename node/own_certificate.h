// Replacement of a running peer's certificate, when its role changes or a cluster's file renews it. Loop's thread.
#ifndef NODE_OWN_CERTIFICATE_H
#define NODE_OWN_CERTIFICATE_H

#include "core/bytes.h"

struct work_parts;

// Stores a verified certificate for this peer's key, and advertises it at once with its name.
// False: the disk refused it.
bool own_certificate_take(const struct work_parts *p, struct slice certificate);

#endif
