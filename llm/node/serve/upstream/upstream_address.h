// Address of another program's server whose models this peer lends (`serve --from`): it lies on this machine or in its
// private network, so that nobody's question leaves the house, or reaches a cloud's service for machines. Pure.
#ifndef LLM_NODE_SERVE_UPSTREAM_UPSTREAM_ADDRESS_H
#define LLM_NODE_SERVE_UPSTREAM_UPSTREAM_ADDRESS_H

#include <stdbool.h>
#include <sys/socket.h>

enum { UPSTREAM_URL_SIZE = 256 };

// May a connection go to this resolved address? True for loopback and private networks (RFC 1918, RFC 4193), except for
// the addresses by which clouds tell machines their secrets.
bool upstream_address_allowed(const struct sockaddr *address);
// Reads "[http://]HOST[:PORT][/PATH]" and writes it with its scheme, without the /v1 that the API's paths begin with.
// NULL: it is good; otherwise why it isn't, for "'URL' ..".
const char *upstream_url_read(const char *text, char out[UPSTREAM_URL_SIZE]);

#endif
