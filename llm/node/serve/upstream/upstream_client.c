#include "llm/node/serve/upstream/upstream_client.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "core/check.h"
#include "llm/node/serve/upstream/upstream_address.h"
#include "node/net/curl_library.h"

enum {
    UNFETCHED_MAX = 1 << 20,  // then the server has to wait
    CONNECT_S = 5,
    SILENT_S = 900,   // while a long prompt is read
    GONE_MS = 20000,  // a machine that sleeps, or whose line is cut, answers no probes
    PATH_SIZE = 64,
    KEPT_CONNECTIONS = 16,
};

struct upstream_call {
    struct upstream_call *next;
    struct upstream_client *client;
    char url[UPSTREAM_URL_SIZE + PATH_SIZE], *key;
    struct text body;
    CURL *curl;  // the thread's, as the headers
    struct curl_slist *headers;
    // ---- under the client's lock ----
    struct text bytes;  // not fetched yet
    unsigned status;
    enum upstream_call_state state;
    char why[UPSTREAM_WHY_SIZE];
    bool begun, paused, barred, dropped;
};

struct upstream_client {
    struct curl_library library;
    CURLM *multi;
    pthread_t thread;
    pthread_mutex_t mutex;
    struct upstream_call *first;
    bool closing, news;
    void (*told)(void *context);
    void *context;
};

// ---- callbacks, on the thread ----

static curl_socket_t open_socket(void *context, curlsocktype purpose, struct curl_sockaddr *address)
{
    struct upstream_call *call = context;
    const int yes = 1, idle_s = 5, every_s = 5, probes = 3, gone_ms = GONE_MS;
    if (purpose != CURLSOCKTYPE_IPCXN || !upstream_address_allowed(&address->addr)) {
        call->barred = true;
        return CURL_SOCKET_BAD;
    }
    const int fd = socket(address->family, address->socktype | SOCK_CLOEXEC, address->protocol);
    if (fd < 0) return CURL_SOCKET_BAD;
    setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &yes, sizeof yes);
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle_s, sizeof idle_s);
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &every_s, sizeof every_s);
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &probes, sizeof probes);
    setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &gone_ms, sizeof gone_ms);
    return fd;
}

static size_t take_bytes(char *data, size_t one, size_t count, void *context)
{
    struct upstream_call *call = context;
    struct upstream_client *c = call->client;
    long status = 0;
    size_t taken = one * count;
    c->library.easy_getinfo(call->curl, CURLINFO_RESPONSE_CODE, &status);
    pthread_mutex_lock(&c->mutex);
    call->paused = !call->dropped && call->bytes.size > UNFETCHED_MAX;
    if (call->paused)
        taken = CURL_WRITEFUNC_PAUSE;
    else if (!call->dropped && !text_add(&call->bytes, data, taken))
        taken = 0;
    call->status = (unsigned)status;
    if (call->state == UPSTREAM_WAITS) call->state = UPSTREAM_FLOWS;
    c->news = true;
    pthread_mutex_unlock(&c->mutex);
    return taken;
}

// ---- calls, on the thread ----

static bool begin(struct upstream_client *c, struct upstream_call *call)
{
    const struct curl_library *l = &c->library;
    CURL *e = call->curl = l->easy_init();
    if (!e) return false;
    call->headers = l->slist_append(NULL, "Content-Type: application/json");
    l->slist_append(call->headers, "Expect:");  // or it asks whether a long request may come
    l->easy_setopt(e, CURLOPT_URL, call->url);
    l->easy_setopt(e, CURLOPT_PROTOCOLS, (long)(CURLPROTO_HTTP | CURLPROTO_HTTPS));  // its successor needs 7.85
    l->easy_setopt(e, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    l->easy_setopt(e, CURLOPT_FOLLOWLOCATION, 0L);
    l->easy_setopt(e, CURLOPT_PROXY, "");
    l->easy_setopt(e, CURLOPT_NOPROXY, "*");
    l->easy_setopt(e, CURLOPT_NOSIGNAL, 1L);
    l->easy_setopt(e, CURLOPT_USERAGENT, "mycel");
    l->easy_setopt(e, CURLOPT_HTTPHEADER, call->headers);
    l->easy_setopt(e, CURLOPT_CONNECTTIMEOUT, (long)CONNECT_S);
    l->easy_setopt(e, CURLOPT_LOW_SPEED_LIMIT, 1L);
    l->easy_setopt(e, CURLOPT_LOW_SPEED_TIME, (long)SILENT_S);
    l->easy_setopt(e, CURLOPT_OPENSOCKETFUNCTION, open_socket);
    l->easy_setopt(e, CURLOPT_OPENSOCKETDATA, call);
    l->easy_setopt(e, CURLOPT_WRITEFUNCTION, take_bytes);
    l->easy_setopt(e, CURLOPT_WRITEDATA, call);
    l->easy_setopt(e, CURLOPT_PRIVATE, call);
    if (call->key[0]) {
        l->easy_setopt(e, CURLOPT_HTTPAUTH, (long)CURLAUTH_BEARER);
        l->easy_setopt(e, CURLOPT_XOAUTH2_BEARER, call->key);
    }
    if (call->body.size) {
        l->easy_setopt(e, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)call->body.size);
        l->easy_setopt(e, CURLOPT_POSTFIELDS, call->body.data);
    }
    const char *bundle = getenv("CURL_CA_BUNDLE");
    if (bundle && *bundle) l->easy_setopt(e, CURLOPT_CAINFO, bundle);
    return l->multi_add_handle(c->multi, e) == CURLM_OK;
}

