#include "node/look/socket_owner.h"

#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { END_SIZE = 40 };

// The port lies at the same place in both.
union address {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
};

// As a table has it. That for IPv6 has an IPv4 address as a mapped one.
static void write_end(const union address *a, bool is_for_v6, char text[END_SIZE])
{
    uint32_t words[4] = {0, 0, htonl(0xffff), a->v4.sin_addr.s_addr};
    if (a->any.sa_family == AF_INET6) memcpy(words, &a->v6.sin6_addr, sizeof words);
    const unsigned port = ntohs(a->v4.sin_port);
    if (is_for_v6)
        snprintf(text, END_SIZE, "%08X%08X%08X%08X:%04X", words[0], words[1], words[2], words[3], port);
    else
        snprintf(text, END_SIZE, "%08X:%04X", words[3], port);
}

static enum socket_owner search_table(bool is_v6, const union address *own, const union address *other, uid_t *user)
{
    char line[256], from[END_SIZE], to[END_SIZE], ends[2 * END_SIZE + 2];
    write_end(other, is_v6, from);
    write_end(own, is_v6, to);
    snprintf(ends, sizeof ends, " %s %s ", from, to);
    FILE *table = fopen(is_v6 ? "/proc/net/tcp6" : "/proc/net/tcp", "re");
    if (!table) return SOCKET_OWNER_NO_TABLE;
    enum socket_owner answer = SOCKET_OWNER_UNLISTED;
    while (answer == SOCKET_OWNER_UNLISTED && fgets(line, sizeof line, table)) {
        const char *row = strstr(line, ends);
        unsigned uid;
        unsigned long inode;
        if (!row || sscanf(row, "%*s %*s %*s %*s %*s %*s %u %*s %lu", &uid, &inode) != 2) continue;
        // A closed socket has no inode, and reads as root's.
        answer = inode ? SOCKET_OWNER_FOUND : SOCKET_OWNER_GONE;
        if (inode) *user = uid;
    }
    fclose(table);
    return answer;
}

enum socket_owner socket_owner_find(int connection, uid_t *user)
{
    union address own = {0}, other = {0};
    if (getsockname(connection, &own.any, &(socklen_t){sizeof own}) ||
        getpeername(connection, &other.any, &(socklen_t){sizeof other}))
        return SOCKET_OWNER_GONE;
    if (own.any.sa_family == AF_INET6 && !IN6_IS_ADDR_V4MAPPED(&own.v6.sin6_addr))
        return search_table(true, &own, &other, user);
    const enum socket_owner by_v4 = search_table(false, &own, &other, user);
    if (by_v4 != SOCKET_OWNER_UNLISTED) return by_v4;
    // Java, for one, reaches IPv4 addresses by sockets of IPv6.
    const enum socket_owner by_v6 = search_table(true, &own, &other, user);
    return by_v6 == SOCKET_OWNER_NO_TABLE ? SOCKET_OWNER_UNLISTED : by_v6;
}

bool socket_owner_is_own(int connection)
{
    uid_t user = 0;
    const enum socket_owner answer = socket_owner_find(connection, &user);
    if (answer == SOCKET_OWNER_FOUND) return user == getuid() || user == 0;
    return answer != SOCKET_OWNER_GONE && getenv("WSL_DISTRO_NAME");
}
