#include "llm/node/public/mirror_fetch.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "mesh/address.h"
#include "mesh/store/object.h"
#include "node/clock.h"
#include "node/net/curl_library.h"
#include "runs/ledger/record/folder.h"

enum { POLL_MS = 100, AGAIN_MS = 300, URL_SIZE = MIRROR_SIZE + RECORD_FILE_NAME + 8 };

struct session;

// INDEX: asks until the mirror has the object's index. BYTES: reads its file once.
struct download {
    struct session *session;
    uint32_t number;
    enum { DOWNLOAD_INDEX, DOWNLOAD_BYTES, DOWNLOAD_DONE } stage;
    CURL *request;  // NULL: none is under way
    uint64_t again_ms;
    uint32_t turn;
    uint32_t unanswered;  // requests in a row that got no HTTP status
    struct object_index index;
    uint32_t chunk;  // the one that is arriving
    size_t size;     // of it or of the index, so far
    uint8_t bytes[STORE_CHUNK_SIZE];
};

struct session {
    const struct mirror_fetch *fetch;
    struct curl_library curl;
    CURLM *multi;
    uint64_t until_ms;
    enum core_err err;
    struct download downloads[MIRROR_FETCH_OBJECTS];
};

// The stewards choose the name, and must not reach into a guest's own network by it.
static curl_socket_t open_public_socket(void *context, curlsocktype purpose, struct curl_sockaddr *to)
{
    (void)purpose;
    const struct mirror_fetch *f = ((const struct session *)context)->fetch;
    const void *v4 = &((const struct sockaddr_in *)(const void *)&to->addr)->sin_addr;
    const struct in6_addr *v6 = &((const struct sockaddr_in6 *)(const void *)&to->addr)->sin6_addr;
    struct address address = {.v6 = to->family == AF_INET6};
    if (address.v6 && IN6_IS_ADDR_V4MAPPED(v6)) return CURL_SOCKET_BAD;
    if (!inet_ntop(to->family, address.v6 ? v6 : v4, address.host, sizeof address.host)) return CURL_SOCKET_BAD;
    const bool is_public = !address_is_private(&address) && !address_is_any(&address);
    if (!is_public && !(f->allows_loopback && address_is_loopback(&address))) return CURL_SOCKET_BAD;
    return socket(to->family, to->socktype | SOCK_CLOEXEC, to->protocol);
}

static enum core_err take_chunk(struct download *d)
{
    const struct core_hash hash = hash_leaf(d->bytes, d->size);
    const struct slice chunk = {d->bytes, d->size};
    if (!hash_equal(&hash, &d->index.chunks[d->chunk++])) return CORE_ERR_VERIFY_FAILED;
    d->size = 0;
    d->session->until_ms += d->session->fetch->chunk_ms;
    return shared_store_take(d->session->fetch->store, &hash, chunk);
}

static size_t take_bytes(char *bytes, size_t one, size_t count, void *context)
{
    struct download *d = context;
    (void)one;
    for (size_t at = 0; at < count && !d->session->err;) {
        const bool is_chunk = d->stage == DOWNLOAD_BYTES;
        if (is_chunk && d->chunk == d->index.chunk_count) return 0;
        const size_t whole = is_chunk ? object_chunk_size(&d->index, d->chunk) : sizeof d->bytes;
        const size_t now = MIN(count - at, whole - d->size);
        if (!now) return 0;
        memcpy(d->bytes + d->size, bytes + at, now);
        d->size += now;
        at += now;
        if (is_chunk && d->size == whole) d->session->err = take_chunk(d);
    }
    return d->session->err ? 0 : count;
}

static enum core_err begin_request(struct download *d)
{
    struct session *s = d->session;
    const struct mirror_fetch *f = s->fetch;
    char name[RECORD_FILE_NAME];
    char url[URL_SIZE];
    const char *mirror = f->mirrors.urls[d->turn % f->mirrors.count];
    record_object_name(&f->roots[d->number], false, name);
    (void)snprintf(url, sizeof url, "%s%s%s%s", mirror, mirror[strlen(mirror) - 1] == '/' ? "" : "/",
                   f->names[d->number] ? f->names[d->number] : name, d->stage == DOWNLOAD_INDEX ? ".index" : "");
    d->size = 0;
    d->request = s->curl.easy_init();
    if (!d->request) return CORE_ERR_NO_MEMORY;
    s->curl.easy_setopt(d->request, CURLOPT_URL, url);
    s->curl.easy_setopt(d->request, CURLOPT_PROXY, "");
    s->curl.easy_setopt(d->request, CURLOPT_NOSIGNAL, 1L);
    s->curl.easy_setopt(d->request, CURLOPT_FAILONERROR, 1L);
    s->curl.easy_setopt(d->request, CURLOPT_OPENSOCKETFUNCTION, open_public_socket);
    s->curl.easy_setopt(d->request, CURLOPT_OPENSOCKETDATA, s);
    s->curl.easy_setopt(d->request, CURLOPT_WRITEFUNCTION, take_bytes);
    s->curl.easy_setopt(d->request, CURLOPT_WRITEDATA, d);
    return s->curl.multi_add_handle(s->multi, d->request) ? CORE_ERR_NO_MEMORY : CORE_ERR_OK;
}

