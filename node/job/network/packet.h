// Packets of a job's network (job_network.h), as a TUN device with offloads reads and writes them:
//
//   u8 flags | u8 kind of segmentation | u16 size of its headers | u16 size of a segment | u16 start of the checksum's
//   bytes | u16 its offset in these | an IPv4 packet
//
// The first ten bytes are Linux's struct virtio_net_hdr, in little-endian order. With them, nobody has to cut a large
// TCP segment or compute its checksum. All functions take untrusted bytes. Pure.
#ifndef NODE_JOB_NETWORK_PACKET_H
#define NODE_JOB_NETWORK_PACKET_H

#include "core/bytes.h"
#include "core/error.h"

enum { PACKET_OFFLOAD_HEAD = 10 };

// Addresses are in the host's byte order.
struct packet {
    uint32_t source, destination;
    bool is_bare_ack;  // a TCP segment that only acknowledges, and so tells a program nothing
};

// False: the network doesn't carry it. It carries TCP, UDP and ICMP over IPv4, without IP options.
CORE_MUST_USE bool packet_read(struct packet *out, struct slice bytes);
// May the host with the address `own` take these bytes from the host with the address `sender`?
bool packet_is_acceptable(struct slice bytes, uint32_t sender, uint32_t own);

#endif
