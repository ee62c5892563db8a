#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "core/check.h"
#include "node/clock.h"
#include "llm/node/serve/http/api_parts.h"
#include "llm/node/serve/http/backlog.h"
#include "llm/node/serve/remote/remote_api.h"
#include "node/home/settings.h"
#include "llm/node/models/models.h"
#include "llm/node/models/snapshot.h"
#include "node/runtime.h"

enum { EVENTS = 64, IDLE_WAIT_MS = 60000 };

// ---- clients that go away ----

void api_watch(struct exchange *x)
{
    const union MHD_ConnectionInfo *info =
        x->api->library.get_connection_info(x->connection, MHD_CONNECTION_INFO_CONNECTION_FD);
    struct epoll_event event = {.events = EPOLLRDHUP | EPOLLONESHOT, .data.ptr = x};
    if (info && epoll_ctl(x->api->epoll, EPOLL_CTL_ADD, info->connect_fd, &event) == 0) x->fd = info->connect_fd;
}

void api_unwatch(struct exchange *x)
{
    if (x->fd >= 0) epoll_ctl(x->api->epoll, EPOLL_CTL_DEL, x->fd, NULL);
    x->fd = -1;
}

static void went_away(struct exchange *x)
{
    x->gone = true;
    exchange_drop(x);
}

// ---- the thread ----

void api_told(void *api)
{
    const struct api *a = api;
    const uint64_t one = 1;
    if (write(a->wake, &one, sizeof one) < 0) return;  // the thread has been woken already
}

static int wait_ms(struct api *a)
{
    unsigned long long timeout_ms, left_ms = IDLE_WAIT_MS;
    const uint64_t now_ms = node_clock_ms();
    if (a->library.get_timeout(a->daemon, &timeout_ms) != MHD_NO && timeout_ms < left_ms) left_ms = timeout_ms;
    if (a->second && a->library.get_timeout(a->second, &timeout_ms) != MHD_NO && timeout_ms < left_ms)
        left_ms = timeout_ms;
    for (const struct exchange *x = a->first; x; x = x->next) {
        const uint64_t silent_ms = x->pace.heard_ms + STREAM_PACE_SILENCE_MS;
        if (x->suspended && x->asked && x->begun && !x->first_us && silent_ms < now_ms + left_ms)
            left_ms = silent_ms > now_ms ? silent_ms - now_ms : 0;
        if (!x->suspended || !(x->asked || x->away) || !x->pace.slow || x->pace.look_ms >= now_ms + left_ms) continue;
        left_ms = x->pace.look_ms > now_ms ? x->pace.look_ms - now_ms : 0;
    }
    return (int)left_ms;
}

static void *run(void *context)
{
    struct api *a = context;
    struct epoll_event events[EVENTS];
    pthread_mutex_lock(&a->mutex);
    while (!a->closing) {
        const int wait = wait_ms(a);
        pthread_mutex_unlock(&a->mutex);
        const int count = epoll_wait(a->epoll, events, EVENTS, wait);
        pthread_mutex_lock(&a->mutex);
        for (int i = 0; i < count; i++) {
            uint64_t woken;
            if (events[i].data.ptr == a && read(a->wake, &woken, sizeof woken) < 0) continue;
            if (events[i].data.ptr && events[i].data.ptr != a) went_away(events[i].data.ptr);
        }
        remote_take(a);
        for (struct exchange *x = a->first; x; x = x->next) exchange_resume(x);
        remote_reap(a);
        a->library.run(a->daemon);
        if (a->second) a->library.run(a->second);
    }
    for (struct exchange *x = a->first; x; x = x->next) exchange_resume(x);
    a->library.stop_daemon(a->daemon);
    if (a->second) a->library.stop_daemon(a->second);
    remote_close(a);
    while (a->first) exchange_free(a->first);  // requests without a client
    pthread_mutex_unlock(&a->mutex);
    return NULL;
}

// ---- opening ----

// Takes over the socket. Its events are handled on the API's thread.
static struct MHD_Daemon *new_daemon(struct api *a, int fd)
{
    const struct http_server server = {API_CONNECTIONS,       API_IDLE_S,    http_client_access,
                                       http_client_completed, client_notify, a};
    int epoll;
    struct MHD_Daemon *d = http_start(&a->library, fd, &server, &epoll);
    struct epoll_event event = {.events = EPOLLIN};
    if (!d || !epoll_ctl(a->epoll, EPOLL_CTL_ADD, epoll, &event)) return d;
    a->library.stop_daemon(d);
    return NULL;
}

static enum core_err start_daemon(struct api *a, int fd)
{
    a->epoll = epoll_create1(EPOLL_CLOEXEC);
    a->wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    a->teller = backlog_open();
    a->daemon = new_daemon(a, fd);
    struct epoll_event wake = {.events = EPOLLIN, .data.ptr = a};
    if (!a->daemon) return CORE_ERR_NO_MEMORY;
    if (a->wake >= 0 && !epoll_ctl(a->epoll, EPOLL_CTL_ADD, a->wake, &wake) &&
        !pthread_create(&a->thread, NULL, run, a))
        return CORE_ERR_OK;
    a->library.stop_daemon(a->daemon);
    return CORE_ERR_NO_MEMORY;
}

