// A mesh's charter: name, founders, admission policy, fault model, protocol version, signed by every founder. The hash
// of its body is the mesh id. Byte table: docs/specs/wire-format.md. Pure; any thread.
#ifndef MESH_IDENTITY_CHARTER_H
#define MESH_IDENTITY_CHARTER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/bytes.h"
#include "core/error.h"
#include "core/hash.h"
#include "core/sign.h"

enum {
    CHARTER_VERSION = 1,
    CHARTER_CLUSTER_VERSION = 2,  // with POLICY_ENROLMENT
    CHARTER_PROTOCOL = 1,
    CHARTER_NAME_MAX = 63,
    CHARTER_FOUNDERS_MAX = 16,
    CHARTER_NONCE_SIZE = 16,
    CHARTER_MAX = 2048,  // bytes of the encoded object
};

enum charter_fault_model { FAULT_TRUSTED = 1, FAULT_BYZANTINE = 2 };
// Founders and sponsors invite new members. In a cluster, an enrolment key also certifies them (cluster_file.h).
enum charter_policy { POLICY_INVITATION = 1, POLICY_ENROLMENT = 2 };

struct charter {
    struct core_hash id;  // the mesh id: hash of the body
    char name[CHARTER_NAME_MAX + 1];
    enum charter_fault_model fault_model;
    enum charter_policy policy;
    uint16_t protocol;
    uint64_t created_s;  // seconds since 1970
    uint8_t nonce[CHARTER_NONCE_SIZE];
    struct core_id founders[CHARTER_FOUNDERS_MAX];
    struct core_sig signatures[CHARTER_FOUNDERS_MAX];
    uint32_t founder_count;
};

// Names of meshes and peers: 1 to 63 letters, digits and "._-", the first a letter or digit.
bool charter_name_valid(const char *name);

// A new mesh with one founder, signed. CORE_ERR_USAGE where the name isn't valid.
CORE_MUST_USE enum core_err charter_create(const struct core_key *founder, const char *name,
                                           enum charter_fault_model model, uint64_t created_s,
                                           const uint8_t nonce[CHARTER_NONCE_SIZE], struct charter *out);
// The same for a cluster, whose members are trusted.
CORE_MUST_USE enum core_err charter_create_cluster(const struct core_key *founder, const char *name, uint64_t created_s,
                                                   const uint8_t nonce[CHARTER_NONCE_SIZE], struct charter *out);

// Returns the size of the encoded charter.
size_t charter_encode(const struct charter *charter, uint8_t out[CHARTER_MAX]);
// Decodes a charter and verifies every signature. CORE_ERR_MALFORMED, CORE_ERR_UNKNOWN_VERSION, CORE_ERR_BAD_SIGNATURE.
CORE_MUST_USE enum core_err charter_decode(struct slice bytes, struct charter *out);

bool charter_is_cluster(const struct charter *charter);
bool charter_is_founder(const struct charter *charter, const struct core_id *id);
const char *charter_fault_model_name(enum charter_fault_model model);  // "trusted", "byzantine"

#endif
