// Rotation: the statement by which a cluster's founder ends its enrolment keys. Keys that were certified before its
// time count only for the members that it lists. A later rotation replaces an earlier one. Its head is signed and holds
// the list's hash, so the head alone proves that a cluster file is outdated. Byte table: docs/specs/wire-format.md.
// Pure; any thread.
#ifndef MESH_IDENTITY_ROTATION_H
#define MESH_IDENTITY_ROTATION_H

#include "mesh/identity/certificate.h"

enum {
    ROTATION_VERSION = 1,
    ROTATION_HEAD_SIZE = 1 + CORE_HASH_SIZE + 8 + CORE_HASH_SIZE + CORE_ID_SIZE + CORE_SIG_SIZE,
    ROTATION_MAX = ROTATION_HEAD_SIZE + REVOCATIONS_ENROLLED_MAX * CORE_ID_SIZE,
};

struct rotation {
    uint64_t at_s;         // seconds since 1970, by the founder's clock
    struct slice members;  // their ids, ascending; a view into the bytes
};

// Signs a rotation and returns its size. Sorts `members`, which are distinct and at most REVOCATIONS_ENROLLED_MAX.
size_t rotation_issue(const struct charter *charter, const struct core_key *founder, uint64_t at_s,
                      struct core_id *members, uint32_t count, uint8_t out[ROTATION_MAX]);
// MALFORMED, UNKNOWN_VERSION, WRONG_MESH, BAD_SIGNATURE; REFUSED: no founder of a cluster signed it.
CORE_MUST_USE enum core_err rotation_verify(struct slice bytes, const struct charter *charter, struct rotation *out);
// The same for its first ROTATION_HEAD_SIZE bytes.
CORE_MUST_USE enum core_err rotation_verify_head(struct slice head, const struct charter *charter, uint64_t *at_s);
// Puts a verified rotation in force. False: `revoked` has this one, or a later one.
bool rotation_apply(const struct rotation *rotation, struct revocations *revoked);

#endif
