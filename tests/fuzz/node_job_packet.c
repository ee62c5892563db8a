// A packet from another host of a job: any bytes, and a true one with some of its bytes changed. Whatever a carrier
// accepts has its sender's address and the carrier's own, at the places where the kernel reads them.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "node/job/network/packet.h"

enum { IP = PACKET_OFFLOAD_HEAD, TRUE_SIZE = IP + 40 };

static bool try_packet(const uint8_t *data, size_t size)
{
    static const uint8_t addresses[] = {198, 19, 253, 2, 198, 19, 253, 1};
    uint8_t *copy = memcpy(malloc(size + !size), data, size);  // nothing lies behind it
    struct packet packet;
    const bool is_accepted = packet_is_acceptable((struct slice){copy, size}, 0xc613fd02, 0xc613fd01);
    if (is_accepted) check(copy[IP] == 0x45 && memcmp(copy + IP + 12, addresses, sizeof addresses) == 0);
    if (packet_read(&packet, (struct slice){copy, size}) && packet.is_bare_ack)
        check(copy[IP + 9] == 6 && size == IP + 20 + 4 * (size_t)(copy[IP + 32] >> 4) && !(copy[IP + 33] & 0x2f));
    free(copy);
    return is_accepted;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    uint8_t ack[TRUE_SIZE] = {[IP] = 0x45, 0,  0,   40, [IP + 9] = 6,     0,   0, 198, 19, 253, 2,
                              198,         19, 253, 1,  [IP + 32] = 0x50, 0x10};
    check(try_packet(ack, sizeof ack));
    (void)try_packet(data, size);
    for (size_t i = 0; i < size && i < sizeof ack; i++) ack[i] ^= data[i];
    (void)try_packet(ack, sizeof ack);
    return 0;
}
