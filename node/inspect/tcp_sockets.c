#include "node/inspect/tcp_sockets.h"

#include <arpa/inet.h>
#include <dirent.h>
#include <linux/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { QUEUE_US = 150000, RECENT_MS = 2000, STATE_SYN_RECV = 3, UNANSWERED = 2 };

static struct in6_addr mapped(const void *v4)
{
    struct in6_addr a = {.s6_addr = {[10] = 0xff, 0xff}};
    memcpy(a.s6_addr + 12, v4, 4);
    return a;
}

static bool parse(const char *host, struct in6_addr *out)
{
    struct in_addr v4;
    if (inet_pton(AF_INET, host, &v4) != 1) return inet_pton(AF_INET6, host, out) == 1;
    *out = mapped(&v4);
    return true;
}

// ---- this process's connections ----

static bool remote_of(int fd, struct in6_addr *out)
{
    union {
        struct sockaddr any;
        struct sockaddr_in v4;
        struct sockaddr_in6 v6;
    } a = {0};
    if (getpeername(fd, &a.any, &(socklen_t){sizeof a})) return false;
    *out = a.any.sa_family == AF_INET ? mapped(&a.v4.sin_addr) : a.v6.sin6_addr;
    return true;
}

static bool is_queued(const struct tcp_info *i)
{
    return i->tcpi_rtt > (uint64_t)i->tcpi_min_rtt + QUEUE_US;
}

// Packets wait in a queue on the way, or data waits here although the reader has room for it.
static bool is_congested(const struct tcp_info *i)
{
    if (i->tcpi_last_data_sent > RECENT_MS + i->tcpi_rto / 1000 || i->tcpi_backoff > 2) return false;
    const bool has_room = i->tcpi_snd_wnd > (i->tcpi_unacked + 1) * i->tcpi_snd_mss;
    return is_queued(i) || (i->tcpi_notsent_bytes && has_room);
}

uint32_t tcp_hosts(struct tcp_host *hosts, uint32_t max)
{
    DIR *fds = opendir("/proc/self/fd");
    uint32_t count = 0;
    for (const struct dirent *e; fds && (e = readdir(fds));) {
        const int fd = e->d_name[0] == '.' ? -1 : (int)strtol(e->d_name, NULL, 10);
        struct tcp_info info = {0};
        struct in6_addr address;
        uint32_t at = 0;
        if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &(socklen_t){sizeof info}) || !remote_of(fd, &address))
            continue;
        while (at < count && !IN6_ARE_ADDR_EQUAL(&hosts[at].address, &address)) at++;
        if (at == max) continue;
        if (at == count) hosts[count++] = (struct tcp_host){.address = address};
        hosts[at].sent += info.tcpi_segs_out;
        hosts[at].repeated += info.tcpi_total_retrans;
        hosts[at].delivered += info.tcpi_delivered;
        hosts[at].queued |= is_queued(&info) && info.tcpi_last_data_sent <= RECENT_MS;
        hosts[at].stuck |= info.tcpi_retransmits >= UNANSWERED;
        hosts[at].congested |= is_congested(&info);
    }
    if (fds) closedir(fds);
    return count;
}

const struct tcp_host *tcp_host_find(const struct tcp_host *hosts, uint32_t count, const char *host)
{
    struct in6_addr address;
    for (uint32_t i = parse(host, &address) ? 0 : count; i < count; i++)
        if (IN6_ARE_ADDR_EQUAL(&hosts[i].address, &address)) return &hosts[i];
    return NULL;
}

// ---- connections that have no descriptor yet ----

// "0: LOCAL:PORT REMOTE:PORT STATE TX:RX TIMER:WHEN RETRANSMITS", in hex; addresses are words in this machine's order.
static bool is_half_open(char *line, const struct in6_addr *host, uint16_t port)
{
    enum { LOCAL_PORT = 2, REMOTE, STATE = 5, RETRANSMITS = 10, FIELDS };
    char *fields[FIELDS], *rest = NULL;
    uint32_t words[4] = {0};
    for (int i = 0; i < FIELDS; i++)
        if (!(fields[i] = strtok_r(i ? NULL : line, " :", &rest))) return false;
    const size_t count = strlen(fields[REMOTE]) / 8;
    for (size_t i = count; i-- > 0 && count <= 4;) {
        words[i] = (uint32_t)strtoul(fields[REMOTE] + 8 * i, NULL, 16);
        fields[REMOTE][8 * i] = 0;
    }
    const struct in6_addr v4 = mapped(words);
    return strtoul(fields[STATE], NULL, 16) == STATE_SYN_RECV && strtoul(fields[LOCAL_PORT], NULL, 16) == port &&
           strtoul(fields[RETRANSMITS], NULL, 16) >= UNANSWERED &&
           memcmp(count == 1 ? (const void *)&v4 : words, host, sizeof *host) == 0;
}

bool tcp_half_open(const char *host, uint16_t port)
{
    static const char *const tables[] = {"/proc/self/net/tcp", "/proc/self/net/tcp6"};
    struct in6_addr address;
    bool found = false;
    for (size_t i = 0; i < 2 && !found && parse(host, &address); i++) {
        FILE *table = fopen(tables[i], "re");
        char line[512];
        while (table && !found && fgets(line, sizeof line, table)) found = is_half_open(line, &address, port);
        if (table) fclose(table);
    }
    return found;
}
