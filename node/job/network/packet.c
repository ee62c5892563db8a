#include "node/job/network/packet.h"

#include <linux/virtio_net.h>
#include <netinet/in.h>

// Offsets and values of RFC 791 and RFC 9293.
enum { IPV4_HEAD = 20, IPV4_LENGTH = 2, IPV4_FRAGMENT = 6, IPV4_PROTOCOL = 9, IPV4_SOURCE = 12, IPV4_DESTINATION = 16 };
enum { IPV4_WITHOUT_OPTIONS = 0x45, FRAGMENT_BITS = 0x3fff };
enum { TCP_HEAD = 20, TCP_DATA_OFFSET = 12, TCP_FLAGS = 13, TCP_ACK = 0x10, TCP_CONGESTION_FLAGS = 0xc0 };

_Static_assert(sizeof(struct virtio_net_hdr) == PACKET_OFFLOAD_HEAD, "the device's usual header");

static uint32_t read_big_endian(const uint8_t *bytes, size_t size)
{
    uint32_t value = 0;
    for (size_t i = 0; i < size; i++) value = value << 8 | bytes[i];
    return value;
}

// The kernel gets only the offloads that our own devices make. A checksum inside the IP header could change an address.
static bool has_known_offloads(struct slice bytes, uint8_t protocol)
{
    struct reader head = reader_over(bytes.data, PACKET_OFFLOAD_HEAD);
    const uint8_t flags = read_u8(&head), segmentation = read_u8(&head);
    (void)read_u32(&head);
    const uint16_t checksum_start = read_u16(&head);
    if (flags & ~(VIRTIO_NET_HDR_F_NEEDS_CSUM | VIRTIO_NET_HDR_F_DATA_VALID)) return false;
    if (flags & VIRTIO_NET_HDR_F_NEEDS_CSUM && checksum_start != IPV4_HEAD) return false;
    if (segmentation == VIRTIO_NET_HDR_GSO_NONE) return true;
    return segmentation == VIRTIO_NET_HDR_GSO_TCPV4 && protocol == IPPROTO_TCP;
}

static bool is_bare_ack(const uint8_t *ip, size_t size)
{
    const bool is_fragment = read_big_endian(ip + IPV4_FRAGMENT, 2) & FRAGMENT_BITS;
    if (ip[IPV4_PROTOCOL] != IPPROTO_TCP || is_fragment || size < IPV4_HEAD + TCP_HEAD) return false;
    const uint8_t *tcp = ip + IPV4_HEAD;
    const size_t head_size = 4 * (size_t)(tcp[TCP_DATA_OFFSET] >> 4);
    return size == IPV4_HEAD + head_size && (tcp[TCP_FLAGS] & ~TCP_CONGESTION_FLAGS) == TCP_ACK;
}

bool packet_read(struct packet *out, struct slice bytes)
{
    if (bytes.size < PACKET_OFFLOAD_HEAD + IPV4_HEAD) return false;
    const uint8_t *ip = bytes.data + PACKET_OFFLOAD_HEAD, protocol = ip[IPV4_PROTOCOL];
    const size_t size = bytes.size - PACKET_OFFLOAD_HEAD;
    if (ip[0] != IPV4_WITHOUT_OPTIONS || read_big_endian(ip + IPV4_LENGTH, 2) != size) return false;
    if (protocol != IPPROTO_TCP && protocol != IPPROTO_UDP && protocol != IPPROTO_ICMP) return false;
    *out = (struct packet){.source = read_big_endian(ip + IPV4_SOURCE, 4),
                           .destination = read_big_endian(ip + IPV4_DESTINATION, 4),
                           .is_bare_ack = is_bare_ack(ip, size)};
    return has_known_offloads(bytes, protocol);
}

bool packet_is_acceptable(struct slice bytes, uint32_t sender, uint32_t own)
{
    struct packet packet;
    return packet_read(&packet, bytes) && packet.source == sender && packet.destination == own && sender != own;
}
