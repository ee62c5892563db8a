// Port mapping by UPnP (UDA 1.0, WANIPConnection:1), for routers without PCP and NAT-PMP: writes the requests and reads
// the answers. Text in, text out; the caller has the sockets (node/discovery_upnp). Pure; one owner.
//
//   SEARCH --LOCATION of the gateway--> DESCRIBE --control URL--> ADDRESS --outer address--> MAP --200--> DONE
//      any step --an error, or no answer (the caller)--> FAILED       MAP --718, 725--> MAP with another port, no lease
//
// Invariants: requests go only to the gateway's own address (a LOCATION or control URL with another one is refused,
// since an attacker could use us to send requests); paths are printable ASCII without spaces, so an answer can't inject
// headers; the service's type comes from our list, not from the answer. An answer is limited to 64 KiB and 4 s, and
// four ports are tried.
#ifndef MESH_DISCOVERY_UPNP_H
#define MESH_DISCOVERY_UPNP_H

#include <stddef.h>
#include <stdint.h>

#include "core/bytes.h"
#include "core/error.h"

enum {
    UPNP_SEARCH_PORT = 1900,
    UPNP_REQUEST_MAX = 2048,
    UPNP_ANSWER_MAX = 65536,
    UPNP_PATH_MAX = 256,
    UPNP_LEASE_S = 3600,
    UPNP_TRIES = 4,  // tries of MAP
};
#define UPNP_SEARCH_GROUP "239.255.255.250"

enum upnp_step { UPNP_SEARCH, UPNP_DESCRIBE, UPNP_ADDRESS, UPNP_MAP, UPNP_DONE, UPNP_FAILED };

struct upnp {
    enum upnp_step step;
    uint8_t gateway[4], own[4];
    uint16_t port;                // ours
    uint16_t http_port;           // the gateway's, once found
    char path[UPNP_PATH_MAX];     // path of its description
    char control[UPNP_PATH_MAX];  // control URL of the service
    const char *service;
    uint32_t tries;
    uint32_t lease_s;  // 0: permanent, for gateways that support nothing else
    uint8_t external[4];
    uint16_t external_port;
    char why[96];  // of FAILED
};

void upnp_start(struct upnp *u, uint16_t port, const uint8_t own[4], const uint8_t gateway[4]);
// Writes the datagram that searches for gateways. Returns its size.
size_t upnp_search(char out[UPNP_REQUEST_MAX]);
// Reads the gateway's answer to it. CORE_ERR_MALFORMED: it isn't one; keep waiting.
CORE_MUST_USE enum core_err upnp_found(struct upnp *u, struct slice datagram);
// Writes the HTTP request of the step (DESCRIBE, ADDRESS or MAP) to the gateway's http_port. Returns its size.
size_t upnp_request(const struct upnp *u, char out[UPNP_REQUEST_MAX]);
// Reads the complete answer. The step advances, or becomes FAILED with `why`.
void upnp_answer(struct upnp *u, struct slice answer);
// Reports that there was no answer, or no connection.
void upnp_failed(struct upnp *u, const char *why);
// Writes the HTTP request that releases the port, after DONE. Returns its size.
size_t upnp_release(const struct upnp *u, char out[UPNP_REQUEST_MAX]);

#endif
