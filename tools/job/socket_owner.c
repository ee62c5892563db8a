#include "tools/job/socket_owner.h"

#include <errno.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

union address {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
};

struct question {
    struct nlmsghdr head;
    struct inet_diag_req_v2 body;
};

struct answer {
    struct nlmsghdr head;
    union {
        struct inet_diag_msg socket;
        struct nlmsgerr failure;
    };
};

static void copy_address(const union address *from, uint32_t host[4], uint16_t *port)
{
    if (from->any.sa_family == AF_INET) {
        host[0] = from->v4.sin_addr.s_addr;
        *port = from->v4.sin_port;
    } else {
        memcpy(host, &from->v6.sin6_addr, sizeof from->v6.sin6_addr);
        *port = from->v6.sin6_port;
    }
}

// False with errno.
static bool ask_kernel(const struct question *question, struct answer *answer)
{
    const int kernel = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    if (kernel < 0) return false;
    const bool is_sent = send(kernel, question, sizeof *question, 0) > 0;
    int error = is_sent && recv(kernel, answer, sizeof *answer, MSG_DONTWAIT) > 0 ? 0 : errno;
    close(kernel);
    if (!error && answer->head.nlmsg_type == NLMSG_ERROR) error = -answer->failure.error;
    errno = error;
    return !error;
}

bool socket_owner_find(int connection, uid_t *user)
{
    union address own = {0}, other = {0};
    struct answer answer = {0};
    if (getsockname(connection, &own.any, &(socklen_t){sizeof own}) ||
        getpeername(connection, &other.any, &(socklen_t){sizeof other})) {
        errno = ENOENT;
        return false;
    }
    struct question question = {
        .head = {.nlmsg_len = sizeof question, .nlmsg_type = SOCK_DIAG_BY_FAMILY, .nlmsg_flags = NLM_F_REQUEST},
        .body = {.sdiag_family = (uint8_t)own.any.sa_family,
                 .sdiag_protocol = IPPROTO_TCP,
                 .id.idiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE}}};
    struct inet_diag_sockid *wanted = &question.body.id;
    copy_address(&other, wanted->idiag_src, &wanted->idiag_sport);
    copy_address(&own, wanted->idiag_dst, &wanted->idiag_dport);
    if (!ask_kernel(&question, &answer)) return false;
    // A closed socket has no inode, and reads as root's. In place of a missing one, the kernel may find a listener.
    errno = ENOENT;
    if (!answer.socket.idiag_inode || answer.socket.id.idiag_dport != wanted->idiag_dport) return false;
    *user = answer.socket.idiag_uid;
    return true;
}
