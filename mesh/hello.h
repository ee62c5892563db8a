// HELLO, the first message from each side of a channel: the sender's certificate, the intended receiver, the channel,
// and addresses to dial. It is signed, although CURVE already authenticates the key, so that the certificate, its key
// and these fields are bound in one object. Pure; any thread.
#ifndef MESH_HELLO_H
#define MESH_HELLO_H

#include "core/error.h"
#include "core/message.h"
#include "mesh/identity/certificate.h"
#include "mesh/links.h"

struct hello_self {
    const struct core_key *key;
    const struct charter *charter;
    struct slice certificate;
    struct slice addresses;
    struct core_hash host;
    uint64_t incarnation;
    bool (*excludes)(const struct core_id *id);  // as in links_options
};

// Fills in a HELLO for `to`; its views point to the data of `self`.
void hello_make(const struct hello_self *self, const struct core_id *to, enum message_channel channel, uint64_t nonce,
                struct message *out);
// Verifies a HELLO from the holder of the X25519 key `curve` at `now_s`. Returns LINK_NONE if it is valid, with the
// sender's certificate in `certificate`.
enum link_reason hello_verify(const struct hello_self *self, const struct message *m, const uint8_t curve[32],
                              const struct revocations *revoked, uint64_t now_s, struct certificate *certificate);

#endif