enum core_err api_as_ollama(struct api *a)
{
    enum core_err err = CORE_ERR_OK;
    uint16_t port = API_OLLAMA_PORT;
    pthread_mutex_lock(&a->mutex);
    const int fd = a->second || a->access.port == port ? -1 : http_listen(HTTP_LOOPBACK, &port, &err);
    if (err == CORE_ERR_REFUSED) err = CORE_ERR_IO;  // as for the first port
    if (fd >= 0) a->second = new_daemon(a, fd);
    if (fd >= 0 && !a->second) err = CORE_ERR_NO_MEMORY;
    if (a->second) a->access.second = port;
    pthread_mutex_unlock(&a->mutex);
    api_told(a);
    return err;
}

static void api_free(struct api *a)
{
    if (a->epoll >= 0) close(a->epoll);
    if (a->wake >= 0) close(a->wake);
    if (a->teller >= 0) close(a->teller);
    http_library_close(&a->library);
    pthread_mutex_destroy(&a->mutex);
    receipts_clear(&a->receipts);
    response_history_clear(&a->history);
    free(a);
}

void api_refused(struct api *a, uint64_t most, const char *what, const char *remedy)
{
    runtime_refused(a->rt, most, what, remedy);
}

void api_bodies_refused(struct api *a)
{
    api_refused(a, API_BODIES_MAX, "bytes of API requests at a time", "send fewer large requests at once");
}

enum core_err api_open(struct api **out, const struct address *at, const struct access *access,
                       const struct api_adapters *adapters, const struct api_search *search, const struct core_key *key,
                       struct runtime *rt, struct node_failure *why)
{
    char text[ADDRESS_TEXT_MAX];
    struct api *a = calloc(1, sizeof *a);
    if (!a) return node_fail(why, CORE_ERR_NO_MEMORY, "the API cannot start", "free some memory");
    a->epoll = a->wake = a->teller = -1;
    a->access = *access;
    a->adapters = *adapters;
    a->search = *search;
    a->key = *key;
    a->rt = rt;
    snprintf(a->home, sizeof a->home, "%s", rt->home.path);
    a->serial = node_clock_us();  // different from all numbers of an earlier API
    pthread_mutex_init(&a->mutex, NULL);
    address_format(at, text);
    enum core_err err = http_library_open(&a->library);
    if (err) {
        node_failure_set(why, "install it (Debian: libmicrohttpd12)", "the API needs libmicrohttpd, which %s",
                         http_library_trouble(err));
        api_free(a);
        return err;
    }
    a->access.port = at->port;
    const int fd = http_listen(at->host, &a->access.port, &err);
    if (err == CORE_ERR_REFUSED) err = CORE_ERR_IO;  // the exit status for a forbidden port is 1
    if (fd >= 0) err = start_daemon(a, fd);
    if (err) {
        node_failure_set(why, "stop what listens there, or give another --listen HOST:PORT", "cannot listen on %s: %s",
                         text, core_error_text(err));
        api_free(a);
        return err;
    }
    *out = a;
    return CORE_ERR_OK;
}

void api_close(struct api *a)
{
    if (!a) return;
    pthread_mutex_lock(&a->mutex);
    a->closing = true;
    pthread_mutex_unlock(&a->mutex);
    api_told(a);
    pthread_join(a->thread, NULL);
    for (int i = 0; i < API_LISTED_MAX; i++) check(!a->models[i].runner);
    api_free(a);
}

void api_connect(struct api *a, const struct api_line *line)
{
    pthread_mutex_lock(&a->mutex);
    a->line = *line;
    pthread_mutex_unlock(&a->mutex);
}

uint16_t api_port(const struct api *a)
{
    return a->access.port;
}

void api_adapter(struct api *a, uint64_t exchange, struct snapshot *state, const struct model_config *config,
                 bool labels, const char *why)
{
    char unfit[CONFIG_WHY_SIZE] = "";
    pthread_mutex_lock(&a->mutex);
    struct exchange *x = a->first;
    while (x && x->serial != exchange) x = x->next;
    if (x && x->adapting == ADAPTER_WANTED && x->model) {
        x->adapting = ADAPTER_THERE;
        const bool fits = state && loaded_fits(&x->model->runner->model, config, unfit);
        if (!fits) request_refuse(&x->why, 404, "model", "model_not_found", "%s", state ? unfit : why);
        x->labels = labels;
        if (state) x->adapter = snapshot_adapter(state, &config->adapter);
        state = NULL;
    }
    pthread_mutex_unlock(&a->mutex);
    snapshot_release(state);
    api_told(a);
}

void api_responses(struct api *a, uint64_t out[4])
{
    pthread_mutex_lock(&a->mutex);
    memcpy(out, a->answers + 2, 4 * sizeof *out);
    pthread_mutex_unlock(&a->mutex);
}

json_t *api_receipt(struct api *a, const char *id)
{
    pthread_mutex_lock(&a->mutex);
    json_t *receipt = receipts_find(&a->receipts, id);
    pthread_mutex_unlock(&a->mutex);
    return receipt;
}
