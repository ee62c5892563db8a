// Certificates and revocations. A certificate states that a key belongs to a member. Its issuer is a founder, or a
// member that a founder made a sponsor (ROLE_SPONSOR), or a cluster's enrolment key (ROLE_ENROLMENT). Unless a founder
// signed it, it contains the issuer's own certificate, so that the charter is enough to verify it. A chain has at most
// two links. In a public mesh every key signs its own certificate: a steward's counts while the roster has its key,
// and a guest's always. Byte tables: docs/specs/wire-format.md. Pure; any thread.
#ifndef MESH_IDENTITY_CERTIFICATE_H
#define MESH_IDENTITY_CERTIFICATE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/bytes.h"
#include "core/error.h"
#include "core/hash.h"
#include "core/sign.h"
#include "mesh/identity/charter.h"
#include "mesh/identity/roster.h"

enum {
    CERTIFICATE_VERSION = 1,
    CERTIFICATE_MAX = 1024,  // bytes, with the issuer's inside
    REVOCATION_VERSION = 1,
    REVOCATION_MAX = 1280,
};

enum certificate_role {
    ROLE_MEMBER = 1u << 0,
    ROLE_SPONSOR = 1u << 1,  // may issue and revoke certificates; only founders grant it
    ROLE_FOUNDER = 1u << 2,  // named in the charter
    // Only under a cluster's charter:
    ROLE_ENROLMENT = 1u << 3,  // a key that certifies members, but is no member and revokes nobody
    ROLE_EPHEMERAL = 1u << 4,  // with ROLE_MEMBER: an ephemeral member; with ROLE_ENROLMENT: it certifies only those
    // Only under a public charter, which knows no other roles:
    ROLE_STEWARD = 1u << 5,  // with ROLE_MEMBER
    ROLE_GUEST = 1u << 6,    // alone: a guest is no member
};

struct certificate {
    struct core_hash mesh;
    struct core_id key;
    char name[CHARTER_NAME_MAX + 1];
    uint32_t roles;
    uint64_t issued_s;   // seconds since 1970
    uint64_t expires_s;  // valid before this second; 0: never expires
    struct core_id issuer;
    struct core_sig signature;
    struct slice issuer_certificate;  // decode: a view into the bytes; empty where a founder signed
};

struct revocation {
    struct core_hash mesh;
    struct core_id key;  // its certificates are void, and those that it issued, too
    uint64_t at_s;
    struct core_id issuer;
    struct core_sig signature;
    struct slice issuer_certificate;
};

// Table of revocations, of fixed size, kept by the owner (`node`). One thread.
// No entry is ever removed, since certificates needn't expire. Sponsors can't use the last places, so that a founder
// or the council can still exclude a sponsor who has filled the table.
enum {
    REVOCATIONS_MAX = 16384,
    REVOCATIONS_BY_SPONSORS_MAX = REVOCATIONS_MAX - 4096,
    REVOCATIONS_SPONSORS_MAX = 64,
    REVOCATIONS_STAY_MAX = 1024,
    REVOCATIONS_ENROLLED_MAX = 4096
};
struct revocations {
    struct core_id keys[REVOCATIONS_MAX];
    uint32_t count;
    // Former sponsors. Their certificates count only for the members in `stay`; the date in a certificate proves
    // nothing.
    struct core_id sponsors[REVOCATIONS_SPONSORS_MAX];
    uint32_t sponsor_count;
    struct core_id stay[REVOCATIONS_STAY_MAX];
    uint32_t stay_count;
    // A cluster's latest rotation (rotation.h). Enrolment keys that the founder certified before `rotated_s` count only
    // for the members in `enrolled`, which is sorted.
    uint64_t rotated_s;
    struct core_id enrolled[REVOCATIONS_ENROLLED_MAX];
    uint32_t enrolled_count;
    struct roster roster;  // a public mesh's present stewards; while it is empty, the charter's founders count
};

