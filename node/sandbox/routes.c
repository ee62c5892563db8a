#include "node/sandbox/routes.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <stdint.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { DUMP_ROOM = 32768, LOOPBACK_NET = 127 };

static const struct {
    uint8_t address[4], prefix;
} always_closed[] = {
    {{169, 254, 0, 0}, 16},      // link-local, with most clouds' metadata
    {{224, 0, 0, 0}, 3},         // multicast and broadcast, which the host's own services hear
    {{100, 100, 100, 200}, 32},  // Alibaba's metadata
    {{168, 63, 129, 16}, 32},    // Azure's host
};

int routes_watch(void)
{
    const struct sockaddr_nl groups = {.nl_family = AF_NETLINK, .nl_groups = RTMGRP_IPV4_IFADDR | RTMGRP_IPV4_ROUTE};
    const int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_ROUTE);
    if (fd < 0 || bind(fd, (const struct sockaddr *)&groups, sizeof groups) == 0) return fd;
    close(fd);
    return -1;
}

void routes_drain(int watch)
{
    char byte;
    while (recv(watch, &byte, 1, 0) >= 0 || errno == ENOBUFS) continue;
}

static bool change_route(int inside, const void *request, size_t size)
{
    struct {
        struct nlmsghdr head;
        struct nlmsgerr result;
    } answer;
    if (send(inside, request, size, 0) != (ssize_t)size || recv(inside, &answer, sizeof answer, 0) != sizeof answer)
        return false;
    errno = -answer.result.error;
    return answer.head.nlmsg_type == NLMSG_ERROR && answer.result.error == 0;
}

bool routes_set_default(int inside, uint32_t gateway, uint32_t source)
{
    const struct {
        struct nlmsghdr head;
        struct rtmsg route;
        struct {
            struct rtattr head;
            uint32_t address;
        } attributes[2];
    } request = {
        .head = {sizeof request, RTM_NEWROUTE, NLM_F_REQUEST | NLM_F_ACK | NLM_F_CREATE | NLM_F_REPLACE, 0, 0},
        .route = {.rtm_family = AF_INET,
                  .rtm_table = RT_TABLE_MAIN,
                  .rtm_protocol = RTPROT_STATIC,
                  .rtm_type = RTN_UNICAST},
        .attributes = {{{RTA_LENGTH(4), RTA_GATEWAY}, htonl(gateway)}, {{RTA_LENGTH(4), RTA_PREFSRC}, htonl(source)}}};
    return change_route(inside, &request, sizeof request);
}

static bool prohibit(int inside, const uint8_t address[4], uint8_t prefix)
{
    struct {
        struct nlmsghdr head;
        struct rtmsg route;
        struct rtattr destination;
        uint8_t address[4];
    } request = {.head = {sizeof request, RTM_NEWROUTE, NLM_F_REQUEST | NLM_F_ACK | NLM_F_CREATE | NLM_F_REPLACE, 0, 0},
                 .route = {.rtm_family = AF_INET,
                           .rtm_dst_len = prefix,
                           .rtm_table = RT_TABLE_MAIN,
                           .rtm_protocol = RTPROT_STATIC,
                           .rtm_type = RTN_PROHIBIT},
                 .destination = {RTA_LENGTH(4), RTA_DST}};
    memcpy(request.address, address, 4);
    return change_route(inside, &request, sizeof request);
}

// The local table has a route for each address, range and broadcast address of the machine.
static bool close_if_local(int inside, const struct nlmsghdr *head)
{
    const struct rtmsg *route = NLMSG_DATA(head);
    uint8_t address[4] = {0};
    int left = (int)RTM_PAYLOAD(head);
    if (head->nlmsg_type != RTM_NEWROUTE || route->rtm_table != RT_TABLE_LOCAL) return true;
    for (const struct rtattr *a = RTM_RTA(route); RTA_OK(a, left); a = RTA_NEXT(a, left))
        if (a->rta_type == RTA_DST && RTA_PAYLOAD(a) == 4) memcpy(address, RTA_DATA(a), 4);
    // The sandbox has a loopback of its own.
    return address[0] == LOOPBACK_NET || prohibit(inside, address, route->rtm_dst_len);
}

static bool close_dumped(int inside, int host)
{
    _Alignas(struct nlmsghdr) uint8_t bytes[DUMP_ROOM];
    for (;;) {
        ssize_t left = recv(host, bytes, sizeof bytes, 0);
        if (left < 0 && errno == EINTR) continue;
        if (left <= 0) return false;
        for (const struct nlmsghdr *head = (const void *)bytes; NLMSG_OK(head, (size_t)left);
             head = NLMSG_NEXT(head, left)) {
            if (head->nlmsg_type == NLMSG_DONE) return true;
            if (head->nlmsg_type == NLMSG_ERROR || !close_if_local(inside, head)) return false;
        }
    }
}

bool routes_close_host(int inside)
{
    const struct {
        struct nlmsghdr head;
        struct rtmsg route;
    } request = {{sizeof request, RTM_GETROUTE, NLM_F_REQUEST | NLM_F_DUMP, 0, 0}, {.rtm_family = AF_INET}};
    for (size_t i = 0; i < sizeof always_closed / sizeof *always_closed; i++)
        if (!prohibit(inside, always_closed[i].address, always_closed[i].prefix)) return false;
    const int host = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
    const bool closed =
        host >= 0 && send(host, &request, sizeof request, 0) == sizeof request && close_dumped(inside, host);
    if (host >= 0) close(host);
    return closed;
}
