// Admission: a joiner with a new key dials the sponsor that its token names, and CURVE authenticates the sponsor first.
// ADMIT then carries a proof that the joiner knows the token's secret; ADMITTED returns the charter and the
// certificates. A public mesh's stewards answer anybody, with the charter in ADMITTED and then a ROSTER.
#ifndef MESH_IDENTITY_ADMISSION_H
#define MESH_IDENTITY_ADMISSION_H

#include <stddef.h>
#include <stdint.h>

#include "core/error.h"
#include "core/message.h"
#include "core/sign.h"
#include "mesh/identity/certificate.h"
#include "mesh/identity/charter.h"
#include "mesh/identity/invitation.h"
#include "mesh/links.h"

// ---- the joiner ----

// How far the attempts at one address came.
enum admission_contact {
    ADMISSION_SILENT,     // no answer, no route, or a name that doesn't resolve
    ADMISSION_REFUSED,    // a machine refused the connection
    ADMISSION_CONNECTED,  // a program accepted it
};

struct admission_result {
    uint8_t charter[CHARTER_MAX];
    size_t charter_size;
    uint8_t certificate[CERTIFICATE_MAX];  // ours
    size_t certificate_size;
    uint8_t sponsor_certificate[CERTIFICATE_MAX];
    size_t sponsor_certificate_size;
    struct address address;         // the sponsor's address that answered
    struct core_id passed_by;       // member that forwarded the request, if any; else the next field has port 0
    struct address passed_address;  // address of that member for links
    enum core_err refusal;          // error in the sponsor's REFUSED, if there was one
    char why[256];                  // a sentence for a person, on an error
    enum admission_contact contact[ADDRESS_LONG_LIST_MAX];  // for each of the token's addresses
};

// Reports the result for one address of the sponsor: `err` is OK for the one that admitted us. `text` is a sentence
// ("connection refused", "another key answers there, or no mycel peer").
typedef void admission_report(void *context, const char *address, enum core_err err, const char *text);

struct admission_order {
    const struct invitation *token;
    const struct core_key *key;
    const char *name;
    int timeout_ms;
    admission_report *report;  // may be NULL
    void *context;
    resolver_lookup *lookup;  // looks up host names among the addresses
    void *lookup_context;
    // For a public mesh, whose token has neither sponsor nor secret: the steward at each address, and the reader of
    // their answers. It returns OK, WOULD_BLOCK to get the next message, or an error, which ends only that attempt.
    const struct core_id *stewards;
    enum core_err (*read)(void *context, const struct message *m);
};

// Joins a mesh. Blocks for at most `timeout_ms` an address, and 4 s if it takes no connection or its name isn't
// resolved by then. Uses its own sockets, in any thread, and needs no daemon. Tries every address of the token,
// including all addresses of a host name: the next one after 250 ms of silence, or at once after a failure, until one
// admits us. A sponsor's REFUSED ends the attempt with that error. If another member answers, it gets the token's pass
// (invitation_pass), with which it may forward the request. Verifies the charter, chain, name and key of the answer.
// Errors: CORE_ERR_UNREACHABLE (no address answered), CORE_ERR_TIMED_OUT, CORE_ERR_EXPIRED, CORE_ERR_USED_UP,
// CORE_ERR_REVOKED, CORE_ERR_WRONG_MESH, CORE_ERR_REFUSED (no such token, no invitation open), CORE_ERR_VERIFY_FAILED.
CORE_MUST_USE enum core_err admission_join(const struct admission_order *order, struct admission_result *out);

// ---- the sponsor (called by `node` on LINK_ADMIT, one thread) ----

struct admission_sponsor {
    const struct charter *charter;
    const struct core_key *key;
    struct slice certificate;  // our own
    const struct revocations *revoked;
    struct invitations *ledger;
    uint64_t certificate_ttl_s;  // lifetime of issued certificates; 0: never expire
};

// An answer, with the bytes that its views point to.
struct admission_answer {
    struct message message;  // ADMITTED or REFUSED
    enum core_err err;       // OK, or the reason of the refusal
    struct certificate issued;
    uint8_t charter[CHARTER_MAX];
    uint8_t certificate[CERTIFICATE_MAX];
    char why[160];
};

// Decides on an ADMIT that came over a connection with the CURVE key `curve`. Fills `out` with the answer. On OK, the
// ledger has spent a use: persist it BEFORE you send the answer (then `links_answer(links, ticket, &out->message)`).
void admission_decide(struct admission_sponsor *sponsor, const struct message *admit, const uint8_t curve[32],
                      uint64_t now_s, struct admission_answer *out);

// The ADMIT message that proves `token` for `key`; views point to `name` and `token`. For `admission_join` and tests.
void admission_request(const struct invitation *token, const struct core_key *key, const char *name,
                       struct message *out);

#endif
