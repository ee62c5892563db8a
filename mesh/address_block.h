// Address blocks: an IPv4 /24 or an IPv6 /48, about what one owner gets. A public run counts guests of one block as one
// party. Pure; any thread.
#ifndef MESH_ADDRESS_BLOCK_H
#define MESH_ADDRESS_BLOCK_H

#include <stdbool.h>
#include <stdint.h>

enum { ADDRESS_BLOCK_SIZE = 32 };

// The block of a numeric address: the byte 4 or 6, the prefix, and zeros. An IPv6 address that only wraps an IPv4
// address has the block of that. False: `host` is no numeric address.
bool address_block_of(const char *host, uint8_t out[ADDRESS_BLOCK_SIZE]);

#endif
