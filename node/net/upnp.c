#include "node/net/upnp.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <miniupnpc/miniupnpc.h>
#include <miniupnpc/upnpcommands.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/file.h"
#include "mesh/discovery/portmap.h"

enum { SEARCH_MS = 2000, SEARCH_HOPS = 2, WORKER_S = 15, WORKER_BYTES = 16 << 20, RELEASE_MS = 500 };
enum { LEASE_S = 3600, PORT_TRIES = 4, NUMBER_SIZE = 12 };
enum { CONFLICT = 718, PERMANENT_ONLY = 725 };  // WANIPConnection:1, 2.4.16

_Static_assert(WORKER_S * 1000 < PORTMAP_UPNP_MS, "the port map waits for the worker");
_Static_assert(sizeof(struct upnp_mapping) <= PIPE_BUF, "a report comes in one piece");

// ---- the worker ----

static void fail(struct upnp_mapping *m, const char *why)
{
    snprintf(m->why, sizeof m->why, "%s", why);
}

// Such a text can't add a header to a request.
static bool is_plain(const char *text)
{
    for (const char *c = text; *c; c++)
        if (*c <= ' ' || *c > '~') return false;
    return strlen(text) < UPNP_TEXT_SIZE;
}

static bool is_on_gateway(const struct upnp_mapping *m, const char *url)
{
    char host[INET_ADDRSTRLEN], start[32];
    const int size = snprintf(start, sizeof start, "http://%s", inet_ntop(AF_INET, m->gateway, host, sizeof host));
    if (!url || !is_plain(url) || strncmp(url, start, (size_t)size) != 0) return false;
    return url[size] == ':' || url[size] == '/';
}

static bool ask_address(struct upnp_mapping *m)
{
    char text[64] = "";
    const bool is_told = UPNP_GetExternalIPAddress(m->control_url, m->service, text) == UPNPCOMMAND_SUCCESS;
    if (is_told && strcmp(text, "0.0.0.0") != 0 && inet_pton(AF_INET, text, m->external) == 1) return true;
    fail(m, "the gateway reports no external address by UPnP");
    return false;
}

// Takes the description's first connection, if that has an external address.
static bool take_connection(struct upnp_mapping *m, const struct UPNPUrls *urls, const struct IGDdatas *description)
{
    const char *service = description->first.servicetype;
    if (!service[0] || !is_plain(service) || !is_on_gateway(m, urls->controlURL)) return false;
    snprintf(m->control_url, sizeof m->control_url, "%s", urls->controlURL);
    snprintf(m->service, sizeof m->service, "%s", service);
    return ask_address(m);
}

// UPNP_GetValidIGD would call the description's control URLs, wherever they point.
static bool read_description(struct upnp_mapping *m, const char *url)
{
    struct UPNPUrls urls;
    struct IGDdatas description;
    char own[64];
    fail(m, "the gateway doesn't describe itself by UPnP");
    if (!UPNP_GetIGDFromUrl(url, &urls, &description, own, sizeof own)) return false;
    fail(m, "the gateway's UPnP description names no WAN connection");
    bool is_found = take_connection(m, &urls, &description);
    if (!is_found) {  // A DSL router may have an IP and a PPP connection, of which one is up.
        FreeUPNPUrls(&urls);
        description.first = description.second;
        GetUPNPUrls(&urls, &description, url, 0);
        is_found = take_connection(m, &urls, &description);
    }
    FreeUPNPUrls(&urls);
    return is_found;
}

static bool find_gateway(struct upnp_mapping *m, const char *own)
{
    bool is_found = false;
    struct UPNPDev *devices = upnpDiscoverDevice("urn:schemas-upnp-org:device:InternetGatewayDevice:1", SEARCH_MS, own,
                                                 "", UPNP_LOCAL_PORT_ANY, 0, SEARCH_HOPS, &(int){0});
    for (const struct UPNPDev *d = devices; d && !is_found; d = d->pNext)
        is_found = is_on_gateway(m, d->descURL) && read_description(m, d->descURL);
    freeUPNPDevlist(devices);
    return is_found;
}

static const char *number(uint32_t value, char text[NUMBER_SIZE])
{
    snprintf(text, NUMBER_SIZE, "%u", value);
    return text;
}