static void free_call(const struct upstream_client *c, struct upstream_call *call)
{
    if (call->curl) {
        c->library.multi_remove_handle(c->multi, call->curl);
        c->library.easy_cleanup(call->curl);
    }
    c->library.slist_free_all(call->headers);
    explicit_bzero(call->key, strlen(call->key));
    free(call->key);
    free(call->body.data);
    free(call->bytes.data);
    free(call);
}

// Not under the lock: libcurl may wait until a name is resolved.
static void free_calls(const struct upstream_client *c, struct upstream_call *first)
{
    for (struct upstream_call *next; first; first = next) {
        next = first->next;
        free_call(c, first);
    }
}

// Begins what others have asked for, and takes out what they have dropped: a list for free_calls. Under the lock.
static struct upstream_call *update_calls(struct upstream_client *c)
{
    struct upstream_call *dropped = NULL;
    for (struct upstream_call **at = &c->first, *call; (call = *at);) {
        if (call->dropped) {
            *at = call->next;
            call->next = dropped;
            dropped = call;
            continue;
        }
        at = &call->next;
        if (!call->begun) {
            call->begun = true;
            if (!begin(c, call)) {
                snprintf(call->why, sizeof call->why, "out of memory");
                call->state = UPSTREAM_FAILED;
                c->news = true;
            }
        }
    }
    return dropped;
}

// Server errors in a few words.
static const char *reason(const struct upstream_call *call, CURLcode code)
{
    if (call->barred) return "its name resolves to an address outside the private network";
    switch (code) {
    case CURLE_COULDNT_RESOLVE_HOST: return "unknown host name";
    case CURLE_COULDNT_CONNECT: return "connection refused or no route";
    case CURLE_OPERATION_TIMEDOUT: return "timed out";
    case CURLE_PEER_FAILED_VERIFICATION: return "its certificate isn't trusted (CURL_CA_BUNDLE names a file with it)";
    case CURLE_SSL_CONNECT_ERROR: return "the TLS handshake failed: try http:// instead of https://";
    case CURLE_UNSUPPORTED_PROTOCOL:
    case CURLE_WEIRD_SERVER_REPLY: return "invalid HTTP response";
    default: return "the connection was lost";
    }
}

static void end_calls(struct upstream_client *c)
{
    CURLMsg *m;
    for (int left; (m = c->library.multi_info_read(c->multi, &left));) {
        struct upstream_call *call = NULL;
        long status = 0;
        if (m->msg != CURLMSG_DONE) continue;
        const CURLcode code = m->data.result;
        c->library.easy_getinfo(m->easy_handle, CURLINFO_PRIVATE, &call);
        c->library.easy_getinfo(m->easy_handle, CURLINFO_RESPONSE_CODE, &status);
        pthread_mutex_lock(&c->mutex);
        call->status = (unsigned)status;
        call->state = code == CURLE_OK ? UPSTREAM_ENDED : UPSTREAM_FAILED;
        if (code) snprintf(call->why, sizeof call->why, "%s", reason(call, code));
        c->news = true;
        pthread_mutex_unlock(&c->mutex);
    }
}

static void resume_calls(struct upstream_client *c)
{
    struct upstream_call *ready[KEPT_CONNECTIONS];
    size_t count = 0;
    pthread_mutex_lock(&c->mutex);
    for (struct upstream_call *call = c->first; call && count < KEPT_CONNECTIONS; call = call->next) {
        if (!call->paused || call->bytes.size > UNFETCHED_MAX / 2) continue;
        call->paused = false;
        ready[count++] = call;
    }
    pthread_mutex_unlock(&c->mutex);
    // It calls take_bytes. Only this thread frees calls.
    for (size_t i = 0; i < count; i++) c->library.easy_pause(ready[i]->curl, CURLPAUSE_CONT);
}

