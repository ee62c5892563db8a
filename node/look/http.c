#include "node/look/http.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <zmq.h>

#include "core/check.h"
#include "node/driver.h"
#include "node/home/events_log.h"
#include "node/home/settings.h"
#include "node/look/http_library.h"
#include "node/look/http_page.h"
#include "node/look/http_views.h"
#include "node/look/metrics.h"
#include "node/runtime.h"

enum { IDLE_S = 10, BLOCK = 32 << 10, IDLE_WAIT_MS = 60000 };

struct request {
    struct request *next;  // next waiting request
    struct MHD_Connection *connection;
    enum http_view_kind kind;
    uint64_t answers;  // the view's count of answers when the wait began
    bool waiting;
};

struct stream {
    struct stream *next;
    struct http *http;
    struct MHD_Connection *connection;
    uint64_t seen[VIEWS], seen_events, seen_rounds, seen_frames;  // version last sent of each view
    struct http_text *sending;
    size_t sent;
    bool suspended;
};

struct http {
    struct http_parts parts;
    struct http_library library;
    struct MHD_Daemon *daemon;
    int epoll;
    uint16_t port;
    bool closing;
    struct http_views views;
    struct event_sink log;  // the event sink before this one
    struct request *waiting;
    struct stream *streams;
    uint32_t stream_count;
};

static const char closed_policy[] = "default-src 'none'; frame-ancestors 'none'";
static const char type_json[] = "application/json; charset=utf-8", type_text[] = "text/plain; charset=utf-8";

// ---- answering ----

static enum MHD_Result respond(struct http *h, struct MHD_Connection *c, unsigned status, const char *type,
                               const char *policy, struct MHD_Response *response)
{
    if (!response) return MHD_NO;
    const struct http_library *l = &h->library;
    l->add_response_header(response, "Cross-Origin-Resource-Policy", "same-origin");
    if (status == 405) l->add_response_header(response, "Allow", "GET, HEAD");
    if (status >= 400) l->add_response_header(response, "Connection", "close");
    if (status == 503) l->add_response_header(response, "Retry-After", "10");
    return http_send(l, c, status, type, policy, response);
}

static enum MHD_Result respond_text(struct http *h, struct MHD_Connection *c, unsigned status, const char *type,
                                    const char *text, size_t size)
{
    return respond(h, c, status, type, closed_policy,
                   h->library.create_response_from_buffer(size, (void *)text, MHD_RESPMEM_MUST_COPY));
}

static enum MHD_Result refuse(struct http *h, struct MHD_Connection *c, unsigned status, const char *why)
{
    char text[256];
    snprintf(text, sizeof text, "%s\n", why);
    return respond_text(h, c, status, type_text, text, strlen(text));
}

static ssize_t read_text(void *context, uint64_t at, char *out, size_t max)
{
    const struct http_text *t = context;
    const size_t left = t->json_size - (size_t)at, size = left < max ? left : max;
    memcpy(out, t->data + t->json + at, size);
    return (ssize_t)size;
}

static void drop_text(void *context)
{
    http_text_drop(context);
}

static enum MHD_Result respond_view(struct http *h, struct MHD_Connection *c, const struct http_view *view)
{
    struct http_text *text = http_text_keep(view->text);
    struct MHD_Response *response =
        h->library.create_response_from_callback(text->json_size, BLOCK, read_text, text, drop_text);
    if (!response) http_text_drop(text);
    return respond(h, c,
                   !view->failed                       ? 200
                   : view->of->view + VIEW_RUN == view ? 404
                                                       : 503,
                   type_json, closed_policy, response);
}

// A browser opens the stream as soon as it has read the page, so this starts making its views.
static enum MHD_Result respond_page(struct http *h, struct MHD_Connection *c)
{
    views_tick(&h->views, true);
    return respond(h, c, 200, "text/html; charset=utf-8", page_policy, HTTP_PAGE_OF(&h->library, c, page));
}

// Frees the text.
static enum MHD_Result respond_samples(struct http *h, struct MHD_Connection *c, struct metrics *m)
{
    const int queued =
        m->failed ? MHD_NO : respond_text(h, c, 200, "text/plain; version=0.0.4; charset=utf-8", m->text, m->size);
    free(m->text);
    return queued;
}

static enum MHD_Result respond_metrics(struct http *h, struct MHD_Connection *c)
{
    struct metrics m = {0};
    const struct http_view *status = views_get(&h->views, VIEW_STATUS, "");
    h->parts.metrics(h->parts.context, &m, status ? h->views.problems : 0);
    return respond_samples(h, c, &m);
}