static void open_port(struct upnp_mapping *m)
{
    char own[INET_ADDRSTRLEN], outer[NUMBER_SIZE], inner[NUMBER_SIZE], lease[NUMBER_SIZE];
    int code = 0;
    inet_ntop(AF_INET, m->own, own, sizeof own);
    m->is_open = m->is_open ? ask_address(m) : find_gateway(m, own);
    if (!m->is_open) return;
    for (int tries = 0; tries < PORT_TRIES; tries++) {
        code = UPNP_AddPortMapping(m->control_url, m->service, number(m->external_port, outer), number(m->port, inner),
                                   own, "mycel", "TCP", NULL, number(m->lease_s, lease));
        if (code == CONFLICT)
            m->external_port = (uint16_t)(20000 + (m->external_port * 7u + 1) % 40000);
        else if (code == PERMANENT_ONLY && m->lease_s)
            m->lease_s = 0;
        else
            break;
    }
    m->is_open = code == UPNPCOMMAND_SUCCESS;
    if (code < 0) fail(m, "the gateway doesn't answer by UPnP");
    if (code > 0) snprintf(m->why, sizeof m->why, "the gateway refuses (upnp %d)", code);
}

static void close_port(struct upnp_mapping *m)
{
    char outer[NUMBER_SIZE];
    (void)UPNP_DeletePortMapping(m->control_url, m->service, number(m->external_port, outer), "TCP", NULL);
    m->is_open = false;
}

// The worker has inherited the peer's memory, which the limit counts.
static bool limit_worker(void)
{
    unsigned long data_pages = 0;
    sigset_t none;
    FILE *sizes = fopen("/proc/self/statm", "re");
    const bool is_known = sizes && fscanf(sizes, "%*u %*u %*u %*u %*u %lu", &data_pages) == 1;
    if (sizes) fclose(sizes);
    struct rlimit limit = {0};
    if (!is_known || getrlimit(RLIMIT_DATA, &limit)) return false;
    const rlim_t bytes = data_pages * (rlim_t)getpagesize() + WORKER_BYTES;
    if (bytes < limit.rlim_cur) limit.rlim_cur = bytes;
    for (int s = 1; s < NSIG; s++) (void)signal(s, s == SIGPIPE ? SIG_IGN : SIG_DFL);
    sigemptyset(&none);
    alarm(WORKER_S);
    return !sigprocmask(SIG_SETMASK, &none, NULL) && !setrlimit(RLIMIT_DATA, &limit);
}

// miniupnpc prints its errors, so the worker has no standard output or error.
static _Noreturn void run_worker(struct upnp_mapping *m, void (*work)(struct upnp_mapping *), int report)
{
    const int nothing = open("/dev/null", O_WRONLY);
    if (dup2(report, STDIN_FILENO) < 0 || dup2(nothing, STDOUT_FILENO) < 0 || dup2(nothing, STDERR_FILENO) < 0)
        _exit(1);
    file_close_range(STDERR_FILENO + 1, ~0u);
    if (!limit_worker()) _exit(1);
    work(m);
    _exit(write(STDIN_FILENO, m, sizeof *m) < 0);
}

// ---- the peer ----

static bool start_worker(struct upnp *u, void (*work)(struct upnp_mapping *))
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC | O_NONBLOCK)) return false;
    const pid_t pid = fork();
    if (pid == 0) run_worker(&u->mapping, work, ends[1]);
    close(ends[1]);
    if (pid < 0) {
        close(ends[0]);
        return false;
    }
    u->worker = pid;
    u->report = ends[0];
    return true;
}

void upnp_cancel(struct upnp *u)
{
    if (!u->worker) return;
    (void)kill(u->worker, SIGKILL);
    while (waitpid(u->worker, NULL, 0) < 0 && errno == EINTR) continue;
    close(u->report);
    u->worker = 0;
}

void upnp_begin(struct upnp *u, uint16_t port, const uint8_t own[4], const uint8_t gateway[4])
{
    struct upnp_mapping *m = &u->mapping;
    const bool is_same = m->port == port && !memcmp(m->own, own, 4) && !memcmp(m->gateway, gateway, 4);
    if (!m->is_open || !is_same) {
        *m = (struct upnp_mapping){.port = port, .external_port = port, .lease_s = LEASE_S};
        memcpy(m->own, own, sizeof m->own);
        memcpy(m->gateway, gateway, sizeof m->gateway);
    }
    if (start_worker(u, open_port)) return;
    m->is_open = false;
    fail(m, "no process for UPnP can be started");
}

bool upnp_finish(struct upnp *u)
{
    if (!u->worker) return true;
    const ssize_t size = read(u->report, &u->mapping, sizeof u->mapping);
    if (size < 0 && errno == EAGAIN) return false;
    if (size != sizeof u->mapping) {
        u->mapping.is_open = false;
        fail(&u->mapping, "the gateway doesn't answer by UPnP");
    }
    upnp_cancel(u);
    return true;
}

void upnp_release(struct upnp *u)
{
    upnp_cancel(u);
    if (u->mapping.is_open && start_worker(u, close_port))
        (void)poll(&(struct pollfd){.fd = u->report, .events = POLLIN}, 1, RELEASE_MS);
    upnp_cancel(u);
}
