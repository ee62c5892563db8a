#include "node/look/loopback_peer.h"

bool loopback_peer_is(FILE *file, uint16_t port, uint16_t own, uid_t user, bool unknown)
{
    char line[256];
    while (file && fgets(line, sizeof line, file)) {
        unsigned from, from_port, to, to_port, uid;
        unsigned long inode;
        if (sscanf(line, " %*u: %8X:%4X %8X:%4X %*2X %*8X:%*8X %*2X:%*8X %*8X %u %*u %lu", &from, &from_port, &to,
                   &to_port, &uid, &inode) != 6)
            continue;
        // A closed socket has no inode, and reads as root's.
        if (from_port == port && to_port == own && from == to) return inode && (uid == user || uid == 0);
    }
    return unknown;
}
