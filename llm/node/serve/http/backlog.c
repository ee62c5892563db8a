#include "llm/node/serve/http/backlog.h"

#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <linux/sockios.h>
#include <netinet/in.h>
#include <stdbool.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

int backlog_open(void)
{
    return socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_SOCK_DIAG);
}

// An IPv4 address stays one, even if the socket accepts both versions.
static int put_address(const struct sockaddr_storage *from, __be32 address[4], __be16 *port)
{
    const struct sockaddr_in *four = (const struct sockaddr_in *)from;
    const struct sockaddr_in6 *six = (const struct sockaddr_in6 *)from;
    const bool mapped = from->ss_family == AF_INET6 && IN6_IS_ADDR_V4MAPPED(&six->sin6_addr);
    if (from->ss_family == AF_INET) memcpy(address, &four->sin_addr, 4);
    if (from->ss_family == AF_INET6) memcpy(address, six->sin6_addr.s6_addr + (mapped ? 12 : 0), mapped ? 4 : 16);
    *port = from->ss_family == AF_INET ? four->sin_port : six->sin6_port;
    return mapped ? AF_INET : from->ss_family;
}

// Describes the connection from its other end.
static bool other_end(int connection, struct inet_diag_req_v2 *out)
{
    struct sockaddr_storage here, there;
    socklen_t here_size = sizeof here, there_size = sizeof there;
    if (getsockname(connection, (struct sockaddr *)&here, &here_size) ||
        getpeername(connection, (struct sockaddr *)&there, &there_size))
        return false;
    *out = (struct inet_diag_req_v2){.sdiag_protocol = IPPROTO_TCP, .idiag_states = UINT32_MAX};
    out->id.idiag_cookie[0] = out->id.idiag_cookie[1] = INET_DIAG_NOCOOKIE;
    put_address(&here, out->id.idiag_dst, &out->id.idiag_dport);
    const int family = put_address(&there, out->id.idiag_src, &out->id.idiag_sport);
    out->sdiag_family = (uint8_t)family;
    return family == AF_INET || family == AF_INET6;
}

// Unread bytes in the client's socket; 0: the client is on another machine.
static uint64_t unread_there(int teller, int connection)
{
    struct {
        struct nlmsghdr head;
        struct inet_diag_req_v2 wanted;
    } question = {
        .head = {.nlmsg_len = sizeof question, .nlmsg_type = SOCK_DIAG_BY_FAMILY, .nlmsg_flags = NLM_F_REQUEST}};
    union {
        struct nlmsghdr head;
        uint8_t bytes[4096];
    } answer;
    struct inet_diag_msg told;
    if (teller < 0 || !other_end(connection, &question.wanted)) return 0;
    if (send(teller, &question, sizeof question, 0) != sizeof question) return 0;
    const ssize_t size = recv(teller, &answer, sizeof answer, 0);
    if (size < (ssize_t)(NLMSG_HDRLEN + sizeof told) || answer.head.nlmsg_type != SOCK_DIAG_BY_FAMILY) return 0;
    memcpy(&told, answer.bytes + NLMSG_HDRLEN, sizeof told);
    return told.idiag_rqueue;
}

uint64_t backlog_bytes(int teller, int connection)
{
    int waiting = 0;
    if (ioctl(connection, SIOCOUTQNSD, &waiting) || waiting < 0) waiting = 0;
    return (uint64_t)waiting + unread_there(teller, connection);
}