static json_t *view_json(const struct http_view *view)
{
    return view && !view->failed ? json_loadb(view->text->data + view->text->json, view->text->json_size, 0, NULL)
                                 : NULL;
}

static enum MHD_Result respond_mesh_metrics(struct http *h, struct MHD_Connection *c, const struct http_view *view)
{
    struct metrics m = {0};
    json_t *load = view_json(view), *peers = view_json(views_get(&h->views, VIEW_PEERS, ""));
    if (load && peers) metrics_of_mesh(&m, json_object_get(peers, "peers"), load);
    json_decref(load);
    json_decref(peers);
    return m.text || m.failed ? respond_samples(h, c, &m)
                              : refuse(h, c, 503, "the members can't be asked now; try again");
}

static enum MHD_Result respond_ready(struct http *h, struct MHD_Connection *c)
{
    const char *why = h->parts.unready(h->parts.context);
    return why ? refuse(h, c, 503, why) : respond_text(h, c, 200, type_text, "ready\n", 6);
}

static enum MHD_Result respond_log(struct http *h, struct MHD_Connection *c, const char *run, const char *url)
{
    struct writer file = {0};
    const char *name = strstr(url, HTTP_LOG_PART) + strlen(HTTP_LOG_PART);
    enum core_err err = CORE_ERR_NOT_FOUND;
    DRIVERS_EACH(h->parts.drivers, file, err = row->file(own, run, name, &file));
    const bool note = strncmp(name, "tile/", 5) != 0;
    const enum MHD_Result queued = err == CORE_ERR_NOT_FOUND ? refuse(h, c, 404, "the run's log has no such file")
                                   : err                     ? refuse(h, c, 503, core_error_text(err))
                                         : respond_text(h, c, 200, note ? type_text : "application/octet-stream",
                                                        (const char *)file.data, file.size);
    free(file.data);
    return queued;
}

// ---- streams ----

static struct http_text *next_text(struct stream *s)
{
    struct http_views *v = &s->http->views;
    for (int k = 0; k < VIEW_RUN; k++) {
        const struct http_view *view = &v->view[k];
        if (!view->text || view->failed || s->seen[k] == view->version) continue;
        s->seen[k] = view->version;
        return http_text_keep(view->text);
    }
    struct http_text *event = http_ring_next(&v->events, &s->seen_events);
    if (!event) event = http_ring_next(&v->rounds, &s->seen_rounds);
    return event ? event : http_ring_next(&v->frames, &s->seen_frames);
}

static ssize_t read_stream(void *context, uint64_t at, char *out, size_t max)
{
    (void)at;
    struct stream *s = context;
    if (s->http->closing) return -1;  // ends the stream
    if (!s->sending) {
        s->sending = next_text(s);
        s->sent = 0;
    }
    if (!s->sending) {
        s->suspended = true;
        s->http->library.suspend_connection(s->connection);
        return 0;
    }
    const size_t left = s->sending->size - s->sent, size = left < max ? left : max;
    memcpy(out, s->sending->data + s->sent, size);
    s->sent += size;
    if (s->sent == s->sending->size) {
        http_text_drop(s->sending);
        s->sending = NULL;
    }
    return (ssize_t)size;
}

static void stream_free(void *context)
{
    struct stream *s = context;
    for (struct stream **at = &s->http->streams; *at; at = &(*at)->next) {
        if (*at != s) continue;
        *at = s->next;
        break;
    }
    check(s->http->stream_count > 0);
    s->http->stream_count--;
    http_text_drop(s->sending);
    free(s);
}

static enum MHD_Result respond_stream(struct http *h, struct MHD_Connection *c)
{
    if (h->stream_count >= HTTP_STREAMS) return refuse(h, c, 503, "too many pages are open; close one");
    struct stream *s = calloc(1, sizeof *s);
    if (!s) return MHD_NO;
    *s = (struct stream){.next = h->streams, .http = h, .connection = c};
    struct MHD_Response *response =
        h->library.create_response_from_callback(MHD_SIZE_UNKNOWN, BLOCK, read_stream, s, stream_free);
    if (!response) {
        free(s);
        return MHD_NO;
    }
    h->library.add_response_header(response, "X-Accel-Buffering", "no");  // without this, nginx would buffer the stream
    h->streams = s;
    h->stream_count++;
    return respond(h, c, 200, "text/event-stream; charset=utf-8", closed_policy, response);
}