static void close_request(struct download *d)
{
    if (!d->request) return;
    d->session->curl.multi_remove_handle(d->session->multi, d->request);
    d->session->curl.easy_cleanup(d->request);
    d->request = NULL;
}

// A mirror follows the run with some delay, so another index than the wanted one only means that it is too early.
static enum core_err end_request(struct download *d, CURLcode result)
{
    const struct mirror_fetch *f = d->session->fetch;
    const struct slice bytes = {d->bytes, d->size};
    close_request(d);
    if (d->stage == DOWNLOAD_BYTES) {
        d->stage = DOWNLOAD_DONE;
        return d->chunk == d->index.chunk_count ? CORE_ERR_OK : CORE_ERR_TRUNCATED;
    }
    d->unanswered = result == CURLE_OK || result == CURLE_HTTP_RETURNED_ERROR ? 0 : d->unanswered + 1;
    if (d->unanswered == f->mirrors.count) return CORE_ERR_UNREACHABLE;
    const bool is_index = !object_index_decode(bytes, f->size_limit ? f->size_limit : UINT64_MAX, &d->index);
    if (!is_index || !hash_equal(&d->index.root, &f->roots[d->number])) {
        if (is_index) object_index_free(&d->index);
        d->again_ms = node_clock_ms() + AGAIN_MS;
        d->turn++;
        return CORE_ERR_OK;
    }
    d->stage = DOWNLOAD_BYTES;
    pthread_mutex_lock(&f->store->mutex);
    const enum core_err err = object_put_index(f->store->store, &d->index.root, bytes);
    pthread_mutex_unlock(&f->store->mutex);
    return err;
}

// False: all downloads are done.
static bool advance(struct session *s)
{
    bool goes_on = false;
    int count;
    s->curl.multi_perform(s->multi, &count);
    for (const CURLMsg *m; !s->err && (m = s->curl.multi_info_read(s->multi, &count));)
        s->err = end_request(&s->downloads[m->easy_handle != s->downloads[0].request], m->data.result);
    for (struct download *d = s->downloads; d < s->downloads + s->fetch->count && !s->err; d++) {
        goes_on |= d->stage != DOWNLOAD_DONE;
        if (d->stage != DOWNLOAD_DONE && !d->request && node_clock_ms() >= d->again_ms) s->err = begin_request(d);
    }
    return goes_on;
}

enum core_err mirror_fetch(const struct mirror_fetch *f)
{
    struct session *s = calloc(1, sizeof *s);
    if (!s) return CORE_ERR_NO_MEMORY;
    s->fetch = f;
    s->until_ms = f->until_ms;
    s->multi = curl_library_open(&s->curl, true) ? s->curl.multi_init() : NULL;
    if (!s->multi) s->err = CORE_ERR_UNSUPPORTED;
    for (uint32_t i = 0; i < f->count; i++) {
        s->downloads[i].session = s;
        s->downloads[i].number = i;
        s->downloads[i].turn = f->turn;
    }
    while (!s->err && advance(s)) {
        if (!s->err && atomic_load(f->cancelled)) s->err = CORE_ERR_INTERRUPTED;
        if (!s->err && node_clock_ms() >= s->until_ms) s->err = CORE_ERR_TIMED_OUT;
        if (!s->err) s->curl.multi_poll(s->multi, NULL, 0, POLL_MS, NULL);
    }
    for (struct download *d = s->downloads; d < s->downloads + f->count; d++) {
        close_request(d);
        if (d->stage != DOWNLOAD_INDEX) object_index_free(&d->index);
    }
    if (s->multi) s->curl.multi_cleanup(s->multi);
    const enum core_err err = s->err;
    free(s);
    return err;
}
