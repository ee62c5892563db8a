// Port mapping on the home router (gateway) by PCP (RFC 6887), by the older NAT-PMP (RFC 6886) if the gateway doesn't
// support PCP, or else by UPnP, which the caller does (node/net/upnp.h). A pure state machine: datagrams in,
// datagrams out, time as an argument; the socket is the caller's (node/discovery), connected to the gateway, so that it
// receives only the gateway's answers.
//
//   OFF --start--> PCP --answer of version 0--> NATPMP --answers--> MAPPED --half its lifetime--> (asks again)
//                   |  no answer, 4 tries         |  no answer or refusal                |
//                   +----> NATPMP                 +----> UPNP --given--> MAPPED          +-- no renewal --> FAILED
//                                                         +--not given--> FAILED --5 min--> PCP
//
// Invariants: at most one request is open. An answer counts only while it is, and only for the requested protocol, our
// port and (PCP) our nonce. MAPPED has an external port and address. It is renewed after half its lifetime, and after
// 10 minutes at most, since a restarted gateway forgets its mappings. A machine that moves asks for its previous port,
// which counts until the answer (`kept`). A private external address means a second NAT: MAPPED, but `reachable` is
// false.
#ifndef MESH_DISCOVERY_PORTMAP_H
#define MESH_DISCOVERY_PORTMAP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/bytes.h"
#include "core/error.h"
#include "core/sign.h"

enum {
    PORTMAP_PORT = 5351,
    PORTMAP_NONCE_SIZE = 12,
    PORTMAP_REQUEST_MAX = 60,
    PORTMAP_TRIES = 4,  // tries of one request: after 250 ms at first, then twice as long each time
    PORTMAP_LIFETIME_S = 7200,
    PORTMAP_RENEW_MS = 600000,
    PORTMAP_AGAIN_MS = 300000,  // after a failure
    PORTMAP_UPNP_MS = 20000,
};

enum portmap_state { PORTMAP_OFF, PORTMAP_ASKING, PORTMAP_MAPPED, PORTMAP_FAILED };
enum portmap_way { PORTMAP_PCP, PORTMAP_NATPMP_ADDRESS, PORTMAP_NATPMP_MAP, PORTMAP_UPNP };

struct portmap {
    enum portmap_state state;
    enum portmap_way way;  // protocol being tried, or the one that made the mapping
    uint16_t port;         // ours
    uint8_t own[4];        // our address on the gateway's network
    uint8_t nonce[PORTMAP_NONCE_SIZE];
    bool waiting;  // a request is open
    uint32_t tries;
    uint64_t due_ms;      // time of the next request
    uint64_t expires_ms;  // of the mapping
    uint16_t external_port;
    uint8_t external[4];
    uint32_t lifetime_s;
    bool kept;         // ASKING: `external` is from an earlier mapping, valid until this request succeeds or fails
    uint64_t refused;  // ignored answers: malformed, for others, or unexpected
    char why[96];      // of FAILED, for a person
};

// The nonce that proves a mapping to be ours (RFC 6887 11.2). It differs for each gateway, can't be guessed, and stays
// the same after a restart, so that the gateway renews the old mapping instead of refusing.
void portmap_nonce(const struct core_key *key, const uint8_t gateway[4], uint16_t port,
                   uint8_t nonce[PORTMAP_NONCE_SIZE]);
// Starts to request a mapping for TCP `port`.
void portmap_start(struct portmap *p, uint16_t port, const uint8_t own[4], const uint8_t nonce[PORTMAP_NONCE_SIZE],
                   uint64_t now_ms);
// The machine has a new address or gateway: requests a new mapping for the same external port.
void portmap_move(struct portmap *p, const uint8_t own[4], const uint8_t nonce[PORTMAP_NONCE_SIZE], uint64_t now_ms);
// Another change of the interfaces: renews a mapping, or retries after a failure.
void portmap_hurry(struct portmap *p, uint64_t now_ms);
// Writes the datagram to send now; 0 if there is none. Call it when `portmap_next_ms` has come.
size_t portmap_tick(struct portmap *p, uint64_t now_ms, uint8_t out[PORTMAP_REQUEST_MAX]);
uint64_t portmap_next_ms(const struct portmap *p);  // UINT64_MAX: never
// A datagram of the gateway. CORE_ERR_MALFORMED (counted; nothing changed) or OK.
CORE_MUST_USE enum core_err portmap_receive(struct portmap *p, struct slice bytes, uint64_t now_ms);
// The gateway has no such service (ICMP): stops trying this protocol.
void portmap_unreachable(struct portmap *p, uint64_t now_ms);
// True while the caller should try UPnP. It must answer with one of the next two functions within PORTMAP_UPNP_MS.
bool portmap_wants_upnp(const struct portmap *p);
void portmap_given(struct portmap *p, const uint8_t external[4], uint16_t port, uint32_t lifetime_s, uint64_t now_ms);
void portmap_not_given(struct portmap *p, const char *why, uint64_t now_ms);  // "": no answer
// Writes the request that releases the port; 0 if there is none, or if the caller has to release it by UPnP. Then OFF.
size_t portmap_release(struct portmap *p, uint8_t out[PORTMAP_REQUEST_MAX]);
// Whether others can dial `external`: it is mapped, and not a private address.
bool portmap_reachable(const struct portmap *p);
const char *portmap_way_name(enum portmap_way way);  // "pcp", "nat-pmp", "upnp"

// The gateway of the default route and its device, from the text of /proc/net/route. False if there is none.
bool portmap_gateway(const char *routes, uint8_t gateway[4], char device[16]);

#endif