// Signs `what` (mesh, key, name, roles, times; issuer, signature and chain are filled in) as `issuer`, whose own
// certificate is `chain` (ignored for a founder). CORE_ERR_REFUSED if the issuer may not grant these roles,
// CORE_ERR_USAGE for a bad name.
CORE_MUST_USE enum core_err certificate_issue(const struct charter *charter, const struct core_key *issuer,
                                              struct slice chain, const struct certificate *what,
                                              uint8_t out[CERTIFICATE_MAX], size_t *size);
// Reads without verifying. CORE_ERR_MALFORMED, CORE_ERR_UNKNOWN_VERSION.
CORE_MUST_USE enum core_err certificate_decode(struct slice bytes, struct certificate *out);
// Reads and verifies the whole chain: also CORE_ERR_WRONG_MESH, CORE_ERR_BAD_SIGNATURE, CORE_ERR_EXPIRED,
// CORE_ERR_REVOKED, CORE_ERR_REFUSED (the signer has no right to). `revoked` may be NULL.
CORE_MUST_USE enum core_err certificate_verify(struct slice bytes, const struct charter *charter,
                                               const struct revocations *revoked, uint64_t now_s,
                                               struct certificate *out);
// The certificate that a steward or a guest of a public mesh signs for itself. It never expires. Errors as for
// certificate_issue.
CORE_MUST_USE enum core_err certificate_issue_own(const struct charter *charter, const struct core_key *key,
                                                  const char *name, bool is_steward, uint64_t now_s,
                                                  uint8_t out[CERTIFICATE_MAX], size_t *size);
// Verifies a guest's certificate, which certificate_verify refuses, since a guest is no member. Errors as above.
CORE_MUST_USE enum core_err certificate_verify_guest(struct slice bytes, const struct charter *charter,
                                                     struct certificate *out);
// Verifies a home's own certificate by the charter alone: a member's, a guest's, or a steward's whatever the roster.
CORE_MUST_USE enum core_err certificate_verify_own(struct slice bytes, const struct charter *charter, uint64_t now_s,
                                                   struct certificate *out);
// Is the key a present steward's, under a public charter? `revoked` may be NULL.
bool certificate_key_is_steward(const struct core_id *key, const struct charter *charter,
                                const struct revocations *revoked);
// Verifies the certificate of an enrolment key, whatever its dates. Errors as above.
CORE_MUST_USE enum core_err certificate_verify_enrolment(struct slice bytes, const struct charter *charter,
                                                         struct certificate *out);
// Gets the certificate of the enrolment key that issued `c`. False: a founder or a sponsor issued it.
bool certificate_enrolment(const struct certificate *c, struct certificate *enrolment);
// True for an ephemeral member of a cluster, and for an enrolment key that certifies only those.
bool certificate_is_ephemeral(const struct certificate *c);

// A founder or sponsor revokes a key; a founder's key is never revoked (CORE_ERR_REFUSED).
CORE_MUST_USE enum core_err revocation_issue(const struct charter *charter, const struct core_key *issuer,
                                             struct slice chain, const struct core_id *key, uint64_t at_s,
                                             uint8_t out[REVOCATION_MAX], size_t *size);
CORE_MUST_USE enum core_err revocation_verify(struct slice bytes, const struct charter *charter,
                                              const struct revocations *revoked, uint64_t now_s,
                                              struct revocation *out);
bool revocations_has(const struct revocations *revoked, const struct core_id *key);
// CORE_ERR_EXISTS for a known revocation, CORE_ERR_LIMIT when the table is full.
CORE_MUST_USE enum core_err revocations_add(struct revocations *revoked, const struct core_id *key);
// Takes the sponsor role from a key. Of the members that it admitted, these `count` stay. CORE_ERR_LIMIT: the tables
// are full, and the key stays a sponsor.
CORE_MUST_USE enum core_err revocations_take_role(struct revocations *revoked, const struct core_id *sponsor,
                                                  const struct core_id *stay, uint32_t count);
bool revocations_took_role(const struct revocations *revoked, const struct core_id *key);  // `revoked` may be NULL
// Roles that a certificate's member has now. `revoked` may be NULL.
uint32_t certificate_roles(const struct certificate *c, const struct revocations *revoked);

#endif