static bool stream_has_more(const struct stream *s)
{
    const struct http_views *v = &s->http->views;
    for (int k = 0; k < VIEW_RUN; k++)
        if (v->view[k].text && !v->view[k].failed && s->seen[k] != v->view[k].version) return true;
    return s->seen_events < v->events.count || s->seen_rounds < v->rounds.count || s->seen_frames < v->frames.count;
}

// ---- requests ----

static enum MHD_Result respond_when_made(struct http *h, struct request *r, enum http_view_kind kind, const char *run,
                                         enum MHD_Result (*answer)(struct http *, struct MHD_Connection *,
                                                                   const struct http_view *))
{
    const struct http_view *view = views_get(&h->views, kind, run);
    if (view) return answer(h, r->connection, view);
    if (!h->views.view[kind].making) return refuse(h, r->connection, 503, "out of memory");
    r->kind = kind;
    r->answers = h->views.view[kind].answers;
    r->waiting = true;
    r->next = h->waiting;
    h->waiting = r;
    h->library.suspend_connection(r->connection);
    return MHD_YES;
}

static enum MHD_Result respond_kept(struct http *h, struct request *r, enum http_view_kind kind, const char *run)
{
    return respond_when_made(h, r, kind, run, respond_view);
}

static enum MHD_Result serve(struct http *h, struct request *r, const char *url, const char *method)
{
    struct MHD_Connection *c = r->connection;
    char run[HTTP_RUN_SIZE] = "";
    if (!http_host_is_loopback(http_header(&h->library, c, "Host")))
        return refuse(h, c, 403, "this page is for this machine only: use http://127.0.0.1, with the port");
    if (strcmp(method, "GET") != 0 && strcmp(method, "HEAD") != 0)
        return refuse(h, c, 405, "method not allowed: use GET or HEAD");
    switch (http_target_of(url, run)) {
    case HTTP_PAGE: return respond_page(h, c);
    case HTTP_STATUS: return respond_kept(h, r, VIEW_STATUS, run);
    case HTTP_PEERS: return respond_kept(h, r, VIEW_PEERS, run);
    case HTTP_MAP: return respond_kept(h, r, VIEW_MAP, run);
    case HTTP_RUNS: return respond_kept(h, r, VIEW_RUNS, run);
    case HTTP_RUN: return respond_kept(h, r, VIEW_RUN, run);
    case HTTP_LOG: return respond_log(h, c, run, url);
    case HTTP_EVENTS: return respond_stream(h, c);
    case HTTP_HEALTHZ: return respond_text(h, c, 200, type_text, "ok\n", 3);
    case HTTP_READYZ: return respond_ready(h, c);
    case HTTP_METRICS: return respond_metrics(h, c);
    case HTTP_MESH_METRICS: return respond_when_made(h, r, VIEW_LOAD, run, respond_mesh_metrics);
    case HTTP_LOAD: return respond_kept(h, r, VIEW_LOAD, run);
    case HTTP_HW: return respond_kept(h, r, VIEW_HW, run);
    case HTTP_NOTHING: break;
    }
    return refuse(h, c, 404, "not found: try /, /metrics or /api/v1/status");
}

// Called with the headers, then for each piece of a body, then once more; called again when a suspended request
// continues.
static enum MHD_Result access_request(void *context, struct MHD_Connection *c, const char *url, const char *method,
                                      const char *version, const char *upload, size_t *upload_size, void **kept)
{
    (void)version, (void)upload;
    struct http *h = context;
    struct request *r = *kept;
    if (!r) {
        r = calloc(1, sizeof *r);
        if (!r) return MHD_NO;
        r->connection = c;
        *kept = r;
        const bool reads = strcmp(method, "GET") == 0 || strcmp(method, "HEAD") == 0;
        return reads ? MHD_YES : serve(h, r, url, method);  // doesn't wait for the body, which isn't needed
    }
    if (*upload_size) {
        *upload_size = 0;
        return MHD_YES;
    }
    return h->closing ? MHD_NO : serve(h, r, url, method);
}

static void forget_waiting(struct http *h, struct request *r)
{
    for (struct request **at = &h->waiting; r->waiting && *at; at = &(*at)->next) {
        if (*at != r) continue;
        *at = r->next;
        break;
    }
    r->waiting = false;
}