static void *run(void *context)
{
    struct upstream_client *c = context;
    pthread_mutex_lock(&c->mutex);
    while (!c->closing) {
        int running;
        struct upstream_call *dropped = update_calls(c);
        pthread_mutex_unlock(&c->mutex);
        free_calls(c, dropped);
        resume_calls(c);
        c->library.multi_perform(c->multi, &running);
        end_calls(c);
        pthread_mutex_lock(&c->mutex);
        const bool news = c->news;
        c->news = false;
        pthread_mutex_unlock(&c->mutex);
        if (news) c->told(c->context);
        int events = 0;
        c->library.multi_poll(c->multi, NULL, 0, UPSTREAM_BEAT_MS, &events);
        if (!events && running) c->told(c->context);
        pthread_mutex_lock(&c->mutex);
    }
    struct upstream_call *dropped = update_calls(c);
    check(!c->first);
    pthread_mutex_unlock(&c->mutex);
    free_calls(c, dropped);
    return NULL;
}

// ---- opening ----

enum core_err upstream_client_open(struct upstream_client **out, void (*told)(void *context), void *context)
{
    struct upstream_client *c = *out = calloc(1, sizeof *c);
    if (!c) return CORE_ERR_NO_MEMORY;
    c->told = told;
    c->context = context;
    pthread_mutex_init(&c->mutex, NULL);
    enum core_err err = curl_library_open(&c->library, true) ? CORE_ERR_OK : CORE_ERR_NOT_FOUND;
    if (!err && !(c->multi = c->library.multi_init())) err = CORE_ERR_NO_MEMORY;
    if (!err) c->library.multi_setopt(c->multi, CURLMOPT_MAXCONNECTS, (long)KEPT_CONNECTIONS);
    if (!err && pthread_create(&c->thread, NULL, run, c)) err = CORE_ERR_NO_MEMORY;
    if (!err) return CORE_ERR_OK;
    if (c->multi) c->library.multi_cleanup(c->multi);
    pthread_mutex_destroy(&c->mutex);
    free(c);
    *out = NULL;
    return err;
}

void upstream_client_close(struct upstream_client *c)
{
    if (!c) return;
    pthread_mutex_lock(&c->mutex);
    c->closing = true;
    pthread_mutex_unlock(&c->mutex);
    c->library.multi_wakeup(c->multi);
    pthread_join(c->thread, NULL);
    c->library.multi_cleanup(c->multi);
    pthread_mutex_destroy(&c->mutex);
    free(c);
}

// ---- calls ----

struct upstream_call *upstream_send(struct upstream_client *c, const char *url, const char *key, const char *path,
                                    struct text *body)
{
    struct upstream_call *call = calloc(1, sizeof *call);
    char *copy = call ? strdup(key) : NULL;
    if (!copy) {
        free(call);
        return NULL;
    }
    call->client = c;
    call->key = copy;
    snprintf(call->url, sizeof call->url, "%s%s", url, path);
    if (body) call->body = *body;
    if (body) *body = (struct text){0};
    pthread_mutex_lock(&c->mutex);
    call->next = c->first;
    c->first = call;
    pthread_mutex_unlock(&c->mutex);
    c->library.multi_wakeup(c->multi);
    return call;
}

enum upstream_call_state upstream_fetch(struct upstream_call *call, struct text *out, unsigned *status,
                                        char why[UPSTREAM_WHY_SIZE])
{
    struct upstream_client *c = call->client;
    pthread_mutex_lock(&c->mutex);
    const bool good = text_add(out, call->bytes.data ? call->bytes.data : "", call->bytes.size), held = call->paused;
    if (good) call->bytes.size = 0;
    const enum upstream_call_state state = good ? call->state : UPSTREAM_FAILED;
    *status = call->status;
    snprintf(why, UPSTREAM_WHY_SIZE, "%s", good ? call->why : "out of memory");
    pthread_mutex_unlock(&c->mutex);
    if (held) c->library.multi_wakeup(c->multi);
    return state;
}

void upstream_drop(struct upstream_call *call)
{
    struct upstream_client *c = call->client;
    pthread_mutex_lock(&c->mutex);
    call->dropped = true;
    pthread_mutex_unlock(&c->mutex);
    c->library.multi_wakeup(c->multi);
}
