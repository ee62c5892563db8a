// Identity of this peer: its key and certificate, its mesh, its owner's options, and its addresses. Read from the home
// at the start. Loop's thread.
//
// Faults for tests. MYCEL_FAULT names one when the peer starts:
//
//   update    A wrong trainer: its updates are wrong by one in one element, and `mycel runs verify` names the tensor.
//   cheat     A guest that passes its trial, and then makes up its results. Give it to `mycel join`.
//   sum       False sums in a mesh of `init --fault-model byzantine`: they are wrong by one, and so are this peer's
//             parameters until it fetches the others'. The others' don't change. In a group its checked sums are
//             false, and all add up alone.
//   parts     A wrong worker: one bit of each kernel's part is flipped, and each program's part has a further line of
//             error output.
//   slow      A peer that is too late for a round of `train --deadline 1s`: its steps take 3 s longer.
//   residual  A trainer of sparse updates that changes its residuals; with `withhold` it doesn't send them to
//             auditors.
//   step=100  Stand-ins for faster machines: they wait 100 ms in place of a step, and make up their updates. Set it
//             on all peers.
//   curve     A peer without the fast channels for bulk: all its messages go through ZeroMQ.
//   begun     A peer that dies, as by `kill -9`, when all members of a group have begun a sum.
//   drowsy    A peer whose store never looks at the list of members again: it must hear of each change at once.
//   brief     Certificates that expire: those that it issues are valid for 5 s, and `mycel doctor` names them.
//   hasty     Heirs that take over: a day lasts a second. Stop the founder, and watch `mycel council heirs`. Results
//             go into custody and absent members' objects become orphans as fast, and ephemeral members are forgotten
//             after a second. Set it on all peers.
#ifndef NODE_HOME_SELF_H
#define NODE_HOME_SELF_H

#include <stdbool.h>
#include <stdint.h>

#include "mesh/discovery/chosen_network.h"
#include "mesh/identity/admission.h"
#include "node/home/settings.h"
#include "node/node.h"

struct runtime;

enum { SELF_DAY_MS = 86400000 };

struct self {
    const struct node_options *options;
    struct settings settings;
    struct core_key key;
    struct charter charter;
    struct certificate own;
    uint8_t *certificate;  // `own`, encoded
    size_t certificate_size;
    struct revocations revoked;
    uint8_t *rotation;  // a cluster's latest (mesh/identity/rotation.h), encoded; NULL: none
    size_t rotation_size;
    uint8_t *roster_history;  // a public mesh's replacements, as in HOME/roster (mesh/identity/roster.h); NULL: none
    size_t roster_history_size;
    struct invitations invitations;
    struct core_hash host;
    uint64_t incarnation, saved_incarnation;
    uint64_t started_ms, started_s;
    bool helper;  // `--lend none`: it relays messages for others, and does nothing else
    // Faults for tests, requested by MYCEL_FAULT (see above).
    bool fault_update;           // its training results are wrong
    bool fault_cheat;            // as a guest, it makes up its results once it has passed its trial
    bool fault_sum;              // its sums are wrong
    bool fault_parts;            // its results of tasks' parts are wrong
    bool fault_slow;             // its steps take 3 s longer
    bool fault_residual;         // it changes its residuals before it adds them
    bool fault_withhold;         // it doesn't offer them
    uint32_t fault_step_ms;      // it waits so long in place of each step, and makes up its updates; 0: it trains
    bool fault_drowsy;           // its store hears of members by their events alone
    bool fault_begun;            // it ends once a group's operation has begun
    uint64_t certificate_ttl_s;  // lifetime of certificates that it issues; 0: unlimited

    struct chosen_network network;
    uint16_t port;
    uint16_t port_taken;  // the home's own port, which another program has; 0: it is `port`
    // where it accepts others' bulk data; 0: any, for a peer that listens on loopback only
    uint16_t bulk_port;
    struct address_list addresses;              // advertised addresses (node/net/discovery.h), ..
    uint8_t address_bytes[ADDRESS_LIST_BYTES];  // .. encoded
    size_t address_size;
    struct core_id sponsor;  // the member to dial while no other one is known; zero: none
    uint8_t sponsor_addresses[ADDRESS_LIST_BYTES];
    size_t sponsor_addresses_size;
    uint64_t day_ms;  // length of a day for heirs (mesh/identity/heirs.h) and absent members
};

// Opens the home named by `self->options` and reads the peer's identity. Counts this start: the new incarnation is
// durable before another peer hears of it.
CORE_MUST_USE enum core_err self_open(struct self *self, struct home *home, struct node_failure *why);
// Stores the listen address in HOME/settings.
CORE_MUST_USE enum core_err self_listen_keep(struct self *self, const struct home *home, const struct address *listen,
                                             struct node_failure *why);
// Replaces this peer's certificate by another one for its key, which must be verified.
CORE_MUST_USE enum core_err self_certificate_set(struct self *self, const struct home *home, struct slice certificate);
// Stores the port for bulk data in HOME/settings.
void self_bulk_port_keep(struct self *self, struct runtime *rt, uint16_t port);
// Stores the measured throughput of this peer's line in HOME/settings, in bytes a millisecond, if it has changed.
void self_line_keep(struct self *self, struct runtime *rt, uint64_t line);
void self_close(struct self *self);  // deletes the key from memory; the home stays open
// Writes HOME/invitations.
CORE_MUST_USE enum core_err self_invitations_save(const struct self *self, const struct home *home);

// The peer's role in a public mesh; both are false in any other. The present stewards are in `revoked.roster`.
bool self_is_guest(const struct self *self);
bool self_is_steward(const struct self *self);
bool self_is_replaced(const struct self *self);  // it was a steward, and knows that it is none now

// May other members see this machine's load?
bool self_shows_load(const struct self *self);

#endif