static void completed(void *context, struct MHD_Connection *c, void **kept, enum MHD_RequestTerminationCode how)
{
    (void)c, (void)how;
    struct request *r = *kept;
    if (!r) return;
    forget_waiting(context, r);
    free(r);
    *kept = NULL;
}

// Continues requests whose view is ready, and streams with something new. True: there were some.
static bool resume(struct http *h)
{
    bool any = false;
    for (struct request *r = h->waiting, *next; r; r = next) {
        next = r->next;
        if (!h->closing && h->views.view[r->kind].answers == r->answers) continue;
        forget_waiting(h, r);
        h->library.resume_connection(r->connection);
        any = true;
    }
    for (struct stream *s = h->streams; s; s = s->next) {
        if (!s->suspended || !(h->closing || stream_has_more(s))) continue;
        s->suspended = false;
        h->library.resume_connection(s->connection);
        any = true;
    }
    return any;
}

// ---- for the loop ----

static void take_event(void *context, const struct event *event)
{
    struct http *h = context;
    if (h->log.emit) h->log.emit(h->log.context, event);
    if (events_log_told(event->name)) views_event(&h->views, event);
}

static enum core_err start(struct http *h, struct node_failure *why)
{
    enum core_err err = http_library_open(&h->library);
    if (err) {
        node_failure_set(why, "install it (Debian: libmicrohttpd12), or leave --http out",
                         "the page needs libmicrohttpd, which %s", http_library_trouble(err));
        return err;
    }
    const uint16_t wanted = h->port;
    int fd = http_listen(HTTP_LOOPBACK, &h->port, &err);
    if (fd < 0) {
        node_failure_set(why, "stop what listens there, or give another --http PORT", "port %u of 127.0.0.1: %s",
                         wanted, core_error_text(err));
        return err;
    }
    const struct http_server server = {HTTP_CONNECTIONS, IDLE_S, access_request, completed, NULL, h};
    h->daemon = http_start(&h->library, fd, &server, &h->epoll);
    if (h->daemon) return CORE_ERR_OK;
    node_failure_set(why, "free some memory and descriptors, or leave --http out", "the page's server failed to start");
    return CORE_ERR_FAILED;
}

enum core_err http_open(struct http **out, const struct http_parts *parts, uint16_t port, struct node_failure *why)
{
    check(parts->unready && parts->metrics);
    struct http *h = calloc(1, sizeof *h);
    if (!h) return CORE_ERR_NO_MEMORY;
    *out = h;
    h->parts = *parts;
    h->port = port;
    h->epoll = -1;
    h->log = parts->rt->events;
    views_open(&h->views, parts);
    enum core_err err = start(h, why);
    if (err) return err;
    parts->rt->events = (struct event_sink){.emit = take_event, .context = h};
    event_emit(&parts->rt->events, "node.http", EV_U64("port", h->port));
    return CORE_ERR_OK;
}

void http_close(struct http *h)
{
    if (!h) return;
    h->closing = true;
    if (h->daemon) {
        resume(h);
        h->library.stop_daemon(h->daemon);
    }
    h->parts.rt->events = h->log;
    views_close(&h->views);
    http_library_close(&h->library);
    free(h);
}

uint16_t http_port(const struct http *h)
{
    return h ? h->port : 0;
}

void http_frame(struct http *h, const char *json)
{
    if (h) views_frame(&h->views, json);
}

uint32_t http_streams(const struct http *h)
{
    return h ? h->stream_count : 0;
}

size_t http_pollitems(const struct http *h, struct zmq_pollitem_t *items)
{
    if (!h) return 0;
    items[0] = (zmq_pollitem_t){.fd = h->epoll, .events = ZMQ_POLLIN};
    return 1;
}

void http_process(struct http *h, bool readable)
{
    if (!h) return;
    unsigned long long timeout_ms;
    views_tick(&h->views, h->stream_count > 0);
    const bool resumed = resume(h);
    const bool late = h->library.get_timeout(h->daemon, &timeout_ms) == MHD_YES && timeout_ms == 0;
    if (readable || resumed || late) h->library.run(h->daemon);
}

uint64_t http_wait_ms(const struct http *h)
{
    if (!h) return IDLE_WAIT_MS;
    unsigned long long timeout_ms;
    const uint64_t views = views_wait_ms(&h->views, h->stream_count > 0);
    if (h->library.get_timeout(h->daemon, &timeout_ms) == MHD_NO || timeout_ms > views) return views;
    return timeout_ms;
}
